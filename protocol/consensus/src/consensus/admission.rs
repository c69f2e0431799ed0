//! Decides which inputs the core accepts, and names the reason for each refusal.
//!
//! The library accepts repeated and contradictory messages, block bodies without a proposal, and
//! messages of later heights. Each of them costs memory and log entries. So they are refused here
//! first:
//!
//! | input | accepted if |
//! |---|---|
//! | any message | it is of this height; its signatures were checked before |
//! | vote | it is from a validator, new, at most [`ROUNDS_AHEAD`] rounds ahead, and contradicts no counted vote |
//! | proposal | it is from its round's proposer, new, as near, and one of [`PROPOSALS_PER_ROUND`], or has a polka |
//! | polka | there is none yet for this round and block |
//! | round certificate | it leads to a later round |
//! | built block | the core asked for it, in this round |
//! | verdict on a body | a proposal names the block, and the verdict is new |
//! | timeout | the timer is set |
//!
//! So memory is limited by the number of rounds entered (and a few ahead) times the number of
//! validators, whatever others send. Equivocation is reported as evidence, once for each validator
//! and kind.
//!
//! A *polka* is a quorum of prevotes for one block in one round.

use super::{
    api::{BodyEntry, Output, PROPOSALS_PER_ROUND, ROUNDS_AHEAD, Refusal, Signer},
    convert,
    core::Core,
    engine::{
        Adapter, EngineInput, EngineRound, LocallyProposedValue, ProposedValue, Validity,
        ValueOrigin,
    },
    message::{
        ConsensusMessage, LAST_ROUND, PolkaCertificate, RoundCertificate, RoundReason,
        VerifiedMessage,
    },
    timers::{Timer, TimerKind},
};
use minidlt_core::{
    types::{Hash, Round},
    vote::{Equivocation, Proposal, SignedProposal, SignedVote},
};

impl Core {
    pub(super) fn on_message(
        &mut self,
        message: VerifiedMessage,
        signer: &mut dyn Signer,
    ) -> Result<(), Refusal> {
        let message = message.into_inner();
        if message.height() != self.effects.height {
            return Err(Refusal::OtherHeight(message.height()));
        }
        match message {
            ConsensusMessage::Proposal(proposal) => self.on_proposal(proposal, signer),
            ConsensusMessage::Vote(vote) => self.on_vote(vote, signer),
            ConsensusMessage::Polka(certificate) => self.on_polka(certificate, signer),
            ConsensusMessage::Round(certificate) => self.on_round_certificate(certificate, signer),
        }
    }

    fn on_vote(&mut self, vote: SignedVote, signer: &mut dyn Signer) -> Result<(), Refusal> {
        self.check_ahead(vote.vote.round)?;
        if self.validator_set.validators().get(&vote.voter).is_none() {
            return Err(Refusal::NotEntitled(vote.voter));
        }
        if self.state.driver.votes().has_vote(&convert::vote_in(&vote)) {
            return Err(Refusal::Repeat);
        }
        if self.witness(&vote) {
            return Err(Refusal::Contradiction(vote.voter));
        }

        self.learn(&vote);
        self.feed(EngineInput::Vote(convert::vote_in(&vote)), signer);
        Ok(())
    }

    /// Admits or refuses a proposal. A second, different proposal in a round is reported as
    /// equivocation, even if it is admitted.
    fn on_proposal(
        &mut self,
        proposal: SignedProposal,
        signer: &mut dyn Signer,
    ) -> Result<(), Refusal> {
        let round = proposal.proposal.round;
        let block = proposal.proposal.block;
        self.check_ahead(round)?;
        if *self.validator_set.proposer(self.effects.height, convert::round_in(round))
            != proposal.proposer
        {
            return Err(Refusal::NotEntitled(proposal.proposer));
        }

        let known = self.proposals.get(&round).map_or(&[][..], Vec::as_slice);
        if known.iter().any(|one| one.proposal == proposal.proposal) {
            return Err(Refusal::Repeat);
        }

        let polka =
            self.state.polka_certificate(convert::round_in(round), &Adapter(block)).is_some();
        let full = known.len() >= PROPOSALS_PER_ROUND && !polka;
        let contradiction = full || known.iter().any(|one| one.proposal.block == block);
        if let Some(first) = known.first().cloned() {
            self.accuse(Equivocation::Proposals { first, second: proposal.clone() });
        }
        if contradiction {
            return Err(Refusal::Contradiction(proposal.proposer));
        }

        self.take_proposal(proposal, signer);
        Ok(())
    }

