//! Fuzz target `message`: messages from other nodes.

use std::collections::BTreeSet;

use minidlt_protocol::{
    block::DecidedBlock,
    codec,
    consensus::{ConsensusMessage, LAST_ROUND, RoundReason, VerifiedMessage},
    crypto::{Domain, Statement},
    endorsement::EndorsementContent,
    limits::{MAX_BLOCK_TRANSACTIONS, MAX_FRAME_BYTES, MAX_PROPOSED},
    merkle,
    message::{
        CheckedConsensus, ConsensusContent, Content, Message, MessageError, Payload, PoolContent,
        PrivateMessage, Recipient, SyncContent,
    },
    proposals::ProposalMessage,
    types::Identity,
};
use serde_bytes::ByteBuf;

use super::{
    fixture::{NETWORK, key_of_node, sign_wire},
    memory::bounded,
    network::{NOW, node, node_key},
    transaction,
};

/// The receiving node, and the node at the other end of the connection.
const ME: u8 = 1;
const SENDER: u8 = 0;

pub fn run(bytes: &[u8]) {
    let Some((mode, bytes)) = bytes.split_first() else { return };
    match mode % 4 {
        0 => frame(bytes),
        1 => stamped(bytes),
        2 => resigned(bytes),
        _ => {
            if let Ok(mut wire) =
                bounded(bytes.len(), || codec::decode::<ConsensusMessage>(bytes, MAX_FRAME_BYTES))
            {
                sign_wire(&mut wire);
                verify(wire);
            }
        }
    }
}

fn open(frame: &[u8]) -> Result<Content, MessageError> {
    let network = &*NETWORK;
    let me = node(ME);
    let sender = node(SENDER);
    let opened = bounded(frame.len(), || {
        Message::open(
            frame,
            &network.id,
            (&network.registry, minidlt_protocol::types::Height::new(1)),
            &me,
            &sender,
            NOW,
        )
    });
    let (sent, content) = opened?;
    let message: Message = codec::decode(frame, MAX_FRAME_BYTES).expect("it was opened");
    assert_eq!((&message.sender, message.payload.timestamp), (&sender, sent));
    let mut again = sign(message.recipient.clone(), sent.millis(), &message.payload.content);
    if message.payload.signature.is_none() {
        assert!(content.is_signed(), "others need a signature");
        again.payload.signature = None;
    }
    assert_eq!(
        codec::encode(&again),
        frame,
        "it is the very frame that its sender would have made"
    );
    Ok(content)
}

/// Handles a frame as it is received.
fn frame(bytes: &[u8]) {
    if let Ok(content) = open(bytes) {
        handle(content);
    }
}

/// Signs a message with this content as the sender. The content need not be valid.
fn sign(recipient: Recipient, timestamp: u64, content: &[u8]) -> Message {
    let sender = node(SENDER);
    let size = content.len() as u64;
    let parts = [
        codec::encode(&sender),
        codec::encode(&recipient),
        size.to_be_bytes().into(),
        timestamp.to_be_bytes().into(),
    ];
    let parts = parts.iter().map(Vec::as_slice).chain([content]);
    let signature = node_key(SENDER).sign(&Statement::new(Domain::Message, &NETWORK.id, parts));
    let timestamp = minidlt_protocol::types::Timestamp::from_millis(timestamp);
    Message {
        sender,
        recipient,
        payload: Payload {
            size,
            timestamp,
            signature: Some(signature),
            content: ByteBuf::from(content),
        },
    }
}

/// Handles a content in a validly signed message. Such a message can be refused only because of its
/// content.
fn stamped(content: &[u8]) {
    match open(&codec::encode(&sign(Recipient::All, NOW.millis(), content))) {
        Ok(content) => handle(content),
        Err(MessageError::Malformed(_)) => {}
        Err(other) => panic!("a sound stamp was refused: {other}"),
    }
}

/// Makes the signatures inside a content valid, and handles it.
fn resigned(bytes: &[u8]) {
    let Ok(mut content) = bounded(bytes.len(), || codec::decode::<Content>(bytes, MAX_FRAME_BYTES))
    else {
        return;
    };
    let again = codec::encode(&content);
    assert_eq!(
        codec::decode::<Content>(&again, MAX_FRAME_BYTES).as_ref(),
        Ok(&content),
        "it comes back as it went"
    );
    if let Content::Consensus(ConsensusContent::ConsensusMessage(wire)) = &mut content {
        sign_wire(wire);
    }
    handle(content);
}

