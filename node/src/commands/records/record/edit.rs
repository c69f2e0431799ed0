//! Amends and cancels records, one or several together.

use std::{io::Write as _, path::PathBuf};

use minidlt_client::{
    ClientError, NodeClient, Session,
    api::attachments::AttachmentFile,
    api::{
        authorities::AuthorityNotices,
        record_types::{fields, type_of},
    },
    block_on,
    files::read_text,
    keyed::{Audiences, HeldEdit, Keys, Request, changes_of, first_refused, held_privately},
    proposals::sign_equal,
};
use minidlt_client_core::audience::outsiders;
use minidlt_import::exact;
use minidlt_protocol::{
    draft::Draft,
    keyed::{Edit, FieldChange, changes},
    limits::MAX_BULK_TRANSACTION_BYTES,
    types::Name,
};
use minidlt_wire::{ProblemKind, Record};
use serde::Deserialize as _;
use serde_json::Value;

use super::{Privacy, Target, warn_if_superseded, warn_of_other_owners};
use crate::{
    change::{
        author::{Author, Delivery},
        commit::{NeedsPeople, signed_equal, warn_of_outsider},
    },
    failure::Failure,
    lines::payments,
    say,
};

/// Change fields of a record
///
/// Values are parsed according to the schema: as text, a number, a date, or a list (L-1,L-2 or
/// JSON). FIELD= without a value removes the field. Use dots for nested fields, as in address.city.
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

/// Attach documents to a record; if it is public, all members receive them permanently
#[derive(Debug, clap::Args)]
pub struct Attach {
    #[command(flatten)]
    author: Author,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    privacy: Privacy,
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
/// FILE contains a JSON array. Each item is `{"type": TYPE, "create": RECORD}`,
/// `{"type": TYPE, "key": KEY, "set": {FIELD: VALUE}, "remove": [FIELD]}` or
/// `{"type": TYPE, "key": KEY, "cancel": true}`. Add `"revision": N` to require that revision.
/// Public and private records can be mixed, but all private ones must have the same holders.
#[derive(Debug, clap::Args)]
pub struct Apply {
    #[command(flatten)]
    author: Author,
    /// Read the edits from this file
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Publish a record even if your organisation holds a private one with the same key; implies
    /// --accept-keys
    #[arg(long = "force", alias = "insist")]
    insist: bool,
    /// Accept new keys, assets and sub-accounts that look corrupted or resemble others
    #[arg(long)]
    accept_keys: bool,
    /// Amend and cancel only public records
    #[arg(long)]
    public_only: bool,
}

pub fn assignment(text: &str) -> Result<(String, String), String> {
    let parts = text.split_once('=').filter(|(field, _)| !field.is_empty());
    parts
        .map(|(field, value)| (field.into(), value.into()))
        .ok_or_else(|| "expected FIELD=VALUE".into())
}

impl One {
    /// Makes one edit of the record as it is now.
    fn revise(
        &self,
        author: Author,
        make: impl AsyncFnOnce(&NodeClient, &Record) -> Result<Option<Edit>, ClientError>,
    ) -> Result<(), Failure> {
        let Self { target: Target { record_type, key }, privacy, .. } = self;
        revise(author, (privacy, &[record_type]), true, async |node, session| {
            let current = node.held_record(record_type, key, &privacy.query(session)).await?;
            warn_of_other_owners(&current);
            warn_if_superseded(&current);
            let edit = make(node, &current).await?;
            // Nodes of release 0.3 do not tell the holders.
            let holders = if current.holders.is_empty() {
                privacy.holders.names(session)
            } else {
                current.holders
            };
            Ok(edit.map(|edit| HeldEdit { edit, holders }).into_iter().collect::<Vec<_>>())
        })
    }

