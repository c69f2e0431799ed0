//! What the records of a decision say, as far as a node has them, and whether an extract agrees
//! with that.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    entry::{AbsentRecord, Entry, Obstacle},
    extract::{Drafts, Extract, ExtractLine},
    open_days::OpenDays,
    view::Bookkeeping,
};
use crate::{
    books::{Balance, BalanceId, Movement, OUTSTANDING},
    day::Day,
    decimal::Decimal,
    netting,
    state::StateError,
    transaction::{ExtractReaders, Transaction},
    types::{Name, RulesVersion},
};

#[derive(Default)]
pub(super) struct Recount<'a> {
    pub drafts: Drafts,
    pub absent: Vec<AbsentRecord<'a>>,
    /// The extracts of the transactions that no keeper may accept.
    pub invalid: ExtractReaders<'a>,
}

impl<'a> Bookkeeping<'a> {
    pub(super) fn recount(
        &self,
        accepted: &[&'a Transaction],
        keeper: &Name,
        rules: RulesVersion,
        days: &mut OpenDays<'_>,
        is_whole: impl Fn(&Name) -> bool,
    ) -> Result<Recount<'a>, StateError> {
        let mut recount = Recount::default();
        let mut inputs = BTreeSet::new();
        for transaction in accepted {
            match self.committed_entries(transaction, days, &is_whole, &mut recount.absent) {
                Ok(entries) => {
                    // Netting would cover any amount of records that are made of each other.
                    let owned = |(book, asset): (&Name, &String)| (book.clone(), asset.clone());
                    let issued =
                        entries.iter().flat_map(|entry| entry.moved.issued_records(self.registry));
                    if issued.map(owned).any(|asset| inputs.contains(&asset))
                        && rules >= netting::SINCE
                    {
                        transaction.add_extracts(&mut recount.invalid, self.registry);
                    }
                    inputs.extend(
                        entries
                            .iter()
                            .flat_map(|entry| entry.moved.inputs(self.registry))
                            .map(owned),
                    );
                    self.add(&mut recount.drafts, (transaction.id, keeper), rules, entries);
                }
                Err(Obstacle::State(error)) => return Err(error),
                Err(Obstacle::Invalid) => {
                    transaction.add_extracts(&mut recount.invalid, self.registry)
                }
            }
        }
        Ok(recount)
    }

    /// The [entries](Self::entries) of a committed transaction. `days` are those of its block.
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

/// What a node knows of an extract from the records.
pub(super) struct Expectation<'a> {
    pub book: &'a Name,
    pub organisation: &'a Name,
    pub keeper: &'a Name,
    pub recomputed: &'a Extract,
    /// The private ids of its other records, as movements name them.
    pub absent: BTreeSet<String>,
}

impl Expectation<'_> {
    /// Whether an extract is the recomputed one, plus lines that the absent records can have made.
    /// Otherwise one absent record would hide a whole decision.
    pub fn admits(&self, stored: &Extract) -> bool {
        let known = stored.lines.iter().filter(|line| !self.is_of_absent(line));
        known.eq(&self.recomputed.lines) && self.admits_assets(stored)
    }

    /// The same for a restated extract, whose lines need only have the same effect.
    pub fn admits_restated(&self, stored: &Extract) -> bool {
        let known = stored.lines.iter().filter(|line| !self.is_of_absent(line));
        effect(known) == effect(&self.recomputed.lines) && self.admits_assets(stored)
    }

    /// Whether a line is for an account of the extract's organisation.
    pub fn is_own(&self, line: &ExtractLine) -> bool {
        let id = BalanceId::new(self.book, &line.account, &line.asset);
        id.organisation(self.keeper) == *self.organisation
            && BalanceId::of_key(&id.key()) == Some(id)
    }

    fn is_of_absent(&self, line: &ExtractLine) -> bool {
        self.absent.contains(&line.movement.key) && self.is_own(line)
    }

    fn admits_assets(&self, stored: &Extract) -> bool {
        let assets: BTreeSet<_> = stored.assets.iter().collect();
        let unknown = if self.organisation == self.keeper { self.absent.len() } else { 0 };
        self.recomputed.assets.iter().all(|asset| assets.contains(asset))
            && assets.len() <= self.recomputed.assets.len() + unknown
    }
}

pub(super) fn have_same_effect(first: &Extract, second: &Extract) -> bool {
    effect(&first.lines) == effect(&second.lines)
        && first.assets.iter().collect::<BTreeSet<_>>()
            == second.assets.iter().collect::<BTreeSet<_>>()
}

/// Amounts of one asset offset each other only if these are equal.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Attributes {
    date: Option<Day>,
    is_forced: bool,
}

impl Attributes {
    fn of(movement: &Movement) -> Self {
        Self { date: movement.date(), is_forced: movement.is_forced() }
    }
}

/// By record, account and asset.
type Effect<'a> = BTreeMap<([&'a str; 3], Attributes), Balance>;

/// What each record does to each account and asset. `None` after an overflow.
fn effect<'a>(lines: impl IntoIterator<Item = &'a ExtractLine>) -> Option<Effect<'a>> {
    let mut sums = Effect::new();
    for ExtractLine { account, asset, movement } in lines {
        let subject = [movement.key.as_str(), account, asset];
        let attributes = Attributes::of(movement);
        let posted = &mut sums.entry((subject, attributes)).or_default().balance;
        *posted = posted.checked_add(movement.amount).ok()?;
        // A reservation has no date.
        let reserved = &mut sums
            .entry((subject, Attributes { date: None, ..attributes }))
            .or_default()
            .reserved;
        *reserved = reserved.checked_add(movement.reserved).ok()?;
    }
    sums.retain(|_, sum| *sum != Balance::default());
    Some(sums)
}

/// For each asset of a book, what the accounts gain less what is issued. `None` after an overflow.
#[derive(Default)]
pub(super) struct Sums(BTreeMap<String, BTreeMap<Attributes, Option<Decimal>>>);

impl Sums {
    pub fn of<'a>(lines: impl IntoIterator<Item = &'a ExtractLine>) -> Self {
        let mut sums = Self::default();
        sums.add(lines);
        sums
    }

    pub fn add<'a>(&mut self, lines: impl IntoIterator<Item = &'a ExtractLine>) {
        for ExtractLine { account, asset, movement } in lines {
            let amount = if account == OUTSTANDING { -movement.amount } else { movement.amount };
            let of_asset = self.0.entry(asset.clone()).or_default();
            let sum = of_asset.entry(Attributes::of(movement)).or_insert(Some(Decimal::ZERO));
            *sum = sum.and_then(|sum| sum.checked_add(amount).ok());
        }
    }

    pub fn creates_nothing(&self) -> bool {
        self.0.values().all(|of_asset| {
            let total = of_asset
                .values()
                .try_fold(Decimal::ZERO, |total, sum| total.checked_add((*sum)?).ok());
            total.is_some_and(|total| total <= Decimal::ZERO)
        })
    }

    pub fn is_balanced(&self) -> bool {
        self.0.values().flat_map(BTreeMap::values).all(|sum| *sum == Some(Decimal::ZERO))
    }
}
