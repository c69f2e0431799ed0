//! The losses that organisations have accepted. What is written off is still fetched, and kept if
//! it arrives.

use std::collections::BTreeSet;

use minidlt_protocol::{
    private::{ContentId, PrivateRecord},
    types::{Hash, Name},
};
use rocksdb::WriteBatch;

use super::{
    Vault, VaultError,
    rows::{self, LACKING, WRITTEN_OFF},
};

/// A private content, one of its attachments, or the documents of a public transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Loss {
    record: Hash,
    attachment: Option<Hash>,
}

impl Loss {
    pub fn new(record: Hash, attachment: Option<Hash>) -> Self {
        Self { record, attachment }
    }

    pub(super) fn key(&self, organisation: &Name) -> Vec<u8> {
        let mut key = rows::written_off(&self.record, organisation.as_str());
        if let Some(leaf) = self.attachment {
            key.push(0);
            key.extend(leaf.as_bytes());
        }
        key
    }
}

impl Vault {
    pub fn write_off(&self, losses: &[Loss], organisation: &Name) -> Result<(), VaultError> {
        let mut batch = WriteBatch::default();
        losses.iter().for_each(|loss| batch.put(loss.key(organisation), []));
        self.write(batch, true)
    }

    /// Whether `own` has written it off, or all the `recipients` for which it is responsible have.
    pub fn is_accepted(
        &self,
        loss: &Loss,
        own: &Name,
        recipients: &[Name],
    ) -> Result<bool, VaultError> {
        let mut by_all = !recipients.is_empty();
        for recipient in recipients {
            by_all &= self.there(&loss.key(recipient))?;
        }
        Ok(by_all || self.there(&loss.key(own))?)
    }

    /// What is lacking of a private record or, without `private`, of a transaction's documents.
    pub fn losses(
        &self,
        record: &Hash,
        private: Option<&PrivateRecord>,
    ) -> Result<Vec<Loss>, VaultError> {
        let key = |byte| {
            rows::key(LACKING, &ContentId { record: *record, root: Hash::from_bytes([byte; 32]) })
        };
        let mut losses = Vec::new();
        for row in self.rows_in(key(0)..key(u8::MAX)) {
            let Some(id) = row?.0.get(1..).and_then(ContentId::from_bytes) else { continue };
            let is_attachment = private.is_some_and(|private| private.root != id.root);
            losses.push(Loss::new(*record, is_attachment.then_some(id.root)));
        }
        Ok(losses)
    }

    /// The ids of which any organisation has written something off.
    pub fn with_write_offs(&self) -> Result<BTreeSet<Hash>, VaultError> {
        let mut ids = BTreeSet::new();
        for row in self.rows_in(vec![WRITTEN_OFF]..vec![WRITTEN_OFF + 1]) {
            ids.extend(row?.0[1..].first_chunk().copied().map(Hash::from_bytes));
        }
        Ok(ids)
    }
}
