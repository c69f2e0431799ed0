//! Recovery from a crash and from lost messages.
//!
//! The core does the same in both cases: it repeats its messages of the current round, and asks
//! again for what is missing. Repeating the same message is safe.
//!
//! A *polka* is a quorum of prevotes for one block in one round.

use std::collections::BTreeMap;

use super::{
    api::{LogEntry, Output, Signer},
    convert,
    core::Core,
    engine::{Adapter, EngineInput},
    message::ConsensusMessage,
};
use minidlt_core::{
    types::{Hash, Round},
    vote::{Phase, Proposal, SignedProposal, SignedVote},
};

impl Core {
    /// Feeds the entries of the vote log to the library.
    ///
    /// The verdict on a body is held back until a proposal names the block. Only verdicts on own
    /// blocks are logged before their proposal. If the node crashed in between, there is no such
    /// proposal. The library would still count the block as one of the few proposals of its round.
    /// After two such crashes, it would refuse the proposal that was really made.
    pub(super) fn replay(&mut self, log: Vec<LogEntry>, signer: &mut dyn Signer) {
        let mut waiting = BTreeMap::new();
        for entry in log {
            match entry {
                LogEntry::Proposal(proposal) => {
                    if let Some(body) = waiting.remove(&proposal.proposal.block) {
                        self.take_body(&body, signer);
                    }
                    self.take_proposal(proposal, signer);
                }
                LogEntry::Body(body) if self.is_proposed(&body.block) => {
                    self.take_body(&body, signer)
                }
                LogEntry::Body(body) => drop(waiting.insert(body.block, body)),
                LogEntry::Vote(vote) => self.replay_vote(&vote, signer),
                LogEntry::Polka(certificate) => {
                    self.feed(
                        EngineInput::PolkaCertificate(convert::polka_in(&certificate)),
                        signer,
                    );
                }
                LogEntry::Timeout(timer) => {
                    self.effects.timers.remove(&timer);
                    self.feed(EngineInput::TimeoutElapsed(convert::timeout_in(timer)), signer);
                }
            }
        }
    }

    fn replay_vote(&mut self, vote: &SignedVote, signer: &mut dyn Signer) {
        let ours = vote.voter == self.effects.me;
        if ours && vote.vote.round == self.round() {
            self.said(vote);
        }

        self.learn(vote);
        self.feed(EngineInput::Vote(convert::vote_in(vote)), signer);

        // If the log lacks the messages that led to the vote's round, feeding the vote enters that
        // round. Only then is it the last vote of the current round, which must be repeated.
        if ours && vote.vote.round == self.round() {
            self.said(vote);
        }
    }

    /// Records a vote as this node's last signed vote of its phase.
    fn said(&mut self, vote: &SignedVote) {
        self.effects.unsigned.remove(&vote.vote.phase);
        self.state.set_last_vote(convert::vote_in(vote));
    }

    fn is_proposed(&self, block: &Hash) -> bool {
        self.proposals.values().flatten().any(|one| one.proposal.block == *block)
    }

    /// Resumes the height after a replay: repeats own messages of the current round, signs what was
    /// not signed yet, and asks for what is missing.
    pub(super) fn take_up(&mut self, signer: &mut dyn Signer) {
        if self.effects.decided {
            return;
        }

        let round = self.round();
        self.effects.timers.retain(|timer| timer.round == round);
        self.reset_timeouts();

        self.say_all_again(signer);
        if let Some(round) =
            self.effects.wants_block.filter(|_| self.state.driver.step_is_propose())
        {
            self.effects.emit(Output::NeedBlock { round });
        }
        self.ask_for_bodies_again();
    }

    /// Repeats own messages of this round for validators that may have missed them.
    pub(super) fn rebroadcast(&mut self, quorum_restored: bool, signer: &mut dyn Signer) {
        if quorum_restored {
            self.reset_timeouts();
        }
        self.say_all_again(signer);
        self.ask_for_bodies_again();
    }

