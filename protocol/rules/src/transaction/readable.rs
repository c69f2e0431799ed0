//! Operations as people read them.

use serde::{Serialize, Serializer, ser::Error as _};
use serde_json::{Value, json};

use super::Operation;

/// An operation as in [`readable`], which becomes text without an intermediate value. Only a module
/// needs one.
pub struct Readable<'a>(pub &'a Operation);

impl Serialize for Readable<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Operation::Contract(_) => {
                readable(self.0).map_err(S::Error::custom)?.serialize(serializer)
            }
            operation => operation.serialize(serializer),
        }
    }
}

/// An operation as JSON. A module is replaced by its hash and size.
pub fn readable(operation: &Operation) -> serde_json::Result<Value> {
    let mut value = serde_json::to_value(operation)?;
    if let Operation::Contract(change) = operation
        && let Some(module) = change.module()
        && let Some(Value::Object(fields)) =
            value["contract"].as_object_mut().and_then(|kinds| kinds.values_mut().next())
    {
        let brought = json!({ "hash": module.hash(), "bytes": module.as_slice().len() });
        fields.insert("module".into(), brought);
    }
    Ok(value)
}
