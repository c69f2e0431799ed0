//! The interface of the core: inputs, outputs and settings.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::{
    guard::GuardError,
    message::{ConsensusMessage, PolkaCertificate, VerifiedMessage},
    timers::{Timeouts, Timer},
};
use minidlt_core::{
    crypto::Signature,
    types::{Hash, Height, Identity, Round},
    vote::{
        Certificate, Equivocation, Phase, Proposal, SignedProposal, SignedVote, ValidatorSet, Vote,
    },
};

/// Limit: most validators that the consensus core takes. Certificates are bounded by it.
pub const MAX_SUPPORTED_VALIDATORS: usize = 1_000;

/// Limit: votes and proposals are accepted up to this many rounds after the current one. Round
/// certificates contain their own proof, so they are accepted for any round up to
/// [`LAST_ROUND`](super::LAST_ROUND).
pub const ROUNDS_AHEAD: u32 = 10;

/// Limit: most blocks for which proposals are accepted in one round. An honest proposer makes one
/// proposal. A second one proves equivocation, and may be the one that other nodes saw. A further
/// one is accepted only with a polka, which shows that others accepted it.
pub const PROPOSALS_PER_ROUND: usize = 2;

/// The settings of a core, which decides one height.
#[derive(Debug, Clone)]
pub struct Settings {
    /// This node.
    pub me: Identity,
    /// The validator set of this height.
    pub validators: ValidatorSet,
    pub height: Height,
    pub timeouts: Timeouts,
}

/// The holder of the private key. The driver implements it. A signer must refuse everything that
/// contradicts an earlier signature (see [`VoteGuard`](super::VoteGuard)), and may refuse for other
/// reasons. The core then abstains, and asks again when it rebroadcasts.
pub trait Signer {
    fn sign_vote(&mut self, vote: &Vote) -> Option<Signature>;
    fn sign_proposal(&mut self, proposal: &Proposal) -> Option<Signature>;
}

/// An input of the core.
#[derive(Debug, Clone)]
pub enum Input {
    /// A message from another node, or an own message that came back. Its signatures were checked.
    Message(VerifiedMessage),
    /// The block that [`Output::NeedBlock`] asked for. Its body must be stored before.
    Built { round: Round, block: Hash },
    /// The verdict on a body that [`Output::NeedBody`] asked for. A valid body must be stored
    /// before. A verdict may change from invalid to valid, but not back.
    Body { block: Hash, valid: bool },
    /// A timer has expired.
    Timeout(Timer),
    /// A validator has connected again, and may have missed messages. `quorum_restored` is true if
    /// only now a quorum is connected. Timeouts then start from their first duration again, because
    /// they grew while the network was down.
    Rebroadcast { quorum_restored: bool },
    /// The validators whose proposals are not waited for from now on: see
    /// [`Attendance`](super::Attendance).
    Absent(BTreeSet<Identity>),
}

/// An output of the core. The driver must carry out all of them, in this order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Output {
    /// Append this entry to the vote log of this height.
    Log(LogEntry),
    /// Sync all earlier log entries, and the block bodies that they name, to disk. Then send the
    /// message to all nodes.
    Broadcast(ConsensusMessage),
    /// Sync to disk in the same way. Then send the body of this block to all nodes.
    SendBody {
        round: Round,
        block: Hash,
    },
    /// Set this timer. It replaces an earlier one with the same `Timer`.
    Schedule(Timer, Duration),
    Cancel(Timer),
    CancelAll,
    /// Build a block, store its body, and answer with [`Input::Built`]. The propose timeout is
    /// already running.
    NeedBlock {
        round: Round,
    },
    /// Find the body of this block, store and check it, and answer with [`Input::Body`]. The core
    /// repeats the request until it gets an answer.
    NeedBody {
        round: Round,
        proposer: Identity,
        block: Hash,
    },
    /// Store block and certificate in one durable write, then create the core of the next height.
    /// This is always the last output: the core accepts no more input.
    Decided(Certificate),
    /// Proof that a validator equivocated. Reported once for each validator, height and kind.
    Equivocation(Equivocation),
    /// This proposer was waited for in vain. Tell the [`Attendance`](super::Attendance).
    Missed(Identity),
    /// The input was refused, for this reason. Count it.
    Refused(Refusal),
    /// Something unexpected happened. Log it. The core continues as far as this is safe.
    Fault(Fault),
}

