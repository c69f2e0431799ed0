//! A command exits with 0 only after its commit, and repeating it commits nothing twice.

use std::fs;

use minidlt_client::{
    Client, ClientError, block_on,
    keyed::{RunScope, StepOptions, StepRun},
};
use minidlt_integration::{
    Cluster, Foreground, Mode,
    commands::{done, expect},
    program, until,
};
use serde_json::{Value, json};

const KEEPER: &str = include_str!("../../actors/tests/support/keeper.wat");
const RESUMED: &str = "which this command signed before";

fn write(cluster: &Cluster, name: &str, content: impl AsRef<[u8]>) {
    fs::write(cluster.directory.path().join(name), content).expect("written");
}

/// Interrupts a command while the second validator is paused, and lets its transaction commit.
fn interrupt(cluster: &Cluster, user: &str, line: &str) {
    let waiting = || cluster.get(0, "/v1/status")["mempool"]["transactions"] != 0;
    cluster.pause_node(1);

    let mut command = program(&[]);
    command.args(line.split(' ')).arg("--as").arg(cluster.user(user));
    command.current_dir(cluster.directory.path());
    let mut command = Foreground::start(command);
    until("a node has its transaction", waiting);
    assert_eq!(command.interrupt(), Some(130), "{line}");

    cluster.resume_node(1);
    until("it is committed", || !waiting());
    cluster.wait_agreed();
}

/// Counts the transactions that the chain has.
fn committed(cluster: &Cluster) -> usize {
    cluster.wait_agreed();
    let blocks = cluster.chain(0);
    blocks.iter().filter_map(|block| block["content"].as_array()).map(Vec::len).sum()
}

#[test]
#[ignore = "full"]
fn repeated_command_commits_once() {
    let mut cluster = Cluster::init(2, Mode::Bft);
    let own = json!({"organisation": "Org01", "role": "submitter"});
    let steps = json!([{"from": "new", "to": "sent", "policy": own}]);
    let states = json!({"field": "status", "first": ["new"], "steps": steps});
    let types = json!({"lot": {"schema": {}, "keyed": {"key": ["id"], "states": states}}});
    cluster.change_genesis(|genesis| genesis.record_types = serde_json::from_value(types).unwrap());
    cluster.start_all();

    file_is_committed_once(&cluster);
    contract_runs_once(&cluster);
    rust_client_fails_like_the_command(&cluster);
}

