//! Where a node keeps its proposals. The contents of private ones are in the vault.

use std::sync::{Arc, MutexGuard};

use minidlt_protocol::{
    private::ID_PREFIX_BYTES,
    proposals::{NotKept, Proposal, Proposals},
    types::Hash,
};

pub trait ProposalStore {
    /// The proposals of this moment. Nobody else can use them meanwhile.
    fn now(&self) -> MutexGuard<'_, Proposals>;
    /// Nobody else writes while the result lives. A store with a single thread needs no lock.
    fn hold(&self) -> Option<MutexGuard<'_, ()>>;
    /// Writes a proposal to the disk.
    fn write(&self, proposal: &Proposal) -> Result<(), NotKept>;
    /// Shows a proposal to readers.
    fn put(&self, proposal: Arc<Proposal>);
    /// Removes a proposal, also from the disk.
    fn remove(&self, id: &Hash);

    fn get(&self, id: &Hash) -> Option<Arc<Proposal>> {
        self.now().get(id).cloned()
    }

    /// The proposal whose id begins like this one, as the ids of its private records do.
    fn get_by_prefix(&self, id: &Hash) -> Option<Arc<Proposal>> {
        let mut lowest = *id.as_bytes();
        lowest[ID_PREFIX_BYTES..].fill(0);
        let lowest = Hash::from_bytes(lowest);

        let proposals = self.now();
        let found = proposals.get(&lowest).or_else(|| proposals.after(Some(lowest)).next());
        found
            .filter(|found| found.id().as_bytes().starts_with(&id.as_bytes()[..ID_PREFIX_BYTES]))
            .cloned()
    }
}
