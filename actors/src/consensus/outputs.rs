//! Carries out the outputs of the core.
//!
//! | output of the core | what happens | module |
//! |---|---|---|
//! | `Log` | The entry is appended to the vote log. | `signer_link` |
//! | `Broadcast`, `SendBody` | The Signer syncs the log, then signs the message and sends it. | `signer_link` |
//! | `NeedBlock` | The Mempool picks transactions. The block is logged. `Built` follows. | `proposer` |
//! | `NeedBody` | The Mempool assembles the block. It is checked and logged. `Body` follows. | `validation` |
//! | `Decided` | The Store commits the block. The next height follows. | `commit` |

use std::time::{Duration, Instant};

use actix::{AsyncContext, Context};
use log::{debug, warn};
use minidlt_protocol::{
    consensus::{ConsensusMessage, Core, Input, Output, Timer},
    message::{ConsensusContent, Content, Recipient as To},
    types::Hash,
};
use minidlt_services::{
    messages::{evidence::Report, network::Class, signer::SignMessage},
    metrics::count,
};

use super::{Consensus, SEAL_AFTER, bodies::Body, signer_link::LogRecord};

/// Counted in `messages_refused`: a validator signed two conflicting votes or proposals, and both
/// are put on the ledger. It lost its vote log, runs twice, or lies: have it stopped.
const EQUIVOCATION: &str = "equivocation";

impl Consensus {
    pub(super) fn carry_out(&mut self, outputs: Vec<Output>, ctx: &mut Context<Self>) {
        for output in outputs {
            match output {
                Output::Log(entry) => self.signer.append(self.height(), &LogRecord::Core(entry)),
                Output::Broadcast(wire) => {
                    let class = if matches!(wire, ConsensusMessage::Proposal(_)) {
                        Class::Proposal
                    } else {
                        Class::Vote
                    };
                    self.publish(To::All, class, ConsensusContent::ConsensusMessage(wire));
                }
                Output::SendBody { block, .. } => self.send_body(&block),
                Output::Schedule(timer, after) => self.schedule(timer, after, ctx),
                Output::Cancel(timer) => {
                    self.timers.remove(&timer).map(|handle| ctx.cancel_future(handle));
                }
                Output::CancelAll => self.cancel_timers(ctx),
                Output::NeedBlock { round } => self.build(round, Instant::now() + SEAL_AFTER, ctx),
                Output::NeedBody { round, proposer, block } => {
                    // Whoever proposes a block for a later round must not take it from the one that
                    // proposes it now.
                    let now = self.core.as_ref().map(Core::round);
                    let is_of_now =
                        self.bodies.wanted(&block).is_some_and(|wanted| Some(wanted.round) == now);
                    if !is_of_now || Some(round) <= now {
                        self.bodies.want(block, round, proposer);
                    }
                    self.find_body(block, ctx);
                }
                Output::Decided(certificate) => self.on_decided(certificate, ctx),
                Output::Equivocation(lie) => {
                    count(&self.metrics.messages_refused, EQUIVOCATION);
                    warn!(
                        height = self.height().get(), reason = EQUIVOCATION;
                        "height {}: a validator contradicts itself: {lie:?}", self.height()
                    );
                    if self.links.reporter.try_send(Report(lie.into())).is_err() {
                        warn!(
                            height = self.height().get();
                            "height {}: the reporter is too busy to report it", self.height()
                        );
                    }
                }
                Output::Missed(proposer) => self.attendance.missed(proposer),
                Output::Refused(refusal) => debug!(
                    height = self.height().get(),
                    error:% = refusal;
                    "height {}: not taken: {refusal}",
                    self.height()
                ),
                Output::Fault(fault) => warn!(
                    height = self.height().get(),
                    error:% = fault;
                    "height {}: {fault}",
                    self.height()
                ),
            }
        }
        self.signer.flush();
        if let Some(core) = &self.core {
            self.metrics.round.set(i64::from(core.round().get()));
        }
        self.watch_round(ctx);
        if let (Some(turn), Some(core)) = (&mut self.turn, &self.core) {
            turn.follow(core);
        }
    }

    fn send_body(&mut self, block: &Hash) {
        let Some(Body { block, .. }) = self.bodies.get(block) else { return };
        let content = ConsensusContent::Body(block.clone());
        let registry = self.registry.clone();
        if block.header.rules == registry.rules {
            return self.publish(To::All, Class::Proposal, content);
        }
        // The first block of a version: only the validators are known to understand it.
        let validators =
            registry.validators_at(self.height()).as_slice().iter().map(|one| &one.identity);
        for validator in
            validators.filter(|validator| **validator != self.me).cloned().collect::<Vec<_>>()
        {
            self.publish(To::One(validator), Class::Proposal, content.clone());
        }
    }

    fn publish(&mut self, recipient: To, class: Class, content: ConsensusContent) {
        self.signer.publish(SignMessage { recipient, class, content: Content::Consensus(content) });
    }

    fn schedule(&mut self, timer: Timer, after: Duration, ctx: &mut Context<Self>) {
        let handle = ctx.run_later(after, move |actor, ctx| {
            actor.timers.remove(&timer);
            actor.step(Input::Timeout(timer), ctx);
        });
        if let Some(replaced) = self.timers.insert(timer, handle) {
            ctx.cancel_future(replaced);
        }
    }

    pub(super) fn cancel_timers(&mut self, ctx: &mut Context<Self>) {
        for (_, handle) in std::mem::take(&mut self.timers) {
            ctx.cancel_future(handle);
        }
    }
}
