//! The content of a private record, and the root by which the ledger commits to it.
//!
//! The root is that of a Merkle tree with a leaf for each field: its name, its value and a salt. An
//! attachment is a field, too; its value is the size and the SHA-256 of the file. Without the salt,
//! nobody can guess a field from its leaf, however few values it may have. All salts come from one
//! secret seed. A salt tells nothing about the seed, so single fields can be disclosed. Leaves
//! without a field fill the tree up, and all leaves are in the order of their hashes. So the proof
//! of a field tells little about the number of fields, and nothing about their names.
//!
//! The author is hashed together with the root of this tree. Otherwise, anybody could submit the
//! root that he finds on the ledger as his own record, and prove its fields once they are
//! disclosed.

mod canonical;
mod contents;

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_bytes::Bytes;
use serde_json::json;
use thiserror::Error;

use self::canonical::canonical_bytes;
pub use self::contents::PrivateContents;
use crate::{
    codec::{self, CodecError, Json, clip},
    content::Content,
    limits::{MAX_ATTACHMENT_NAME_BYTES, MAX_ATTACHMENTS},
    merkle,
    sha256::sha256,
    types::{Hash, Identity},
};

/// The fewest leaves of a tree.
const LEAST_LEAVES: usize = 16;

/// The content of a private record: the record itself, which is a JSON object, and the seed of its
/// salts.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
pub struct PrivateContent {
    /// Who submits the record.
    pub author: Identity,
    /// 32 random bytes, which only the holders know.
    seed: Hash,
    #[schemars(with = "serde_json::Map<String, serde_json::Value>")]
    pub record: Content,
    /// The files that belong to the record. They travel and are stored apart.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attachments: Vec<Attachment>,
}

impl PrivateContent {
    /// The bytes of the record, and of the name, the size and the digest of each file.
    pub fn size(&self) -> usize {
        const SIZE_AND_DIGEST: usize = 8 + 32;
        let files = self.attachments.iter().map(|file| file.name.len() + SIZE_AND_DIGEST);
        self.record.as_bytes().len() + files.sum::<usize>()
    }
}

/// A file that belongs to a record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Attachment {
    /// Its name, without a directory. No field of the record has the same.
    pub name: String,
    /// Its size.
    pub bytes: u64,
    pub sha256: Hash,
}

/// A field of a private record: what its leaf is the hash of.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SaltedField {
    pub name: String,
    pub value: Content,
    pub salt: Hash,
    /// Whether it is a file that is attached to the record, and not one of the record's own fields.
    #[serde(default, skip_serializing_if = "is_false")]
    pub attachment: bool,
}

/// A [`SaltedField`] that borrows its parts.
#[derive(Serialize)]
struct Leaf<'a> {
    name: &'a str,
    value: &'a Bytes,
    salt: Hash,
    #[serde(skip_serializing_if = "is_false")]
    attachment: bool,
}

/// For fields that are left out if they are `false`.
pub fn is_false(flag: &bool) -> bool {
    !flag
}

