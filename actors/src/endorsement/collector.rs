//! The gateway's part. Transactions that lack only endorsements are proposed to the peers that the
//! policies name (`minidlt_protocol::endorsement`). When a transaction has all endorsements, it
//! goes to the Mempool.
//!
//! There is one collection for each transaction. If it is submitted again meanwhile, the
//! endorsements that it brings count, and each submission gets an answer by its own deadline. The
//! collection ends with the last deadline at the latest. It continues if a caller disconnects.
//!
//! *Absentees* are holders of a private record that need not endorse it. A complete transaction
//! waits a short *grace period* for their nodes, unless these were late recently.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    mem,
    time::Duration,
};

use actix::{ActorFutureExt, AsyncContext, Context, Handler, ResponseFuture, WrapFuture};
use futures_util::future::join_all;
use minidlt_logic::intake::{Arrival, check_named_record};
use minidlt_protocol::{
    block::SharedTransaction,
    endorsement::{Answer, Collection, Next, Verdict},
    limits::MAX_BATCH_RECORDS,
    registry::Registry,
    transaction::Refusal,
    types::{Hash, Identity},
};
use minidlt_services::{
    messages::{
        endorsement::{Collect, NotTaken},
        mempool::SubmitEndorsed,
    },
    metrics::count,
    quota::{Budget, Full, Reservation},
};
use minidlt_storage::fatal;
use tokio::{sync::oneshot, time::Instant};

use super::{
    Endorsement,
    grace::{GRACE, LatePeers},
};
use crate::mailbox::answer_of;

/// Limit: most transactions for which endorsements are collected at a time. One user may have a
/// quarter. Beyond it: 429.
const MAX_COLLECTING: usize = 16_384;
/// Limit: most KiB of these transactions.
const MAX_COLLECTING_KIB: usize = 64 << 10;
/// Limit: further time to collect endorsements for each row of a request's batches, up to the rows
/// of one full batch.
const TIME_PER_ROW: Duration = Duration::from_millis(20);

/// Counted in `messages_refused`: a node sent an endorsement that it was not asked for. Ask its
/// operator.
const UNASKED_ENDORSEMENT: &str = "unasked-endorsement";

/// The result for one transaction.
type Outcome = Result<Hash, NotTaken>;

struct Waiter {
    until: Instant,
    answer: oneshot::Sender<Outcome>,
}

struct OpenCollection {
    transaction: SharedTransaction,
    collection: Collection,
    /// The user in whose queue the transaction waits.
    caller: Identity,
    waiters: Vec<Waiter>,
    /// Whether the transaction has all endorsements, and the Mempool was asked to take it.
    handed_on: bool,
    /// The end of the grace period, once that has begun.
    grace_until: Option<Instant>,
}

/// The collections that are under way.
pub struct Collections {
    by_id: BTreeMap<Hash, OpenCollection>,
    count: Budget<Identity>,
    kibibytes: Budget<Identity>,
    /// Transactions that are complete and not handed on yet.
    complete: Vec<SharedTransaction>,
    /// Transactions that this node itself must endorse.
    own: Vec<SharedTransaction>,
    /// Transactions whose grace period has no timer yet.
    in_grace: Vec<Hash>,
    late: LatePeers,
}

impl Default for Collections {
    fn default() -> Self {
        Self {
            by_id: BTreeMap::new(),
            count: Budget::new(MAX_COLLECTING),
            kibibytes: Budget::new(MAX_COLLECTING_KIB),
            complete: Vec::new(),
            own: Vec::new(),
            in_grace: Vec::new(),
            late: LatePeers::default(),
        }
    }
}

/// Room for one transaction. It is given back when the transaction is answered.
type Reservations = [Reservation<Identity>; 2];

impl Collections {
    fn room_for(
        &self,
        caller: &Identity,
        transaction: &SharedTransaction,
    ) -> Result<Reservations, Refusal> {
        let full = |full| match full {
            Full::Whole => Refusal::CollectingFull,
            Full::Quota => Refusal::CollectingShareFull(caller.clone()),
        };
        let kibibytes = transaction.size().div_ceil(1024);
        Ok([
            self.count.take(caller, 1).map_err(full)?,
            self.kibibytes.take(caller, kibibytes).map_err(full)?,
        ])
    }

