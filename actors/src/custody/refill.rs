//! Puts private records from an archive into the vault of a node that is not running. They go the
//! way of those that are fetched from other nodes: the ledger is searched first, and only what it
//! says is lacking is taken.

use minidlt_config::Settings;
use minidlt_protocol::{
    private::{ContentId, PrivateContent},
    types::{Hash, Height},
};
use minidlt_services::{clock, members::Members};
use minidlt_storage::{ledger::reader::Reader, vault::IncomingAttachment};

use super::{
    vault::open_vault,
    worker::{DiskError, Worker},
};

pub struct Refill(Worker);

impl Refill {
    /// Opens the node's vault, and searches its ledger. `searched` is told how far that has come.
    pub fn open(
        settings: &Settings,
        reader: Reader,
        mut searched: impl FnMut(Height),
    ) -> Result<Self, DiskError> {
        let organisation = settings.identity.organisation.clone();
        let head = reader.head();
        let vault = open_vault(
            &settings.data_dir,
            &organisation,
            &reader,
            settings.limits.private,
            &settings.wrapping,
        )?;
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
        // Terms have gone on while there were no blocks.
        worker.vault.forget_expired(head.created, clock::now())?;
        Ok(Self(worker))
    }

    /// Keeps the contents that are lacking and have their root on the ledger. Returns how many it
    /// kept, and how many are false.
    pub fn keep(&self, contents: Vec<(Hash, PrivateContent)>) -> Result<(usize, usize), DiskError> {
        self.0.keep(contents).map(|counts| (counts.good, counts.bad))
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

    /// How many contents and attachments the ledger gives to the organisation, and the vault lacks.
    pub fn lacking(&self) -> Result<usize, DiskError> {
        Ok(self.0.vault.count_lacking(usize::MAX)?)
    }
}
