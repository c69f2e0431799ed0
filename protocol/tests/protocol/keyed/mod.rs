//! Records with a key, on a chain in memory.

mod batches;
mod checks;
mod consent;
mod consortium;
mod decimals;
mod execution;
mod links;
mod names;
mod private;
mod private_checks;
mod private_types;
mod proofs;
mod purges;
mod sheets;
mod steps;

use minidlt_protocol::{
    genesis::Genesis, keyed::Edit, transaction::Operation, types::RulesVersion,
};
use serde_json::{Value, json};

use crate::common::{
    BROKER, TRADER,
    food::{Food, Signer, create, food_genesis},
    name,
};

/// Submitters of Org01 and Org02.
const FARM: &[Signer] = &[TRADER];
const SHOP: &[Signer] = &[BROKER];
const BOTH: &[Signer] = &[TRADER, BROKER];

/// The shipment that [`stocked`] makes.
const SHIPMENT: &str = "2026/S%2F1@Org01";

fn verdict(food: &Food, signers: &[Signer], edits: Vec<Edit>) -> &'static str {
    food.check(signers, Operation::Revise(edits)).map_or_else(|refusal| refusal.kind(), |_| "ok")
}

/// The food chain's genesis with one more type, `order`.
fn with_orders(rules: RulesVersion, definition: Value) -> Genesis {
    let mut genesis = Genesis { rules, ..food_genesis() };
    genesis.record_types.insert(name("order"), serde_json::from_value(definition).unwrap());
    genesis
}

fn party(field: &str) -> Value {
    json!({"organisation_in": field, "role": "submitter"})
}

fn lot(number: &str, kg: u32) -> Edit {
    create("lot", json!({"number": number, "kg": kg}))
}

fn shipment(number: &str, lots: &[&str]) -> Value {
    let lines: Vec<Value> = lots.iter().map(|lot| json!({"lot": lot})).collect();
    json!({
        "year": 2026,
        "number": number,
        "from": "Org01",
        "to": "Org02",
        "status": "packed",
        "lines": lines,
    })
}

/// A chain with two lots of Org01, a shipment of the first, and an asset of each organisation.
fn stocked() -> Food {
    stocked_by(RulesVersion::LATEST)
}

fn stocked_by(rules: RulesVersion) -> Food {
    let mut food = Food::of(Genesis { rules, ..food_genesis() });
    let asset = |id, holder| create("asset", json!({"id": id, "holder": holder}));
    // A reference may come before its record.
    let mut edits =
        vec![create("shipment", shipment("S/1", &["L-1"])), lot("L-1", 480), lot("L-2", 20)];
    edits.extend([asset("A", "Org01"), asset("B", "Org02")]);
    assert_eq!(food.commit(FARM, edits), "ok");
    food
}
