//! The cache of compiled modules. It has two parts: modules that were called, and a smaller one for
//! modules that were only checked. In each, the least recently used module is removed first. So
//! neither updates of one contract nor a flood of new modules remove the modules that others call.

use std::{collections::VecDeque, sync::Arc};

use minidlt_core::{
    limits::contracts::{MAX_CONTRACTS, MAX_MODULES_BYTES, MAX_MODULES_WORK},
    types::Hash,
};
use minidlt_wasm::NATIVE_BYTES;

/// Memory that every compiled module takes, whatever it contains.
pub const PLAIN_BYTES: u64 = 16 << 10;
/// Limit: memory for compiled modules that were called. All contracts that can be called fit,
/// whatever their code is.
///
/// Otherwise, somebody who calls them in turn could make the node read each from disk again, and no
/// fuel pays for that.
const CALLED_BYTES: u64 =
    NATIVE_BYTES * MAX_MODULES_WORK + MAX_MODULES_BYTES + PLAIN_BYTES * MAX_CONTRACTS as u64;
/// Limit: memory for modules that were only checked. Beyond it, the least recently used goes, and
/// is read from disk again.
const BROUGHT_BYTES: u64 = 32 << 20;

/// Why a module is needed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    Call,
    /// To know whether it compiles.
    Check,
}

struct One<T> {
    hash: Hash,
    bytes: u64,
    compiled: Arc<T>,
}

pub struct ModuleCache<T> {
    /// The most recently used one is the last.
    called: VecDeque<One<T>>,
    brought: VecDeque<One<T>>,
}

impl<T> Default for ModuleCache<T> {
    fn default() -> Self {
        Self { called: VecDeque::new(), brought: VecDeque::new() }
    }
}

impl<T> ModuleCache<T> {
    pub fn find(&mut self, hash: &Hash, need: Need) -> Option<Arc<T>> {
        let lists = [(&mut self.called, Need::Call), (&mut self.brought, Need::Check)];
        let (one, was) = lists.into_iter().find_map(|(list, was)| {
            let at = list.iter().position(|one| one.hash == *hash)?;
            list.remove(at).map(|one| (one, was))
        })?;
        let compiled = one.compiled.clone();
        self.put_back(one, if was == Need::Call { was } else { need });
        Some(compiled)
    }

    pub fn put(&mut self, hash: Hash, bytes: u64, compiled: Arc<T>, need: Need) {
        self.put_back(One { hash, bytes, compiled }, need);
    }

    fn put_back(&mut self, one: One<T>, need: Need) {
        let (list, most) = match need {
            Need::Call => (&mut self.called, CALLED_BYTES),
            Need::Check => (&mut self.brought, BROUGHT_BYTES),
        };
        list.push_back(one);
        while list.iter().map(|one| one.bytes).sum::<u64>() > most {
            list.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LARGEST: u64 = 512 << 10;

    fn hash(n: u64) -> Hash {
        Hash::from_bytes([n.to_be_bytes(); 4].concat().try_into().unwrap())
    }

    #[test]
    fn cache_keeps_called_modules_during_floods_and_updates() {
        let mut kept = ModuleCache::default();
        let others = 100;
        let replaced = 1_000..1_000 + 3 * CALLED_BYTES / LARGEST;
        kept.put(hash(1), LARGEST, Arc::new(1), Need::Call);
        kept.put(hash(2), LARGEST, Arc::new(2), Need::Call);
        for n in replaced {
            // Each update of one contract is called, and another contract is called in between.
            kept.put(hash(n), LARGEST, Arc::new(n), Need::Call);
            assert!(kept.find(&hash(1), Need::Call).is_some());
        }
        assert!(kept.find(&hash(2), Need::Call).is_none(), "nobody needed it for long");
        for n in others..others + 3 * BROUGHT_BYTES / LARGEST {
            kept.put(hash(n), LARGEST, Arc::new(n), Need::Check);
        }
        assert_eq!(kept.find(&hash(1), Need::Check).as_deref(), Some(&1));
        assert!(kept.find(&hash(others), Need::Check).is_none(), "a flood pushes out itself");
        assert!(kept.brought.iter().map(|one| one.bytes).sum::<u64>() <= BROUGHT_BYTES);
        assert!(kept.called.iter().map(|one| one.bytes).sum::<u64>() <= CALLED_BYTES);
    }

    #[test]
    fn cache_moves_a_checked_module_when_it_is_called() {
        let mut kept = ModuleCache::default();
        kept.put(hash(1), LARGEST, Arc::new(()), Need::Check);
        assert!(kept.find(&hash(1), Need::Call).is_some());
        assert!(kept.brought.is_empty() && kept.called.len() == 1);
        assert!(kept.find(&hash(1), Need::Check).is_some() && kept.called.len() == 1);
    }
}
