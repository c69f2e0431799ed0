//! The Mempool with a real ledger: pending transactions when the rights of their signers change.

mod retired_rules;

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use actix::{Actor, Addr, Context, Handler};
use minidlt_actors::{
    clock,
    members::Members,
    mempool::{Links, Mempool, Wake},
    messages::{
        consensus::Work,
        mempool::{
            Admission, FindPending, GetMempoolStatus, HeightEnded, PoolStatus, ReassembleBlock,
            SelectTransactions, Submit, SubmitEndorsed,
        },
        network::{FromPeer, PeerChanged},
        signer::{SignMessage, SignPrepared},
        store::CommittedBlock,
    },
    metrics::{Metrics, Reason},
    store::{Compiler, Writer, reader::Reader},
    verifier::{NearVerifier, Verifier, are_committed},
};
use minidlt_protocol::{
    block::{CompactBlock, Head},
    codec,
    contract::{ContractChange, Deploy, Engine, ModuleBytes},
    genesis::Genesis,
    governance::{ChangeNode, ChangeUser},
    keyed::Edit,
    limits::{MAX_BLOCK_BYTES, MAX_FRAME_BYTES},
    mempool::{Bounds, Mempool as Pool},
    merkle,
    message::{Content, PoolContent, Recipient, claimed},
    registry::{MemberStatus, Policy, Registry, Role},
    transaction::{
        Content as RecordContent, Endorsement, Operation, Refusal, SignedTransaction, Transaction,
        TransactionBytes,
    },
    types::Hash,
    withdrawal::Withdrawal,
};
use serde_json::json;
use tempfile::{TempDir, tempdir};
use tokio::{
    sync::{mpsc, watch},
    time::timeout,
};

use crate::support::{ADMIN, BROKER, Network, TRADER, genesis, identity, key, node_key};

/// A wait after which something will not happen any more.
const PATIENCE: Duration = Duration::from_secs(30);

/// What the Mempool has the Signer send.
#[derive(Debug, PartialEq, Eq)]
enum Output {
    Gossip(Vec<Hash>),
    Get(Vec<Hash>),
    /// An answer that was prepared for signing, for this node.
    Prepared(Recipient, Vec<Hash>),
}

/// A fake that tells the leaves of the transactions in the messages of the Mempool.
struct Signer(mpsc::UnboundedSender<Output>);

impl Actor for Signer {
    type Context = Context<Self>;
}

impl Handler<SignMessage> for Signer {
    type Result = ();
    fn handle(&mut self, SignMessage { content, .. }: SignMessage, _: &mut Self::Context) {
        let _unread = self.0.send(match content {
            Content::Pool(PoolContent::Gossip(transactions)) => {
                Output::Gossip(leaves(&transactions))
            }
            Content::Pool(PoolContent::Get { leaves, .. }) => Output::Get(leaves),
            _ => return,
        });
    }
}

impl Handler<SignPrepared> for Signer {
    type Result = ();
    fn handle(&mut self, SignPrepared { draft, .. }: SignPrepared, _: &mut Self::Context) {
        let recipient = draft.recipient().clone();
        let frame = codec::encode(&draft.sign(&node_key(0)));
        let Some(Content::Pool(PoolContent::Got { transactions, .. })) =
            claimed(&frame, MAX_FRAME_BYTES)
        else {
            panic!("the Mempool prepares only answers")
        };
        let _unread = self.0.send(Output::Prepared(recipient, leaves(&transactions)));
    }
}

fn leaves(transactions: &[TransactionBytes]) -> Vec<Hash> {
    transactions.iter().map(|transaction| merkle::leaf_hash(transaction.as_slice())).collect()
}

/// Runs after a Verifier has looked up whether a transaction is committed.
type Meanwhile = Arc<Mutex<Option<Box<dyn FnOnce() + Send>>>>;

