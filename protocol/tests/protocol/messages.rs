//! Signed messages between nodes. Tests every refusal, the order of the checks, and that no changed
//! frame is accepted.

use std::sync::LazyLock;

use minidlt_protocol::{
    block::CompactBlock,
    codec::{self, CodecError, MAX_ITEMS},
    consensus::ConsensusMessage,
    crypto::{CryptoError, Signature},
    endorsement::{Answer, EndorsementContent, Reason, Verdict},
    limits::{CLOCK_WINDOW_MILLIS, MAX_FRAME_BYTES},
    message::{
        Alive, CheckedConsensus, ConsensusContent, Content, Message, MessageError, PoolContent,
        Recipient, SyncContent,
    },
    transaction::TransactionBytes,
    types::{Hash, Height, Identity, Round, RulesVersion, Timestamp},
    vote::{Phase, SignedVote, Vote},
};
use proptest::prelude::*;

use crate::common::{NOW, Network, TRADER, identity, node, node_key};

static NETWORK: LazyLock<Network> = LazyLock::new(Network::bft);

fn alive() -> Content {
    let binding = Some(Hash::from_bytes([8; 32]));
    let alive = Alive {
        network: NETWORK.id,
        height: Height::new(3),
        head: Hash::from_bytes([7; 32]),
        binding,
        rules: RulesVersion::LATEST,
        program: None,
    };
    Content::Sync(SyncContent::Alive(alive))
}

fn stamped(recipient: Recipient, content: &Content) -> Message {
    Message::sign_message(&NETWORK.id, node(0), recipient, NOW, content, &node_key(0))
}

/// Node 1 opens the message on its connection to node 0.
fn open(bytes: &[u8]) -> Result<Content, MessageError> {
    open_at(bytes, &node(0), NOW)
}

fn open_at(bytes: &[u8], connected: &Identity, now: Timestamp) -> Result<Content, MessageError> {
    Message::open(bytes, &NETWORK.id, (&NETWORK.registry, Height::new(1)), &node(1), connected, now)
        .map(|(_, content)| content)
}

fn changed(change: impl FnOnce(&mut Message)) -> Vec<u8> {
    let mut message = stamped(Recipient::All, &alive());
    change(&mut message);
    codec::encode(&message)
}

#[test]
fn messages_of_every_kind_survive_encoding() {
    let wire = ConsensusMessage::Vote(SignedVote {
        voter: node(0),
        vote: Vote {
            phase: Phase::Prevote,
            height: Height::new(1),
            round: Round::ZERO,
            block: None,
        },
        signature: Signature::from_bytes([1; 64]),
    });
    let chain = NETWORK.chain(&[vec![NETWORK.transaction(TRADER, 1)], vec![]]);
    let transactions = vec![TransactionBytes::from(&NETWORK.signed(TRADER, 2))];
    let answer = Answer { id: Hash::ZERO, verdict: Verdict::Refused(Reason::new("busy", "later")) };
    let CompactBlock { header, leaves } =
        CompactBlock { header: chain[0].block.header.clone(), leaves: chain[0].block.leaves() };
    let contents = [
        alive(),
        Content::Text("good morning".into()),
        Content::Pool(PoolContent::Gossip(transactions.clone())),
        Content::Pool(PoolContent::Get { block: Hash::ZERO, leaves: leaves.clone() }),
        Content::Pool(PoolContent::Got { block: Hash::ZERO, transactions }),
        Content::Endorsement(EndorsementContent::Propose(vec![TransactionBytes::from(
            &NETWORK.signed(TRADER, 3),
        )])),
        Content::Endorsement(EndorsementContent::Answers(vec![answer])),
        Content::Consensus(ConsensusContent::ConsensusMessage(wire)),
        Content::Consensus(ConsensusContent::Body(CompactBlock { header, leaves })),
        Content::Sync(SyncContent::Synchronise { at: Some(Height::new(u64::MAX)) }),
        Content::Sync(SyncContent::HeadProof(None)),
        Content::Sync(SyncContent::GetBlocks { from: Height::new(u64::MAX), bytes: u64::MAX }),
        Content::Sync(SyncContent::Blocks { from: Height::new(1), blocks: chain }),
    ];
    for content in contents {
        for recipient in [Recipient::All, Recipient::One(node(1))] {
            assert_eq!(open(&codec::encode(&stamped(recipient, &content))), Ok(content.clone()));
        }
    }
}

