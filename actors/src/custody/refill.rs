//! Puts private records from an archive into the vault of a node that is not running. They go the
//! way of those that are fetched from other nodes: the ledger is searched first, and only what it
//! says is lacking is taken.

use minidlt_protocol::{
    private::{ContentId, PrivateContent},
    types::{Hash, Height},
};
use minidlt_services::{clock, members::Members};
use minidlt_storage::{ledger::reader::Reader, vault::IncomingAttachment};

use super::{
    vault::VaultSettings,
    worker::{DiskError, Worker},
};

/// So many lacking contents are read at a time.
const PAGE: usize = 1_024;

pub struct Refill(Worker);

/// What became of some contents.
#[derive(Debug, Default)]
pub struct Admission {
    pub kept: usize,
    /// They do not have their root on the ledger.
    pub forged: usize,
    /// Their terms have ended, by this machine's clock.
    pub expired: usize,
}

impl Refill {
    /// Opens the node's vault, and searches its ledger. `searched` is told how far that has come.
    pub fn open(
        settings: &VaultSettings,
        reader: Reader,
        mut searched: impl FnMut(Height),
    ) -> Result<Self, DiskError> {
        let organisation = settings.organisation.clone();
        let head = reader.head();
        let vault = settings.open(&reader)?;
        let worker = Worker { members: Members::of(&reader), reader, vault, organisation };
        let mut reached = worker.begin()?;
        let mut written = reached;
        // At least once: a member may have moved here, which restarts the search.
        loop {
            let progress = worker.search(reached, written, &head)?;
            reached = progress.reached;
            written = progress.written;
            searched(reached);
            if progress.is_at_head {
                break;
            }
        }
        Ok(Self(worker))
    }

    /// Makes what is damaged in the vault count as lacking, so that it can be restored.
    pub fn scrub(&self, progress: impl FnMut(u64)) -> Result<u64, DiskError> {
        Ok(self.0.vault.scrub(progress)?.damaged)
    }

    /// Keeps the contents that are lacking and have their root on the ledger. An expired one stays
    /// lacking, because this machine's clock may be wrong. The running node decides that.
    pub fn keep(&self, mut contents: Vec<(Hash, PrivateContent)>) -> Result<Admission, DiskError> {
        let mut expired = Vec::new();
        let mut unwanted = Vec::new();
        for (record, _) in &contents {
            let Some(committed) = self.0.reader.private_record(record)? else { continue };
            let id = ContentId { record: *record, root: committed.record.root };
            if committed.record.has_expired(clock::now()) {
                expired.push(*record);
            } else if committed.is_ok
                && !self.0.vault.is_lacking(&id)?
                && !self.0.vault.is_held(&id)?
            {
                unwanted.push((*record, committed.record));
            }
        }
        self.0.expect_of_former_members(&unwanted)?;

        contents.retain(|(record, _)| !expired.contains(record));
        let counts = self.0.keep(contents)?;
        Ok(Admission { kept: counts.good, forged: counts.bad, expired: expired.len() })
    }

    /// Begins to take an attachment, by its leaf. `None` if it is not lacking, or the disk is full.
    pub fn receive(
        &self,
        content: &ContentId,
        leaf: &Hash,
    ) -> Result<Option<IncomingAttachment>, DiskError> {
        let wanted =
            self.0.vault.missing(content)?.into_iter().find(|wanted| wanted.id.root == *leaf);
        Ok(wanted.map(|wanted| self.0.vault.receive(wanted)).transpose()?.flatten())
    }

    pub fn has_room(&self) -> Result<bool, DiskError> {
        Ok(self.0.vault.has_room()?)
    }

    /// Reports each content and attachment that the ledger gives to the organisation, and the vault
    /// lacks: by its record, and the block of that if it is private.
    pub fn for_each_lacking(
        &self,
        mut report: impl FnMut(&Hash, Option<Height>),
    ) -> Result<(), DiskError> {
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
