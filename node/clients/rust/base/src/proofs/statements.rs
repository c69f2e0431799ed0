//! Fetches and reads statements. One is kept only if it verifies, and answers what was asked.
//!
//! The protocol crate makes both decisions, for the clients in all languages. This module adds the
//! requests and the files.

use std::{
    collections::BTreeSet,
    fs::File,
    io::{self, Read as _, Write as _},
    path::Path,
    slice,
};

use futures_util::StreamExt as _;
use minidlt_import::names::of_parameter;
use minidlt_protocol::{
    genesis::Genesis,
    statement::{
        DisclosedKeys, Entry, Line, MAGIC, PeriodQuestion, QuestionSubject, RecordQuestion,
        StatementError, StatementQuestion, Summary, Verifier,
    },
    types::Name,
};
use minidlt_wire::{BalanceProofQuery, RecordStatementQuery, StatementQuery};

use crate::{
    api::{
        attachments::CHUNK,
        record_types::{is_any_private, record_type},
    },
    error::ClientError,
    files::OutputFile,
    notices::Progress,
    session::Session,
    transport::{
        node::NodeClient,
        url::{record_path, with_query},
    },
};

/// What a statement is to be about, within a record type or, for a balance, a book.
#[derive(Debug, Clone)]
pub enum Question {
    Period(StatementQuery),
    /// All revisions of the record with this key, or `KEY@OWNER`.
    Record(String, RecordStatementQuery),
    Balance(BalanceProofQuery),
}

impl Question {
    fn url_path(&self, type_or_book: &Name) -> String {
        match self {
            Self::Period(query) => {
                with_query(&format!("/v1/record-types/{type_or_book}/statement"), query)
            }
            Self::Record(name, query) => {
                with_query(&format!("{}/statement", record_path(type_or_book, name)), query)
            }
            Self::Balance(query) => with_query(&format!("/v1/books/{type_or_book}/proof"), query),
        }
    }

    /// Returns whether the question may involve private content. Only nodes of the user's
    /// organisation may then see it.
    async fn is_private(&self, session: &Session, type_name: &Name) -> Result<bool, ClientError> {
        match self {
            Self::Period(query) => Ok(query.disclose.is_some()),
            Self::Record(_, query) => {
                if query.holders.is_some() || query.private == Some(true) {
                    return Ok(true);
                }

                let (node, _) = session.first_alive().await?;
                is_any_private(&node, &[type_name], &session.user.genesis).await
            }
            Self::Balance(_) => Ok(false),
        }
    }

    /// Fetches the fields that make the type's key, if the question is about one record.
    async fn key_fields(
        &self,
        node: &NodeClient,
        type_name: &Name,
    ) -> Result<Vec<String>, ClientError> {
        if !matches!(self, Self::Record(..)) {
            return Ok(Vec::new());
        }
        let Some((definition, _)) = record_type(node, type_name).await? else {
            return Ok(Vec::new());
        };

        Ok(definition.keyed.map(|rules| rules.key).unwrap_or_default())
    }

    /// Returns what the statement must be about, with the query's defaults filled in.
    fn subject(&self, user_organisation: Name, may_be_private: bool) -> QuestionSubject {
        match self {
            Self::Period(query) => QuestionSubject::Period(PeriodQuestion {
                organisation: query.organisation.clone().unwrap_or(user_organisation),
                since: query.since,
                until: query.until,
                disclose: query.disclose.as_deref().map(parse_names).unwrap_or_default(),
            }),
            Self::Record(name, query) => QuestionSubject::Record(RecordQuestion {
                name: name.clone(),
                user_organisation,
                may_be_public: query.holders.is_none(),
                may_be_private,
                holders: query.holders.as_deref().map(parse_names),
                // The caller learns from the summary which fields the node disclosed.
                required_fields: BTreeSet::new(),
            }),
            Self::Balance(query) => QuestionSubject::Balance(query.question()),
        }
    }
}

fn parse_names(list: &str) -> BTreeSet<String> {
    of_parameter(Some(list)).into_iter().collect()
}

