//! The rounds in which a keeper's node decides waiting transactions.
//!
//! ```text
//! candidates ─▶ read_labels ─▶ agenda ─▶ decide ─▶ (sign) ─▶ keep_decision ─▶ (submit) ─▶ sent
//! ```
//!
//! Only `read_labels`, `decide` and `keep_decision` use the disk much. A node has one decision under
//! way. If two nodes of a keeper decide at once, the ledger takes one of them.

use std::{collections::BTreeSet, time::Duration};

use minidlt_protocol::{
    block::SharedTransaction,
    bookkeeping::{DecisionDraft, KeeperChecks, Round, WaitingGroups},
    decision::{Basis, KeeperEntry},
    private::ContentId,
    registry::{NodeRole, Registry},
    types::{Hash, Identity, Name, Timestamp},
};

use super::{error::BookError, turns::Turns};
use crate::{LocalNode, stores::New};

pub const DECISION_LIFETIME_MILLIS: u64 = 60_000;
/// Limit: how long a keeper's decision waits for a block. Then its transactions are decided again.
const DECIDE_AGAIN: Duration = Duration::from_secs(5);

#[derive(Clone, Default)]
pub struct Keeper {
    under_way: Option<SentDecision>,
    turns: Turns,
    groups: WaitingGroups,
    /// The transactions for which the last round lacked a content.
    lacking: BTreeSet<Hash>,
}

/// What the next decision is about.
pub struct Agenda {
    basis: Basis,
    pub transactions: Vec<SharedTransaction>,
}

/// What a keeper remembers of a decision until it has ended.
#[derive(Clone)]
pub struct Attempt {
    /// The value of [`KeeperEntry::last`] when the decision was made.
    follows: Hash,
    transactions: Vec<Hash>,
    /// The organisations of the transactions' authors.
    served: BTreeSet<Name>,
}

#[derive(Clone)]
struct SentDecision {
    id: Hash,
    attempt: Attempt,
    sent: Duration,
}

impl Keeper {
    /// Whether this node is a peer of a keeper. No other has rounds.
    pub fn runs_on(me: &Identity, registry: &Registry) -> bool {
        registry.active_node(me).is_some_and(|node| node.roles.contains(&NodeRole::Peer))
            && registry.books.values().any(|book| book.keeper.as_ref() == Some(&me.organisation))
    }

    /// Those of the undecided transactions that this node could decide now.
    pub fn candidates(
        node: &LocalNode<'_>,
        mut undecided: Vec<SharedTransaction>,
    ) -> Vec<SharedTransaction> {
        undecided.retain(|one| {
            one.check_time(node.now).is_ok() && one.keeper(&node.registry) == Some(node.own())
        });
        undecided
    }

    /// Whether a round needs [`Self::read_labels`].
    pub fn may_have_groups(&self, candidates: &[SharedTransaction]) -> bool {
        !candidates.iter().all(|one| self.groups.is_unlabelled(&one.id))
    }

    /// Finds the groups that the authors have labelled. The node's time only measures how long an
    /// incomplete one has waited.
    pub fn read_labels(
        &mut self,
        node: &LocalNode<'_>,
        candidates: &[SharedTransaction],
    ) -> Result<(), BookError> {
        let candidates = candidates.iter().map(|one| &***one);
        Ok(node.bookkeeping(|books| self.groups.update(candidates, books, node.now))?)
    }

    /// Chooses what is decided next, unless a decision is under way.
    ///
    /// Transactions of the organisations in `over_quota` keep waiting, even if they were endorsed
    /// within the quota, because a small record can cause a large extract.
    pub fn agenda(
        &mut self,
        node: &LocalNode<'_>,
        mut waiting: Vec<SharedTransaction>,
        over_quota: &BTreeSet<Name>,
        uptime: Duration,
    ) -> Result<Option<Agenda>, BookError> {
        // An incomplete group takes nobody's turn. But a transaction that joins its group late must
        // not void the decision made without it.
        let decided = self.under_way.as_ref().map_or(&[][..], |own| &own.attempt.transactions);
        waiting.retain(|one| !self.groups.is_held(&one.id) || decided.contains(&one.id));

        let is_under_way = self.is_under_way(node, &waiting, uptime)?;
        waiting.retain(|one| !over_quota.contains(&one.author.organisation));
        if is_under_way || waiting.is_empty() {
            return Ok(None);
        }

        // The state shows a block a moment before the registry and the index can. That block starts
        // the next round.
        let basis = Basis::read(&*node.state, node.own())?;
        if basis.moment().is_some_and(|moment| moment.height > node.ledger.head().height) {
            return Ok(None);
        }

        let ready = authors(waiting.iter().filter(|one| !self.lacks(&one.id)));
        let served = self.turns.next(&ready, uptime);
        waiting.retain(|one| {
            served.contains(&one.author.organisation) || !ready.contains(&one.author.organisation)
        });
        Ok(Some(Agenda { basis, transactions: waiting }))
    }

