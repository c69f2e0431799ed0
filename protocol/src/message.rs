//! Signed messages: all that nodes send each other after the TLS handshake.
//!
//! A message has a sender, a recipient and a payload. The signature covers all of it. There is no
//! public key in a message: the receiver looks it up in the registry.
//!
//! Some messages need no signature of their own, because their content is signed. In gossip, that
//! is each transaction. About consensus, votes and proposals are signed, certificates consist of
//! signed votes, and the hash of a body is in a signed proposal. The connection shows who sent it.
//! A second signature would cost the nodes a sixth of their time when the load is low.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use thiserror::Error;

use minidlt_proofs::certified::CertifiedHeader;

use crate::{
    block::{CertifiedBlock, CompactBlock},
    codec::{self, CodecError},
    consensus::{self, ConsensusMessage, ConsensusMessageError},
    crypto::{CryptoError, Domain, NotSigned, PublicKey, SecretKey, Signature, Statement},
    display_names::NameMessage,
    endorsement::{EndorsementContent, EndorsementError},
    limits::{CLOCK_WINDOW_MILLIS, MAX_BLOCK_TRANSACTIONS, MAX_FRAME_BYTES},
    membership::{MAX_MEMBERSHIP_PROOF_BYTES, MembershipProof, MembershipProofError},
    merkle,
    private::{PrivateContent, PrivateContents},
    proposals::ProposalMessage,
    registry::Registry,
    transaction::TransactionBytes,
    types::{Hash, Height, Identity, Name, RulesVersion, Timestamp},
    vote::ValidatorSet,
};

/// The recipient of a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Recipient {
    All,
    One(Identity),
}

/// The content of a message, with the sender's signature.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Payload {
    /// Length of `content`, in bytes.
    pub size: u64,
    pub timestamp: Timestamp,
    /// May be left out if the content is signed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signature: Option<Signature>,
    /// A [`Content`], encoded.
    pub content: ByteBuf,
}

/// A message as it is sent, one in each frame.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Message {
    pub sender: Identity,
    pub recipient: Recipient,
    pub payload: Payload,
}

/// The height and head of the sender, sent when a connection opens and then every
/// [`crate::sync::ALIVE_EVERY`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Alive {
    pub network: Hash,
    pub height: Height,
    pub head: Hash,
    /// In the first message on a connection: its TLS exporter (RFC 9266), so that nobody can relay
    /// the message over another connection. Later `None`.
    pub binding: Option<Hash>,
    /// In the first message on a connection: the version of the rules that is in force on the
    /// sender's ledger. Left out in the first version, and in later messages.
    #[serde(default, skip_serializing_if = "RulesVersion::is_unnamed")]
    pub rules: RulesVersion,
    /// In the first message on a connection: the version of the sender's program, for operators. It
    /// decides nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<Name>,
}

/// The content of a message, by the part of the node that handles it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Content {
    Pool(PoolContent),
    Endorsement(EndorsementContent),
    Consensus(ConsensusContent),
    Sync(SyncContent),
    Private(PrivateMessage),
    Proposals(ProposalMessage),
    /// Text from an administrator, for the logs of all nodes.
    Text(String),
    DisplayNames(NameMessage),
    Logins(LoginMessage),
    /// The dates of the sender's new certificate, because a connection outlasts the one that it
    /// began with. They are only shown to operators.
    Renewed {
        issued: Timestamp,
        expires: Timestamp,
    },
}

/// Messages by which the nodes of one organisation keep the same logins. These are divided into
/// buckets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LoginMessage {
    /// A hash of each of the sender's buckets.
    Have(Vec<Hash>),
    /// One that differs from the receiver's, in JSON.
    Bucket(ByteBuf),
}

impl Content {
    /// Whether the message needs no signature.
    pub fn is_signed(&self) -> bool {
        matches!(
            self,
            Self::Consensus(_) | Self::Pool(PoolContent::Gossip(_)) | Self::Renewed { .. }
        )
    }
}

/// Messages between mempools.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PoolContent {
    /// Transactions that are new to the sender, each encoded.
    Gossip(Vec<TransactionBytes>),
    /// Requests these transactions of a proposed block, by leaf hash.
    Get {
        block: Hash,
        leaves: Vec<Hash>,
    },
    Got {
        block: Hash,
        transactions: Vec<TransactionBytes>,
    },
}

