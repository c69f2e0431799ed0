//! Amends and cancels records, one or several together.

use std::{io::Write as _, path::PathBuf};

use minidlt_client::{
    ClientError, NodeClient, Session,
    api::attachments::AttachmentFile,
    api::record_types::{existing_type, fields},
    block_on,
    files::read_text,
    keyed::{Holders, Keys, Request, first_refused, held_privately},
};
use minidlt_import::exact;
use minidlt_protocol::{
    draft::Draft,
    keyed::{Edit, FieldChange, changes},
    limits::MAX_BULK_TRANSACTION_BYTES,
};
use minidlt_wire::{OneRecordQuery, ProblemKind, Record};
use serde::Deserialize as _;
use serde_json::Value;

use super::{Privacy, Target, warn_of_other_owners};
use crate::{
    change::{
        author::{Author, Delivery},
        commit::NeedsPeople,
    },
    failure::Failure,
    say,
};

/// Change fields of a record
///
/// Values are parsed according to the schema: as text, a number, a date, or a list (L-1,L-2 or JSON). FIELD= without a
/// value removes the field. Use dots for nested fields, as in address.city.
#[derive(Debug, clap::Args)]
pub struct Set {
    #[command(flatten)]
    author: Author,
    #[command(flatten)]
    one: One,
    /// The fields and their new values
    #[arg(value_name = "FIELD=VALUE", required = true, value_parser = assignment)]
    values: Vec<(String, String)>,
}

/// Attach documents to a public record; all members receive them permanently
#[derive(Debug, clap::Args)]
pub struct Attach {
    #[command(flatten)]
    author: Author,
    #[command(flatten)]
    target: Target,
    /// The files to attach
    #[arg(value_name = "FILE", required = true, conflicts_with = "out")]
    paths: Vec<PathBuf>,
}

/// Cancel a record permanently; its history is kept and its key cannot be reused
#[derive(Debug, clap::Args)]
pub struct Cancel {
    #[command(flatten)]
    author: Author,
    #[command(flatten)]
    one: One,
}

#[derive(Debug, clap::Args)]
struct One {
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    privacy: Privacy,
    /// Fail unless the record is still at this revision
    #[arg(long, value_name = "N")]
    revision: Option<u64>,
}

/// Create, amend and cancel records of any types in one atomic transaction
///
/// FILE contains a JSON array. Each item is `{"type": TYPE, "create": RECORD}`, `{"type": TYPE, "key": KEY, "set":
/// {FIELD: VALUE}, "remove": [FIELD]}` or `{"type": TYPE, "key": KEY, "cancel": true}`. Add `"revision": N` to require
/// that revision.
#[derive(Debug, clap::Args)]
pub struct Apply {
    #[command(flatten)]
    author: Author,
    /// Read the edits from this file
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Publish a record even if your organisation holds a private one with the same key; implies --accept-keys
    #[arg(long = "force", alias = "insist")]
    insist: bool,
    /// Accept new keys that look corrupted or resemble other keys
    #[arg(long)]
    accept_keys: bool,
}

fn assignment(text: &str) -> Result<(String, String), String> {
    let parts = text.split_once('=').filter(|(field, _)| !field.is_empty());
    parts.map(|(field, value)| (field.into(), value.into())).ok_or_else(|| "expected FIELD=VALUE".into())
}

impl One {
    async fn current(&self, node: &NodeClient, holders: Option<&Holders<'_>>) -> Result<Record, ClientError> {
        let query = OneRecordQuery { holders: holders.map(Holders::joined), ..OneRecordQuery::default() };
        node.held_record(&self.target.record_type, &self.target.key, &query).await.inspect(warn_of_other_owners)
    }

    fn request(&self) -> Request {
        Request { revision: self.revision, ..Request::of(self.target.record_type.clone(), &self.target.key) }
    }
}

impl Set {
    pub fn run(self) -> Result<(), Failure> {
        revise(self.author, &self.one.privacy, async |node, holders| {
            let (record_type, current) = (&self.one.target.record_type, self.one.current(node, holders).await?);
            let fields = fields(&existing_type(node, record_type).await?);
            let before = current.content.to_json().unwrap_or_default();
            let (mut content, mut request) = (before.clone(), self.one.request());
            for (field, text) in &self.values {
                fields.assign(&mut content, field, text).map_err(ClientError::Usage)?;
            }
            for FieldChange { field, to, .. } in changes(&before, &content) {
                match to {
                    Some(value) => drop(request.set.insert(field, value)),
                    None => request.remove.push(field),
                }
            }
            Ok(Vec::from_iter(request.replace(&current)?))
        })
    }
}

