//! The operation `decide`, by which the keeper of private books accepts or refuses transactions
//! that move them, and what the state has of it. `protocol/docs/private-books.md` has the rules.
//!
//! Such a transaction is valid only in the block of its decision. So it is pending until then, and
//! its result is final.

mod basis;

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::basis::{Basis, RecentBlocks};
use crate::{
    keyed::Moment,
    postings::{decode, latest},
    private::{PrivateRecord, private_id},
};
use minidlt_core::{
    codec,
    limits::MAX_HOLDERS,
    types::{Hash, Height, Name, Timestamp},
};
use minidlt_state::{RECORDS, StateError, StateReader, Writes};

/// Limit: most transactions of one decision of a keeper. The others wait for the next.
pub const MAX_DECIDED: usize = 1_000;
/// Limit: most extracts of one decision: one for each book and holder of the transactions that it
/// accepts.
pub const MAX_EXTRACTS: usize = 1_000;

/// A keeper's verdict on the transactions that follow it in its block. Its author is a peer of the
/// keeper. Without transactions it is a restatement, by an admin of the keeper.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Decision {
    /// The last decision of this keeper, or a later purge of one of its records. Zeros before the
    /// first. From version 5 of the rules on, its second half has the time and the height of the
    /// block as of which the keeper has read the ledger.
    pub follows: Hash,
    /// In the order in which they are executed.
    pub transactions: Vec<Hash>,
    /// Those of them that fail.
    pub refused: Vec<Hash>,
    /// One for each book and holder of the others, in that order.
    pub extracts: Vec<ExtractRoots>,
}

/// What a decision did to one organisation's accounts in one book.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExtractRoots {
    pub book: Name,
    pub organisation: Name,
    /// The root of the extract: a private content with the movements, which outlives a purge of
    /// their records.
    pub root: Hash,
    /// The root of all the organisation's balances in the book afterwards.
    pub balances: Hash,
    /// Those that read all its records. They get the extract, too.
    pub readers: Vec<Name>,
}

impl Decision {
    pub(crate) fn check_form(&self) -> Result<(), String> {
        let Self { transactions, refused, extracts, .. } = self;
        let all: BTreeSet<_> = transactions.iter().collect();
        let failing: BTreeSet<_> = refused.iter().collect();
        let least = usize::from(self.restatement().is_none());
        if !(least..=MAX_DECIDED).contains(&transactions.len()) || all.len() < transactions.len() {
            Err(format!("a decision names 1 to {MAX_DECIDED} different transactions"))
        } else if failing.len() < refused.len() || !failing.is_subset(&all) {
            Err("a decision refuses only transactions that it names, each once".into())
        } else if extracts.len() > MAX_EXTRACTS
            || extracts.iter().any(|one| one.readers.len() > MAX_HOLDERS)
        {
            Err(format!(
                "a decision has at most {MAX_EXTRACTS} extracts, each with at most {MAX_HOLDERS} \
                 readers"
            ))
        } else {
            self.restatement().map_or(Ok(()), |restatement| restatement.check_form())
        }
    }

    /// Its extracts as private records, with their ids. `id` is that of its transaction.
    pub fn records<'a>(
        &'a self,
        id: Hash,
        keeper: &'a Name,
    ) -> impl Iterator<Item = (Hash, PrivateRecord)> + 'a {
        self.extracts.iter().zip(0..u16::MAX).map(move |(extract, index)| {
            let holders: Vec<_> = BTreeSet::from([keeper.clone(), extract.organisation.clone()])
                .into_iter()
                .collect();
            let readers = extract.readers.clone();
            (
                private_id(&id, Some(index)),
                PrivateRecord { readers, ..PrivateRecord::new(extract.root, holders) },
            )
        })
    }

    /// Writes it to the state, after `before`.
    pub fn execute(
        &self,
        keeper: &Name,
        before: KeeperEntry,
        entry: DecisionEntry,
        writes: &mut Writes,
    ) {
        let after = KeeperEntry { decisions: before.decisions + 1, last: entry.transaction };
        writes.insert(KeeperEntry::key(keeper), Some(codec::encode(&after)));
        writes.insert(DecisionEntry::key(keeper, after.decisions), Some(codec::encode(&entry)));
        for ExtractRoots { book, organisation, balances, .. } in &self.extracts {
            writes.insert(
                balances_key(book, organisation).into_bytes(),
                Some(codec::encode(balances)),
            );
        }
    }
}

/// The key under which the state has the latest root of an organisation's balances in a private
/// book.
pub fn balances_key(book: &Name, organisation: &Name) -> String {
    format!("balances/{book}/{organisation}")
}

/// What the state has of a keeper.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeeperEntry {
    pub decisions: u64,
    /// What its next decision follows.
    pub last: Hash,
}

impl Default for KeeperEntry {
    fn default() -> Self {
        Self { decisions: 0, last: Hash::ZERO }
    }
}

impl KeeperEntry {
    pub fn key(keeper: &Name) -> Vec<u8> {
        format!("keeper/{keeper}").into_bytes()
    }

    /// From its value in the state.
    pub fn of(value: Option<Vec<u8>>) -> Result<Self, StateError> {
        value.map_or(Ok(Self::default()), |bytes| decode(&bytes))
    }

    pub fn read(reader: &(impl StateReader + ?Sized), keeper: &Name) -> Result<Self, StateError> {
        Ok(latest(reader, &Self::key(keeper))?.unwrap_or_default())
    }
}

/// Where a decision is on the ledger. The first has the number 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DecisionEntry {
    pub transaction: Hash,
    pub height: Height,
    /// The time of its block.
    pub created: Timestamp,
}

impl DecisionEntry {
    pub fn key(keeper: &Name, number: u64) -> Vec<u8> {
        format!("{RECORDS}~decision/{keeper}/{number}\0").into_bytes()
    }

    pub fn read(
        reader: &(impl StateReader + ?Sized),
        keeper: &Name,
        number: u64,
    ) -> Result<Option<Self>, StateError> {
        latest(reader, &Self::key(keeper, number))
    }

    pub fn moment(&self) -> Moment {
        Moment { created: self.created, height: self.height }
    }
}
