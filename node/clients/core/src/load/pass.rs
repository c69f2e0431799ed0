//! One pass over the open rows of a load. While some pages wait for their commit, the next is read
//! and signed.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
};

use futures_util::{StreamExt as _, stream};

use super::{
    Load, Sending,
    backlog::Unsent,
    rings::{has_rings, send_rings},
};
use crate::{
    batches::{Pace, by_parties, cut, send_all},
    error::{Error, REFUSED_BY_KEEPER, Result},
    host::Host,
    sheet::{Change, InputRow},
};

/// Limit: most pages of rows that are being compared or wait for their commit at one time.
const PAGES_UNDER_WAY: usize = 4;

/// What may be sent, and how much of it at once.
pub(super) struct Schedule {
    rows_per_page: usize,
    /// Whether each page waits for the one before.
    in_order: bool,
    /// How many transactions of one page may be under way.
    transactions_at_once: usize,
    /// The rows that depend on proposals which are not made yet.
    blocked_rows: BTreeSet<usize>,
}

/// How a pass ended.
pub(super) enum Ending<E> {
    Complete,
    /// Rows were set aside, and the pages under way may have had some of them.
    Restart,
    Failed(Failure<E>),
}

pub(super) struct Failure<E> {
    pub error: Error<E>,
    /// The changes of the transaction that failed. Other errors have none.
    pub changes: Vec<Change>,
}

/// Receives each transaction that took effect.
type Report<'a, T> = &'a mut dyn FnMut(&[Change], T);

pub(super) struct Pass<'p, 'a, H: Host, T> {
    load: &'p Load<'a, H>,
    schedule: &'p Schedule,
    state: RefCell<State<'p, H::Error, T>>,
}

/// What the pages under way share.
struct State<'p, E, T> {
    report: Report<'p, T>,
    /// The first failure, unless that is a conflict and a later one is not.
    failure: Option<Failure<E>>,
    must_restart: bool,
}

impl Schedule {
    pub fn new<H: Host>(load: &Load<'_, H>, sending: Sending) -> Self {
        let backlog = load.backlog.borrow();
        let plan = &backlog.plan;
        let has_links = !plan.links.is_empty();
        let is_public = plan.audiences.0.is_empty();
        let is_serial = sending.in_order || is_public || (has_links && plan.waves.is_empty());

        let blocked_rows = if sending.before_proposals {
            plan.with_dependents(backlog.waiting.clone())
        } else {
            BTreeSet::new()
        };

        Self {
            rows_per_page: sending.most,
            in_order: sending.in_order || has_links,
            transactions_at_once: if is_serial { 1 } else { H::PRIVATE_AT_ONCE },
            blocked_rows,
        }
    }
}

impl<'p, 'a, H: Host, T> Pass<'p, 'a, H, T> {
    pub fn new(load: &'p Load<'a, H>, schedule: &'p Schedule, report: Report<'p, T>) -> Self {
        let state = State { report, failure: None, must_restart: false };
        Self { load, schedule, state: RefCell::new(state) }
    }

    /// Sends pages until none is left or the pass must stop. Those under way are always awaited.
    pub async fn run(
        self,
        commit: &impl AsyncFn(&[Change]) -> Result<T, H::Error>,
    ) -> Ending<H::Error> {
        let pages = self.load.pages(self.schedule.rows_per_page).take_while(|_| self.continues());
        let at_once = if self.schedule.in_order { 1 } else { PAGES_UNDER_WAY };
        stream::iter(pages).for_each_concurrent(at_once, |page| self.send_page(page, commit)).await;

        let state = self.state.into_inner();
        match state.failure {
            Some(failure) => Ending::Failed(failure),
            None if state.must_restart => Ending::Restart,
            None => Ending::Complete,
        }
    }

