//! A node's [copy of private books](minidlt_protocol::bookkeeping). All of it follows from the
//! ledger and the vault, so it is not synced, and is rebuilt if it is lost or damaged.
//!
//! Keys name accounts and assets, so rows are stored under keyed hashes, and encrypted. A
//! [`SortedSet`] has the keys of the balances in order, for lists.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::{
        PoisonError, RwLock, RwLockReadGuard,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use minidlt_logic::stores::{self, BookStore as _};
use minidlt_protocol::{
    bookkeeping::BookUpdate,
    state::{Entry, StateError, StateReader, Table, encode_row},
};
use openssl::{rand::rand_bytes, sha::Sha512};
use rocksdb::{DB, DBCompressionType, WriteBatch};
use tokio::sync::watch;

use super::{
    cipher, database,
    keys::{KEY_BYTES, Key, Keys},
    sorted_set::{self, SortedSet},
    wrapping::Wrapping,
};
use crate::rocks;

/// The name in the data directory, and the names in there.
const DIRECTORY: &str = "private.books";
const ROWS: &str = "rows";
const KEY_FILE: &str = "key";

/// Limit: the cache of the database of private books.
const BOOKS_CACHE_BYTES: usize = 8 << 20;
const OPEN_FILES: usize = 32;
pub const MAX_OPEN_FILES: usize = OPEN_FILES + sorted_set::MAX_OPEN_FILES;
/// The row with the number of balances. Both stores have it, so a lost end of the set's log is
/// noticed.
const COUNT: &[u8] = b"count";
const NAME_BYTES: usize = 20;

pub struct BookStore {
    path: PathBuf,
    wrapping: Wrapping,
    /// `None` before the first write, so that a node without private books needs no database.
    files: RwLock<Option<Files>>,
    /// Held during a write.
    writing: RwLock<()>,
    is_damaged: AtomicBool,
    generation: AtomicU64,
    written: watch::Sender<()>,
}

struct Files {
    db: DB,
    balances: SortedSet,
    key: Key,
}

impl BookStore {
    pub(super) fn open(data_dir: &Path, wrapping: Wrapping) -> Self {
        let path = data_dir.join(DIRECTORY);
        let opened = path.exists().then(|| Files::open(&path, &wrapping)).transpose();
        let is_damaged = opened
            .as_ref()
            .inspect_err(|error| log::warn!(error:%; "{}: {error}", path.display()))
            .is_err();
        let files = opened.unwrap_or_default().into();
        let writing = RwLock::default();
        let written = watch::Sender::default();
        Self {
            path,
            wrapping,
            files,
            writing,
            is_damaged: is_damaged.into(),
            generation: AtomicU64::new(0),
            written,
        }
    }

    /// Destroys books that are not open, with their keys.
    pub(super) fn erase(data_dir: &Path) -> io::Result<()> {
        let path = data_dir.join(DIRECTORY);
        if path.exists() {
            SortedSet::erase(&path).map_err(io::Error::other)?;
            Keys::erase(&path.join(KEY_FILE))?;
            fs::remove_dir_all(path)?;
        }
        Ok(())
    }

    /// How often it was cleared or reset. What was read across a change of this is worthless.
    pub fn generation(&self) -> u64 {
        self.generation.load(Ordering::SeqCst)
    }

    /// Changes after each write.
    pub fn changes(&self) -> watch::Receiver<()> {
        self.written.subscribe()
    }

    fn apply(&self, update: &BookUpdate) -> io::Result<()> {
        if self.files().is_none() {
            *self.files.write().unwrap_or_else(PoisonError::into_inner) =
                Some(Files::open(&self.path, &self.wrapping)?);
        }
        self.files().iter().try_for_each(|files| files.write(update)).inspect_err(|error| {
            self.is_damaged.fetch_or(error.kind() == io::ErrorKind::InvalidData, Ordering::Relaxed);
        })?;
        self.written.send_replace(());
        Ok(())
    }

    fn files(&self) -> RwLockReadGuard<'_, Option<Files>> {
        self.files.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn read<T: Default>(
        &self,
        read: impl FnOnce(&Files) -> io::Result<T>,
    ) -> Result<T, StateError> {
        let found = if self.is_damaged() {
            Err(damaged("it is being rebuilt"))
        } else {
            self.files().as_ref().map(read).transpose()
        };
        found.map(Option::unwrap_or_default).map_err(|error| {
            self.is_damaged.store(true, Ordering::Relaxed);
            StateError(format!("{}: {error}", self.path.display()))
        })
    }
}

impl stores::BookStore for BookStore {
    fn is_damaged(&self) -> bool {
        self.is_damaged.load(Ordering::Relaxed)
    }

    fn hold(&self) -> Option<RwLockReadGuard<'_, ()>> {
        Some(self.writing.read().unwrap_or_else(PoisonError::into_inner))
    }

    fn reset(&self, update: &BookUpdate) -> io::Result<()> {
        let _writing = self.writing.write();
        self.generation.fetch_add(1, Ordering::SeqCst);
        self.apply(update)
    }

    fn write(&self, update: &BookUpdate) -> io::Result<()> {
        let _writing = self.writing.write();
        self.apply(update)
    }

    fn clear(&self) -> io::Result<()> {
        let _writing = self.writing.write();
        let mut files = self.files.write().unwrap_or_else(PoisonError::into_inner);
        self.generation.fetch_add(1, Ordering::SeqCst);
        *files = None;
        if self.path.exists() {
            fs::remove_dir_all(&self.path)?;
        }
        self.is_damaged.store(false, Ordering::Relaxed);
        Ok(())
    }
}

