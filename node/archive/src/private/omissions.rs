//! Finds the private records that an archive leaves out, if its run cannot fetch any.

use std::collections::BTreeSet;

use minidlt_client_base::time::now;
use minidlt_protocol::types::{Height, Name};

use super::inventory::{Inventory, Object, admits_member};
use crate::{Archive, ArchiveError};

pub struct Omissions {
    own: Name,
    /// The organisation and its hosted members, as of the last search.
    tenants: BTreeSet<Name>,
    /// The last block that was looked at.
    end: Height,
    first: Option<Height>,
}

impl Omissions {
    pub fn new(own: Name) -> Self {
        Self { own, tenants: BTreeSet::new(), end: Height::GENESIS, first: None }
    }

    /// The first block with a record of the organisation or its hosted members that is neither
    /// purged nor expired.
    pub fn first(&mut self, archive: &mut Archive) -> Result<Option<Height>, ArchiveError> {
        archive.list()?;
        if self.first.is_none() && self.has_news(archive)? {
            self.first = self.search(archive)?;
        }

        self.end = archive.height();
        Ok(self.first)
    }

    /// Whether the new blocks call for a search, which reads all blocks.
    fn has_news(&self, archive: &Archive) -> Result<bool, ArchiveError> {
        if self.tenants.is_empty() {
            return Ok(true);
        }

        for entry in archive.blocks(self.end.next()) {
            let entry = entry?;
            if admits_member(&entry) || !Object::of_block(&entry, &self.tenants).is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn search(&mut self, archive: &Archive) -> Result<Option<Height>, ArchiveError> {
        let inventory = Inventory::read(archive)?;
        self.tenants = inventory.tenants(&self.own);

        for entry in archive.blocks(Height::GENESIS) {
            let objects = Object::of_block(&entry?, &self.tenants);
            if let Some(object) = objects.iter().find(|one| !inventory.is_erased(one, now())) {
                return Ok(Some(object.height));
            }
        }
        Ok(None)
    }
}
