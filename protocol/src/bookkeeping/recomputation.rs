//! Step 2 of the audit: derives a decision's extracts from its records, as far as the node has
//! them. `extract_audit` and `restatement_check` compare the keeper's extracts with the result.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    entry::{AbsentRecord, Entry, Obstacle},
    extract::{Draft, Drafts, Extract, ExtractLine},
    open_days::OpenDays,
    view::Bookkeeping,
};
use crate::{
    books::{Balance, BalanceId, Movement, OUTSTANDING},
    day::Day,
    decimal::Decimal,
    state::StateError,
    transaction::{ExtractReaders, Transaction},
    types::{Name, RulesVersion},
};

/// The extracts of a decision according to the records that a node has.
pub(super) struct Recomputation<'a> {
    drafts: Drafts,
    /// The records whose moves the drafts lack, because a content is missing or purged.
    absent: Vec<AbsentRecord<'a>>,
    /// The extracts of the transactions that no keeper may accept.
    invalid: ExtractReaders<'a>,
}

impl<'a> Recomputation<'a> {
    /// Takes out the recomputed extract of these accounts, which may be empty.
    pub fn take_draft(&mut self, book: &Name, organisation: &Name) -> Draft {
        self.drafts.0.remove(&(book.clone(), organisation.clone())).unwrap_or_default()
    }

    /// Lists the absent records on which the extract of these accounts depends.
    pub fn absent_records(
        &self,
        book: &Name,
        organisation: &Name,
    ) -> impl Iterator<Item = &AbsentRecord<'a>> {
        self.absent.iter().filter(move |record| record.concerns(book, organisation))
    }

    /// Returns the private ids of an extract's absent records, as movements name them.
    pub fn absent_ids(&self, book: &Name, organisation: &Name) -> BTreeSet<String> {
        self.absent_records(book, organisation).map(|record| record.id.to_string()).collect()
    }

    /// Returns whether the extract of these accounts has a transaction that no keeper may accept.
    pub fn has_invalid_transaction(&self, book: &Name, organisation: &Name) -> bool {
        self.invalid.contains_key(&(book, organisation))
    }
}

impl<'a> Bookkeeping<'a> {
    /// Derives the extracts of a decision from its accepted transactions. `is_whole` tells whether
    /// the node audits all accounts of a book.
    pub(super) fn recompute(
        &self,
        accepted: &[&'a Transaction],
        keeper: &Name,
        rules: RulesVersion,
        days: &mut OpenDays<'_>,
        is_whole: impl Fn(&Name) -> bool,
    ) -> Result<Recomputation<'a>, StateError> {
        let mut drafts = Drafts::default();
        let mut absent = Vec::new();
        let mut invalid = ExtractReaders::new();
        let mut earlier_inputs = BTreeSet::new();

        for transaction in accepted {
            let entries = match self.committed_entries(transaction, days, &is_whole, &mut absent) {
                Ok(entries) => entries,
                Err(Obstacle::State(error)) => return Err(error),
                Err(Obstacle::Invalid) => {
                    transaction.add_extracts(&mut invalid, self.registry);
                    continue;
                }
            };

            // Netting would cover any amount of records that are made of each other.
            let issues_earlier_input = entries
                .iter()
                .flat_map(|entry| entry.moved.issued_records(self.registry))
                .any(|(book, asset)| earlier_inputs.contains(&(book.clone(), asset.clone())));
            if issues_earlier_input && rules.refuses_circular_assets() {
                transaction.add_extracts(&mut invalid, self.registry);
            }
            for (book, asset) in entries.iter().flat_map(|entry| entry.moved.inputs(self.registry))
            {
                earlier_inputs.insert((book.clone(), asset.clone()));
            }

            self.add_to_drafts(&mut drafts, transaction.id, keeper, rules, entries);
        }
        Ok(Recomputation { drafts, absent, invalid })
    }

    /// Returns the [entries](Self::entries) of a committed transaction, with closed dates deferred
    /// to the `days` that were open in its block.
    pub(super) fn committed_entries(
        &self,
        transaction: &'a Transaction,
        days: &mut OpenDays<'_>,
        is_whole: impl Fn(&Name) -> bool,
        absent: &mut Vec<AbsentRecord<'a>>,
    ) -> Result<Vec<Entry<'a>>, Obstacle> {
        let mut entries = self.written_entries(transaction, is_whole, absent)?;
        for transfer in entries.iter_mut().flat_map(|entry| &mut entry.moved.transfers) {
            days.defer(transfer)?;
        }
        Ok(entries)
    }
}

/// What a node knows of one extract from the records.
pub(super) struct ExpectedExtract<'a> {
    pub book: &'a Name,
    pub organisation: &'a Name,
    pub keeper: &'a Name,
    /// The lines and assets of the records that the node has.
    pub recomputed: &'a Extract,
    /// The private ids of the absent records, as movements name them.
    pub absent: BTreeSet<String>,
}

