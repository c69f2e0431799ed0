//! Assembles the block that another node proposed, when Consensus asks for it. A proposal lists
//! only leaf hashes. The transactions come from the pool, or are fetched:
//!
//! | when | from whom | what |
//! |---|---|---|
//! | after [`GRACE`] | the proposer | what gossip has not brought |
//! | [`CHECKING_GRACE`] later | the proposer | what gossip has brought, but is still being checked |
//! | after [`ASK_AGAIN`], repeatedly | all nodes | what is still missing |
//!
//! One block is assembled at a time: the one that was wanted last. This file also answers the
//! requests of other nodes. Each gets one answer at a time, of at most the size of a block, and
//! asks again for the rest.

use std::{
    collections::{BTreeMap, BTreeSet, HashSet},
    time::Duration,
};

use actix::{
    ActorFutureExt, AsyncContext, Context, Handler, ResponseActFuture, ResponseFuture, SpawnHandle,
    WrapFuture, fut,
};
use actix_rt::task::spawn_blocking;
use minidlt_protocol::{
    block::{CompactBlock, SharedTransaction},
    limits::{MAX_BLOCK_BYTES, MAX_BLOCK_TRANSACTIONS},
    load::BlockUsage,
    merkle,
    message::{Content, PoolContent, Recipient as To, UnsignedMessage},
    registry::Registry,
    transaction::{Transaction, TransactionBytes},
    types::{Hash, Identity, Timestamp},
};
use minidlt_services::{
    clock,
    messages::{
        mempool::ReassembleBlock,
        network::Class,
        signer::{SignMessage, SignPrepared},
        verifier::{Rules, VerifyTransactions},
    },
    metrics::{ASKED_TOO_SOON, SIGNER_FULL, count},
};
use minidlt_storage::{contracts::ModuleOrigin, fatal};
use tokio::sync::oneshot;

use super::Mempool;
use crate::{
    check_queue::{jobs, verified},
    verifier::refuse_on_panic,
};

/// Limit: how long a proposed block waits for gossip to bring its transactions, before they are
/// asked for.
const GRACE: Duration = Duration::from_millis(15);
/// Limit: how much longer it waits for those that gossip has brought, and that are being checked.
/// Then they are asked for, too, because a flood may be ahead of them.
const CHECKING_GRACE: Duration = Duration::from_millis(50);
/// Limit: the time until they are asked for again, then from all nodes. It doubles each time, up to
/// [`ASK_AGAIN_AT_LATEST`], because they may be on a slow way.
const ASK_AGAIN: Duration = Duration::from_millis(500);
/// The longest time between two requests. The nodes may have been out of reach, and the network may
/// wait for this block.
const ASK_AGAIN_AT_LATEST: Duration = Duration::from_secs(8);

/// A proposed block whose transactions are being gathered.
pub(super) struct Assembly {
    hash: Hash,
    leaves: Vec<Hash>,
    created: Timestamp,
    /// The validator that proposes the block now.
    proposer: Identity,
    has_asked_proposer: bool,

    /// A slot for each transaction, in the order of the block.
    slots: Vec<Option<SharedTransaction>>,
    /// The positions of the empty slots, by leaf hash.
    missing: BTreeMap<Hash, usize>,
    /// The missing transactions that other nodes have sent. They are checked, or being checked.
    fetched: BTreeSet<Hash>,
    /// The missing transactions that are left to gossip, so that they are not checked twice. `None`
    /// after the [`CHECKING_GRACE`].
    deferred: Option<BTreeSet<Hash>>,
    /// How much of a block the transactions use so far. Beyond the limits of a block, nothing more
    /// is checked or compiled, and the block never becomes complete.
    usage: BlockUsage,

    /// The tasks that compile this block's modules.
    pub(super) compilations: Vec<SpawnHandle>,
    /// The timer of the next request.
    timer: SpawnHandle,
    replies: Vec<oneshot::Sender<Vec<SharedTransaction>>>,
}

