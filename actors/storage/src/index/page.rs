//! What the pages of all queries share: the bounds of their work, and why one is not made.

use minidlt_protocol::{private::PrivateRefused, private_keyed::HoldingsError, types::Height};
use thiserror::Error;

use super::table::IndexError;
use crate::{ledger::reader::ReadError, vault::VaultError};

/// Limit: most transactions that are read for a query without an index. Beyond it: 409, with the
/// missing fields.
pub const SCANNED_TRANSACTIONS: u64 = 20_000;
/// Limit: most work for a page, in looks of about ten microseconds. A list costs one. So does a
/// transaction or a record with a key, with more for its size. Then the page ends, with a place to
/// continue from.
pub const COST: usize = 20_000;
/// What is read costs one more look for each so many bytes.
pub const LOOK_BYTES: usize = 1 << 10;
/// Limit: a page ends with the transaction or record with which it reaches this size.
pub const PAGE_BYTES: usize = 2 << 20;

/// Why a query was not answered.
#[derive(Debug, Error)]
pub enum SearchError {
    #[error(transparent)]
    Index(#[from] IndexError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Vault(#[from] VaultError),
    #[error("block {0} does not read: {1}")]
    Block(Height, String),
    #[error(
        "this node has no index of {}, and there are more than {SCANNED_TRANSACTIONS} transactions \
         to look through: have its operator add one to 'indexes' in its file, ask another node, or \
         ask for fewer blocks ('from' and 'to', 'since' and 'until')", .0.join(" or ")
    )]
    NotIndexed(Vec<String>),
    #[error(
        "this node's index goes only up to block {indexed}, and the answer needs block {asked}; \
         ask again soon"
    )]
    Behind { indexed: Height, asked: Height },
    #[error(
        "the links lead further than one walk may go: {0} records, or fewer large ones. Ask with \
         depth=1, which has no bound, and again for each record that is found"
    )]
    TooManyLinks(usize),
    #[error("{0}")]
    Private(PrivateRefused),
}

impl From<HoldingsError> for SearchError {
    fn from(error: HoldingsError) -> Self {
        match error {
            HoldingsError::State(error) => Self::Read(error.into()),
            HoldingsError::Refused(refused) => Self::Private(refused),
        }
    }
}
