//! State proofs: proof of what the state has under a key, or that the key is absent, for anybody
//! who has the genesis file.
//!
//! ```text
//! key, value → ICS-23 proof → header(h).state_root   header(h) ← certificate(h)
//! ```
//!
//! The state root in header h covers the state after block h - 1, so this is the state that is
//! proven. Any ICS-23 verifier can check the inner proof, with the specification
//! [`minidlt_state::specification`]. The file has one canonical text, as a receipt does.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

pub use crate::proven::{
    Base64, MAX_KEY_BYTES, MAX_PROOF_BYTES, MAX_VALUE_BYTES, ProvenEntry, ProvenError,
};
use crate::{
    certified::{CertifiedHeader, HeaderError, same},
    genesis::Genesis,
    receipt::MAX_RECEIPT_BYTES,
    validator_history::{ValidatorHistoryError, ValidatorSetChange},
};
use minidlt_core::{
    canonical_text::{self, CanonicalTextError},
    types::{Hash, Height},
};
use minidlt_rules::keyed::Moment;

/// Limit: most bytes of a state proof as a file, in which bytes are base64. A proof of presence has
/// the value twice, a proof of absence has none besides the neighbours'. The rest is room for
/// changes of validators, as in a receipt.
pub const MAX_STATE_PROOF_BYTES: usize = MAX_RECEIPT_BYTES;

const _: () = assert!(
    MAX_PROOF_BYTES / 3 * 4 + (1 << 20) < MAX_STATE_PROOF_BYTES,
    "the largest proof fits its file"
);

/// The version of the format that this code writes and reads.
pub const STATE_PROOF_VERSION: u32 = 1;

/// The name of the format in errors.
const WHAT: &str = "state proof";

/// The proof of one entry of the state, or of its absence, as a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StateProof {
    /// The version of the format.
    #[schemars(extend("const" = 1))]
    pub minidlt_state_proof: u32,
    pub network: Hash,
    /// The changes of validators up to the header, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub voter_changes: Vec<ValidatorSetChange>,
    pub proven: ProvenEntry,
    /// The header with the state root. It belongs to the block after the one that produced the
    /// state.
    pub header: CertifiedHeader,
}

/// Why a state proof is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum StateProofError {
    #[error(transparent)]
    File(#[from] CanonicalTextError),
    #[error("proven.{0}")]
    ProvenEntry(#[from] ProvenError),
    /// Errors in what a receipt has, too: version, network, header and certificate.
    #[error(transparent)]
    Frame(#[from] HeaderError),
    #[error(transparent)]
    ValidatorHistory(#[from] ValidatorHistoryError),
    #[error("header.header.height: 0, before which there was no state")]
    BeforeGenesis,
}

/// The latest header, and what leads to it from the genesis.
pub struct CertifiedHead {
    pub network: Hash,
    pub voter_changes: Vec<ValidatorSetChange>,
    pub header: CertifiedHeader,
    /// The version of the state whose root it has.
    pub version: u64,
}

/// The moment whose state a header certifies.
pub(crate) fn certified_by(CertifiedHeader { header, .. }: &CertifiedHeader) -> Moment {
    Moment { created: header.created, height: header.height.previous().unwrap_or_default() }
}

impl StateProof {
    /// The canonical text: indented JSON and a newline.
    pub fn to_text(&self) -> String {
        canonical_text::to_text(self)
    }

    /// Reads a state proof. Refuses any other text than that of [`Self::to_text`].
    pub fn from_text(text: &str) -> Result<Self, StateProofError> {
        Ok(canonical_text::from_text(WHAT, text, MAX_STATE_PROOF_BYTES)?)
    }

    /// Checks the whole proof against a genesis. Returns the height after which the state was so.
    pub fn verify(&self, genesis: &Genesis) -> Result<Height, StateProofError> {
        same("minidlt_state_proof", &self.minidlt_state_proof, &STATE_PROOF_VERSION)?;
        let genesis = genesis.of_proof(&self.network, &self.header)?;
        let network = self.network;
        let height = self.header.header.height;
        let validator_history = genesis.follow(&self.voter_changes, height)?;
        self.header.verify("header", &network, validator_history.at(height))?;
        self.proven.verify(&self.header.header.state_root)?;
        height.previous().ok_or(StateProofError::BeforeGenesis)
    }
}
