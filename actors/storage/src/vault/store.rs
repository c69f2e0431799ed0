//! The vault as the node's logic uses it.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_logic::stores::{BookStore, CheckCache, VaultNotes, VaultStore};
use minidlt_protocol::{
    codec,
    contract::SharedReader,
    private::{ContentId, PrivateContent, PrivateRecord, PrivateRefused, check_attachments},
    private_keyed::Contents,
    types::{Hash, Height, Name, Timestamp},
};
use rocksdb::WriteBatch;

use super::{
    Erasure, Event, FetchedContent, Loss, MissingAttachment, New, NewContent, Vault, VaultError,
    disk_space::MAX_WAITING_BYTES,
    rows::{self, ARRIVALS, ENTRY, LACKING, PROPOSED, REACHED, Rows as _},
};

impl VaultStore for Vault {
    fn get(&self, id: &ContentId) -> Result<Option<PrivateContent>, VaultError> {
        self.keys
            .decrypted(id)
            .map_or_else(|| self.load(id), |decrypted| Ok(Some(decrypted.content.clone())))
    }

    fn holds(&self, id: &ContentId) -> Result<bool, VaultError> {
        Ok(self.keys.decrypted(id).is_some() || self.has(ENTRY, id)?)
    }

    fn is_written_off(&self, record: &Hash, organisation: &Name) -> Result<bool, VaultError> {
        self.there(&Loss::new(*record, None).key(organisation))
    }

