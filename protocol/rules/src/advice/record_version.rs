//! Adds a record's type version to an edit that names none, so that a program need not.

use crate::{
    keyed::{Edit, EditVersions, RecordTable, terms_of},
    registry::Registry,
};
use minidlt_core::types::Name;
use minidlt_state::{StateError, StateReader};

impl Edit {
    /// Makes a public edit keep the version of its record, if that is an earlier one. An edit with
    /// moves needs a whole `consent`, and is left as it is. So is one that will be refused.
    pub fn keep_record_version<R: StateReader + ?Sized>(
        &mut self,
        author: &Name,
        records: &RecordTable<'_, R>,
        registry: &Registry,
    ) -> Result<(), StateError> {
        if self.consent.is_some() || self.replaces.is_none() {
            return Ok(());
        }
        let Ok(EditVersions { after: latest, .. }) = EditVersions::of(self, registry) else {
            return Ok(());
        };
        if latest.has_moves() || latest.number() == 0 {
            return Ok(());
        }

        let Ok(id) = self.id(latest.rules, author) else { return Ok(()) };
        let Some(current) = records.get(&id)? else { return Ok(()) };
        let stored = current.consent.as_deref();
        if terms_of(stored) != latest.number() {
            self.state_consent(stored, stored.cloned(), registry);
        }
        Ok(())
    }
}
