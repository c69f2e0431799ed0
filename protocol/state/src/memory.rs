//! One version of the state, in memory.

use std::collections::BTreeMap;

use super::{Entry, StateError, StateReader, Table};

pub struct Memory(BTreeMap<(Table, Vec<u8>), Vec<u8>>);

impl Memory {
    /// Creates it from what a store would write ([`super::StateUpdate::entries`]).
    pub fn of(entries: Vec<(Table, Vec<u8>, Vec<u8>)>) -> Self {
        Self(entries.into_iter().map(|(table, key, value)| ((table, key), value)).collect())
    }
}

impl StateReader for Memory {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        Ok(self.0.get(&(table, key.to_vec())).cloned())
    }

    fn range(
        &self,
        table: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<Entry>, StateError> {
        let range = self.0.range((table, from.to_vec())..(table, to.to_vec()));
        Ok(range.take(limit).map(|((_, key), value)| (key.clone(), value.clone())).collect())
    }
}
