//! From rules 5 on, a record lives under the version of its type that was signed.

use minidlt_protocol::{
    codec,
    registry::{Check, MAX_TYPE_VERSIONS},
    state,
};

use super::*;

impl Market {
    /// Also has the type `escrow`, which pays the buyer once the seller has confirmed a `delivery`.
    fn with_escrow(step_fields: &[&str]) -> Self {
        let mut market = Self::matched();
        let confirm = json!({"from": "ordered", "to": "confirmed", "policy": admin_of(SELLER)});
        let states = json!({"field": "status", "first": ["ordered"], "steps": [confirm]});
        market.add_type("delivery", json!({"states": states}));
        let checks = json!([{"rule": "refs.delivery.status == 'confirmed'"}]);
        let pay = json!({
            "from": "held",
            "to": "paid",
            "policy": admin_of(BUYER),
            "fields": step_fields,
            "checks": checks,
        });
        market.add_type(
            "escrow",
            json!({
                "references": {"delivery": "delivery"},
                "moves": [
                    {
                        "book": "bonds",
                        "asset": "X",
                        "from": "Org01",
                        "to": "Org02",
                        "amount": "/quantity",
                    },
                ],
                "states": {
                    "field": "status",
                    "first": ["held"],
                    "pending": ["held"],
                    "posted": ["paid"],
                    "steps": [pay],
                },
            }),
        );
        assert_eq!(market.submit(&[BUYER], vec![delivery("L")]), "ok");
        let escrow =
            create("escrow", json!({"id": "E", "delivery": "L", "quantity": 9, "status": "held"}));
        market.must(&[SELLER], escrow, &[SELLER]);
        market
    }

    pub(super) fn add_type(&mut self, name: &str, rules: Value) {
        let keyed = with(json!({"key": ["id"], "common": true}), rules);
        assert_eq!(
            self.govern(json!({"set_record_type": {"name": name, "schema": true, "keyed": keyed}})),
            "ok"
        );
    }

    #[track_caller]
    pub(super) fn redefine(&mut self, of: &str, pointer: &str, fields: Value) {
        assert_eq!(self.change_type(of, pointer, fields), "ok");
    }

    pub(super) fn versions(&self, of: &str) -> Vec<u64> {
        self.0.ledger.registry.type_versions(&name(of)).collect()
    }

    /// Like `send`, with this version after the edit.
    pub(super) fn under(
        &mut self,
        terms: u64,
        signers: &[Signer],
        edit: Edit,
        parties: &[Signer],
    ) -> String {
        let key = edit
            .before
            .as_ref()
            .map(|before| before.to_json().unwrap()["id"].as_str().unwrap().to_owned());
        let before = key
            .and_then(|key| self.0.get(edit.record_type.as_str(), &key).consent)
            .map(|consent| *consent);
        let after = RecordConsent {
            terms,
            parties: parties.iter().map(|party| name(organisation(*party))).collect(),
        };
        self.submit(
            signers,
            vec![Edit { consent: Some(EditConsent { before, after }.into()), ..edit }],
        )
    }

    fn confirmation(&self, key: &str) -> Edit {
        self.0.set("delivery", key, json!({"status": "confirmed"}))
    }

    fn collect(&mut self, delivery: &str) -> String {
        self.under(
            0,
            &[BUYER],
            self.0.set("escrow", "E", json!({"status": "paid", "delivery": delivery})),
            &[SELLER],
        )
    }
}

fn delivery(key: &str) -> Edit {
    create("delivery", json!({"id": key, "status": "ordered"}))
}

#[test]
fn agreed_step_outlasts_other_policies_moves_and_a_suspension() {
    for rules in [RulesVersion::FOURTH, RulesVersion::FIFTH, RulesVersion::LATEST] {
        let mut market = Market::matched_under(rules);
        market.0.adopt(RulesVersion::LATEST);
        market.redefine("trade", "/keyed/states/steps/1", json!({"policy": admin_of(OTHER)}));
        market.redefine("trade", "/keyed/moves/0", json!({"amount": 600}));
        let settle = market.trade(json!({"status": "settled"}));
        assert_eq!(market.under(0, &[OTHER], settle.clone(), BOTH), "unsigned");
        assert_eq!(market.under(1, &ADMINS, settle.clone(), BOTH), "stale-terms");
        assert_eq!(market.under(2, &ADMINS[1..], settle.clone(), BOTH), "unsigned");
        assert_eq!(
            market.under(0, &ADMINS, market.trade(json!({"quantity": 101})), BOTH),
            "needs-upgrade"
        );
        assert_eq!(
            market.under(0, BOTH, create("trade", with(report(), json!({"id": "U"}))), BOTH),
            "stale-terms"
        );

        market.redefine("trade", "", json!({"standing": "suspended"}));
        assert_eq!(market.under(2, &ADMINS, market.trade(json!({})), BOTH), "type-inactive");
        assert_eq!(market.under(0, &[DEPOSITORY], settle, BOTH), "ok");
        assert_eq!(market.bonds(), ["500/0", "100/0", "600/0"]);
        assert_eq!(market.under(0, BOTH, market.0.cancel("trade", "T"), &[]), "ok");
        assert_eq!(market.bonds(), ["600/0", "0/0", "600/0"]);
    }
}

