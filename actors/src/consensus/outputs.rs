//! Carries out the outputs of the core, in their order, after each of its steps.
//!
//! | output of the core | what happens | module |
//! |---|---|---|
//! | `Log` | The entry is appended to the vote log. | `signer_link` |
//! | `Broadcast`, `SendBody` | The Signer syncs the log, then signs the message and sends it. | `signer_link` |
//! | `NeedBlock` | The Mempool picks transactions. The block is logged. `Built` follows. | `proposer` |
//! | `NeedBody` | The Mempool assembles the block. It is checked and logged. `Body` follows. | `validation` |
//! | `Decided` | The Store commits the block. The next height follows. | `commit` |

use std::time::Duration;

use actix::{AsyncContext, Context};
use log::{debug, warn};
use minidlt_protocol::{
    consensus::{ConsensusMessage, Equivocation, Input, Output, Timer},
    message::{ConsensusContent, Content, Recipient as To},
    types::Hash,
};
use minidlt_services::{
    messages::{evidence::Report, network::Class, signer::SignMessage},
    metrics::count,
};

use super::{Consensus, bodies::Body, signer_link::LogRecord};

/// Counted in `messages_refused`: a validator signed two conflicting votes or proposals, and both
/// are put on the ledger. It lost its vote log, runs twice, or lies: have it stopped.
const EQUIVOCATION: &str = "equivocation";

impl Consensus {
    /// Carries out the outputs of one step of the core, and notes how far the round has come.
    pub(super) fn carry_out(&mut self, outputs: Vec<Output>, ctx: &mut Context<Self>) {
        for output in outputs {
            self.on_output(output, ctx);
        }
        self.signer.flush();

        if let Some(core) = &self.core {
            self.metrics.round.set(i64::from(core.round().get()));
        }
        self.watch_round(ctx);
        if let Some(turn) = &mut self.turn
            && let Some(core) = &self.core
        {
            turn.follow(core);
        }
    }

    fn on_output(&mut self, output: Output, ctx: &mut Context<Self>) {
        let height = self.height();

        match output {
            Output::Log(entry) => self.signer.append(height, &LogRecord::Core(entry)),
            Output::Broadcast(message) => self.broadcast(message),
            Output::SendBody { block, .. } => self.send_body(&block),

            Output::Schedule(timer, delay) => self.schedule_timer(timer, delay, ctx),
            Output::Cancel(timer) => self.cancel_timer(timer, ctx),
            Output::CancelAll => self.cancel_timers(ctx),

            Output::NeedBlock { round } => self.on_need_block(round, ctx),
            Output::NeedBody { round, proposer, block } => {
                self.on_need_body(block, round, proposer, ctx)
            }
            Output::Decided(certificate) => self.on_decided(certificate, ctx),

            Output::Equivocation(equivocation) => self.report(equivocation),
            Output::Missed(proposer) => self.attendance.missed(proposer),
            Output::Refused(refusal) => debug!(
                height = height.get(), error:% = refusal;
                "height {height}: not taken: {refusal}"
            ),
            Output::Fault(fault) => warn!(
                height = height.get(), error:% = fault;
                "height {height}: {fault}"
            ),
        }
    }

    fn broadcast(&mut self, message: ConsensusMessage) {
        self.publish_precommit(&message);

        let class = match message {
            ConsensusMessage::Proposal(_) => Class::Proposal,
            _ => Class::Vote,
        };
        self.publish(To::All, class, ConsensusContent::ConsensusMessage(message));
    }

    /// Sends the header and the leaf hashes of a block that this node proposes.
    fn send_body(&mut self, hash: &Hash) {
        let Some(Body { block, .. }) = self.bodies.get(hash) else { return };
        let content = ConsensusContent::Body(block.clone());
        if block.header.rules == self.registry.rules {
            self.publish(To::All, Class::Proposal, content);
            return;
        }

        // Only the validators are known to understand the first block of a version of the rules.
        let registry = self.registry.clone();
        for validator in registry.validators_at(self.height()).as_slice() {
            if validator.identity != self.me {
                self.publish(To::One(validator.identity.clone()), Class::Proposal, content.clone());
            }
        }
    }

    fn publish(&mut self, recipient: To, class: Class, content: ConsensusContent) {
        self.signer.publish(SignMessage { recipient, class, content: Content::Consensus(content) });
    }

    /// Has the Reporter put a validator's conflicting statements on the ledger.
    fn report(&self, equivocation: Equivocation) {
        let height = self.height();
        count(&self.metrics.messages_refused, EQUIVOCATION);
        warn!(
            height = height.get(), reason = EQUIVOCATION;
            "height {height}: a validator contradicts itself: {equivocation:?}"
        );

        if self.links.reporter.try_send(Report(equivocation.into())).is_err() {
            warn!(height = height.get(); "height {height}: the reporter is too busy to report it");
        }
    }

    fn schedule_timer(&mut self, timer: Timer, delay: Duration, ctx: &mut Context<Self>) {
        let handle = ctx.run_later(delay, move |actor, ctx| {
            actor.timers.remove(&timer);
            actor.step(Input::Timeout(timer), ctx);
        });

        if let Some(previous) = self.timers.insert(timer, handle) {
            ctx.cancel_future(previous);
        }
    }

    fn cancel_timer(&mut self, timer: Timer, ctx: &mut Context<Self>) {
        if let Some(handle) = self.timers.remove(&timer) {
            ctx.cancel_future(handle);
        }
    }

    pub(super) fn cancel_timers(&mut self, ctx: &mut Context<Self>) {
        for handle in std::mem::take(&mut self.timers).into_values() {
            ctx.cancel_future(handle);
        }
    }
}
