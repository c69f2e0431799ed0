//! A node's private contents, in maps. There are no files, and no quotas.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use minidlt_logic::stores::{
    BookStore, CheckCache, Event, FetchedContent, New, Note, VaultError, VaultNotes, VaultStore,
};
use minidlt_protocol::{
    contract::SharedReader,
    private::{ContentId, PrivateContent, PrivateRecord, PrivateRefused, check_attachments},
    private_keyed::Contents,
    types::{Hash, Height, Name, Timestamp},
};

use super::{books::Books, index::Index};
use crate::{chain::Chain, meter};

#[derive(Clone)]
pub struct Vault {
    own: Name,
    /// For all attachments of one content together.
    pub max_attached_bytes: u64,
    /// Whether attachments arrive with their content. If not, they never do.
    pub gets_attachments: bool,
    rows: RefCell<Rows>,
    pub(super) index: Index,
    pub(super) books: Books,
    pub(super) checks: CheckCache,
}

#[derive(Clone, Default)]
struct Rows {
    contents: BTreeMap<ContentId, Arc<PrivateContent>>,
    /// Each with the time at which its transaction expires.
    waiting: BTreeMap<ContentId, Timestamp>,
    /// The waiting contents that only a proposal needs, each with the time at which it came.
    proposed: BTreeMap<ContentId, Timestamp>,
    /// What is held or lacking, each with the end of its term.
    committed: BTreeMap<ContentId, Option<Timestamp>>,
    lacking: BTreeSet<ContentId>,
    purged: BTreeSet<Hash>,
    notes: BTreeMap<(Hash, Note), BTreeSet<Name>>,
    write_offs: BTreeSet<(Hash, Name)>,
    reached: (Height, Option<Hash>),
    arrivals: u64,
}

impl Rows {
    fn store(&mut self, id: ContentId, content: &PrivateContent) {
        self.lacking.remove(&id);
        self.contents.entry(id).or_insert_with(|| {
            meter::count_written(content.record.as_bytes().len());
            content.clone().into()
        });
    }

    /// `proposed` is its arrival time if only a proposal needs it.
    fn keep_waiting(&mut self, new: &New, proposed: Option<Timestamp>) {
        let New { id, expires, content, .. } = new;
        if self.purged.contains(&id.record) {
            return;
        }

        let is_new = !self.contents.contains_key(id);
        self.store(*id, content);
        if self.committed.contains_key(id) {
            return;
        }

        let until = self.waiting.entry(*id).or_default();
        *until = (*until).max(*expires);
        match proposed {
            None => drop(self.proposed.remove(id)),
            Some(since) if is_new => drop(self.proposed.insert(*id, since)),
            Some(_) => {}
        }
    }

    fn commit(&mut self, id: ContentId, until: Option<Timestamp>) {
        self.waiting.remove(&id);
        self.proposed.remove(&id);
        self.committed.insert(id, until);
        if !self.contents.contains_key(&id) {
            self.lacking.insert(id);
        }
    }

    fn note(&mut self, record: Hash, note: Note, organisation: &Name) {
        self.notes.entry((record, note)).or_default().insert(organisation.clone());
    }

    /// Returns whether the content was here.
    fn forget(&mut self, id: &ContentId) -> bool {
        self.waiting.remove(id);
        self.proposed.remove(id);
        self.committed.remove(id);
        self.lacking.remove(id);
        self.contents.remove(id).is_some()
    }

    fn destroy(&mut self, records: &BTreeSet<Hash>) {
        if records.is_empty() {
            return;
        }

        let known = self.contents.keys().chain(&self.lacking);
        let ids: Vec<_> = known.filter(|id| records.contains(&id.record)).copied().collect();
        for id in &ids {
            self.forget(id);
        }
    }
}

impl Vault {
    pub(super) fn new(own: Name) -> Self {
        Self {
            own,
            max_attached_bytes: u64::MAX,
            gets_attachments: true,
            rows: RefCell::default(),
            index: Index::default(),
            books: Books::default(),
            checks: CheckCache::default(),
        }
    }

    /// Looks at a content, which the meter does not count.
    pub fn content(&self, id: &ContentId) -> Option<Arc<PrivateContent>> {
        self.rows.borrow().contents.get(id).cloned()
    }

