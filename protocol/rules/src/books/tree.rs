//! The salted Merkle tree of one organisation's balances in a private book. The ledger has only its
//! root.
//!
//! Leaves are in the order in which the balances were opened, so a path says nothing about other
//! accounts or assets. The salts come from all contents that the organisation's accounts took part
//! in: whoever knows those knows the balances.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{
    journal::{BalanceUpdate, Journal},
    table::{BalanceEntry, BalanceId},
};
use crate::{
    keyed::Moment,
    postings::{Balance, Posting, latest},
};
use minidlt_core::{
    codec,
    frontier::Frontier,
    merkle::{inner_hash, leaf_hash},
    sha256::sha256,
    types::{Hash, Name},
};
use minidlt_state::{StateError, StateReader, Writes};

/// A balance after the last decision that changed it. A keeper cannot know the block of its
/// decision, so the postings of that one have no time here: the ledger has it under the decision's
/// number.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BalanceLeaf {
    pub salt: Hash,
    pub decision: u64,
    /// The tree of the earlier postings.
    pub count: u64,
    pub peaks: Vec<Hash>,
    /// The digest of each posting of that decision, and the balance after it.
    pub postings: Vec<(Hash, Balance)>,
}

impl BalanceLeaf {
    /// The balance's entry, if the decision was committed at this moment. `None` if the leaf is
    /// malformed.
    pub fn entry(&self, Moment { created, height }: Moment) -> Option<BalanceEntry> {
        let mut frontier = Frontier::default().extended(self.count, &self.peaks)?;
        let mut last = None;
        for &(digest, balance) in &self.postings {
            frontier.push(
                last.insert(Posting { height, created, digest, balance: Some(balance) }).leaf(),
            );
        }
        Some(BalanceEntry {
            last: last?,
            count: frontier.count(),
            peaks: frontier.peaks().to_vec(),
        })
    }

    fn hash(&self, id: &BalanceId) -> Hash {
        leaf_hash(&codec::encode(&(id, self)))
    }
}

/// What leads from one balance to the root.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BalanceOpening {
    pub leaf: BalanceLeaf,
    pub index: u64,
    /// The hashes beside its way, from the bottom up.
    pub beside: Vec<Hash>,
    /// The salt of the root, which so changes even if no balance does.
    pub blind: Hash,
}

impl BalanceOpening {
    /// `None` if the path does not fit the index.
    pub fn root(&self, id: &BalanceId) -> Option<Hash> {
        let (top, index) =
            self.beside.iter().fold((self.leaf.hash(id), self.index), |(below, index), beside| {
                (
                    if index % 2 == 0 {
                        inner_hash(&below, beside)
                    } else {
                        inner_hash(beside, &below)
                    },
                    index / 2,
                )
            });
        (index == 0).then(|| blinded(&self.blind, &top))
    }
}

#[derive(Clone, Copy, Serialize, Deserialize)]
struct TreeRow {
    leaves: u64,
    /// What the salts are made from. It is never shown.
    secret: Hash,
    /// The last decision with an extract for this tree.
    decision: u64,
}

impl TreeRow {
    fn levels(&self) -> u32 {
        self.leaves.next_power_of_two().ilog2()
    }

    fn salt(&self, purpose: &[u8]) -> Hash {
        sha256(&[self.secret.as_bytes(), purpose])
    }
}

/// A tree in a node's own books.
pub struct BalanceTree<'a, R: ?Sized> {
    pub reader: &'a R,
    pub book: &'a Name,
    pub organisation: &'a Name,
}

