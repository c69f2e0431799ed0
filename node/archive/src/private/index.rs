//! What is saved of some blocks, and what is missing. It is not encrypted, because the writer has
//! no key to decrypt.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

use minidlt_protocol::{inventory::ContentKind, limits::MAX_ATTACHMENTS, merkle, types::Hash};
use serde::{Deserialize, Serialize};

use super::{
    folder::{ENDING, Folder, INDEXES, Span, SpanFile},
    inventory::Object,
};
use crate::{ArchiveError, file};

const JSON: &str = ".json";

#[derive(Default, Serialize, Deserialize)]
pub struct Index {
    /// How many members had moved to the host. The next one brings records of earlier blocks.
    pub arrivals: u64,
    /// The ids in each file of records.
    records: BTreeMap<String, BTreeSet<Hash>>,
    secrets: BTreeSet<Hash>,
    /// How many each record has, if it has any.
    attachments: BTreeMap<Hash, usize>,
    /// The records whose content, or one of whose attachments, is not saved.
    pub missing: BTreeSet<Hash>,
    /// The records in `missing` whose loss the user has accepted.
    pub skipped: BTreeSet<Hash>,
    /// The earlier indexes that have one of those as saved. Any other that has it ends the skip.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    skipped_after: BTreeSet<String>,
    /// The digest of each file that can be merged. Without a key, only this shows damage.
    #[serde(default)]
    digests: BTreeMap<String, Hash>,
    /// How often its records were merged.
    #[serde(default)]
    pub generation: u32,
    /// The indexes that were merged into this one.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub replaces: BTreeSet<String>,
}

impl Index {
    pub fn new(arrivals: u64) -> Self {
        Self { arrivals, ..Self::default() }
    }

    pub fn files(folder: &Folder) -> Result<Vec<SpanFile>, ArchiveError> {
        folder.files(INDEXES, JSON)
    }

    /// `None` if it cannot be read. Then its blocks are searched again.
    pub fn read(folder: &Folder, index: &SpanFile) -> Option<Self> {
        let bytes = file::read(&folder.0.join(INDEXES).join(&index.name)).ok()?;
        serde_json::from_slice(&bytes)
            .ok()
            .filter(|_| SpanFile::new(index.span, &bytes, JSON) == *index)
    }

    pub fn write(&mut self, folder: &Folder, span: Span) -> Result<SpanFile, ArchiveError> {
        let mergeable = self.records.keys().filter(|name| SpanFile::is_mergeable(name));
        self.digests =
            mergeable.filter_map(|name| Some((name.clone(), digest(folder, name)?))).collect();

        let text = serde_json::json!(self).to_string();
        let index = SpanFile::new(span, text.as_bytes(), JSON);
        file::write_once(&folder.0.join(INDEXES).join(&index.name), text.as_bytes())?;
        Ok(index)
    }

    /// The records that one of these indexes skips, and that no later one has as saved.
    pub fn standing_skips(folder: &Folder, files: &[SpanFile]) -> BTreeSet<Hash> {
        let mut standing = BTreeSet::new();
        for file in files {
            let Some(mut index) = Self::read(folder, file) else { continue };
            if index.skipped.is_empty() {
                continue;
            }

            let overlapping = files.iter().filter(|other| other.span.overlaps(file.span));
            let later = overlapping.filter(|other| !index.skipped_after.contains(&other.name));
            for other in later.filter_map(|other| Self::read(folder, other)) {
                index.skipped.retain(|id| !other.has_saved(id));
            }
            standing.extend(index.skipped);
        }
        standing
    }

    fn has_saved(&self, id: &Hash) -> bool {
        let has_content =
            self.secrets.contains(id) || self.records.values().any(|ids| ids.contains(id));
        has_content && !self.missing.contains(id)
    }

    pub fn is_complete(&self, arrivals: u64, folder: &Folder) -> bool {
        self.arrivals == arrivals && self.missing.is_empty() && self.absent_file(folder).is_none()
    }

    /// Whether all its files of records can be merged, and are as they were written.
    pub fn is_intact(&self, folder: &Folder) -> bool {
        self.records.keys().all(|name| {
            self.digests.get(name).is_some_and(|written| digest(folder, name) == Some(*written))
        })
    }

    pub fn record_files(&self) -> impl Iterator<Item = &String> {
        self.records.keys()
    }

    /// Takes over a complete index, whose records are now in the file `records`.
    pub fn absorb(&mut self, other: Self, name: String, records: &str) {
        for ids in other.records.into_values() {
            self.records.entry(records.into()).or_default().extend(ids);
        }
        self.secrets.extend(other.secrets);
        self.attachments.extend(other.attachments);
        self.generation = other.generation + 1;
        self.replaces.insert(name);
    }

