//! What a node has in its ledger's database.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_protocol::{
    state::{
        CommittedTransaction, Entry, RecordReader, StateError, StateReader, StateUpdate, Table,
    },
    types::Hash,
};

use crate::meter::{self, Stage};

#[derive(Clone, Default, PartialEq)]
pub struct MemoryState {
    /// Copies share the values.
    rows: BTreeMap<(Table, Vec<u8>), Arc<[u8]>>,
    pub(crate) transactions: BTreeMap<Hash, CommittedTransaction>,
}

impl MemoryState {
    pub(crate) fn apply(&mut self, update: StateUpdate) {
        meter::count_written(
            update.entries.iter().map(|(_, key, value)| key.len() + value.len()).sum(),
        );
        let _stage = meter::enter(Stage::Sandbox);
        self.rows.extend(
            update.entries.into_iter().map(|(table, key, value)| ((table, key), value.into())),
        );
    }
}

impl StateReader for MemoryState {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        meter::count(|counts| counts.state_reads += 1);
        Ok(self.rows.get(&(table, key.to_vec())).map(|value| value.to_vec()))
    }

    fn range(
        &self,
        table: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<Entry>, StateError> {
        meter::count(|counts| counts.state_reads += 1);
        let rows = self.rows.range((table, from.to_vec())..(table, to.to_vec()));
        Ok(rows.take(limit).map(|((_, key), value)| (key.clone(), value.to_vec())).collect())
    }
}

impl RecordReader for MemoryState {
    fn committed(&self, id: &Hash) -> Result<Option<CommittedTransaction>, StateError> {
        meter::count(|counts| counts.state_reads += 1);
        Ok(self.transactions.get(id).cloned())
    }

    fn id_with_prefix(&self, prefix: &[u8]) -> Result<Option<Hash>, StateError> {
        let least =
            Hash::from_bytes(std::array::from_fn(|at| prefix.get(at).copied().unwrap_or_default()));
        let next = self.transactions.range(least..).next();
        Ok(next.map(|(id, _)| *id).filter(|id| id.as_bytes().starts_with(prefix)))
    }
}
