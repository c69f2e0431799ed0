//! Reads an archive, also while it is written. It finds files that are damaged, missing or out of
//! place. Certificates and roots are checked by whoever takes the blocks.

use std::{
    io::ErrorKind,
    path::{Path, PathBuf},
    vec,
};

use minidlt_config::load_genesis;
use minidlt_protocol::{
    genesis::{Genesis, Lineage},
    types::{Hash, Height},
};

use super::{
    ArchiveError, file,
    part::{Entry, Part, RECENT, SEGMENTS},
};

/// An archive as it was when its files were listed.
#[derive(Clone)]
pub struct Archive {
    pub(super) directory: PathBuf,
    pub(super) lineage: Lineage,
    /// In order, and without a gap. Recent ones may begin before the end of the one before.
    parts: Vec<Part>,
}

/// The genesis file after so many recoveries.
pub(super) fn genesis_file(directory: &Path, recoveries: usize) -> PathBuf {
    directory.join(format!("genesis-{recoveries}.yaml"))
}

impl Archive {
    pub fn is_at(directory: &Path) -> bool {
        genesis_file(directory, 0).exists()
            || directory.join(SEGMENTS).is_dir()
            || directory.join(RECENT).is_dir()
    }

    pub fn open(directory: &Path) -> Result<Self, ArchiveError> {
        let recoveries = (1..).take_while(|count| genesis_file(directory, *count).exists()).count();
        let genesis = load_genesis(&genesis_file(directory, recoveries))?;
        let mut archive =
            Self { directory: directory.into(), lineage: Lineage::of(&genesis), parts: vec![] };
        archive.list()?;
        Ok(archive)
    }

    /// The newest genesis in it.
    pub fn genesis(&self) -> &Genesis {
        self.lineage.genesis()
    }

    /// Checks that it has the chain of this genesis, or the beginning of that.
    pub fn check_network(&self, genesis: &Genesis) -> Result<(), ArchiveError> {
        let network = self.lineage.network();
        if Lineage::of(genesis).has_been(&network) {
            Ok(())
        } else {
            Err(ArchiveError::OtherNetwork { directory: self.directory.clone(), network })
        }
    }

    /// The id with which the chain began.
    pub(super) fn founding(&self) -> Hash {
        self.lineage.network_at(Height::GENESIS)
    }

    /// The height of its last block.
    pub fn height(&self) -> Height {
        self.parts.last().map_or(Height::GENESIS, |part| part.last)
    }

    /// The height of the last block that is in a segment.
    pub(super) fn segments_end(&self) -> Height {
        self.parts.iter().rfind(|part| part.is_segment).map_or(Height::GENESIS, |part| part.last)
    }

    pub(super) fn segments(&self) -> impl Iterator<Item = &Part> {
        self.parts.iter().filter(|part| part.is_segment)
    }

    fn part_with(&self, height: Height) -> Option<Part> {
        self.parts.get(self.parts.partition_point(|part| part.last < height)).copied()
    }

    /// The file with this block. The directory, if there is none.
    pub fn file_of(&self, height: Height) -> PathBuf {
        self.part_with(height)
            .map_or_else(|| self.directory.clone(), |part| part.path(&self.directory))
    }

    /// The blocks from this height on, each with its certificate and results. One file at a time is
    /// in memory.
    pub fn blocks(&self, from: Height) -> Blocks {
        let next = from.max(Height::GENESIS.next());
        let loaded = Vec::new().into_iter();
        let previous = (next == Height::GENESIS.next()).then(|| self.founding());
        Blocks { archive: self.clone(), next, last: self.height(), loaded, previous }
    }

    /// Finds the files that are there now.
    pub(super) fn list(&mut self) -> Result<(), ArchiveError> {
        // A listing can miss a file that is being added, and have the one after it.
        self.parts = self.listed().or_else(|_| self.listed())?;
        Ok(())
    }

