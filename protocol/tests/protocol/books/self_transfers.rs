//! Moves from an account to itself.

use minidlt_protocol::books::Balance;

use super::*;

fn to_itself(id: &str, quantity: u64, status: &str) -> Edit {
    transfer(id, ("Org01", "Org01"), quantity, status)
}

/// The seller's balance after each movement.
fn statement(market: &Market) -> Vec<String> {
    let state = &*market.0.ledger.state;
    let id = BalanceId::new(&name("bonds"), "Org01", "X");
    let count = BookTable::at(state, Moment::LATEST).entry(&id).unwrap().unwrap().count;
    let mut running = Balance::default();
    let mut lines = Vec::new();
    for movement in (0..count).flat_map(|number| id.movements(state, number).unwrap().1) {
        running = running.plus(movement.change()).unwrap();
        lines.push(running.balance.to_string());
    }
    lines
}

#[test]
fn self_transfer_needs_cover_from_rules_5_and_an_old_one_can_be_taken_back() {
    for rules in [RulesVersion::FIFTH, RulesVersion::LATEST] {
        let mut market = Market::under_rules(RulesVersion::FOURTH);
        market.must(&[SELLER], to_itself("old", 9_000, "done"), &[SELLER]);
        market.0.adopt(rules);
        let refusal = market.send(&[SELLER], to_itself("A", 601, "done"), &[SELLER]);
        says(refusal, "Org01 has 600 of X available in book 'bonds', and needs 601");
        market.must(&[SELLER], to_itself("A", 600, "done"), &[SELLER]);
        market.must(
            &[SELLER],
            market.0.set("transfer", "old", json!({"quantity": 8_000})),
            &[SELLER],
        );
        market.must(&[SELLER], market.0.cancel("transfer", "old"), &[]);
        assert_eq!(statement(&market), ["600", "9600", "600", "0", "600"]);
    }
}

#[test]
fn self_transfer_is_covered_by_its_reservation_or_by_the_credits_of_its_transaction() {
    let mut market = Market::new();
    market.must(&[SELLER], to_itself("A", 600, "held"), &[SELLER]);
    says(market.send(&[SELLER], to_itself("B", 1, "done"), &[SELLER]), "has 0 of X available");
    market.must(&[DEPOSITORY], market.0.set("transfer", "A", json!({"status": "done"})), &[SELLER]);
    let edits = vec![
        market.consented(transfer("all", ("Org01", "Org02"), 700, "done"), &[SELLER]),
        market.consented(to_itself("fee", 700, "done"), &[SELLER]),
        market.consented(issue("more", "Org01", json!(100), 0), &[]),
    ];
    assert_eq!(market.submit(&[SELLER, DEPOSITORY], edits), "ok");
    assert_eq!(market.bonds(), ["0/0", "700/0", "700/0"]);
}
