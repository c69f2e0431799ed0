//! The Endorsement actor of one node, with real Verifiers. A mock stands for all other actors.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex},
    time::Duration,
};

use actix::{Actor, Addr, Context, Handler, MessageResult, Recipient};
use minidlt_actors::{
    clock,
    endorsement::{ContentStore, Endorsement, Limits, Links, Settings},
    members::Members,
    messages::{
        custody::FetchAttachments,
        endorsement::{Collect, NotTaken},
        mempool::SubmitEndorsed,
        network::{FromPeer, PeerChanged},
        signer::{SignEndorsements, SignMessage},
        verifier::VerifyTransactions,
    },
    metrics::{ByReason, Metrics, Reason},
    vault::{self, Vault},
    verifier::{NearVerifier, Verifier},
};
use minidlt_config::Endorse;
use minidlt_protocol::{
    block::{Head, SharedTransaction},
    contract::{Contract, ContractStatus, Module},
    crypto::{Domain, SecretKey, Statement},
    endorsement::{Answer, EndorsementContent, Verdict},
    genesis::{Genesis, Timeouts},
    governance::{Change, SetPolicy},
    message::{Content, Recipient as To},
    private::PrivateRecord,
    registry::{
        Entry, Node, NodeRole, Organisation, Policy, PolicyEntry, Registry, Role, User, policies,
    },
    transaction::{
        Body, Operation, Refusal, SignedTransaction, Transaction, TransactionBytes, id_of,
    },
    types::{Hash, Height, Identity, Name, RulesVersion, Timestamp},
    vote::ConsensusMode,
};
use tempfile::{TempDir, tempdir};
use tokio::{
    sync::{mpsc, watch},
    task::JoinHandle,
    time::timeout,
};

/// What a member signs in a transaction with this id. A key of secp256k1 needs no more.
pub fn said(id: &Hash) -> Statement<'static> {
    Statement::with_digest(Domain::Transaction, &Hash::ZERO, vec![], *id)
}

const ROOM: vault::Limits = vault::Limits { organisation_bytes: u64::MAX, attachment_bytes: 0 };
/// Longer than anything here takes. Only a failing test waits for it.
pub const PATIENCE: Duration = Duration::from_secs(20);
/// This node. Its organisation also has node 1. Org1 has nodes 2 and 3, and Org2 has node 4.
pub const ME: usize = 0;
const ORGANISATIONS: [usize; 5] = [0, 0, 1, 1, 2];

pub fn node(n: usize) -> Identity {
    format!("node{n}@Org{}", ORGANISATIONS[n]).parse().unwrap()
}

pub fn key(seed: usize) -> SecretKey {
    SecretKey::from_bytes(&[seed as u8 + 1; 32]).unwrap()
}

fn name(text: &str) -> Name {
    text.parse().unwrap()
}

/// Admins who may set policies and submit records. `AUTHOR` submits through node 0, and `OTHER`
/// through node 2.
pub const AUTHOR: (&str, usize) = ("author@Org0", 100);
pub const OTHER: (&str, usize) = ("other@Org1", 101);

pub fn peer(organisation: usize) -> Policy {
    Policy::Leaf { organisation: name(&format!("Org{organisation}")), role: NodeRole::Peer.into() }
}

pub fn all(parts: impl Into<Vec<Policy>>) -> Policy {
    Policy::All { all: parts.into() }
}

fn genesis() -> Genesis {
    let user = |(who, seed): (&str, usize), gateway: usize| {
        let roles = [Role::Admin, Role::PolicyInvoker, Role::Submitter].into();
        User::new(who.parse().unwrap(), key(seed).public_key(), roles, [node(gateway)].into())
    };
    let nodes = (0..5).map(|n| {
        let roles = [NodeRole::Peer, NodeRole::Orderer].into();
        Node::new(node(n), key(n).public_key(), roles, format!("127.0.0.1:{}", 5_000 + n))
    });
    Genesis {
        network: name("test"),
        created: Timestamp::from_millis(1),
        rules: RulesVersion::LATEST,
        consensus: ConsensusMode::Bft,
        timeouts: Timeouts::default(),
        synchronise: Default::default(),
        organisations: (0..3)
            .map(|n| Organisation::new(name(&format!("Org{n}")), format!("CA of {n}")))
            .collect(),
        nodes: nodes.collect(),
        users: vec![user(AUTHOR, 0), user(OTHER, 2)],
        predecessor: None,
        policies: Default::default(),
        record_types: Default::default(),
        books: Default::default(),
    }
}

