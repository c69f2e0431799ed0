//! Finds private records by their ids.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Mutex, PoisonError},
};

use minidlt_protocol::{inventory::InventoryChange, types::Hash};

use super::{CommittedPrivate, Inclusion, ReadError, Reader};

/// Limit: batches that stay decoded, because their private records are often read one after
/// another.
const CACHED_BATCHES: usize = 16;

pub(super) type BatchCache = Mutex<VecDeque<BTreeMap<Hash, CommittedPrivate>>>;

impl Reader {
    pub fn private_record(&self, id: &Hash) -> Result<Option<CommittedPrivate>, ReadError> {
        let cache = || self.batches.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(found) = cache().iter().find_map(|batch| batch.get(id)) {
            return Ok(Some(found.clone()));
        }
        let Some((transaction, inclusion)) = self.locate_prefix(id)? else { return Ok(None) };
        let all = self.private_records(transaction, &inclusion)?;
        let found = all.get(id).cloned();
        if found.is_some() && all.len() > 1 {
            let mut batches = cache();
            batches.push_front(all);
            batches.truncate(CACHED_BATCHES);
        }
        Ok(found)
    }

    fn private_records(
        &self,
        id: Hash,
        inclusion: &Inclusion,
    ) -> Result<BTreeMap<Hash, CommittedPrivate>, ReadError> {
        if let Some(block) = self.recent(inclusion.height)
            && let Some(transaction) = block.transactions.get(inclusion.position)
        {
            let is_ok = inclusion.outcome.is_ok();
            let changes = InventoryChange::of_transaction(transaction, is_ok);
            let by = &transaction.author.organisation;
            return Ok(CommittedPrivate::among(changes, id, by, is_ok));
        }
        self.transaction(&id)?
            .map_or_else(|| Ok(BTreeMap::new()), |stored| CommittedPrivate::all(id, stored))
    }
}
