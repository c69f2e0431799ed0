//! Fields of records that the ledger shows as salted hashes.
//!
//! The ledger holds `SHA-256(salt ‖ canonical JSON)`. Whoever has the opening, which is the salt
//! and the value, can later prove what the field was. Canonical JSON is compact, with keys in
//! ascending order. The secret salt keeps others from guessing short values. All salts have the
//! same length: otherwise the first characters of a value could be passed off as the end of its
//! salt.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

pub const SALT_BYTES: usize = 16;

/// The opening of one hidden field: a line of the openings file.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Opening {
    /// The place of the record in the submitted file.
    pub record: String,
    pub field: String,
    pub hash: String,
    pub salt: String,
    pub value: Value,
}

impl Opening {
    /// Whether this record of the ledger has the hash of the opening's value in the opening's
    /// field.
    pub fn opens(&self, record: &Value) -> bool {
        let salt =
            hex::decode(&self.salt).ok().and_then(|salt| <[u8; SALT_BYTES]>::try_from(salt).ok());
        let hash = salt.map(|salt| commitment(salt, &self.value));
        hash.is_some_and(|hash| {
            hash == self.hash && record.get(&self.field).and_then(Value::as_str) == Some(&*hash)
        })
    }
}

/// Replaces a field of a record by its hash. `None` if the record has no such field. `place` says
/// which record it is.
pub fn hide(
    record: &mut Value,
    field: &str,
    salt: [u8; SALT_BYTES],
    place: &str,
) -> Option<Opening> {
    let value = record.as_object_mut()?.get_mut(field)?;
    let hash = commitment(salt, value);
    let hidden = std::mem::replace(value, Value::String(hash.clone()));
    Some(Opening {
        record: place.into(),
        field: field.into(),
        hash,
        salt: hex::encode(salt),
        value: hidden,
    })
}

/// The first field that has no name, or is given twice: hiding it twice would hide the hash, and
/// opening it would take two steps.
pub fn wrong_field(fields: &[String]) -> Option<&String> {
    let is_wrong =
        |(at, field): &(usize, &String)| field.is_empty() || fields[..*at].contains(field);
    fields.iter().enumerate().find(is_wrong).map(|(_, field)| field)
}

/// The hash that the ledger shows in place of a value.
fn commitment(salt: [u8; SALT_BYTES], value: &Value) -> String {
    hex::encode(Sha256::new().chain_update(salt).chain_update(value.to_string()).finalize())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn hidden_field_hash_is_of_salt_and_canonical_json() {
        let mut record =
            serde_json::from_str(r#"{"trade": { "b": [1, 2.50], "a": "é" }}"#).unwrap();
        let opening = hide(&mut record, "trade", [0; 16], "line 2").unwrap();
        // (head -c 16 /dev/zero; printf '{"a":"é","b":[1,2.5]}') | sha256sum
        let hash = "8d88fbefd215f6e18d604f7cb20924d77b269233ebcaf36f25f44d57b2c80ad2";
        assert_eq!(record, json!({ "trade": hash }));
        assert!(opening.opens(&record));
    }

    #[test]
    fn hidden_field_is_opened_only_by_its_own_value_and_salt() {
        let mut record = json!({"price": 27.5, "seller": "A"});
        let opening = hide(&mut record, "price", [1; 16], "").unwrap();
        assert!(opening.opens(&record));
        let moved = format!("{}32", opening.salt);
        let others = [
            Opening { value: json!(27), ..opening.clone() },
            // The same bytes are hashed.
            Opening { salt: moved, value: json!(7.5), ..opening.clone() },
            Opening { salt: "02".repeat(16), ..opening.clone() },
            Opening { salt: "no".into(), ..opening.clone() },
            Opening { hash: "00".repeat(32), ..opening.clone() },
            Opening { field: "seller".into(), ..opening.clone() },
        ];
        others.iter().for_each(|other| assert!(!other.opens(&record), "{other:?}"));
        assert!(!opening.opens(&json!({"price": 27.5})));
        assert_eq!(hide(&mut json!([1]), "price", [1; 16], ""), None);
    }

    #[test]
    fn hidden_fields_have_unique_names() {
        let wrong = |fields: &[&str]| {
            let fields: Vec<String> = fields.iter().map(ToString::to_string).collect();
            wrong_field(&fields).cloned()
        };
        assert_eq!(wrong(&["a", "b", "a"]).as_deref(), Some("a"));
        assert_eq!(wrong(&["a", ""]).as_deref(), Some(""));
        assert_eq!(wrong(&["a", "b"]), None);
    }
}
