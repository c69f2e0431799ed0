//! Regular checks on transactions that there is no news about.
//!
//! A transaction is *dumped* if it expired without being committed. That is certain only once a
//! block is later than its expiry. Until then, it is *undecided*.

use std::{
    mem,
    time::{Duration, Instant},
};

use futures_util::FutureExt as _;
use minidlt_protocol::types::{Hash, Identity, Timestamp};
use minidlt_wire::{ClockSkew, DumpReason, DumpedStatus, Problem, ProblemKind};

use super::Pipeline;
use crate::{
    api::transactions::TransactionOutcome,
    error::ClientError,
    submission::tally::Tally,
    time::{now, rfc3339},
};

/// After this time without a commit, a node is asked about a transaction, and the user is told what
/// it waits for.
const STALE: Duration = Duration::from_secs(3);
/// A transaction that is still undecided this long after its expiry is given up.
const UNDECIDED_MILLIS: u64 = 60_000;

/// If no node says within this time after the expiry why a transaction was dumped, it is reported
/// without the reason.
const WHY_MILLIS: u64 = 10_000;

fn names(missing: &[Identity]) -> String {
    let names: Vec<String> = missing.iter().map(ToString::to_string).collect();
    if names.is_empty() { String::new() } else { format!(" (missing: {})", names.join(", ")) }
}

/// Why a transaction was dumped, as text.
fn why(status: &DumpedStatus) -> String {
    match (status.reason, &status.clock) {
        (DumpReason::NobodyMissing, Some(ClockSkew { ahead_ms, proposer })) => {
            let since = proposer
                .as_ref()
                .map(|one| format!(", since a block of {one}"))
                .unwrap_or_default();
            let ahead = ahead_ms / 1_000;
            format!(
                " (the ledger's time is {ahead} s ahead of the node's clock{since}: one of the two \
                 clocks is wrong)"
            )
        }
        (DumpReason::NobodyMissing, None) => " (nobody's acceptance was missing)".to_owned(),
        _ => names(&status.missing),
    }
}

