//! A record with all its revisions, and who signed them.

use std::{fmt, sync::Arc};

use serde::{Deserialize, Serialize};

use super::{
    definitions::{Definitions, RecordType},
    fields::Fields,
    members::{Member, Org},
};

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RecordName {
    pub record_type: String,
    pub key: String,
    /// `None` if the type's keys are common.
    pub owner: Option<Org>,
}

#[derive(Debug, Clone)]
pub struct Record {
    /// Private records of different holders can have the same.
    pub name: RecordName,
    pub owner: Org,
    /// What stands for a private record's key on the ledger.
    pub tag: Option<String>,
    /// Never empty.
    pub revisions: Vec<Arc<Revision>>,
    /// The [`Origin::sequence`] of the commit that purged it.
    pub purged_by: Option<usize>,
}

#[derive(Debug, Clone)]
pub struct Revision {
    /// A cancellation repeats that of the revision before.
    pub content: Fields,
    pub is_cancelled: bool,
    /// Whether it adds any to a public record.
    pub has_documents: bool,
    /// The revision that its signers meant to replace, or 0.
    pub replaces: usize,
    /// The parties that it lists as having consented.
    pub consent: Vec<Org>,
    /// That of its type.
    pub version: u64,
    pub private: Option<Custody>,
    pub origin: Arc<Origin>,
}

/// Who gets a private revision.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct Custody {
    pub id: String,
    pub root: String,
    /// With those that join or leave.
    pub holders: Vec<Org>,
    pub readers: Vec<Org>,
    pub joining: Vec<Org>,
    pub leaving: Vec<Org>,
    pub needs: serde_json::Value,
}

/// The transaction that made a revision.
#[derive(Debug, Clone, Default)]
pub struct Origin {
    pub id: String,
    /// Counts the transactions that took effect.
    pub sequence: usize,
    /// The author first.
    pub signers: Vec<Member>,
    /// That of its block.
    pub day: String,
    pub signed_day: String,
    pub signed_millis: u64,
    pub committed_millis: u64,
    /// Those before its block.
    pub definitions: Arc<Definitions>,
}

impl RecordName {
    /// As references and assets write it.
    pub fn reference(&self) -> String {
        self.owner.map_or_else(|| self.key.clone(), |owner| format!("{}@{owner}", self.key))
    }
}

impl Record {
    pub fn is_purged(&self) -> bool {
        self.purged_by.is_some()
    }

    pub fn current(&self) -> &Arc<Revision> {
        &self.revisions[self.revisions.len() - 1]
    }

    /// The revision that the current one replaced.
    pub fn previous(&self) -> Option<&Revision> {
        self.revisions.iter().nth_back(1).map(Arc::as_ref)
    }

    pub fn is_open(&self) -> bool {
        !self.is_purged() && !self.current().is_cancelled
    }

    /// The version of its type under which it lives.
    pub fn type_in<'a>(&self, definitions: &'a Definitions) -> &'a RecordType {
        definitions.version(&self.name.record_type, self.current().version)
    }

    /// The version under which one of its revisions was written.
    pub fn type_of<'a>(&self, revision: &'a Revision) -> &'a RecordType {
        revision.origin.definitions.version(&self.name.record_type, revision.version)
    }

    /// Empty if it is public.
    pub fn holders(&self) -> Vec<Org> {
        let Some(custody) = &self.current().private else { return vec![] };
        custody.holders.iter().filter(|holder| !custody.leaving.contains(holder)).copied().collect()
    }
}

impl fmt::Display for RecordName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.record_type, self.reference())
    }
}
