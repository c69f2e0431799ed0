//! The pages that recent commits have replaced, on their way to the pruner. With scattered keys,
//! finding them again would take two to six reads from the disk for each record.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

/// Limit: memory for the keys of replaced pages. The pruner finds further ones by comparing
/// versions.
const REPLACED_KEY_BYTES: usize = 8 << 20;
/// The memory for a version besides its keys, about.
const VERSION_BYTES: usize = 64;

#[derive(Default)]
pub struct ReplacedPages(Mutex<Versions>);

#[derive(Default)]
struct Versions {
    /// Each key follows its length, which is at most 41.
    keys: BTreeMap<u64, Box<[u8]>>,
    bytes: usize,
}

impl ReplacedPages {
    /// The version must be on the disk.
    pub fn add(&self, version: u64, keys: &[Vec<u8>]) {
        let mut packed = Vec::new();
        for key in keys {
            packed.push(key.len() as u8);
            packed.extend_from_slice(key);
        }
        let mut versions = self.lock();
        let bytes = versions.bytes + VERSION_BYTES + packed.len();
        if !keys.is_empty() && bytes <= REPLACED_KEY_BYTES {
            versions.bytes = bytes;
            versions.keys.insert(version, packed.into());
        }
    }

    /// `None` if they were not kept.
    pub fn take(&self, version: u64) -> Option<Vec<Vec<u8>>> {
        let mut versions = self.lock();
        let packed = versions.keys.remove(&version)?;
        versions.bytes -= VERSION_BYTES + packed.len();
        drop(versions);
        let mut rest = &packed[..];
        let mut keys = Vec::new();
        while let Some(length) = rest.split_off_first() {
            keys.push(rest.split_off(..usize::from(*length))?.to_vec());
        }
        Some(keys)
    }

    fn lock(&self) -> MutexGuard<'_, Versions> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replaced_pages_are_kept_whole_or_not_at_all() {
        let pages = ReplacedPages::default();
        let keys = vec![vec![7; 41]; REPLACED_KEY_BYTES / 64];
        pages.add(1, &keys);
        pages.add(2, &keys);
        assert!(pages.take(2).is_none());
        assert!(pages.take(1).as_ref() == Some(&keys));
        pages.add(3, &keys);
        assert!(pages.take(3) == Some(keys));
    }
}
