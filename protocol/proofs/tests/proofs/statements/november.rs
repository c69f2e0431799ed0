//! A dated book around the end of November 2023.

use minidlt_protocol::{
    block::Head,
    calendar::parse_time,
    day::Day,
    genesis::Genesis,
    governance::{Change, CloseBook},
    keyed::Edit,
    state::ExecutionResult,
    transaction::{Body, Operation, SignedTransaction},
    types::RulesVersion,
};
use serde_json::json;

use super::books::Books;
use crate::{
    clearing::{charge, limit, record, with_clearing},
    common::{
        TRADER,
        food::{Food, food_genesis},
        key, name,
    },
};

/// What Org02 receives, in the order of commits. Each sum of these amounts is different.
pub const RECEIPTS: [(i64, &str); 10] = [
    (1_024, "2023-11-20"),
    (1, "2023-11-30"),
    (2, "2023-12-01"),
    (-4, "2023-11-30"),
    (8, "2023-12-02"),
    (16, "2023-11-29"),
    (32, "2023-11-10"),
    (64, "2023-11-30"),
    (128, "2023-12-01"),
    (256, "2023-12-04"),
];

pub fn day(text: &str) -> Day {
    text.parse().unwrap()
}

pub fn closing(book: &str, through: &str) -> Operation {
    Operation::Change(Change::CloseBook(CloseBook::new(name(book), day(through))).into())
}

/// Commits a block at this time. The author's clock is as far ahead as it may be.
pub fn commit(books: &mut Books, time: &str, operations: Vec<Operation>) {
    let Food { network, ledger, chain } = &mut books.food;
    let now = parse_time(time).unwrap();
    let sign = |operation| {
        let body = Body {
            operation,
            created: now.plus_millis(30_000),
            expires: now.plus_millis(60_000),
            ..network.body(TRADER.0, 0)
        };
        network.shared(&SignedTransaction::sign(&body, &key(TRADER.1)))
    };
    let transactions: Vec<_> = operations.into_iter().map(sign).collect();
    let second_before = Head { created: now.minus_millis(1_000), ..ledger.head.clone() };
    chain.push(network.certified(&second_before, &transactions, &[0, 1, 2, 3]));
    for outcome in ledger.take(network, chain.last().unwrap()).outcomes {
        assert_eq!(outcome.readable(), ExecutionResult::Ok, "{time}");
    }
}

pub fn revise(books: &mut Books, time: &str, edits: Vec<Edit>) {
    commit(books, time, vec![Operation::Revise(edits)]);
}

pub fn freeze(account: &str) -> Edit {
    record("freeze", json!({"to": account}))
}

pub fn hold(amount: u32) -> Edit {
    record("charge", json!({"to": "Org02", "amount": amount, "day": "2023-11-30", "state": "held"}))
}

/// Org01 has a credit limit of 5,000 euros, and nothing has moved.
pub fn with_credit(rules: RulesVersion) -> Books {
    let mut books = Books::of(Genesis { rules, ..with_clearing(food_genesis()) });
    revise(&mut books, "2023-11-15", vec![limit("Org01", "EUR", 5_000)]);
    books
}

/// The last block is 8, which closes November. No header certifies that yet.
pub fn closing_november(rules: RulesVersion) -> Books {
    let mut books = with_credit(rules);
    let receipt = |number: usize| charge(RECEIPTS[number].0 as u32, RECEIPTS[number].1);
    let levy = record("levy", json!({"from": "Org02", "to": "Org01", "amount": 4}));
    revise(&mut books, "2023-11-20", vec![receipt(0)]);
    revise(&mut books, "2023-11-29T23:59:29.999Z", vec![receipt(1)]);
    revise(&mut books, "2023-11-29T23:59:30Z", vec![receipt(2)]);
    revise(&mut books, "2023-11-30T12:00:00Z", vec![levy, hold(500)]);
    revise(&mut books, "2023-12-02", vec![receipt(4), receipt(5), receipt(6)]);
    commit(
        &mut books,
        "2023-12-02",
        vec![closing("clearing", "2023-11-20"), closing("other", "2023-12-01")],
    );
    commit(
        &mut books,
        "2023-12-03",
        vec![closing("clearing", "2023-11-30"), Operation::Revise(vec![receipt(7)])],
    );
    books
}

pub fn december() -> Books {
    december_under(RulesVersion::LATEST)
}

/// With all [`RECEIPTS`]. Block 9 has the same time as the closing.
pub fn december_under(rules: RulesVersion) -> Books {
    let mut books = closing_november(rules);
    revise(&mut books, "2023-12-03", vec![charge(128, "2023-12-01")]);
    revise(&mut books, "2023-12-04", vec![charge(256, "2023-12-04"), freeze("Org02")]);
    commit(&mut books, "2023-12-04", vec![]);
    books
}
