//! What a comparison tells a client that knows no versions of types.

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

/// The verdict on a row that gives the matched trade this status.
fn verdict(market: &Market, status: &str, knows_versions: bool) -> String {
    verdict_on(market, &with(report(), json!({"status": status})), knows_versions)
}

fn verdict_on(market: &Market, content: &Value, knows_versions: bool) -> String {
    verdict_for(market, "admin@Org04", "trade", content, knows_versions)
}

pub(super) fn verdict_for(
    market: &Market,
    caller: &str,
    record_type: &str,
    content: &Value,
    knows_versions: bool,
) -> String {
    let ledger = &market.0.ledger;
    let registry = &*ledger.registry;
    let request = Request {
        caller: &caller.parse().unwrap(),
        record_type: &name(record_type),
        asked: serde_json::from_value(json!({"rows": [{"content": content}]})).unwrap(),
        check_keys: None,
        version: None,
        knows_versions,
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
fn old_client_changes_only_records_whose_payments_it_shows_rightly() {
    let other_moves = ("/keyed/moves/0", json!({"amount": 1}));
    let other_states = ("/keyed/states", json!({"pending": ["matched"]}));
    for (pointer, fields) in [other_moves, other_states] {
        let mut market = Market::adopted();
        market.redefine("trade", "/keyed/states/steps/1", json!({"policy": admin_of(OTHER)}));
        assert_eq!(verdict(&market, "settled", false), "Changed");

        market.redefine("trade", pointer, fields);
        says(verdict(&market, "settled", false), "upgrade the library");
        assert_eq!(verdict(&market, "matched", false), "Unchanged");
        assert_eq!(verdict(&market, "settled", true), "Changed");
    }
}

#[test]
fn old_client_creates_no_record_whose_moves_have_options() {
    let mut market = Market::adopted();
    let new = deal("U", ("Org04", "Org02"), 1, "reported");
    assert_eq!(verdict_on(&market, &new, false), "New");
    market.redefine("trade", "/keyed/moves/0", json!({"when": "self.quantity > 0"}));
    says(verdict_on(&market, &new, false), "upgrade the library");
    assert_eq!(verdict_on(&market, &new, true), "New");
}

#[test]
fn old_client_is_not_stopped_by_what_this_record_does_not_pay() {
    let mut market = Market::adopted();
    let states = &market.0.ledger.registry.record_types[&name("trade")].states().unwrap();
    let mut steps = json!(states.steps);
    steps.as_array_mut().unwrap().push(json!({"from": "matched", "to": "disputed"}));
    market.redefine("trade", "/keyed/states", json!({"steps": steps}));
    assert_eq!(verdict(&market, "settled", false), "Changed");

    let mut moves = json!(market.0.ledger.registry.record_types[&name("trade")].moves());
    let fees =
        json!({"book": "cash", "each": "/fees", "asset": "EUR", "from": "/to", "amount": "/fee"});
    moves.as_array_mut().unwrap().push(fees);
    market.redefine("trade", "/keyed", json!({"moves": moves}));
    assert_eq!(verdict(&market, "settled", false), "Changed");

    let with_fee = with(report(), json!({"status": "matched", "fees": [{"fee": 1}]}));
    says(verdict_on(&market, &with_fee, false), "upgrade the library");
}

#[test]
fn higher_amount_upgrades_its_record_only_if_that_costs_nothing() {
    let raised = with(report(), json!({"status": "matched", "quantity": 101}));
    let mut market = Market::adopted();
    market.redefine("trade", "", json!({"schema": {"properties": {"remark": {}}}}));
    assert_eq!(verdict_on(&market, &raised, false), "Changed");

    market.redefine("trade", "/keyed/states/steps/1", json!({"policy": admin_of(OTHER)}));
    says(verdict_on(&market, &raised, true), "minidlt record upgrade");
}