    fn bulk_notes(&self) -> Option<Box<dyn VaultNotes + '_>> {
        Some(Box::new(self.bulk_reader()))
    }

    fn contents_for<'a>(
        &'a self,
        organisation: &'a Name,
        state: &'a SharedReader,
    ) -> Box<dyn Contents + 'a> {
        Box::new(self.contents(organisation, state))
    }

    fn books(&self) -> &dyn BookStore {
        &self.books
    }

    fn checks(&self) -> &CheckCache {
        &self.checks
    }

    fn keep(&self, new: &[New]) -> Result<BTreeSet<ContentId>, VaultError> {
        self.keep_waiting(new, None)
    }

    fn keep_proposed(
        &self,
        new: &[New],
        now: Timestamp,
    ) -> Result<BTreeSet<ContentId>, VaultError> {
        self.keep_waiting(new, Some(now))
    }

    fn proposed_before(&self, time: Timestamp) -> Result<Vec<ContentId>, VaultError> {
        let mut found = Vec::new();
        for row in self.rows(PROPOSED) {
            let (key, since) = row?;
            if self.decode::<Timestamp>(&since)? < time {
                found.extend(key.get(1..).and_then(ContentId::from_bytes));
            }
        }
        Ok(found)
    }

    fn discard(&self, ids: &[ContentId]) -> Result<(), VaultError> {
        let mut room = self.change();
        let mut batch = WriteBatch::default();
        let mut doomed = Erasure::default();
        let mut parts = BTreeSet::new();
        for id in ids {
            if self.has(PROPOSED, id)? {
                parts.extend(self.all_of(&id.record)?);
            }
        }

        parts.iter().try_for_each(|id| self.doom(&mut room, &mut batch, id, &mut doomed))?;
        if batch.is_empty() { Ok(()) } else { self.forget(&mut room, batch, doomed) }
    }

    /// They count against the members who caused them, once they are committed.
    fn keep_extracts(&self, new: &[New]) -> Result<bool, VaultError> {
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

    fn keep_fetched(&self, fetched: &[FetchedContent]) -> Result<usize, VaultError> {
        let mut room = self.change();
        if !self.has_disk(&mut room, 0)? {
            return Ok(0);
        }

        let mut batch = WriteBatch::default();
        let mut fresh = BTreeMap::new();
        for FetchedContent { id, by, content } in fetched {
            if let Some(until) = self.read(LACKING, id)?.filter(|_| !fresh.contains_key(id)) {
                let one = NewContent { id: *id, by, content };
                self.put_held(&mut room, &mut batch, &one, until)?;
                fresh.insert(*id, one);
            }
        }

        let fresh: Vec<NewContent<'_>> = fresh.into_values().collect();
        self.store(&mut room, batch, &fresh)?;
        Ok(fresh.len())
    }

    fn has_room(&self) -> Result<bool, VaultError> {
        self.has_disk(&mut self.change(), 0)
    }

    fn no_room(&self, id: &ContentId, by: &Name) -> Result<PrivateRefused, VaultError> {
        let lacking = self.missing(id)?.iter().map(MissingAttachment::size_on_disk).sum();
        let has_disk = self.has_disk(&mut self.change(), lacking)?;
        Ok(if has_disk { PrivateRefused::Full(by.clone()) } else { PrivateRefused::DiskFull })
    }

    fn set_charges(&self, charges: Vec<(Name, i64)>) {
        self.change().charges.extend(charges);
    }

    fn over_quota(&self) -> BTreeSet<Name> {
        let room = self.change();
        let charged = room.charges.iter().filter(|(_, charge)| **charge > 0).map(|(name, _)| name);
        charged.filter(|name| room.used(name) > self.limits.organisation_bytes).cloned().collect()
    }

    fn reached(&self) -> Result<(Height, Option<Hash>), VaultError> {
        let found = self.db.get(REACHED).map_err(|error| self.failed(error))?;
        let found = found.as_deref().and_then(|bytes| bytes.strip_prefix(self.network.as_bytes()));
        let Some((height, block)) = found.and_then(<[u8]>::split_first_chunk) else {
            return Ok(Default::default());
        };
        Ok((Height::new(u64::from_be_bytes(*height)), block.try_into().ok().map(Hash::from_bytes)))
    }

    fn restart_for(&self, arrivals: u64) -> Result<bool, VaultError> {
        let known = self.db.get_pinned(ARRIVALS).map_err(|error| self.failed(error))?;
        if known.map_or(Ok(0), |bytes| self.decode::<u64>(&bytes))? == arrivals {
            return Ok(false);
        }
        let mut batch = WriteBatch::default();
        batch.delete(REACHED);
        batch.put(ARRIVALS, codec::encode(&arrivals));
        self.write(batch, true).map(|()| true)
    }

    fn follow(&self, height: Height, block: &Hash, events: &[Event]) -> Result<(), VaultError> {
        let mut room = self.change();
        // A purge is final, so it may come before the other events.
        self.purge(&mut room, events)?;
        let destroyed = self.purge_for_signers(&mut room, events)?;

        let mut batch = WriteBatch::default();
        let mut seen = BTreeSet::new();
        let stored = self.bulk_reader();
        for event in events {
            match event {
                // Blocks can be searched again, which must not bring back a purged record.
                Event::Held { id, .. } if !seen.insert(*id) || stored.is_purged(&id.record)? => {}
                Event::Held { id, .. } if destroyed.contains(&id.record) => {}
                Event::Held { id, until } => {
                    self.put_committed(&mut room, &mut batch, &stored, id, *until)?
                }
                Event::Shared { record, with } => {
                    batch.put(rows::shared(record, with.as_str()), [])
                }
                Event::Claimed { record, by } => batch.put(rows::claimed(record, by.as_str()), []),
                Event::Granted { record, to } => batch.put(rows::granted(record, to.as_str()), []),
                Event::Purged(_) | Event::PurgedBy { .. } => {}
            }
        }

        // If a height without events is lost, its block is searched again.
        batch.put(
            REACHED,
            [self.network.as_bytes().as_slice(), &height.get().to_be_bytes(), block.as_bytes()]
                .concat(),
        );
        self.write(batch, !events.is_empty())
    }

    fn forget_expired(&self, ledger: Timestamp, now: Timestamp) -> Result<usize, VaultError> {
        let mut count = 0;
        loop {
            let (forgotten, is_all) = self.forget_some(ledger, now)?;
            count += forgotten;
            if is_all {
                return Ok(count);
            }
        }
    }

    fn give_up(&self, id: &ContentId) -> Result<(), VaultError> {
        self.give_up(id)
    }

    fn check_attachments(&self, content: &PrivateContent) -> Result<(), PrivateRefused> {
        let all = MAX_WAITING_BYTES.min(self.limits.organisation_bytes) / 2;
        check_attachments(content, self.limits.attachment_bytes, all)
    }

    fn missing_attachments(&self, id: &ContentId) -> Result<Vec<String>, VaultError> {
        Ok(self.missing(id)?.into_iter().map(|missing| missing.attachment.name).collect())
    }

    fn carry_attachments(
        &self,
        id: &ContentId,
        private: &PrivateRecord,
        state: &SharedReader,
    ) -> Result<bool, VaultError> {
        self.carry(id, private, state)
    }

    fn offer_attachments(
        &self,
        id: &ContentId,
        to: &[Name],
        until: Timestamp,
    ) -> Result<(), VaultError> {
        self.offer_attachments(id, to, until)
    }
}
