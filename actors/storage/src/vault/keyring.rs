//! The [keys](super::keys) of the vault's contents, and the contents that were lately used with
//! them.
//!
//! Within seconds, a new revision and the one that it replaces are read to compare, endorse,
//! decide, index and audit it. So they stay decrypted, but never longer than their keys exist:
//! every purge and expiry destroys its keys here. Who may see a content is decided before it
//! is read.

use std::{
    io,
    sync::{Arc, PoisonError, RwLock},
};

use minidlt_protocol::private::{ContentId, PrivateContent};
use quick_cache::{
    DefaultHashBuilder, OptionsBuilder, Weighter,
    sync::{Cache, DefaultLifecycle},
};

use super::{
    keys::{Free, Key, Keys, Slot},
    rows::Entry,
};

/// Limit: memory for private contents that stay decrypted.
const DECRYPTED_BYTES: u64 = 24 << 20;
/// A larger content, such as an extract, would displace many records.
const LARGEST_BYTES: usize = 32 << 10;
/// Memory that a content needs besides its record, about.
const OVERHEAD_BYTES: u64 = 450;
/// The part for contents that are read again and again. The rest keeps new ones until their block
/// is audited.
const HOT_SHARE: f64 = 0.2;

pub struct Keyring {
    file: Keys,
    cache: Cache<CacheKey, Arc<DecryptedContent>, Memory>,
    epoch: RwLock<Epoch>,
}

type CacheKey = [u8; size_of::<ContentId>()];

pub struct DecryptedContent {
    pub entry: Entry,
    pub content: PrivateContent,
}

/// How often keys were destroyed.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Epoch(u64);

#[derive(Clone)]
struct Memory;

impl Weighter<CacheKey, Arc<DecryptedContent>> for Memory {
    fn weight(&self, _: &CacheKey, decrypted: &Arc<DecryptedContent>) -> u64 {
        OVERHEAD_BYTES + decrypted.content.size() as u64
    }
}

impl Keyring {
    pub fn new(file: Keys) -> io::Result<Self> {
        let options = OptionsBuilder::new()
            .weight_capacity(DECRYPTED_BYTES)
            .estimated_items_capacity((DECRYPTED_BYTES / (2 * OVERHEAD_BYTES)) as usize)
            .hot_allocation(HOT_SHARE)
            .build()
            .map_err(io::Error::other)?;
        let cache = Cache::with_options(
            options,
            Memory,
            DefaultHashBuilder::default(),
            DefaultLifecycle::default(),
        );
        Ok(Self { file, cache, epoch: RwLock::default() })
    }

    pub fn get(&self, slot: Slot) -> io::Result<Option<Key>> {
        self.file.get(slot)
    }

    pub fn put(&self, keys: &[(Slot, Key)]) -> io::Result<()> {
        self.file.put(keys)
    }

    /// See [`Keys::note`].
    pub fn note(&self, number: u64) -> io::Result<()> {
        self.file.note(number)
    }

    /// Drops a content from memory, and keeps its key.
    pub fn unload(&self, slot: Slot) {
        self.evict(|other| *other == slot);
    }

    /// See [`Keys::free`].
    pub fn free(&self, owned: &[Slot]) -> io::Result<Free> {
        self.evict(|slot| owned.binary_search(slot).is_err());
        self.file.free(owned)
    }

    /// Destroys keys, and drops their contents from memory. Their rows must be deleted first.
    pub fn destroy(&self, slots: &[Slot]) -> io::Result<()> {
        let mut slots = slots.to_vec();
        slots.sort_unstable();
        self.evict(|slot| slots.binary_search(slot).is_ok());
        self.file.destroy(&slots)
    }

    fn evict(&self, is_doomed: impl Fn(&Slot) -> bool) {
        self.epoch.write().unwrap_or_else(PoisonError::into_inner).0 += 1;
        self.cache.retain(|_, decrypted| !is_doomed(&decrypted.entry.slot));
    }

    pub fn epoch(&self) -> Epoch {
        *self.epoch.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn decrypted(&self, id: &ContentId) -> Option<Arc<DecryptedContent>> {
        self.cache.get(&id.to_bytes())
    }

    /// Keeps a content in memory, unless a purge may have overtaken its reader. `epoch` is from
    /// before its rows were read.
    pub fn remember(&self, id: &ContentId, entry: Entry, content: &PrivateContent, epoch: Epoch) {
        // Copies of a scanned record need no scan of their own.
        if content.size() > LARGEST_BYTES || content.record.in_place().is_err() {
            return;
        }
        let current = self.epoch.read().unwrap_or_else(PoisonError::into_inner);
        if *current == epoch {
            self.cache.insert(
                id.to_bytes(),
                Arc::new(DecryptedContent { entry, content: content.clone() }),
            );
        }
    }
}
