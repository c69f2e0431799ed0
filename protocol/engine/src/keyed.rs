//! A record with a key, as a contract reads it: JSON text.
//!
//! A contract names a record wholly, with its owner. So one look-up finds it, and what a contract
//! finds does not change when another organisation takes the same key.

use serde::Serialize;

use minidlt_core::{
    content::Content,
    limits::contracts::{FUEL_PER_LINK, FUEL_PER_RECORD_BYTE},
    types::{Hash, Name},
};
use minidlt_rules::keyed::{RecordId, Revision, check_key};
use minidlt_state::StateError;

/// Fields are in alphabetical order, as in all JSON that contracts get.
#[derive(Serialize)]
struct Record<'a> {
    author: String,
    cancelled: bool,
    content: &'a Content,
    created: u64,
    height: u64,
    links: Vec<Link<'a>>,
    owner: &'a Name,
    revision: u64,
    transaction: Hash,
}

#[derive(Serialize)]
struct Link<'a> {
    key: &'a str,
    owner: Option<&'a Name>,
    #[serde(rename = "type")]
    record_type: &'a Name,
}

/// The record that these texts name. `None` if no record can have such a name. An empty owner
/// stands for a common key.
pub fn id(record_type: &str, key: String, owner: &str) -> Option<RecordId> {
    let owner = if owner.is_empty() { None } else { Some(owner.parse().ok()?) };
    check_key(&key).ok()?;
    Some(RecordId { record_type: record_type.parse().ok()?, key, owner })
}

/// The fuel to decode a revision, and to write it as text.
pub fn fuel(revision: &Revision) -> u64 {
    let entries = revision.links.len() + revision.documents.len();
    revision.content.as_bytes().len() as u64 * FUEL_PER_RECORD_BYTE + entries as u64 * FUEL_PER_LINK
}

pub fn text(of: &Revision) -> Result<String, StateError> {
    let links = of.links.iter().map(|RecordId { record_type, key, owner }| Link {
        key,
        owner: owner.as_ref(),
        record_type,
    });
    let record = Record {
        author: of.author.to_string(),
        cancelled: of.cancelled,
        content: &of.content,
        created: of.created.millis(),
        height: of.height.get(),
        links: links.collect(),
        owner: &of.owner,
        revision: of.revision,
        transaction: of.transaction,
    };
    serde_json::to_string(&record)
        .map_err(|error| StateError(format!("a record of {}: {error}", of.transaction)))
}
