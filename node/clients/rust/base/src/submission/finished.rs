//! Remembers the records that were submitted from a file. The ledger cannot recognise records
//! without a key, so it would commit them again.
//!
//! A hidden file beside the input has the [`Print`] of each record, and the time of its last
//! submission in milliseconds. Each chain, organisation and record type has a file of its own.

use std::{
    cmp::Reverse,
    io,
    path::{Path, PathBuf},
};

use minidlt_config::sync_parent;
use minidlt_protocol::types::{Hash, Name, Timestamp};
use openssl::sha::sha256;

use super::journal::path_of;
use crate::{
    error::ClientError,
    files::{in_place, read, write_private},
};

/// Limit: most records of a file's earlier submissions that are remembered besides the last one.
/// The oldest are forgotten first.
const EARLIER_RECORDS: usize = 1_000_000;
/// Limit: most bytes that are read of these records. They are enough for 60 million.
const MAX_BYTES: usize = 1 << 30;

/// The first bytes of a record's digest.
pub type Print = [u8; 8];

pub fn print_of(digest: &Hash) -> Print {
    digest.as_bytes().first_chunk().copied().unwrap_or_default()
}

/// The records of a file's complete submissions, each with its time. They are sorted.
#[derive(Default)]
pub struct Finished(Vec<(Print, Timestamp)>);

impl Finished {
    /// Returns where it is stored. `chain` is the id of the network's first genesis.
    pub fn path(
        file: &Path,
        chain: &Hash,
        organisation: &Name,
        record_type: &str,
    ) -> Option<PathBuf> {
        let scope = sha256(format!("{chain} {organisation} {record_type}").as_bytes());
        let scope = Hash::from_bytes(scope).to_string();
        Some(path_of(file)?.with_extension(format!("{}.submitted", &scope[..8])))
    }

    /// It is empty if no submission was finished.
    pub fn read(path: &Path) -> Result<Self, ClientError> {
        let bytes = match read(path, MAX_BYTES) {
            Err(ClientError::Unreadable { reason, .. })
                if reason.kind() == io::ErrorKind::NotFound =>
            {
                return Ok(Self::default());
            }
            bytes => bytes?,
        };

        let (words, partial_word) = bytes.as_chunks::<8>();
        let (pairs, partial_pair) = words.as_chunks::<2>();
        if !partial_word.is_empty() || !partial_pair.is_empty() || !pairs.is_sorted() {
            let what = "it is damaged, so it cannot tell which records were submitted; check with \
                        minidlt transactions what is on the ledger, and add --force";
            return Err(ClientError::Content { path: path.into(), what: what.into() });
        }

        let mut records = Vec::with_capacity(pairs.len());
        for [print, time] in pairs {
            records.push((*print, Timestamp::from_millis(u64::from_be_bytes(*time))));
        }
        Ok(Self(records))
    }

    /// Adds the records of a submission.
    pub fn add(&mut self, prints: &[Print], time: Timestamp) {
        let records = &mut self.0;
        records.sort_unstable_by_key(|(_, time)| Reverse(*time));
        records.truncate(EARLIER_RECORDS);

        records.extend(prints.iter().map(|print| (*print, time)));
        records.sort_unstable_by_key(|(print, time)| (*print, Reverse(*time)));
        records.dedup_by_key(|(print, _)| *print);
    }

    /// Replaces the file. It is on disk when this returns.
    pub fn write(&self, path: &Path) -> Result<(), ClientError> {
        let mut bytes = Vec::new();
        for (print, time) in &self.0 {
            bytes.extend(print);
            bytes.extend(time.millis().to_be_bytes());
        }
        write_private(path, bytes, in_place)?;

        let action = "be written";
        sync_parent(path).map_err(|reason| ClientError::File { path: path.into(), action, reason })
    }

    /// Returns when a record was last submitted, if ever.
    pub fn time_of(&self, print: &Print) -> Option<Timestamp> {
        let index = self.0.binary_search_by_key(print, |(print, _)| *print).ok()?;
        Some(self.0[index].1)
    }
}