    fn request(&self) -> Request {
        Request {
            revision: self.revision,
            ..Request::of(self.target.record_type.clone(), &self.target.key)
        }
    }
}

impl Set {
    pub fn run(self) -> Result<(), Failure> {
        self.one.revise(self.author, async |node, current| {
            let fields = fields(&type_of(node, current).await?);
            let before = current.content.to_json().unwrap_or_default();
            let mut content = before.clone();
            let mut request = self.one.request();
            for (field, text) in &self.values {
                fields.assign(&mut content, field, text).map_err(ClientError::Usage)?;
            }
            for FieldChange { field, to, .. } in changes(&before, &content) {
                match to {
                    Some(value) => drop(request.set.insert(field, value)),
                    None => request.remove.push(field),
                }
            }
            request.replace(current)
        })
    }
}

impl Attach {
    pub fn run(self) -> Result<(), Failure> {
        let Self { mut author, target, privacy, paths } = self;
        author.how.files =
            paths.iter().map(|path| AttachmentFile::read(path)).collect::<Result<_, _>>()?;
        let documents = AttachmentFile::named(&author.how.files);
        let one = One { target, privacy, revision: None };
        one.revise(author, async |_, current| {
            let Record { record_type, owner, revision, content, .. } = current.clone();
            let owner = Some(owner);
            let replaces = Some(revision);
            let before = Some(content.clone());
            Ok(Some(Edit {
                owner,
                replaces,
                before,
                documents,
                ..Edit::create(record_type, content)
            }))
        })
    }
}

impl Cancel {
    pub fn run(self) -> Result<(), Failure> {
        let request = Request { cancel: true, ..self.one.request() };
        self.one.revise(self.author, async |_, current| request.replace(current))
    }
}

impl Apply {
    pub fn run(self) -> Result<(), Failure> {
        let invalid = |what: String| ClientError::Content { path: self.file.clone(), what };
        let text = read_text(&self.file, 2 * MAX_BULK_TRANSACTION_BYTES)?;
        let items =
            match exact::parse(text.as_bytes()).map_err(|error| invalid(error.to_string()))? {
                Value::Array(items) if !items.is_empty() => items,
                _ => {
                    return Err(invalid(
                        "expected a list of edits; see minidlt record apply --help".into(),
                    )
                    .into());
                }
            };
        let read = |(at, item)| {
            Request::deserialize(item).map_err(|error| invalid(format!("record {at}: {error}")))
        };
        let requests = items.iter().enumerate().map(read).collect::<Result<Vec<_>, _>>()?;
        let types: Vec<_> = requests.iter().map(|request| &request.record_type).collect();
        revise(
            self.author,
            (&Privacy::default(), &types),
            self.insist || self.accept_keys,
            async |node, _| {
                let all = Request::held_edits(&requests, node, Some(!self.public_only)).await?;
                let rules = node.keyed_types().await?;
                let edits: Vec<_> = all
                    .iter()
                    .filter(|one| !one.may_be_private(&rules))
                    .map(|one| one.edit.clone())
                    .collect();
                if !self.insist
                    && let Some(record) = held_privately(&edits, node).await?
                {
                    let advice = "to keep that: submit or record set, with --private-to; to \
                                  publish permanently: --force";
                    return Err(invalid(format!(
                        "{record} is held privately ({advice}); nothing was signed"
                    )));
                }
                let edits: Vec<_> = all
                    .iter()
                    .filter(|one| one.holders.is_empty())
                    .map(|one| one.edit.clone())
                    .collect();
                if !self.insist
                    && !self.accept_keys
                    && let Some((record, why)) =
                        first_refused(&edits, ProblemKind::SuspiciousKey, node).await?
                {
                    return Err(invalid(format!(
                        "{record}: {why}; nothing was signed without --accept-keys"
                    )));
                }
                Ok(all)
            },
        )
    }
}

/// Tells the edits, signs them as one transaction, and submits, proposes or writes that.
fn revise(
    author: Author,
    (privacy, types): (&Privacy, &[&Name]),
    accept_keys: bool,
    make: impl AsyncFnOnce(&NodeClient, &Session) -> Result<Vec<HeldEdit>, ClientError>,
) -> Result<(), Failure> {
    let connect = author.connect;
    let how: Delivery = author.how;
    block_on(async {
        let mut session = connect.session()?;
        let node = privacy.node(&mut session, types).await?;
        session.first_to_sign_for().await?;
        let edits = make(&node, &session).await?;
        if edits.is_empty() {
            return Ok(writeln!(say::out(), "nothing would change; nothing was signed")?);
        }
        let (all, node) = changes_of(&edits, (&mut session, node), accept_keys).await?;
        let public: Vec<_> =
            all.iter().filter(|one| !one.is_private()).map(|one| one.edit.clone()).collect();
        if !public.is_empty() {
            node.check_edits(&public).await?;
        }
        let own = &session.user.identity.organisation;
        let keys = Keys::of_catalog(node.type_catalog().await?);
        for one in &all {
            // If nobody reads this, the exit code must not say that it was done.
            writeln!(say::out(), "{}", keys.tell(&one.edit, own)).map_err(Failure::failed)?;
            let named = keys
                .catalog()
                .of_edit(&one.edit)
                .map(|rules| outsiders(rules, &one.fields, &one.private.holders));
            named.iter().flatten().for_each(warn_of_outsider);
        }
        let signed = how.signer(&session).await?.sign_changes(&all)?;
        let draft = Draft::of(signed.bytes, &session.user.network).map_err(Failure::usage)?;
        Audiences::of(&draft.body.operation).lines().iter().for_each(say::note);
        let private: Vec<_> =
            all.iter().filter(|one| one.is_private()).map(|one| Some(one.edit.clone())).collect();
        node.note_authorities(
            keys.catalog().books_of(&draft.body.operation),
            &AuthorityNotices::default(),
        )
        .await?;
        payments((&draft, &private), own, &keys).iter().for_each(say::note);
        if how.may_sign_equal()
            && let Some(equal) = sign_equal(&session, &node, &all).await?
        {
            return Ok(writeln!(say::out(), "{}", signed_equal(&equal))?);
        }
        if !how.asks_others() {
            let people = match &all[..] {
                [only] if only.is_private() => only.waits_for.clone(),
                _ => node.explain(&draft).await?.waits_for,
            };
            if !people.is_empty() {
                return Err(Failure::failed(NeedsPeople(people)));
            }
        }
        how.deliver(&session, &node, &draft).await
    })
}
