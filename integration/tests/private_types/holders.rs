//! Who gets a record, and what they can do with it.

use std::{fs, os::unix::fs::MetadataExt as _};

use minidlt_integration::{Memory, checker};
use serde_json::json;

use super::{BANK, BUYER, LOAD, Market, READER, SELLER};

#[test]
#[ignore = "full"]
fn rows_go_to_their_own_parties() {
    let mut market = Market::start();
    let audiences =
        ["2 records private to Org01, Org02; read by Org04", "1 record private to Org01;", "5 new"];
    let said =
        market.load("A,Org02,open B,Org03,open C,Org02,paid D,Org03,paid E,,draft", &audiences);
    assert_eq!(said.matches("transaction ").count(), 3, "one for each set of holders: {said}");
    let all = "A:open B:open C:paid D:paid E:draft";
    for (who, expected) in
        [(SELLER, all), (BUYER, "A:open C:paid"), (BANK, "B:open D:paid"), (READER, all)]
    {
        market.lists(who, expected);
    }
    market.fails(BANK, "record show invoice A", 1, &["there is no"]);
    market.run(BUYER, "record proof invoice C --disclose note --out proof.json", &[]);
    market.verifies("proof.json", &["revision 1 of invoice C@Org01 is the current one", "paid"]);
    market.fails(BUYER, "record proof invoice A --out proof.json", 2, &["already exists"]);
    market.run(
        BUYER,
        &format!("receipt {} --disclose note --out receipt.json", market.private_id("C")),
        &[],
    );
    assert!(!market.verifies("receipt.json", &["\"paid\""]).contains("\"open\""));
    market.run(BUYER, "export records --type invoice --out invoices.xlsx", &[]);
    let workbook = fs::read(market.0.directory.path().join("invoices.xlsx")).expect("a file");
    assert!(workbook.starts_with(b"PK"), "a workbook is a ZIP file");
    for file in ["proof.json", "receipt.json", "invoices.xlsx"] {
        let found = market.0.directory.path().join(file).metadata().expect("a file");
        assert_eq!(found.mode() & 0o777, 0o600, "{file}");
    }
    checker::check(&mut market.0, &Memory::default());
}

#[test]
#[ignore = "full"]
fn bank_joins_gets_the_attachments_acts_and_leaves() {
    let market = Market::start();
    market.sheet("A,Org02,haggling");
    market.write("terms.txt", "net 30");
    market.commit(SELLER, &format!("{LOAD} --attach terms.txt"), &["1 new"]);
    market.commit(BUYER, "record set invoice A note=agreed", &[]);
    let save = "private show invoice A --save saved";
    market.fails(BUYER, save, 1, &["nothing is saved", "another revision has terms.txt"]);
    let finance = "record set invoice A financier=Org03";
    market.fails(SELLER, finance, 1, &["submitter of Org03", "--propose"]);
    assert!(!market.has_stored(BANK));
    assert!(market.join(BANK, finance).contains("Org03 joins"));
    market.run(BANK, save, &["agreed"]);
    assert_eq!(
        fs::read_to_string(market.0.directory.path().join("saved/terms.txt")).unwrap(),
        "net 30"
    );

    market.commit(BANK, "record set invoice A note=financed", &[]);
    market.lists(BUYER, "A:financed");
    let both = "record set invoice A financier= note=archived";
    market.fails(SELLER, both, 1, &["removes Org03", "would still receive note"]);
    market.commit(SELLER, "record set invoice A financier=", &["Org03 leaves"]);
    market.commit(SELLER, "record set invoice A note=archived", &[]);
    market.lists(BUYER, "A:archived");
    market.run(BANK, "record show invoice A", &["financed", "superseded by revision 6"]);
    let history = market.run(BANK, "record history invoice A", &["agreed", "financed"]);
    assert!(!history.contains("haggling") && !history.contains("archived"), "{history}");
    market.fails(BANK, "record set invoice A note=again", 1, &["hold"]);
}

#[test]
#[ignore = "full"]
fn public_and_private_edits_apply_together_or_not_at_all() {
    let market = Market::start();
    market.write("lot.json", json!({"number": "L", "note": "stored"}));
    market.commit(SELLER, "submit lot.json --type lot", &["1 new"]);
    let write = |number: &str, note: &str| {
        let invoice = json!({
            "number": number,
            "seller": "Org01",
            "buyer": "Org02",
            "note": "open",
            "lot": "L",
        });
        let lot = json!({"type": "lot", "key": "L", "set": {"note": note}});
        market.write("edits.json", json!([lot, {"type": "invoice", "create": invoice}]));
    };
    write("B", "promised");
    market.commit(SELLER, "record apply edits.json --out late.json", &[]);
    write("A", "sold");
    market.commit(SELLER, "record apply edits.json", &["1 record private to Org01, Org02"]);
    market.fails(SELLER, "send late.json", 1, &["it has revision 2"]);

    let invoices = market.lists(BUYER, "A:open");
    let (_, lot) = market.get(BANK, "/v1/records/lot/L");
    assert_eq!(
        (&lot["content"]["note"], &lot["transaction"]),
        (&json!("sold"), &invoices[0]["transaction"])
    );
    market.run(BUYER, "record links invoice A", &["lot L@Org01"]);
    market.run(BUYER, "record links lot L", &["invoice A@Org01"]);
    assert!(
        !market.run(BANK, "record links lot L", &[]).contains("A@Org01")
            && !market.has_stored(BANK)
    );
}

#[test]
#[ignore = "full"]
fn deleted_index_is_rebuilt() {
    let mut market = Market::start();
    market.load("A,Org02,open B,Org02,open", &["2 new"]);
    market.commit(BUYER, "record set invoice B note=paid", &[]);
    market.0.kill_node(BUYER);
    fs::remove_dir_all(market.0.node(BUYER).join("data/private.index")).unwrap();
    market.start_node(BUYER);
    market.lists(BUYER, "A:open B:paid");
    assert!(
        !market
            .run(BUYER, "record list invoice --where note:eq:open", &["A@Org01"])
            .contains("B@Org01")
    );
}
