//! Revisions that some organisations have purged, and others keep. A host keeps the bytes while it
//! has them for one of the others. It leaves no final mark, because such a member may still move
//! here.

use std::collections::BTreeSet;

use minidlt_logic::stores::VaultNotes as _;
use minidlt_protocol::types::Hash;
use rocksdb::WriteBatch;

use super::{Erasure, Event, Vault, VaultError, disk_space::DiskSpace, rows};

impl Vault {
    /// Applies each [`Event::PurgedBy`]. Returns the records that are destroyed, because nobody
    /// here keeps them.
    pub(super) fn purge_for_signers(
        &self,
        room: &mut DiskSpace,
        events: &[Event],
    ) -> Result<BTreeSet<Hash>, VaultError> {
        let mut batch = WriteBatch::default();
        for event in events {
            if let Event::PurgedBy { record, signers } = event {
                signers
                    .iter()
                    .for_each(|signer| batch.put(rows::purged_by(record, signer.as_str()), []));
            }
        }
        let mut doomed = Erasure::default();
        let destroyed = self.abandoned(events)?;
        for record in &destroyed {
            self.all_of(record)?
                .iter()
                .try_for_each(|id| self.doom(room, &mut batch, id, &mut doomed))?;
        }
        if !batch.is_empty() {
            self.forget(room, batch, doomed)?;
        }
        Ok(destroyed)
    }
}
