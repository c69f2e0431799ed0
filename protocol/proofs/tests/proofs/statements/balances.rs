//! Proofs of balances. Also makes `protocol/tests/balances.json`, for the clients and the browser.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_protocol::{
    books::{Balance, Movement},
    genesis::Genesis,
    keyed::{Edit, EditConsent, RecordConsent},
    statement::{BalanceProof, BalanceSpan, BalanceSummary, Part, Subject, WriteError, Writer},
    types::RulesVersion,
};
use serde_json::{Value, json};

use super::{
    books::{Books, file, time},
    vectors::{assert_approved, with},
};
use crate::common::{
    TRADER,
    food::{create, food_genesis},
    name,
};

fn edit(of: &str, content: Value) -> Edit {
    let after = RecordConsent { terms: 0, parties: vec![name("Org01")] };
    Edit { consent: Some(EditConsent { before: None, after }.into()), ..create(of, content) }
}

fn payment(number: u32, amount: f64, status: &str) -> Edit {
    edit("payment", json!({"id": format!("P{number}"), "amount": amount, "status": status}))
}

fn cash() -> Books {
    cash_under(RulesVersion::LATEST)
}

/// Org01 gets 2,000 euros in block 1, and pays Org02 in blocks 2, 4 and 5. Block 6 certifies that.
fn cash_under(rules: RulesVersion) -> Books {
    let states = json!({
        "field": "status", "first": ["held", "done"], "pending": ["held"], "posted": ["done"],
        "steps": [{"from": "held", "to": "done"}],
    });
    let issue = json!({"book": "cash", "asset": "EUR", "to": "Org01", "amount": "/amount"});
    let pay = json!({
        "book": "cash",
        "asset": "EUR",
        "from": "Org01",
        "to": "Org02",
        "amount": "/amount",
    });
    let types = json!({
        "issue": {"schema": true, "keyed": {"key": ["id"], "moves": [issue]}},
        "payment": {"schema": true, "keyed": {"key": ["id"], "moves": [pay], "states": states}},
    });
    let books =
        json!({"cash": {"decimals": 2, "issue": {"organisation": "Org01", "role": "submitter"}}});
    let record_types = serde_json::from_value(types).unwrap();
    let books = serde_json::from_value(books).unwrap();
    let mut cash = Books::of(Genesis { rules, record_types, books, ..food_genesis() });
    commit(&mut cash, vec![edit("issue", json!({"id": "I", "amount": 2_000}))]);
    commit(&mut cash, vec![payment(1, 100.5, "done")]);
    cash.commit(vec![]);
    commit(&mut cash, vec![payment(2, 99.5, "done"), payment(3, 50.0, "held")]);
    commit(&mut cash, vec![payment(4, 800.0, "done")]);
    cash.commit(vec![]);
    cash
}

fn commit(cash: &mut Books, edits: Vec<Edit>) {
    assert_eq!(cash.food.commit(&[TRADER], edits), "ok");
}

/// With the times of these blocks.
fn span(account: &str, since: Option<u64>, at: Option<u64>) -> BalanceSpan {
    let since = since.map(time);
    let at = at.map(time);
    BalanceSpan { book: name("cash"), account: account.into(), asset: "EUR".into(), since, at }
}

fn prove(cash: &Books, span: BalanceSpan) -> Vec<Part> {
    cash.parts(Writer::balance(cash, span).unwrap())
}

fn proven(cash: &Books, span: BalanceSpan) -> BalanceSummary {
    let Subject::Balance(summary) = cash.verify(&prove(cash, span)).unwrap().0.subject else {
        panic!()
    };
    *summary
}

fn text(Balance { balance, reserved }: Balance) -> String {
    format!("{balance}/{reserved}")
}

