//! The rows of the vault's database.
//!
//! | key | value |
//! |---|---|
//! | `c`, [`ContentId`] | [`Entry`]: a content or an attachment that is here |
//! | `v`, id | the encrypted content |
//! | `w`, id | when its transaction expires, which is not committed yet |
//! | `q`, id | when it came; only a proposal needs it, and this node has not endorsed it |
//! | `h`, id | the end of its term, if it has one: it is held |
//! | `l`, id | the same: it should be held, and must be fetched |
//! | `b`, id | [`Entry`]: it is lacking, because what is here cannot be decrypted |
//! | `e`, time (8 bytes), id | nothing; it is forgotten at this time, if one of the rows above still says so |
//! | `s`, id of the record, organisation | nothing; the organisation became a holder later |
//! | `u`, id of the record, organisation | nothing; it says so, and may not fetch the content |
//! | `g`, id of the record, organisation | nothing; the node has it for this hosted member, or by a share |
//! | `f`, id of the record, organisation | until when it may fetch the attachments, although the ledger does not say so yet |
//! | `p`, id of the record | nothing; the record was purged |
//! | `p`, id of the record, organisation | nothing; the organisation has purged it, and others keep it |
//! | `x`, id of the record, organisation | nothing; the organisation has written it off |
//! | `d`, place of a key (4 bytes) | nothing; the key is to be destroyed |
//! | `arrivals` | how many members had moved to this host when the search began |
//! | `reached` | the network, and the height and hash of the last block that was searched for private records |

use std::{collections::BTreeSet, sync::PoisonError};

use minidlt_protocol::{
    codec,
    limits::MAX_BULK_TRANSACTION_BYTES,
    private::ContentId,
    registry::Tenants,
    types::{Hash, Name, Timestamp},
};
use rocksdb::{IterateBounds, IteratorMode, PrefixRange, ReadOptions, WriteBatch, WriteOptions};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{Erasure, Vault, VaultError, keys::Slot};

pub const ENTRY: u8 = b'c';
pub const SEALED: u8 = b'v';
pub const WAITING: u8 = b'w';
pub const PROPOSED: u8 = b'q';
pub const HELD: u8 = b'h';
pub const LACKING: u8 = b'l';
pub const DAMAGED: u8 = b'b';
pub const EXPIRY: u8 = b'e';
pub const DOOMED: u8 = b'd';
pub const WRITTEN_OFF: u8 = b'x';
const SHARED: u8 = b's';
const CLAIMED: u8 = b'u';
const GRANTED: u8 = b'g';
const OFFERED: u8 = b'f';
const PURGED: u8 = b'p';
pub const ARRIVALS: &[u8] = b"arrivals";
pub const REACHED: &[u8] = b"reached";

/// What is known of a content or an attachment without its key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Entry {
    /// The place of its key.
    pub slot: Slot,
    /// The organisation in whose share of the room it is.
    pub by: Name,
    /// What it takes on disk, about.
    pub bytes: u64,
    pub form: Form,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Form {
    Record,
    RecordWithAttachments,
    /// An attachment, which has a file of its own. The number is its size.
    Attachment(u64),
}

pub type VaultRow = (Box<[u8]>, Box<[u8]>);

pub fn key(kind: u8, id: &ContentId) -> Vec<u8> {
    [&[kind], id.to_bytes().as_slice()].concat()
}

/// `with` is the name of an organisation, or its beginning.
pub fn shared(record: &Hash, with: &str) -> Vec<u8> {
    [&[SHARED], record.as_bytes().as_slice(), with.as_bytes()].concat()
}

/// The key of the row which notes that an organisation only claims to hold a record.
pub fn claimed(record: &Hash, by: &str) -> Vec<u8> {
    [&[CLAIMED], record.as_bytes().as_slice(), by.as_bytes()].concat()
}

/// The key of the row which notes that an organisation has accepted the loss of a record.
pub fn written_off(record: &Hash, by: &str) -> Vec<u8> {
    [&[WRITTEN_OFF], record.as_bytes().as_slice(), by.as_bytes()].concat()
}

/// The key of the row which notes that a record is only offered to an organisation.
pub fn offered(record: &Hash, to: &str) -> Vec<u8> {
    [&[OFFERED], record.as_bytes().as_slice(), to.as_bytes()].concat()
}

