//! Adds blocks to an archive.

use std::{io, path::Path};

use minidlt_client_base::follower::{FollowError, Position};
use minidlt_protocol::{
    block::{CertifiedBlock, Header},
    genesis::{Genesis, Lineage},
    state::ExecutionResult,
    types::Height,
};

use super::{
    Archive, ArchiveError, file,
    part::{EncodedEntry, Part, RECENT, SEGMENTS},
    reader::genesis_file,
};

/// Limit: a segment ends with the block by which it has so many bytes of blocks and results. Part
/// of the format.
const SEGMENT_BYTES: usize = 16 << 20;
/// Limit: or so many blocks.
pub(super) const SEGMENT_BLOCKS: usize = 10_000;

/// Has the segment that is not complete yet in memory.
pub struct Writer {
    pub(super) archive: Archive,
    position: Position,
    /// The blocks after the last segment.
    entries: Vec<EncodedEntry>,
    bytes: usize,
    /// How many of them are on disk.
    saved: usize,
}

impl Writer {
    /// Opens an archive of the chain of this genesis, or begins one. Reads its last segment and
    /// what follows.
    pub fn open(directory: &Path, genesis: &Genesis) -> Result<Self, ArchiveError> {
        let is_foreign = |name: &String| !name.starts_with('.') && name != "lost+found";
        if file::names(directory)?.iter().any(is_foreign) && !Archive::is_at(directory) {
            return Err(ArchiveError::Occupied(directory.into()));
        }
        if !Archive::is_at(directory) {
            write_genesis_files(directory, genesis)?;
        }
        let mut writer = Self::resume(Archive::open(directory)?)?;
        writer.archive.check_network(genesis)?;
        if !writer.position.fits(&Lineage::of(genesis)) {
            return Err(FollowError::OtherChain(writer.position.height).into());
        }
        write_genesis_files(directory, genesis)?;
        writer.archive = Archive::open(directory)?;
        writer.tidy();
        Ok(writer)
    }

    fn resume(archive: Archive) -> Result<Self, ArchiveError> {
        let position = Position::start(&archive.lineage);
        let end = archive.segments_end();
        let blocks = archive.blocks(end);
        let mut writer = Self { archive, position, entries: Vec::new(), bytes: 0, saved: 0 };
        for entry in blocks {
            let (certified, results) = entry?;
            if certified.block.header.height == end {
                writer.position = writer.position_of(&certified.block.header);
            } else {
                writer.push(&certified, &results)?;
            }
        }
        writer.saved = writer.entries.len();
        Ok(writer)
    }

    /// The last block that it was given.
    pub fn position(&self) -> Position {
        self.position
    }

    /// The height of the last block on disk.
    pub fn saved(&self) -> Height {
        Height::new(self.position.height.get() - (self.entries.len() - self.saved) as u64)
    }

    fn position_of(&self, header: &Header) -> Position {
        let network = self.archive.lineage.network_at(header.height);
        Position { network, height: header.height, hash: header.hash(&network) }
    }

    /// Adds the next block, which the caller has checked. Writes the segment, if it ends there.
    /// After an error, open the archive again.
    pub fn push(
        &mut self,
        certified: &CertifiedBlock,
        results: &[ExecutionResult],
    ) -> Result<(), ArchiveError> {
        if certified.block.header.previous != self.position.hash {
            return Err(FollowError::OtherChain(self.position.height).into());
        }
        let entry = EncodedEntry::new(certified, results);
        self.position = self.position_of(&certified.block.header);
        self.bytes += entry.block.len();
        self.entries.push(entry);
        if self.bytes >= SEGMENT_BYTES || self.entries.len() >= SEGMENT_BLOCKS {
            self.write(&self.entries, true)?;
            self.entries = Vec::new();
            self.bytes = 0;
            self.saved = 0;
            self.tidy();
        }
        Ok(())
    }

    /// Writes the blocks that are not on disk yet, as one file.
    pub fn save(&mut self) -> Result<(), ArchiveError> {
        if self.saved < self.entries.len() {
            self.write(&self.entries[self.saved..], false)?;
            self.saved = self.entries.len();
        }
        Ok(())
    }

    /// `entries` end with the last block.
    fn write(&self, entries: &[EncodedEntry], is_segment: bool) -> Result<(), ArchiveError> {
        let last = self.position.height;
        let part =
            Part { first: Height::new(last.get() - entries.len() as u64).next(), last, is_segment };
        part.write(&self.archive.directory, self.archive.founding(), entries)
    }

    /// Removes the recent blocks that are in a segment by now.
    fn tidy(&self) {
        let directory = &self.archive.directory;
        let end = self.position.height.get() - self.entries.len() as u64;
        file::tidy(&directory.join(RECENT), |name| {
            Part::named(name, false).is_some_and(|part| part.last.get() <= end)
        });
        file::tidy(&directory.join(SEGMENTS), |_| false);
    }
}

/// Writes those genesis files of the chain that are not there, the oldest first.
fn write_genesis_files(directory: &Path, genesis: &Genesis) -> Result<(), ArchiveError> {
    let earlier = genesis.successions().into_iter().map(|(_, before)| &*before.genesis);
    for (recoveries, genesis) in earlier.chain([genesis]).enumerate() {
        let path = genesis_file(directory, recoveries);
        if !path.exists() {
            let text = yaml_serde::to_string(genesis)
                .map_err(io::Error::other)
                .map_err(ArchiveError::io(&path))?;
            file::write_once(&path, text.as_bytes())?;
        }
    }
    Ok(())
}
