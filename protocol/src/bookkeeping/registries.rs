//! The registry as it was in earlier versions of the state, by which an audit judges old decisions.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use crate::{
    registry::{EntryKey, Registry, TYPE_VERSION_KIND},
    state::{self, Entry, StateError, StateReader},
    vote::ConsensusMode,
};

/// No holder reads these kinds of entries. They are also the only ones that can be removed.
const IGNORED_KINDS: [&str; 2] = ["contract", "voters"];

/// Keep it between decisions: it reads the state only when the registry changes.
#[derive(Clone, Default)]
pub struct RegistryHistory {
    /// The node's registry when `writes` was brought up to date.
    seen: Option<Arc<Registry>>,
    /// The versions of the state that wrote each entry, in order.
    writes: BTreeMap<Vec<u8>, Vec<u64>>,
    /// The versions of the state that wrote any entry.
    changes: BTreeSet<u64>,
    /// The last earlier registry that was read, and the version in which it began.
    loaded: Option<(u64, Arc<Registry>)>,
}

impl RegistryHistory {
    /// `current` is that of this version or a later one. It is returned itself if nothing has
    /// changed.
    pub(super) fn at(
        &mut self,
        ledger: &dyn StateReader,
        current: &Arc<Registry>,
        version: u64,
    ) -> Result<Arc<Registry>, StateError> {
        if self.seen.as_ref().is_none_or(|seen| !Arc::ptr_eq(seen, current)) {
            self.read_changes(ledger)?;
            self.seen = Some(current.clone());
        }
        let since = self.changes.range(..=version).next_back().copied().unwrap_or_default();
        if self.changes.last() == Some(&since) && current.unwritten.is_empty() {
            return Ok(current.clone());
        }
        let registry = match self.loaded.take() {
            Some((loaded, registry)) if loaded == since => registry,
            _ => Arc::new(registry_in(ledger, since, current.mode)?),
        };
        self.loaded = Some((since, registry.clone()));
        Ok(registry)
    }

    /// The last version before this one in which one of these entries was different.
    pub(super) fn before_last_change(&self, keys: &BTreeSet<String>, version: u64) -> Option<u64> {
        let writes = keys.iter().filter_map(|key| self.writes.get(key.as_bytes())).flatten();
        writes.filter(|written| **written <= version).max()?.checked_sub(1)
    }

    fn read_changes(&mut self, ledger: &dyn StateReader) -> Result<(), StateError> {
        for (key, _) in entries(ledger, u64::MAX)? {
            let known = self.writes.entry(key.clone()).or_default();
            let new = state::versions_of(ledger, &key, known.last().copied())?;
            self.changes.extend(&new);
            known.extend(new);
        }
        Ok(())
    }
}

/// The registry in a version of the state, as far as holders read it.
pub(super) fn registry_in(
    ledger: &dyn StateReader,
    version: u64,
    mode: ConsensusMode,
) -> Result<Registry, StateError> {
    Registry::read(mode, entries(ledger, version)?)
        .map_err(|error| StateError(format!("the registry: {error}")))
}

fn entries(ledger: &dyn StateReader, version: u64) -> Result<Vec<Entry>, StateError> {
    let mut entries = Vec::new();
    for kind in EntryKey::KINDS
        .into_iter()
        .chain([TYPE_VERSION_KIND])
        .filter(|kind| !IGNORED_KINDS.contains(kind))
    {
        let prefix = format!("{kind}/");
        state::for_each_with_prefix(ledger, version, prefix.as_bytes(), |key, value| {
            entries.push((key, value))
        })?;
    }
    Ok(entries)
}
