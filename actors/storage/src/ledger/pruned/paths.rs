//! The siblings on the way to an entry, in each version in which its proof is kept.
//!
//! A written key changes one sibling of every other entry, and most keys change one near the root.
//! So a row has only the siblings that differ from the entry's row before, and every [`RUN`]th row
//! has all.
//!
//! The key is [`TAG`], the entry's key, a zero byte, and the version with its bits inverted (8
//! bytes, big-endian), so that the latest comes first. The value is the number of earlier rows that
//! it builds on (1 byte), the number of siblings (1 byte), the depth (1 byte) and the hash of each
//! that it has, and a checksum.

use std::collections::BTreeMap;

use minidlt_protocol::{
    state::{self, Entry, StateError, StateReader, verify_checksum, with_checksum},
    types::Hash,
};

use super::super::{database::Database, history::prefix, schema::Family};

const TAG: u8 = 0xff;
/// Most rows that are read for one proof.
const RUN: u8 = 64;
const SIBLING_BYTES: usize = 1 + size_of::<Hash>();

/// The way to an entry in one version.
pub struct Path {
    pub version: u64,
    /// From the top down.
    pub siblings: Vec<Hash>,
    /// The number of earlier rows that its row builds on.
    builds_on: u8,
}

fn row_key(key: &[u8], version: u64) -> Vec<u8> {
    [&[TAG][..], &prefix(key), &(!version).to_be_bytes()].concat()
}

/// The last stored path of an entry, up to this version.
pub fn latest(database: &Database, key: &[u8], version: u64) -> Result<Option<Path>, StateError> {
    let damaged = || StateError(format!("the kept proofs of {} are damaged", key.escape_ascii()));
    let end = [row_key(key, 0), vec![0]].concat();
    let rows = database.rows(Family::History, &row_key(key, version), &end, RUN.into())?;
    let Some((row, value)) = rows.first() else { return Ok(None) };
    let version = !u64::from_be_bytes(*row.last_chunk().ok_or_else(damaged)?);
    let builds_on = *value.first().ok_or_else(damaged)?;
    let mut siblings = Vec::new();
    for ((row, value), expected) in
        rows.get(..=builds_on.into()).ok_or_else(damaged)?.iter().rev().zip(0..RUN)
    {
        let ([place, length], changed) =
            verify_checksum(row, value)?.split_first_chunk().ok_or_else(damaged)?;
        if *place != expected {
            return Err(damaged());
        }
        siblings.resize((*length).into(), Hash::ZERO);
        for [depth, hash @ ..] in changed.as_chunks::<SIBLING_BYTES>().0 {
            *siblings.get_mut(usize::from(*depth)).ok_or_else(damaged)? = Hash::from_bytes(*hash);
        }
    }
    Ok(Some(Path { version, siblings, builds_on }))
}

/// Makes the rows, version after version. It remembers one path, of about 1 KB, for each member
/// that has signed.
#[derive(Default)]
pub struct Paths(BTreeMap<Vec<u8>, Path>);

impl Paths {
    /// The row of an entry in a version of `state`. `None` if the entry has no value, or the row
    /// was made before. `database` has the rows that were made before this existed.
    pub fn row(
        &mut self,
        database: &Database,
        state: &impl StateReader,
        version: u64,
        key: Vec<u8>,
    ) -> Result<Option<Entry>, StateError> {
        let needs_none = match self.0.get(&key) {
            Some(known) => known.version == version,
            // Quicker than following the pages.
            None => state::value(state, version, &key)?.is_none(),
        };
        if needs_none {
            return Ok(None);
        }
        let Some(siblings) = state::siblings(state, version, &key)? else { return Ok(None) };
        let before = match (self.0.remove(&key), version.checked_sub(1)) {
            (None, Some(earlier)) => latest(database, &key, earlier)?,
            (known, _) => known,
        };
        let before = before.filter(|before| before.builds_on < RUN - 1);
        let (builds_on, known) =
            before.map_or((0, vec![]), |before| (before.builds_on + 1, before.siblings));
        let length = u8::try_from(siblings.len())
            .map_err(|_| StateError("two keys have the same hash".into()))?;
        let mut value = vec![builds_on, length];
        for (sibling, depth) in siblings.iter().zip(0..length) {
            if known.get(usize::from(depth)) != Some(sibling) {
                value.push(depth);
                value.extend(sibling.as_bytes());
            }
        }
        let row = row_key(&key, version);
        let value = with_checksum(&row, value);
        self.0.insert(key, Path { version, siblings, builds_on });
        Ok(Some((row, value)))
    }
}
