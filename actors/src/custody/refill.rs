//! Puts private records from an archive into the vault of a node that is not running.

use minidlt_logic::{
    LocalNode,
    custody::{Contents, Search, Tally, keep_archived},
    stores::{StoreError, VaultStore as _},
};
use minidlt_protocol::{
    private::ContentId,
    types::{Hash, Height},
};
use minidlt_services::{clock, members::Members};
use minidlt_storage::{ledger::reader::Reader, vault::IncomingAttachment};

use super::{vault::VaultSettings, worker::Worker};

/// So many lacking contents are read at a time.
const PAGE: usize = 1_024;

pub struct Refill(Worker);

impl Refill {
    /// Opens the node's vault, and searches its ledger. `searched` is told how far that has come.
    pub fn open(
        settings: &VaultSettings,
        reader: Reader,
        mut searched: impl FnMut(Height),
    ) -> Result<Self, StoreError> {
        let organisation = settings.organisation.clone();
        let head = reader.head();
        let vault = settings.open(&reader)?;
        let worker = Worker { members: Members::of(&reader), reader, vault, organisation };

        let mut search = Search::resume(&worker.node())?;
        loop {
            worker.search(&mut search, &head)?;
            searched(search.reached);
            if search.is_at(&head) {
                return Ok(Self(worker));
            }
        }
    }

    /// Makes what is damaged in the vault count as lacking, so that it can be restored.
    pub fn scrub(&self, progress: impl FnMut(u64)) -> Result<u64, StoreError> {
        Ok(self.0.vault.scrub(progress)?.damaged)
    }

    pub fn keep(&self, contents: Contents) -> Result<Tally, StoreError> {
        keep_archived(&LocalNode { now: clock::now(), ..self.0.node() }, contents)
    }

    /// Begins to take an attachment, by its leaf. `None` if it is not lacking, or the disk is full.
    pub fn receive(
        &self,
        content: &ContentId,
        leaf: &Hash,
    ) -> Result<Option<IncomingAttachment>, StoreError> {
        let wanted =
            self.0.vault.missing(content)?.into_iter().find(|wanted| wanted.id.root == *leaf);
        Ok(wanted.map(|wanted| self.0.vault.receive(wanted)).transpose()?.flatten())
    }

    pub fn has_room(&self) -> Result<bool, StoreError> {
        Ok(self.0.vault.has_room()?)
    }

    /// Reports each content and attachment that the ledger gives to the organisation, and the vault
    /// lacks: by its record, and the block of that if it is private.
    pub fn for_each_lacking(
        &self,
        mut report: impl FnMut(&Hash, Option<Height>),
    ) -> Result<(), StoreError> {
        let mut page = self.0.vault.lacking(None, PAGE)?;
        while let Some(last) = page.last().copied() {
            for id in &page {
                match self.0.reader.private_record(&id.record)? {
                    None => report(&id.record, None),
                    Some(committed) if committed.record.has_expired(clock::now()) => {}
                    Some(committed) => {
                        let place = self.0.reader.locate(&committed.transaction)?;
                        report(&id.record, place.map(|place| place.height));
                    }
                }
            }
            page = self.0.vault.lacking(Some(&last), PAGE)?;
        }
        Ok(())
    }
}
