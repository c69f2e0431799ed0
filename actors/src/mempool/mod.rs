//! The Mempool: the pool of transactions that wait for a block, and the gossip that brings them to
//! other nodes.
//!
//! | message | from | effect |
//! |---|---|---|
//! | `Submit` | the API | Checked in turns, pooled, and gossiped to all nodes in batches. |
//! | `SubmitEndorsed` | Endorsement | The same, but their signatures are verified already. |
//! | `PoolContent::Gossip` | Session | Checked and pooled, but not passed on: the gateway sends them to all nodes. |
//! | `SelectTransactions`, `ReassembleBlock` | Consensus | Answered with the transactions of this node's block, or of another node's. |
//! | `PoolContent::Get`, `Got` | Session | Bring the transactions of a proposed block that a pool lacks. |
//! | `HeightEnded` | Consensus | Committed, withdrawn and expired transactions leave the pool. |
//! | `ListUndecided` | the Bookkeeper | Answered with the transactions that wait for a keeper. |
//! | `PeerChanged` | Listener | The first validator to connect gets again what was submitted here. |
//!
//! While one batch of gossip is being signed, the next one gathers. So a single transaction leaves
//! at once, and a thousand leave in one message. Checks and gossip are served in turns, so no user
//! and no node delays the others.

mod assembly;
mod decisions;
mod expiries;
mod gossip;
mod module_check;
mod rejections;
mod repeater;
mod withdrawals;

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    sync::Arc,
};

use actix::{
    Actor, ActorFuture, ActorFutureExt, AsyncContext, Context, Handler, Message, MessageResult,
    Recipient, ResponseActFuture, WrapFuture, fut,
};
use minidlt_protocol::{
    block::SharedTransaction,
    limits::MAX_BLOCK_TRANSACTIONS,
    mempool::{BlockBudget, Mempool as Pool},
    message::PoolContent,
    registry::Registry,
    state::StateReader,
    transaction::{Refusal, TransactionBytes, id_of, open},
    types::{self, Hash, Identity, Name, Timestamp},
};
use minidlt_services::{
    members::Members,
    messages::{
        consensus::Work,
        mempool::{
            Admission, Cause, FindPending, GetMempoolStatus, HeightEnded, MempoolStatus,
            PinTransactions, PoolStatus, SelectTransactions, Submit, SubmitEndorsed,
        },
        network::FromPeer,
        signer::{SignMessage, SignPrepared},
        store::CommittedBlock,
        verifier::{Rules, VerifyTransactions},
    },
    metrics::{Metrics, TOO_MANY_TRANSACTIONS, count},
    quota::{Quotas, quota_of},
};
use minidlt_storage::{
    contracts::{Compiler, ModuleOrigin},
    fatal,
    ledger::reader::Reader,
};
use tokio::sync::watch;

use crate::{
    check_queue::{Amount, CheckQueue, CheckResults, MAX_CHECKING, Owner},
    fair_queue::FairQueue,
};
use assembly::PartialBlock;
use expiries::{Expiries, Height};
use module_check::ModuleCheck;
use rejections::Rejections;
use repeater::{REPEAT_EVERY, Repeater};

/// The other actors that the Mempool uses, the ledger, and the compiler.
pub struct Links {
    /// On one thread for each core.
    pub verifiers: Recipient<VerifyTransactions>,
    /// On the Mempool's own thread.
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
    pool: Pool,
    links: Links,
    /// `None` until [`Wake`] comes.
    consensus: Option<Recipient<Work>>,
    metrics: Arc<Metrics>,
    checking: CheckQueue,
    /// The leaf hashes of gossiped transactions that are being checked.
    arriving: HashSet<Hash>,
    /// The transactions of each organisation's users that are being checked.
    organisations: Arc<Quotas<Name>>,
    compiling: ModuleCheck,
    /// Consensus was told that there is work, and has not answered yet.
    waking: bool,
    /// The transactions of the height's proposed blocks, by leaf hash.
    held: HashMap<Hash, SharedTransaction>,
    /// Transactions to be gossiped, with a queue for each author.
    outbox: FairQueue<Identity, TransactionBytes>,
    outbox_bytes: usize,
    stamping: bool,
    repeating: Repeater,
    assembling: Option<PartialBlock>,
    /// The nodes for which an answer with transactions is being made.
    answering: BTreeSet<Identity>,
    dumped: Expiries,
    rejected: Rejections,
    /// The registry against which the waiting transactions were checked.
    registry: Arc<Registry>,
    undecided: watch::Sender<()>,
}

