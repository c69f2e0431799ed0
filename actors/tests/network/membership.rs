//! Membership proofs, for a node whose ledger is older than the current keys of the others.

use std::sync::Arc;

use minidlt_actors::members::Members;
use minidlt_protocol::{
    block::Header,
    codec,
    crypto::{Domain, PublicKey, SecretKey, Statement},
    genesis::Genesis,
    membership::{MEMBERSHIP_PROOF_VERSION, MembershipProof},
    message::{Content, Message, PoolContent, Recipient, SyncContent},
    receipt::CertifiedHeader,
    state::{Empty, Memory, genesis_writes, prove, update},
    state_proof::{Base64, ProvenEntry},
    types::{Hash, Height, Round, RulesVersion, Timestamp},
    vote::{Certificate, CommitSignature, Phase, Vote},
};

use tokio::sync::watch;

use crate::{
    cluster::{self, Delivery, Network, count_of, counted, gossip, identity, key, limits},
    raw::{Raw, alive, stamped, still_serving},
};

/// The current key of node 0. The ledger of node 1 is too old to have it.
fn new_key() -> SecretKey {
    SecretKey::from_bytes(&[77; 32]).unwrap()
}

/// A proof of the members after block 8, certified by header 9. Node 0 has another key by then.
fn membership_proof(network: &Network) -> MembershipProof {
    introduction_at(network, 8, new_key().public_key())
}

fn introduction_at(network: &Network, block: u64, zero: PublicKey) -> MembershipProof {
    let mut now: Genesis = network.genesis.clone();
    now.nodes[0].public_key = zero;
    let update = update(&Empty, 0, &genesis_writes(&now)).unwrap();
    let id = network.id();
    let height = Height::new(block + 1);
    let round = Round::ZERO;
    let header = Header {
        height,
        round,
        created: Timestamp::from_millis(9),
        previous: Hash::ZERO,
        proposer: identity(0),
        transactions_root: Hash::ZERO,
        results_root: Hash::ZERO,
        state_root: update.root,
        rules: RulesVersion::LATEST,
    };
    let state = Memory::of(update.entries);
    let proven = |name: String| {
        let (value, proof) = prove(&state, 0, name.as_bytes()).unwrap();
        ProvenEntry { key: name, value: value.map(Base64), proof: Base64(proof) }
    };
    let block = header.hash(&id);
    let digest = Vote { phase: Phase::Precommit, height, round, block: Some(block) }.statement(&id);
    let sign = |n: usize| CommitSignature { voter: identity(n), signature: key(n).sign(&digest) };
    let signatures = (0..network.registry().orderers().quorum()).map(sign).collect();
    MembershipProof {
        minidlt_introduction: MEMBERSHIP_PROOF_VERSION,
        network: id,
        voter_changes: vec![],
        header: CertifiedHeader {
            hash: block,
            header,
            certificate: Certificate { height, round, block, signatures },
        },
        members: vec![proven("organisation/Org0".into()), proven(format!("node/{}", identity(0)))],
    }
}

/// Node 0, which signs with its new key. It says that it is at height 7, and node 1 is at height 1.
struct Zero {
    raw: Raw,
    id: Hash,
}

impl Zero {
    async fn dial(network: &Network) -> Self {
        let id = network.id();
        let credentials = network.credentials(0);
        let raw = Raw::connect(network.address(1), &credentials, &network.authority(), id).await;
        let mut zero = Self { raw, id };
        zero.raw.receive().await.expect("the other's Alive");
        let alive = alive(id, Some(zero.raw.binding));
        zero.say(&alive).await;
        zero
    }

    async fn say(&mut self, content: &Content) {
        let frame = stamped(self.id, identity(0), Recipient::One(identity(1)), content, &new_key());
        self.raw.send(&frame).await;
    }

    async fn introduce(&mut self, membership_proof: MembershipProof) {
        self.say(&Content::Sync(SyncContent::MembershipProof(Box::new(membership_proof)))).await;
    }

    async fn hear(&mut self) -> Content {
        let frame = self.raw.receive().await.expect("a frame");
        let message: Message = codec::decode(&frame, 16 << 20).unwrap();
        codec::decode(&message.payload.content, 16 << 20).unwrap()
    }
}

#[actix_rt::test]
async fn membership_proof_makes_a_new_key_known() {
    let mut network = Network::new(3);
    let mut one = network.start(1, limits()).await;
    let mut zero = Zero::dial(&network).await;
    assert_eq!(
        zero.hear().await,
        Content::Sync(SyncContent::GetMembershipProof { from: Height::GENESIS })
    );
    // What node 0 sends before the proof, in its session, is ignored.
    zero.say(&gossip(b"before")).await;
    zero.introduce(membership_proof(&network)).await;
    one.hear_change(0, true).await;
    zero.say(&gossip(b"after")).await;
    let first = one.hear(|heard| matches!(heard, Delivery::Pool(..))).await;
    assert_eq!(
        first,
        Delivery::Pool(identity(0), PoolContent::Gossip(vec![b"after".to_vec().into()]))
    );

    // Its key is known now, so it need not be proven again. Its former key is no longer valid.
    drop(zero);
    one.hear_change(0, false).await;
    let _again = Zero::dial(&network).await;
    one.hear_change(0, true).await;
    assert_eq!(count_of(&one.metrics.connections_refused, "bad-signature"), 0);
    let mut former = Raw::join(&network, 0, 1).await;
    former.closed().await;
    one.refused_connection("bad-signature").await;
}