    /// A file that it names, and that is not there.
    pub fn absent_file(&self, folder: &Folder) -> Option<PathBuf> {
        let records = self.records.keys().map(|name| folder.records(name));
        let secrets = self.secrets.iter().map(|id| folder.secret(id));
        let attachments = self
            .attachments
            .iter()
            .flat_map(|(id, count)| (0..*count).map(|index| folder.attachment(id, index)));
        records.chain(secrets).chain(attachments).find(|path| !path.exists())
    }
}

fn digest(folder: &Folder, records: &str) -> Option<Hash> {
    file::read(&folder.records(records)).ok().map(|bytes| merkle::leaf_hash(&bytes))
}

/// What is on disk of some blocks: by all their indexes, and by this run.
pub struct SavedObjects {
    folder: Folder,
    files: BTreeMap<Hash, BTreeSet<SpanFile>>,
    attachments: BTreeMap<Hash, usize>,
    skipped: BTreeSet<Hash>,
    /// The indexes of these blocks, by their names.
    indexes: BTreeMap<String, Index>,
    is_changed: bool,
}

impl SavedObjects {
    pub fn read(folder: &Folder, indexes: &[SpanFile], span: Span) -> Self {
        let mut saved = Self {
            folder: folder.clone(),
            files: BTreeMap::new(),
            attachments: BTreeMap::new(),
            skipped: BTreeSet::new(),
            indexes: BTreeMap::new(),
            is_changed: false,
        };
        let overlapping: Vec<_> =
            indexes.iter().filter(|index| index.span.overlaps(span)).cloned().collect();
        saved.skipped = Index::standing_skips(folder, &overlapping);

        for index_file in overlapping {
            let Some(index) = Index::read(folder, &index_file) else { continue };
            for (name, ids) in &index.records {
                if let Some(file) =
                    SpanFile::named(name, ENDING).filter(|_| folder.records(name).exists())
                {
                    ids.iter().for_each(|id| saved.add_content(*id, &file));
                }
            }
            index.attachments.iter().for_each(|(id, count)| saved.expect_attachments(*id, *count));
            saved.indexes.insert(index_file.name, index);
        }
        Self { is_changed: false, ..saved }
    }

    /// Whether it has something that no index has.
    pub fn is_changed(&self) -> bool {
        self.is_changed
    }

    /// Whether a new index has a record as saved that was skipped until now.
    pub fn ends_skip(&self, index: &Index) -> bool {
        self.skipped.iter().any(|id| index.has_saved(id))
    }

    pub fn is_skipped(&self, id: &Hash) -> bool {
        self.skipped.contains(id)
    }

    /// Returns whether that is new.
    pub fn skip(&mut self, id: Hash) -> bool {
        let is_new = self.skipped.insert(id);
        self.is_changed |= is_new;
        is_new
    }

    pub fn add_content(&mut self, id: Hash, file: &SpanFile) {
        self.is_changed |= self.files.entry(id).or_default().insert(file.clone());
    }

    pub fn expect_attachments(&mut self, id: Hash, count: usize) {
        if count > 0 {
            self.attachments.insert(id, count.min(MAX_ATTACHMENTS));
        }
    }

    /// Readers look for a content only in the files of its block.
    pub fn file_of(&self, object: &Object) -> Option<&SpanFile> {
        self.files.get(&object.id())?.iter().find(|file| file.span.contains(object.height))
    }

    pub fn has_content(&self, object: &Object) -> bool {
        if object.holding.kind == ContentKind::Secret {
            return self.folder.secret(&object.id()).exists();
        }
        self.file_of(object).is_some()
    }

    /// 1 if its content is missing, or else the number of its missing attachments.
    pub fn count_missing(&self, object: &Object) -> usize {
        let id = object.id();
        if !self.has_content(object) {
            return 1;
        }
        let attachments = self.attachments.get(&id).copied().unwrap_or_default();
        (0..attachments).filter(|index| !self.folder.attachment(&id, *index).exists()).count()
    }

    pub fn enter(&self, object: &Object, index: &mut Index) {
        let id = object.id();
        if let Some(file) = self.file_of(object) {
            index.records.entry(file.name.clone()).or_default().insert(id);
            index.attachments.extend(self.attachments.get_key_value(&id));
        }
        if self.count_missing(object) > 0 {
            index.missing.insert(id);
            if self.is_skipped(&id) {
                let earlier = self.indexes.iter().filter(|(_, earlier)| earlier.has_saved(&id));
                index.skipped_after.extend(earlier.map(|(name, _)| name.clone()));
                index.skipped.insert(id);
            }
        } else if object.holding.kind == ContentKind::Secret {
            index.secrets.insert(id);
        }
    }
}
