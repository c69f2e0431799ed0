//! Commits the rows of a sheet that are new or changed. The ledger itself says what is left to do, so a load needs no
//! journal, and can be repeated from any machine.
//!
//! ```text
//! survey ─▶ open rows ─ compare ─▶ changes ─▶ transactions ─▶ committed
//!               ▲                                  │
//!               └───────────── conflict ───────────┘
//! ```

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
    iter, mem,
};

use futures_util::{StreamExt as _, stream};
use minidlt_core::types::Name;
use minidlt_rules::{
    keyed::Matching,
    rows::{ComparedRow, RowStatus},
};

use crate::{
    batches::{by_parties, cut, send_all, waits_for},
    error::{Error, REFUSED_BY_KEEPER, Reason, Result},
    host::Host,
    inbox::Offer,
    order::groups,
    private::agree_on_secret,
    sheet::{Change, InputRow, Sheet, pages, replaced, takes_step, waits_for_party},
    survey::{Counts, Plan},
};

/// Limit: most pages of rows that are being compared or wait for their commit at one time.
const PAGES_UNDER_WAY: usize = 4;
/// Limit: rounds in a row in which conflicts let no row be committed. Then the load fails.
pub(crate) const IDLE_ROUNDS: u32 = 3;
/// Limit: bytes of the rows that are in memory to be reordered. A longer file is read several times.
const REORDERED_BYTES: usize = 16 << 20;

pub type InputRows<'a, E> = Box<dyn Iterator<Item = Result<InputRow, E>> + 'a>;

pub(crate) fn in_memory<'a, E: 'a>(rows: &'a [InputRow]) -> InputRows<'a, E> {
    Box::new(rows.iter().cloned().map(Ok))
}

pub struct Load<'a, H: Host> {
    host: &'a H,
    sheet: Sheet,
    /// Reads all rows, from the first.
    rows: Box<dyn Fn() -> InputRows<'a, H::Error> + 'a>,
    plan: RefCell<Plan>,
    /// The rows that were taken out to be proposed.
    waiting: RefCell<BTreeSet<usize>>,
    /// The breaks, and the matches that need more people. The caller must propose these after a run.
    pub breaks: RefCell<Vec<Change>>,
    /// The caller must report these at the end.
    pub unsent: RefCell<Vec<Unsent<H::Error>>>,
    /// The survey's verdicts on the first rows, if the caller kept them. They save a second comparison.
    pub verdicts: RefCell<Vec<ComparedRow>>,
}