    /// Sets the timers of this round again, with the durations of a first round.
    fn reset_timeouts(&mut self) {
        let round = self.round();
        self.effects.calm_round = round;
        let timeouts: Vec<_> =
            self.effects.timers.iter().copied().filter(|timer| timer.round == round).collect();
        timeouts.into_iter().for_each(|timer| self.effects.schedule(timer));
    }

    /// Repeats the certificate that led to this round, and this node's votes and proposal. Also
    /// retries the messages that the signer refused.
    fn say_all_again(&mut self, signer: &mut dyn Signer) {
        let round = self.round();
        let entered = self
            .state
            .round_certificate()
            .filter(|one| one.enter_round == convert::round_in(round));
        if let Some(certificate) =
            entered.and_then(|one| convert::round_certificate_out(&one.certificate))
        {
            self.effects.emit(Output::Broadcast(ConsensusMessage::Round(certificate)));
        }

        let said = [&self.state.last_signed_prevote, &self.state.last_signed_precommit];
        said.into_iter().flatten().for_each(|vote| self.effects.publish_vote(vote));
        self.propose_late_or_again(signer);
        self.vote_late(signer);
    }

    /// Asks the signer again for a proposal of this round that it refused. Then sends the proposal,
    /// for the first time or again.
    pub(super) fn propose_late_or_again(&mut self, signer: &mut dyn Signer) {
        let waiting =
            self.effects.unsigned_proposal.clone().filter(|_| self.state.driver.step_is_propose());
        if let Some(proposal) = waiting
            && let Some(signature) = self.effects.sign_proposal(&proposal, signer)
        {
            let signed = SignedProposal { proposer: self.effects.me.clone(), proposal, signature };
            self.take_proposal(signed, signer);
        }
        self.say_proposal_again();
    }

    /// Asks the signer again for the votes of this round that it refused.
    pub(super) fn vote_late(&mut self, signer: &mut dyn Signer) {
        for phase in [Phase::Prevote, Phase::Precommit] {
            let waiting = self
                .effects
                .unsigned
                .get(&phase)
                .filter(|vote| vote.round == self.round())
                .cloned();
            if let Some(vote) = waiting
                && !self.effects.decided
                && let Some(signature) = self.effects.sign_vote(&vote, signer)
            {
                let signed = convert::vote_in(&SignedVote {
                    voter: self.effects.me.clone(),
                    vote,
                    signature,
                });
                self.state.set_last_vote(signed.clone());
                self.feed(EngineInput::Vote(signed.clone()), signer);
                self.effects.publish_vote(&signed);
            }
        }
    }

    /// Sends this node's proposal for the current round again, with its polka and its body.
    fn say_proposal_again(&mut self) {
        let round = self.round();
        let me = &self.effects.me;
        let ours = self
            .proposals
            .get(&round)
            .and_then(|all| all.iter().find(|one| one.proposer == *me))
            .cloned();
        let Some(signed) = ours.filter(|_| !self.effects.decided) else {
            return;
        };

        let Proposal { polka_round, block, .. } = signed.proposal;
        let polka = polka_round.and_then(|polka_round| {
            self.state
                .polka_certificate(convert::round_in(polka_round), &Adapter(block))
                .and_then(convert::polka_out)
        });
        polka
            .into_iter()
            .for_each(|polka| self.effects.emit(Output::Broadcast(ConsensusMessage::Polka(polka))));
        self.effects.emit(Output::Broadcast(ConsensusMessage::Proposal(signed)));
        self.effects.emit(Output::SendBody { round, block });
    }

    pub(super) fn ask_for_bodies_again(&mut self) {
        let current = self.round();
        if self.effects.decided {
            return;
        }

        // The previous round is included, because other nodes may have decided its block.
        let before = Round::new(current.get().saturating_sub(1));
        for one in self.proposals.range(before..=current).flat_map(|(_, all)| all) {
            let Proposal { round, block, .. } = one.proposal;
            if !self.bodies.contains_key(&block) {
                self.effects.emit(Output::NeedBody {
                    round,
                    proposer: one.proposer.clone(),
                    block,
                });
            }
        }
    }
}