/// Why a record cannot be private.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum PrivateError {
    #[error("a private record is a JSON object with at least one field")]
    NoFields,
    #[error("{0} attachments; a record may have {MAX_ATTACHMENTS}")]
    TooManyAttachments(usize),
    #[error("an attachment cannot have the name {0:?}: {1}")]
    AttachmentName(String, &'static str),
    #[error("the record is not JSON in CBOR: {0}")]
    Malformed(#[from] CodecError),
}

impl PrivateContent {
    pub fn new(author: Identity, seed: [u8; 32], record: Content) -> Self {
        Self { author, seed: Hash::from_bytes(seed), record, attachments: Vec::new() }
    }

    /// Whoever knows it can test guesses of all fields.
    pub fn seed(&self) -> &Hash {
        &self.seed
    }

    pub fn with_attachments(self, attachments: Vec<Attachment>) -> Self {
        Self { attachments, ..self }
    }

    /// Whether it stands for the documents of this transaction, which are for all members. Its seed
    /// is the id then. That of a private record cannot be, because the id depends on the seed.
    pub fn is_public(&self, transaction: &Hash) -> bool {
        self.seed == *transaction
    }

    /// The fields, ordered by name, and then the attachments.
    pub fn fields(&self) -> Result<Vec<SaltedField>, PrivateError> {
        let fields = fields_of(&self.record, &self.attachments)?;
        let attachments = self.attachments.iter().map(|one| (one.name.clone(), one.value(), true));
        let fields =
            fields.into_iter().map(|(name, value)| (name.to_owned(), Content::of(&value), false));
        let salted = fields.chain(attachments).zip(0..).map(|((name, value, attachment), at)| {
            SaltedField { name, value, salt: self.salt(at), attachment }
        });
        Ok(salted.collect())
    }

    /// The attachments, each with its leaf in the tree. The leaf names the file: nobody can guess
    /// it, so it tells nothing to others.
    pub fn attached(&self) -> Result<Vec<(Hash, &Attachment)>, PrivateError> {
        if self.attachments.is_empty() {
            return Ok(Vec::new());
        }
        let fields = self.fields()?;
        let leaves = fields.iter().filter(|field| field.attachment).map(SaltedField::leaf);
        Ok(leaves.zip(&self.attachments).collect())
    }

    /// The leaves of the tree.
    pub fn leaves(&self) -> Result<Vec<Hash>, PrivateError> {
        let fields = fields_of(&self.record, &self.attachments)?;
        let count = (fields.len() + self.attachments.len()).next_power_of_two().max(LEAST_LEAVES);
        let mut leaves = Vec::with_capacity(count);
        let mut add = |name: &str, value: &[u8], attachment| {
            let leaf = Leaf {
                name,
                value: Bytes::new(value),
                salt: self.salt(leaves.len() as u64),
                attachment,
            };
            leaves.push(merkle::leaf_hash(&codec::encode(&leaf)));
        };
        fields.iter().for_each(|(name, value)| add(name, &canonical_bytes(*value), false));
        self.attachments.iter().for_each(|file| add(&file.name, file.value().as_bytes(), true));
        let unused = leaves.len()..count;
        leaves.extend(unused.map(|at| merkle::leaf_hash(self.salt(at as u64).as_bytes())));
        leaves.sort_unstable();
        Ok(leaves)
    }

    /// What the ledger holds of the record.
    pub fn root(&self) -> Result<Hash, PrivateError> {
        Ok(root_by(&self.author, &merkle::root(&self.leaves()?)))
    }

    /// A value that only those who have the whole content know. No disclosure reveals it.
    pub fn secret(&self) -> Hash {
        self.salt(u64::MAX)
    }

    fn salt(&self, at: u64) -> Hash {
        sha256(&[self.seed.as_bytes(), &at.to_be_bytes()])
    }
}

/// What the ledger holds of a record by this author. `tree` is the root of the tree of its fields.
pub fn root_by(author: &Identity, tree: &Hash) -> Hash {
    sha256(&[b"minidlt/private/v1\0", tree.as_bytes(), author.to_string().as_bytes()])
}

/// The fields of a record, ordered by name, if it can be private with these attachments.
pub fn fields_of<'a>(
    record: &'a Content,
    attachments: &[Attachment],
) -> Result<Vec<(&'a str, Json<'a>)>, PrivateError> {
    let fields = record.in_place()?.members()?.unwrap_or_default();
    if fields.is_empty() {
        return Err(PrivateError::NoFields);
    }
    check_names(attachments, |name| {
        fields.binary_search_by_key(&name, |(field, _)| field).is_ok()
    })?;
    Ok(fields)
}

/// Checks the number of attachments, and that each can be written to a file of its name.
pub fn check_names(
    attachments: &[Attachment],
    is_field: impl Fn(&str) -> bool,
) -> Result<(), PrivateError> {
    let count = attachments.len();
    if count > MAX_ATTACHMENTS {
        return Err(PrivateError::TooManyAttachments(count));
    }
    for (at, Attachment { name, .. }) in attachments.iter().enumerate() {
        let is_repeated = attachments[..at].iter().any(|other| other.name == *name);
        let reason = match name.as_str() {
            "" | "." | ".." => "it is no name of a file",
            _ if name.len() > MAX_ATTACHMENT_NAME_BYTES => "it is too long",
            _ if name.contains('/') || name.chars().any(char::is_control) => {
                "it has a character that no file has"
            }
            _ if is_field(name) => "a field of the record has it",
            _ if is_repeated => "another attachment has it",
            _ => continue,
        };
        return Err(PrivateError::AttachmentName(clip(name), reason));
    }
    Ok(())
}

impl Attachment {
    /// Its value as a field of the record.
    fn value(&self) -> Content {
        Content::from_json(&json!({ "bytes": self.bytes, "sha256": self.sha256 }))
    }
}