impl Assembly {
    /// Returns whether a transaction is checked for this block, so that gossip need not check it.
    pub(super) fn has_fetched(&self, leaf: &Hash) -> bool {
        self.fetched.contains(leaf) && self.usage.fits()
    }

    /// Returns whether a transaction must be fetched now. One that came by gossip and is being
    /// checked is deferred instead, as long as the [`CHECKING_GRACE`] lasts.
    fn must_fetch(&mut self, leaf: &Hash, unchecked_gossip: &HashSet<Hash>) -> bool {
        if !self.missing.contains_key(leaf) || self.fetched.contains(leaf) {
            return false;
        }

        if let Some(deferred) = &mut self.deferred
            && unchecked_gossip.contains(leaf)
        {
            deferred.insert(*leaf);
            return false;
        }
        true
    }

    /// Counts a fetched transaction towards the block's limits. Returns whether to check it: the
    /// block lacks it, and stays within those limits.
    fn accept_fetched(
        &mut self,
        bytes: &TransactionBytes,
        unchecked_gossip: &HashSet<Hash>,
        network: &Hash,
        registry: &Registry,
    ) -> bool {
        let leaf = merkle::leaf_hash(bytes.as_slice());
        if !self.must_fetch(&leaf, unchecked_gossip) {
            return false;
        }
        self.fetched.insert(leaf);

        self.usage.bytes += bytes.as_slice().len() as u64;
        if !self.usage.fits() {
            return false;
        }

        if let Ok(transaction) = refuse_on_panic(|| Transaction::parse(bytes.clone(), network)) {
            self.usage.validation_cost += transaction.validation_cost(registry);
        }
        self.usage.fits()
    }

    /// Counts a transaction's module towards the block's limits. Returns whether to compile it: the
    /// block lacks it, and stays within those limits.
    pub(super) fn accept_module(
        &mut self,
        transaction: &SharedTransaction,
        registry: &Registry,
    ) -> bool {
        if !self.missing.contains_key(&transaction.leaf) {
            return false;
        }

        self.usage.work += transaction.work(registry);
        self.usage.fits()
    }

    /// Returns a future of the block's transactions. It gives `None` if the assembly is dropped.
    fn completion(&mut self) -> ResponseFuture<Option<Vec<SharedTransaction>>> {
        let (reply, answer) = oneshot::channel();
        self.replies.retain(|reply| !reply.is_closed());
        self.replies.push(reply);
        Box::pin(async move { answer.await.ok() })
    }
}

impl Handler<ReassembleBlock> for Mempool {
    type Result = ResponseFuture<Option<Vec<SharedTransaction>>>;

    fn handle(&mut self, request: ReassembleBlock, ctx: &mut Self::Context) -> Self::Result {
        let ReassembleBlock { hash, block, from: proposer } = request;
        let CompactBlock { header, leaves } = block;

        // A repeated request keeps the progress so far.
        if let Some(assembly) = &mut self.assembly
            && assembly.hash == hash
            && assembly.leaves == leaves
        {
            if assembly.proposer != proposer {
                assembly.proposer = proposer;
                assembly.has_asked_proposer = false;
            }
            return assembly.completion();
        }
        self.drop_assembly(ctx);

        let slots: Vec<_> = leaves.iter().map(|leaf| self.find(leaf).cloned()).collect();
        let mut missing = BTreeMap::new();
        for (position, leaf) in leaves.iter().enumerate() {
            if slots[position].is_none() {
                missing.insert(*leaf, position);
            }
        }
        if missing.is_empty() {
            let transactions = slots.into_iter().flatten().collect();
            return Box::pin(std::future::ready(Some(transactions)));
        }

        let bytes = slots.iter().flatten().map(|transaction| transaction.size() as u64).sum();
        let assembly = self.assembly.insert(Assembly {
            hash,
            leaves,
            created: header.created,
            proposer,
            has_asked_proposer: false,
            slots,
            missing,
            fetched: BTreeSet::new(),
            deferred: Some(BTreeSet::new()),
            usage: BlockUsage { bytes, ..BlockUsage::default() },
            compilations: Vec::new(),
            timer: ctx.run_later(GRACE, |actor, ctx| actor.ask_for_missing(ASK_AGAIN, ctx)),
            replies: Vec::new(),
        });
        assembly.completion()
    }
}

