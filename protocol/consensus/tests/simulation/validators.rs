//! The validator sets of all heights, and the changes in blocks. A change in block h is in force
//! from height h + 2 on. So a node that decides h also knows the validators of h + 1, and can check
//! messages that arrive early.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_core::{
    types::Height,
    vote::{ConsensusMode, Validator, ValidatorSet},
};
use serde::Serialize;

use super::world::{identity, key_of};

/// A change is in force this many heights after its block.
const VALIDATOR_UPDATE_DELAY: u64 = 2;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum Change {
    Add(usize),
    Remove(usize),
    /// The validator uses its next key.
    Rekey(usize),
}

/// The validators, and how often each has changed its key.
pub type Members = BTreeMap<usize, u32>;

/// Computes the validators of `height`. `changes` are those of the blocks from height 1 on. `None`
/// if they do not reach far enough.
pub fn members_at(first: &Members, changes: &[Vec<Change>], height: Height) -> Option<Members> {
    let blocks = usize::try_from(height.get().saturating_sub(VALIDATOR_UPDATE_DELAY)).ok()?;
    let mut members = first.clone();
    for change in changes.get(..blocks)?.iter().flatten() {
        match change {
            Change::Add(node) => {
                members.entry(*node).or_insert(0);
            }
            Change::Remove(node) => {
                members.remove(node);
            }
            Change::Rekey(node) => {
                members.entry(*node).and_modify(|keys| *keys += 1);
            }
        }
    }
    Some(members)
}

pub fn validators(mode: ConsensusMode, members: &Members) -> ValidatorSet {
    let voter = |(node, keys): (&usize, &u32)| Validator {
        identity: identity(*node),
        key: key_of(*node, *keys).public_key(),
    };
    ValidatorSet::new(mode, members.iter().map(voter).collect())
}

/// The validator sets that a chain determines, by height.
#[derive(Clone)]
pub struct Electorates {
    mode: ConsensusMode,
    changes: Vec<Vec<Change>>,
    /// Starts with height 1.
    known: Vec<(Members, Arc<ValidatorSet>)>,
}

impl Electorates {
    pub fn new(mode: ConsensusMode, first: Members) -> Self {
        let set = Arc::new(validators(mode, &first));
        Self { mode, changes: Vec::new(), known: vec![(first.clone(), set.clone()), (first, set)] }
    }

    /// The validator sets of genesis alone.
    pub fn beginning(&self) -> Self {
        Self::new(self.mode, self.known[0].0.clone())
    }

    /// Adds the next block with these changes.
    pub fn commit(&mut self, changes: &[Change]) {
        self.changes.push(changes.to_vec());
        let height = Height::new(self.known.len() as u64 + 1);
        let members =
            members_at(&self.known[0].0, &self.changes, height).expect("as many blocks as that");
        let same =
            self.known.last().filter(|(last, _)| *last == members).map(|(_, set)| set.clone());
        let set = same.unwrap_or_else(|| Arc::new(validators(self.mode, &members)));
        self.known.push((members, set));
    }

    pub fn members(&self, height: Height) -> Option<&Members> {
        self.known.get(height.get().checked_sub(1)? as usize).map(|(members, _)| members)
    }

    /// `None` if the chain does not determine them yet.
    pub fn at(&self, height: Height) -> Option<&Arc<ValidatorSet>> {
        self.known.get(height.get().checked_sub(1)? as usize).map(|(_, set)| set)
    }

    /// The last height whose validators the chain determines.
    pub fn last(&self) -> Height {
        Height::new(self.known.len() as u64)
    }

    /// The number of blocks that changed the validators.
    pub fn changed(&self) -> usize {
        self.changes.iter().filter(|changes| !changes.is_empty()).count()
    }
}