#[test]
fn upgrade_needs_both_versions_and_replaces_the_moves() {
    let mut market = Market::matched();
    market.must(&[SELLER], transfer("A", ("Org01", "Org02"), 5, "done"), &[SELLER]);
    market.redefine("transfer", "/keyed/moves/0", json!({"amount": 2}));
    market.redefine("transfer", "/keyed", json!({"amend": admin_of(OTHER)}));
    market.needs(&[SELLER, BUYER, OTHER], market.0.set("transfer", "A", json!({})), &[SELLER]);
    assert_eq!(market.bonds(), ["598/0", "2/0", "600/0"]);
    assert_eq!(
        market.under(0, &ADMINS, market.0.set("transfer", "A", json!({})), &[SELLER]),
        "stale-terms"
    );

    market.redefine("transfer", "/keyed", json!({"amend": admin_of(DEPOSITORY)}));
    market.needs(&[SELLER, OTHER, DEPOSITORY], market.0.set("transfer", "A", json!({})), &[SELLER]);
}

#[test]
fn only_what_judges_an_edit_makes_a_version() {
    let mut market = Market::matched();
    let definition = |title: &str, constant: &str| {
        json!({
            "schema": {
                "description": title,
                "properties": {"title": {"title": title, "const": {"title": constant}}},
            },
            "checks": [{"rule": "self.quantity > 0", "message": title}],
            "indexes": [title],
        })
    };
    market.redefine("trade", "", definition("Nubmer", "a"));
    market.redefine("trade", "", definition("Number", "a"));
    assert_eq!(market.versions("trade"), [0, 1]);
    market.redefine("trade", "", definition("Number", "b"));
    assert_eq!(market.versions("trade"), [0, 1, 2]);
}

#[test]
fn consent_to_a_definition_that_rules_4_dropped_is_given_again() {
    for rules in [RulesVersion::FIFTH, RulesVersion::LATEST] {
        let mut market = Market::matched_under(RulesVersion::FOURTH);
        market.redefine("trade", "/keyed/states/steps/1", json!({"policy": admin_of(OTHER)}));
        market.0.adopt(rules);
        market.redefine("trade", "/keyed/moves/0", json!({"amount": 600}));
        assert_eq!(market.versions("trade"), [1, 2]);
        let settle = market.trade(json!({"status": "settled"}));
        assert_eq!(market.under(0, &[OTHER], settle.clone(), BOTH), "stale-terms");
        assert_eq!(market.under(1, &[OTHER], settle.clone(), BOTH), "unsigned");
        assert_eq!(market.under(1, &[SELLER, BUYER, OTHER], settle, BOTH), "ok");
        assert_eq!(market.bonds(), ["500/0", "100/0", "600/0"]);
    }
}

#[test]
fn majority_cannot_open_an_escrow() {
    let mut market = Market::with_escrow(&[]);
    market.redefine("delivery", "/keyed/states/steps/0", json!({"policy": admin_of(BUYER)}));
    assert_eq!(market.versions("escrow"), [0, 1]);
    says(market.submit(&[BUYER], vec![market.confirmation("L")]), "it has version 0 of its type");
    assert_eq!(market.under(0, &[BUYER], market.confirmation("L"), &[]), "unsigned");
    assert_eq!(market.under(0, &[BUYER], delivery("M"), &[]), "stale-terms");
    assert_eq!(market.under(1, &[BUYER], market.0.set("delivery", "L", json!({})), &[]), "ok");
    assert_eq!(market.submit(&[BUYER], vec![market.confirmation("L")]), "ok");
    says(market.collect("L"), "newer than the agreed version 0");
    assert_eq!(market.bonds(), ["600/9", "0/0", "600/0"]);
}

