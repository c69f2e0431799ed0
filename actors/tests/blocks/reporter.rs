//! The Reporter: evidence that the core finds is submitted as a transaction of this node. This
//! happens once, in this node's turn, and only if the ledger does not have the evidence.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use actix::{Actor, Addr, Arbiter, Context, Handler, MessageResult, ResponseFuture};
use minidlt_actors::{
    consensus::{self, Consensus, SignerLinks, own_evidence},
    members::Members,
    messages::{
        consensus::StartVoting,
        evidence::Report,
        mempool::{
            Admission, HeightEnded, PinTransactions, ReassembleBlock, SelectTransactions, Submit,
        },
        network::{FromPeer, OutgoingFrame},
        store::{Commit, CommittedBlock},
        sync::Currency,
    },
    metrics::{Metrics, Reason},
    reporter::{self, Reporter},
    signer::{HeldKeys, Keys, Signer},
    store::{Writer, reader::Reader},
    vote_log::VoteLog,
};
use minidlt_config::KeyFiles;
use minidlt_protocol::{
    block::SharedTransaction,
    consensus::{ConsensusMessage, Timeouts},
    evidence::Evidence,
    message::{CheckedConsensus, ConsensusContent},
    transaction::{Operation, Refusal, Transaction, TransactionBytes},
    types::{Hash, Height},
    vote::SignedVote,
};
use tempfile::{TempDir, tempdir};
use tokio::{sync::mpsc, time::timeout};

use crate::support::{Network, identity, node_key};

/// Longer than anything here takes. Only a failing test waits for it.
const PATIENCE: Duration = Duration::from_secs(20);

/// At height 1, node 3 has the first turn, and node 0 the second one.
const FIRST: u8 = 3;
const SECOND: u8 = 0;

/// Stands for the Mempool, the Store and the Listener.
struct Mock {
    network: Hash,
    /// The reasons for which the next submissions are refused.
    refusals: VecDeque<Refusal>,
    submitted: mpsc::UnboundedSender<TransactionBytes>,
}

impl Actor for Mock {
    type Context = Context<Self>;
}

impl Handler<Submit> for Mock {
    type Result = MessageResult<Submit>;
    fn handle(
        &mut self,
        Submit { transactions, .. }: Submit,
        _: &mut Self::Context,
    ) -> Self::Result {
        let answer = |bytes: TransactionBytes| {
            let parsed = Transaction::parse(bytes.clone(), &self.network).unwrap();
            self.submitted.send(bytes).unwrap();
            self.refusals.pop_front().map_or(Ok(Admission::Admitted(parsed.id)), Err)
        };
        MessageResult(transactions.into_iter().map(answer).collect())
    }
}

impl Handler<SelectTransactions> for Mock {
    type Result = MessageResult<SelectTransactions>;
    fn handle(&mut self, _: SelectTransactions, _: &mut Self::Context) -> Self::Result {
        MessageResult(Vec::new())
    }
}

impl Handler<ReassembleBlock> for Mock {
    type Result = ResponseFuture<Option<Vec<SharedTransaction>>>;
    fn handle(&mut self, _: ReassembleBlock, _: &mut Self::Context) -> Self::Result {
        Box::pin(std::future::pending())
    }
}

impl Handler<PinTransactions> for Mock {
    type Result = ();
    fn handle(&mut self, _: PinTransactions, _: &mut Self::Context) {}
}

impl Handler<Commit> for Mock {
    type Result = ResponseFuture<CommittedBlock>;
    fn handle(&mut self, _: Commit, _: &mut Self::Context) -> Self::Result {
        Box::pin(std::future::pending())
    }
}

impl Handler<HeightEnded> for Mock {
    type Result = ();
    fn handle(&mut self, _: HeightEnded, _: &mut Self::Context) {}
}

impl Handler<OutgoingFrame> for Mock {
    type Result = ();
    fn handle(&mut self, _: OutgoingFrame, _: &mut Self::Context) {}
}

