//! Readers get revisions after their commit, and only with the holders' consent.

use minidlt_integration::until;
use serde_json::json;

use super::{BANK, BUYER, Market, READER, SELLER, rules, schema};

#[test]
#[ignore = "full"]
fn reader_that_is_down_blocks_nothing_and_proves_that_it_caught_up() {
    let mut market = Market::start();
    market.0.kill_node(READER);
    market.load("A,Org02,open B,Org02,disputed", &["2 new"]);
    market.commit(BUYER, "record set invoice A note=paid", &[]);
    market.start_node(READER);
    market.0.wait_agreed();
    market.lists(READER, "A:paid B:disputed");
    market.run(READER, "statement --type invoice --disclose note --out statement", &[]);
    let said = market.verifies(
        "statement",
        &["all 2 records and 1 amendment", "Org04 is a reader", "\"open\"", "disputed", "paid"],
    );
    assert!(!said.contains("without any content"), "{said}");
    market.fails(READER, "record set invoice A note=void", 1, &["would not hold"]);
}

#[test]
#[ignore = "full"]
fn added_reader_gets_nothing_until_all_holders_accept() {
    let market = Market::start();
    let mut file = rules(&["Org03", "Org04"]);
    file["schema"] = schema();
    file["indexes"] = json!(["note"]);
    market.write("invoice.yaml", file);
    market.agree("record-type set invoice --from invoice.yaml", &[BANK, READER]);
    for (row, holder) in [("A,Org02,open", SELLER), ("B,Org02,open", BUYER)] {
        market.load(row, &["Org02; read by Org04"]);
        market.fails(
            holder,
            "record-type accept invoice --holder Org03",
            2,
            &["has no holder Org03"],
        );
        market.commit(
            holder,
            "record-type accept invoice --reader Org03",
            &["accepts reader Org03", "accepted in block"],
        );
    }
    assert!(!market.has_stored(BANK));
    market.load("C,Org02,open", &["Org02; read by Org03, Org04"]);
    market.lists(BANK, "C:open");
    market.lists(READER, "A:open B:open C:open");
}

#[test]
#[ignore = "full"]
fn reader_reports_what_it_lacks_until_a_holder_is_back() {
    let mut market = Market::start();
    market.0.kill_node(READER);
    market.load("A,Org02,open B,Org02,paid", &["2 new"]);
    market.0.kill_node(SELLER);
    market.0.kill_node(BUYER);
    market.0.start_node(READER);
    market.0.wait_answers(READER);
    until("it lacks both", || {
        market.get(READER, "/v1/records/invoice").1["undelivered"]["missing"] == 2
    });
    // Anybody can name a reader and withhold the content, so that must not make its reads fail.
    for line in ["record list invoice", "transactions --type invoice"] {
        market.run(READER, line, &["not delivered to your organisation as a reader: 2"]);
    }
    market.run(READER, "export records --private --out all.jsonl", &["is skipped"]);
    market.fails(READER, "export records --out unstated.jsonl", 2, &["--public-only"]);
    let (status, problem) = market.get(READER, "/v1/records/invoice/A");
    assert!(status == 404 && problem.to_string().contains("still getting (2)"), "{problem}");
    market.0.start_node(BUYER);
    market.lists(READER, "A:open B:paid");
}
