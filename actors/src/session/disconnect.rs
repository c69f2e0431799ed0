//! Why a connection with another node did not become a session, or why its session ended.

use std::io;

use minidlt_protocol::{
    membership::MembershipProofError,
    message::MessageError,
    registry::UnfitRules,
    types::{Hash, Identity, RulesVersion},
};
use minidlt_services::{quota::Source, tls::TlsRefusal};
use openssl::error::ErrorStack;
use thiserror::Error;

use crate::frame::FrameError;

#[derive(Debug, Error)]
pub enum DisconnectReason {
    #[error("the system gives none: {0}")]
    NotAccepted(io::Error),
    #[error("{0} handshakes are under way, the most this node takes at once")]
    HandshakesFull(usize),
    #[error("{share} handshakes with {with} are under way, the most that one source may have")]
    SourceShareFull { with: Source, share: usize },
    #[error("it cannot be reached: {0}")]
    Unreachable(io::Error),
    #[error("the certificate for {subject} that it shows was refused: {reason}")]
    UntrustedCertificate { subject: String, reason: String },
    #[error("TLS failed: {0}")]
    Tls(String),
    #[error(transparent)]
    Refused(#[from] TlsRefusal),
    #[error("its program knows version {knows} of the rules, and version {in_force} is in force: it takes minidlt {} or later", .in_force.release())]
    OldProgram { knows: RulesVersion, in_force: RulesVersion },
    #[error("{0}")]
    UnknownRules(UnfitRules),
    #[error("it is not a node in good standing any more")]
    NotEnrolled,
    #[error("{found} answers where {expected} should")]
    OtherNode { expected: Identity, found: Identity },
    #[error("{0} dialled, to which this node has a connection already, or which is this node itself")]
    WrongSide(Identity),
    #[error("the handshake was not done in time")]
    HandshakeTimeout,
    #[error("it is of network {theirs}, this is {ours}")]
    OtherNetwork { theirs: Hash, ours: Hash },
    #[error("its first message is not an Alive")]
    NotAlive,
    #[error("its Alive is bound to another connection: somebody relays it")]
    OtherBinding,
    #[error("asked to introduce itself, it sends other things, or proves who others are and not who it is")]
    NotIntroduced,
    #[error("its introduction does not hold: {0}")]
    MembershipProof(MembershipProofError),
    #[error("{0}")]
    Message(#[from] MessageError),
    #[error("{0} of its messages were refused, the last one: {1}")]
    TooManyRefused(u32, MessageError),
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error("it connected anew")]
    Replaced,
    #[error("this node's program has panicked on it")]
    Panic,
    #[error("this node is shutting down")]
    ShuttingDown,
}

impl DisconnectReason {
    /// The name of the reason in metrics. No two reasons have the same name. `node/docs/counters.md` tells what to do
    /// about each.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::NotAccepted(_) => "accept-failed",
            Self::HandshakesFull(_) => "handshakes-full",
            Self::SourceShareFull { .. } => "source-share-full",
            Self::Unreachable(_) => "unreachable",
            Self::UntrustedCertificate { .. } => "untrusted-certificate",
            Self::Tls(_) => "tls",
            Self::Refused(refusal) => refusal.kind(),
            Self::OtherNode { .. } => "other-node",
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

#[cfg(test)]
mod tests {
    use std::{
        collections::BTreeSet,
        net::{IpAddr, Ipv4Addr},
        time::Duration,
    };

    use minidlt_protocol::{
        codec::CodecError, consensus::ConsensusMessageError, crypto::CryptoError, types::Timestamp,
    };

    use minidlt_config::authority::Purpose;

    use super::*;

    fn somebody() -> Identity {
        "node0@Org01".parse().unwrap()
    }

    fn messages() -> Vec<MessageError> {
        let (now, sender) = (Timestamp::from_millis(1), somebody());
        vec![
            CodecError::TooDeep.into(),
            MessageError::Size { said: 1, found: 2 },
            MessageError::Window { timestamp: now, now },
            MessageError::UnknownSender(somebody()),
            MessageError::OtherSender { said: somebody(), connected: somebody() },
            MessageError::OtherRecipient(somebody()),
            MessageError::Signature { sender: sender.clone(), reason: CryptoError::HighS },
            MessageError::Content { sender, reason: ConsensusMessageError::NotAValidator(somebody()) },
        ]
    }

    fn frames() -> Vec<FrameError> {
        let second = Duration::from_secs(1);
        vec![
            FrameError::Oversized { announced: 2, limit: 1 },
            FrameError::Closed,
            FrameError::Torn,
            FrameError::Idle(second),
            FrameError::Stalled(second),
            FrameError::Io(io::ErrorKind::ConnectionReset.into()),
        ]
    }

    fn others() -> Vec<DisconnectReason> {
        let error = || io::Error::from(io::ErrorKind::ConnectionRefused);
        vec![
            DisconnectReason::NotAccepted(error()),
            DisconnectReason::HandshakesFull(1),
            DisconnectReason::SourceShareFull { with: Source::from(IpAddr::from(Ipv4Addr::LOCALHOST)), share: 1 },
            DisconnectReason::Unreachable(error()),
            DisconnectReason::UntrustedCertificate { subject: "node0@Org01".into(), reason: "expired".into() },
            DisconnectReason::Tls("cut off".into()),
            TlsRefusal::NoCertificate.into(),
            TlsRefusal::Subject("CN").into(),
            TlsRefusal::UnknownOrganisation(somebody().organisation).into(),
            TlsRefusal::OtherAuthority { identity: somebody(), purpose: Purpose::Client, reason: "expired".into() }
                .into(),
            TlsRefusal::NotANode(somebody()).into(),
            DisconnectReason::OtherNode { expected: somebody(), found: somebody() },
            DisconnectReason::OldProgram { knows: RulesVersion::FIRST, in_force: RulesVersion::SECOND },
            DisconnectReason::UnknownRules(UnfitRules::Unknown(RulesVersion::SECOND)),
            DisconnectReason::NotEnrolled,
            DisconnectReason::WrongSide(somebody()),
            DisconnectReason::HandshakeTimeout,
            DisconnectReason::OtherNetwork { theirs: Hash::ZERO, ours: Hash::ZERO },
            DisconnectReason::NotAlive,
            DisconnectReason::OtherBinding,
            DisconnectReason::TooManyRefused(16, CodecError::TooDeep.into()),
            DisconnectReason::Replaced,
            DisconnectReason::Panic,
            DisconnectReason::ShuttingDown,
        ]
    }

    #[test]
    fn session_end_reasons_are_distinct_and_documented() {
        let messages = messages().into_iter().map(DisconnectReason::from);
        let frames = frames().into_iter().map(DisconnectReason::from);
        let all: Vec<DisconnectReason> = others().into_iter().chain(messages).chain(frames).collect();
        let kinds: BTreeSet<&str> = all.iter().map(DisconnectReason::kind).collect();
        assert_eq!(kinds.len(), all.len());
        let page = include_str!("../../../node/docs/counters.md");
        let undocumented: Vec<&&str> = kinds.iter().filter(|kind| !page.contains(&format!("`{kind}`"))).collect();
        assert!(undocumented.is_empty(), "{undocumented:?}");
    }
}