/// Gives the Mempool the address of Consensus, which starts later.
#[derive(Message)]
#[rtype(result = "()")]
pub struct Wake(pub Recipient<Work>);

impl Mempool {
    pub fn new(me: Identity, pool: Pool, links: Links, metrics: Arc<Metrics>) -> Self {
        Self {
            pool,
            organisations: Quotas::leaving_room(MAX_CHECKING, me.organisation.clone()),
            checking: CheckQueue::new(
                links.verifiers.clone(),
                links.near.clone(),
                Rules::Submitted,
            ),
            compiling: ModuleCheck::new(links.compiler.clone()),
            registry: links.reader.registry(),
            dumped: Expiries::new(links.reader.head().created),
            links,
            consensus: None,
            metrics,
            waking: false,
            held: HashMap::new(),
            arriving: HashSet::new(),
            outbox: FairQueue::default(),
            outbox_bytes: 0,
            stamping: false,
            repeating: Repeater::default(),
            assembling: None,
            answering: BTreeSet::new(),
            rejected: Rejections::default(),
            undecided: watch::Sender::default(),
            me,
        }
    }

    /// Has transactions checked, in turns with those of others. The results are in the order given.
    /// What was committed during the check is refused, too. Otherwise it would wait in the pool,
    /// and Consensus would agree on empty blocks.
    fn check(
        &mut self,
        owner: Owner,
        transactions: &[TransactionBytes],
    ) -> ResponseActFuture<Self, CheckResults> {
        let gateway = matches!(owner, Owner::User(_)).then(|| self.me.clone());
        let amount = Amount::of(transactions);
        let began = self.links.reader.head().height;
        let checked = self.checking.check(&owner, transactions, gateway.as_ref());
        Box::pin(checked.into_actor(self).map(move |mut checked, actor, _| {
            actor.checking.ended(&owner, amount);
            actor.refuse_committed_since(began, &mut checked);
            let shares = actor.links.members.cpu_shares();
            let payer = owner.payer();
            let prepaid = |one: SharedTransaction| {
                if one.module_bytes() > 0 && actor.pool.get(&one.id).is_none() {
                    shares.prepay_module(&payer, &one).map(|()| one)
                } else {
                    Ok(one)
                }
            };
            checked.into_iter().map(|one| one.and_then(prepaid)).collect()
        }))
    }

    /// Which of these transactions are committed.
    fn are_committed(&self, transactions: &[SharedTransaction]) -> Vec<bool> {
        let ids: Vec<Hash> = transactions.iter().map(|transaction| transaction.id).collect();
        self.links.reader.contain(&ids).unwrap_or_else(|error| fatal::stop(error))
    }

    fn refuse_committed_since(&self, began: types::Height, checked: &mut CheckResults) {
        if self.links.reader.head().height > began {
            let ids: Vec<Hash> =
                checked.iter().flatten().map(|transaction| transaction.id).collect();
            let committed = self
                .links
                .reader
                .contain_after(began, &ids)
                .unwrap_or_else(|error| fatal::stop(error));
            for (one, _) in
                checked.iter_mut().filter(|one| one.is_ok()).zip(committed).filter(|(_, is)| *is)
            {
                *one = Err(Refusal::AlreadyCommitted);
            }
        }
    }

    /// A pending transaction may yet be funded. Told of a shortfall, its author would sign the
    /// payment a second time.
    fn recognise_resubmitted(&self, transactions: &[TransactionBytes], checked: &mut CheckResults) {
        for (bytes, one) in transactions.iter().zip(checked) {
            if one.as_ref().is_err_and(|refusal| refusal.kind() == "shortfall")
                && let Ok((signed, body)) = open(bytes.as_slice())
            {
                let id = id_of(&body.network, &signed.body);
                if self.links.reader.contain(&[id]).unwrap_or_else(|error| fatal::stop(error))
                    == [true]
                {
                    *one = Err(Refusal::AlreadyCommitted);
                } else if self.pool.get(&id).is_some() {
                    *one = Err(Refusal::AlreadyPending);
                }
            }
        }
    }

    /// Refuses transactions with modules that do not compile.
    fn compile(
        &self,
        checked: CheckResults,
        brought: ModuleOrigin,
    ) -> impl ActorFuture<Self, Output = CheckResults> + use<> {
        self.compiling.clone().check(checked, brought).into_actor(self)
    }

