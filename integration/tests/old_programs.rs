//! Jobs and client tests that were written for earlier releases, on networks with their rules.

use std::{fs, process::Command};

use minidlt_client::{Notices, Session, block_on};
use minidlt_integration::{Cluster, Mode, commands::expect, root};
use minidlt_protocol::{draft::Draft, limits::PROPOSAL_LIFETIME_MILLIS, types::RulesVersion};
use serde_json::{Value, json};

use crate::websocket::python;

/// A network with the keyed type `contract`.
fn start(nodes: usize, rules: &str) -> Cluster {
    let mut cluster = Cluster::init_with(nodes, Mode::Bft, &["--rules", rules]);
    let types = json!({"contract": {"schema": true, "keyed": {"key": ["number"]}}});
    cluster.change_genesis(|genesis| {
        genesis.record_types = serde_json::from_value(types).expect("types")
    });
    cluster.start_all();
    cluster
}

fn write(cluster: &Cluster, file: &str, content: &Value) {
    fs::write(cluster.directory.path().join(file), content.to_string()).expect("written");
}

#[test]
#[ignore = "ci"]
fn selected_client_tests_of_the_last_release_pass_unedited() {
    const WITHOUT_HISTORY: i32 = 3;
    let cluster = start(4, "4");
    let mut script = Command::new(root().join("integration/old-clients.sh"));
    script.arg("quick").arg(cluster.network().join("users")).env("TEST_PYTHON", python());
    // Its output is not captured, so that `NOT RUN` is seen.
    let status = script.status().expect("it runs");
    assert!(
        status.success() || status.code() == Some(WITHOUT_HISTORY),
        "{status}: see its output above"
    );
}

#[test]
#[ignore = "full"]
fn job_for_public_records_leaves_a_private_one_alone() {
    let cluster = start(2, "3");
    let run = |line: &str, code, part| expect(&cluster, "trader", line, code, &[part]);
    write(&cluster, "terms.json", &json!({"number": "C-1", "price": 2718}));
    write(&cluster, "summary.json", &json!({"number": "C-1"}));
    write(&cluster, "cancel.json", &json!([{"type": "contract", "key": "C-1", "cancel": true}]));
    run("submit terms.json --type contract --private-to Org02", 0, "1 new");

    for command in ["show", "history", "links", "cancel"] {
        run(&format!("record {command} contract C-1 --public-only"), 1, "C-1");
    }
    run("record apply cancel.json --public-only", 1, "C-1");
    assert!(!run("record list contract --public-only", 0, "").contains("C-1"));
    assert!(!run("record proof contract C-1 --public-only", 0, "").contains("holders"));
    run("record proof contract C-1", 0, "holders");

    let amend = |flags: &str, code, part| {
        run(&format!("submit summary.json --type contract --amend {flags}"), code, part)
    };
    amend("--force --check", 0, "amends");
    amend("--insist --private-to Org02 --check", 0, "amends");
    amend("--insist", 2, "held privately");
    amend("--public-only", 2, "held privately");
    amend("--insist --public-only", 0, "1 new");
    run("record show contract C-1 --private-to Org02 --json", 0, r#""price":2718"#);
    run("record show contract C-1 --public-only --json", 0, r#""content":{"number":"C-1"}"#);
}

#[test]
#[ignore = "full"]
fn keys_that_look_alike_are_refused_unasked_only_from_rules_4_on() {
    let records = [json!({"number": "011"}), json!({"number": "11"})];
    let body = json!({"rows": records.each_ref().map(|content| json!({ "content": content }))})
        .to_string();
    for (rules, status) in [("3", "new"), ("4", "refused")] {
        let cluster = start(1, rules);
        let request = ["--header", "content-type: application/json", "--data", &body];
        let answer = cluster.ask(0, "trader", "/v1/record-types/contract/compare", &request);
        assert_eq!(answer.json()["rows"][1]["status"], status, "{answer:?}");
        write(&cluster, "codes.json", &json!(records));
        expect(&cluster, "trader", "submit codes.json --type contract", 2, &["suspicious key"]);
    }
}

#[test]
#[ignore = "full"]
fn file_is_signed_offline_for_a_network_that_began_with_rules_4() {
    let cluster = Cluster::init_with(1, Mode::Bft, &["--rules", "4"]);
    write(&cluster, "sale.json", &json!({"price": 27}));
    expect(&cluster, "trader", "submit sale.json --out signed.json", 0, &[]);
    let text =
        fs::read_to_string(cluster.directory.path().join("signed.json")).expect("it was written");
    let body = Draft::from_text(&text, &cluster.genesis().id()).expect("a draft").body;
    assert_eq!(body.expires, body.created.plus_millis(PROPOSAL_LIFETIME_MILLIS));

    let session =
        Session::open(&cluster.user("trader"), None, &[], Notices::default()).expect("a user");
    assert_eq!(block_on(session.rules()).expect("the genesis has them"), RulesVersion::FOURTH);
}
