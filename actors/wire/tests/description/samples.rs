//! Operations that together have every member of their JSON Schema. So a new option reaches the
//! tests of all clients.

use minidlt_protocol::{codec, crypto::SecretKey, transaction::Operation};
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::schemas::{list, name_in};

/// The key of a map whose keys users choose.
pub const MAP_KEY: &str = "any-name";

pub fn operations(schemas: &Value) -> Vec<Operation> {
    let decode = |sample: &Value| {
        let operation = Operation::deserialize(sample)
            .unwrap_or_else(|error| panic!("{error}; add the new member to `example`: {sample}"));
        assert_eq!(
            json!(operation),
            *sample,
            "a member is lost; give it another value in `example`"
        );
        operation
    };
    samples("", &schemas["SignedOperation"], schemas).iter().map(decode).collect()
}

/// Each with its members in the order in which they are signed, and with its bytes.
pub fn file(operations: &[Operation]) -> String {
    let line = |operation: &Operation| {
        let shown = serde_json::to_string(operation).unwrap();
        format!(r#"{{"operation":{shown},"signed":"{}"}}"#, hex(&codec::encode(operation)))
    };
    format!("[\n{}\n]\n", operations.iter().map(line).collect::<Vec<_>>().join(",\n"))
}

pub fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat()
}

/// For a schema or a member that takes less than its type says.
fn example(name: &str) -> Option<Value> {
    Some(match name {
        "Hash" => json!("ab".repeat(32)),
        "Signature" => json!("1c".repeat(64)),
        "PublicKey" | "NewPublicKey" => {
            json!(SecretKey::from_bytes(&[9; 32]).unwrap().public_key())
        }
        "Policy" => json!({"organisation": "Org01", "role": "admin"}),
        "Standing" => json!("suspended"),
        "UserRole" => json!("auditor"),
        "module" => json!("AGFzbQEAAAA="),
        "serials" => json!(["12"]),
        "through" => json!("2024-01-31"),
        "when" => json!("has(self.fee)"),
        _ => return None,
    })
}

/// As many as it takes to use each alternative.
fn samples(name: &str, schema: &Value, schemas: &Value) -> Vec<Value> {
    if let Some(value) =
        example(name).or_else(|| schema.get("const").or(schema["enum"].get(0)).cloned())
    {
        return vec![value];
    }
    if let Some(target) = name_in(schema) {
        return example(target)
            .map_or_else(|| samples(name, &schemas[target], schemas), |value| vec![value]);
    }
    let within = |inner: &Value| samples(name, inner, schemas).into_iter();
    if let Some(alternatives) = schema.get("oneOf") {
        return list(alternatives).iter().flat_map(within).collect();
    }
    match schema["type"].as_str().or(schema["type"][0].as_str()) {
        Some("null") => Vec::new(),
        Some("boolean") => vec![json!(true)],
        Some("integer") => vec![json!(2)],
        Some("string") => vec![json!(format!("some-{name}"))],
        Some("array") => within(&schema["items"]).map(|item| json!([item])).collect(),
        _ if schema["properties"].is_object() => objects(schema, schemas),
        _ if schema["additionalProperties"].is_object() => {
            within(&schema["additionalProperties"]).map(|value| json!({MAP_KEY: value})).collect()
        }
        // It passes for a record and for a schema.
        _ => vec![json!({"type": "object"})],
    }
}

fn objects(schema: &Value, schemas: &Value) -> Vec<Value> {
    let members = schema["properties"].as_object().unwrap().iter();
    let members: Vec<_> =
        members.map(|(name, member)| (name.as_str(), samples(name, member, schemas))).collect();
    if schema["maxProperties"] == 1 {
        return members
            .iter()
            .flat_map(|(name, values)| values.iter().map(move |value| json!({*name: value})))
            .collect();
    }
    let count = members.iter().map(|(_, values)| values.len()).max().unwrap_or(1);
    let object = |at: usize| {
        Value::from_iter(
            members.iter().map(|(name, values)| (*name, values[at % values.len()].clone())),
        )
    };
    (0..count).map(object).collect()
}