    /// Puts a checked transaction into the pool, and into the block that is being assembled, if
    /// that lacks it.
    fn admit(
        &mut self,
        transaction: SharedTransaction,
        is_relayed: bool,
        now: Timestamp,
        state: &dyn StateReader,
    ) -> Result<Hash, Refusal> {
        self.offer_to_assembly(&transaction);
        let id = transaction.id;
        // A waiting transaction may come again without its endorsements. They are not collected a
        // second time.
        if self.pool.get(&id).is_some() {
            return Err(Refusal::AlreadyPending);
        }
        self.check_not_withdrawn(&transaction, state)?;
        // The registry may have changed since the transaction was checked.
        transaction.check_rules(&self.registry)?;
        let insert = || self.pool.insert(transaction.clone(), now);
        self.links.members.cpu_shares().prepay_fuel(&transaction, is_relayed, insert)?;
        self.rejected.forget(&id);
        if transaction.decision().is_some() {
            self.follow_keeper(&transaction.author.organisation);
        } else if transaction.keeper(&self.registry) == Some(&self.me.organisation) {
            self.undecided.send_replace(());
        }
        Ok(id)
    }

    fn after_admissions(&mut self, ctx: &mut Context<Self>) {
        self.show();
        if self.waking
            || self.pool.is_empty()
            || !self.pool.has_work(self.links.members.ledger_clock().now, &self.registry)
        {
            return;
        }
        let Some(consensus) = &self.consensus else { return };
        self.waking = true;
        let notified = consensus
            .send(Work)
            .into_actor(self)
            .map(|_ended_at_shutdown, actor, _| actor.waking = false);
        ctx.spawn(notified);
    }

    fn show(&self) {
        // Those that wait for a keeper need no block yet, and must not raise the alert that blocks
        // have stopped.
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
                actor.after_admissions(ctx);
            }
        });
    }
}

impl Handler<Wake> for Mempool {
    type Result = ();

    fn handle(&mut self, Wake(consensus): Wake, ctx: &mut Self::Context) {
        self.consensus = Some(consensus);
        self.after_admissions(ctx);
    }
}

impl Handler<Submit> for Mempool {
    type Result = ResponseActFuture<Self, Vec<Result<Admission, Refusal>>>;

    fn handle(
        &mut self,
        Submit { caller, transactions }: Submit,
        _: &mut Self::Context,
    ) -> Self::Result {
        let place = match self.checking.room_for(&caller, transactions.len()) {
            Ok(place) => place,
            Err(full) => return Box::pin(fut::ready(vec![Err(full); transactions.len()])),
        };
        let amount = transactions.len().min(quota_of(MAX_CHECKING));
        let Some(room) = self.organisations.take(&caller.organisation, amount) else {
            let full = Refusal::MempoolFull(
                "too many transactions of this organisation are being checked",
            );
            return Box::pin(fut::ready(vec![Err(full); transactions.len()]));
        };
        let checked = self.check(Owner::User(caller), &transactions);
        let checked =
            checked.then(|checked, actor, _| actor.compile(checked, ModuleOrigin::Submitted));
        let checked = checked.map(move |mut checked: CheckResults, actor, ctx| {
            drop((place, room));
            actor.recognise_resubmitted(&transactions, &mut checked);
            actor.admit_submitted(checked, ctx)
        });
        Box::pin(checked)
    }
}

impl Handler<SubmitEndorsed> for Mempool {
    type Result = ResponseActFuture<Self, Vec<Result<Hash, Refusal>>>;

    fn handle(
        &mut self,
        SubmitEndorsed(transactions): SubmitEndorsed,
        _: &mut Self::Context,
    ) -> Self::Result {
        let now = self.links.members.ledger_clock().now;
        let committed = self.are_committed(&transactions);
        let possible = |(transaction, is_committed): (SharedTransaction, bool)| {
            if is_committed {
                return Err(Refusal::AlreadyCommitted);
            }
            transaction.check_time(now)?;
            transaction.dry_run(&self.registry, now)?;
            Ok(transaction)
        };
        let checked = transactions.into_iter().zip(committed).map(possible).collect();
        Box::pin(self.compile(checked, ModuleOrigin::Submitted).map(|checked, actor, ctx| {
            let admitted = actor.admit_submitted(checked, ctx).into_iter();
            admitted.map(|one| one.and_then(Admission::admitted)).collect()
        }))
    }
}

