//! Validator sets: which nodes vote at which height.
//!
//! A change in block h is in force from height h + [`VALIDATOR_UPDATE_DELAY`] on. Header h + 1 has
//! the root of the state after block h, and the former validators certify it. So anybody who knows
//! the former validators can learn the new ones from this header and a proof of one entry, and
//! follow the changes from genesis to any height. All nodes use the same set for a height, because
//! a node must have executed all blocks below it.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use minidlt_core::{
    crypto::PublicKey,
    types::{Height, Identity},
    vote::{ConsensusMode, Validator, ValidatorSet},
};

/// Limit: the number of heights from the block that changes the validators to the first one that
/// the new ones decide.
pub const VALIDATOR_UPDATE_DELAY: u64 = 2;
/// Limit: the number of validator sets that are kept. Evidence against validators of an older set
/// is refused.
pub const REMEMBERED: usize = 64;

/// A validator set, and the first height at which it is in force.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ValidatorEpoch {
    pub from: Height,
    pub validators: Arc<ValidatorSet>,
}

/// A validator in the state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ValidatorEntry {
    pub voter: Identity,
    pub public_key: PublicKey,
}

impl ValidatorEpoch {
    /// The value in the state under the key [`super::EntryKey::ValidatorSet`].
    pub fn entries(&self) -> Vec<ValidatorEntry> {
        let entry = |voter: &Validator| ValidatorEntry {
            voter: voter.identity.clone(),
            public_key: voter.key,
        };
        self.validators.as_slice().iter().map(entry).collect()
    }

    pub fn of_entries(mode: ConsensusMode, from: Height, entries: Vec<ValidatorEntry>) -> Self {
        let validators = entries
            .into_iter()
            .map(|entry| Validator { identity: entry.voter, key: entry.public_key });
        Self { from, validators: Arc::new(ValidatorSet::new(mode, validators.collect())) }
    }
}

/// The set in force at `height`, from a list in order. Before the first set, the first one.
pub fn epoch_at(sets: &[ValidatorEpoch], height: Height) -> &ValidatorEpoch {
    &sets[sets.partition_point(|set| set.from <= height).saturating_sub(1)]
}

/// The validator sets that are kept, the oldest first. Never empty.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ValidatorEpochs(Vec<ValidatorEpoch>);

impl ValidatorEpochs {
    /// `first` is in force until another set is added.
    pub fn new(first: ValidatorEpoch) -> Self {
        Self(vec![first])
    }

    /// The validators of a height. For heights further ahead than is known, the last known set.
    pub fn at(&self, height: Height) -> &Arc<ValidatorSet> {
        &epoch_at(&self.0, height).validators
    }

    /// As [`Self::at`], but `None` for heights before the oldest set that is kept.
    pub fn remembered_at(&self, height: Height) -> Option<&Arc<ValidatorSet>> {
        self.0.first().filter(|oldest| oldest.from <= height).map(|_| self.at(height))
    }

    pub fn last(&self) -> &ValidatorEpoch {
        &self.0[self.0.len() - 1]
    }

    pub fn iter(&self) -> impl Iterator<Item = &ValidatorEpoch> {
        self.0.iter()
    }

    /// Adds a set. Returns the oldest one if it is dropped in exchange.
    pub fn push(&mut self, set: ValidatorEpoch) -> Option<ValidatorEpoch> {
        self.0.retain(|other| other.from < set.from);
        self.0.push(set);
        (self.0.len() > REMEMBERED).then(|| self.0.remove(0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use minidlt_core::crypto::SecretKey;

    fn set(from: u64, validators: u8) -> ValidatorEpoch {
        let entry = |n: u8| ValidatorEntry {
            voter: format!("node{n}@Org").parse().unwrap(),
            public_key: SecretKey::from_bytes(&[n; 32]).unwrap().public_key(),
        };
        ValidatorEpoch::of_entries(
            ConsensusMode::Bft,
            Height::new(from),
            (1..=validators).map(entry).collect(),
        )
    }

    #[test]
    fn voter_set_of_a_height_is_the_one_in_force() {
        let mut sets = ValidatorEpochs::new(set(0, 4));
        assert_eq!(sets.push(set(7, 5)), None);
        assert_eq!(sets.push(set(9, 3)), None);
        let count = |height| sets.at(Height::new(height)).as_slice().len();
        assert_eq!([0, 6, 7, 8, 9, 1_000].map(count), [4, 4, 5, 5, 3, 3]);
    }

    #[test]
    fn voter_sets_drop_the_oldest_at_the_limit() {
        let mut sets = ValidatorEpochs::new(set(0, 4));
        for at in 1..REMEMBERED as u64 {
            assert_eq!(sets.push(set(10 * at, 5)), None);
        }
        assert_eq!(sets.push(set(10_000, 6)), Some(set(0, 4)));
        assert_eq!(sets.remembered_at(Height::new(9)), None);
        assert!(sets.remembered_at(Height::new(10)).is_some());
        assert_eq!(
            ValidatorEpoch::of_entries(ConsensusMode::Bft, Height::new(0), set(0, 4).entries()),
            set(0, 4)
        );
    }
}
