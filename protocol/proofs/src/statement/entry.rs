//! What a statement says of one transaction. Each private record of a batch has an entry of its
//! own.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{StatementError, ensure};
use crate::disclosure::{DisclosedField, check_fields, shown};
use minidlt_core::{
    content::Content,
    private::Attachment,
    types::{Hash, Height, Identity, Name, Timestamp},
};
use minidlt_rules::{
    books::{Balance, Movement},
    keyed::RecordId,
};

/// What a statement lists: entries, or the movements of a balance.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum Line {
    Entry(Entry),
    Movement(AccountMovement),
}

impl Line {
    pub fn entry(self) -> Option<Entry> {
        if let Self::Entry(entry) = self { Some(entry) } else { None }
    }
}

/// A line of an account's statement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AccountMovement {
    #[serde(flatten)]
    pub movement: Movement,
    pub height: Height,
    /// The time of its block.
    pub created: Timestamp,
    /// The balance after it.
    pub after: Balance,
    /// Only in the proof of a private balance: the fields that it discloses of the line's record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fields: Option<Content>,
}

impl AccountMovement {
    pub fn new(movement: Movement, height: Height, created: Timestamp, after: Balance) -> Self {
        Self { movement, height, created, after, fields: None }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Entry {
    pub transaction: Hash,
    pub height: Height,
    /// The time of its block.
    pub created: Timestamp,
    pub author: Identity,
    /// `None` in the history of a record.
    pub endorsers: Option<Vec<Identity>>,
    pub records: Vec<Record>,
    /// Of a private record, the attachments that are disclosed.
    pub documents: Vec<Attachment>,
    pub private: Option<Privacy>,
    /// Only in the history of a public record: the records that this revision names.
    #[serde(skip)]
    pub links: Vec<RecordId>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Record {
    pub action: Action,
    /// The same for all revisions of a record: `KEY@OWNER`, a common key, or a hash if it is
    /// private. `None` without a key.
    pub name: Option<String>,
    pub revision: Option<u64>,
    /// A cancellation has that of the revision before. A private record has the fields that are
    /// disclosed.
    pub content: Content,
    /// What a public amendment replaces. `None` in the history of a record.
    pub before: Option<Content>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Action {
    Create,
    Amend,
    Cancel,
    /// Only in the history of a private record.
    Purge,
}

impl Action {
    pub(super) fn of(revision: u64, is_cancelled: bool) -> Self {
        match revision {
            _ if is_cancelled => Self::Cancel,
            ..=1 => Self::Create,
            _ => Self::Amend,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Privacy {
    /// Those before and after this revision.
    pub holders: Vec<Name>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub readers: Vec<Name>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub joining: Vec<Name>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub leaving: Vec<Name>,
    /// Whether it is proven that its last holders had to destroy it: it was purged, or its term is
    /// over.
    pub destroyed: bool,
    /// The fields that the statement discloses, and does not show of this record. It may not have
    /// them.
    pub lacks: Vec<String>,
}

/// What is shown of a private record.
pub(super) struct Selection {
    pub content: Content,
    pub documents: Vec<Attachment>,
    pub lacks: Vec<String>,
}

impl Selection {
    /// Checks fields against the root of a record. `names` are those that the statement discloses.
    pub fn of(
        fields: Vec<DisclosedField>,
        names: &[String],
        (author, root): (&Identity, &Hash),
    ) -> Result<Self, StatementError> {
        let is_named =
            fields.len() <= names.len() && fields.iter().all(|field| names.contains(&field.name));
        ensure(is_named, "a record shows a field that the statement does not disclose")?;
        check_fields(&fields, author, root)?;
        let lacks = names
            .iter()
            .filter(|name| fields.iter().all(|field| field.name != **name))
            .cloned()
            .collect();
        let is_valid = |field: &DisclosedField| !field.attachment || field.attached().is_some();
        ensure(fields.iter().all(is_valid), "an attachment has no size or SHA-256")?;
        let (content, documents) = shown(&fields)?;
        Ok(Self { content, documents, lacks })
    }
}
