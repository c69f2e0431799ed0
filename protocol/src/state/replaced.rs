//! Finds the extract that a restatement replaces.

use minidlt_engine::RecordReader;
use minidlt_state::StateError;

use crate::{
    decision::{Decision, ExtractRoots},
    private::ID_PREFIX_BYTES,
    transaction::{Operation, open},
    types::{Hash, Height, Timestamp},
};

/// The decision or the release that has a replaced extract.
pub(crate) struct ReplacedDecision {
    pub id: Hash,
    pub height: Height,
    /// The time of its block.
    pub created: Timestamp,
    pub decision: Box<Decision>,
}

impl ReplacedDecision {
    pub const UNKNOWN: &str = "a restatement replaces only an original extract with the same book, \
                               organisation and readers";

    /// `stated` is an extract of a restatement. `None` unless it can replace what it names.
    pub fn find(
        ledger: &dyn RecordReader,
        stated: &ExtractRoots,
    ) -> Result<Option<Self>, StateError> {
        let Some(id) = ledger.id_with_prefix(&stated.balances.as_bytes()[..ID_PREFIX_BYTES])?
        else {
            return Ok(None);
        };
        let Some(found) = ledger.committed(&id)?.filter(|found| found.is_ok) else {
            return Ok(None);
        };
        let (_, body) =
            open(found.transaction.as_slice()).map_err(|error| StateError(error.to_string()))?;
        let Operation::Decide(decision) = body.operation else { return Ok(None) };
        let index = decision
            .records(id, &body.author.organisation)
            .position(|(record, _)| record == stated.balances);
        let fits = index.map(|index| &decision.extracts[index]).is_some_and(|roots| {
            roots.book == stated.book
                && roots.organisation == stated.organisation
                && roots.readers == stated.readers
        });
        let is_original =
            decision.restatement().is_none_or(|restatement| restatement.released().is_some());
        Ok((fits && is_original).then_some(Self {
            id,
            height: found.height,
            created: found.created,
            decision,
        }))
    }
}
