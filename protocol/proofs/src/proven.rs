//! Entries of the state with their proofs, against the state root of a header.

use ics23::{CommitmentProof, HostFunctionsManager, commitment_proof::Proof};
use minidlt_core::{
    codec::clip,
    limits::{MAX_BULK_TRANSACTION_BYTES, contracts},
    types::{Hash, MAX_NAME_CHARS},
};
use minidlt_state::{StateError, StateReader};
use prost::Message as _;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use thiserror::Error;

/// Limit: most bytes of a proven key. The longest key of a contract has 199.
pub const MAX_KEY_BYTES: usize = 256;
/// Limit: most bytes of a proven value: as many as one transaction can write.
pub const MAX_VALUE_BYTES: usize = MAX_BULK_TRANSACTION_BYTES;
/// Limit: most bytes of a proof. A proof of absence has both neighbours of the key with their
/// values, each with a path of at most 256 hashes.
pub const MAX_PROOF_BYTES: usize = 2 * MAX_VALUE_BYTES + (64 << 10);

const _: () = {
    assert!(
        contracts::MAX_MODULE_BYTES <= MAX_VALUE_BYTES
            && contracts::MAX_VALUE_BYTES <= MAX_VALUE_BYTES
    );
    assert!(
        "state/".len() + MAX_NAME_CHARS + 1 + contracts::MAX_KEY_BYTES <= MAX_KEY_BYTES,
        "any key can be proven"
    );
};

/// Bytes that are base64 text in JSON.
#[derive(Debug, Clone, PartialEq, Eq, JsonSchema)]
#[schemars(inline, with = "String", extend("contentEncoding" = "base64"), description = "")]
pub struct Base64(pub Vec<u8>);

impl Serialize for Base64 {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        use base64::{Engine as _, engine::general_purpose::STANDARD};
        serializer.serialize_str(&STANDARD.encode(&self.0))
    }
}

impl<'de> Deserialize<'de> for Base64 {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        use base64::{Engine as _, engine::general_purpose::STANDARD};
        STANDARD.decode(String::deserialize(deserializer)?).map(Self).map_err(D::Error::custom)
    }
}

/// A key of the state, its value or `None`, and the proof.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Proven")]
pub struct ProvenEntry {
    pub key: String,
    /// The value as it is in the state: CBOR, except for modules and what contracts store. `None`
    /// if the key is absent.
    pub value: Option<Base64>,
    /// An ICS-23 `CommitmentProof` in protobuf.
    pub proof: Base64,
}

/// Why an entry is not proven.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ProvenError {
    #[error("{what}: {size} bytes, at most {limit} are accepted")]
    Oversized { what: &'static str, size: usize, limit: usize },
    #[error("key: {0:?} is none that a state has: letters, digits and punctuation, without spaces")]
    Key(String),
    #[error("proof: not an ICS-23 proof: {0}")]
    Malformed(String),
    #[error("proof: not in the one encoding this program gives ICS-23 proofs")]
    Encoding,
    #[error("proof: it is not one of {expected}, which it stands for")]
    Kind { expected: &'static str },
    #[error("proof: it is of the absence of another key")]
    OtherKey,
    #[error(
        "proof: it does not lead from the key and {} to the state root {root}",
        if *.present { "this value" } else { "its absence" }
    )]
    DoesNotLead { present: bool, root: Hash },
}

impl ProvenEntry {
    /// The value of a key in a version of the state, with its proof.
    pub fn of(
        reader: &(impl StateReader + ?Sized),
        version: u64,
        key: &str,
    ) -> Result<Self, StateError> {
        let (value, proof) = minidlt_state::prove(reader, version, key.as_bytes())?;
        let proven = Self { key: key.into(), value: value.map(Base64), proof: Base64(proof) };
        proven
            .check_bounds()
            .map_err(|error| StateError(format!("the proof of {key}: {error}")))?;
        Ok(proven)
    }

    /// Checks that the state with this root has this value under this key, or that the key is
    /// absent if there is no value.
    pub fn verify(&self, root: &Hash) -> Result<(), ProvenError> {
        self.check_bounds()?;
        let malformed =
            |error: prost::DecodeError| ProvenError::Malformed(clip(&error.to_string()));
        let proof = CommitmentProof::decode(self.proof.0.as_slice()).map_err(malformed)?;
        if proof.encode_to_vec() != self.proof.0 {
            return Err(ProvenError::Encoding);
        }
        let spec = minidlt_state::specification();
        let root_bytes = root.as_bytes().to_vec();
        let key = self.key.as_bytes();
        let leads =
            match (&proof.proof, &self.value) {
                (Some(Proof::Exist(_)), Some(Base64(value))) => {
                    ics23::verify_membership::<HostFunctionsManager>(
                        &proof,
                        &spec,
                        &root_bytes,
                        key,
                        value,
                    )
                }
                (Some(Proof::Nonexist(absent)), None) if absent.key != key => {
                    return Err(ProvenError::OtherKey);
                }
                // The verifier panics if the paths of the two neighbours never diverge. This cannot
                // happen here: it compares them only after both led from different keys to the same
                // root, and such paths diverge.
                (Some(Proof::Nonexist(_)), None) => ics23::verify_non_membership::<
                    HostFunctionsManager,
                >(
                    &proof, &spec, &root_bytes, key
                ),
                (_, Some(_)) => return Err(ProvenError::Kind { expected: "presence" }),
                (_, None) => return Err(ProvenError::Kind { expected: "absence" }),
            };
        if leads {
            Ok(())
        } else {
            Err(ProvenError::DoesNotLead { present: self.value.is_some(), root: *root })
        }
    }

    /// Checks the limits that every verifier uses.
    pub fn check_bounds(&self) -> Result<(), ProvenError> {
        let value = self.value.as_ref().map_or(0, |Base64(value)| value.len());
        for (what, size, limit) in [
            ("key", self.key.len(), MAX_KEY_BYTES),
            ("value", value, MAX_VALUE_BYTES),
            ("proof", self.proof.0.len(), MAX_PROOF_BYTES),
        ] {
            if size > limit {
                return Err(ProvenError::Oversized { what, size, limit });
            }
        }
        // Keys are shown to people. A key with line breaks could look like other lines that nobody
        // proved.
        if !self.key.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(ProvenError::Key(clip(&self.key)));
        }
        Ok(())
    }
}
