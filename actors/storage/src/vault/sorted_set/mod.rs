//! An encrypted, sorted set of byte strings: the store under the index of private records.
//!
//! The set is cut into [segments](segment), each with its own key. A removal rewrites a segment
//! under a new key and destroys the old one, so it does not matter where the [database](store)
//! leaves old bytes.

mod key_pool;
mod segment;
mod store;
#[cfg(test)]
mod tests;

use std::{
    fs, io, iter,
    path::{Path, PathBuf},
    sync::{Arc, PoisonError, RwLock},
};

use openssl::sha::sha256;
use thiserror::Error;

use self::{segment::Entries, store::Store};
use super::{keys::Keys, wrapping::Wrapping};

pub use self::store::MAX_OPEN_FILES;

/// The name in the data directory, and the names in there.
const DIRECTORY: &str = "private.index";
const SEGMENTS: &str = "segments";
const KEYS_FILE: &str = "keys";
/// Holds the marker until the first entry, so that a node without private records needs no
/// database.
const MARKER_FILE: &str = "marker";

/// Most bytes of an entry.
pub const MAX_ENTRY_BYTES: usize = 4 << 10;

/// The set cannot be read or written. After a failed write, it refuses changes until it is cleared
/// or opened again.
#[derive(Debug, Error)]
#[error("{}: {cause}", path.display())]
pub struct SetError {
    path: PathBuf,
    cause: io::Error,
}

impl SetError {
    /// Whether only a rebuild helps. Other errors, such as a full disk, may be temporary.
    pub fn is_damage(&self) -> bool {
        self.cause.kind() == io::ErrorKind::InvalidData
    }
}

pub struct SortedSet {
    path: PathBuf,
    wrapping: Wrapping,
    /// `None` before the first entry.
    store: RwLock<Option<Store>>,
}

impl SortedSet {
    /// Opens the set in a node's data directory. If it is lost as a whole, it is empty, and its
    /// marker says so.
    pub fn open(data_dir: &Path) -> Result<Self, SetError> {
        Self::open_wrapped(data_dir, Wrapping::default())
    }

    pub(super) fn open_wrapped(data_dir: &Path, wrapping: Wrapping) -> Result<Self, SetError> {
        let path = data_dir.join(DIRECTORY);
        let store = if path.join(SEGMENTS).exists() {
            open_store(&path, &wrapping).map(Some)
        } else {
            destroy_keys(&path).map(|()| None)
        };
        match store {
            Ok(store) => Ok(Self { path, wrapping, store: RwLock::new(store) }),
            Err(cause) => Err(SetError { path, cause }),
        }
    }

    /// Destroys a set that is not open.
    pub fn erase(data_dir: &Path) -> Result<(), SetError> {
        Self {
            path: data_dir.join(DIRECTORY),
            wrapping: Wrapping::default(),
            store: RwLock::default(),
        }
        .clear()
    }

    /// Destroys all entries and the marker, even if the set is damaged.
    pub fn clear(&self) -> Result<(), SetError> {
        let mut store = self.store.write().unwrap_or_else(PoisonError::into_inner);
        *store = None;
        destroy_keys(&self.path)
            .and_then(|()| or_absent(fs::remove_file(self.path.join(MARKER_FILE))))
            .and_then(|()| or_absent(fs::remove_dir_all(self.path.join(SEGMENTS))))
            .map_err(|cause| self.failed(cause))
    }

    /// The marker of the last insertion. Empty if there was none.
    pub fn marker(&self) -> Result<Vec<u8>, SetError> {
        self.with_store(|store| match store {
            Some(store) => store.marker(),
            None => {
                let bytes = or_absent(fs::read(self.path.join(MARKER_FILE)))?;
                let whole = bytes
                    .split_first_chunk::<32>()
                    .filter(|(digest, marker)| **digest == sha256(marker));
                Ok(whole.map_or_else(Vec::new, |(_, marker)| marker.to_vec()))
            }
        })
    }

