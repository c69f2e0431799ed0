//! Commits the rows of a sheet that are new or changed. The ledger itself says what is left to do, so a load needs no
//! journal, and can be repeated from any machine.
//!
//! ```text
//! survey ─▶ open rows ─ compare ─▶ changes ─▶ transactions ─▶ committed
//!               ▲                                  │
//!               └───────────── conflict ───────────┘
//! ```

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    iter,
};

use futures_util::{StreamExt as _, stream};
use minidlt_rules::rows::{ComparedRow, RowStatus};

use crate::{
    batches::{by_parties, cut, send_all, waits_for},
    error::{Error, Reason, Result},
    host::Host,
    order::groups,
    sheet::{Change, InputRow, Sheet, pages, replaced},
    survey::{Counts, Plan},
};

/// Limit: most pages of rows that are being compared or wait for their commit at one time.
const PAGES_UNDER_WAY: usize = 4;
/// Limit: rounds in a row in which conflicts let no row be committed. Then the load fails.
const IDLE_ROUNDS: u32 = 3;
/// Limit: bytes of the rows that are in memory to be reordered. A longer file is read several times.
const REORDERED_BYTES: usize = 16 << 20;

pub type InputRows<'a, E> = Box<dyn Iterator<Item = Result<InputRow, E>> + 'a>;

pub struct Load<'a, H: Host> {
    host: &'a H,
    sheet: Sheet,
    /// Reads all rows, from the first.
    rows: Box<dyn Fn() -> InputRows<'a, H::Error> + 'a>,
    plan: RefCell<Plan>,
    /// The rows that were taken out to be proposed.
    waiting: RefCell<BTreeSet<usize>>,
    /// The survey's verdicts on the first rows, if the caller kept them. They save a second comparison.
    pub verdicts: RefCell<Vec<ComparedRow>>,
}

/// Which rows are committed, and how.
#[derive(Debug, Clone, Copy)]
pub struct Sending {
    /// Most rows of a transaction.
    pub most: usize,
    /// Whether each transaction waits for the one before. It always does if rows refer to each other.
    pub in_order: bool,
    /// Whether to commit only what must be on the ledger before the waiting rows are proposed.
    pub before_proposals: bool,
}

impl<'a, H: Host> Load<'a, H> {
    pub fn new(host: &'a H, sheet: Sheet, rows: impl Fn() -> InputRows<'a, H::Error> + 'a, mut plan: Plan) -> Self {
        (plan.counts.new, plan.counts.amended) = (0, 0);
        let (waiting, verdicts) = Default::default();
        Self { host, sheet, rows: Box::new(rows), plan: plan.into(), waiting, verdicts }
    }

    /// The rows that are committed or skipped.
    pub fn counts(&self) -> Counts {
        self.plan.borrow().counts
    }

    /// How many rows are still to be committed.
    pub fn left(&self) -> u64 {
        self.plan.borrow().open.iter().flatten().count() as u64
    }

    /// The open rows, each after those that it refers to.
    pub fn pages(&self, most: usize) -> impl Iterator<Item = Result<Vec<InputRow>, H::Error>> {
        let is_open = |number: usize| self.plan.borrow().open.get(number).is_some_and(Option::is_some);
        let looks_ahead = self.plan.borrow().links.iter().enumerate().any(|(row, to)| to.iter().any(|to| row < *to));
        let rows: InputRows<'_, H::Error> = if looks_ahead { Box::new(self.reordered()) } else { (self.rows)() };
        pages(rows.filter(move |row| row.as_ref().map_or(true, |row| is_open(row.number))), most)
    }

    fn reordered(&self) -> impl Iterator<Item = Result<InputRow, H::Error>> {
        let mut groups = groups(&self.plan.borrow().links).into_iter();
        let part = move || {
            let (mut slots, mut bytes) = (BTreeMap::new(), 0);
            while bytes < REORDERED_BYTES
                && let Some(group) = groups.next()
            {
                for row in &group {
                    bytes += self.plan.borrow().sizes[*row];
                    slots.insert(*row, (slots.len(), group.last() != Some(row)));
                }
            }
            let pick = |row: Result<InputRow, H::Error>| match row {
                Ok(row) => slots.get(&row.number).map(|&(at, is_tied)| (Some(at), Ok(InputRow { is_tied, ..row }))),
                Err(error) => Some((None, Err(error))),
            };
            (!slots.is_empty()).then(|| BTreeMap::from_iter((self.rows)().filter_map(pick)).into_values())
        };
        iter::from_fn(part).flatten()
    }

