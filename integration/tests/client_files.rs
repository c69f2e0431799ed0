//! Files go between the program and minidlt's own clients: transactions that others endorse, and
//! what opens hidden fields. Proposals go between them over the nodes.

use std::fs;

use minidlt_integration::{Cluster, Mode, commands::done, root, run, until};
use serde_json::{Value, json};

use crate::clients::{node, python_client};

/// Does what these words of the command line say, as a user. Returns what was printed.
type Tool = fn(&Cluster, &str, &[&str]) -> String;

fn python(cluster: &Cluster, user: &str, words: &[&str]) -> String {
    let script = root().join("integration/clients/files.py");
    run(python_client(cluster).arg(script).arg(cluster.user(user)).args(words))
}

fn typescript(cluster: &Cluster, user: &str, words: &[&str]) -> String {
    let script = root().join("integration/clients/files.mjs");
    run(node(cluster).arg(script).arg(cluster.user(user)).args(words))
}

const TOOLS: [Tool; 3] = [done, python, typescript];

#[test]
#[ignore = "full"]
fn transaction_files_go_between_the_program_and_its_clients() {
    let cluster = Cluster::start(4, Mode::Bft);
    let path = |name: &str| cluster.directory.path().join(name).display().to_string();
    let schema = path("schema.json");
    let file = path("change.json");
    fs::write(&schema, json!({"properties": {"price": {"minimum": 0.5}}}).to_string())
        .expect("written");
    for at in 0..TOOLS.len() {
        let [first, second, third] = [0, 1, 2].map(|after| TOOLS[(at + after) % TOOLS.len()]);
        let name = format!("trade-{at}");
        first(
            &cluster,
            "admin",
            &["record-type", "set", &name, "--schema", &schema, "--out", &file],
        );
        second(&cluster, "admin-Org02", &["endorse", &file]);
        third(&cluster, "admin-Org03", &["endorse", &file]);
        let said = second(&cluster, "admin", &["send", &file]);
        assert!(said.contains("in block "), "{said}");
        let types = cluster.get(0, "/v1/record-types");
        assert!(types.to_string().contains(&name), "{types}");
    }
}

#[test]
#[ignore = "full"]
fn proposals_are_signed_by_every_client() {
    let cluster = Cluster::start(4, Mode::Bft);
    let schema = cluster.directory.path().join("schema.json").display().to_string();
    fs::write(&schema, "{}").expect("written");
    for at in 0..TOOLS.len() {
        let [first, second, third] = [0, 1, 2].map(|after| TOOLS[(at + after) % TOOLS.len()]);
        let name = format!("trade-{at}");
        let said = first(
            &cluster,
            "admin",
            &["record-type", "set", &name, "--schema", &schema, "--propose"],
        );
        let id = said.split_whitespace().last().expect("an id");
        let is_there = |node| cluster.get(node, "/v1/proposals").to_string().contains(id);
        until("the proposal has come", || is_there(1) && is_there(2));
        second(&cluster, "admin-Org02", &["proposals", "sign", id]);
        third(&cluster, "admin-Org03", &["proposals", "sign", id]);
        until("it is committed", || cluster.get(0, "/v1/record-types").to_string().contains(&name));
    }
}

#[test]
#[ignore = "full"]
fn hidden_fields_are_opened_by_every_client() {
    let cluster = Cluster::start(4, Mode::Bft);
    let path = |name: &str| cluster.directory.path().join(name).display().to_string();
    let hidden = json!({"price": 27.0, "terms": {"rate": 1e-7, "from": null, "total": 1e22}});
    let mut trade = hidden.clone();
    trade["ISIN"] = "US0378331005".into();
    for (at, hides) in TOOLS.iter().enumerate() {
        let file = path(&format!("trade-{at}.json"));
        fs::write(&file, trade.to_string()).expect("written");
        let openings = path(&format!("openings-{at}"));
        let words = ["submit", &file, "--hash", "price,terms", "--openings", &openings, "--wait"];
        let said = hides(&cluster, "trader", &words);
        let id = said
            .split_whitespace()
            .skip_while(|word| *word != "transaction")
            .nth(1)
            .expect("an id");
        let record = cluster.get(0, &format!("/v1/transactions/{id}"))["transaction"]["operation"]
            ["record"]
            .clone();
        let record = &record["contents"][0];
        assert_eq!(
            (&record["ISIN"], record["price"].as_str().map(str::len)),
            (&trade["ISIN"], Some(64))
        );
        for opens in [python, typescript] {
            let said = opens(&cluster, "trader", &["open", id, &openings]);
            let opened: Value = serde_json::from_str(&said).expect("JSON");
            // In JavaScript, 27.0 is 27.
            assert_eq!(opened["price"].as_f64(), hidden["price"].as_f64());
            assert_eq!(opened["terms"], hidden["terms"]);
        }
    }
}
