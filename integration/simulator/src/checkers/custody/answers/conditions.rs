//! A condition on a reference finds the records that name its target, however they write the name.

use minidlt_protocol::keyed::RecordId;
use minidlt_sandbox::Result;
use serde_json::Value;

use super::super::census::Census;
use crate::{
    model::{Org, Record},
    violation::{Promise::Completeness, Violation},
    world::{convert, rows_of},
};

/// The key in its reference, without an owner.
pub fn link_of(record: &Record) -> Option<&str> {
    let key = record.current().content.text("/link")?.split('@').next()?;
    key.chars().all(|letter| letter.is_ascii_alphanumeric()).then_some(key)
}

/// Asks for the key in this record's reference without an owner and with two, and compares each answer with the
/// whole list.
pub fn check(record: &Record, member: Org, census: &Census<'_>) -> Result<Option<Violation>> {
    let Census { world, model, .. } = census;
    let record_type = &record.name.record_type;
    let references = &model.definitions.types[record_type].keyed.references;
    let Some((key, target)) = link_of(record).zip(references.get("link")) else { return Ok(None) };
    if census.has_losses(member) {
        return Ok(None);
    }

    let has_owners = !model.definitions.types[target].keyed.common;
    let list = format!("/v1/records/{record_type}?cancelled=true");
    let all = world.read(member, &list)?;
    for name in [key.into(), format!("{key}@{}", record.owner), format!("{key}@{member}")] {
        let mut expected = Vec::new();
        for row in rows_of(&all) {
            let links: Vec<RecordId> = convert(&row["links"])?;
            let written = row["content"]["link"].as_str().unwrap_or_default();
            let is_linked = links.iter().any(|id| id.name() == name);
            let written_key = written.rsplit_once('@').map(|(key, _)| key);
            let is_of_any_owner = has_owners && name == key && written_key == Some(key);
            if written == name || (written == key && is_linked) || is_of_any_owner {
                expected.push(row.clone());
            }
        }

        let found = world.read(member, &format!("{list}&where=link:eq:{name}"))?;
        if rows_of(&found) != expected {
            let detail =
                format!("link:eq:{name} gives {found} instead of {}", Value::from(expected));
            return Ok(Some(Completeness.violation("a condition finds other records", detail)));
        }
    }
    Ok(None)
}
