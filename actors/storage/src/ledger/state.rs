//! The tables of the state in the database, as the protocol reads them to execute blocks and to
//! prove entries.

use minidlt_protocol::{
    state::{CommittedTransaction, Entry, RecordReader, StateError, StateReader, Table},
    types::Hash,
};

use super::{
    blocks::{self, Outline},
    database::{Database, handle},
    schema::{Family, decode_place},
    tag_cache::TagCache,
};

impl StateReader for Database {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        if TagCache::is_for(table, key)
            && let Some(cached) = self.tags.get(key)
        {
            return Ok(Some(cached));
        }
        let found = self.db.get_cf(handle(&self.db, Family::State(table)), key);
        let found = found.map_err(|error| StateError(error.to_string()))?;
        Ok(found.inspect(|value| self.tags.keep(table, key, value)))
    }

    fn range(
        &self,
        table: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<Entry>, StateError> {
        self.rows(Family::State(table), from, to, limit)
    }

    fn leaf_version(&self, version: u64, key: &Hash) -> Result<Option<u64>, StateError> {
        self.leaf_version_in(version, key)
    }
}

impl RecordReader for Database {
    fn id_with_prefix(&self, prefix: &[u8]) -> Result<Option<Hash>, StateError> {
        let end = [prefix, &[u8::MAX; 33]].concat();
        let found = self.rows(Family::Transactions, prefix, &end, 1)?.pop();
        Ok(found.and_then(|(id, _)| id.try_into().ok()).map(Hash::from_bytes))
    }

    /// The transaction is not decoded here, because the contract that reads it pays for that first.
    fn committed(&self, id: &Hash) -> Result<Option<CommittedTransaction>, StateError> {
        let broken = |what: &dyn std::fmt::Display| StateError(format!("transaction {id}: {what}"));
        let place =
            self.get(Family::Transactions, id.as_bytes()).map_err(|error| broken(&error))?;
        let Some(place) = place else { return Ok(None) };
        let (height, position, outcome) = decode_place(&place).map_err(|error| broken(&error))?;
        let outline = blocks::outline(&self.db, height).map_err(|error| broken(&error))?;
        let Outline { header, .. } = outline.ok_or_else(|| broken(&"its block is missing"))?;
        let transaction =
            blocks::transaction(&self.db, height, position).map_err(|error| broken(&error))?;
        let transaction = transaction.ok_or_else(|| broken(&"its block does not have it"))?;
        Ok(Some(CommittedTransaction {
            height,
            position: u64::from(position),
            created: header.created,
            transaction,
            is_ok: outcome.is_ok(),
        }))
    }
}
