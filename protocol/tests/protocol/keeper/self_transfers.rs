//! Moves from an account of a private book to itself.

use minidlt_protocol::{bookkeeping::DifferenceKind, types::RulesVersion};

use super::*;

fn pay_itself(depot: &mut Depot, id: &str, amount: u64) -> SharedTransaction {
    depot.waiting(
        SELLER,
        "payment",
        json!({"id": id, "from": "Org01", "to": "Org01", "amount": amount, "status": "paid"}),
    )
}

#[test]
fn keeper_refuses_an_uncovered_self_transfer_from_rules_5() {
    for rules in [RulesVersion::FOURTH, RulesVersion::FIFTH, RulesVersion::LATEST] {
        let mut depot = Depot::with_rules(rules);
        let waiting = [pay_itself(&mut depot, "A", 100), pay_itself(&mut depot, "B", 101)];
        let results = depot.settle(&waiting);
        assert_eq!(results[0], "ok");
        assert_eq!(results[1] == "ok", rules == RulesVersion::FOURTH, "{}", results[1]);
        assert_eq!(depot.differences("cash"), [None; 4]);
    }
}

#[test]
fn audit_reports_an_uncovered_self_transfer() {
    let mut depot = Depot::new();
    let mut richer = Depot::new();
    for (depot, amount) in [(&mut depot, 1), (&mut richer, 900)] {
        let deposit =
            depot.waiting(SELLER, "deposit", json!({"id": "E", "to": "Org01", "amount": amount}));
        depot.settle(&[deposit]);
    }
    depot.nodes[KEEPER].books = richer.nodes[KEEPER].books.clone();
    let uncovered = pay_itself(&mut depot, "A", 1_000);
    assert_eq!(depot.settle(&[uncovered]), ["ok"]);
    assert_eq!(depot.differences("cash")[READER], Some(DifferenceKind::Rules));
}