impl ExpectedExtract<'_> {
    /// Returns whether an extract is the recomputed one, plus lines that the absent records can
    /// have made. Without this comparison, one absent record would hide a whole decision.
    pub fn admits_original(&self, extract: &Extract) -> bool {
        self.checkable_lines(extract).eq(&self.recomputed.lines) && self.admits_assets(extract)
    }

    /// Returns whether a restated extract has the effect of the recomputed one, apart from lines
    /// that the absent records can have made.
    pub fn admits_replacement(&self, extract: &Extract) -> bool {
        effect(self.checkable_lines(extract)) == effect(&self.recomputed.lines)
            && self.admits_assets(extract)
    }

    /// Returns whether an extract moves only the accounts of its organisation, and lists assets
    /// only if that is the keeper.
    pub fn stays_within_accounts(&self, extract: &Extract) -> bool {
        extract.lines.iter().all(|line| self.has_account_of(line))
            && (extract.assets.is_empty() || self.organisation == self.keeper)
    }

    /// Lists the lines that no absent record can explain.
    fn checkable_lines<'e>(&self, extract: &'e Extract) -> impl Iterator<Item = &'e ExtractLine> {
        extract.lines.iter().filter(|line| !self.may_be_of_absent_record(line))
    }

    fn may_be_of_absent_record(&self, line: &ExtractLine) -> bool {
        self.absent.contains(&line.movement.key) && self.has_account_of(line)
    }

    /// Returns whether a line names a well-formed balance of the extract's organisation.
    fn has_account_of(&self, line: &ExtractLine) -> bool {
        let id = BalanceId::new(self.book, &line.account, &line.asset);
        id.organisation(self.keeper) == *self.organisation
            && BalanceId::of_key(&id.key()) == Some(id)
    }

    fn admits_assets(&self, extract: &Extract) -> bool {
        let assets: BTreeSet<_> = extract.assets.iter().collect();
        if !self.recomputed.assets.iter().all(|asset| assets.contains(asset)) {
            return false;
        }

        // Each absent record may have become an asset, which only the keeper's extract lists.
        let max_unknown = if self.organisation == self.keeper { self.absent.len() } else { 0 };
        assets.len() <= self.recomputed.assets.len() + max_unknown
    }
}

/// Returns whether two extracts do the same to the books, however their lines are split or ordered.
pub(super) fn have_same_effect(first: &Extract, second: &Extract) -> bool {
    if effect(&first.lines) != effect(&second.lines) {
        return false;
    }

    let first_assets: BTreeSet<_> = first.assets.iter().collect();
    let second_assets: BTreeSet<_> = second.assets.iter().collect();
    first_assets == second_assets
}

/// What two amounts of one asset must have in common to offset each other.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Attributes {
    date: Option<Day>,
    is_forced: bool,
}

impl Attributes {
    fn of(movement: &Movement) -> Self {
        Self { date: movement.date, is_forced: movement.forced }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct EffectKey<'a> {
    record: &'a str,
    account: &'a str,
    asset: &'a str,
    attributes: Attributes,
}

type Effect<'a> = BTreeMap<EffectKey<'a>, Balance>;

/// Adds up what each record does to each account and asset. Returns `None` after an overflow.
fn effect<'a>(lines: impl IntoIterator<Item = &'a ExtractLine>) -> Option<Effect<'a>> {
    let mut sums = Effect::new();
    for ExtractLine { account, asset, movement } in lines {
        let attributes = Attributes::of(movement);
        let mut key = EffectKey { record: &movement.key, account, asset, attributes };
        let sum = sums.entry(key).or_default();
        sum.balance = sum.balance.checked_add(movement.amount).ok()?;

        // A reservation has no date.
        key.attributes.date = None;
        let sum = sums.entry(key).or_default();
        sum.reserved = sum.reserved.checked_add(movement.reserved).ok()?;
    }

    sums.retain(|_, sum| *sum != Balance::default());
    Some(sums)
}

/// For each asset of a book, what the accounts gain less what is issued. A sum is `None` after an
/// overflow.
#[derive(Default)]
pub(super) struct TrialBalance(BTreeMap<String, BTreeMap<Attributes, Option<Decimal>>>);

impl TrialBalance {
    pub fn of<'a>(lines: impl IntoIterator<Item = &'a ExtractLine>) -> Self {
        let mut balance = Self::default();
        for line in lines {
            balance.add(line);
        }
        balance
    }

    pub fn add(&mut self, line: &ExtractLine) {
        let ExtractLine { account, asset, movement } = line;
        let amount = if account == OUTSTANDING { -movement.amount } else { movement.amount };

        let sums = self.0.entry(asset.clone()).or_default();
        let sum = sums.entry(Attributes::of(movement)).or_insert(Some(Decimal::ZERO));
        *sum = sum.and_then(|sum| sum.checked_add(amount).ok());
    }

    /// Returns whether each credit is offset by a debit or an issue with the same attributes.
    pub fn is_balanced(&self) -> bool {
        self.0.values().flat_map(BTreeMap::values).all(|sum| *sum == Some(Decimal::ZERO))
    }

    /// Returns whether the accounts gain no more of any asset than is issued.
    pub fn creates_nothing(&self) -> bool {
        self.0.values().all(|sums| {
            let total =
                sums.values().try_fold(Decimal::ZERO, |total, sum| total.checked_add((*sum)?).ok());
            total.is_some_and(|total| total <= Decimal::ZERO)
        })
    }
}