    /// The changes of a page. Rows that no longer need one are skipped.
    pub async fn changes(&self, rows: Vec<InputRow>) -> Result<Vec<Change>, H::Error> {
        let kept = rows.iter().map(|row| self.verdicts.borrow().get(row.number).cloned()).collect();
        let verdicts = if let Some(kept) = kept { kept } else { self.sheet.compare(self.host, &rows).await? };
        let mut changes = Vec::new();
        for (row, verdict) in rows.into_iter().zip(verdicts) {
            // The user has not seen such a revision, and would undo it.
            let unseen = replaced(&verdict).filter(|revision| Some(*revision) != self.plan.borrow().open[row.number]);
            match self.sheet.objection(&row, &verdict).or(unseen.map(|revision| Reason::Overtaken { revision })) {
                Some(reason) => return Err(Error::Row(reason.at(row.number, &verdict).into())),
                None if replaced(&verdict).is_some() => changes.push(self.sheet.change(row, verdict)?),
                None => self.close(row.number, verdict.status),
            }
        }
        Ok(changes)
    }

    fn close(&self, row: usize, status: RowStatus) {
        let mut plan = self.plan.borrow_mut();
        plan.open[row] = None;
        plan.counts.add(status);
    }

    /// Takes those rows of a page out of the load that people must sign, or `all` rows, so that they can be proposed.
    pub async fn take_waiting(&self, page: Vec<InputRow>, all: bool) -> Result<Vec<Change>, H::Error> {
        let changes = self.changes(page).await?;
        let waits = |batch: &Vec<Change>| waits_for(batch).is_some();
        let taken = if all { changes } else { by_parties(changes).into_iter().filter(waits).flatten().collect() };
        for change in &taken {
            self.plan.borrow_mut().open[change.row] = None;
            self.waiting.borrow_mut().insert(change.row);
        }
        Ok(taken)
    }

    /// Whether a row that is to be proposed refers to one that is still to be committed.
    fn has_prerequisites(&self) -> bool {
        let Plan { links, open, .. } = &*self.plan.borrow();
        self.waiting.borrow().iter().filter_map(|row| links.get(*row)).flatten().any(|to| open[*to].is_some())
    }

    /// The waiting rows, and all that depend on them.
    fn blocked(&self) -> BTreeSet<usize> {
        let (mut blocked, links) = (self.waiting.borrow().clone(), &self.plan.borrow().links);
        for group in groups(links) {
            if group.iter().flat_map(|row| &links[*row]).any(|to| blocked.contains(to)) {
                blocked.extend(group);
            }
        }
        blocked
    }

    /// Commits the open rows, and reports each transaction that took effect.
    pub async fn run<T>(
        &self,
        Sending { most, in_order, before_proposals }: Sending,
        commit: impl AsyncFn(&[Change]) -> Result<T, H::Error>,
        report: impl FnMut(&[Change], T),
    ) -> Result<(), H::Error> {
        if before_proposals && !self.has_prerequisites() {
            return Ok(());
        }
        let in_order = in_order || !self.plan.borrow().links.is_empty();
        let at_once = if in_order || self.sheet.options.holders.is_none() { 1 } else { H::PRIVATE_AT_ONCE };
        let blocked = if before_proposals { self.blocked() } else { BTreeSet::new() };
        let (report, failure) = (RefCell::new(report), RefCell::new(None::<Error<H::Error>>));
        // Without the rows that failed, a key in a later row could mean another organisation's record.
        let continues = || failure.borrow().as_ref().is_none_or(|error| error.is_conflict() && !in_order);
        let fail = |error| failure.replace(failure.take().into_iter().chain([error]).min_by_key(Error::is_conflict));
        let settle = |part: &[Change], outcome| match outcome {
            Ok(committed) => {
                for Change { row, edit, .. } in part {
                    self.close(*row, if edit.replaces.is_some() { RowStatus::Changed } else { RowStatus::New });
                }
                (*report.borrow_mut())(part, committed);
            }
            Err(error) => drop(fail(error)),
        };
        let send = async |page: Result<Vec<InputRow>, H::Error>| match async { self.changes(page?).await }.await {
            Ok(mut changes) => {
                changes.retain(|change| !blocked.contains(&change.row));
                let (batches, most) = (by_parties(changes), self.sheet.rows_per_transaction(most));
                send_all(cut(&batches, most), (at_once, true), &continues, &commit, &settle).await;
            }
            Err(error) => drop(fail(error)),
        };
        let mut idle = 0;
        while let before @ 1.. = self.left() {
            let pages = stream::iter(self.pages(most).take_while(|_| continues()));
            pages.for_each_concurrent(if in_order { 1 } else { PAGES_UNDER_WAY }, &send).await;
            self.verdicts.take();
            idle = if self.left() == before { idle + 1 } else { 0 };
            match failure.take() {
                Some(error) if error.is_conflict() && idle < IDLE_ROUNDS => self.host.pause().await,
                failure => return failure.map_or(Ok(()), Err),
            }
        }
        Ok(())
    }
}
