//! What one decision does to the accounts of one organisation in one book.
//!
//! An extract is a private content, which the organisation and the keeper store and archive like any other. It is never
//! purged, so balances can be rebuilt without the records.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{entry::Entry, view::Bookkeeping};
use crate::{
    books::{BalanceId, BalanceTree, BookTable, Journal, Movement, movements_under},
    codec,
    decimal::Decimal,
    keyed::Moment,
    merkle::inner_hash,
    private::PrivateContent,
    state::{self, StateError, Writes},
    transaction::Content,
    types::{Hash, Identity, Name, RulesVersion},
};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Extract {
    /// In the order of their execution.
    pub lines: Vec<ExtractLine>,
    /// Only in the keeper's: the records that became assets.
    pub assets: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExtractLine {
    pub account: String,
    pub asset: String,
    /// Its `key` is the private id of the revision.
    pub movement: Movement,
}

impl Extract {
    /// `None` if the content is none.
    pub fn of(content: &PrivateContent) -> Option<Self> {
        serde_json::from_value(content.record.to_json().ok()?).ok()
    }
}

/// An extract while it is gathered.
pub(super) struct Draft {
    pub extract: Extract,
    seed: Hash,
}

impl Default for Draft {
    fn default() -> Self {
        Self { extract: Extract::default(), seed: Hash::ZERO }
    }
}

impl Draft {
    /// `author` is that of the decision.
    pub fn content(&self, author: &Identity, (book, organisation): (&Name, &Name)) -> PrivateContent {
        let seed = inner_hash(&self.seed, &crate::keyed::digest(&codec::encode(&(book, organisation))));
        PrivateContent::new(author.clone(), *seed.as_bytes(), Content::from_json(&json!(self.extract)))
    }
}

/// The extracts of a decision, by book and organisation.
#[derive(Default)]
pub(super) struct Drafts(pub BTreeMap<(Name, Name), Draft>);

/// What an extract does to a node's copy.
pub(super) struct Outcome {
    pub root: Hash,
    /// Whether it overdraws an account, releases more than was reserved, or repeats an asset.
    pub breaks_rules: bool,
    /// The balances that it opens.
    pub opened: Vec<BalanceId>,
}

impl Bookkeeping<'_> {
    /// Adds the entries of an accepted transaction. `rules` are those of its block.
    pub(super) fn add(
        &self,
        drafts: &mut Drafts,
        (transaction, keeper): (Hash, &Name),
        rules: RulesVersion,
        entries: Vec<Entry<'_>>,
    ) {
        for entry @ Entry { private, books, secret, .. } in &entries {
            for (book, holder) in books.iter().flat_map(|book| private.holders.iter().map(move |it| (*book, it))) {
                let key = (book.clone(), holder.clone());
                let draft = drafts.0.entry(key).or_default();
                draft.seed = inner_hash(&draft.seed, secret);
                draft.extract.assets.extend(self.asset(book, entry).filter(|_| holder == keeper).map(String::from));
            }
        }
        let records = Vec::from_iter(entries.into_iter().map(|entry| entry.moved));
        for (id, movement, _) in movements_under(rules, transaction, &records) {
            let (organisation, BalanceId { book, account, asset }) = (id.organisation(keeper), id);
            if let Some(draft) = drafts.0.get_mut(&(book, organisation)) {
                draft.extract.lines.push(ExtractLine { account, asset, movement });
            }
        }
    }

    /// The asset that an entry creates in a book.
    pub(super) fn asset<'e>(&self, book: &Name, entry: &'e Entry<'_>) -> Option<&'e str> {
        let assets = self.registry.books.get(book)?.assets.as_ref();
        entry.created.as_deref().filter(|_| assets == Some(&entry.moved.record.record_type))
    }

    /// Whether a record of this name was an asset before, whoever held it, and even if it was purged.
    pub(super) fn has_asset(&self, book: &Name, asset: &str) -> Result<bool, StateError> {
        Ok(state::value(self.books, u64::MAX, &asset_key(book, asset))? == Some(self.asset_row(book)?))
    }

    /// Before the first reset, it is the row of release 0.4.0.
    fn asset_row(&self, book: &Name) -> Result<Vec<u8>, StateError> {
        let resets = self.resets(book)?;
        Ok(if resets == 0 { codec::encode(&true) } else { codec::encode(&resets) })
    }

    /// Writes what an extract does. `secret` is that of its content.
    pub(super) fn post(
        &self,
        (book, organisation): (&Name, &Name),
        (Extract { lines, assets }, secret): (Extract, Hash),
        (decision, moment): (u64, Moment),
        writes: &mut Writes,
    ) -> Result<Outcome, StateError> {
        let (table, mut journal) = (BookTable::at(self.books, Moment::LATEST), Journal::default());
        let mut breaks_rules = BTreeSet::from_iter(&assets).len() < assets.len();
        let mut released = Vec::new();
        for ExtractLine { account, asset, movement } in lines {
            let id = BalanceId { book: book.clone(), account, asset };
            released.extend((movement.reserved < Decimal::ZERO).then(|| id.clone()));
            breaks_rules |= journal.add(&id, movement, &table, self.registry)?.is_err();
        }
        breaks_rules |= released.iter().filter_map(|id| journal.balance(id)).any(|left| left.reserved < Decimal::ZERO);
        for asset in assets {
            breaks_rules |= self.has_asset(book, &asset)?;
            writes.insert(asset_key(book, &asset), Some(self.asset_row(book)?));
        }
        let tree = BalanceTree { reader: self.books, book, organisation };
        let (root, opened) = (tree.update(&journal, (decision, secret), writes)?, journal.opened().cloned().collect());
        journal.write(moment, writes)?;
        Ok(Outcome { root, breaks_rules, opened })
    }
}

fn asset_key(book: &Name, asset: &str) -> Vec<u8> {
    format!("asset/{book}/{asset}").into_bytes()
}
