//! Warns of a type whose checks read records that its keeper may not have.

use std::collections::BTreeSet;

use minidlt_client::{ClientError, Session};
use minidlt_protocol::{registry::RecordType, types::Name};

use crate::say;

/// The other types that the checks of a private type with moves read.
fn read_by<'a>(name: &Name, record_type: &'a RecordType) -> BTreeSet<&'a Name> {
    let kept = record_type.keyed.as_ref().filter(|rules| rules.private.is_some() && !rules.moves.is_empty());
    let fields = record_type.compiled_checks().unwrap_or_default().iter().flat_map(|check| &check.rule.uses().refs);
    fields.filter_map(|field| kept?.references.get(field)).filter(|target| *target != name).collect()
}

/// A field of such a record may name the keeper, so this is no refusal.
pub async fn warn(
    name: &Name,
    record_type: &RecordType,
    connect: impl Fn() -> Result<Session, ClientError>,
) -> Result<(), ClientError> {
    let targets = read_by(name, record_type);
    let Some(first) = record_type.moves().first().filter(|_| !targets.is_empty()) else { return Ok(()) };
    let session = connect()?;
    let (node, _) = session.first_alive().await?;
    let book = node.books().await?.books.into_iter().find(|book| book.name == first.book);
    let Some(keeper) = book.and_then(|book| book.entry.keeper) else { return Ok(()) };
    for target in node.record_types().await?.iter().filter(|listed| targets.contains(&listed.name)) {
        let Some(privacy) = target.keyed.as_ref().and_then(|rules| rules.private.as_ref()) else { continue };
        if !privacy.holders.contains(&keeper.to_string()) && !privacy.readers.contains(&keeper) {
            say::warn(format_args!(
                "record type {name}: its checks read records of type {}, which its keeper may not have. From version 5 \
                 of the rules on, it refuses such edits; add {keeper} to that type's holders or readers",
                target.name
            ));
        }
    }
    Ok(())
}