/// Fetches a statement. The file appears complete and verified, or not at all, and only its owner
/// can read it.
pub async fn fetch(
    mut session: Session,
    type_or_book: &Name,
    question: &Question,
    path: &Path,
    progress: &mut dyn Progress,
) -> Result<Summary, ClientError> {
    let organisation = session.user.identity.organisation.clone();
    let is_private = question.is_private(&session, type_or_book).await?;
    if is_private {
        session.only_of(slice::from_ref(&organisation)).await?;
    }

    let (node, _) = session.first_alive().await?;
    let key_fields = question.key_fields(&node, type_or_book).await?;
    let file = begin_file(path)?;
    let mut response = node.download(&question.url_path(type_or_book)).await?;

    let mut verifier = Verifier::new(session.user.genesis.clone());
    let mut keys = DisclosedKeys::new(key_fields);
    let mut record_count = 0;
    while let Some(chunk) = response.next().await {
        let chunk = chunk.map_err(|error| node.unreachable(error))?;
        verifier
            .read(&chunk, |entry| {
                record_count += entry.records.len() as u64;
                keys.add(&entry);
            })
            .map_err(|error| bad_statement(&node, error))?;

        file.as_file().write_all(&chunk).map_err(|error| unwritable(path, error))?;
        progress.update(record_count, record_count, "");
    }
    let summary = verifier.finish().map_err(|error| bad_statement(&node, error))?;

    let question = StatementQuestion {
        record_type: type_or_book.clone(),
        subject: question.subject(organisation, is_private),
    };
    if !question.is_answered_by(&summary, &keys) {
        return Err(bad_statement(&node, StatementError::Part("it is about something else")));
    }

    file.replace().map_err(|error| unwritable(path, error))?;
    Ok(summary)
}

fn begin_file(path: &Path) -> Result<OutputFile, ClientError> {
    if path.symlink_metadata().is_ok_and(|metadata| !metadata.is_file()) {
        return Err(ClientError::Usage(format!(
            "--out: {} is not a regular file; specify one",
            path.display()
        )));
    }

    OutputFile::private(path).map_err(|error| unwritable(path, error))
}

/// Returns whether a file begins like a statement of any version. A pipe is not examined, because
/// that would consume its bytes.
pub fn is_statement(path: &Path) -> bool {
    let mut beginning = [0; MAGIC.len() - "1\n".len()];
    path.is_file()
        && File::open(path).and_then(|mut file| file.read_exact(&mut beginning)).is_ok()
        && MAGIC.starts_with(&beginning)
}

/// Verifies a file, and passes its entries to `take`. They are proven only if this succeeds.
pub fn verify(
    path: &Path,
    genesis: &Genesis,
    mut take: impl FnMut(Entry),
) -> Result<Summary, ClientError> {
    verify_lines(path, genesis, |line| {
        if let Line::Entry(entry) = line {
            take(entry);
        }
    })
}

/// Verifies a file, and passes its entries or the movements of its balance to `take`. They are
/// proven only if this succeeds.
pub fn verify_lines(
    path: &Path,
    genesis: &Genesis,
    mut take: impl FnMut(Line),
) -> Result<Summary, ClientError> {
    let mut file = File::open(path).map_err(|error| unreadable(path, error))?;
    let mut chunk = vec![0; CHUNK];
    let mut verifier = Verifier::new(genesis.clone());

    loop {
        let size = file.read(&mut chunk).map_err(|error| unreadable(path, error))?;
        if size == 0 {
            return verifier.finish().map_err(|error| bad_file(path, &error));
        }

        verifier.read_lines(&chunk[..size], &mut take).map_err(|error| bad_file(path, &error))?;
    }
}

fn bad_statement(node: &NodeClient, reason: StatementError) -> ClientError {
    ClientError::BadStatement { url: node.url().to_string(), reason: Box::new(reason) }
}

fn bad_file(path: &Path, reason: &StatementError) -> ClientError {
    ClientError::Content { path: path.into(), what: reason.to_string() }
}

fn unreadable(path: &Path, reason: io::Error) -> ClientError {
    ClientError::Unreadable { path: path.into(), reason }
}

fn unwritable(path: &Path, reason: io::Error) -> ClientError {
    ClientError::File { path: path.into(), action: "be written", reason }
}
