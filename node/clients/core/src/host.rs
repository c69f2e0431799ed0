//! What a front end does for the core. Functions that send transactions also take a closure that signs and sends.

use std::{collections::BTreeMap, mem};

use minidlt_core::types::Name;
use minidlt_rules::{
    inventory::Gaps,
    registry::KeyRules,
    rows::{COMPARED_ROWS, ComparedRow, ComparedRows, Rows},
};
use serde::Deserialize as _;
use serde_json::Value;

use crate::error::{Error, Result};

/// Time for a node to get the block that another node already has.
pub const PAUSE_MILLIS: u64 = 300;

/// Limit: most pages of a list. A longer list is an error.
pub const MAX_PAGES: usize = 4_096;

pub trait Host {
    type Error;
    /// Most private records of a page that wait for their commit at one time.
    const PRIVATE_AT_ONCE: usize;

    fn get(&self, path: &str) -> impl Future<Output = Result<Value, Self::Error>>;
    fn compare(&self, record_type: &Name, rows: &Rows) -> impl Future<Output = Result<ComparedRows, Self::Error>>;
    /// The same for rows that are to get this version of their type.
    fn compare_under(
        &self,
        _record_type: &Name,
        _version: u64,
        _rows: &Rows,
    ) -> impl Future<Output = Result<ComparedRows, Self::Error>> {
        async { Err(Error::refused("bad-request", "this client cannot choose the version of a type")) }
    }
    /// Waits for [`PAUSE_MILLIS`].
    fn pause(&self) -> impl Future<Output = ()>;
}

pub type KeyedTypes = BTreeMap<Name, KeyRules>;

/// Where rows are compared. Under version 3 of the rules, nodes look for suspicious keys only if asked.
pub fn compare_path(record_type: &Name, checks_keys: bool) -> String {
    let query = if checks_keys { "?check_keys=true&knows_versions=true" } else { "" };
    format!("/v1/record-types/{record_type}/compare{query}")
}

pub fn version_path(record_type: &Name, version: u64) -> String {
    format!("{}&version={version}", compare_path(record_type, true))
}

/// The verdict on each row, in as many requests as it takes.
pub async fn compare_all<H: Host>(host: &H, record_type: &Name, asked: Rows) -> Result<Vec<ComparedRow>, H::Error> {
    compare_all_under(host, record_type, None, asked).await
}

/// The same, with the version that the rows are to get, if any.
pub(crate) async fn compare_all_under<H: Host>(
    host: &H,
    record_type: &Name,
    version: Option<u64>,
    mut asked: Rows,
) -> Result<Vec<ComparedRow>, H::Error> {
    let rows = mem::take(&mut asked.rows);
    let (mut verdicts, mut most) = (Vec::new(), rows.len().min(COMPARED_ROWS));
    while verdicts.len() < rows.len() {
        asked.rows = rows[verdicts.len()..].iter().take(most).cloned().collect();
        let answer = match version {
            Some(version) => host.compare_under(record_type, version, &asked).await,
            None => host.compare(record_type, &asked).await,
        };
        match answer {
            Ok(answer) if (1..=asked.rows.len()).contains(&answer.rows.len()) => verdicts.extend(answer.rows),
            Ok(_) => return Err(Error::Node("a comparison of other rows")),
            Err(error) if error.is_oversized() && most > 1 => most /= 2,
            Err(error) => return Err(error),
        }
    }
    Ok(verdicts)
}

/// Reads all pages of a list, whose items are in `member`. Returns what it lacks.
pub(crate) async fn for_each_item<H: Host>(
    host: &H,
    (path, member): (&str, &str),
    mut each: impl FnMut(&Value) -> Result<(), H::Error>,
) -> Result<Gaps, H::Error> {
    let mut gaps = Gaps::default();
    let (mut after, separator) = (String::new(), if path.contains('?') { '&' } else { '?' });
    for _ in 0..MAX_PAGES {
        let page = host.get(&format!("{path}{after}")).await?;
        page[member].as_array().ok_or(Error::Node("no list"))?.iter().try_for_each(&mut each)?;
        let unnamed = |_| Gaps::unnamed(usize::deserialize(&page["lacking"]).unwrap_or_default());
        gaps.merge(Gaps::deserialize(&page["gaps"]).unwrap_or_else(unnamed));
        let Some(next) = page["next"].as_str() else { return Ok(gaps) };
        after = format!("{separator}after={}", escaped(next));
    }
    Err(Error::Node("a list that does not end"))
}

pub(crate) fn escaped(text: &str) -> String {
    text.bytes().fold(String::new(), |query, byte| format!("{query}%{byte:02X}"))
}
