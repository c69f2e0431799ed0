//! Membership proofs (`MembershipProof` in the code): the current members, proven to a node that
//! knows only former ones.
//!
//! A node trusts its peers by the keys and CAs in its own ledger. A node that was away while all of
//! them were replaced, or that has only an old genesis, trusts nobody who could tell it about the
//! new ones. A membership proof solves this. It contains the entries of organisations and nodes,
//! proven against a later header, which is proven from genesis on:
//!
//! ```text
//! genesis → validators … → certificate(h) → header(h).state_root → node/node0@Org01, organisation/Org01, …
//! ```
//!
//! Until its own ledger has caught up, the node uses these entries to decide whom to connect with
//! and whose signatures on messages to accept. Blocks are still proven by their certificates.
//!
//! The proof starts from the last validators that the node knows, those of its ledger or of the
//! genesis, and makes the same assumption as a receipt (see [`validator_history`]). Whoever sends
//! it can leave entries out, but cannot forge any. For those left out, the node uses its own
//! ledger.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{
    certified::{CertifiedHeader, HeaderError, same},
    proven::{ProvenEntry, ProvenError},
    receipt::MAX_RECEIPT_BYTES,
    validator_history::{self, ValidatorHistoryError, ValidatorSetChange},
};
use minidlt_core::{
    canonical_text::{self, CanonicalTextError},
    codec::{self, CodecError, clip},
    limits::MAX_BULK_TRANSACTION_BYTES,
    types::{Hash, Height, Identity},
};
use minidlt_rules::registry::{Entry, EntryKey, Registry};

/// Limit: most bytes of a membership proof in a message: enough for thousands of members.
pub const MAX_MEMBERSHIP_PROOF_BYTES: usize = 8 << 20;
/// Limit: most bytes of a membership proof as a file. As in a receipt, most of this is room for
/// changes of validators.
pub const MAX_MEMBERSHIP_FILE_BYTES: usize = MAX_RECEIPT_BYTES;
/// The version of the format that this code writes and reads.
pub const MEMBERSHIP_PROOF_VERSION: u32 = 1;

/// The name of the format in errors.
const WHAT: &str = "introduction";

/// A membership proof: entries of organisations and nodes with their proofs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Introduction")]
pub struct MembershipProof {
    /// The version of the format.
    #[schemars(extend("const" = 1))]
    pub minidlt_introduction: u32,
    pub network: Hash,
    /// The changes of validators up to the header, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub voter_changes: Vec<ValidatorSetChange>,
    /// The header with the state root. It belongs to the block after the one that produced the
    /// state.
    pub header: CertifiedHeader,
    pub members: Vec<ProvenEntry>,
}

/// Why a membership proof is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum MembershipProofError {
    #[error(transparent)]
    File(#[from] CanonicalTextError),
    #[error(transparent)]
    Content(#[from] CodecError),
    /// Errors in what a receipt has, too: version, network, header and certificate.
    #[error(transparent)]
    Frame(#[from] HeaderError),
    #[error(transparent)]
    ValidatorHistory(#[from] ValidatorHistoryError),
    #[error("header.header.height: 0, before which there was no state")]
    BeforeGenesis,
    #[error("members[{at}].{reason}")]
    ProvenEntry { at: usize, reason: ProvenError },
    #[error("members[{at}].key: {found:?} is no organisation's or node's")]
    Key { at: usize, found: String },
    #[error("members[{at}].key: {found} is there twice")]
    Twice { at: usize, found: EntryKey },
    #[error("members[{at}].value: there is none")]
    Absent { at: usize },
    #[error("members[{at}].value: {reason}")]
    Value { at: usize, reason: CodecError },
}

/// Proven entries of organisations and nodes. Only [`MembershipProof::verify`] makes them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProvenMembers {
    height: Height,
    entries: Vec<Entry>,
}

impl MembershipProof {
    /// The canonical text: indented JSON and a newline.
    pub fn to_text(&self) -> String {
        canonical_text::to_text(self)
    }

    /// Reads a membership proof. Refuses any other text than that of [`Self::to_text`].
    pub fn from_text(text: &str) -> Result<Self, MembershipProofError> {
        Ok(canonical_text::from_text(WHAT, text, MAX_MEMBERSHIP_FILE_BYTES)?)
    }

    /// Checks the whole proof. `known` is the registry of the genesis, or of a ledger of this
    /// network. Changes of validators that `known` already includes are skipped.
    pub fn verify(
        &self,
        network: &Hash,
        known: &Registry,
    ) -> Result<ProvenMembers, MembershipProofError> {
        same("minidlt_introduction", &self.minidlt_introduction, &MEMBERSHIP_PROOF_VERSION)?;
        same("network", &self.network, network)?;
        let certified = self.header.header.height;
        let height = certified.previous().ok_or(MembershipProofError::BeforeGenesis)?;
        let last = known.validator_epochs.last().from;
        let is_known = |change: &&ValidatorSetChange| change.header.header.height.next() <= last;
        let changes = &self.voter_changes[self.voter_changes.iter().take_while(is_known).count()..];
        let validator_history = validator_history::follow(network, known, changes, certified)?;
        self.header.verify("header", network, validator_history.at(certified))?;
        let mut proven_members = ProvenMembers { height, entries: Vec::new() };
        let mut seen = BTreeSet::new();
        for (at, proven) in self.members.iter().enumerate() {
            proven
                .verify(&self.header.header.state_root)
                .map_err(|reason| MembershipProofError::ProvenEntry { at, reason })?;
            let entry = read(at, proven)?;
            if !seen.insert(entry.key()) {
                return Err(MembershipProofError::Twice { at, found: entry.key() });
            }
            proven_members.entries.push(entry);
        }
        Ok(proven_members)
    }
}

fn read(at: usize, proven: &ProvenEntry) -> Result<Entry, MembershipProofError> {
    let no_member = || MembershipProofError::Key { at, found: clip(&proven.key) };
    let key: EntryKey = proven.key.parse().map_err(|_| no_member())?;
    let value = &proven.value.as_ref().ok_or(MembershipProofError::Absent { at })?.0;
    let wrong = |reason| MembershipProofError::Value { at, reason };
    match key {
        EntryKey::Organisation(_) => codec::decode_canonical(value, MAX_BULK_TRANSACTION_BYTES)
            .map(Entry::Organisation)
            .map_err(wrong),
        EntryKey::Node(_) => codec::decode_canonical(value, MAX_BULK_TRANSACTION_BYTES)
            .map(Entry::Node)
            .map_err(wrong),
        _ => Err(no_member()),
    }
}

impl ProvenMembers {
    /// The block after which the entries were valid.
    pub fn height(&self) -> Height {
        self.height
    }

    /// The entries of organisations and nodes.
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// Whether it has an entry for this node.
    pub fn has_node(&self, node: &Identity) -> bool {
        self.entries.iter().any(|entry| entry.key() == EntryKey::Node(node.clone()))
    }
}
