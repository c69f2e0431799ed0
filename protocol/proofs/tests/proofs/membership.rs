//! Membership proofs: they prove who is enrolled to everybody who knows the genesis. Every edit is
//! found and named.

use std::sync::LazyLock;

use minidlt_protocol::{
    canonical_text::CanonicalTextError,
    codec,
    membership::{
        MAX_MEMBERSHIP_FILE_BYTES, MEMBERSHIP_PROOF_VERSION, MembershipProof, MembershipProofError,
        ProvenMembers,
    },
    message::{
        Content, Message, Recipient, SyncContent, decode_membership_proof, membership_proof_in,
    },
    registry::Entry,
    state_proof::{Base64, MAX_VALUE_BYTES, StateProof},
    types::{Hash, Height},
};

use crate::common::{NOW, Network, TRADER, key, name, node};

static NETWORK: LazyLock<Network> = LazyLock::new(Network::bft);

/// A membership proof after one block that changes nothing, and one more block.
fn membership_proof(network: &Network, keys: &[&str]) -> MembershipProof {
    let chain = network.chain(&[vec![network.transaction(TRADER, 1)], vec![]]);
    let proofs: Vec<StateProof> = keys.iter().map(|key| network.state_proof(&chain, key)).collect();
    MembershipProof {
        minidlt_introduction: MEMBERSHIP_PROOF_VERSION,
        network: network.id,
        voter_changes: vec![],
        header: proofs[0].header.clone(),
        members: proofs.into_iter().map(|proof| proof.proven).collect(),
    }
}

static GOOD: LazyLock<MembershipProof> =
    LazyLock::new(|| membership_proof(&NETWORK, &["organisation/Org02", "node/node1@Org02"]));

fn read(text: &str) -> Result<ProvenMembers, MembershipProofError> {
    MembershipProof::from_text(text)?.verify(&NETWORK.id, &NETWORK.registry)
}

#[test]
fn membership_proof_in_a_file_equals_that_in_a_message() {
    let proven_members = read(&GOOD.to_text()).unwrap();
    assert_eq!(proven_members.height(), Height::new(1));
    let entries = [
        Entry::Organisation(NETWORK.registry.organisations[&name("Org02")].clone()),
        Entry::Node(NETWORK.registry.nodes[&node(1)].clone()),
    ];
    assert_eq!(proven_members.entries(), entries);
    assert_eq!([node(1), node(0)].map(|node| proven_members.has_node(&node)), [true, false]);

    let content = Content::Sync(SyncContent::MembershipProof(Box::new(GOOD.clone())));
    // The message has a signature that the receiver cannot check, because it does not know the key
    // yet.
    let frame = |content| {
        codec::encode(&Message::sign_message(
            &NETWORK.id,
            node(1),
            Recipient::All,
            NOW,
            content,
            &key(99),
        ))
    };
    let initial_state = membership_proof_in(&frame(&content)).expect("it carries one");
    let initial_state = decode_membership_proof(&initial_state).unwrap();
    assert_eq!(initial_state.verify(&NETWORK.id, &NETWORK.registry).as_ref(), Ok(&proven_members));
    let other = Content::Sync(SyncContent::GetMembershipProof { from: Height::GENESIS });
    assert_eq!([&frame(&other)[..], b"x", b""].map(membership_proof_in), [None, None, None]);
    assert!(decode_membership_proof(&codec::encode(&other)).is_err());
}

