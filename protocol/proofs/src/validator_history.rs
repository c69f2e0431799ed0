//! The validator-set history, from genesis on, proven to anybody who has the genesis file.
//!
//! ```text
//! genesis → validators of height 1 … ← certificate(h + 1) → header(h + 1).state_root → validators of h + 2 …
//! ```
//!
//! If block h changes the validators, the state root in header h + 1 covers the change, and the
//! former validators certify that header. So each change is proven by the validators before it.
//! This assumes that no quorum of former validators signs a false header after they stopped voting.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{
    certified::{CertifiedHeader, HeaderError},
    proven::{ProvenEntry, ProvenError},
};
use minidlt_core::{
    codec,
    limits::MAX_BULK_TRANSACTION_BYTES,
    types::{Hash, Height},
    vote::{ConsensusMode, ValidatorSet},
};
use minidlt_rules::registry::{EntryKey, Registry, ValidatorEntry, ValidatorEpoch, epoch_at};

/// A change of validators: the last header that the former ones certify, and the entry of the state
/// with the new ones.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "VoterChange")]
pub struct ValidatorSetChange {
    pub header: CertifiedHeader,
    pub proven: ProvenEntry,
}

/// Why a change of validators is not proven.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ValidatorHistoryError {
    #[error("voter_changes[{at}]: {reason}")]
    Header { at: usize, reason: Box<HeaderError> },
    #[error("voter_changes[{at}].proven.{reason}")]
    ProvenEntry { at: usize, reason: ProvenError },
    #[error("voter_changes[{at}].proven.key: {found}, expected {expected}")]
    Key { at: usize, found: String, expected: EntryKey },
    #[error("voter_changes[{at}].proven.value: {reason}")]
    Value { at: usize, reason: String },
    #[error("voter_changes[{at}]: out of order, or after all that it is needed for")]
    Order { at: usize },
}

/// Checks the changes and returns all validator sets. `known` is the registry of the genesis or a
/// later one, after whose last set `changes` begin. `last` is the highest height whose validators
/// are needed.
pub fn follow(
    network: &Hash,
    known: &Registry,
    changes: &[ValidatorSetChange],
    last: Height,
) -> Result<ValidatorHistory, ValidatorHistoryError> {
    let mode = known.mode;
    let mut validator_history = ValidatorHistory(known.validator_epochs.iter().cloned().collect());
    for (at, ValidatorSetChange { header, proven }) in changes.iter().enumerate() {
        let height = header.header.height;
        let from = height.next();
        if from > last || from <= validator_history.last().from {
            return Err(ValidatorHistoryError::Order { at });
        }
        let held = header.verify("header", network, validator_history.at(height));
        held.map_err(|reason| ValidatorHistoryError::Header { at, reason: reason.into() })?;
        let expected = EntryKey::ValidatorSet(from);
        if proven.key != expected.to_string() {
            return Err(ValidatorHistoryError::Key {
                at,
                found: codec::clip(&proven.key),
                expected,
            });
        }
        proven
            .verify(&header.header.state_root)
            .map_err(|reason| ValidatorHistoryError::ProvenEntry { at, reason })?;
        validator_history.0.push(
            set(mode, from, proven)
                .map_err(|reason| ValidatorHistoryError::Value { at, reason })?,
        );
    }
    Ok(validator_history)
}

fn set(mode: ConsensusMode, from: Height, proven: &ProvenEntry) -> Result<ValidatorEpoch, String> {
    let value = proven.value.as_ref().ok_or("there is none")?;
    let entries: Vec<ValidatorEntry> =
        codec::decode_canonical(&value.0, MAX_BULK_TRANSACTION_BYTES)
            .map_err(|error| error.to_string())?;
    Ok(ValidatorEpoch::of_entries(mode, from, entries))
}

/// All validator sets from genesis up to some height, the oldest first. Never empty.
pub struct ValidatorHistory(Vec<ValidatorEpoch>);

impl ValidatorHistory {
    pub fn at(&self, height: Height) -> &ValidatorSet {
        &epoch_at(&self.0, height).validators
    }

    /// This history below a height, and the other one from there on.
    pub(crate) fn then(mut self, from: Height, later: Self) -> Self {
        self.0.retain(|epoch| epoch.from < from);
        self.0.extend(
            later.0.into_iter().map(|epoch| ValidatorEpoch { from: epoch.from.max(from), ..epoch }),
        );
        self
    }

    fn last(&self) -> &ValidatorEpoch {
        &self.0[self.0.len() - 1]
    }
}
