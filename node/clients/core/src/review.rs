//! The records of a checked run. A later run that is given them signs only the same edits of the
//! same revisions.

use minidlt_core::{content::Content, types::Hash};
use minidlt_rules::{
    api::rows::Record,
    keyed::{Edit, terms_of},
};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::differences::fingerprint;

/// A revision that the user has seen. A record as the API shows it has this form, too.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReviewedRecord {
    /// `KEY@OWNER`, or the key if the type's keys are common.
    pub name: String,
    pub revision: u64,
    /// The id of a private revision. It tells the record from its namesakes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub private_id: Option<Hash>,
    /// The digest of the edit that was shown. Without it, the run may make any edit of the revision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub edit: Option<Hash>,
    /// The content after that edit. It is only for people to read.
    #[serde(default, skip_deserializing, skip_serializing_if = "Option::is_none")]
    pub content: Option<Content>,
}

/// What tells a revision from all others of its type.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RevisionId {
    pub name: String,
    pub revision: u64,
    pub private_id: Option<Hash>,
}

impl ReviewedRecord {
    /// Notes that the user is shown this edit of a record.
    pub(crate) fn of(record: &Record, edit: &Edit) -> Self {
        Self {
            name: record.name.clone(),
            revision: record.revision,
            private_id: record.private_id,
            edit: Some(edit_digest(edit)),
            content: edit.content.clone(),
        }
    }

    pub(crate) fn id(&self) -> RevisionId {
        RevisionId { name: self.name.clone(), revision: self.revision, private_id: self.private_id }
    }
}

impl RevisionId {
    pub fn of(record: &Record) -> Self {
        Self { name: record.name.clone(), revision: record.revision, private_id: record.private_id }
    }
}

/// Returns a digest of all that decides what an edit moves: its type, version and contents.
pub(crate) fn edit_digest(edit: &Edit) -> Hash {
    let version = terms_of(edit.consent.as_ref().map(|consent| &consent.after));
    Hash::from_bytes(fingerprint(&json!([edit.record_type, version, edit.before, edit.content])))
}
