//! Private keyed records. A node of the user's own organisation provides their tags, and says who must sign.

use std::collections::BTreeSet;

use minidlt_core::{content::Content, types::Name};
use minidlt_rules::{
    keyed::Edit,
    private::PrivateEdit,
    rows::{Objection, PrivateFields, RowStatus, Rows, SheetRow},
};
use serde_json::json;

use crate::{
    error::{Error, Result},
    host::{Host, compare_all},
    sheet::{Change, replaced},
};

/// Limit: how often a node is asked whether it has the holders' secret, after that was submitted.
const TRIES: u32 = 30;

/// All holders, in order, of a record that a member of `own` shares with `others`.
pub fn holders(own: &Name, others: &[Name]) -> Vec<Name> {
    BTreeSet::from_iter(others.iter().chain([own])).into_iter().cloned().collect()
}

/// Commits a secret for the tags of a type, unless the holders have one. Of several at once, the first counts.
pub async fn agree_on_secret<H: Host, T>(
    host: &H,
    (record_type, holders): (&Name, &[Name]),
    commit: impl AsyncFnOnce(Content, PrivateFields) -> Result<T, H::Error>,
) -> Result<(), H::Error> {
    let no_rows = Rows { holders: holders.to_vec(), ..Rows::default() };
    if !host.compare(record_type, &no_rows).await?.secret_missing {
        return Ok(());
    }
    // The content's random seed is the secret.
    let fields = PrivateFields { keyed: Some(PrivateEdit::Secret), needs: None };
    let outcome = commit(Content::from_json(&json!({"secret": true})), fields).await;
    outcome.err().filter(|error| !error.is_conflict()).map_or(Ok(()), Err)?;
    for _ in 0..TRIES {
        if !host.compare(record_type, &no_rows).await?.secret_missing {
            return Ok(());
        }
        host.pause().await;
    }
    Err(Error::Node("no secret of the holders yet; try again"))
}

/// Has the node check an amendment or a cancellation, of a public record if there are no holders.
pub async fn check_edit<H: Host>(host: &H, holders: &[Name], edit: Edit) -> Result<Change, H::Error> {
    let refused =
        |kind: &str, detail: &str| Objection { kind: kind.into(), detail: detail.into(), ..Objection::default() };
    let content = content_of(&edit).ok_or_else(|| Error::Refused(refused("bad-request", "it has no content")))?;
    let rows = vec![SheetRow { content, revision: edit.replaces, owner: edit.owner.clone() }];
    let asked =
        Rows { rows, insist: true, cancel: edit.content.is_none(), holders: holders.to_vec(), ..Rows::default() };
    let verdict = compare_all(host, &edit.record_type, asked).await?.remove(0);
    if replaced(&verdict) == Some(edit.replaces.unwrap_or(0)) {
        return Ok(Change::new(0, edit, verdict));
    }
    Err(Error::Refused(verdict.refusal.unwrap_or_else(|| match verdict.status {
        RowStatus::Unchanged => refused("no-change", "it already has this content"),
        RowStatus::Cancelled => refused("record-cancelled", "it was cancelled"),
        _ => refused("stale-revision", "it has changed meanwhile; read it again"),
    })))
}

/// The record to sign for an edit. `None` unless the fields, which come from a node, do the same as the edit.
pub fn record_of(edit: &Edit, fields: &PrivateFields) -> Option<Content> {
    let keyed = fields.keyed.filter(|keyed| *keyed != PrivateEdit::Secret && keyed.replaces() == edit.replaces)?;
    content_of(edit).filter(|_| matches!(keyed, PrivateEdit::Cancel { .. }) == edit.content.is_none())
}

/// A cancellation repeats the content that it replaces.
fn content_of(edit: &Edit) -> Option<Content> {
    edit.content.clone().or_else(|| edit.before.clone())
}
