//! Asks the validators for their last blocks at once, for a request that cannot wait for their next
//! `Alive`. One poll runs at a time. Requests that arrive meanwhile share the next one.

use std::{collections::BTreeSet, mem::take, time::Duration};

use actix::{AsyncContext, Context, Handler, ResponseFuture, SpawnHandle};
use minidlt_protocol::{
    message::{Recipient as To, SyncContent},
    types::{Height, Identity},
};
use minidlt_services::messages::sync::PollValidators;
use tokio::sync::oneshot;

use super::Sync;

/// Limit: how long validators may take to tell their last blocks to a node that is about to refuse
/// a request. Then it uses the answers that it has.
const POLL_TIME: Duration = Duration::from_millis(500);

#[derive(Default)]
pub struct Polls {
    running: Option<Poll>,
    waiting: Vec<oneshot::Sender<Height>>,
    /// The validators that owe an answer, also to a poll that has ended.
    pub unanswered: BTreeSet<Identity>,
}

struct Poll {
    callers: Vec<oneshot::Sender<Height>>,
    missing_answers: usize,
    timer: SpawnHandle,
}

impl Sync {
    fn begin_poll(&mut self, ctx: &mut Context<Self>) {
        if self.polls.running.is_some() || self.polls.waiting.is_empty() {
            return;
        }

        // A peer that was asked for a lower header is left out, or its answers could be confused.
        let is_free = |peer: &Identity| !self.below.contains_key(peer);
        let validators: Vec<Identity> =
            self.connected_validators().filter(|peer| is_free(peer)).cloned().collect();
        for validator in &validators {
            self.tell(To::One(validator.clone()), SyncContent::Synchronise { at: None });
        }

        let own_vote = usize::from(self.validators.get(&self.me).is_some());
        let missing_answers = validators.len().min(self.validators.quorum() - own_vote);
        let timer = ctx.run_later(POLL_TIME, Self::end_poll);
        let callers = take(&mut self.polls.waiting);
        self.polls.unanswered.extend(validators);
        self.polls.running = Some(Poll { callers, missing_answers, timer });

        if missing_answers == 0 {
            self.end_poll(ctx);
        }
    }

    pub(super) fn count_poll_answer(&mut self, ctx: &mut Context<Self>) {
        let Some(poll) = &mut self.polls.running else { return };
        poll.missing_answers -= 1;
        if poll.missing_answers == 0 {
            self.end_poll(ctx);
        }
    }

    fn end_poll(&mut self, ctx: &mut Context<Self>) {
        let Some(poll) = self.polls.running.take() else { return };
        ctx.cancel_future(poll.timer);

        let proven = self.proven();
        for caller in poll.callers {
            let _may_have_gone = caller.send(proven);
        }
        self.begin_poll(ctx);
    }
}

impl Handler<PollValidators> for Sync {
    type Result = ResponseFuture<Height>;

    fn handle(&mut self, _: PollValidators, ctx: &mut Self::Context) -> Self::Result {
        let (caller, answer) = oneshot::channel();
        self.polls.waiting.push(caller);
        self.begin_poll(ctx);
        Box::pin(async move { answer.await.unwrap_or_default() })
    }
}
