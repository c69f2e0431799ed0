//! What a comparison says of a row whose type has changed.

use minidlt_protocol::{
    books::Balance,
    comparison::{ComparingNode, Request, compare_keyed},
    detail::ErrorDetail,
    keyed::keyed_type,
    state::StateError,
    tagged::{HoldingsError, RecordView},
};

use super::*;

struct PublicNode;

impl ComparingNode for PublicNode {
    type Error = HoldingsError;
    const MAX_READ_BYTES: usize = usize::MAX;

    fn private_balance(&self, _: &BalanceId) -> Result<Option<Balance>, StateError> {
        Ok(None)
    }

    fn explain_missing(&mut self) -> Result<Option<ErrorDetail>, HoldingsError> {
        Ok(None)
    }
}

fn verdict_on_trade(market: &Market, content: &Value) -> String {
    verdict(market, "admin@Org04", "trade", content)
}

pub(super) fn verdict(market: &Market, caller: &str, record_type: &str, content: &Value) -> String {
    let ledger = &market.0.ledger;
    let registry = &*ledger.registry;
    let request = Request {
        caller: &caller.parse().unwrap(),
        record_type: &name(record_type),
        asked: serde_json::from_value(json!({"rows": [{"content": content}]})).unwrap(),
        check_keys: true,
        version: None,
        registry,
        height: ledger.head.height,
        now: NOW,
    };
    let view = RecordView {
        reader: &*ledger.state,
        registry,
        moment: Moment::LATEST,
        private: None,
        holders: &[],
    };
    let (definition, rules) = keyed_type(request.record_type, registry).unwrap();
    let row =
        compare_keyed(request, definition, rules, &view, &mut PublicNode).unwrap().rows.remove(0);
    row.refusal.map_or(format!("{:?}", row.status), |refusal| refusal.detail)
}

#[test]
fn row_takes_an_agreed_step_although_the_type_moves_otherwise() {
    let other_moves = ("/keyed/moves/0", json!({"amount": 1}));
    let other_states = ("/keyed/states", json!({"pending": ["matched"]}));
    for (pointer, fields) in [other_moves, other_states] {
        let mut market = Market::matched();
        market.redefine("trade", "/keyed/states/steps/1", json!({"policy": admin_of(OTHER)}));
        market.redefine("trade", pointer, fields);

        for (status, expected) in [("matched", "Unchanged"), ("settled", "Changed")] {
            let row = with(report(), json!({"status": status}));
            assert_eq!(verdict_on_trade(&market, &row), expected);
        }
    }
}

#[test]
fn row_creates_a_record_whose_moves_have_options() {
    let mut market = Market::matched();
    market.redefine("trade", "/keyed/moves/0", json!({"when": "self.quantity > 0"}));
    assert_eq!(verdict_on_trade(&market, &deal("U", ("Org04", "Org02"), 1, "reported")), "New");
}

#[test]
fn higher_amount_upgrades_its_record_only_if_that_costs_nothing() {
    let raised = with(report(), json!({"quantity": 101}));
    let mut market = Market::new();
    market.must(&[SELLER], create("trade", report()), &[SELLER]);
    market.redefine("trade", "", json!({"schema": {"properties": {"remark": {}}}}));
    assert_eq!(verdict_on_trade(&market, &raised), "Changed");

    market.redefine("trade", "/keyed/states/steps/1", json!({"policy": admin_of(OTHER)}));
    says(verdict_on_trade(&market, &raised), "minidlt record upgrade");
}

/// An upgrade that moves more takes the steps to its state again, and the user has not asked for
/// that.
#[test]
fn higher_amount_does_not_upgrade_a_matched_record() {
    let raised = with(report(), json!({"status": "matched", "quantity": 101}));
    let mut market = Market::matched();
    market.redefine("trade", "", json!({"schema": {"properties": {"remark": {}}}}));
    says(verdict_on_trade(&market, &raised), "minidlt record upgrade");
}