pub fn granted(record: &Hash, to: &str) -> Vec<u8> {
    [&[GRANTED], record.as_bytes().as_slice(), to.as_bytes()].concat()
}

pub fn purged(record: &Hash) -> Vec<u8> {
    [&[PURGED], record.as_bytes().as_slice()].concat()
}

pub fn purged_by(record: &Hash, signer: &str) -> Vec<u8> {
    [purged(record).as_slice(), signer.as_bytes()].concat()
}

pub fn doomed(slot: Slot) -> Vec<u8> {
    [&[DOOMED], slot.to_be_bytes().as_slice()].concat()
}

/// `id` is that of a content, or empty for the first key of this time.
pub fn expiry(time: Timestamp, id: &[u8]) -> Vec<u8> {
    [&[EXPIRY], time.millis().to_be_bytes().as_slice(), id].concat()
}

/// The organisation that follows `start` in a key.
pub fn name_after(start: &[u8], key: &[u8]) -> Option<Name> {
    std::str::from_utf8(key.strip_prefix(start)?).ok()?.parse().ok()
}

/// Writes rows about contents. `next` is lowered to any expiry that is written.
pub trait Rows {
    fn put_row<T: Serialize>(&mut self, kind: u8, id: &ContentId, value: &T);
    fn delete_row(&mut self, kind: u8, id: &ContentId);
    fn put_expiry(&mut self, next: &mut Timestamp, time: Timestamp, id: &ContentId);

    /// Writes when the transaction of something that waits expires.
    fn put_waiting(&mut self, next: &mut Timestamp, id: &ContentId, expires: Timestamp) {
        self.put_row(WAITING, id, &expires);
        self.put_expiry(next, expires, id);
    }

    /// Writes the end of a content's term. `kind` is `HELD` or `LACKING`.
    fn put_term(
        &mut self,
        next: &mut Timestamp,
        kind: u8,
        id: &ContentId,
        until: Option<Timestamp>,
    ) {
        self.put_row(kind, id, &until);
        until.iter().for_each(|until| self.put_expiry(next, *until, id));
    }
}

impl Rows for WriteBatch {
    fn put_row<T: Serialize>(&mut self, kind: u8, id: &ContentId, value: &T) {
        self.put(key(kind, id), codec::encode(value));
    }

    fn delete_row(&mut self, kind: u8, id: &ContentId) {
        self.delete(key(kind, id));
    }

    fn put_expiry(&mut self, next: &mut Timestamp, time: Timestamp, id: &ContentId) {
        *next = time.min(*next);
        self.put(expiry(time, &id.to_bytes()), []);
    }
}

impl Vault {
    pub(super) fn there(&self, key: &[u8]) -> Result<bool, VaultError> {
        Ok(self.db.get_pinned(key).map_err(|error| self.failed(error))?.is_some())
    }

    pub(super) fn has(&self, kind: u8, id: &ContentId) -> Result<bool, VaultError> {
        self.there(&key(kind, id))
    }

    pub(super) fn read<T: DeserializeOwned>(
        &self,
        kind: u8,
        id: &ContentId,
    ) -> Result<Option<T>, VaultError> {
        let found = self.db.get_pinned(key(kind, id)).map_err(|error| self.failed(error))?;
        found.map(|bytes| self.decode(&bytes)).transpose()
    }

    pub(super) fn entry(&self, id: &ContentId) -> Result<Option<Entry>, VaultError> {
        self.keys
            .decrypted(id)
            .map_or_else(|| self.read(ENTRY, id), |decrypted| Ok(Some(decrypted.entry.clone())))
    }

    pub(super) fn decode<T: DeserializeOwned>(&self, bytes: &[u8]) -> Result<T, VaultError> {
        codec::decode(bytes, 2 * MAX_BULK_TRANSACTION_BYTES).map_err(|error| self.failed(error))
    }

    /// The places of the keys that are to be destroyed.
    pub(super) fn doomed(&self) -> Result<Vec<Slot>, VaultError> {
        let slot = |key: &[u8]| key.last_chunk().copied().map(Slot::from_be_bytes);
        self.rows(DOOMED).filter_map(|row| row.map(|(key, _)| slot(&key)).transpose()).collect()
    }

