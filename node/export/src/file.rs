//! The file that an export writes. The export can be killed at any moment, and continued later.
//!
//! ```text
//! FILE.part        what is written so far
//! FILE.part.json   the valid length of FILE.part, the next block, and what is being exported
//! FILE.part.xlsx   the workbook that is made of a complete FILE.part
//! FILE             the complete export
//! ```
//!
//! A page is appended to `FILE.part` and synced, then `FILE.part.json` is replaced. Bytes after the
//! valid length belong to a page that was interrupted, and are cut off. So there are neither gaps
//! nor repetitions. `FILE` never replaces another file, not even one that was created during the
//! export. Only its owner can read it.

use std::{
    fs::{self, File, TryLockError},
    io::{self, BufRead as _, BufReader, Seek as _, SeekFrom, Write as _},
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

use minidlt_client_base::{
    ClientError,
    files::{in_place, open_private, read, rename_if_free, write_atomic},
};
use minidlt_config::sync_parent;
use minidlt_import::workbook::{self, Column};
use minidlt_protocol::types::{Hash, Height, Name, Timestamp};
use serde::{Deserialize, Serialize};

use super::{
    error::{ExportError, FileError},
    paths::{beside, part, state_path},
    privacy::PrivateRecords,
    rows::{Format, What},
};

const VERSION: u32 = 1;
/// The largest `FILE.part.json` that is read.
const MAX_STATE_BYTES: usize = 64 << 10;

/// What is exported, and how far the export is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct State {
    pub version: u32,
    pub asked: Selection,
    /// The next block to write.
    pub next: Height,
    /// The hash of the block before, if one was written.
    pub last: Option<Hash>,
    pub bytes: u64,
    /// Lines or rows written, without the header.
    pub rows: u64,
    /// How many of the rows are private records.
    #[serde(default)]
    pub private: u64,
}

/// What is exported. An export is continued only if all of this is the same.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Selection {
    pub network: Hash,
    pub what: What,
    pub format: Format,
    pub fields: Vec<String>,
    pub from: Height,
    pub to: Height,
    /// The time that `to` comes from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Timestamp>,
    /// The only type of records that is exported, with the revision that gives the columns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub record_type: Option<(Name, u64)>,
    /// The list that has a row for each item.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lines: Option<String>,
    /// `None` if an earlier release began the export, which then cannot be continued.
    #[serde(default)]
    pub private: Option<PrivateRecords>,
}

impl State {
    pub fn begin(asked: Selection) -> Self {
        Self {
            version: VERSION,
            next: asked.from,
            asked,
            last: None,
            bytes: 0,
            rows: 0,
            private: 0,
        }
    }
}

/// Returns the path of the file that becomes `out` when the export is complete.
fn complete(out: &Path, format: Format) -> PathBuf {
    if format == Format::Xlsx { beside(out, ".part.xlsx") } else { part(out) }
}

/// An export under way.
pub struct Part {
    out: PathBuf,
    /// Locked, so that only one process writes.
    file: File,
    pub state: State,
}

/// What an export finds when it starts.
pub enum Start {
    Part(Box<Part>),
    /// All was written, but the export ended before it could report this.
    Whole(State),
}

pub fn failed(path: &Path, action: &'static str) -> impl Fn(io::Error) -> ClientError {
    move |reason| ClientError::File { path: path.to_owned(), action, reason }
}

