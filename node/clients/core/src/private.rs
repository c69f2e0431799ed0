//! Builds and reads the edits of private keyed records.
//!
//! On the ledger, a *tag* stands for the key of such a record. It is an HMAC under a *secret* that
//! the holders share for the record's type. A node of the user's own organisation provides the
//! tags, and says who must sign.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::{
    content::Content,
    private::{Attachment, PrivateContent},
    sha256::sha256,
    types::{Hash, Identity, Name, Timestamp},
};
use minidlt_rules::{
    api::rows::{ComparedRow, PrivateFields, Rows, SheetRow},
    keyed::{Edit, EditConsent, RecordId, split_owner},
    private::{PrivateEdit, PrivateRecord},
    private_keyed::TagSecret,
    registry::KeyRules,
    transaction::Operation,
};
use serde_json::json;

use crate::{
    audience::listed,
    error::{Error, Result},
    host::{Host, KeyedTypes, compare_all_under},
    sheet::{Change, replacement},
};

/// Limit: how often a node is asked whether it has the holders' secret, after that was submitted.
const TRIES: u32 = 30;

/// All holders, in order, of a record that a member of `own` shares with `others`.
pub fn holders(own: &Name, others: &[Name]) -> Vec<Name> {
    others.iter().chain([own]).collect::<BTreeSet<_>>().into_iter().cloned().collect()
}

/// Commits a secret for the tags of a type, unless the holders have one. If several are submitted
/// at once, the first counts. Returns the secret that this call sent, unless it is known to have
/// lost or the host provides no seed.
pub async fn agree_on_secret<H: Host, T>(
    host: &H,
    (record_type, holders): (&Name, &[Name]),
    commit: impl AsyncFnOnce(&[Change]) -> Result<T, H::Error>,
) -> Result<Option<TagSecret>, H::Error> {
    let no_rows = Rows { holders: holders.to_vec(), ..Rows::default() };
    let compared = host.compare(record_type, &no_rows).await?;
    if !compared.secret_missing {
        return Ok(None);
    }

    let needs = compared.secret_needs.as_ref().cloned();
    let private = PrivateFields {
        keyed: Some(PrivateEdit::Secret),
        needs,
        holders: holders.to_vec(),
        ..Default::default()
    };
    let edit = Edit::create(record_type.clone(), secret());
    let seed = host.secret_seed();
    let outcome =
        commit(&[Change { private, seed, ..Change::new(0, edit, ComparedRow::default()) }]).await;
    let sent =
        seed.filter(|_| outcome.is_ok()).and_then(|seed| tag_secret(&seed, holders.first()?));
    outcome.err().filter(|error| !error.is_conflict()).map_or(Ok(()), Err)?;

    for _ in 0..TRIES {
        if !host.compare(record_type, &no_rows).await?.secret_missing {
            return Ok(sent);
        }
        host.pause().await;
    }
    Err(Error::Node("no secret of the holders yet; try again"))
}

/// Returns the fixed content of a secret's record. The secret itself comes from the content's
/// random seed.
fn secret() -> Content {
    Content::from_json(&json!({"secret": true}))
}

fn tag_secret(seed: &Hash, holder: &Name) -> Option<TagSecret> {
    let any_author = Identity::new(holder.clone(), holder.clone());
    TagSecret::of(&PrivateContent::new(any_author, *seed.as_bytes(), secret()))
}

/// Completes a creation that was compared before its holders had this secret.
pub(crate) fn with_tag(mut change: Change, secret: &TagSecret, rules: &KeyRules) -> Option<Change> {
    change.private.keyed = Some(PrivateEdit::Create { tag: secret.tag(&id_of(&change, rules)?) });
    Some(change)
}

fn id_of(change: &Change, rules: &KeyRules) -> Option<RecordId> {
    let record_type = change.edit.record_type.clone();
    let name = change.name.as_ref()?;
    if rules.common {
        return Some(RecordId { record_type, key: name.clone(), owner: None });
    }
    let (key, owner) = split_owner(name)?;
    Some(RecordId { record_type, key: key.into(), owner: Some(owner) })
}

pub(crate) fn check_holders<E>(changes: &[Change]) -> Result<(), E> {
    let mut all =
        changes.iter().filter(|change| change.is_private()).map(|change| &change.private.holders);
    let Some(first) = all.next() else { return Ok(()) };
    let Some(other) = all.find(|other| *other != first) else { return Ok(()) };

    let first = listed(first);
    let other = listed(other);
    let detail = format!(
        "records for {first} and for {other} cannot share a transaction; send them separately"
    );
    Err(Error::refused("wrong-holders", detail))
}

/// The operation that makes these changes, and the contents of its private records. Use a random
/// `seed` only once.
pub fn build<E>(
    changes: &[Change],
    author: &Identity,
    seed: &Hash,
) -> Result<(Operation, Vec<PrivateContent>), E> {
    check_holders::<E>(changes)?;

    let mut records = Vec::new();
    let mut contents = Vec::new();
    for (change, at) in changes.iter().filter(|change| change.is_private()).zip(0..) {
        let Change { edit, private, seed: chosen, label, .. } = change;
        let record = record_of(edit, private).ok_or(Error::Node("another revision"))?;
        let mut seed = *chosen.unwrap_or_else(|| derived(seed, at)).as_bytes();
        if let Some(label) = label {
            label.write_into(&mut seed);
        }

        let content = PrivateContent::new(author.clone(), seed, record);
        let content = content.with_attachments(attachments(private, &edit.documents));
        let record = private.record(&edit.record_type, content.root().map_err(Error::unfit)?);
        records.push(PrivateRecord { deadline: deadline(private, changes), ..record });
        contents.push(content);
    }

    let edits =
        changes.iter().filter(|change| !change.is_private()).map(|change| change.edit.clone());
    Ok((Operation::revising(edits.collect(), records), contents))
}

