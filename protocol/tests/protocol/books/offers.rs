//! Which signatures of a colleague a submitter can withdraw.

use minidlt_protocol::{
    block::SharedTransaction, transaction::BlockWithdrawals, withdrawal::Withdrawal,
};

use super::*;
use crate::common::{BROKER, TRADER, identity};

/// The seller has reported a trade. The broker is a submitter of the buyer's organisation.
fn market(rules: RulesVersion) -> Market {
    let mut market = Market(Food::of(Genesis { rules, ..market_genesis() }));
    market.must(&[SELLER], create("trade", report()), &[SELLER]);
    market
}

fn shared(market: &Market, signers: &[Signer], operation: Operation) -> SharedTransaction {
    market.0.network.shared(&market.0.sign(signers, operation))
}

fn withdrawal(of: &SharedTransaction, replaced: bool) -> Operation {
    Operation::Withdraw(Withdrawal { proposal: of.id, user: identity(BUYER.0), replaced }.into())
}

fn break_of(market: &Market) -> Edit {
    market.consented(market.trade(json!({"status": "matched", "total": 995})), BOTH)
}

#[test]
fn only_a_colleague_replaces_an_offer_and_only_from_rules_5() {
    for (rules, author, replaced) in [
        (RulesVersion::FOURTH, BROKER, true),
        (RulesVersion::FIFTH, BROKER, false),
        (RulesVersion::FIFTH, TRADER, true),
        (RulesVersion::LATEST, BROKER, false),
        (RulesVersion::LATEST, TRADER, true),
    ] {
        let market = market(rules);
        let offer = shared(&market, &[BUYER], Operation::Revise(vec![break_of(&market)]));
        assert_eq!(
            market.0.check(&[author], withdrawal(&offer, replaced)).unwrap_err().kind(),
            "withdrawal-not-permitted"
        );
    }
}

#[test]
fn colleague_voids_an_offer_and_nothing_else() {
    let mut market = market(RulesVersion::LATEST);
    let payment = market.consented(transfer("A", ("Org02", "Org01"), 1, "idle"), &[BUYER]);
    let without_buyer = market
        .consented(market.trade(json!({"status": "matched", "to": "Org03"})), &[SELLER, OTHER]);
    let note = serde_json::from_value(json!({"record": {"contents": [{}]}})).unwrap();
    for (signers, operation, is_void) in [
        ([BUYER, SELLER], Operation::Revise(vec![break_of(&market)]), true),
        ([BUYER, SELLER], Operation::Revise(vec![without_buyer]), true),
        ([SELLER, BUYER], Operation::Revise(vec![break_of(&market)]), false),
        ([BUYER, SELLER], Operation::Revise(vec![break_of(&market), payment.clone()]), false),
        ([BUYER, SELLER], Operation::Revise(vec![payment]), false),
        ([BUYER, SELLER], note, false),
    ] {
        let signed = shared(&market, &signers, operation);
        let withdrawal = shared(&market, &[BROKER], withdrawal(&signed, true));
        let mut same_block = BlockWithdrawals::default();
        same_block.admit(&withdrawal, &market.0.ledger.registry).unwrap();
        assert_eq!(same_block.admit(&signed, &market.0.ledger.registry).is_err(), is_void);
        assert_eq!(market.0.block_of(&[withdrawal]), ["ok"]);
        assert_eq!(
            signed.withdrawn(&*market.0.ledger.state, &market.0.ledger.registry).unwrap().is_some(),
            is_void
        );
    }
}
