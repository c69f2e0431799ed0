//! The Bookkeeper: maintains this node's copy of private books, checks their keepers' decisions,
//! and makes decisions if its own organisation is a keeper. [`minidlt_logic::books`] has the steps.
//! This task waits between them, and talks to the Mempool, the Signer and Custody.

use std::{
    collections::BTreeSet,
    mem,
    sync::Arc,
    time::{Duration, Instant},
};

use actix::{MailboxError, Recipient};

use minidlt_logic::{
    LocalNode,
    books::{Attempt, BookError, DECISION_LIFETIME_MILLIS, Follower, Keeper, Step, keep_decision},
};
use minidlt_protocol::{
    block::SharedTransaction,
    bookkeeping::DecisionDraft,
    registry::Registry,
    transaction::{Operation, TransactionBytes, id_of},
    types::{Hash, Height, Identity, Name, Timestamp},
};
use minidlt_services::{
    blocking,
    log_limit::LogLimit,
    members::Members,
    messages::{
        custody::FetchUndecided,
        mempool::{Admission, ListUndecided, Submit},
        network::GetPeers,
        signer::SignOperation,
    },
    metrics::Metrics,
    private_records::keeper_is_connected,
};
use minidlt_storage::{fatal, ledger::reader::Reader, vault::Vault};
use tokio::{sync::watch, time::sleep_until};

/// The time between two requests for the contents of undecided transactions, and between two
/// updates of the metrics.
const TICK: Duration = Duration::from_secs(1);

pub struct Links {
    pub reader: Reader,
    pub vault: Arc<Vault>,
    pub members: Members,
    pub undecided: Recipient<ListUndecided>,
    /// Changes with the transactions that this organisation is to decide.
    pub arrivals: watch::Receiver<()>,
    pub submit: Recipient<Submit>,
    pub signer: Recipient<SignOperation>,
    pub custody: Recipient<FetchUndecided>,
    pub peers: Recipient<GetPeers>,
}

impl Links {
    fn node(&self, now: Timestamp) -> LocalNode<'_> {
        LocalNode::new(&self.reader, &*self.vault, self.reader.registry(), now)
    }
}

pub struct Bookkeeper {
    me: Identity,
    links: Links,
    metrics: Arc<Metrics>,
    keeper: Keeper,
    started: Instant,
    /// The transaction that has waited longest for a keeper, and when this node found it to be the
    /// oldest.
    oldest: Option<(Hash, Instant)>,
    warnings: LogLimit,
}

impl Bookkeeper {
    pub fn new(me: Identity, links: Links, metrics: Arc<Metrics>) -> Self {
        Self {
            me,
            links,
            metrics,
            keeper: Keeper::default(),
            started: Instant::now(),
            oldest: None,
            warnings: LogLimit::default(),
        }
    }

    pub async fn run(mut self) {
        let has_keeper =
            |registry: &Arc<Registry>| registry.books.values().any(|book| book.keeper.is_some());
        if self.links.reader.registries().wait_for(has_keeper).await.is_ok() {
            // An error means that another actor has ended, which happens only when the node stops.
            let _ended = self.work().await;
        }
    }

    /// The main loop: follows committed decisions, decides waiting transactions, and sleeps until
    /// there is more to do.
    async fn work(&mut self) -> Result<(), MailboxError> {
        let mut searched = self.links.vault.searched();
        let mut tick = tokio::time::Instant::now();
        let mut follower = Follower::default();

        loop {
            let height = *searched.borrow_and_update();
            let has_more;
            (has_more, follower) = self.follow(follower, height).await;

            self.links.arrivals.borrow_and_update();
            self.decide(&follower.over_quota).await?;

            if tick <= tokio::time::Instant::now() {
                self.look_around(&follower).await?;
                tick = tokio::time::Instant::now() + TICK;
            }

            if !has_more {
                tokio::select! {
                    _ = searched.changed() => {}
                    changed = self.links.arrivals.changed() => changed.map_err(|_| MailboxError::Closed)?,
                    () = sleep_until(tick) => {}
                }
            }
        }
    }

    /// Runs one step of the follower on a blocking thread.
    async fn follow(&self, mut follower: Follower, searched: Height) -> (bool, Follower) {
        let reader = self.links.reader.clone();
        let vault = self.links.vault.clone();
        let members = self.links.members.clone();
        let started = self.started;

        blocking::or_stop(move || {
            let has_more = follower.step(&Step {
                node: &members.node(&reader, &*vault),
                searched,
                is_fetching: members.recovery().is_fetching(),
                uptime: &|| started.elapsed(),
            });
            (has_more.unwrap_or_else(|error| fatal::stop(error)), follower)
        })
        .await
    }

    async fn waiting(&self) -> Result<Vec<SharedTransaction>, MailboxError> {
        self.links.undecided.send(ListUndecided { holder: self.me.organisation.clone() }).await
    }

