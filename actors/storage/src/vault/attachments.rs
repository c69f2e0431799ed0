//! The attachments of private records. Each is a file of encrypted pieces, with its own key.
//!
//! An attachment arrives piece by piece, in order, from a user or from another node. Its key is
//! stored and its file gets its final name only when it is complete and has the digest that the
//! record states. The remains of any other attachment are removed.
//!
//! An attachment *waits* until the ledger names this organisation as a holder. It is *lacking* if
//! the ledger has done so and the vault does not have it.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, Write as _},
    ops::Deref,
    os::unix::fs::{FileExt as _, OpenOptionsExt as _},
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use minidlt_logic::stores::VaultStore as _;
use minidlt_protocol::{
    private::{Attachment, ContentId},
    types::{Hash, Name, Timestamp},
};
use openssl::sha::Sha256;
use rocksdb::WriteBatch;
use thiserror::Error;

use super::{
    Erasure, OVERHEAD_BYTES, Vault, VaultError,
    cipher::{self, TAG_BYTES},
    keys::Key,
    rows::{self, DAMAGED, ENTRY, Entry, Form, LACKING, PROPOSED, Rows as _, WAITING},
};
use crate::own_files::own_files;

/// The size of a piece before its encryption, in bytes. The last one may be smaller.
pub const PIECE_BYTES: usize = 64 << 10;
/// A large file is synced in parts, so that no other sync has to wait for all of it.
const SYNC_EVERY: usize = 4 << 20;
/// Only the owner may read the files.
const MODE: u32 = 0o600;

/// Tells apart the unfinished files of one attachment.
static RECEIVED: AtomicU64 = AtomicU64::new(0);

/// An attachment that the vault does not have, although it has the record's content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MissingAttachment {
    pub id: ContentId,
    pub attachment: Attachment,
    /// The organisation of the record's author.
    pub by: Name,
    /// The expiry time of the transaction that needs it, if that transaction is not committed.
    expires: Timestamp,
    /// Whether only a proposal needs it.
    is_proposed: bool,
    /// Its size on disk, plus the sizes of the record's missing attachments after it.
    with_rest: u64,
}

/// Why an attachment was not taken.
#[derive(Debug, Error)]
pub enum AttachmentError {
    #[error(transparent)]
    Vault(#[from] VaultError),
    #[error("it has more than the {0} bytes that the record says")]
    TooLong(u64),
    #[error("it has {found} bytes, and the record says {said}")]
    TooShort { found: u64, said: u64 },
    #[error("its SHA-256 is not the one that the record says")]
    Digest,
}

/// A file that outlives a call shares the vault, and another borrows it.
pub trait VaultHandle: Deref<Target = Vault> + Clone {}

impl<V: Deref<Target = Vault> + Clone> VaultHandle for V {}

/// An attachment that is arriving. If it is dropped before its end, nothing of it is left.
pub struct IncomingAttachment<V: VaultHandle = Arc<Vault>> {
    vault: V,
    wanted: MissingAttachment,
    file: File,
    path: PathBuf,
    key: Key,
    hasher: Sha256,
    /// The received bytes that do not fill a piece yet.
    rest: Vec<u8>,
    pieces: u64,
    bytes: u64,
    unsynced: usize,
    /// Whether it counts as waiting: the ledger does not say yet that this organisation holds it.
    waits: bool,
    is_kept: bool,
}

/// An attachment that is here.
pub struct StoredFile<V: VaultHandle = Arc<Vault>> {
    vault: V,
    id: ContentId,
    file: File,
    key: Key,
    pub bytes: u64,
}

impl Vault {
    /// Returns the attachments of a stored content that the vault does not have.
    pub fn missing(&self, id: &ContentId) -> Result<Vec<MissingAttachment>, VaultError> {
        let Some(Entry { by, form: Form::RecordWithAttachments, .. }) = self.entry(id)? else {
            return Ok(Vec::new());
        };
        let Some(content) = self.get(id)? else { return Ok(Vec::new()) };
        let expires = self.read(WAITING, id)?.unwrap_or_default();
        let is_proposed = self.has(PROPOSED, id)?;

        let mut missing = Vec::new();
        for (leaf, attachment) in content.attached().unwrap_or_default() {
            let id = ContentId { root: leaf, ..*id };
            if !self.holds(&id)? {
                missing.push(MissingAttachment {
                    id,
                    attachment: attachment.clone(),
                    by: by.clone(),
                    expires,
                    is_proposed,
                    with_rest: 0,
                });
            }
        }

        let mut rest = 0;
        for wanted in missing.iter_mut().rev() {
            rest += wanted.size_on_disk();
            wanted.with_rest = rest;
        }
        Ok(missing)
    }

