//! What one organisation's node has besides the chain.

mod books;
mod holder;
mod index;
mod proposals;
mod records;
mod replica;
mod vault;
mod view;

use std::{collections::BTreeMap, sync::Arc};

use minidlt_config::Readers;
use minidlt_logic::{
    LocalNode, access,
    custody::Search,
    proposals::{Follower, Inbox},
    stores::CheckCache,
};
use minidlt_protocol::{
    private::{ContentId, PrivateContent},
    types::{Hash, Identity, Timestamp},
};

pub(crate) use self::{books::Bookkeeper, holder::unlimited};
use self::{proposals::ProposalList, vault::Vault};
use crate::{
    chain::Chain,
    faults::{Fault, Faults},
};

/// A node restarts after one in so many steps of its search and its audit.
const STEP_RESTART_ODDS: usize = 100;

#[derive(Clone)]
pub struct Node {
    pub identity: Identity,
    pub is_running: bool,
    /// If not, it passes on and endorses anything.
    pub is_honest: bool,
    /// Whether it answers the requests of other nodes for contents.
    pub sends_contents: bool,
    /// Whom its operator lets read private records.
    pub readers: Readers,
    /// How often its disk was wiped or damaged.
    pub disk_faults: u32,
    pub vault: Vault,
    pub proposals: ProposalList,
    /// It is only in memory.
    pub(crate) follower: Follower,
    archive: BTreeMap<Hash, Arc<PrivateContent>>,
    /// `None` until the node has read how far its last run has searched.
    search: Option<Search>,
    pub(crate) bookkeeper: Bookkeeper,
}

impl Node {
    pub fn new(identity: Identity) -> Self {
        let vault = Vault::new(identity.organisation.clone());
        Self {
            identity,
            is_running: true,
            is_honest: true,
            sends_contents: true,
            readers: Readers::Everybody,
            disk_faults: 0,
            vault,
            proposals: ProposalList::default(),
            follower: Follower::default(),
            archive: BTreeMap::new(),
            search: None,
            bookkeeper: Bookkeeper::default(),
        }
    }

    /// What its decisions start from.
    pub fn local<'a>(&'a self, chain: &'a Chain, now: Timestamp) -> LocalNode<'a> {
        LocalNode::new(chain, &self.vault, chain.registry.clone(), now)
    }

    /// What its decisions about proposals start from.
    pub(crate) fn inbox<'a>(&'a self, chain: &'a Chain, now: Timestamp) -> Inbox<'a> {
        let node = self.local(chain, now);
        Inbox { node, store: &self.proposals, me: &self.identity, network: &chain.network }
    }

    pub(crate) fn shows_private_to(&self, who: &Identity, chain: &Chain) -> bool {
        access::check(who, &self.identity.organisation, &self.readers, &chain.registry).is_ok()
    }

    /// Damages one content on its disk.
    pub fn lose(&mut self, id: &ContentId) {
        self.disk_faults += 1;
        self.vault.lose(id);
    }

    /// Replaces its disk by an empty one.
    pub fn wipe(&mut self) {
        self.disk_faults += 1;
        self.vault = Vault::new(self.identity.organisation.clone());
        self.proposals = ProposalList::default();
        self.restart();
    }

    /// Forgets all that it has only in memory.
    pub fn restart(&mut self) {
        self.vault.checks = CheckCache::default();
        self.follower = Follower::default();
        self.search = None;
        self.bookkeeper = Bookkeeper::default();
    }

    /// Restarts once in so many occasions. Returns whether it has. A dishonest node never does,
    /// because it would then check what it has let pass.
    pub(crate) fn may_restart(&mut self, faults: &mut Faults, occasions: usize) -> bool {
        let restarts = self.is_honest && faults.happens(Fault::Restart, occasions);
        if restarts {
            self.restart();
        }
        restarts
    }

    /// Whether it has not searched the chain since its start.
    pub(crate) fn is_starting(&self) -> bool {
        self.search.is_none()
    }
}