    /// Whether an answer of this peer about this transaction is still needed.
    pub fn expects(&self, id: &Hash, peer: &Identity) -> bool {
        self.by_id.get(id).is_some_and(|one| !one.handed_on && one.collection.expects(peer))
    }
}

impl Handler<Collect> for Endorsement {
    type Result = ResponseFuture<Vec<Outcome>>;

    fn handle(
        &mut self,
        Collect { caller, transactions, within }: Collect,
        ctx: &mut Self::Context,
    ) -> Self::Result {
        let rows: usize =
            transactions.iter().filter(|one| one.is_batch()).map(|one| one.records()).sum();
        let until = Instant::now()
            + within.min(self.limits.collect + TIME_PER_ROW * rows.min(MAX_BATCH_RECORDS) as u32);

        let node = self.links.contents.node();
        let mut rooms = Vec::new();
        let mut fit = Vec::new();
        let refused: Vec<Option<Refusal>> = transactions
            .into_iter()
            .map(|transaction| {
                let checked = check_named_record(&node, &transaction);
                let checked = checked.unwrap_or_else(|error| fatal::stop(error));
                match checked.and_then(|()| self.collecting.room_for(&caller, &transaction)) {
                    Ok(room) => {
                        rooms.push(room);
                        fit.push(transaction);
                        None
                    }
                    Err(refusal) => Some(refusal),
                }
            })
            .collect();

        let collected = join_all(self.begin(&caller, fit, until, ctx));
        Box::pin(async move {
            let mut outcomes = collected.await.into_iter();
            drop(rooms);
            let answers = refused.into_iter().filter_map(|refused| match refused {
                Some(refusal) => Some(Err(refusal.into())),
                None => outcomes.next(),
            });
            answers.collect()
        })
    }
}

impl Endorsement {
    /// Begins a collection for each transaction, or joins the one that is under way. The answers
    /// come in the order given.
    fn begin(
        &mut self,
        caller: &Identity,
        transactions: Vec<SharedTransaction>,
        until: Instant,
        ctx: &mut Context<Self>,
    ) -> Vec<impl Future<Output = Outcome> + use<>> {
        let registry = self.links.members.registry();
        let mut answers = Vec::new();
        let mut changed = Vec::new();
        let mut waited = Vec::new();

        for transaction in transactions {
            let (answer, answered) = oneshot::channel();
            waited.push(transaction.id);
            let under_way = match self.collecting.by_id.entry(transaction.id) {
                Entry::Occupied(there) => {
                    let under_way = there.into_mut();
                    if under_way.collection.merge(&transaction, &registry) {
                        changed.push(transaction.id);
                    }
                    under_way
                }
                Entry::Vacant(free) => {
                    changed.push(transaction.id);
                    let caller = caller.clone();
                    let collection = Collection::new(&transaction);
                    free.insert(OpenCollection {
                        transaction,
                        collection,
                        caller,
                        waiters: vec![],
                        handed_on: false,
                        grace_until: None,
                    })
                }
            };

            under_way.waiters.push(Waiter { until, answer });
            answers.push(answered);
        }

        changed.iter().for_each(|id| self.proceed(id, &registry));
        self.after(ctx);

        if !waited.is_empty() {
            ctx.run_later(until.saturating_duration_since(Instant::now()), move |actor, ctx| {
                actor.time_is_over(&waited, ctx);
            });
        }

        let received = answers
            .into_iter()
            .map(|answered| async { answered.await.unwrap_or_else(|_| Err(unanswered())) });
        received.collect()
    }