struct Node {
    me: u8,
    network: Network,
    writer: Writer,
    reader: Reader,
    mock: Addr<Mock>,
    signer: Addr<Signer>,
    held: HeldKeys,
    reporter: Addr<Reporter>,
    submitted: mpsc::UnboundedReceiver<TransactionBytes>,
    _directory: TempDir,
}

impl Node {
    fn start(me: u8, refusals: impl Into<VecDeque<Refusal>>) -> Self {
        let directory = TempDir::new().unwrap();
        let network = Network::new();
        drop(VoteLog::begin_at(directory.path(), Height::GENESIS).unwrap());
        let (writer, reader) = network.open(&directory.path().join("ledger")).unwrap();
        let (sender, submitted) = mpsc::unbounded_channel();
        let mock =
            Mock { network: network.id, refusals: refusals.into(), submitted: sender }.start();
        let outgoing = mock.clone().recipient();
        let files = KeyFiles::new(directory.path().join("node.key"));
        let keys = Keys::new(identity(me), node_key(me), files, Members::of(&reader));
        let held = keys.held();
        let signer = Signer::open(identity(me), network.id, keys, directory.path(), outgoing);
        // It needs a thread of its own, because Consensus blocks while it waits for signatures.
        let signer = signer.unwrap();
        let signer = Signer::start_in_arbiter(&Arbiter::new().handle(), |_| signer);
        let links = reporter::Links {
            signer: signer.clone().recipient(),
            mempool: mock.clone().recipient(),
            reader: reader.clone(),
        };
        let reporter = Reporter::new(identity(me), links).start();
        Self {
            me,
            network,
            writer,
            reader,
            mock,
            signer,
            held,
            reporter,
            submitted,
            _directory: directory,
        }
    }

    async fn report(&self, evidence: Evidence) {
        self.reporter.send(Report(evidence)).await.unwrap();
    }

    /// Returns the evidence in the next submitted transaction, which must be valid and from this
    /// node.
    async fn submitted(&mut self) -> Evidence {
        let transaction = self.transaction().await;
        let Operation::Evidence(evidence) = transaction.body().unwrap().operation else {
            panic!("another operation")
        };
        *evidence
    }

    async fn transaction(&mut self) -> Transaction {
        let bytes =
            timeout(PATIENCE, self.submitted.recv()).await.expect("nothing was submitted").unwrap();
        let parsed = Transaction::parse(bytes, &self.network.id).unwrap();
        parsed.authorise(&self.network.registry, Some(&identity(self.me))).unwrap();
        let verified = parsed.verify(&self.network.registry).unwrap();
        assert_eq!(verified.author, identity(self.me));
        verified.into_inner()
    }

    fn commit(&mut self, transaction: Transaction) {
        let block = self.network.decide(&self.reader.head(), vec![transaction]);
        self.writer.commit(&block).unwrap();
    }

    /// Commits a report of another node.
    fn commit_report(&mut self, evidence: Evidence) {
        self.commit(self.network.report(&self.reader.head(), 1, evidence));
    }

    /// Starts Consensus at the first height, with this node's Signer and Reporter.
    fn consensus(&self, metrics: Arc<Metrics>) -> Addr<Consensus> {
        let mock = &self.mock;
        let links = consensus::Links {
            pick: mock.clone().recipient(),
            assemble: mock.clone().recipient(),
            hold: mock.clone().recipient(),
            mempool: mock.clone().recipient(),
            store: mock.clone().recipient(),
            reporter: self.reporter.clone().recipient(),
            reader: self.reader.clone(),
            members: Members::of(&self.reader),
            currency: tokio::sync::watch::channel(Currency::UNKNOWN).0,
            absences: tokio::sync::watch::channel(Default::default()).1,
        };
        let signer = SignerLinks {
            vote: self.signer.clone().recipient(),
            proposal: self.signer.clone().recipient(),
            publish: self.signer.clone().recipient(),
        };
        let me = identity(self.me);
        let keys = self.held.clone();
        Consensus::new(me, keys, Timeouts::default(), links, signer, Default::default(), metrics)
            .start()
    }