struct World {
    network: Network,
    writer: Arc<Mutex<Writer>>,
    meanwhile: Meanwhile,
    reader: Reader,
    mempool: Addr<Mempool>,
    sent: mpsc::UnboundedReceiver<Output>,
    metrics: Arc<Metrics>,
    _directory: TempDir,
}

impl World {
    /// The Verifiers use the registry in `members`, or else that of the ledger.
    fn start(members: Option<watch::Receiver<Arc<Registry>>>) -> Self {
        Self::with(members, Compiler::new(Arc::default()))
    }

    fn with(members: Option<watch::Receiver<Arc<Registry>>>, compiler: Compiler) -> Self {
        Self::of(Network::new(), members, compiler)
    }

    fn of(
        network: Network,
        members: Option<watch::Receiver<Arc<Registry>>>,
        compiler: Compiler,
    ) -> Self {
        let directory = tempdir().unwrap();
        let (writer, reader) = network.open(directory.path()).unwrap();
        let members = Members::new(reader.heads(), members.unwrap_or_else(|| reader.registries()));
        // The Verifier's thread may end after `main`, and RocksDB aborts if a database is closed
        // then.
        Box::leak(Box::new(reader.clone()));
        let meanwhile = Meanwhile::default();
        let look = are_committed(reader.clone());
        let then = meanwhile.clone();
        let are_committed = Arc::new(move |ids: &[Hash]| {
            let answer = look(ids);
            if let Some(happens) = then.lock().unwrap().take() {
                happens();
            }
            answer
        });
        let verifier = Verifier::new(identity(0), network.id, members.clone(), are_committed);
        let (signer, sent) = mpsc::unbounded_channel();
        let signer = Signer(signer).start();
        let links = Links {
            verifiers: verifier.clone().start(1).recipient(),
            near: NearVerifier(verifier).start().recipient(),
            signer: signer.clone().recipient(),
            sign_draft: signer.recipient(),
            reader: reader.clone(),
            members,
            compiler,
        };
        let metrics = Arc::new(Metrics::new());
        let mempool =
            Mempool::new(identity(0), Pool::new(Bounds::default()), links, metrics.clone()).start();
        Self {
            network,
            writer: Arc::new(Mutex::new(writer)),
            meanwhile,
            reader,
            mempool,
            sent,
            metrics,
            _directory: directory,
        }
    }

    /// The head with the current time, so that transactions based on it are not expired.
    fn now(&self) -> Head {
        Head { created: clock::now(), ..self.reader.head() }
    }

    async fn submit(&self, transaction: &Transaction) -> Result<Hash, Refusal> {
        let submit = Submit { caller: identity(0), transactions: vec![transaction.bytes.clone()] };
        self.mempool.send(submit).await.unwrap().pop().unwrap().and_then(Admission::admitted)
    }

    async fn waiting(&self, id: Hash) -> PoolStatus {
        self.mempool.send(FindPending(id)).await.unwrap()
    }

    /// The transactions that a block would contain now.
    async fn proposed(&self) -> Vec<Hash> {
        let picked = self
            .mempool
            .send(SelectTransactions { created: clock::now(), edits: usize::MAX })
            .await
            .unwrap();
        picked.iter().map(|transaction| transaction.id).collect()
    }

    /// Commits a block with this change, and informs the Mempool as Consensus does.
    async fn change(&mut self, user: &str, edit: impl FnOnce(&mut ChangeUser)) {
        let change = self.network.change_user(&self.now(), user, edit);
        let ended = self.commit(vec![change]);
        self.mempool.send(ended).await.unwrap();
    }

    /// Commits a block. Returns what Consensus then tells the Mempool.
    fn commit(&mut self, transactions: Vec<Transaction>) -> HeightEnded {
        let block = Arc::new(self.network.decide(&self.now(), transactions));
        let head = self.writer.lock().unwrap().commit(&block).unwrap();
        self.network.follow(&self.reader);
        let committed = CommittedBlock { head, block, registry: self.reader.registry() };
        HeightEnded { committed, stalls: vec![], fetched: false }
    }

