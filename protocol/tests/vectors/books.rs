//! The formats of checks and books.

use minidlt_protocol::{
    books::BalanceId,
    genesis::Genesis,
    governance::{self, Change},
    keyed::{Edit, EditConsent},
    state,
    tally::PostingLog,
    transaction::{Body, Content, Operation},
    types::RulesVersion,
    vote::ConsensusMode,
};
use serde_json::{from_value, json};

use crate::{
    Vectors,
    cash::{moving, with_cash},
    coded,
    common::{NOW, TRADER, food::Food, genesis, name},
};

pub(super) fn add(vectors: &mut Vectors) {
    let genesis = with_cash(genesis(ConsensusMode::Bft));
    let mut food = Food::of(Genesis { rules: RulesVersion::FOURTH, ..genesis });
    vectors.text(
        "genesis with books, as JSON",
        serde_json::to_string(&food.network.genesis).expect("it encodes"),
    );
    vectors.text("genesis with books, id", food.network.id.to_string());
    definitions(vectors, &food);
    balances(vectors, &mut food);
}

fn definitions(vectors: &mut Vectors, food: &Food) {
    let book = json!({
        "name": "mass",
        "decimals": 3,
        "issue": {"majority": "admin"},
        "spend": "admin",
        "assets": "lot",
    });
    let step = json!({
        "from": "open",
        "to": "done",
        "match": true,
        "checks": [{"rule": "self.total > 1"}],
    });
    let mut trade = json!({
        "name": "trade",
        "schema": {"properties": {"total": {"type": "number"}}},
        "keyed": {
            "key": ["id"], "common": true,
            "states": {
                "field": "state",
                "first": ["open"],
                "pending": ["open"],
                "posted": ["done"],
                "steps": [step],
            },
            "moves": [
                {
                    "book": "cash",
                    "asset": "EUR",
                    "from": "/from",
                    "to": "/to",
                    "amount": "/total",
                    "each": "/lines",
                },
            ],
        },
    });
    let mut registry = (*food.ledger.registry).clone();
    let mut apply = |what: &str, change| {
        let change: Change = from_value(change).expect("it is a change");
        governance::apply(&change, &mut registry, NOW).expect("it is valid");
        vectors.encoded(what, &change);
    };
    apply("change, set_book", json!({"set_book": book}));
    apply("change, set_record_type, with moves", json!({"set_record_type": trade}));
    trade["revision"] = json!(0);
    trade["checks"] =
        json!([{"rule": "self.total > 0", "message": "must be positive", "field": "total"}]);
    apply("change, set_record_type, with checks", json!({"set_record_type": trade}));
    vectors.encoded("state, book/mass", &registry.books[&name("mass")]);
    let trade = &registry.record_types[&name("trade")];
    vectors.encoded("state, record type with checks and moves", trade);
    let content = Content::from_json(&json!({"state": "open", "total": 0}));
    coded(
        vectors,
        "check",
        &trade.check_content(None, &content, NOW).expect_err("it fails the check").details()[0],
    );
}

fn balances(vectors: &mut Vectors, food: &mut Food) {
    let edits = vec![moving("hold", "Org02", "EUR", "2.50"), moving("issue", "Org01", "EUR", "10")];
    assert_eq!(food.commit(&[TRADER], edits), "ok");
    let held = "Org02 EUR 2.50@Org01";
    let after = *food.get("hold", held).consent.expect("its type has moves");
    let consent = Some(EditConsent { before: Some(after.clone()), after }.into());
    let step = Edit { consent, ..food.set("hold", held, json!({"state": "paid"})) };
    let edits = vec![step, moving("pay", "Org02/own", "EUR", "1")];
    let body =
        Body { operation: Operation::Revise(edits.clone()), ..food.network.body(TRADER.0, 1) };
    vectors.encoded("body, revise, with consent", &body);
    assert_eq!(food.commit(&[TRADER], edits), "ok");
    vectors.encoded("state, record with consent", &food.get("hold", held));
    vectors.text("books, state root", food.ledger.head.state_root.to_string());
    for (what, account) in
        [("organisation", "Org01"), ("sub-account", "Org02/own"), ("outstanding", "")]
    {
        let id = BalanceId::new(&name("cash"), account, "EUR");
        for (row, key) in [("balance", id.key()), ("posting", id.row_key(0))] {
            let value = state::value(&*food.ledger.state, u64::MAX, &key).expect("it can be read");
            vectors.bytes(&format!("state, {row}, {what}"), value.expect("it is there"));
            vectors.bytes(&format!("state, {row}, {what}, key"), key);
        }
    }
    let payment =
        food.check(&[TRADER], Operation::Revise(vec![moving("pay", "Org02", "EUR", "7")]));
    let conflict =
        payment.expect("it is valid").conflict(&*food.ledger.state, &food.ledger.registry, NOW);
    coded(
        vectors,
        "shortfall",
        &conflict.expect("it can be read").expect("it is not covered").details()[0],
    );
}
