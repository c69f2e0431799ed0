//! A network of four validators whose keys the tests have, and the blocks that they decide.

// Each test binary uses only some of this.
#![allow(dead_code)]

use std::{
    collections::BTreeSet,
    path::Path,
    sync::{Arc, Mutex},
};

use minidlt_protocol::{
    block::{Block, CertifiedBlock, DecidedBlock, Head, build},
    crypto::{PublicKey, SecretKey},
    evidence::Evidence,
    genesis::{self, Genesis, Timeouts, make_recovery_genesis},
    governance::{Change, ChangeNode, ChangeUser, EnrolNode},
    merkle,
    registry::{MemberStatus, Node, NodeRole, Organisation, Policy, Registry, Role, User},
    transaction::{self, Body, Content, Endorsement, Operation, SignedTransaction, Transaction},
    types::{Hash, Height, Identity, Name, Round, RulesVersion, Timestamp},
    vote::{Certificate, CommitSignature, ConsensusMode, Phase, SignedVote, Validator, Vote},
};
use minidlt_storage::ledger::{
    OpenError, Settings, Writer, open,
    reader::Reader,
    verify::{FirstBad, Summary, VerifyError},
};
use tempfile::{TempDir, tempdir};

pub const NODES: u8 = 4;
const START: u64 = 1_700_000_000_000;
const LIFETIME: u64 = 3_600_000;

pub struct Network {
    pub genesis: Arc<Genesis>,
    pub id: Hash,
    /// The registry after the last known block.
    pub registry: Arc<Registry>,
    /// Those of the next block.
    pub rules: RulesVersion,
    nonce: u64,
}

fn name(text: &str) -> Name {
    text.parse().unwrap()
}

pub fn identity(node: u8) -> Identity {
    format!("node{node}@Org01").parse().unwrap()
}

pub fn node_key(node: u8) -> SecretKey {
    key(node + 1)
}

pub fn key(seed: u8) -> SecretKey {
    SecretKey::from_bytes(&[seed; 32]).unwrap()
}

pub const TRADER: (&str, u8) = ("trader@Org01", 100);
pub const BROKER: (&str, u8) = ("broker@Org01", 102);
/// May change users and nodes. Its signature alone meets the policy on orderers.
pub const ADMIN: (&str, u8) = ("admin@Org01", 101);

pub fn both_roles() -> BTreeSet<NodeRole> {
    [NodeRole::Peer, NodeRole::Orderer].into()
}

pub fn address_of(node: u8) -> String {
    format!("127.0.0.1:{}", 3402 + 10 * u16::from(node))
}

pub fn genesis(network: &str) -> Genesis {
    let nodes = (0..NODES).map(|node| {
        Node::new(identity(node), node_key(node).public_key(), both_roles(), address_of(node))
    });
    let user = |(who, seed): (&str, u8), roles: &[Role]| {
        let roles = roles.iter().copied().collect();
        let gateways = (0..NODES).map(identity).collect();
        User::new(who.parse().unwrap(), key(seed).public_key(), roles, gateways)
    };
    let orderers = Policy::Leaf { organisation: name("Org01"), role: Role::Admin.into() };
    let genesis = Genesis {
        network: name(network),
        created: Timestamp::from_millis(START),
        rules: RulesVersion::LATEST,
        consensus: ConsensusMode::Bft,
        timeouts: Timeouts::default(),
        synchronise: Default::default(),
        organisations: vec![Organisation::new(name("Org01"), "a certificate".into())],
        nodes: nodes.collect(),
        users: vec![
            user(TRADER, &[Role::Submitter]),
            user(BROKER, &[Role::Submitter]),
            user(ADMIN, &[Role::Admin, Role::NodeInvoker]),
        ],
        policies: [(name("orderers"), orderers)].into(),
        predecessor: None,
        record_types: Default::default(),
        books: Default::default(),
    };
    genesis::check(&genesis).unwrap();
    genesis
}

/// The recovery genesis after the last block of this ledger, without these nodes.
pub fn successor(reader: &Reader, without: &[u8]) -> Genesis {
    let before = reader.lineage().genesis();
    let end = reader.end().unwrap().unwrap();
    signed(
        make_recovery_genesis(
            before,
            end,
            without.iter().copied().map(identity).collect(),
            before.created,
        )
        .unwrap(),
    )
}