impl Part {
    /// Continues an interrupted export with the same selection, or begins a new one. `asked`
    /// returns the selection. It receives the last block in the range of the interrupted export, if
    /// there is one.
    pub fn open(
        out: &Path,
        asked: impl Fn(Option<Height>) -> Result<Selection, ExportError>,
    ) -> Result<Start, ExportError> {
        let path = part(out);
        let beside = state_path(out);
        let begun = || beside.exists().then(|| read_state(out, &beside)).transpose();
        let earlier = begun()?;
        if let Some(state) = &earlier
            && state.asked != asked(Some(state.asked.to))?
        {
            return Err(FileError::Other(out.into()).into());
        }

        // An earlier run may have been killed after it named the file, but before it cleaned up.
        if out.symlink_metadata().is_ok() {
            return match earlier {
                Some(state) if is_named(&state, out) => {
                    remove(&path)?;
                    remove(&complete(out, state.asked.format))?;
                    remove(&beside)?;
                    Ok(Start::Whole(state))
                }
                _ => Err(FileError::Exists(out.into()).into()),
            };
        }

        let state = earlier.clone().map_or_else(|| asked(None).map(State::begin), Ok)?;
        let mut file = open_private(&path).map_err(failed(&path, "be opened"))?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(FileError::Busy(out.into()).into()),
            Err(TryLockError::Error(error)) => return Err(failed(&path, "be locked")(error).into()),
        }

        // Another process may have had the lock, and continued or completed the export after the
        // checks above. A complete file must not be cut.
        if out.symlink_metadata().is_ok() || begun()? != earlier {
            return Err(FileError::Busy(out.into()).into());
        }

        let length = file.metadata().map_err(failed(&path, "be read"))?.len();
        if length < state.bytes {
            let what = format!("it records {} bytes, but there are {length}", state.bytes);
            return Err(FileError::Damaged { out: out.into(), path: beside, what }.into());
        }
        file.set_len(state.bytes).map_err(failed(&path, "be cut"))?;
        file.seek(SeekFrom::End(0)).map_err(failed(&path, "be written"))?;
        Ok(Start::Part(Box::new(Self { out: out.into(), file, state })))
    }

    /// Appends the rows of more blocks. When this returns, all of them are on disk. If it fails,
    /// none of them count.
    pub fn add(
        &mut self,
        text: &[u8],
        rows: u64,
        next: Height,
        last: Hash,
    ) -> Result<(), ExportError> {
        let path = part(&self.out);
        self.file
            .write_all(text)
            .and_then(|()| self.file.sync_data())
            .map_err(failed(&path, "be written"))?;

        self.state.bytes += text.len() as u64;
        self.state.rows += rows;
        self.state.next = next;
        self.state.last = Some(last);
        self.keep()
    }

    /// Saves the state in `FILE.part.json`.
    fn keep(&self) -> Result<(), ExportError> {
        Ok(write_atomic(
            &state_path(&self.out),
            &(serde_json::json!(self.state).to_string() + "\n"),
            in_place,
        )?)
    }

    /// Removes what was written, so that an export with other options can begin.
    pub fn discard(self) -> Result<(), ExportError> {
        remove(&state_path(&self.out))?;
        remove(&part(&self.out))
    }

    /// Checks that the file is complete, and gives it its final name.
    pub fn finish(self, columns: &[Column]) -> Result<State, ExportError> {
        let path = part(&self.out);
        self.keep()?;
        check_whole(&path, &self.state)?;
        self.file.sync_all().map_err(failed(&path, "be written"))?;

        let complete = complete(&self.out, self.state.asked.format);
        if complete != path {
            let made = File::open(&path).and_then(|rows| {
                let workbook = open_private(&complete)?;
                workbook.set_len(0)?;
                workbook::write(BufReader::new(rows), workbook, columns)?.sync_all()
            });
            made.map_err(failed(&complete, "be written"))?;
        }

        match name(&complete, &self.out).and_then(|()| sync_parent(&self.out)) {
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                return Err(FileError::Came(self.out).into());
            }
            Err(error) => return Err(failed(&self.out, "be made")(error).into()),
        }

        remove(&path)?;
        remove(&complete)?;
        remove(&state_path(&self.out))?;
        Ok(self.state)
    }
}

/// Whether a complete export has its name already.
fn is_named(state: &State, out: &Path) -> bool {
    let complete = complete(out, state.asked.format);
    let is_tidied = || !complete.exists() && !part(out).exists();
    state.next > state.asked.to && (is_tidied() || is_same(&complete, out))
}

