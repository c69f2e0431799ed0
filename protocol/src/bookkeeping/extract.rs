//! What one decision does to the accounts of one organisation in one book.
//!
//! An extract is a private content, which the organisation and the keeper store and archive like
//! any other. It is never purged, so balances can be rebuilt without the records.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{entry::Entry, view::Bookkeeping};
use crate::{
    books::{
        BalanceId, BalanceTree, BookTable, Control, Journal, Movement, OUTSTANDING,
        ordered_movements,
    },
    codec,
    day::Day,
    decimal::Decimal,
    decision::ExtractRoots,
    keyed::Moment,
    merkle::inner_hash,
    private::{ContentId, PrivateContent, is_false},
    restatement::Replacement,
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

impl ExtractLine {
    pub(super) fn is_control(&self) -> bool {
        Control::of_asset(&self.asset).is_some()
    }

    /// What it adds to that which only its record or a release can take back: a reservation, or a
    /// control.
    pub(super) fn releasable(&self) -> Decimal {
        if self.is_control() && self.account != OUTSTANDING {
            self.movement.amount
        } else {
            self.movement.reserved
        }
    }
}

impl Extract {
    /// `None` if the content is none.
    pub fn of(content: &PrivateContent) -> Option<Self> {
        serde_json::from_value(content.record.to_json().ok()?).ok()
    }

    /// Its JSON. It has thousands of lines, so no tree of values is built for that.
    pub fn to_content(&self) -> Content {
        let lines = self.lines.iter().map(SortedLine::of).collect();
        Content::from_sorted(&SortedExtract { assets: &self.assets, lines })
    }
}

/// This and its parts have their fields in the order of their names.
#[derive(Serialize)]
struct SortedExtract<'a> {
    assets: &'a [String],
    lines: Vec<SortedLine<'a>>,
}

#[derive(Serialize)]
struct SortedLine<'a> {
    account: &'a str,
    asset: &'a str,
    movement: SortedMovement<'a>,
}

#[derive(Serialize)]
struct SortedMovement<'a> {
    amount: &'a Decimal,
    #[serde(skip_serializing_if = "Option::is_none")]
    counterparty: &'a Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    date: Option<Day>,
    #[serde(skip_serializing_if = "is_false")]
    forced: bool,
    key: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    owner: &'a Option<Name>,
    reserved: &'a Decimal,
    revision: &'a u64,
    transaction: String,
    #[serde(rename = "type")]
    record_type: &'a Name,
}

impl<'a> SortedLine<'a> {
    fn of(ExtractLine { account, asset, movement }: &'a ExtractLine) -> Self {
        let Movement {
            record_type,
            key,
            owner,
            revision,
            transaction,
            counterparty,
            amount,
            reserved,
            ..
        } = movement;
        let transaction = transaction.to_string();
        let movement = SortedMovement {
            amount,
            counterparty,
            date: movement.date,
            forced: movement.forced,
            key,
            owner,
            reserved,
            revision,
            transaction,
            record_type,
        };
        Self { account, asset, movement }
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
    pub fn content(&self, author: &Identity, book: &Name, organisation: &Name) -> PrivateContent {
        let seed =
            inner_hash(&self.seed, &crate::keyed::digest(&codec::encode(&(book, organisation))));
        PrivateContent::new(author.clone(), *seed.as_bytes(), self.extract.to_content())
    }
}

/// The extracts of a decision, by book and organisation.
#[derive(Default)]
pub(super) struct Drafts(pub BTreeMap<(Name, Name), Draft>);

/// An extract, with the accounts and the block in which it is posted.
pub(super) struct ExtractPosting<'a> {
    pub book: &'a Name,
    pub organisation: &'a Name,
    pub extract: Extract,
    /// The secret of the extract's content, which salts the tree of balances.
    pub secret: Hash,
    /// The number of the decision among those of its keeper.
    pub decision: u64,
    pub moment: Moment,
    pub rules: RulesVersion,
}

/// What an extract does to a node's copy.
pub(super) struct Outcome {
    pub root: Hash,
    /// Whether it overdraws an account, pays from a frozen one, releases more than was reserved, or
    /// repeats an asset.
    pub breaks_rules: bool,
    /// The balances that it opens.
    pub opened: Vec<BalanceId>,
}