    /// All that is here or lacking of a record: its content, and its attachments.
    pub(super) fn all_of(&self, record: &Hash) -> Result<BTreeSet<ContentId>, VaultError> {
        let mut all = BTreeSet::new();
        for kind in [ENTRY, LACKING] {
            let from = [&[kind], record.as_bytes().as_slice()].concat();
            for row in self.rows_in(PrefixRange(from)) {
                let (key, _) = row?;
                all.extend(key.get(1..).and_then(ContentId::from_bytes));
            }
        }
        Ok(all)
    }

    pub fn give_up(&self, id: &ContentId) -> Result<(), VaultError> {
        let mut room = self.change();
        let mut batch = WriteBatch::default();
        if room.damaged.contains_key(id) {
            // No purge would find it without its row among the lacking ones.
            let mut doomed = Erasure::default();
            self.doom(&mut room, &mut batch, id, &mut doomed)?;
            return self.forget(&mut room, batch, doomed);
        }

        batch.delete_row(LACKING, id);
        self.write(batch, false)
    }

    /// The names that follow `from` in keys.
    pub(super) fn organisations_in(&self, from: Vec<u8>) -> Result<Vec<Name>, VaultError> {
        let names = self.rows_in(PrefixRange(from.clone())).map(|row| row.map(|(key, _)| key));
        names.filter_map(|key| key.map(|key| name_after(&from, &key)).transpose()).collect()
    }

    pub fn offer_attachments(
        &self,
        id: &ContentId,
        to: &[Name],
        until: Timestamp,
    ) -> Result<(), VaultError> {
        if self.entry(id)?.is_none_or(|entry| entry.form != Form::RecordWithAttachments) {
            return Ok(());
        }
        let mut batch = WriteBatch::default();
        to.iter().for_each(|to| batch.put(offered(&id.record, to.as_str()), codec::encode(&until)));
        self.write(batch, false)
    }

    pub fn is_offered<'a>(
        &self,
        record: &Hash,
        to: impl Into<Tenants<'a>>,
        now: Timestamp,
    ) -> Result<bool, VaultError> {
        let tenants = to.into();
        for to in
            self.organisations_in(offered(record, ""))?.iter().filter(|one| tenants.contains(one))
        {
            let found = self
                .db
                .get_pinned(offered(record, to.as_str()))
                .map_err(|error| self.failed(error))?;
            if found.map(|bytes| self.decode(&bytes)).transpose()? >= Some(now) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Adds to a batch that a record is not offered any more.
    pub(super) fn take_back(
        &self,
        batch: &mut WriteBatch,
        record: &Hash,
    ) -> Result<(), VaultError> {
        for row in self.rows_in(PrefixRange(offered(record, ""))) {
            let (key, _) = row?;
            batch.delete(key);
        }
        Ok(())
    }

    /// All rows of this kind, in order.
    pub(super) fn rows(&self, kind: u8) -> impl Iterator<Item = Result<VaultRow, VaultError>> {
        self.rows_in(PrefixRange(vec![kind]))
    }

    /// The rows in a range. Without its end, RocksDB would step over all deleted rows that follow.
    pub(super) fn rows_in(
        &self,
        range: impl IterateBounds,
    ) -> impl Iterator<Item = Result<VaultRow, VaultError>> {
        let mut options = ReadOptions::default();
        options.set_iterate_range(range);
        self.db
            .iterator_opt(IteratorMode::Start, options)
            .map(|row| row.map_err(|error| self.failed(error)))
    }

    pub(super) fn write(&self, batch: WriteBatch, synced: bool) -> Result<(), VaultError> {
        let mut options = WriteOptions::default();
        options.set_sync(synced);

        let _alone = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        self.db.write_opt(batch, &options).map_err(|error| self.failed(error))?;
        if synced { self.note_last_write() } else { Ok(()) }
    }

    /// Notes the last write in the key file. That write must be on disk.
    pub(super) fn note_last_write(&self) -> Result<(), VaultError> {
        self.keys.note(self.db.latest_sequence_number()).map_err(|error| self.failed(error))
    }
}