    async fn sent(&mut self) -> Output {
        timeout(PATIENCE, self.sent.recv()).await.expect("something is sent").unwrap()
    }

    fn counted(&self, reason: &str) -> u64 {
        self.metrics.submissions_refused.get_or_create(&Reason { reason: reason.into() }).get()
    }
}

fn revoke(change: &mut ChangeUser) {
    change.standing = Some(MemberStatus::Revoked);
}

/// Its author can do nothing about a node's key, and the same bytes get another endorsement.
#[actix_rt::test]
async fn pending_transaction_is_forgotten_when_the_key_of_an_endorsing_node_is_replaced() {
    let mut world = World::start(None);
    let now = world.now();
    let plain = world.network.transaction(&now);
    let mut signed: SignedTransaction =
        minidlt_protocol::codec::decode(plain.bytes.as_slice(), 1 << 20).unwrap();
    signed.endorsements.push(Endorsement {
        endorser: identity(1),
        signature: node_key(1).sign(&plain.statement()),
    });
    let endorsed = Transaction::parse((&signed).into(), &world.network.id).unwrap();
    assert_eq!(world.submit(&endorsed).await, Ok(endorsed.id));

    let replace = |change: &mut ChangeNode| change.public_key = Some(key(111).public_key());
    let change = world.network.change_node(&now, 1, 0, replace);
    let ended = world.commit(vec![change]);
    world.mempool.send(ended).await.unwrap();
    assert!(matches!(world.waiting(endorsed.id).await, PoolStatus::Unknown));
    assert_eq!(world.submit(&plain).await, Ok(endorsed.id));
}

#[actix_rt::test]
async fn withdrawn_signature_gets_into_no_block_and_a_needless_one_stops_nothing() {
    let mut world = World::start(None);
    let now = world.now();
    let mut withdrawals = Vec::new();
    let [ended, waiting, later] = [TRADER, BROKER, BROKER].map(|by| {
        let plain = world.network.transaction(&now);
        let withdrawal =
            Withdrawal { proposal: plain.id, user: by.0.parse().unwrap(), replaced: false };
        withdrawals.push(world.network.signed(&now, by, Operation::Withdraw(withdrawal.into())));
        world.network.endorsed(&plain, BROKER)
    });
    for transaction in [&ended, &waiting] {
        world.submit(transaction).await.unwrap();
    }
    let height = world.commit(withdrawals);
    world.mempool.send(height).await.unwrap();
    assert!(matches!(world.waiting(ended.id).await, PoolStatus::Rejected(Refusal::Withdrawal(_))));
    assert_eq!(world.submit(&ended).await.unwrap_err().kind(), "signature-withdrawn");
    // A batch reads all withdrawals at once.
    let batch = Submit { caller: identity(0), transactions: vec![ended.bytes.clone(); 40] };
    let results = world.mempool.send(batch).await.unwrap();
    assert_eq!(results.iter().filter(|one| matches!(one, Err(Refusal::Withdrawal(_)))).count(), 40);
    world.submit(&later).await.unwrap();
    let picked = world
        .mempool
        .send(SelectTransactions { created: clock::now(), edits: usize::MAX })
        .await
        .unwrap();
    let picked: Vec<_> = picked.iter().map(|one| (one.id, one.endorsements.len())).collect();
    assert_eq!(picked, [(waiting.id, 0), (later.id, 0)]);

    // Not even if a quorum has certified it.
    let block = world.network.decide(&world.now(), vec![ended]);
    assert!(
        world
            .writer
            .lock()
            .unwrap()
            .commit(&block)
            .unwrap_err()
            .to_string()
            .contains("was withdrawn")
    );
}

