//! Writes the revisions of one transaction among those of its block, and can take them back.

use std::borrow::Cow;

use super::targets::stored_size;
use crate::keyed::{Entry, Moment, RecordId, RecordTable, Revision, digest, entry_of};
use minidlt_core::{codec, types::Hash};
use minidlt_state::{StateError, StateReader, StateRow, Writes};

pub(super) struct RecordWriter<'a, R: ?Sized> {
    reader: &'a R,
    /// The end of the block before.
    head: Moment,
    writes: &'a mut Writes,
    /// The keys that were written, each with what the block had written there before.
    undo: Vec<StateRow>,
}

impl<'a, R: StateReader + ?Sized> RecordWriter<'a, R> {
    pub fn new(reader: &'a R, head: Moment, writes: &'a mut Writes) -> Self {
        Self { reader, head, writes, undo: Vec::new() }
    }

    /// Keeps the current revision under its number. Returns it with its digest.
    pub fn retire(&mut self, id: &RecordId, entry: Entry) -> Result<(Revision, Hash), StateError> {
        match entry {
            // A large one is there already.
            Entry::Stub(stub) => Ok((self.table().replaced(id, stub.revision)?, stub.sha256)),
            Entry::Whole(current) => {
                let encoded = codec::encode_sized(&current, stored_size(&current));
                let hash = digest(&encoded);
                self.put(id.revision_key(current.revision), encoded);
                Ok((current, hash))
            }
        }
    }

    pub fn table(&self) -> RecordTable<'_, R> {
        RecordTable::at(self.reader, self.head).with(self.writes)
    }

    pub fn put_current(&mut self, id: &RecordId, revision: &Revision) {
        let encoded = codec::encode_sized(revision, stored_size(revision));
        match entry_of(revision, &encoded) {
            Cow::Borrowed(_) => self.put(id.state_key(), encoded),
            Cow::Owned(stub) => {
                self.put(id.state_key(), stub);
                self.put(id.revision_key(revision.revision), encoded);
            }
        }
    }

    fn put(&mut self, key: Vec<u8>, value: Vec<u8>) {
        let before = self.writes.insert(key.clone(), Some(value));
        self.undo.push((key, before.flatten()));
    }

    pub fn undo(self) {
        for (key, before) in self.undo.into_iter().rev() {
            match before {
                Some(_) => self.writes.insert(key, before),
                None => self.writes.remove(&key),
            };
        }
    }
}