    /// Whether this node's last decision is still worth waiting for. If not, notes how it has
    /// ended.
    fn is_under_way(
        &mut self,
        node: &LocalNode<'_>,
        waiting: &[SharedTransaction],
        uptime: Duration,
    ) -> Result<bool, BookError> {
        let Some(own) = self.under_way.take() else { return Ok(false) };
        let Attempt { follows, transactions, served } = &own.attempt;
        let ids: BTreeSet<_> = waiting.iter().map(|one| &one.id).collect();

        if KeeperEntry::read(&*node.state, node.own())?.last != *follows {
            if node.ledger.locate(&own.id)?.is_some() {
                self.turns.committed(served, uptime);
            }
        } else if uptime > own.sent + DECIDE_AGAIN
            || !transactions.iter().all(|id| ids.contains(id))
        {
            self.turns.voided(own.attempt.served, uptime);
        } else if !self.turns.gives_way(served, &authors(waiting.iter()), uptime) {
            self.under_way = Some(own);
        }

        Ok(self.under_way.is_some())
    }

    /// Drafts a decision, unless all transactions must wait. The node's registry must have been
    /// read after the agenda was made.
    pub fn decide(
        &mut self,
        node: &LocalNode<'_>,
        me: &Identity,
        Agenda { basis, transactions: waiting }: Agenda,
    ) -> Result<Option<(DecisionDraft, Attempt)>, BookError> {
        // The mempool may learn of a block later than the keeper, and so still list committed
        // transactions.
        let ids: Vec<_> = waiting.iter().map(|one| one.id).collect();
        let committed = node.ledger.contain(&ids)?;
        let open = waiting.iter().zip(committed).filter(|(_, is_committed)| !is_committed);
        let open: Vec<_> = open.map(|(transaction, _)| &***transaction).collect();

        let contents = node.vault.contents_for(node.own(), &node.state);
        let has_passed = |id: &Hash| node.vault.checks().has_passed(id, &node.registry);
        let checks = KeeperChecks::new(&basis, &*contents, &has_passed);
        let round = node
            .bookkeeping(|books| books.decide_checked(me, open, &self.groups, node.now, &checks));

        // The follower's next step rebuilds the books.
        if round.is_err() && node.vault.books().is_damaged() {
            return Ok(None);
        }
        let Round { draft, lacking } = round?;
        self.lacking = lacking.into_iter().collect();
        let Some(draft) = draft else { return Ok(None) };

        let transactions = draft.decision.transactions.clone();
        let decided: BTreeSet<_> = transactions.iter().collect();
        let served = authors(waiting.iter().filter(|one| decided.contains(&one.id)));
        Ok(Some((draft, Attempt { follows: basis.keeper.last, transactions, served })))
    }

    /// Notes a signed decision as under way, even if it could not be submitted. So the next
    /// attempt comes only after a pause.
    pub fn sent(&mut self, id: Hash, attempt: Attempt, uptime: Duration) {
        self.under_way = Some(SentDecision { id, attempt, sent: uptime });
    }

    /// Whether the last round lacked a content for this transaction.
    pub fn lacks(&self, transaction: &Hash) -> bool {
        self.lacking.contains(transaction)
    }
}

/// Keeps the extracts of the node's own signed decision, and spares its audit the checks that it has
/// just made. Returns whether the disk had room. If not, the decision must not be submitted.
pub fn keep_decision(
    node: &LocalNode<'_>,
    id: Hash,
    draft: DecisionDraft,
    expires: Timestamp,
) -> Result<bool, BookError> {
    node.vault.checks().add_passed(id, &node.registry);
    Ok(node.vault.keep_extracts(&extracts_of(id, node.own(), draft, expires))?)
}

/// The extracts of the decision that was signed as transaction `id`.
pub fn extracts_of(id: Hash, keeper: &Name, draft: DecisionDraft, expires: Timestamp) -> Vec<New> {
    let records = draft.decision.records(id, keeper).zip(draft.extracts);
    records
        .map(|((record, private), content)| New {
            id: ContentId { record, root: private.root },
            by: keeper.clone(),
            expires,
            content,
        })
        .collect()
}

fn authors<'a>(transactions: impl Iterator<Item = &'a SharedTransaction>) -> BTreeSet<Name> {
    transactions.map(|one| one.author.organisation.clone()).collect()
}
