//! Clients read a cell by its field's `type` and `format`: `31.12.2026` becomes `2026-12-31` in a
//! date. If those change for a key, an old file has new keys, and loading it again pays twice. From
//! version 6 of the rules, a type with moves keeps them.

use minidlt_core::types::RulesVersion;
use serde_json::Value;

use super::{OptionError, RecordType};

pub(crate) fn check(
    before: &RecordType,
    after: &RecordType,
    rules: RulesVersion,
) -> Result<(), OptionError> {
    let Some(keyed) = &before.keyed else { return Ok(()) };
    if !rules.keeps_key_formats() || keyed.moves.is_empty() || before.schema == after.schema {
        return Ok(());
    }

    let old_schema = before.schema.content().to_json().unwrap_or_default();
    let new_schema = after.schema.content().to_json().unwrap_or_default();
    for field in &keyed.key {
        let old = schema_of(field, &old_schema);
        let new = schema_of(field, &new_schema);
        if declared_type(old) != declared_type(new) || old["format"] != new["format"] {
            return Err(OptionError::KeyFormat(field.clone()));
        }
    }
    Ok(())
}

/// A key without a type is read like a text.
fn declared_type(schema: &Value) -> Option<&Value> {
    schema.get("type").filter(|name| *name != "string")
}

/// Returns the schema of a field such as `head.id`, or null.
fn schema_of<'a>(field: &str, schema: &'a Value) -> &'a Value {
    let inner = |outer: &'a Value, name| &outer["properties"][name];
    match inner(schema, field) {
        Value::Null => field.split('.').fold(schema, inner),
        found => found,
    }
}