#[test]
fn messages_have_named_refusals() {
    let honest = changed(|_| {});
    let mismatch =
        MessageError::Signature { sender: node(0), reason: CryptoError::SignatureMismatch };
    assert!(open(&honest).is_ok());
    let said = 1 << 40;
    let found = stamped(Recipient::All, &alive()).payload.content.len();
    assert_eq!(open(&changed(|m| m.payload.size = said)), Err(MessageError::Size { said, found }));
    for now in [NOW.plus_millis(CLOCK_WINDOW_MILLIS + 1), NOW.minus_millis(CLOCK_WINDOW_MILLIS + 1)]
    {
        assert_eq!(
            open_at(&honest, &node(0), now),
            Err(MessageError::Window { timestamp: NOW, now })
        );
    }
    assert!(open_at(&honest, &node(0), NOW.plus_millis(CLOCK_WINDOW_MILLIS)).is_ok());
    let other = MessageError::OtherSender { said: node(0), connected: node(2) };
    assert_eq!(open_at(&honest, &node(2), NOW), Err(other));
    assert_eq!(
        open(&changed(|m| m.recipient = Recipient::One(node(2)))),
        Err(MessageError::OtherRecipient(node(2)))
    );
    let trader = identity(TRADER.0);
    let from_user = changed(|m| m.sender = identity(TRADER.0));
    assert_eq!(
        open_at(&from_user, &trader, NOW),
        Err(MessageError::UnknownSender(trader.clone())),
        "users send none"
    );
    assert_eq!(open(&changed(|m| m.recipient = Recipient::One(node(1)))), Err(mismatch.clone()));
    assert_eq!(open(&changed(|m| m.payload.timestamp = NOW.plus_millis(1))), Err(mismatch.clone()));
    assert_eq!(
        open_at(&changed(|m| m.sender = node(2)), &node(2), NOW).unwrap_err().kind(),
        "bad-signature"
    );
    let elsewhere =
        Message::sign_message(&Hash::ZERO, node(0), Recipient::All, NOW, &alive(), &node_key(0));
    assert_eq!(open(&codec::encode(&elsewhere)), Err(mismatch), "another network's");
    assert!(matches!(open(&[]), Err(MessageError::Malformed(CodecError::Truncated { .. }))));
    assert!(matches!(
        open(&vec![0; MAX_FRAME_BYTES + 1]),
        Err(MessageError::Malformed(CodecError::Oversized { .. }))
    ));
}

#[test]
fn messages_are_checked_in_order_of_cost() {
    // Everything is wrong. The error names the check that costs least.
    let all_wrong = changed(|m| {
        m.payload.size = 1;
        m.payload.timestamp = Timestamp::from_millis(u64::MAX);
        m.recipient = Recipient::One(node(3));
    });
    assert_eq!(open_at(&all_wrong, &node(2), NOW).unwrap_err().kind(), "size");
    let untimely = changed(|m| {
        m.payload.timestamp = Timestamp::from_millis(u64::MAX);
        m.recipient = Recipient::One(node(3));
    });
    assert_eq!(open_at(&untimely, &node(2), NOW).unwrap_err().kind(), "time-window");
    // The content is not read before the signature was checked.
    let junk = changed(|m| m.payload.content[0] ^= 0xff);
    assert_eq!(open(&junk).unwrap_err().kind(), "bad-signature");
}

#[test]
fn signed_message_with_invalid_content_is_refused() {
    let honest = stamped(Recipient::All, &alive());
    // A Byzantine node with a valid key can sign a frame that needs much memory when it is decoded.
    let swelling = |count: u32| {
        let mut content = vec![
            0xa1, 0x64, b'p', b'o', b'o', b'l', 0xa1, 0x66, b'g', b'o', b's', b's', b'i', b'p',
            0x9a,
        ];
        content.extend(count.to_be_bytes());
        content.extend(vec![0x40; count as usize]);
        content
    };
    assert!(matches!(
        codec::decode(&swelling(70_000), MAX_FRAME_BYTES),
        Ok(Content::Pool(PoolContent::Gossip(_)))
    ));
    let too_many = codec::decode::<Content>(&swelling(MAX_ITEMS as u32), MAX_FRAME_BYTES);
    assert_eq!(too_many, Err(CodecError::TooMany));
    assert!(codec::decode::<Content>(&codec::encode(&honest), MAX_FRAME_BYTES).is_err());
}

