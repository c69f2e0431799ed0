//! Commits the rows of a sheet that are new or changed. The ledger itself says what is left to do,
//! so a load needs no journal, and can be repeated from any machine.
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
mod paging;
mod pass;
mod rings;

use std::{cell::RefCell, collections::BTreeMap, mem};

use futures_util::{StreamExt as _, stream};
use minidlt_core::types::Name;
use minidlt_rules::{api::rows::ComparedRow, private_keyed::TagSecret};

pub use self::backlog::Unsent;
use self::{
    backlog::Backlog,
    pass::{Ending, Failure, Pass, Schedule},
};
use crate::{
    batches::{by_parties, waits_for},
    catalog::TypeCatalog,
    derived::{DerivedChange, objection},
    error::{Error, Reason, Result},
    host::Host,
    inbox::Offer,
    kept::computed_digest,
    private::{agree_on_secret, with_tag},
    sheet::{Change, InputRow, Sheet, pages},
    survey::{Counts, Plan},
    verdict::{consented_version, replaced, takes_step},
};

/// Limit: rounds in a row in which conflicts let no row be committed. Then the load fails.
pub(crate) const IDLE_ROUNDS: u32 = 3;

pub type InputRows<'a, E> = Box<dyn Iterator<Item = Result<InputRow, E>> + 'a>;

pub(crate) fn in_memory<'a, E: 'a>(rows: &'a [InputRow]) -> InputRows<'a, E> {
    Box::new(rows.iter().cloned().map(Ok))
}

pub struct Load<'a, H: Host> {
    host: &'a H,
    sheet: Sheet,
    types: TypeCatalog,
    /// Reads all rows, from the first. Only one reading may be under way.
    rows: Box<dyn Fn() -> InputRows<'a, H::Error> + 'a>,
    /// The pages under way share it. It is never borrowed across a wait.
    backlog: RefCell<Backlog<H::Error>>,
}

/// Which rows are committed, and how.
#[derive(Debug, Clone, Copy)]
pub struct Sending {
    /// Most rows of a transaction.
    pub most: usize,
    /// Whether each transaction waits for the one before. It always does if rows refer to each
    /// other.
    pub in_order: bool,
    /// Whether to commit only what must be on the ledger before the waiting rows are proposed.
    pub before_proposals: bool,
}

impl<'a, H: Host> Load<'a, H> {
    pub fn new(
        host: &'a H,
        sheet: Sheet,
        rows: impl Fn() -> InputRows<'a, H::Error> + 'a,
        plan: Plan,
    ) -> Self {
        Self {
            host,
            types: sheet.types(),
            sheet,
            rows: Box::new(rows),
            backlog: Backlog::new(plan).into(),
        }
    }

    /// The rows that are committed or skipped.
    pub fn counts(&self) -> Counts {
        self.backlog.borrow().plan.counts
    }

    /// How many rows are still to be committed.
    pub fn left(&self) -> u64 {
        self.backlog.borrow().plan.open.iter().flatten().count() as u64
    }

    /// The breaks, and the matches that need more people. The caller must propose these after a
    /// run.
    pub fn take_breaks(&self) -> Vec<Change> {
        mem::take(&mut self.backlog.borrow_mut().breaks)
    }

    /// The caller must report these at the end.
    pub fn take_unsent(&self) -> Vec<Unsent<H::Error>> {
        mem::take(&mut self.backlog.borrow_mut().unsent)
    }

    /// The caller must report these at the end, too.
    pub fn deferred_by_cause(&self) -> BTreeMap<String, Vec<usize>> {
        self.backlog.borrow().plan.deferred_by_cause()
    }

    /// Has all open rows compared again before they are sent.
    pub fn forget_changes(&self) {
        self.backlog.borrow_mut().plan.kept.clear();
    }

    /// Has the proposals signed that equal rows, which are then done.
    pub async fn sign_waiting<T>(
        &self,
        sign: impl AsyncFn(&Offer) -> Result<T, H::Error>,
    ) -> Result<Vec<T>, H::Error> {
        let offers = mem::take(&mut self.backlog.borrow_mut().plan.offers);
        let mut signed = Vec::new();
        for offer in offers {
            signed.push(sign(&offer).await?);
            self.backlog.borrow_mut().close_signed(&offer);
        }
        Ok(signed)
    }