/// Gives a file a name that must not exist yet. The old name may remain.
fn name(file: &Path, name: &Path) -> io::Result<()> {
    fs::hard_link(file, name).or_else(|_| rename_if_free(file, name))
}

/// Whether both paths are names of the same file.
fn is_same(one: &Path, other: &Path) -> bool {
    let file = |path: &Path| path.symlink_metadata().ok().map(|found| (found.dev(), found.ino()));
    file(one).is_some() && file(one) == file(other)
}

fn remove(path: &Path) -> Result<(), ExportError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(failed(path, "be removed")(error).into())
        }
        _ => Ok(()),
    }
}

fn read_state(out: &Path, path: &Path) -> Result<State, ExportError> {
    let text = read(path, MAX_STATE_BYTES)?;
    let damaged = |what: String| FileError::Damaged { out: out.into(), path: path.into(), what };
    let state: State = serde_json::from_slice(&text).map_err(|error| damaged(error.to_string()))?;
    match state.version {
        VERSION => Ok(state),
        other => {
            Err(damaged(format!("it has version {other}, which this program does not support"))
                .into())
        }
    }
}

/// Checks that the file has as many bytes, and as many lines or rows, as were written.
fn check_whole(path: &Path, state: &State) -> Result<(), ExportError> {
    let unreadable = failed(path, "be read");
    let file = File::open(path).map_err(&unreadable)?;
    let not_whole = |found, expected, unit| {
        if found == expected {
            return Ok(());
        }
        Err(ExportError::from(FileError::NotWhole { path: path.into(), found, expected, unit }))
    };
    not_whole(file.metadata().map_err(&unreadable)?.len(), state.bytes, "bytes")?;

    let rows = match state.asked.format {
        Format::Jsonl => count_lines(file).map_err(&unreadable)?,
        Format::Xlsx => count_lines(file).map_err(&unreadable)?.saturating_sub(1),
        Format::Csv | Format::Spreadsheet => {
            let mut reader = csv::Reader::from_reader(BufReader::new(file));
            let mut record = csv::ByteRecord::new();
            let mut rows = 0;
            while reader.read_byte_record(&mut record).map_err(|error| unreadable(error.into()))? {
                rows += 1;
            }
            rows
        }
    };
    not_whole(rows, state.rows, "rows")
}

