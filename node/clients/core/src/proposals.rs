//! Proposes changes, and recognises those that were proposed before. The nodes know which rows
//! wait, and which were declined or committed, so this needs no journal.

use std::{cell::RefCell, collections::BTreeMap};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use minidlt_core::types::{Hash, Identity};
use minidlt_rules::keyed::terms_of;
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::{
    batches::{Pace, send_all},
    differences::fingerprint,
    error::{Error, Result},
    host::{Host, for_each_proposal},
    private::attachments,
    sheet::{Change, Sheet},
};

/// Limit: most proposals about which one command asks a node at one time.
pub const UNDER_WAY: usize = 4;

/// Makes a proposal of each part, until one fails. A replacement must stay a single proposal.
pub async fn propose<E>(
    parts: Vec<&[Change]>,
    is_replacement: bool,
    send: impl AsyncFn(&[Change]) -> Result<(), E>,
) -> Result<(), E> {
    let ended = RefCell::new(Ok(()));
    let report = |_: &[Change], outcome| drop(ended.replace(ended.replace(Ok(())).and(outcome)));
    send_all(
        parts,
        Pace { at_once: UNDER_WAY, may_halve: !is_replacement },
        || ended.borrow().is_ok(),
        send,
        report,
    )
    .await;
    ended.into_inner()
}

/// Takes out the changes that the author's earlier proposals hold. Returns each such proposal, as
/// the node lists it, with its rows. Equal rows count separately. `reveal` restores the hidden
/// fields of a record.
pub async fn skip_proposed<H: Host>(
    (host, sheet): (&H, &Sheet),
    (author, is_keyed): (&Identity, bool),
    changes: &mut Vec<Change>,
    reveal: impl Fn(&Value) -> Value,
) -> Result<Vec<(Value, Vec<usize>)>, H::Error> {
    let author = json!(author);
    let mut own = list(host, "/v1/proposals?folder=yours", |one| one["author"] == author).await?;
    if !sheet.options.force {
        // The ledger itself knows committed keyed records. A file with a single record is never
        // half done.
        let may_be_half_done = changes.len() > 1 && !is_keyed;
        let counts = |outcome: &Value| {
            (outcome == "declined" && !sheet.options.repeat_declined)
                || (outcome == "committed" && may_be_half_done)
        };
        // Records without a key may have signed another's proposal instead.
        let is_own = |one: &Value| {
            one["author"] == author
                || (!is_keyed && items(&one["endorsers"]).any(|it| *it == author))
        };
        let ended = list(host, "/v1/proposals?folder=ended", |one| {
            is_own(one) && counts(&one["ended"]["outcome"])
        });
        // The last ones are matched first.
        own.splice(..0, ended.await?);
    }
    let held = stream::iter(&own).map(|listed| held_by(host, listed, &reveal)).buffered(UNDER_WAY);
    let mut proposed = BTreeMap::<_, Vec<usize>>::new();
    let mut found = vec![Vec::new(); own.len()];
    for (at, rows) in held.try_collect::<Vec<_>>().await?.into_iter().enumerate() {
        rows.into_iter().for_each(|row| proposed.entry(row).or_default().push(at));
    }
    changes.retain(|Change { row, edit, private, .. }| {
        let holders = Some(&private.holders).filter(|holders| !holders.is_empty());
        let new = if is_keyed { &edit.documents } else { &sheet.options.attachments };
        let files = Some(new).filter(|files| !files.is_empty());
        let terms = match holders.or(sheet.options.holders.as_ref()) {
            Some(holders) => {
                let files = Some(attachments(private, new)).filter(|files| !files.is_empty());
                json!([edit.record_type, holders, private.keyed, files, edit.content])
            }
            None => json!([edit.record_type, edit.owner, edit.replaces, files, edit.content]),
        };
        let version = terms_of(
            private.consent.as_ref().or(edit.consent.as_ref().map(|consent| &consent.after)),
        );
        proposed
            .get_mut(&fingerprint(&json!([terms, version])))
            .and_then(Vec::pop)
            .inspect(|at| found[*at].push(*row))
            .is_none()
    });
    Ok(own.into_iter().zip(found).filter(|(_, rows)| !rows.is_empty()).collect())
}

pub(crate) async fn list<H: Host>(
    host: &H,
    path: &str,
    is_wanted: impl Fn(&Value) -> bool,
) -> Result<Vec<Value>, H::Error> {
    let mut all = Vec::new();
    let add = |one: &Value| {
        all.extend(is_wanted(one).then(|| one.clone()));
        Ok(())
    };
    for_each_proposal(host, path, add).await?;
    Ok(all)
}

/// The fingerprint of each row of a proposal.
async fn held_by<H: Host>(
    host: &H,
    listed: &Value,
    reveal: impl Fn(&Value) -> Value,
) -> Result<Vec<[u8; 32]>, H::Error> {
    let whole = whole(host, listed).await?;
    let record = &whole["operation"]["record"];
    let of_record =
        |content| json!([record["type"], null, null, record["documents"], reveal(content)]);
    let of_edit = |edit: &Value| {
        json!(["type", "owner", "replaces", "documents", "content"].map(|part| &edit[part]))
    };
    let of_private = |(private, held): (&Value, &Value)| {
        json!([
            private["type"],
            private["holders"],
            private["keyed"],
            held["attachments"],
            reveal(&held["record"])
        ])
    };
    let rows = record["contents"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|content| (of_record(content), None));
    let rows = rows.chain(
        edits(&whole).map(|edit| (of_edit(edit), edit["consent"]["after"]["terms"].as_u64())),
    );
    let rows = rows.chain(
        private_rows(&whole).map(|row| (of_private(row), row.0["consent"]["terms"].as_u64())),
    );
    Ok(rows.map(|(terms, version)| fingerprint(&json!([terms, version.unwrap_or(0)]))).collect())
}

/// A listed proposal with what a list leaves out because it is large.
pub async fn whole<H: Host>(host: &H, listed: &Value) -> Result<Value, H::Error> {
    let operation = &listed["operation"];
    let is_private = operation["private"].is_object() || operation["batch"].is_object();
    if !operation.is_null() && (!is_private || private_rows(listed).next().is_some()) {
        return Ok(listed.clone());
    }
    let id =
        Hash::deserialize(&listed["id"]).map_err(|_| Error::Node("a proposal without an id"))?;
    host.get(&format!("/v1/proposals/{id}?ended=true")).await
}

pub fn edits(proposal: &Value) -> impl Iterator<Item = &Value> {
    items(&proposal["operation"]["revise"]).chain(items(&proposal["operation"]["batch"]["edits"]))
}

/// The private records of a proposal, each with its content.
pub fn private_rows(proposal: &Value) -> impl Iterator<Item = (&Value, &Value)> {
    let records = items(&proposal["operation"]["batch"]["private"])
        .chain(proposal["operation"].get("private"));
    records.zip(
        items(&proposal["contents"])
            .chain(proposal.get("content").filter(|content| !content.is_null())),
    )
}

pub(crate) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