impl Bookkeeping<'_> {
    /// Adds the entries of an accepted transaction. `rules` are those of its block.
    pub(super) fn add_to_drafts(
        &self,
        drafts: &mut Drafts,
        transaction: Hash,
        keeper: &Name,
        rules: RulesVersion,
        entries: Vec<Entry<'_>>,
    ) {
        for alike in entries.chunk_by(|entry, next| {
            entry.books == next.books && entry.private.holders == next.private.holders
        }) {
            let Entry { private, books, .. } = &alike[0];
            // Extracts with the same records so far have the same seed, which is hashed once.
            let mut seeds = BTreeMap::new();
            let extend = |seed: &Hash| {
                alike.iter().fold(*seed, |seed, entry| inner_hash(&seed, &entry.secret))
            };
            for (book, holder) in books
                .iter()
                .flat_map(|book| private.holders.iter().map(move |holder| (*book, holder)))
            {
                let draft = drafts.0.entry((book.clone(), holder.clone())).or_default();
                draft.seed = *seeds.entry(draft.seed).or_insert_with_key(extend);
                if holder == keeper {
                    let assets = alike.iter().filter_map(|entry| self.asset(book, entry));
                    draft.extract.assets.extend(assets.map(String::from));
                }
            }
        }

        let records: Vec<_> = entries.into_iter().map(|entry| entry.moved).collect();
        for (id, movement, _) in ordered_movements(rules, transaction, &records) {
            let organisation = id.organisation(keeper);
            let BalanceId { book, account, asset } = id;
            if let Some(draft) = drafts.0.get_mut(&(book, organisation)) {
                draft.extract.lines.push(ExtractLine { account, asset, movement });
            }
        }
    }

    /// Returns the extract with this content id, if the node has it.
    pub(super) fn stored_extract(&self, id: &ContentId) -> Result<Option<Extract>, StateError> {
        let content = (self.contents)(id)?;
        Ok(content.as_ref().and_then(Extract::of))
    }

    /// Returns the latest restatement of the extract with this id, if the node has it.
    pub(super) fn stored_replacement(
        &self,
        roots: &ExtractRoots,
        id: &Hash,
    ) -> Result<Option<Extract>, StateError> {
        match Replacement::read(self.ledger, &roots.book, &roots.organisation, id)? {
            Some(replacement) => self.stored_extract(&replacement.content()),
            None => Ok(None),
        }
    }

    /// The asset that an entry creates in a book.
    pub(super) fn asset<'e>(&self, book: &Name, entry: &'e Entry<'_>) -> Option<&'e str> {
        let assets = self.registry.books.get(book)?.assets.as_ref();
        entry.created.as_deref().filter(|_| assets == Some(&entry.moved.record.record_type))
    }

    /// Whether a record of this name was an asset before, whoever held it, and even if it was
    /// purged.
    pub(super) fn has_asset(&self, book: &Name, asset: &str) -> Result<bool, StateError> {
        Ok(state::value(self.books, u64::MAX, &asset_key(book, asset))?
            == Some(self.asset_row(book)?))
    }

    /// Before the first reset, it is the row of release 0.4.0.
    fn asset_row(&self, book: &Name) -> Result<Vec<u8>, StateError> {
        let resets = self.resets(book)?;
        Ok(if resets == 0 { codec::encode(&true) } else { codec::encode(&resets) })
    }

    /// Writes what an extract does to the balances, even if it breaks a rule.
    pub(super) fn post(
        &self,
        posting: ExtractPosting<'_>,
        writes: &mut Writes,
    ) -> Result<Outcome, StateError> {
        let ExtractPosting { book, organisation, extract, secret, decision, moment, rules } =
            posting;
        let Extract { lines, assets } = extract;

        let table = BookTable::at(self.books, Moment::LATEST);
        let mut journal = Journal::default();
        let mut breaks_rules = assets.iter().collect::<BTreeSet<_>>().len() < assets.len();
        let mut released = Vec::new();
        let mut movements = Vec::with_capacity(lines.len());
        for ExtractLine { account, asset, movement } in lines {
            let id = BalanceId { book: book.clone(), account, asset };
            if movement.reserved < Decimal::ZERO {
                released.push(id.clone());
            }
            movements.push((id, movement));
        }

        let lengths = group_lengths(&movements);
        let mut movements = movements.into_iter();
        for length in lengths {
            let uncovered =
                journal.add_all(movements.by_ref().take(length), rules, &table, self.registry)?;
            breaks_rules |= !uncovered.is_empty();
        }
        breaks_rules |= released
            .iter()
            .filter_map(|id| journal.balance(id))
            .any(|left| left.reserved < Decimal::ZERO);

        for asset in assets {
            breaks_rules |= self.has_asset(book, &asset)?;
            writes.insert(asset_key(book, &asset), Some(self.asset_row(book)?));
        }

        let tree = BalanceTree { reader: self.books, book, organisation };
        let root = tree.update(&journal, (decision, secret), writes)?;
        let opened = journal.opened().cloned().collect();
        journal.write(moment, writes)?;
        Ok(Outcome { root, breaks_rules, opened })
    }
}

/// Divides an extract into the movements that are judged together. It does not show which
/// transactions the keeper has netted, so each run counts as one group. If the keeper's groups are
/// covered, so is the run.
fn group_lengths(movements: &[(BalanceId, Movement)]) -> Vec<usize> {
    let mut lengths = Vec::new();
    let mut is_in_run = false;
    for transaction in
        movements.chunk_by(|(_, movement), (_, next)| movement.transaction == next.transaction)
    {
        let may_be_netted = !transaction.iter().any(|(id, movement)| id.prevents_netting(movement));
        match lengths.last_mut() {
            Some(length) if is_in_run && may_be_netted => *length += transaction.len(),
            _ => lengths.push(transaction.len()),
        }
        is_in_run = may_be_netted;
    }
    lengths
}

fn asset_key(book: &Name, asset: &str) -> Vec<u8> {
    format!("asset/{book}/{asset}").into_bytes()
}