    /// Commits the secrets that the holders of new rows lack.
    pub async fn agree_on_secrets<T>(
        &self,
        commit: impl AsyncFn(&[Change]) -> Result<T, H::Error>,
    ) -> Result<(), H::Error> {
        let sets = mem::take(&mut self.backlog.borrow_mut().plan.without_secret);
        let agree = async |holders: Vec<Name>| match agree_on_secret(
            self.host,
            (&self.sheet.record_type, &holders),
            &commit,
        )
        .await
        {
            Ok(sent) => Ok(sent.map(|secret| (holders, secret))),
            Err(error) => self.set_aside(&holders, error).map(|()| None),
        };
        let outcomes: Vec<_> =
            stream::iter(sets).map(&agree).buffer_unordered(H::PRIVATE_AT_ONCE).collect().await;
        let sent = outcomes.into_iter().collect::<Result<Vec<_>, H::Error>>()?;
        self.adopt_secrets(sent.into_iter().flatten()).await
    }

    /// Uses a secret for the kept changes of its holders if the node gives one of their rows the
    /// same tag and fields.
    async fn adopt_secrets(
        &self,
        sent: impl Iterator<Item = (Vec<Name>, TagSecret)>,
    ) -> Result<(), H::Error> {
        let mut samples = BTreeMap::new();
        for (holders, secret) in sent {
            samples.extend(
                self.backlog.borrow().first_kept_creation(&holders).map(|row| (row, secret)),
            );
        }
        if samples.is_empty() {
            return Ok(());
        }
        let rows = self.rows_among(&samples)?;
        for (row, verdict) in rows.iter().zip(self.sheet.compare(self.host, &rows).await?) {
            let mut backlog = self.backlog.borrow_mut();
            if let Some(secret) = samples.remove(&row.number)
                && let Some(kept) = backlog.plan.kept.get(row)
                && let Some(Change { private, .. }) =
                    with_tag(kept, &secret, &self.sheet.options.rules)
                && verdict.private.as_ref() == Some(&private)
            {
                backlog.secrets.insert(private.holders, secret);
            }
        }
        Ok(())
    }

    fn rows_among<T>(&self, wanted: &BTreeMap<usize, T>) -> Result<Vec<InputRow>, H::Error> {
        let rows = (self.rows)()
            .filter(|row| row.as_ref().map_or(true, |row| wanted.contains_key(&row.number)));
        rows.take(wanted.len()).collect()
    }

    /// Lets the load continue without these holders, if the error is theirs. Otherwise returns it.
    fn set_aside(&self, holders: &[Name], error: Error<H::Error>) -> Result<(), H::Error> {
        let may_have_others = !holders.is_empty() && self.sheet.options.holders.is_none();
        let mut backlog = self.backlog.borrow_mut();
        let rows = backlog.open_rows_of(holders);
        match error {
            Error::Host { kind, cause }
                if kind == "private-not-held" && may_have_others && !rows.is_empty() =>
            {
                backlog.set_aside(Unsent {
                    holders: holders.to_vec(),
                    rows,
                    cause,
                    is_refused: false,
                });
                Ok(())
            }
            error => Err(error),
        }
    }

