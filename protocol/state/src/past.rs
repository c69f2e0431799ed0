//! Earlier versions of the main tree. All of this needs only their values, so it also works on a
//! pruned store.

use super::{
    Memory, RECORDS, REVISIONS, StateError, StateReader, Table,
    current::{ROWS, range},
    row::version_of,
    tree::main_tree,
};
use minidlt_core::sha256::sha256;

/// The versions that wrote a key which was never removed, in order. With `known`, only the later
/// ones.
pub fn versions_of(
    reader: &(impl StateReader + ?Sized),
    key: &[u8],
    known: Option<u64>,
) -> Result<Vec<u64>, StateError> {
    let mut versions = Vec::new();
    let mut next = reader.get(Table::Current, key)?.map(|row| version_of(key, &row)).transpose()?;
    while let Some(version) = next.filter(|version| Some(*version) > known) {
        versions.push(version);
        next = version
            .checked_sub(1)
            .map_or(Ok(None), |before| reader.leaf_version(before, &sha256(&[key])))?;
    }
    versions.reverse();
    Ok(versions)
}

/// Builds a version of the main tree again, as version 0 of a new store. `None` if it has more than
/// `max_bytes`.
pub fn rebuild(
    reader: &(impl StateReader + ?Sized),
    version: u64,
    max_bytes: usize,
) -> Result<Option<Memory>, StateError> {
    let after = |prefix: &str| [prefix.as_bytes(), &[u8::MAX]].concat();
    let around_records = [
        (vec![], RECORDS.into()),
        (after(RECORDS), REVISIONS.into()),
        (after(REVISIONS), after("")),
    ];
    let mut entries = Vec::new();
    let mut bytes = 0;
    for (mut from, to) in around_records {
        loop {
            let rows = range(reader, version, &from, &to, ROWS)?;
            let Some((last, _)) = rows.last() else { break };
            from = [last.as_slice(), &[0]].concat();
            for (key, value) in rows {
                bytes += key.len() + value.as_ref().map_or(0, Vec::len);
                entries.extend(value.map(|value| (key, value)));
            }
            if bytes > max_bytes {
                return Ok(None);
            }
        }
    }
    Ok(Some(Memory::of(main_tree(entries)?.entries)))
}
