//! Makes the proof of a finding, also long after the state of its block was pruned.

use std::collections::BTreeSet;

use thiserror::Error;

use super::{
    finding_proof::{
        FINDING_VERSION, FindingError, FindingProof, earlier_revisions, required_keys,
    },
    findings::Finding,
    registries::registry_in,
};
use crate::{
    codec,
    genesis::Genesis,
    keyed::Moment,
    private::{ContentId, PrivateContent},
    private_keyed::{Scope, TagTable},
    receipt::Receipt,
    registry::EntryKey,
    state::{self, StateError, StateReader},
    state_proof::{Base64, ProvenEntry},
    types::{Hash, Height},
};

/// Limit: most bytes of a pruned state, without its keyed records, that a node rebuilds in memory
/// to prove a finding.
const MAX_REBUILT_BYTES: usize = 128 << 20;

/// What a proof needs besides the state.
pub trait FindingSource {
    /// `None` until a block follows that of the transaction.
    fn receipt(&self, transaction: &Hash) -> Result<Option<Receipt>, StateError>;
    /// The version of the state after a block.
    fn state_version(&self, height: Height) -> Result<u64, StateError>;
    fn content(&self, id: &ContentId) -> Result<Option<PrivateContent>, StateError>;
}

/// Why a finding has no proof.
#[derive(Debug, Error)]
pub enum Unprovable {
    #[error(transparent)]
    State(#[from] StateError),
    #[error("its result is not certified yet; try again")]
    NotCertified,
    #[error(
        "it depends on other records or types; disclose the records with minidlt receipt --disclose"
    )]
    OtherRecords,
    #[error(
        "private record {0} is purged, or your organisation lacks it here; ask another holder or a \
         reader"
    )]
    NoContent(Hash),
    #[error(
        "the state of its block is pruned, and too large to rebuild; ask a node that has not \
         pruned it"
    )]
    Pruned,
    #[error(transparent)]
    Invalid(#[from] FindingError),
}

impl FindingProof {
    /// Returns only a proof that verifies.
    pub fn make(
        finding: &Finding,
        ledger: &dyn StateReader,
        genesis: &Genesis,
        source: &dyn FindingSource,
    ) -> Result<Self, Unprovable> {
        if !finding.provable {
            return Err(Unprovable::OtherRecords);
        }
        let absent = || {
            StateError(format!(
                "a revision of private record {} is not on the ledger",
                finding.record
            ))
        };
        let receipt_of = |id: &Hash| source.receipt(id)?.ok_or(Unprovable::NotCertified);
        let content_of =
            |id: ContentId| source.content(&id)?.ok_or(Unprovable::NoContent(id.record));
        let receipt = receipt_of(&finding.transaction)?;
        let transaction = receipt.verify(genesis).map_err(FindingError::from)?;
        let (record, private) =
            transaction.private_ids().find(|(id, _)| *id == finding.record).ok_or_else(absent)?;
        let (scope, keyed) = Scope::of(private).zip(private.keyed).ok_or_else(absent)?;

        let mut contents = vec![content_of(ContentId { record, root: private.root })?];
        let mut earlier = Vec::new();
        for revision in earlier_revisions(private) {
            let entry = TagTable::at(ledger, Moment::LATEST)
                .get(&scope, keyed.tag(), revision)?
                .ok_or_else(absent)?;
            earlier.push(receipt_of(&entry.transaction)?);
            if keyed.replaces() == Some(revision) {
                contents.push(content_of(entry.content())?);
            }
        }

        let version = source.state_version(receipt.height.previous().unwrap_or_default())?;
        let registry = registry_in(ledger, version, genesis.consensus)?;
        let mut keys = required_keys(&transaction, private, &contents, &registry);
        // A majority counts them. The verifier need not insist: with fewer, the keeper only looks
        // better.
        keys.extend(
            registry.voters().map(|voter| EntryKey::Organisation(voter.clone()).to_string()),
        );
        if keyed.replaces().is_none()
            && registry.type_versions(&scope.record_type).last() != Some(private.terms())
        {
            // Another type's version may keep this one open for new records.
            keys.extend(
                registry
                    .version_rows(None)
                    .into_iter()
                    .filter_map(|(key, _)| String::from_utf8(key).ok()),
            );
        }
        let proof = Self {
            minidlt_finding: FINDING_VERSION,
            record,
            contents: contents.iter().map(|content| Base64(codec::encode(content))).collect(),
            definitions: prove(ledger, version, &keys)?,
            receipt,
            earlier,
        };
        proof.verify(genesis)?;
        Ok(proof)
    }
}

fn prove(
    ledger: &dyn StateReader,
    version: u64,
    keys: &BTreeSet<String>,
) -> Result<Vec<ProvenEntry>, Unprovable> {
    if let Ok(entries) = keys.iter().map(|key| ProvenEntry::of(ledger, version, key)).collect() {
        return Ok(entries);
    }
    // Pruning drops the tree of a version, but none of its values.
    let rebuilt = state::rebuild(ledger, version, MAX_REBUILT_BYTES)?.ok_or(Unprovable::Pruned)?;
    Ok(keys.iter().map(|key| ProvenEntry::of(&rebuilt, 0, key)).collect::<Result<_, _>>()?)
}
