//! Converts the effects of the consensus library to [`Output`]s.
//!
//! The library yields an effect, waits for an answer, and continues. It silently treats an error as
//! success. Therefore nothing is carried out here: each effect becomes an output, and the answer
//! never fails. The driver carries out the output, or ends the process.
//!
//! **Abstaining.** The library does not know that a signature can be refused. It gets its vote back
//! with [`UNSIGNED`]. The "verification" of this vote fails, so the library does not count it, and
//! hands it over for publishing, where it is dropped. The round continues as if the vote had been
//! lost. The vote stays in `unsigned`, so that the signer can be asked again.
//!
//! **Replay.** During the replay of a vote log, nothing is signed, logged or sent. Own votes are in
//! the log like all others, and are counted at the same position. So the library gets the same
//! sequence as before the crash, even if a vote was signed late.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    api::{BodyEntry, Fault, LogEntry, Output, Signer},
    convert,
    engine::{
        Effect, Engine, EngineCommit, EngineInput, EngineProposal, EngineRound, EngineVote,
        LivenessMsg, Resumable, SignedConsensusMsg, SignedMessage, Timeout,
    },
    guard::VoteGuard,
    message::ConsensusMessage,
    timers::{Timeouts, Timer},
};
use arc_malachitebft_core_consensus::{Resume, VoteExtensionError};
use arc_malachitebft_core_types::CertificateError;
use minidlt_core::{
    crypto::Signature,
    types::{Height, Identity, Round},
    vote::{Certificate, Phase, Proposal, SignedProposal, Vote},
};

/// Replaces a refused signature. R and S are zero, so no verifier accepts it.
pub(super) const UNSIGNED: Signature = Signature::from_bytes([0; 64]);

pub(super) struct EffectHandler {
    pub me: Identity,
    pub height: Height,
    pub timeouts: Timeouts,
    pub quorum: usize,
    pub replaying: bool,
    pub decided: bool,
    /// The decision. It is held back until all other outputs are emitted, because this node's own
    /// precommit must be sent first.
    pub decision: Option<Certificate>,
    pub guard: VoteGuard,
    /// The timers that are set. Timeouts of other timers are stale.
    pub timers: BTreeSet<Timer>,
    /// The round from which timeouts grow. It is the round of the start, or the one in which a
    /// quorum was last connected again.
    pub calm_round: Round,
    /// Votes of this round that the signer refused. The library treats them as cast.
    pub unsigned: BTreeMap<Phase, Vote>,
    pub unsigned_proposal: Option<Proposal>,
    /// The round for which the core asked for a block and has not got one.
    pub wants_block: Option<Round>,
    /// Own proposals that were just made.
    pub made: Vec<SignedProposal>,
    pub outputs: Vec<Output>,
}

