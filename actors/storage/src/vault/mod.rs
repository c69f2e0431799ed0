//! The vault: the contents of the private records that this node's organisation holds. They are
//! apart from the ledger, which has only their roots.
//!
//! Each content is encrypted with a key of its own ([`cipher`]). The contents are in a RocksDB,
//! attachments in files beside it ([`attachments`]), and the keys in one more file ([`keys`]). When
//! something is forgotten, its key is destroyed. So it does not matter where encrypted bytes are
//! left.
//!
//! [`VaultStore`](minidlt_logic::stores::VaultStore) describes the states of a content. A [damaged]
//! one is fetched from other holders.
//!
//! A start destroys each key that has no row, or a purge could miss a key. So the rows must not be
//! older than the keys: after each synced write, the key file notes its sequence number, and a
//! database that ends before that number is refused.
//!
//! An attachment passes through the same states as its content. It has its own [`ContentId`], in
//! which its leaf in the record's tree replaces the root. The documents of a public transaction are
//! the attachments of a content that each node derives from the transaction.

mod access;
mod attachments;
pub mod books;
mod bulk;
mod carry;
mod cipher;
mod damaged;
mod database;
mod disk_space;
mod gaps;
pub(crate) mod index;
mod keyring;
mod keys;
#[cfg(test)]
mod memory_tests;
mod notes;
mod purges;
mod rewrap;
mod rows;
mod scrub;
pub(crate) mod sealer;
pub mod sorted_set;
mod store;
#[cfg(test)]
mod tests;
mod wrapping;
mod write_offs;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard},
};

use minidlt_config::WrappingKeys;
use minidlt_logic::stores::{CheckCache, VaultNotes as _};
use minidlt_protocol::{
    bookkeeping::CONTENT_OVERHEAD_BYTES as OVERHEAD_BYTES,
    private::{ContentId, PrivateContent},
    types::{Hash, Height, Name, Timestamp},
};
use rocksdb::{DB, WriteBatch};
use tokio::sync::watch;

use self::{
    disk_space::DiskSpace,
    keyring::Keyring,
    keys::{KEY_BYTES, Keys, Slot},
    rewrap::KeyFile,
    rows::{ENTRY, Entry, Form, HELD, LACKING, PROPOSED, REACHED, Rows as _, SEALED, WAITING},
};
use crate::{
    fatal,
    rocks::{self, CURRENT_FILE, StoreError},
};

pub use minidlt_logic::stores::{Event, FetchedContent, New, VaultError};

pub use self::{
    access::{MemberView, Visibility},
    attachments::{
        AttachmentError, IncomingAttachment, MissingAttachment, PIECE_BYTES, StoredFile,
    },
    bulk::BulkReader,
    disk_space::Limits,
    index::IndexedContents,
    write_offs::Loss,
};

/// The names in the data directory.
const DIRECTORY: &str = "private";
const ATTACHMENTS: &str = "private.attachments";
const KEYS_FILE: &str = "private.keys";

/// Limit: the cache of the database of private records.
const CACHE_BYTES: usize = 16 << 20;
/// Limit: its open files.
pub const MAX_OPEN_FILES: usize = 64;
/// What an attachment takes in the content of its record, besides its name.
const ATTACHMENT_BYTES: u64 = 64;
/// Limit: if less of the disk is free, new private records get 429, and are neither endorsed nor
/// fetched: a full disk would stop the node.
pub const MIN_FREE_BYTES: u64 = 1 << 30;
/// Most contents that are forgotten in one write.
const FORGOTTEN_AT_ONCE: usize = 4_096;

/// What to do about a database that is refused.
const REPLACE_IT: &str = "Nothing was changed. Put back an intact copy; or move all private* away \
                          and keep them, run minidlt restore with --private-key if you have an \
                          archive, and start again to fetch the rest from other holders";

