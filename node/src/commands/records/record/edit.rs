//! Amends and cancels records, one or several together.

use std::{io::Write as _, path::PathBuf};

use minidlt_client::{
    ClientError, NodeClient, Session,
    api::attachments::AttachmentFile,
    api::{
        authorities::AuthorityNotices,
        record_types::{existing_type, fields, type_of},
    },
    block_on,
    files::read_text,
    keyed::{Audiences, Change, EditOptions, HeldEdit, Keys, Request, changes_of, first_refused},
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
        commit::{NeedsPeople, note_public, signed_equal, warn_of_outsider},
    },
    failure::Failure,
    flags::consent::Consent,
    say,
};

/// Change fields of a record
///
/// Values are parsed according to the schema: as text, a number, a date, or a list (L-1,L-2 or
/// JSON). FIELD= without a value removes the field. Use dots for nested fields, as in address.city.
#[derive(Debug, clap::Args)]
pub struct Set {
    #[command(flatten)]
    signing: Signing,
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
    signing: Signing,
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
    signing: Signing,
    #[command(flatten)]
    one: One,
}

#[derive(Debug, clap::Args)]
struct Signing {
    #[command(flatten)]
    author: Author,
    /// Show what would change, who would get it, and what you would pay, without signing anything
    #[arg(long, conflicts_with = "out", help_heading = "Signing")]
    check: bool,
    #[command(flatten)]
    agreement: Consent,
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
    signing: Signing,
    /// Read the edits from this file
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// With --public-only, publish a record even if your organisation signed a private one with the
    /// same key
    #[arg(long)]
    force: bool,
    /// Accept new keys, assets and sub-accounts that look corrupted or resemble others
    #[arg(long)]
    accept_keys: bool,
    /// Confirm that all records are meant to be public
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
        signing: Signing,
        make: impl AsyncFnOnce(&NodeClient, &Record) -> Result<Option<Edit>, ClientError>,
    ) -> Result<(), Failure> {
        let Self { target: Target { record_type, key }, privacy, .. } = self;
        let options = EditOptions {
            accept_keys: true,
            public_only: privacy.public_only,
            ..EditOptions::default()
        };

        revise(signing, (privacy, &[record_type]), options, async |node, session| {
            let current = node.held_record(record_type, key, &privacy.query(session)).await?;
            warn_of_other_owners(&current);
            warn_if_superseded(&current);
            let edit = make(node, &current).await?;
            let holders = current.holders;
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
        self.one.revise(self.signing, async |node, current| {
            let own_fields = fields(&type_of(node, current).await?);
            let before = current.content.to_json().unwrap_or_default();
            let mut content = before.clone();
            let mut request = self.one.request();
            for (field, text) in &self.values {
                let Err(error) = own_fields.assign(&mut content, field, text) else { continue };

                // A later version of the type may have the field. The node then upgrades the record.
                let latest = fields(&existing_type(node, &current.record_type).await?);
                if latest.assign(&mut content, field, text).is_err() {
                    return Err(ClientError::Usage(error));
                }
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
        let Self { mut signing, target, privacy, paths } = self;
        signing.author.how.files =
            paths.iter().map(|path| AttachmentFile::read(path)).collect::<Result<_, _>>()?;
        let documents = AttachmentFile::named(&signing.author.how.files);
        let one = One { target, privacy, revision: None };
        one.revise(signing, async |_, current| {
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
        self.one.revise(self.signing, async |_, current| request.replace(current))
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

        let options = EditOptions {
            accept_keys: self.accept_keys,
            public_only: self.public_only,
            force: self.force,
            ..EditOptions::default()
        };

        revise(self.signing, (&Privacy::default(), &types), options, async |node, session| {
            let all = Request::held_edits(&requests, node, Some(!self.public_only)).await?;
            match objection(&all, session, node, options).await? {
                Some(what) => Err(invalid(what)),
                None => Ok(all),
            }
        })
    }
}

/// Returns why a file's edits must not be signed, if a key is the cause.
async fn objection(
    edits: &[HeldEdit],
    session: &Session,
    node: &NodeClient,
    options: EditOptions,
) -> Result<Option<String>, ClientError> {
    let types = node.type_catalog().await?;
    let node = session.clone().node_for_edits(node.clone(), edits, &types, options).await?;

    let without_holders = edits.iter().filter(|one| one.holders.is_empty());
    let edits: Vec<_> = without_holders.map(|one| one.edit.clone()).collect();
    if !options.accept_keys
        && let Some((record, why)) =
            first_refused(&edits, ProblemKind::SuspiciousKey, &node).await?
    {
        return Ok(Some(format!("{record}: {why}; nothing was signed without --accept-keys")));
    }
    Ok(None)
}

/// Tells the edits, signs them as one transaction, and submits, proposes or writes that.
fn revise(
    signing: Signing,
    (privacy, types): (&Privacy, &[&Name]),
    mut options: EditOptions,
    make: impl AsyncFnOnce(&NodeClient, &Session) -> Result<Vec<HeldEdit>, ClientError>,
) -> Result<(), Failure> {
    options.consent = signing.agreement.choice();
    options.check = signing.check;
    let Author { connect, how } = signing.author;

    block_on(async {
        let mut session = connect.session()?;
        let node = privacy.node(&mut session, types).await?;
        session.first_to_sign_for().await?;

        let edits = make(&node, &session).await?;
        if edits.is_empty() {
            return Ok(writeln!(say::out(), "nothing would change; nothing was signed")?);
        }

        let (all, node) = changes_of(&edits, &mut session, node, options).await?;
        let public: Vec<_> =
            all.iter().filter(|one| !one.is_private()).map(|one| one.edit.clone()).collect();
        if !public.is_empty() {
            node.check_edits(&public).await?;
        }

        print_effects(&all, &node, &session.user.identity.organisation).await?;
        if options.check {
            return finish_check(&all, &how);
        }
        deliver(&all, &how, &session, &node).await
    })
}

/// Prints what the changes do, who gets them, and what the user's organisation pays and receives.
async fn print_effects(changes: &[Change], node: &NodeClient, own: &Name) -> Result<(), Failure> {
    let keys = Keys::of_catalog(node.type_catalog().await?);
    let types = keys.catalog();

    for change in changes {
        // If nobody reads this, the exit code must not say that it was done.
        writeln!(say::out(), "{}", keys.tell(&change.edit, own)).map_err(Failure::failed)?;
        if let Some(rules) = types.of_edit(&change.edit) {
            outsiders(rules, change).iter().for_each(warn_of_outsider);
        }
    }
    Audiences::of_changes(changes).lines().iter().for_each(say::note);

    let books = changes.iter().flat_map(|change| types.books(&change.edit.record_type));
    node.note_authorities(books, &AuthorityNotices::default()).await?;

    let edits = changes.iter().map(|change| &change.edit);
    let payments = types.payments(edits, own, own).map_err(Failure::failed)?;
    payments.iter().for_each(|payment| say::note(&payment.text));
    Ok(())
}

fn finish_check(changes: &[Change], how: &Delivery) -> Result<(), Failure> {
    note_public(changes.len() as u64, &Audiences::of_changes(changes));
    if let Some(change) = changes.iter().find(|change| !change.waits_for.is_empty())
        && !how.asks_others()
    {
        say::note(NeedsPeople(change.waits_for.clone()));
    }
    Ok(writeln!(say::out(), "nothing was signed")?)
}

async fn deliver(
    changes: &[Change],
    how: &Delivery,
    session: &Session,
    node: &NodeClient,
) -> Result<(), Failure> {
    let signed = how.signer(session).await?.sign_changes(changes)?;
    let draft = Draft::of(signed.bytes, &session.user.network).map_err(Failure::usage)?;

    if how.may_sign_equal()
        && let Some(equal) = sign_equal(session, node, changes).await?
    {
        return Ok(writeln!(say::out(), "{}", signed_equal(&equal))?);
    }

    if !how.asks_others() {
        let people = match changes {
            [only] if only.is_private() => only.waits_for.clone(),
            _ => node.explain(&draft).await?.waits_for,
        };
        if !people.is_empty() {
            return Err(Failure::failed(NeedsPeople(people)));
        }
    }
    how.deliver(session, node, &draft).await
}