    fn listed(&self) -> Result<Vec<Part>, ArchiveError> {
        let named = |folder: &str| {
            let names = file::names(&self.directory.join(folder))?;
            let mut parts: Vec<Part> =
                names.iter().filter_map(|name| Part::named(name, folder == SEGMENTS)).collect();
            parts.sort_unstable();
            Ok::<_, ArchiveError>(parts)
        };
        // In this order, because recent blocks are removed after their segment is written.
        let recent = named(RECENT)?;
        let segments = named(SEGMENTS)?;
        let mut parts = Vec::<Part>::new();
        let mut end = Height::GENESIS;
        for part in segments.into_iter().chain(recent) {
            if let Some(last) = part.first.previous().filter(|last| *last > end) {
                return Err(ArchiveError::Missing {
                    directory: self.directory.clone(),
                    first: end.next(),
                    last,
                });
            }
            if let Some(before) = parts.last().filter(|_| part.is_segment && part.first <= end) {
                return Err(ArchiveError::Overlap(
                    before.path(&self.directory),
                    part.path(&self.directory),
                ));
            }
            if part.last > end {
                end = part.last;
                parts.push(part);
            }
        }
        Ok(parts)
    }
}

/// The blocks of an archive, in order. It ends after an error.
pub struct Blocks {
    archive: Archive,
    next: Height,
    last: Height,
    loaded: vec::IntoIter<Entry>,
    /// The hash of the block before `next`, once that was read.
    previous: Option<Hash>,
}

impl Blocks {
    /// Continues at this block. Its file is not read again if it is in memory.
    pub(super) fn skip_to(&mut self, height: Height) {
        match height.get().checked_sub(self.next.get()) {
            Some(0) => return,
            Some(count) => drop(self.loaded.nth(count as usize - 1)),
            None => self.loaded = Vec::new().into_iter(),
        }
        self.next = height;
        self.previous = None;
    }

    fn load(&self) -> Result<vec::IntoIter<Entry>, ArchiveError> {
        let directory = &self.archive.directory;
        let missing = || ArchiveError::Missing {
            directory: directory.clone(),
            first: self.next,
            last: self.last,
        };
        let part = self.archive.part_with(self.next).ok_or_else(missing)?;
        let mut entries = part.read(directory, self.archive.founding())?;
        entries.drain(..(self.next.get() - part.first.get()) as usize);
        Ok(entries.into_iter())
    }

    fn read(&mut self) -> Result<Entry, ArchiveError> {
        let entry = loop {
            if let Some(entry) = self.loaded.next() {
                break entry;
            }
            self.loaded = match self.load() {
                // Its segment was completed meanwhile.
                Err(ArchiveError::Io { reason, .. }) if reason.kind() == ErrorKind::NotFound => {
                    self.archive.list()?;
                    self.load().map_err(|error| match error {
                        ArchiveError::Io { path, reason }
                            if reason.kind() == ErrorKind::NotFound =>
                        {
                            ArchiveError::damaged(&path, "it is missing")
                        }
                        error => error,
                    })?
                }
                loaded => loaded?,
            };
        };
        let header = &entry.0.block.header;
        let height = self.next;
        if header.height != height
            || self.previous.is_some_and(|previous| previous != header.previous)
        {
            let what = format!("its block {height} does not follow the one before");
            return Err(ArchiveError::damaged(&self.archive.file_of(height), what));
        }
        let Archive { directory, lineage, .. } = &self.archive;
        let hash = header.hash(&lineage.network_at(height));
        if hash != entry.0.certificate.block {
            let genesis = genesis_file(directory, lineage.recoveries().len() + 1);
            return Err(ArchiveError::OtherId {
                path: self.archive.file_of(height),
                height,
                genesis,
            });
        }
        self.previous = Some(hash);
        Ok(entry)
    }
}

impl Iterator for Blocks {
    type Item = Result<Entry, ArchiveError>;

    fn next(&mut self) -> Option<Self::Item> {
        let entry = (self.next <= self.last).then(|| self.read())?;
        self.next = if entry.is_ok() { self.next.next() } else { self.last.next() };
        Some(entry)
    }
}
