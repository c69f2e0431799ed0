//! The write mark: random bytes that only this ledger has. Each write to RocksDB's log begins with
//! them.
//!
//! The log contains bytes that others chose, such as a submitter's text, and RocksDB's checksums
//! have no key. So anybody can make bytes that look like a record. Nobody outside knows the mark,
//! so it shows where a write really begins (`wal.rs`). It is on disk before the first write.
//! RocksDB stores it only in the log.

use std::{
    fs, io,
    path::Path,
    sync::{Mutex, MutexGuard, PoisonError},
};

use openssl::rand::rand_bytes;

use super::schema::{seal, unseal};
use crate::atomic_file;

pub const MARK_BYTES: usize = 16;

/// Stored beside RocksDB's files. RocksDB ignores it because of its name.
const FILE: &str = "write-mark";
/// Only the owner may read it.
const MODE: u32 = 0o600;

/// Why a mark cannot be read.
pub enum MarkError {
    Io(String),
    Damaged(String),
}

/// The write mark of a ledger.
pub struct Mark([u8; MARK_BYTES], Mutex<()>);

impl AsRef<[u8]> for Mark {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl Mark {
    /// Must be held for each write. RocksDB would join the batches of two threads into one write,
    /// and if that were torn, its second mark would make it look like damage.
    pub fn lock(&self) -> MutexGuard<'_, ()> {
        self.1.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads the mark. `None` if there is none: nothing was written yet, or this is a backup.
    pub fn read(directory: &Path) -> Result<Option<Self>, MarkError> {
        match fs::read(directory.join(FILE)) {
            Ok(bytes) => match unseal(&bytes) {
                Ok(mark) => Ok(Some(Self(mark, Mutex::default()))),
                Err(reason) => Err(MarkError::Damaged(format!("its file {FILE}: {reason}"))),
            },
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(MarkError::Io(format!("its file {FILE}: {error}"))),
        }
    }

    /// Creates a mark. Its file is written completely or not at all.
    pub fn make(directory: &Path) -> io::Result<Self> {
        let mut mark = [0; MARK_BYTES];
        rand_bytes(&mut mark)?;
        atomic_file::write(directory, FILE, MODE, &seal(&mark))?;
        Ok(Self(mark, Mutex::default()))
    }
}