    /// Returns the id of a record's content and its author's organisation, if the content is stored
    /// and has attachments.
    pub fn with_attachments(&self, record: &Hash) -> Result<Option<(ContentId, Name)>, VaultError> {
        for id in self.all_of(record)? {
            if let Some(Entry { by, form: Form::RecordWithAttachments, .. }) =
                self.read(ENTRY, &id)?
            {
                return Ok(Some((id, by)));
            }
        }
        Ok(None)
    }

    /// Whether an attachment is a document of a public transaction. All members may have a
    /// document, even before its commit.
    pub fn is_document(&self, id: &ContentId) -> Result<bool, VaultError> {
        let Some((of, _)) = self.with_attachments(&id.record)? else { return Ok(false) };
        Ok(self.get(&of)?.is_some_and(|content| content.is_public(&id.record))
            && self.attached(&of)?.contains(id))
    }

    /// Begins to receive an attachment. Returns `None` if there is no room for it. If the ledger
    /// already names this organisation as a holder, only the free disk space counts.
    pub fn receive(
        self: &Arc<Self>,
        wanted: MissingAttachment,
    ) -> Result<Option<IncomingAttachment>, VaultError> {
        IncomingAttachment::begin(self.clone(), wanted)
    }

    /// Releases the room that was reserved for an abandoned attachment.
    fn no_more(&self, wanted: &MissingAttachment, waits: bool) {
        let mut room = self.change();
        let bytes = wanted.size_on_disk();
        room.give_back(&wanted.by, bytes, waits);
        room.arriving = room.arriving.saturating_sub(bytes);
    }

    /// Opens an attachment, if it is stored. If its file or key is gone, it is fetched again. Other
    /// errors are only returned, since they do not show that the file is lost.
    pub fn open_attachment(
        self: &Arc<Self>,
        id: &ContentId,
    ) -> Result<Option<StoredFile>, VaultError> {
        StoredFile::open(self.clone(), id)
    }

