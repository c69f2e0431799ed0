//! Revisions that some organisations have purged, and others keep. A host keeps the bytes while it has them for one of
//! the others. It leaves no final mark, because such a member may still move here.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::types::{Hash, Name};
use rocksdb::WriteBatch;

use super::{Erasure, Event, Vault, VaultError, disk_space::DiskSpace, rows};

impl Vault {
    /// Whether an organisation may no longer have a record. Its bytes may be here for another.
    pub fn is_purged_for(&self, record: &Hash, organisation: &Name) -> Result<bool, VaultError> {
        Ok(self.is_purged(record)? || self.there(&rows::purged_by(record, organisation.as_str()))?)
    }

    pub fn is_purged_for_any(&self, record: &Hash) -> Result<bool, VaultError> {
        Ok(self.is_purged(record)? || !self.purged_by(record)?.is_empty())
    }

    pub(super) fn purged_by(&self, record: &Hash) -> Result<Vec<Name>, VaultError> {
        self.organisations_in(rows::purged_by(record, ""))
    }

    /// Applies each [`Event::PurgedBy`]. Returns the records that are destroyed, because nobody here keeps them.
    pub(super) fn purge_for_signers(
        &self,
        room: &mut DiskSpace,
        events: &[Event],
    ) -> Result<BTreeSet<Hash>, VaultError> {
        let mut batch = WriteBatch::default();
        let mut purged = BTreeMap::new();
        for event in events {
            if let Event::PurgedBy { record, signers } = event {
                signers.iter().for_each(|signer| batch.put(rows::purged_by(record, signer.as_str()), []));
                purged.insert(*record, signers);
            }
        }
        // These grants are not written yet.
        for event in events {
            if let Event::Granted { record, to } = event
                && purged.get(record).is_some_and(|signers| !signers.contains(to))
            {
                purged.remove(record);
            }
        }
        let mut doomed = Erasure::default();
        let mut destroyed = BTreeSet::new();
        for (record, signers) in purged {
            if self.grantees(&record)?.iter().all(|grantee| signers.contains(grantee)) {
                self.all_of(&record)?.iter().try_for_each(|id| self.doom(room, &mut batch, id, &mut doomed))?;
                destroyed.insert(record);
            }
        }
        if !batch.is_empty() {
            self.forget(room, batch, doomed)?;
        }
        Ok(destroyed)
    }

    /// Those for whom the node has a record. Earlier releases wrote no grant for a share.
    fn grantees(&self, record: &Hash) -> Result<Vec<Name>, VaultError> {
        let mut all = [self.shared_with(record)?, self.claimed_by(record)?].concat();
        all.retain(|recipient| *recipient == self.own);
        all.extend(self.organisations_in(rows::granted(record, ""))?);
        Ok(all)
    }
}
