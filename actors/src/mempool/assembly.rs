//! Gathers the transactions of a block that another node proposed: those that are here, and those
//! that other nodes send.
//!
//! One block is gathered at a time: the one that was wanted last. Each node gets one answer at a
//! time, of at most the size of a block, and asks again for the rest.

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
/// It grows no longer than this: the nodes may have been out of reach, and the network may wait for
/// this block.
const ASK_AGAIN_AT_LATEST: Duration = Duration::from_secs(8);

/// A proposed block whose transactions are being gathered.
pub(super) struct PartialBlock {
    hash: Hash,
    leaves: Vec<Hash>,
    created: Timestamp,
    from: Identity,
    asked: bool,
    found: Vec<Option<SharedTransaction>>,
    missing: BTreeMap<Hash, usize>,
    /// The missing transactions that other nodes have sent. They are checked, or being checked.
    got: BTreeSet<Hash>,
    /// The missing transactions that are left to gossip, so that they are not checked twice. `None`
    /// after the [`CHECKING_GRACE`].
    deferred: Option<BTreeSet<Hash>>,
    /// The load of what is here. Beyond the limits of a block, nothing more is checked or compiled,
    /// and the block never becomes complete.
    load: BlockUsage,
    /// The modules of this block that are being compiled.
    pub(super) compiling: Vec<SpawnHandle>,
    replies: Vec<oneshot::Sender<Vec<SharedTransaction>>>,
    timer: Option<SpawnHandle>,
}

impl PartialBlock {
    pub(super) fn has_got(&self, leaf: &Hash) -> bool {
        self.got.contains(leaf) && self.load.fits()
    }

    /// Whether a transaction must be fetched: it is missing, and is not being checked.
    fn lacks(&mut self, leaf: &Hash, arriving: &HashSet<Hash>) -> bool {
        if !self.missing.contains_key(leaf) || self.got.contains(leaf) {
            return false;
        }
        self.deferred
            .as_mut()
            .filter(|_| arriving.contains(leaf))
            .map(|deferred| deferred.insert(*leaf))
            .is_none()
    }

    /// Whether to compile this module: the block lacks it, and stays within its limits.
    pub(super) fn wants(&mut self, module: &SharedTransaction, registry: &Registry) -> bool {
        let is_missing = self.missing.contains_key(&module.leaf);
        self.load.work += if is_missing { module.work(registry) } else { 0 };
        is_missing && self.load.fits()
    }
}

impl Mempool {
    pub(super) fn offer_to_assembly(&mut self, transaction: &SharedTransaction) {
        let Some(assembling) = &mut self.assembling else { return };
        if let Some(position) = assembling.missing.remove(&transaction.leaf) {
            assembling.found[position] = Some(transaction.clone());
        }
    }

    pub(super) fn finish_assembly_if_complete(&mut self, ctx: &mut Context<Self>) {
        if self.assembling.as_ref().is_none_or(|assembling| !assembling.missing.is_empty()) {
            return;
        }
        let Some(assembling) = self.assembling.take() else { return };
        if let Some(timer) = assembling.timer {
            ctx.cancel_future(timer);
        }
        let found: Vec<SharedTransaction> = assembling.found.into_iter().flatten().collect();
        for reply in assembling.replies {
            // Consensus may no longer wait for this block.
            let _moved_on = reply.send(found.clone());
        }
    }

    pub(super) fn drop_assembly(&mut self, ctx: &mut Context<Self>) {
        let Some(PartialBlock { timer, compiling, .. }) = self.assembling.take() else { return };
        for under_way in timer.into_iter().chain(compiling) {
            ctx.cancel_future(under_way);
        }
    }

