//! Disclosures: some fields of a private record, proven to anybody who has the genesis.
//!
//! ```text
//! field and salt → leaf → path → root of the private record → transaction → receipt
//! ```
//!
//! A disclosure tells nothing about the other fields, or the other contents of a batch.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{
    certified::{HeaderError, same},
    genesis::Genesis,
    receipt::{InclusionProof, MAX_RECEIPT_BYTES, Receipt, ReceiptError},
};
use minidlt_core::{
    canonical_text::{self, CanonicalTextError},
    codec::{self, CodecError, Json, clip},
    content::Content,
    limits::MAX_BULK_TRANSACTION_BYTES,
    private::{Attachment, PrivateContent, PrivateError, SaltedField, is_false, root_by},
    types::{Hash, Identity},
};
use minidlt_rules::{
    private::{PrivateRecord, PrivateRefused},
    transaction::Transaction,
};

/// Limit: most bytes of a disclosure: a receipt, a whole record as JSON, and the proofs.
pub const MAX_DISCLOSURE_BYTES: usize = 2 * MAX_RECEIPT_BYTES;
/// The version of the format that this code writes and reads.
pub const DISCLOSURE_VERSION: u32 = 1;

/// Some fields of a private record, and the receipt of its transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Disclosure {
    /// The version of the format.
    pub minidlt_disclosure: u32,
    /// Which record, if the transaction is a batch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub private_id: Option<Hash>,
    pub fields: Vec<DisclosedField>,
    pub receipt: Receipt,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
pub struct DisclosedField {
    pub name: String,
    pub value: Content,
    pub salt: Hash,
    /// Whether it is an attachment, and its value the size and the SHA-256 of the file.
    #[serde(default, skip_serializing_if = "is_false")]
    pub attachment: bool,
    pub inclusion: InclusionProof,
}

/// Why a disclosure cannot be made, or proves nothing.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum DisclosureError {
    #[error(transparent)]
    Text(#[from] CanonicalTextError),
    #[error(transparent)]
    Version(#[from] HeaderError),
    #[error("receipt: {0}")]
    Receipt(#[from] ReceiptError),
    #[error("transaction {0} holds no private record")]
    NotPrivate(Hash),
    #[error("private_id: it names no record of a batch in transaction {0}")]
    NotInBatch(Hash),
    #[error("the private record has no field {0:?}")]
    NoField(String),
    #[error("there is no field in it")]
    Empty,
    #[error("field {0:?} stands twice")]
    Twice(String),
    #[error("field {0:?} is not in the private record with this value")]
    Field(String),
    #[error(transparent)]
    Content(#[from] PrivateRefused),
}

impl From<PrivateError> for DisclosureError {
    fn from(error: PrivateError) -> Self {
        Self::Content(error.into())
    }
}

impl DisclosedField {
    /// Discloses the fields with these names. Skips names that the content does not have.
    pub fn of(content: &PrivateContent, names: &[String]) -> Result<Vec<Self>, PrivateError> {
        let known = content.fields()?;
        let leaves = content.leaves()?;
        let disclose = |name: &String| {
            let field = known.iter().find(|field| field.name == *name)?;
            let leaf = field.leaf();
            let inclusion =
                InclusionProof::of(&leaves, leaves.iter().position(|one| *one == leaf)?)?;
            let SaltedField { name, value, salt, attachment } = field.clone();
            Some(Self { name, value, salt, attachment, inclusion })
        };
        Ok(names.iter().filter_map(disclose).collect())
    }

    /// The file, if it is an attachment.
    pub fn attached(&self) -> Option<Attachment> {
        let value = self.attachment.then(|| self.value.in_place().ok())??;
        let member = |name| value.member(name)?.scalar();
        let bytes = member("bytes")?.as_u64()?;
        let sha256 = member("sha256")?.as_str()?.parse().ok()?;
        Some(Attachment { name: self.name.clone(), bytes, sha256 })
    }
}

/// Checks that fields are those of this author's private record with this root.
pub(crate) fn check_fields(
    fields: &[DisclosedField],
    author: &Identity,
    root: &Hash,
) -> Result<(), DisclosureError> {
    let mut seen = BTreeSet::new();
    for DisclosedField { name, value, salt, attachment, inclusion } in fields {
        if !seen.insert(name) {
            return Err(DisclosureError::Twice(clip(name)));
        }
        let field = SaltedField {
            name: name.clone(),
            value: value.clone(),
            salt: *salt,
            attachment: *attachment,
        };
        if inclusion.root(field.leaf()).map(|tree| root_by(author, &tree)) != Some(*root) {
            return Err(DisclosureError::Field(clip(name)));
        }
    }
    Ok(())
}

/// The fields as one object, and the attachments. Values are not decoded, which may take 100 times
/// their size.
pub(crate) fn shown(fields: &[DisclosedField]) -> Result<(Content, Vec<Attachment>), CodecError> {
    let mut content = BTreeMap::new();
    for field in fields.iter().filter(|field| !field.attachment) {
        content.insert(&field.name, field.value.in_place()?);
    }
    let content = Content::of(&Json::of(&codec::encode(&content), MAX_BULK_TRANSACTION_BYTES)?);
    Ok((content, fields.iter().filter_map(DisclosedField::attached).collect()))
}

impl Disclosure {
    /// Discloses the fields with these names. `content` is that of a record in the receipt's
    /// transaction.
    pub fn new(
        receipt: Receipt,
        content: &PrivateContent,
        names: &[String],
    ) -> Result<Self, DisclosureError> {
        let fields = DisclosedField::of(content, names)?;
        if let Some(absent) =
            names.iter().find(|name| fields.iter().all(|field| field.name != **name))
        {
            return Err(DisclosureError::NoField(clip(absent)));
        }
        let transaction = receipt.transaction(&receipt.network)?;
        let root = content.root()?;
        let found = transaction.private_ids().find(|(_, private)| private.root == root);
        let private_id = found.map(|(id, _)| id).filter(|_| transaction.is_batch());
        Ok(Self { minidlt_disclosure: DISCLOSURE_VERSION, private_id, fields, receipt })
    }

    /// The record that it is about, in the transaction that [`Self::verify`] returns.
    pub fn record<'a>(
        &self,
        transaction: &'a Transaction,
    ) -> Result<&'a PrivateRecord, DisclosureError> {
        if transaction.private_records().is_empty() {
            return Err(DisclosureError::NotPrivate(transaction.id));
        }
        let found = transaction
            .private_ids()
            .find(|(id, _)| transaction.is_batch().then_some(*id) == self.private_id);
        found.map(|(_, private)| private).ok_or(DisclosureError::NotInBatch(transaction.id))
    }

    /// The canonical text: indented JSON and a newline.
    pub fn to_text(&self) -> String {
        canonical_text::to_text(self)
    }

    /// Reads a disclosure. Refuses any other text than that of [`Self::to_text`].
    pub fn from_text(text: &str) -> Result<Self, DisclosureError> {
        Ok(canonical_text::from_text("disclosure", text, MAX_DISCLOSURE_BYTES)?)
    }

    /// Checks the receipt and each field, and returns the transaction.
    pub fn verify(&self, genesis: &Genesis) -> Result<Transaction, DisclosureError> {
        same("minidlt_disclosure", &self.minidlt_disclosure, &DISCLOSURE_VERSION)?;
        let transaction = self.receipt.verify(genesis)?;
        let private = self.record(&transaction)?;
        if self.fields.is_empty() {
            return Err(DisclosureError::Empty);
        }
        check_fields(&self.fields, &transaction.author, &private.root)?;
        Ok(transaction)
    }
}
