//! Receipts: proof that a transaction was committed, and with which result, for anybody who has the
//! genesis file.
//!
//! ```text
//! transaction → leaf → path → header(h).transactions_root   header(h)   ← certificate(h)
//! result      → leaf → path → header(h+1).results_root      header(h+1) ← certificate(h+1)
//!                             header(h+1).previous = hash(header(h))
//! ```
//!
//! A receipt has one canonical text, and its certificates have exactly as many signatures as decide
//! a block. So nobody can edit a receipt or leave out a part unnoticed.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

pub use crate::certified::{CertifiedHeader, HeaderError};
use crate::{
    certified::same,
    genesis::Genesis,
    proven::{ProvenEntry, ProvenError},
    validator_history::{ValidatorHistoryError, ValidatorSetChange},
};
use minidlt_core::{
    canonical_text::{self, CanonicalTextError},
    codec::{self, clip},
    crypto::PublicKey,
    limits::MAX_BULK_TRANSACTION_BYTES,
    merkle,
    types::{Hash, Height, Identity},
};
use minidlt_rules::{
    registry::{EntryKey, Node, User},
    result::{ExecutionResult, ResultLeaf},
    transaction::{Refusal, Transaction, TransactionBytes},
};

/// Limit: most bytes of a receipt file. Most of this is room for changes of validators, since each
/// receipt holds all since the genesis: 1,000 if there are 100 validators.
pub const MAX_RECEIPT_BYTES: usize = 64 << 20;

/// The proof that a leaf is in a Merkle tree.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Inclusion")]
pub struct InclusionProof {
    /// The position of the leaf, from 0.
    pub position: u64,
    /// The number of leaves in the tree.
    pub count: u64,
    pub path: Vec<Hash>,
}

impl InclusionProof {
    /// The proof for the leaf at `position`.
    pub fn of(leaves: &[Hash], position: usize) -> Option<Self> {
        let path = merkle::path(leaves, position)?;
        Some(Self { position: position as u64, count: leaves.len() as u64, path })
    }

    /// Whether it leads from this leaf to this root.
    pub(crate) fn leads(&self, leaf: Hash, root: &Hash) -> bool {
        self.root(leaf) == Some(*root)
    }

    /// The root of the tree that has this leaf here.
    pub(crate) fn root(&self, leaf: Hash) -> Option<Hash> {
        merkle::root_from_path(leaf, self.position, self.count, &self.path)
    }
}

/// The proof of one transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Receipt {
    /// The version of the format.
    #[schemars(extend("const" = 1))]
    pub minidlt_receipt: u32,
    pub network: Hash,
    pub id: Hash,
    pub height: Height,
    /// The changes of validators up to the next block, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub voter_changes: Vec<ValidatorSetChange>,
    /// The encoded transaction, in base64.
    pub transaction: String,
    /// The entries of the signers before this block: the author's, then the endorsers'.
    pub signers: Vec<ProvenEntry>,
    pub inclusion: InclusionProof,
    pub block: CertifiedHeader,
    pub result: ExecutionResult,
    pub result_inclusion: InclusionProof,
    /// The next block. Its header has the root of this block's results.
    pub next: CertifiedHeader,
}

/// The version of the format that this code writes and reads.
pub const RECEIPT_VERSION: u32 = 1;

/// Why a receipt is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ReceiptError {
    #[error("{size} bytes, at most {MAX_RECEIPT_BYTES} are accepted")]
    Oversized { size: usize },
    #[error("not a receipt: {0}")]
    Malformed(String),
    /// Errors in what all proofs have: version, network, headers and certificates.
    #[error(transparent)]
    Header(#[from] HeaderError),
    #[error(
        "not spelled as this program spells receipts: the file was edited or reformatted (line \
         {line})"
    )]
    NotCanonical { line: usize },
    #[error("transaction: {0}")]
    Transaction(Refusal),
    #[error(
        "inclusion: the path does not lead from the transaction to the block's transactions_root"
    )]
    InclusionProof,
    #[error(
        "result_inclusion: the path does not lead from the result to the next block's results_root"
    )]
    ResultInclusion,
    #[error(transparent)]
    ValidatorHistory(#[from] ValidatorHistoryError),
    #[error("signers: {found} of them, the transaction is signed by {expected}")]
    Signers { found: usize, expected: usize },
    #[error("signers[{at}].{reason}")]
    Signer { at: usize, reason: ProvenError },
    #[error("signers[{at}]: {found} is no entry of {expected} in good standing")]
    NotTheSigner { at: usize, found: String, expected: Identity },
}

impl From<CanonicalTextError> for ReceiptError {
    fn from(error: CanonicalTextError) -> Self {
        match error {
            CanonicalTextError::Oversized { size, .. } => Self::Oversized { size },
            CanonicalTextError::Malformed { reason, .. } => Self::Malformed(reason),
            CanonicalTextError::NotCanonical { line, .. } => Self::NotCanonical { line },
        }
    }
}

impl Receipt {
    /// The canonical text: indented JSON and a newline.
    pub fn to_text(&self) -> String {
        canonical_text::to_text(self)
    }