pub fn signed(mut genesis: Genesis) -> Genesis {
    genesis.consent(ADMIN.0.parse().unwrap(), &key(ADMIN.1));
    genesis
}

impl Network {
    pub fn new() -> Self {
        Self::of(Arc::new(genesis("test")))
    }

    pub fn of(genesis: Arc<Genesis>) -> Self {
        Self {
            id: genesis.id(),
            registry: Arc::new(genesis.registry()),
            rules: genesis.rules,
            genesis,
            nonce: 0,
        }
    }

    pub fn settings(&self, directory: &Path) -> Settings {
        Settings::new(directory.to_owned(), self.genesis.clone(), identity(0))
    }

    pub fn open(&self, directory: &Path) -> Result<(Writer, Reader), OpenError> {
        open(self.settings(directory))
    }

    pub fn transaction(&mut self, head: &Head) -> Transaction {
        self.record(head, &serde_json::json!({ "ISIN": "CH0000000001", "amount": self.nonce + 1 }))
    }

    pub fn record(&mut self, head: &Head, content: &serde_json::Value) -> Transaction {
        let contents = vec![Content::from_json(content)];
        self.signed(head, TRADER, Operation::records(contents))
    }

    /// A change of the registry by the admin, which needs no endorsement.
    pub fn change(&mut self, head: &Head, change: Change) -> Transaction {
        self.signed(head, ADMIN, Operation::Change(change.into()))
    }

    /// Enrols a new validator.
    pub fn enrol(&mut self, head: &Head, node: u8) -> Transaction {
        let public_key = node_key(node).public_key();
        let address = address_of(node);
        self.change(
            head,
            Change::EnrolNode(EnrolNode {
                node: identity(node),
                public_key,
                roles: both_roles(),
                address,
            }),
        )
    }

    /// A change of a node whose current revision is `revision`.
    pub fn change_node(
        &mut self,
        head: &Head,
        node: u8,
        revision: u64,
        edit: impl FnOnce(&mut ChangeNode),
    ) -> Transaction {
        let mut change = ChangeNode {
            node: identity(node),
            revision,
            public_key: None,
            former_key: None,
            roles: None,
            address: None,
            standing: None,
        };
        edit(&mut change);
        self.change(head, Change::ChangeNode(change))
    }

    pub fn change_user(
        &mut self,
        head: &Head,
        user: &str,
        edit: impl FnOnce(&mut ChangeUser),
    ) -> Transaction {
        let user: Identity = user.parse().unwrap();
        let revision = self.registry.users[&user].revision;
        let mut change = ChangeUser {
            user,
            revision,
            public_key: None,
            roles: None,
            gateways: None,
            standing: None,
        };
        edit(&mut change);
        self.change(head, Change::ChangeUser(change))
    }

    /// Commits a block with these transactions.
    pub fn commit(
        &mut self,
        writer: &mut Writer,
        reader: &Reader,
        transactions: Vec<Transaction>,
    ) -> DecidedBlock {
        let block = self.decide(&reader.head(), transactions);
        writer.commit(&block).unwrap();
        self.follow(reader);
        block
    }

    pub fn signed(
        &mut self,
        head: &Head,
        (author, seed): (&str, u8),
        operation: Operation,
    ) -> Transaction {
        self.nonce += 1;
        let body = Body {
            network: self.id,
            author: author.parse().unwrap(),
            created: head.created,
            expires: head.created.plus_millis(LIFETIME),
            nonce: self.nonce,
            operation,
        };
        Transaction::parse((&SignedTransaction::sign(&body, &key(seed))).into(), &self.id).unwrap()
    }

    pub fn endorsed(&self, transaction: &Transaction, (endorser, seed): (&str, u8)) -> Transaction {
        let (mut signed, _) = transaction::open(transaction.bytes.as_slice()).unwrap();
        let signature = key(seed).sign(&transaction.statement());
        signed.endorsements.push(Endorsement { endorser: endorser.parse().unwrap(), signature });
        Transaction::parse((&signed).into(), &self.id).unwrap()
    }