#[test]
fn later_link_needs_the_agreed_version_which_stays_open() {
    let mut market = Market::with_escrow(&["delivery"]);
    market.redefine("delivery", "/keyed/states", json!({"first": ["confirmed"]}));
    assert_eq!(
        market
            .submit(&[BUYER], vec![create("delivery", json!({"id": "N", "status": "confirmed"}))]),
        "ok"
    );
    says(market.collect("N"), "newer than the agreed version 0");
    assert_eq!(market.under(0, &[BUYER], delivery("M"), &[]), "ok");
    assert_eq!(market.under(0, &[SELLER], market.confirmation("M"), &[]), "ok");
    assert_eq!(market.collect("M"), "ok");

    // What a lenient version allowed does not count under a strict one, even after an upgrade.
    market.redefine("delivery", "/keyed/states", json!({"first": ["ordered"]}));
    market.must(
        &[SELLER],
        create("escrow", json!({"id": "F", "quantity": 9, "status": "held"})),
        &[SELLER],
    );
    let upgrade = market.0.set("delivery", "N", json!({}));
    assert_eq!(market.under(2, &[BUYER], upgrade.clone(), &[]), "unsigned");
    assert_eq!(market.under(2, &[BUYER, SELLER], upgrade, &[]), "ok");
    let collect = market.0.set("escrow", "F", json!({"status": "paid", "delivery": "N"}));
    says(market.send(&[BUYER], collect, &[SELLER]), "has not always had the agreed version 2");
}

#[test]
fn cancelled_record_satisfies_no_check() {
    let mut market = Market::with_escrow(&[]);
    assert_eq!(market.submit(&[SELLER], vec![market.confirmation("L")]), "ok");
    assert_eq!(market.submit(&[BUYER], vec![market.0.cancel("delivery", "L")]), "ok");
    says(market.collect("L"), "'delivery' names delivery L, which is cancelled");
}

#[test]
fn higher_amount_runs_all_checks_and_always_runs_on_every_edit() {
    for always in [false, true] {
        let mut market = Market::matched();
        market.add_type("account", json!({}));
        market.redefine("transfer", "/keyed", json!({"references": {"from": "account"}}));
        let check =
            json!({"rule": "!refs.from.frozen", "message": "It is frozen", "always": always});
        market.redefine("transfer", "", json!({"checks": [check]}));
        assert_eq!(
            market
                .submit(&[OTHER], vec![create("account", json!({"id": "Org01", "frozen": false}))]),
            "ok"
        );
        market.must(&[SELLER], transfer("A", ("Org01", "Org02"), 5, "idle"), &[SELLER]);
        assert_eq!(
            market
                .submit(&[OTHER], vec![market.0.set("account", "Org01", json!({"frozen": true}))]),
            "ok"
        );

        for fields in [json!({"quantity": 6}), json!({"to": "Org03"})] {
            says(
                market.send(&ADMINS, market.0.set("transfer", "A", fields), &[SELLER]),
                "It is frozen",
            );
        }
        let expected = if always { "It is frozen" } else { "ok" };
        for fields in [json!({"quantity": 4}), json!({"status": "held"})] {
            says(market.send(&ADMINS, market.0.set("transfer", "A", fields), &[SELLER]), expected);
        }
        says(market.send(&ADMINS, market.0.cancel("transfer", "A"), &[]), expected);
    }
}

#[test]
fn rules_4_refuse_always_in_every_spelling() {
    let market = Market::under_rules(RulesVersion::FOURTH);
    for check in [json!({"rule": "true", "always": true}), json!({"rule": "always(true)"})] {
        let set = json!({"set_record_type": {"name": "order", "schema": true, "checks": [check]}});
        let refusal = market
            .0
            .check(&ADMINS, Operation::Change(serde_json::from_value(set).unwrap()))
            .unwrap_err();
        says(refusal.to_string(), "'always' needs version 5");
    }
    assert!(
        codec::decode::<Check>(&codec::encode(&json!({"rule": "true", "always": false})), 999)
            .is_err()
    );
}

