//! Asks the validators for their last blocks at once, for a request that cannot wait for their next
//! `Alive`. One poll runs at a time. Requests that arrive meanwhile share the next one.
//!
//! A poll ends when enough [witnesses](super::currency) have answered. One of them has precommitted
//! each decided block, but may still be writing it. So if this node has seen a precommit for a block
//! that nobody proves, the poll also waits a moment for the other validators.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem::take,
    time::Duration,
};

use actix::{AsyncContext, Context, Handler, ResponseFuture, SpawnHandle};
use minidlt_protocol::{
    message::{Recipient as To, SyncContent},
    types::Identity,
};
use minidlt_services::messages::sync::{Currency, PollValidators, Requirement};
use tokio::{sync::oneshot, time::Instant};

use super::Sync;

/// Limit: how long validators may take to tell their last blocks to a node that needs them for a
/// request. If too few do, the node is not current.
const POLL_TIME: Duration = Duration::from_secs(2);
/// Limit: how long such a node waits for more validators than it needs as witnesses.
const FURTHER_ANSWERS_TIME: Duration = Duration::from_millis(500);

#[derive(Default)]
pub struct Polls {
    running: Option<Poll>,
    waiting: Vec<oneshot::Sender<Requirement>>,
    /// The validators that owe an answer, also to a poll that has ended, and when they were asked.
    /// An answer does not name its question, so each is asked one at a time.
    questions: BTreeMap<Identity, Instant>,
}

impl Polls {
    pub fn is_owed_by(&self, peer: &Identity) -> bool {
        self.questions.contains_key(peer)
    }

    /// Expects no answer of this peer any more.
    pub fn forget(&mut self, peer: &Identity) {
        self.questions.remove(peer);
        if let Some(poll) = &mut self.running {
            poll.missing.remove(peer);
        }
    }
}

struct Poll {
    callers: Vec<oneshot::Sender<Requirement>>,
    began: Instant,
    /// The validators that have not answered this poll.
    missing: BTreeSet<Identity>,
    answers: usize,
    timers: [SpawnHandle; 2],
}

impl Sync {
    fn begin_poll(&mut self, ctx: &mut Context<Self>) {
        if self.polls.running.is_some() || self.polls.waiting.is_empty() {
            return;
        }

        // A peer that was asked for a lower header is left out, or its answers could be confused.
        let missing = self.connected_validators().filter(|peer| !self.below.contains_key(peer));
        let missing = missing.cloned().collect();
        let began = Instant::now();
        let timers = [
            ctx.run_later(FURTHER_ANSWERS_TIME, Self::review_poll),
            ctx.run_later(POLL_TIME, Self::review_poll),
        ];
        let callers = take(&mut self.polls.waiting);
        self.polls.running = Some(Poll { callers, began, missing, answers: 0, timers });

        self.review_poll(ctx);
    }

    pub(super) fn on_poll_answer(&mut self, peer: &Identity, ctx: &mut Context<Self>) {
        let asked = self.polls.questions.remove(peer);

        // The answer to an earlier poll may be older than the requests of this one.
        if let Some(poll) = &mut self.polls.running
            && asked >= Some(poll.began)
            && poll.missing.remove(peer)
        {
            poll.answers += 1;
        }
        self.review_poll(ctx);
    }

    /// Ends the running poll if it has a result, and otherwise asks those who are free.
    pub(super) fn review_poll(&mut self, ctx: &mut Context<Self>) {
        let Some(poll) = &self.polls.running else { return };
        if let Some(result) = self.result_of(poll) {
            return self.end_poll(result, ctx);
        }

        for validator in &poll.missing {
            // A question or its answer can be lost.
            let asked = self.polls.questions.get(validator);
            if asked.is_none_or(|asked| asked.elapsed() >= POLL_TIME) {
                self.polls.questions.insert(validator.clone(), Instant::now());
                self.tell(To::One(validator.clone()), SyncContent::Synchronise { at: None });
            }
        }
    }

    /// `None` while more answers are worth waiting for.
    fn result_of(&self, poll: &Poll) -> Option<Requirement> {
        let knowledge = self.knowledge();
        let needed = knowledge.witnesses();
        let heard = poll.answers + usize::from(knowledge.is_witness);
        let may_wait = |time| !poll.missing.is_empty() && poll.began.elapsed() < time;

        if heard < needed {
            return (!may_wait(POLL_TIME)).then_some(Requirement::Witnesses { heard, needed });
        }

        let unannounced = self.links.currency.borrow().unannounced();
        if unannounced > Some(knowledge.proven) && may_wait(FURTHER_ANSWERS_TIME) {
            return None;
        }
        Some(Requirement::Block(knowledge.proven))
    }

    fn end_poll(&mut self, result: Requirement, ctx: &mut Context<Self>) {
        let Some(poll) = self.polls.running.take() else { return };
        for timer in poll.timers {
            ctx.cancel_future(timer);
        }

        for caller in poll.callers {
            let _may_have_gone = caller.send(result);
        }
        self.begin_poll(ctx);
    }
}

impl Handler<PollValidators> for Sync {
    type Result = ResponseFuture<Requirement>;

    fn handle(&mut self, _: PollValidators, ctx: &mut Self::Context) -> Self::Result {
        let (caller, answer) = oneshot::channel();
        self.polls.waiting.push(caller);
        self.begin_poll(ctx);
        Box::pin(async move { answer.await.unwrap_or(Currency::UNKNOWN.requirement) })
    }
}