fn count_lines(file: File) -> io::Result<u64> {
    let mut reader = BufReader::new(file);
    let mut lines = 0;
    while reader.skip_until(b'\n')? > 0 {
        lines += 1;
    }
    Ok(lines)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn asked(to: u64) -> Selection {
        Selection {
            network: Hash::ZERO,
            what: What::Records,
            format: Format::Jsonl,
            fields: vec![],
            lines: None,
            private: None,
            from: Height::new(1),
            to: Height::new(to),
            until: None,
            record_type: None,
        }
    }

    fn open(out: &Path, to: u64) -> Result<Box<Part>, ExportError> {
        match Part::open(out, |_| Ok(asked(to)))? {
            Start::Part(part) => Ok(part),
            Start::Whole(state) => panic!("whole: {state:?}"),
        }
    }

    /// Wherever an export was interrupted, it continues after the last complete page.
    #[test]
    fn export_continues_after_an_interrupted_page() {
        let directory = tempfile::tempdir().unwrap();
        let out = directory.path().join("records.jsonl");
        open(&out, 3).unwrap().add(b"{\"a\":1}\n", 1, Height::new(2), Hash::ZERO).unwrap();
        // Killed while the second page was written.
        File::options()
            .append(true)
            .open(part(&out))
            .unwrap()
            .write_all(b"{\"a\":2}\n{\"a\"")
            .unwrap();
        let mut again = open(&out, 3).unwrap();
        assert_eq!((again.state.next, again.state.rows), (Height::new(2), 1));
        assert!(
            open(&out, 3)
                .err()
                .unwrap()
                .to_string()
                .contains("another export is writing to this file")
        );
        again.add(b"{\"a\":2}\n{\"a\":3}\n", 2, Height::new(4), Hash::ZERO).unwrap();
        assert!(!out.exists());
        drop(again);
        let other = open(&out, 4).err().unwrap().to_string();
        assert!(other.contains("has different blocks, fields, format"), "{other}");
        open(&out, 3).unwrap().finish(&[]).unwrap();
        assert_eq!(fs::read_to_string(&out).unwrap(), "{\"a\":1}\n{\"a\":2}\n{\"a\":3}\n");
        assert_eq!(out.metadata().unwrap().mode() & 0o777, 0o600);
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
        assert!(open(&out, 3).err().unwrap().to_string().contains("the file already exists"));
    }

    #[test]
    fn export_completed_by_another_process_is_not_cut() {
        let directory = tempfile::tempdir().unwrap();
        let out = directory.path().join("records.jsonl");
        let opened = Part::open(&out, |_| {
            let Start::Part(mut under_way) = Part::open(&out, |_| Ok(asked(1)))? else {
                panic!("it was not begun")
            };
            under_way.add(b"1\n", 1, Height::new(2), Hash::ZERO)?;
            under_way.finish(&[])?;
            Ok(asked(1))
        });
        let said = opened.err().unwrap().to_string();
        assert!(said.contains("another export is writing to this file"), "{said}");
        assert_eq!(fs::read_to_string(&out).unwrap(), "1\n");
    }

    #[test]
    fn export_killed_at_its_last_steps_is_complete() {
        let steps: [fn(&Path, &Path) -> io::Result<()>; 2] =
            [|part, out| fs::hard_link(part, out), |part, out| fs::rename(part, out)];
        for step in steps {
            let directory = tempfile::tempdir().unwrap();
            let out = directory.path().join("records.jsonl");
            let mut under_way = open(&out, 1).unwrap();
            under_way.add(b"1\n", 1, Height::new(2), Hash::ZERO).unwrap();
            step(&part(&out), &out).unwrap();
            drop(under_way);
            let found = Part::open(&out, |_| Ok(asked(1))).unwrap();
            assert!(matches!(found, Start::Whole(State { rows: 1, .. })));
            assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
        }
    }

    #[test]
    fn export_never_replaces_another_file() {
        let directory = tempfile::tempdir().unwrap();
        let out = directory.path().join("records.jsonl");
        let mut under_way = open(&out, 1).unwrap();
        under_way.add(b"1\n", 1, Height::new(2), Hash::ZERO).unwrap();
        fs::write(&out, "another's").unwrap();
        assert!(
            under_way
                .finish(&[])
                .err()
                .unwrap()
                .to_string()
                .contains("created this file during the export")
        );
        assert!(open(&out, 1).err().unwrap().to_string().contains("the file already exists"));
        assert_eq!(fs::read_to_string(&out).unwrap(), "another's");
        fs::remove_file(&out).unwrap();
        open(&out, 1).unwrap().finish(&[]).unwrap();
        assert_eq!(fs::read_to_string(&out).unwrap(), "1\n", "nothing of it was lost");
    }

    #[test]
    fn export_with_bytes_of_another_writer_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let out = directory.path().join("records.jsonl");
        let mut under_way = open(&out, 1).unwrap();
        under_way.add(b"1\n2\n", 2, Height::new(2), Hash::ZERO).unwrap();
        fs::write(part(&out), "1,2\n").unwrap();
        let said = under_way.finish(&[]).err().unwrap().to_string();
        assert!(said.contains("holds 1 of 2 rows"), "{said}");
        fs::write(part(&out), "1").unwrap();
        assert!(
            open(&out, 1)
                .err()
                .unwrap()
                .to_string()
                .contains("it records 4 bytes, but there are 1")
        );
    }
}
