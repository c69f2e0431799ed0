//! Decrypts the private records of an archive. Whoever takes them checks them against the ledger:
//! anybody can encrypt.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use minidlt_config::RecipientKey;
use minidlt_protocol::{
    codec,
    private::{Attachment, PrivateContent},
    types::{Hash, Height, Name},
};
use openssl::sha::Sha256;
use serde::de::DeserializeOwned;

use super::{
    PIECE_BYTES, VERSION,
    cipher::pieces,
    folder::{ENDING, Folder, RECORDS, SECRETS, Span, SpanFile},
    index::Index,
    inventory::Object,
};
use crate::{Archive, ArchiveError, file};

/// Contents, each with its private id.
type Contents = Vec<(Hash, PrivateContent)>;

pub struct PrivateReader<'a> {
    pub(super) folder: Folder,
    organisation: Name,
    key: &'a RecipientKey,
}

impl<'a> PrivateReader<'a> {
    /// `None` if the archive has nothing of this organisation for this key.
    pub fn open(archive: &Path, organisation: &Name, key: &'a RecipientKey) -> Option<Self> {
        let folder = Folder::of(archive, organisation, &key.fingerprint);
        folder.0.is_dir().then(|| Self { folder, organisation: organisation.clone(), key })
    }

    pub fn organisation(&self) -> &Name {
        &self.organisation
    }

    /// Whether an organisation has saved private records in an archive, to any key.
    pub fn exists(archive: &Path, organisation: &Name) -> Result<bool, ArchiveError> {
        let is_its = |name: &String| {
            name.rsplit_once('-').is_some_and(|(owner, _)| owner == organisation.as_str())
        };
        Ok(file::names(&archive.join("private"))?.iter().any(is_its))
    }

    /// Whether it has saved them to the key with this fingerprint.
    pub fn exists_for(archive: &Path, organisation: &Name, fingerprint: &Hash) -> bool {
        Folder::of(archive, organisation, fingerprint).0.is_dir()
    }

    /// The organisations of which the archive has something for this key.
    pub fn organisations(archive: &Path, key: &RecipientKey) -> Result<Vec<Name>, ArchiveError> {
        let is_ours = |name: &String| {
            let organisation = name.rsplit_once('-')?.0.parse().ok()?;
            Folder::of(archive, &organisation, &key.fingerprint)
                .0
                .ends_with(name)
                .then_some(organisation)
        };
        Ok(file::names(&archive.join("private"))?.iter().filter_map(is_ours).collect())
    }

    /// The last block whose private records a run has tried to save.
    pub fn last_searched(&self) -> Result<Height, ArchiveError> {
        let files = [Index::files(&self.folder)?, self.folder.legacy_files()?].concat();
        Ok(files.iter().map(|file| file.span.last).max().unwrap_or_default())
    }

    /// The records whose loss the user has accepted, and that were not saved since.
    pub fn skipped(&self) -> Result<BTreeSet<Hash>, ArchiveError> {
        Ok(Index::standing_skips(&self.folder, &Index::files(&self.folder)?))
    }

    /// Checks that no file is gone that a run has written. [`super::Inventory::compare`] also finds
    /// what was never saved.
    pub fn check_whole(&self) -> Result<(), ArchiveError> {
        let mut spans = Vec::new();
        for file in Index::files(&self.folder)? {
            spans.extend(
                Index::read(&self.folder, &file)
                    .map(|index| (file.span, index.absent_file(&self.folder))),
            );
        }
        for file in self.folder.legacy_files()? {
            spans.push((file.span, self.absent_of_legacy(&file)?));
        }
        let intact =
            spans.iter().filter(|(_, absent)| absent.is_none()).map(|(span, _)| *span).collect();
        let Some(&gap) = Span::up_to(self.last_searched()?).without(intact).first() else {
            return Ok(());
        };
        let absent =
            spans.into_iter().filter(|(span, _)| span.overlaps(gap)).find_map(|(_, absent)| absent);
        let unnamed = || self.folder.records(&format!("{:012}*", gap.first.get()));
        Err(ArchiveError::MissingPrivate(absent.unwrap_or_else(unnamed)))
    }