impl<R: StateReader + ?Sized> BalanceTree<'_, R> {
    /// Writes the changes of a decision, whose extract has this secret. Returns the new root.
    pub fn update(
        &self,
        journal: &Journal,
        (decision, secret): (u64, Hash),
        writes: &mut Writes,
    ) -> Result<Hash, StateError> {
        let before = self.row()?.unwrap_or(TreeRow { leaves: 0, secret: Hash::ZERO, decision });
        let secret = sha256(&[before.secret.as_bytes(), secret.as_bytes()]);
        let mut row = TreeRow { secret, decision, ..before };
        let mut changed = BTreeMap::new();
        for BalanceUpdate { id, entry, postings } in journal.updates() {
            let index = self.leaf(id)?.map_or(row.leaves, |(index, _)| index);
            row.leaves = row.leaves.max(index + 1);
            let (count, peaks) =
                entry.map(|entry| (entry.count, entry.peaks.clone())).unwrap_or_default();
            let leaf = BalanceLeaf { salt: row.salt(&id.key()), decision, count, peaks, postings };
            changed.insert(index, leaf.hash(id));
            writes.insert(leaf_key(id), Some(codec::encode(&(index, leaf))));
        }
        for level in 0..row.levels() {
            let mut above = BTreeMap::new();
            for (&index, hash) in &changed {
                writes.insert(self.node_key(level, index), Some(codec::encode(hash)));
                if index % 2 == 0 || !changed.contains_key(&(index - 1)) {
                    let child = |index| {
                        changed
                            .get(&index)
                            .map_or_else(|| self.node(level, index), |hash| Ok(*hash))
                    };
                    above.insert(index / 2, inner_hash(&child(index & !1)?, &child(index | 1)?));
                }
            }
            changed = above;
        }
        let top = changed.remove(&0).map_or_else(|| self.node(row.levels(), 0), Ok)?;
        writes.insert(self.node_key(row.levels(), 0), Some(codec::encode(&top)));
        writes.insert(self.key(), Some(codec::encode(&row)));
        Ok(blinded(&row.salt(BLIND), &top))
    }

    /// Removes the tree, which has these balances.
    pub fn remove(&self, balances: &[BalanceId], writes: &mut Writes) -> Result<(), StateError> {
        let Some(row) = self.row()? else { return Ok(()) };
        for level in 0..=row.levels() {
            writes
                .extend((0..=row.leaves >> level).map(|index| (self.node_key(level, index), None)));
        }
        writes.extend(balances.iter().map(leaf_key).chain([self.key()]).map(|key| (key, None)));
        Ok(())
    }

    /// `None` before its first extract.
    pub fn root(&self) -> Result<Option<Hash>, StateError> {
        self.row()?
            .map(|row| Ok(blinded(&row.salt(BLIND), &self.node(row.levels(), 0)?)))
            .transpose()
    }

    /// The way to a balance, and the number of the decision whose root it leads to. `None` if it
    /// never had a movement.
    pub fn open(&self, id: &BalanceId) -> Result<Option<(BalanceOpening, u64)>, StateError> {
        let Some((row, (index, leaf))) = self.row()?.zip(self.leaf(id)?) else { return Ok(None) };
        let beside = (0..row.levels())
            .map(|level| self.node(level, (index >> level) ^ 1))
            .collect::<Result<_, _>>()?;
        Ok(Some((BalanceOpening { leaf, index, beside, blind: row.salt(BLIND) }, row.decision)))
    }

    fn row(&self) -> Result<Option<TreeRow>, StateError> {
        latest(self.reader, &self.key())
    }

    fn leaf(&self, id: &BalanceId) -> Result<Option<(u64, BalanceLeaf)>, StateError> {
        latest(self.reader, &leaf_key(id))
    }

    /// Zeros for an empty subtree.
    fn node(&self, level: u32, index: u64) -> Result<Hash, StateError> {
        Ok(latest(self.reader, &self.node_key(level, index))?.unwrap_or(Hash::ZERO))
    }

    fn key(&self) -> Vec<u8> {
        format!("tree/{}/{}", self.book, self.organisation).into_bytes()
    }

    fn node_key(&self, level: u32, index: u64) -> Vec<u8> {
        format!("tree/{}/{}/{level}/{index}", self.book, self.organisation).into_bytes()
    }
}

/// No key of a balance.
const BLIND: &[u8] = b"root";

fn leaf_key(id: &BalanceId) -> Vec<u8> {
    [b"leaf/", id.key().as_slice()].concat()
}

fn blinded(blind: &Hash, top: &Hash) -> Hash {
    sha256(&[b"minidlt/balances/v1\0", blind.as_bytes(), top.as_bytes()])
}
