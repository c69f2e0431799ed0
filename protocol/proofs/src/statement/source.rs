//! What a statement is made from, and why that can fail.

use thiserror::Error;

use super::{CertifiedHead, MAX_DISCLOSED_FIELDS, MAX_DISCLOSED_NAMES_BYTES};
use crate::{disclosure::DisclosedField, proven::ProvenEntry};
use minidlt_core::{
    calendar::rfc3339,
    private::PrivateContent,
    types::{Hash, Height, Name, Timestamp},
};
use minidlt_rules::{private::PrivateRecord, registry::EntryKey, transaction::TransactionBytes};
use minidlt_state::{StateError, StateReader};

/// A ledger, as one reader sees it.
pub trait Source {
    fn state(&self) -> &dyn StateReader;
    /// `None` before the first block.
    fn head(&self) -> Result<Option<CertifiedHead>, StateError>;
    fn transaction(
        &self,
        height: Height,
        position: u32,
    ) -> Result<Option<TransactionBytes>, StateError>;
    /// Only needed to show fields on the lines of a private balance.
    fn transaction_by_id(&self, _id: &Hash) -> Result<Option<TransactionBytes>, StateError> {
        Ok(None)
    }
    /// The content of the private record with this id, if the reader may see it.
    fn content(
        &self,
        id: &Hash,
        private: &PrivateRecord,
    ) -> Result<Option<PrivateContent>, StateError>;
    /// The tables that have the balances: for a private book, the node's copy.
    fn books(&self) -> &dyn StateReader {
        self.state()
    }
}

/// Returns the fields with these names that a private record has, if the reader may see it.
pub(super) fn disclose(
    source: &impl Source,
    id: &Hash,
    private: &PrivateRecord,
    names: &[String],
) -> Result<Vec<DisclosedField>, StateError> {
    if names.is_empty() {
        return Ok(Vec::new());
    }
    let Some(content) = source.content(id, private)? else { return Ok(Vec::new()) };

    // The error might quote the content.
    DisclosedField::of(&content, names)
        .map_err(|_| StateError(format!("the private record of {id} has no fields")))
}

/// Why there is no such statement.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum WriteError {
    #[error(transparent)]
    State(#[from] StateError),
    #[error("there is no block yet")]
    NoBlock,
    #[error("there is no {0}")]
    Unknown(String),
    #[error(
        "record type '{0}' has no tally; the members can give it one: minidlt record-type set {0} \
         --tally"
    )]
    NoTally(Name),
    #[error(
        "the tally of record type '{0}' began at {time}; ask for a later period",
        time = rfc3339(*.1)
    )]
    BeforeTally(Name, Timestamp),
    #[error(
        "the last block is of {time}, and nothing can be proven of the time after it; leave out \
         the date to end there, or ask again when any later transaction is committed",
        time = rfc3339(*.0)
    )]
    AfterHead(Timestamp),
    #[error(
        "the period must begin before it ends; its end is not included, so a day ends with the \
         date of the next"
    )]
    Empty,
    #[error(
        "at most {MAX_DISCLOSED_FIELDS} fields can be disclosed, with {MAX_DISCLOSED_NAMES_BYTES} \
         bytes of names"
    )]
    Fields,
    #[error("{0}")]
    Span(&'static str),
    #[error(
        "the keeper's root is not that of this node's balances; run `minidlt book check`, and ask \
         the keeper"
    )]
    OtherRoot,
}

/// An entry that must exist, and its value.
pub(super) fn present(
    reader: &dyn StateReader,
    version: u64,
    key: EntryKey,
) -> Result<(ProvenEntry, Vec<u8>), WriteError> {
    let proven = ProvenEntry::of(reader, version, &key.to_string())?;
    let value = proven
        .value
        .clone()
        .ok_or_else(|| WriteError::Unknown(key.to_string().replace('/', " ")))?;
    Ok((proven, value.0))
}
