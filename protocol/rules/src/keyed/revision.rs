//! One revision of a record, as the state holds it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    edit::{Edit, RecordConsent},
    id::RecordId,
};
use minidlt_core::{
    codec::{self, CodecError},
    content::Content,
    limits::MAX_BULK_TRANSACTION_BYTES,
    private::{Attachment, is_false},
    types::{Hash, Height, Identity, Name, Timestamp},
};

/// The end of a block. Moments are ordered by time first, so that a time alone is one, too.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment {
    pub created: Timestamp,
    pub height: Height,
}

impl Moment {
    /// After all blocks that are stored.
    pub const LATEST: Self = Self::after(Timestamp::from_millis(u64::MAX));

    /// After all blocks that were created up to this time.
    pub const fn after(created: Timestamp) -> Self {
        Self { created, height: Height::new(u64::MAX) }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Revision {
    /// The first is 1.
    pub revision: u64,
    /// The organisation that created the record.
    pub owner: Name,
    /// A cancellation keeps the content and the links.
    #[serde(default, skip_serializing_if = "is_false")]
    pub cancelled: bool,
    pub content: Content,
    /// The records that its references name, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub links: Vec<RecordId>,
    /// Those that it and earlier revisions have added, the oldest first: the last 64. Their
    /// transactions name all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub documents: Vec<Document>,
    pub author: Identity,
    pub transaction: Hash,
    pub height: Height,
    /// The time of its block.
    pub created: Timestamp,
    /// The SHA-256 of the encoded revision before it. So the current one vouches for the whole
    /// history.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous: Option<Hash>,
    /// Only in a type with moves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consent: Option<Box<RecordConsent>>,
}

/// A file that belongs to a record with a key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Document {
    pub name: String,
    /// Its size.
    pub bytes: u64,
    pub sha256: Hash,
    /// The transaction that added it, by which it is fetched. For a private record, that revision's
    /// `private_id`.
    pub transaction: Hash,
}

impl Document {
    /// As its transaction names it.
    pub fn attachment(&self) -> Attachment {
        Attachment { name: self.name.clone(), bytes: self.bytes, sha256: self.sha256 }
    }
}

impl Revision {
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode(bytes, MAX_BULK_TRANSACTION_BYTES)
    }

    pub fn moment(&self) -> Moment {
        Moment { created: self.created, height: self.height }
    }

    /// The edit that replaces it by this content, or cancels the record.
    pub fn edit(&self, record_type: Name, content: Option<Content>) -> Edit {
        let owner = Some(self.owner.clone());
        let before = Some(self.content.clone());
        Edit {
            record_type,
            owner,
            replaces: Some(self.revision),
            before,
            content,
            documents: vec![],
            consent: None,
        }
    }
}