    /// Whether a content or an attachment is here, and can be decrypted to its end. A damaged one
    /// becomes lacking.
    pub fn is_intact(self: &Arc<Self>, id: &ContentId) -> Result<bool, VaultError> {
        let Some(file) = self.open_attachment(id)? else { return Ok(self.load(id)?.is_some()) };
        for number in 0..file.pieces() {
            if file.piece(number)?.is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether the file of an attachment of this size can be decrypted to its end.
    pub(super) fn opens_file(
        &self,
        id: &ContentId,
        key: &Key,
        bytes: u64,
    ) -> Result<bool, VaultError> {
        let failed = |error| self.failed(format!("{}: {error}", self.file_of(id).display()));
        let file = match File::open(self.file_of(id)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            file => file.map_err(failed)?,
        };

        for number in 0..bytes.div_ceil(PIECE_BYTES as u64) {
            if read_piece(&file, id, key, bytes, number).map_err(failed)?.is_err() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Sets a damaged attachment aside, unless it was forgotten or fetched again meanwhile.
    fn lose_attachment(
        &self,
        id: &ContentId,
        found: (u32, Option<Key>),
        reason: &str,
    ) -> Result<(), VaultError> {
        let mut room = self.change();
        let entry: Option<Entry> = self.read(ENTRY, id)?;
        let key = self.keys.get(found.0).map_err(|error| self.failed(error))?;
        if entry.is_some_and(|entry| entry.slot == found.0) && key == found.1 {
            self.lose(&mut room, id, reason)?;
        }
        Ok(())
    }

    pub(super) fn file_of(&self, ContentId { record, root }: &ContentId) -> PathBuf {
        self.attachments.join(format!("{record}-{root}"))
    }

    pub(super) fn remove(&self, file: &Path) -> Result<(), VaultError> {
        match fs::remove_file(file) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(self.failed(format!("{}: {error}", file.display())))
            }
            _ => Ok(()),
        }
    }

    /// Removes the files that belong to no stored attachment. A crash leaves such a file while an
    /// attachment is being received or erased.
    pub(super) fn remove_strange_files(&self) -> Result<(), VaultError> {
        let failed =
            |error: io::Error| self.failed(format!("{}: {error}", self.attachments.display()));
        let files = match own_files(&self.attachments, |name| id_of(name).is_some()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            files => files.map_err(failed)?,
        };

        for path in files {
            let id = path.file_name().and_then(|name| id_of(name.to_str()?));
            let is_known = match id {
                Some(id) => self.holds(&id)? || self.has(DAMAGED, &id)?,
                None => false,
            };
            if !is_known {
                self.remove(&path)?;
            }
        }
        Ok(())
    }
}

/// The attachment that a file belongs to.
fn id_of(name: &str) -> Option<ContentId> {
    let (record, root) = name.split_once('-')?;
    let hash = |text: &str| text.parse::<Hash>().ok();
    Some(ContentId { record: hash(record)?, root: hash(root)? })
}

/// Decrypts a piece of an attachment that has so many `bytes`. The inner error is damage.
fn read_piece(
    file: &File,
    id: &ContentId,
    key: &Key,
    bytes: u64,
    number: u64,
) -> io::Result<Result<Vec<u8>, String>> {
    let size = (bytes - number * PIECE_BYTES as u64).min(PIECE_BYTES as u64) as usize;
    let mut sealed = vec![0; size + TAG_BYTES];

    match file.read_exact_at(&mut sealed, number * (PIECE_BYTES + TAG_BYTES) as u64) {
        Ok(()) => Ok(cipher::open_part(id, key, number, &sealed).map_err(str::to_owned)),
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(Err(error.to_string())),
        Err(error) => Err(error),
    }
}

fn create(path: &Path) -> io::Result<File> {
    OpenOptions::new().write(true).create_new(true).mode(MODE).open(path)
}

impl MissingAttachment {
    pub(super) fn size_on_disk(&self) -> u64 {
        self.attachment.bytes.saturating_add(OVERHEAD_BYTES)
    }
}

impl<V: VaultHandle> IncomingAttachment<V> {
    pub(super) fn begin(vault: V, wanted: MissingAttachment) -> Result<Option<Self>, VaultError> {
        let mut room = vault.change();
        let bytes = wanted.size_on_disk();
        let waits = !vault.has(LACKING, &wanted.id)?;
        // Require room for the record's remaining attachments, too. Otherwise, partly received
        // records would wait for each other.
        if !vault.has_disk(&mut room, bytes)?
            || (waits && !room.has(&wanted.by, wanted.with_rest, wanted.is_proposed))
        {
            return Ok(None);
        }

        room.take(&wanted.by, bytes, waits);
        room.arriving += bytes;
        drop(room);

        let number = RECEIVED.fetch_add(1, Ordering::Relaxed);
        let path = vault.file_of(&wanted.id).with_extension(format!("{number}.part"));
        let opened = create(&path).and_then(|file| Ok((file, cipher::new_key()?)));
        let (file, key) = opened.map_err(|error| {
            vault.no_more(&wanted, waits);
            vault.failed(format!("{}: {error}", path.display()))
        })?;

        Ok(Some(Self {
            vault,
            wanted,
            file,
            path,
            key,
            hasher: Sha256::new(),
            rest: Vec::new(),
            pieces: 0,
            bytes: 0,
            unsynced: 0,
            waits,
            is_kept: false,
        }))
    }

    /// The number of bytes received so far.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Takes the next bytes.
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), AttachmentError> {
        self.bytes += bytes.len() as u64;
        let said = self.wanted.attachment.bytes;
        if self.bytes > said {
            return Err(AttachmentError::TooLong(said));
        }

        self.hasher.update(bytes);
        self.rest.extend_from_slice(bytes);
        let whole = self.rest.len() - self.rest.len() % PIECE_BYTES;
        let rest = self.rest.split_off(whole);
        let pieces = std::mem::replace(&mut self.rest, rest);
        pieces.chunks(PIECE_BYTES).try_for_each(|piece| self.put(piece))?;
        Ok(())
    }

    fn put(&mut self, piece: &[u8]) -> Result<(), VaultError> {
        let failed =
            |reason: String| self.vault.failed(format!("{}: {reason}", self.path.display()));
        let sealed = cipher::seal_part(&self.wanted.id, &self.key, self.pieces, piece);
        let sealed = sealed.map_err(|error| failed(error.to_string()))?;
        self.file.write_all(&sealed).map_err(|error| failed(error.to_string()))?;

        self.pieces += 1;
        self.unsynced += sealed.len();
        if self.unsynced >= SYNC_EVERY {
            self.file.sync_data().map_err(|error| failed(error.to_string()))?;
            self.unsynced = 0;
        }
        Ok(())
    }

    /// Keeps the attachment, if it has the size and digest that the record states. It is on disk
    /// when this returns.
    pub fn finish(mut self) -> Result<(), AttachmentError> {
        let Attachment { bytes: said, sha256, .. } = self.wanted.attachment;
        if self.bytes < said {
            return Err(AttachmentError::TooShort { found: self.bytes, said });
        }
        if std::mem::take(&mut self.hasher).finish() != *sha256.as_bytes() {
            return Err(AttachmentError::Digest);
        }

        let rest = std::mem::take(&mut self.rest);
        if !rest.is_empty() {
            self.put(&rest)?;
        }
        self.keep()?;
        Ok(())
    }

    /// Gives the file its final name, and stores its key and entry, unless the attachment is no
    /// longer needed.
    fn keep(&mut self) -> Result<(), VaultError> {
        let vault = self.vault.clone();
        let id = self.wanted.id;
        let failed = |error: io::Error| vault.failed(format!("{}: {error}", self.path.display()));
        self.file.sync_all().map_err(failed)?;

        let mut room = vault.change();
        let lacking = vault.read(LACKING, &id)?;
        // Its record may have been forgotten meanwhile.
        let is_wanted = lacking.is_some() || vault.with_attachments(&id.record)?.is_some();
        if !is_wanted || vault.is_purged(&id.record)? || vault.holds(&id)? {
            return Ok(());
        }

        fs::rename(&self.path, vault.file_of(&id)).map_err(failed)?;
        File::open(&vault.attachments)
            .and_then(|directory| directory.sync_all())
            .map_err(failed)?;
        self.is_kept = true;

        let slot = room.free.take().map_err(failed)?;
        vault.keys.put(&[(slot, self.key)]).map_err(failed)?;

        let MissingAttachment { attachment, by, expires, .. } = &self.wanted;
        let form = Form::Attachment(attachment.bytes);
        let entry = Entry { slot, by: by.clone(), bytes: self.wanted.size_on_disk(), form };
        let mut batch = WriteBatch::default();
        room.arriving = room.arriving.saturating_sub(entry.bytes);
        match lacking {
            Some(until) => {
                if self.waits {
                    room.committed(&entry);
                }
                batch.put_term(&mut room.next_expiry, rows::HELD, &id, until);
                batch.delete_row(LACKING, &id);
            }
            None => batch.put_waiting(&mut room.next_expiry, &id, *expires),
        }
        batch.put_row(ENTRY, &id, &entry);

        let mut replaced = Erasure::default();
        room.drop_damaged(&id, &mut batch, &mut replaced);
        vault.forget(&mut room, batch, replaced)
    }
}

impl<V: VaultHandle> Drop for IncomingAttachment<V> {
    fn drop(&mut self) {
        if !self.is_kept {
            self.vault.no_more(&self.wanted, self.waits);
            if let Err(error) = self.vault.remove(&self.path) {
                log::warn!(error:%; "{error}");
            }
        }
    }
}

impl<V: VaultHandle> StoredFile<V> {
    pub(super) fn open(vault: V, id: &ContentId) -> Result<Option<Self>, VaultError> {
        let Some(Entry { slot, form: Form::Attachment(bytes), .. }) = vault.read(ENTRY, id)? else {
            return Ok(None);
        };

        let key = vault.keys.get(slot).map_err(|error| vault.failed(error))?;
        let file = File::open(vault.file_of(id));
        match (key, file) {
            (Some(key), Ok(file)) => Ok(Some(Self { vault, id: *id, file, key, bytes })),
            (_, Err(error)) if error.kind() != io::ErrorKind::NotFound => {
                Err(vault.failed(format!("{}: {error}", vault.file_of(id).display())))
            }
            (key, file) => {
                let reason =
                    file.err().map_or_else(|| "it has no key".into(), |error| error.to_string());
                vault.lose_attachment(id, (slot, key), &reason).map(|()| None)
            }
        }
    }

    pub fn pieces(&self) -> u64 {
        self.bytes.div_ceil(PIECE_BYTES as u64)
    }

    /// Decrypts a piece. Returns `None` beyond the last piece, or if the piece is damaged. A
    /// damaged attachment is fetched again.
    pub fn piece(&self, number: u64) -> Result<Option<Vec<u8>>, VaultError> {
        if number >= self.pieces() {
            return Ok(None);
        }

        let opened = read_piece(&self.file, &self.id, &self.key, self.bytes, number);
        let opened = opened.map_err(|error| {
            self.vault.failed(format!("{}: {error}", self.vault.file_of(&self.id).display()))
        })?;
        match opened {
            Ok(piece) => Ok(Some(piece)),
            Err(reason) => {
                let Some(Entry { slot, .. }) = self.vault.read(ENTRY, &self.id)? else {
                    return Ok(None);
                };
                self.vault.lose_attachment(&self.id, (slot, Some(self.key)), &reason).map(|()| None)
            }
        }
    }
}
