//! What edits do to balances.

use minidlt_protocol::{codec, keyed::digest, merkle};

use super::*;

#[test]
fn nobody_sells_more_than_is_available() {
    let mut market = Market::new();
    market.must(&[SELLER], transfer("A", ("Org01", "Org02"), 200, "held"), &[SELLER]);
    let edits = [("B", 300), ("C", 101)].map(|(id, quantity)| {
        market.consented(transfer(id, ("Org01", "Org02"), quantity, "done"), &[SELLER])
    });
    let checked = market.0.check(&[SELLER], Operation::Revise(edits.to_vec())).unwrap();
    let at_gateway =
        checked.conflict(&*market.0.ledger.state, &market.0.ledger.registry, NOW).unwrap().unwrap();
    assert_eq!((at_gateway.kind(), at_gateway.details()[0].index), ("shortfall", Some(1)));
    says(
        market.submit(&[SELLER], edits.to_vec()),
        "record 1 (transfer C): Org01 has 100 of X available in book 'bonds', and needs 101",
    );
    assert_eq!(market.bonds(), ["600/200", "0/0", "600/0"]);
    assert_eq!(market.0.at(Moment::LATEST, "transfer", "B"), None);
    market.must(&[DEPOSITORY], market.0.set("transfer", "A", json!({"status": "done"})), &[SELLER]);
    assert_eq!(market.bonds(), ["400/0", "200/0", "600/0"]);
}

#[test]
fn delivery_needs_payment_and_a_later_edit_can_fund_it() {
    let mut market = Market::matched();
    market.must(BOTH, market.trade(json!({"total": "1000.01"})), BOTH);
    let settle = market.consented(market.trade(json!({"status": "settled"})), BOTH);
    says(
        market.submit(&[DEPOSITORY], vec![settle.clone()]),
        "has 1000 of EUR available in book 'cash', and needs 1000.01",
    );
    assert_eq!(market.bonds(), ["600/0", "0/0", "600/0"]);
    let funding = market.consented(issue("more", "Org02", json!(0), 1), &[]);
    assert_eq!(market.submit(&[DEPOSITORY], vec![settle, funding]), "ok");
    assert_eq!(
        [market.has("cash", "Org02", "EUR"), market.has("bonds", "Org02", "X")],
        ["0.99/0", "100/0"]
    );
}

#[test]
fn bad_values_are_refused_in_any_state() {
    let mut market = Market::new();
    for (fields, code) in [
        (json!({"quantity": -1}), "bad-amount"),
        (json!({"quantity": 1e16}), "bad-amount"),
        (json!({"quantity": [1]}), "bad-amount"),
        (json!({"quantity": 0.5}), "too-many-decimals"),
        (json!({"quantity": "1e3"}), "bad-amount"),
        (json!({"quantity": format!("1{:032}", 0)}), "amount-overflow"),
        (json!({"from": ""}), "move-field-missing"),
        (json!({"to": null}), "move-field-missing"),
        (json!({"to": "Org02/"}), "bad-account"),
        (json!({"to": "Org02/a\0b"}), "bad-account"),
        (json!({"to": "Org09"}), "account-not-member"),
        (json!({"isin": "X "}), "bad-asset"),
    ] {
        for status in ["idle", "done"] {
            let edit =
                create("transfer", with(deal("A", ("Org01", "Org02"), 1, status), fields.clone()));
            assert_eq!(market.send(&[SELLER], edit, &[SELLER]), code, "{fields}");
        }
    }
    says(
        market.send(&[DEPOSITORY], issue("all", "Org03", json!("9".repeat(32)), 0), &[]),
        "too large for book",
    );
}

#[test]
fn field_of_a_step_may_be_missing_until_it_counts() {
    let mut market = Market::matched();
    market.must(BOTH, market.trade(json!({"total": null})), BOTH);
    assert_eq!(
        market.send(&ADMINS, market.trade(json!({"status": "settled"})), BOTH),
        "move-field-missing"
    );
}

#[test]
fn lot_is_consumed_only_up_to_its_weight() {
    let mut market = Market::new();
    let lot = |id: &str, inputs: Value| {
        create("lot", json!({"id": id, "at": "Org02", "kg": 480, "inputs": inputs}))
    };
    market.must(&[SELLER], lot("L", Value::Null), &[]);
    says(
        market.send(&[BUYER], lot("F", json!([{"lot": "L", "kg": 50_000}])), &[BUYER]),
        "has 480 of L@Org01",
    );
    assert_eq!(market.send(&[BUYER], lot("F", json!(["L"])), &[BUYER]), "bad-move-list");
    assert_eq!(
        market.send(&[BUYER], lot("F", json!(vec![json!({}); 1_000])), &[BUYER]),
        "too-many-moves"
    );
    let inputs = json!([{"lot": "L", "kg": 0.1}, {"lot": "L@Org01", "kg": 0.2}]);
    let flour = vec![market.consented(lot("F", inputs), &[BUYER])];
    assert_eq!(market.submit(&[BUYER], flour), "ok");
    assert_eq!(["L@Org01", "F@Org02"].map(|lot| market.has("mass", "", lot)), ["479.7/0", "480/0"]);
    says(market.send(BOTH, market.0.cancel("lot", "L@Org01"), &[]), "and needs 480");

    // A later lot with the same key does not redirect the move.
    market.must(&[BUYER], lot("L", Value::Null), &[]);
    let mixed =
        market.0.set("lot", "F@Org02", json!({"inputs": [{"lot": "L"}, {"lot": "L@Org02"}]}));
    says(market.send(&[BUYER], mixed, &[BUYER]), "write it as KEY@OWNER");
    market.must(
        &[BUYER],
        market.0.set("lot", "F@Org02", json!({"inputs": [{"lot": "L"}]})),
        &[BUYER],
    );
    assert_eq!(
        ["L@Org01", "L@Org02"].map(|lot| market.has("mass", "Org02", lot)),
        ["0/0", "480/0"]
    );
}

