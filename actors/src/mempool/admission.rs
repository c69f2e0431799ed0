//! Takes transactions into the pool, whether users submit them or peers send them.
//!
//! ```text
//! check, by a Verifier ─▶ compile its module ─▶ admit ─▶ gossip, if a user submitted it here
//! ```
//!
//! Blocks are committed during the first two steps, so later steps repeat the checks whose result a
//! block can change.

use actix::{
    ActorFuture, ActorFutureExt, AsyncContext, Context, Handler, ResponseActFuture, WrapFuture, fut,
};
use minidlt_logic::admission::{Admission, Pool, recheck, recognise_resubmission};
use minidlt_protocol::{
    block::SharedTransaction,
    state::StateReader,
    transaction::{Refusal, Transaction, TransactionBytes},
    types::{Hash, Height, Timestamp},
    withdrawal,
};
use minidlt_services::{
    cpu_shares::Payer,
    messages::mempool::{Submit, SubmitEndorsed},
    metrics::count,
    quota::quota_of,
};
use minidlt_storage::{contracts::ModuleOrigin, fatal};

use super::{Mempool, Source};
use crate::{
    check_queue::{Amount, CheckResults, MAX_CHECKING, Owner},
    verifier::refusal_of,
};

impl Handler<Submit> for Mempool {
    type Result = ResponseActFuture<Self, Vec<Result<Admission, Refusal>>>;

    fn handle(&mut self, request: Submit, _: &mut Self::Context) -> Self::Result {
        let Submit { caller, transactions } = request;
        let count = transactions.len();

        let user_permit = match self.check_queue.room_for(&caller, count) {
            Ok(permit) => permit,
            Err(refusal) => return Box::pin(fut::ready(vec![Err(refusal); count])),
        };
        let amount = count.min(quota_of(MAX_CHECKING));
        let Some(organisation_permit) = self.check_quotas.take(&caller.organisation, amount) else {
            let reason = "too many transactions of this organisation are being checked";
            return Box::pin(fut::ready(vec![Err(Refusal::MempoolFull(reason)); count]));
        };

        let admissions = self
            .check(Owner::User(caller), &transactions)
            .then(|results, actor, _| actor.compile(results, ModuleOrigin::Submitted))
            .map(move |mut results: CheckResults, actor, ctx| {
                drop(user_permit);
                drop(organisation_permit);

                actor.recognise_resubmissions(&transactions, &mut results);
                actor.admit_from_user(results, ctx)
            });
        Box::pin(admissions)
    }
}

impl Handler<SubmitEndorsed> for Mempool {
    type Result = ResponseActFuture<Self, Vec<Result<Hash, Refusal>>>;

    fn handle(&mut self, request: SubmitEndorsed, _: &mut Self::Context) -> Self::Result {
        let SubmitEndorsed(transactions) = request;
        let results = self.recheck(transactions);

        Box::pin(self.compile(results, ModuleOrigin::Submitted).map(|results, actor, ctx| {
            let admissions = actor.admit_from_user(results, ctx);
            admissions.into_iter().map(|admission| admission?.admitted()).collect()
        }))
    }
}

impl Mempool {
    /// Has the Verifiers check transactions, in turns with those of other owners. The results are
    /// in the order given.
    pub(super) fn check(
        &mut self,
        owner: Owner,
        transactions: &[TransactionBytes],
    ) -> ResponseActFuture<Self, CheckResults> {
        let gateway = if matches!(owner, Owner::User(_)) { Some(&self.me) } else { None };
        let amount = Amount::of(transactions);
        let start_height = self.links.reader.head().height;
        let checks = self.check_queue.check(&owner, transactions, gateway);

        Box::pin(checks.into_actor(self).map(move |mut results, actor, _| {
            actor.check_queue.ended(&owner, amount);
            actor.refuse_committed_since(start_height, &mut results);

            let payer = owner.payer();
            results.into_iter().map(|result| actor.prepay_module(result?, &payer)).collect()
        }))
    }

    fn recheck(&self, transactions: Vec<SharedTransaction>) -> CheckResults {
        let now = self.links.members.ledger_clock().now;
        let committed = self.are_committed(&transactions);

        let results = transactions.into_iter().zip(committed).map(|(transaction, is_committed)| {
            recheck(&transaction, is_committed, &self.registry, now).map(|()| transaction)
        });
        results.collect()
    }

    /// Refuses what was committed after `height`, while it was being checked. Otherwise it would
    /// wait in the pool, and Consensus would agree on empty blocks.
    pub(super) fn refuse_committed_since(&self, height: Height, results: &mut CheckResults) {
        let reader = &self.links.reader;
        if reader.head().height <= height {
            return;
        }

        let ids: Vec<Hash> = results.iter().flatten().map(|transaction| transaction.id).collect();
        let committed =
            reader.contain_after(height, &ids).unwrap_or_else(|error| fatal::stop(error));

        let valid = results.iter_mut().filter(|result| result.is_ok());
        for (result, is_committed) in valid.zip(committed) {
            if is_committed {
                *result = Err(Refusal::AlreadyCommitted);
            }
        }
    }

    /// Charges for compiling the module of a transaction, unless the pool has that transaction.
    fn prepay_module(
        &self,
        transaction: SharedTransaction,
        payer: &Payer,
    ) -> Result<SharedTransaction, Refusal> {
        if has_module(&transaction) && self.pool.get(&transaction.id).is_none() {
            self.links.members.cpu_shares().prepay_module(payer, &transaction)?;
        }
        Ok(transaction)
    }

    /// Refuses transactions with modules that do not compile.
    fn compile(
        &self,
        results: CheckResults,
        origin: ModuleOrigin,
    ) -> impl ActorFuture<Self, Output = CheckResults> + use<> {
        self.module_check.clone().check(results, origin).into_actor(self)
    }

