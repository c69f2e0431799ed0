//! Where a comparison reads records.

use crate::{
    edits::Targets,
    keyed::{EarlierLinks, Edit, EditRefusal, RecordId, RecordTable, Reference, Revision, resolve},
    registry::Registry,
};
use minidlt_core::types::Name;
use minidlt_state::{StateError, StateReader};

/// Records with their contents: the public ones, or private ones at a holder.
pub trait Revisions {
    type Error;

    /// `None` if there is no such record.
    fn current(&self, id: &RecordId) -> Result<Option<Revision>, Self::Error>;
    /// A revision that a later one has replaced. `None` if it is private, and was not for this
    /// organisation.
    fn earlier(&self, id: &RecordId, revision: u64) -> Result<Option<Revision>, Self::Error>;
    /// The same. If several private records have the id, `owner` decides.
    fn earlier_of(
        &self,
        id: &RecordId,
        _owner: Option<&Name>,
        revision: u64,
    ) -> Result<Option<Revision>, Self::Error> {
        self.earlier(id, revision)
    }
    /// Whether private records are among them.
    fn has_private(&self) -> bool {
        false
    }
    /// Whether an id means a private record.
    fn is_private(&self, _: &RecordId) -> Result<bool, Self::Error> {
        Ok(false)
    }
    /// The other organisations that have a record with the key of this one, which need not exist.
    fn other_owners(&self, id: &RecordId) -> Result<Vec<Name>, Self::Error>;
    /// Checks that an edit may name these records. `of` has the owner of its record, and the links
    /// so far.
    fn check_references(
        &self,
        named: Vec<Reference<'_>>,
        edit: &Edit,
        of: (&Name, &[RecordId]),
        registry: &Registry,
    ) -> Result<Result<(), EditRefusal>, Self::Error>;
    /// Reads these records for the checks of an edit.
    fn targets(
        &self,
        named: &[Reference<'_>],
        edit: &Edit,
        of: (&Name, &[RecordId]),
        registry: &Registry,
        fuel: &mut u64,
    ) -> Result<Targets, Self::Error>;
}

impl<R: StateReader + ?Sized> Revisions for RecordTable<'_, R> {
    type Error = StateError;

    fn current(&self, id: &RecordId) -> Result<Option<Revision>, StateError> {
        self.get(id)
    }

    fn earlier(&self, id: &RecordId, revision: u64) -> Result<Option<Revision>, StateError> {
        self.replaced(id, revision).map(Some)
    }

    fn other_owners(&self, id: &RecordId) -> Result<Vec<Name>, StateError> {
        let Some(own) = &id.owner else { return Ok(vec![]) };
        let all = self.entries_of(&RecordId { owner: None, ..id.clone() })?;
        Ok(all.into_keys().filter_map(|other| other.owner).filter(|owner| owner != own).collect())
    }

    fn check_references(
        &self,
        named: Vec<Reference<'_>>,
        edit: &Edit,
        (owner, links): (&Name, &[RecordId]),
        registry: &Registry,
    ) -> Result<Result<(), EditRefusal>, StateError> {
        let kept = EarlierLinks::before(edit, links, registry);
        Ok(resolve(self, named, owner, &kept, None, registry)?.map(drop))
    }

    fn targets(
        &self,
        named: &[Reference<'_>],
        edit: &Edit,
        (owner, links): (&Name, &[RecordId]),
        registry: &Registry,
        fuel: &mut u64,
    ) -> Result<Targets, StateError> {
        Targets::public(self, named, edit, (owner, links), registry, fuel)
    }
}
