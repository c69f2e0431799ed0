//! Compares an archive's decrypted files with the *inventory*: the private contents that the ledger
//! says each organisation must have. It works block by block, does not trust the indexes, and keeps
//! only the roots from the current block's files in memory.
//!
//! A content is a private record, a *secret* with which holders hide the keys of their records, or
//! an *extract* in which the keeper of a private book reports to a party.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    path::PathBuf,
};

use minidlt_client_base::{Progress, time::now};
use minidlt_protocol::{
    inventory::ContentKind,
    private::{Attachment, ContentId, PrivateContent},
    types::{Hash, Height, Name},
};

use super::{
    PrivateReader,
    folder::{ENDING, RECORDS, SpanFile},
    inventory::{Inventory, Object},
};
use crate::{Archive, ArchiveError};

/// A content or an attachment of the inventory that an archive lacks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MissingObject {
    /// The id under which a vault stores it. An attachment has its leaf in place of the root.
    pub id: ContentId,
    pub kind: ContentKind,
    /// For an attachment, its position in its record. The attachments of a missing content are
    /// unknown.
    pub attachment: Option<usize>,
    pub height: Height,
    /// The compared organisations that should have it.
    pub organisations: Vec<Name>,
}

impl fmt::Display for MissingObject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(index) = self.attachment {
            write!(f, "attachment {index} of ")?;
        }
        let kind = match self.kind {
            ContentKind::Secret => "secret",
            ContentKind::Extract => "extract",
            _ => "private record",
        };
        let organisations =
            self.organisations.iter().map(Name::as_str).collect::<Vec<_>>().join(", ");
        write!(f, "{kind} {} (block {}, for {organisations})", self.id.record, self.height)
    }
}

#[derive(Debug, Default)]
pub struct Comparison {
    /// The contents that match the ledger, including secrets and extracts.
    pub records: usize,
    pub attachments: usize,
    /// The files that cannot be read.
    pub damaged: Vec<ArchiveError>,
    /// The files with a content that does not match the ledger.
    pub forged: BTreeSet<PathBuf>,
}

/// The parts of a content that are compared.
#[derive(Clone)]
struct Outline {
    root: Option<Hash>,
    /// Each attachment, with its leaf in the record's tree.
    attachments: Vec<(Hash, Attachment)>,
}

impl Outline {
    fn of(content: &PrivateContent) -> Self {
        let attached = content.attached().unwrap_or_default().into_iter();
        Self {
            root: content.root().ok(),
            attachments: attached.map(|(leaf, file)| (leaf, file.clone())).collect(),
        }
    }
}

struct DecryptedFile {
    path: PathBuf,
    last: Height,
    contents: BTreeMap<Hash, Outline>,
}

impl Inventory {
    /// Reports each content and attachment that these organisations must have, but that none of
    /// `readers` has.
    pub fn compare(
        &self,
        archive: &Archive,
        readers: &[PrivateReader<'_>],
        organisations: &BTreeSet<Name>,
        progress: &mut dyn Progress,
        report: impl FnMut(MissingObject),
    ) -> Result<Comparison, ArchiveError> {
        self.compare_with(
            archive,
            Comparer::new(readers, &mut drop),
            organisations,
            progress,
            report,
        )
    }

    /// Reports the contents and attachments of these organisations that a reader has, and that
    /// match the ledger.
    pub fn find_copies(
        &self,
        archive: &Archive,
        readers: &[PrivateReader<'_>],
        organisations: &BTreeSet<Name>,
        progress: &mut dyn Progress,
        mut found: impl FnMut(ContentId),
    ) -> Result<Comparison, ArchiveError> {
        self.compare_with(
            archive,
            Comparer::new(readers, &mut found),
            organisations,
            progress,
            drop,
        )
    }

    /// Walks the archive's blocks, and decrypts each file when its first block is reached.
    fn compare_with(
        &self,
        archive: &Archive,
        mut comparer: Comparer<'_>,
        organisations: &BTreeSet<Name>,
        progress: &mut dyn Progress,
        mut report: impl FnMut(MissingObject),
    ) -> Result<Comparison, ArchiveError> {
        let mut files = Vec::new();
        for reader in comparer.readers {
            files.extend(
                reader.folder.files(RECORDS, ENDING)?.into_iter().map(|file| (file, reader)),
            );
        }
        files.sort_by_key(|(file, _)| file.span);
        let mut files = files.into_iter().peekable();

        for entry in archive.blocks(Height::GENESIS) {
            let entry = entry?;
            let height = entry.0.block.header.height;
            comparer.files.retain(|file| file.last >= height);
            while let Some((file, reader)) = files.next_if(|(file, _)| file.span.first <= height) {
                comparer.decrypt(reader, &file);
            }

            for object in Object::of_block(&entry, organisations) {
                comparer
                    .missing_of(&object)
                    .into_iter()
                    .filter(|_| !self.is_erased(&object, now()))
                    .for_each(&mut report);
            }

            progress.update(
                height.get(),
                archive.height().get(),
                "compared with the private records",
            );
        }

        progress.finish();
        Ok(comparer.result)
    }
}

struct Comparer<'a> {
    readers: &'a [PrivateReader<'a>],
    files: Vec<DecryptedFile>,
    found: &'a mut dyn FnMut(ContentId),
    result: Comparison,
}