    /// Runs a round of the keeper, if this node is one.
    async fn decide(&mut self, over_quota: &BTreeSet<Name>) -> Result<(), MailboxError> {
        if !Keeper::runs_on(&self.me, &self.links.reader.registry()) {
            return Ok(());
        }

        let undecided = self.waiting().await?;
        let now = self.links.members.ledger_clock().now;
        let mut waiting = Keeper::candidates(&self.links.node(now), undecided);
        if self.keeper.may_have_groups(&waiting) {
            let labelled = self.with_keeper(now, move |keeper, node| {
                keeper.read_labels(node, &waiting).map(|()| waiting)
            });
            waiting = labelled.await;
        }

        let uptime = self.started.elapsed();
        let agenda = self.keeper.agenda(&self.links.node(now), waiting, over_quota, uptime);
        let Some(agenda) = agenda.unwrap_or_else(|error| fatal::stop(error)) else { return Ok(()) };

        let me = self.me.clone();
        let decided = self.with_keeper(now, move |keeper, node| keeper.decide(node, &me, agenda));
        let Some((draft, attempt)) = decided.await else { return Ok(()) };
        self.send(draft, attempt, now).await
    }

    /// Runs a step of the keeper on a blocking thread. A failure stops the node.
    async fn with_keeper<T: Send + 'static>(
        &mut self,
        now: Timestamp,
        step: impl FnOnce(&mut Keeper, &LocalNode<'_>) -> Result<T, BookError> + Send + 'static,
    ) -> T {
        let mut keeper = mem::take(&mut self.keeper);
        let reader = self.links.reader.clone();
        let vault = self.links.vault.clone();

        let result;
        (result, self.keeper) = blocking::or_stop(move || {
            let node = LocalNode::new(&reader, &*vault, reader.registry(), now);
            (step(&mut keeper, &node), keeper)
        })
        .await;
        result.unwrap_or_else(|error| fatal::stop(error))
    }

    /// Signs a decision, stores its extracts, and submits it.
    async fn send(
        &mut self,
        draft: DecisionDraft,
        attempt: Attempt,
        now: Timestamp,
    ) -> Result<(), MailboxError> {
        let expires = now.plus_millis(DECISION_LIFETIME_MILLIS);
        let operation = Operation::Decide(draft.decision.clone().into());
        let signed =
            self.links.signer.send(SignOperation { operation, created: now, expires }).await?;
        // The Signer has reported the failure, and a later round decides again.
        let Ok(signed) = signed else { return Ok(()) };
        let id = id_of(&self.links.reader.network(), &signed.body);

        let has_room =
            self.with_keeper(now, move |_, node| keep_decision(node, id, draft, expires));
        let failure = if has_room.await {
            let submit = Submit {
                caller: self.me.clone(),
                transactions: vec![TransactionBytes::from(&signed)],
            };
            let answer = self.links.submit.send(submit).await?.pop();
            answer
                .and_then(|answer| answer.and_then(Admission::admitted).err())
                .map(|refusal| refusal.to_string())
        } else {
            Some("the disk has no room for its extracts; free some".into())
        };

        if let Some((error, more)) = failure.and_then(|error| Some((error, self.warnings.allow()?)))
        {
            log::warn!(
                error, held_back = more;
                "a decision on private books cannot be sent: {error}{more}"
            );
        }

        self.keeper.sent(id, attempt, self.started.elapsed());
        Ok(())
    }

    /// Asks for the contents that are lacking, and sets the metrics.
    async fn look_around(&mut self, follower: &Follower) -> Result<(), MailboxError> {
        let mut waiting = self.waiting().await?;
        let peers = self.links.peers.send(GetPeers).await?;

        let first = waiting.first().map(|one| one.id);
        self.oldest = self.oldest.filter(|(id, _)| waiting.iter().any(|one| one.id == *id));
        self.oldest = self.oldest.or(first.map(|id| (id, Instant::now())));

        let registry = self.links.reader.registry();
        let is_away = |keeper: &&_| {
            registry.is_active(keeper) && !keeper_is_connected(keeper, &self.me, &peers, &registry)
        };
        self.metrics
            .decision_wait_seconds
            .set(self.oldest.map_or(0, |(_, since)| since.elapsed().as_secs() as i64));
        self.metrics
            .keepers_unreachable
            .set(follower.keepers.iter().filter(is_away).count() as i64);
        self.metrics.book_differences.set(follower.differences as i64);
        self.metrics.books_read_in_part.set(follower.read_in_part.len() as i64);

        waiting.retain(|one| self.keeper.lacks(&one.id));
        if waiting.is_empty() {
            Ok(())
        } else {
            self.links.custody.send(FetchUndecided(waiting)).await
        }
    }
}
