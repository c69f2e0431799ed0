//! Nobody loses an amount without having signed.

use minidlt_protocol::{private::PrivateRecord, types::Hash};

use super::*;
use crate::common::{BROKER, identity};

#[test]
fn payer_signs_whatever_the_edit_claims() {
    let mut market = Market::new();
    let payment = transfer("A", ("Org01", "Org02"), 5, "held");
    assert_eq!(market.submit(&[BUYER], vec![payment.clone()]), "bad-consent");
    assert_eq!(market.send(&[BUYER], payment.clone(), &[BUYER]), "consent-missing");
    for parties in [[SELLER, OTHER], [BUYER, SELLER], [SELLER, SELLER]] {
        assert_eq!(market.send(&ADMINS, payment.clone(), &parties), "bad-consent");
    }
    market.needs(&[SELLER], payment, &[SELLER]);
    market.needs(&[SELLER], market.0.set("transfer", "A", json!({"to": "Org03"})), &[SELLER]);

    market.must(&[BUYER], transfer("B", ("Org01", "Org02"), 5, "idle"), &[]);
    let mut forged =
        market.consented(market.0.set("transfer", "B", json!({"status": "done"})), &[SELLER]);
    let consent = forged.consent.as_mut().unwrap();
    consent.before = Some(consent.after.clone());
    says(market.submit(&[DEPOSITORY], vec![forged]), "is not that of revision 1");
    assert_eq!(market.bonds(), ["600/5", "0/0", "600/0"]);
}

#[test]
fn issuing_more_and_consuming_less_need_the_issuer() {
    for (rules, reducers) in [
        (RulesVersion::FOURTH, &[SELLER][..]),
        (RulesVersion::FIFTH, &[SELLER, DEPOSITORY]),
        (RulesVersion::LATEST, &[SELLER, DEPOSITORY]),
    ] {
        let mut market = Market::under_rules(rules);
        market.needs(&[DEPOSITORY], market.0.set("issue", "bonds", json!({"quantity": 700})), &[]);
        market.needs(reducers, market.0.set("issue", "bonds", json!({"quantity": 650})), &[]);
        market.needs(&[SELLER], create("redemption", report()), &[SELLER]);
        assert_eq!(market.bonds(), ["550/0", "0/0", "550/0"]);
        market.needs(&[SELLER, DEPOSITORY], market.0.cancel("redemption", "T"), &[]);
        assert_eq!(market.bonds(), ["650/0", "0/0", "650/0"]);
    }
}

#[test]
fn only_parties_report_and_match() {
    let mut market = Market::new();
    assert_eq!(market.send(&[OTHER], create("trade", report()), &[]), "not-a-party");
    assert_eq!(market.send(&[SELLER], create("trade", report()), &[]), "consent-missing");
    market.must(&[SELLER], create("trade", report()), &[SELLER]);
    let step = market.trade(json!({"status": "matched"}));
    assert_eq!(market.send(&[SELLER], step.clone(), &[SELLER]), "consent-missing");
    assert_eq!(market.send(&[BROKER], step.clone(), BOTH), "unsigned", "only an admin spends cash");
    assert_eq!(
        market.send(&[BUYER], market.trade(json!({"status": "matched", "total": 1})), BOTH),
        "unsigned"
    );
    market.needs(&[BUYER], step, BOTH);

    market.must(
        &[SELLER],
        create("trade", deal("U", ("Org01", "Org01/own"), 1, "reported")),
        &[SELLER],
    );
    market.needs(&[SELLER], market.0.set("trade", "U", json!({"status": "matched"})), &[SELLER]);
}

#[test]
fn agreed_terms_bind_both_sides_and_settlement_is_final() {
    let mut market = Market::matched();
    assert_eq!(market.send(BOTH, market.trade(json!({"note": 1})), &[SELLER]), "consent-missing");
    market.needs(BOTH, market.trade(json!({"note": 1})), BOTH);
    assert_eq!(
        market.send(&[DEPOSITORY], market.trade(json!({"status": "settled", "total": 1})), BOTH),
        "unsigned"
    );
    market.needs(
        &[DEPOSITORY],
        market.trade(json!({"status": "settled", "on": "Wednesday"})),
        BOTH,
    );
    assert_eq!(market.bonds(), ["500/0", "100/0", "600/0"]);
    market.needs(&[SELLER, BUYER, DEPOSITORY], market.trade(json!({"status": "void"})), BOTH);
    market.needs(BOTH, market.0.cancel("trade", "T"), &[]);
    assert_eq!(market.bonds(), ["600/0", "0/0", "600/0"]);
}

#[test]
fn change_of_a_type_voids_consent_under_rules_4() {
    let mut market = Market::matched_under(RulesVersion::FOURTH);
    assert_eq!(
        market.change_type("trade", "", json!({"indexes": ["isin"], "schema": {"type": "object"}})),
        "ok"
    );
    let settle = market.trade(json!({"status": "settled"}));
    let signed_before = market.consented(settle.clone(), BOTH);
    assert!(market.0.check(&[DEPOSITORY], Operation::Revise(vec![signed_before.clone()])).is_ok());
    assert_eq!(
        market.change_type("trade", "/keyed/states/steps/1", json!({"policy": admin_of(OTHER)})),
        "ok"
    );
    assert_eq!(market.submit(&ADMINS, vec![signed_before]), "stale-terms");
    market.needs(&[SELLER, BUYER, OTHER], settle, BOTH);
}