/// What the actor sent, to a node or to the Mempool.
#[derive(Debug)]
pub enum Output {
    To(Identity, EndorsementContent),
    Submitted(Vec<SharedTransaction>),
}

/// Stands for the Signer and the Mempool.
struct Mock {
    sent: mpsc::UnboundedSender<Output>,
    network: Hash,
    members: Members,
    /// The reasons for which the next submissions are refused.
    refusals: Arc<Mutex<VecDeque<Refusal>>>,
}

impl Actor for Mock {
    type Context = Context<Self>;
}

impl Handler<SignMessage> for Mock {
    type Result = ();

    fn handle(
        &mut self,
        SignMessage { recipient, content, .. }: SignMessage,
        _: &mut Self::Context,
    ) {
        let (To::One(peer), Content::Endorsement(content)) = (recipient, content) else {
            panic!("to one node alone")
        };
        let _test_over =
            self.sent.send(Output::To(peer, content.check().expect("within its bounds")));
    }
}

/// No record here has attachments.
impl Handler<FetchAttachments> for Mock {
    type Result = bool;

    fn handle(&mut self, _: FetchAttachments, _: &mut Self::Context) -> bool {
        true
    }
}

impl Handler<SignEndorsements> for Mock {
    type Result = MessageResult<SignEndorsements>;

    fn handle(
        &mut self,
        SignEndorsements(list): SignEndorsements,
        _: &mut Self::Context,
    ) -> Self::Result {
        MessageResult(
            list.iter().map(|transaction| key(ME).sign(&transaction.statement())).collect(),
        )
    }
}

impl Handler<SubmitEndorsed> for Mock {
    type Result = MessageResult<SubmitEndorsed>;

    fn handle(
        &mut self,
        SubmitEndorsed(transactions): SubmitEndorsed,
        _: &mut Self::Context,
    ) -> Self::Result {
        let registry = self.members.registry();
        // The Mempool relies on the signatures, so they are verified here.
        let admit = |endorsed: &SharedTransaction| {
            let verified =
                Transaction::parse(endorsed.bytes.clone(), &self.network)?.verify(&registry)?;
            assert_eq!(verified, **endorsed);
            verified.dry_run(&registry, clock::now())?;
            self.refusals.lock().unwrap().pop_front().map_or(Ok(verified.id), Err)
        };
        let outcomes = transactions.iter().map(admit).collect();
        let _test_over = self.sent.send(Output::Submitted(transactions));
        MessageResult(outcomes)
    }
}

pub struct World {
    pub network: Hash,
    pub actor: Addr<Endorsement>,
    pub metrics: Arc<Metrics>,
    /// The reasons for which the Mempool refuses the next submissions.
    pub refusals: Arc<Mutex<VecDeque<Refusal>>>,
    /// The registry that the node sees.
    pub registries: watch::Sender<Arc<Registry>>,
    /// The private contents that the node has.
    pub vault: Arc<Vault>,
    sent: mpsc::UnboundedReceiver<Output>,
    nonce: u64,
    _heads: watch::Sender<Head>,
    _directory: TempDir,
}

/// What differs between the tests.
pub struct Options {
    pub policy: Policy,
    pub endorse: Endorse,
    pub limits: Limits,
    /// Whether a transaction is on the ledger already.
    pub committed: fn(&Hash) -> bool,
    /// Used instead of the real ones.
    pub verifiers: Option<Recipient<VerifyTransactions>>,
    /// The private record of each transaction that is on the ledger.
    pub record: Option<PrivateRecord>,
}

impl Default for Options {
    fn default() -> Self {
        let limits = Limits { answer: PATIENCE, collect: PATIENCE };
        let policy = all([peer(1), peer(2)]);
        Self {
            policy,
            endorse: Endorse::Everything,
            limits,
            committed: |_| false,
            verifiers: None,
            record: None,
        }
    }
}