/// Messages about the content of private records that are on the ledger, between nodes of their
/// holders.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PrivateMessage {
    /// Requests the content of these transactions, which the sender lacks.
    Get(Vec<Hash>),
    /// The answer: what the receiver may have and the sender holds.
    Got(Vec<(Hash, PrivateContent)>),
    /// Requests pieces of an attachment, from this number on. The receiver decides how many it
    /// sends.
    GetPieces {
        record: Hash,
        /// Its leaf in the tree of the record's fields.
        attachment: Hash,
        from: u64,
    },
    /// One of them.
    Piece { record: Hash, attachment: Hash, number: u64, bytes: ByteBuf },
    /// From a node of a keeper: requests the contents of these transactions, which wait for its
    /// decision.
    GetUndecided(Vec<Hash>),
    /// The answer.
    GotUndecided(Vec<(Hash, PrivateContents)>),
}

impl PrivateMessage {
    /// The number of an empty piece which says that its sender lacks the attachment, too.
    pub const NO_PIECE: u64 = u64::MAX;
}

/// Messages about the next block.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ConsensusContent {
    /// Proposals, votes and certificates.
    #[serde(rename = "wire")]
    ConsensusMessage(ConsensusMessage),
    /// The block of a proposal.
    Body(CompactBlock),
}

/// Messages about where nodes are in the chain, and about what they lack.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SyncContent {
    Alive(Alive),
    /// Asks for the receiver's head or, with a height, for its block at that height.
    Synchronise {
        at: Option<Height>,
    },
    /// The answer: the header of that block with its certificate. `None` for genesis, and if there
    /// is no such block.
    #[serde(rename = "standing")]
    HeadProof(Option<CertifiedHeader>),
    /// Requests blocks from a height on, about so many bytes. The first block is sent whatever its
    /// size. The receiver has limits of its own.
    GetBlocks {
        from: Height,
        bytes: u64,
    },
    /// The answer: blocks from that height on, in order.
    Blocks {
        from: Height,
        blocks: Vec<CertifiedBlock>,
    },
    /// Requests a membership proof, because the receiver signs with a key that the sender does not
    /// know. The sender knows all validator sets up to the one that is in force from this height
    /// on.
    #[serde(rename = "introduce")]
    GetMembershipProof {
        from: Height,
    },
    /// The answer: the current members, proven by the validator sets after that height.
    #[serde(rename = "introduction")]
    MembershipProof(Box<MembershipProof>),
}

/// Why a message was refused. Counted in `messages_refused`.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum MessageError {
    /// The message cannot be read. Its sender runs another version, has bad memory, or lies: ask
    /// its operator.
    #[error("malformed message: {0}")]
    Malformed(#[from] CodecError),
    /// The message has another size than it says. As `malformed`.
    #[error("the message says it has {said} bytes of content, it has {found}")]
    Size { said: u64, found: usize },
    /// The clocks are more than [`CLOCK_WINDOW_MILLIS`] apart. Set both by NTP.
    #[error(
        "the sender's clock is {} this node's, and {} s are tolerated: set the one that is wrong, \
         by NTP",
        difference(*timestamp, *now), CLOCK_WINDOW_MILLIS / 1_000
    )]
    Window { timestamp: Timestamp, now: Timestamp },
    /// The sender is not an enrolled node. As `malformed`.
    #[error("the sender {0} is not an enrolled node")]
    UnknownSender(Identity),
    /// The sender is not the node of this connection. As `malformed`.
    #[error("the sender says it is {said}, the connection is that of {connected}")]
    OtherSender { said: Identity, connected: Identity },
    /// The message is for another node. As `malformed`.
    #[error("the message is for {0}, not for this node")]
    OtherRecipient(Identity),
    /// The message is not what its sender signed. As `malformed`.
    #[error("{0} did not sign the message")]
    Unsigned(Identity),
    #[error("the signature of {sender}: {reason}")]
    Signature { sender: Identity, reason: CryptoError },
    /// The message says what cannot be. As `malformed`.
    #[error("what {sender} forwards does not hold: {reason}")]
    Content { sender: Identity, reason: ConsensusMessageError },
    #[error("about endorsements, {sender} sends {reason}")]
    Endorsement { sender: Identity, reason: EndorsementError },
}

/// How a clock differs from this node's, such as `45 s ahead of`.
fn difference(theirs: Timestamp, ours: Timestamp) -> String {
    let seconds = theirs.millis().abs_diff(ours.millis()) / 1_000;
    format!("{seconds} s {}", if theirs > ours { "ahead of" } else { "behind" })
}

impl MessageError {
    /// A stable name for counters.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Malformed(_) => "malformed",
            Self::Size { .. } => "size",
            Self::Window { .. } => "time-window",
            Self::UnknownSender(_) => "unknown-sender",
            Self::OtherSender { .. } => "other-sender",
            Self::OtherRecipient(_) => "other-recipient",
            Self::Unsigned(_) | Self::Signature { .. } => "bad-signature",
            Self::Content { .. } | Self::Endorsement { .. } => "bad-content",
        }
    }
}