pub struct Vault {
    /// The organisation whose vault it is.
    pub own: Name,
    pub(crate) index: index::PrivateIndex,
    checks: CheckCache,
    pub books: books::BookStore,
    db: DB,
    /// Locked during each write, so that a number is noted only once its write is synced.
    writing: Mutex<()>,
    keys: Keyring,
    network: Hash,
    limits: Limits,
    /// Locked during every change of the vault, so that two changes of one content cannot
    /// interleave.
    room: Mutex<DiskSpace>,
    /// [`MIN_FREE_BYTES`], except in tests.
    min_free_bytes: u64,
    path: PathBuf,
    attachments: PathBuf,
    /// The height up to which the ledger was searched since the node started.
    /// It is also sent when contents arrive.
    searched: watch::Sender<Height>,
}

/// The key slots and attachment files that are about to be destroyed.
#[derive(Default)]
struct Erasure {
    slots: Vec<Slot>,
    files: Vec<PathBuf>,
}

/// A content that is about to be written.
struct NewContent<'a> {
    id: ContentId,
    by: &'a Name,
    content: &'a PrivateContent,
}

impl NewContent<'_> {
    fn bytes(&self) -> u64 {
        let attachments =
            self.content.attachments.iter().map(|one| one.name.len() as u64 + ATTACHMENT_BYTES);
        OVERHEAD_BYTES + self.content.record.as_bytes().len() as u64 + attachments.sum::<u64>()
    }
}

impl Vault {
    /// Opens the vault of an organisation in a node's data directory, or creates it. `network` is
    /// the id of the network that founded the chain.
    pub fn open(
        data_dir: &Path,
        own: Name,
        network: Hash,
        limits: Limits,
    ) -> Result<Self, VaultError> {
        Self::open_wrapped(data_dir, own, network, limits, &WrappingKeys::default())
    }

    /// Whether the vault in this data directory has ever stored anything. Its node may be running.
    pub fn was_used(data_dir: &Path, keys: &WrappingKeys) -> io::Result<bool> {
        let file = KeyFile { directory: data_dir, name: KEYS_FILE, keys };
        file.find()?.map_or(Ok(false), |(path, _)| Ok(fs::metadata(path)?.len() > 0))
    }

    /// Checks that these wrapping keys would open the vault. Returns whether its key files are
    /// already wrapped as `keys` specifies, so that no restart is needed.
    pub fn check_wrapping(data_dir: &Path, keys: &WrappingKeys) -> io::Result<bool> {
        let is_current = |directory: &Path, name| {
            let file = KeyFile { directory, name, keys };
            io::Result::Ok(
                !directory.exists()
                    || file
                        .find()?
                        .is_none_or(|(path, _)| path.ends_with(file.wrapping().file_name(name))),
            )
        };
        Ok(is_current(data_dir, KEYS_FILE)?
            & is_current(&data_dir.join(sealer::DIRECTORY), sealer::KEYS_FILE)?)
    }

    /// Opens or creates a vault whose key file is wrapped (encrypted) as `wrapping` specifies.
    pub fn open_wrapped(
        data_dir: &Path,
        own: Name,
        network: Hash,
        limits: Limits,
        wrapping: &WrappingKeys,
    ) -> Result<Self, VaultError> {
        let key_file = KeyFile { directory: data_dir, name: KEYS_FILE, keys: wrapping };
        let path = data_dir.join(DIRECTORY);
        let attachments = data_dir.join(ATTACHMENTS);
        let failed = |reason: String| VaultError { path: path.clone(), reason };
        let of_keys = |error: io::Error| failed(format!("its keys: {error}"));
        let (key_path, keys) = open_keys(&key_file).map_err(of_keys)?;
        let noted = keys.noted().map_err(of_keys)?.unwrap_or_default();
        let keys = Keyring::new(keys).map_err(of_keys)?;

        let options = database::options(MAX_OPEN_FILES, CACHE_BYTES);
        let unfit = |error: StoreError| match error {
            StoreError::Io(reason) => failed(reason),
            StoreError::Damaged(reason) => failed(format!("damaged: {reason}. {REPLACE_IT}")),
        };
        let accept = |db: &DB| check_not_older(db, noted, &key_path).map_err(failed);
        let db = rocks::open(&path, &options, Vec::new, unfit, accept)?;

        let room = Mutex::new(DiskSpace::new(limits));
        let min_free_bytes = MIN_FREE_BYTES;
        let searched = watch::Sender::default();
        let index = index::PrivateIndex::open(data_dir, &key_file.wrapping())
            .map_err(|error| failed(format!("its index: {error}")))?;
        let books = books::BookStore::open(data_dir, key_file.wrapping());
        let vault = Self {
            own,
            index,
            checks: CheckCache::default(),
            books,
            db,
            writing: Mutex::default(),
            keys,
            network,
            limits,
            room,
            min_free_bytes,
            path,
            attachments,
            searched,
        };

        vault.forget_other_networks()?;
        vault.take_stock(&key_path)?;
        Ok(vault)
    }

