//! Joins small files of records, and their indexes. A follower writes one of each for every
//! interval.
//!
//! The writer cannot decrypt. But a file is a sequence of messages, and the first has only the
//! version. So a merged file is that message, and the others of all files.

use std::{collections::BTreeSet, fs, io, time::Duration};

use minidlt_config::Recipient;
use minidlt_protocol::codec;

use super::{
    VERSION, cipher,
    folder::{Folder, INDEXES, Span, SpanFile},
    index::Index,
};
use crate::{ArchiveError, file};

/// Limit: so many consecutive small indexes of an archive are merged.
pub const MERGED_FILES: usize = 64;
/// Limit: or fewer, if their records would exceed so many bytes.
const MERGED_BYTES: u64 = 16 << 20;
/// A larger file is never merged.
const SMALL_BYTES: u64 = MERGED_BYTES / 4;
/// Limit: merged files stay so long, for readers and copies that have listed them.
const GRACE: Duration = Duration::from_secs(86_400);

pub struct Merger<'a> {
    pub folder: &'a Folder,
    pub recipient: &'a Recipient,
    /// Only the indexes that were made with this number are complete.
    pub arrivals: u64,
}

/// Consecutive small indexes.
#[derive(Default)]
struct Run {
    parts: Vec<Part>,
    bytes: u64,
}

struct Part {
    file: SpanFile,
    index: Index,
}

impl Merger<'_> {
    pub fn run(&self) -> Result<(), ArchiveError> {
        let replaced = self.remove_replaced()?;
        let mut run = Run::default();
        for file in Index::files(self.folder)? {
            if replaced.contains(&file.name) {
                continue;
            }
            let index = Index::read(self.folder, &file);
            let Some((bytes, index)) = index.and_then(|index| Some((self.size(&index)?, index)))
            else {
                run = Run::default();
                continue;
            };

            // A byte is copied once in each generation, and so only a few times.
            let continues = |last: &Part| {
                last.file.span.last.next() == file.span.first
                    && last.index.generation == index.generation
            };
            if !run.parts.last().is_some_and(continues) {
                run = Run::default();
            }
            if run.bytes + bytes > MERGED_BYTES {
                self.merge(std::mem::take(&mut run))?;
            }
            run.bytes += bytes;
            run.parts.push(Part { file, index });
            if run.parts.len() == MERGED_FILES {
                self.merge(std::mem::take(&mut run))?;
            }
        }
        Ok(())
    }

    /// The bytes of an index's records. `None` if it cannot be merged.
    fn size(&self, index: &Index) -> Option<u64> {
        if !index.is_complete(self.arrivals, self.folder) {
            return None;
        }
        let mut bytes = 0;
        for name in index.record_files() {
            bytes += self.folder.records(name).metadata().ok()?.len();
        }
        // Damage must stay in its small file, where it costs only those records.
        (bytes <= SMALL_BYTES && index.is_intact(self.folder)).then_some(bytes)
    }

    fn merge(&self, Run { parts, .. }: Run) -> Result<(), ArchiveError> {
        let [first, .., last] = &parts[..] else { return Ok(()) };
        let span = Span { first: first.file.span.first, last: last.file.span.last };
        let sources: BTreeSet<_> =
            parts.iter().flat_map(|part| part.index.record_files()).collect();

        // It is named by its bytes, so that no damaged file of an earlier run can pass for it.
        let bytes = self.join(&sources).map_err(ArchiveError::io(&self.folder.0))?;
        let records = SpanFile::of_records(span, &bytes);
        if !sources.is_empty() {
            file::write_once(&self.folder.records(&records.name), &bytes)?;
        }

        let mut merged = Index::new(self.arrivals);
        for Part { file, index } in parts {
            merged.absorb(index, file.name, &records.name);
        }
        merged.write(self.folder, span).map(drop)
    }

    fn join(&self, sources: &BTreeSet<&String>) -> io::Result<Vec<u8>> {
        let mut bytes = self.recipient.encrypt(&codec::encode(&VERSION))?;
        for source in sources {
            let messages = cipher::messages(&self.folder.records(source))?;
            bytes.extend(messages.into_iter().skip(1).flatten());
        }
        Ok(bytes)
    }

    /// Removes what older merged files replace. Returns the names of all replaced indexes.
    /// Write-once storage refuses the removal, and the files do no harm.
    fn remove_replaced(&self) -> Result<BTreeSet<String>, ArchiveError> {
        let directory = self.folder.0.join(INDEXES);
        let mut replaced = BTreeSet::new();
        let mut needed = BTreeSet::new();
        let mut obsolete = Vec::new();

        // A merged index is longer than those that it replaces, and so is read before them.
        let mut files = Index::files(self.folder)?;
        files.sort_by_key(|file| {
            std::cmp::Reverse(file.span.last.get().saturating_sub(file.span.first.get()))
        });
        let mut due = BTreeSet::new();
        for file in files {
            let Some(index) = Index::read(self.folder, &file) else { continue };
            let modified = directory.join(&file.name).metadata().and_then(|it| it.modified());
            let is_old = modified.is_ok_and(|time| time.elapsed().is_ok_and(|age| age > GRACE));

            let has_sources = index.replaces.iter().any(|name| directory.join(name).exists());
            if has_sources
                && index.absent_file(self.folder).is_none()
                && index.is_intact(self.folder)
            {
                replaced.extend(index.replaces.iter().cloned());
                if is_old {
                    due.extend(index.replaces.iter().cloned());
                }
            }
            if due.contains(&file.name) {
                obsolete.push(Part { file, index });
            } else {
                needed.extend(index.record_files().cloned());
            }
        }

        for Part { file, index } in obsolete.iter().rev() {
            if fs::remove_file(directory.join(&file.name)).is_ok() {
                for name in index.record_files().filter(|name| !needed.contains(*name)) {
                    let _stays = fs::remove_file(self.folder.records(name));
                }
            }
        }
        Ok(replaced)
    }
}
