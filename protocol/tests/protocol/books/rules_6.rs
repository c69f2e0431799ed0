//! Rules 6: a changed type gains nobody anything. Each case also shows what rules 5 did.

use minidlt_protocol::{
    keyed::{MAX_KEYED_RECORD_BYTES, RecordTable, terms_of},
    registry::Registry,
    transaction::Content,
};

use super::*;

const FIFTH: RulesVersion = RulesVersion::FIFTH;
const SIXTH: RulesVersion = RulesVersion::SIXTH;
const LATEST: RulesVersion = RulesVersion::LATEST;

impl Market {
    /// The seller has entered the payment `P` of one bond, and paid it with the buyer's approval.
    fn with_payment(rules: RulesVersion) -> Self {
        let mut market = Self::under_rules(rules);
        let steps = json!([
            {"from": "entered", "to": "paid", "policy": admin_of(BUYER)},
            {"from": "entered", "to": "disputed"},
            {"from": "disputed", "to": "paid", "policy": admin_of(DEPOSITORY)},
        ]);
        let states =
            json!({"field": "status", "first": ["entered"], "posted": ["paid"], "steps": steps});
        market.add_type("payment", json!({"moves": [bonds_for_buyer()], "states": states}));

        let payment = json!({"id": "P", "quantity": 1, "status": "entered"});
        market.must(&[SELLER], create("payment", payment), &[SELLER]);
        market.must(&[BUYER], market.0.set("payment", "P", json!({"status": "paid"})), &[SELLER]);
        market
    }

    fn upgrade_payment(&mut self, signers: &[Signer], fields: Value) -> String {
        self.send(signers, self.0.set("payment", "P", fields), &[SELLER])
    }

    /// The buyer collects 9 bonds once a `receipt` exists, which only the seller can write.
    fn with_unchecked_link(rules: RulesVersion) -> Self {
        let mut market = Self::under_rules(rules);
        market.add_type("receipt", json!({}));
        market.redefine("receipt", "", json!({"policy": admin_of(SELLER)}));

        let step = json!({
            "from": "held",
            "to": "collected",
            "policy": admin_of(BUYER),
            "fields": ["receipt"],
        });
        let states = json!({
            "field": "status",
            "first": ["held"],
            "pending": ["held"],
            "posted": ["collected"],
            "steps": [step],
        });
        let references = json!({"receipt": "receipt"});
        let rules =
            json!({"references": references, "moves": [bonds_for_buyer()], "states": states});
        market.add_type("escrow", rules);

        market.must(&[SELLER], create("escrow", escrow("E")), &[SELLER]);
        market
    }

    fn collect_with(&mut self, key: &str, fields: Value) -> String {
        let edit = self.0.set("escrow", key, with(json!({"status": "collected"}), fields));
        self.under(0, &[BUYER], edit, &[SELLER])
    }

    /// The majority lets the buyer write receipts, and the buyer tries to collect.
    fn collect_with_own_receipt(&mut self) -> String {
        self.redefine("receipt", "", json!({"policy": admin_of(BUYER)}));
        assert_eq!(self.submit(&[BUYER], vec![create("receipt", json!({"id": "R"}))]), "ok");
        self.collect_with("E", json!({"receipt": "R"}))
    }

    fn version_of(&self, record_type: &str, key: &str) -> u64 {
        terms_of(self.0.get(record_type, key).consent.as_deref())
    }
}

fn bonds_for_buyer() -> Value {
    json!({"book": "bonds", "asset": "X", "from": "Org01", "to": "Org02", "amount": "/quantity"})
}

fn escrow(key: &str) -> Value {
    json!({"id": key, "quantity": 9, "status": "held"})
}

#[test]
fn upgrade_needs_a_new_approval_on_one_route() {
    for rules in [FIFTH, SIXTH, LATEST] {
        for approver in [OTHER, DEPOSITORY] {
            let mut market = Market::with_payment(rules);
            market.redefine("payment", "/keyed/states/steps/0", json!({"policy": admin_of(OTHER)}));

            let alone = market.upgrade_payment(BOTH, json!({}));
            if rules == FIFTH {
                assert_eq!(alone, "ok");
                continue;
            }
            assert_eq!(alone, "unsigned");
            assert_eq!(market.upgrade_payment(&[SELLER, approver], json!({})), "ok");
        }
    }
}

