//! Commits the rows of a sheet that are new or changed. The ledger itself says what is left to do,
//! so a load needs no journal, and can be repeated from any machine.
//!
//! A [`Load`] offers the single stages, and [`delivery`] puts them in order. Settlement runs and
//! upgrades use only some of them.
//!
//! ```text
//!                            ┌─ kept by the survey ─┐
//! plan ─▶ backlog ─▶ pages ──┤                      ├─▶ changes ─▶ transactions ─▶ committed
//!            ▲               └─── compared again ───┘      │            │
//!            │                                          proposed        ├─▶ set aside
//!            └───────────────── conflict: forget what is kept ──────────┘
//! ```
//!
//! A kept change may be out of date. That is safe: it names the revision, version, readers and
//! deadline that the survey found, and nodes refuse it if these no longer hold. Rows are compared
//! again in these cases:
//!
//! | case | rows |
//! |---|---|
//! | a transaction fails, and neither a holder nor the keeper is the cause | all that are left |
//! | the load has signed a proposal, and rows depend on each other | all that are left |
//! | the caller has waited, and calls [`Load::forget_changes`] | all that are left |
//! | the load has sent the first secret of some holders | one of theirs, to confirm the tags that it computes |
//! | another's secret came first, or the type is not private | all of theirs |
//! | the file has changed | those that differ |
//! | the limit of memory is reached | the later ones |

mod backlog;
pub mod delivery;
mod paging;
mod pass;
mod rings;
mod secrets;

use std::{cell::RefCell, collections::BTreeMap, mem};

use minidlt_core::types::Name;
use minidlt_rules::api::rows::ComparedRow;

pub use self::backlog::Unsent;
use self::{
    backlog::Backlog,
    pass::{Ending, Failure, Pass, Schedule},
};
use crate::{
    batches::{by_parties, waits_for},
    catalog::TypeCatalog,
    derived::DerivedChange,
    error::{Error, Reason, Result},
    host::Host,
    inbox::Offer,
    kept::computed_digest,
    objections::objection,
    sheet::{Change, InputRow, Sheet, pages},
    survey::{Counts, Plan},
    verdict::{consented_version, replaced, takes_step},
};

/// Limit: rounds in a row in which conflicts let no row be committed. Then the load fails.
pub(crate) const IDLE_ROUNDS: u32 = 3;

/// One reading of a sheet, from its first row.
pub type InputRows<'a, E> = Box<dyn Iterator<Item = Result<InputRow, E>> + 'a>;

pub(crate) fn in_memory<'a, E: 'a>(rows: &'a [InputRow]) -> InputRows<'a, E> {
    Box::new(rows.iter().cloned().map(Ok))
}

/// A surveyed sheet on its way to the ledger. A row is *open* until it is committed, found to need
/// no change, or taken out for a proposal.
pub struct Load<'a, H: Host> {
    host: &'a H,
    sheet: Sheet,
    types: TypeCatalog,
    /// Reads all rows, from the first. Only one reading may be under way.
    read_rows: Box<dyn Fn() -> InputRows<'a, H::Error> + 'a>,
    /// The pages under way share the backlog. It is never borrowed across a wait.
    backlog: RefCell<Backlog<H::Error>>,
}

/// Which rows are committed, and how.
#[derive(Debug, Clone, Copy)]
pub struct Sending {
    /// The largest number of rows in a transaction.
    pub most: usize,
    /// Whether each transaction waits for the one before. It always does if rows refer to each
    /// other.
    pub in_order: bool,
    /// Whether to commit only what must be on the ledger before the waiting rows are proposed.
    pub before_proposals: bool,
}

/// Which open rows are proposed instead of committed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RowsToPropose {
    /// The rows that other people must sign, and any that must share a transaction with them.
    Waiting,
    All,
}

impl<'a, H: Host> Load<'a, H> {
    pub fn new(
        host: &'a H,
        sheet: Sheet,
        read_rows: impl Fn() -> InputRows<'a, H::Error> + 'a,
        plan: Plan,
    ) -> Self {
        Self {
            host,
            types: sheet.types(),
            sheet,
            read_rows: Box::new(read_rows),
            backlog: RefCell::new(Backlog::new(plan)),
        }
    }

    /// Counts the rows that are committed or skipped.
    pub fn counts(&self) -> Counts {
        self.backlog.borrow().plan.counts
    }

    /// Returns how many rows are still to be committed.
    pub fn left(&self) -> u64 {
        self.backlog.borrow().plan.open.iter().flatten().count() as u64
    }

    /// Takes the breaks, and the matches that need more people. The caller must propose them after
    /// a run.
    pub fn take_breaks(&self) -> Vec<Change> {
        mem::take(&mut self.backlog.borrow_mut().breaks)
    }

    /// Takes the rows that were set aside. The caller must report them at the end.
    pub fn take_unsent(&self) -> Vec<Unsent<H::Error>> {
        mem::take(&mut self.backlog.borrow_mut().unsent)
    }