#[test]
fn issuer_is_a_person_and_consents_to_what_it_has_issued() {
    for rules in [RulesVersion::FIFTH, RulesVersion::LATEST] {
        let mut market = Market::under_rules(RulesVersion::FOURTH);
        let peer = json!({"organisation": "Org04", "role": "peer"});
        let book = |name: &str, issue: &Value| {
            json!({
                "set_book": {"name": name, "decimals": 0, "issue": issue},
            })
        };
        assert_eq!(market.govern(book("gold", &peer)), "ok");
        market.0.adopt(rules);
        says(
            market.govern(book("silver", &json!({"any": [peer, admin_of(OTHER)]}))),
            "nodes sign for anybody",
        );
        assert_eq!(market.govern(book("silver", &json!({"all": [peer, admin_of(OTHER)]}))), "ok");
        let mass = json!({
            "name": "mass",
            "revision": 0,
            "decimals": 3,
            "assets": "lot",
            "issue": admin_of(OTHER),
        });
        says(market.govern(json!({"set_book": mass})), "never gets one");

        market.add_type(
            "bar",
            json!({"moves": [{"book": "gold", "asset": "Au", "to": "Org01", "amount": 1}]}),
        );
        market.needs(&[DEPOSITORY], create("bar", json!({"id": "B"})), &[]);
        market.needs(&[DEPOSITORY], market.0.set("issue", "bonds", json!({"expires": 2099})), &[]);
    }
}

#[test]
fn remaining_parties_cancel_without_a_removed_organisation() {
    let mut market = Market::matched();
    market.redefine("transfer", "/keyed", json!({"cancel": admin_of(OTHER)}));
    market.must(&[SELLER], transfer("A", ("Org01", "Org02"), 5, "held"), &[SELLER]);
    market.must(&[SELLER], transfer("B", ("Org01", "Org02"), 7, "done"), &[SELLER]);
    market.redefine("transfer", "/keyed", json!({"cancel": null}));
    assert_eq!(
        market.govern(json!({"remove_organisation": {"organisation": "Org03", "revision": 0}})),
        "ok"
    );
    assert_eq!(
        market.under(1, BOTH, market.0.cancel("transfer", "B"), &[]),
        "unknown-organisation"
    );
    assert_eq!(market.under(1, &[SELLER], market.0.cancel("transfer", "A"), &[]), "unsigned");
    assert_eq!(market.under(1, BOTH, market.0.cancel("transfer", "A"), &[]), "ok");
    assert_eq!(market.bonds(), ["593/0", "7/0", "600/0"]);
}

#[test]
fn empty_line_does_not_pay_the_total() {
    let mut market = Market::matched();
    let each = json!({
        "book": "bonds",
        "each": "/lines",
        "asset": "X",
        "from": "Org01",
        "to": "Org02",
        "amount": "/n",
    });
    market.add_type("run", json!({"moves": [each]}));
    let run = |id: &str, lines: Value| create("run", json!({"id": id, "n": 3, "lines": lines}));
    assert_eq!(
        market.send(&[SELLER], run("R", json!([{"n": 3}, {}])), &[SELLER]),
        "move-field-missing"
    );
    market.must(&[SELLER], run("R", json!([{}, {}])), &[SELLER]);
    market.redefine(
        "run",
        "",
        json!({"schema": {"properties": {"lines": {"items": {"properties": {"n": {}}}}}}}),
    );
    assert_eq!(market.send(&[SELLER], run("S", json!([{}])), &[SELLER]), "move-field-missing");
    assert_eq!(market.under(0, BOTH, market.0.cancel("run", "R"), &[]), "ok");
    assert_eq!(market.bonds(), ["600/0", "0/0", "600/0"]);
}

#[test]
#[ignore = "ci"]
fn versions_are_in_the_state_and_bounded() {
    let mut market = Market(Food::of(market_genesis()));
    let current = market.0.ledger.registry.record_types[&name("issue")].clone();
    let set =
        with(json!(SetRecordType::of(name("issue"), current)), json!({"policy": admin_of(OTHER)}));
    let change =
        Operation::Change(serde_json::from_value(json!({"set_record_type": set})).unwrap());
    assert_eq!(
        market.0.block_of(&[market.0.network.shared(&market.0.sign(&ADMINS, change))]),
        ["ok"]
    );
    let ledger = &market.0.ledger;
    let stored =
        state::registry(&*ledger.state, ledger.head.state_version, ConsensusMode::Bft).unwrap();
    assert_eq!(stored, *ledger.registry);
    assert_eq!(stored.type_version(&name("issue"), 0).unwrap().policy, None);

    for amount in 1..MAX_TYPE_VERSIONS {
        market.redefine("issue", "/keyed/moves/0", json!({"amount": amount}));
    }
    says(
        market.change_type("issue", "", json!({"policy": null})),
        "earlier versions of record types",
    );
    assert_eq!(market.versions("issue").len(), MAX_TYPE_VERSIONS + 1);
    market.redefine("issue", "", json!({"standing": "suspended"}));
}

