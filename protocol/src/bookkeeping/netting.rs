//! Accepts transactions that are covered only together, such as a ring of debts.
//!
//! ```text
//! candidates ─▶ drop payments until the rest is covered ─▶ check the rest in order ─▶ accept
//!      ▲                                                          │
//!      └──────────────── without those that fail ─────────────────┘
//! ```
//!
//! Finding the best subset is as hard as subset sum, so earlier payments simply have priority.

use std::collections::BTreeSet;

use super::progress::{Candidate, Progress, Verdict};
use crate::{
    books::{BalanceId, BookTable, ExtractSizes, Journal, Movement, ordered_movements},
    decimal::Decimal,
    keyed::Moment,
    state::StateError,
    types::{Hash, RulesVersion},
};

/// Limit: how often a keeper drops payments from a set that it tries to net. Then it gives up on
/// that set.
const NETTING_PASSES: usize = 16;
/// Limit: how often a keeper nets one set, if some of its transactions fail other checks.
const NETTING_ATTEMPTS: usize = 3;

/// Transactions to be netted. They move no more than one decision holds, which bounds the work.
#[derive(Default)]
pub(super) struct NettingSet<'a> {
    candidates: Vec<Candidate<'a>>,
    sizes: ExtractSizes,
}

pub(super) enum NettingOutcome {
    /// In their order. There may be none.
    Accepted(Vec<Hash>),
    /// They fit only a later decision.
    Postponed,
}

impl<'a> NettingSet<'a> {
    /// Skips a transaction that is never netted, or for which there is no room.
    pub fn add(&mut self, candidate: Candidate<'a>) {
        let mut sizes = self.sizes.clone();
        let fits = candidate.moved.iter().all(|record| sizes.add(&record.transfers));
        if fits
            && candidate.inputs.is_empty()
            && candidate.issued_assets().next().is_none()
            && !movements(&candidate).any(|(id, movement)| id.prevents_netting(&movement))
        {
            self.sizes = sizes;
            self.candidates.push(candidate);
        }
    }

    /// Adds those that are covered together to the decision.
    pub fn settle(mut self, progress: &mut Progress<'_, 'a>) -> Result<NettingOutcome, StateError> {
        for _ in 0..NETTING_ATTEMPTS {
            let Some(journal) = self.keep_covered(progress)? else { break };
            let mut accepted = progress.accepted.clone();
            let mut failed = BTreeSet::new();
            for candidate in &self.candidates {
                // An earlier candidate may have revised the same record.
                let checked = match progress.rows(candidate.transaction, &accepted)? {
                    Some(_) => progress.check(candidate, &accepted)?,
                    None => Err(Verdict::Refuse),
                };
                match checked {
                    Ok(additions) => accepted.add(candidate, additions, progress.books.registry),
                    Err(Verdict::Postpone) => return Ok(NettingOutcome::Postponed),
                    Err(_) => failed.extend([candidate.transaction.id]),
                }
            }
            if !failed.is_empty() {
                self.remove(&failed);
                continue;
            }
            if progress.releases_too_much(&self.candidates)? {
                break;
            }

            let ids = self.candidates.iter().map(|candidate| candidate.transaction.id).collect();
            progress.journal = journal;
            progress.accepted = accepted;
            self.candidates.into_iter().for_each(|candidate| progress.add_to_extracts(candidate));
            return Ok(NettingOutcome::Accepted(ids));
        }
        Ok(NettingOutcome::Accepted(vec![]))
    }

    /// Returns the balances after the remaining candidates. `None` if it finds no covered subset.
    fn keep_covered(&mut self, progress: &Progress<'_, 'a>) -> Result<Option<Journal>, StateError> {
        if self.candidates.is_empty() {
            return Ok(None);
        }
        let table = BookTable::at(progress.books.books, Moment::LATEST);
        let mut journal = progress.journal.clone();
        for pass in 0..NETTING_PASSES {
            let mut all: Vec<_> = self.candidates.iter().flat_map(movements).collect();
            // With credits first, the journal names the first payment that exceeds all that its
            // account gets.
            all.sort_by_key(|(_, movement)| movement.change().available() < Decimal::ZERO);
            let sources: Vec<_> = all.iter().map(|(_, movement)| movement.transaction).collect();
            let uncovered = journal.try_add_all(all, &table, progress.books.registry)?;
            if uncovered.is_empty() {
                return Ok((!self.candidates.is_empty()).then_some(journal));
            }
            self.remove(&uncovered.iter().map(|uncovered| sources[uncovered.position]).collect());
            // Otherwise one account with many uncovered payments would use up the passes of all
            // others.
            if pass >= NETTING_PASSES / 2 {
                let short: BTreeSet<_> = uncovered.iter().map(|uncovered| &uncovered.id).collect();
                let draws = |(id, movement): (BalanceId, Movement)| {
                    short.contains(&id) && movement.amount < movement.reserved
                };
                self.candidates.retain(|candidate| !movements(candidate).any(draws));
            }
        }
        Ok(None)
    }

    fn remove(&mut self, transactions: &BTreeSet<Hash>) {
        self.candidates.retain(|candidate| !transactions.contains(&candidate.transaction.id));
    }
}

fn movements(candidate: &Candidate<'_>) -> impl Iterator<Item = (BalanceId, Movement)> {
    // A keeper decides only under rules that order movements alike.
    let rules = RulesVersion::LATEST;
    ordered_movements(rules, candidate.transaction.id, &candidate.moved)
        .map(|(id, movement, _)| (id, movement))
}