impl Pipeline<'_> {
    pub(super) fn on_tick(&mut self) {
        let Tally { signed, accepted, committed, .. } = self.outcome.tally;
        if self.options.wait {
            self.progress.update(committed, signed, &format!("committed, {accepted} accepted"));
            self.dump_expired();
            self.give_up_undecided();
            self.ask_about_stale();
        } else {
            self.progress.update(accepted, signed, "accepted");
        }
    }

    /// Asks a node why transactions that are in no block expired before the last block. They are
    /// reported as dumped only when [`Self::on_expired_status`] gets the answer.
    ///
    /// The question is about one of them, preferably one that a node accepted. The answer holds for
    /// all, because they waited for the same blocks.
    pub(super) fn dump_expired(&mut self) {
        let expired = self.expired_before(self.ledger_time);
        let is_accepted =
            |id: &&Hash| self.waiting.get(id).is_some_and(|waiting| waiting.accepted.is_some());
        if let Some(id) = expired.iter().find(is_accepted).or(expired.first()) {
            self.ask(*id);
        }
    }

    /// Reports all expired transactions as dumped, with the reason that a node gave for one.
    ///
    /// The block's event may arrive before the node's mempool knows the block, so this waits for a
    /// better answer. If none comes in time, or the node cannot say why, the reason is left out.
    fn on_expired_status(
        &mut self,
        expires: Timestamp,
        answer: Result<TransactionOutcome, ClientError>,
    ) {
        let why = match answer {
            Ok(TransactionOutcome::Dumped(status)) => {
                let words = why(&status);
                self.outcome.missing.extend(status.missing);
                words
            }
            Ok(_) if now() < expires.plus_millis(WHY_MILLIS) => return,
            _ => String::new(),
        };

        self.expired_before(self.ledger_time).iter().for_each(|id| self.dumped(id, &why));
    }

    fn give_up_undecided(&mut self) {
        for id in self.expired_before(now().minus_millis(UNDECIDED_MILLIS)) {
            let Some(waiting) = self.give_up(&id) else { continue };
            let fate = if waiting.sent { "undecided" } else { "not sent" };
            let expired = rfc3339(waiting.prepared.expires);
            let missing = &self.last_missing;
            self.progress.note(&format!(
                "{fate} {id}: it expired at {expired}, and no block came since{missing}"
            ));
        }
    }

    fn expired_before(&self, time: Timestamp) -> Vec<Hash> {
        let expired = self.waiting.values().filter(|waiting| waiting.prepared.expires < time);
        expired.map(|waiting| waiting.prepared.id).collect()
    }

    fn ask_about_stale(&mut self) {
        if self.last_news.elapsed() >= STALE && self.question.is_empty() {
            self.ask_about_oldest();
        }
    }

    fn ask_about_oldest(&mut self) {
        let stale = self.waiting.values().filter_map(|w| Some((w.accepted?, w.prepared.id))).min();
        let Some((_, id)) = stale else { return };
        self.last_news = Instant::now();
        self.ask(id);
    }

    /// Asks the current node for a transaction's status, unless another question is still open.
    fn ask(&mut self, id: Hash) {
        if !self.question.is_empty() {
            return;
        }

        let Some(current_node) = self.nodes.get(self.at).cloned() else { return };
        self.question.push(async move { (id, current_node.transaction(&id).await) }.boxed_local());
    }

    /// Handles a node's answer to [`Self::ask`].
    pub(super) fn on_status(&mut self, id: &Hash, answer: Result<TransactionOutcome, ClientError>) {
        let expires = self.waiting.get(id).map(|waiting| waiting.prepared.expires);
        let committed = matches!(&answer, Ok(TransactionOutcome::Committed(_)));
        if let Some(expires) = expires.filter(|expires| *expires < self.ledger_time && !committed) {
            return self.on_expired_status(expires, answer);
        }

        match answer {
            Ok(status) => match status {
                TransactionOutcome::Committed(_) => {
                    self.committed(id);
                    // The node that tells of blocks is behind, so others are probably committed,
                    // too.
                    self.ask_about_oldest();
                }
                TransactionOutcome::Dumped(status) => self.dumped(id, &why(&status)),
                TransactionOutcome::Rejected(status) => {
                    self.rejected(id, &status.reason);
                    // Its signer has lost a right or a key, so the others that wait are probably
                    // rejected, too.
                    self.ask_about_oldest();
                }
                TransactionOutcome::Pending(status) => {
                    self.say_missing(&status.missing.unwrap_or_default())
                }
            },
            // A restarted node has lost its mempool. The same bytes are sent again.
            Err(error) if error.is(ProblemKind::NotFound) => {
                let lost = self
                    .waiting
                    .values()
                    .filter(|w| w.accepted.is_some_and(|time| time.elapsed() > STALE));
                let lost: Vec<Hash> = lost.map(|w| w.prepared.id).collect();
                self.progress.note(&format!(
                    "{} transactions were dropped by the node; sending them again",
                    lost.len()
                ));
                self.ready.extend(lost);
            }
            // The fault may lie with this node alone, so switch to the next node.
            Err(error) if error.may_be_this_nodes() => {
                self.progress.note(&format!("{error}; trying again"));
                self.go_on();
            }
            Err(error) => self.outcome.error = Some(error),
        }
    }

    fn say_missing(&mut self, missing: &[Identity]) {
        let missing = names(missing);
        if !mem::replace(&mut self.told_waiting, true) || missing != self.last_missing {
            self.progress.note(&format!(
                "waiting for a block with {} transactions{missing}",
                self.waiting.len()
            ));
            self.last_missing = missing;
        }
    }

    /// Says why a node puts off transactions, once for each kind of problem.
    pub(super) fn say_not_yet(&mut self, problem: &Problem) {
        if problem.kind() != self.last_not_yet {
            self.progress.note(&format!("not accepted yet: {problem}; trying again"));
            self.last_not_yet = problem.kind().into();
        }
    }
}