impl Mempool {
    /// Finds a transaction in this height's proposed blocks, or in the pool.
    fn find(&self, leaf: &Hash) -> Option<&SharedTransaction> {
        self.pins.get(leaf).or_else(|| self.pool.by_leaf(leaf))
    }

    /// Asks for the missing transactions, and schedules the next request.
    fn ask_for_missing(&mut self, retry_delay: Duration, ctx: &mut Context<Self>) {
        let Some(assembly) = &mut self.assembly else { return };
        if !assembly.usage.fits() {
            return;
        }

        // The proposer may be gone. Nodes that accepted the block have its transactions, too.
        let recipient =
            if assembly.has_asked_proposer { To::All } else { To::One(assembly.proposer.clone()) };
        assembly.has_asked_proposer = true;
        assembly.timer = match assembly.deferred {
            Some(_) => ctx.run_later(CHECKING_GRACE, Self::ask_for_deferred),
            None => Self::schedule_retry(retry_delay, ctx),
        };

        let leaves = assembly.missing.keys().copied().collect();
        self.send_get(recipient, leaves);
    }

    /// Ends the [`CHECKING_GRACE`], and asks the proposer for what was left to gossip.
    fn ask_for_deferred(&mut self, ctx: &mut Context<Self>) {
        let Some(assembly) = &mut self.assembly else { return };
        assembly.timer = Self::schedule_retry(ASK_AGAIN - CHECKING_GRACE, ctx);

        let recipient = To::One(assembly.proposer.clone());
        let deferred = assembly.deferred.take().unwrap_or_default();
        self.send_get(recipient, deferred.into_iter().collect());
    }

    fn schedule_retry(delay: Duration, ctx: &mut Context<Self>) -> SpawnHandle {
        let next_delay = (2 * delay).clamp(2 * ASK_AGAIN, ASK_AGAIN_AT_LATEST);
        ctx.run_later(delay, move |actor, ctx| actor.ask_for_missing(next_delay, ctx))
    }

    /// Requests those of `leaves` that must be fetched now.
    fn send_get(&mut self, recipient: To, mut leaves: Vec<Hash>) {
        let Some(assembly) = &mut self.assembly else { return };
        if !assembly.usage.fits() {
            return;
        }

        leaves.retain(|leaf| assembly.must_fetch(leaf, &self.unchecked_gossip));
        if leaves.is_empty() {
            return;
        }

        let content = Content::Pool(PoolContent::Get { block: assembly.hash, leaves });
        let message = SignMessage { recipient, class: Class::Proposal, content };
        if self.links.signer.try_send(message).is_err() {
            count(&self.metrics.frames_dropped, SIGNER_FULL);
        }
    }

    /// Checks and admits the transactions that a peer sent for a proposed block. They are checked
    /// out of turn, because Consensus waits for them. They are never more than that block, and each
    /// is checked only once, whoever sends it.
    pub(super) fn check_fetched(
        &mut self,
        block: &Hash,
        mut transactions: Vec<TransactionBytes>,
        ctx: &mut Context<Self>,
    ) {
        let Some(assembly) = &mut self.assembly else { return };
        if assembly.hash != *block {
            return;
        }

        let network = self.links.reader.lineage().network();
        transactions.retain(|bytes| {
            assembly.accept_fetched(bytes, &self.unchecked_gossip, &network, &self.registry)
        });

        let rules = Rules::InBlock(assembly.created);
        let requests = jobs(&transactions).map(|job| {
            self.links.verifiers.send(VerifyTransactions {
                transactions: job.to_vec(),
                gateway: None,
                rules,
                payer: None,
                is_aside: false,
            })
        });
        let checks = verified(requests.collect()).into_actor(self);

        let start_height = self.links.reader.head().height;
        ctx.spawn(checks.map(move |mut results, actor, ctx| {
            actor.refuse_committed_since(start_height, &mut results);
            actor.admit_from_peer(results, ModuleOrigin::InBlock, ctx);
        }));
    }

