//! Records with a key, on a chain in memory.

mod consent;
mod execution;
mod private;
mod proofs;
mod sheets;

use minidlt_protocol::keyed::Edit;
use serde_json::{Value, json};

use crate::common::{
    BROKER, TRADER,
    food::{Food, Signer, create},
};

/// Submitters of Org01 and Org02.
const FARM: &[Signer] = &[TRADER];
const SHOP: &[Signer] = &[BROKER];
const BOTH: &[Signer] = &[TRADER, BROKER];

/// The shipment that [`stocked`] makes.
const SHIPMENT: &str = "2026/S%2F1@Org01";

fn lot(number: &str, kg: u32) -> Edit {
    create("lot", json!({"number": number, "kg": kg}))
}

fn shipment(number: &str, lots: &[&str]) -> Value {
    let lines: Vec<Value> = lots.iter().map(|lot| json!({"lot": lot})).collect();
    json!({"year": 2026, "number": number, "from": "Org01", "to": "Org02", "status": "packed", "lines": lines})
}

/// A chain with two lots of Org01, a shipment of the first, and an asset of each organisation.
fn stocked() -> Food {
    let mut food = Food::new();
    let asset = |id, holder| create("asset", json!({"id": id, "holder": holder}));
    // A reference may come before its record.
    let mut edits = vec![create("shipment", shipment("S/1", &["L-1"])), lot("L-1", 480), lot("L-2", 20)];
    edits.extend([asset("A", "Org01"), asset("B", "Org02")]);
    assert_eq!(food.commit(FARM, edits), "ok");
    food
}
