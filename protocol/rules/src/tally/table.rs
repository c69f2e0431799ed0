//! What the state has of tallies. They are in the tree of records, whose proofs of absence give no
//! other entry away.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Place;
use crate::{
    keyed::TAGS,
    postings::{Posting, PostingLog, decode},
    private::PrivateRecord,
    private_keyed::Scope,
    registry::Registry,
};
use minidlt_core::{
    codec,
    frontier::Frontier,
    sha256::Hasher,
    types::{Hash, Height, Name},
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

/// The SHA-256 of the leaf hashes of encoded excerpts, one after the other.
#[derive(Default)]
pub struct PostingDigest(Hasher);

impl PostingDigest {
    pub fn add(&mut self, leaf: &Hash) {
        self.0.update(leaf.as_bytes());
    }

    pub fn finish(self) -> Hash {
        self.0.finish()
    }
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

    /// A posting, and what its excerpts are made of.
    pub fn places(
        &self,
        reader: &(impl StateReader + ?Sized),
        number: u64,
    ) -> Result<(Posting, Vec<Place>), StateError> {
        self.details(reader, number)
    }

    /// The tree of its postings after a block. The state has only the latest tally.
    pub fn frontier(
        &self,
        reader: &(impl StateReader + ?Sized),
        height: Height,
    ) -> Result<Frontier, StateError> {
        let latest = state::value(reader, u64::MAX, &self.key())?
            .as_deref()
            .map(decode::<Tally>)
            .transpose()?;
        let frontier = self.frontier_at(reader, latest.map_or(0, |it| it.count), height)?;
        let is_sound =
            latest.is_none_or(|it| it.count > frontier.count() || it.root == frontier.root());
        is_sound
            .then_some(frontier)
            .ok_or_else(|| StateError(format!("the postings of {self} do not lead to its root")))
    }

    pub(super) fn post(
        &self,
        reader: &(impl StateReader + ?Sized),
        (posting, places): (Posting, &[Place]),
        writes: &mut Writes,
    ) -> Result<(), StateError> {
        let mut frontier = self.frontier(reader, posting.height.previous().unwrap_or_default())?;
        self.append(&mut frontier, (posting, codec::encode(&places)), writes);
        writes.insert(self.key(), Tally::of(&frontier).value());
        Ok(())
    }
}

/// The methods of [`PostingLog`], for programs that do not import it.
impl Account {
    pub fn posting(
        &self,
        reader: &(impl StateReader + ?Sized),
        number: u64,
    ) -> Result<Posting, StateError> {
        PostingLog::posting(self, reader, number)
    }

    pub fn roots(
        &self,
        reader: &(impl StateReader + ?Sized),
        from: u64,
        to: u64,
    ) -> Result<Vec<Hash>, StateError> {
        PostingLog::roots(self, reader, from, to)
    }

    pub fn count_while(
        &self,
        reader: &(impl StateReader + ?Sized),
        count: u64,
        holds: impl Fn(&Posting) -> bool,
    ) -> Result<u64, StateError> {
        PostingLog::count_while(self, reader, count, holds)
    }
}

impl PostingLog for Account {
    /// No type has a name with `~`.
    fn row_key(&self, number: u64) -> Vec<u8> {
        format!("{REVISIONS}~{}/{}\0{number}", self.record_type, self.organisation).into_bytes()
    }
}

impl fmt::Display for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the tally of {} for {}", self.record_type, self.organisation)
    }
}

/// Once there is a tally or a book, this keeps the tree of records from being empty. The proof that
/// it is would show two entries of the state.
pub fn mark(registry: &Registry) -> Option<StateRow> {
    let has_any = !registry.books.is_empty()
        || registry.record_types.values().any(|found| found.tally_since.is_some());
    has_any.then(|| (format!("{TAGS}tally\0").into_bytes(), Some(codec::encode(&true))))
}

/// The first purge of a private record whose type has a tally.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PurgeEntry {
    pub transaction: Hash,
}

/// The key of the [`PurgeEntry`] for the private record of transaction `id`. All revisions of a
/// record have the same.
pub fn purge_key(id: &Hash, private: &PrivateRecord) -> String {
    format!("purge/{}", Scope::record_of(private).unwrap_or(*id))
}