impl EffectHandler {
    /// Answers one effect.
    pub fn handle(&mut self, effect: Effect<Engine>, signer: &mut dyn Signer) -> Resume<Engine> {
        match effect {
            Effect::CancelAllTimeouts(resume) => {
                self.cancel_all();
                resume.resume_with(())
            }
            Effect::CancelTimeout(timeout, resume) => {
                self.cancel(timeout);
                resume.resume_with(())
            }
            Effect::ScheduleTimeout(timeout, resume) => {
                match convert::timeout_out(self.height, timeout) {
                    Some(timer) => self.schedule(timer),
                    None => self.fault(Fault::Unexpected("a timer without a round")),
                }
                resume.resume_with(())
            }
            Effect::StartRound(_, _, _, _, resume) => {
                self.unsigned.clear();
                self.unsigned_proposal = None;
                self.wants_block = None;
                resume.resume_with(())
            }
            Effect::PublishConsensusMsg(message, resume) => {
                self.publish(message);
                resume.resume_with(())
            }
            Effect::PublishLivenessMsg(message, resume) => {
                self.publish_liveness(message);
                resume.resume_with(())
            }
            Effect::RepublishVote(vote, resume) => {
                self.publish_vote(&vote);
                resume.resume_with(())
            }
            Effect::RepublishRoundCertificate(certificate, resume) => {
                self.broadcast(
                    convert::round_certificate_out(&certificate).map(ConsensusMessage::Round),
                );
                resume.resume_with(())
            }
            Effect::GetValue(_, round, _, resume) => {
                self.ask_for_block(round);
                resume.resume_with(())
            }
            // Nothing to do: `publish` sends the body after its proposal. If it were sent here, it
            // would arrive before the proposal, and others would drop it.
            Effect::RestreamProposal(.., resume) => resume.resume_with(()),
            Effect::Decide(certificate, _, resume) => {
                self.decide(&certificate);
                resume.resume_with(())
            }
            // Nothing to do: evidence was reported when it was found, and the next height has its
            // own core.
            Effect::Finalize(_, _, _, resume) => resume.resume_with(()),
            Effect::SignVote(vote, resume) => {
                let signature = self.sign_engine_vote(&vote, signer);
                resume.resume_with(SignedMessage::new(vote, signature))
            }
            Effect::SignProposal(proposal, resume) => {
                let signature = self.sign_engine_proposal(&proposal, signer);
                resume.resume_with(SignedMessage::new(proposal, signature))
            }
            // All input was verified before, also that from the vote log. Only an own vote that the
            // signer refused is not valid.
            Effect::VerifySignature(message, _, resume) => {
                resume.resume_with(message.signature != UNSIGNED)
            }
            Effect::VerifyPolkaCertificate(_, _, _, resume) => resume.resume_with(Ok(())),
            Effect::VerifyRoundCertificate(_, _, _, resume) => resume.resume_with(Ok(())),
            // The library made this certificate from votes that it counted itself. It panics if the
            // answer is an error. So `decide` checks the quorum.
            Effect::VerifyCommitCertificate(_, _, _, resume) => resume.resume_with(Ok(())),
            Effect::WalAppend(_, input, resume) => {
                self.log(input);
                resume.resume_with(())
            }
            // The other effects belong to features that are not used: vote extensions, and decided
            // blocks that were fetched from others. Those are stored without a core.
            Effect::VerifyExtendedCommitCertificate(_, _, _, _, resume) => {
                self.fault(Fault::Unexpected("the check of an extended certificate"));
                resume.resume_with(Err(CertificateError::VerificationError(None)))
            }
            Effect::CertVerifiedSyncValue(_, _, resume) => {
                self.fault(Fault::Unexpected("a synced block"));
                resume.resume_with(())
            }
            Effect::CertRejectedSyncValue(_, _, _, resume) => {
                self.fault(Fault::Unexpected("the blame for a synced block"));
                resume.resume_with(())
            }
            Effect::ExtendVote(_, _, _, _, resume) => {
                self.fault(Fault::Unexpected("a vote extension"));
                resume.resume_with(None)
            }
            Effect::VerifyVoteExtension(_, _, _, _, _, _, resume) => {
                self.fault(Fault::Unexpected("the check of a vote extension"));
                resume.resume_with(Err(VoteExtensionError::InvalidVoteExtension))
            }
        }
    }

    /// Signs a vote if the guard and the signer allow it; otherwise reports a fault. Always `None`
    /// during replay.
    pub fn sign_vote(&mut self, vote: &Vote, signer: &mut dyn Signer) -> Option<Signature> {
        if self.replaying {
            self.unsigned.insert(vote.phase, vote.clone());
            return None;
        }
        if let Err(reason) = self.guard.vote(vote) {
            // This is final: the guard would refuse the vote again.
            self.unsigned.remove(&vote.phase);
            self.fault(Fault::Guard(reason));
            return None;
        }
        let signature = signer.sign_vote(vote);
        if signature.is_some() {
            self.unsigned.remove(&vote.phase);
        } else {
            self.unsigned.insert(vote.phase, vote.clone());
            self.fault(Fault::VoteNotSigned { phase: vote.phase, round: vote.round });
        }
        signature
    }

    /// Like [`Self::sign_vote`], for a proposal.
    pub fn sign_proposal(
        &mut self,
        proposal: &Proposal,
        signer: &mut dyn Signer,
    ) -> Option<Signature> {
        self.unsigned_proposal = None;
        if !self.replaying {
            if let Err(reason) = self.guard.proposal(proposal) {
                self.fault(Fault::Guard(reason));
                return None;
            }
            if let Some(signature) = signer.sign_proposal(proposal) {
                return Some(signature);
            }
            self.fault(Fault::ProposalNotSigned(proposal.round));
        }
        self.unsigned_proposal = Some(proposal.clone());
        None
    }

    /// Sets a timer. Does nothing after the decision, because the library still processes its
    /// remaining effects then.
    pub fn schedule(&mut self, timer: Timer) {
        if self.decided {
            return;
        }
        self.timers.insert(timer);
        let grown = Round::new(timer.round.get().saturating_sub(self.calm_round.get()));
        self.emit(Output::Schedule(timer, self.timeouts.duration(timer.kind, grown)));
    }

    pub fn publish_vote(&mut self, vote: &SignedMessage<Engine, EngineVote>) {
        if vote.signature != UNSIGNED {
            self.broadcast(convert::vote_out(vote).map(ConsensusMessage::Vote));
        }
    }