impl Mempool {
    /// Admits what users submitted to this node, and gossips it to all other nodes.
    fn admit_submitted(
        &mut self,
        checked: CheckResults,
        ctx: &mut Context<Self>,
    ) -> Vec<Result<Admission, Refusal>> {
        let now = self.links.members.ledger_clock().now;
        let state = self.links.reader.state();
        let state = withdrawals::prefetch(&*state, checked.len());
        let admit = |checked: Result<SharedTransaction, Refusal>| {
            let transaction = self.without_withdrawn(checked?, &state);
            match self.admit(transaction.clone(), false, now, &state) {
                Ok(id) => {
                    self.gossip(&transaction.author, transaction.bytes.clone());
                    self.repeating.add(id);
                    // Their gateways may have sent them to the keeper alone.
                    transaction
                        .decision()
                        .iter()
                        .flat_map(|it| &it.transactions)
                        .for_each(|id| self.repeating.add(*id));
                    Ok(Admission::Admitted(id))
                }
                Err(lack) if lack.is_lack_of_endorsements() => {
                    Ok(Admission::LacksEndorsements { transaction, lack })
                }
                Err(refusal) => Err(refusal),
            }
        };
        let admitted = checked.into_iter().map(admit).collect();
        self.flush_gossip(ctx);
        self.finish_assembly_if_complete(ctx);
        self.after_admissions(ctx);
        admitted
    }
}

impl Handler<FromPeer<PoolContent>> for Mempool {
    type Result = ResponseActFuture<Self, ()>;

    fn handle(
        &mut self,
        FromPeer { peer, content }: FromPeer<PoolContent>,
        ctx: &mut Self::Context,
    ) -> Self::Result {
        match content {
            PoolContent::Get { block, leaves } => self.answer_get(peer, block, leaves),
            PoolContent::Gossip(transactions) if transactions.len() > MAX_BLOCK_TRANSACTIONS => {
                count(&self.metrics.messages_refused, TOO_MANY_TRANSACTIONS);
                Box::pin(fut::ready(()))
            }
            PoolContent::Gossip(transactions) => self.take_gossip(peer, transactions, ctx),
            PoolContent::Got { block, transactions } => self.take_got(&block, transactions, ctx),
        }
    }
}

impl Mempool {
    /// Admits transactions. Those with a module must be compiled first, and the others do not wait
    /// for them.
    fn take_checked(
        &mut self,
        checked: CheckResults,
        brought: ModuleOrigin,
        ctx: &mut Context<Self>,
    ) {
        let brings = |one: &Result<SharedTransaction, _>| {
            one.as_ref().is_ok_and(|one| one.module_bytes() > 0)
        };
        let (mut modules, others): (CheckResults, CheckResults) =
            checked.into_iter().partition(brings);
        Self::admit_all(others, self, ctx);
        if brought == ModuleOrigin::InBlock {
            let Some(assembling) = &mut self.assembling else { return };
            modules.retain(|module| {
                module.as_ref().is_ok_and(|module| assembling.wants(module, &self.registry))
            });
        }
        if modules.is_empty() {
            return;
        }
        let compiling = ctx.spawn(self.compile(modules, brought).map(Self::admit_all));
        if let (ModuleOrigin::InBlock, Some(assembling)) = (brought, &mut self.assembling) {
            assembling.compiling.push(compiling);
        }
    }

    /// Admits transactions that other nodes sent, and counts the refused ones. These do not end the
    /// session of their sender: it would connect again at once, and its vote may be needed.
    fn admit_all(checked: CheckResults, actor: &mut Self, ctx: &mut Context<Self>) {
        let now = actor.links.members.ledger_clock().now;
        let state = actor.links.reader.state();
        let state = withdrawals::prefetch(&*state, checked.len());
        for checked in checked {
            if let Err(refusal) =
                checked.and_then(|transaction| actor.admit(transaction, true, now, &state))
            {
                count(&actor.metrics.submissions_refused, &format!("gossip-{}", refusal.kind()));
            }
        }
        actor.finish_assembly_if_complete(ctx);
        actor.after_admissions(ctx);
    }
}

impl Handler<PinTransactions> for Mempool {
    type Result = ();

    fn handle(&mut self, PinTransactions(transactions): PinTransactions, _: &mut Self::Context) {
        self.held
            .extend(transactions.into_iter().map(|transaction| (transaction.leaf, transaction)));
    }
}

impl Handler<SelectTransactions> for Mempool {
    type Result = MessageResult<SelectTransactions>;

