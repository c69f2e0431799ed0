//! The rows in which a node notes how far it has come with each decision, and with each
//! organisation's accounts.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{
    books::latest,
    codec,
    decision::DecisionEntry,
    restatement::Replacement,
    state::{StateError, StateReader, Writes},
    types::{Hash, Name},
};

/// So many consecutive numbers of a [`NumberSet`] share a row.
const PAGE_NUMBERS: u64 = 512;

/// No book has a name with `~`.
pub(super) fn key(kind: &str, subject: impl std::fmt::Display) -> Vec<u8> {
    format!("audit/~{kind}/{subject}").into_bytes()
}

/// A node's books, with writes that are not stored yet.
pub(super) struct Rows<'a> {
    stored: &'a dyn StateReader,
    pub writes: Writes,
}

impl<'a> Rows<'a> {
    pub fn new(stored: &'a dyn StateReader) -> Self {
        Self { stored, writes: Writes::new() }
    }

    /// The default if there is no such row.
    pub fn get<T: DeserializeOwned + Default>(&self, key: &[u8]) -> Result<T, StateError> {
        match self.writes.get(key) {
            Some(Some(bytes)) => {
                codec::decode(bytes, bytes.len()).map_err(|error| StateError(error.to_string()))
            }
            Some(None) => Ok(T::default()),
            None => Ok(latest(self.stored, key)?.unwrap_or_default()),
        }
    }

    /// Writes only if the row changes. A row that becomes the default is removed.
    pub fn change<T, R>(
        &mut self,
        key: Vec<u8>,
        change: impl FnOnce(&mut T) -> R,
    ) -> Result<R, StateError>
    where
        T: Serialize + DeserializeOwned + Default + Clone + PartialEq,
    {
        let before: T = self.get(&key)?;
        let mut after = before.clone();
        let result = change(&mut after);
        if after != before {
            self.writes.insert(key, (after != T::default()).then(|| codec::encode(&after)));
        }
        Ok(result)
    }

    pub fn put(&mut self, key: Vec<u8>, value: &impl Serialize) {
        self.writes.insert(key, Some(codec::encode(value)));
    }
}

/// Numbers of decisions, in order. The store cannot list its rows, so one row has the size of each
/// page.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NumberSet(String);

type PageSizes = BTreeMap<u64, u64>;

impl NumberSet {
    /// Those that have a [`DecisionProgress`].
    pub fn open(keeper: &Name) -> Self {
        Self(format!("open/{keeper}"))
    }

    /// Those whose extracts are not posted to these accounts yet.
    pub fn unposted(book: &Name, organisation: &Name) -> Self {
        Self(format!("unposted/{book}/{organisation}"))
    }

    /// Those that are not fully checked, for one organisation's accounts or for any.
    pub fn unchecked(book: &Name, organisation: Option<&Name>) -> Self {
        Self(format!("unchecked/{book}/{}", organisation.map_or("", Name::as_str)))
    }

    /// Those with a transaction whose checks were skipped for this reason.
    pub fn skipped(reason: u8, book: &Name, organisation: Option<&Name>) -> Self {
        Self(format!("skipped-{reason}/{book}/{}", organisation.map_or("", Name::as_str)))
    }

    pub fn set(&self, rows: &mut Rows<'_>, number: u64, is_member: bool) -> Result<(), StateError> {
        let page = number / PAGE_NUMBERS;
        let size = rows.change(key(&self.0, page), |numbers: &mut BTreeSet<u64>| {
            set_member(numbers, number, is_member);
            numbers.len() as u64
        })?;
        rows.change(key(&self.0, "sizes"), |sizes: &mut PageSizes| {
            sizes.insert(page, size);
            sizes.retain(|_, size| *size > 0);
        })
    }

    pub fn count(&self, rows: &Rows<'_>) -> Result<u64, StateError> {
        Ok(rows.get::<PageSizes>(&key(&self.0, "sizes"))?.values().sum())
    }

    pub fn first(&self, rows: &Rows<'_>) -> Result<Option<u64>, StateError> {
        self.after(rows, 0)
    }

    pub fn after(&self, rows: &Rows<'_>, number: u64) -> Result<Option<u64>, StateError> {
        let sizes: PageSizes = rows.get(&key(&self.0, "sizes"))?;
        for (page, _) in sizes.range(number / PAGE_NUMBERS..) {
            if let Some(next) =
                rows.get::<BTreeSet<u64>>(&key(&self.0, page))?.range(number + 1..).next()
            {
                return Ok(Some(*next));
            }
        }
        Ok(None)
    }
}

pub(super) fn set_member<T: Ord>(set: &mut BTreeSet<T>, value: T, is_member: bool) {
    if is_member {
        set.insert(value);
    } else {
        set.remove(&value);
    }
}

/// One organisation's accounts in one book.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct AccountsRow {
    /// Their root on the ledger, at the node's position. Books of release 0.4.0 lack it.
    pub root: Option<Hash>,
    /// The latest of the replacements that were posted. The keeper's earlier roots are from the
    /// lost extract.
    pub replacement: Option<Replacement>,
}

impl AccountsRow {
    pub fn key(book: &Name, organisation: &Name) -> Vec<u8> {
        key("accounts", format_args!("{book}/{organisation}"))
    }
}

/// What was posted for an extract.
#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub(super) enum Source {
    #[default]
    Original,
    Nothing,
    /// From the restatement with this number.
    Replacement(u64),
    /// The keeper's mark, which no restatement changes.
    Mark,
}

impl Source {
    pub fn key(extract: &Hash) -> Vec<u8> {
        key("source", extract)
    }
}

/// The records that a reader lacks of a book: the root for each private id.
pub(super) type MissedRecords = BTreeMap<Hash, Hash>;

/// A decision to which the node must come back.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct DecisionProgress {
    pub entry: Option<DecisionEntry>,
    /// Those that the node follows, by their ids.
    pub extracts: BTreeMap<Hash, ExtractProgress>,
    /// The contents that it waits for: the root for each id.
    pub awaited: BTreeMap<Hash, Hash>,
    /// The extracts that count against their authors already.
    pub charged: BTreeSet<Hash>,
    /// The books whose audits count it, and how.
    pub counted: BTreeMap<Name, Evidence>,
    /// Whether its checks wait for the node's index.
    #[serde(default)]
    pub is_postponed: bool,
}

impl DecisionProgress {
    pub fn key(keeper: &Name, number: u64) -> Vec<u8> {
        key("decision", format_args!("{keeper}/{number}"))
    }
}

/// What a decision was checked against, the stronger first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Evidence {
    Records,
    Extracts,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct ExtractProgress {
    pub book: Name,
    pub organisation: Name,
    pub stage: Stage,
    /// Whether its root of balances is that of the extract before. If so, it must not move
    /// anything.
    #[serde(default)]
    pub repeats_root: bool,
    pub replacement: Option<Replacement>,
    /// The records that are needed to check it, and are neither here nor purged.
    pub missing: BTreeSet<Hash>,
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(super) enum Stage {
    /// Neither the extract nor all its records are here.
    Missing,
    /// It waits for an earlier one of the same accounts.
    Queued,
    Posted,
    /// The keeper repeated its last root, so there is nothing to post.
    Marked,
    /// Posted, but the keeper's root is from before a restatement, and cannot be checked.
    RootSkipped,
}

impl ExtractProgress {
    pub fn is_unposted(&self) -> bool {
        matches!(self.stage, Stage::Missing | Stage::Queued)
    }

    pub fn is_unchecked(&self) -> bool {
        self.is_unposted() || !self.missing.is_empty()
    }
}