impl World {
    /// Starts the actor, connected with all nodes except the other one of its own organisation.
    pub async fn new(options: Options) -> Self {
        let Options { policy, endorse, limits, committed, verifiers, record } = options;
        let genesis = genesis();
        let network = genesis.id();
        let mut registry = genesis.registry();
        registry.put(Entry::Policy(name(policies::POLICIES), PolicyEntry { policy, revision: 0 }));
        let (registries, registry) = watch::channel(Arc::new(registry));
        let (head_sender, head) = watch::channel(head());
        let members = Members::new(head, registry);
        let metrics = Arc::new(Metrics::new());
        let refusals = Arc::new(Mutex::default());
        let (sender, sent) = mpsc::unbounded_channel();
        let mock = Mock {
            sent: sender,
            network,
            members: members.clone(),
            refusals: Arc::clone(&refusals),
        }
        .start();
        let verifier = Verifier::new(
            node(ME),
            network,
            members.clone(),
            Arc::new(move |ids| Ok(ids.iter().map(&committed).collect())),
        );
        let near = NearVerifier(verifier.clone()).start().recipient();
        let directory = tempdir().unwrap();
        let vault = Arc::new(
            Vault::open(directory.path(), node(ME).organisation, Hash::ZERO, ROOM).unwrap(),
        );
        let links = Links {
            near: verifiers.clone().unwrap_or(near),
            verifiers: verifiers.unwrap_or_else(|| verifier.start(1).recipient()),
            sign_message: mock.clone().recipient(),
            sign: mock.clone().recipient(),
            mempool: mock.clone().recipient(),
            members: members.clone(),
            contents: ContentStore {
                members,
                ledger: Arc::new(crate::ledger::OneRecord(record)),
                vault: vault.clone(),
                custody: mock.recipient(),
            },
        };
        let settings = Settings { me: node(ME), network, endorse, limits };
        let actor = Endorsement::new(settings, links, metrics.clone()).start();
        let world = Self {
            network,
            actor,
            metrics,
            refusals,
            registries,
            vault,
            sent,
            nonce: 0,
            _heads: head_sender,
            _directory: directory,
        };
        for n in 2..5 {
            world.connected(n, true).await;
        }
        world
    }

    pub async fn connected(&self, n: usize, connected: bool) {
        self.actor.send(PeerChanged { peer: node(n), connected }).await.unwrap();
    }

    /// Makes a change of a policy. It needs the consent that the policy `policies` asks for.
    pub fn change(&mut self, author: (&str, usize)) -> TransactionBytes {
        self.change_of(author, None)
    }

    /// The same. With a revision, it changes an existing policy and not a new one.
    pub fn change_of(&mut self, author: (&str, usize), revision: Option<u64>) -> TransactionBytes {
        let change =
            Change::SetPolicy(SetPolicy { name: name("another"), revision, policy: peer(0) });
        self.signed(author, Operation::Change(change.into()))
    }

    /// Adds a contract `keeper` with this policy. Admins of Org1 may call it.
    pub fn has_keeper(&self, policy: Policy) {
        let module =
            Module { hash: Hash::ZERO, bytes: 1, work: 1, functions: [name("keep")].into() };
        let contract = Contract {
            version: name("1"),
            module,
            standing: ContractStatus::Active,
            policy,
            invokers: Some(Policy::Leaf { organisation: name("Org1"), role: Role::Admin.into() }),
            author: OTHER.0.parse().unwrap(),
            revision: 0,
            proposal: None,
            proposed: None,
        };
        self.registries.send_modify(|registry| {
            Arc::make_mut(registry).put(Entry::Contract(name("keeper"), contract));
        });
    }

    pub fn signed(
        &mut self,
        (author, seed): (&str, usize),
        operation: Operation,
    ) -> TransactionBytes {
        self.nonce += 1;
        let now = clock::now();
        let body = Body {
            network: self.network,
            author: author.parse().unwrap(),
            created: now,
            expires: now.plus_millis(60_000),
            nonce: self.nonce,
            operation,
        };
        (&SignedTransaction::sign(&body, &key(seed))).into()
    }

