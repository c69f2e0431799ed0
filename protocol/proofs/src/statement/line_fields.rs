//! A private book names the record behind a movement by its private id. A statement can also show
//! some fields of that record, such as its key.
//!
//! ```text
//! field and salt → root of the private record → body of its transaction → private id → movement
//! ```

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::{Source, StatementError, ensure, entry::Selection, source::disclose};
use crate::disclosure::DisclosedField;
use minidlt_core::{codec, content::Content, types::Hash};
use minidlt_rules::{
    books::Movement,
    transaction::{Body, id_of, open},
};
use minidlt_state::StateError;

/// Limit: most bytes of the fields that a statement shows for one posting. Further lines of that
/// posting have none.
pub const MAX_LINE_FIELDS_BYTES: usize = 16 << 20;

/// Fields of some private records of one transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LineFields {
    /// The encoded body of the transaction.
    pub body: ByteBuf,
    pub records: Vec<RecordFields>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RecordFields {
    /// The record's private id.
    pub id: Hash,
    pub fields: Vec<DisclosedField>,
}

impl RecordFields {
    fn size(&self) -> usize {
        codec::encode(self).len()
    }
}

/// Finds the transactions behind the lines of one posting, one at a time.
#[derive(Default)]
pub(super) struct LineFieldsWriter {
    /// The private ids that are left, by their transactions.
    wanted: BTreeMap<Hash, BTreeSet<Hash>>,
    bytes: usize,
}

impl LineFieldsWriter {
    pub fn new<'a>(lines: impl Iterator<Item = &'a Movement>) -> Self {
        let mut writer = Self::default();
        for line in lines {
            if let Ok(id) = line.key.parse() {
                writer.wanted.entry(line.transaction).or_default().insert(id);
            }
        }
        writer
    }

    /// Skips what the source lacks, such as a purged record.
    pub fn next(
        &mut self,
        source: &impl Source,
        names: &[String],
    ) -> Result<Option<LineFields>, StateError> {
        while let Some((transaction, ids)) = self.wanted.pop_first() {
            let Some(bytes) = source.transaction_by_id(&transaction)? else { continue };
            let (signed, body) = open(bytes.as_slice())
                .map_err(|_| StateError(format!("transaction {transaction} cannot be read")))?;

            let mut records = Vec::new();
            for (id, private) in body.operation.private_ids(transaction) {
                if !ids.contains(&id) {
                    continue;
                }

                let record = RecordFields { id, fields: disclose(source, &id, private, names)? };
                if record.fields.is_empty() || self.bytes + record.size() > MAX_LINE_FIELDS_BYTES {
                    continue;
                }
                self.bytes += record.size();
                records.push(record);
            }

            if !records.is_empty() {
                return Ok(Some(LineFields { body: signed.body.to_vec().into(), records }));
            }
        }
        Ok(None)
    }
}

/// Keeps the checked fields for the next posting.
#[derive(Default)]
pub(super) struct LineFieldsCheck {
    contents: BTreeMap<Hash, Content>,
    /// The ids that no line has named yet.
    unused: BTreeSet<Hash>,
    bytes: usize,
}

impl LineFieldsCheck {
    pub fn add(&mut self, part: LineFields, names: &[String]) -> Result<(), StatementError> {
        ensure(!part.records.is_empty(), "a transaction shows no record")?;
        let body = Body::decode(&part.body)?;
        let transaction = id_of(&body.network, &part.body);
        let private_records: BTreeMap<_, _> = body.operation.private_ids(transaction).collect();

        for record in part.records {
            self.bytes += record.size();
            ensure(self.bytes <= MAX_LINE_FIELDS_BYTES, "a posting shows too many fields")?;
            ensure(!record.fields.is_empty(), "a record shows no field")?;
            ensure(self.unused.insert(record.id), "a record shows its fields twice")?;

            let Some(private) = private_records.get(&record.id) else {
                return Err(StatementError::Part("a record is not in its transaction"));
            };
            let shown = Selection::of(record.fields, names, (&body.author, &private.root))?;
            self.contents.insert(record.id, shown.content);
        }
        Ok(())
    }

    pub fn fields_of(&mut self, line: &Movement) -> Option<Content> {
        let id = line.key.parse().ok()?;
        self.unused.remove(&id);
        self.contents.get(&id).cloned()
    }

    /// Ends a posting. A file must not reveal a record of which its user sees no line.
    pub fn finish(&mut self) -> Result<(), StatementError> {
        ensure(self.unused.is_empty(), "it shows fields of a record that is behind no line")?;
        *self = Self::default();
        Ok(())
    }
}
