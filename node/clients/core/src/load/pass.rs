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
    /// Of one page.
    transactions_at_once: usize,
    /// The rows that depend on proposals which are not made yet.
    blocked: BTreeSet<usize>,
}

pub(super) enum Ending<E> {
    Complete,
    /// Rows were set aside, and the pages under way may have had some of them.
    Restart,
    Failed(Failure<E>),
}

pub(super) struct Failure<E> {
    pub error: Error<E>,
    /// Empty unless the error is that of a transaction.
    pub sent: Vec<Change>,
}

/// Gets each transaction that took effect.
type Report<'a, T> = &'a mut dyn FnMut(&[Change], T);

pub(super) struct Pass<'p, 'a, H: Host, T> {
    load: &'p Load<'a, H>,
    schedule: &'p Schedule,
    state: RefCell<State<'p, H::Error, T>>,
}

struct State<'p, E, T> {
    report: Report<'p, T>,
    /// The first one, unless that is a conflict and a later one is not.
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
        let blocked =
            sending.before_proposals.then(|| plan.with_dependents(backlog.waiting.clone()));
        Self {
            rows_per_page: sending.most,
            in_order: sending.in_order || has_links,
            transactions_at_once: if is_serial { 1 } else { H::PRIVATE_AT_ONCE },
            blocked: blocked.unwrap_or_default(),
        }
    }
}

impl<'p, 'a, H: Host, T> Pass<'p, 'a, H, T> {
    pub fn new(load: &'p Load<'a, H>, schedule: &'p Schedule, report: Report<'p, T>) -> Self {
        Self { load, schedule, state: State { report, failure: None, must_restart: false }.into() }
    }

    pub async fn run(
        self,
        commit: &impl AsyncFn(&[Change]) -> Result<T, H::Error>,
    ) -> Ending<H::Error> {
        let pages = self.load.pages(self.schedule.rows_per_page).take_while(|_| self.continues());
        let at_once = if self.schedule.in_order { 1 } else { PAGES_UNDER_WAY };
        stream::iter(pages).for_each_concurrent(at_once, |page| self.send_page(page, commit)).await;
        match self.state.into_inner() {
            State { failure: Some(failure), .. } => Ending::Failed(failure),
            State { must_restart: true, .. } => Ending::Restart,
            State { .. } => Ending::Complete,
        }
    }

    fn continues(&self) -> bool {
        let state = self.state.borrow();
        // Without the rows that failed, a key in a later row could mean another organisation's
        // record.
        let spares_others =
            |failure: &Failure<H::Error>| failure.error.is_conflict() && !self.schedule.in_order;
        !state.must_restart && state.failure.as_ref().is_none_or(spares_others)
    }

    async fn send_page(
        &self,
        page: Result<Vec<InputRow>, H::Error>,
        commit: &impl AsyncFn(&[Change]) -> Result<T, H::Error>,
    ) {
        let waves = match self.waves_of(page).await {
            Ok(waves) => waves,
            Err(error) => return self.fail(error, &[]),
        };
        let most = self.load.sheet.rows_per_transaction(self.schedule.rows_per_page);
        let pace = Pace { at_once: self.schedule.transactions_at_once, may_halve: true };
        for wave in waves {
            let batches = by_parties(wave);
            let settle = |sent: &[Change], outcome| self.settle(sent, outcome);
            let mut parts = cut(&batches, most);
            if pace.at_once > 1 {
                // Their order does not matter then.
                parts.sort_by_key(|part| has_rings(part));
            }
            for alike in parts.chunk_by(|part, next| has_rings(part) == has_rings(next)) {
                if has_rings(alike[0]) {
                    send_rings(alike, pace.at_once, || self.continues(), commit, settle).await;
                } else {
                    send_all(alike.to_vec(), pace, || self.continues(), commit, settle).await;
                }
            }
        }
    }

    /// The changes of a page that are to be committed now. Each wave funds the later ones.
    async fn waves_of(
        &self,
        page: Result<Vec<InputRow>, H::Error>,
    ) -> Result<Vec<Vec<Change>>, H::Error> {
        let mut changes = self.load.changes(page?).await?;
        let mut backlog = self.load.backlog.borrow_mut();
        backlog.take_out_breaks(&mut changes);
        changes.retain(|change| !self.schedule.blocked.contains(&change.row));
        if backlog.plan.waves.is_empty() {
            return Ok(vec![changes]);
        }
        let mut waves = BTreeMap::<_, Vec<_>>::new();
        for change in changes {
            waves.entry(backlog.plan.waves[change.row]).or_default().push(change);
        }
        Ok(waves.into_values().collect())
    }

    fn settle(&self, sent: &[Change], outcome: Result<T, H::Error>) {
        let holders = &sent[0].private.holders;
        match outcome {
            Ok(committed) => {
                self.load.backlog.borrow_mut().close_committed(sent);
                (self.state.borrow_mut().report)(sent, committed);
            }
            Err(Error::Host { kind, cause }) if kind == REFUSED_BY_KEEPER => {
                let rows = sent.iter().map(|change| change.row).collect();
                let refused = Unsent { holders: holders.clone(), rows, cause, is_refused: true };
                let has_dependents = self.load.backlog.borrow_mut().set_aside(refused);
                self.state.borrow_mut().must_restart |= has_dependents;
            }
            Err(error) => match self.load.set_aside(holders, error) {
                Ok(()) => self.state.borrow_mut().must_restart = true,
                Err(error) => self.fail(error, sent),
            },
        }
    }

    fn fail(&self, error: Error<H::Error>, sent: &[Change]) {
        // Whatever has overtaken these rows has probably overtaken others.
        self.load.forget_changes();
        let failure = &mut self.state.borrow_mut().failure;
        if failure.as_ref().is_none_or(|first| first.error.is_conflict() && !error.is_conflict()) {
            *failure = Some(Failure { error, sent: sent.to_vec() });
        }
    }
}
