//! A test network of four nodes, a block with three transactions, their receipts, and a node's
//! status. The program's tests use it, too.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use minidlt_protocol::{
    block::Header,
    contract::Engine,
    crypto::SecretKey,
    genesis::{Genesis, Timeouts},
    merkle,
    receipt::{CertifiedHeader, InclusionProof, RECEIPT_VERSION, Receipt},
    registry::{Node, NodeRole, Organisation, Role, User},
    state::{Empty, Memory, ResultLeaf, execute, genesis_head, prove},
    state_proof::{Base64, ProvenEntry},
    transaction::{Body, Content, Operation, SignedTransaction, Transaction, TransactionBytes},
    types::{Hash, Height, Identity, Name, Round, RulesVersion, Timestamp},
    vote::{Certificate, CommitSignature, ConsensusMode, Phase, Vote},
};
use minidlt_wire::{PeerState, RulesStatus, Status};
use serde_json::json;

const COUNT: u8 = 4;

pub fn name(text: &str) -> Name {
    text.parse().unwrap()
}

fn key(seed: u8) -> SecretKey {
    SecretKey::from_bytes(&[seed; 32]).unwrap()
}

/// `node1` to `node4`, and the user `trader`, all of Org01.
pub fn genesis() -> Genesis {
    let node = |seed: u8| {
        let identity = Identity::new(name(&format!("node{seed}")), name("Org01"));
        let roles = BTreeSet::from([NodeRole::Peer, NodeRole::Orderer]);
        Node::new(
            identity,
            key(seed).public_key(),
            roles,
            format!("localhost:{}", 3402 + u16::from(seed) * 10),
        )
    };
    let trader = Identity::new(name("trader"), name("Org01"));
    let roles = BTreeSet::from([Role::Submitter, Role::Admin]);
    let trader = User::new(trader, key(100).public_key(), roles, BTreeSet::new());
    Genesis {
        network: name("made-up"),
        created: Timestamp::from_millis(0),
        rules: RulesVersion::LATEST,
        consensus: ConsensusMode::Bft,
        timeouts: Timeouts::default(),
        synchronise: Default::default(),
        organisations: vec![Organisation::new(name("Org01"), String::new())],
        nodes: (1..=COUNT).map(node).collect(),
        users: vec![trader],
        policies: BTreeMap::new(),
        predecessor: None,
        record_types: Default::default(),
        books: Default::default(),
    }
}

fn certified(genesis: &Genesis, header: Header) -> CertifiedHeader {
    let network = genesis.id();
    let validators = genesis.registry().orderers();
    let height = header.height;
    let round = Round::ZERO;
    let block = header.hash(&network);
    let vote = Vote { phase: Phase::Precommit, height, round, block: Some(block) };
    let signatures = (1..=COUNT).map(|seed| CommitSignature {
        voter: Identity::new(name(&format!("node{seed}")), name("Org01")),
        signature: key(seed).sign(&vote.statement(&network)),
    });
    let certificate = Certificate { height, round, block, signatures: signatures.collect() };
    CertifiedHeader::new(&network, header, certificate, &validators)
}

fn proven(state: &Memory, key: &str) -> ProvenEntry {
    let (value, proof) = prove(state, 0, key.as_bytes()).unwrap();
    ProvenEntry { key: key.to_owned(), value: value.map(Base64), proof: Base64(proof) }
}

