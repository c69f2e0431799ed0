//! Tells apart records with the same name. Private records of different holders can have one.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{
    Model,
    members::Org,
    record::{Record, RecordName},
};

/// Identifies one record, also after a history was shortened.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordAddress {
    pub record_type: String,
    pub key: String,
    pub owner: Org,
    /// Empty if the record is public.
    pub first_holders: Vec<Org>,
}

impl Record {
    pub fn address(&self) -> RecordAddress {
        RecordAddress {
            record_type: self.name.record_type.clone(),
            key: self.name.key.clone(),
            owner: self.owner,
            first_holders: self.first_holders().to_vec(),
        }
    }

    /// Empty if it is public.
    pub fn first_holders(&self) -> &[Org] {
        self.revisions[0].private.as_ref().map_or(&[], |custody| &custody.holders)
    }

    /// Whether it is public, or the organisation holds it.
    pub fn is_visible_to(&self, organisation: Org) -> bool {
        self.tag.is_none() || self.holders().contains(&organisation)
    }
}

impl Model {
    /// Returns the position of a record.
    pub fn locate(&self, address: &RecordAddress) -> Option<usize> {
        self.records
            .iter()
            .position(|record| record.name.key == address.key && record.address() == *address)
    }

    /// All records with this name, the oldest first.
    pub fn namesakes<'a>(&'a self, name: &RecordName) -> impl Iterator<Item = &'a Record> {
        self.records.iter().filter(move |record| record.name == *name)
    }

    /// Whether several records have this name.
    pub fn is_ambiguous(&self, name: &RecordName) -> bool {
        self.namesakes(name).nth(1).is_some()
    }

    /// Returns the record that a name means to an organisation: the only one with that name, or
    /// else the only one that it can see.
    pub fn record_for(&self, name: &RecordName, organisation: Org) -> Option<&Record> {
        if !self.is_ambiguous(name) {
            return self.record(name);
        }

        let mut visible = self.namesakes(name).filter(|record| record.is_visible_to(organisation));
        match (visible.next(), visible.next()) {
            (Some(only), None) => Some(only),
            _ => None,
        }
    }
}

impl fmt::Display for RecordAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} of {}", self.record_type, self.key, self.owner)?;
        if self.first_holders.is_empty() {
            return Ok(());
        }

        let holders: Vec<_> = self.first_holders.iter().map(|holder| holder.as_str()).collect();
        write!(f, " (private to {})", holders.join(", "))
    }
}
