//! What the state has of tallies. They are in the tree of records, whose proofs of absence give no other entry away. Their
//! postings are in no tree, because they vouch for them.

use std::fmt;

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_bytes::ByteBuf;
use sha2::{Digest as _, Sha256};

use super::Place;
use crate::{keyed::TAGS, private::PrivateRecord, registry::Registry, tagged::Scope};
use minidlt_core::{
    codec,
    frontier::{Frontier, subtrees},
    limits::MAX_FRAME_BYTES,
    merkle,
    types::{Hash, Height, Name, Timestamp},
};
use minidlt_state::{self as state, REVISIONS, StateError, StateReader, StateRow, Writes};

/// The Merkle tree of all postings of an account.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tally {
    pub count: u64,
    pub root: Hash,
}

impl Tally {
    pub fn of(frontier: &Frontier) -> Self {
        Self { count: frontier.count(), root: frontier.root() }
    }

    /// What the state has under its key. Nothing if it is empty.
    pub fn value(&self) -> Option<Vec<u8>> {
        (self.count > 0).then(|| codec::encode(self))
    }
}

/// What one block adds to a tally.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Posting {
    pub height: Height,
    pub created: Timestamp,
    /// The [`PostingDigest`] of its excerpts.
    pub digest: Hash,
}

impl Posting {
    pub fn leaf(&self) -> Hash {
        merkle::leaf_hash(&codec::encode(self))
    }
}

/// The SHA-256 of the leaf hashes of encoded excerpts, one after the other.
#[derive(Default)]
pub struct PostingDigest(Sha256);

impl PostingDigest {
    pub fn add(&mut self, leaf: &Hash) {
        self.0.update(leaf.as_bytes());
    }

    pub fn finish(self) -> Hash {
        Hash::from_bytes(self.0.finalize().into())
    }
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct PostingRow {
    posting: Posting,
    /// The roots of the subtrees that end with it, by their levels.
    roots: Vec<Hash>,
    /// The encoded [`Place`]s. Later blocks read the row only for a root, and need not decode them.
    places: ByteBuf,
}

/// What has a tally: the records of one type that concern one organisation.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Account {
    pub record_type: Name,
    pub organisation: Name,
}

impl Account {
    /// The key of its tally in the state.
    pub fn key(&self) -> Vec<u8> {
        format!("{TAGS}tally/{}/{}\0", self.record_type, self.organisation).into_bytes()
    }

    /// No type has a name with `~`.
    fn row_key(&self, number: u64) -> Vec<u8> {
        format!("{REVISIONS}~{}/{}\0{number}", self.record_type, self.organisation).into_bytes()
    }

    fn row(&self, reader: &(impl StateReader + ?Sized), number: u64) -> Result<PostingRow, StateError> {
        let row = state::value(reader, u64::MAX, &self.row_key(number))?;
        decode(&row.ok_or_else(|| StateError(format!("posting {number} of {self} is missing")))?)
    }

    /// The first has the number 0.
    pub fn posting(&self, reader: &(impl StateReader + ?Sized), number: u64) -> Result<Posting, StateError> {
        Ok(self.row(reader, number)?.posting)
    }

    /// The same, and what its excerpts are made of.
    pub fn places(
        &self,
        reader: &(impl StateReader + ?Sized),
        number: u64,
    ) -> Result<(Posting, Vec<Place>), StateError> {
        let PostingRow { posting, places, .. } = self.row(reader, number)?;
        Ok((posting, decode(&places)?))
    }

    /// How many of the first `count` postings are early. No early one follows a late one.
    pub fn count_while(
        &self,
        reader: &(impl StateReader + ?Sized),
        mut count: u64,
        is_early: impl Fn(&Posting) -> bool,
    ) -> Result<u64, StateError> {
        // Usually all are, so the last one is tried first.
        let (mut early, mut next) = (0, count.saturating_sub(1));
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

    /// The tree of its postings after a block. The state has only the latest tally.
    pub fn frontier(&self, reader: &(impl StateReader + ?Sized), height: Height) -> Result<Frontier, StateError> {
        let latest = state::value(reader, u64::MAX, &self.key())?.as_deref().map(decode::<Tally>).transpose()?;
        let count = self.count_while(reader, latest.map_or(0, |it| it.count), |posting| posting.height <= height)?;
        let frontier = Frontier::default().extended(count, &self.roots(reader, 0, count)?);
        let is_sound = |found: &Frontier| latest.is_none_or(|it| it.count > count || it.root == found.root());
        frontier.filter(is_sound).ok_or_else(|| StateError(format!("the postings of {self} do not lead to its root")))
    }

    /// The roots of the [`subtrees`] of the postings `from..to`.
    pub fn roots(&self, reader: &(impl StateReader + ?Sized), from: u64, to: u64) -> Result<Vec<Hash>, StateError> {
        let root = |level: u32, end: u64| {
            let root = self.row(reader, end - 1)?.roots.get(level as usize).copied();
            root.ok_or_else(|| StateError(format!("a posting of {self} lacks a hash")))
        };
        subtrees(from, to).map(|subtree| root(subtree.level, subtree.end)).collect()
    }

    pub(super) fn post(
        &self,
        reader: &(impl StateReader + ?Sized),
        (posting, places): (Posting, &[Place]),
        writes: &mut Writes,
    ) -> Result<(), StateError> {
        let mut frontier = self.frontier(reader, posting.height.previous().unwrap_or_default())?;
        let key = self.row_key(frontier.count());
        let row = PostingRow { posting, roots: frontier.push(posting.leaf()), places: codec::encode(&places).into() };
        writes.extend([(key, Some(codec::encode(&row))), (self.key(), Tally::of(&frontier).value())]);
        Ok(())
    }
}

impl fmt::Display for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the tally of {} for {}", self.record_type, self.organisation)
    }
}

/// Once any type has a tally, this keeps the tree of records from being empty. The proof that it is would show two entries
/// of the state.
pub fn mark(registry: &Registry) -> Option<StateRow> {
    let has_any = registry.record_types.values().any(|found| found.tally_since.is_some());
    has_any.then(|| (format!("{TAGS}tally\0").into_bytes(), Some(codec::encode(&true))))
}

/// The first purge of a private record whose type has a tally.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PurgeEntry {
    pub transaction: Hash,
}

/// The key of the [`PurgeEntry`] for the private record of transaction `id`. All revisions of a record have the same.
pub fn purge_key(id: &Hash, private: &PrivateRecord) -> String {
    format!("purge/{}", Scope::record_of(private).unwrap_or(*id))
}

fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, StateError> {
    codec::decode(bytes, MAX_FRAME_BYTES).map_err(|error| StateError(format!("a tally: {error}")))
}
