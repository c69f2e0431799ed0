//! Contents and attachments that cannot be decrypted.
//!
//! Either the key or the encrypted bytes may be intact, and a copy of the other may turn up. So
//! both stay until another holder has sent the content, or it is purged or expires. Meanwhile it
//! counts as lacking, and each start tries it again.

use minidlt_protocol::{private::ContentId, types::Timestamp};
use rocksdb::WriteBatch;

use super::{
    Erasure, Vault, VaultError, cipher,
    disk_space::DiskSpace,
    keys::Slot,
    rows::{self, DAMAGED, ENTRY, Entry, Form, HELD, LACKING, Rows as _, SEALED},
};

impl Vault {
    /// Sets something aside that is damaged, so that it is fetched again. If the ledger does not
    /// give it to this organisation, it is forgotten.
    pub(super) fn lose(
        &self,
        room: &mut DiskSpace,
        id: &ContentId,
        reason: &str,
    ) -> Result<(), VaultError> {
        log::warn!(
            transaction:% = id.record,
            error = reason;
            "something of private record {} is lost: {reason}",
            id.record
        );

        let mut batch = WriteBatch::default();
        let entry: Option<Entry> = self.read(ENTRY, id)?;
        let term: Option<Option<Timestamp>> = self.read(HELD, id)?;
        let Some((entry, until)) = entry.zip(term) else {
            let mut doomed = Erasure::default();
            self.doom(room, &mut batch, id, &mut doomed)?;
            return self.forget(room, batch, doomed);
        };

        batch.delete_row(ENTRY, id);
        batch.delete_row(HELD, id);
        batch.put_row(DAMAGED, id, &entry);
        batch.put_term(&mut room.next_expiry, LACKING, id, until);
        self.write(batch, true)?;

        self.keys.unload(entry.slot);
        room.give_back(&entry.by, entry.bytes, false);
        room.damaged.insert(*id, entry.slot);
        Ok(())
    }

    /// Takes back what can be decrypted again. Returns the places of the keys that must stay,
    /// besides the `owned` ones, which are in order.
    pub(super) fn review_damaged(
        &self,
        room: &mut DiskSpace,
        owned: &[Slot],
    ) -> Result<Vec<Slot>, VaultError> {
        let mut batch = WriteBatch::default();
        let mut slots = Vec::new();
        for row in self.rows(DAMAGED) {
            let (key, value) = row?;
            let Some(id) = key.get(1..).and_then(ContentId::from_bytes) else { continue };
            let entry: Entry = self.decode(&value)?;

            // An earlier release does not know these rows. It may have fetched or purged the
            // content since, or given the place of its key to another.
            let term: Option<Option<Timestamp>> = self.read(LACKING, &id)?;
            let Some(until) = term.filter(|_| owned.binary_search(&entry.slot).is_err()) else {
                batch.delete_row(DAMAGED, &id);
                continue;
            };

            slots.push(entry.slot);
            if !self.opens(&id, &entry)? {
                room.damaged.insert(id, entry.slot);
                continue;
            }

            room.take(&entry.by, entry.bytes, false);
            batch.delete_row(DAMAGED, &id);
            batch.delete_row(LACKING, &id);
            batch.put_row(ENTRY, &id, &entry);
            batch.put_term(&mut room.next_expiry, HELD, &id, until);
        }

        if !batch.is_empty() {
            self.write(batch, true)?;
        }
        Ok(slots)
    }

    fn opens(&self, id: &ContentId, entry: &Entry) -> Result<bool, VaultError> {
        let Some(key) = self.keys.get(entry.slot).map_err(|error| self.failed(error))? else {
            return Ok(false);
        };
        if let Form::Attachment(bytes) = entry.form {
            return self.opens_file(id, &key, bytes);
        }

        let sealed = self.db.get_pinned(rows::key(SEALED, id));
        let sealed = sealed.map_err(|error| self.failed(error))?;
        Ok(sealed.is_some_and(|sealed| cipher::open(id, &key, &sealed).is_ok()))
    }
}

impl DiskSpace {
    /// Gives up the key of a damaged content, in a batch that replaces or erases the content.
    /// Returns whether there was one.
    pub(super) fn drop_damaged(
        &mut self,
        id: &ContentId,
        batch: &mut WriteBatch,
        doomed: &mut Erasure,
    ) -> bool {
        let Some(slot) = self.damaged.remove(id) else { return false };

        batch.delete_row(DAMAGED, id);
        batch.put(rows::doomed(slot), []);
        doomed.slots.push(slot);
        true
    }
}