    fn on_polka(
        &mut self,
        certificate: PolkaCertificate,
        signer: &mut dyn Signer,
    ) -> Result<(), Refusal> {
        let vote = certificate.vote();
        let votes = certificate.signatures.iter().map(|one| SignedVote {
            voter: one.voter.clone(),
            vote: vote.clone(),
            signature: one.signature,
        });
        votes.for_each(|vote| self.look_at(&vote));

        if self
            .state
            .polka_certificate(convert::round_in(certificate.round), &Adapter(certificate.block))
            .is_some()
        {
            return Err(Refusal::Repeat);
        }

        self.feed(EngineInput::PolkaCertificate(convert::polka_in(&certificate)), signer);
        Ok(())
    }

    fn on_round_certificate(
        &mut self,
        certificate: RoundCertificate,
        signer: &mut dyn Signer,
    ) -> Result<(), Refusal> {
        certificate.signed_votes().for_each(|vote| self.look_at(&vote));
        let past = match certificate.reason {
            RoundReason::Skip => certificate.round <= self.round(),
            RoundReason::Precommit => certificate.round < self.round(),
        };
        if past {
            return Err(Refusal::Repeat);
        }

        self.feed(
            EngineInput::RoundCertificate(convert::round_certificate_in(&certificate)),
            signer,
        );
        Ok(())
    }

    pub(super) fn on_built(
        &mut self,
        round: Round,
        block: Hash,
        signer: &mut dyn Signer,
    ) -> Result<(), Refusal> {
        if self.effects.wants_block != Some(round)
            || round != self.round()
            || !self.state.driver.step_is_propose()
        {
            return Err(Refusal::NotAsked(round));
        }

        self.effects.wants_block = None;
        self.bodies.insert(block, true);
        let value = LocallyProposedValue::new(
            Adapter(self.effects.height),
            convert::round_in(round),
            Adapter(block),
        );
        self.feed(EngineInput::Propose(value), signer);
        Ok(())
    }

    /// Admits the verdict on a proposed block's body. A verdict may change from invalid to valid,
    /// but never back.
    pub(super) fn on_body(
        &mut self,
        block: Hash,
        valid: bool,
        signer: &mut dyn Signer,
    ) -> Result<(), Refusal> {
        // The search begins with the latest round, which is most likely the current one.
        let proposed = self
            .proposals
            .iter()
            .rev()
            .find(|(_, all)| all.iter().any(|one| one.proposal.block == block));
        let Some((round, _)) = proposed else {
            return Err(Refusal::NotProposed(block));
        };
        let round = *round;

        match self.bodies.get(&block) {
            Some(known) if *known || !valid => Err(Refusal::Repeat),
            _ => {
                self.take_body(
                    &BodyEntry { height: self.effects.height, round, block, valid },
                    signer,
                );
                Ok(())
            }
        }
    }

