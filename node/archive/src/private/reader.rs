//! Decrypts the private records of an archive. Whoever takes them checks them against the ledger: anybody can encrypt.

use std::path::Path;

use minidlt_config::RecipientKey;
use minidlt_protocol::{
    codec,
    private::{Attachment, PrivateContent},
    types::{Hash, Height, Name},
};
use openssl::sha::Sha256;
use serde::de::DeserializeOwned;

use super::{ENDING, FIRST, Folder, PIECE_BYTES, SECRETS, VERSION, cipher::pieces, writer::holdings};
use crate::{Archive, ArchiveError, file};

/// Contents, each with its private id.
type Contents = Vec<(Hash, PrivateContent)>;

pub struct PrivateReader<'a> {
    folder: Folder,
    key: &'a RecipientKey,
}

impl<'a> PrivateReader<'a> {
    /// `None` if the archive has nothing of this organisation for this key.
    pub fn open(archive: &Path, organisation: &Name, key: &'a RecipientKey) -> Option<Self> {
        let folder = Folder::of(archive, organisation, &key.fingerprint);
        folder.0.is_dir().then_some(Self { folder, key })
    }

    /// The organisations of which the archive has something for this key.
    pub fn organisations(archive: &Path, key: &RecipientKey) -> Result<Vec<Name>, ArchiveError> {
        let is_ours = |name: &String| {
            let organisation = name.rsplit_once('-')?.0.parse().ok()?;
            Folder::of(archive, &organisation, &key.fingerprint).0.ends_with(name).then_some(organisation)
        };
        Ok(file::names(&archive.join("private"))?.iter().filter_map(is_ours).collect())
    }

    /// Checks that no file of records is missing before the last one, and no secret or attachment of one.
    pub fn check_whole(&self) -> Result<(), ArchiveError> {
        if let Some(&(from, Some(to))) = self.folder.gaps()?.first() {
            return Err(ArchiveError::MissingPrivate(self.folder.records((from, to))));
        }
        for range in self.folder.ranges()? {
            if let Some(path) = self.folder.missing(range)?.pop() {
                return Err(ArchiveError::MissingPrivate(path));
            }
        }
        Ok(())
    }

    /// The first block that gives the organisation a record after those of the last file.
    pub fn first_unsaved(&self, archive: &Archive, organisation: &Name) -> Result<Option<Height>, ArchiveError> {
        let (from, _) = self.folder.gaps()?.pop().unwrap_or((FIRST, None));
        for entry in archive.blocks(from.0) {
            let entry = entry?;
            let height = entry.0.block.header.height;
            if holdings(&entry, &archive.lineage.network_at(height), organisation).iter().any(|one| one.place >= from) {
                return Ok(Some(height));
            }
        }
        Ok(None)
    }

    /// The secrets and the records, a file at a time. A record may come twice.
    pub fn contents(&self) -> Result<impl Iterator<Item = Result<Contents, ArchiveError>>, ArchiveError> {
        let names = file::names(&self.folder.0.join(SECRETS))?;
        let secrets = names.into_iter().filter_map(|name| name.strip_suffix(ENDING)?.parse().ok());
        let records = self.folder.ranges()?.into_iter().map(|range| self.records(&self.folder.records(range)));
        Ok(secrets.map(|id| self.secret(id)).chain(records))
    }

    fn secret(&self, id: Hash) -> Result<Contents, ArchiveError> {
        let path = self.folder.secret(&id);
        Ok(vec![(id, item(&path, &mut self.plain(&path)?.as_slice())?)])
    }

    fn records(&self, path: &Path) -> Result<Contents, ArchiveError> {
        let plain = self.plain(path)?;
        let (rest, mut contents) = (&mut plain.as_slice(), Vec::new());
        match item(path, rest)? {
            VERSION => {}
            version => return Err(ArchiveError::Version { path: path.into(), version }),
        }
        while !rest.is_empty() {
            contents.push((item(path, rest)?, item(path, rest)?));
        }
        Ok(contents)
    }

    fn plain(&self, path: &Path) -> Result<Vec<u8>, ArchiveError> {
        let mut plain = Vec::new();
        for piece in pieces(path, self.key)? {
            plain.extend(piece?);
            if plain.len() > 2 * PIECE_BYTES {
                return Err(ArchiveError::damaged(path, "it is too large"));
            }
        }
        Ok(plain)
    }

    /// Gives the attachment with this index in its record to `take`, in pieces, and then checks its digest. Returns
    /// whether the archive has it.
    pub fn attachment<E: From<ArchiveError>>(
        &self,
        (record, index): (&Hash, usize),
        attachment: &Attachment,
        mut take: impl FnMut(&[u8]) -> Result<(), E>,
    ) -> Result<bool, E> {
        let (path, mut hasher) = (self.folder.attachment(record, index), Sha256::new());
        if !path.exists() {
            return Ok(false);
        }
        for piece in pieces(&path, self.key)? {
            let piece = piece?;
            hasher.update(&piece);
            take(&piece)?;
        }
        match hasher.finish() == *attachment.sha256.as_bytes() {
            true => Ok(true),
            false => Err(ArchiveError::damaged(&path, "it is not the attachment that its record names").into()),
        }
    }
}

/// The error does not say why: that could quote the content.
fn item<T: DeserializeOwned>(path: &Path, rest: &mut &[u8]) -> Result<T, ArchiveError> {
    let item = codec::first_item(rest).ok().and_then(|length| rest.split_off(..length));
    let item = item.and_then(|item| codec::decode(item, item.len()).ok());
    item.ok_or_else(|| ArchiveError::damaged(path, "it holds no private records"))
}
