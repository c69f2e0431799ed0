//! The formats of authorities, value dates and closings.

use minidlt_protocol::{
    books::{BalanceId, Closing, Control},
    genesis::Genesis,
    governance::{Change, CloseBook, SetBook},
    registry::Move,
    state,
    tally::PostingLog,
    transaction::Operation,
    types::RulesVersion,
    vote::ConsensusMode,
};
use serde_json::{from_value, json};

use crate::{
    Vectors,
    clearing::{charge, limit, record, with_clearing},
    common::{TRADER, food::Food, genesis, name},
};

fn add(vectors: &mut Vectors) {
    let genesis = with_clearing(genesis(ConsensusMode::Bft));
    let mut food = Food::of(Genesis { rules: RulesVersion::FIFTH, ..genesis });
    let book = name("clearing");
    vectors.text("genesis with an authority, id", food.network.id.to_string());
    let set = SetBook::new(book.clone(), None, food.ledger.registry.books[&book].clone());
    vectors.encoded("change, set_book, with an authority", &Change::SetBook(set));
    let stated = json!({
        "book": "clearing",
        "to": "/to",
        "amount": "/sum",
        "signed": true,
        "when": "has(self.sum)",
    });
    vectors.encoded(
        "move, signed and with a condition",
        &from_value::<Move>(stated).expect("it is a move"),
    );
    for of in ["charge", "freeze", "levy", "limit"] {
        vectors.encoded(
            &format!("move, {of}"),
            &food.ledger.registry.record_types[&name(of)].moves()[0],
        );
    }

    let edits = vec![
        limit("Org01", "EUR", 100),
        charge(30, "2023-10-20"),
        record("freeze", json!({"to": "Org02"})),
        record("levy", json!({"from": "Org02", "to": "Org03", "amount": 4})),
    ];
    assert_eq!(food.commit(&[TRADER], edits), "ok");
    let through = "2023-10-31".parse().expect("it is a day");
    let close = Change::CloseBook(CloseBook::new(book.clone(), through));
    vectors.encoded("change, close_book", &close);
    let close = food.network.shared(&food.sign(&[TRADER], Operation::Change(close.into())));
    assert_eq!(food.block_of(&[close]), ["ok"]);

    vectors.encoded("state, book, closed", &food.ledger.registry.books[&book]);
    for (what, key) in [
        ("closing", Closing::key(&book, through).into_bytes()),
        ("posting, dated and forced", BalanceId::new(&book, "Org02", "EUR").row_key(0)),
        ("credit limit", BalanceId::new(&book, "Org01", &Control::Limit.memo_asset("EUR")).key()),
        ("freeze", BalanceId::new(&book, "Org02", &Control::Freeze.memo_asset("")).key()),
    ] {
        let value = state::value(&*food.ledger.state, u64::MAX, &key).expect("it can be read");
        vectors.bytes(&format!("state, {what}"), value.expect("it is there"));
        vectors.bytes(&format!("state, {what}, key"), key);
    }
}

#[test]
fn formats_of_authorities_equal_the_pinned_vectors() {
    let mut vectors = Vectors::default();
    add(&mut vectors);
    vectors.assert_pinned("authority");
}
