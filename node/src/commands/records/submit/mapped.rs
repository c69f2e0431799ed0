//! `minidlt submit` for documents that a mapping reads, such as e-invoices.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::{Path, PathBuf},
};

use minidlt_client::{
    ClientError, Progress as _, Session, counted,
    files::read_text,
    submission::{input::InputFile, mapped::MappedInput},
};
use minidlt_import::Accept;
use minidlt_mapping::{MAX_MAPPING_BYTES, MappedDocument, Mapper, Parties, SHIPPED, shipped};
use minidlt_protocol::record_type::RecordType;

use super::{
    flags::{Submit, has_extension},
    keyed::KeyedSubmission,
};
use crate::{failure::Failure, progress::Meter, say};

/// Limit: most bytes of a table of parties.
const MAX_PARTIES_BYTES: usize = 16 << 20;
/// Limit: most refused documents that are listed.
const LISTED_REFUSALS: usize = 1_000;
/// Limit: most different notes of documents, and most paths that they leave out, that are listed.
const LISTED_REMARKS: usize = 10_000;

/// What documents say besides their records.
#[derive(Default)]
struct Remarks {
    /// Each is printed once.
    notes: BTreeSet<String>,
    left_out: BTreeMap<String, u64>,
    if_changed: Option<String>,
}

impl Remarks {
    fn add(&mut self, document: MappedDocument, progress: &mut Meter) {
        for note in document.notes {
            if self.notes.len() < LISTED_REMARKS && self.notes.insert(note.clone()) {
                progress.note(&note);
            }
        }

        for (path, count) in document.left_out {
            let is_listed =
                self.left_out.len() < LISTED_REMARKS || self.left_out.contains_key(&path);
            *self
                .left_out
                .entry(if is_listed { path } else { "other paths".into() })
                .or_default() += count;
        }
        self.if_changed = self.if_changed.take().or(document.if_changed);
    }

    fn print_left_out(&self) {
        if !self.left_out.is_empty() {
            say::note("the mapping leaves out these values, which only the file has:");
        }
        for (path, count) in &self.left_out {
            say::note(format_args!("{count:>7}  {path}"));
        }
    }
}

impl Submit {
    pub async fn submit_documents(&self, session: Session) -> Result<(), Failure> {
        if self.out.is_some() || !self.attach.is_empty() || self.reading.is_for_sheets() {
            let what = "documents take no --out, no --attach and no flags for sheets; to ask \
                        others, use --propose";
            return Err(ClientError::Usage(what.into()).into());
        }
        self.check_former(&session).await?;

        let definition =
            self.definition(&session).await?.filter(|definition| definition.keyed.is_some());
        let (Some(name), Some(definition)) = (&self.record_type, &definition) else {
            let what = "a document needs a --type with a key; for invoices and bank statements, \
                        get one with: minidlt app new DIR --example e-invoices";
            return Err(ClientError::Content { path: self.file.clone(), what: what.into() }.into());
        };

        let mut remarks = Remarks::default();
        let file = self.read_documents(self.mapper(definition)?, &mut remarks)?;
        if definition.privacy().is_none() && self.private_to.is_empty() {
            say::note(format_args!(
                "type {name} is public, so new records do not get their documents attached"
            ));
        }

        let if_changed = remarks.if_changed.as_deref();
        KeyedSubmission {
            flags: self,
            file: &file,
            name,
            definition,
            attached: &[],
            if_changed,
            session,
        }
        .run()
        .await
    }

    fn mapper(&self, definition: &RecordType) -> Result<Mapper, ClientError> {
        let mut parties = Parties::default();
        if let Some(path) = &self.parties {
            let table = read_text(path, MAX_PARTIES_BYTES)?;
            parties
                .add_table(&table)
                .map_err(|what| ClientError::Content { path: path.clone(), what })?;
        }

        let mapping = self.mapping.as_deref().map(mapping_text).transpose()?;
        let schema = definition.schema.content().to_json().unwrap_or_default();
        let path = self.mapping.clone().unwrap_or_default().into();
        Mapper::new(mapping.as_deref(), &schema, parties)
            .map_err(|what| ClientError::Content { path, what })
    }

    /// Converts all documents to records. If any are refused, lists them and then fails.
    fn read_documents(
        &self,
        mapper: Mapper,
        remarks: &mut Remarks,
    ) -> Result<InputFile, ClientError> {
        let mut paths = Vec::new();
        for path in [&self.file].into_iter().chain(&self.documents) {
            paths.extend(
                documents_at(path)
                    .map_err(|reason| ClientError::Unreadable { path: path.clone(), reason })?,
            );
        }

        let mut input = MappedInput::new(mapper)?;
        if self.reading.accepts(Accept::Statements) {
            input.accept_statements();
        }

        let mut progress = Meter::new("documents");
        let mut refused = 0;
        for (path, done) in paths.iter().zip(1..) {
            match input.add(path) {
                Ok(document) => {
                    for record in document.records.iter().filter(|_| self.check) {
                        progress.print(&format!("{}: {}", record.place, record.value));
                    }
                    remarks.add(document, &mut progress);
                }
                Err(error) => {
                    refused += 1;
                    if refused <= LISTED_REFUSALS {
                        progress.note(&error.to_string());
                    }
                }
            }
            progress.update(done, paths.len() as u64, "read");
        }
        progress.finish();

        if self.check {
            remarks.print_left_out();
        }

        let all = counted(paths.len(), "document");
        if refused > 0 {
            let hint = if self.parties.is_none() {
                "; --parties FILE names a table of parties"
            } else {
                ""
            };
            return Err(ClientError::Usage(format!(
                "{refused} of {all} refused; nothing was signed{hint}"
            )));
        }
        input.finish(if self.documents.is_empty() { self.file.display().to_string() } else { all })
    }
}

fn mapping_text(name: &str) -> Result<String, ClientError> {
    match shipped(name) {
        Some(text) => Ok(text.into()),
        None if Path::new(name).exists() => read_text(Path::new(name), MAX_MAPPING_BYTES),
        None => {
            let known = SHIPPED.map(|(known, _)| known).join(", ");
            Err(ClientError::Usage(format!(
                "--mapping {name}: there is no such file; built in are {known}"
            )))
        }
    }
}

/// Returns the XML and JSON files in a directory, sorted and without hidden files. Any other path
/// is returned as it is.
fn documents_at(path: &Path) -> io::Result<Vec<PathBuf>> {
    if !path.is_dir() {
        return Ok(vec![path.into()]);
    }

    let mut documents = Vec::new();
    let mut others = 0_usize;
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        if entry.file_name().to_string_lossy().starts_with('.') {
            continue;
        }
        if has_extension(&entry.path(), ["xml", "json"]) {
            documents.push(entry.path())
        } else {
            others += 1
        }
    }

    if others > 0 {
        say::note(format_args!(
            "{}: skipped {} without .xml or .json",
            path.display(),
            counted(others, "file")
        ));
    }
    documents.sort();
    Ok(documents)
}
