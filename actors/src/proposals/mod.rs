//! Proposals: transactions that wait for the endorsements of people
//! ([`minidlt_protocol::proposals`]). This actor has them verified, passes them on (`exchange`),
//! has them reviewed, and submits them when everybody who was asked has signed.
//!
//! ```text
//! API ──── Propose ──▶ verified ──▶ Inbox: kept, on disk ──▶ told to the other nodes that may know
//! peers ── Copies ───▶    │           ▲                  └─▶ complete ──▶ Mempool, or Endorsement if only peers are missing
//! blocks, time ───────────────────────┘ reviewed
//! ```

mod exchange;

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use actix::{
    Actor, ActorFutureExt, AsyncContext, Context, Handler, Recipient, ResponseActFuture,
    WrapFuture, fut,
};
use actix_rt::time::sleep;
use minidlt_logic::proposals::{Follower, News};
use minidlt_protocol::{
    block::{Head, SharedTransaction},
    proposals::{Changes, NotKept, Proposal, divide},
    transaction::{Refusal, TransactionBytes},
    types::{Hash, Identity},
};
use minidlt_services::{
    messages::{
        custody::FetchAttachments,
        endorsement::Collect,
        mempool::{Admission, Submit},
        proposals::Propose,
        signer::SignMessage,
        sync::Progress,
        verifier::{Rules, VerifyTransactions},
    },
    metrics::Metrics,
    proposals::{Depth, Inbox},
    submission::Submission,
};
use minidlt_storage::fatal;
use tokio::sync::watch;

use self::exchange::Exchange;
use crate::{
    check_queue::{Amount, CheckQueue, CheckResults, Owner},
    mailbox::answer_of,
    verifier::refuse_on_panic,
};

/// How often other nodes are reminded, complete proposals are submitted again, and the time is
/// looked at.
const LOOK_EVERY: Duration = Duration::from_secs(60);
/// Limit: after a review of all proposals, the next waits 20 times as long as that took, within
/// these bounds.
const REST: [Duration; 2] = [Duration::from_millis(100), Duration::from_secs(10)];

pub struct Links {
    pub inbox: Arc<Inbox>,
    pub progress: watch::Receiver<Progress>,
    /// The verifiers that run on one thread for each core.
    pub verifiers: Recipient<VerifyTransactions>,
    /// The verifier that runs on this actor's own thread.
    pub near: Recipient<VerifyTransactions>,
    pub signer: Recipient<SignMessage>,
    pub mempool: Recipient<Submit>,
    pub endorsement: Recipient<Collect>,
    pub custody: Recipient<FetchAttachments>,
}

pub struct Proposals {
    links: Links,
    metrics: Arc<Metrics>,
    checking: CheckQueue,
    connected: BTreeMap<Identity, Exchange>,
    follower: Follower,
    /// The last proposal that the other nodes were reminded of.
    reminded: Option<Hash>,
}

impl Proposals {
    pub fn new(links: Links, metrics: Arc<Metrics>) -> Self {
        let checking =
            CheckQueue::new(links.verifiers.clone(), links.near.clone(), Rules::Proposed);
        let connected = BTreeMap::new();
        Self { links, metrics, checking, connected, follower: Follower::default(), reminded: None }
    }

    /// Has transactions verified, then runs `keep` with the results on a blocking thread.
    fn verify<T: Send + 'static>(
        &mut self,
        owner: Owner,
        transactions: &[TransactionBytes],
        keep: impl FnOnce(&Inbox, CheckResults) -> T + Send + 'static,
    ) -> ResponseActFuture<Self, T> {
        let checked = self.checking.check(&owner, transactions, None);
        let amount = Amount::of(transactions);
        let inbox = self.links.inbox.clone();
        let kept = async move {
            let checked = checked.await;
            blocking(&inbox, move |inbox| keep(inbox, checked)).await
        };

        Box::pin(kept.into_actor(self).map(move |kept, actor, _| {
            actor.checking.ended(&owner, amount);
            kept
        }))
    }

    /// Reacts to each block and each change of the proposals: ends the complete proposals that were
    /// committed, and passes on the changes.
    fn follow(
        &self,
        (mut changes, mut heads): (watch::Receiver<Changes>, watch::Receiver<Head>),
        ctx: &mut Context<Self>,
    ) {
        let inbox = self.links.inbox.clone();
        let complete = self.follower.submitted();
        let news = async move {
            let changed = tokio::select! {
                changed = changes.changed() => changed,
                changed = heads.changed() => {
                    if !complete.is_empty() {
                        end_committed(&inbox, complete).await;
                    }
                    changed
                }
            };
            (changed.is_ok(), (changes, heads))
        };

        ctx.spawn(news.into_actor(self).map(|(goes_on, news), actor, ctx| {
            actor.tell_news(ctx);
            // Without the Store, there are no more blocks.
            if goes_on {
                actor.follow(news, ctx);
            }
        }));
    }

    /// Announces the changed proposals to the other nodes, and submits the complete ones.
    fn tell_news(&mut self, ctx: &mut Context<Self>) {
        let inbox = &self.links.inbox;
        let News { changed, complete } =
            self.follower.news(&*inbox.store, inbox.members.registry().rules);
        self.tell_all(&changed, ctx);
        complete.into_iter().for_each(|transaction| self.submit(transaction, ctx));
    }

    fn submit(&self, proposal: SharedTransaction, ctx: &mut Context<Self>) {
        let id = proposal.id;
        let caller = proposal.author.clone();
        let mempool = self.links.mempool.clone();
        let endorsement = self.links.endorsement.clone();
        let inbox = self.links.inbox.clone();

        let submitted = async move {
            let submit =
                Submit { caller: caller.clone(), transactions: vec![proposal.bytes.clone()] };
            let refusal = match answer_of(mempool.send(submit).await, "mempool").pop() {
                Some(Ok(Admission::Admitted(_))) | None => return,
                Some(Err(refusal)) => refusal,
                Some(Ok(Admission::LacksEndorsements { transaction, .. })) => {
                    let collect =
                        Collect { caller, transactions: vec![transaction], within: Duration::MAX };
                    match answer_of(endorsement.send(collect).await, "endorsement").pop() {
                        Some(Err(not_taken)) => not_taken.refusal,
                        _ => return,
                    }
                }
            };

            match refusal {
                Refusal::AlreadyPending => {}
                // The transaction was committed before its last signature reached this node.
                Refusal::AlreadyCommitted => end_committed(&inbox, vec![id]).await,
                _ => {
                    let kind = refusal.kind();
                    log::debug!(
                        transaction:% = id, kind;
                        "proposal {id} is not submitted by this node: {kind}"
                    );
                }
            }
        };

        ctx.spawn(submitted.into_actor(self));
    }

    fn submit_again(&mut self, ctx: &mut Context<Self>) {
        for transaction in self.follower.submit_again(&*self.links.inbox.store) {
            self.submit(transaction, ctx);
        }
    }
}