#[test]
fn upgrade_repeats_unchanged_steps_only_if_it_moves_more() {
    let mut market = Market::with_payment(LATEST);
    market.redefine("payment", "", json!({"schema": {"required": ["id"]}}));
    assert_eq!(market.upgrade_payment(&[SELLER], json!({"quantity": 90})), "unsigned");
    assert_eq!(market.upgrade_payment(&[SELLER], json!({})), "ok");

    market.redefine("payment", "", json!({"schema": true}));
    assert_eq!(market.upgrade_payment(BOTH, json!({"quantity": 90})), "ok");
}

#[test]
fn upgrade_repeats_the_steps_if_it_changes_an_incomplete_move() {
    let mut market = Market::new();
    let steps = json!([
        {"from": "entered", "to": "approved", "policy": admin_of(OTHER)},
        {"from": "approved", "to": "paid", "fields": ["payee"]},
    ]);
    let states =
        json!({"field": "status", "first": ["entered"], "posted": ["paid"], "steps": steps});
    let moves = [with(bonds_for_buyer(), json!({"to": "/payee"}))];
    market.add_type("payment", json!({"moves": moves, "states": states}));

    let payment = json!({"id": "P", "quantity": 1, "status": "entered"});
    market.must(&[SELLER], create("payment", payment), &[]);
    market.must(&[OTHER], market.0.set("payment", "P", json!({"status": "approved"})), &[]);
    market.redefine("payment", "/keyed/moves/0", json!({"amount": "/total"}));

    let mut upgrade = |signers: &[Signer]| {
        market.send(signers, market.0.set("payment", "P", json!({"total": 90})), &[])
    };
    assert_eq!(upgrade(&[SELLER]), "unsigned");
    assert_eq!(upgrade(&[SELLER, OTHER]), "ok");
}

#[test]
fn upgrade_passes_the_new_checks_of_earlier_steps_and_the_new_policy() {
    let mut market = Market::with_payment(LATEST);
    let checks = json!([{"rule": "has(self.approved) && oldSelf.approved"}]);
    market.redefine("payment", "/keyed/states/steps/0", json!({"checks": checks}));
    market.redefine("payment", "/keyed", json!({"amend": admin_of(SELLER)}));
    market.redefine("payment", "", json!({"policy": admin_of(OTHER)}));

    assert_eq!(market.upgrade_payment(&ADMINS, json!({})), "check-failed");
    assert_eq!(market.upgrade_payment(BOTH, json!({"approved": true})), "unsigned");
    assert_eq!(market.upgrade_payment(&ADMINS[..3], json!({"approved": true})), "ok");
}

#[test]
fn upgrade_needs_a_route_to_its_state() {
    let mut market = Market::with_payment(LATEST);
    let steps = json!([{"from": "entered", "to": "sent"}, {"from": "paid", "to": "sent"}]);
    market.redefine("payment", "/keyed/states", json!({"steps": steps}));
    assert_eq!(market.upgrade_payment(&ADMINS, json!({})), "upgrade-without-route");
}

#[test]
fn upgrade_keeps_newly_fixed_fields_and_may_fill_them() {
    let mut market = Market::with_payment(LATEST);
    market.redefine("payment", "/keyed", json!({"fixed": ["quantity", "fee"]}));
    assert_eq!(market.upgrade_payment(&ADMINS, json!({"quantity": 90})), "upgrade-changes-fixed");
    assert_eq!(market.upgrade_payment(&[SELLER], json!({"fee": 2})), "ok");
}

#[test]
fn asset_is_upgraded_only_while_it_is_whole() {
    let mut market = Market::new();
    let lot = |key: &str| json!({"id": key, "at": "Org01", "kg": 100});
    market.must(&[SELLER], create("lot", lot("A")), &[SELLER]);
    market.must(&[SELLER], create("lot", lot("B")), &[SELLER]);
    let flour = with(lot("F"), json!({"inputs": [{"lot": "A", "kg": 1}]}));
    market.must(&[SELLER], create("lot", flour), &[SELLER]);
    market.redefine("lot", "", json!({"schema": {"required": ["id"]}}));

    let mut upgrade = |key: &str| {
        let edit = market.0.set("lot", key, json!({"best_before": "2099-01-01"}));
        market.send(&[SELLER], edit, &[SELLER])
    };
    says(upgrade("A@Org01"), "Org01 has passed on or reserved some of it");
    assert_eq!(upgrade("B@Org01"), "ok");
}

