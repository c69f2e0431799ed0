//! Collects the records of many documents, such as e-invoices, as one input.

use std::{
    collections::BTreeSet,
    fs::File,
    io::{self, BufRead as _, BufReader, BufWriter, Read as _, Seek as _, Write as _},
    path::Path,
};

use minidlt_mapping::{BookingSet, Evidence, MAX_DOCUMENT_BYTES, check_statements};
pub use minidlt_mapping::{MappedDocument, MappedRecord, Mapper, Parties, shipped};
use minidlt_protocol::{
    keyed::MAX_KEYED_RECORD_BYTES, private::Attachment, record_type::Fit, transaction::Content,
    types::Hash,
};
use openssl::sha::sha256;

use super::input::{InputFile, Origin, Origins};
use crate::{api::attachments::AttachmentFile, error::ClientError};

/// Limit: most records of the documents that are loaded at once.
const MAX_RECORDS: usize = 1_000_000;

/// Only one document is in memory at a time. The records wait in a file without a name.
pub struct MappedInput {
    mapper: Mapper,
    /// One on each line.
    records: BufWriter<File>,
    origins: Origins,
    bookings: BookingSet,
    /// The rows whose bookings other rows have, too.
    superfluous: BTreeSet<usize>,
    evidence: Vec<Evidence>,
    accepts_statements: bool,
}

impl MappedInput {
    pub fn new(mapper: Mapper) -> Result<Self, ClientError> {
        Ok(Self {
            mapper,
            records: BufWriter::new(tempfile::tempfile().map_err(unwritable)?),
            origins: Origins::default(),
            bookings: BookingSet::default(),
            superfluous: BTreeSet::new(),
            evidence: Vec::new(),
            accepts_statements: false,
        })
    }

    /// Returns what was read. A refused document adds no record.
    pub fn add(&mut self, path: &Path) -> Result<MappedDocument, ClientError> {
        let bytes =
            read(path).map_err(|reason| ClientError::Unreadable { path: path.into(), reason })?;
        let document = self.mapper.read(&path.display().to_string(), &bytes);
        let document = document.map_err(|error| ClientError::Usage(error.message))?;
        document.records.iter().try_for_each(check_size)?;
        if self.origins.rows.len() + document.records.len() > MAX_RECORDS {
            let what = format!(
                "with it, there are more than {MAX_RECORDS} records; load fewer files at once"
            );
            return Err(ClientError::Content { path: path.into(), what });
        }

        let mut original = document.original.map(|name| original(path, name.into(), &bytes));
        for (at, MappedRecord { place, value, .. }) in document.records.iter().enumerate() {
            if document.is_statement {
                self.superfluous.extend(self.bookings.add(self.origins.rows.len(), value));
            }

            let original = original.take_if(|_| at == document.attached_to);
            writeln!(self.records, "{value}").map_err(unwritable)?;
            self.origins.rows.push(Origin { place: place.clone(), original });
        }
        self.origins.fields.extend(document.fields.iter().cloned());
        self.evidence.extend(document.evidence.iter().cloned());
        Ok(document)
    }

    /// Has bank statements loaded even if they do not add up.
    pub fn accept_statements(&mut self) {
        self.accepts_statements = true;
    }

    /// Refuses bank statements that do not add up. `name` stands for all documents in messages.
    pub fn finish(mut self, name: String) -> Result<InputFile, ClientError> {
        if !self.accepts_statements {
            check_statements(&self.evidence).map_err(|doubts| {
                ClientError::Usage(format!(
                    "{doubts}; or use --accept statements to load them as they are"
                ))
            })?;
        }

        let records = json_list(self.records, &self.superfluous).map_err(unwritable)?;
        let rows = std::mem::take(&mut self.origins.rows).into_iter().enumerate();
        let kept = rows.filter(|(row, _)| !self.superfluous.contains(row));
        self.origins.rows = kept.map(|(_, origin)| origin).collect();
        Ok(InputFile::of_documents(records, name, self.origins))
    }
}

/// Returns a file with the lines that are not skipped, as a list in JSON.
fn json_list(lines: BufWriter<File>, skipped: &BTreeSet<usize>) -> io::Result<File> {
    let mut lines = lines.into_inner()?;
    lines.rewind()?;

    let mut list = BufWriter::new(tempfile::tempfile()?);
    let mut separator = "";
    list.write_all(b"[")?;
    for (row, line) in BufReader::new(lines).lines().enumerate() {
        if !skipped.contains(&row) {
            writeln!(list, "{separator}{}", line?)?;
            separator = ",";
        }
    }
    list.write_all(b"]")?;

    let mut list = list.into_inner()?;
    list.rewind()?;
    Ok(list)
}

fn read(path: &Path) -> io::Result<Vec<u8>> {
    // A pipe could not be read again for the upload.
    if !path.metadata()?.is_file() {
        return Err(io::Error::other("it is not a regular file; save the document first"));
    }
    let mut bytes = Vec::new();
    File::open(path)?.take(MAX_DOCUMENT_BYTES as u64 + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn check_size(MappedRecord { place, value, .. }: &MappedRecord) -> Result<(), ClientError> {
    let fit = Fit { schema: None, bytes: MAX_KEYED_RECORD_BYTES, private: None };
    let refusal = |unfit| {
        ClientError::Usage(format!("{place}: {unfit}; use a mapping and a type with fewer fields"))
    };
    fit.check(Content::from_json(value)).map(drop).map_err(refusal)
}

/// The digest is that of the bytes that were mapped, so a file that changes later is not accepted.
fn original(path: &Path, name: String, bytes: &[u8]) -> AttachmentFile {
    let attachment =
        Attachment { name, bytes: bytes.len() as u64, sha256: Hash::from_bytes(sha256(bytes)) };
    AttachmentFile { path: path.into(), attachment }
}

fn unwritable(reason: io::Error) -> ClientError {
    ClientError::File { path: std::env::temp_dir(), action: "keep the records", reason }
}
