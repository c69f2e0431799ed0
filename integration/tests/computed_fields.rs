//! Computed fields on real nodes: the manual's example, and each client with its types.

use std::fs;

use minidlt_client::{Client, block_on, keyed::Request};
use minidlt_integration::{
    Cluster, Mode,
    commands::{agree, expect},
    run,
};
use serde_json::json;

use crate::{
    clients::python_client,
    console,
    manual::{marked, type_in},
};

const MARK: &str = "<!-- run by integration/tests/computed_fields.rs -->";
const READING: &str = "
schema: {properties: {kg: {type: number}, grams: {type: integer}}, required: [kg, grams]}
computed: {grams: self.kg * 1000}
";
const PYTHON: &str = r#"
import sys
from minidlt import Ledger

with Ledger.open(sys.argv[1]) as ledger:
    permits = ledger.records("permit")
    permits.load([{"number": "P-2", "zone": "centre", "area": 1, "issued": "2028-01-01"}])
    permits.set("P-2", {"area": 2})
    assert permits.get("P-2")["content"]["fee"] == "6.00"
    ledger.submit({"kg": 1}, record_type="reading").committed()
    assert len(list(ledger.submit_all([{"kg": 2}, {"kg": 3, "grams": None}], record_type="reading"))) == 2
    private = ledger.submit({"kg": 1.1}, record_type="reading", private_to=["Org02"]).committed()
    assert ledger.private(private.id).record["grams"] == 1100
"#;

fn write(cluster: &Cluster, name: &str, text: &str) {
    fs::write(cluster.directory.path().join(name), text).expect("written");
}

/// After the manual's example, and with a type without a key.
fn network() -> Cluster {
    let cluster = Cluster::start(4, Mode::Bft);
    let printed = type_in(&cluster, &marked("node/docs/use/computed-fields.md", MARK, &[]));
    for part in [r#""expires":"2029-02-28","fee":"30.00""#, "0 new, 1 unchanged", "60.00"] {
        assert!(printed.contains(part), "{part}: {printed}");
    }
    write(&cluster, "reading.yaml", READING);
    agree(
        &cluster,
        0,
        &["record-type", "set", "reading", "--from", "reading.yaml"],
        "admin",
        &["admin-Org02", "admin-Org03"],
    );
    cluster
}

#[test]
#[ignore = "full"]
fn commands_and_the_rust_client_compute_fields() {
    let cluster = network();
    let trader = |line: &str, code, part: &str| expect(&cluster, "trader", line, code, &[part]);
    assert!(
        type_in(&cluster, "minidlt record-type check permit.yaml permits.csv")
            .contains("1 record fits")
    );
    trader("record-type template permit --out empty.csv", 0, "4 columns");
    write(&cluster, "more.csv", "number,zone,area,issued,fee,expires\nP-2,centre,2,2028-01-01,,\n");
    trader("submit more.csv --type permit --check", 0, "6.00");
    cluster.wait_agreed();
    trader(
        &format!("submit more.csv --type permit --node {}", cluster.api(1)),
        2,
        "a node of your organisation",
    );

    write(&cluster, "readings.csv", "kg,grams\n1.1,\n2,2000\n");
    trader("submit readings.csv --type reading --check", 0, r#""grams":1100"#);
    trader("submit readings.csv --type reading --wait", 0, "2 committed");
    write(&cluster, "wrong.json", r#"{"kg": 2, "grams": 5}"#);
    trader("submit wrong.json --type reading", 2, "self.kg * 1000 is 2,000");

    block_on(async {
        let client = Client::connect(cluster.user("trader")).await?;
        client.submit(&json!({"kg": 4}), "reading".parse().ok()).await?;
        let mut request = Request::of("permit".parse().expect("a name"), "P-1");
        request.set.insert("area".into(), 7.into());
        client.revise(&[request]).await
    })
    .expect("committed");
    trader("record show permit P-1", 0, "21.00");
}

#[test]
#[ignore = "full"]
fn libraries_and_the_console_compute_fields() {
    let cluster = network();
    run(python_client(&cluster).args(["-c", PYTHON]).arg(cluster.user("trader")));
    run(&mut console::tests(&cluster, &["computed"], "trader"));
}