    fn heard(&self, vote: SignedVote) -> FromPeer<CheckedConsensus> {
        let peer = vote.voter.clone();
        let content = ConsensusContent::ConsensusMessage(ConsensusMessage::Vote(vote));
        FromPeer {
            peer,
            content: content.verify(&self.network.id, &self.network.registry.orderers()).unwrap(),
        }
    }
}

#[actix_rt::test]
async fn equivocation_found_by_the_core_is_reported() {
    let mut node = Node::start(FIRST, []);
    let metrics = Arc::new(Metrics::new());
    let consensus = node.consensus(metrics.clone());
    consensus.send(StartVoting(Height::new(1))).await.unwrap();
    // The vote for a block came first, but in the report the vote for nil comes first.
    for block in [Some(7), None] {
        consensus.send(node.heard(node.network.prevote(1, 1, block))).await.unwrap();
    }
    assert_eq!(node.submitted().await, node.network.lie(1, 1));
    let counted =
        metrics.messages_refused.get_or_create(&Reason { reason: "equivocation".into() }).get();
    assert_eq!(counted, 1);
}

#[actix_rt::test]
async fn equivocation_of_a_validator_has_one_report_at_a_time() {
    let mut node = Node::start(FIRST, []);
    let lie = node.network.lie(1, 1);
    let other = node.network.lie(2, 1);
    node.report(lie.clone()).await;
    node.report(lie.clone()).await;
    let report = node.transaction().await;
    node.report(lie.clone()).await;
    node.report(node.network.lie(1, 2)).await;
    node.report(other.clone()).await;
    assert_eq!(node.submitted().await, other, "of the first voter nothing more is said");

    // When the report is committed, the next equivocation of that validator is reported, but not
    // the same one again.
    node.commit(report);
    let next = node.network.lie(1, 2);
    node.report(lie).await;
    node.report(next.clone()).await;
    assert_eq!(node.submitted().await, next);
}

#[actix_rt::test]
async fn equivocation_on_the_ledger_is_not_reported_again() {
    let mut node = Node::start(SECOND, []);
    let recorded = node.network.lie(1, 1);
    let not_recorded = node.network.lie(2, 1);
    node.report(recorded.clone()).await;
    node.report(not_recorded.clone()).await;
    node.commit_report(recorded.clone());
    assert_eq!(
        node.submitted().await,
        not_recorded,
        "the one before it in time was recorded meanwhile"
    );

    // The node that has the first turn does not report recorded evidence either.
    let mut first = Node::start(FIRST, []);
    first.commit_report(recorded.clone());
    first.report(recorded).await;
    first.report(not_recorded.clone()).await;
    assert_eq!(first.submitted().await, not_recorded);
}

#[actix_rt::test]
async fn equivocation_report_is_retried_if_the_mempool_is_full() {
    let mut node = Node::start(FIRST, [Refusal::MempoolFull("too many"), Refusal::AlreadyPending]);
    let lie = node.network.lie(1, 1);
    node.report(lie.clone()).await;
    assert_eq!(node.submitted().await, lie);
    assert_eq!(node.submitted().await, lie, "again, a turn later");
    // The second refusal was final. Evidence that the core finds later is still reported.
    let next = node.network.lie(2, 1);
    node.report(next.clone()).await;
    assert_eq!(node.submitted().await, next);
    node.report(lie.clone()).await;
    assert_eq!(node.submitted().await, lie);
}

#[test]
fn evidence_against_the_node_itself_warns_its_operator() {
    let dir = tempdir().unwrap();
    let network = Network::new();
    let (_writer, reader) = network.open(dir.path()).unwrap();
    let report = network.report(&reader.head(), 0, network.lie(3, 1));
    let id = report.id;
    let block = network.decide(&reader.head(), vec![report]);
    assert_eq!(own_evidence::warning(&identity(0), &block), None);
    let warning = own_evidence::warning(&identity(3), &block).unwrap();
    let expected = format!(
        "the prevote of node3@Org01 at height 1, round 0 was signed twice, with different \
         contents: the evidence is transaction {id}"
    );
    assert!(warning.starts_with(&expected), "{warning}");
    assert!(warning.contains("runs twice"), "{warning}");
}