    /// Returns whether further transactions may be sent.
    fn continues(&self) -> bool {
        let state = self.state.borrow();
        if state.must_restart {
            return false;
        }
        let Some(failure) = &state.failure else { return true };

        // A conflict concerns only its own rows, unless the order matters: without them, a key in a
        // later row could mean another organisation's record.
        failure.error.is_conflict() && !self.schedule.in_order
    }

    async fn send_page(
        &self,
        page: Result<Vec<InputRow>, H::Error>,
        commit: &impl AsyncFn(&[Change]) -> Result<T, H::Error>,
    ) {
        match self.waves_of(page).await {
            Ok(waves) => {
                for wave in waves {
                    self.send_wave(wave, commit).await;
                }
            }
            Err(error) => self.fail(error, &[]),
        }
    }

    /// Returns the changes of a page that are to be committed now. Each wave funds the later ones.
    async fn waves_of(
        &self,
        page: Result<Vec<InputRow>, H::Error>,
    ) -> Result<Vec<Vec<Change>>, H::Error> {
        let mut changes = self.load.changes(page?).await?;

        let mut backlog = self.load.backlog.borrow_mut();
        backlog.take_out_breaks(&mut changes);
        changes.retain(|change| !self.schedule.blocked_rows.contains(&change.row));
        if backlog.plan.waves.is_empty() {
            return Ok(vec![changes]);
        }

        let mut waves = BTreeMap::<_, Vec<_>>::new();
        for change in changes {
            waves.entry(backlog.plan.waves[change.row]).or_default().push(change);
        }
        Ok(waves.into_values().collect())
    }

    /// Cuts a wave into transactions, and sends them.
    async fn send_wave(
        &self,
        wave: Vec<Change>,
        commit: &impl AsyncFn(&[Change]) -> Result<T, H::Error>,
    ) {
        let pace = Pace { at_once: self.schedule.transactions_at_once, may_halve: true };
        let max_rows = self.load.sheet.rows_per_transaction(self.schedule.rows_per_page);
        let batches = by_parties(wave);
        let mut parts = cut(&batches, max_rows);
        if pace.at_once > 1 {
            // The order of concurrent transactions does not matter, so all rings can go together.
            parts.sort_by_key(|part| has_rings(part));
        }

        let report = |changes: &[Change], outcome| self.record_outcome(changes, outcome);
        for chunk in parts.chunk_by(|part, next| has_rings(part) == has_rings(next)) {
            if has_rings(chunk[0]) {
                send_rings(chunk, pace.at_once, || self.continues(), commit, report).await;
            } else {
                send_all(chunk.to_vec(), pace, || self.continues(), commit, report).await;
            }
        }
    }

    /// Closes the rows of a transaction, sets them aside, or fails the pass.
    fn record_outcome(&self, changes: &[Change], outcome: Result<T, H::Error>) {
        let holders = &changes[0].private.holders;

        match outcome {
            Ok(transaction) => {
                self.load.backlog.borrow_mut().close_committed(changes);
                (self.state.borrow_mut().report)(changes, transaction);
            }
            Err(Error::Host { kind, cause }) if kind == REFUSED_BY_KEEPER => {
                let rows = changes.iter().map(|change| change.row).collect();
                let unsent = Unsent { holders: holders.clone(), rows, cause, is_refused: true };
                let has_dependents = self.load.backlog.borrow_mut().set_aside(unsent);
                self.state.borrow_mut().must_restart |= has_dependents;
            }
            Err(error) => match self.load.set_aside(holders, error) {
                Ok(()) => self.state.borrow_mut().must_restart = true,
                Err(error) => self.fail(error, changes),
            },
        }
    }

    fn fail(&self, error: Error<H::Error>, changes: &[Change]) {
        // Whatever has overtaken these rows has probably overtaken others.
        self.load.forget_changes();

        let mut state = self.state.borrow_mut();
        let takes_precedence = match &state.failure {
            Some(first) => first.error.is_conflict() && !error.is_conflict(),
            None => true,
        };
        if takes_precedence {
            state.failure = Some(Failure { error, changes: changes.to_vec() });
        }
    }
}
