//! The state of the ledger on which a decision may rest.
//!
//! Only a keeper's decisions and purges change the records that it keeps, so a decision knows those
//! exactly. Other records can change in every block. If that made a decision stale, anybody could
//! starve the keeper. So from version 5 of the rules on, a decision names the block as of which it
//! has read them, and that must be recent.
//!
//! ```text
//! follows = | 16 bytes of the keeper's `last` | the block's time | its height |
//! ```

use serde::{Deserialize, Serialize};

use super::{Decision, KeeperEntry};
use crate::{
    keyed::Moment,
    postings::{decode, latest},
};
use minidlt_core::types::{Hash, Height, Name, Timestamp};
use minidlt_state::{StateError, StateReader};

/// Limit: a keeper's decision must have read all blocks that are so much older than its own expiry.
const MAX_UNREAD_MILLIS: u64 = 120_000;
/// The state notes one block of each such period.
const PERIOD_MILLIS: u64 = 15_000;

/// Some of the last blocks that changed the state, oldest first. Only a network with a keeper has
/// them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecentBlocks(Vec<(Timestamp, Height)>);

impl RecentBlocks {
    pub const KEY: &[u8] = b"recent-blocks";

    /// From their value in the state.
    pub fn of(value: Option<Vec<u8>>) -> Result<Self, StateError> {
        value.map_or(Ok(Self::default()), |bytes| decode(&bytes))
    }

    pub fn add(&mut self, Moment { created, height }: Moment) {
        self.0.drain(..self.required(created));
        // Every decision must have read the first, so that is never replaced by a newer one.
        if let [_, .., (last, _)] = self.0[..]
            && last.millis() / PERIOD_MILLIS == created.millis() / PERIOD_MILLIS
        {
            self.0.pop();
        }
        self.0.push((created, height));
    }

    /// The position of the last block that a decision must have read.
    fn required(&self, expires: Timestamp) -> usize {
        self.0
            .iter()
            .rposition(|(created, _)| {
                created.plus_millis(MAX_UNREAD_MILLIS - PERIOD_MILLIS) < expires
            })
            .unwrap_or(0)
    }

    fn get(&self, position: usize) -> Option<Moment> {
        self.0.get(position).map(|&(created, height)| Moment { created, height })
    }
}

/// What the next decision of a keeper must follow.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Basis {
    pub keeper: KeeperEntry,
    recent: RecentBlocks,
}

impl From<KeeperEntry> for Basis {
    fn from(keeper: KeeperEntry) -> Self {
        Self { keeper, recent: RecentBlocks::default() }
    }
}

impl Basis {
    pub fn read(reader: &(impl StateReader + ?Sized), keeper: &Name) -> Result<Self, StateError> {
        // Read first: if the ledger moves on meanwhile, the decision is stale, and no block takes
        // it.
        let keeper = KeeperEntry::read(reader, keeper)?;
        Ok(Self { keeper, recent: latest(reader, RecentBlocks::KEY)?.unwrap_or_default() })
    }

    /// The last block that changed the state. `None` under earlier rules.
    pub fn moment(&self) -> Option<Moment> {
        self.recent.get(self.recent.0.len().checked_sub(1)?)
    }

    /// Returns the field `follows` of a decision that is made now.
    pub fn follows(&self) -> Hash {
        self.moment().map_or(self.keeper.last, |moment| self.follows_at(moment))
    }

    /// Returns the field `follows` of a decision that has read the ledger at `moment`.
    pub fn follows_at(&self, moment: Moment) -> Hash {
        let mut bytes = *self.keeper.last.as_bytes();
        bytes[16..24].copy_from_slice(&moment.created.millis().to_be_bytes());
        bytes[24..].copy_from_slice(&moment.height.get().to_be_bytes());
        Hash::from_bytes(bytes)
    }

    /// Checks that the next block may have a decision.
    pub fn check(&self, decision: &Decision, expires: Timestamp) -> Result<(), &'static str> {
        let read_at = self.moment().map(|_| decision.read_at());
        let allowed = self.recent.get(self.recent.required(expires))..=self.moment();
        if decision.follows != read_at.map_or(self.keeper.last, |moment| self.follows_at(moment)) {
            Err("the decision does not follow the last one of its keeper")
        } else if !allowed.contains(&read_at) {
            Err("the decision does not follow a recent block")
        } else {
            Ok(())
        }
    }
}

impl Decision {
    /// The block as of which its keeper has read the ledger. It has no meaning before
    /// version 5 of the rules.
    pub fn read_at(&self) -> Moment {
        let number = |start: usize| {
            u64::from_be_bytes(std::array::from_fn(|at| self.follows.as_bytes()[start + at]))
        };
        Moment { created: Timestamp::from_millis(number(16)), height: Height::new(number(24)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decision_survives_new_blocks_but_ignores_no_old_one() {
        let block = |second: u64| Moment {
            created: Timestamp::from_millis(1_000 * second),
            height: Height::new(second),
        };
        let mut basis = Basis::default();
        for now in 200..600 {
            basis.recent.add(block(now));
            let admits = |read: u64, expires: u64| {
                let follows = basis.follows_at(block(read));
                let decision =
                    Decision { follows, transactions: vec![], refused: vec![], extracts: vec![] };
                basis.check(&decision, block(expires).created).is_ok()
            };
            assert!(admits(now, now + 86_400));
            assert!(admits((now - 40).max(200), now + 60));
            assert!(!admits(now - 122, now));
            assert!(!admits(now + 1, now + 60));
            assert!(basis.recent.0.len() <= 10);
        }
    }
}
