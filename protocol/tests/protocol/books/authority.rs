//! Credit limits, freezes, forced moves, value dates, signs and conditions. Today is 2023-11-14.

use minidlt_protocol::{books::Closing, types::Height};

use super::*;

const CENTRE: Signer = DEPOSITORY;

fn clearing_genesis() -> Genesis {
    let keyed = |moves: Value, states: Value| {
        json!({
            "schema": true,
            "keyed": {"key": ["id"], "common": true, "moves": moves, "states": states},
        })
    };
    let pay =
        json!({"book": "clearing", "asset": "EUR", "from": "/from", "to": "/to", "amount": "/sum"});
    let step = json!({"from": "held", "to": "done", "policy": admin_of(OTHER)});
    let states = json!({
        "field": "status",
        "first": ["held", "done"],
        "pending": ["held"],
        "posted": ["done"],
        "steps": [step],
    });
    let types = json!({
        "charge": keyed(json!([
            with(pay.clone(), json!({"date": "/day", "signed": true})),
        ]), states),
        "bill": keyed(json!([
            with(pay.clone(), json!({"each": "/lines", "when": "has(self.article)"})),
        ]), Value::Null),
        "grant": keyed(json!([
            {"book": "clearing", "asset": "EUR", "to": "/to", "amount": "/sum"},
        ]), Value::Null),
        "notice": keyed(json!([
            {
                "control": "limit",
                "book": "clearing",
                "asset": "EUR",
                "to": "/from",
                "amount": "/sum",
                "when": "self.kind == 'limit'",
            },
            {
                "control": "freeze",
                "book": "clearing",
                "to": "/from",
                "amount": 1,
                "when": "self.kind == 'freeze'",
            },
            with(pay, json!({"to": "Org04", "forced": true, "when": "self.kind == 'levy'"})),
        ]), Value::Null),
    });
    let mut genesis = market_genesis();
    for (type_name, definition) in types.as_object().unwrap() {
        genesis
            .record_types
            .insert(name(type_name), serde_json::from_value(definition.clone()).unwrap());
    }
    genesis.books.insert(name("clearing"), serde_json::from_value(book()).unwrap());
    genesis
}

fn book() -> Value {
    json!({"decimals": 2, "authority": admin_of(CENTRE), "dated": true})
}

/// The seller has a limit of 100, for which it has asked itself.
fn clearing() -> Market {
    minidlt_protocol::genesis::check(&clearing_genesis()).unwrap();
    let mut market = Market(Food::of(clearing_genesis()));
    assert_eq!(market.send(BOTH, notice("limit", "Org01", 100), &[]), "unsigned");
    market.must(&[SELLER, CENTRE], notice("limit", "Org01", 100), &[]);
    market
}

fn notice(kind: &str, account: &str, sum: u64) -> Edit {
    create("notice", json!({"id": kind, "kind": kind, "from": account, "sum": sum}))
}

fn charge(id: &str, sum: i64, fields: Value) -> Edit {
    let usual = json!({
        "id": id,
        "from": "Org01",
        "to": "Org02",
        "sum": sum,
        "day": "2023-10-20",
        "status": "done",
    });
    create("charge", with(usual, fields))
}

fn euros(market: &Market) -> [String; 2] {
    ["Org01", "Org02"].map(|account| market.has("clearing", account, "EUR"))
}

/// Commits a change with these signatures.
fn change(market: &mut Market, signers: &[Signer], change: Value) -> String {
    let operation = Operation::Change(Box::new(serde_json::from_value(change).unwrap()));
    if let Err(refusal) = market.0.check(signers, operation.clone()) {
        return refusal.to_string();
    }
    let transaction = market.0.network.shared(&market.0.sign(signers, operation));
    let result = market.0.block_of(&[transaction]).remove(0);
    market.0.network.registry = market.0.ledger.registry.clone();
    result
}

fn closing(through: &str) -> Value {
    json!({"close_book": {"name": "clearing", "through": through}})
}