    /// Takes the next step for a transaction. The caller must call [`Self::after`] afterwards.
    fn proceed(&mut self, id: &Hash, registry: &Registry) {
        let Some(under_way) = self.collecting.by_id.get_mut(id).filter(|one| !one.handed_on) else {
            return;
        };

        let me = &self.me;
        let connected = &self.connected;
        let can_be_asked = |peer: &Identity| peer == me || connected.contains(peer);
        match under_way.collection.next(registry, me, can_be_asked) {
            Next::Ask(peers) => {
                let caller = under_way.caller.clone();
                let transaction = under_way.transaction.clone();
                for peer in peers {
                    let Some(outbox) = self.outbox(&peer) else {
                        self.collecting.own.push(transaction.clone());
                        continue;
                    };

                    let bytes = transaction.bytes.clone();
                    // Only nodes that are to hold the content get it. A purge has no content.
                    match transaction.contents_for(registry.tenants(&peer.organisation)) {
                        contents if contents.is_empty() => outbox.propose(&caller, *id, bytes),
                        contents => outbox.propose_private(&caller, *id, bytes, contents),
                    }
                }
            }
            Next::Complete(endorsed) => {
                let now = Instant::now();
                let late = &mut self.collecting.late;
                if under_way.grace_until.is_some_and(|until| until <= now) {
                    under_way.collection.awaited_absentees().for_each(|peer| late.add(peer, now));
                }

                if under_way.collection.awaited_absentees().all(|peer| late.contains(peer, now)) {
                    under_way.handed_on = true;
                    self.collecting.complete.push(endorsed);
                } else if under_way.grace_until.is_none() {
                    under_way.grace_until = Some(now + GRACE);
                    self.collecting.in_grace.push(*id);
                }
            }
            Next::Unsatisfiable(refusal) => {
                let said = under_way.collection.said(registry, can_be_asked, false);
                self.end(id, Err(NotTaken { refusal, said }));
            }
        }
    }

    /// Sends the work that [`Self::proceed`] has queued: to peers, to the endorsing part of this
    /// node, and to the Mempool.
    fn after(&mut self, ctx: &mut Context<Self>) {
        self.flush_all(ctx);

        let own = mem::take(&mut self.collecting.own);
        if !own.is_empty() {
            let endorsed = self.endorse(
                self.me.clone(),
                own.into_iter()
                    .map(|transaction| Arrival { transaction, contents: None })
                    .collect(),
            );
            ctx.spawn(endorsed.map(|answers, actor: &mut Self, ctx: &mut Context<Self>| {
                let me = actor.me.clone();
                actor.answered(&me, answers, ctx);
            }));
        }

        let in_grace = mem::take(&mut self.collecting.in_grace);
        if !in_grace.is_empty() {
            ctx.run_later(GRACE, move |actor, ctx| actor.time_is_over(&in_grace, ctx));
        }

        let mut complete = mem::take(&mut self.collecting.complete);
        complete
            .extract_if(.., |one| one.is_share())
            .for_each(|share| self.countersign(share, ctx));
        self.hand_on(complete, ctx);
        self.show();
    }

    /// Gives transactions to the Mempool, and ends their collections with its answers.
    pub(super) fn hand_on(&self, complete: Vec<SharedTransaction>, ctx: &mut Context<Self>) {
        if !complete.is_empty() {
            let ids: Vec<Hash> = complete.iter().map(|transaction| transaction.id).collect();
            let taken = self.links.mempool.send(SubmitEndorsed(complete)).into_actor(self);
            ctx.spawn(taken.map(move |outcomes, actor: &mut Self, _: &mut Context<Self>| {
                for (id, outcome) in ids.iter().zip(answer_of(outcomes, "mempool")) {
                    actor.end(id, outcome.map_err(NotTaken::from));
                }
                actor.show();
            }));
        }
    }

    fn show(&self) {
        self.metrics.endorsements_collecting.set(self.collecting.by_id.len() as i64);
    }

    /// Ends a collection, and answers everybody who waits for it.
    pub(super) fn end(&mut self, id: &Hash, outcome: Outcome) {
        let Some(under_way) = self.collecting.by_id.remove(id) else { return };
        for peer in under_way.collection.expected().filter(|peer| **peer != self.me) {
            self.taken_back.add(peer.clone(), *id);
        }
        for waiter in under_way.waiters {
            // The caller may no longer wait for the answer.
            let _told = waiter.answer.send(outcome.clone());
        }
    }