    /// Forgets which contents were lacking on the old chain after a restart of the network, because
    /// nobody can be asked for them on the new chain. A node that returns to the old chain searches
    /// its ledger again.
    fn forget_other_networks(&self) -> Result<(), VaultError> {
        let reached = self.db.get(REACHED).map_err(|error| self.failed(error))?;
        if reached.is_none_or(|reached| reached.starts_with(self.network.as_bytes())) {
            return Ok(());
        }

        let mut batch = WriteBatch::default();
        batch.delete(REACHED);
        for row in self.rows(LACKING) {
            batch.delete(row?.0);
        }
        self.write(batch, true)
    }

    /// Destroys the keys that the last run left to be destroyed, and works out the room in use and
    /// the free key slots. The rows decide which slots are free, because the key file may be
    /// damaged.
    fn take_stock(&self, key_file: &Path) -> Result<(), VaultError> {
        let mut room = self.change();
        let mut owned = Vec::new();
        for row in self.rows(ENTRY) {
            let Entry { slot, by, bytes, .. } = self.decode(&row?.1)?;
            room.take(&by, bytes, false);
            owned.push(slot);
        }

        for row in self.rows(WAITING) {
            if let Some(id) = row?.0.get(1..).and_then(ContentId::from_bytes)
                && let Some(Entry { by, bytes, .. }) = self.read(ENTRY, &id)?
            {
                room.give_back(&by, bytes, false);
                room.take(&by, bytes, true);
            }
        }

        owned.sort_unstable();
        self.check_has_keys(&owned, key_file)?;
        let doomed = self.doomed()?;
        if !doomed.is_empty() {
            self.destroy(&doomed)?;
        }

        owned.extend(self.review_damaged(&mut room, &owned)?);
        owned.sort_unstable();
        room.free = self.keys.free(&owned).map_err(|error| self.failed(error))?;
        // The key file of an earlier release has no number. The log may have unsynced writes.
        self.db.flush_wal(true).map_err(|error| self.failed(error))?;
        self.note_last_write()?;
        self.remove_strange_files()
    }

    /// Refuses a key file that ends before one of the `owned` places, which are in order. No crash
    /// leaves that, because a key is on disk before its row.
    fn check_has_keys(&self, owned: &[Slot], key_file: &Path) -> Result<(), VaultError> {
        let needed = owned.last().map_or(0, |last| (u64::from(*last) + 1) * KEY_BYTES as u64);
        if fs::metadata(key_file).map_err(|error| self.failed(error))?.len() >= needed {
            return Ok(());
        }

        let file = minidlt_config::typed(key_file);
        Err(self.failed(format!(
            "{file} is cut short, or an older copy: it lacks the keys of later records. Put back \
             the newest copy. If that is lost, run 'truncate --size {needed} {file}' and start \
             again to fetch those records from other holders"
        )))
    }

    /// Whether the disk has room for `bytes` more, besides the attachments that are arriving and
    /// the space that must stay free.
    fn has_disk(&self, room: &mut DiskSpace, bytes: u64) -> Result<bool, VaultError> {
        let free = crate::disk::space(&self.path).map_err(|error| self.failed(error))?.free_bytes;
        let needed = self.min_free_bytes.saturating_add(room.arriving).saturating_add(bytes);
        if free < needed && room.may_warn() {
            log::warn!(
                path:% = self.path.display();
                "{}: {} MiB of the disk are free, and {} MiB must be: no new private records are \
                 taken",
                self.path.display(),
                free >> 20,
                needed >> 20
            );
        }
        Ok(free >= needed)
    }

