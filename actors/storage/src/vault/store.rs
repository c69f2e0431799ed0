//! The vault as the node's logic uses it.

use std::collections::BTreeSet;

use minidlt_logic::stores::{BookStore, CheckCache, VaultNotes, VaultStore};
use minidlt_protocol::{
    contract::SharedReader,
    private::{ContentId, PrivateContent, PrivateRecord, PrivateRefused, check_attachments},
    private_keyed::Contents,
    types::{Hash, Height, Name, Timestamp},
};

use super::{Event, FetchedContent, New, Vault, VaultError, disk_space::MAX_WAITING_BYTES};

impl VaultStore for Vault {
    fn get(&self, id: &ContentId) -> Result<Option<PrivateContent>, VaultError> {
        self.get(id)
    }

    fn holds(&self, id: &ContentId) -> Result<bool, VaultError> {
        self.holds(id)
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
        self.keep(new)
    }

    fn keep_proposed(
        &self,
        new: &[New],
        now: Timestamp,
    ) -> Result<BTreeSet<ContentId>, VaultError> {
        self.keep_proposed(new, now)
    }

    fn proposed_before(&self, time: Timestamp) -> Result<Vec<ContentId>, VaultError> {
        self.proposed_before(time)
    }

    fn discard(&self, ids: &[ContentId]) -> Result<(), VaultError> {
        self.discard(ids)
    }

    fn keep_extracts(&self, new: &[New]) -> Result<bool, VaultError> {
        self.keep_extracts(new)
    }

    fn keep_fetched(&self, fetched: &[FetchedContent]) -> Result<usize, VaultError> {
        self.keep_fetched(fetched)
    }

    fn has_room(&self) -> Result<bool, VaultError> {
        self.has_room()
    }

    fn no_room(&self, id: &ContentId, by: &Name) -> Result<PrivateRefused, VaultError> {
        self.no_room(id, by)
    }

    fn set_charges(&self, charges: Vec<(Name, i64)>) {
        self.set_charges(charges);
    }

    fn over_quota(&self) -> BTreeSet<Name> {
        self.over_quota()
    }

    fn reached(&self) -> Result<(Height, Option<Hash>), VaultError> {
        self.reached()
    }

    fn restart_for(&self, arrivals: u64) -> Result<bool, VaultError> {
        self.restart_for(arrivals)
    }

    fn follow(&self, height: Height, block: &Hash, events: &[Event]) -> Result<(), VaultError> {
        self.follow(height, block, events)
    }

    fn forget_expired(&self, ledger: Timestamp, now: Timestamp) -> Result<usize, VaultError> {
        self.forget_expired(ledger, now)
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