#[test]
fn lot_is_not_made_of_itself() {
    let mut market = Market::new();
    let lot = |id: &str, input: &str| {
        create("lot", json!({"id": id, "at": "Org02", "kg": 50_000, "inputs": [{"lot": input}]}))
    };
    for own in ["F", "F@Org02"] {
        let answer = market.send(&[BUYER], lot("F", own), &[BUYER]);
        assert!(answer == "circular-asset" || answer.contains("made of itself"), "{answer}");
    }
    let circle =
        [lot("F", "G"), lot("G", "H"), lot("H", "F")].map(|edit| market.consented(edit, &[BUYER]));
    says(market.submit(&[BUYER], circle.into()), "made of itself");
    let wheat =
        market.consented(create("lot", json!({"id": "H", "at": "Org02", "kg": 50_000})), &[]);
    let chain = [lot("F", "G"), lot("G", "H")].map(|edit| market.consented(edit, &[BUYER]));
    assert_eq!(market.submit(&[BUYER], chain.into_iter().chain([wheat]).collect()), "ok");
}

#[test]
fn counterparty_is_not_given_a_namesake_of_the_asset() {
    let mut market = Market::new();
    for owner in [OTHER, SELLER] {
        market.must(&[owner], create("lot", json!({"id": "L", "at": "Org02", "kg": 480})), &[]);
    }
    // A recent namesake is refused anyway.
    let later = market.0.now().created.plus_millis(120_000);
    while market.0.now().created < later {
        market.0.block(vec![]);
    }
    let flour = |input: &str| {
        create("lot", json!({"id": "F", "at": "Org02", "kg": 1, "inputs": [{"lot": input}]}))
    };
    says(market.send(BOTH, flour("L"), &[BUYER]), "write it as KEY@OWNER");
    assert_eq!(market.send(BOTH, flour("L@Org03"), &[BUYER]), "ok");
}

#[test]
fn busy_account_commits_to_all_its_movements_and_lists_are_paged() {
    let mut market = Market::new();
    let opened = market.0.now();
    let id = BalanceId::new(&name("bonds"), "Org01", "X");
    let pay = |n: usize| {
        transfer(&n.to_string(), ("Org01", ["Org02/a/", "Org02", "Org02/a"][n % 3]), 1, "done")
    };
    let edits = (0..300).map(|n| market.consented(pay(n), &[SELLER])).collect();
    assert_eq!(market.submit(&[SELLER], edits), "ok");
    let state = &*market.0.ledger.state;
    let table = BookTable::at(state, Moment::LATEST);
    let postings = [0, 1, 2].map(|n| id.movements(state, n).unwrap());
    assert_eq!(postings.each_ref().map(|(_, movements)| movements.len()), [1, 256, 44]);
    assert!(
        postings
            .iter()
            .all(|(posting, movements)| posting.digest == digest(&codec::encode(movements)))
    );
    let leaves = postings.map(|(posting, _)| posting.leaf());
    for (moment, count) in [(opened, 1), (Moment::LATEST, 3)] {
        let frontier =
            BookTable::at(state, moment).entry(&id).unwrap().unwrap().frontier().unwrap();
        assert_eq!(frontier.root(), merkle::root(&leaves[..count]));
        assert_eq!(frontier, id.frontier(state, moment.height).unwrap());
    }
    let list = |account: Option<&str>, after: Option<&BalanceId>| {
        table
            .list(&id.book, account, after, 3)
            .unwrap()
            .into_iter()
            .map(|(id, _)| id.account)
            .collect::<Vec<_>>()
    };
    assert_eq!(list(None, None), ["Org01", "Org02", "Org02/a"]);
    assert_eq!(list(None, Some(&id)), ["Org02", "Org02/a", "Org02/a/"]);
    assert_eq!(list(Some("Org02"), None), list(None, Some(&id)));
    assert_eq!([list(Some("Org02/a"), None), list(Some(""), None)], [["Org02/a"], [""]]);
    assert!(list(Some("Org0"), None).is_empty());
}