    /// Puts a checked transaction into its slot, if the block lacks it.
    pub(super) fn offer_to_assembly(&mut self, transaction: &SharedTransaction) {
        let Some(assembly) = &mut self.assembly else { return };
        if let Some(position) = assembly.missing.remove(&transaction.leaf) {
            assembly.slots[position] = Some(transaction.clone());
        }
    }

    /// Gives Consensus the block's transactions, if none is missing any more.
    pub(super) fn finish_assembly_if_complete(&mut self, ctx: &mut Context<Self>) {
        let Some(assembly) = self.assembly.take_if(|assembly| assembly.missing.is_empty()) else {
            return;
        };
        ctx.cancel_future(assembly.timer);

        let transactions: Vec<_> = assembly.slots.into_iter().flatten().collect();
        for reply in assembly.replies {
            // Consensus may no longer wait for this block.
            let _ = reply.send(transactions.clone());
        }
    }

    /// Abandons the block that is being assembled, with its requests and compilations.
    pub(super) fn drop_assembly(&mut self, ctx: &mut Context<Self>) {
        let Some(Assembly { timer, compilations, .. }) = self.assembly.take() else { return };

        ctx.cancel_future(timer);
        for compilation in compilations {
            ctx.cancel_future(compilation);
        }
    }

    /// Answers a peer's request for transactions. The peer's session continues to read only when
    /// the answer is signed. So a peer cannot ask faster than this node answers, unless it
    /// reconnects: then it must ask again later.
    pub(super) fn answer_get(
        &mut self,
        peer: Identity,
        block: Hash,
        leaves: Vec<Hash>,
    ) -> ResponseActFuture<Self, ()> {
        if self.requesters.contains(&peer) {
            count(&self.metrics.messages_refused, ASKED_TOO_SOON);
            return Box::pin(fut::ready(()));
        }

        let transactions = self.find_requested(leaves);
        if transactions.is_empty() {
            return Box::pin(fut::ready(()));
        }
        self.requesters.insert(peer.clone());

        // Votes would wait if the Signer encoded and hashed so large a message.
        let network = self.links.reader.network();
        let sender = self.me.clone();
        let recipient = To::One(peer.clone());
        let draft = spawn_blocking(move || {
            let content = Content::Pool(PoolContent::Got { block, transactions });
            UnsignedMessage::new(&network, sender, recipient, clock::now(), &content)
        });

        let signer = self.links.sign_draft.clone();
        let answer = async move {
            let draft = draft.await.unwrap_or_else(|error| fatal::stop(error));
            let _fails_at_shutdown =
                signer.send(SignPrepared { class: Class::Proposal, draft }).await;
        };
        Box::pin(answer.into_actor(self).map(move |(), actor, _| {
            actor.requesters.remove(&peer);
        }))
    }

    /// Returns the requested transactions that this node has, each once, up to the size of a block.
    fn find_requested(&self, leaves: Vec<Hash>) -> Vec<TransactionBytes> {
        let leaves: BTreeSet<Hash> = leaves.into_iter().take(MAX_BLOCK_TRANSACTIONS).collect();

        let mut transactions = Vec::new();
        let mut bytes = 0;
        for transaction in leaves.iter().filter_map(|leaf| self.find(leaf)) {
            bytes += transaction.size();
            if bytes > MAX_BLOCK_BYTES {
                break;
            }
            transactions.push(transaction.bytes.clone());
        }
        transactions
    }
}