    pub fn id(&self, bytes: &TransactionBytes) -> Hash {
        let (signed, _) = minidlt_protocol::transaction::open(bytes.as_slice()).unwrap();
        id_of(&self.network, &signed.body)
    }

    /// Submits transactions to have endorsements collected. The task returns the results.
    pub fn collect(
        &self,
        list: Vec<TransactionBytes>,
        within: Duration,
    ) -> JoinHandle<Vec<Result<Hash, NotTaken>>> {
        let registry = self.registries.borrow().clone();
        let verified =
            |bytes| Transaction::parse(bytes, &self.network)?.verify(&registry).map(Arc::new);
        let transactions = list
            .into_iter()
            .map(verified)
            .collect::<Result<_, Refusal>>()
            .expect("valid transactions");
        let collect = Collect { caller: AUTHOR.0.parse().unwrap(), transactions, within };
        let answer = self.actor.send(collect);
        actix_rt::spawn(async move {
            timeout(PATIENCE, answer).await.expect("it was never answered").unwrap()
        })
    }

    pub async fn sent(&mut self) -> Output {
        timeout(PATIENCE, self.sent.recv()).await.expect("nothing was sent").unwrap()
    }

    /// Returns what is proposed next, and to which node.
    pub async fn proposed(&mut self) -> (Identity, Vec<TransactionBytes>) {
        match self.sent().await {
            Output::To(peer, EndorsementContent::Propose(transactions)) => (peer, transactions),
            other => panic!("{other:?}"),
        }
    }

    /// Waits until one transaction was proposed to each of `count` nodes. Returns these nodes,
    /// sorted.
    pub async fn proposed_to(&mut self, count: usize) -> Vec<Identity> {
        let mut whom = Vec::new();
        for _ in 0..count {
            let (peer, transactions) = self.proposed().await;
            assert_eq!(transactions.len(), 1);
            whom.push(peer);
        }
        whom.sort();
        whom
    }

    /// Returns what is answered next, and to which node.
    pub async fn answers(&mut self) -> (Identity, Vec<Answer>) {
        match self.sent().await {
            Output::To(peer, EndorsementContent::Answers(answers)) => (peer, answers),
            other => panic!("{other:?}"),
        }
    }

    /// Returns the endorsers of the transaction that is submitted next. The mock checks that it is
    /// valid.
    pub async fn submitted(&mut self) -> Vec<Identity> {
        let Output::Submitted(transactions) = self.sent().await else { panic!("not submitted") };
        let [endorsed] = &transactions[..] else { panic!("{} of them", transactions.len()) };
        endorsed.endorsements.iter().map(|one| one.endorser.clone()).collect()
    }

    pub async fn nothing_is_sent(&mut self) {
        // The actor takes messages in order. When it has taken this one, it has finished the
        // earlier ones.
        self.connected(4, true).await;
        assert!(self.sent.try_recv().is_err());
    }

    pub async fn says(&self, peer: &Identity, content: EndorsementContent) {
        self.actor.send(FromPeer { peer: peer.clone(), content }).await.unwrap();
    }

    pub async fn answer(&self, peer: &Identity, id: Hash, verdict: Verdict) {
        self.says(peer, EndorsementContent::Answers(vec![Answer { id, verdict }])).await;
    }

    pub async fn endorse(&self, peer: &Identity, id: Hash) {
        self.answer(peer, id, Verdict::Endorsed(key_of(peer).sign(&said(&id)))).await;
    }

    pub fn count(&self, family: impl Fn(&Metrics) -> &ByReason, reason: &str) -> u64 {
        family(&self.metrics).get_or_create(&Reason { reason: reason.to_owned() }).get()
    }
}

pub fn key_of(peer: &Identity) -> SecretKey {
    key((0..5).find(|n| node(*n) == *peer).unwrap())
}

pub fn head() -> Head {
    Head {
        height: Height::new(1),
        hash: Hash::ZERO,
        created: Timestamp::from_millis(1),
        results_root: Hash::ZERO,
        state_root: Hash::ZERO,
        state_version: 0,
        certified_version: 0,
        transactions: 0,
    }
}