/// An entry of the vote log. It must survive a crash. After a restart,
/// [`Core::start`](super::Core::start) gets all entries in order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogEntry {
    Proposal(SignedProposal),
    Vote(SignedVote),
    Polka(PolkaCertificate),
    Body(BodyEntry),
    Timeout(Timer),
}

/// The verdict on the body of a block, as stored in the vote log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BodyEntry {
    pub height: Height,
    pub round: Round,
    pub block: Hash,
    pub valid: bool,
}

impl LogEntry {
    pub fn height(&self) -> Height {
        match self {
            Self::Proposal(proposal) => proposal.proposal.height,
            Self::Vote(vote) => vote.vote.height,
            Self::Polka(certificate) => certificate.height,
            Self::Body(body) => body.height,
            Self::Timeout(timer) => timer.height,
        }
    }
}

/// Why an input was refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Refusal {
    #[error("of height {0}, which is not the one being decided")]
    OtherHeight(Height),
    #[error("round {round} is more than {ROUNDS_AHEAD} ahead of {current}")]
    TooFarAhead { round: Round, current: Round },
    #[error("{0} is not a voter, or not this round's proposer")]
    NotEntitled(Identity),
    #[error("known already")]
    Repeat,
    #[error("contradicts what {0} said before")]
    Contradiction(Identity),
    #[error("no proposal of this height is for block {0}")]
    NotProposed(Hash),
    #[error("no block was asked for in round {0}")]
    NotAsked(Round),
    #[error("this timer was cancelled or has expired already")]
    StaleTimer(Timer),
    #[error("round {0} is the last")]
    LastRound(Round),
    #[error("the height is decided")]
    Decided,
}

/// An unexpected event inside the core.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Fault {
    /// The signer refused. The core abstains and will ask again.
    #[error("no signature for our {phase:?} of round {round}")]
    VoteNotSigned { phase: Phase, round: Round },
    /// The signer refused. The round has no proposal of this node, or gets it late.
    #[error("no signature for our proposal of round {0}")]
    ProposalNotSigned(Round),
    /// The guard prevented equivocation. The core abstains.
    #[error("kept from contradicting itself: {0}")]
    Guard(GuardError),
    /// The consensus library reported an error.
    #[error("the consensus library: {0}")]
    Library(String),
    /// The library asked for something that this driver never needs.
    #[error("the consensus library asked for {0}")]
    Unexpected(&'static str),
}

/// Why no core can be created.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum StartError {
    #[error("{0} is not a voter at this height: it follows, and runs no core")]
    NotAValidator(Identity),
    #[error("{0} voters where at most {MAX_SUPPORTED_VALIDATORS} are supported")]
    TooManyVoters(usize),
    #[error("entry {at} of the log of height {height} is of height {found}")]
    ForeignEntry { at: usize, height: Height, found: Height },
}

/// The steps of a round.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Step {
    Propose,
    Prevote,
    Precommit,
    Decided,
}

/// The state of the core, for people, and for the API, which shows the votes that are missing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    pub height: Height,
    pub round: Round,
    pub step: Step,
    pub proposer: Identity,
    /// The round in which this node locked a block, and that block.
    pub locked: Option<(Round, Hash)>,
    /// The prevotes of this round. A validator without an entry has not voted, as far as this node
    /// knows.
    pub prevotes: BTreeMap<Identity, Option<Hash>>,
    pub precommits: BTreeMap<Identity, Option<Hash>>,
}