    pub(super) fn on_timeout(
        &mut self,
        timer: Timer,
        signer: &mut dyn Signer,
    ) -> Result<(), Refusal> {
        if !self.effects.timers.remove(&timer) {
            return Err(Refusal::StaleTimer(timer));
        }
        if timer.kind == TimerKind::Precommit && timer.round >= LAST_ROUND {
            return Err(Refusal::LastRound(timer.round));
        }

        let is_for_proposal = timer.kind == TimerKind::Propose && timer.round == self.round();
        if let Some(proposer) =
            self.awaited_proposer().filter(|one| is_for_proposal && !self.absent.contains(one))
        {
            self.effects.emit(Output::Missed(proposer.clone()));
        }

        self.feed(EngineInput::TimeoutElapsed(convert::timeout_in(timer)), signer);
        if timer.kind == TimerKind::Rebroadcast {
            self.propose_late_or_again(signer);
            self.vote_late(signer);
            self.ask_for_bodies_again();
        }
        Ok(())
    }

    fn check_ahead(&self, round: Round) -> Result<(), Refusal> {
        let current = self.round();
        if round.get() > current.get().saturating_add(ROUNDS_AHEAD) {
            return Err(Refusal::TooFarAhead { round, current });
        }
        Ok(())
    }

    // Accepted input, from other nodes or from the vote log.

    pub(super) fn take_proposal(&mut self, proposal: SignedProposal, signer: &mut dyn Signer) {
        let Proposal { round, block, .. } = proposal.proposal;
        self.note_proposal(&proposal);
        self.feed(EngineInput::Proposal(convert::proposal_in(&proposal)), signer);
        if !self.effects.decided && !self.bodies.contains_key(&block) {
            self.effects.emit(Output::NeedBody { round, proposer: proposal.proposer, block });
        }
    }

    pub(super) fn note_proposal(&mut self, proposal: &SignedProposal) {
        let known = self.proposals.entry(proposal.proposal.round).or_default();
        if known.iter().all(|one| one.proposal != proposal.proposal) {
            known.push(proposal.clone());
        }

        if proposal.proposer == self.effects.me {
            let waiting = self.effects.unsigned_proposal.take();
            self.effects.unsigned_proposal =
                waiting.filter(|waiting| *waiting != proposal.proposal);
            // An error means that this node has already contradicted itself. Nothing can be done
            // about it here.
            let _ = self.effects.guard.proposal(&proposal.proposal);
        }
    }

    pub(super) fn take_body(&mut self, body: &BodyEntry, signer: &mut dyn Signer) {
        let valid = self.bodies.entry(body.block).or_insert(body.valid);
        *valid |= body.valid;

        let round = convert::round_in(body.round);
        let value = ProposedValue {
            height: Adapter(body.height),
            round,
            valid_round: EngineRound::Nil,
            proposer: Adapter(self.validator_set.proposer(body.height, round).clone()),
            value: Adapter(body.block),
            validity: Validity::from_bool(body.valid),
        };
        self.feed(EngineInput::ProposedValue(value, ValueOrigin::Consensus), signer);
    }

    /// Records a vote of this node in the guard against double signing, even if the vote came back
    /// from another node.
    pub(super) fn learn(&mut self, vote: &SignedVote) {
        if vote.voter == self.effects.me {
            // An error means that this node has already contradicted itself, which cannot be
            // repaired here.
            let _ = self.effects.guard.vote(&vote.vote);
        }
    }

    fn look_at(&mut self, vote: &SignedVote) {
        self.learn(vote);
        self.witness(vote);
    }

    /// Whether this vote contradicts a counted one. If so, this reports the equivocation.
    fn witness(&mut self, vote: &SignedVote) -> bool {
        let engine_vote = convert::vote_in(vote);
        let first =
            self.state.driver.votes().conflicting_vote(&engine_vote).and_then(convert::vote_out);
        let contradiction = first.is_some();
        if let Some(first) = first {
            self.accuse(Equivocation::Votes { first, second: vote.clone() });
        }
        contradiction
    }

    fn accuse(&mut self, equivocation: Equivocation) {
        let accused = match &equivocation {
            Equivocation::Votes { first, .. } => (first.voter.clone(), true),
            Equivocation::Proposals { first, .. } => (first.proposer.clone(), false),
        };
        if self.accused.insert(accused) {
            self.effects.emit(Output::Equivocation(equivocation));
        }
    }
}
