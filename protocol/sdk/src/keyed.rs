//! Records with a key, which a contract can read.

use alloc::{string::String, vec::Vec};

use crate::{
    failure::Result,
    fields, host,
    json::{read, taken, FromJson, Json, Reader, ToJson},
    ledger::{ask_text, TransactionId},
};

/// What tells a record from all others. In JSON:
/// `{"key": "L-0042", "owner": "Farm", "type": "lot"}`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct RecordId {
    /// Its record type.
    pub record_type: String,
    /// Its key. The values of several fields have `/` between them.
    pub key: String,
    /// The organisation whose key it is. `None` if the type's keys are common.
    pub owner: Option<String>,
}

impl RecordId {
    /// The record of an organisation.
    pub fn new(record_type: &str, key: &str, owner: &str) -> Self {
        Self { owner: Some(owner.into()), ..Self::common(record_type, key) }
    }

    /// A record of a type whose keys are common to all organisations.
    pub fn common(record_type: &str, key: &str) -> Self {
        Self { record_type: record_type.into(), key: key.into(), owner: None }
    }
}

/// The current revision of a record with a key.
#[derive(Debug, Clone, PartialEq)]
pub struct KeyedRecord {
    /// The first is 1.
    pub revision: u64,
    /// The organisation that created the record.
    pub owner: String,
    /// A cancellation keeps the content and the links.
    pub cancelled: bool,
    /// The record itself.
    pub content: Json,
    /// The records that its references name.
    pub links: Vec<RecordId>,
    /// Who made this revision, as `name@organisation`.
    pub author: String,
    /// The transaction that made it.
    pub transaction: TransactionId,
    /// The height of its block.
    pub height: u64,
    /// The time of its block, in milliseconds since 1970-01-01 UTC.
    pub created: u64,
}

/// Reads a record by its key, as the transactions before this one have left it. `None` if there is
/// none; one that was cancelled is still there. A module that calls this can be deployed from
/// version 3 of the rules on.
pub fn keyed_record(id: &RecordId) -> Result<Option<KeyedRecord>> {
    let owner = id.owner.as_deref().unwrap_or_default();
    let text = ask_text(|room| {
        host::keyed_record(id.record_type.as_bytes(), id.key.as_bytes(), owner.as_bytes(), room)
    });
    text.map(|text| read(&text)).transpose()
}

// Unknown fields are ignored, because a later version of the interface may add some.
impl FromJson for RecordId {
    fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
        fields!(reader, read, _other, r#type: String, key: String, owner: Option<String>);
        Ok(Self {
            record_type: taken("type", read.r#type)?,
            key: taken("key", read.key)?,
            owner: taken("owner", read.owner)?,
        })
    }
}

impl ToJson for RecordId {
    fn write_json(&self, text: &mut String) {
        let Self { record_type, key, owner } = self;
        Json::object([
            ("key", key.to_json()),
            ("owner", owner.to_json()),
            ("type", record_type.to_json()),
        ])
        .write_json(text);
    }
}

impl FromJson for KeyedRecord {
    fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
        fields!(
            reader,
            read,
            _other,
            revision: u64,
            owner: String,
            cancelled: bool,
            content: Json,
            links: Vec<RecordId>,
            author: String,
            transaction: TransactionId,
            height: u64,
            created: u64
        );
        Ok(Self {
            revision: taken("revision", read.revision)?,
            owner: taken("owner", read.owner)?,
            cancelled: taken("cancelled", read.cancelled)?,
            content: taken("content", read.content)?,
            links: taken("links", read.links)?,
            author: taken("author", read.author)?,
            transaction: taken("transaction", read.transaction)?,
            height: taken("height", read.height)?,
            created: taken("created", read.created)?,
        })
    }
}

/// The JSON that the host interface returns.
impl ToJson for KeyedRecord {
    fn write_json(&self, text: &mut String) {
        let fields = [
            ("author", self.author.to_json()),
            ("cancelled", self.cancelled.to_json()),
            ("content", self.content.clone()),
            ("created", self.created.to_json()),
            ("height", self.height.to_json()),
            ("links", self.links.to_json()),
            ("owner", self.owner.to_json()),
            ("revision", self.revision.to_json()),
            ("transaction", self.transaction.to_json()),
        ];
        Json::object(fields).write_json(text);
    }
}
