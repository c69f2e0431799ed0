//! The fields to which a scenario may give values: those that a schema lists, and those that only
//! its type names.

use minidlt_config::{SchemaFile, TypeFile};
use minidlt_import::Fields;
use minidlt_protocol::registry::RecordType;
use serde_json::json;

pub fn fields_of_file(file: &TypeFile) -> Fields {
    let mut schema = file.schema.plain.to_json().unwrap_or_default();
    // In a strict file, such a field is a mistake.
    if !file.is_strict {
        for field in file.unlisted_fields() {
            if let Some(keywords) = schema.as_object_mut()
                && let Some(listed) =
                    keywords.entry("properties").or_insert(json!({})).as_object_mut()
            {
                listed.insert(field, json!({}));
            }
        }
    }

    let key = file.keyed.as_ref().map(|rules| rules.key.clone()).unwrap_or_default();
    let privacy = file.keyed.iter().flat_map(|rules| &rules.private);
    Fields::of(&schema).with_key(key).with_holders(privacy.flat_map(|privacy| privacy.pointers()))
}

pub fn fields_of(record_type: &RecordType) -> Fields {
    let schema = record_type.schema.content();
    fields_of_file(&TypeFile {
        schema: SchemaFile { plain: schema.clone(), ordered: schema.clone() },
        policy: record_type.policy.clone(),
        keyed: record_type.keyed.clone(),
        indexes: record_type.indexes.clone(),
        tally: record_type.tally_since.is_some(),
        checks: record_type.checks.clone(),
        is_strict: false,
    })
}