/// Former validators cannot prove members to a node that knows the current validators, by leaving
/// out the change.
#[test]
fn membership_proof_needs_the_current_validators() {
    let mut known = (*NETWORK.registry).clone();
    let mut now = known.nodes[&node(3)].clone();
    now.public_key = key(98).public_key();
    known.put(Entry::Node(now));
    assert_eq!(
        known.update_validators(Height::GENESIS).len(),
        1,
        "from height 2 on, which the header is of"
    );
    let by_genesis = NETWORK.certificate(
        GOOD.header.header.height,
        GOOD.header.certificate.round,
        GOOD.header.hash,
        &[1, 2, 3],
    );
    let mut theirs = GOOD.clone();
    theirs.header.certificate = by_genesis;
    assert!(theirs.verify(&NETWORK.id, &NETWORK.registry).is_ok(), "a quorum of those of genesis");
    let error = theirs.verify(&NETWORK.id, &known).unwrap_err().to_string();
    assert!(error.starts_with("header.certificate"), "{error}");
    assert!(
        GOOD.verify(&NETWORK.id, &known).is_ok(),
        "signed by three whose keys are as they were"
    );
}

#[test]
fn membership_proof_of_another_network_is_refused() {
    let all = crate::common::network(minidlt_protocol::vote::ConsensusMode::FullConsent);
    let theirs = membership_proof(&all, &["node/node1@Org02"]);
    assert!(theirs.verify(&all.id, &all.registry).is_ok());
    assert!(
        theirs
            .verify(&NETWORK.id, &NETWORK.registry)
            .unwrap_err()
            .to_string()
            .starts_with("network: ")
    );
}

/// A change, and a text that the error must contain.
type Edit = (&'static str, fn(&mut MembershipProof));

const EDITS: &[Edit] = &[
    ("minidlt_introduction", |i| i.minidlt_introduction = 2),
    ("network", |i| i.network = Hash::ZERO),
    ("header.hash", |i| i.header.header.state_root = Hash::ZERO),
    ("header.hash", |i| i.header.header.height = Height::new(9)),
    ("certificate.signatures", |i| drop(i.header.certificate.signatures.pop())),
    ("header.certificate", |i| i.header.certificate.signatures[0].voter = node(3)),
    ("members[1].proof", |i| i.members[1].key = "node/node2@Org03".into()),
    ("members[1].proof", |i| i.members[1].value = i.members[0].value.clone()),
    ("members[1].proof", |i| i.members[1].proof = i.members[0].proof.clone()),
    ("members[0].value", |i| i.members[0].value = Some(Base64(vec![0; MAX_VALUE_BYTES + 1]))),
    ("members[2].key: node/node1@Org02 is there twice", |i| i.members.push(i.members[1].clone())),
];

#[test]
fn membership_proof_names_every_edit() {
    for (at, (named, edit)) in EDITS.iter().enumerate() {
        let mut membership_proof = GOOD.clone();
        edit(&mut membership_proof);
        let error = read(&membership_proof.to_text()).expect_err(named).to_string();
        assert!(error.contains(named), "edit {at}: {error:?} does not name {named}");
    }
    let text = GOOD.to_text();
    assert!(matches!(
        read(&text.replace("  ", " ")),
        Err(MembershipProofError::File(CanonicalTextError::NotCanonical { .. }))
    ));
    let long = " ".repeat(MAX_MEMBERSHIP_FILE_BYTES + 1);
    assert!(matches!(
        read(&long),
        Err(MembershipProofError::File(CanonicalTextError::Oversized { .. }))
    ));
}

#[test]
fn membership_proof_of_anything_else_is_refused() {
    for (key, named) in [
        (
            "user/trader@Org01",
            "members[0].key: \"user/trader@Org01\" is no organisation's or node's",
        ),
        ("network", "members[0].key: \"network\" is no organisation's or node's"),
        ("node/node9@Org09", "members[0].value: there is none"),
    ] {
        let error = membership_proof(&NETWORK, &[key])
            .verify(&NETWORK.id, &NETWORK.registry)
            .unwrap_err()
            .to_string();
        assert_eq!(error, named);
    }
}

/// The first header proves the state of genesis, which everybody knows.
#[test]
fn membership_proof_cannot_be_before_genesis() {
    let mut membership_proof = GOOD.clone();
    membership_proof.header.header.height = Height::GENESIS;
    assert_eq!(
        membership_proof.verify(&NETWORK.id, &NETWORK.registry),
        Err(MembershipProofError::BeforeGenesis)
    );
}
