//! What is left of a version of the state when its pages are dropped, and how it is read.
//!
//! | asked for | is made of |
//! |---|---|
//! | any value | its leaf, which stays; [`leaves`] finds it |
//! | the proof of one of the [`kept_entries`] | its value, and its siblings from [`paths`] |
//!
//! These rows lie in the family `history`, after all others.
//!
//! Readers try the pages first. Pages never change, and go in the same write in which these rows
//! come. So a reader that misses a page finds the rows, and needs no snapshot.

pub mod leaves;
pub mod paths;

use std::collections::BTreeSet;

use minidlt_protocol::{
    registry::{EntryKey, VALIDATOR_UPDATE_DELAY},
    state::{self, StateError},
    state_proof::{Base64, ProvenEntry},
    types::{Hash, Height, Identity},
};
use serde::{Deserialize, Serialize};

use super::{
    database::Database,
    schema::{Family, meta, unseal},
};

/// The keys of these rows begin with this byte or a higher one. UTF-8 has no such bytes, so no key
/// of the state does.
pub const FIRST_TAG: u8 = leaves::TAG;

/// How far a ledger is pruned. All its rows follow from this and the blocks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Position {
    /// The last block whose [`kept_entries`] have their paths stored.
    pub height: Height,
    /// The version that its header certifies. This is the oldest one that has its pages.
    pub version: u64,
}

/// The keys whose proofs against a block's header are offered for ever, if they have a value: those
/// of the block's signers, for receipts, and that of the validators which the header announces.
pub fn kept_entries(height: Height, signers: BTreeSet<Identity>) -> impl Iterator<Item = Vec<u8>> {
    let members = signers
        .into_iter()
        .flat_map(|signer| [EntryKey::Node(signer.clone()), EntryKey::User(signer)]);
    let validators = EntryKey::ValidatorSet(Height::new(
        height.get().saturating_add(VALIDATOR_UPDATE_DELAY - 1),
    ));
    members.chain([validators]).map(|key| key.to_bytes())
}

/// The version that one of these rows was made for.
pub fn version_of(key: &[u8]) -> Option<u64> {
    let number = u64::from_be_bytes(*key.last_chunk()?);
    Some(if key[0] == leaves::TAG { number } else { !number })
}

impl Database {
    pub fn pruned(&self) -> Result<Position, StateError> {
        let wrong = |reason: String| StateError(format!("the entry 'pruned': {reason}"));
        let found =
            self.get(Family::Meta, meta::PRUNED).map_err(|error| wrong(error.to_string()))?;
        found.map_or(Ok(Position::default()), |bytes| unseal(&bytes).map_err(wrong))
    }

    /// [`state::leaf_version`], in any version.
    pub fn leaf_version_in(&self, version: u64, key: &Hash) -> Result<Option<u64>, StateError> {
        state::leaf_version(self, version, key).or_else(|error| {
            let oldest = self.pruned()?.version;
            if version >= oldest {
                return Err(error);
            }
            let written = match leaves::replaced_after(self, version, key)? {
                None => self.leaf_version_in(oldest, key)?,
                replaced => replaced,
            };
            Ok(written.filter(|written| *written <= version))
        })
    }

    /// [`ProvenEntry::of`], in any version for the [`kept_entries`].
    pub fn proven(&self, version: u64, key: &str) -> Result<ProvenEntry, StateError> {
        ProvenEntry::of(self, version, key).or_else(|error| {
            if version >= self.pruned()?.version {
                return Err(error);
            }
            let dropped = || {
                StateError(format!("version {version} is pruned, and no proof of {key} is kept"))
            };
            let path = paths::latest(self, key.as_bytes(), version)?;
            let path = path.filter(|path| path.version == version).ok_or_else(dropped)?;
            let value = state::value(self, version, key.as_bytes())?.ok_or_else(dropped)?;
            let proof = Base64(state::proof_from(key.as_bytes(), &value, &path.siblings));
            Ok(ProvenEntry { key: key.into(), value: Some(Base64(value)), proof })
        })
    }
}
