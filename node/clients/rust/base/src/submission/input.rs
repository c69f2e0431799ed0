//! Opens files, pipes and standard input to read records. [`minidlt_import`] says how each format
//! is read.

use std::{
    collections::BTreeSet,
    fs::File,
    io::{self, Read, Seek as _},
    os::fd::AsFd as _,
    path::Path,
    sync::Arc,
    time::SystemTime,
};

use minidlt_import::{Format, Layout, Options, Place, RecordError, Records, look, stream};

use crate::{api::attachments::AttachmentFile, error::ClientError, notices::Notices};

/// Where records come from.
pub enum Input {
    Stream(Pipe),
    File(InputFile),
}

/// A pipe of JSON lines.
pub struct Pipe {
    source: File,
    name: String,
}

impl Pipe {
    /// Each record is taken as it arrives.
    pub fn records(self, options: &Options) -> Records {
        stream(self.source, &self.name, Format::JsonLines, options)
    }
}

impl Input {
    /// All of it. A pipe is read to its end.
    pub fn whole(self) -> Result<InputFile, RecordError> {
        match self {
            Self::File(file) => Ok(file),
            Self::Stream(Pipe { source, name }) => match copied(source) {
                Ok(copy) => Ok(InputFile {
                    file: Arc::new(copy),
                    name,
                    format: Format::JsonLines,
                    is_copy: true,
                    origins: None,
                }),
                Err(reason) => Err(RecordError::Io { file: name, reason }),
            },
        }
    }
}

/// An input that can be read several times.
pub struct InputFile {
    file: Arc<File>,
    name: String,
    format: Format,
    /// Whether this is a copy of what came from a pipe.
    pub is_copy: bool,
    /// Only if a mapping has read the records from documents.
    pub(crate) origins: Option<Origins>,
}

/// Where the records of an input come from.
#[derive(Default)]
pub(crate) struct Origins {
    /// The fields that the mapping gives.
    pub fields: BTreeSet<String>,
    pub rows: Vec<Origin>,
}

pub(crate) struct Origin {
    /// With the name of its document.
    pub place: String,
    pub original: Option<AttachmentFile>,
}

/// Opens a file, or standard input for `-`. An input that can be read only once is copied to a
/// temporary file first, unless it is JSON lines.
pub fn open(path: &Path, format: Option<Format>) -> Result<Input, ClientError> {
    let is_standard = path == Path::new("-");
    let name = if is_standard { "standard input".into() } else { path.display().to_string() };
    let by_name = || Format::of_extension(path.extension()?.to_str()?);
    let Some(format) = format.or_else(by_name) else {
        let what = "cannot determine the format from the file name; use --format json, jsonl, csv, \
                    xlsx, xls or ods, or --mapping for XML";
        return Err(ClientError::Usage(format!("{name}: {what}")));
    };
    let failed = |reason| RecordError::Io { file: name.clone(), reason };
    let source = if is_standard {
        io::stdin().as_fd().try_clone_to_owned().map(File::from)
    } else {
        File::open(path)
    };
    let source = source.map_err(failed)?;
    let kind = source.metadata().map_err(failed)?;
    if kind.is_dir() {
        return Err(failed(io::ErrorKind::IsADirectory.into()).into());
    }
    // If standard input is a file, another process may have read its beginning.
    let is_file = kind.is_file() && !is_standard;
    if !is_file && format == Format::JsonLines {
        return Ok(Input::Stream(Pipe { source, name }));
    }
    let file = if is_file { source } else { copied(source).map_err(failed)? };
    Ok(Input::File(InputFile {
        file: Arc::new(file),
        name,
        format,
        is_copy: !is_file,
        origins: None,
    }))
}

/// Copies to a file without a name, which disappears with the program.
fn copied(mut source: File) -> io::Result<File> {
    let mut copy = tempfile::tempfile()?;
    io::copy(&mut source, &mut copy)?;
    copy.rewind()?;
    Ok(copy)
}

impl InputFile {
    /// `records` has a JSON array, with an element for each origin.
    pub(crate) fn of_documents(records: File, name: String, origins: Origins) -> Self {
        Self {
            file: Arc::new(records),
            name,
            format: Format::Json,
            is_copy: true,
            origins: Some(origins),
        }
    }

    /// For each row, the document that is attached to it. Empty for a sheet.
    pub fn originals(&self) -> impl Iterator<Item = Option<&AttachmentFile>> {
        let rows = self.origins.as_ref().map_or(&[][..], |origins| &origins.rows);
        rows.iter().map(|origin| origin.original.as_ref())
    }

    pub(crate) fn original(&self, row: usize) -> Option<&AttachmentFile> {
        self.origins.as_ref()?.rows.get(row)?.original.as_ref()
    }

    /// The line of a sheet, or the name of a document.
    pub fn describe(&self, place: Place) -> String {
        let origin = match (&self.origins, place) {
            (Some(origins), Place::Element(number @ 1..)) => origins.rows.get(number as usize - 1),
            _ => None,
        };
        origin.map_or_else(|| place.to_string(), |origin| origin.place.clone())
    }

    /// Describes a place in the input, always with the name of a file.
    pub fn locate(&self, place: Place) -> String {
        if self.origins.is_some() {
            self.describe(place)
        } else {
            format!("{}: {place}", self.name)
        }
    }

    /// The name of the input in errors.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Examines the file, and tells what was decided about its format.
    pub fn look(&self, options: &Options, notices: &Notices) -> Result<Layout, RecordError> {
        let (looked, notes) = look(&mut self.file.clone(), &self.name, self.format, options)?;
        notes.iter().for_each(|note| notices.note(format_args!("{}: {note}", self.name)));
        Ok(looked)
    }

    /// All records, from the first.
    pub fn records(&self, looked: &Layout) -> Result<Records, RecordError> {
        let failed = |reason| RecordError::Io { file: self.name.clone(), reason };
        let mut file = self.file.clone();
        file.rewind().map_err(failed)?;
        let as_it_was = state(&self.file).map_err(failed)?;
        Ok(looked.records(StableFile { file, as_it_was }))
    }
}

/// A file's length, and when it was last written.
type State = (u64, SystemTime);

fn state(file: &File) -> io::Result<State> {
    let now = file.metadata()?;
    Ok((now.len(), now.modified()?))
}

/// A file whose reading fails once somebody writes to it, because the new content was not checked.
struct StableFile {
    file: Arc<File>,
    as_it_was: State,
}

impl Read for StableFile {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let length = self.file.read(into)?;
        if state(&self.file)? == self.as_it_was {
            Ok(length)
        } else {
            Err(io::Error::other("it was changed while it was read"))
        }
    }
}
