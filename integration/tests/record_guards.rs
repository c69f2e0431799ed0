//! What keeps a job from publishing a private record, or from creating a key that looks like
//! another.

use std::fs;

use minidlt_integration::{Cluster, Mode, commands::expect};
use serde_json::{Value, json};

/// A network with the keyed type `contract`.
fn start(nodes: usize) -> Cluster {
    let mut cluster = Cluster::init(nodes, Mode::Bft);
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
#[ignore = "full"]
fn job_for_public_records_leaves_a_private_one_alone() {
    let cluster = start(2);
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
    amend("--force --private-to Org02 --check", 0, "amends");
    amend("--public-only", 2, "held privately");
    amend("--force --public-only", 0, "1 new");
    run("record show contract C-1 --private-to Org02 --json", 0, r#""price":2718"#);
    run("record show contract C-1 --public-only --json", 0, r#""content":{"number":"C-1"}"#);
}

#[test]
#[ignore = "full"]
fn keys_that_look_alike_are_refused_unless_the_request_says_otherwise() {
    let cluster = start(1);
    let records = [json!({"number": "011"}), json!({"number": "11"})];
    let body = json!({"rows": records.each_ref().map(|content| json!({ "content": content }))})
        .to_string();

    for (query, status) in [("", "refused"), ("?check_keys=false", "new")] {
        let path = format!("/v1/record-types/contract/compare{query}");
        let answer = cluster.ask(0, "trader", &path, &["--json", &body]);
        assert_eq!(answer.json()["rows"][1]["status"], status, "{answer:?}");
    }

    write(&cluster, "codes.json", &json!(records));
    expect(&cluster, "trader", "submit codes.json --type contract", 2, &["suspicious key"]);
}