/// A record of the trader, endorsed by the broker, is pending. Then one of the two is changed.
#[actix_rt::test]
async fn pending_transaction_is_rejected_when_a_signer_loses_rights() {
    type Edit = fn(&mut ChangeUser);
    let cases: [(&str, &str, Edit, &str); 6] = [
        ("the author is revoked", TRADER.0, revoke, "unknown-author"),
        (
            "the author is suspended",
            TRADER.0,
            |change| change.standing = Some(MemberStatus::Suspended),
            "unknown-author",
        ),
        (
            "the author's key is another",
            TRADER.0,
            |change| change.public_key = Some(key(111).public_key()),
            "key-replaced",
        ),
        (
            "the author's role is taken",
            TRADER.0,
            |change| change.roles = Some([Role::Auditor].into()),
            "role-missing",
        ),
        ("the endorser is revoked", BROKER.0, revoke, "bad-endorsement"),
        (
            "the endorser's key is another",
            BROKER.0,
            |change| change.public_key = Some(key(111).public_key()),
            "key-replaced",
        ),
    ];
    for (case, whom, edit, kind) in cases {
        let mut world = World::start(None);
        let now = world.now();
        let plain = world.network.transaction(&now);
        let mut signed: SignedTransaction =
            minidlt_protocol::codec::decode(plain.bytes.as_slice(), 1 << 20).unwrap();
        let endorser = BROKER.0.parse().unwrap();
        signed
            .endorsements
            .push(Endorsement { endorser, signature: key(BROKER.1).sign(&plain.statement()) });
        let endorsed = Transaction::parse((&signed).into(), &world.network.id).unwrap();
        // The transaction of the other user is not affected.
        let Operation::Record { contents, .. } = plain.body().unwrap().operation else {
            panic!("a record")
        };
        let other = if whom == BROKER.0 { TRADER } else { BROKER };
        let untouched = world.network.signed(&now, other, Operation::records(contents));
        for transaction in [&endorsed, &untouched] {
            assert_eq!(world.submit(transaction).await, Ok(transaction.id), "{case}");
        }
        assert_eq!(world.proposed().await.len(), 2, "{case}");

        world.change(whom, edit).await;
        match world.waiting(endorsed.id).await {
            PoolStatus::Rejected(reason) => assert_eq!(reason.kind(), kind, "{case}"),
            other => panic!("{case}: {other:?}"),
        }
        assert_eq!(world.counted(&format!("waiting-{kind}")), 1, "{case}");
        assert_eq!(world.proposed().await, [untouched.id], "{case}");
        let again = world.submit(&endorsed).await.unwrap_err();
        let expected = if kind == "key-replaced" {
            ["bad-signature", "bad-endorsement"][usize::from(whom == BROKER.0)]
        } else {
            kind
        };
        assert_eq!(again.kind(), expected, "{case}: submitted anew");
        assert!(matches!(world.waiting(untouched.id).await, PoolStatus::Pending(_)), "{case}");
        assert_eq!(world.mempool.send(GetMempoolStatus).await.unwrap().transactions, 1, "{case}");
    }
}

#[actix_rt::test]
async fn rejected_transaction_may_be_submitted_again_once_its_author_has_the_right() {
    let mut world = World::start(None);
    let transaction = world.network.transaction(&world.now());
    world.submit(&transaction).await.unwrap();
    world.change(TRADER.0, |change| change.standing = Some(MemberStatus::Suspended)).await;
    assert!(matches!(world.waiting(transaction.id).await, PoolStatus::Rejected(_)));
    world.change(TRADER.0, |change| change.standing = Some(MemberStatus::Active)).await;
    assert_eq!(world.submit(&transaction).await, Ok(transaction.id));
    let ended = world.commit(vec![transaction.clone()]);
    world.mempool.send(ended).await.unwrap();
    let told = world.waiting(transaction.id).await;
    assert!(
        matches!(told, PoolStatus::Unknown),
        "it was committed, so it is no more rejected: {told:?}"
    );
}

