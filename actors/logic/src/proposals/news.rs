//! Which proposals a node announces, and which it submits. All nodes may try to submit a complete
//! one: only the author's gateways succeed.

use std::{collections::BTreeSet, mem, sync::Arc};

use minidlt_protocol::{
    block::SharedTransaction,
    proposals::Proposal,
    types::{Hash, RulesVersion},
};

use super::store::ProposalStore;

/// Follows the changes of a store. A restart forgets it, so that all proposals are news again.
#[derive(Clone, Default)]
pub struct Follower {
    /// The number of the last change that it has returned.
    seen: u64,
    /// The proposals that need no more signatures of people, and are not on the ledger yet.
    complete: BTreeSet<Hash>,
    /// The version of the rules that was in force at the last call.
    rules: Option<RulesVersion>,
}

pub struct News {
    /// To be announced to the other nodes.
    pub changed: Vec<Arc<Proposal>>,
    /// To be submitted.
    pub complete: Vec<SharedTransaction>,
}

impl Follower {
    /// Call this after each block, and after each change of the store.
    pub fn news(&mut self, store: &dyn ProposalStore, rules: RulesVersion) -> News {
        let changed: Vec<_> = {
            let proposals = store.now();
            let seen = mem::replace(&mut self.seen, proposals.changes().all);
            proposals.since(seen).cloned().collect()
        };
        let mut complete = changed.iter().filter_map(|proposal| self.note(proposal)).collect();

        // The former rules may have kept complete proposals waiting.
        if self.rules.replace(rules).is_some_and(|former| former != rules) {
            complete = self.submit_again(store);
        }
        News { changed, complete }
    }

    /// Returns all complete proposals. A peer that was missing may be back, or the mempool may have
    /// room again.
    pub fn submit_again(&mut self, store: &dyn ProposalStore) -> Vec<SharedTransaction> {
        let ids = mem::take(&mut self.complete);
        ids.iter().filter_map(|id| self.note(&*store.get(id)?)).collect()
    }

    /// The proposals that the next block may commit.
    pub fn submitted(&self) -> Vec<Hash> {
        self.complete.iter().copied().collect()
    }

    /// Returns the transaction of a proposal if it is complete.
    fn note(&mut self, proposal: &Proposal) -> Option<SharedTransaction> {
        if !proposal.is_complete() {
            self.complete.remove(&proposal.id());
            return None;
        }

        self.complete.insert(proposal.id());
        proposal.waiting().cloned()
    }
}