    /// Adds entries and sets the marker, which is not encrypted. A power failure may undo the last
    /// insertions, each as a whole.
    pub fn insert(&self, entries: Vec<Vec<u8>>, marker: &[u8]) -> Result<(), SetError> {
        if entries.iter().any(|entry| entry.len() > MAX_ENTRY_BYTES) {
            return Err(self.failed(io::Error::other(format!(
                "an entry has more than {MAX_ENTRY_BYTES} bytes"
            ))));
        }
        let insert = || {
            if let Some(store) = &*self.store.read().unwrap_or_else(PoisonError::into_inner) {
                return store.insert(entries, marker);
            }
            fs::create_dir_all(&self.path)?;
            let mut store = self.store.write().unwrap_or_else(PoisonError::into_inner);
            match &mut *store {
                Some(store) => store.insert(entries, marker),
                None if entries.is_empty() => fs::write(
                    self.path.join(MARKER_FILE),
                    [sha256(marker).as_slice(), marker].concat(),
                ),
                none => {
                    none.insert(open_store(&self.path, &self.wrapping)?).insert(entries, marker)
                }
            }
        };
        insert().map_err(|cause| self.failed(cause))
    }

    /// Destroys entries. When this returns, no file reveals them. A crash may leave some in the
    /// set: remove them again.
    pub fn remove(&self, entries: Vec<Vec<u8>>) -> Result<(), SetError> {
        self.with_store(|store| store.map_or(Ok(()), |store| store.remove(entries)))
    }

    /// Destroys the entries under `prefix` that a predicate selects, with the guarantees of
    /// [`Self::remove`]. The predicate must not use the set.
    pub fn remove_where(
        &self,
        prefix: &[u8],
        selects: impl FnMut(&[u8]) -> bool,
    ) -> Result<(), SetError> {
        self.with_store(|store| store.map_or(Ok(()), |store| store.remove_where(prefix, selects)))
    }

    /// The entries with a prefix, in order, that are not below `from`. The iterator holds no lock.
    /// It returns each entry once that is in the set all the time; concurrent changes may show in
    /// part.
    pub fn scan<'a>(
        &'a self,
        prefix: &[u8],
        from: &[u8],
    ) -> impl Iterator<Item = Result<Vec<u8>, SetError>> + use<'a> {
        let mut next = Some(from.max(prefix).to_vec());
        let prefix = prefix.to_vec();
        let mut entries = Arc::<Entries>::default();
        let mut position = 0;
        iter::from_fn(move || {
            loop {
                if let Some(entry) = entries.get(position) {
                    position += 1;
                    return entry.starts_with(&prefix).then(|| Ok(entry.to_vec()));
                }
                let from = next.take().filter(|from| from.starts_with(&prefix))?;
                match self
                    .with_store(|store| store.map(|store| store.read(&from)).transpose())
                    .transpose()?
                {
                    Ok((span, found)) => {
                        (position, entries, next) = (found.count_below(&from), found, span.end)
                    }
                    Err(error) => return Some(Err(error)),
                }
            }
        })
    }

    fn with_store<T>(
        &self,
        action: impl FnOnce(Option<&Store>) -> io::Result<T>,
    ) -> Result<T, SetError> {
        action(self.store.read().unwrap_or_else(PoisonError::into_inner).as_ref())
            .map_err(|cause| self.failed(cause))
    }

    fn failed(&self, cause: io::Error) -> SetError {
        SetError { path: self.path.clone(), cause }
    }
}

fn open_store(path: &Path, wrapping: &Wrapping) -> io::Result<Store> {
    let keys = Keys::open(&path.join(KEYS_FILE), wrapping.clone())?;
    fs::File::open(path)?.sync_all()?;
    Store::open(&path.join(SEGMENTS), keys)
}

fn destroy_keys(path: &Path) -> io::Result<()> {
    or_absent(
        Keys::open(&path.join(KEYS_FILE), Wrapping::default())
            .and_then(|keys| keys.free(&[]))
            .map(drop),
    )
}

fn or_absent<T: Default>(result: io::Result<T>) -> io::Result<T> {
    result.or_else(|error| {
        if error.kind() == io::ErrorKind::NotFound { Ok(T::default()) } else { Err(error) }
    })
}