    fn ask_for_missing(&mut self, wait: Duration, ctx: &mut Context<Self>) {
        let Some(assembling) = self.assembling.as_mut().filter(|assembling| assembling.load.fits())
        else {
            return;
        };
        // The proposer may be gone. Nodes that accepted the block have its transactions, too.
        let whom = if assembling.asked { To::All } else { To::One(assembling.from.clone()) };
        assembling.asked = true;
        assembling.timer = Some(match assembling.deferred {
            Some(_) => ctx.run_later(CHECKING_GRACE, Self::ask_for_deferred),
            None => Self::ask_later(wait, ctx),
        });
        let leaves = assembling.missing.keys().copied().collect();
        self.ask(whom, leaves);
    }

    fn ask_for_deferred(&mut self, ctx: &mut Context<Self>) {
        let Some(assembling) = &mut self.assembling else { return };
        assembling.timer = Some(Self::ask_later(ASK_AGAIN - CHECKING_GRACE, ctx));
        let whom = To::One(assembling.from.clone());
        let deferred = assembling.deferred.take();
        self.ask(whom, deferred.into_iter().flatten().collect());
    }

    fn ask_later(wait: Duration, ctx: &mut Context<Self>) -> SpawnHandle {
        let next = (2 * wait).clamp(2 * ASK_AGAIN, ASK_AGAIN_AT_LATEST);
        ctx.run_later(wait, move |actor, ctx| actor.ask_for_missing(next, ctx))
    }

    fn ask(&mut self, recipient: To, mut leaves: Vec<Hash>) {
        let Some(assembling) = self.assembling.as_mut().filter(|assembling| assembling.load.fits())
        else {
            return;
        };
        leaves.retain(|leaf| assembling.lacks(leaf, &self.arriving));
        if leaves.is_empty() {
            return;
        }
        let content = Content::Pool(PoolContent::Get { block: assembling.hash, leaves });
        if self
            .links
            .signer
            .try_send(SignMessage { recipient, class: Class::Proposal, content })
            .is_err()
        {
            count(&self.metrics.frames_dropped, SIGNER_FULL);
        }
    }

    /// Takes transactions that a proposed block lacks. They are checked out of turn, because
    /// consensus waits for them. They are never more than that block, and each is checked only
    /// once, whoever sends it.
    pub(super) fn take_got(
        &mut self,
        block: &Hash,
        transactions: Vec<TransactionBytes>,
        ctx: &mut Context<Self>,
    ) -> ResponseActFuture<Self, ()> {
        if let Some(assembling) =
            self.assembling.as_mut().filter(|assembling| assembling.hash == *block)
        {
            let mut wanted = transactions;
            let network = self.links.reader.lineage().network();
            wanted.retain(|bytes| {
                let leaf = merkle::leaf_hash(bytes.as_slice());
                let is_wanted =
                    assembling.lacks(&leaf, &self.arriving) && assembling.got.insert(leaf);
                let load = &mut assembling.load;
                load.bytes += if is_wanted { bytes.as_slice().len() as u64 } else { 0 };
                if is_wanted && load.fits() {
                    let parsed = refuse_on_panic(|| Transaction::parse(bytes.clone(), &network));
                    load.validation_cost +=
                        parsed.map_or(0, |parsed| parsed.validation_cost(&self.registry));
                }
                is_wanted && load.fits()
            });
            let rules = Rules::InBlock(assembling.created);
            let jobs = jobs(&wanted).map(|job| {
                self.links.verifiers.send(VerifyTransactions {
                    transactions: job.to_vec(),
                    gateway: None,
                    rules,
                    payer: None,
                    is_aside: false,
                })
            });
            let checked = verified(jobs.collect()).into_actor(self);
            let began = self.links.reader.head().height;
            ctx.spawn(checked.map(move |mut checked, actor, ctx| {
                actor.refuse_committed_since(began, &mut checked);
                actor.take_checked(checked, ModuleOrigin::InBlock, ctx);
            }));
        }
        Box::pin(fut::ready(()))
    }

    fn find(&self, leaf: &Hash) -> Option<&SharedTransaction> {
        self.held.get(leaf).or_else(|| self.pool.by_leaf(leaf))
    }

