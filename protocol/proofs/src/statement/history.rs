//! Checks a statement that lists all revisions of one record.
//!
//! Each public revision has the hash of the previous one, and the last one is in the state. Each
//! private revision is in the state under its number, and the next number is unused.

use std::collections::BTreeSet;

use serde_bytes::ByteBuf;

use super::{
    Action, Entry, History, OUT_OF_PLACE, Part, Privacy, Record, RecordName, StatementError,
    Subject, ensure, entry::Selection, roots::Roots,
};
use crate::disclosure::DisclosedField;
use minidlt_core::{
    codec,
    limits::MAX_TRANSACTION_BYTES,
    types::{Hash, Name},
};
use minidlt_rules::{
    keyed::{Document, RecordId, Revision, check_key, digest, entry_of},
    private_keyed::{Scope, Standing, TagEntry},
};
use minidlt_state::RecordPath;

enum Target {
    /// A public record. Once a revision was read, this includes the digest of the last one, and the
    /// value that the state has while that revision is current.
    Public(RecordId, Option<(Hash, Vec<u8>)>),
    /// A private record, identified by its scope (type and first holders) and its tag (a keyed hash
    /// of its key).
    Private(Scope, Hash),
}

pub(super) struct HistoryCheck {
    target: Target,
    path: RecordPath,
    first: Roots,
    count: u64,
    owner: Option<Name>,
    /// The holders after the last revision that was read.
    holders: Vec<Name>,
}

impl HistoryCheck {
    pub fn new(
        History { record, path, .. }: History,
        first: Roots,
    ) -> Result<Self, StatementError> {
        let target = match record {
            RecordName::Public(id) => {
                ensure(check_key(&id.key).is_ok(), "no record has such a key")?;
                Target::Public(id, None)
            }
            RecordName::Private { record_type, holders, tag } => {
                Target::Private(Scope { record_type, holders }, tag)
            }
        };
        Ok(Self { target, path, first, count: 0, owner: None, holders: vec![] })
    }

    pub fn record_type(&self) -> &Name {
        match &self.target {
            Target::Public(RecordId { record_type, .. }, _)
            | Target::Private(Scope { record_type, .. }, _) => record_type,
        }
    }

    /// Checks the next revision, and returns it as an entry of the statement.
    pub fn add(
        &mut self,
        part: Part,
        disclosed: &[String],
        roots: &Roots,
    ) -> Result<Entry, StatementError> {
        self.count += 1;
        let entry = match (part, &mut self.target) {
            (Part::Revision { bytes, fields, path: None }, Target::Public(id, last))
                if fields.is_empty() =>
            {
                let revision = Revision::decode(&bytes)?;
                if revision.previous != last.as_ref().map(|(digest, _)| *digest) {
                    return Err(StatementError::Records);
                }
                *last = Some((digest(&bytes), entry_of(&revision, &bytes).into_owned()));
                public(id, revision)?
            }
            (Part::Revision { bytes, fields, path: Some(path) }, Target::Private(scope, tag)) => {
                if !path.leads(
                    &scope.state_key(Some(tag), self.count),
                    Some(&bytes),
                    &roots.records,
                ) {
                    return Err(StatementError::Records);
                }
                private((scope, tag), &mut self.holders, &bytes, fields, disclosed)?
            }
            _ => return Err(OUT_OF_PLACE),
        };

        self.owner.get_or_insert_with(|| entry.author.organisation.clone());
        ensure(entry.height <= self.first.moment.height, "a revision is later than the statement")?;
        Ok(entry)
    }

    /// Checks that the last revision read was the current one, and returns the statement's subject.
    pub fn end(self) -> Result<Subject, StatementError> {
        let owner = self.owner.ok_or(StatementError::Records)?;

        let (key, value, subject) = match self.target {
            Target::Public(id, last) => (
                id.state_key(),
                last.map(|(_, entry)| entry),
                Subject::Record { name: id.name(), owner, holders: vec![], first_holders: vec![] },
            ),
            Target::Private(scope, tag) => {
                let key = scope.state_key(Some(&tag), self.count + 1);
                let name = scope.record(&tag).to_string();
                let first_holders =
                    if scope.holders == self.holders { vec![] } else { scope.holders };
                (key, None, Subject::Record { name, owner, holders: self.holders, first_holders })
            }
        };

        let is_whole = self.path.leads(&key, value.as_deref(), &self.first.records);
        if is_whole { Ok(subject) } else { Err(StatementError::Records) }
    }
}

/// Builds the entry for a public revision. It lists only the documents from that revision's
/// transaction.
fn public(id: &RecordId, revision: Revision) -> Result<Entry, StatementError> {
    let Revision {
        revision,
        cancelled,
        content,
        links,
        documents,
        author,
        transaction,
        height,
        created,
        ..
    } = revision;
    content.in_place()?;

    let documents = documents
        .iter()
        .filter(|one| one.transaction == transaction)
        .map(Document::attachment)
        .collect();
    let action = Action::of(revision, cancelled);
    let records = vec![Record {
        action,
        name: Some(id.name()),
        revision: Some(revision),
        content,
        before: None,
    }];

    Ok(Entry {
        transaction,
        height,
        created,
        author,
        endorsers: None,
        records,
        documents,
        private: None,
        links,
    })
}

/// Builds the entry for a private revision, and sets `current` to the holders after it.
fn private(
    (scope, tag): (&Scope, &Hash),
    current: &mut Vec<Name>,
    bytes: &ByteBuf,
    fields: Vec<DisclosedField>,
    disclosed: &[String],
) -> Result<Entry, StatementError> {
    let entry: TagEntry = codec::decode(bytes, MAX_TRANSACTION_BYTES)?;

    let before: BTreeSet<_> =
        (if current.is_empty() { scope.holders.clone() } else { current.clone() })
            .into_iter()
            .collect();
    *current = entry.holders_in(scope).to_vec();
    let after: BTreeSet<_> = current.clone().into_iter().collect();
    let [holders, joining, leaving] =
        [&before | &after, &after - &before, &before - &after].map(Vec::from_iter);

    let TagEntry {
        revision, standing, root, author, transaction, height, created, readers, ..
    } = entry;
    let Selection { content, documents, lacks } =
        Selection::of(fields, disclosed, (&author, &root))?;

    let destroyed = standing == Standing::Purged;
    let action = if destroyed {
        Action::Purge
    } else {
        Action::of(revision, standing == Standing::Cancelled)
    };

    let name = Some(scope.record(tag).to_string());
    let records = vec![Record { action, name, revision: Some(revision), content, before: None }];
    let private = Some(Privacy { holders, readers, joining, leaving, destroyed, lacks });
    Ok(Entry {
        transaction,
        height,
        created,
        author,
        endorsers: None,
        records,
        documents,
        private,
        links: vec![],
    })
}
