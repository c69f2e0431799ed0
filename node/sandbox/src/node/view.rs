//! A vault as one organisation reads it.

use std::{cell::Cell, collections::BTreeSet, rc::Rc, sync::Arc};

use minidlt_logic::stores::{VaultNotes as _, VaultStore as _};
use minidlt_protocol::{
    private::{ContentId, PrivateContent},
    private_keyed::{Contents, HoldingsError, Location, Scope},
    state::StateError,
    types::{Hash, Name},
};

use super::{index::IndexedRevision, vault::Vault};

pub struct VaultView<'a> {
    vault: &'a Vault,
    pub(super) organisation: &'a Name,
    /// The content that was last needed in vain.
    pub(super) missed: Cell<Option<Hash>>,
}

impl Vault {
    pub fn view<'a>(&'a self, organisation: &'a Name) -> VaultView<'a> {
        VaultView { vault: self, organisation, missed: Cell::default() }
    }
}

impl VaultView<'_> {
    /// The revisions of a type that never arrived. A damaged one shows when it is read.
    pub fn awaited(&self, record_type: &Name) -> Vec<Hash> {
        let awaited = self.select(&self.vault.index.awaited, record_type);
        awaited.map(|revision| revision.id.record).collect()
    }

    pub(super) fn lacks_held(&self, record_type: &Name) -> bool {
        let mut awaited = self.select(&self.vault.index.awaited, record_type);
        awaited
            .any(|revision| !revision.is_for_reader && !self.has_written_off(&revision.id.record))
    }

    pub(super) fn has_written_off(&self, record: &Hash) -> bool {
        self.vault.is_written_off(record, self.organisation)
    }

    /// The keys of a type's revisions that have arrived, in order.
    pub(super) fn keys(&self, record_type: &Name) -> Vec<String> {
        let known = self.vault.index.known.iter();
        let of_type = known.filter(|(_, all)| self.select(all, record_type).next().is_some());
        of_type.map(|(key, _)| key.clone()).collect()
    }

    fn select<'r>(
        &self,
        revisions: &'r [Arc<IndexedRevision>],
        record_type: &Name,
    ) -> impl Iterator<Item = &'r Arc<IndexedRevision>> {
        revisions.iter().filter(move |revision| {
            revision.organisation == *self.organisation && revision.record_type == *record_type
        })
    }
}

impl Contents for VaultView<'_> {
    fn content(&self, id: &ContentId) -> Result<Option<PrivateContent>, StateError> {
        let content = self.vault.get(id)?;
        if content.is_none() {
            self.missed.set(Some(id.record));
        }
        Ok(content)
    }

    fn is_shared(&self, id: &ContentId) -> Result<bool, StateError> {
        Ok(self.vault.is_shared(id, self.organisation)?)
    }

    fn lacks_share(&self, id: &ContentId) -> Result<bool, StateError> {
        Ok(self.vault.is_lacking(id) && self.is_shared(id)?)
    }

    fn locate(&self, record_type: &Name, key: &str) -> Result<Vec<Location>, HoldingsError> {
        let Some(revisions) = self.vault.index.known.get(key) else { return Ok(vec![]) };
        let locations: BTreeSet<_> =
            self.select(revisions, record_type).map(|revision| &revision.location).collect();
        Ok(locations.into_iter().cloned().collect())
    }

    fn awaits_any(&self, record_type: &Name) -> Result<bool, HoldingsError> {
        let mut awaited = self.select(&self.vault.index.awaited, record_type);
        Ok(awaited.any(|revision| !self.has_written_off(&revision.id.record)))
    }

    fn purged_scopes(&self, record_type: &Name) -> Result<Rc<[Scope]>, HoldingsError> {
        Ok(self
            .vault
            .index
            .purged_scopes
            .iter()
            .filter(|scope| scope.record_type == *record_type)
            .cloned()
            .collect())
    }

    fn has_unknown_key(
        &self,
        record_type: &Name,
        owner: Option<&Name>,
    ) -> Result<bool, HoldingsError> {
        let found = self.select(&self.vault.index.unknown_keys, record_type).find(|revision| {
            owner.is_none_or(|owner| *owner == revision.location.owner)
                && !self.has_written_off(&revision.id.record)
        });
        self.missed.set(found.map(|revision| revision.id.record));
        Ok(found.is_some())
    }

    fn late_revisions(
        &self,
        record_type: &Name,
        limit: usize,
    ) -> Result<Vec<ContentId>, HoldingsError> {
        Ok(self
            .select(&self.vault.index.awaited, record_type)
            .map(|revision| revision.id)
            .take(limit)
            .collect())
    }

    fn is_written_off(&self, id: &ContentId) -> Result<bool, StateError> {
        Ok(self.has_written_off(&id.record))
    }
}
