//! What a front end does for the core. Functions that send transactions also take a closure that
//! signs and sends.

use std::{collections::BTreeMap, mem};

use minidlt_core::types::{Hash, Name};
use minidlt_rules::{
    api::rows::{COMPARED_ROWS, ComparedRow, ComparedRows, Record, Rows},
    inventory::Gaps,
    registry::KeyRules,
};
use serde::Deserialize;
use serde_json::Value;

use crate::error::{Error, Result};

/// Time for a node to get the block that another node already has.
pub const PAUSE_MILLIS: u64 = 300;

/// Limit: most pages of a list. A longer list is an error.
pub const MAX_PAGES: usize = 4_096;

pub const NEEDS_OWN_NODE: &str =
    "fields are computed only with a node of your organisation; use one, or give the values";

pub trait Host {
    type Error;
    /// Most private records of a page that wait for their commit at one time.
    const PRIVATE_AT_ONCE: usize;

    fn get(&self, path: &str) -> impl Future<Output = Result<Value, Self::Error>>;
    /// Gets `path` from a node of the user's organisation.
    fn get_from_own_node(&self, _path: &str) -> impl Future<Output = Result<Value, Self::Error>> {
        async { Err(Error::refused("bad-request", NEEDS_OWN_NODE)) }
    }
    /// Gets a page of a list. An implementation is faster if it parses the answer directly.
    fn get_page(&self, path: &str) -> impl Future<Output = Result<ListPage, Self::Error>> {
        async {
            ListPage::deserialize(self.get(path).await?)
                .map_err(|_| Error::Node("a list that cannot be read"))
        }
    }
    fn compare(
        &self,
        record_type: &Name,
        rows: &Rows,
    ) -> impl Future<Output = Result<ComparedRows, Self::Error>>;
    /// Compares rows with the ledger, given that they are to get this version of their type.
    fn compare_under(
        &self,
        _record_type: &Name,
        _version: u64,
        _rows: &Rows,
    ) -> impl Future<Output = Result<ComparedRows, Self::Error>> {
        async {
            Err(Error::refused("bad-request", "this client cannot choose the version of a type"))
        }
    }
    /// Waits for [`PAUSE_MILLIS`].
    fn pause(&self) -> impl Future<Output = ()>;
    /// New random bytes for a secret. Without them, the signer chooses it, and the core cannot
    /// compute its tags.
    fn secret_seed(&self) -> Option<Hash> {
        None
    }
}

pub type KeyedTypes = BTreeMap<Name, KeyRules>;

/// Where rows are compared. Only keyed rows can have suspicious keys.
pub fn compare_path(record_type: &Name, checks_keys: bool) -> String {
    let query = if checks_keys { "?check_keys=true" } else { "" };
    format!("/v1/record-types/{record_type}/compare{query}")
}

pub fn version_path(record_type: &Name, version: u64) -> String {
    format!("{}&version={version}", compare_path(record_type, true))
}

/// The verdict on each row, in as many requests as it takes.
pub async fn compare_all<H: Host>(
    host: &H,
    record_type: &Name,
    asked: Rows,
) -> Result<Vec<ComparedRow>, H::Error> {
    compare_all_under(host, record_type, None, asked).await
}

/// Returns the verdict on each row, in as many requests as it takes. `version` is the type version
/// that the rows are to get, if any.
pub(crate) async fn compare_all_under<H: Host>(
    host: &H,
    record_type: &Name,
    version: Option<u64>,
    mut asked: Rows,
) -> Result<Vec<ComparedRow>, H::Error> {
    let rows = mem::take(&mut asked.rows);
    let mut verdicts = Vec::new();
    let mut most = rows.len().min(COMPARED_ROWS);
    while verdicts.len() < rows.len() {
        asked.rows = rows[verdicts.len()..].iter().take(most).cloned().collect();
        let answer = match version {
            Some(version) => host.compare_under(record_type, version, &asked).await,
            None => host.compare(record_type, &asked).await,
        };
        match answer {
            Ok(answer) if (1..=asked.rows.len()).contains(&answer.rows.len()) => {
                verdicts.extend(answer.rows)
            }
            Ok(_) => return Err(Error::Node("a comparison of other rows")),
            Err(error) if error.is_oversized() && most > 1 => most /= 2,
            Err(error) => return Err(error),
        }
    }
    Ok(verdicts)
}

/// A page of a list of records or proposals.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct ListPage {
    pub(crate) records: Option<Vec<Record>>,
    proposals: Option<Vec<Value>>,
    next: Option<String>,
    gaps: Gaps,
    /// The missing records of which the user's organisation is only a reader.
    pub(crate) undelivered: Gaps,
}

/// Reads all pages of a list. Returns what it lacks, for the caller to judge: one lost record must not
/// stop the edits of all others.
pub(crate) async fn for_each_page<H: Host>(
    host: &H,
    path: &str,
    mut each: impl FnMut(ListPage) -> Result<(), H::Error>,
) -> Result<Gaps, H::Error> {
    let separator = if path.contains('?') { '&' } else { '?' };
    let path = format!("{path}{separator}complete=false");

    let mut gaps = Gaps::default();
    let mut after = String::new();
    for _ in 0..MAX_PAGES {
        let mut page = host.get_page(&format!("{path}{after}")).await?;
        gaps.merge(mem::take(&mut page.gaps));
        let next = page.next.take();
        each(page)?;
        let Some(next) = next else { return Ok(gaps) };
        after = format!("&after={}", escaped(&next));
    }
    Err(Error::Node("a list that does not end"))
}

pub(crate) async fn for_each_proposal<H: Host>(
    host: &H,
    path: &str,
    mut each: impl FnMut(&Value) -> Result<(), H::Error>,
) -> Result<Gaps, H::Error> {
    for_each_page(host, path, |page| {
        page.proposals.ok_or(Error::Node("no list"))?.iter().try_for_each(&mut each)
    })
    .await
}

pub(crate) fn escaped(text: &str) -> String {
    text.bytes().fold(String::new(), |query, byte| format!("{query}%{byte:02X}"))
}
