//! A node with its proposals: how one is changed, and what the ledger says about it.

use std::sync::Arc;

use minidlt_protocol::{
    proposals::{Ending, NotKept, Outcome, Proposal, is_final},
    state::StateError,
    transaction::Refusal,
    types::{Hash, Identity},
    withdrawal::mark_of,
};

use super::store::ProposalStore;
use crate::{
    LocalNode,
    stores::{ReadError, StoreError, VaultError},
};

pub struct Inbox<'a> {
    pub node: LocalNode<'a>,
    pub store: &'a dyn ProposalStore,
    pub me: &'a Identity,
    pub network: &'a Hash,
}

#[derive(Debug, thiserror::Error)]
pub enum InboxError {
    #[error(transparent)]
    NotKept(#[from] NotKept),
    /// No answer would be true, so the node must stop.
    #[error(transparent)]
    Store(#[from] StoreError),
}

pub(super) type Result<T, E = InboxError> = std::result::Result<T, E>;

impl Inbox<'_> {
    /// Keeps what `change` makes of the proposal that is there, and returns it. No other change
    /// comes between, and it is on disk before anybody learns of it.
    pub(super) fn update(
        &self,
        id: &Hash,
        change: impl FnOnce(Option<&Arc<Proposal>>) -> Result<Proposal>,
    ) -> Result<Arc<Proposal>> {
        let _writing = self.store.hold();
        let known = self.store.get(id);
        let new = Arc::new(change(known.as_ref())?);

        if known.is_none_or(|known| known.differs_from(&new)) {
            self.make_room(&new)?;
            self.store.write(&new)?;
        }
        self.store.put(new.clone());
        Ok(new)
    }

    fn make_room(&self, new: &Proposal) -> Result<(), NotKept> {
        loop {
            let Some(oldest) = self.store.now().check_room(new, self.node.now)? else {
                return Ok(());
            };
            self.store.remove(&oldest);
        }
    }

    /// Changes a proposal that is here.
    pub(super) fn change(
        &self,
        id: &Hash,
        change: impl FnOnce(&Arc<Proposal>) -> Result<Proposal>,
    ) -> Result<Arc<Proposal>> {
        self.update(id, |known| change(known.ok_or(NotKept::Unknown(*id))?))
    }

    pub(super) fn forget(&self, id: &Hash) {
        let _writing = self.store.hold();
        self.store.remove(id);
    }

    /// Why the state of the ledger rules a waiting proposal out for good. Once it is committed, it
    /// is in conflict with itself.
    pub(super) fn conflict(&self, proposal: &Proposal) -> Result<Option<Refusal>> {
        let LocalNode { ledger, state, registry, now, .. } = &self.node;
        let Some(waiting) = proposal.waiting() else { return Ok(None) };

        let conflict = waiting.conflict(&**state, registry, *now)?.filter(is_final);
        if conflict.is_some() && ledger.locate(&waiting.id)?.is_some() {
            return Ok(None);
        }
        Ok(conflict)
    }

    /// What the withdrawals on the ledger make of a proposal. `None` if it stays as it is.
    pub(super) fn after_withdrawals(
        &self,
        proposal: &Proposal,
    ) -> Result<Option<Proposal>, StateError> {
        proposal.after_withdrawals(&*self.node.state, &self.node.registry, self.node.now)
    }

    /// Whether the rules have withdrawals, and this node's ledger has none of the author's
    /// signature. The proposal may then be committed, now or later, whatever its author or another
    /// node says.
    pub(super) fn lacks_withdrawal(
        &self,
        id: &Hash,
        author: &Identity,
    ) -> Result<bool, StateError> {
        let LocalNode { state, registry, .. } = &self.node;
        let mark = match self.store.get(id) {
            Some(proposal) => proposal.transaction().withdrawal_mark(author, &**state, registry),
            None => mark_of(id, author, &**state, registry),
        };
        Ok(registry.rules.has_withdrawals() && mark?.is_none())
    }

    pub(super) fn failed(&self, proposal: &Proposal, reason: impl ToString) -> Proposal {
        proposal.ended(Ending::new(Outcome::Failed, self.node.now, reason.to_string()))
    }
}

impl From<Refusal> for InboxError {
    fn from(refusal: Refusal) -> Self {
        Self::NotKept(refusal.into())
    }
}

impl From<StateError> for InboxError {
    fn from(error: StateError) -> Self {
        Self::Store(error.into())
    }
}

impl From<ReadError> for InboxError {
    fn from(error: ReadError) -> Self {
        Self::Store(error.into())
    }
}

impl From<VaultError> for InboxError {
    fn from(error: VaultError) -> Self {
        Self::Store(error.into())
    }
}
