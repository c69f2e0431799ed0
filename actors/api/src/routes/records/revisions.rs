//! The current status of the revisions that a transaction made.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_protocol::{
    keyed::{Edit, Moment, RecordTable, keyed_type},
    private::PrivateRecord,
    private_keyed::{Scope, Standing, TagTable},
    receipt::Receipt,
    transaction::{Body, open},
};
use minidlt_storage::ledger::reader::ReadError;
use minidlt_wire::RevisionStatus;

use crate::State;

/// The revisions that a successful transaction made: its edits, then its private records.
pub fn made_by(state: &State, body: &Body) -> Result<Vec<RevisionStatus>, ReadError> {
    let mut all = made_by_edits(state, body, body.operation.edits().iter())?;
    for private in body.operation.private_records() {
        all.extend(private_status(state, private)?);
    }
    Ok(all)
}

/// How many of the revisions that a receipt's transaction made have been replaced.
pub fn superseded(state: &State, receipt: &Receipt) -> Result<usize, ReadError> {
    if !receipt.result.is_ok() {
        return Ok(0);
    }
    let bytes =
        STANDARD.decode(&receipt.transaction).map_err(|error| ReadError(error.to_string()))?;
    let (_, body) = open(&bytes).map_err(|error| ReadError(error.to_string()))?;
    Ok(made_by(state, &body)?.iter().filter(|one| one.current > one.revision).count())
}

/// Returns the status of the revisions made by `edits`, which belong to the transaction `body`.
pub fn made_by_edits<'a>(
    state: &State,
    body: &Body,
    edits: impl Iterator<Item = &'a Edit>,
) -> Result<Vec<RevisionStatus>, ReadError> {
    let registry = state.api.members.registry();
    let reader = state.api.ledger.state();

    let status = |edit: &Edit| {
        // A type is never removed, and its key never changes.
        let rules = keyed_type(&edit.record_type, &registry).ok();
        let id = rules.and_then(|(_, rules)| edit.id(rules, &body.author.organisation).ok());
        let found = id
            .as_ref()
            .map(|id| RecordTable::at(&*reader, Moment::LATEST).standing(id))
            .transpose()?
            .flatten();
        let (id, (current, cancelled)) = id
            .zip(found)
            .ok_or_else(|| ReadError("a record that was committed is missing".into()))?;

        let name = id.name();
        let revision = edit.replaces.unwrap_or_default() + 1;
        Ok(RevisionStatus { record_type: id.record_type, name, revision, current, cancelled })
    };

    edits.map(status).collect()
}

/// Returns the status of a private revision, as far as all members see it: the record is named by
/// its tag, a keyed hash of its key. Returns `None` if the private record is not a revision.
fn private_status(
    state: &State,
    private: &PrivateRecord,
) -> Result<Option<RevisionStatus>, ReadError> {
    let Some((scope, keyed)) = Scope::of(private).zip(private.keyed) else { return Ok(None) };
    let last = TagTable::at(&state.api.ledger.state(), Moment::LATEST).last(&scope, keyed.tag())?;
    Ok(keyed.tag().zip(last).map(|(tag, last)| RevisionStatus {
        record_type: scope.record_type,
        name: tag.to_string(),
        revision: keyed.revision(),
        current: last.revision,
        cancelled: last.standing != Standing::Active,
    }))
}