    /// The open rows, each after those that it refers to.
    pub fn pages(&self, most: usize) -> impl Iterator<Item = Result<Vec<InputRow>, H::Error>> {
        let rows: InputRows<'_, H::Error> = match paging::sections(&self.backlog.borrow()) {
            Some(sections) => {
                Box::new(sections.into_iter().flat_map(move |section| section.pick((self.rows)())))
            }
            None => (self.rows)(),
        };
        pages(
            rows.filter(move |row| {
                row.as_ref().map_or(true, |row| self.backlog.borrow().is_due(row.number))
            }),
            most,
        )
    }

    /// The changes of a page. Rows that no longer need one are skipped.
    pub async fn changes(&self, rows: Vec<InputRow>) -> Result<Vec<Change>, H::Error> {
        let mut changes: Vec<_> = rows
            .iter()
            .map(|row| self.backlog.borrow().kept_change(row, &self.sheet.options.rules))
            .collect();
        let (places, unknown): (Vec<_>, Vec<_>) =
            rows.into_iter().enumerate().filter(|(at, _)| changes[*at].is_none()).unzip();
        let verdicts = self.sheet.compare(self.host, &unknown).await?;
        for ((at, row), verdict) in places.into_iter().zip(unknown).zip(verdicts) {
            changes[at] = self.change_of(&row, &verdict)?;
            if changes[at].is_none() {
                self.backlog.borrow_mut().close(row.number, verdict.status, verdict.matching);
            }
        }

        let links = &self.backlog.borrow().plan.links;
        let complete = |change: Change| {
            let after = links.get(change.row).cloned().unwrap_or_default();
            Change { after, is_batched: self.sheet.is_batched(), ..change }
        };
        Ok(changes.into_iter().flatten().map(complete).collect())
    }

    /// The change of a row that was compared again. It must not do more than the user has seen in
    /// the survey.
    fn change_of(&self, row: &InputRow, verdict: &ComparedRow) -> Result<Option<Change>, H::Error> {
        let refuse = |reason: Reason| Err(Error::Row(reason.at(row.number, verdict).into()));
        let derived = DerivedChange::of::<H::Error>(&self.sheet, &self.types, row, verdict)?;
        if let Some(reason) = objection(&self.sheet, row, verdict, derived.as_ref()) {
            return refuse(reason);
        }
        let Some((derived, revision)) = derived.zip(replaced(verdict)) else { return Ok(None) };
        let plan = &self.backlog.borrow().plan;
        // The row would undo that revision. But if both parties report at once, the slower one
        // matches.
        if plan.open[row.number] != Some(revision) && !takes_step(verdict.matching) {
            return refuse(Reason::Overtaken { revision });
        }
        if plan.versions[row.number]
            .zip(consented_version(verdict))
            .is_some_and(|(seen, now)| seen != now)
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

    /// Takes those rows of a page out of the load that people must sign, or `all` rows, so that
    /// they can be proposed.
    pub async fn take_waiting(
        &self,
        page: Vec<InputRow>,
        all: bool,
    ) -> Result<Vec<Change>, H::Error> {
        let changes = self.changes(page).await?;
        let waits = |batch: &Vec<Change>| waits_for(batch).is_some();
        let taken = if all {
            changes
        } else {
            by_parties(changes).into_iter().filter(waits).flatten().collect()
        };
        taken.iter().for_each(|change| self.backlog.borrow_mut().take_out(change));
        Ok(taken)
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
        while let left @ 1.. = self.left() {
            let unsent = self.backlog.borrow().unsent.len();
            let ending = Pass::new(self, &schedule, &mut report).run(&commit).await;
            let is_idle = self.left() == left && self.backlog.borrow().unsent.len() == unsent;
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

    /// Succeeds if another pass may do better.
    async fn recover(&self, Failure { error, sent }: Failure<H::Error>) -> Result<(), H::Error> {
        if error.is_conflict() {
            self.host.pause().await;
            return Ok(());
        }
        let is_refusal =
            !sent.is_empty() && matches!(&error, Error::Host { kind, .. } if !kind.is_empty());
        if !is_refusal {
            return Err(error);
        }
        match self.are_outdated(&sent).await {
            Ok(true) => Ok(()),
            // Unlike the refusal of a transaction, this names the row.
            Err(of_row @ Error::Row(_)) => Err(of_row),
            Ok(false) | Err(_) => Err(error),
        }
    }

    /// Whether the rows of these changes give others by now.
    async fn are_outdated(&self, sent: &[Change]) -> Result<bool, H::Error> {
        let sent: BTreeMap<_, _> = sent.iter().map(|change| (change.row, change)).collect();
        let rows = self.rows_among(&sent)?;
        let mut differs = false;
        for (row, verdict) in rows.iter().zip(self.sheet.compare(self.host, &rows).await?) {
            let Some(new) = self.change_of(row, &verdict)? else { continue };
            let old = sent[&row.number];
            differs |= new.edit != old.edit || new.private != old.private;
        }
        Ok(differs)
    }
}
