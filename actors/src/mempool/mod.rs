//! The Mempool: the pool of transactions that wait for a block, and the gossip that brings them to
//! other nodes.
//!
//! | message | from | effect | module |
//! |---|---|---|---|
//! | `Submit` | the API | Checked in turns, pooled, and gossiped to all nodes in batches. | `admission` |
//! | `SubmitEndorsed` | Endorsement | The same, but their signatures are verified already. | `admission` |
//! | `PoolContent::Gossip` | Session | Checked and pooled, but not passed on: the gateway sends them to all nodes. | `gossip` |
//! | `SelectTransactions` | Consensus | Answered with the transactions of this node's block. | `blocks` |
//! | `ReassembleBlock` | Consensus | Answered with the transactions of another node's block. | `assembly` |
//! | `PoolContent::Get`, `Got` | Session | Bring the transactions of a proposed block that a pool lacks. | `assembly` |
//! | `HeightEnded` | Consensus | Committed, withdrawn and expired transactions leave the pool. | `blocks` |
//! | `ListUndecided` | the Bookkeeper | Answered with the transactions that wait for a keeper. | `decisions` |
//! | `PeerChanged` | Listener | The first validator to connect gets again what was submitted here. | `repeater` |
//!
//! While one batch of gossip is being signed, the next one gathers. So a single transaction leaves
//! at once, and a thousand leave in one message. Checks and gossip are served in turns, so no user
//! and no node delays the others.

mod admission;
mod assembly;
mod blocks;
mod decisions;
mod expiries;
mod gossip;
mod module_check;
mod rejections;
mod repeater;

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    sync::Arc,
};

use actix::{
    Actor, ActorFutureExt, AsyncContext, Context, Handler, Message, MessageResult, Recipient,
    ResponseActFuture, WrapFuture, fut,
};
use minidlt_protocol::{
    block::SharedTransaction,
    limits::MAX_BLOCK_TRANSACTIONS,
    mempool::Mempool as Pool,
    message::PoolContent,
    registry::Registry,
    transaction::TransactionBytes,
    types::{Hash, Identity, Name},
};
use minidlt_services::{
    members::Members,
    messages::{
        consensus::Work,
        mempool::{FindPending, GetMempoolStatus, MempoolStatus, PoolStatus},
        network::FromPeer,
        signer::{SignMessage, SignPrepared},
        verifier::{Rules, VerifyTransactions},
    },
    metrics::{Metrics, TOO_MANY_TRANSACTIONS, count},
    quota::Quotas,
};
use minidlt_storage::{contracts::Compiler, fatal, ledger::reader::Reader};
use tokio::sync::watch;

use self::{
    assembly::Assembly,
    expiries::Expiries,
    module_check::ModuleCheck,
    rejections::Rejections,
    repeater::{REPEAT_EVERY, Repeater},
};
use crate::{
    check_queue::{CheckQueue, MAX_CHECKING},
    fair_queue::FairQueue,
};

/// The other actors that the Mempool uses, the ledger, and the compiler.
pub struct Links {
    /// The Verifiers that run on one thread for each core.
    pub verifiers: Recipient<VerifyTransactions>,
    /// The Verifier that runs on the Mempool's own thread.
    pub near: Recipient<VerifyTransactions>,
    pub signer: Recipient<SignMessage>,
    pub sign_draft: Recipient<SignPrepared>,
    pub reader: Reader,
    pub members: Members,
    /// Compiles the modules of contracts before they are admitted.
    pub compiler: Compiler,
}

pub struct Mempool {
    me: Identity,
    links: Links,
    metrics: Arc<Metrics>,

    pool: Pool,
    /// The registry against which the waiting transactions were checked.
    registry: Arc<Registry>,
    expiries: Expiries,
    rejections: Rejections,
    /// Tells the Bookkeeper that the transactions which wait for a keeper have changed.
    undecided: watch::Sender<()>,

    check_queue: CheckQueue,
    /// Limits how many transactions of each organisation's users are being checked.
    check_quotas: Arc<Quotas<Name>>,
    module_check: ModuleCheck,
    /// The leaf hashes of gossiped transactions that are being checked.
    unchecked_gossip: HashSet<Hash>,

    /// The transactions to be gossiped, with a queue for each author.
    outbox: FairQueue<Identity, TransactionBytes>,
    outbox_bytes: usize,
    is_signing_gossip: bool,
    repeater: Repeater,

    /// The address of Consensus, once [`Wake`] has brought it.
    consensus: Option<Recipient<Work>>,
    /// Consensus was told that there is work, and has not answered yet.
    is_waking_consensus: bool,
    assembly: Option<Assembly>,
    /// The transactions of the height's proposed blocks, by leaf hash.
    pins: HashMap<Hash, SharedTransaction>,
    /// The nodes whose request for transactions is being answered.
    requesters: BTreeSet<Identity>,
}

/// Where a transaction comes from. One from a peer may use more of its author's processor share, so
/// that this node accepts what an honest gateway accepted.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    User,
    Peer,
}

