//! Finds private records by their ids.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Mutex, PoisonError},
};

use minidlt_protocol::{
    inventory::{Commitment, ContentKind, InventoryChange},
    private::PrivateRecord,
    transaction::{TransactionBytes, open},
    types::{Hash, Name},
};

use super::{Inclusion, ReadError, Reader};

/// Limit: batches that stay decoded, because their private records are often read one after
/// another.
const CACHED_BATCHES: usize = 16;

pub(super) type BatchCache = Mutex<VecDeque<BTreeMap<Hash, CommittedPrivate>>>;

/// A private record on the ledger, or the extract of a decision.
#[derive(Clone)]
pub struct CommittedPrivate {
    pub transaction: Hash,
    /// The organisation of its author.
    pub by: Name,
    /// Whether the transaction took effect.
    pub is_ok: bool,
    pub kind: ContentKind,
    pub record: PrivateRecord,
}

impl CommittedPrivate {
    /// Returns the private records of a transaction, by their ids.
    pub fn all(
        transaction: Hash,
        (inclusion, bytes): (Inclusion, TransactionBytes),
    ) -> Result<BTreeMap<Hash, Self>, ReadError> {
        let (_, body) = open(bytes.as_slice())
            .map_err(|error| ReadError(format!("transaction {transaction}: {error}")))?;
        let is_ok = inclusion.outcome.is_ok();
        let changes = InventoryChange::of_body(transaction, &body, is_ok);
        Ok(Self::among(changes, transaction, &body.author.organisation, is_ok))
    }

    fn among(
        changes: Vec<InventoryChange<'_>>,
        transaction: Hash,
        by: &Name,
        is_ok: bool,
    ) -> BTreeMap<Hash, Self> {
        let committed = |change| match change {
            InventoryChange::Store(Commitment { id, kind, record })
            | InventoryChange::Discard(Commitment { id, kind, record }) => Some((
                id,
                Self { transaction, by: by.clone(), is_ok, kind, record: record.into_owned() },
            )),
            InventoryChange::Share(_) | InventoryChange::Purge(_) => None,
        };
        changes.into_iter().filter_map(committed).collect()
    }
}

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
            return Ok(CommittedPrivate::among(
                changes,
                id,
                &transaction.author.organisation,
                is_ok,
            ));
        }
        self.transaction(&id)?
            .map_or_else(|| Ok(BTreeMap::new()), |stored| CommittedPrivate::all(id, stored))
    }
}
