//! Record proofs: proof of a record's current revision after a block, or that there is no record
//! with a key.
//!
//! ```text
//! revision → path → root of the records → ICS-23 proof → header(h).state_root   header(h) ← certificate(h)
//! ```
//!
//! As with a state proof, header h certifies the state after block h - 1. The file has one
//! canonical text.

mod private;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

pub use self::private::{PrivatePart, ProveError, ProvenPrivacy};
use crate::{
    certified::CertifiedHeader,
    genesis::Genesis,
    proven::{Base64, ProvenEntry},
    state_proof::{MAX_STATE_PROOF_BYTES, STATE_PROOF_VERSION, StateProof, StateProofError},
    validator_history::ValidatorSetChange,
};
use minidlt_core::{
    canonical_text, codec,
    content::Content,
    limits::MAX_GENESIS_BYTES,
    types::{Hash, Height, Name, Timestamp},
};
use minidlt_rules::{
    keyed::{
        KeyError, Misspelling, Moment, RecordId, RecordTable, Revision, check_key, check_spelling,
        entry_of,
    },
    registry::{EntryKey, KeyRules},
};
use minidlt_state::{NOTHING, RECORDS_ROOT, RecordPath, StateError, StateReader};

/// The version of the format that this code writes and reads.
pub const RECORD_PROOF_VERSION: u32 = 1;
/// Limit: most organisations of which one proof shows that they have no record with a key. In a
/// larger network, name the owner.
pub const MAX_PROVEN_OWNERS: usize = 256;

/// The proof of one record, or of its absence, as a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RecordProof {
    /// The version of the format.
    #[schemars(extend("const" = 1))]
    pub minidlt_record_proof: u32,
    pub network: Hash,
    #[serde(rename = "type")]
    pub record_type: Name,
    pub key: String,
    /// The encoded revision, or the entry of a private one. Null if there is no such record.
    pub revision: Option<Base64>,
    /// Only for a private record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub private: Option<PrivatePart>,
    /// The way to the record. For an absent one, a way for each organisation that might have had
    /// it. For a private one, also the way to where its next revision would be.
    pub paths: Vec<OwnerPath>,
    /// The root of the tree of records.
    pub root: ProvenEntry,
    /// For an absent or private record, its type: that tells whether keys have owners.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub definition: Option<ProvenEntry>,
    /// The changes of validators up to the header, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub voter_changes: Vec<ValidatorSetChange>,
    /// The header with the state root. It belongs to the block after the one that produced the
    /// state.
    pub header: CertifiedHeader,
}

/// The way to one organisation's record in the tree of records.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
pub struct OwnerPath {
    /// Left out if the type's keys are common.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<Name>,
    /// The hashes beside the way, from the top down.
    pub beside: Vec<Hash>,
    /// The two hashes in another record's leaf, if the way ends there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other: Option<[Hash; 2]>,
}

impl OwnerPath {
    fn leads(&self, key: &[u8], value: Option<&[u8]>, root: &Hash) -> bool {
        RecordPath { beside: self.beside.clone(), other: self.other }.leads(key, value, root)
    }
}

/// What a record proof shows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProvenRecord {
    /// The block whose resulting state is proven.
    pub height: Height,
    /// The time of the next block. The proven state lasted until then.
    pub until: Timestamp,
    /// The id of the record, or the ids of all records that are proven absent.
    pub ids: Vec<RecordId>,
    /// `None` if the records in `ids` are absent. Their absence says nothing about the records of
    /// other organisations, or about private records.
    pub revision: Option<Revision>,
    /// Set for a private record. `revision` then has only the disclosed fields and attachments, and
    /// no links.
    pub private: Option<ProvenPrivacy>,
}