    fn failed(&self, reason: impl ToString) -> VaultError {
        VaultError { path: self.path.clone(), reason: reason.to_string() }
    }

    /// Locks the vault for a change.
    fn change(&self) -> MutexGuard<'_, DiskSpace> {
        // Keys, rows and room change in several steps. Only a restart makes them agree again.
        self.room.lock().unwrap_or_else(|_| {
            fatal::stop("a panic has interrupted a change of the private records")
        })
    }

    /// Stores new contents, and returns the ids of those for which there is no room. `proposed` is
    /// their arrival time if only a proposal needs them.
    fn keep_waiting(
        &self,
        new: &[New],
        proposed: Option<Timestamp>,
    ) -> Result<BTreeSet<ContentId>, VaultError> {
        let mut room = self.change();
        let has_disk = new.is_empty() || self.has_disk(&mut room, 0)?;
        let mut fresh = vec![];
        let mut batch = WriteBatch::default();
        let mut seen = BTreeSet::new();
        let mut full = BTreeSet::new();
        let stored = self.bulk_reader();

        for New { id, by, expires, content } in new {
            // A second key for one content would outlive the first.
            if !seen.insert(*id) || stored.is_purged(&id.record)? {
                continue;
            }

            if let Some(entry) = stored.read::<Entry>(ENTRY, id)? {
                let is_plain = entry.form == Form::Record;
                let parts = if is_plain { BTreeSet::from([*id]) } else { self.all_of(&id.record)? };
                self.wait_longer(&mut room, &mut batch, parts, *expires)?;
                if proposed.is_none() && stored.has(PROPOSED, id)? {
                    batch.delete_row(PROPOSED, id);
                }
                continue;
            }

            let one = NewContent { id: *id, by, content };
            if let Some(until) = stored.read(LACKING, id)? {
                self.put_held(&mut room, &mut batch, &one, until)?;
            } else if has_disk && room.has(by, one.bytes(), proposed.is_some()) {
                room.take(by, one.bytes(), true);
                batch.put_waiting(&mut room.next_expiry, id, *expires);
                proposed.iter().for_each(|since| batch.put_row(PROPOSED, id, since));
            } else {
                full.insert(*id);
                continue;
            }
            fresh.push(one);
        }

        self.store(&mut room, batch, &fresh)?;
        Ok(full)
    }

    /// Keeps the waiting parts of a record at least until `expires`, because another transaction
    /// needs them.
    fn wait_longer(
        &self,
        room: &mut DiskSpace,
        batch: &mut WriteBatch,
        parts: BTreeSet<ContentId>,
        expires: Timestamp,
    ) -> Result<(), VaultError> {
        for id in parts {
            if self.read(WAITING, &id)?.is_some_and(|before: Timestamp| before < expires) {
                batch.put_waiting(&mut room.next_expiry, &id, expires);
            }
        }
        Ok(())
    }

    /// Marks a lacking content as held, in `batch`. Its attachments are lacking from now on.
    fn put_held(
        &self,
        room: &mut DiskSpace,
        batch: &mut WriteBatch,
        one: &NewContent<'_>,
        until: Option<Timestamp>,
    ) -> Result<(), VaultError> {
        room.take(one.by, one.bytes(), false);
        batch.delete_row(LACKING, &one.id);
        batch.put_term(&mut room.next_expiry, HELD, &one.id, until);
        for (leaf, _) in one.content.attached().unwrap_or_default() {
            self.put_committed(
                room,
                batch,
                &self.bulk_reader(),
                &ContentId { root: leaf, ..one.id },
                until,
            )?;
        }
        Ok(())
    }

    /// Records in `batch` that the ledger names this organisation as a holder. The content and each
    /// of its attachments become held if they are stored, and lacking otherwise.
    fn put_committed(
        &self,
        room: &mut DiskSpace,
        batch: &mut WriteBatch,
        stored: &BulkReader<'_>,
        id: &ContentId,
        until: Option<Timestamp>,
    ) -> Result<(), VaultError> {
        let Some(entry) = stored.entry(id)? else {
            batch.put_term(&mut room.next_expiry, LACKING, id, until);
            return Ok(());
        };

        if let Some(expires) = stored.read(WAITING, id)? {
            room.committed(&entry);
            batch.delete_row(WAITING, id);
            batch.delete(rows::expiry(expires, &id.to_bytes()));
        }
        if stored.has(PROPOSED, id)? {
            batch.delete_row(PROPOSED, id);
        }

        if entry.form == Form::RecordWithAttachments {
            self.take_back(batch, &id.record)?;
            for attachment in self.attached(id)? {
                self.put_committed(room, batch, stored, &attachment, until)?;
            }
        }
        batch.put_term(&mut room.next_expiry, HELD, id, until);
        Ok(())
    }

    /// Encrypts new contents, appends them to `batch`, and writes the batch.
    fn store(
        &self,
        room: &mut DiskSpace,
        mut batch: WriteBatch,
        fresh: &[NewContent<'_>],
    ) -> Result<(), VaultError> {
        if batch.is_empty() {
            return Ok(());
        }

        let new_keys = cipher::new_keys(fresh.len()).map_err(|error| self.failed(error))?;
        let mut keys = Vec::new();
        let mut entries = Vec::new();
        for (new, key) in fresh.iter().zip(new_keys) {
            let slot = room.free.take().map_err(|error| self.failed(error))?;
            let sealed = cipher::seal_with(&new.id, &key, new.content)
                .map_err(|error| self.failed(error))?;
            let form = if new.content.attachments.is_empty() {
                Form::Record
            } else {
                Form::RecordWithAttachments
            };
            keys.push((slot, key));
            entries.push(Entry { slot, by: new.by.clone(), bytes: new.bytes(), form });
            batch.put(rows::key(SEALED, &new.id), sealed);
        }
        // RocksDB inserts a row fastest beside the one before.
        fresh.iter().zip(&entries).for_each(|(new, entry)| batch.put_row(ENTRY, &new.id, entry));

        if !keys.is_empty() {
            self.keys.put(&keys).map_err(|error| self.failed(error))?;
        }
        let mut replaced = Erasure::default();
        for new in fresh {
            room.drop_damaged(&new.id, &mut batch, &mut replaced);
        }
        self.forget(room, batch, replaced)?;

        let epoch = self.keys.epoch();
        fresh
            .iter()
            .zip(entries)
            .for_each(|(new, entry)| self.keys.remember(&new.id, entry, new.content, epoch));
        self.index.arrived(fresh.iter().map(|one| one.id));
        self.searched.send_modify(|_| ());
        Ok(())
    }

    /// Whether the ledger says that this organisation holds it, and it is here.
    pub fn is_held(&self, id: &ContentId) -> Result<bool, VaultError> {
        self.has(HELD, id)
    }

    /// Notes up to which height the ledger was searched.
    pub fn has_searched(&self, height: Height) {
        self.searched.send_replace(height);
        self.index.wake();
    }

    /// Up to which height the ledger was searched since the node started.
    pub fn searched(&self) -> watch::Receiver<Height> {
        self.searched.subscribe()
    }

    /// Destroys all records that these events purge, in one write.
    fn purge(&self, room: &mut DiskSpace, events: &[Event]) -> Result<(), VaultError> {
        let mut batch = WriteBatch::default();
        let mut doomed = Erasure::default();
        let mut seen = BTreeSet::new();
        for event in events {
            if let Event::Purged(record) = event
                && seen.insert(record)
            {
                batch.put(rows::purged(record), []);
                for id in self.all_of(record)? {
                    self.doom(room, &mut batch, &id, &mut doomed)?;
                }
            }
        }
        if batch.is_empty() { Ok(()) } else { self.forget(room, batch, doomed) }
    }

    /// Whether all its holders have destroyed a record, or are about to.
    pub fn is_purged(&self, record: &Hash) -> Result<bool, VaultError> {
        self.there(&rows::purged(record))
    }

    /// The largest share of its quota that an organisation uses, in percent.
    pub fn quota_percent(&self) -> u64 {
        self.change().fullest_percent()
    }

    pub fn is_lacking(&self, id: &ContentId) -> Result<bool, VaultError> {
        Ok(self.keys.decrypted(id).is_none() && self.has(LACKING, id)?)
    }

    /// How many contents and attachments are lacking, counted up to `limit`.
    pub fn count_lacking(&self, limit: usize) -> Result<usize, VaultError> {
        self.rows(LACKING).take(limit).try_fold(0, |count, row| row.map(|_| count + 1))
    }

    /// Returns at most `limit` lacking contents and attachments, starting after `after`.
    pub fn lacking(
        &self,
        after: Option<&ContentId>,
        limit: usize,
    ) -> Result<Vec<ContentId>, VaultError> {
        self.page(LACKING, after, limit)
    }

    /// Returns at most `limit` contents and attachments that are committed and stored, starting
    /// after `after`.
    pub fn held(
        &self,
        after: Option<&ContentId>,
        limit: usize,
    ) -> Result<Vec<ContentId>, VaultError> {
        self.page(HELD, after, limit)
    }

    fn page(
        &self,
        kind: u8,
        after: Option<&ContentId>,
        limit: usize,
    ) -> Result<Vec<ContentId>, VaultError> {
        let from =
            after.map_or_else(|| vec![kind], |after| [rows::key(kind, after), vec![0]].concat());
        let id = |key: &[u8]| key.get(1..).and_then(ContentId::from_bytes);
        let rows = self.rows_in(from..vec![kind + 1]).take(limit);
        rows.filter_map(|row| row.map(|(key, _)| id(&key)).transpose()).collect()
    }

    /// Forgets one batch of expired contents. Returns their number, and whether this was the last
    /// batch.
    fn forget_some(&self, ledger: Timestamp, now: Timestamp) -> Result<(usize, bool), VaultError> {
        let mut room = self.change();
        let mut batch = WriteBatch::default();
        let mut over = BTreeSet::new();
        let mut is_all = true;
        let mut overdue: BTreeMap<Name, u64> = BTreeMap::new();
        let mut next = now.max(ledger);

        for row in
            self.rows_in(rows::expiry(room.next_expiry.min(next), &[])..rows::expiry(next, &[]))
        {
            let (key, _) = row?;
            let Some((time, id)) = key.get(1..).and_then(<[u8]>::split_first_chunk) else { break };
            let time = Timestamp::from_millis(u64::from_be_bytes(*time));
            if batch.len() == FORGOTTEN_AT_ONCE {
                is_all = false;
                next = next.min(time);
                break;
            }

            let Some(id) = ContentId::from_bytes(id) else { continue };
            let waits = self.read(WAITING, &id)? == Some(time);
            if time >= if waits { ledger } else { now } {
                next = next.min(time);
                if waits && let Some(Entry { by, bytes, .. }) = self.read(ENTRY, &id)? {
                    *overdue.entry(by).or_default() += bytes;
                }
                continue;
            }

            batch.delete(&key);
            let terms = [self.read(LACKING, &id)?, self.read(HELD, &id)?];
            if waits || terms.contains(&Some(Some(time))) {
                over.insert(id);
            }
        }
        room.overdue = overdue;

        let mut doomed = Erasure::default();
        for id in &over {
            self.doom(&mut room, &mut batch, id, &mut doomed)?;
        }
        let count = doomed.slots.len();
        if !batch.is_empty() {
            self.forget(&mut room, batch, doomed)?;
        }

        room.next_expiry = next;
        Ok((count, is_all))
    }

    /// Deletes the rows of a content or an attachment in `batch`, and adds its key slot and file to
    /// `doomed`.
    fn doom(
        &self,
        room: &mut DiskSpace,
        batch: &mut WriteBatch,
        id: &ContentId,
        doomed: &mut Erasure,
    ) -> Result<(), VaultError> {
        if let Some(Entry { slot, by, bytes, form }) = self.read(ENTRY, id)? {
            room.give_back(&by, bytes, self.has(WAITING, id)?);
            batch.put(rows::doomed(slot), []);
            doomed.slots.push(slot);
            match form {
                Form::Attachment(_) => doomed.files.push(self.file_of(id)),
                Form::RecordWithAttachments => self.take_back(batch, &id.record)?,
                Form::Record => {}
            }
        }

        if room.drop_damaged(id, batch, doomed) {
            doomed.files.push(self.file_of(id));
        }

        [ENTRY, SEALED, WAITING, PROPOSED, HELD, LACKING]
            .iter()
            .for_each(|kind| batch.delete_row(*kind, id));
        Ok(())
    }

    /// Writes a batch that forgets contents, and then destroys their keys. A crash in between
    /// leaves `DOOMED` rows, from which the next start finishes the work. The slots are freed only
    /// after the keys are destroyed, so no row ever names the key of another content.
    fn forget(
        &self,
        room: &mut DiskSpace,
        batch: WriteBatch,
        doomed: Erasure,
    ) -> Result<(), VaultError> {
        self.write(batch, true)?;
        let Erasure { slots, files } = doomed;
        if !slots.is_empty() {
            self.destroy(&slots)?;
            room.free.give_back(slots);
        }
        files.iter().try_for_each(|file| self.remove(file))
    }

    fn destroy(&self, slots: &[Slot]) -> Result<(), VaultError> {
        self.keys.destroy(slots).map_err(|error| self.failed(error))?;
        let mut batch = WriteBatch::default();
        slots.iter().for_each(|slot| batch.delete(rows::doomed(*slot)));
        self.write(batch, true)
    }
}