#[test]
fn credit_limit_allows_a_debt_which_can_only_improve_once_the_limit_is_gone() {
    let mut market = clearing();
    market.must(&[SELLER], charge("A", 70, json!({})), &[SELLER]);
    let refusal = market.send(&[SELLER], charge("B", 31, json!({})), &[SELLER]);
    says(
        refusal,
        "record 0 (charge B): Org01 would exceed its credit limit of 100 in book 'clearing': it \
         has 30",
    );
    says(
        market.send(&[SELLER], charge("B", 1, json!({"from": "Org01/desk"})), &[SELLER]),
        "has 0 of EUR",
    );
    market.must(&[SELLER], charge("B", 30, json!({"status": "held"})), &[SELLER]);
    market.needs(&[CENTRE], market.0.cancel("notice", "limit"), &[]);
    market.must(&[OTHER], market.0.set("charge", "B", json!({"status": "done"})), &[SELLER]);
    assert_eq!(market.send(&[SELLER], charge("C", -40, json!({})), &[SELLER]), "consent-missing");
    market.must(&[BUYER], charge("C", -40, json!({})), &[BUYER]);
    says(market.send(&[SELLER], charge("D", 1, json!({})), &[SELLER]), "has -60 of EUR");
    assert_eq!(euros(&market), ["-60/0", "60/0"]);
}

#[test]
fn frozen_account_loses_only_by_forced_moves_which_take_no_credit_or_reservation() {
    let mut market = clearing();
    market.needs(&[CENTRE], create("grant", json!({"id": "G", "to": "Org01", "sum": 50})), &[]);
    market.must(&[SELLER], charge("A", 10, json!({"to": "Org01/desk"})), &[SELLER]);
    market.must(&[SELLER], charge("B", 30, json!({"status": "held"})), &[SELLER]);
    market.needs(&[CENTRE], notice("freeze", "Org01", 0), &[]);
    let losses = [
        charge("C", 1, json!({"from": "Org01/desk"})),
        charge("C", 1, json!({"status": "held"})),
        market.0.set("charge", "A", json!({"sum": 11})),
        market.0.set("charge", "A", json!({"sum": 9})),
        market.0.set("charge", "B", json!({"status": "done"})),
    ];
    for edit in losses {
        says(market.send(&ADMINS, edit, &[SELLER]), "is frozen in book 'clearing'");
    }
    says(
        market.send(&[CENTRE], notice("levy", "Org01", 11), &[]),
        "without them Org01 has 10 of EUR",
    );
    assert_eq!(market.send(&[CENTRE], market.0.cancel("charge", "A"), &[]), "unsigned");
    market.must(&[CENTRE], market.0.cancel("charge", "B"), &[]);
    market.needs(&[CENTRE], notice("levy", "Org01", 40), &[]);
    market.needs(&[CENTRE], market.0.cancel("notice", "freeze"), &[]);
    market.must(&[SELLER], charge("C", 1, json!({})), &[SELLER]);
    assert_eq!(euros(&market), ["-1/0", "1/0"]);
}

