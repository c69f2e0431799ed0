//! The state as a table in the order of its keys. For each key that ever had a value, it holds the
//! latest value, or that the key was removed, and the version that wrote this. So reading the
//! latest version takes one look-up.

use std::ops::ControlFlow;

use super::{StateError, StateReader, Table, row, tree};

/// Number of rows that are read at once.
pub(crate) const ROWS: usize = 1_000;

/// A key and its value, or `None` if it has none.
pub type StateRow = (Vec<u8>, Option<Vec<u8>>);

/// The value that a stored row had in `version`. If a later version wrote the row, the tree is read
/// instead.
fn read(
    reader: &(impl StateReader + ?Sized),
    version: u64,
    key: &[u8],
    stored: &[u8],
) -> Result<Option<Vec<u8>>, StateError> {
    match row::decode(key, stored)? {
        (of, _) if of > version => tree::value(reader, version, key),
        (_, value) => Ok(value.map(<[u8]>::to_vec)),
    }
}

/// Reads a value of the state. This is fastest for the latest version.
pub fn value(
    reader: &(impl StateReader + ?Sized),
    version: u64,
    key: &[u8],
) -> Result<Option<Vec<u8>>, StateError> {
    match reader.get(Table::Current, key)? {
        Some(stored) => read(reader, version, key, &stored),
        None => Ok(None),
    }
}

/// The first keys from `from` (included) to `to` (excluded) that ever had a value, at most `limit`,
/// each with its value in `version`.
pub fn range(
    reader: &(impl StateReader + ?Sized),
    version: u64,
    from: &[u8],
    to: &[u8],
    limit: usize,
) -> Result<Vec<StateRow>, StateError> {
    let rows = reader.range(Table::Current, from, to, limit)?;
    let row = |(key, stored): (Vec<u8>, Vec<u8>)| {
        read(reader, version, &key, &stored).map(|value| (key, value))
    };
    rows.into_iter().map(row).collect()
}

/// Calls `take` with every entry whose key has this prefix, in order.
pub fn for_each_with_prefix(
    reader: &(impl StateReader + ?Sized),
    version: u64,
    prefix: &[u8],
    mut take: impl FnMut(Vec<u8>, Vec<u8>),
) -> Result<(), StateError> {
    // Keys are UTF-8, so none of them contains this byte.
    let end = [prefix, &[u8::MAX]].concat();
    let mut from = ControlFlow::Continue(prefix.to_vec());
    while let ControlFlow::Continue(start) = from {
        let rows = range(reader, version, &start, &end, ROWS)?;
        from = match rows.last() {
            Some((last, _)) if rows.len() == ROWS => {
                ControlFlow::Continue([last.as_slice(), &[0]].concat())
            }
            _ => ControlFlow::Break(()),
        };
        rows.into_iter()
            .filter_map(|(key, value)| Some((key, value?)))
            .for_each(|(key, value)| take(key, value));
    }
    Ok(())
}
