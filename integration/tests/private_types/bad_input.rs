//! Each mistake is refused with its cause, and publishes nothing.

use minidlt_integration::{Author, CBOR};
use serde_json::json;

use super::{BANK, BUYER, LOAD, Market, SELLER, USERS};

#[test]
#[ignore = "full"]
fn party_that_is_no_member_and_public_record_are_refused() {
    let market = Market::start();
    market.sheet("A,Org02,open B,Org09,open");
    market.fails(
        SELLER,
        LOAD,
        2,
        &["line 3: invoice B", "\"Org09\", which is no organisation", "nothing was signed"],
    );
    market.sheet("A,Org02,open");
    market.fails(BANK, LOAD, 2, &["line 2: invoice A", "its own organisation would not hold"]);
    market.fails(SELLER, &format!("{LOAD} --node {}", market.0.api(BANK)), 2, &["of Org01"]);
    for line in ["submit invoices.csv", "submit invoices.csv --check"] {
        market.fails(SELLER, line, 2, &["--type", "--public-only"]);
    }
    market.run(SELLER, "submit invoices.csv --check --public-only", &["1 record can be submitted"]);

    let set = "record-type set offer --from offer.yaml --out offer.json";
    let offer = "schema: {properties: {number: {type: string}, banks: {type: array}}}\n\
                 key: [number]\nprivate:";
    for private in ["", " true"] {
        market.write("offer.yaml", format!("{offer}{private}\n"));
        market.fails(SELLER, set, 2, &["private needs a list `holders`"]);
    }
    market.write("offer.yaml", format!("{offer} {{holders: [/banks]}}\n"));
    market.fails(SELLER, set, 2, &["/banks is a list or object"]);

    let author = Author::of(&market.0, USERS[SELLER]);
    let body =
        author.body_of(0, &json!({"revise": [{"type": "invoice", "content": {"number": "A"}}]}));
    assert_eq!(
        market.0.post(SELLER, USERS[SELLER], "", CBOR, &author.sign(&body)).problem(),
        "type-is-private"
    );
    assert_eq!(market.0.height(SELLER), 0);
}

#[test]
#[ignore = "full"]
fn holder_that_is_down_delays_only_its_own_rows() {
    let mut market = Market::start();
    market.0.kill_node(BANK);
    market.sheet("A,Org03,open B,Org02,open C,Org03,open");
    market.fails(
        SELLER,
        LOAD,
        1,
        &["2 records for Org01, Org03 not sent (line 2, line 4)", "node2@Org03", "1 new"],
    );
    market.lists(SELLER, "B:open");
    market.start_node(BANK);
    market.commit(SELLER, LOAD, &["2 new, 1 unchanged"]);
    market.lists(BANK, "A:open C:open");
}

#[test]
#[ignore = "full"]
fn user_who_may_not_read_is_refused() {
    let mut market = Market::start();
    market.0.kill_node(SELLER);
    market.0.configure(SELLER, "private: {readers: [auditor]}\n");
    market.start_node(SELLER);
    market.sheet("A,Org02,open");
    for line in [LOAD, "record list invoice", "record show invoice A"] {
        market.fails(
            SELLER,
            line,
            1,
            &["has none of the roles that Org01 lets read private records"],
        );
    }
    assert_eq!(market.0.height(BUYER), 0);
}

#[test]
#[ignore = "full"]
fn one_key_for_two_sets_of_holders_is_refused() {
    let market = Market::start();
    market.sheet("A,Org02,open A,Org03,open");
    market.fails(SELLER, LOAD, 2, &["line 3: invoice A: line 2 has the same key"]);
    market.load("A,Org02,open", &["1 new"]);
    market.sheet("A,Org03,open");
    market.fails(SELLER, LOAD, 2, &["line 2: invoice A: buyer \"Org02\" → \"Org03\""]);
    market.fails(
        SELLER,
        &format!("{LOAD} --private-to Org03"),
        2,
        &["line 2: invoice A", "with other holders"],
    );
    assert!(!market.has_stored(BANK));
}
