//! Fetches and reads statements. One is kept only if it verifies, and answers what was asked.

use std::{
    collections::BTreeSet,
    fs::File,
    io::{Read as _, Write as _},
    path::Path,
    slice,
};

use futures_util::StreamExt as _;
use minidlt_import::names::of_parameter;
use minidlt_protocol::{
    genesis::Genesis,
    statement::{Entry, MAGIC, StatementError, Subject, Summary, Verifier},
    types::Name,
};
use minidlt_wire::{RecordStatementQuery, StatementQuery};
use tempfile::NamedTempFile;

use crate::{
    api::attachments::CHUNK,
    error::ClientError,
    notices::Progress,
    session::Session,
    transport::url::{record_path, with_query},
};

/// What a statement is to be about, within a record type.
#[derive(Debug, Clone)]
pub enum Question {
    Period(StatementQuery),
    /// All revisions of the record with this key, or `KEY@OWNER`.
    Record(String, RecordStatementQuery),
}

impl Question {
    fn path(&self, of: &Name) -> String {
        match self {
            Self::Period(query) => with_query(&format!("/v1/record-types/{of}/statement"), query),
            Self::Record(name, query) => with_query(&format!("{}/statement", record_path(of, name)), query),
        }
    }

    /// Whether only nodes of the user's organisation may be asked.
    fn is_private(&self) -> bool {
        match self {
            Self::Period(query) => query.disclose.is_some(),
            Self::Record(_, query) => query.holders.is_some(),
        }
    }

    fn is_answered(&self, by: &Summary, own: &Name) -> bool {
        let names = |list: &Option<String>| BTreeSet::from_iter(of_parameter(list.as_deref()));
        match (self, &by.subject) {
            (Self::Period(asked), Subject::Period { organisation, since, until, tally_since, .. }) => {
                organisation == asked.organisation.as_ref().unwrap_or(own)
                    && *since == asked.since.map_or(*tally_since, |asked| asked.max(*tally_since))
                    && asked.until.is_none_or(|asked| asked == *until)
                    && by.disclosed.iter().eq(&names(&asked.disclose))
            }
            // The name of a private record is a hash, which only its holders' nodes can make.
            (Self::Record(_, query), Subject::Record { holders, .. }) if query.holders.is_some() => {
                let asked: BTreeSet<String> = names(&query.holders).into_iter().chain([own.to_string()]).collect();
                holders.iter().map(Name::as_str).eq(&asked)
            }
            (Self::Record(asked, _), Subject::Record { name, holders, .. }) => {
                holders.is_empty() && (name == asked || name.rsplit_once('@').is_some_and(|(key, _)| key == asked))
            }
            _ => false,
        }
    }
}

/// Fetches a statement. The file appears complete and verified, or not at all, and only its owner can read it.
pub async fn fetch(
    mut session: Session,
    of: &Name,
    question: &Question,
    path: &Path,
    progress: &mut dyn Progress,
) -> Result<Summary, ClientError> {
    let own = &session.user.identity.organisation.clone();
    if question.is_private() {
        session.only_of(slice::from_ref(own)).await?;
    }
    let ((node, _), genesis) = (session.first_alive().await?, &session.user.genesis);
    let failed = |reason| ClientError::File { path: path.into(), action: "be written", reason };
    let bad = |reason| ClientError::BadStatement { url: node.url().to_string(), reason: Box::new(reason) };
    if path.symlink_metadata().is_ok_and(|found| !found.is_file()) {
        return Err(ClientError::Usage(format!("--out: {} is not a regular file; specify one", path.display())));
    }
    let mut part = NamedTempFile::new_in(path.with_file_name(".")).map_err(failed)?;
    let mut response = node.download(&question.path(of)).await?;
    let (mut verifier, mut count) = (Verifier::new(genesis.clone()), 0);
    while let Some(chunk) = response.next().await {
        let chunk = chunk.map_err(|error| node.unreachable(error))?;
        verifier.read(&chunk, |entry| count += entry.records.len() as u64).map_err(bad)?;
        part.write_all(&chunk).map_err(failed)?;
        progress.update(count, count, "");
    }
    let summary = verifier.finish().map_err(bad)?;
    if summary.record_type != *of || !question.is_answered(&summary, own) {
        return Err(bad(StatementError::Part("it is about something else")));
    }
    part.as_file().sync_all().map_err(failed)?;
    part.persist(path).map_err(|error| failed(error.error))?;
    Ok(summary)
}

/// Whether a file begins as a statement of any version does. A pipe is not looked at, which would take from it.
pub fn is_statement(path: &Path) -> bool {
    let mut beginning = [0; MAGIC.len() - "1\n".len()];
    path.is_file()
        && File::open(path).and_then(|mut file| file.read_exact(&mut beginning)).is_ok()
        && MAGIC.starts_with(&beginning)
}

/// Verifies a file. What `take` gets is proven only if this succeeds.
pub fn verify(path: &Path, genesis: &Genesis, mut take: impl FnMut(Entry)) -> Result<Summary, ClientError> {
    let unreadable = |reason| ClientError::Unreadable { path: path.into(), reason };
    let bad = |reason: StatementError| ClientError::Content { path: path.into(), what: reason.to_string() };
    let (mut file, mut chunk) = (File::open(path).map_err(unreadable)?, vec![0; CHUNK]);
    let mut verifier = Verifier::new(genesis.clone());
    loop {
        match file.read(&mut chunk).map_err(unreadable)? {
            0 => return verifier.finish().map_err(bad),
            read => verifier.read(&chunk[..read], &mut take).map_err(bad)?,
        }
    }
}