#[test]
fn new_issuer_needs_the_old_one_and_voids_its_waiting_issues() {
    let mut market = Market::new();
    let edit = market.consented(issue("more", "Org01", json!(1), 0), &[]);
    let waiting =
        market.0.network.shared(&market.0.sign(&[DEPOSITORY], Operation::Revise(vec![edit])));
    let set = json!({
        "set_book": {"name": "bonds", "revision": 0, "decimals": 0, "issue": admin_of(OTHER)},
    });
    let operation = || Operation::Change(serde_json::from_value(set.clone()).unwrap());
    says(
        market.0.check(&ADMINS[..3], operation()).unwrap_err().to_string(),
        "policy 'issue' is not met",
    );
    let change = market.0.network.shared(&market.0.sign(&ADMINS[1..], operation()));
    assert_eq!(market.0.block_of(&[change]), ["ok"]);
    assert!(waiting.is_affected(&market.0.network.registry, &market.0.ledger.registry));
    assert!(waiting.check_rules(&market.0.ledger.registry).unwrap_err().is_lack_of_endorsements());
}

#[test]
fn removed_member_is_frozen_and_holds_no_reservation_of_others() {
    let mut market = Market::matched();
    market.must(BOTH, transfer("A", ("Org01", "Org02"), 5, "held"), BOTH);
    market.must(BOTH, transfer("B", ("Org01", "Org02"), 7, "done"), BOTH);
    assert_eq!(
        market.govern(json!({"remove_organisation": {"organisation": "Org02", "revision": 0}})),
        "ok"
    );
    for edit in [
        market.trade(json!({"status": "settled"})),
        market.0.cancel("transfer", "B"),
        transfer("C", ("Org01", "Org02"), 1, "idle"),
    ] {
        assert_eq!(market.send(&[SELLER, DEPOSITORY], edit, &[SELLER]), "account-not-member");
    }
    market.must(&[SELLER], market.0.cancel("transfer", "A"), &[]);
    assert_eq!(market.bonds(), ["593/0", "7/0", "600/0"]);
}

#[test]
fn record_cannot_avoid_its_moves_by_being_private() {
    let private = PrivateRecord {
        record_type: Some(name("trade")),
        ..PrivateRecord::new(Hash::ZERO, vec![name("Org01")])
    };
    let refused = private.permit(&identity(SELLER.0), &market_genesis().registry()).unwrap_err();
    says(refused.to_string(), "moves public books");
}

#[test]
fn payer_cannot_swap_a_delivered_asset_for_one_with_the_same_key() {
    // The old content does not fit the new references. Rules 4 then look up its names again, and
    // later rules read it by its own version.
    for (rules, expected) in [
        (RulesVersion::FOURTH, "write it as KEY@OWNER"),
        (RulesVersion::FIFTH, "ok"),
        (RulesVersion::LATEST, "ok"),
    ] {
        let mut market = Market::under_rules(rules);
        let moves =
            json!([{"book": "mass", "asset": "/lot", "from": "Org02", "to": "Org03", "amount": 5}]);
        let keyed = json!({"key": ["id"], "references": {"lot": "lot"}, "moves": moves});
        assert_eq!(
            market.govern(
                json!({"set_record_type": {"name": "sale", "schema": true, "keyed": keyed}})
            ),
            "ok"
        );
        let lot = create("lot", json!({"id": "L", "at": "Org02", "kg": 5}));
        market.must(&[SELLER], lot.clone(), &[]);
        market.must(
            &[BUYER],
            create("sale", json!({"id": "S", "lot": "L", "note": true})),
            &[BUYER],
        );
        market.must(&[BUYER], lot, &[]);
        assert_eq!(market.change_type("sale", "/keyed/references", json!({"note": "lot"})), "ok");
        let swap = market.0.set("sale", "S@Org02", json!({"note": null}));
        says(market.send(&[BUYER], swap, &[BUYER]), expected);
        assert_eq!(market.has("mass", "Org03", "L@Org01"), "5/0");
        assert_eq!(market.has("mass", "Org03", "L@Org02"), "0/0");
    }
}

#[test]
fn policy_reads_a_sub_account_as_its_organisation() {
    let mut market = Market::new();
    let receiver = json!({"organisation_in": "/to", "role": "admin"});
    assert_eq!(market.change_type("transfer", "/keyed", json!({"amend": receiver})), "ok");
    let edit = market.consented(transfer("A", ("Org01", "Org02/own"), 5, "held"), &[SELLER]);
    let signed = market.0.check(&[SELLER], Operation::Revise(vec![edit.clone()])).unwrap();
    assert_eq!(
        signed.conflict(&*market.0.ledger.state, &market.0.ledger.registry, NOW).unwrap(),
        None
    );
    assert_eq!(market.submit(&[SELLER], vec![edit]), "ok");
    market.needs(BOTH, market.0.cancel("transfer", "A"), &[]);
}