    /// Answers with the transactions that are here, each once. The session of the asking node reads
    /// on only when the answer is signed. So a node cannot ask faster than this one answers, unless
    /// it connects anew: then it must ask again later.
    pub(super) fn answer_get(
        &mut self,
        peer: Identity,
        block: Hash,
        leaves: Vec<Hash>,
    ) -> ResponseActFuture<Self, ()> {
        if self.answering.contains(&peer) {
            count(&self.metrics.messages_refused, ASKED_TOO_SOON);
            return Box::pin(fut::ready(()));
        }
        let mut transactions = Vec::new();
        let mut bytes = 0;
        let leaves: BTreeSet<Hash> = leaves.into_iter().take(MAX_BLOCK_TRANSACTIONS).collect();
        for transaction in leaves.iter().filter_map(|leaf| self.find(leaf)) {
            bytes += transaction.size();
            if bytes > MAX_BLOCK_BYTES {
                break;
            }
            transactions.push(transaction.bytes.clone());
        }
        if transactions.is_empty() {
            return Box::pin(fut::ready(()));
        }
        self.answering.insert(peer.clone());
        let network = self.links.reader.network();
        let me = self.me.clone();
        let to = To::One(peer.clone());
        // Votes would wait if the Signer encoded and hashed it.
        let prepared = spawn_blocking(move || {
            let content = Content::Pool(PoolContent::Got { block, transactions });
            UnsignedMessage::new(&network, me, to, clock::now(), &content)
        });
        let signer = self.links.sign_draft.clone();
        let answered = async move {
            let draft = prepared.await.unwrap_or_else(|error| fatal::stop(error));
            let _ended_at_shutdown =
                signer.send(SignPrepared { class: Class::Proposal, draft }).await;
        };
        Box::pin(answered.into_actor(self).map(move |(), actor, _| {
            actor.answering.remove(&peer);
        }))
    }
}

impl Handler<ReassembleBlock> for Mempool {
    type Result = ResponseFuture<Option<Vec<SharedTransaction>>>;

    fn handle(
        &mut self,
        ReassembleBlock { hash, block, from }: ReassembleBlock,
        ctx: &mut Self::Context,
    ) -> Self::Result {
        let CompactBlock { header, leaves } = block;
        let (reply, answer) = oneshot::channel();
        if let Some(same) =
            self.assembling.as_mut().filter(|one| one.hash == hash && one.leaves == leaves)
        {
            same.asked &= same.from == from;
            same.from = from;
            same.replies.retain(|reply| !reply.is_closed());
            same.replies.push(reply);
            return Box::pin(async move { answer.await.ok() });
        }
        self.drop_assembly(ctx);
        let found: Vec<_> = leaves.iter().map(|leaf| self.find(leaf).cloned()).collect();
        let missing: BTreeMap<Hash, usize> = leaves
            .iter()
            .enumerate()
            .filter(|(at, _)| found[*at].is_none())
            .map(|(at, leaf)| (*leaf, at))
            .collect();
        if missing.is_empty() {
            return Box::pin(std::future::ready(Some(found.into_iter().flatten().collect())));
        }
        let timer = Some(ctx.run_later(GRACE, |actor, ctx| actor.ask_for_missing(ASK_AGAIN, ctx)));
        let created = header.created;
        let replies = vec![reply];
        let asked = false;
        let bytes = found.iter().flatten().map(|transaction| transaction.size() as u64).sum();
        self.assembling = Some(PartialBlock {
            hash,
            leaves,
            created,
            from,
            asked,
            found,
            missing,
            got: BTreeSet::new(),
            deferred: Some(BTreeSet::new()),
            load: BlockUsage { bytes, ..BlockUsage::default() },
            compiling: Vec::new(),
            replies,
            timer,
        });
        Box::pin(async move { answer.await.ok() })
    }
}
