//! Consensus on the next block: Tendermint with its locking rule ("The latest gossip on BFT
//! consensus", Buchman, Kwon, Milosevic, 2018, arXiv:1807.04938). The implementation is Malachite's
//! core crates, behind a small interface that an actor and a simulator drive in the same way. There
//! is no clock, no I/O, no thread and no randomness.
//!
//! ```text
//!   network ── Wire::verify ──▶ Input::Message ─┐                        ┌─▶ Log, Broadcast, SendBody
//!   mempool ── a block ───────▶ Input::Built ───┤   admission ─▶ library │
//!   checks  ── a verdict ─────▶ Input::Body ────┼─▶    Core::step     ───┼─▶ NeedBlock, NeedBody
//!   clock   ── a timeout ─────▶ Input::Timeout ─┘   effects ◀─ its output│
//!   disk    ── LogEntry… ─────▶ Core::start                              └─▶ Schedule, Cancel, Decided
//! ```
//!
//! # One core for each height
//!
//! A [`Core`] decides one block and is then dropped. The next height gets a new one, with its own
//! validator set. So there are no timers, thresholds or certificates of an earlier height. A node
//! that is not a validator has no core. It stores decided blocks with their certificates. A node
//! that is behind does the same, and drops its core.
//!
//! # What the driver must do
//!
//! 1. Call [`Core::start`] with the vote log of the height, then [`Core::step`] for each input.
//!    After each call, carry out all outputs, in order, before the next call. None may be skipped,
//!    and none may fail: a driver that cannot write its log must end the process.
//! 2. [`Output::Log`] appends to the vote log. Before [`Output::Broadcast`] and
//!    [`Output::SendBody`], sync everything that was appended to disk, with the block bodies that
//!    it names. So the log contains everything that was ever sent. This keeps a node from voting
//!    twice.
//! 3. Store a body before [`Input::Built`] or [`Input::Body`] reports it. It need not be synced
//!    yet.
//! 4. [`Output::Decided`] is the last output of a core. Store block and certificate in one durable
//!    write, which also ends the vote log of the height. A crash before this write does no harm:
//!    the log leads to the same decision again.
//! 5. Bodies and messages of the next height arrive before it starts: keep some. Other nodes still
//!    ask for bodies of decided blocks: serve them.
//! 6. Lost messages are repaired in two ways: by rebroadcasting within a height, and by fetching
//!    decided blocks between heights. Both are needed, because a node that has decided no longer
//!    votes.
//! 7. Keep an [`Attendance`], and give a core [`Input::Absent`] after its start and whenever a
//!    validator leaves.
//!
//! # Modes
//!
//! | | quorum | votes of a later round that make a node skip to it |
//! |---|---|---|
//! | `bft` | more than 2/3 | more than 1/3 |
//! | `full-consent` | all | more than 1/3 |
//!
//! With full consent, one missing validator stops the height in its current round. When it is back,
//! rebroadcast messages complete the round.
//!
//! # Differences from the library
//!
//! - **Values.** Consensus is on the hash of a block (`ProposalAndParts`). Of a body, the library
//!   only gets the verdict, and only if a signed proposal names the block.
//! - **Signatures** are checked before the core, on other threads. [`VerifiedMessage`] is the
//!   proof.
//! - **Refused signatures.** The library does not know them; see the module `effects`.
//! - **Replay.** The library signs again during replay, and stops if the result differs. Here,
//!   nothing is signed during replay. Own votes are in the log, and are counted at their position.
//! - **Decided blocks of other nodes** do not pass through the library. Their certificates would
//!   skip rounds without an entry in the log, and a restarted node could then vote twice.
//! - **Rebroadcasts.** The library repeats votes. The core also repeats its proposal with the body,
//!   asks again for missing bodies, and asks the signer again.
//! - **Timeouts** end early if they wait for nothing; see the module `early_timeouts`.
//! - **Rounds** end at [`LAST_ROUND`].
//! - **Evidence** is reported when it is found, not when the height ends.
//!
//! The library reads the clock once, when a height starts, and uses it only for a target time,
//! which is not set. It logs with `tracing`: filter `arc_malachitebft*` to warnings.

mod admission;
mod api;
mod attendance;
mod convert;
mod core;
mod early_timeouts;
mod effects;
mod engine;
mod guard;
mod message;
mod recovery;
#[cfg(test)]
mod tests;
mod timers;

pub use minidlt_core::vote::Equivocation;

pub use self::{
    api::{
        BodyEntry, Fault, Input, LogEntry, MAX_SUPPORTED_VALIDATORS, Output, PROPOSALS_PER_ROUND,
        ROUNDS_AHEAD, Refusal, Settings, Signer, StartError, Status, Step,
    },
    attendance::{Absence, Absences, Attendance},
    core::Core,
    guard::{GuardError, VoteGuard},
    message::{
        ConsensusMessage, ConsensusMessageError, LAST_ROUND, PolkaCertificate, RoundCertificate,
        RoundReason, RoundVote, VerifiedMessage,
    },
    timers::{Timeouts, Timer, TimerKind},
};
