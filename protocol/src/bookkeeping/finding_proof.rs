//! The proof of a finding, for anybody who has the genesis. It states no accusation: the verifier
//! repeats the holders' check, and accepts the proof only if the record fails that.
//!
//! ```text
//! contents → their roots → transactions → receipts
//! type, books, organisations → ICS-23 proofs → state root in the header of the record's block
//! ```

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::{breach::Breach, definitions::definition_keys, holders_check::Recheck};
use crate::{
    canonical_text::{self, CanonicalTextError},
    codec::{self, CodecError},
    genesis::Genesis,
    limits::MAX_BULK_TRANSACTION_BYTES,
    private::{ContentId, MAX_DISCLOSURE_BYTES, PrivateContent, PrivateRecord},
    private_keyed::{Contents, HoldingsError, Location, Scope, Standing, TagEntry},
    receipt::{Receipt, ReceiptError},
    registry::{EntryKey, Registry},
    state::{Memory, StateError, Table, encode_row},
    state_proof::{Base64, ProvenEntry, ProvenError},
    transaction::Transaction,
    types::{Hash, Name, RulesVersion},
};

/// The version of the format that this code writes and reads.
pub(super) const FINDING_VERSION: u32 = 1;

/// Proves that a keeper has accepted a record which it should have refused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FindingProof {
    /// The version of the format.
    #[schemars(extend("const" = 1))]
    pub minidlt_finding: u32,
    /// The record's private id.
    pub record: Hash,
    /// The encoded private content of the record, and of the revision that it replaces.
    pub contents: Vec<Base64>,
    /// The entries of the registry that its check reads, before its block.
    pub definitions: Vec<ProvenEntry>,
    pub receipt: Receipt,
    /// That of its first revision, which shows the owner, and that of the replaced one, unless they
    /// are the same.
    pub earlier: Vec<Receipt>,
}

/// What a [`FindingProof`] shows.
#[derive(Debug, Clone)]
pub struct ProvenFinding {
    pub keeper: Name,
    pub transaction: Transaction,
    pub breach: Breach,
    /// The contents of the record, and of the revision that it replaces.
    pub contents: Vec<PrivateContent>,
    pub rules: RulesVersion,
}

