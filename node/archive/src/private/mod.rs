//! An organisation's private records in an archive, encrypted to a key that neither nodes nor the writer have.

mod cipher;
mod fetcher;
mod reader;
mod writer;

use std::path::{Path, PathBuf};

use minidlt_protocol::types::{Hash, Height, Name};

pub use self::reader::PrivateReader;
pub(super) use self::writer::PrivateWriter;
use super::{ArchiveError, file};

const RECORDS: &str = "records";
const SECRETS: &str = "secrets";
const ATTACHMENTS: &str = "attachments";
const ENDING: &str = ".cms";
const LIST: &str = "list";
/// The first item in a file of records.
const VERSION: u32 = 1;
/// Limit: most bytes that are encrypted as one message. A file of records ends when it has so many.
const PIECE_BYTES: usize = 16 << 20;

/// A height, and a position in that block.
type Place = (Height, usize);

const FIRST: Place = (Height::new(1), 0);

fn secret_name(record: &Hash) -> String {
    format!("{SECRETS}/{record}{ENDING}")
}

fn attachment_name(record: &Hash, index: usize) -> String {
    format!("{ATTACHMENTS}/{record}-{index}{ENDING}")
}

/// The directory of one organisation and one key.
struct Folder(PathBuf);

impl Folder {
    fn of(archive: &Path, organisation: &Name, fingerprint: &Hash) -> Self {
        Self(archive.join("private").join(format!("{organisation}-{}", &fingerprint.to_string()[..16])))
    }

    /// The file with the records from one place on, and before another.
    fn records(&self, (from, to): (Place, Place)) -> PathBuf {
        let text = |(height, position): Place| format!("{:012}.{position}", height.get());
        self.0.join(RECORDS).join(format!("{}-{}{ENDING}", text(from), text(to)))
    }

    /// Names the secrets and attachments that belong to a file of records, because the writer cannot decrypt that.
    fn list(&self, range: (Place, Place)) -> PathBuf {
        self.records(range).with_extension(LIST)
    }

    fn secret(&self, record: &Hash) -> PathBuf {
        self.0.join(secret_name(record))
    }

    fn attachment(&self, record: &Hash, index: usize) -> PathBuf {
        self.0.join(attachment_name(record, index))
    }

    /// The files that are on the list of a range, and not there.
    fn missing(&self, range: (Place, Place)) -> Result<Vec<PathBuf>, ArchiveError> {
        let list = self.list(range);
        let names = if list.exists() { file::read(&list)? } else { Vec::new() };
        Ok(String::from_utf8_lossy(&names)
            .lines()
            .map(|name| self.0.join(name))
            .filter(|path| !path.exists())
            .collect())
    }

    /// What the files of records cover, in order. They may overlap.
    fn ranges(&self) -> Result<Vec<(Place, Place)>, ArchiveError> {
        let place = |text: &str| {
            let (height, position) = text.split_once('.')?;
            Some((Height::new(height.parse().ok()?), position.parse().ok()?))
        };
        let range = |name: &String| {
            let (from, to) = name.strip_suffix(ENDING)?.split_once('-')?;
            place(from).zip(place(to))
        };
        let mut ranges: Vec<_> = file::names(&self.0.join(RECORDS))?.iter().filter_map(range).collect();
        ranges.sort_unstable();
        Ok(ranges)
    }

    /// What no file covers, in order. The last gap has no end.
    fn gaps(&self) -> Result<Vec<(Place, Option<Place>)>, ArchiveError> {
        let (mut gaps, mut reached) = (Vec::new(), FIRST);
        for (from, to) in self.ranges()? {
            gaps.extend((from > reached).then_some((reached, Some(from))));
            reached = reached.max(to);
        }
        gaps.push((reached, None));
        Ok(gaps)
    }
}