/// Gives the Mempool the address of Consensus, which starts later.
#[derive(Message)]
#[rtype(result = "()")]
pub struct Wake(pub Recipient<Work>);

impl Mempool {
    pub fn new(me: Identity, pool: Pool, links: Links, metrics: Arc<Metrics>) -> Self {
        Self {
            pool,
            registry: links.reader.registry(),
            expiries: Expiries::new(links.reader.head().created),
            rejections: Rejections::default(),
            undecided: watch::Sender::default(),

            check_queue: CheckQueue::new(
                links.verifiers.clone(),
                links.near.clone(),
                Rules::Submitted,
            ),
            check_quotas: Quotas::leaving_room(MAX_CHECKING, me.organisation.clone()),
            module_check: ModuleCheck::new(links.compiler.clone()),
            unchecked_gossip: HashSet::new(),

            outbox: FairQueue::default(),
            outbox_bytes: 0,
            is_signing_gossip: false,
            repeater: Repeater::default(),

            consensus: None,
            is_waking_consensus: false,
            assembly: None,
            pins: HashMap::new(),
            requesters: BTreeSet::new(),

            me,
            links,
            metrics,
        }
    }

    /// Returns for each transaction whether it is committed.
    fn are_committed(&self, transactions: &[SharedTransaction]) -> Vec<bool> {
        let ids: Vec<Hash> = transactions.iter().map(|transaction| transaction.id).collect();
        self.links.reader.contain(&ids).unwrap_or_else(|error| fatal::stop(error))
    }

    /// Updates the metrics, and wakes Consensus if the pool needs a block.
    fn announce_work(&mut self, ctx: &mut Context<Self>) {
        self.update_metrics();

        if self.is_waking_consensus || self.pool.is_empty() {
            return;
        }
        if !self.pool.has_work(self.links.members.ledger_clock().now, &self.registry) {
            return;
        }
        let Some(consensus) = &self.consensus else { return };

        self.is_waking_consensus = true;
        let request = consensus.send(Work).into_actor(self);
        ctx.spawn(request.map(|_fails_at_shutdown, actor, _| actor.is_waking_consensus = false));
    }

    fn update_metrics(&self) {
        // Transactions that wait for a keeper need no block yet, and must not raise the alert that
        // blocks have stopped.
        let (undecided, _) = self.pool.undecided().size_hint();
        self.metrics.mempool_transactions.set((self.pool.len() - undecided) as i64);
        self.metrics.mempool_bytes.set(self.pool.bytes() as i64);
    }
}

impl Actor for Mempool {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        ctx.run_interval(REPEAT_EVERY, |actor, ctx| {
            actor.repeat_gossip(ctx);

            // Only a block ends the wait of a transaction that no keeper has decided.
            if actor.pool.undecided().next().is_some() {
                actor.announce_work(ctx);
            }
        });
    }
}

impl Handler<Wake> for Mempool {
    type Result = ();

    fn handle(&mut self, Wake(consensus): Wake, ctx: &mut Self::Context) {
        self.consensus = Some(consensus);
        self.announce_work(ctx);
    }
}

impl Handler<FromPeer<PoolContent>> for Mempool {
    type Result = ResponseActFuture<Self, ()>;

    fn handle(&mut self, message: FromPeer<PoolContent>, ctx: &mut Self::Context) -> Self::Result {
        let FromPeer { peer, content } = message;

        match content {
            PoolContent::Gossip(transactions) if transactions.len() > MAX_BLOCK_TRANSACTIONS => {
                count(&self.metrics.messages_refused, TOO_MANY_TRANSACTIONS);
                Box::pin(fut::ready(()))
            }
            PoolContent::Gossip(transactions) => self.take_gossip(peer, transactions, ctx),
            PoolContent::Get { block, leaves } => self.answer_get(peer, block, leaves),
            PoolContent::Got { block, transactions } => {
                self.check_fetched(&block, transactions, ctx);
                Box::pin(fut::ready(()))
            }
        }
    }
}

impl Handler<FindPending> for Mempool {
    type Result = MessageResult<FindPending>;

    fn handle(&mut self, FindPending(id): FindPending, _: &mut Self::Context) -> Self::Result {
        let status = if let Some(transaction) = self.pool.get(&id) {
            PoolStatus::Pending(transaction.clone())
        } else if let Some(expiry) = self.expiries.get(&id) {
            expiry
        } else if let Some(refusal) = self.rejections.get(&id) {
            PoolStatus::Rejected(refusal.clone())
        } else {
            PoolStatus::Unknown
        };

        MessageResult(status)
    }
}

impl Handler<GetMempoolStatus> for Mempool {
    type Result = MessageResult<GetMempoolStatus>;

    fn handle(&mut self, _: GetMempoolStatus, _: &mut Self::Context) -> Self::Result {
        let mut undecided = BTreeMap::new();
        for transaction in self.pool.undecided() {
            if let Some(keeper) = transaction.keeper(&self.registry) {
                *undecided.entry(keeper.clone()).or_default() += 1;
            }
        }

        MessageResult(MempoolStatus {
            transactions: self.pool.len(),
            bytes: self.pool.bytes(),
            undecided,
        })
    }
}
