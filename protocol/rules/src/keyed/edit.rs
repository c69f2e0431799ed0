//! The operation `revise`: a list of edits, which take effect together or not at all.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    id::{RecordId, key_of},
    refusal::{EditRefusal, EditRefused},
    size::{MAX_KEYED_RECORD_BYTES, MAX_REVISION_BYTES},
};
use crate::registry::{KeyRules, RecordType, Records, Registry};
use minidlt_core::{
    codec::{self, Json, Profile},
    content::Content,
    limits::MAX_RECORDS,
    private::Attachment,
    types::Name,
};

/// Creates a record (`content`), amends one (`replaces`, `before` and `content`), or cancels one
/// (`replaces` and `before`).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Edit {
    #[serde(rename = "type")]
    pub record_type: Name,
    /// The organisation that created the record. The author's if left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<Name>,
    /// The current revision. The first is 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaces: Option<u64>,
    /// The content of that revision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<Content>,
    /// The whole new content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<Content>,
    /// Files that it adds to the record, which all members get.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled"
    )]
    pub documents: Vec<Attachment>,
    /// Required in a type with moves, and for a record of an earlier version. Comparing a row gives
    /// it.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "EditConsent")]
    pub consent: Option<Box<EditConsent>>,
}

/// Who has agreed to the terms of a record with moves.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RecordConsent {
    /// The version of its type: the `terms` that this had then.
    pub terms: u64,
    /// Sorted.
    pub parties: Vec<Name>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EditConsent {
    /// That of the revision that the edit replaces.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<RecordConsent>,
    pub after: RecordConsent,
}

impl Edit {
    pub fn create(record_type: Name, content: Content) -> Self {
        let content = Some(content);
        let documents = vec![];
        Self {
            record_type,
            owner: None,
            replaces: None,
            before: None,
            content,
            documents,
            consent: None,
        }
    }

    /// The owner, if the author is of this organisation.
    pub fn owner<'a>(&'a self, author: &'a Name) -> &'a Name {
        self.owner.as_ref().unwrap_or(author)
    }

    /// The record that it is about, if the author is of this organisation.
    pub fn id(&self, rules: &KeyRules, author: &Name) -> Result<RecordId, EditRefusal> {
        let content = self.before.as_ref().or(self.content.as_ref()).ok_or(EditRefusal::Nothing)?;
        Ok(RecordId::new(
            &self.record_type,
            rules,
            key(rules, in_place(content)?)?,
            self.owner(author),
        ))
    }

    fn check_form(&self) -> Result<(), &'static str> {
        match (self.replaces, &self.before, &self.content) {
            (None, None, Some(_)) | (Some(1..), Some(_), _) => Ok(()),
            (None, None, None) => Err("has no `content`"),
            _ => Err("needs both `replaces`, from 1 on, and `before`, or neither"),
        }
    }
}

pub(crate) fn key(rules: &KeyRules, content: Json<'_>) -> Result<String, EditRefusal> {
    key_of(rules, content)
        .map_err(|(field, reason)| EditRefusal::Key { field: field.into(), reason })
}

pub(crate) fn in_place(content: &Content) -> Result<Json<'_>, EditRefusal> {
    content.in_place().map_err(|error| EditRefusal::Misfit(error.to_string()))
}

/// A type that has a key, with its rules for that.
pub fn keyed_type<'a>(
    name: &Name,
    registry: &'a Registry,
) -> Result<(&'a RecordType, &'a KeyRules), EditRefused> {
    let found =
        registry.record_types.get(name).and_then(|found| Some((found, found.keyed.as_ref()?)));
    found.ok_or_else(|| EditRefused::NoKey(name.clone()))
}

/// The size of a transaction's edits, by type.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Edits(pub Vec<(Name, Records)>);

impl Edits {
    /// Checks the form of edits, and measures them.
    pub fn of(edits: &[Edit]) -> Result<Self, String> {
        if !(1..=MAX_RECORDS).contains(&edits.len()) {
            return Err(format!(
                "it holds {} records; from 1 to {MAX_RECORDS} are possible",
                edits.len()
            ));
        }
        let mut sizes: BTreeMap<&Name, Records> = BTreeMap::new();
        for (at, edit) in edits.iter().enumerate() {
            edit.check_form().map_err(|why| format!("record {at} {why}"))?;
            let size = sizes.entry(&edit.record_type).or_default();
            size.count += 1;

            // The exact limit of a later revision depends on its type, so validation checks it.
            let limit =
                if edit.before.is_none() { MAX_KEYED_RECORD_BYTES } else { MAX_REVISION_BYTES };
            for bytes in edit.before.iter().chain(&edit.content).map(Content::as_bytes) {
                if bytes.len() > limit {
                    let size = bytes.len();
                    return Err(format!(
                        "record {at} has {size} bytes; one with a key may have \
                         {MAX_KEYED_RECORD_BYTES}"
                    ));
                }
                let values = codec::scan(bytes, Profile::Json);
                size.values +=
                    values.map_err(|error| format!("record {at} is not JSON in CBOR: {error}"))?;
                size.bytes += bytes.len();
            }
        }
        Ok(Self(sizes.into_iter().map(|(name, size)| (name.clone(), size)).collect()))
    }

    pub fn types(&self) -> impl Iterator<Item = &Name> {
        self.0.iter().map(|(name, _)| name)
    }

    pub fn count(&self) -> usize {
        self.0.iter().map(|(_, size)| size.count).sum()
    }

    /// The looks for checking and executing them.
    pub fn cost(&self, registry: &Registry) -> u64 {
        let of_type = |(name, size): &(Name, Records)| {
            Some(registry.record_types.get(name)?.revision_cost(size))
        };
        self.0.iter().filter_map(of_type).fold(0, u64::saturating_add)
    }
}