#[actix_rt::test]
async fn membership_proof_that_is_invalid_is_refused() {
    let mut network = Network::new(3);
    let mut one = network.start(1, limits()).await;
    let whole = membership_proof(&network);
    let lies: [fn(&mut MembershipProof); 3] = [
        |lie| {
            lie.header.certificate.signatures[0].signature =
                key(9).sign(&Statement::with_digest(Domain::Vote, &Hash::ZERO, vec![], Hash::ZERO))
        },
        |lie| lie.members[1].value = lie.members[0].value.clone(),
        |lie| lie.network = Hash::ZERO,
    ];
    for (refused, lie) in (1..).zip(lies) {
        let mut zero = Zero::dial(&network).await;
        assert_eq!(
            zero.hear().await,
            Content::Sync(SyncContent::GetMembershipProof { from: Height::GENESIS })
        );
        let mut membership_proof = whole.clone();
        lie(&mut membership_proof);
        zero.introduce(membership_proof).await;
        zero.raw.closed().await;
        counted(&one.metrics.connections_refused, "bad-introduction", refused).await;
    }
    // A proof of other members, but not of its sender.
    let mut zero = Zero::dial(&network).await;
    let members = vec![whole.members[0].clone()];
    zero.introduce(MembershipProof { members, ..whole.clone() }).await;
    zero.raw.closed().await;
    one.refused_connection("not-introduced").await;
    // A proof of what is known.
    let mut zero = Zero::dial(&network).await;
    zero.introduce(introduction_at(&network, 8, key(0).public_key())).await;
    zero.raw.closed().await;
    one.refused_connection("bad-signature").await;
    still_serving(&network, &mut one).await;
}

#[actix_rt::test]
async fn membership_proof_that_does_not_come_ends_the_handshake() {
    let mut network = Network::new(3);
    let mut one = network.start(1, limits()).await;
    let mut silent = Zero::dial(&network).await;
    silent.raw.closed().await;
    one.refused_connection("bad-signature").await;
    // Made before, because there is little time for a proof.
    let to = Recipient::One(identity(1));
    let long = gossip(&vec![0; 1 << 20]);
    let long = stamped(network.id(), identity(0), to, &long, &new_key());
    let mut talking = Zero::dial(&network).await;
    for _ in 0..=8 {
        talking.raw.send(&long).await;
    }
    talking.raw.closed().await;
    one.refused_connection("not-introduced").await;
    still_serving(&network, &mut one).await;
}

/// If the peer is not ahead, this node must know its key. So it does not ask for a proof.
#[actix_rt::test]
async fn membership_proof_is_asked_only_of_nodes_that_are_ahead() {
    let mut network = Network::new(10);
    let nine = network.start(9, limits()).await;
    nine.head.send_replace(cluster::head(9));
    let id = network.id();
    let credentials = network.credentials(0);
    let mut raw = Raw::connect(network.address(9), &credentials, &network.authority(), id).await;
    let content = alive(id, Some(raw.binding));
    raw.send(&stamped(id, identity(0), Recipient::One(identity(9)), &content, &new_key())).await;
    raw.receive().await.expect("the other's Alive");
    raw.receive().await.expect_err("it is asked for nothing");
    nine.refused_connection("bad-signature").await;
    assert_eq!(count_of(&nine.metrics.sessions_ended, "bad-signature"), 0);
    nine.close().await;
}

/// The newest entry of each member counts, whoever proved it, until the ledger has reached its
/// height.
#[test]
fn membership_proof_does_not_replace_newer_entries() {
    let network = Network::new(3);
    let (head, heads) = watch::channel(cluster::head(1));
    let (_registry, registries) = watch::channel(Arc::new(network.registry()));
    let members = Members::new(heads, registries);
    let key_of_zero = || members.peers().nodes[&identity(0)].public_key;
    let prove = |membership_proof: &MembershipProof| {
        members.introduce(&membership_proof.verify(&network.id(), &network.registry()).unwrap())
    };
    let [old, newer] = [key(50), key(51)].map(|key| key.public_key());
    assert_eq!(key_of_zero(), key(0).public_key());
    assert!(prove(&introduction_at(&network, 5, newer)));
    assert!(!prove(&introduction_at(&network, 5, newer)), "again");
    assert!(!prove(&introduction_at(&network, 4, old)), "what was so before");
    let mut little = introduction_at(&network, 7, newer);
    little.members.clear();
    assert!(!prove(&little));
    assert_eq!(key_of_zero(), newer);
    assert!(!prove(&introduction_at(&network, 1, old)), "of the very head");

    head.send(cluster::head(4)).unwrap();
    assert_eq!(key_of_zero(), newer);
    head.send(cluster::head(5)).unwrap();
    assert_eq!(key_of_zero(), key(0).public_key(), "the ledger is as far: it knows better");
    assert!(Arc::ptr_eq(&members.peers(), &members.registry()));
}
