//! The version of its type that a private record states, and what all members can tell from that.

use std::collections::BTreeSet;

use super::PrivateRecord;
use crate::{
    keyed::{EditRefusal, terms_of},
    record_type::{self, TypeRefused},
    registry::{RecordType, Registry},
};
use minidlt_core::types::Name;

impl PrivateRecord {
    pub fn terms(&self) -> u64 {
        terms_of(self.consent.as_ref())
    }

    /// The definition that judges its content.
    pub fn definition<'a>(&self, registry: &'a Registry) -> Option<&'a RecordType> {
        registry.type_version(self.record_type.as_ref()?, self.terms())
    }

    /// Who must decide it. `None` unless it has moves.
    pub fn keeper<'a>(&self, registry: &'a Registry) -> Option<&'a Name> {
        registry.keeper_of(self.record_type.as_ref().filter(|_| self.consent.is_some())?)
    }

    /// The books that it may change.
    pub fn books<'a>(&self, registry: &'a Registry) -> BTreeSet<&'a Name> {
        self.record_type
            .as_ref()
            .map(|name| registry.books_moved_by(name, self.terms()))
            .unwrap_or_default()
    }

    /// The current definition of its type, unless a suspension stops it.
    pub(crate) fn accepting_type<'a>(
        &self,
        name: &Name,
        registry: &'a Registry,
    ) -> Result<&'a RecordType, TypeRefused> {
        if self.replaces().is_some() {
            record_type::editable(name, registry)
        } else {
            record_type::active(name, registry)
        }
    }

    /// Execution compares the version of a later revision with that of its record.
    pub(super) fn permit_version(
        &self,
        name: &Name,
        registry: &Registry,
    ) -> Result<(), EditRefusal> {
        let Some(current) = registry.record_types.get(name).filter(|_| !self.is_secret()) else {
            return Ok(());
        };
        let named = self.terms();
        let is_allowed = match self.replaces() {
            Some(_) => registry.type_versions(name).any(|number| number == named),
            None => registry.is_open_version(name, named),
        };
        if is_allowed {
            Ok(())
        } else {
            Err(EditRefusal::StaleTerms { named, found: current.terms })
        }
    }
}
