//! The keys of the contents, each in a place of its own in one file. A key is destroyed where it
//! lies, by zeros over it. After that, nobody can read its content, wherever copies of the
//! encrypted content may be.
//!
//! ```text
//! file := key(32)* note?
//! note := number(8) checksum(8)
//! ```
//!
//! The vault notes the number of its last write. Earlier releases take a note for a torn key: they
//! ignore it, or write a key over it.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, BufReader, Read as _},
    os::unix::fs::{FileExt as _, OpenOptionsExt as _},
    path::Path,
    sync::{Mutex, MutexGuard, PoisonError},
};

use openssl::sha::sha256;

use super::wrapping::Wrapping;

pub const KEY_BYTES: usize = 32;
pub type Key = [u8; KEY_BYTES];
/// Only the owner may read the keys.
const MODE: u32 = 0o600;
const NONE: Key = [0; KEY_BYTES];
/// Bytes that are read at once when the free places are looked for.
const READ_BYTES: usize = 64 << 10;
const COPIED_AT_ONCE: usize = 1 << 16;
const NOTE_BYTES: usize = 16;

/// The number of a key's place.
pub type Slot = u32;

pub struct Keys {
    file: File,
    wrapping: Wrapping,
    /// The last number that was noted. It is locked during each write, because a new key takes the
    /// place of the note.
    note: Mutex<Option<u64>>,
}

/// The places without a content.
#[derive(Default)]
pub struct Free {
    between: Vec<Slot>,
    /// All places from this one on are free.
    from: Slot,
}

impl Keys {
    pub fn open(path: &Path, wrapping: Wrapping) -> io::Result<Self> {
        let file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .mode(MODE)
            .open(path)?;
        Ok(Self { file, wrapping, note: Mutex::default() })
    }

    /// Destroys all keys of a file, and removes it.
    pub fn erase(path: &Path) -> io::Result<()> {
        Self::open(path, Wrapping::default())?.free(&[])?;
        fs::remove_file(path)
    }

    pub fn copy_to(&self, other: &Self) -> io::Result<()> {
        let count = Slot::try_from(self.file.metadata()?.len() / KEY_BYTES as u64)
            .map_err(io::Error::other)?;
        for first in (0..count).step_by(COPIED_AT_ONCE) {
            let keys = (first..count)
                .take(COPIED_AT_ONCE)
                .map(|slot| Ok((slot, self.get(slot)?.unwrap_or(NONE))));
            other.put(&keys.collect::<io::Result<Vec<_>>>()?)?;
        }
        if let Some(number) = self.noted()? {
            other.note(number)?;
        }
        other.file.sync_all()
    }

    /// Notes a number after the last key, if there is any key. It is not synced: after a power
    /// failure, the file may have an earlier number, or none.
    pub fn note(&self, number: u64) -> io::Result<()> {
        let mut note = self.lock_note();
        *note = Some(number);
        self.write_note(number)
    }

    /// `None` if the file has no note, or a damaged one.
    pub fn noted(&self) -> io::Result<Option<u64>> {
        let mut note = [0; NOTE_BYTES];
        match self.file.read_exact_at(&mut note, self.end_of_keys()?) {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
            read => read?,
        }

        let number = note.first_chunk().copied().map(u64::from_be_bytes);
        Ok(number.filter(|number| encode_note(*number) == note))
    }

    fn write_note(&self, number: u64) -> io::Result<()> {
        match self.end_of_keys()? {
            0 => Ok(()),
            end => self.file.write_all_at(&encode_note(number), end),
        }
    }

    fn lock_note(&self) -> MutexGuard<'_, Option<u64>> {
        self.note.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn end_of_keys(&self) -> io::Result<u64> {
        let bytes = self.file.metadata()?.len();
        Ok(bytes - bytes % KEY_BYTES as u64)
    }

    /// Finds the free places, and destroys keys that are left there. `owned` are the others, in
    /// order.
    pub fn free(&self, owned: &[Slot]) -> io::Result<Free> {
        let from = owned.last().map_or(0, |last| last + 1);
        let mut between = Vec::new();
        let mut left = Vec::new();
        let mut owned = owned.iter().peekable();
        let mut file = BufReader::with_capacity(READ_BYTES, &self.file);
        let mut key = NONE;
        // A torn last key belongs to no content.
        let count = Slot::try_from(self.file.metadata()?.len().div_ceil(KEY_BYTES as u64))
            .map_err(io::Error::other)?;
        for slot in 0..count.max(from) {
            let is_there = slot < count && file.read_exact(&mut key).is_ok() && key != NONE;
            if owned.next_if_eq(&&slot).is_some() {
                continue;
            }
            if is_there {
                left.push(slot);
            }
            if slot < from {
                between.push(slot);
            }
        }
        if !left.is_empty() {
            self.destroy(&left)?;
        }
        Ok(Free { between, from })
    }

    /// Stores keys in these places. They are on disk when this returns.
    pub fn put(&self, keys: &[(Slot, Key)]) -> io::Result<()> {
        let mut keys = keys.to_vec();
        keys.sort_unstable_by_key(|(slot, _)| *slot);

        let note = self.lock_note();
        for adjacent in keys.chunk_by(|a, b| b.0 - a.0 == 1) {
            let wrapped = adjacent.iter().map(|(slot, key)| self.wrapping.wrap(*slot, *key));
            let bytes = wrapped.collect::<Result<Vec<_>, _>>()?.concat();
            self.file.write_all_at(&bytes, place(adjacent[0].0))?;
        }
        if let Some(number) = *note {
            self.write_note(number)?;
        }
        self.file.sync_data()
    }

    /// `None` if there is no key.
    pub fn get(&self, slot: Slot) -> io::Result<Option<Key>> {
        let mut key = NONE;
        match self.file.read_exact_at(&mut key, place(slot)) {
            Ok(()) => Ok(Some(self.wrapping.unwrap(slot, key)?).filter(|key| *key != NONE)),
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Overwrites keys. They are gone from the disk when this returns.
    pub fn destroy(&self, slots: &[Slot]) -> io::Result<()> {
        let none: Vec<_> = slots.iter().map(|slot| (*slot, NONE)).collect();
        self.put(&none)
    }
}

impl Free {
    pub fn take(&mut self) -> io::Result<Slot> {
        if let Some(slot) = self.between.pop() {
            return Ok(slot);
        }
        self.from = self.from.checked_add(1).ok_or(io::ErrorKind::FileTooLarge)?;
        Ok(self.from - 1)
    }

    pub fn give_back(&mut self, slots: Vec<Slot>) {
        self.between.extend(slots);
    }
}

fn encode_note(number: u64) -> Vec<u8> {
    let number = number.to_be_bytes();
    [number.as_slice(), &sha256(&number)[..NOTE_BYTES - number.len()]].concat()
}

fn place(slot: Slot) -> u64 {
    u64::from(slot) * KEY_BYTES as u64
}