    /// A prevote of a validator.
    pub fn prevote(&self, node: u8, height: u64, block: Option<u8>) -> SignedVote {
        let height = Height::new(height);
        let block = block.map(|byte| Hash::from_bytes([byte; 32]));
        let vote = Vote { phase: Phase::Prevote, height, round: Round::ZERO, block };
        SignedVote {
            voter: identity(node),
            signature: node_key(node).sign(&vote.statement(&self.id)),
            vote,
        }
    }

    /// Evidence of equivocation: two different prevotes of a validator in one round.
    pub fn lie(&self, node: u8, height: u64) -> Evidence {
        let prevote = |block| self.prevote(node, height, block);
        Evidence::Votes { first: prevote(None), second: prevote(Some(7)) }
    }

    /// A transaction in which a node reports evidence.
    pub fn report(&self, head: &Head, author: u8, evidence: Evidence) -> Transaction {
        let body = Body {
            network: self.id,
            author: identity(author),
            created: head.created,
            expires: head.created.plus_millis(LIFETIME),
            nonce: 0,
            operation: Operation::Evidence(evidence.into()),
        };
        Transaction::parse((&SignedTransaction::sign(&body, &node_key(author))).into(), &self.id)
            .unwrap()
    }

    /// A block with new transactions that can follow `head`.
    pub fn next(&mut self, head: &Head, transactions: usize) -> DecidedBlock {
        let transactions = (0..transactions).map(|_| self.transaction(head)).collect();
        self.decide(head, transactions)
    }

    /// A block with these transactions, certified by all validators but one. At each height,
    /// another one is missing.
    pub fn decide(&self, head: &Head, transactions: Vec<Transaction>) -> DecidedBlock {
        let validators = self.registry.validators_at(head.height.next());
        let verify =
            |transaction: Transaction| Arc::new(transaction.verify(&self.registry).unwrap());
        let transactions: Vec<_> = transactions.into_iter().map(verify).collect();
        let proposer =
            validators.proposer(head.height.next(), Round::ZERO).unwrap().identity.clone();
        let header = build(
            head,
            self.rules,
            Round::ZERO,
            proposer,
            head.created.plus_millis(10),
            &transactions,
        )
        .header;
        let hash = header.hash(&self.id);
        let certificate = self.certify(header.height, hash);
        DecidedBlock::decided(header, hash, certificate, transactions)
    }

    /// A block as certified by a quorum that has not checked its transactions.
    pub fn collude(&self, mut block: Block) -> CertifiedBlock {
        block.header.transactions_root = merkle::root(&block.leaves());
        let certificate = self.certify(block.header.height, block.header.hash(&self.id));
        CertifiedBlock { block, certificate }
    }

    fn certify(&self, height: Height, block: Hash) -> Certificate {
        let mut certificate = Certificate { height, round: Round::ZERO, block, signatures: vec![] };
        let digest = certificate.vote().statement(&self.id);
        let validators = self.registry.validators_at(height);
        let spare = validators.as_slice().len() > validators.quorum();
        let absent = (height.get() as usize) % validators.as_slice().len();
        let sign = |voter: &Validator| CommitSignature {
            voter: voter.identity.clone(),
            signature: secret_of(&voter.key).sign(&digest),
        };
        let present =
            validators.as_slice().iter().enumerate().filter(|(at, _)| !spare || *at != absent);
        certificate.signatures = present.map(|(_, voter)| sign(voter)).collect();
        certificate
    }

    /// Takes over the registry after the last block.
    pub fn follow(&mut self, reader: &Reader) {
        self.registry = reader.registry();
    }

    /// Commits `blocks` blocks of `transactions` transactions each.
    pub fn grow(
        &mut self,
        writer: &mut Writer,
        reader: &Reader,
        blocks: usize,
        transactions: usize,
    ) -> Vec<DecidedBlock> {
        let commit = |_| {
            let block = self.next(&reader.head(), transactions);
            writer.commit(&block).unwrap();
            self.follow(reader);
            block
        };
        (0..blocks).map(commit).collect()
    }
}

