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
    keyed::key_of,
    registry::KeyRules,
    statement::{Entry, Line, MAGIC, StatementError, Subject, Summary, Verifier},
    types::Name,
};
use minidlt_wire::{BalanceProofQuery, RecordStatementQuery, StatementQuery};
use tempfile::NamedTempFile;

use crate::{
    api::{
        attachments::CHUNK,
        record_types::{is_any_private, record_type},
    },
    error::ClientError,
    notices::Progress,
    session::Session,
    transport::url::{record_path, with_query},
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
    fn path(&self, of: &Name) -> String {
        match self {
            Self::Period(query) => with_query(&format!("/v1/record-types/{of}/statement"), query),
            Self::Record(name, query) => {
                with_query(&format!("{}/statement", record_path(of, name)), query)
            }
            Self::Balance(query) => with_query(&format!("/v1/books/{of}/proof"), query),
        }
    }

    /// Whether it asks for private content, whatever the type.
    fn is_private(&self) -> bool {
        match self {
            Self::Period(query) => query.disclose.is_some(),
            Self::Record(_, query) => query.holders.is_some() || query.private == Some(true),
            Self::Balance(_) => false,
        }
    }

    /// Whether an entry shows a private record with another key than the one that was asked for.
    fn is_of_other_key(&self, entry: &Entry, rules: Option<&KeyRules>) -> bool {
        let (Self::Record(asked, _), Some(rules), Some(_)) = (self, rules, &entry.private) else {
            return false;
        };
        let mut keys = entry
            .records
            .iter()
            .filter_map(|record| key_of(rules, record.content.in_place().ok()?).ok());
        keys.any(|key| {
            key != *asked && asked.rsplit_once('@').is_none_or(|(asked, _)| asked != key)
        })
    }

    fn is_answered(&self, by: &Summary, own: &Name, is_private: bool) -> bool {
        let names = |list: &Option<String>| {
            of_parameter(list.as_deref()).into_iter().collect::<BTreeSet<_>>()
        };
        match (self, &by.subject) {
            (
                Self::Period(asked),
                Subject::Period { organisation, since, until, tally_since, .. },
            ) => {
                organisation == asked.organisation.as_ref().unwrap_or(own)
                    && *since == asked.since.map_or(*tally_since, |asked| asked.max(*tally_since))
                    && asked.until.is_none_or(|asked| asked == *until)
                    && by.disclosed.iter().eq(&names(&asked.disclose))
            }
            // The name of a private record is a hash, which only its holders' nodes can make.
            (Self::Record(_, query), Subject::Record { holders, first_holders, .. })
                if !holders.is_empty() =>
            {
                let asked: BTreeSet<String> =
                    names(&query.holders).into_iter().chain([own.to_string()]).collect();
                let fits = |these: &[Name]| {
                    !these.is_empty()
                        && asked
                            == these
                                .iter()
                                .chain([own])
                                .map(Name::to_string)
                                .collect::<BTreeSet<_>>()
                };
                is_private && (query.holders.is_none() || fits(holders) || fits(first_holders))
            }
            (Self::Record(asked, query), Subject::Record { name, .. }) => {
                query.holders.is_none()
                    && (name == asked || name.rsplit_once('@').is_some_and(|(key, _)| key == asked))
            }
            (Self::Balance(asked), Subject::Balance(proven)) => asked.is_answered_by(proven),
            _ => false,
        }
    }
}

/// Fetches a statement. The file appears complete and verified, or not at all, and only its owner
/// can read it.
pub async fn fetch(
    mut session: Session,
    of: &Name,
    question: &Question,
    path: &Path,
    progress: &mut dyn Progress,
) -> Result<Summary, ClientError> {
    let own = &session.user.identity.organisation.clone();
    let has_key = matches!(question, Question::Record(..));
    let is_private = question.is_private()
        || (has_key
            && is_any_private(&session.first_alive().await?.0, &[of], &session.user.genesis)
                .await?);
    if is_private {
        session.only_of(slice::from_ref(own)).await?;
    }
    let (node, _) = session.first_alive().await?;
    let genesis = &session.user.genesis;
    let rules =
        if has_key { record_type(&node, of).await?.and_then(|it| it.0.keyed) } else { None };
    let failed = |reason| ClientError::File { path: path.into(), action: "be written", reason };
    let bad = |reason| ClientError::BadStatement {
        url: node.url().to_string(),
        reason: Box::new(reason),
    };
    if path.symlink_metadata().is_ok_and(|found| !found.is_file()) {
        return Err(ClientError::Usage(format!(
            "--out: {} is not a regular file; specify one",
            path.display()
        )));
    }
    let mut part = NamedTempFile::new_in(path.with_file_name(".")).map_err(failed)?;
    let mut response = node.download(&question.path(of)).await?;
    let mut verifier = Verifier::new(genesis.clone());
    let mut count = 0;
    let mut is_other = false;
    while let Some(chunk) = response.next().await {
        let chunk = chunk.map_err(|error| node.unreachable(error))?;
        let take = |entry: Entry| {
            count += entry.records.len() as u64;
            is_other |= question.is_of_other_key(&entry, rules.as_ref());
        };
        verifier.read(&chunk, take).map_err(bad)?;
        part.write_all(&chunk).map_err(failed)?;
        progress.update(count, count, "");
    }
    let summary = verifier.finish().map_err(bad)?;
    if is_other || summary.record_type != *of || !question.is_answered(&summary, own, is_private) {
        return Err(bad(StatementError::Part("it is about something else")));
    }
    part.as_file().sync_all().map_err(failed)?;
    part.persist(path).map_err(|error| failed(error.error))?;
    Ok(summary)
}

/// Whether a file begins as a statement of any version does. A pipe is not looked at, which would
/// take from it.
pub fn is_statement(path: &Path) -> bool {
    let mut beginning = [0; MAGIC.len() - "1\n".len()];
    path.is_file()
        && File::open(path).and_then(|mut file| file.read_exact(&mut beginning)).is_ok()
        && MAGIC.starts_with(&beginning)
}

/// Verifies a file. What `take` gets is proven only if this succeeds.
pub fn verify(
    path: &Path,
    genesis: &Genesis,
    mut take: impl FnMut(Entry),
) -> Result<Summary, ClientError> {
    verify_lines(path, genesis, |line| line.entry().into_iter().for_each(&mut take))
}

/// The same, with the movements of a balance.
pub fn verify_lines(
    path: &Path,
    genesis: &Genesis,
    mut take: impl FnMut(Line),
) -> Result<Summary, ClientError> {
    let unreadable = |reason| ClientError::Unreadable { path: path.into(), reason };
    let bad = |reason: StatementError| ClientError::Content {
        path: path.into(),
        what: reason.to_string(),
    };
    let mut file = File::open(path).map_err(unreadable)?;
    let mut chunk = vec![0; CHUNK];
    let mut verifier = Verifier::new(genesis.clone());
    loop {
        match file.read(&mut chunk).map_err(unreadable)? {
            0 => return verifier.finish().map_err(bad),
            read => verifier.read_lines(&chunk[..read], &mut take).map_err(bad)?,
        }
    }
}