    /// All that is here, committed or not.
    pub fn stored(&self) -> Vec<ContentId> {
        self.rows.borrow().contents.keys().copied().collect()
    }

    pub fn is_held(&self, id: &ContentId) -> bool {
        self.rows.borrow().committed.contains_key(id) && !self.is_lacking(id)
    }

    pub fn lacking(&self) -> Vec<ContentId> {
        self.rows.borrow().lacking.iter().copied().collect()
    }

    pub fn is_lacking(&self, id: &ContentId) -> bool {
        self.rows.borrow().lacking.contains(id)
    }

    pub fn is_written_off(&self, record: &Hash, organisation: &Name) -> bool {
        self.rows.borrow().write_offs.contains(&(*record, organisation.clone()))
    }

    pub(super) fn write_off(&mut self, record: Hash, organisation: Name) {
        self.rows.get_mut().write_offs.insert((record, organisation));
    }

    pub(super) fn lose(&mut self, id: &ContentId) {
        let rows = self.rows.get_mut();
        let term = rows.committed.get(id).copied();
        rows.forget(id);
        if let Some(until) = term {
            rows.commit(*id, until);
        }
    }

    pub(super) fn update_index(&mut self, chain: &Chain) -> crate::Result<()> {
        self.index.update(&self.own, &self.rows.get_mut().contents, chain)
    }
}

impl VaultNotes for Vault {
    fn own(&self) -> &Name {
        &self.own
    }

    fn noted(&self, record: &Hash, note: Note) -> Result<Vec<Name>, VaultError> {
        Ok(self.rows.borrow().notes.get(&(*record, note)).into_iter().flatten().cloned().collect())
    }

    fn is_noted(&self, record: &Hash, note: Note, organisation: &Name) -> Result<bool, VaultError> {
        Ok(self.noted(record, note)?.contains(organisation))
    }

    fn is_purged(&self, record: &Hash) -> Result<bool, VaultError> {
        Ok(self.rows.borrow().purged.contains(record))
    }

    fn is_lacking(&self, id: &ContentId) -> Result<bool, VaultError> {
        Ok(self.is_lacking(id))
    }

    fn is_held_or_lacking(&self, id: &ContentId) -> Result<bool, VaultError> {
        Ok(self.rows.borrow().committed.contains_key(id))
    }
}

impl VaultStore for Vault {
    fn get(&self, id: &ContentId) -> Result<Option<PrivateContent>, VaultError> {
        meter::count(|counts| counts.vault_reads += 1);
        Ok(self.content(id).map(Arc::unwrap_or_clone))
    }

    fn holds(&self, id: &ContentId) -> Result<bool, VaultError> {
        Ok(self.content(id).is_some())
    }

    fn is_written_off(&self, record: &Hash, organisation: &Name) -> Result<bool, VaultError> {
        Ok(self.is_written_off(record, organisation))
    }

