//! Why a connection with another node did not become a session, or why its session ended.

use std::io;

use minidlt_protocol::{
    crypto::NotSigned,
    membership::MembershipProofError,
    message::MessageError,
    registry::UnfitRules,
    types::{Hash, Identity, RulesVersion},
};
use minidlt_services::{quota::Source, tls::TlsRefusal};
use openssl::error::ErrorStack;
use thiserror::Error;

use crate::frame::FrameError;

/// Counted in `connections_refused` and `sessions_ended`.
#[derive(Debug, Error)]
pub enum DisconnectReason {
    /// The system gave no connection. Raise the limit of open files.
    #[error("the system gives none: {0}")]
    NotAccepted(io::Error),
    /// Many hosts flood the port: close it to strangers. Enrolled nodes have places of their own,
    /// if they connect from their address.
    #[error("{0} handshakes are under way, the most this node takes at once")]
    HandshakesFull(usize),
    /// One host floods the port, or many nodes are behind one address. Those get in one after
    /// another.
    #[error("{share} handshakes with {with} are under way, the most that one source may have")]
    SourceShareFull { with: Source, share: usize },
    /// See whether the other node runs, and whether its address on the ledger is right
    /// (`minidlt node list`).
    #[error("it cannot be reached: {0}")]
    Unreachable(io::Error),
    /// No trusted CA issued the certificate, or it is not valid now. If the log names a node of
    /// yours, renew its certificate, and check the clocks of both.
    #[error("the certificate for {subject} that it shows was refused: {reason}")]
    UntrustedCertificate { subject: String, reason: String },
    /// The other side does not speak TLS 1.3, or ended the handshake. If it repeats, find out who
    /// connects there.
    #[error("TLS failed: {0}")]
    Tls(String),
    #[error(transparent)]
    Refused(#[from] TlsRefusal),
    /// This node's token fails. See `minidlt status`.
    #[error("this node cannot sign: {0}")]
    NotSigned(#[from] NotSigned),
    /// The two nodes' releases are too far apart. A node talks only to the previous release and to
    /// the next, so upgrade the older node.
    #[error(
        "{0} runs a release that this node does not talk to; if that is older than minidlt \
         {oldest}, have its operator upgrade it to {oldest} or later, and otherwise upgrade this \
         node",
        oldest = RulesVersion::PREVIOUS.release()
    )]
    UnsupportedRelease(Identity),
    /// The other node's program does not know the rules that are in force. Ask its operator to
    /// upgrade.
    #[error("its program knows version {knows} of the rules, and version {in_force} is in force: \
             it takes minidlt {} or later", .in_force.release())]
    OldProgram { knows: RulesVersion, in_force: RulesVersion },
    /// Rules are in force on the other node's ledger that this program does not know. Upgrade this
    /// node.
    #[error("{0}")]
    UnknownRules(UnfitRules),
    /// The other node was suspended or revoked. See `minidlt node history NAME@ORG`.
    #[error("it is no longer an active node")]
    NotEnrolled,
    /// Another node answers at its address. Correct the address, or what listens there.
    #[error("{found} answers where {expected} should")]
    OtherNode { expected: Identity, found: Identity },
    /// The node is connected already, or is this one. Make sure that no two nodes run under one
    /// name.
    #[error(
        "{0} dialled, to which this node has a connection already, or which is this node itself"
    )]
    WrongSide(Identity),
    /// The handshake took too long. If it repeats, find out who connects there.
    #[error("the handshake was not done in time")]
    HandshakeTimeout,
    /// The other node has another genesis. Give both the same file.
    #[error("it is of network {theirs}, this is {ours}")]
    OtherNetwork { theirs: Hash, ours: Hash },
    /// The first message is of the wrong kind. Its sender runs another version, or lies: ask its
    /// operator.
    #[error("its first message is not an Alive")]
    NotAlive,
    /// The first message belongs to another connection. Find out who relays between the two nodes.
    #[error("its Alive is bound to another connection: somebody relays it")]
    OtherBinding,
    /// The other node signs with an unknown key, and says that it is ahead. Its membership proof is
    /// about others, or comes after too many other messages: ask its operator. If none comes,
    /// `bad-signature` is counted.
    #[error(
        "asked to introduce itself, it sends other things, or proves who others are and not who it \
         is"
    )]
    NotIntroduced,
    /// Its membership proof does not hold. Ask its operator. This node catches up from the others.
    #[error("its membership proof is invalid: {0}")]
    MembershipProof(MembershipProofError),
    #[error("{0}")]
    Message(#[from] MessageError),
    /// Too many of its messages were refused. The log and `messages_refused` say why.
    #[error("{0} of its messages were refused, the last one: {1}")]
    TooManyRefused(u32, MessageError),
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// The other node connected again. Normal after network problems.
    #[error("it reconnected")]
    Replaced,
    /// This node's program has a fault. Report the line of its log.
    #[error("this node's program has panicked on it")]
    Panic,
    /// This node stops.
    #[error("this node is shutting down")]
    ShuttingDown,
}

impl DisconnectReason {
    /// The name of the reason in metrics. No two reasons have the same name.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::NotAccepted(_) => "accept-failed",
            Self::HandshakesFull(_) => "handshakes-full",
            Self::SourceShareFull { .. } => "source-share-full",
            Self::Unreachable(_) => "unreachable",
            Self::UntrustedCertificate { .. } => "untrusted-certificate",
            Self::Tls(_) => "tls",
            Self::NotSigned(_) => "not-signed",
            Self::Refused(refusal) => refusal.kind(),
            Self::OtherNode { .. } => "other-node",
            Self::UnsupportedRelease(_) => "unsupported-release",
            Self::OldProgram { .. } => "old-program",
            Self::UnknownRules(_) => "unknown-rules",
            Self::NotEnrolled => "not-enrolled",
            Self::WrongSide(_) => "wrong-side",
            Self::HandshakeTimeout => "handshake-timeout",
            Self::OtherNetwork { .. } => "other-network",
            Self::NotAlive => "not-alive",
            Self::OtherBinding => "other-binding",
            Self::NotIntroduced => "not-introduced",
            Self::MembershipProof(_) => "bad-introduction",
            Self::Message(error) => error.kind(),
            Self::TooManyRefused(..) => "too-many-refused",
            Self::Frame(error) => error.kind(),
            Self::Replaced => "replaced",
            Self::Panic => "panic",
            Self::ShuttingDown => "shutting-down",
        }
    }
}

impl DisconnectReason {
    /// Whether connecting took all its time without an answer.
    pub fn is_unanswered(&self) -> bool {
        matches!(self, Self::Unreachable(error) if error.kind() == io::ErrorKind::TimedOut)
    }

    /// Whether the other side ended the connection without a word.
    pub fn is_silent(&self) -> bool {
        matches!(self, Self::Frame(FrameError::Closed | FrameError::Torn | FrameError::Io(_)))
    }
}

impl From<ErrorStack> for DisconnectReason {
    fn from(error: ErrorStack) -> Self {
        Self::Tls(error.to_string())
    }
}

impl From<actix::MailboxError> for DisconnectReason {
    /// Other actors stop only when the node shuts down.
    fn from(_: actix::MailboxError) -> Self {
        Self::ShuttingDown
    }
}
