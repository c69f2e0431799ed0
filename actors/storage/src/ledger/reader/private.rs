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

/// Limit: batches that stay decoded, because their private records are often read one after another.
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
    /// Those of a transaction, by their ids.
    pub fn all(
        transaction: Hash,
        (inclusion, bytes): (Inclusion, TransactionBytes),
    ) -> Result<BTreeMap<Hash, Self>, ReadError> {
        let (_, body) =
            open(bytes.as_slice()).map_err(|error| ReadError(format!("transaction {transaction}: {error}")))?;
        let (by, is_ok) = (&body.author.organisation, inclusion.outcome.is_ok());
        let committed = |change| match change {
            InventoryChange::Store(Commitment { id, kind, record })
            | InventoryChange::Discard(Commitment { id, kind, record }) => {
                Some((id, Self { transaction, by: by.clone(), is_ok, kind, record: record.into_owned() }))
            }
            InventoryChange::Share(_) | InventoryChange::Purge(_) => None,
        };
        Ok(InventoryChange::of_body(transaction, &body, is_ok).into_iter().filter_map(committed).collect())
    }
}

impl Reader {
    pub fn private_record(&self, id: &Hash) -> Result<Option<CommittedPrivate>, ReadError> {
        let cache = || self.batches.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(found) = cache().iter().find_map(|batch| batch.get(id)) {
            return Ok(Some(found.clone()));
        }
        let Some((transaction, _)) = self.locate_prefix(id)? else { return Ok(None) };
        let Some(stored) = self.transaction(&transaction)? else { return Ok(None) };
        let all = CommittedPrivate::all(transaction, stored)?;
        let found = all.get(id).cloned();
        if found.is_some() && all.len() > 1 {
            let mut batches = cache();
            batches.push_front(all);
            batches.truncate(CACHED_BATCHES);
        }
        Ok(found)
    }
}
