//! What release 0.3.0 added: records with a key, long proposals, documents, statements, the archive
//! and the mirror.

use std::fs;

use minidlt_integration::{Cluster, commands, program, released::expected, run, until};
use serde_json::{Value, json};

pub fn is_in(cluster: &Cluster) -> bool {
    cluster.network().join("waiting.id").exists()
}

/// Runs a command in the release's directory.
pub fn minidlt(cluster: &Cluster, line: &str) -> String {
    run(program(&[]).args(line.split(' ')).current_dir(cluster.network()))
}

pub fn read(cluster: &Cluster, file: &str) -> String {
    fs::read_to_string(cluster.network().join(file)).expect("the file is there")
}

pub fn record(cluster: &Cluster, words: &str) -> Value {
    serde_json::from_str(&minidlt(cluster, &format!("record show {words} --json"))).expect("JSON")
}

pub fn verifies(cluster: &Cluster, file: &str) -> String {
    minidlt(cluster, &format!("verify-receipt {file} --show --genesis genesis.yaml"))
}

/// The id of the transaction that has a document.
fn notice_id(cluster: &Cluster) -> String {
    let transactions = expected(cluster, "transactions.jsonl");
    let line =
        transactions.lines().find(|line| line.contains("notice.txt")).expect("one has the notice");
    let exported: Value = serde_json::from_str(line).expect("JSON");
    exported["transaction"]["id"].as_str().expect("an id").to_owned()
}

pub fn has_the_same_records(cluster: &Cluster) {
    minidlt(cluster, "record list lot --out lots.csv --as users/trader");
    assert_eq!(read(cluster, "lots.csv"), expected(cluster, "lots.csv"));
    assert_eq!(record(cluster, "lot L-0043 --as users/trader")["cancelled"], true);
    let links = minidlt(cluster, "record links lot L-0042 --direction in --as users/trader");
    assert!(links.contains("S-1") && links.contains("S-2"), "{links}");
    for user in ["trader", "admin-Org03"] {
        let invoice = record(
            cluster,
            &format!("invoice INV-17@Org01 --private-to Org01,Org03 --as users/{user}"),
        );
        assert_eq!(
            (&invoice["revision"], &invoice["content"]["amount"]),
            (&json!(2), &json!(2500.25))
        );
    }
    minidlt(
        cluster,
        &format!("documents {} --save documents --as users/trader", notice_id(cluster)),
    );
    assert_eq!(read(cluster, "documents/notice.txt"), read(cluster, "notice.txt"));
    for (file, words) in [
        ("lots.statement", "470.5"),
        ("invoices.statement", "invoice"),
        ("record-proof.json", "L-0042"),
        ("declined.json", "too late"),
    ] {
        let said = verifies(cluster, file);
        assert!(said.contains(words), "{file}: {said}");
    }
}

/// Under the newest rules, everything goes on from where the release left it.
pub fn continues(cluster: &Cluster) {
    let id = |name: &str| read(cluster, &format!("{name}.id")).trim().to_owned();
    let (code, said) =
        commands::minidlt(cluster, "trader", &["proposals", "show", &id("declined")]);
    assert!(code == 1 && said.contains("declined: too late"), "{said}");
    minidlt(cluster, &format!("proposals sign {} --as users/admin-Org02", id("waiting")));
    let shipment = || record(cluster, "shipment S-1 --as users/trader");
    until("the proposal is committed", || shipment()["content"]["dispatched"] == "2026-08-15");
    minidlt(cluster, "record set shipment S-2@Org01 status=received --as users/admin-Org02");
    minidlt(cluster, "record set lot L-0042 kg=465.25 --as users/trader");
    minidlt(cluster, "record set invoice INV-17 amount=2400 --private-to Org03 --as users/trader");
    let height = cluster.wait_agreed();

    minidlt(cluster, "statement --type lot --out later.statement --as users/trader");
    let statement = verifies(cluster, "later.statement");
    assert!(statement.contains("470.5") && statement.contains("465.25"), "{statement}");

    minidlt(cluster, "archive archive --private archive.crt --as users/trader");
    let archived = minidlt(cluster, "verify archive --private-key archive.key");
    let blocks =
        archived.strip_prefix("ok: ").and_then(|rest| rest.split(' ').next()?.parse().ok());
    assert!(blocks >= Some(height), "{archived}");

    minidlt(cluster, "mirror --to mirror.sqlite --private --once --as users/trader");
    minidlt(cluster, "mirror --to mirror.sqlite --private --verify --as users/trader");
    let select = "select kg, amount from lot join invoice_private i on i.lot = lot.number";
    let sql = [
        "sql",
        select,
        "--copy",
        "mirror.sqlite",
        "--private",
        "--format",
        "csv",
        "--as",
        "users/trader",
    ];
    let found = run(program(&[]).args(sql).current_dir(cluster.network()));
    assert!(found.contains("465.25,2400"), "{found}");
    invoices_become_private(cluster);
}

/// The release's invoice has no field that names a party, and keeps its holders.
fn invoices_become_private(cluster: &Cluster) {
    let write = |name: &str, text: &str| {
        fs::write(cluster.directory.path().join(name), text).expect("written")
    };
    let parties = "properties: {seller: {type: string}, buyer: {type: string}, ";
    let file = read(cluster, "invoice.yaml").replace("properties: {", parties);
    write("invoice.yaml", &format!("{file}private: {{holders: [/seller, /buyer]}}\n"));
    let set = ["record-type", "set", "invoice", "--from", "invoice.yaml"];
    commands::agree(cluster, 0, &set, "admin", &["admin-Org02", "admin-Org03"]);
    cluster.wait_agreed();
    let says = |user, line, part: &str| commands::expect(cluster, user, line, 0, &[part]);
    says("trader", "record set invoice INV-17 amount=2300", "2400 → 2300");
    write("invoices.csv", "number,seller,buyer\nINV-90,Org01,Org02\n");
    says("trader", "submit invoices.csv --type invoice", "1 record private to Org01, Org02");
    cluster.wait_agreed();
    let listed = says("admin-Org03", "record list invoice", "revision 4, private to Org01, Org03");
    assert!(listed.contains("2300") && !listed.contains("INV-90"), "{listed}");
    assert!(!says("admin-Org02", "record list invoice", "INV-90").contains("INV-17"));
    assert!(
        !says("trader", "record list invoice --format csv --public-only", "_owner")
            .contains("INV-17")
    );
    says("trader", "record list invoice --format csv --private", "INV-17");
}

/// The first node has lost its ledger and its private records.
pub fn restores_from_the_archive(cluster: &Cluster) {
    let data = cluster.node(0).join("data");
    for lost in ["ledger", "private", "private.attachments", "private.keys"] {
        fs::rename(data.join(lost), cluster.directory.path().join(format!("lost-{lost}")))
            .expect("it is moved away");
    }
    let said = minidlt(cluster, "restore node0 --from archive --private-key archive.key");
    assert!(said.contains("restored node0@Org01: "), "{said}");
}
