//! Adds the revisions of one transaction to the writes of its block. Execution takes them back if
//! the transaction fails.

use std::borrow::Cow;

use super::{successor::Predecessor, targets::stored_size};
use crate::keyed::{Entry, Moment, RecordId, RecordTable, Revision, digest, entry_of};
use minidlt_core::codec;
use minidlt_state::{StateError, StateReader, StateRow, Writes};

/// The writes of a block, with an undo log for the transaction that is being executed.
pub(super) struct RecordWriter<'a, R: ?Sized> {
    reader: &'a R,
    /// The end of the previous block.
    head: Moment,
    writes: &'a mut Writes,
    /// The keys that were written, each with what the block had written there before.
    undo_log: Vec<StateRow>,
}

impl<'a, R: StateReader + ?Sized> RecordWriter<'a, R> {
    pub fn new(reader: &'a R, head: Moment, writes: &'a mut Writes) -> Self {
        Self { reader, head, writes, undo_log: Vec::new() }
    }

    /// Returns the records as they are after all writes so far.
    pub fn table(&self) -> RecordTable<'_, R> {
        RecordTable::at(self.reader, self.head).with(self.writes)
    }

    /// Stores a record's current revision under its number, where it stays once it is replaced.
    pub fn archive(&mut self, id: &RecordId, entry: Entry) -> Result<Predecessor, StateError> {
        match entry {
            // A large revision is stored there from the start.
            Entry::Stub(stub) => {
                let revision = self.table().replaced(id, stub.revision)?;
                Ok(Predecessor { revision, digest: stub.sha256 })
            }

            Entry::Whole(revision) => {
                let encoded = codec::encode_sized(&revision, stored_size(&revision));
                let digest = digest(&encoded);
                self.put(id.revision_key(revision.revision), encoded);
                Ok(Predecessor { revision, digest })
            }
        }
    }

    /// Makes a revision the current one of its record. A large revision is stored under its number,
    /// and only a stub under the record's key.
    pub fn put_current(&mut self, id: &RecordId, revision: &Revision) {
        let encoded = codec::encode_sized(revision, stored_size(revision));

        if let Cow::Owned(stub) = entry_of(revision, &encoded) {
            self.put(id.state_key(), stub);
            self.put(id.revision_key(revision.revision), encoded);
        } else {
            self.put(id.state_key(), encoded);
        }
    }

    fn put(&mut self, key: Vec<u8>, value: Vec<u8>) {
        let old_value = self.writes.insert(key.clone(), Some(value)).flatten();
        self.undo_log.push((key, old_value));
    }

    /// Restores the block's writes to what they were before this transaction.
    pub fn undo(self) {
        for (key, old_value) in self.undo_log.into_iter().rev() {
            if old_value.is_some() {
                self.writes.insert(key, old_value);
            } else {
                self.writes.remove(&key);
            }
        }
    }
}