/// Rows that were set aside, because a holder did not take one of them, or their keeper refused them.
pub struct Unsent<E> {
    pub holders: Vec<Name>,
    /// With those that depend on them. Never empty.
    pub rows: BTreeSet<usize>,
    pub cause: E,
    pub is_refused: bool,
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
        plan.counts = plan.skipped;
        let (waiting, breaks, unsent, verdicts) = Default::default();
        Self { host, sheet, rows: Box::new(rows), plan: plan.into(), waiting, breaks, unsent, verdicts }
    }

    /// The rows that are committed or skipped.
    pub fn counts(&self) -> Counts {
        self.plan.borrow().counts
    }

    /// How many rows are still to be committed.
    pub fn left(&self) -> u64 {
        self.plan.borrow().open.iter().flatten().count() as u64
    }

    /// The caller must report these at the end, too.
    pub fn deferred_by_cause(&self) -> BTreeMap<String, Vec<usize>> {
        self.plan.borrow().deferred_by_cause()
    }

    /// Has the proposals signed that equal rows, which are then done.
    pub async fn sign_waiting<T>(&self, sign: impl AsyncFn(&Offer) -> Result<T, H::Error>) -> Result<Vec<T>, H::Error> {
        let (offers, mut signed) = (mem::take(&mut self.plan.borrow_mut().offers), Vec::new());
        for offer in offers {
            signed.push(sign(&offer).await?);
            let mut plan = self.plan.borrow_mut();
            offer.rows.iter().for_each(|row| plan.open[*row] = None);
            plan.counts.signed += offer.rows.len() as u64;
        }
        Ok(signed)
    }

    /// Commits the secrets that the holders of new rows lack.
    pub async fn agree_on_secrets<T>(
        &self,
        commit: impl AsyncFn(&[Change]) -> Result<T, H::Error>,
    ) -> Result<(), H::Error> {
        let sets = mem::take(&mut self.plan.borrow_mut().without_secret);
        let agree = async |holders: Vec<Name>| {
            self.forget_verdicts();
            let agreed = agree_on_secret(self.host, (&self.sheet.record_type, &holders), &commit).await;
            agreed.or_else(|error| self.set_aside(&holders, error))
        };
        let outcomes: Vec<_> = stream::iter(sets).map(&agree).buffer_unordered(H::PRIVATE_AT_ONCE).collect().await;
        outcomes.into_iter().collect()
    }

    /// Lets the load continue without these holders, if the error is theirs. Otherwise returns it.
    fn set_aside(&self, holders: &[Name], error: Error<H::Error>) -> Result<(), H::Error> {
        let may_have_others = !holders.is_empty() && self.sheet.options.holders.is_none();
        let plan = self.plan.borrow();
        let theirs = plan.audiences.0.iter().filter(|(audience, _)| audience.holders == holders);
        let theirs = theirs.flat_map(|(_, rows)| rows).copied().filter(|row| plan.open[*row].is_some());
        let theirs: BTreeSet<_> = theirs.collect();
        match error {
            Error::Host { kind, cause } if kind == "private-not-held" && may_have_others && !theirs.is_empty() => {
                self.leave_out(Unsent { holders: holders.to_vec(), rows: theirs, cause, is_refused: false });
                Ok(())
            }
            error => Err(error),
        }
    }

    /// Returns whether other rows depend on them.
    fn leave_out(&self, unsent: Unsent<H::Error>) -> bool {
        let mut rows = self.with_dependents(unsent.rows.clone());
        rows.retain(|row| self.is_due(*row));
        let has_dependents = !rows.is_subset(&unsent.rows);
        self.unsent.borrow_mut().extend((!rows.is_empty()).then(|| Unsent { rows, ..unsent }));
        has_dependents
    }

    fn is_due(&self, row: usize) -> bool {
        self.plan.borrow().open.get(row).is_some_and(Option::is_some)
            && !self.plan.borrow().deferred.contains_key(&row)
            && self.unsent.borrow().iter().all(|unsent| !unsent.rows.contains(&row))
    }

    /// The open rows, each after those that it refers to.
    pub fn pages(&self, most: usize) -> impl Iterator<Item = Result<Vec<InputRow>, H::Error>> {
        let rows: InputRows<'_, H::Error> = match self.order() {
            Some(order) => Box::new(self.reordered(order)),
            None => (self.rows)(),
        };
        pages(rows.filter(move |row| row.as_ref().map_or(true, |row| self.is_due(row.number))), most)
    }

    /// Groups of rows in the order of sending, unless that is the file's.
    fn order(&self) -> Option<Vec<Vec<usize>>> {
        let plan = self.plan.borrow();
        if !plan.waves.is_empty() {
            let (holders, mut groups) = (plan.holders(), groups(&plan.links));
            groups.sort_by_key(|group| (plan.waves[group[0]], holders[group[0]]));
            return Some(groups);
        }
        if plan.links.is_empty() && plan.audiences.0.len() > 1 {
            // Batches are full only if the rows of a page have the same holders.
            let (holders, mut rows) = (plan.holders(), Vec::from_iter(0..plan.open.len()));
            rows.sort_by_key(|row| holders[*row]);
            return Some(rows.into_iter().filter(|row| self.is_due(*row)).map(|row| vec![row]).collect());
        }
        let looks_ahead = plan.links.iter().enumerate().any(|(row, to)| to.iter().any(|to| row < *to));
        looks_ahead.then(|| groups(&plan.links))
    }

    fn reordered(&self, order: Vec<Vec<usize>>) -> impl Iterator<Item = Result<InputRow, H::Error>> {
        let mut groups = order.into_iter();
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
        let kept = |row: &InputRow| {
            self.verdicts.borrow().get(row.number).cloned().or_else(|| self.plan.borrow().remembered(row))
        };
        let kept = rows.iter().map(kept).collect();
        let verdicts = if let Some(kept) = kept { kept } else { self.sheet.compare(self.host, &rows).await? };
        let mut changes = Vec::new();
        for (row, verdict) in rows.into_iter().zip(verdicts) {
            // The user has not seen such a revision, and would undo it.
            let unseen = replaced(&verdict).filter(|revision| Some(*revision) != self.plan.borrow().open[row.number]);
            // If both parties report at once, the slower one matches.
            let unseen = unseen.filter(|_| !takes_step(verdict.matching));
            match self.sheet.objection(&row, &verdict).or(unseen.map(|revision| Reason::Overtaken { revision })) {
                Some(reason) => return Err(Error::Row(reason.at(row.number, &verdict).into())),
                None if replaced(&verdict).is_some() => {
                    self.check_audience(row.number, &verdict)?;
                    let after = self.plan.borrow().links.get(row.number).cloned().unwrap_or_default();
                    changes.push(Change { after, ..self.sheet.change(row, verdict)? });
                }
                None => self.close(row.number, verdict.status, verdict.matching),
            }
        }
        Ok(changes)
    }

    fn forget_verdicts(&self) {
        self.verdicts.take();
        self.plan.borrow_mut().new_rows = Vec::new();
    }

    /// The user has seen only the recipients that the survey found.
    fn check_audience(&self, row: usize, verdict: &ComparedRow) -> Result<(), H::Error> {
        if self.plan.borrow().has_audience(row, &self.sheet.fields_of::<H::Error>(verdict)?.into()) {
            return Ok(());
        }
        let detail = "its holders or readers changed during the load; review them, and load it again";
        Err(Error::Row(Reason::refused("wrong-holders", detail).at(row, verdict).into()))
    }

    fn close(&self, row: usize, status: RowStatus, matching: Option<Matching>) {
        let mut plan = self.plan.borrow_mut();
        plan.open[row] = None;
        plan.counts.add(status, matching, "");
        // It may have been under way when its holders were set aside.
        self.unsent.borrow_mut().retain_mut(|unsent| !unsent.rows.remove(&row) || !unsent.rows.is_empty());
    }

    /// Takes those rows of a page out of the load that people must sign, or `all` rows, so that they can be proposed.
    pub async fn take_waiting(&self, page: Vec<InputRow>, all: bool) -> Result<Vec<Change>, H::Error> {
        let changes = self.changes(page).await?;
        let waits = |batch: &Vec<Change>| waits_for(batch).is_some();
        let taken = if all { changes } else { by_parties(changes).into_iter().filter(waits).flatten().collect() };
        taken.iter().for_each(|change| self.take_out(change));
        Ok(taken)
    }

    fn take_out(&self, change: &Change) {
        let mut plan = self.plan.borrow_mut();
        plan.open[change.row] = None;
        plan.counts.breaks += u64::from(change.is_break());
        self.waiting.borrow_mut().insert(change.row);
    }

    /// Whether a row that is to be proposed refers to one that is still to be committed.
    fn has_prerequisites(&self) -> bool {
        let Plan { links, open, .. } = &*self.plan.borrow();
        self.waiting.borrow().iter().filter_map(|row| links.get(*row)).flatten().any(|to| open[*to].is_some())
    }

    /// These rows, and all that depend on them.
    fn with_dependents(&self, mut blocked: BTreeSet<usize>) -> BTreeSet<usize> {
        let links = &self.plan.borrow().links;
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
        let (waves, has_links) = (self.plan.borrow().waves.clone(), !self.plan.borrow().links.is_empty());
        let is_serial = in_order || (has_links && waves.is_empty()) || self.plan.borrow().audiences.0.is_empty();
        let (in_order, at_once) = (in_order || has_links, if is_serial { 1 } else { H::PRIVATE_AT_ONCE });
        let blocked =
            if before_proposals { self.with_dependents(self.waiting.borrow().clone()) } else { BTreeSet::new() };
        let (report, failure) = (RefCell::new(report), RefCell::new(None::<Error<H::Error>>));
        // The pages under way may have rows that were set aside since.
        let must_restart = Cell::new(false);
        // Without the rows that failed, a key in a later row could mean another organisation's record.
        let continues =
            || !must_restart.get() && failure.borrow().as_ref().is_none_or(|error| error.is_conflict() && !in_order);
        let fail = |error| {
            self.forget_verdicts();
            failure.replace(failure.take().into_iter().chain([error]).min_by_key(Error::is_conflict))
        };
        let settle = |part: &[Change], outcome| match outcome {
            Ok(committed) => {
                for Change { row, edit, matching, .. } in part {
                    self.close(
                        *row,
                        if edit.replaces.is_some() { RowStatus::Changed } else { RowStatus::New },
                        *matching,
                    );
                }
                (*report.borrow_mut())(part, committed);
            }
            Err(Error::Host { kind, cause }) if kind == REFUSED_BY_KEEPER => {
                let (holders, rows) = (part[0].private.holders.clone(), part.iter().map(|change| change.row).collect());
                must_restart
                    .set(self.leave_out(Unsent { holders, rows, cause, is_refused: true }) || must_restart.get());
            }
            Err(error) => match self.set_aside(&part[0].private.holders, error) {
                Ok(()) => must_restart.set(true),
                Err(error) => drop(fail(error)),
            },
        };
        let send = async |page: Result<Vec<InputRow>, H::Error>| match async { self.changes(page?).await }.await {
            Ok(mut changes) => {
                let breaks = changes.extract_if(.., |change| waits_for_party(change.matching, &change.waits_for));
                self.breaks.borrow_mut().extend(breaks.inspect(|change| self.take_out(change)));
                changes.retain(|change| !blocked.contains(&change.row));
                let mut by_wave = BTreeMap::<_, Vec<_>>::new();
                changes.into_iter().for_each(|one| by_wave.entry(waves.get(one.row)).or_default().push(one));
                for changes in by_wave.into_values() {
                    let (batches, most) = (by_parties(changes), self.sheet.rows_per_transaction(most));
                    send_all(cut(&batches, most), (at_once, true), &continues, &commit, &settle).await;
                }
            }
            Err(error) => drop(fail(error)),
        };
        let mut idle = 0;
        while let before @ 1.. = self.left() {
            let unsent = self.unsent.borrow().len();
            let pages = stream::iter(self.pages(most).take_while(|_| continues()));
            pages.for_each_concurrent(if in_order { 1 } else { PAGES_UNDER_WAY }, &send).await;
            self.forget_verdicts();
            let restarts = must_restart.take();
            idle = if self.left() == before && self.unsent.borrow().len() == unsent { idle + 1 } else { 0 };
            match failure.take() {
                Some(error) if error.is_conflict() && idle < IDLE_ROUNDS => self.host.pause().await,
                None if restarts && idle < IDLE_ROUNDS => {}
                None if restarts => return Err(Error::Node("other holders than before; try again")),
                failure => return failure.map_or(Ok(()), Err),
            }
        }
        Ok(())
    }
}
