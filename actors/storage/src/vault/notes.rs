//! The rows from which [`VaultNotes`] tells who gets, sees and keeps a content.

use minidlt_logic::stores::{Note, VaultNotes};
use minidlt_protocol::{
    private::ContentId,
    types::{Hash, Name},
};

use super::{Vault, VaultError, rows};

impl VaultNotes for Vault {
    fn own(&self) -> &Name {
        &self.own
    }

    fn noted(&self, record: &Hash, note: Note) -> Result<Vec<Name>, VaultError> {
        self.organisations_in(key(record, note, ""))
    }

    fn is_noted(&self, record: &Hash, note: Note, organisation: &Name) -> Result<bool, VaultError> {
        self.there(&key(record, note, organisation.as_str()))
    }

    fn is_purged(&self, record: &Hash) -> Result<bool, VaultError> {
        Vault::is_purged(self, record)
    }

    fn is_lacking(&self, id: &ContentId) -> Result<bool, VaultError> {
        Vault::is_lacking(self, id)
    }

    fn is_held_or_lacking(&self, id: &ContentId) -> Result<bool, VaultError> {
        // In this order, because a fetched content goes from lacking to held.
        Ok(self.is_lacking(id)? || self.is_held(id)?)
    }
}

pub(super) fn key(record: &Hash, note: Note, organisation: &str) -> Vec<u8> {
    match note {
        Note::Granted => rows::granted(record, organisation),
        Note::Shared => rows::shared(record, organisation),
        Note::Claimed => rows::claimed(record, organisation),
        Note::PurgedBy => rows::purged_by(record, organisation),
    }
}