/// The receipt of the transaction at position `at`, from 0 to 2, in block 1.
pub fn receipt(genesis: &Genesis, at: usize) -> Receipt {
    let network = genesis.id();
    let transaction = |nonce| {
        let body = Body {
            network,
            author: genesis.users[0].identity(),
            created: Timestamp::from_millis(1000),
            expires: Timestamp::from_millis(9000),
            nonce,
            operation: Operation::records(vec![Content::from_json(&json!({"price": 39.81}))]),
        };
        let bytes = TransactionBytes::from(&SignedTransaction::sign(&body, &key(100)));
        Transaction::parse(bytes, &network).unwrap()
    };
    let transactions: Vec<Transaction> = (0..3).map(transaction).collect();
    let leaves: Vec<Hash> = transactions.iter().map(|transaction| transaction.leaf).collect();
    let (head, state) = genesis_head(genesis).unwrap();
    let header = Header {
        height: Height::new(1),
        round: Round::ZERO,
        created: Timestamp::from_millis(2000),
        previous: network,
        proposer: genesis.nodes[1].identity(),
        transactions_root: merkle::root(&leaves),
        results_root: merkle::root(&[]),
        state_root: head.state_root,
        rules: genesis.rules,
    };
    let registry = Arc::new(genesis.registry());
    let none = Arc::new(Empty);
    let engine = Engine::default();
    let execution =
        execute(&none, &registry, &head, &header, transactions.iter(), &engine).unwrap();
    let next = Header {
        height: Height::new(2),
        previous: header.hash(&network),
        transactions_root: merkle::root(&[]),
        results_root: execution.results_root,
        ..header.clone()
    };
    let results = transactions.iter().zip(&execution.outcomes).zip(0..).map(
        |((transaction, outcome), position)| {
            ResultLeaf { transaction: transaction.id, position, count: 3, outcome: outcome.clone() }
                .hash()
        },
    );
    let results: Vec<Hash> = results.collect();
    Receipt {
        minidlt_receipt: RECEIPT_VERSION,
        network,
        id: transactions[at].id,
        height: Height::new(1),
        voter_changes: vec![],
        signers: vec![proven(&Memory::of(state.entries), "user/trader@Org01")],
        transaction: base64::Engine::encode(
            &base64::engine::general_purpose::STANDARD,
            transactions[at].bytes.as_slice(),
        ),
        inclusion: InclusionProof::of(&leaves, at).unwrap(),
        block: certified(genesis, header),
        result: execution.outcomes[at].clone(),
        result_inclusion: InclusionProof::of(&results, at).unwrap(),
        next: certified(genesis, next),
    }
}

/// The pinned proofs, and the genesis against which they verify.
pub fn pinned() -> (Genesis, [String; 2]) {
    let text = include_str!("../../../../../protocol/tests/vectors.json");
    let mut vectors: BTreeMap<String, String> = serde_json::from_str(text).unwrap();
    let genesis = serde_json::from_str(&vectors["genesis bft, as JSON"]).unwrap();
    let names =
        ["state proof of presence, policy/orderers", "state proof of absence, user/nobody@Org01"];
    (genesis, names.map(|name| vectors.remove(name).unwrap()))
}

/// The status of `node1`, idle at height 5, whose peers `node2`, `node3` and so on have these
/// states.
pub fn status(peers: &[PeerState]) -> Status {
    let peers = peers.iter().zip(2..).map(|(state, number)| {
        json!({
            "name": format!("node{number}"),
            "organisation": "Org01",
            "address": "h:1",
            "state": state,
        })
    });
    let status = json!({
        "node": { "name": "node1", "organisation": "Org01" },
        "network": { "name": "made-up", "id": Hash::ZERO },
        "consensus": {
            "mode": "full-consent",
            "active": false,
            "height": 6,
            "round": 0,
            "accepted_by": [],
            "missing": [],
        },
        "voting": { "state": "voting" },
        "height": 5, "head": Hash::ZERO, "created": 0,
        "peers": peers.collect::<Vec<_>>(),
        "certificates": {},
        "mempool": { "transactions": 0, "bytes": 0 },
        "indexes": { "height": 5, "state": "ready", "fields": [] },
        "rules": RulesStatus {
            version: RulesVersion::LATEST,
            known: RulesVersion::LATEST,
            ..RulesStatus::default()
        },
        "private_lacking": 0,
        "evidence": [], "uptime_s": 3661, "version": "0.1.0",
    });
    serde_json::from_value(status).unwrap()
}
