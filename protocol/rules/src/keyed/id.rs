//! Keys, and the names of records.
//!
//! A key is text: the value of its field, or the values of several with `/` between them. Unless
//! the type's keys are common, each organisation has its own, and a record's whole name is
//! `KEY@OWNER`.

use std::{borrow::Cow, fmt};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::registry::KeyRules;
use minidlt_core::{
    codec::{Item, Json},
    types::Name,
};
use minidlt_state::{RECORDS, REVISIONS};

/// Limit: most bytes of a record's key, with all its fields.
pub const MAX_RECORD_KEY_BYTES: usize = 200;
const USUAL_KEY_BYTES: usize = 48;

/// What the keys of private records in the state begin with. They are in the tree of records, and
/// no type has such a name.
pub(crate) const TAGS: &str = "record/~";

/// What tells a record from all others.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RecordId {
    #[serde(rename = "type")]
    pub record_type: Name,
    pub key: String,
    /// The organisation whose key it is. Left out if the type's keys are common.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<Name>,
}

/// Why a value is no key.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum KeyError {
    #[error("is missing")]
    Missing,
    #[error("is neither text nor a whole number")]
    Kind,
    #[error("has {0} bytes, and at most {MAX_RECORD_KEY_BYTES} are possible")]
    Long(usize),
    #[error("begins or ends with a space, has a control character, or is `.` or `..`")]
    Characters,
}

impl RecordId {
    pub fn new(record_type: &Name, rules: &KeyRules, key: String, owner: &Name) -> Self {
        Self {
            record_type: record_type.clone(),
            key,
            owner: (!rules.common).then(|| owner.clone()),
        }
    }

    /// The text that names it among the records of its type: `KEY@OWNER`, or the key if that is
    /// common.
    pub fn name(&self) -> String {
        self.owner
            .as_ref()
            .map_or_else(|| self.key.clone(), |owner| format!("{}@{owner}", self.key))
    }

    /// The key in the state under which its current revision is. No key has a zero byte, so records
    /// are in the order of their keys, and those of several owners lie together.
    pub fn state_key(&self) -> Vec<u8> {
        self.under(RECORDS)
    }

    /// The key in the state under which one of its replaced revisions is.
    pub(crate) fn revision_key(&self, revision: u64) -> Vec<u8> {
        [self.under(REVISIONS), format!("\0{revision}").into_bytes()].concat()
    }

    fn under(&self, prefix: &str) -> Vec<u8> {
        let owner = self.owner.as_ref().map_or("", Name::as_str);
        [prefix, self.record_type.as_str(), "/", &self.key, "\0", owner].concat().into_bytes()
    }

    /// The inverse of [`Self::state_key`].
    pub fn of_state_key(key: &[u8]) -> Option<Self> {
        let (record_type, rest) =
            std::str::from_utf8(key).ok()?.strip_prefix(RECORDS)?.split_once('/')?;
        let (key, owner) = rest.split_once('\0')?;
        let owner = if owner.is_empty() { None } else { Some(owner.parse().ok()?) };
        Some(Self { record_type: record_type.parse().ok()?, key: key.into(), owner })
    }
}

impl fmt::Display for RecordId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.record_type, self.name())
    }
}

/// Reads a name as `KEY@OWNER`, if it has that form. A key may have an `@` of its own, so a name
/// that a user has written means this only if the owner is a member: see `split_name`.
pub fn split_owner(name: &str) -> Option<(&str, Name)> {
    let (key, owner) = name.rsplit_once('@')?;
    Some((key, owner.parse().ok()?))
}

/// The key of a content, or the field that is at fault.
pub fn key_of<'a>(rules: &'a KeyRules, content: Json<'_>) -> Result<String, (&'a str, KeyError)> {
    let mut key = String::new();
    for field in &rules.key {
        let fault = |error| (field.as_str(), error);
        let part = only_value(content, field).and_then(borrowed_text).map_err(fault)?;
        check_key(&part).map_err(fault)?;
        if rules.key.len() == 1 {
            return Ok(part.into_owned());
        }
        if key.is_empty() {
            key.reserve(USUAL_KEY_BYTES);
        } else {
            key.push('/');
        }
        key.push_str(&escaped(&part));
        if key.len() > MAX_RECORD_KEY_BYTES {
            return Err(fault(KeyError::Long(key.len())));
        }
    }
    Ok(key)
}

fn only_value<'a>(content: Json<'a>, field: &str) -> Result<Json<'a>, KeyError> {
    match content.at(field).as_slice() {
        [] => Err(KeyError::Missing),
        [only] => Ok(*only),
        _ => Err(KeyError::Kind),
    }
}

/// One of several fields of a key.
pub(super) fn escaped(part: &str) -> Cow<'_, str> {
    if part.contains(['%', '/']) {
        part.replace('%', "%25").replace('/', "%2F").into()
    } else {
        part.into()
    }
}

/// A value as a key has it. The number 42 and the text `"42"` are the same: sheets do not keep them
/// apart.
pub(crate) fn text_of(value: Json<'_>) -> Result<String, KeyError> {
    borrowed_text(value).map(Cow::into_owned)
}

pub(super) fn borrowed_text(value: Json<'_>) -> Result<Cow<'_, str>, KeyError> {
    match value.cursor().item() {
        Item::Null | Item::Text("") => Err(KeyError::Missing),
        Item::Text(text) => Ok(text.into()),
        Item::Unsigned(number) => Ok(number.to_string().into()),
        Item::Negative(number) => Ok(number.to_string().into()),
        _ => Err(KeyError::Kind),
    }
}

/// Refuses keys that people could not tell apart or show safely, and those that cannot be a part of
/// a URL.
pub fn check_key(key: &str) -> Result<(), KeyError> {
    match key {
        "" => Err(KeyError::Missing),
        _ if key.len() > MAX_RECORD_KEY_BYTES => Err(KeyError::Long(key.len())),
        "." | ".." => Err(KeyError::Characters),
        _ if key.bytes().all(|byte| byte.is_ascii_graphic()) => Ok(()),
        _ if key.trim_matches(' ') != key || key.contains(char::is_control) => {
            Err(KeyError::Characters)
        }
        _ => Ok(()),
    }
}