#[test]
fn later_link_pins_its_target_without_a_check() {
    assert_eq!(Market::with_unchecked_link(FIFTH).collect_with_own_receipt(), "ok");

    for rules in [SIXTH, LATEST] {
        let mut market = Market::with_unchecked_link(rules);
        says(
            market.change_type("receipt", "", json!({"standing": "suspended"})),
            "must stay active",
        );
        says(market.collect_with_own_receipt(), "newer than the agreed version 0");
        assert_eq!(market.versions("escrow"), [0, 1]);

        assert_eq!(market.under(0, &[SELLER], create("receipt", json!({"id": "S"})), &[]), "ok");
        assert_eq!(market.collect_with("E", json!({"receipt": "S"})), "ok");
    }
}

#[test]
fn adoption_pins_the_later_links_of_stored_versions_in_new_rows() {
    for rules in [SIXTH, LATEST] {
        let mut market = Market::with_unchecked_link(FIFTH);
        market.redefine("escrow", "/keyed/states/steps/0", json!({"fields": []}));
        let before = market.0.ledger.registry.clone();
        market.0.adopt(rules);

        let registry = market.0.ledger.registry.clone();
        let added = registry.version_rows(Some(&before));
        assert_eq!(added.len(), 1);
        assert_eq!(added[0].0, b"type-version/escrow/0/links");

        let entries = registry.keys().map(|key| (key.to_bytes(), registry.encoded(&key)));
        let rows = entries.chain(registry.version_rows(None));
        let read = Registry::read(registry.mode, rows.map(|(key, value)| (key, value.unwrap())));
        assert_eq!(read.unwrap().pinned_version(&name("escrow"), 0, &name("receipt")), Some(0));

        says(market.collect_with_own_receipt(), "newer than the agreed version 0");
    }
}

#[test]
fn adoption_reopens_no_version_that_a_check_has_pinned() {
    for rules in [SIXTH, LATEST] {
        let mut market = Market::with_unchecked_link(FIFTH);
        let references = json!({"receipt": "receipt", "order": "receipt"});
        market.redefine("escrow", "/keyed", json!({"references": references}));
        let checks = json!([{"rule": "!has(self.order) || refs.order.id != ''"}]);
        market.redefine("escrow", "", json!({"checks": checks}));
        market.must(&[SELLER], create("escrow", escrow("F")), &[SELLER]);

        market.redefine("receipt", "", json!({"policy": admin_of(OTHER)}));
        market.0.adopt(rules);
        assert!(!market.0.ledger.registry.is_open_version(&name("receipt"), 0));

        assert_eq!(market.send(&[OTHER], create("receipt", json!({"id": "R"})), &[]), "ok");
        let collect = market.0.set("escrow", "F", json!({"status": "collected", "receipt": "R"}));
        assert_eq!(market.under(2, &[BUYER], collect, &[SELLER]), "ok");
    }
}

#[test]
fn row_upgrades_its_record_only_if_that_opens_and_blocks_no_step() {
    let optional = json!({"schema": {"properties": {"remark": {"type": "string"}}}});
    let changes = [
        ("escrow", optional, true),
        ("receipt", json!({"policy": admin_of(BUYER)}), false),
        ("escrow", json!({"schema": {"properties": {"receipt": false}}}), false),
        ("escrow", json!({"checks": [{"rule": "self.status == 'held'", "always": true}]}), false),
    ];

    for (of, change, is_free) in changes {
        let mut market = Market::with_unchecked_link(LATEST);
        market.redefine(of, "", change);

        let row = with(escrow("E"), json!({"quantity": 10}));
        let verdict = comparison::verdict(&market, "admin@Org01", "escrow", &row);
        assert_eq!(verdict == "Changed", is_free, "{verdict}");
    }
}

#[test]
fn step_has_room_in_a_record_that_is_full() {
    for (rules, expected) in [(FIFTH, "unfit-record"), (SIXTH, "ok"), (LATEST, "ok")] {
        let mut market = Market::with_unchecked_link(rules);
        let padded = |length: usize| with(escrow("F"), json!({"terms": "x".repeat(length)}));
        let size = Content::from_json(&padded(1_000)).as_bytes().len();
        let length = 1_000 + MAX_KEYED_RECORD_BYTES - size;
        market.must(&[SELLER], create("escrow", padded(length)), &[SELLER]);

        let longer = market.0.set("escrow", "F", json!({"terms": "x".repeat(length + 40)}));
        assert_eq!(market.send(&[SELLER], longer, &[SELLER]), "unfit-record");
        assert_eq!(market.collect_with("F", json!({})), expected);
    }
}