/// Does not show the content, which must not get into a log.
impl fmt::Debug for PrivateContent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PrivateContent")
    }
}

impl SaltedField {
    pub fn leaf(&self) -> Hash {
        merkle::leaf_hash(&codec::encode(self))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn content(seed: u8, record: &serde_json::Value) -> PrivateContent {
        PrivateContent::new("trader@Org01".parse().unwrap(), [seed; 32], Content::from_json(record))
    }

    #[test]
    fn root_depends_on_each_field_and_on_the_seed() {
        let record = json!({"price": "27.18", "buyer": "Org01"});
        let root = content(1, &record).root().unwrap();
        assert_eq!(
            root,
            content(1, &json!({"buyer": "Org01", "price": "27.18"})).root().unwrap(),
            "in any order"
        );
        let by_other =
            PrivateContent { author: "trader@Org02".parse().unwrap(), ..content(1, &record) };
        assert_ne!(root, by_other.root().unwrap());
        for (seed, other) in [
            (2, record),
            (1, json!({"price": "27.19", "buyer": "Org01"})),
            (1, json!({"prize": "27.18", "buyer": "Org01"})),
            (1, json!({"price": "27.18"})),
        ] {
            assert_ne!(root, content(seed, &other).root().unwrap(), "{seed} {other}");
        }
    }

    #[test]
    fn field_leads_to_the_root_and_tells_nothing_of_the_others() {
        let content = content(1, &json!({"a": 1, "b": [2], "c": null}));
        let fields = content.fields().unwrap();
        let leaves = content.leaves().unwrap();
        assert_eq!((fields.len(), leaves.len()), (3, LEAST_LEAVES));
        for field in &fields {
            let at = leaves.iter().position(|leaf| *leaf == field.leaf()).unwrap();
            let path = merkle::path(&leaves, at).unwrap();
            let root = merkle::root_from_path(field.leaf(), at as u64, leaves.len() as u64, &path);
            assert_eq!(
                root_by(&content.author, &root.unwrap()),
                content.root().unwrap(),
                "{}",
                field.name
            );
        }
        let salts: std::collections::BTreeSet<Hash> =
            fields.iter().map(|field| field.salt).collect();
        assert_eq!(salts.len(), 3);
        let many: serde_json::Map<_, _> = (0..17).map(|at| (at.to_string(), json!(at))).collect();
        assert_eq!(self::content(1, &many.into()).leaves().unwrap().len(), 32);
    }

    #[test]
    fn attachment_is_a_field_of_its_own_kind() {
        let file = |name: &str| Attachment { name: name.into(), bytes: 3, sha256: Hash::ZERO };
        let record = json!({"a": 1});
        let with = |attachments| content(1, &record).with_attachments(attachments);
        let both = with(vec![file("b.pdf"), file("a.pdf")]);
        let fields = both.fields().unwrap();
        assert_eq!(
            fields.iter().map(|one| one.name.as_str()).collect::<Vec<_>>(),
            ["a", "b.pdf", "a.pdf"]
        );
        let attached = both.attached().unwrap();
        assert_eq!(
            attached.iter().map(|(leaf, _)| *leaf).collect::<Vec<_>>(),
            [fields[1].leaf(), fields[2].leaf()]
        );
        // Nobody can make a field of the record of it, for which no file would be needed.
        let field = json!({"a": 1, "b.pdf": {"bytes": 3, "sha256": Hash::ZERO}});
        assert_ne!(content(1, &field).root(), with(vec![file("b.pdf")]).root());
        for bad in ["", "..", "a/b", "a\n", "a", &"x".repeat(256)] {
            assert!(
                matches!(with(vec![file(bad)]).root(), Err(PrivateError::AttachmentName(..))),
                "{bad:?}"
            );
        }
        assert!(with(vec![file("b"), file("b")]).root().is_err());
        let many = (0..=MAX_ATTACHMENTS).map(|at| file(&format!("{at}.pdf"))).collect();
        assert_eq!(with(many).root(), Err(PrivateError::TooManyAttachments(MAX_ATTACHMENTS + 1)));
    }

    #[test]
    fn private_record_is_an_object_with_fields() {
        for record in [json!({}), json!([1]), json!("text")] {
            assert_eq!(content(1, &record).root(), Err(PrivateError::NoFields), "{record}");
        }
        assert_eq!(format!("{:?}", content(1, &json!({"secret": 1}))), "PrivateContent");
    }
}