    fn recognise_resubmissions(
        &self,
        transactions: &[TransactionBytes],
        results: &mut CheckResults,
    ) {
        let is_committed =
            |id: &Hash| self.links.reader.contains(id).unwrap_or_else(|error| fatal::stop(error));
        for (bytes, result) in transactions.iter().zip(results) {
            if let Err(refusal) = result {
                recognise_resubmission(bytes, refusal, &self.pool, is_committed);
            }
        }
    }

    /// Admits what a user submitted to this node, and gossips it to all other nodes.
    fn admit_from_user(
        &mut self,
        results: CheckResults,
        ctx: &mut Context<Self>,
    ) -> Vec<Result<Admission, Refusal>> {
        let now = self.links.members.ledger_clock().now;
        let state = self.links.reader.state();
        let state = prefetch(&*state, results.len());

        let admissions =
            results.into_iter().map(|result| self.admit_and_gossip(result?, now, &state)).collect();

        self.flush_gossip(ctx);
        self.finish_assembly_if_complete(ctx);
        self.announce_work(ctx);
        admissions
    }

    /// Admits a user's transaction and queues it for gossip, or hands it back if it lacks only
    /// endorsements.
    fn admit_and_gossip(
        &mut self,
        mut transaction: SharedTransaction,
        now: Timestamp,
        state: &dyn StateReader,
    ) -> Result<Admission, Refusal> {
        let result = self.with_pool(Source::User, now, state, |pool| pool.submit(&mut transaction));
        self.offer_to_assembly(&transaction);
        let admission = result.map_err(refusal_of)?;
        let Admission::Admitted(id) = admission else { return Ok(admission) };

        self.note_admitted(&transaction);
        self.gossip(&transaction.author, transaction.bytes.clone());
        self.repeater.add(id);

        // The gateways of decided transactions may have sent them to the keeper alone.
        if let Some(decision) = transaction.decision() {
            for decided_id in &decision.transactions {
                self.repeater.add(*decided_id);
            }
        }
        Ok(admission)
    }

    /// Admits what a peer sent. Transactions with a module must be compiled first, and the others
    /// do not wait for them.
    pub(super) fn admit_from_peer(
        &mut self,
        results: CheckResults,
        origin: ModuleOrigin,
        ctx: &mut Context<Self>,
    ) {
        let (mut modules, others): (CheckResults, CheckResults) =
            results.into_iter().partition(|result| result.as_ref().is_ok_and(has_module));
        self.admit_or_count(others, ctx);

        if origin == ModuleOrigin::InBlock {
            let Some(assembly) = &mut self.assembly else { return };
            modules.retain(|result| {
                result.as_ref().is_ok_and(|module| assembly.accept_module(module, &self.registry))
            });
        }
        if modules.is_empty() {
            return;
        }

        let compilation = self
            .compile(modules, origin)
            .map(|results, actor, ctx| actor.admit_or_count(results, ctx));
        let handle = ctx.spawn(compilation);
        if origin == ModuleOrigin::InBlock
            && let Some(assembly) = &mut self.assembly
        {
            assembly.compilations.push(handle);
        }
    }

    /// Admits a peer's transactions, and counts the refusals. These do not end the peer's session:
    /// it would connect again at once, and its vote may be needed.
    fn admit_or_count(&mut self, results: CheckResults, ctx: &mut Context<Self>) {
        let now = self.links.members.ledger_clock().now;
        let state = self.links.reader.state();
        let state = prefetch(&*state, results.len());

        for result in results {
            if let Err(refusal) = result.and_then(|checked| self.admit(&checked, now, &state)) {
                count(&self.metrics.submissions_refused, &format!("gossip-{}", refusal.kind()));
            }
        }

        self.finish_assembly_if_complete(ctx);
        self.announce_work(ctx);
    }

    /// Puts a peer's transaction into the pool. If the block that is being assembled lacks it, that
    /// block gets it even if the pool refuses it.
    fn admit(
        &mut self,
        transaction: &SharedTransaction,
        now: Timestamp,
        state: &dyn StateReader,
    ) -> Result<(), Refusal> {
        self.offer_to_assembly(transaction);
        self.with_pool(Source::Peer, now, state, |pool| pool.admit(transaction))
            .map_err(refusal_of)?;
        self.note_admitted(transaction);
        Ok(())
    }

    /// Lets the logic change the pool. What it admits is charged to its author.
    pub(super) fn with_pool<T>(
        &mut self,
        source: Source,
        now: Timestamp,
        state: &dyn StateReader,
        change: impl FnOnce(&mut Pool<'_>) -> T,
    ) -> T {
        let shares = self.links.members.cpu_shares();
        let is_relayed = source == Source::Peer;
        change(&mut Pool {
            waiting: &mut self.pool,
            registry: &self.registry,
            state,
            now,
            charge: &|transaction, insert| shares.prepay_fuel(transaction, is_relayed, insert),
        })
    }

    fn note_admitted(&mut self, transaction: &Transaction) {
        self.rejections.forget(&transaction.id);
        if transaction.decision().is_none()
            && transaction.keeper(&self.registry) == Some(&self.me.organisation)
        {
            self.undecided.send_replace(());
        }
    }
}

/// Reads the withdrawals once for this many admissions. One that is committed meanwhile is not
/// missed: its block reaches the pool afterwards.
fn prefetch(state: &dyn StateReader, admissions: usize) -> impl StateReader {
    withdrawal::prefetch(state, admissions).unwrap_or_else(|error| fatal::stop(error))
}

fn has_module(transaction: &SharedTransaction) -> bool {
    transaction.module_bytes() > 0
}