#[actix_rt::test]
async fn pending_transaction_is_kept_when_another_member_changes() {
    let mut world = World::start(None);
    let transaction = world.network.transaction(&world.now());
    world.submit(&transaction).await.unwrap();
    world.change(BROKER.0, revoke).await;
    assert_eq!(world.proposed().await, [transaction.id]);
    // A change of the gateways does not affect transactions that are already in the pool.
    world.change(TRADER.0, |change| change.gateways = Some([identity(3)].into())).await;
    assert_eq!(world.proposed().await, [transaction.id]);
}

/// The Verifiers have checked it with the old registry, but the pool already has the new one.
#[actix_rt::test]
async fn transaction_is_checked_again_if_the_registry_has_changed() {
    let (_before, stale) = watch::channel(Arc::new(crate::support::genesis("test").registry()));
    let mut world = World::start(Some(stale));
    world.change(TRADER.0, revoke).await;
    world.change(BROKER.0, |change| change.public_key = Some(key(111).public_key())).await;
    let now = world.now();
    for (author, kind) in [(TRADER, "unknown-author"), (BROKER, "key-replaced")] {
        let contents =
            vec![minidlt_protocol::transaction::Content::from_json(&serde_json::json!({ "a": 1 }))];
        let late = world.network.signed(&now, author, Operation::records(contents));
        assert_eq!(world.submit(&late).await.unwrap_err().kind(), kind);
        assert!(matches!(world.waiting(late.id).await, PoolStatus::Unknown));
    }
    assert_eq!(world.proposed().await, []);
}

/// In the pool, it would lead to agreement on an empty block.
#[actix_rt::test]
async fn transaction_committed_during_its_check_is_not_pooled() {
    let mut world = World::start(None);
    let now = world.now();
    let transaction = world.network.transaction(&now);
    let writer = world.writer.clone();
    let block = Arc::new(world.network.decide(&now, vec![transaction.clone()]));
    *world.meanwhile.lock().unwrap() = Some(Box::new(move || {
        writer.lock().unwrap().commit(&block).unwrap();
    }));
    assert_eq!(world.submit(&transaction).await, Err(Refusal::AlreadyCommitted));
    assert_eq!(world.mempool.send(GetMempoolStatus).await.unwrap().transactions, 0);
}

/// A proposer can send as many transactions as it likes.
#[actix_rt::test]
async fn proposed_block_takes_no_more_bytes_than_a_block_may_have() {
    let mut world = World::start(None);
    let now = world.now();
    let large = json!({"text": "x".repeat(60_000)});
    let all: Vec<Transaction> = (0..80).map(|_| world.network.record(&now, &large)).collect();
    let mut bytes = 0;
    let fit = all.iter().take_while(|transaction| {
        bytes += transaction.size();
        bytes <= MAX_BLOCK_BYTES
    });
    let fit = fit.count();
    assert!((1..all.len()).contains(&fit), "{fit}");
    let (leaves, transactions) = all.iter().map(|one| (one.leaf, one.bytes.clone())).unzip();
    let block = world.network.decide(&now, all);
    let hash = block.hash;
    let header = block.header;
    let assemble =
        ReassembleBlock { hash, block: CompactBlock { header, leaves }, from: identity(1) };
    let assembled = world.mempool.send(assemble);
    let got =
        FromPeer { peer: identity(1), content: PoolContent::Got { block: hash, transactions } };
    let (assembled, ()) = tokio::join!(assembled, async {
        world.mempool.send(got).await.unwrap();
        while world.mempool.send(GetMempoolStatus).await.unwrap().transactions < fit {
            tokio::task::yield_now().await;
        }
        assert_eq!(world.mempool.send(GetMempoolStatus).await.unwrap().transactions, fit);
        // Another block is proposed, so the first one is given up.
        let next = world.network.next(&now, 0);
        let block = CompactBlock { header: next.header, leaves: vec![] };
        world
            .mempool
            .send(ReassembleBlock { hash: next.hash, block, from: identity(1) })
            .await
            .unwrap();
    });
    assert_eq!(assembled.unwrap().map(|transactions| transactions.len()), None);
}

