//! The networks that one chain has been: the one that founded it, and one more for each recovery.
//!
//! Heights and links go on across a recovery. The network's id does not, and the hash of a header,
//! the id of a transaction and every signature cover the id of their own time.

use std::{iter, sync::Arc};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Genesis, Predecessor};
use crate::validator_history::{ValidatorHistory, ValidatorHistoryError, ValidatorSetChange};
use minidlt_core::types::{Hash, Height, Identity};
use minidlt_rules::registry::Registry;

/// A recovery of the network: the chain goes on under another id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Recovery {
    /// The last block before it.
    pub height: Height,
    /// The id of the network up to that block.
    pub before: Hash,
    /// The id of the network after it.
    pub after: Hash,
    /// The validators that were gone, and were suspended.
    pub without: Vec<Identity>,
}

/// A genesis, with the ids that follow from it. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Lineage {
    genesis: Arc<Genesis>,
    network: Hash,
    /// The oldest first.
    recoveries: Arc<[Recovery]>,
    members: Option<Arc<Registry>>,
}

impl Lineage {
    pub fn of(genesis: &Genesis) -> Self {
        Self::shared(Arc::new(genesis.clone()))
    }

    pub fn shared(genesis: Arc<Genesis>) -> Self {
        let recovery = |(successor, predecessor): (&Genesis, &Predecessor)| Recovery {
            height: predecessor.last.header.height,
            before: predecessor.genesis.id(),
            after: successor.id(),
            without: predecessor.without.iter().cloned().collect(),
        };
        let recoveries = genesis.successions().into_iter().map(recovery).collect();
        let members = genesis.continued().map(|_| Arc::new(genesis.registry()));
        Self { network: genesis.id(), recoveries, members, genesis }
    }

    /// Today's genesis.
    pub fn genesis(&self) -> &Genesis {
        &self.genesis
    }

    /// Block 0 of the chain.
    pub fn founding(&self) -> &Genesis {
        self.genesis.at(Height::GENESIS)
    }

    /// Today's id.
    pub fn network(&self) -> Hash {
        self.network
    }

    /// The id under which a block was made. At height 0, this is the block's hash.
    pub fn network_at(&self, height: Height) -> Hash {
        self.recoveries
            .iter()
            .find(|next| height <= next.height)
            .map_or(self.network, |next| next.before)
    }

    /// Whether the chain has had this id.
    pub fn has_been(&self, network: &Hash) -> bool {
        self.network == *network
            || self.recoveries.iter().any(|recovery| recovery.before == *network)
    }

    /// The oldest first.
    pub fn recoveries(&self) -> &[Recovery] {
        &self.recoveries
    }

    /// The last block before today's network. 0 if it was never recovered.
    pub fn recovered_at(&self) -> Height {
        self.recoveries.last().map_or(Height::GENESIS, |last| last.height)
    }

    /// The members with which today's network began, if it was recovered.
    pub fn recovered_members(&self) -> Option<&Arc<Registry>> {
        self.members.as_ref()
    }

    /// The last recovery before the block at this height.
    pub fn recovery_before(&self, height: Height) -> Option<&Recovery> {
        self.recoveries.iter().rfind(|recovery| recovery.height < height)
    }

    /// The genesis of the next block, if the network was recovered after this one.
    pub fn successor_after(&self, height: Height) -> Option<&Genesis> {
        self.recoveries
            .iter()
            .any(|recovery| recovery.height == height)
            .then(|| self.genesis.at(height.next()))
    }

    /// Whether the chain went on from another block at this height than this one. That takes a
    /// fork.
    pub fn is_abandoned(&self, height: Height, block: &Hash) -> bool {
        let predecessor = self.successor_after(height).and_then(Genesis::continued);
        predecessor.is_some_and(|predecessor| predecessor.last.hash != *block)
    }

    /// The validators of all heights up to `last`. `changes` are those of today's network, as in a
    /// proof.
    pub fn validators(
        &self,
        changes: &[ValidatorSetChange],
        last: Height,
    ) -> Result<ValidatorHistory, ValidatorHistoryError> {
        let mut history = self.genesis.follow(changes, last)?;
        for (_, Predecessor { genesis, voter_changes, last, .. }) in
            self.genesis.successions().into_iter().rev()
        {
            history = genesis
                .follow(voter_changes, last.header.height)?
                .then(last.header.height.next(), history);
        }
        Ok(history)
    }
}

impl Genesis {
    /// The network whose chain this one continues.
    pub fn continued(&self) -> Option<&Predecessor> {
        self.predecessor.as_deref().filter(|predecessor| predecessor.roots.is_some())
    }

    /// Each recovery genesis of this chain, with the network before it, the oldest first.
    pub fn successions(&self) -> Vec<(&Self, &Predecessor)> {
        let all = iter::successors(Some(self), |genesis| Some(&*genesis.continued()?.genesis));
        let mut all: Vec<_> =
            all.filter_map(|genesis| Some((genesis, genesis.continued()?))).collect();
        all.reverse();
        all
    }

    /// The genesis under which the block at this height was made.
    pub fn at(&self, height: Height) -> &Self {
        match self.continued() {
            Some(predecessor) if height <= predecessor.last.header.height => {
                predecessor.genesis.at(height)
            }
            _ => self,
        }
    }
}
