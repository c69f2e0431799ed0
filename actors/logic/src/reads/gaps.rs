//! What an answer lacks, and why. [`Completeness`] then decides whether it is given.
//!
//! A *gap* is a private record that could change an answer, but whose content this node lacks. An
//! admin *writes off* a record to accept its loss. A *secret* is the private record with which a set
//! of holders hides the keys of a type's records.

use minidlt_protocol::{
    detail::ErrorDetail,
    private::{PrivateRecord, PrivateRefused},
    types::{Hash, Height, Name},
};
use minidlt_wire::{Completeness, Gap, MissingRecords};

use super::{error::Result, index::Misses, reader::Reader};
use crate::{LocalNode, stores::CommittedPrivate};

/// For so long after its block, a missing content is probably just on its way from the node that
/// endorsed it.
pub const ARRIVAL_MILLIS: u64 = 3_000;
/// The pauses after which an answer that lacks private records is read again. They add up to about
/// [`ARRIVAL_MILLIS`].
const PAUSES_MILLIS: [u64; 6] = [50, 100, 200, 400, 800, 1_500];
/// The same if it lacks only undelivered records. Any member can cause those, so the wait is short.
const READER_PAUSES_MILLIS: [u64; 1] = [250];

/// An answer as the node has read it, with what the reading did not find.
pub struct Reading<T> {
    pub answer: T,
    /// Records of later blocks than this cannot change the answer.
    pub height: Height,
    pub gaps: Vec<Gap>,
    /// How many records could not be read, although no gap can be named.
    pub unnamed: usize,
    /// Whether private records were left out, because this node does not show them to the caller.
    pub hidden: bool,
}

/// A [`Reading`] whose gaps are sorted.
pub struct Attempt<T> {
    pub answer: T,
    pub missing: MissingRecords,
    /// The pauses after which it is worth reading again, counted from the first attempt.
    pub pauses_millis: &'static [u64],
}

impl<T> Reading<T> {
    pub fn new(answer: T, height: Height, misses: Option<Misses>) -> Self {
        let Misses { gaps, unnamed } = misses.unwrap_or_default();
        Self { answer, height, gaps, unnamed, hidden: false }
    }

    /// Finds out which of the gaps count, and whether to wait for them.
    pub fn sort(self, reader: &Reader<'_>, completeness: Completeness) -> Result<Attempt<T>> {
        let Self { answer, height, gaps, unnamed, hidden } = self;
        let LocalNode { ledger, vault, .. } = reader.node;
        let own = reader.organisation();

        let mut missing = MissingRecords::default();
        let mut newest = Height::GENESIS;
        for gap in gaps {
            let Some(committed) = ledger.private_record(&gap.private_id)? else { continue };
            let located = ledger.locate(&committed.transaction)?;
            let block = located.map_or(Height::GENESIS, |located| located.height);

            // The index forgets a purged record a moment after the vault does.
            if block > height || vault.is_purged_for(&gap.private_id, own)? {
                continue;
            }
            if !gap.written_off {
                newest = newest.max(block);
            }
            missing.add(gap, &committed.record, own);
        }
        missing.gaps.missing = missing.gaps.missing.max(unnamed);

        // What the caller may not read is no gap. But a load must know that it has not seen all keys.
        missing.gaps.hidden =
            hidden && (completeness == Completeness::WithGaps || reader.is_served_elsewhere());

        let pauses_millis: &[u64] = if completeness != Completeness::Whole {
            &[]
        } else if missing.gaps.missing > 0 {
            &PAUSES_MILLIS
        } else if newest != Height::GENESIS && is_recent(reader, newest)? {
            &READER_PAUSES_MILLIS
        } else {
            &[]
        };
        Ok(Attempt { answer, missing, pauses_millis })
    }
}

/// Whether the private records of a block may still be on their way.
fn is_recent(reader: &Reader<'_>, block: Height) -> Result<bool> {
    let created = reader.node.ledger.moment(block)?.created;
    // The index may have kept the read waiting for seconds.
    Ok(reader.node.refreshed().now < created.plus_millis(ARRIVAL_MILLIS))
}

/// Describes a missing private content that a request needs, and the remedy. Returns `None` if the
/// content is probably about to arrive.
pub(super) fn explain(reader: &Reader<'_>, id: &Hash) -> Result<Option<ErrorDetail>> {
    let ledger = reader.node.ledger;
    let Some(CommittedPrivate { transaction, record, .. }) = ledger.private_record(id)? else {
        return Ok(None);
    };
    let Some(located) = ledger.locate(&transaction)? else { return Ok(None) };
    if is_recent(reader, located.height)? {
        return Ok(None);
    }

    let holders = record.holders.iter().map(Name::as_str).collect::<Vec<_>>().join(", ");
    let message = if record.is_secret() {
        format!(
            "this node lacks the secret {id} of {holders}; try again when one of their nodes has \
             provided it. If all have lost it, their new records need a type with another name"
        )
    } else if reader.node.vault.is_written_off(id, reader.organisation())? {
        format!(
            "it needs the private record {id} of {holders}, which is written off; a new record \
             needs another key"
        )
    } else {
        format!(
            "this node lacks the private record {id} of {holders}, which is needed or may have \
             this key; try again when it has arrived. If it is lost, see minidlt private write-off"
        )
    };
    Ok(Some(ErrorDetail::new(PrivateRefused::NotHere.kind(), &message).with("private_id", id)))
}

/// Whether an organisation may write off a committed record: one that it gets or, if the node is its
/// own, one that any member here gets.
pub fn may_write_off(
    node: &LocalNode<'_>,
    organisation: &Name,
    id: &Hash,
    record: &PrivateRecord,
) -> Result<bool> {
    let is_host = organisation == node.own()
        && node.tenants().contains_any(&node.vault.recipients(id, record)?);
    Ok(is_host || node.vault.gives(id, record, organisation)?)
}
