//! A vault as one organisation reads it.

use std::{collections::BTreeSet, rc::Rc, sync::Arc};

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
    organisation: &'a Name,
}

impl Vault {
    pub fn view<'a>(&'a self, organisation: &'a Name) -> VaultView<'a> {
        VaultView { vault: self, organisation }
    }
}

impl VaultView<'_> {
    /// The revisions of a type that never arrived. A damaged one shows when it is read.
    pub fn awaited(&self, record_type: &Name) -> Vec<Hash> {
        let awaited = self.select(&self.vault.index.awaited, record_type);
        awaited.map(|revision| revision.id.record).collect()
    }

    /// The keys of a type's revisions that have arrived.
    pub fn keys(&self, record_type: &Name) -> Vec<String> {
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
        Ok(self.vault.get(id)?)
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
        Ok(awaited
            .any(|revision| !self.vault.is_written_off(&revision.id.record, self.organisation)))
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
        Ok(self.select(&self.vault.index.unknown_keys, record_type).any(|revision| {
            owner.is_none_or(|owner| *owner == revision.location.owner)
                && !self.vault.is_written_off(&revision.id.record, self.organisation)
        }))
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
        Ok(self.vault.is_written_off(&id.record, self.organisation))
    }
}
