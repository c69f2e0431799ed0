//! Ends the proposals that are committed, have expired or can no longer succeed, destroys their
//! contents, and forgets them after a while.

use std::sync::Arc;

use minidlt_logic::stores::VaultNotes as _;
use minidlt_logic::{intake::check_contents, stores::VaultStore as _};
use minidlt_protocol::{
    proposals::{NotKept, Outcome, Proposal},
    types::{Hash, Timestamp},
};

use super::{Inbox, sure};

/// Limit: the time for the attachments of a new proposal to arrive. Then what has come of it is
/// destroyed.
const ARRIVAL_MILLIS: u64 = 3_600_000;

/// How much a review reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Depth {
    /// Nothing of the ledger, which has no new block.
    Contents,
    Ledger,
    /// Also whether contents are lost.
    Vault,
}

impl Inbox {
    /// Looks at all proposals. The ledger must have caught up: by an old one, good ones would fail.
    pub fn review(&self, depth: Depth) -> Result<(), NotKept> {
        // This node's clock alone may be wrong, and must not decide what is lost for good.
        let time = self
            .members
            .agreed_time()
            .unwrap_or_else(|| self.ledger.head().created.min(self.now()));
        let all = self.store.now().all();
        for proposal in all {
            let judged = (depth >= Depth::Ledger).then(|| self.judged(&proposal, time)).flatten();
            self.discard_content(
                &*judged.map_or(Ok(proposal.clone()), |judged| self.replace(&proposal, judged))?,
                time,
            );
        }
        if depth == Depth::Vault {
            self.forget_orphans(time);
            let mut abandoned =
                sure(self.vault.proposed_before(self.now().minus_millis(ARRIVAL_MILLIS)));
            abandoned.retain(|id| self.store.get_by_prefix(&id.record).is_none());
            sure(self.vault.discard(&abandoned));
        }
        let overdue = self.store.now().overdue(time);
        overdue.iter().for_each(|id| self.store.forget(id));
        Ok(())
    }

    /// Ends those of these proposals that are on the ledger.
    pub fn end_committed(&self, ids: &[Hash]) -> Result<(), NotKept> {
        for proposal in ids.iter().filter_map(|id| self.store.get(id)) {
            if let Some(located) = sure(self.ledger.locate(&proposal.id()))
                && let Some(committed) =
                    proposal.committed(located.height, &located.outcome, self.now())
            {
                self.replace(&proposal, committed)?;
            }
        }
        Ok(())
    }

    /// What the ledger and the time make of a proposal. `None` if it stays as it is.
    fn judged(&self, proposal: &Arc<Proposal>, time: Timestamp) -> Option<Proposal> {
        if proposal.outcome() == Some(Outcome::Committed) {
            return None;
        }
        // Whoever has all signatures can submit one that has ended only at the nodes.
        if let Some(located) = sure(self.ledger.locate(&proposal.id())) {
            return proposal.committed(located.height, &located.outcome, self.now());
        }
        if let Some(changed) = self.after_withdrawals(proposal) {
            return Some(changed);
        }
        if let Some(ended) =
            proposal.expired(time).or_else(|| Some(self.failed(proposal, self.conflict(proposal)?)))
        {
            return Some(ended);
        }
        let registry = self.members.registry();
        if !proposal.is_outdated(&registry) {
            return None;
        }
        let verified = proposal.verified_again(&self.network, &registry, self.now());
        // The words of the check may quote the content, and would outlive it.
        let misfit = "its record type has changed, and the private record no longer fits it; \
                      propose it again";
        Some(if self.fits(&verified) { verified } else { self.failed(proposal, misfit) })
    }

    fn fits(&self, proposal: &Proposal) -> bool {
        let Some(transaction) = proposal.waiting().filter(|_| proposal.holders().is_some()) else {
            return true;
        };
        let ids = self.contents_of(transaction);
        let Some(contents) = sure(self.vault.get_all(&ids)) else { return true };
        let node = self.node();
        let fits = check_contents(&node, node.tenants(), transaction, &contents);
        sure(fits).err().is_none_or(|refusal| refusal.is_transient())
    }

    /// Keeps `new`, unless the proposal has changed meanwhile: then the next review looks again.
    fn replace(&self, old: &Arc<Proposal>, new: Proposal) -> Result<Arc<Proposal>, NotKept> {
        match self.change(&old.id(), |known| {
            Ok(if Arc::ptr_eq(known, old) { new } else { Proposal::clone(known) })
        }) {
            Err(NotKept::Unknown(_)) => Ok(old.clone()),
            replaced => replaced,
        }
    }

    pub(super) fn discard_content(&self, proposal: &Proposal, time: Timestamp) {
        let ids = self.contents_of(proposal.transaction());
        if !ids.is_empty() && !self.store.now().needs_content(proposal, time) {
            sure(self.vault.discard(&ids));
        }
    }

    /// Forgets the proposals whose content is gone. One that waits is then fetched anew, with it.
    /// The notes of a record that its holders have destroyed may tell what it said.
    pub fn forget_orphans(&self, time: Timestamp) {
        let all = self.store.now().all();
        all.iter()
            .filter(|one| self.is_orphaned(one, time))
            .for_each(|one| self.store.forget(&one.id()));
    }

    fn is_orphaned(&self, proposal: &Proposal, time: Timestamp) -> bool {
        let transaction = proposal.transaction();
        let is_over = transaction
            .private_records()
            .iter()
            .filter_map(|private| private.until)
            .any(|until| until < time);
        self.contents_of(transaction).iter().any(|id| match proposal.outcome() {
            None => !sure(self.vault.holds(id)) || !sure(self.vault.missing(id)).is_empty(),
            Some(Outcome::Committed) => is_over || sure(self.vault.is_purged_for_any(&id.record)),
            Some(_) => false,
        })
    }
}