    /// Takes the answers of a peer, or of the endorsing part of this node.
    pub(super) fn answered(
        &mut self,
        peer: &Identity,
        answers: Vec<Answer>,
        ctx: &mut Context<Self>,
    ) {
        let registry = self.links.members.registry();
        for Answer { id, verdict } in answers {
            if !self.collecting.expects(&id, peer) {
                // This node was still signing when another answer ended the collection.
                if *peer == self.me {
                    continue;
                }
                let asked = self.taken_back.take(peer, &id) || self.is_handed_on(&id, peer);
                if !asked {
                    self.pass_over(
                        peer,
                        UNASKED_ENDORSEMENT,
                        "answers about what it was not asked to endorse",
                    );
                }
                continue;
            }

            let Some(under_way) = self.collecting.by_id.get_mut(&id) else { continue };
            let endorsed = matches!(verdict, Verdict::Endorsed(_)) && *peer != self.me;
            let taken = under_way.collection.answered(peer, verdict, &registry);
            if *peer == self.me {
                // Unlike a peer, this node cannot be behind the gateway, so no later answer is
                // worth waiting for.
                under_way.collection.silent(peer);
            }

            match taken {
                Ok(()) if endorsed => drop(self.metrics.endorsements_collected.inc()),
                Ok(()) => {}
                Err(bad) => self.pass_over(
                    peer,
                    bad.kind(),
                    &format!("endorses {id}, but is skipped: {bad}"),
                ),
            }

            self.proceed(&id, &registry);
        }

        self.after(ctx);
    }

    /// Whether this peer was asked about a transaction that needs no more answers.
    fn is_handed_on(&self, id: &Hash, peer: &Identity) -> bool {
        self.collecting
            .by_id
            .get(id)
            .is_some_and(|one| one.handed_on && one.collection.expects(peer))
    }

    fn pass_over(&mut self, peer: &Identity, reason: &str, what: &str) {
        count(&self.metrics.messages_refused, reason);
        if let Some(more) = self.refusals.allow() {
            log::warn!(peer:%, reason, held_back = more; "{peer} {what}{more}");
        }
    }

    /// Handles the timeout of a request to `peer`. Other nodes of its organisation are asked to
    /// endorse the transactions that it has not answered.
    pub(super) fn answers_are_due(
        &mut self,
        peer: &Identity,
        asked: &[Hash],
        ctx: &mut Context<Self>,
    ) {
        self.give_up(peer, asked, Collection::silent, ctx);
    }

    pub(super) fn lost(&mut self, peer: &Identity, ctx: &mut Context<Self>) {
        let asked: Vec<Hash> = self.collecting.by_id.keys().copied().collect();
        self.give_up(peer, &asked, Collection::lost, ctx);
    }

    fn give_up(
        &mut self,
        peer: &Identity,
        ids: &[Hash],
        how: fn(&mut Collection, &Identity),
        ctx: &mut Context<Self>,
    ) {
        let registry = self.links.members.registry();
        for id in ids.iter().filter(|id| self.collecting.expects(id, peer)).collect::<Vec<_>>() {
            if let Some(under_way) = self.collecting.by_id.get_mut(id) {
                how(&mut under_way.collection, peer);
                self.proceed(id, &registry);
            }
        }
        self.after(ctx);
    }

    /// Refuses each submission whose deadline has passed, naming the missing endorsements. Also
    /// runs when a grace period ends.
    fn time_is_over(&mut self, ids: &[Hash], ctx: &mut Context<Self>) {
        let now = Instant::now();
        let registry = self.links.members.registry();
        for id in ids {
            let Some(under_way) = self.collecting.by_id.get_mut(id).filter(|one| !one.handed_on)
            else {
                continue;
            };
            let Some(refusal) = under_way.collection.lacking(&registry) else {
                // No endorsement is missing: the transaction has waited for absentees, or the
                // registry has changed.
                self.proceed(id, &registry);
                continue;
            };

            let can_be_asked = |peer: &Identity| *peer == self.me || self.connected.contains(peer);
            let said = under_way.collection.said(&registry, can_be_asked, true);
            let outcome = Err(NotTaken { refusal, said });

            let due = under_way.waiters.extract_if(.., |waiter| waiter.until <= now);
            due.for_each(|waiter| drop(waiter.answer.send(outcome.clone())));
            if under_way.waiters.is_empty() {
                self.end(id, outcome);
            }
        }

        self.after(ctx);
    }
}

/// The refusal for a submission that was dropped without an answer. This cannot happen while the
/// actor runs, because it answers every submission.
fn unanswered() -> NotTaken {
    Refusal::CollectingFull.into()
}