#[test]
fn every_past_balance_and_period_is_proven() {
    let cash = cash();
    let after = ["0/0", "2000/0", "1899.5/0", "1899.5/0", "1800/50", "1000/50"];
    let movements = [0, 1, 2, 2, 4, 5];
    for at in 0..6 {
        let alone = proven(&cash, span("Org01", None, Some(at as u64)));
        assert_eq!((text(alone.closing).as_str(), alone.movements), (after[at], 0));
        for since in 1..=at {
            let period = proven(&cash, span("Org01", Some(since as u64), Some(at as u64)));
            assert_eq!([period.opening, period.closing].map(text), [after[since - 1], after[at]]);
            assert_eq!(period.movements, movements[at] - movements[since - 1]);
        }
    }
    let now = |account| cash.verify(&prove(&cash, span(account, None, None))).unwrap().0;
    let when = "of EUR in book cash after block 5, as of 2023-11-14T22:13:26.000Z";
    assert_eq!(now("Org01").to_string(), format!("Org01 had 1,000 {when}, of which 50 reserved"));
    assert_eq!(now("").to_string(), format!("all accounts together had 2,000 {when}"));
    assert_eq!(now("Org03").to_string(), format!("Org03 had 0 {when}"));
    assert!(
        now("Org01/\u{430}").caveats()[0]
            .starts_with(r#""Org01/\u{430}" never had a movement of "EUR""#)
    );
}

#[test]
fn busy_block_counts_in_full_once_it_is_certified() {
    let mut cash = cash();
    commit(&mut cash, (10..267).map(|number| payment(number, 1.0, "done")).collect());
    assert_eq!(text(proven(&cash, span("Org02", None, None)).closing), "1000/0");
    cash.commit(vec![]);
    assert_eq!(text(proven(&cash, span("Org02", None, Some(7))).closing), "1257/0");
    assert_eq!(proven(&cash, span("Org02", Some(7), None)).movements, 257);
}

#[test]
fn unknown_names_and_times_after_the_last_block_are_refused() {
    let cash = cash();
    let refusal = |span| Writer::balance(&cash, span).err().unwrap();
    for (since, at) in [(None, Some(6)), (Some(1), Some(99)), (Some(7), None)] {
        assert_eq!(refusal(span("Org01", since, at)), WriteError::AfterHead(time(6)));
    }
    let now = |account| span(account, None, None);
    for (span, words) in [
        (now("0rg01"), "there is no organisation 0rg01"),
        (now("Org01/"), "an account is written"),
        (BalanceSpan { book: name("gold"), ..now("Org01") }, "there is no book gold"),
        (BalanceSpan { asset: "EURO".into(), ..now("Org01") }, "there is no asset \"EURO\""),
        (span("Org01", Some(3), Some(2)), "the period ends before"),
    ] {
        let said = refusal(span).to_string();
        assert!(said.starts_with(words), "{said}");
    }
}

#[test]
fn tampered_balance_proofs_are_refused() {
    let cash = cash();
    let refuses = |span: BalanceSpan, changes: &[fn(&mut BalanceProof)]| {
        for (number, change) in changes.iter().enumerate() {
            let mut parts = prove(&cash, span.clone());
            let Part::Balance(proof) = &mut parts[1] else { panic!() };
            change(proof);
            assert!(cash.verify(&parts).is_err(), "change {number} of {span:?}");
        }
    };
    for since in [None, Some(2)] {
        refuses(
            span("Org01", since, Some(4)),
            &[
                |it| it.span.account = "Org02".into(),
                |it| it.span.account = "Org01/".into(),
                |it| it.span.asset = "USD".into(),
                |it| it.span.book = name("gold"),
                |it| it.span.at = Some(time(5)),
                |it| it.span.at = Some(time(4).minus_millis(1)),
                |it| it.span.at = None,
                |it| (it.span.at, it.next) = (None, None),
                |it| it.span.since = Some(time(1)),
                |it| it.span.since = Some(time(3)),
                |it| it.previous = None,
                |it| it.previous.as_mut().unwrap().posting.balance = Some(Balance::default()),
                |it| it.next.as_mut().unwrap().posting.created = time(6),
                |it| it.entry.as_mut().unwrap().count *= 2,
            ],
        );
    }
    refuses(
        span("Org01", None, None),
        &[|it| it.span.at = Some(time(6)), |it| it.span.since = Some(time(7))],
    );
    refuses(span("", None, None), &[|it| (it.entry, it.previous) = (None, None)]);
    refuses(
        span("Org01/unused", None, None),
        &[|it| it.member = None, |it| it.span.account = "Org01".into()],
    );

    let parts = prove(&cash, span("Org01", Some(2), Some(4)));
    for at in 0..parts.len() {
        assert!(
            cash.verify(&with(&parts, |parts| drop(parts.remove(at)))).is_err(),
            "without {at}"
        );
        assert!(
            cash.verify(&with(&parts, |parts| parts.insert(at, parts[at].clone()))).is_err(),
            "{at} twice"
        );
    }
    let changes: [fn(&mut Vec<Movement>); 4] = [
        |all| all.truncate(1),
        |all| all.reverse(),
        |all| all[0].amount = -all[0].amount,
        |all| all[0].counterparty = Some("Org03".into()),
    ];
    for change in changes {
        let mut parts = parts.clone();
        let Part::Movements { movements, .. } = &mut parts[3] else { panic!() };
        change(movements);
        assert!(cash.verify(&parts).is_err(), "{:?}", parts[3]);
    }
}

#[test]
fn balance_proofs_equal_the_shared_vectors() {
    let cash = cash_under(RulesVersion::FOURTH);
    let encoded = |parts: &[Part]| STANDARD.encode(file(parts));
    let statement = prove(&cash, span("Org01", Some(2), Some(4)));
    let incomplete = with(&statement, |parts| drop(parts.remove(2)));
    let balance = prove(&cash, span("Org01", None, Some(2)));
    let files = json!({
        "balance": encoded(&balance),
        "incomplete": encoded(&incomplete),
        "statement": encoded(&statement),
    });
    let genesis = json!(cash.genesis()).to_string();
    assert_approved(
        "balances.json",
        &format!("{:#}\n", json!({"files": files, "genesis": genesis})),
    );
}
