//! What a block means for the decisions that keepers have under way.

use std::{collections::BTreeSet, sync::Arc};

use minidlt_core::{codec, types::Name};
use minidlt_rules::{
    block::Header,
    decision::{Basis, KeeperEntry, RecentBlocks},
    keyed::{Moment, digest},
    registry::EntryKey,
};

use super::{PendingState, RecordReader, StateError};

impl<R: RecordReader + Send + Sync + 'static> PendingState<'_, R> {
    /// Call it after all other writes of the block.
    pub(super) fn update_bases(&mut self, header: &Header) -> Result<(), StateError> {
        let registry = Arc::clone(&self.registry);
        let keepers: BTreeSet<_> = registry.books.values().flat_map(|book| &book.keeper).collect();
        if header.rules < Basis::SINCE || keepers.is_empty() || self.writes.is_empty() {
            return Ok(());
        }
        for keeper in keepers {
            if header.rules != self.before.rules
                || self.changed.iter().any(|(key, _)| self.concerns(key, keeper))
            {
                let entry = self.keeper(keeper)?;
                let entry = KeeperEntry { last: digest(entry.last.as_bytes()), ..entry };
                self.writes.insert(KeeperEntry::key(keeper), Some(codec::encode(&entry)));
            }
        }
        let mut recent = RecentBlocks::of(self.get(RecentBlocks::KEY)?)?;
        recent.add(Moment { created: header.created, height: header.height });
        self.writes.insert(RecentBlocks::KEY.into(), Some(codec::encode(&recent)));
        Ok(())
    }

    /// Whether a changed entry can change a keeper's verdicts. Nothing counts that one member can
    /// repeat at will.
    fn concerns(&self, key: &EntryKey, keeper: &Name) -> bool {
        let registry = &self.registry;
        match key {
            EntryKey::Book(name) => {
                registry.books.get(name).is_some_and(|book| book.keeper.as_ref() == Some(keeper))
            }
            EntryKey::RecordType(name) => registry.keeper_of(name) == Some(keeper),
            EntryKey::Organisation(name) => {
                !self.before.organisations.contains_key(name)
                    || self.before.is_active(name) != registry.is_active(name)
            }
            _ => false,
        }
    }
}