    pub fn broadcast(&mut self, message: Option<ConsensusMessage>) {
        match message {
            Some(message) => self.emit(Output::Broadcast(message)),
            None => self.fault(Fault::Unexpected("a message without a round")),
        }
    }

    /// Emits an output, except during replay.
    pub fn emit(&mut self, output: Output) {
        if !self.replaying {
            self.outputs.push(output);
        }
    }

    pub fn fault(&mut self, fault: Fault) {
        self.outputs.push(Output::Fault(fault));
    }

    fn sign_engine_vote(&mut self, vote: &EngineVote, signer: &mut dyn Signer) -> Signature {
        let vote = convert::bare_vote_out(vote);
        vote.and_then(|vote| self.sign_vote(&vote, signer)).unwrap_or(UNSIGNED)
    }

    fn sign_engine_proposal(
        &mut self,
        proposal: &EngineProposal,
        signer: &mut dyn Signer,
    ) -> Signature {
        let proposal = convert::bare_proposal_out(proposal);
        proposal.and_then(|proposal| self.sign_proposal(&proposal, signer)).unwrap_or(UNSIGNED)
    }

    fn publish(&mut self, message: SignedConsensusMsg<Engine>) {
        match message {
            SignedConsensusMsg::Vote(vote) => self.publish_vote(&vote),
            SignedConsensusMsg::Proposal(proposal) if proposal.signature == UNSIGNED => {}
            SignedConsensusMsg::Proposal(proposal) => {
                let signed = convert::proposal_out(&proposal);
                let said = signed.as_ref().map(|signed| &signed.proposal);
                let body =
                    said.map(|said| Output::SendBody { round: said.round, block: said.block });
                self.broadcast(signed.map(ConsensusMessage::Proposal));
                body.into_iter().for_each(|body| self.emit(body));
            }
        }
    }

    fn publish_liveness(&mut self, message: LivenessMsg<Engine>) {
        match message {
            LivenessMsg::Vote(vote) => self.publish_vote(&vote),
            LivenessMsg::PolkaCertificate(polka) => {
                self.broadcast(convert::polka_out(&polka).map(ConsensusMessage::Polka))
            }
            LivenessMsg::SkipRoundCertificate(certificate) => {
                self.broadcast(
                    convert::round_certificate_out(&certificate).map(ConsensusMessage::Round),
                );
            }
        }
    }

    fn cancel(&mut self, timeout: Timeout) {
        let timer = convert::timeout_out(self.height, timeout);
        if let Some(timer) = timer.filter(|timer| self.timers.remove(timer)) {
            self.emit(Output::Cancel(timer));
        }
    }

    fn cancel_all(&mut self) {
        if !self.timers.is_empty() {
            self.timers.clear();
            self.emit(Output::CancelAll);
        }
    }

    fn ask_for_block(&mut self, round: EngineRound) {
        self.wants_block = convert::round_out(round);
        if let Some(round) = self.wants_block {
            self.emit(Output::NeedBlock { round });
        }
    }

    fn decide(&mut self, certificate: &EngineCommit<Engine>) {
        match convert::commit_out(certificate)
            .filter(|certificate| certificate.signatures.len() >= self.quorum)
        {
            Some(certificate) => {
                self.cancel_all();
                self.decided = true;
                self.decision = Some(certificate);
            }
            None => self.fault(Fault::Unexpected("a decision without a quorum")),
        }
    }

    fn log(&mut self, input: EngineInput<Engine>) {
        if self.decided {
            return;
        }
        let entry = match input {
            EngineInput::Vote(vote) => convert::vote_out(&vote).map(LogEntry::Vote),
            EngineInput::Proposal(proposal) => {
                convert::proposal_out(&proposal).map(LogEntry::Proposal)
            }
            EngineInput::PolkaCertificate(polka) => convert::polka_out(&polka).map(LogEntry::Polka),
            EngineInput::TimeoutElapsed(timeout) => {
                convert::timeout_out(self.height, timeout).map(LogEntry::Timeout)
            }
            EngineInput::ProposedValue(value, _) => convert::round_out(value.round).map(|round| {
                let valid = value.validity.is_valid();
                LogEntry::Body(BodyEntry {
                    height: value.height.0,
                    round,
                    block: value.value.0,
                    valid,
                })
            }),
            _ => None,
        };
        match entry {
            Some(entry) => {
                if let LogEntry::Proposal(proposal) = &entry
                    && proposal.proposer == self.me
                {
                    self.made.push(proposal.clone());
                }
                self.emit(Output::Log(entry));
            }
            None => self.fault(Fault::Unexpected("a log entry that has no form")),
        }
    }
}
