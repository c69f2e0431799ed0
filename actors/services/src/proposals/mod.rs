//! What becomes of proposals at this node: they come from users and other nodes (`intake`), and the
//! ledger and the time end them (`review`). All of it reads and writes the disk, so it runs on
//! blocking threads.

mod intake;
mod review;

use std::sync::Arc;

use minidlt_logic::LocalNode;
use minidlt_protocol::{
    proposals::{Ending, NotKept, Outcome, Proposal, is_final},
    transaction::Refusal,
    types::{Hash, Identity, Timestamp},
    withdrawal::mark_of,
};
use minidlt_storage::{fatal, proposals::ProposalStore, vault::Vault};

pub use self::{intake::Proposer, review::Depth};
use crate::{ledger::Ledger, members::Members};

pub struct Inbox {
    pub me: Identity,
    pub network: Hash,
    pub members: Members,
    pub store: Arc<ProposalStore>,
    pub vault: Arc<Vault>,
    pub ledger: Arc<dyn Ledger>,
}

impl Inbox {
    fn node(&self) -> LocalNode<'_> {
        self.members.node(&*self.ledger, &*self.vault)
    }

    pub fn now(&self) -> Timestamp {
        self.members.ledger_clock().now
    }

    /// Changes a proposal that is here.
    fn change(
        &self,
        id: &Hash,
        change: impl FnOnce(&Arc<Proposal>) -> Result<Proposal, NotKept>,
    ) -> Result<Arc<Proposal>, NotKept> {
        self.store.update(id, self.now(), |known| change(known.ok_or(NotKept::Unknown(*id))?))
    }

    /// Why the state of the ledger rules a waiting proposal out for good. Once it is committed, it
    /// is in conflict with itself.
    fn conflict(&self, proposal: &Proposal) -> Option<Refusal> {
        let conflict = sure(proposal.waiting()?.conflict(
            &*self.ledger.state(),
            &self.members.registry(),
            self.now(),
        ))?;
        (is_final(&conflict) && sure(self.ledger.locate(&proposal.id())).is_none())
            .then_some(conflict)
    }

    /// What the withdrawals on the ledger make of a proposal. `None` if it stays as it is.
    pub fn after_withdrawals(&self, proposal: &Proposal) -> Option<Proposal> {
        sure(proposal.after_withdrawals(
            &*self.ledger.state(),
            &self.members.registry(),
            self.now(),
        ))
    }

    /// Whether the rules have withdrawals, and this node's ledger has none of the author's
    /// signature. The proposal may then be committed, now or later, whatever its author or another
    /// node says.
    pub fn lacks_withdrawal(&self, id: &Hash, author: &Identity) -> bool {
        let registry = self.members.registry();
        let state = &*self.ledger.state();
        let mark = match self.store.get(id) {
            Some(proposal) => proposal.transaction().withdrawal_mark(author, state, &registry),
            None => mark_of(id, author, state, &registry),
        };
        registry.rules.has_withdrawals() && sure(mark).is_none()
    }

    fn failed(&self, proposal: &Proposal, reason: impl ToString) -> Proposal {
        proposal.ended(Ending::new(Outcome::Failed, self.now(), reason.to_string()))
    }
}

/// If the ledger or the vault cannot be read, no answer would be true, so the node stops.
fn sure<T>(read: Result<T, impl std::fmt::Display>) -> T {
    read.unwrap_or_else(|error| fatal::stop(error))
}