/// Why a record proof is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum RecordProofError {
    #[error(transparent)]
    State(#[from] StateProofError),
    #[error("minidlt_record_proof: {0}, and this program reads {RECORD_PROOF_VERSION}")]
    Version(u32),
    #[error("key: it {0}")]
    Key(#[from] KeyError),
    #[error("key: {0}")]
    Spelling(#[from] Misspelling),
    #[error("{0}")]
    Part(&'static str),
}

impl RecordProof {
    /// Proves one record, or the absence of several with one key, from the version of the state
    /// that the header certifies. `None` without ids.
    pub fn make(
        reader: &(impl StateReader + ?Sized),
        (version, moment): (u64, Moment),
        network: Hash,
        (header, voter_changes): (CertifiedHeader, Vec<ValidatorSetChange>),
        ids: &[RecordId],
    ) -> Result<Option<Self>, StateError> {
        let Some(first @ RecordId { record_type, key, .. }) = ids.first() else { return Ok(None) };
        let revision = RecordTable::at(reader, moment)
            .get(first)?
            .map(|revision| Base64(codec::encode(&revision)));

        let path = |id: &RecordId| {
            let RecordPath { beside, other } = RecordPath::of(reader, version, &id.state_key())?;
            Ok(OwnerPath { owner: id.owner.clone(), beside, other })
        };
        let proven = |key: &str| ProvenEntry::of(reader, version, key);
        let definition = revision
            .is_none()
            .then(|| proven(&EntryKey::RecordType(record_type.clone()).to_string()));

        Ok(Some(Self {
            minidlt_record_proof: RECORD_PROOF_VERSION,
            network,
            record_type: record_type.clone(),
            key: key.clone(),
            revision,
            private: None,
            paths: ids.iter().map(path).collect::<Result<_, StateError>>()?,
            root: proven(RECORDS_ROOT)?,
            definition: definition.transpose()?,
            voter_changes,
            header,
        }))
    }

    /// The canonical text: indented JSON and a newline.
    pub fn to_text(&self) -> String {
        canonical_text::to_text(self)
    }

    /// Reads a record proof. Refuses any other text than that of [`Self::to_text`].
    pub fn from_text(text: &str) -> Result<Self, RecordProofError> {
        Ok(canonical_text::from_text("record proof", text, MAX_STATE_PROOF_BYTES)
            .map_err(StateProofError::from)?)
    }

    /// Checks the whole proof against a genesis.
    pub fn verify(&self, genesis: &Genesis) -> Result<ProvenRecord, RecordProofError> {
        if self.minidlt_record_proof != RECORD_PROOF_VERSION {
            return Err(RecordProofError::Version(self.minidlt_record_proof));
        }
        check_key(&self.key)?;

        let (height, root) = self.verify_root(genesis)?;
        let until = self.header.header.created;

        if let Some(part) = &self.private {
            let (id, revision, private) = self.verify_private(part, &root)?;
            return Ok(ProvenRecord {
                height,
                until,
                ids: vec![id],
                revision: Some(revision),
                private: Some(private),
            });
        }

        self.check_owners()?;
        let encoded = self.revision.as_ref().map(|Base64(bytes)| bytes.as_slice());
        let revision = encoded.map(Revision::decode).transpose();
        let revision = revision
            .map_err(|_| RecordProofError::Part("revision: it is no revision of a record"))?;
        let entry =
            revision.as_ref().zip(encoded).map(|(revision, encoded)| entry_of(revision, encoded));
        let value = entry.as_deref();

        let follow = |path: &OwnerPath| {
            let id = RecordId {
                record_type: self.record_type.clone(),
                key: self.key.clone(),
                owner: path.owner.clone(),
            };
            let leads = path.leads(&id.state_key(), value, &root);
            leads.then_some(id).ok_or(RecordProofError::Part(
                "paths: one does not lead from the record to the root",
            ))
        };
        let ids = self.paths.iter().map(follow).collect::<Result<_, _>>()?;
        Ok(ProvenRecord { height, until, ids, revision, private: None })
    }

    /// Verifies the state proof of the records' root. Returns the proven height and that root.
    fn verify_root(&self, genesis: &Genesis) -> Result<(Height, Hash), RecordProofError> {
        let of_root = StateProof {
            minidlt_state_proof: STATE_PROOF_VERSION,
            network: self.network,
            voter_changes: self.voter_changes.clone(),
            proven: self.root.clone(),
            header: self.header.clone(),
        };
        let height = of_root.verify(genesis)?;
        Ok((
            height,
            records_root(&self.root)
                .ok_or(RecordProofError::Part("root: it is not that of the records"))?,
        ))
    }

    /// Checks that the paths fit the record's possible owners. A proof of absence must include the
    /// type: otherwise anybody could prove a record absent from a place where it would never be.
    fn check_owners(&self) -> Result<(), RecordProofError> {
        let fits = match (&self.revision, &self.definition) {
            (Some(_), None) => self.paths.len() == 1,
            (None, Some(definition)) => {
                let Definition { schema, keyed } = self.proven_type(definition)?;
                check_spelling(&self.key, &keyed, &schema)?;
                (1..=MAX_PROVEN_OWNERS).contains(&self.paths.len())
                    && self.paths.iter().all(|path| path.owner.is_none() == keyed.common)
                    && self.paths.is_sorted_by(|one, next| one.owner < next.owner)
            }
            _ => {
                return Err(RecordProofError::Part(
                    "definition: a proof has it if, and only if, it has no revision",
                ));
            }
        };

        if fits {
            Ok(())
        } else {
            Err(RecordProofError::Part("paths: they are not those of the owners of such a record"))
        }
    }

    fn proven_type(&self, definition: &ProvenEntry) -> Result<Definition, RecordProofError> {
        definition.verify(&self.header.header.state_root).map_err(StateProofError::from)?;
        let is_of_type =
            definition.key == EntryKey::RecordType(self.record_type.clone()).to_string();
        let found = Definition::of(definition).filter(|_| is_of_type);
        found.ok_or(RecordProofError::Part("definition: it is not that of this type, with a key"))
    }
}

/// The fields of a record type that a proof needs. Decoding a whole `RecordType` would require the
/// schema engine.
#[derive(Deserialize)]
struct Definition {
    schema: Content,
    keyed: KeyRules,
}

impl Definition {
    fn of(entry: &ProvenEntry) -> Option<Self> {
        codec::decode(&entry.value.as_ref()?.0, MAX_GENESIS_BYTES).ok()
    }
}

/// The root of the tree of records. `None` if this is another entry of the state.
pub(crate) fn records_root(entry: &ProvenEntry) -> Option<Hash> {
    let root = entry
        .value
        .as_ref()
        .map_or(Ok(*NOTHING.as_bytes()), |Base64(root)| root.as_slice().try_into());
    root.ok().filter(|_| entry.key == RECORDS_ROOT).map(Hash::from_bytes)
}
