//! Changes that use every option, for tests. They are generated from the JSON Schema of operations.

use minidlt_protocol::governance::Change;
use serde::Deserialize as _;
use serde_json::Value;

pub fn changes() -> Vec<Change> {
    let samples: Vec<Value> =
        serde_json::from_str(include_str!("../../../actors/wire/operation-samples.json")).unwrap();
    let changes = samples.iter().filter_map(|sample| sample["operation"].get("change"));
    changes.map(|change| Change::deserialize(change).unwrap()).collect()
}
