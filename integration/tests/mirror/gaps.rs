//! What all kinds of answers say about missing private records, and how work goes on without them.

use std::fs;

use minidlt_integration::{Client, Cluster, Mode, PATIENCE, run, until};
use minidlt_protocol::registry::Role;
use serde_json::{Value, json};

use super::{
    POSTGRES, SQLITE, Site,
    books::{create, definitions, private_definitions, submit},
    expect,
};
use crate::{
    clients::python_client,
    webhooks::{Receiver, configure, deliver},
};

const SELLER: &str = "admin-Org02";
const NETWORK: &str = "organisations: [Org01, Org02, Org03]
nodes: [{organisation: Org01}, {organisation: Org02, roles: [peer]}, {organisation: Org03, roles: [peer]}]";
const LOAD_IN_PYTHON: &str = "
import sys, minidlt
try:
    minidlt.Ledger.open(sys.argv[1]).records('invoice').load([{'id': 'N', 'buyer': 'Org01', 'status': 'open'}])
except minidlt.refusals.PrivateNotHere as error:
    print(error.unsent)";
const FOLLOW_IN_PYTHON: &str = "
import sys, minidlt
ledger = minidlt.Ledger.open(sys.argv[1])
blocks = zip(range(ledger.status()['height']), ledger.blocks(start=1))
assert [found for _, block in blocks for found in block.transactions if found.lost]";

/// Org02 sells to the two others. It loses its disk while Org03 is offline.
struct Seller(Site);

impl Seller {
    fn start() -> Self {
        let cluster = Cluster::init_from(NETWORK, 3, Mode::Bft);
        cluster.change_genesis(|genesis| {
            genesis.users.iter_mut().for_each(|user| user.roles.extend([Role::Submitter]))
        });
        let states = json!({
            "field": "status",
            "first": ["open"],
            "steps": [{"from": "open", "to": "paid"}],
        });
        let keyed =
            json!({"key": ["id"], "states": states, "private": {"holders": ["Org02", "/buyer"]}});
        let schema = json!({
            "properties": {"id": {"type": "string"}, "buyer": {}, "note": {}, "status": {}},
        });
        let seller =
            Self(Site::of(cluster, json!({"invoice": {"schema": schema, "keyed": keyed}})));
        until("it is connected", || {
            seller.run("status", 0, "").matches(": connected").count() == 2
        });
        seller
    }

    #[track_caller]
    fn run(&self, line: &str, code: i32, part: &str) -> String {
        expect(&mut self.0.command(SELLER, &line.split(' ').collect::<Vec<_>>()), code, part)
    }

    /// Rows are `id,buyer,note`, with spaces between them.
    #[track_caller]
    fn load(&self, rows: &str, code: i32, part: &str) -> String {
        let text = format!("id,buyer,note\n{}\n", rows.replace(' ', "\n"));
        fs::write(self.0.cluster.directory.path().join("rows.csv"), text).unwrap();
        self.run("submit rows.csv --type invoice --amend", code, part)
    }

    fn get(&self, node: usize, path: &str) -> (u16, Value) {
        let mut client = Client::new(&self.0.cluster, node, SELLER).patient();
        let (status, body) =
            client.request(&format!("GET /v1/{path} HTTP/1.1\r\n"), &[], PATIENCE).unwrap();
        (status, serde_json::from_str(&body).unwrap())
    }

    fn private_id(&self, key: &str) -> String {
        self.get(1, &format!("records/invoice/{key}")).1["private_id"].as_str().unwrap().into()
    }

    fn lose_disk(&mut self) {
        let cluster = &mut self.0.cluster;
        cluster.wait_agreed();
        cluster.kill_node(2);
        cluster.kill_node(1);
        fs::remove_dir_all(cluster.node(1).join("data")).unwrap();
        cluster.start_node(1);
        cluster.wait_ready(1);
    }

    /// Runs all commands that list or query records.
    fn reads(&self, flags: &[&str], code: i32, part: &str) {
        let commands = [
            &["record", "list", "invoice"][..],
            &["record", "list", "invoice", "--format", "csv"],
            &["record", "history", "invoice", "C"],
            &["transactions", "--where", "note:eq:a"],
            &["sql", "--private", "select count(*) from invoice_private"],
        ];
        for words in commands {
            expect(self.0.command(SELLER, words).args(flags), code, part);
        }
    }