#[test]
fn closed_day_never_changes_and_an_agreed_step_takes_the_first_open_one() {
    let mut market = clearing();
    market.must(&[SELLER], charge("A", 10, json!({})), &[SELLER]);
    market.must(&[SELLER], charge("B", 20, json!({"status": "held"})), &[SELLER]);
    assert_eq!(
        market.send(&[SELLER], charge("C", 1, json!({"day": "2023-11-16"})), &[SELLER]),
        "date-in-future"
    );
    assert_eq!(
        market.send(&[SELLER], charge("C", 1, json!({"day": "15.11.2023"})), &[SELLER]),
        "bad-value-date"
    );
    says(change(&mut market, &ADMINS[..3], closing("2023-10-31")), "policy 'authority' is not met");
    says(change(&mut market, &[CENTRE], closing("2023-11-14")), "2023-11-14 has not ended");
    assert_eq!(change(&mut market, &[CENTRE], closing("2023-10-31")), "ok");
    let closed_in = market.0.now().height;
    says(
        change(&mut market, &[CENTRE], closing("2023-10-19")),
        "closed through 2023-10-31 already",
    );
    let changes = [
        charge("C", 1, json!({"day": "2023-10-31"})),
        market.0.set("charge", "A", json!({"day": "2023-11-01"})),
        market.0.set("charge", "B", json!({"status": "done", "sum": 21})),
        market.0.cancel("charge", "A"),
    ];
    for edit in changes {
        assert_eq!(market.send(&ADMINS, edit, &[SELLER]), "date-closed");
    }
    market.must(&[SELLER], market.0.set("charge", "A", json!({"note": "paid"})), &[SELLER]);
    market.must(&[OTHER], market.0.set("charge", "B", json!({"status": "done"})), &[SELLER]);
    market.must(&[SELLER], charge("C", 1, json!({"day": "2023-11-15"})), &[SELLER]);

    let state = &*market.0.ledger.state;
    let id = BalanceId::new(&name("clearing"), "Org02", "EUR");
    let dates =
        [0, 1, 2].map(|number| id.movements(state, number).unwrap().1[0].date.unwrap().to_string());
    assert_eq!(dates, ["2023-10-20", "2023-11-01", "2023-11-15"]);
    let open = |block: Height| {
        Closing::first_open_day(state, &id.book, dates[0].parse().unwrap(), block)
            .unwrap()
            .to_string()
    };
    assert_eq!([closed_in, closed_in.next()].map(open), dates[..2]);
}

#[test]
fn condition_leaves_out_a_service_line_and_refuses_what_it_cannot_decide() {
    let mut market = clearing();
    let lines =
        json!([{"article": "bolt", "sum": 7}, {"text": "freight"}, {"text": "advice", "sum": 50}]);
    let bill = json!({"id": "A", "from": "Org01", "to": "Org02", "sum": 57, "lines": lines});
    market.must(&[SELLER], create("bill", bill), &[SELLER]);
    assert_eq!(euros(&market), ["-7/0", "7/0"]);
    assert_eq!(
        market.send(&[CENTRE], create("notice", json!({"id": "N"})), &[]),
        "move-field-missing"
    );

    let line = json!({
        "properties": {
            "article": {"type": "string"},
            "sum": {"type": "string", "format": "decimal"},
        },
    });
    let schema = json!({"properties": {"lines": {"type": "array", "items": line}}});
    assert_eq!(market.change_type("bill", "", json!({"schema": schema})), "ok");
    for when in [
        "has(self.artikel)",
        "self.sum != 0",
        "has(oldSelf.sum)",
        "now > timestamp('2020-01-01')",
        "size(self) > 1",
    ] {
        says(
            market.change_type("bill", "/keyed/moves/0", json!({"when": when})),
            "is no valid condition",
        );
    }
    assert_eq!(
        market.change_type("bill", "/keyed/moves/0", json!({"when": "decimal(self.sum) != 0"})),
        "ok"
    );
}

#[test]
fn authority_comes_only_with_a_new_book_and_hands_itself_over() {
    let mut market = clearing();
    let set = |fields: Value| json!({"set_book": with(book(), fields)});
    let bonds = json!({
        "name": "bonds",
        "revision": 0,
        "decimals": 0,
        "issue": admin_of(CENTRE),
        "dated": false,
    });
    says(change(&mut market, &ADMINS, set(bonds)), "only a new book can get 'authority'");
    says(
        market.govern(set(json!({"name": "new", "authority": {"majority": "peer"}}))),
        "a role of people",
    );
    says(
        market.govern(set(json!({"name": "new", "keeper": "Org01"}))),
        "only people of its keeper",
    );
    says(
        market.change_type("transfer", "/keyed/moves/0", json!({"forced": true})),
        "which book 'bonds' lacks",
    );
    says(
        market.change_type("lot", "/keyed/moves/1", json!({"signed": true})),
        "needs 'from' and 'to'",
    );
    let handover = set(json!({"name": "clearing", "revision": 0, "authority": admin_of(OTHER)}));
    says(change(&mut market, &ADMINS[..3], handover.clone()), "policy 'authority' is not met");
    assert_eq!(change(&mut market, &ADMINS, handover), "ok");
    market.needs(&[OTHER], market.0.cancel("notice", "limit"), &[]);
}

