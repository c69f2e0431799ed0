//! A node's proposals, in a list that stands for their files.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use minidlt_logic::proposals::ProposalStore;
use minidlt_protocol::{
    proposals::{NotKept, Proposal, Proposals},
    types::Hash,
};

#[derive(Default)]
pub struct ProposalList(Mutex<Proposals>);

impl Clone for ProposalList {
    fn clone(&self) -> Self {
        Self(self.now().clone().into())
    }
}

impl ProposalList {
    /// With those that have ended.
    pub fn all(&self) -> Vec<Arc<Proposal>> {
        self.now().all()
    }
}

impl ProposalStore for ProposalList {
    fn now(&self) -> MutexGuard<'_, Proposals> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn hold(&self) -> Option<MutexGuard<'_, ()>> {
        None
    }

    fn write(&self, _: &Proposal) -> Result<(), NotKept> {
        Ok(())
    }

    fn put(&self, proposal: Arc<Proposal>) {
        self.now().put(proposal);
    }

    fn remove(&self, id: &Hash) {
        self.now().forget(id);
    }
}