impl<'a> Comparer<'a> {
    fn new(readers: &'a [PrivateReader<'a>], found: &'a mut dyn FnMut(ContentId)) -> Self {
        Self { readers, files: Vec::new(), found, result: Comparison::default() }
    }

    fn decrypt(&mut self, reader: &PrivateReader<'_>, file: &SpanFile) {
        let path = reader.folder.records(&file.name);
        match reader.records(&path) {
            Ok(contents) => {
                let contents =
                    contents.iter().map(|(id, content)| (*id, Outline::of(content))).collect();
                self.files.push(DecryptedFile { path, last: file.span.last, contents });
            }
            Err(error) => self.result.damaged.push(error),
        }
    }

    fn missing_of(&mut self, object: &Object) -> Vec<MissingObject> {
        let missing = |root, attachment| MissingObject {
            id: ContentId { record: object.id(), root },
            kind: object.holding.kind,
            attachment,
            height: object.height,
            organisations: object.recipients.clone(),
        };

        let Some(content) = self.find(object) else {
            return vec![missing(object.holding.id.root, None)];
        };
        self.result.records += 1;
        (self.found)(object.holding.id);

        let mut lacking = Vec::new();
        for (index, (leaf, attachment)) in content.attachments.iter().enumerate() {
            if self.has_attachment(&object.id(), index, attachment) {
                self.result.attachments += 1;
                (self.found)(ContentId { record: object.id(), root: *leaf });
            } else {
                lacking.push(missing(*leaf, Some(index)));
            }
        }
        lacking
    }

    /// Returns a copy of the content that has the ledger's root. Notes each file with a different
    /// copy as forged.
    fn find(&mut self, object: &Object) -> Option<Outline> {
        let id = object.id();
        let in_file = |file: &DecryptedFile| {
            file.contents.get(&id).map(|found| (file.path.clone(), found.clone()))
        };
        let mut copies: Vec<_> = self.files.iter().filter_map(in_file).collect();
        if object.holding.kind == ContentKind::Secret {
            for reader in self.readers.iter().filter(|reader| reader.folder.secret(&id).exists()) {
                match reader.secret(&id) {
                    Ok(content) => copies.push((reader.folder.secret(&id), Outline::of(&content))),
                    Err(error) => self.result.damaged.push(error),
                }
            }
        }

        let mut genuine = None;
        for (path, copy) in copies {
            if copy.root == Some(object.holding.id.root) {
                genuine = Some(copy);
            } else {
                self.result.forged.insert(path);
            }
        }
        genuine
    }

    fn has_attachment(&mut self, id: &Hash, index: usize, attachment: &Attachment) -> bool {
        let mut has_it = false;
        for reader in self.readers {
            match reader.attachment((id, index), attachment, |_| Ok::<_, ArchiveError>(())) {
                Ok(is_there) => has_it |= is_there,
                Err(error) => self.result.damaged.push(error),
            }
        }
        has_it
    }
}
