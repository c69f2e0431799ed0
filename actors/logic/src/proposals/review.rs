//! Ends the proposals that are committed, have expired or can no longer succeed, destroys their
//! contents, and forgets them after a while.

use std::sync::Arc;

use minidlt_protocol::{
    proposals::{NotKept, Outcome, Proposal},
    types::{Hash, Timestamp},
};

use super::inbox::{Inbox, InboxError, Result};
use crate::{LocalNode, intake::check_contents};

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

impl Inbox<'_> {
    /// Looks at all proposals. By an old ledger, good ones would fail. So it must have caught up,
    /// and `all` must have been read before the node's registry. `agreed_time` is that of most
    /// validators' clocks, if it is known.
    pub fn review(
        &self,
        all: Vec<Arc<Proposal>>,
        depth: Depth,
        agreed_time: Option<Timestamp>,
    ) -> Result<()> {
        let LocalNode { ledger, vault, now, .. } = self.node;
        // This node's clock alone may be wrong, and must not decide what is lost for good.
        let time = agreed_time.unwrap_or_else(|| ledger.head().created.min(now));

        for mut proposal in all {
            if depth >= Depth::Ledger
                && let Some(judged) = self.judged(&proposal, time)?
            {
                proposal = self.replace(&proposal, judged)?;
            }
            self.discard_content(&proposal, time)?;
        }

        if depth == Depth::Vault {
            self.forget_orphans(time)?;
            let mut abandoned = vault.proposed_before(now.minus_millis(ARRIVAL_MILLIS))?;
            abandoned.retain(|id| self.store.get_by_prefix(&id.record).is_none());
            vault.discard(&abandoned)?;
        }

        let overdue = self.store.now().overdue(time);
        overdue.iter().for_each(|id| self.forget(id));
        Ok(())
    }

    /// Ends those of these proposals that are on the ledger.
    pub fn end_committed(&self, ids: &[Hash]) -> Result<()> {
        for proposal in ids.iter().filter_map(|id| self.store.get(id)) {
            if let Some(located) = self.node.ledger.locate(&proposal.id())?
                && let Some(committed) =
                    proposal.committed(located.height, &located.outcome, self.node.now)
            {
                self.replace(&proposal, committed)?;
            }
        }
        Ok(())
    }

    /// What the ledger and the time make of a proposal. `None` if it stays as it is.
    fn judged(&self, proposal: &Proposal, time: Timestamp) -> Result<Option<Proposal>> {
        let LocalNode { ledger, registry, now, .. } = &self.node;
        if proposal.outcome() == Some(Outcome::Committed) {
            return Ok(None);
        }
        // Whoever has all signatures can submit one that has ended only at the nodes.
        if let Some(located) = ledger.locate(&proposal.id())? {
            return Ok(proposal.committed(located.height, &located.outcome, *now));
        }
        if let Some(changed) = self.after_withdrawals(proposal)?.or_else(|| proposal.expired(time))
        {
            return Ok(Some(changed));
        }
        if let Some(conflict) = self.conflict(proposal)? {
            return Ok(Some(self.failed(proposal, conflict)));
        }
        if !proposal.is_outdated(registry) {
            return Ok(None);
        }

        let verified = proposal.verified_again(self.network, registry, *now);
        // The words of the check may quote the content, and would outlive it.
        let misfit = "its record type has changed, and the private record no longer fits it; \
                      propose it again";
        Ok(Some(if self.fits(&verified)? { verified } else { self.failed(proposal, misfit) }))
    }

    fn fits(&self, proposal: &Proposal) -> Result<bool> {
        let node = &self.node;
        if proposal.holders().is_none() {
            return Ok(true);
        }
        let Some(transaction) = proposal.waiting() else { return Ok(true) };
        let Some(contents) = node.vault.get_all(&node.contents_of(transaction))? else {
            return Ok(true);
        };

        let checked = check_contents(node, node.tenants(), transaction, &contents)?;
        Ok(checked.err().is_none_or(|refusal| refusal.is_transient()))
    }

    /// Keeps `new`, unless the proposal has changed meanwhile: then the next review looks again.
    fn replace(&self, old: &Arc<Proposal>, new: Proposal) -> Result<Arc<Proposal>> {
        let replaced = self.change(&old.id(), |known| {
            Ok(if Arc::ptr_eq(known, old) { new } else { Proposal::clone(known) })
        });
        match replaced {
            Err(InboxError::NotKept(NotKept::Unknown(_))) => Ok(old.clone()),
            replaced => replaced,
        }
    }

    pub(super) fn discard_content(&self, proposal: &Proposal, time: Timestamp) -> Result<()> {
        let ids = self.node.contents_of(proposal.transaction());
        if !ids.is_empty() && !self.store.now().needs_content(proposal, time) {
            self.node.vault.discard(&ids)?;
        }
        Ok(())
    }

    /// Forgets the proposals whose content is gone. One that waits is then fetched anew, with it.
    /// The notes of a record that its holders have destroyed may tell what it said.
    pub fn forget_orphans(&self, time: Timestamp) -> Result<()> {
        let all = self.store.now().all();
        for proposal in all {
            if self.is_orphaned(&proposal, time)? {
                self.forget(&proposal.id());
            }
        }
        Ok(())
    }

    fn is_orphaned(&self, proposal: &Proposal, time: Timestamp) -> Result<bool> {
        let vault = self.node.vault;
        let transaction = proposal.transaction();
        let mut terms = transaction.private_records().iter().filter_map(|private| private.until);
        let is_over = terms.any(|until| until < time);

        for id in &self.node.contents_of(transaction) {
            let is_gone = match proposal.outcome() {
                None => !vault.holds(id)? || !vault.missing_attachments(id)?.is_empty(),
                Some(Outcome::Committed) => is_over || vault.is_purged_for_any(&id.record)?,
                Some(_) => false,
            };
            if is_gone {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