impl StateReader for BookStore {
    fn get(&self, _: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        Ok(self.read(|files| files.get(key))?.map(|value| encode_row(key, 0, Some(&value))))
    }

    /// Only balances are listed.
    fn range(
        &self,
        _: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<Entry>, StateError> {
        self.read(|files| {
            let mut found = Vec::new();
            for key in files.balances.scan(&[], from) {
                let key = key.map_err(io::Error::other)?;
                if found.len() == limit || key.as_slice() >= to {
                    break;
                }
                // The set is written first.
                found.extend(
                    files.get(&key)?.map(|value| (key.clone(), encode_row(&key, 0, Some(&value)))),
                );
            }
            Ok(found)
        })
    }
}

impl Files {
    fn open(path: &Path, wrapping: &Wrapping) -> io::Result<Self> {
        fs::create_dir_all(path)?;
        let keys = Keys::open(&path.join(KEY_FILE), wrapping.clone())?;
        let key = match keys.get(0)? {
            Some(key) => key,
            None if path.join(ROWS).exists() => return Err(damaged("its key is gone")),
            None => cipher::new_key()
                .map_err(io::Error::other)
                .and_then(|key| keys.put(&[(0, key)]).map(|()| key))?,
        };
        let mut options = database::options(OPEN_FILES, BOOKS_CACHE_BYTES);
        options.set_compression_type(DBCompressionType::None);
        let db = rocks::open_derived(&path.join(ROWS), &options).map_err(io::Error::other)?;
        let files = Self {
            db,
            balances: SortedSet::open_wrapped(path, wrapping.clone()).map_err(io::Error::other)?,
            key,
        };
        let is_empty = files.db.iterator(rocksdb::IteratorMode::Start).next().is_none();
        match files.get(COUNT)? {
            None if !is_empty => Err(damaged("its key is not that of its rows")),
            Some(count) if count > files.count_listed()? => {
                Err(damaged("its list of balances is incomplete"))
            }
            _ => Ok(files),
        }
    }

    fn count_listed(&self) -> io::Result<Vec<u8>> {
        let marker = self.balances.marker().map_err(io::Error::other)?;
        Ok(if marker.is_empty() { 0_u64.to_be_bytes().into() } else { marker })
    }

    /// The name under which a row is stored, and the key that encrypts it. Neither is ever shown in
    /// full, so a hash with the key in front is as good as an HMAC.
    fn locate(&self, key: &[u8]) -> ([u8; NAME_BYTES], Key) {
        let mut hash = Sha512::new();
        [self.key.as_slice(), key].iter().for_each(|part| hash.update(part));
        let hash = hash.finish();
        (std::array::from_fn(|at| hash[KEY_BYTES + at]), std::array::from_fn(|at| hash[at]))
    }

    fn get(&self, key: &[u8]) -> io::Result<Option<Vec<u8>>> {
        let (name, secret) = self.locate(key);
        let Some(stored) = self.db.get_pinned(name).map_err(io::Error::other)? else {
            return Ok(None);
        };
        let (number, sealed) =
            stored.split_first_chunk().ok_or_else(|| damaged("a row is too short"))?;
        cipher::decrypt(&name, &secret, u64::from_be_bytes(*number), sealed)
            .map(Some)
            .map_err(damaged)
    }

    fn write(&self, BookUpdate { writes, opened, .. }: &BookUpdate) -> io::Result<()> {
        let before =
            self.get(COUNT)?.and_then(|bytes| bytes.try_into().ok()).map_or(0, u64::from_be_bytes);
        let count = (before + opened.len() as u64).to_be_bytes();
        if !opened.is_empty() {
            let listed = self.balances.insert(opened.iter().map(|id| id.key()).collect(), &count);
            listed.map_err(|error| {
                if error.is_damage() {
                    damaged(&error.to_string())
                } else {
                    io::Error::other(error)
                }
            })?;
        }
        // Each row has a key of its own, so one random nonce serves all rows of a write.
        let mut batch = WriteBatch::default();
        let mut number = [0; 8];
        rand_bytes(&mut number).map_err(io::Error::other)?;
        let rows =
            writes.iter().filter_map(|(key, value)| Some((key.as_slice(), value.as_deref()?)));
        for (key, value) in rows.chain([(COUNT, count.as_slice())]) {
            let (name, secret) = self.locate(key);
            let sealed = cipher::encrypt(&name, &secret, u64::from_be_bytes(number), value)
                .map_err(io::Error::other)?;
            batch.put(name, [number.as_slice(), &sealed].concat());
        }
        for (key, _) in writes.iter().filter(|(_, value)| value.is_none()) {
            batch.delete(self.locate(key).0);
        }
        self.db.write(batch).map_err(io::Error::other)
    }
}

fn damaged(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("damaged: {why}"))
}