/// The secret key for a public key of these tests.
fn secret_of(public: &PublicKey) -> SecretKey {
    (1..=u8::MAX)
        .map(key)
        .find(|secret| secret.public_key() == *public)
        .expect("a key of these tests")
}

/// A block as other nodes receive it.
pub fn certified(block: &DecidedBlock) -> CertifiedBlock {
    let DecidedBlock { header, certificate, .. } = block;
    let transactions =
        block.transactions.iter().map(|transaction| transaction.bytes.clone()).collect();
    CertifiedBlock {
        block: Block { header: header.clone(), transactions },
        certificate: certificate.clone(),
    }
}

#[track_caller]
pub fn first_bad(verified: Result<Summary, VerifyError>) -> FirstBad {
    match verified {
        Err(VerifyError::Bad(bad)) => bad,
        other => panic!("nothing bad was found: {other:?}"),
    }
}

/// What everything in this program has logged since [`keep_log`].
static LINES: Mutex<Vec<String>> = Mutex::new(Vec::new());

struct Log;

impl log::Log for Log {
    fn enabled(&self, _: &log::Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &log::Record<'_>) {
        LINES.lock().unwrap().push(record.args().to_string());
    }

    fn flush(&self) {}
}

pub fn keep_log() {
    // Another test may have done this already.
    let _known = log::set_logger(&Log);
    log::set_max_level(log::LevelFilter::Info);
}

/// The lines that begin with this text.
pub fn logged(beginning: &str) -> Vec<String> {
    LINES.lock().unwrap().iter().filter(|line| line.starts_with(beginning)).cloned().collect()
}

/// Heights of a chain whose validators change from block 4 on, and again from block 7 on.
const ENROLLED: u64 = 2;
const SUSPENDED: u64 = 5;
pub const LAST: u64 = 9;

pub struct Ledger {
    pub dir: TempDir,
    pub network: Network,
    pub writer: Writer,
    pub reader: Reader,
    pub blocks: Vec<DecidedBlock>,
}

impl Ledger {
    pub fn new() -> Self {
        Self::of(Network::new())
    }

    pub fn of(network: Network) -> Self {
        let dir = tempdir().unwrap();
        let (writer, reader) = network.open(dir.path()).unwrap();
        Self { dir, network, writer, reader, blocks: vec![] }
    }

    /// Block 2 enrols node 4. Block 5 suspends node 3 and changes the broker's key. It also
    /// contains the suspension a second time, which fails, since its revision is outdated.
    pub fn with_two_changes_of_voters() -> Self {
        let mut ledger = Self::new();
        for height in 1..=LAST {
            let Self { network, writer, reader, .. } = &mut ledger;
            let head = reader.head();
            let mut transactions = vec![network.transaction(&head)];
            match height {
                ENROLLED => transactions.push(network.enrol(&head, 4)),
                SUSPENDED => {
                    let suspend = |change: &mut ChangeNode| {
                        change.standing = Some(MemberStatus::Suspended);
                    };
                    transactions.push(network.change_user(&head, BROKER.0, |change| {
                        change.public_key = Some(key(110).public_key());
                    }));
                    transactions.push(network.change_node(&head, 3, 0, suspend));
                    transactions.push(network.change_node(&head, 3, 0, suspend));
                }
                _ => {}
            }
            let block = network.commit(writer, reader, transactions);
            ledger.blocks.push(block);
        }
        ledger
    }

    /// A ledger with the same blocks, after a recovery without these nodes.
    pub fn recovered(&self, without: &[u8]) -> Self {
        let mut ledger = Self::of(Network::of(successor(&self.reader, without).into()));
        self.blocks
            .iter()
            .for_each(|block| assert_eq!(ledger.writer.commit(block).unwrap().hash, block.hash));
        ledger.network.follow(&ledger.reader);
        Self { blocks: self.blocks.clone(), ..ledger }
    }

    pub fn commit(&mut self, transactions: Vec<Transaction>) {
        self.blocks.push(self.network.commit(&mut self.writer, &self.reader, transactions));
    }

    pub fn registry(&self) -> Arc<Registry> {
        self.reader.registry()
    }
}