    /// Waits for the event that replaces those of a record, and then for a later one.
    fn delivers_without(&self, id: &str, name: &str, wait: &str) {
        let mut receiver = Receiver::in_javascript(&self.0.cluster);
        let settings = format!(
            "ca: network/ca.crt, private_wait: {wait}, events: [{{event: record, private: true}}]"
        );
        configure(&self.0.cluster, &[(name, receiver.port, &settings)]);
        let _sender = deliver(&self.0.cluster, SELLER, &[]);
        let first = &receiver.next()["body"];
        assert_eq!(
            json!([first["type"], first["data"]["private_id"]]),
            json!(["minidlt.private.missing", id])
        );
        while receiver.next()["body"]["data"]["name"] != "B@Org02" {}
    }
}

#[test]
#[ignore = "full"]
fn answers_are_refused_for_a_lost_record_until_it_is_written_off_or_arrives() {
    let mut seller = Seller::start();
    seller.load("A,Org03,a C,Org03,a", 0, "2 new");
    let [lost, earlier] = ["A", "C"].map(|key| seller.private_id(key));
    seller.load("B,Org01,a C,Org03,b", 0, "1 new, 1 amended");
    // So the second revision of C comes back, but not the first.
    seller.run("private share invoice C --with Org01", 0, "");
    seller.run("private share invoice B --with Org03", 0, "");
    let export = |seller: &Seller, user, part| {
        expect(
            &mut seller.0.command(user, &["record", "list", "invoice", "--format", "csv"]),
            0,
            part,
        )
    };
    until("the shares arrive", || {
        export(&seller, "admin", "").contains("Org03")
            && export(&seller, "admin-Org03", "").contains("Org01")
    });
    seller.load("B,Org01,b", 0, "1 amended");
    seller.lose_disk();
    until("only two are missing", || {
        let (_, page) = seller.get(1, "records/invoice?partial=true");
        page["gaps"]["missing"] == 2 && page["records"][0]["revision"] == 2
    });

    seller.reads(&[], 1, &earlier);
    seller.reads(&["--partial"], 0, &earlier);
    seller.run("record list invoice --out refused.csv", 1, "--partial");
    assert!(!seller.0.cluster.directory.path().join("refused.csv").exists());
    seller.run("record list invoice --json", 1, r#"{"gaps":{"#);
    seller.run("record list invoice --json --partial", 0, r#"{"gaps":{"#);
    seller.run("proposals list --complete", 1, &lost);
    seller.run("inbox --partial", 0, "waiting for you");
    for path in ["records/invoice?complete=true", "transactions", "records/invoice/C/history"] {
        let (status, problem) = seller.get(1, path);
        assert!(
            status == 503 && problem["errors"].to_string().contains(&earlier),
            "{path}: {problem}"
        );
    }
    for path in ["transactions?where=note:eq:a", "proposals?limit=1"] {
        let (status, problem) = seller.get(0, path);
        assert!(status == 403 && problem["gaps"]["hidden"] == true, "{path}: {problem}");
        assert_eq!(seller.get(0, &format!("{path}&partial=true")).1["gaps"]["hidden"], true);
    }
    assert_eq!(seller.get(0, "transactions?operation=record").0, 200);
    assert_eq!(seller.get(1, "records/invoice?partial=yes").0, 400);
    let mirror = format!("mirror --to {POSTGRES} --private --once --complete");
    seller.run(&mirror, 1, "lacks 2 private records");
    seller.delivers_without(&lost, "impatient", "1ms");

    // A would be a duplicate, and D needs the lost secret.
    let said = seller.load("A,Org01,a B,Org01,c D,Org03,a", 1, "0 new, 1 amended");
    assert!(said.contains(&lost) && said.contains("lacks the secret"), "{said}");
    let cluster = &seller.0.cluster;
    let unsent = run(python_client(cluster).args(["-c", LOAD_IN_PYTHON]).arg(cluster.user(SELLER)));
    assert!(unsent.contains("'rows': [0]") && unsent.contains(&lost), "{unsent}");
    seller.run("record step invoice paid --check", 1, &lost);

    let secret = &said.split_once("lacks the secret ").unwrap().1[..64];
    expect(
        &mut seller.0.command("admin", &["private", "write-off", &lost]),
        1,
        "not a private record of Org01",
    );
    seller.0.expect(&["private", "write-off", &lost], 1, "admin");
    seller.run(
        &format!("private write-off {lost} {earlier} {}", seller.private_id("B")),
        0,
        "2 private records written off",
    );
    seller.0.cluster.stop_node(1);
    assert!(
        seller.0.cluster.log(1).contains(&format!("has written off the private record {lost}"))
    );
    seller.0.cluster.start_node(1);
    seller.0.cluster.wait_ready(1);
    seller.reads(&[], 0, "written off, and left out");
    assert_eq!(
        seller.run("private missing", 1, "lacks 1 item").matches("; written off").count(),
        2
    );
    seller.run(&format!("private write-off {secret}"), 0, "1 private record written off");
    seller.run("private missing", 0, "lacks nothing else");
    seller.load("D,Org03,a", 1, "lacks the secret");
    seller.run("export records --private --out all.jsonl", 0, &format!("{lost} is skipped"));
    let cluster = &seller.0.cluster;
    run(python_client(cluster).args(["-c", FOLLOW_IN_PYTHON]).arg(cluster.user(SELLER)));
    seller.run("record show invoice C --private-to Org03", 0, "revision 2");
    seller.run(&mirror, 0, "has all blocks");
    seller.delivers_without(&lost, "patient", "1h");
    seller.load("E,Org01,a", 0, "1 new");

    seller.0.cluster.start_node(2);
    until("they arrive", || seller.get(1, "records/invoice").1["gaps"].is_null());
    seller.run(&mirror, 0, "has all blocks");
    assert_eq!(seller.0.query(POSTGRES, "select count(*) from ledger_private_gaps"), "0");
    assert!(!export(&seller, "admin-Org03", "left out: 1 superseded record").contains("Org01"));
}

#[test]
#[ignore = "full"]
fn balance_in_sql_is_right_or_an_error() {
    let site = Site::start(json!({}));
    definitions()
        .into_iter()
        .chain(private_definitions(&[]))
        .for_each(|change| site.change(change));
    site.commit("trader", json!({"revise": [create("lot", json!({"id": "A", "kg": 3}))]}));
    submit(&site.cluster, "bar", &[json!({"id": "B", "kg": 10})]);
    let total = |book| {
        format!(
            "select sum(balance) from ledger_balances where account = 'Org01' and book = '{book}'"
        )
    };
    site.expect(&["sql", &total("gold")], 2, "book gold is private");
    let all = "select sum(balance) as total from ledger_balances";
    site.expect(&["sql", all], 2, "private books are left out: gold");
    site.expect(&["sql", all, "--public-only", "--format", "csv"], 0, "total\n");
    site.expect(&["sql", &total("mass")], 0, "3");
    let update = || {
        [POSTGRES, SQLITE]
            .map(|to| site.mirror(to, "--once --private --complete", 0, "has all blocks"))
    };
    update();

    // Without --private, the copies learn of an extract that they do not get.
    submit(&site.cluster, "bar", &[json!({"id": "C", "kg": 5})]);
    site.mirror_both();
    let new_asset = "select count(*) from ledger_balances where asset = 'C@Org01'";
    for select in [&total("gold"), new_asset, "select count(*) from ledger_movements"] {
        site.expect(
            &["sql", "--copy", SQLITE, "--offline", "--partial", select],
            2,
            "lacks an extract of book gold",
        );
        expect(site.server.psql().args(["-c", select]), 1, "lacks an extract of book gold");
    }
    let held = "select count(*) from bar_private";
    site.expect(&["sql", "--copy", SQLITE, held], 1, "the copy lacks private records");
    site.both_give(&total("mass"), "3");
    site.expect(&["sql", "--copy", SQLITE, &total("mass")], 0, "3");
    update();
    site.both_give(&total("gold"), "15");
}
