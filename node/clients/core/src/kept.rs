//! The changes that a survey has derived, so that the load need not compare their rows again. They
//! are encoded, which takes far less memory, and makes the limit exact.

use std::fmt;

use minidlt_core::{codec, sha256::sha256};
use minidlt_rules::{
    advice::Matching,
    api::rows::{ComparedRow, NeededSigner, PrivateFields},
    keyed::Edit,
};
use serde::{Deserialize, Serialize};

use crate::sheet::{Change, InputRow};

/// Limit: bytes of the changes that a load keeps from its comparison, enough for 200,000 private
/// trades. Further rows are compared a second time.
const KEPT_BYTES: usize = 192 << 20;
/// Most changes fit, so the buffer rarely grows.
const USUAL_BYTES: usize = 1_024;

pub(crate) struct KeptChanges {
    /// In the order of their rows.
    entries: Vec<Entry>,
    free_bytes: usize,
}

struct Entry {
    row: usize,
    /// The digest of the row. Its file may change before it is read again.
    source: Digest,
    packed: Option<Box<[u8]>>,
}

#[derive(Serialize, Deserialize)]
struct PackedChange {
    /// Without its content if that is the row's.
    edit: Edit,
    name: Option<String>,
    /// As JSON, because the codec does not take all of its values.
    #[serde(skip_serializing_if = "Option::is_none")]
    fields: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    needs: Vec<NeededSigner>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    waits_for: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    private: Option<PrivateFields>,
    #[serde(skip_serializing_if = "Option::is_none")]
    matching: Option<Matching>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    targets: Vec<String>,
}

impl KeptChanges {
    pub fn within(bytes: usize) -> Self {
        Self { entries: Vec::new(), free_bytes: bytes }
    }

    /// Rows must come in order. Once one does not fit, no more are kept.
    pub fn add(&mut self, row: &InputRow, change: Change) {
        if self.free_bytes == 0 {
            return;
        }
        let packed = codec::encode_sized(&PackedChange::new(row, change), USUAL_BYTES);
        self.free_bytes = self.free_bytes.saturating_sub(size_of::<Entry>() + packed.len());
        if self.free_bytes > 0 {
            self.entries.push(Entry {
                row: row.number,
                source: digest_of(row),
                packed: Some(packed.as_slice().into()),
            });
        }
    }

    /// The change of exactly this row, without what the sheet and the plan say about it.
    pub fn get(&self, row: &InputRow) -> Option<Change> {
        let entry = &self.entries[self.position(row.number)?];
        let packed = entry.packed.as_ref().filter(|_| entry.source == digest_of(row))?;
        codec::decode::<PackedChange>(packed, packed.len()).ok()?.unpack(row)
    }

    pub fn has(&self, row: usize) -> bool {
        self.position(row).is_some_and(|at| self.entries[at].packed.is_some())
    }

    pub fn remove(&mut self, row: usize) {
        if let Some(at) = self.position(row) {
            self.entries[at].packed = None;
        }
    }

    pub fn clear(&mut self) {
        self.entries = Vec::new();
    }

    fn position(&self, row: usize) -> Option<usize> {
        self.entries.binary_search_by_key(&row, |entry| entry.row).ok()
    }
}

impl Default for KeptChanges {
    fn default() -> Self {
        Self::within(KEPT_BYTES)
    }
}

/// The contents may be private.
impl fmt::Debug for KeptChanges {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} changes", self.entries.len())
    }
}

impl PackedChange {
    fn new(row: &InputRow, change: Change) -> Self {
        let is_private = change.is_private();
        let Change { mut edit, name, fields, needs, waits_for, private, matching, targets, .. } =
            change;
        edit.content.take_if(|content| *content == row.given.content);
        let fields = (!fields.is_empty())
            .then(|| serde_json::to_string(&fields).expect("JSON values always encode"));
        Self {
            edit,
            name,
            fields,
            needs,
            waits_for,
            private: is_private.then_some(private),
            matching,
            targets,
        }
    }

    fn unpack(self, row: &InputRow) -> Option<Change> {
        let Self { mut edit, name, fields, needs, waits_for, private, matching, targets } = self;
        edit.content.get_or_insert_with(|| row.given.content.clone());
        let changes =
            fields.map_or(Ok(Vec::new()), |text| serde_json::from_slice(text.as_bytes())).ok()?;
        let verdict = ComparedRow {
            name,
            changes,
            needs,
            waits_for,
            private,
            matching,
            ..ComparedRow::default()
        };
        Some(Change { targets, ..Change::new(row.number, edit, verdict) })
    }
}

/// Stands for a name or a row, to save memory.
pub(crate) type Digest = [u8; 16];

pub(crate) fn digest(bytes: impl AsRef<[u8]>) -> Digest {
    sha256(&[bytes.as_ref()]).as_bytes().first_chunk().copied().unwrap_or_default()
}

fn digest_of(InputRow { given, .. }: &InputRow) -> Digest {
    digest(codec::encode(&(&given.content, given.revision, &given.owner)))
}

/// Stands for the computed values of a row, if it has any.
pub(crate) fn computed_digest(verdict: &ComparedRow) -> Option<Digest> {
    let values = Some(verdict.computed()).filter(|values| !values.is_empty())?;
    Some(digest(serde_json::to_vec(values).expect("JSON values always encode")))
}