/// Checks a content as a node does before it acts on it.
fn handle(content: Content) {
    match content {
        Content::Consensus(ConsensusContent::ConsensusMessage(wire)) => verify(wire),
        Content::Consensus(body) => {
            if let Ok(CheckedConsensus::Body(block)) = body.verify(&NETWORK.id, &NETWORK.validators)
            {
                assert!(block.leaves.len() <= MAX_BLOCK_TRANSACTIONS);
                assert_eq!(merkle::root(&block.leaves), block.header.transactions_root);
            }
        }
        Content::Pool(PoolContent::Gossip(list) | PoolContent::Got { transactions: list, .. }) => {
            list.iter().for_each(|bytes| transaction::taken(bytes.as_slice()));
        }
        Content::Proposals(ProposalMessage::Copies(copies)) => {
            copies.iter().for_each(|copy| transaction::taken(copy.transaction.as_slice()));
        }
        Content::Private(PrivateMessage::Got(got)) => {
            for (_, content) in got {
                let _unfit = content.root();
            }
        }
        Content::Sync(SyncContent::HeadProof(Some(shown))) => {
            if shown.verify("standing", &NETWORK.id, &NETWORK.validators).is_ok() {
                assert_eq!(shown.hash, shown.header.hash(&NETWORK.id));
            }
        }
        Content::Sync(SyncContent::Blocks { blocks, .. }) => {
            for block in blocks {
                // Most of these blocks are refused. The target `block` checks those that are
                // accepted.
                let _refused =
                    DecidedBlock::certified(block, &NETWORK.id, &NETWORK.head, &NETWORK.registry);
            }
        }
        Content::Endorsement(content) => {
            if let Ok(EndorsementContent::Propose(list)) = content.check() {
                assert!(list.len() <= MAX_PROPOSED);
                list.iter().for_each(|bytes| transaction::taken(bytes.as_slice()));
            }
        }
        Content::Pool(PoolContent::Get { .. })
        | Content::Private(_)
        | Content::Proposals(_)
        | Content::Sync(_)
        | Content::DisplayNames(_)
        | Content::Logins(_)
        | Content::Text(_)
        | Content::Renewed { .. } => {}
    }
}

fn verify(wire: ConsensusMessage) {
    let Ok(verified) = wire.verify(&NETWORK.id, &NETWORK.validators) else { return };
    assert!(verified.get().round() <= LAST_ROUND);
    let validators = NETWORK.validators.as_slice().len();
    match verified.get() {
        ConsensusMessage::Proposal(signed) => {
            let height = signed.proposal.height;
            let round = signed.proposal.round;
            let proposer = NETWORK.validators.proposer(height, round).expect("there are voters");
            assert_eq!(signed.proposer, proposer.identity);
            assert!(signed.proposal.polka_round.is_none_or(|polka| polka < round));
            is_signed(&signed.proposer, |key| {
                key.sign(&signed.proposal.statement(&NETWORK.id)) == signed.signature
            });
        }
        ConsensusMessage::Vote(signed) => {
            is_signed(&signed.voter, |key| {
                key.sign(&signed.vote.statement(&NETWORK.id)) == signed.signature
            });
        }
        ConsensusMessage::Polka(certificate) => {
            are_distinct(
                certificate.signatures.iter().map(|one| &one.voter),
                NETWORK.validators.quorum(),
            );
        }
        ConsensusMessage::Round(certificate) => {
            let least = match certificate.reason {
                RoundReason::Skip => validators / 3 + 1,
                RoundReason::Precommit => NETWORK.validators.quorum(),
            };
            are_distinct(certificate.votes.iter().map(|one| &one.voter), least);
        }
    }
    comes_back(verified);
}

fn is_signed(by: &Identity, holds: impl FnOnce(minidlt_protocol::crypto::SecretKey) -> bool) {
    assert!(holds(key_of_node(by).expect("a voter")), "it is what {by} signs");
}

fn are_distinct<'a>(signers: impl ExactSizeIterator<Item = &'a Identity>, least: usize) {
    let count = signers.len();
    let distinct: BTreeSet<_> = signers.collect();
    assert!(count >= least && distinct.len() == count, "{count} of {distinct:?}, at least {least}");
    assert!(distinct.iter().all(|signer| key_of_node(signer).is_some()), "all are voters");
}

fn comes_back(verified: VerifiedMessage) {
    let bytes = codec::encode(verified.get());
    assert_eq!(
        codec::decode::<ConsensusMessage>(&bytes, MAX_FRAME_BYTES).as_ref(),
        Ok(verified.get())
    );
}
