//! The Bookkeeper: maintains this node's copy of private books, checks their keepers' decisions,
//! and makes decisions if its own organisation is a keeper.
//!
//! A *decision* is a keeper's verdict on waiting transactions. An *extract* says what a decision
//! does to one organisation's accounts. Extracts are stored with other private contents, in the
//! *vault*.
//!
//! ```text
//! committed decision ─▶ recomputed from the records ─▶ the node's books ─▶ API
//!                                                            │
//! Mempool ── undecided ──▶ decision ◀────────────────────────┘
//!    ▲                        │ its extracts go to the vault first
//!    └──────── Signer ◀───────┘
//! ```
//!
//! A node has one decision under way. If two nodes of a keeper decide at once, the ledger takes one
//! of them.

mod follower;
mod store;
mod turns;

use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, Instant},
};

use actix::{MailboxError, Recipient};

use minidlt_logic::{
    LocalNode,
    stores::{BookStore as _, VaultStore as _},
};
use minidlt_protocol::{
    block::SharedTransaction,
    bookkeeping::{DecisionDraft, KeeperChecks, Round, WaitingGroups},
    decision::{Basis, KeeperEntry},
    private::ContentId,
    registry::{NodeRole, Registry},
    state::StateError,
    transaction::{Operation, TransactionBytes, id_of},
    types::{Hash, Identity, Name, Timestamp},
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
use minidlt_storage::{
    fatal,
    ledger::reader::Reader,
    vault::{New, Vault},
};
use tokio::{sync::watch, time::sleep_until};

use self::{follower::Follower, turns::Turns};

const DECISION_LIFETIME_MILLIS: u64 = 60_000;
/// Limit: how long a keeper's decision waits for a block. Then its transactions are decided again.
const DECIDE_AGAIN: Duration = Duration::from_secs(5);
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

pub struct Bookkeeper {
    me: Identity,
    links: Links,
    metrics: Arc<Metrics>,
    under_way: Option<OwnDecision>,
    turns: Turns,
    groups: Arc<WaitingGroups>,
    /// The transactions for which the last round lacked a content.
    lacking: BTreeSet<Hash>,
    /// The transaction that has waited longest for a keeper, and when this node found it to be the
    /// oldest.
    oldest: Option<(Hash, Instant)>,
    warnings: LogLimit,
}

struct OwnDecision {
    id: Hash,
    /// The value of [`KeeperEntry::last`] when this decision was made.
    follows: Hash,
    transactions: Vec<Hash>,
    /// The organisations of the transactions' authors.
    served: BTreeSet<Name>,
    sent: Instant,
}

impl Bookkeeper {
    pub fn new(me: Identity, links: Links, metrics: Arc<Metrics>) -> Self {
        Self {
            me,
            links,
            metrics,
            under_way: None,
            turns: Turns::default(),
            groups: Arc::default(),
            lacking: BTreeSet::new(),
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
        let mut follower = Follower::new(
            self.links.reader.clone(),
            self.links.vault.clone(),
            self.links.members.clone(),
        );

        loop {
            let height = *searched.borrow_and_update();
            let has_more;
            (has_more, follower) =
                blocking::or_stop(move || (follower.step(height), follower)).await;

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

    async fn waiting(&self) -> Result<Vec<SharedTransaction>, MailboxError> {
        self.links.undecided.send(ListUndecided { holder: self.me.organisation.clone() }).await
    }

    /// Decides waiting transactions, if this node is a peer of a keeper and has no decision under
    /// way.
    ///
    /// Transactions of the organisations in `over_quota` keep waiting, even if they were endorsed
    /// within the quota, because a small record can cause a large extract.
    async fn decide(&mut self, over_quota: &BTreeSet<Name>) -> Result<(), MailboxError> {
        let registry = self.links.reader.registry();
        let own = &self.me.organisation;
        let is_peer =
            registry.active_node(&self.me).is_some_and(|node| node.roles.contains(&NodeRole::Peer));
        if !is_peer || registry.books.values().all(|book| book.keeper.as_ref() != Some(own)) {
            return Ok(());
        }

        let mut waiting = self.waiting().await?;
        let now = self.links.members.ledger_clock().now;
        waiting.retain(|one| one.check_time(now).is_ok() && one.keeper(&registry) == Some(own));
        let mut waiting = self.without_incomplete_groups(waiting, now).await;
        let is_under_way = self.is_under_way(&waiting);
        waiting.retain(|transaction| !over_quota.contains(&transaction.author.organisation));
        if is_under_way || waiting.is_empty() {
            return Ok(());
        }

        let basis = Basis::read(&*self.links.reader.state(), &self.me.organisation)
            .unwrap_or_else(|error| fatal::stop(error));
        // The state shows a block a moment before the registry and the index can. That block starts
        // the next round.
        if basis.moment().is_some_and(|moment| moment.height > self.links.reader.head().height) {
            return Ok(());
        }

        let registry = self.links.reader.registry();
        let follows = basis.keeper.last;
        let ready = authors(waiting.iter().filter(|one| !self.lacking.contains(&one.id)));
        let served = self.turns.next(&ready, Instant::now());
        waiting.retain(|one| {
            served.contains(&one.author.organisation) || !ready.contains(&one.author.organisation)
        });

        let groups = self.groups.clone();
        let candidates = waiting.clone();
        let vault = self.links.vault.clone();
        let reader = self.links.reader.clone();
        let me = self.me.clone();
        let round = blocking::or_stop(move || -> Result<Round, StateError> {
            // The Mempool may learn of a block later than the Bookkeeper, and so still list
            // committed transactions.
            let committed = reader.contain(&waiting.iter().map(|one| one.id).collect::<Vec<_>>());
            let committed = committed.unwrap_or_else(|error| fatal::stop(error));
            let open = waiting.iter().zip(committed).filter(|(_, is_committed)| !is_committed);
            let open: Vec<_> = open.map(|(transaction, _)| &***transaction).collect();

            let state = reader.state();
            let contents = vault.contents(&me.organisation, &state);
            let has_passed = |id: &Hash| vault.checks().has_passed(id, &registry);
            let checks = KeeperChecks::new(&basis, &contents, &has_passed);
            LocalNode::new(&reader, &*vault, registry.clone(), now)
                .bookkeeping(|books| books.decide_checked(&me, open, &groups, now, &checks))
        });

        match round.await {
            Ok(Round { draft, lacking }) => {
                self.lacking = lacking.into_iter().collect();
                let Some(draft) = draft else { return Ok(()) };
                let decided: BTreeSet<_> = draft.decision.transactions.iter().collect();
                let served = authors(candidates.iter().filter(|one| decided.contains(&one.id)));
                self.send(draft, follows, served, now).await
            }
            // The follower's next step rebuilds the books.
            Err(_) if self.links.vault.books.is_damaged() => Ok(()),
            Err(error) => fatal::stop(error),
        }
    }

    /// Removes the transactions that wait for the rest of a group, as labelled by their authors.
    /// This happens before turns are given, so that they take nobody's turn. A later tick ends
    /// their wait.
    async fn without_incomplete_groups(
        &mut self,
        mut waiting: Vec<SharedTransaction>,
        now: Timestamp,
    ) -> Vec<SharedTransaction> {
        if !waiting.iter().all(|transaction| self.groups.is_unlabelled(&transaction.id)) {
            let mut groups = Arc::unwrap_or_clone(std::mem::take(&mut self.groups));
            let vault = self.links.vault.clone();
            let reader = self.links.reader.clone();
            let listed = waiting.clone();
            let updated = blocking::or_stop(move || {
                let listed = listed.iter().map(|transaction| &***transaction);
                let outcome = LocalNode::new(&reader, &*vault, reader.registry(), now)
                    .bookkeeping(|books| groups.update(listed, books, now));
                outcome.map(|()| groups)
            });
            self.groups = Arc::new(updated.await.unwrap_or_else(|error| fatal::stop(error)));
        }

        // A transaction that joins its group late must not void the decision made without it.
        let decided = self.under_way.as_ref().map_or(&[][..], |own| &own.transactions);
        waiting.retain(|transaction| {
            !self.groups.is_held(&transaction.id) || decided.contains(&transaction.id)
        });
        waiting
    }

    /// Whether this node's last decision is still worth waiting for. If not, notes how it has
    /// ended.
    fn is_under_way(&mut self, waiting: &[SharedTransaction]) -> bool {
        let Some(own) = self.under_way.take() else { return false };
        let keeper = KeeperEntry::read(&*self.links.reader.state(), &self.me.organisation);
        let ids: BTreeSet<_> = waiting.iter().map(|one| &one.id).collect();
        let now = Instant::now();

        if keeper.unwrap_or_else(|error| fatal::stop(error)).last != own.follows {
            if self.links.reader.contains(&own.id).unwrap_or_else(|error| fatal::stop(error)) {
                self.turns.committed(&own.served, now);
            }
        } else if own.sent.elapsed() > DECIDE_AGAIN
            || !own.transactions.iter().all(|id| ids.contains(id))
        {
            self.turns.voided(own.served, now);
        } else if !self.turns.gives_way(&own.served, &authors(waiting.iter()), now) {
            self.under_way = Some(own);
        }

        self.under_way.is_some()
    }

    /// Signs a decision, stores its extracts, submits it, and records it as under way.
    async fn send(
        &mut self,
        DecisionDraft { decision, extracts }: DecisionDraft,
        follows: Hash,
        served: BTreeSet<Name>,
        now: Timestamp,
    ) -> Result<(), MailboxError> {
        let own = &self.me.organisation;
        let expires = now.plus_millis(DECISION_LIFETIME_MILLIS);
        let operation = Operation::Decide(decision.clone().into());
        let signed =
            self.links.signer.send(SignOperation { operation, created: now, expires }).await?;
        // The Signer has reported the failure, and a later round decides again.
        let Ok(signed) = signed else { return Ok(()) };
        let id = id_of(&self.links.reader.network(), &signed.body);
        self.links.vault.checks().add_passed(id, &self.links.reader.registry());

        let records = decision.records(id, own).zip(extracts);
        let new: Vec<_> = records
            .map(|((record, private), content)| New {
                id: ContentId { record, root: private.root },
                by: own.clone(),
                expires,
                content,
            })
            .collect();

        let vault = self.links.vault.clone();
        let failure = if blocking::or_stop(move || vault.keep_extracts(&new))
            .await
            .unwrap_or_else(|error| fatal::stop(error))
        {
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

        let transactions = decision.transactions;
        self.under_way =
            Some(OwnDecision { id, follows, transactions, served, sent: Instant::now() });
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

        waiting.retain(|one| self.lacking.contains(&one.id));
        if waiting.is_empty() {
            Ok(())
        } else {
            self.links.custody.send(FetchUndecided(waiting)).await
        }
    }
}

fn authors<'a>(transactions: impl Iterator<Item = &'a SharedTransaction>) -> BTreeSet<Name> {
    transactions.map(|one| one.author.organisation.clone()).collect()
}
