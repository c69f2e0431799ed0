//! Runs the [decisions about proposals](minidlt_logic::proposals) on this node's stores. They read
//! and write the disk, so call them on blocking threads.

use std::sync::Arc;

use minidlt_logic::proposals::{self, InboxError};
pub use minidlt_logic::proposals::{Depth, Proposer};
use minidlt_protocol::{
    block::SharedTransaction,
    private::{ContentId, PrivateContents},
    proposals::{NotKept, Proposal, ProposalCopy},
    transaction::{Endorsement, Transaction},
    types::{Hash, Identity, Name},
};
use minidlt_storage::{fatal, proposals::ProposalStore, vault::Vault};

use crate::{cpu_shares::Payer, ledger::Ledger, members::Members};

pub struct Inbox {
    pub me: Identity,
    pub network: Hash,
    pub members: Members,
    pub store: Arc<ProposalStore>,
    pub vault: Arc<Vault>,
    pub ledger: Arc<dyn Ledger>,
}

impl Inbox {
    /// The node and its proposals, as they are now.
    pub fn local(&self) -> proposals::Inbox<'_> {
        let node = self.members.node(&*self.ledger, &*self.vault);
        proposals::Inbox { node, store: &*self.store, me: &self.me, network: &self.network }
    }

    /// Makes one decision, and stops the node if a store fails.
    pub fn decide<T>(
        &self,
        decision: impl FnOnce(&proposals::Inbox<'_>) -> Result<T, InboxError>,
    ) -> Result<T, NotKept> {
        decision(&self.local()).map_err(|error| match error {
            InboxError::NotKept(reason) => reason,
            InboxError::Store(error) => fatal::stop(error),
        })
    }

    /// The user's organisation pays for the checks.
    pub fn propose(
        &self,
        by: &Proposer,
        transaction: (SharedTransaction, &[Endorsement]),
        content: Option<PrivateContents>,
    ) -> Result<Arc<Proposal>, NotKept> {
        let payer = Payer::direct(&by.identity.organisation);
        self.decide(|inbox| {
            let budget = self.members.cpu_shares().budget(payer, &inbox.node.registry);
            inbox.propose(by, transaction, content, &budget)
        })
    }

    /// The sending node's organisation pays for the checks.
    pub fn merge(
        &self,
        (id, from): (&Hash, &Name),
        transaction: (Option<SharedTransaction>, &[Endorsement]),
        copy: ProposalCopy,
    ) -> Result<(), NotKept> {
        let payer = Payer::relayed(from);
        self.decide(|inbox| {
            let budget = self.members.cpu_shares().budget(payer, &inbox.node.registry);
            inbox.merge((id, from), transaction, copy, &budget)
        })
    }

    pub fn review(&self, depth: Depth) -> Result<(), NotKept> {
        let all = self.store.now().all();
        self.decide(|inbox| inbox.review(all, depth, self.members.agreed_time()))
    }

    pub fn withdraw(&self, id: &Hash) -> Result<(), NotKept> {
        self.decide(|inbox| inbox.withdraw(id))
    }

    /// The contents of a transaction that this node keeps.
    pub fn contents_of(&self, transaction: &Transaction) -> Vec<ContentId> {
        transaction.contents_for(self.members.registry().tenants(&self.me.organisation))
    }
}
