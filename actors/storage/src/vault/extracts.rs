//! The room that a keeper's extracts take. They count against the members who caused them, once
//! they are committed.

use std::collections::BTreeSet;

use minidlt_protocol::types::Name;
use rocksdb::WriteBatch;

use super::{New, NewContent, Vault, VaultError, rows::Rows as _};

impl Vault {
    pub fn keep_extracts(&self, new: &[New]) -> Result<bool, VaultError> {
        let mut room = self.change();
        if !self.has_disk(&mut room, 0)? {
            return Ok(false);
        }
        let mut batch = WriteBatch::default();
        let mut fresh = Vec::new();
        for New { id, by, expires, content } in new {
            if !self.holds(id)? {
                let extract = NewContent { id: *id, by, content };
                room.take(by, extract.bytes(), true);
                batch.put_waiting(&mut room.next_expiry, id, *expires);
                fresh.push(extract);
            }
        }
        self.store(&mut room, batch, &fresh).map(|()| true)
    }

    pub fn set_charges(&self, charges: Vec<(Name, i64)>) {
        self.change().charges.extend(charges);
    }

    pub fn over_quota(&self) -> BTreeSet<Name> {
        let room = self.change();
        let charged = room.charges.iter().filter(|(_, charge)| **charge > 0).map(|(name, _)| name);
        charged.filter(|name| room.used(name) > self.limits.organisation_bytes).cloned().collect()
    }
}