    /// Returns the rows that need a private content which the node lacks. The caller must report
    /// them at the end.
    pub fn deferred_by_cause(&self) -> BTreeMap<String, Vec<usize>> {
        self.backlog.borrow().plan.deferred_by_cause()
    }

    /// Drops the changes that the survey kept, so that all open rows are compared again.
    pub fn forget_changes(&self) {
        self.backlog.borrow_mut().plan.kept.clear();
    }

    /// Commits the secrets that the holders of new rows lack.
    pub async fn agree_on_secrets<T>(
        &self,
        commit: impl AsyncFn(&[Change]) -> Result<T, H::Error>,
    ) -> Result<(), H::Error> {
        let new_secrets = secrets::commit_missing(self, commit).await?;
        secrets::adopt(self, new_secrets).await
    }

    /// Signs the waiting proposals whose edits all equal rows, and closes those rows.
    pub async fn sign_waiting<T>(
        &self,
        sign: impl AsyncFn(&Offer) -> Result<T, H::Error>,
    ) -> Result<Vec<T>, H::Error> {
        let offers = mem::take(&mut self.backlog.borrow_mut().plan.offers);

        let mut results = Vec::new();
        for offer in offers {
            results.push(sign(&offer).await?);
            self.backlog.borrow_mut().close_signed(&offer);
        }
        Ok(results)
    }

    /// Takes rows of a page out of the load, and returns their changes to be proposed.
    pub async fn take_waiting(
        &self,
        page: Vec<InputRow>,
        rows: RowsToPropose,
    ) -> Result<Vec<Change>, H::Error> {
        let mut changes = self.changes(page).await?;
        if rows == RowsToPropose::Waiting {
            changes = only_waiting(changes);
        }

        for change in &changes {
            self.backlog.borrow_mut().take_out(change);
        }
        Ok(changes)
    }

    /// Commits the open rows, and reports each transaction that took effect.
    pub async fn run<T>(
        &self,
        sending: Sending,
        commit: impl AsyncFn(&[Change]) -> Result<T, H::Error>,
        mut report: impl FnMut(&[Change], T),
    ) -> Result<(), H::Error> {
        if sending.before_proposals && !self.backlog.borrow().has_prerequisites() {
            return Ok(());
        }

        let schedule = Schedule::new(self, sending);
        let mut idle_rounds = 0;
        while self.left() > 0 {
            let left_before = self.left();
            let unsent_before = self.backlog.borrow().unsent.len();
            let ending = Pass::new(self, &schedule, &mut report).run(&commit).await;

            let is_idle =
                self.left() == left_before && self.backlog.borrow().unsent.len() == unsent_before;
            idle_rounds = if is_idle { idle_rounds + 1 } else { 0 };
            let may_repeat = idle_rounds < IDLE_ROUNDS;

            match ending {
                Ending::Complete => break,
                Ending::Restart if may_repeat => {}
                Ending::Restart => return Err(Error::Node("other holders than before; try again")),
                Ending::Failed(failure) if may_repeat => self.recover(failure).await?,
                Ending::Failed(failure) => return Err(failure.error),
            }
        }
        Ok(())
    }

    /// Returns the rows that are due in pages, each row after those that it refers to.
    pub fn pages(
        &self,
        rows_per_page: usize,
    ) -> impl Iterator<Item = Result<Vec<InputRow>, H::Error>> {
        let rows: InputRows<'_, H::Error> = match paging::sections(&self.backlog.borrow()) {
            Some(sections) => Box::new(
                sections.into_iter().flat_map(move |section| section.pick((self.read_rows)())),
            ),
            None => (self.read_rows)(),
        };

