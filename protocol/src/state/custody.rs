//! Executes changes of who holds a private record: shares and purges.
//!
//! The ledger shows such a change. The state has nothing of it, except that a purge ends a keyed
//! record, and is noted with its signers.

use minidlt_core::{codec, types::Hash};
use minidlt_rules::{
    decision::KeeperEntry,
    failure::Failure,
    private::{CustodyChange, PrivateRecord, Purge},
    private_keyed::TagTable,
    tally::{PurgeEntry, purge_key},
    transaction::Transaction,
};

use super::{ExecutionResult, PendingState, RecordReader, StateError};

impl<R: RecordReader + Send + Sync + 'static> PendingState<'_, R> {
    /// Checks a share or a purge against the private record that it names, and applies a purge.
    pub(super) fn change_custody(
        &mut self,
        change: &CustodyChange,
        transaction: &Transaction,
    ) -> Result<ExecutionResult, StateError> {
        let record = self.earlier_private_record(change.record())?;
        let holders = match &record {
            Some(record) => self.tag_table().holders_for(change, record)?,
            None => Vec::new(),
        };

        if self.signers(transaction).is_none() {
            return Ok(self.custody_failure("its author may not sign any more"));
        }
        if let Err(reason) = change.check_record(record.as_ref(), &holders, &transaction.author) {
            return Ok(self.custody_failure(reason));
        }

        if let CustodyChange::Purge(purge) = change
            && let Some(record) = &record
        {
            return self.purge(purge, record, transaction);
        }
        Ok(ExecutionResult::Ok)
    }

    /// Returns a private record, if it was committed before this block.
    fn earlier_private_record(&self, id: &Hash) -> Result<Option<PrivateRecord>, StateError> {
        // When a ledger is verified, the reader also has blocks that come later.
        match self.reader.private_record(id)? {
            Some((record, commit)) if commit.height <= self.head.height => Ok(Some(record)),
            _ => Ok(None),
        }
    }

    fn purge(
        &mut self,
        purge: &Purge,
        record: &PrivateRecord,
        transaction: &Transaction,
    ) -> Result<ExecutionResult, StateError> {
        let table = self.tag_table();
        let record_row = match table.purge((&purge.record, record), &self.origin(transaction))? {
            Ok(row) => row,
            Err(reason) => return Ok(self.custody_failure(reason)),
        };
        let signers_row = table.note_signers(purge, record, self.registry_before)?;

        self.writes.extend(signers_row);
        self.note_purge(&purge.record, record, transaction.id)?;
        self.writes.extend(record_row);
        Ok(ExecutionResult::Ok)
    }

    /// Notes a purge for the keeper and the tally of the record's type, where it has them.
    fn note_purge(
        &mut self,
        id: &Hash,
        record: &PrivateRecord,
        transaction: Hash,
    ) -> Result<(), StateError> {
        let Some(type_name) = &record.record_type else { return Ok(()) };

        // A decision that is under way may accept an amendment of the record, so it must be made
        // again.
        if let Some(keeper) = self.registry_before.keeper_of(type_name) {
            let entry = KeeperEntry { last: transaction, ..self.keeper_entry(keeper)? };
            self.writes.insert(KeeperEntry::key(keeper), Some(codec::encode(&entry)));
        }

        let record_type = self.registry_before.record_types.get(type_name);
        let has_tally = record_type.is_some_and(|record_type| record_type.tally_since.is_some());
        let key = purge_key(id, record).into_bytes();
        if has_tally && self.get(&key)?.is_none() {
            self.writes.insert(key, Some(codec::encode(&PurgeEntry { transaction })));
        }
        Ok(())
    }

    /// Returns the private keyed records as the transactions so far have left them.
    fn tag_table(&self) -> TagTable<'_, R> {
        TagTable::at(self.reader.as_ref(), self.head_moment())
            .in_version(self.head.state_version)
            .with(&self.writes)
    }

    pub(super) fn custody_failure(&self, reason: &'static str) -> ExecutionResult {
        self.failed([Failure::Custody(reason).detail()])
    }
}