#[test]
fn payer_cannot_leave_by_an_upgrade_where_it_cannot_cancel() {
    let lock = |rule: &str| {
        (
            "",
            json!({"checks": [{"rule": rule, "message": "It is locked", "always": true}]}),
            "It is locked",
        )
    };
    for (pointer, fields, refusal) in [
        ("/keyed", json!({"cancel": admin_of(OTHER)}), "policy"),
        lock("oldSelf.status != 'held'"),
        lock("oldSelf.status != 'held' || now > timestamp('2999-01-01T00:00:00Z')"),
    ] {
        let mut market = Market::matched();
        market.redefine("transfer", pointer, fields);
        market.must(&[SELLER], transfer("A", ("Org01", "Org02"), 5, "held"), &[SELLER]);
        market.redefine("transfer", "/keyed/states", json!({"pending": []}));
        market.redefine("transfer", "", json!({"checks": [{"rule": "true"}]}));
        let upgrade = vec![market.consented(market.0.set("transfer", "A", json!({})), &[SELLER])];
        match market.0.check(&[SELLER], Operation::Revise(upgrade.clone())) {
            Ok(_) => says(market.submit(&[SELLER], upgrade), refusal),
            Err(error) => says(error.to_string(), refusal),
        }
        assert_eq!(market.bonds(), ["600/5", "0/0", "600/0"]);
    }
}

#[test]
fn cancelled_target_keeps_nothing_reserved() {
    let mut market = Market::with_escrow(&[]);
    market.redefine(
        "escrow",
        "",
        json!({"checks": [{"rule": "refs.delivery.status != ''", "always": true}]}),
    );
    market.must(&[SELLER], market.0.set("escrow", "E", json!({})), &[SELLER]);
    assert_eq!(market.submit(&[BUYER], vec![market.0.cancel("delivery", "L")]), "ok");
    market.must(&[SELLER], market.0.cancel("escrow", "E"), &[]);
    assert_eq!(market.bonds(), ["600/0", "0/0", "600/0"]);
}

#[test]
fn type_that_a_later_link_awaits_stays_active_and_public() {
    let suspension = ("", json!({"standing": "suspended"}));
    let privacy = ("/keyed", json!({"private": {"holders": ["Org03"]}}));
    for (pointer, fields) in [suspension, privacy] {
        Market::with_escrow(&[]).redefine("delivery", pointer, fields.clone());
        let mut older = Market::with_escrow(&["delivery"]);
        Arc::make_mut(&mut older.0.ledger.registry).rules = RulesVersion::FOURTH;
        older.redefine("delivery", pointer, fields.clone());

        let mut market = Market::with_escrow(&["delivery"]);
        let refusal =
            "check of type 'escrow': an agreed step may still need a new record of type 'delivery'";
        says(market.change_type("delivery", pointer, fields.clone()), refusal);
        market.redefine("escrow", "/keyed/states/steps/0", json!({"fields": []}));
        says(market.change_type("delivery", pointer, fields), refusal);

        market.redefine("delivery", "", json!({"checks": [{"rule": "false"}]}));
        assert_eq!(market.submit(&[BUYER], vec![delivery("M")]), "check-failed");
        assert_eq!(market.under(0, &[BUYER], delivery("M"), &[]), "ok");
        assert_eq!(market.under(0, &[SELLER], market.confirmation("M"), &[]), "ok");
        assert_eq!(market.collect("M"), "ok");
    }
}

#[test]
fn transaction_names_at_most_16_earlier_versions() {
    let mut market = Market::matched();
    let mut cancellations = Vec::new();
    for version in 0..=17 {
        let key = format!("A{version}");
        market.redefine("transfer", "/keyed/moves/0", json!({"amount": version + 1}));
        market.must(&[SELLER], transfer(&key, ("Org01", "Org02"), 1, "held"), &[SELLER]);
        cancellations.push(market.consented(market.0.cancel("transfer", &key), &[]));
    }
    let refusal = market.0.check(&[SELLER], Operation::Revise(cancellations.clone())).unwrap_err();
    says(refusal.to_string(), "too many different versions");
    assert_eq!(market.submit(&[SELLER], cancellations.split_off(1)), "ok");
    assert_eq!(market.bonds(), ["600/1", "0/0", "600/0"]);
}