#[test]
fn line_overrides_an_account_only_in_a_declared_field() {
    let refused = "line-overrides-record";
    for (rules, expected) in [(FIFTH, "ok"), (SIXTH, refused), (LATEST, refused)] {
        let mut market = Market::under_rules(rules);
        let of_lines = with(bonds_for_buyer(), json!({"each": "/lines", "to": "/payee"}));
        market.add_type("bill", json!({"moves": [of_lines]}));
        let bill = |key: &str, payee: &str| {
            let lines = json!([{"quantity": 1, "payee": payee}]);
            create("bill", json!({"id": key, "payee": "Org02", "lines": lines}))
        };

        market.must(&[SELLER], bill("A", "Org02"), &[SELLER]);
        market.must(&[SELLER], bill("S", "Org02/savings"), &[SELLER]);
        assert_eq!(market.send(&[SELLER], bill("B", "Org03"), &[SELLER]), expected);

        let lines = json!({"items": {"properties": {"payee": {"type": "string"}}}});
        market.redefine("bill", "", json!({"schema": {"properties": {"lines": lines}}}));
        market.must(&[SELLER], bill("C", "Org03"), &[SELLER]);
    }
}

#[test]
fn edit_without_a_version_keeps_that_of_its_record() {
    let mut market = Market::with_unchecked_link(LATEST);
    let limit = |maximum: u64| json!({"schema": {"properties": {"kg": {"maximum": maximum}}}});
    market.redefine("receipt", "", limit(10));
    assert_eq!(market.submit(&[SELLER], vec![create("receipt", json!({"id": "R"}))]), "ok");
    market.redefine("receipt", "", limit(20));

    let weigh = |market: &mut Market, signers: &[Signer], kg: u64| {
        let edit = Edit { consent: None, ..market.0.set("receipt", "R", json!({"kg": kg})) };
        market.submit(signers, vec![edit])
    };
    assert_eq!(weigh(&mut market, &[SELLER], 5), "ok");
    assert_eq!(market.version_of("receipt", "R"), 1);
    says(weigh(&mut market, &[SELLER], 15), "10");

    // Whom the current version asks is not whom the parties have agreed on.
    market.redefine("receipt", "/keyed", json!({"amend": admin_of(BUYER)}));
    says(weigh(&mut market, &[BUYER], 6), "it has version 1 of its type");
}

#[test]
fn node_adds_the_version_to_an_edit_under_rules_5() {
    let mut market = Market::with_unchecked_link(FIFTH);
    market.redefine(
        "escrow",
        "",
        json!({"checks": [{"rule": "!has(self.receipt) || has(refs.receipt.id)"}]}),
    );
    assert_eq!(market.submit(&[SELLER], vec![create("receipt", json!({"id": "R"}))]), "ok");
    market.redefine("receipt", "", json!({"schema": {"required": ["id"]}}));

    let mut edit = Edit { consent: None, ..market.0.set("receipt", "R", json!({"kg": 5})) };
    says(market.submit(&[SELLER], vec![edit.clone()]), "it has version 0 of its type");

    let ledger = &market.0.ledger;
    let records = RecordTable::at(&*ledger.state, Moment::LATEST);
    edit.keep_record_version(&name("Org01"), &records, &ledger.registry).unwrap();
    assert_eq!(market.submit(&[SELLER], vec![edit]), "ok");
}

#[test]
fn order_of_fields_makes_no_version() {
    for (rules, versions) in [(FIFTH, 3), (SIXTH, 2), (LATEST, 2)] {
        let mut market = Market::with_payment(rules);
        for order in [["id", "quantity"], ["quantity", "id"]] {
            let schema = json!({"properties": {"id": {}, "quantity": {}}, "x-order": order});
            market.redefine("payment", "", json!({"schema": schema}));
        }
        assert_eq!(market.versions("payment").len(), versions);
    }
}

#[test]
fn book_gets_a_unit_once() {
    let set = |market: &mut Market, unit: &str| {
        let revision = market.0.ledger.registry.books[&name("mass")].revision;
        let book = json!({"name": "mass", "revision": revision, "decimals": 3, "assets": "lot"});
        market.govern(json!({"set_book": with(book, json!({"unit": unit}))}))
    };
    says(set(&mut Market::under_rules(FIFTH), "kg"), "need version 6");

    for rules in [SIXTH, LATEST] {
        let mut market = Market::under_rules(rules);
        for unit in ["000", "=A1", "k\u{202e}g", ""] {
            says(set(&mut market, unit), "is a word or a sign");
        }
        assert_eq!(set(&mut market, "m³"), "ok");
        says(set(&mut market, "t"), "never changes");
    }
}