/// A message without its signature. Encoding a large content takes long, and so does hashing it for
/// ECDSA. So this is done before the message goes to the holder of the key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnsignedMessage {
    network: Hash,
    sender: Identity,
    recipient: Recipient,
    timestamp: Timestamp,
    content: Vec<u8>,
    digest: Hash,
}

impl UnsignedMessage {
    /// Encodes and hashes a message from `sender` to `recipient`, sent at `now`.
    pub fn new(
        network: &Hash,
        sender: Identity,
        recipient: Recipient,
        now: Timestamp,
        content: &Content,
    ) -> Self {
        let content = codec::encode(content);
        let digest = statement(network, &sender, &recipient, now, &content).digest();
        Self { network: *network, sender, recipient, timestamp: now, content, digest }
    }

    pub fn recipient(&self) -> &Recipient {
        &self.recipient
    }

    pub fn sign(self, key: &SecretKey) -> Message {
        let signature = key.sign(&self.statement());
        self.with(signature)
    }

    /// Signs the message with a key that may be in a token.
    pub fn try_sign(self, key: &SecretKey) -> Result<Message, NotSigned> {
        let signature = key.try_sign(&self.statement())?;
        Ok(self.with(signature))
    }

    fn statement(&self) -> Statement<'_> {
        let parts = parts(&self.sender, &self.recipient, self.timestamp, &self.content);
        Statement::with_digest(Domain::Message, &self.network, parts, self.digest)
    }

    fn with(self, signature: Signature) -> Message {
        Message::new(self.sender, self.recipient, self.timestamp, Some(signature), self.content)
    }
}

impl Message {
    /// Checks only the signature, for a message that was stored.
    pub fn is_signed_by(&self, network: &Hash, key: &PublicKey) -> bool {
        let Payload { timestamp, signature, content, .. } = &self.payload;
        let statement = statement(network, &self.sender, &self.recipient, *timestamp, content);
        signature.as_ref().is_some_and(|signature| key.verify(&statement, signature).is_ok())
    }

    fn new(
        sender: Identity,
        recipient: Recipient,
        timestamp: Timestamp,
        signature: Option<Signature>,
        content: Vec<u8>,
    ) -> Self {
        let size = content.len() as u64;
        Self {
            sender,
            recipient,
            payload: Payload { size, timestamp, signature, content: content.into() },
        }
    }

    /// Makes a message without a signature. Others accept it only if its content is signed.
    pub fn unsigned(
        sender: Identity,
        recipient: Recipient,
        now: Timestamp,
        content: &Content,
    ) -> Self {
        Self::new(sender, recipient, now, None, codec::encode(content))
    }

    /// Signs a message from `sender` to `recipient`, sent at `now`.
    pub fn sign_message(
        network: &Hash,
        sender: Identity,
        recipient: Recipient,
        now: Timestamp,
        content: &Content,
        key: &SecretKey,
    ) -> Self {
        UnsignedMessage::new(network, sender, recipient, now, content).sign(key)
    }

    /// Checks size, time, sender and signature, in this order, before it decodes the content.
    /// Returns when it was sent, and the content. `connected` is the node at the other end of the
    /// connection, `height` that of the next block.
    pub fn open(
        bytes: &[u8],
        network: &Hash,
        (registry, height): (&Registry, Height),
        me: &Identity,
        connected: &Identity,
        now: Timestamp,
    ) -> Result<(Timestamp, Content), MessageError> {
        // The signature covers the encoded parts, not the frame. So the frame must be canonical:
        // otherwise, a relay could change its encoding.
        let message: Self = codec::decode_canonical(bytes, MAX_FRAME_BYTES)?;
        let Payload { size, timestamp, signature, content } = &message.payload;
        if *size != content.len() as u64 {
            return Err(MessageError::Size { said: *size, found: content.len() });
        }
        if timestamp.millis().abs_diff(now.millis()) > CLOCK_WINDOW_MILLIS {
            return Err(MessageError::Window { timestamp: *timestamp, now });
        }
        if message.sender != *connected {
            return Err(MessageError::OtherSender {
                said: message.sender.clone(),
                connected: connected.clone(),
            });
        }
        match &message.recipient {
            Recipient::One(other) if other != me => {
                return Err(MessageError::OtherRecipient(other.clone()));
            }
            _ => {}
        }
        let sender = registry.accepted_node(&message.sender, height);
        let sender = sender.ok_or_else(|| MessageError::UnknownSender(message.sender.clone()))?;
        if let Some(signature) = signature {
            let statement =
                statement(network, &message.sender, &message.recipient, *timestamp, content);
            // A replaced key is accepted for some time, because a node that is behind still signs
            // with it.
            let held = sender.message_keys(now).map(|key| key.verify(&statement, signature));
            held.reduce(Result::or).unwrap_or(Err(CryptoError::SignatureMismatch)).map_err(
                |reason| MessageError::Signature { sender: message.sender.clone(), reason },
            )?;
        }
        let content: Content = codec::decode(content, MAX_FRAME_BYTES)?;
        // `ConsensusContent::verify` and `Transaction::verify` check the signatures in it.
        if signature.is_none() && !content.is_signed() {
            return Err(MessageError::Unsigned(message.sender));
        }
        Ok((*timestamp, content))
    }
}