    /// Reads a receipt. Refuses any other text than that of [`Self::to_text`].
    pub fn from_text(text: &str) -> Result<Self, ReceiptError> {
        Ok(canonical_text::from_text("receipt", text, MAX_RECEIPT_BYTES)?)
    }

    /// Checks the whole receipt and returns its transaction. `genesis` is that of its network, or
    /// of a later recovery genesis.
    pub fn verify(&self, genesis: &Genesis) -> Result<Transaction, ReceiptError> {
        same("minidlt_receipt", &self.minidlt_receipt, &RECEIPT_VERSION)?;
        let network = self.network;
        match self.successor(genesis) {
            None => {
                self.verify_headers(genesis, &[("block", &self.block), ("next", &self.next)])?
            }
            Some(successor) => {
                self.verify_headers(genesis, &[("block", &self.block)])?;
                let height = self.next.header.height;
                self.next.verify(
                    "next",
                    &successor.id(),
                    successor.follow(&[], height)?.at(height),
                )?;
            }
        }
        same("height", &self.height, &self.block.header.height)?;
        same("next.header.height", &self.next.header.height, &self.height.next())?;
        same("next.header.previous", &self.next.header.previous, &self.block.hash)?;

        let transaction = self.transaction(&network)?;
        same("id", &self.id, &transaction.id)?;
        if !self.inclusion.leads(transaction.leaf, &self.block.header.transactions_root) {
            return Err(ReceiptError::InclusionProof);
        }
        transaction.check_time(self.block.header.created).map_err(ReceiptError::Transaction)?;
        let keys = self.signers_keys(&transaction)?;
        transaction.verify_signatures(&keys).map_err(ReceiptError::Transaction)?;

        let InclusionProof { position, count, .. } = self.result_inclusion;
        let result =
            ResultLeaf { transaction: self.id, position, count, outcome: self.result.clone() };
        if !self.result_inclusion.leads(result.hash(), &self.next.header.results_root) {
            return Err(ReceiptError::ResultInclusion);
        }
        same(
            "result_inclusion.position",
            &self.result_inclusion.position,
            &self.inclusion.position,
        )?;
        same("result_inclusion.count", &self.result_inclusion.count, &self.inclusion.count)?;
        Ok(transaction)
    }

    /// The network that decided the next block, if it was recovered in between.
    fn successor<'a>(&self, genesis: &'a Genesis) -> Option<&'a Genesis> {
        let successor = genesis.at(self.next.header.height);
        let follows = successor.continued()?.last.hash == self.block.hash;
        (follows && self.next.header.hash(&successor.id()) == self.next.hash).then_some(successor)
    }

    /// Checks the headers that the receipt's own network certified, the oldest first.
    fn verify_headers(
        &self,
        genesis: &Genesis,
        headers: &[(&'static str, &CertifiedHeader)],
    ) -> Result<(), ReceiptError> {
        let newest = headers.last().map_or(&self.block, |(_, newest)| newest);
        let history = genesis
            .of_proof(&self.network, newest)?
            .follow(&self.voter_changes, newest.header.height)?;
        for (which, header) in headers {
            header.verify(which, &self.network, history.at(header.header.height))?;
        }
        Ok(())
    }

    /// The public keys of the signers, from the state before the block.
    fn signers_keys(&self, transaction: &Transaction) -> Result<Vec<PublicKey>, ReceiptError> {
        let expected = 1 + transaction.endorsements.len();
        if self.signers.len() != expected {
            return Err(ReceiptError::Signers { found: self.signers.len(), expected });
        }
        let signers = transaction.signed_by().zip(&self.signers).enumerate();
        let key = |(at, (expected, proven)): (usize, (&Identity, &ProvenEntry))| {
            proven
                .verify(&self.block.header.state_root)
                .map_err(|reason| ReceiptError::Signer { at, reason })?;
            let found = clip(&proven.key);
            key_of(expected, proven).ok_or(ReceiptError::NotTheSigner {
                at,
                found,
                expected: expected.clone(),
            })
        };
        signers.map(key).collect()
    }

    pub(crate) fn transaction(&self, network: &Hash) -> Result<Transaction, ReceiptError> {
        use base64::{Engine as _, engine::general_purpose::STANDARD};
        let bytes = STANDARD
            .decode(&self.transaction)
            .map_err(|error| ReceiptError::Malformed(format!("transaction: {error}")))?;
        Transaction::parse(TransactionBytes::from(bytes), network)
            .map_err(ReceiptError::Transaction)
    }
}

/// The public key in a proven entry, if it is an active entry of this signer.
fn key_of(signer: &Identity, proven: &ProvenEntry) -> Option<PublicKey> {
    let value = &proven.value.as_ref()?.0;
    match proven.key.parse().ok()? {
        EntryKey::User(user) if user == *signer => {
            let user: User = codec::decode_canonical(value, MAX_BULK_TRANSACTION_BYTES).ok()?;
            user.standing.is_active().then_some(user.public_key)
        }
        EntryKey::Node(node) if node == *signer => {
            let node: Node = codec::decode_canonical(value, MAX_BULK_TRANSACTION_BYTES).ok()?;
            node.standing.is_active().then_some(node.public_key)
        }
        _ => None,
    }
}