/// Refuses a database that ends before the write that its key file has noted.
fn check_not_older(db: &DB, noted: u64, key_file: &Path) -> Result<(), String> {
    let last = db.latest_sequence_number();
    if last >= noted {
        return Ok(());
    }

    Err(format!(
        "damaged, or an older copy: it ends with write {last}, and its keys have noted write \
         {noted}. {REPLACE_IT}. If it has the only copy of some records, start with what is left: \
         keep a copy of all private*, and run 'truncate --size /{KEY_BYTES} {}'",
        minidlt_config::typed(key_file)
    ))
}

/// Opens the key file. Contents and keys are useless without each other. But if either is missing,
/// the other is not removed: the missing one may only be misplaced, and perhaps no other node has
/// the records.
fn open_keys(file: &KeyFile<'_>) -> io::Result<(PathBuf, Keys)> {
    let data_dir = file.directory;
    fs::create_dir_all(data_dir)?;
    fs::create_dir_all(data_dir.join(ATTACHMENTS))?;

    // The keys of the index and of the book store would encrypt future records, too, and an old
    // copy of the directory reveals them.
    let erase = || {
        sorted_set::SortedSet::erase(data_dir)
            .map_err(io::Error::other)
            .and_then(|()| books::BookStore::erase(data_dir))
    };
    let path = file.rewrap(erase)?;

    let contents = data_dir.join(DIRECTORY);
    // The directory may be there and empty, where a disk is not mounted.
    let lacking = match (path.exists(), contents.join(CURRENT_FILE).exists()) {
        (false, true) => Some((&path, &contents)),
        (true, false) if fs::metadata(&path)?.len() > 0 => Some((&contents, &path)),
        _ => None,
    };
    if let Some((gone, left)) = lacking {
        return Err(io::Error::other(format!(
            "{} is gone, and {} is worth nothing without it. Put it back; if it is lost for good, \
             move the other and {ATTACHMENTS} away, too, and private records are fetched from \
             other holders",
            gone.display(),
            left.display()
        )));
    }

    if !path.exists() {
        // The index of an earlier vault has entries that no purge would find.
        sorted_set::SortedSet::erase(data_dir).map_err(io::Error::other)?;
    }

    let keys = Keys::open(&path, file.wrapping())?;
    File::open(data_dir)?.sync_all()?;
    Ok((path, keys))
}