impl Attach {
    pub fn run(self) -> Result<(), Failure> {
        let Self { mut author, target, paths } = self;
        author.how.files = paths.iter().map(|path| AttachmentFile::read(path)).collect::<Result<_, _>>()?;
        let documents = AttachmentFile::named(&author.how.files);
        let one = One { target, privacy: Privacy { private_to: vec![] }, revision: None };
        revise(author, &one.privacy, async |node, _| {
            let Record { record_type, owner, revision, content, .. } = one.current(node, None).await?;
            let (owner, replaces, before) = (Some(owner), Some(revision), Some(content.clone()));
            Ok(vec![Edit { owner, replaces, before, documents, ..Edit::create(record_type, content) }])
        })
    }
}

impl Cancel {
    pub fn run(self) -> Result<(), Failure> {
        let request = Request { cancel: true, ..self.one.request() };
        revise(self.author, &self.one.privacy, async |node, holders| {
            Ok(Vec::from_iter(request.replace(&self.one.current(node, holders).await?)?))
        })
    }
}

impl Apply {
    pub fn run(self) -> Result<(), Failure> {
        let invalid = |what: String| ClientError::Content { path: self.file.clone(), what };
        let text = read_text(&self.file, 2 * MAX_BULK_TRANSACTION_BYTES)?;
        let items = match exact::parse(text.as_bytes()).map_err(|error| invalid(error.to_string()))? {
            Value::Array(items) if !items.is_empty() => items,
            _ => return Err(invalid("expected a list of edits; see minidlt record apply --help".into()).into()),
        };
        let read = |(at, item)| Request::deserialize(item).map_err(|error| invalid(format!("record {at}: {error}")));
        let requests = items.iter().enumerate().map(read).collect::<Result<Vec<_>, _>>()?;
        revise(self.author, &Privacy { private_to: vec![] }, async |node, _| {
            let edits = Request::edits(&requests, node).await?;
            if !self.insist
                && let Some(record) = held_privately(&edits, node).await?
            {
                let advice = "to keep that: submit or record set, with --private-to; to publish permanently: --force";
                return Err(invalid(format!("{record} is held privately ({advice}); nothing was signed")));
            }
            if !self.insist
                && !self.accept_keys
                && let Some((record, why)) = first_refused(&edits, ProblemKind::SuspiciousKey, node).await?
            {
                return Err(invalid(format!("{record}: {why}; nothing was signed without --accept-keys")));
            }
            Ok(edits)
        })
    }
}

/// Tells the edits, signs them as one transaction, and submits, proposes or writes that.
fn revise(
    author: Author,
    privacy: &Privacy,
    make: impl AsyncFnOnce(&NodeClient, Option<&Holders<'_>>) -> Result<Vec<Edit>, ClientError>,
) -> Result<(), Failure> {
    let (connect, how): (_, Delivery) = (author.connect, author.how);
    block_on(async {
        let mut session = connect.session()?;
        let holders = privacy.holders(&mut session).await?;
        let (node, _) = session.first_to_sign_for().await?;
        let edits = make(&node, holders.as_ref()).await?;
        if edits.is_empty() {
            return Ok(writeln!(say::out(), "nothing would change; nothing was signed")?);
        }
        if let Some((holders, edit)) = holders.zip(edits.first()) {
            return revise_private(&how, (&session, &node), &holders, edit).await;
        }
        node.check_edits(&edits).await?;
        tell(&edits, &session, &node).await?;
        let signed = how.signer(&session).await?.sign_edits(edits)?;
        let draft = Draft::of(signed.bytes, &session.user.network).map_err(Failure::usage)?;
        if !how.asks_others() {
            let people = node.explain(&draft).await?.waits_for;
            if !people.is_empty() {
                return Err(Failure::failed(NeedsPeople(people)));
            }
        }
        how.deliver(&session, &node, &draft).await
    })
}

async fn revise_private(
    how: &Delivery,
    (session, node): (&Session, &NodeClient),
    holders: &Holders<'_>,
    edit: &Edit,
) -> Result<(), Failure> {
    let (fields, people) = holders.judge(node, edit).await?;
    tell(std::slice::from_ref(edit), session, node).await?;
    if !people.is_empty() && !how.asks_others() {
        return Err(Failure::failed(NeedsPeople(people)));
    }
    let signed = holders.sign(&mut how.signer(session).await?, edit, fields)?;
    how.deliver(session, node, &Draft::of(signed.bytes, &session.user.network).map_err(Failure::usage)?).await
}

async fn tell(edits: &[Edit], session: &Session, node: &NodeClient) -> Result<(), Failure> {
    let (keys, own) = (Keys::of_node(node).await, &session.user.identity.organisation);
    // If nobody reads this, the exit code must not say that it was done.
    edits.iter().try_for_each(|edit| writeln!(say::out(), "{}", keys.tell(edit, own))).map_err(Failure::failed)
}