#[test]
fn options_of_rules_5_make_a_block_of_rules_4_invalid() {
    let market = Market::under_rules(RulesVersion::FOURTH);
    let bill = with(json!(clearing_genesis().record_types[&name("bill")]), json!({"name": "bill"}));
    let book = with(book(), json!({"name": "clearing"}));
    for change in
        [closing("2023-10-31"), json!({"set_book": book}), json!({"set_record_type": bill})]
    {
        let operation = Operation::Change(Box::new(serde_json::from_value(change).unwrap()));
        assert_eq!(market.0.check(&ADMINS, operation).unwrap_err().kind(), "rules-too-old");
    }
    assert!(
        minidlt_protocol::genesis::check(&Genesis {
            rules: RulesVersion::FOURTH,
            ..clearing_genesis()
        })
        .is_err()
    );
}

/// A network in which the type `charge` has these moves, and `held` does nothing.
fn with_charges(moves: Value) -> Market {
    let mut genesis = clearing_genesis();
    let rules = genesis.record_types.get_mut(&name("charge")).unwrap().keyed.as_mut().unwrap();
    rules.moves = serde_json::from_value(moves).unwrap();
    let states = rules.states.as_mut().unwrap();
    states.pending.clear();
    states.steps[0].fields.push("later".into());
    let mut market = Market(Food::of(genesis));
    market.must(&[CENTRE], notice("limit", "Org01", 100), &[]);
    market
}

fn payment(fields: Value) -> Value {
    with(
        json!({"book": "clearing", "asset": "EUR", "from": "/from", "to": "/to", "amount": "/sum"}),
        fields,
    )
}

#[test]
fn condition_cannot_be_turned_by_a_field_that_it_does_not_read_or_by_another_spelling() {
    let mut market =
        with_charges(json!([payment(json!({"when": "self.list.all(x, x > 0 && x < 9)"}))]));
    market.must(
        &[SELLER],
        charge("A", 1, json!({"list": vec![1; 200], "note": "x".repeat(20_000)})),
        &[SELLER],
    );
    let shortened = market.0.set("charge", "A", json!({"note": ""}));
    assert_eq!(market.send(&[SELLER], shortened, &[SELLER]), "condition-undecided");

    let hidden = payment(json!({"amount": 99, "when": "self.later || self.n > 0"}));
    let mut market = with_charges(json!([payment(json!({})), hidden]));
    let [float, integer] =
        [json!(2_f64.powi(53)), json!(1_u64 << 53)].map(|n| json!({"status": "held", "n": n}));
    market.must(&[SELLER], charge("A", 1, float), &[SELLER]);
    let step = market.0.set("charge", "A", with(integer.clone(), json!({"status": "done"})));
    assert_eq!(market.send(&[OTHER], step.clone(), &[SELLER]), "unsigned");
    let respelled = Edit { before: charge("A", 1, integer).content, ..step };
    says(market.send(&[OTHER], respelled, &[SELLER]), "is not that of revision 1");
}

#[test]
fn incomplete_move_cannot_be_raised_once_its_type_is_suspended() {
    for later in [json!({"date": "/later"}), json!({"when": "self.later"})] {
        let mut market = with_charges(json!([payment(later)]));
        market.must(&[SELLER], charge("A", 1, json!({"status": "held"})), &[]);
        assert_eq!(market.change_type("charge", "", json!({"standing": "suspended"})), "ok");
        assert_eq!(
            market.send(&[SELLER], market.0.set("charge", "A", json!({"sum": 99})), &[]),
            "type-inactive"
        );
    }
}

#[test]
fn control_shares_no_record_with_a_payment() {
    let freeze = json!({"control": "freeze", "book": "clearing", "to": "/to", "amount": 1});
    let mut market = with_charges(json!([payment(json!({})), freeze]));
    assert_eq!(market.send(&ADMINS, charge("A", 1, json!({})), &[SELLER]), "control-with-payment");
}