#[actix_rt::test]
async fn contract_that_does_not_compile_is_not_pooled() {
    let module = |export: &str| -> ModuleBytes {
        let text = format!(r#"(module (memory (export "memory") 1) (func (export "{export}")))"#);
        wat::parse_str(text).unwrap().into()
    };
    // No module is known that is accepted but does not compile. So the engine gets other bytes
    // under the hash of this one.
    let good = module("good");
    let bad = module("bad");
    let engine = Arc::new(Engine::default());
    engine.check(bad.hash(), b"no module").unwrap();
    let mut world = World::with(None, Compiler::new(engine));
    let now = world.now();
    let mut deploy = |name: &str, module| {
        let policy =
            Policy::Leaf { organisation: "Org01".parse().unwrap(), role: Role::Admin.into() };
        let name = name.parse().unwrap();
        let version = "1".parse().unwrap();
        let deploy = ContractChange::Deploy(Deploy {
            name,
            version,
            module,
            policy,
            invokers: None,
            in_force: false,
        });
        world.network.signed(&now, ADMIN, Operation::Contract(deploy.into()))
    };
    let good = deploy("good", good);
    let bad = deploy("bad", bad);
    assert_eq!(world.submit(&good).await, Ok(good.id));
    let refused = world.submit(&bad).await.unwrap_err();
    assert_eq!(refused.kind(), "bad-module");
    assert_eq!(world.proposed().await, [good.id]);
}

/// So signatures are verified once, although endorsements are collected in between.
#[actix_rt::test]
async fn transaction_that_lacks_endorsements_comes_back_verified() {
    let mut world = World::start(None);
    let module = wat::parse_str(r#"(module (memory (export "memory") 1) (func (export "f")))"#)
        .unwrap()
        .into();
    let policy =
        Policy::Leaf { organisation: "Org01".parse().unwrap(), role: Role::Submitter.into() };
    let name = "keeper".parse().unwrap();
    let version = "1".parse().unwrap();
    let deploy = ContractChange::Deploy(Deploy {
        name,
        version,
        module,
        policy,
        invokers: None,
        in_force: true,
    });
    let now = world.now();
    let lacking = world.network.signed(&now, ADMIN, Operation::Contract(deploy.into()));

    let submit = Submit { caller: identity(0), transactions: vec![lacking.bytes.clone()] };
    let answer = world.mempool.send(submit).await.unwrap().pop().unwrap();
    let Ok(Admission::LacksEndorsements { transaction: verified, lack: refusal }) = answer else {
        panic!("{answer:?}")
    };
    assert_eq!(
        (refusal.kind(), verified.id, world.proposed().await),
        ("policy-not-met", lacking.id, vec![])
    );

    let endorsement = Endorsement {
        endorser: BROKER.0.parse().unwrap(),
        signature: key(BROKER.1).sign(&lacking.statement()),
    };
    let endorsed =
        Transaction::endorsed(&verified, &[endorsement], &world.reader.registry()).unwrap();
    let answers =
        world.mempool.send(SubmitEndorsed(vec![verified, endorsed.into()])).await.unwrap();
    assert_eq!(answers, [Err(refusal), Ok(lacking.id)]);
    assert_eq!(world.proposed().await, [lacking.id]);

    // Its author sends it again without the endorsements, for example to wait for the commit.
    assert_eq!(world.submit(&lacking).await, Err(Refusal::AlreadyPending));
}

/// The gossip may have been lost, and this node may have no vote.
#[actix_rt::test]
async fn submitted_transaction_is_gossiped_again_while_it_waits() {
    let mut world = World::start(None);
    let now = world.now();
    let [committed, waiting] = [(); 2].map(|()| world.network.transaction(&now));
    for transaction in [&committed, &waiting] {
        world.submit(transaction).await.unwrap();
        assert_eq!(world.sent().await, Output::Gossip(vec![transaction.leaf]));
    }
    let ended = world.commit(vec![committed]);
    world.mempool.send(ended).await.unwrap();
    for _ in 0..2 {
        assert_eq!(world.sent().await, Output::Gossip(vec![waiting.leaf]));
    }
}

#[actix_rt::test]
async fn first_validator_to_connect_gets_what_was_submitted_before() {
    let mut world = World::start(None);
    let now = world.now();
    let [early, marker, late] = [(); 3].map(|()| world.network.transaction(&now));
    world.submit(&early).await.unwrap();
    assert_eq!(world.sent().await, Output::Gossip(vec![early.leaf]));
    let connect = |node| PeerChanged { peer: identity(node), connected: true };
    // This changes nothing, but lets the Mempool take the Signer's answer. Until then it holds
    // gossip back.
    world.mempool.send(PeerChanged { peer: identity(1), connected: false }).await.unwrap();
    world.mempool.send(connect(1)).await.unwrap();
    // If the Mempool waited until all gossip is repeated, the marker would come first.
    world.submit(&marker).await.unwrap();
    assert_eq!(world.sent().await, Output::Gossip(vec![early.leaf]));
    assert_eq!(world.sent().await, Output::Gossip(vec![marker.leaf]));
    world.mempool.send(connect(2)).await.unwrap();
    world.submit(&late).await.unwrap();
    assert_eq!(
        world.sent().await,
        Output::Gossip(vec![late.leaf]),
        "another one is no reason to gossip again"
    );
}

/// Tells the Mempool that a height has ended before the Mempool gets the answer to its first
/// `Work`.
struct EarlyCommit {
    mempool: Addr<Mempool>,
    ended: Option<HeightEnded>,
    woken: mpsc::UnboundedSender<()>,
}

impl Actor for EarlyCommit {
    type Context = Context<Self>;
}

impl Handler<Work> for EarlyCommit {
    type Result = ();
    fn handle(&mut self, _: Work, _: &mut Self::Context) {
        self.ended.take().into_iter().for_each(|ended| self.mempool.try_send(ended).unwrap());
        self.woken.send(()).unwrap();
    }
}

#[actix_rt::test]
async fn transaction_that_comes_during_a_commit_wakes_consensus_after_it() {
    let mut world = World::start(None);
    let now = world.now();
    let [committed, waiting] = [(); 2].map(|()| world.network.transaction(&now));
    let (woken, mut wakes) = mpsc::unbounded_channel();
    let consensus = EarlyCommit {
        mempool: world.mempool.clone(),
        ended: Some(world.commit(vec![committed])),
        woken,
    };
    world.mempool.send(Wake(consensus.start().recipient())).await.unwrap();
    world.submit(&waiting).await.unwrap();
    for what in ["during the commit", "after it"] {
        timeout(PATIENCE, wakes.recv())
            .await
            .unwrap_or_else(|_| panic!("Consensus is not told {what}"))
            .unwrap();
    }
}

#[actix_rt::test]
async fn node_gets_one_answer_with_transactions_at_a_time() {
    let mut world = World::start(None);
    let transaction = world.network.transaction(&world.now());
    world.submit(&transaction).await.unwrap();
    assert_eq!(world.sent().await, Output::Gossip(vec![transaction.leaf]));
    let ask = |node| {
        let content = PoolContent::Get { block: Hash::ZERO, leaves: vec![transaction.leaf] };
        world.mempool.send(FromPeer { peer: identity(node), content })
    };
    let (first, again, other) = tokio::join!(ask(1), ask(1), ask(2));
    assert!(first.is_ok() && again.is_ok() && other.is_ok());
    ask(1).await.unwrap();
    let mut answered = Vec::new();
    for _ in 0..3 {
        let Output::Prepared(Recipient::One(node), leaves) = world.sent().await else {
            panic!("an answer")
        };
        assert_eq!(leaves, [transaction.leaf]);
        answered.push(node);
    }
    answered.sort();
    assert_eq!(answered, [1, 1, 2].map(identity));
    let refused = world
        .metrics
        .messages_refused
        .get_or_create(&Reason { reason: "asked-too-soon".into() })
        .get();
    assert_eq!(refused, 1);
}

#[actix_rt::test]
async fn resubmitted_payment_is_pending_or_committed_despite_a_shortfall() {
    let network = Network::of(crate::cash::with_cash(genesis("test")).into());
    let mut world = World::of(network, None, Compiler::new(Arc::default()));
    let now = world.now();
    let edit = crate::cash::moving("pay", "Org01/own", "EUR", "5");
    let payment = world.network.signed(&now, TRADER, Operation::Revise(vec![edit]));
    assert_eq!(world.submit(&payment).await.unwrap_err().kind(), "shortfall");
    let verified = Arc::new(payment.clone().verify(&world.reader.registry()).unwrap());
    assert_eq!(world.mempool.send(SubmitEndorsed(vec![verified])).await.unwrap(), [Ok(payment.id)]);
    assert_eq!(world.submit(&payment).await, Err(Refusal::AlreadyPending));
    let block = Arc::new(world.network.decide(&now, vec![payment.clone()]));
    world.writer.lock().unwrap().commit(&block).unwrap();
    assert_eq!(world.submit(&payment).await, Err(Refusal::AlreadyCommitted));
}

/// The state may have changed since it was admitted. After a refusal, a client leaves this node.
#[actix_rt::test]
async fn resubmitted_edit_is_pending_despite_a_conflict() {
    let types = json!({"lot": {"schema": true, "keyed": {"key": ["id"]}}});
    let record_types = serde_json::from_value(types).unwrap();
    let genesis = Genesis { record_types, ..genesis("test") };
    let mut world = World::of(Network::of(genesis.into()), None, Compiler::new(Arc::default()));
    let now = world.now();
    let lot = |kg| RecordContent::from_json(&json!({"id": "1", "kg": kg}));
    let create = Edit::create("lot".parse().unwrap(), lot(2));
    let edit = Edit { replaces: Some(1), before: Some(lot(1)), ..create };
    let amendment = world.network.signed(&now, TRADER, Operation::Revise(vec![edit]));
    assert_eq!(world.submit(&amendment).await.unwrap_err().kind(), "not-there");

    let verified = Arc::new(amendment.clone().verify(&world.reader.registry()).unwrap());
    let admitted = world.mempool.send(SubmitEndorsed(vec![verified])).await.unwrap();
    assert_eq!(admitted, [Ok(amendment.id)]);
    assert_eq!(world.submit(&amendment).await, Err(Refusal::AlreadyPending));
}

#[actix_rt::test]
async fn gossiped_transaction_is_fetched_only_if_its_check_takes_long() {
    let mut world = World::start(None);
    let now = world.now();
    let [gossiped, missing] =
        ["x", "y"].map(|text| world.network.record(&now, &json!(text.repeat(20_000))));
    let (_checking, stuck) = std::sync::mpsc::channel::<()>();
    *world.meanwhile.lock().unwrap() = Some(Box::new(move || _ = stuck.recv()));
    let content = PoolContent::Gossip(vec![gossiped.bytes.clone()]);
    world.mempool.send(FromPeer { peer: identity(2), content }).await.unwrap();
    let leaves = vec![missing.leaf, gossiped.leaf];
    let next = world.network.next(&now, 0);
    let block = CompactBlock { header: next.header, leaves: leaves.clone() };
    let _assembling =
        world.mempool.send(ReassembleBlock { hash: next.hash, block, from: identity(1) });
    for leaf in leaves {
        assert_eq!(world.sent().await, Output::Get(vec![leaf]));
    }
}