fn rust_client_fails_like_the_command(cluster: &Cluster) {
    write(cluster, "lot.json", r#"{"id": "L-1", "status": "new"}"#);
    expect(cluster, "trader", "submit lot.json --type lot", 0, &["1 new"]);

    let run = StepRun { state: "sent".into(), ..StepRun::default() };
    let scope = RunScope { keys: vec!["L-1".into(), "L-9".into()], ..RunScope::default() };
    let options = StepOptions { scope, ..StepOptions::default() };
    let outcome = block_on(async {
        let client = Client::connect(cluster.user("trader")).await?;
        client.step_with(&"lot".parse().unwrap(), &run, options).await
    });

    let Err(ClientError::IncompleteStep(report)) = outcome else { panic!("{outcome:?}") };
    assert_eq!((report.stepped, report.errors[0].0.as_str()), (1, "L-9"));
}

fn file_is_committed_once(cluster: &Cluster) {
    let before = committed(cluster);
    let submit = "submit payments.csv";
    write(cluster, "payments.csv", "payment,amount\nPAY-1,5\n");
    interrupt(cluster, "trader", submit);
    expect(cluster, "trader", submit, 0, &["1 committed"]);
    expect(cluster, "trader", submit, 2, &["its records were submitted at ", "--force"]);

    write(cluster, "payments.csv", "payment,amount\nPAY-1,5\nPAY-2,6\n");
    expect(cluster, "trader", submit, 2, &["1 of its 2 records were submitted at "]);
    write(cluster, "payments.csv", "payment,amount\nPAY-2,6\n");
    expect(cluster, "trader", submit, 0, &["1 committed"]);
    write(cluster, "payments.csv", "payment,amount\nPAY-1,5\n");
    expect(cluster, "trader", submit, 2, &["its records were submitted at "]);
    assert_eq!(committed(cluster), before + 2);

    expect(cluster, "trader", "submit payments.csv --force", 0, &["1 committed"]);
    assert_eq!(committed(cluster), before + 3);
}

fn contract_runs_once(cluster: &Cluster) {
    write(cluster, "keeper.wasm", wat::parse_str(KEEPER).expect("WebAssembly"));
    let own = r#"{"organisation":"Org01","role":"admin"}"#;
    let deploy = "contract deploy keeper --module keeper.wasm --version 1";
    let deploy = format!("{deploy} --policy {own} --invokers {own}");
    expect(cluster, "admin", &deploy, 0, &[", in force"]);

    for line in ["contract invoke keeper keep 7", "contract update keeper --version 2 --migrate"] {
        let before = committed(cluster);
        interrupt(cluster, "admin", line);
        expect(cluster, "admin", line, 0, &[RESUMED, " in block "]);
        assert_eq!(committed(cluster), before + 1, "{line}");

        // The user has seen the outcome, so the same command is a new transaction.
        let said = expect(cluster, "admin", line, 0, &[" in block "]);
        assert!(!said.contains(RESUMED), "{said}");
        assert_eq!(committed(cluster), before + 2, "{line}");
    }
}

#[test]
#[ignore = "full"]
fn correction_replaces_its_proposal() {
    let mut cluster = Cluster::init(2, Mode::Bft);
    let seller = json!({"organisation": "Org02", "role": "admin"});
    let keyed = json!({"key": ["number"], "amend": seller});
    let types = json!({"order": {"schema": {}, "policy": seller, "keyed": keyed}});
    cluster.change_genesis(|genesis| genesis.record_types = serde_json::from_value(types).unwrap());
    cluster.start_all();

    let load = |amount: u64, flags: &str, code, parts: &[&str]| {
        write(&cluster, "orders.csv", format!("number,amount\nO-1,{amount}\nO-2,5\n"));
        let line = format!("submit orders.csv --type order --propose{flags}");
        expect(&cluster, "trader", &line, code, parts);
    };
    load(9000, "", 0, &[]);
    load(900, "", 0, &["withdrew proposal "]);
    load(9000, "", 1, &["has corrected"]);
    sign_the_only_proposal(&cluster, 900);

    let set = "record set order O-1 --propose amount=";
    expect(&cluster, "trader", &format!("{set}8000"), 0, &[]);
    expect(&cluster, "trader", &format!("{set}800"), 0, &["withdrew proposal "]);
    load(900, " --amend", 2, &["line 2", "is as on the ledger, but your proposal "]);
    sign_the_only_proposal(&cluster, 800);

    // Force repeats what was there, and overrides no other doubt.
    write(&cluster, "damaged.csv", "number,amount\n4.01235E+12,1\n");
    let damaged = "submit damaged.csv --type order --text number --check --force";
    expect(&cluster, "trader", damaged, 2, &["--accept-keys"]);
}

/// Checks that the seller is asked for just one proposal, with this amount for O-1, and signs it.
fn sign_the_only_proposal(cluster: &Cluster, amount: u64) {
    let listed = || cluster.get(1, "/v1/proposals")["proposals"].clone();
    let is_alone = |all: Value| {
        all[0]["operation"]["revise"][0]["content"]["amount"] == amount && all[1].is_null()
    };
    until("only the correction waits", || is_alone(listed()));

    let id = listed()[0]["id"].as_str().expect("an id").to_owned();
    done(cluster, "admin-Org02", &["proposals", "sign", &id]);
    cluster.wait_agreed();
}
