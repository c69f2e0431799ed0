//! Postings: the leaves of a Merkle tree that only grows, as tallies and balances have one. They
//! have the times of their blocks, so today's root proves any past period. Their rows are in no
//! tree of the state, because that root covers them.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_bytes::ByteBuf;

use minidlt_core::{
    codec,
    decimal::Decimal,
    frontier::{Frontier, subtrees},
    limits::MAX_FRAME_BYTES,
    merkle,
    types::{Hash, Height, Timestamp},
};
use minidlt_state::{self as state, StateError, StateReader, Writes};

/// What an account has of an asset, or a change of that.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Balance {
    pub balance: Decimal,
    /// The part of the balance that pending records hold.
    pub reserved: Decimal,
}

impl Balance {
    /// Zero on overflow, which the amounts of a book cannot cause.
    pub fn available(&self) -> Decimal {
        self.balance.checked_sub(self.reserved).unwrap_or_default()
    }

    /// `None` on overflow.
    pub fn plus(self, change: Self) -> Option<Self> {
        let balance = self.balance.checked_add(change.balance).ok()?;
        Some(Self { balance, reserved: self.reserved.checked_add(change.reserved).ok()? })
    }
}

/// What one block adds to a tally or a balance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Posting {
    pub height: Height,
    pub created: Timestamp,
    /// The digest of the posting's excerpts, or of its movements.
    pub digest: Hash,
    /// In a book: the balance after it.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    pub balance: Option<Balance>,
}

impl Posting {
    pub fn leaf(&self) -> Hash {
        merkle::leaf_hash(&codec::encode(self))
    }
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct PostingRow {
    posting: Posting,
    /// The roots of the subtrees that end with it, by their levels.
    roots: Vec<Hash>,
    /// Encoded, because most readers need only the posting or a root.
    #[serde(rename = "places")]
    details: ByteBuf,
}

/// What has postings. The first has the number 0.
pub trait PostingLog: fmt::Display + Sized {
    /// The key of a posting in the state.
    fn row_key(&self, number: u64) -> Vec<u8>;

    fn posting(
        &self,
        reader: &(impl StateReader + ?Sized),
        number: u64,
    ) -> Result<Posting, StateError> {
        Ok(row(self, reader, number)?.posting)
    }

    /// Reads a posting, and the details that were stored with it.
    fn details<T: DeserializeOwned>(
        &self,
        reader: &(impl StateReader + ?Sized),
        number: u64,
    ) -> Result<(Posting, T), StateError> {
        let PostingRow { posting, details, .. } = row(self, reader, number)?;
        Ok((posting, decode(&details)?))
    }

    /// How many of the first `count` postings are early. No early one follows a late one.
    fn count_while(
        &self,
        reader: &(impl StateReader + ?Sized),
        mut count: u64,
        is_early: impl Fn(&Posting) -> bool,
    ) -> Result<u64, StateError> {
        // Usually all are, so the last one is tried first.
        let mut early = 0;
        let mut next = count.saturating_sub(1);
        while early < count {
            if is_early(&self.posting(reader, next)?) {
                early = next + 1
            } else {
                count = next
            }
            next = early.midpoint(count);
        }
        Ok(early)
    }

    /// The tree after a block, if there are `count` postings by now.
    fn frontier_at(
        &self,
        reader: &(impl StateReader + ?Sized),
        count: u64,
        height: Height,
    ) -> Result<Frontier, StateError> {
        let count = self.count_while(reader, count, |posting| posting.height <= height)?;
        let frontier = Frontier::default().extended(count, &self.roots(reader, 0, count)?);
        frontier.ok_or_else(|| StateError(format!("the postings of {self} make no tree")))
    }

    /// The roots of the [`subtrees`] of the postings `from..to`.
    fn roots(
        &self,
        reader: &(impl StateReader + ?Sized),
        from: u64,
        to: u64,
    ) -> Result<Vec<Hash>, StateError> {
        let root = |level: u32, end: u64| {
            let root = row(self, reader, end - 1)?.roots.get(level as usize).copied();
            root.ok_or_else(|| StateError(format!("a posting of {self} lacks a hash")))
        };
        subtrees(from, to).map(|subtree| root(subtree.level, subtree.end)).collect()
    }

    /// Adds a posting to the tree, and writes it with its encoded details.
    fn append(
        &self,
        frontier: &mut Frontier,
        (posting, details): (Posting, Vec<u8>),
        writes: &mut Writes,
    ) {
        let key = self.row_key(frontier.count());
        let row =
            PostingRow { posting, roots: frontier.push(posting.leaf()), details: details.into() };
        writes.insert(key, Some(codec::encode(&row)));
    }
}

fn row(
    log: &impl PostingLog,
    reader: &(impl StateReader + ?Sized),
    number: u64,
) -> Result<PostingRow, StateError> {
    latest(reader, &log.row_key(number))?
        .ok_or_else(|| StateError(format!("posting {number} of {log} is missing")))
}

pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, StateError> {
    codec::decode(bytes, MAX_FRAME_BYTES)
        .map_err(|error| StateError(format!("a tally or a balance: {error}")))
}

/// The latest value of a key, decoded.
pub fn latest<T: DeserializeOwned>(
    reader: &(impl StateReader + ?Sized),
    key: &[u8],
) -> Result<Option<T>, StateError> {
    state::value(reader, u64::MAX, key)?.as_deref().map(decode).transpose()
}