    /// Earlier releases listed the secrets and attachments beside each file of records.
    fn absent_of_legacy(&self, records: &SpanFile) -> Result<Option<PathBuf>, ArchiveError> {
        let list = self.folder.records(&records.name).with_extension("list");
        let names = if list.exists() { file::read(&list)? } else { Vec::new() };
        Ok(String::from_utf8_lossy(&names)
            .lines()
            .map(|name| self.folder.0.join(name))
            .find(|path| !path.exists()))
    }

    /// The first block that gives the organisation a record after [`Self::last_searched`].
    pub fn first_unsaved(
        &self,
        archive: &Archive,
        organisation: &Name,
    ) -> Result<Option<Height>, ArchiveError> {
        let organisations = [organisation.clone()].into();
        for entry in archive.blocks(self.last_searched()?.next()) {
            if let Some(object) = Object::of_block(&entry?, &organisations).first() {
                return Ok(Some(object.height));
            }
        }
        Ok(None)
    }

    /// The secrets and the records, a file at a time. A record may come twice.
    pub fn contents(
        &self,
    ) -> Result<impl Iterator<Item = Result<Contents, ArchiveError>>, ArchiveError> {
        let names = file::names(&self.folder.0.join(SECRETS))?;
        let secrets = names.into_iter().filter_map(|name| name.strip_suffix(ENDING)?.parse().ok());
        let files = self.folder.files(RECORDS, ENDING)?;
        let records = files.into_iter().map(|file| self.records(&self.folder.records(&file.name)));
        Ok(secrets.map(|id| Ok(vec![(id, self.secret(&id)?)])).chain(records))
    }

    pub(super) fn secret(&self, id: &Hash) -> Result<PrivateContent, ArchiveError> {
        let path = self.folder.secret(id);
        item(&path, &mut self.plain(&path)?.as_slice())
    }

    /// A file that is gone was merged since it was listed, or its records count as missing.
    pub(super) fn records(&self, path: &Path) -> Result<Contents, ArchiveError> {
        if !path.exists() {
            return Ok(Vec::new());
        }
        let plain = self.plain(path)?;
        let rest = &mut plain.as_slice();
        let mut contents = Vec::new();
        match item(path, rest)? {
            VERSION => {}
            version => return Err(ArchiveError::Version { path: path.into(), version }),
        }
        while !rest.is_empty() {
            contents.push((item(path, rest)?, item(path, rest)?));
        }
        Ok(contents)
    }

    pub(super) fn plain(&self, path: &Path) -> Result<Vec<u8>, ArchiveError> {
        let mut plain = Vec::new();
        for piece in pieces(path, self.key)? {
            plain.extend(piece?);
            if plain.len() > 2 * PIECE_BYTES {
                return Err(ArchiveError::damaged(path, "it is too large"));
            }
        }
        Ok(plain)
    }

    /// Gives the attachment with this index in its record to `take`, in pieces, and then checks its
    /// digest. Returns whether the archive has it.
    pub fn attachment<E: From<ArchiveError>>(
        &self,
        (record, index): (&Hash, usize),
        attachment: &Attachment,
        mut take: impl FnMut(&[u8]) -> Result<(), E>,
    ) -> Result<bool, E> {
        let path = self.folder.attachment(record, index);
        let mut hasher = Sha256::new();
        if !path.exists() {
            return Ok(false);
        }
        for piece in pieces(&path, self.key)? {
            let piece = piece?;
            hasher.update(&piece);
            take(&piece)?;
        }
        if hasher.finish() == *attachment.sha256.as_bytes() {
            Ok(true)
        } else {
            Err(ArchiveError::damaged(&path, "it is not the attachment that its record names")
                .into())
        }
    }
}

/// The error does not say why: that could quote the content.
fn item<T: DeserializeOwned>(path: &Path, rest: &mut &[u8]) -> Result<T, ArchiveError> {
    let item = codec::first_item(rest).ok().and_then(|length| rest.split_off(..length));
    let item = item.and_then(|item| codec::decode(item, item.len()).ok());
    item.ok_or_else(|| ArchiveError::damaged(path, "it holds no private records"))
}