/// Returns each private record of an operation as an edit, with the content that it replaces. An
/// item is `None` if the record has no key or no content, or the node cannot compare it. The node
/// receives the contents, so it must belong to the user's organisation.
pub async fn edits_of<'a, H: Host>(
    (host, types): (&H, &KeyedTypes),
    operation: &Operation,
    contents: impl IntoIterator<Item = &'a PrivateContent>,
) -> Result<Vec<Option<Edit>>, H::Error> {
    let records = operation.private_records();
    let mut edits = vec![None; records.len()];
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    let contents: Vec<_> = contents.into_iter().collect();
    for (at, (private, content)) in records.iter().zip(&contents).enumerate() {
        edits[at] = creation(private, content);
        let Some((name, keyed)) = private.record_type.as_ref().zip(private.keyed) else { continue };
        let (Some(rules), revision @ Some(_)) = (types.get(name), keyed.replaces()) else {
            continue;
        };

        // The tag does not tell whose record it is, so each holder is tried.
        let owners = if private.first_holders.is_empty() {
            &private.holders
        } else {
            &private.first_holders
        };
        let owners =
            [None].into_iter().chain(owners.iter().filter(|_| !rules.common).cloned().map(Some));
        let rows =
            owners.map(|owner| (at, SheetRow { content: content.record.clone(), revision, owner }));

        let cancel = matches!(keyed, PrivateEdit::Cancel { .. });
        // The record's previous type version is unknown, too. If that version refuses the content,
        // the edit may be an upgrade, so the version in its consent is tried next.
        let named = private
            .consent
            .as_ref()
            .map(|consent| consent.terms)
            .filter(|version| *version > 0 && !cancel);
        for version in BTreeSet::from([None, named]) {
            let group = (version, name, private.holders_before(), cancel, rules.private.is_some());
            groups.entry(group).or_default().extend(rows.clone());
        }
    }

    for ((version, name, holders, cancel, private), mut tried) in groups {
        tried.retain(|(at, _)| edits[*at].is_none());
        let rows: Vec<_> = tried.iter().map(|(_, row)| row.clone()).collect();
        let skip_references = private;
        let attach = private && !cancel;
        let asked = Rows {
            rows,
            insist: true,
            cancel,
            holders,
            private,
            skip_references,
            attach,
            ..Rows::default()
        };
        let verdicts = compare_all_under(host, name, version, asked).await?;

        for (verdict, (at, row)) in verdicts.into_iter().zip(tried) {
            let is_it = verdict.private.is_some_and(|fields| fields.keyed == records[at].keyed);
            let Some(current) = verdict.current.filter(|_| is_it) else { continue };
            let before = current.consent.as_deref().cloned();
            let consent =
                records[at].consent.clone().map(|after| EditConsent { before, after }.into());
            let documents = contents[at].attachments.clone();
            edits[at] = Some(Edit {
                content: (!cancel).then_some(row.content),
                consent,
                documents,
                ..replacement(&current, None)
            });
        }
    }

    Ok(edits)
}

/// Returns a private record as an edit, if it is a creation. This needs no node.
pub fn creation(private: &PrivateRecord, content: &PrivateContent) -> Option<Edit> {
    let name = private
        .record_type
        .clone()
        .filter(|_| matches!(private.keyed, Some(PrivateEdit::Create { .. })))?;
    let consent = private.consent.clone().map(|after| EditConsent { before: None, after }.into());
    Some(Edit { consent, ..Edit::create(name, content.record.clone()) })
}

/// Chooses the deadline to sign. All members see it, so the distant deadline for proposals is used
/// only if the transaction may wait for people. For a public edit that is unknown, so it is
/// assumed.
pub(crate) fn deadline(fields: &PrivateFields, changes: &[Change]) -> Option<Timestamp> {
    let may_wait = |change: &Change| !change.waits_for.is_empty() || !change.is_private();
    fields.proposal_deadline.filter(|_| changes.iter().any(may_wait)).or(fields.deadline)
}

/// Derives a seed that reveals neither `seed` nor the other seeds derived from it.
pub(crate) fn derived(seed: &Hash, number: u64) -> Hash {
    sha256(&[seed.as_bytes(), &number.to_be_bytes()])
}

/// The new files, and the earlier ones that a joining holder gets.
pub(crate) fn attachments(fields: &PrivateFields, new: &[Attachment]) -> Vec<Attachment> {
    let kept = fields.attachments.iter().filter(|old| new.iter().all(|file| file.name != old.name));
    kept.chain(new).cloned().collect()
}

/// Returns the content to sign for an edit. `None` unless `fields`, which come from a node,
/// describe the same change as the edit.
fn record_of(edit: &Edit, fields: &PrivateFields) -> Option<Content> {
    let keyed = fields
        .keyed
        .filter(|keyed| *keyed != PrivateEdit::Secret || edit.content == Some(secret()));
    let keyed = keyed.filter(|keyed| keyed.replaces() == edit.replaces)?;
    content_of(edit)
        .filter(|_| matches!(keyed, PrivateEdit::Cancel { .. }) == edit.content.is_none())
}

/// Returns the content of an edit's private record. A cancellation repeats the content that it
/// replaces.
pub(crate) fn content_of(edit: &Edit) -> Option<Content> {
    edit.content.clone().or_else(|| edit.before.clone())
}
