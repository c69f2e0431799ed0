//! The files with blocks and certificates: their names and their encoding.

use std::path::{Path, PathBuf};

use minidlt_protocol::{
    block::{Block, CertifiedBlock},
    codec,
    state::ExecutionResult,
    types::{Hash, Height},
    vote::Certificate,
};
use openssl::sha::sha256;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{ArchiveError, file};

/// The version of the format that this code writes.
const VERSION: u32 = 1;
/// A SHA-256 as a byte string of CBOR.
const CHECKSUM_BYTES: usize = 34;

pub const SEGMENTS: &str = "segments";
pub const RECENT: &str = "recent";
const BLOCKS: &str = "blocks";
const CERTIFICATES: &str = "certificates";

/// The blocks from `first` to `last`: a segment and its certificates, or one file of recent blocks
/// that has both.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Part {
    pub first: Height,
    pub last: Height,
    pub is_segment: bool,
}

/// A block with its certificate and results.
pub type Entry = (CertifiedBlock, Vec<ExecutionResult>);

/// An entry as it is in files.
pub struct EncodedEntry {
    /// With its results.
    pub block: Vec<u8>,
    certificate: Vec<u8>,
    hash: Hash,
}

impl EncodedEntry {
    pub fn new(certified: &CertifiedBlock, results: &[ExecutionResult]) -> Self {
        let CertifiedBlock { block, certificate } = certified;
        Self {
            block: codec::encode(&(block, results)),
            certificate: codec::encode(certificate),
            hash: certificate.block,
        }
    }
}

/// The first item of a file.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Heading {
    minidlt_archive: u32,
    /// The id with which the chain was founded.
    network: Hash,
    first: Height,
    last: Height,
}

/// What every version's heading has.
#[derive(Deserialize)]
struct Version {
    minidlt_archive: u32,
}

impl Part {
    /// The part whose blocks are in a file of this name.
    pub fn named(name: &str, is_segment: bool) -> Option<Self> {
        let (first, last) = name.strip_suffix(BLOCKS)?.strip_suffix('.')?.split_once('-')?;
        let part = Self {
            first: Height::new(first.parse().ok()?),
            last: Height::new(last.parse().ok()?),
            is_segment,
        };
        (part.first <= part.last && part.name(BLOCKS) == name).then_some(part)
    }

    fn name(&self, ending: &str) -> String {
        format!("{:012}-{:012}.{ending}", self.first.get(), self.last.get())
    }

    pub fn path(&self, archive: &Path) -> PathBuf {
        archive.join(if self.is_segment { SEGMENTS } else { RECENT }).join(self.name(BLOCKS))
    }

    fn heading(&self, network: Hash) -> Heading {
        Heading { minidlt_archive: VERSION, network, first: self.first, last: self.last }
    }

    pub fn write(
        &self,
        archive: &Path,
        network: Hash,
        entries: &[EncodedEntry],
    ) -> Result<(), ArchiveError> {
        let path = self.path(archive);
        let heading = self.heading(network);
        let blocks = entries.iter().map(|one| &one.block);
        let certificates = entries.iter().map(|one| &one.certificate);
        if !self.is_segment {
            return file::write_once(&path, &encode(&heading, blocks.chain(certificates)));
        }
        // A segment counts once its blocks are there. So a killed run may have left certificates,
        // which stay.
        let beside = path.with_extension(CERTIFICATES);
        if beside.exists() {
            let found: Vec<Certificate> = Items::read(beside.clone(), &heading)?.take(&heading)?;
            if !found.iter().map(|one| one.block).eq(entries.iter().map(|one| one.hash)) {
                return Err(ArchiveError::OtherCertificates(beside));
            }
        }
        file::write_once(&beside, &encode(&heading, certificates))?;
        file::write_once(&path, &encode(&heading, blocks))
    }

    /// Checks the files against their checksums and names, but not what the blocks say.
    pub fn read(&self, archive: &Path, network: Hash) -> Result<Vec<Entry>, ArchiveError> {
        let path = self.path(archive);
        let heading = self.heading(network);
        let mut items = Items::read(path.clone(), &heading)?;
        let blocks: Vec<(Block, Vec<ExecutionResult>)> = items.take(&heading)?;
        if self.is_segment {
            items.end()?;
            items = Items::read(path.with_extension(CERTIFICATES), &heading)?;
        }
        let certificates = items.take(&heading)?;
        items.end()?;
        let entry =
            |((block, results), certificate)| (CertifiedBlock { block, certificate }, results);
        Ok(blocks.into_iter().zip(certificates).map(entry).collect())
    }
}

fn encode<'a>(heading: &Heading, items: impl Iterator<Item = &'a Vec<u8>>) -> Vec<u8> {
    let mut bytes = codec::encode(heading);
    items.for_each(|item| bytes.extend_from_slice(item));
    bytes.extend(checksum(&bytes));
    bytes
}

fn checksum(bytes: &[u8]) -> Vec<u8> {
    codec::encode(&Hash::from_bytes(sha256(bytes)))
}

/// The items of a file between its heading and its checksum.
struct Items {
    path: PathBuf,
    bytes: Vec<u8>,
    at: usize,
}

impl Items {
    fn read(path: PathBuf, expected: &Heading) -> Result<Self, ArchiveError> {
        let mut bytes = file::read(&path)?;
        let found = bytes.split_off(bytes.len().saturating_sub(CHECKSUM_BYTES));
        if found != checksum(&bytes) {
            return Err(ArchiveError::damaged(&path, "it is truncated or modified"));
        }
        let mut items = Self { path, bytes, at: 0 };
        let Version { minidlt_archive: version } = items.next()?;
        if version != VERSION {
            return Err(ArchiveError::Version { path: items.path, version });
        }
        items.at = 0;
        let what = match items.next::<Heading>()? {
            found if found == *expected => return Ok(items),
            Heading { network, .. } if network != expected.network => {
                format!("it belongs to another network, {network}")
            }
            Heading { first, last, .. } => {
                format!("it has blocks {first} to {last}, which does not match its name")
            }
        };
        Err(ArchiveError::damaged(&items.path, what))
    }

    fn next<T: DeserializeOwned>(&mut self) -> Result<T, ArchiveError> {
        let rest = &self.bytes[self.at..];
        let damaged = |error| ArchiveError::damaged(&self.path, error);
        let length = codec::first_item(rest).map_err(damaged)?;
        self.at += length;
        codec::decode(&rest[..length], length).map_err(damaged)
    }

    /// One for each block.
    fn take<T: DeserializeOwned>(&mut self, heading: &Heading) -> Result<Vec<T>, ArchiveError> {
        (heading.first.get()..=heading.last.get()).map(|_| self.next()).collect()
    }

    fn end(&self) -> Result<(), ArchiveError> {
        if self.at == self.bytes.len() {
            Ok(())
        } else {
            Err(ArchiveError::damaged(&self.path, "it has extra data after its blocks"))
        }
    }
}