/// Why a [`FindingProof`] proves nothing.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum FindingError {
    #[error(transparent)]
    Text(#[from] CanonicalTextError),
    #[error("minidlt_finding: {0}, and this program reads {FINDING_VERSION}")]
    Version(u32),
    #[error("receipt: {0}")]
    Receipt(#[from] ReceiptError),
    #[error("definitions: {0}")]
    Definition(#[from] ProvenError),
    #[error("definitions: {0} is left out")]
    LeftOut(String),
    #[error("a content or a definition is malformed: {0}")]
    Malformed(#[from] CodecError),
    #[error(transparent)]
    State(#[from] StateError),
    #[error("{0}")]
    Part(&'static str),
    #[error("it shows no missing signature and no broken rule")]
    NoBreach,
}

impl ProvenFinding {
    /// What is not proven.
    pub fn caveat(&self) -> Option<String> {
        (!self.rules.keeper_rechecks()).then(|| {
            format!(
                "under rules version {}, a keeper checks a record only when it endorses it; this \
                 does not show that the issuer, the schema and the members were the same then",
                self.rules
            )
        })
    }
}

/// The entries that a proof must have besides those in its receipt.
pub(super) fn required_keys(
    transaction: &Transaction,
    private: &PrivateRecord,
    contents: &[PrivateContent],
    registry: &Registry,
) -> BTreeSet<String> {
    let signers = transaction
        .signed_by()
        .map(|signer| EntryKey::Organisation(signer.organisation.clone()).to_string());
    definition_keys(private, contents, registry).into_iter().chain(signers).collect()
}

impl FindingProof {
    /// The canonical text: indented JSON and a newline.
    pub fn to_text(&self) -> String {
        canonical_text::to_text(self)
    }

    /// Refuses any other text than that of [`Self::to_text`].
    pub fn from_text(text: &str) -> Result<Self, FindingError> {
        Ok(canonical_text::from_text("finding", text, MAX_DISCLOSURE_BYTES)?)
    }

    pub fn verify(&self, genesis: &Genesis) -> Result<ProvenFinding, FindingError> {
        if self.minidlt_finding != FINDING_VERSION {
            return Err(FindingError::Version(self.minidlt_finding));
        }
        let transaction = accepted(&self.receipt, genesis)?;
        let position = transaction.private_ids().position(|(id, _)| id == self.record);
        let position =
            position.ok_or(FindingError::Part("record: it is not in the receipt's transaction"))?;
        let private = &transaction.private_records()[position];
        let replaced = self.replaced(private, genesis)?;
        let mut ids = vec![ContentId { record: self.record, root: private.root }];
        ids.extend(replaced.iter().map(|(_, entry)| entry.content()));
        let contents = self.decode_contents(&ids)?;

        let registry = self.registry(genesis)?;
        let given: BTreeSet<_> = self.definitions.iter().map(|entry| entry.key.clone()).collect();
        if let Some(key) =
            required_keys(&transaction, private, &contents, &registry).difference(&given).next()
        {
            return Err(FindingError::LeftOut(key.clone()));
        }
        let keeper = private.record_type.as_ref().and_then(|name| registry.keeper_of(name));
        let keeper = keeper.filter(|_| private.consent.is_some());
        let keeper = keeper.ok_or(FindingError::Part("record: it moves no private book"))?.clone();

        let rows = replaced.map(|(key, entry)| {
            (Table::Current, key.clone(), encode_row(&key, 0, Some(&codec::encode(&entry))))
        });
        let ledger = Memory::of(rows.into_iter().collect::<Vec<_>>());
        let disclosed = Disclosure(ids.into_iter().zip(&contents).collect());
        let checked = Recheck::check_isolated(
            &transaction,
            position,
            &keeper,
            &ledger,
            &registry,
            &disclosed,
        )?;
        let breach = Breach::of(&transaction, private, &checked, &registry);
        let breach = breach.filter(Breach::is_provable).ok_or(FindingError::NoBreach)?;
        Ok(ProvenFinding { keeper, transaction, breach, contents, rules: registry.rules })
    }

    fn decode_contents(&self, ids: &[ContentId]) -> Result<Vec<PrivateContent>, FindingError> {
        let decoded = self
            .contents
            .iter()
            .map(|Base64(bytes)| codec::decode(bytes, MAX_BULK_TRANSACTION_BYTES));
        let contents: Vec<PrivateContent> = decoded.collect::<Result<_, _>>()?;
        if contents.iter().map(|content| content.root().ok()).ne(ids.iter().map(|id| Some(id.root)))
        {
            return Err(FindingError::Part("contents: they are not those that were signed"));
        }
        Ok(contents)
    }

    /// The receipt must be verified.
    fn registry(&self, genesis: &Genesis) -> Result<Registry, FindingError> {
        self.definitions
            .iter()
            .try_for_each(|entry| entry.verify(&self.receipt.block.header.state_root))?;
        let entries = self.definitions.iter().chain(&self.receipt.signers);
        let present = entries
            .filter_map(|entry| Some((entry.key.clone().into_bytes(), entry.value.clone()?.0)));
        Ok(Registry::read(genesis.consensus, present)?)
    }

    /// The entry of the revision that the record replaces, and its key in the state.
    fn replaced(
        &self,
        private: &PrivateRecord,
        genesis: &Genesis,
    ) -> Result<Option<(Vec<u8>, TagEntry)>, FindingError> {
        let unfit = || {
            FindingError::Part(
                "earlier: they are not the receipts of the first and the replaced revision",
            )
        };
        let (scope, keyed) = Scope::of(private).zip(private.keyed).ok_or_else(unfit)?;
        let revisions = earlier_revisions(private);
        if revisions.len() != self.earlier.len() {
            return Err(unfit());
        }
        let mut last: Option<TagEntry> = None;
        for (revision, receipt) in revisions.into_iter().zip(&self.earlier) {
            let transaction = accepted(receipt, genesis)?;
            let is_revision = |other: &PrivateRecord| {
                Scope::record_of(other) == Scope::record_of(private)
                    && other.keyed.is_some_and(|keyed| keyed.revision() == revision)
            };
            let mut records = transaction.private_records().iter().zip(0..u16::MAX);
            let (record, index) =
                records.find(|(other, _)| is_revision(other)).ok_or_else(unfit)?;
            last = Some(TagEntry {
                revision,
                owner: last
                    .map_or_else(|| transaction.author.organisation.clone(), |first| first.owner),
                standing: Standing::Active,
                root: record.root,
                author: transaction.author.clone(),
                transaction: transaction.id,
                height: receipt.height,
                created: receipt.block.header.created,
                holders: record.holders_after(),
                readers: record.readers.clone(),
                index: transaction.is_batch().then_some(index),
                consent: record.consent.clone(),
            });
        }
        Ok(last.map(|entry| (scope.state_key(keyed.tag(), entry.revision), entry)))
    }
}

/// The numbers of those whose receipts a proof has.
pub(super) fn earlier_revisions(private: &PrivateRecord) -> BTreeSet<u64> {
    private
        .keyed
        .and_then(|keyed| keyed.replaces())
        .into_iter()
        .flat_map(|replaced| [1, replaced])
        .collect()
}

/// A record with moves takes effect only with its keeper's decision, so the result proves that.
fn accepted(receipt: &Receipt, genesis: &Genesis) -> Result<Transaction, FindingError> {
    let transaction = receipt.verify(genesis)?;
    if receipt.result.is_ok() {
        Ok(transaction)
    } else {
        Err(FindingError::Part("receipt: its transaction has failed"))
    }
}

struct Disclosure<'a>(BTreeMap<ContentId, &'a PrivateContent>);

impl Contents for Disclosure<'_> {
    fn content(&self, id: &ContentId) -> Result<Option<PrivateContent>, StateError> {
        Ok(self.0.get(id).copied().cloned())
    }

    fn locate(&self, _: &Name, _: &str) -> Result<Vec<Location>, HoldingsError> {
        Ok(vec![])
    }
}