    fn handle(
        &mut self,
        SelectTransactions { created, edits }: SelectTransactions,
        _: &mut Self::Context,
    ) -> Self::Result {
        let fuel = self.links.members.cpu_shares().fuel_budget.get();
        loop {
            let picked = self.pool.pick(BlockBudget { fuel, edits }, created, &self.registry);
            // A transaction may have been committed while its module was being compiled. It then
            // entered the pool too late, and leaves it here. A decision that names it must not stay
            // in the block, so all is picked again.
            let late = picked
                .iter()
                .zip(self.are_committed(&picked))
                .filter(|(_, is_committed)| *is_committed);
            if late.filter_map(|(transaction, _)| self.pool.remove(&transaction.id)).count() == 0 {
                return MessageResult(picked);
            }
        }
    }
}

impl Handler<HeightEnded> for Mempool {
    type Result = ();

    fn handle(
        &mut self,
        HeightEnded { committed, stalls, fetched }: HeightEnded,
        ctx: &mut Self::Context,
    ) {
        // Consensus ignores `Work` while it commits a block, and its answer to that may come only
        // after this message.
        self.waking = false;
        let CommittedBlock { head, block, registry } = committed;
        block.transactions.iter().for_each(|transaction| self.pool.commit(transaction));
        self.held.clear();
        self.drop_assembly(ctx);
        let now = self.links.members.ledger_clock().now;
        self.follow_decisions(now.max(head.created));
        let expired = self.pool.expire(head.created);
        self.metrics.transactions_dumped.inc_by(expired.len() as u64);
        let proposer = block.header.proposer.clone();
        let height = Height { created: head.created, proposer, now, stalls, fetched };
        let (undecided, others): (Vec<_>, Vec<_>) =
            expired.iter().partition(|one| one.needs_decision());
        self.dumped
            .add(height, others.iter().map(|transaction| (transaction.id, transaction.expires)));
        for (transaction, keeper) in
            undecided.iter().filter_map(|one| Some((one, one.keeper(&registry)?)))
        {
            self.dumped.insert(transaction.id, transaction.expires, Cause::Keeper(keeper.clone()));
        }
        self.follow(registry);
        self.follow_withdrawals(&block, now);
        self.tidy_repeating();
        self.after_admissions(ctx);
    }
}

impl Mempool {
    /// Takes a new registry. Waiting transactions that could no longer be submitted leave the pool,
    /// because no block may contain them.
    fn follow(&mut self, registry: Arc<Registry>) {
        if Arc::ptr_eq(&self.registry, &registry) {
            return;
        }
        let before = std::mem::replace(&mut self.registry, registry);
        for (id, reason) in self.pool.refused_by(&before, &self.registry) {
            count(&self.metrics.submissions_refused, &format!("waiting-{}", reason.kind()));
            let gone = self.pool.remove(&id);
            // Its author can do nothing about a node's key. The same bytes, sent again, get another
            // endorsement.
            if !gone.is_some_and(|gone| lacks_only_a_node(&gone, &reason, &self.registry)) {
                self.rejected.add(id, reason);
            }
        }
    }
}

/// Whether a transaction was refused because the endorsement of a node does not hold any more.
fn lacks_only_a_node(
    transaction: &SharedTransaction,
    refusal: &Refusal,
    registry: &Registry,
) -> bool {
    let (Refusal::KeyReplaced(signer) | Refusal::BadEndorsement { endorser: signer, .. }) = refusal
    else {
        return false;
    };
    registry.nodes.contains_key(signer)
        && transaction.endorsements.iter().any(|one| one.endorser == *signer)
}

impl Handler<FindPending> for Mempool {
    type Result = MessageResult<FindPending>;

    fn handle(&mut self, FindPending(id): FindPending, _: &mut Self::Context) -> Self::Result {
        let dumped = || self.dumped.get(&id);
        let pending =
            self.pool.get(&id).map(|transaction| PoolStatus::Pending(transaction.clone()));
        let rejected = || self.rejected.get(&id).cloned().map(PoolStatus::Rejected);
        MessageResult(pending.or_else(dumped).or_else(rejected).unwrap_or(PoolStatus::Unknown))
    }
}

impl Handler<GetMempoolStatus> for Mempool {
    type Result = MessageResult<GetMempoolStatus>;

    fn handle(&mut self, _: GetMempoolStatus, _: &mut Self::Context) -> Self::Result {
        let mut undecided = BTreeMap::new();
        for keeper in self.pool.undecided().filter_map(|one| one.keeper(&self.registry)) {
            *undecided.entry(keeper.clone()).or_default() += 1;
        }
        MessageResult(MempoolStatus {
            transactions: self.pool.len(),
            bytes: self.pool.bytes(),
            undecided,
        })
    }
}