async fn end_committed(inbox: &Arc<Inbox>, ids: Vec<Hash>) {
    warn_of(blocking(inbox, move |inbox| inbox.decide(|inbox| inbox.end_committed(&ids))).await);
}

/// Reviews all proposals after blocks and changes, with pauses so that reviews take only a small
/// share of the time. Ends when there are no more blocks.
async fn review(inbox: Arc<Inbox>, mut progress: watch::Receiver<Progress>) -> Option<()> {
    let mut changes = inbox.store.changes();
    let mut heads = inbox.members.heads();
    let mut depth = Depth::Vault;
    let mut looked = Instant::now();

    loop {
        progress.wait_for(|now| *now == Progress::CaughtUp).await.map(drop).ok()?;

        let began = Instant::now();
        if depth == Depth::Vault || inbox.store.now().after(None).next().is_some() {
            warn_of(blocking(&inbox, move |inbox| inbox.review(depth)).await);
        }
        sleep((began.elapsed() * 20).clamp(REST[0], REST[1])).await;

        depth = tokio::select! {
            biased;
            () = sleep(LOOK_EVERY.saturating_sub(looked.elapsed())) => Depth::Vault,
            changed = heads.changed() => changed.ok().map(|()| Depth::Ledger)?,
            changed = changes.changed() => changed.ok().map(|()| Depth::Contents)?,
        };
        if looked.elapsed() >= LOOK_EVERY {
            depth = Depth::Vault;
            looked = Instant::now();
        }
    }
}

fn blocking<T, W>(inbox: &Arc<Inbox>, work: W) -> impl Future<Output = T> + use<T, W>
where
    T: Send + 'static,
    W: FnOnce(&Inbox) -> T + Send + 'static,
{
    let inbox = inbox.clone();
    minidlt_services::blocking::or_stop(move || work(&inbox))
}

/// Logs a failed change of a proposal. The next review finds the unwritten change again.
fn warn_of(written: Result<(), NotKept>) {
    written.unwrap_or_else(|error| log::warn!(error:%; "a change of a proposal: {error}"));
}

impl Actor for Proposals {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        let inbox = self.links.inbox.clone();
        let news = (inbox.store.changes(), inbox.members.heads());
        self.tell_news(ctx);
        self.follow(news, ctx);
        self.follow_progress(self.links.progress.clone(), ctx);

        ctx.spawn(
            review(inbox, self.links.progress.clone()).into_actor(self).map(|_ended, _, _| ()),
        );
        ctx.run_interval(LOOK_EVERY, |actor, ctx| {
            actor.remind(ctx);
            actor.submit_again(ctx);
        });
    }
}

impl Handler<Propose> for Proposals {
    type Result = ResponseActFuture<Self, Result<Arc<Proposal>, NotKept>>;

    fn handle(
        &mut self,
        Propose { by, submission }: Propose,
        _: &mut Self::Context,
    ) -> Self::Result {
        let Submission { transaction, content } = submission;
        let ready = self.checking.room_for(&by.identity, 1);
        let (place, (bare, endorsements)) =
            match ready.and_then(|place| Ok((place, refuse_on_panic(|| divide(&transaction))?))) {
                Ok(ready) => ready,
                Err(refusal) => return Box::pin(fut::ready(Err(refusal.into()))),
            };

        self.verify(Owner::User(by.identity.clone()), &[bare], move |inbox, mut verified| {
            let _place = place;
            let bare = verified
                .pop()
                .unwrap_or_else(|| fatal::stop("there is no answer about a proposal"))?;
            refuse_on_panic(|| inbox.propose(&by, (bare, &endorsements), content))
        })
    }
}