/// What the sender of a message signs.
fn statement<'a>(
    network: &Hash,
    sender: &Identity,
    recipient: &Recipient,
    timestamp: Timestamp,
    content: &'a [u8],
) -> Statement<'a> {
    Statement::new(Domain::Message, network, parts(sender, recipient, timestamp, content))
}

fn parts<'a>(
    sender: &Identity,
    recipient: &Recipient,
    timestamp: Timestamp,
    content: &'a [u8],
) -> Vec<Cow<'a, [u8]>> {
    let size = (content.len() as u64).to_be_bytes();
    let timestamp = timestamp.millis().to_be_bytes();
    let head = [codec::encode(sender), codec::encode(recipient), size.into(), timestamp.into()];
    head.into_iter().map(Cow::Owned).chain([Cow::Borrowed(content)]).collect()
}

/// A consensus message whose inner signatures were verified, too.
///
/// A body has none: its hash is in a signed proposal, and its leaves match the root in its header.
/// They may still not be leaves of transactions, because an inner node of the tree, given as the
/// only leaf, has the same root. So if the transactions of a body cannot be found, that does not
/// show that its block is invalid.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CheckedConsensus {
    Message(consensus::VerifiedMessage),
    Body(CompactBlock),
}

impl ConsensusContent {
    /// The height that the message is about.
    pub fn height(&self) -> Height {
        match self {
            Self::ConsensusMessage(wire) => wire.height(),
            Self::Body(block) => block.header.height,
        }
    }

    /// Verifies the signatures inside, in addition to that of the message. `validators` are the
    /// validators of its height.
    pub fn verify(
        self,
        network: &Hash,
        validators: &ValidatorSet,
    ) -> Result<CheckedConsensus, ConsensusMessageError> {
        match self {
            Self::ConsensusMessage(wire) => {
                wire.verify(network, validators).map(CheckedConsensus::Message)
            }
            Self::Body(block) => match block.leaves.len() {
                count if count > MAX_BLOCK_TRANSACTIONS => {
                    Err(ConsensusMessageError::BodySize(count))
                }
                _ if merkle::root(&block.leaves) != block.header.transactions_root => {
                    Err(ConsensusMessageError::BodyRoot)
                }
                _ => Ok(CheckedConsensus::Body(block)),
            },
        }
    }
}

/// What a message says, without any verification: good for a hint only.
pub fn claimed(frame: &[u8], limit: usize) -> Option<Content> {
    let message: Message = codec::decode(frame, limit).ok()?;
    codec::decode(&message.payload.content, limit).ok()
}

/// The first bytes of an encoded [`Content`] that is a membership proof.
const INTRODUCTION: &[u8] = b"\xa1\x64sync\xa1\x6cintroduction";

/// The encoded content of a message, if it is a membership proof. The message's signature is not
/// checked: the proof needs no trust in the sender, whose key is known only after the proof was
/// checked.
pub fn membership_proof_in(frame: &[u8]) -> Option<Vec<u8>> {
    let message: Message = codec::decode_canonical(frame, MAX_MEMBERSHIP_PROOF_BYTES).ok()?;
    Some(message.payload.content.into_vec()).filter(|content| content.starts_with(INTRODUCTION))
}

/// Decodes what [`membership_proof_in`] returned.
pub fn decode_membership_proof(content: &[u8]) -> Result<MembershipProof, MembershipProofError> {
    match codec::decode(content, MAX_MEMBERSHIP_PROOF_BYTES)? {
        Content::Sync(SyncContent::MembershipProof(membership_proof)) => Ok(*membership_proof),
        _ => Err(CodecError::Shape("no introduction".into()).into()),
    }
}
