//! The directory of one organisation and one key, and the names of its files.

use std::path::{Path, PathBuf};

use minidlt_protocol::{
    merkle,
    types::{Hash, Height, Name},
};

use crate::{ArchiveError, file};

pub const RECORDS: &str = "records";
pub const INDEXES: &str = "indexes";
pub const SECRETS: &str = "secrets";
pub const ATTACHMENTS: &str = "attachments";
pub const LOGINS: &str = "logins";
pub const ENDING: &str = ".cms";
/// It follows the digest, which has no such letter.
const MERGEABLE: char = 'm';

/// Consecutive blocks, with both ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span {
    pub first: Height,
    pub last: Height,
}

impl Span {
    pub fn up_to(last: Height) -> Self {
        Self { first: Height::GENESIS.next(), last }
    }

    pub fn contains(self, height: Height) -> bool {
        (self.first..=self.last).contains(&height)
    }

    pub fn overlaps(self, other: Self) -> bool {
        self.first <= other.last && other.first <= self.last
    }

    /// Its parts that none of the others covers, in order.
    pub fn without(self, mut others: Vec<Self>) -> Vec<Self> {
        others.sort_unstable();
        let mut rest = Vec::new();
        let mut first = self.first;
        for other in others.into_iter().filter(|other| other.overlaps(self)) {
            rest.extend(other.first.previous().map(|last| Self { first, last }));
            first = first.max(other.last.min(self.last).next());
        }
        rest.push(Self { first, ..self });
        rest.retain(|span| span.first <= span.last);
        rest
    }
}

/// A file of records, or an index.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SpanFile {
    pub span: Span,
    pub name: String,
    /// Written by release 0.4.0 or earlier, so no index says what it holds.
    pub is_legacy: bool,
}

impl SpanFile {
    /// The name depends on `subject`, so repeated work adds no file.
    pub fn new(span: Span, subject: &[u8], ending: &str) -> Self {
        let digest = merkle::leaf_hash(subject).to_string();
        let name =
            format!("{:012}-{:012}-{}{ending}", span.first.get(), span.last.get(), &digest[..32]);
        Self { span, name, is_legacy: false }
    }

    /// A file of records whose first message has only the version.
    pub fn of_records(span: Span, subject: &[u8]) -> Self {
        Self::new(span, subject, &format!("{MERGEABLE}{ENDING}"))
    }

    pub fn is_mergeable(name: &str) -> bool {
        name.strip_suffix(ENDING).is_some_and(|stem| stem.ends_with(MERGEABLE))
    }

    pub fn named(name: &str, ending: &str) -> Option<Self> {
        let height = |text: &str| u64::try_from(text.parse::<i64>().ok()?).ok().map(Height::new);
        let parts: Vec<_> = name.strip_suffix(ending)?.split(['-', '.']).collect();
        let last = match parts[..] {
            // `HEIGHT.POSITION-HEIGHT.POSITION` ends before its second place.
            [_, _, end, "0"] => height(end)?.previous()?,
            [_, _, last, _] | [_, last, _] => height(last)?,
            _ => return None,
        };
        Some(Self {
            span: Span { first: height(parts[0])?, last },
            name: name.into(),
            is_legacy: parts.len() == 4,
        })
    }
}

#[derive(Clone)]
pub struct Folder(pub PathBuf);

impl Folder {
    pub fn of(archive: &Path, organisation: &Name, fingerprint: &Hash) -> Self {
        Self(
            archive
                .join("private")
                .join(format!("{organisation}-{}", &fingerprint.to_string()[..16])),
        )
    }

    pub fn records(&self, name: &str) -> PathBuf {
        self.0.join(RECORDS).join(name)
    }

    pub fn secret(&self, record: &Hash) -> PathBuf {
        self.0.join(SECRETS).join(format!("{record}{ENDING}"))
    }

    pub fn attachment(&self, record: &Hash, index: usize) -> PathBuf {
        self.0.join(ATTACHMENTS).join(format!("{record}-{index}{ENDING}"))
    }

    /// In the order of their first blocks. They may overlap.
    pub fn files(&self, directory: &str, ending: &str) -> Result<Vec<SpanFile>, ArchiveError> {
        let names = file::names(&self.0.join(directory))?;
        let mut files: Vec<_> =
            names.iter().filter_map(|name| SpanFile::named(name, ending)).collect();
        files.sort_unstable();
        Ok(files)
    }

    pub fn legacy_files(&self) -> Result<Vec<SpanFile>, ArchiveError> {
        Ok(self.files(RECORDS, ENDING)?.into_iter().filter(|file| file.is_legacy).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn span(first: u64, last: u64) -> Span {
        Span { first: Height::new(first), last: Height::new(last) }
    }

    #[test]
    fn span_without_others_is_what_they_leave_uncovered() {
        let others = vec![span(8, 8), span(2, 5), span(3, 4), span(6, 6), span(20, 30)];
        assert_eq!(span(1, 10).without(others), [span(1, 1), span(7, 7), span(9, 10)]);
        assert_eq!(span(3, 4).without(vec![span(1, 9)]), []);
        assert_eq!(span(1, 0).without(vec![]), []);
    }

    #[test]
    fn span_is_read_from_the_names_of_all_releases() {
        let new = SpanFile::new(span(3, 7), b"ids", ENDING);
        assert_eq!(SpanFile::named(&new.name, ENDING), Some(new));
        let read = |name| SpanFile::named(name, ENDING).map(|file| file.span);
        assert_eq!(read("000000000001.0-000000000009.0.cms"), Some(span(1, 8)));
        assert_eq!(read("000000000001.4-000000000009.2.cms"), Some(span(1, 9)));
        for other in
            ["1.0-9.0.list", ".unfinished-a.cms", "1-18446744073709551615-a.cms", "1.0-0.0.cms"]
        {
            assert_eq!(read(other), None, "{other}");
        }
    }
}