        let due_rows = rows.filter(move |row| match row {
            Ok(row) => self.backlog.borrow().is_due(row.number),
            Err(_) => true,
        });
        pages(due_rows, rows_per_page)
    }

    /// Returns the changes of a page. Rows that no longer need one are closed.
    pub async fn changes(&self, page: Vec<InputRow>) -> Result<Vec<Change>, H::Error> {
        let mut slots = Vec::with_capacity(page.len());
        let mut empty_slots = Vec::new();
        let mut rows_to_compare = Vec::new();
        for row in page {
            let change = self.backlog.borrow().kept_change(&row, &self.sheet.options.rules);
            if change.is_none() {
                empty_slots.push(slots.len());
                rows_to_compare.push(row);
            }
            slots.push(change);
        }

        let verdicts = self.sheet.compare(self.host, &rows_to_compare).await?;
        for ((slot, row), verdict) in empty_slots.into_iter().zip(rows_to_compare).zip(verdicts) {
            slots[slot] = self.change_of(&row, &verdict)?;
            if slots[slot].is_none() {
                self.backlog.borrow_mut().close(row.number, verdict.status, verdict.matching);
            }
        }

        let links = &self.backlog.borrow().plan.links;
        let mut changes: Vec<Change> = slots.into_iter().flatten().collect();
        for change in &mut changes {
            change.after = links.get(change.row).cloned().unwrap_or_default();
            change.is_batched = self.sheet.is_batched();
        }
        Ok(changes)
    }

    /// Returns the change of a row that was compared again, if it still needs one. It must not do
    /// more than the user has seen in the survey.
    fn change_of(&self, row: &InputRow, verdict: &ComparedRow) -> Result<Option<Change>, H::Error> {
        let refuse = |reason: Reason| Err(Error::Row(reason.at(row.number, verdict).into()));

        let derived = DerivedChange::of::<H::Error>(&self.sheet, &self.types, row, verdict)?;
        if let Some(reason) = objection(&self.sheet, row, verdict, derived.as_ref()) {
            return refuse(reason);
        }
        let Some(derived) = derived else { return Ok(None) };
        let Some(revision) = replaced(verdict) else { return Ok(None) };

        // The row would undo a revision that was made after the survey. But if both parties report
        // at once, the slower one matches.
        let plan = &self.backlog.borrow().plan;
        if plan.open[row.number] != Some(revision) && !takes_step(verdict.matching) {
            return refuse(Reason::Overtaken { revision });
        }

        if let Some(surveyed_version) = plan.versions[row.number]
            && let Some(version) = consented_version(verdict)
            && version != surveyed_version
        {
            let detail =
                "its type got a new version during the load; review the type, and load it again";
            return refuse(Reason::refused("stale-revision", detail));
        }

        if plan.computed.get(&row.number).copied() != computed_digest(verdict) {
            let detail =
                "its computed values changed during the load; review them, and load it again";
            return refuse(Reason::refused("stale-revision", detail));
        }

        if !plan.has_audience(row.number, &derived.change.private.clone().into()) {
            let detail =
                "its holders or readers changed during the load; review them, and load it again";
            return refuse(Reason::refused("wrong-holders", detail));
        }

        Ok(Some(derived.change))
    }

    /// Succeeds if another pass may do better than the one that failed.
    async fn recover(&self, failure: Failure<H::Error>) -> Result<(), H::Error> {
        let Failure { error, changes } = failure;
        if error.is_conflict() {
            self.host.pause().await;
            return Ok(());
        }

        let is_refusal = matches!(&error, Error::Host { kind, .. } if !kind.is_empty());
        if changes.is_empty() || !is_refusal {
            return Err(error);
        }

        match self.are_outdated(&changes).await {
            Ok(true) => Ok(()),
            // Unlike the refusal of a transaction, this names the row.
            Err(row_error @ Error::Row(_)) => Err(row_error),
            Ok(false) | Err(_) => Err(error),
        }
    }

    /// Returns whether a new comparison gives any row of these changes a different change.
    async fn are_outdated(&self, changes: &[Change]) -> Result<bool, H::Error> {
        let by_row: BTreeMap<_, _> = changes.iter().map(|change| (change.row, change)).collect();
        let rows = self.rows_among(&by_row)?;
        let verdicts = self.sheet.compare(self.host, &rows).await?;

        let mut differs = false;
        for (row, verdict) in rows.iter().zip(verdicts) {
            let Some(new) = self.change_of(row, &verdict)? else { continue };
            let old = by_row[&row.number];
            differs |= new.edit != old.edit || new.private != old.private;
        }
        Ok(differs)
    }

    /// Reads the rows whose numbers are keys of the map.
    fn rows_among<T>(&self, by_row: &BTreeMap<usize, T>) -> Result<Vec<InputRow>, H::Error> {
        let rows = (self.read_rows)().filter(|row| match row {
            Ok(row) => by_row.contains_key(&row.number),
            Err(_) => true,
        });
        rows.take(by_row.len()).collect()
    }

    /// Lets the load continue without these holders, if the error is theirs. Otherwise returns it.
    fn set_aside(&self, holders: &[Name], error: Error<H::Error>) -> Result<(), H::Error> {
        let may_have_other_holders = !holders.is_empty() && self.sheet.options.holders.is_none();
        if !may_have_other_holders {
            return Err(error);
        }

        let mut backlog = self.backlog.borrow_mut();
        let rows = backlog.open_rows_of(holders);
        match error {
            Error::Host { kind, cause } if kind == "private-not-held" && !rows.is_empty() => {
                let holders = holders.to_vec();
                backlog.set_aside(Unsent { holders, rows, cause, is_refused: false });
                Ok(())
            }
            error => Err(error),
        }
    }
}

/// Keeps the changes that other people must sign, and any that must share a transaction with them.
pub(crate) fn only_waiting(changes: Vec<Change>) -> Vec<Change> {
    by_parties(changes).into_iter().filter(|batch| waits_for(batch).is_some()).flatten().collect()
}