    fn bulk_notes(&self) -> Option<Box<dyn VaultNotes + '_>> {
        None
    }

    fn contents_for<'a>(
        &'a self,
        organisation: &'a Name,
        _: &'a SharedReader,
    ) -> Box<dyn Contents + 'a> {
        Box::new(self.view(organisation))
    }

    fn books(&self) -> &dyn BookStore {
        &self.books
    }

    fn checks(&self) -> &CheckCache {
        &self.checks
    }

    fn keep(&self, new: &[New]) -> Result<BTreeSet<ContentId>, VaultError> {
        new.iter().for_each(|new| self.rows.borrow_mut().keep_waiting(new, None));
        Ok(BTreeSet::new())
    }

    fn keep_proposed(
        &self,
        new: &[New],
        now: Timestamp,
    ) -> Result<BTreeSet<ContentId>, VaultError> {
        new.iter().for_each(|new| self.rows.borrow_mut().keep_waiting(new, Some(now)));
        Ok(BTreeSet::new())
    }

    fn proposed_before(&self, time: Timestamp) -> Result<Vec<ContentId>, VaultError> {
        let rows = self.rows.borrow();
        Ok(rows.proposed.iter().filter(|(_, since)| **since < time).map(|(id, _)| *id).collect())
    }

    fn discard(&self, ids: &[ContentId]) -> Result<(), VaultError> {
        let mut rows = self.rows.borrow_mut();
        let proposed = ids.iter().filter(|id| rows.proposed.contains_key(id));
        let records = proposed.map(|id| id.record).collect();
        rows.destroy(&records);
        Ok(())
    }

    fn keep_extracts(&self, new: &[New]) -> Result<bool, VaultError> {
        self.keep(new).map(|_| true)
    }

    fn keep_fetched(&self, fetched: &[FetchedContent]) -> Result<usize, VaultError> {
        let mut kept = 0;
        for FetchedContent { id, content, .. } in fetched {
            if self.is_lacking(id) {
                self.rows.borrow_mut().store(*id, content);
                kept += 1;
            }
        }
        Ok(kept)
    }

    fn has_room(&self) -> Result<bool, VaultError> {
        Ok(true)
    }

    fn no_room(&self, _: &ContentId, by: &Name) -> Result<PrivateRefused, VaultError> {
        Ok(PrivateRefused::Full(by.clone()))
    }

    fn set_charges(&self, _: Vec<(Name, i64)>) {}

    fn over_quota(&self) -> BTreeSet<Name> {
        BTreeSet::new()
    }

    fn reached(&self) -> Result<(Height, Option<Hash>), VaultError> {
        Ok(self.rows.borrow().reached)
    }

    fn restart_for(&self, arrivals: u64) -> Result<bool, VaultError> {
        let mut rows = self.rows.borrow_mut();
        if rows.arrivals == arrivals {
            return Ok(false);
        }

        rows.arrivals = arrivals;
        rows.reached = Default::default();
        Ok(true)
    }

    fn follow(&self, height: Height, block: &Hash, events: &[Event]) -> Result<(), VaultError> {
        let mut destroyed = self.abandoned(events)?;
        let mut rows = self.rows.borrow_mut();
        for event in events {
            match event {
                Event::Held { id, .. } if rows.purged.contains(&id.record) => {}
                Event::Held { id, until } => rows.commit(*id, *until),
                Event::Granted { record, to } => rows.note(*record, Note::Granted, to),
                Event::Shared { record, with } => rows.note(*record, Note::Shared, with),
                Event::Claimed { record, by } => rows.note(*record, Note::Claimed, by),
                Event::PurgedBy { record, signers } => {
                    signers.iter().for_each(|signer| rows.note(*record, Note::PurgedBy, signer));
                }
                Event::Purged(record) => {
                    rows.purged.insert(*record);
                    destroyed.insert(*record);
                }
            }
        }

        rows.destroy(&destroyed);
        rows.reached = (height, Some(*block));
        Ok(())
    }

    fn forget_expired(&self, ledger: Timestamp, now: Timestamp) -> Result<usize, VaultError> {
        let mut rows = self.rows.borrow_mut();
        let uncommitted = rows.waiting.iter().filter(|(_, expires)| **expires < ledger);
        let ended = rows.committed.iter().filter(|(_, term)| term.is_some_and(|end| end < now));

        let expired: Vec<_> =
            uncommitted.map(|(id, _)| *id).chain(ended.map(|(id, _)| *id)).collect();
        Ok(expired.iter().filter(|id| rows.forget(id)).count())
    }

    fn give_up(&self, id: &ContentId) -> Result<(), VaultError> {
        if self.is_lacking(id) {
            self.rows.borrow_mut().forget(id);
        }
        Ok(())
    }

    fn check_attachments(&self, content: &PrivateContent) -> Result<(), PrivateRefused> {
        check_attachments(content, u64::MAX, self.max_attached_bytes)
    }

    fn missing_attachments(&self, id: &ContentId) -> Result<Vec<String>, VaultError> {
        let content = self.content(id).filter(|_| !self.gets_attachments);
        let attachments = content.iter().flat_map(|content| &content.attachments);
        Ok(attachments.map(|attachment| attachment.name.clone()).collect())
    }

    fn carry_attachments(
        &self,
        _: &ContentId,
        _: &PrivateRecord,
        _: &SharedReader,
    ) -> Result<bool, VaultError> {
        Ok(true)
    }

    fn offer_attachments(&self, _: &ContentId, _: &[Name], _: Timestamp) -> Result<(), VaultError> {
        Ok(())
    }
}