#[test]
fn only_messages_whose_content_is_signed_need_no_signature() {
    let vote =
        Vote { phase: Phase::Prevote, height: Height::new(1), round: Round::ZERO, block: None };
    let signature = node_key(0).sign(&vote.statement(&NETWORK.id));
    let wire = ConsensusMessage::Vote(SignedVote { voter: node(0), vote, signature });
    let vote = Content::Consensus(ConsensusContent::ConsensusMessage(wire));
    let gossip = Content::Pool(PoolContent::Gossip(vec![TransactionBytes::from(
        &NETWORK.signed(TRADER, 1),
    )]));
    let get = Content::Pool(PoolContent::Get { block: Hash::ZERO, leaves: vec![] });
    let unsigned = |content: &Content| Message::unsigned(node(0), Recipient::All, NOW, content);
    for content in [vote.clone(), gossip, get, alive(), Content::Text("good morning".into())] {
        let opened = open(&codec::encode(&unsigned(&content)));
        let expected =
            if content.is_signed() { Ok(content) } else { Err(MessageError::Unsigned(node(0))) };
        assert_eq!(opened, expected);
    }
    let message = unsigned(&vote);
    assert_eq!(
        open_at(&codec::encode(&message), &node(2), NOW).unwrap_err().kind(),
        "other-sender"
    );

    // A signature that is there must be good, whatever the content is.
    let mut signed_badly = message;
    signed_badly.payload.signature = Some(signature);
    assert_eq!(open(&codec::encode(&signed_badly)).unwrap_err().kind(), "bad-signature");
}

#[test]
fn votes_in_messages_are_verified_by_their_own_signatures() {
    let vote =
        Vote { phase: Phase::Prevote, height: Height::new(1), round: Round::ZERO, block: None };
    let signature = node_key(2).sign(&vote.statement(&NETWORK.id));
    let wire = |voter| {
        ConsensusContent::ConsensusMessage(ConsensusMessage::Vote(SignedVote {
            voter,
            vote: vote.clone(),
            signature,
        }))
    };
    let verify = |content: ConsensusContent| content.verify(&NETWORK.id, &NETWORK.validators);
    assert!(
        matches!(verify(wire(node(2))), Ok(CheckedConsensus::Message(_))),
        "any node may pass another's vote on"
    );
    assert!(verify(wire(node(0))).is_err());
    assert!(wire(node(2)).verify(&Hash::ZERO, &NETWORK.validators).is_err());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    #[test]
    fn frame_with_a_changed_byte_is_refused(at in any::<prop::sample::Index>(), flip in 1u8.., one in any::<bool>()) {
        let recipient = if one { Recipient::One(node(1)) } else { Recipient::All };
        let mut bytes = codec::encode(&stamped(recipient, &alive()));
        let at = at.index(bytes.len());
        bytes[at] ^= flip;
        prop_assert!(open(&bytes).is_err());
    }

    #[test]
    fn random_bytes_cause_no_panic(bytes in prop::collection::vec(any::<u8>(), 0..300)) {
        prop_assert!(open(&bytes).is_err());
        let mut with_content = stamped(Recipient::All, &alive());
        with_content.payload.size = bytes.len() as u64;
        with_content.payload.content = bytes.into();
        prop_assert!(open(&codec::encode(&with_content)).is_err());
    }
}

/// Flips every bit of a frame once. Random flips could miss some, such as the one that turns text
/// into a byte string.
#[test]
fn frame_with_any_flipped_bit_is_refused() {
    let honest = codec::encode(&stamped(Recipient::One(node(1)), &Content::Text("x".into())));
    for at in 0..honest.len() {
        for bit in 0..8 {
            let mut bytes = honest.clone();
            bytes[at] ^= 1 << bit;
            assert!(open(&bytes).is_err(), "bit {bit} of byte {at}");
        }
    }
}
