//! Who changed what in the past: the transactions that changed a key, and the validators of each
//! height.

use std::sync::{Arc, atomic::Ordering};

use minidlt_protocol::{
    codec,
    proving::{CertifiedChain as _, determined_by, leads_to},
    receipt::MAX_RECEIPT_BYTES,
    registry::{EntryKey, ValidatorEntry, ValidatorEpoch},
    state,
    state_proof::ProvenEntry,
    types::Height,
    validator_history::ValidatorSetChange,
    vote::ValidatorSet,
};
use rocksdb::{Direction, IteratorMode};

use super::{
    super::{
        database::handle,
        history::{ChangePosition, prefix},
        schema::{Family, decode_height, height_key},
    },
    ReadError, Reader,
};
use crate::ledger::database::unreadable;

impl Reader {
    /// The transactions after genesis that changed the value of a key of the state, the oldest
    /// first: at most `limit`, after `after`. Also for other keys of the history, such as
    /// [`events_of`](crate::ledger::events_of).
    pub fn history(
        &self,
        key: &[u8],
        after: Option<ChangePosition>,
        limit: usize,
    ) -> Result<Vec<ChangePosition>, ReadError> {
        let prefix = prefix(key);
        let from = after.map_or_else(
            || prefix.clone(),
            |ChangePosition { height, position }| {
                [prefix.as_slice(), &height_key(height), &position.saturating_add(1).to_be_bytes()]
                    .concat()
            },
        );
        let mode = IteratorMode::From(&from, Direction::Forward);
        let mut changes = Vec::new();
        for row in self.database.db.iterator_cf(handle(&self.database.db, Family::History), mode) {
            let (row, _) = row.map_err(unreadable)?;
            let Some(place) = row.strip_prefix(prefix.as_slice()) else { break };
            if changes.len() == limit {
                break;
            }
            let parts = place.split_first_chunk::<8>().and_then(|(height, position)| {
                Some(ChangePosition {
                    height: decode_height(height)?,
                    position: decode_height(position)?.get(),
                })
            });
            let broken = || {
                ReadError(format!("history of {}: an entry without its place", key.escape_ascii()))
            };
            changes.push(parts.ok_or_else(broken)?);
        }
        Ok(changes)
    }

    /// The validators of a height.
    pub fn validators_at(&self, height: Height) -> Result<Arc<ValidatorSet>, ReadError> {
        let registry = self.registry();
        if let Some(known) = registry.validator_epochs.remembered_at(height) {
            return Ok(known.clone());
        }
        let Some(from) = self.voter_changes_up_to(height)?.pop() else {
            return Ok(self.lineage().genesis().at(height).registry().orderers().into());
        };
        let version = self.database.version_at(determined_by(from))?;
        let key = EntryKey::ValidatorSet(from);
        let value = state::value(&*self.database, version, &key.to_bytes())?;
        let missing = || ReadError(format!("{key} is missing in version {version} of the state"));
        let entries: Vec<ValidatorEntry> =
            codec::decode_canonical(&value.ok_or_else(missing)?, MAX_VOTERS_BYTES)
                .map_err(|error| ReadError(format!("{key}: {error}")))?;
        Ok(ValidatorEpoch::of_entries(registry.mode, from, entries).validators)
    }

    /// All changes of validators up to a height, with their proofs.
    pub fn voter_changes(&self, height: Height) -> Result<Vec<ValidatorSetChange>, ReadError> {
        let changes = self.voter_changes_between(Height::GENESIS, height)?;
        self.warn_of_large_proofs(&changes);
        Ok(changes)
    }

    /// Every new receipt and state proof holds all changes of validators, so one day nobody could
    /// read new ones any more. Warns long before, once after each change.
    fn warn_of_large_proofs(&self, changes: &[ValidatorSetChange]) {
        let count = changes.len();
        if self.seen_changes.fetch_max(count, Ordering::Relaxed) >= count {
            return;
        }
        let last = changes.last().and_then(|last| serde_json::to_vec_pretty(last).ok());
        let bytes = count * last.map_or(0, |last| last.len());
        if bytes > LARGE_CHANGES_BYTES {
            log::warn!(
                "the validators have changed {count} times, and each new receipt and state proof \
                 holds about {} MiB because of this. Programs refuse more than {} MiB; after a \
                 recovery genesis, proofs are short again",
                bytes >> 20,
                MAX_RECEIPT_BYTES >> 20,
            );
        }
    }

    /// The changes of validators after `from`, up to `height`, with their proofs.
    pub fn voter_changes_between(
        &self,
        from: Height,
        height: Height,
    ) -> Result<Vec<ValidatorSetChange>, ReadError> {
        let later = self.voter_changes_up_to(height)?.into_iter().filter(|change| *change > from);
        later.map(|change| self.validator_change(change)).collect()
    }

    /// The first heights of all validator sets after that of this height's genesis, up to this
    /// height.
    fn voter_changes_up_to(&self, height: Height) -> Result<Vec<Height>, ReadError> {
        let mut heights = Vec::new();
        let mode = IteratorMode::From(VOTERS, Direction::Forward);
        for row in self.database.db.iterator_cf(handle(&self.database.db, Family::History), mode) {
            let (row, _) = row.map_err(unreadable)?;
            let key =
                row.strip_prefix(VOTERS).and_then(|rest| rest.split(|byte| *byte == 0).next());
            let Some(from) = key.and_then(|from| std::str::from_utf8(from).ok()?.parse().ok())
            else {
                break;
            };
            if from > height.get() {
                break;
            }
            heights.extend(
                Some(Height::new(from)).filter(|from| leads_to(*from, height, self.lineage())),
            );
        }
        Ok(heights)
    }

    /// The value of a key in a version of the state, with its proof.
    pub(super) fn proven(&self, key: &str, version: u64) -> Result<ProvenEntry, ReadError> {
        Ok(self.database.proven(version, key)?)
    }
}

/// A small part of what programs read, because a recovery genesis takes long to agree on.
const LARGE_CHANGES_BYTES: usize = 2 << 20;
const VOTERS: &[u8] = b"voters/";
/// Far more than the largest set of validators needs.
const MAX_VOTERS_BYTES: usize = 1 << 20;
