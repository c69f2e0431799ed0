//! The operation `batch`.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{edits::MAX_DEMANDS, keyed::Edit, private::PrivateRecord, private_keyed::Scope};
use minidlt_core::limits::{MAX_BATCH_RECORDS, MAX_RECORDS};

/// Revisions of private records with the same holders, and public edits: all of these, or none. Its
/// rows are numbered from 0, the edits first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "PrivateBatch")]
pub struct Batch {
    pub private: Vec<PrivateRecord>,
    /// They have no documents.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled"
    )]
    pub edits: Vec<Edit>,
}

impl Batch {
    /// Checks what needs no registry, except for the form of the edits.
    pub(super) fn check_form(&self) -> Result<(), String> {
        let Self { private, edits } = self;
        if !(1..=MAX_BATCH_RECORDS).contains(&private.len())
            || !(2..=MAX_RECORDS).contains(&(private.len() + edits.len()))
        {
            return Err(format!(
                "a batch has 2 to {MAX_RECORDS} records, of which 1 to {MAX_BATCH_RECORDS} are \
                 private"
            ));
        }
        // Organisations that never see a proposed batch would have to keep them.
        if let Some(at) = edits.iter().position(|edit| !edit.documents.is_empty()) {
            return Err(format!(
                "record {at} is public and has documents; submit it outside the batch"
            ));
        }
        let mut records = BTreeSet::new();
        let mut demands = BTreeSet::new();
        for (record, at) in private.iter().zip(edits.len()..) {
            record.check_form().map_err(|why| format!("record {at}: {why}"))?;
            demands.insert((&record.record_type, &record.needs, &record.joining));
            let why = match Scope::record_of(record) {
                None => "has no key, so it cannot be in a batch",
                Some(id) if !records.insert(id) => "is in the batch twice",
                _ if record.holders != private[0].holders => {
                    "has other holders than the rest of the batch"
                }
                _ if demands.len() > MAX_DEMANDS => {
                    "makes the batch need too many different signatures; divide it"
                }
                _ => continue,
            };
            return Err(format!("record {at} {why}"));
        }
        Ok(())
    }
}
