//! Proposes changes, and recognises those that were proposed before. The nodes know which rows
//! wait, and which were declined or committed, so this needs no journal. Loads and upgrades call
//! it.

use std::{cell::OnceCell, collections::BTreeMap};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use minidlt_core::{
    private::Attachment,
    types::{Hash, Identity},
};
use minidlt_rules::{keyed::terms_of, withdrawal::Withdrawal};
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

/// A change and a row of a proposal have the same fingerprint if they do the same.
type Fingerprint = [u8; 32];

/// Whether the type of some records has a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Records {
    Keyed,
    Unkeyed,
}

/// Whether a proposal that is too large may be sent as two. A replacement must stay single.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Halving {
    Allowed,
    Forbidden,
}

/// A proposal that already holds some of the user's rows.
pub struct EarlierProposal {
    /// The proposal, as the node lists it.
    pub proposal: Value,
    /// The numbers of those rows. There is at least one.
    pub rows: Vec<usize>,
}

/// Makes a proposal of each part, until one fails.
pub async fn propose<E>(
    parts: Vec<&[Change]>,
    halving: Halving,
    send: impl AsyncFn(&[Change]) -> Result<(), E>,
) -> Result<(), E> {
    let first_error = OnceCell::new();
    let report = |_: &[Change], outcome| {
        if let Err(error) = outcome {
            first_error.get_or_init(|| error);
        }
    };

    let pace = Pace { at_once: UNDER_WAY, may_halve: halving == Halving::Allowed };
    send_all(parts, pace, || first_error.get().is_none(), send, report).await;
    first_error.into_inner().map_or(Ok(()), Err)
}

/// Takes out the changes that the author's earlier proposals hold, and returns those proposals.
/// Equal rows count separately. `withdrawals` name the proposals that end, although the node may
/// still list them. `reveal` restores the hidden fields of a record.
pub async fn skip_proposed<H: Host>(
    host: &H,
    sheet: &Sheet,
    author: &Identity,
    records: Records,
    changes: &mut Vec<Change>,
    withdrawals: &[Withdrawal],
    reveal: impl Fn(&Value) -> Value,
) -> Result<Vec<EarlierProposal>, H::Error> {
    let withdrawn: Vec<_> = withdrawals.iter().map(|it| json!(it.proposal)).collect();
    let mut proposals = list_earlier(host, sheet, author, records).await?;
    proposals.retain(|proposal| !withdrawn.contains(&proposal["id"]));

    let fingerprints: Vec<_> = stream::iter(&proposals)
        .map(|proposal| proposal_fingerprints(host, proposal, &reveal))
        .buffered(UNDER_WAY)
        .try_collect()
        .await?;

    let mut positions = BTreeMap::<Fingerprint, Vec<usize>>::new();
    for (position, rows) in fingerprints.into_iter().enumerate() {
        for row in rows {
            positions.entry(row).or_default().push(position);
        }
    }

    let mut earlier: Vec<_> =
        proposals.into_iter().map(|proposal| EarlierProposal { proposal, rows: vec![] }).collect();
    changes.retain(|change| {
        // The last proposal is matched first, so one that waits wins over one that has ended.
        let candidates = positions.get_mut(&change_fingerprint(change, sheet, records));
        let Some(position) = candidates.and_then(Vec::pop) else { return true };
        earlier[position].rows.push(change.row);
        false
    });

    earlier.retain(|proposal| !proposal.rows.is_empty());
    Ok(earlier)
}

/// Lists the proposals whose rows are not proposed again: the ended ones, then those that wait.
async fn list_earlier<H: Host>(
    host: &H,
    sheet: &Sheet,
    author: &Identity,
    records: Records,
) -> Result<Vec<Value>, H::Error> {
    let author = json!(author);
    let waiting =
        list(host, "/v1/proposals?folder=yours", |proposal| proposal["author"] == author).await?;
    if sheet.options.force {
        return Ok(waiting);
    }

    let is_wanted = |proposal: &Value| {
        // Records without a key may have signed another's proposal instead.
        let has_endorsed = records == Records::Unkeyed
            && items(&proposal["endorsers"]).any(|endorser| *endorser == author);
        if proposal["author"] != author && !has_endorsed {
            return false;
        }

        match proposal["ended"]["outcome"].as_str() {
            Some("declined") => !sheet.options.repeat_declined,
            // The ledger itself knows committed keyed records.
            Some("committed") => records == Records::Unkeyed,
            _ => false,
        }
    };

    let mut proposals = list(host, "/v1/proposals?folder=ended", is_wanted).await?;
    proposals.extend(waiting);
    Ok(proposals)
}

/// Returns the wanted proposals from all pages of a list.
pub(crate) async fn list<H: Host>(
    host: &H,
    path: &str,
    is_wanted: impl Fn(&Value) -> bool,
) -> Result<Vec<Value>, H::Error> {
    let mut proposals = Vec::new();
    for_each_proposal(host, path, |proposal| {
        if is_wanted(proposal) {
            proposals.push(proposal.clone());
        }
        Ok(())
    })
    .await?;
    Ok(proposals)
}

/// Returns the fingerprint that [`proposal_fingerprints`] finds once this change is proposed.
fn change_fingerprint(change: &Change, sheet: &Sheet, records: Records) -> Fingerprint {
    let Change { edit, private, .. } = change;
    let new_files = match records {
        Records::Keyed => &edit.documents,
        Records::Unkeyed => &sheet.options.attachments,
    };
    let holders =
        if change.is_private() { Some(&private.holders) } else { sheet.options.holders.as_ref() };

    let row = if let Some(holders) = holders {
        let files = files_or_null(&attachments(private, new_files));
        json!([edit.record_type, holders, private.keyed, files, edit.content])
    } else {
        json!([edit.record_type, edit.owner, edit.replaces, files_or_null(new_files), edit.content])
    };

    let public_consent = edit.consent.as_ref().map(|consent| &consent.after);
    row_fingerprint(&row, terms_of(private.consent.as_ref().or(public_consent)))
}

/// Returns files as a node shows them: it leaves out an empty list.
fn files_or_null(files: &[Attachment]) -> Value {
    if files.is_empty() { Value::Null } else { json!(files) }
}

/// Returns the fingerprint of each row of a listed proposal.
async fn proposal_fingerprints<H: Host>(
    host: &H,
    listed: &Value,
    reveal: impl Fn(&Value) -> Value,
) -> Result<Vec<Fingerprint>, H::Error> {
    let proposal = whole(host, listed).await?;
    let mut fingerprints = Vec::new();

    let unkeyed = &proposal["operation"]["record"];
    for content in items(&unkeyed["contents"]) {
        let row = json!([unkeyed["type"], null, null, unkeyed["documents"], reveal(content)]);
        fingerprints.push(row_fingerprint(&row, 0));
    }

    for edit in edits(&proposal) {
        let row = ["type", "owner", "replaces", "documents", "content"].map(|field| &edit[field]);
        let version = edit["consent"]["after"]["terms"].as_u64().unwrap_or(0);
        fingerprints.push(row_fingerprint(&json!(row), version));
    }

    for (record, content) in private_rows(&proposal) {
        let files = &content["attachments"];
        let fields = reveal(&content["record"]);
        let row = json!([record["type"], record["holders"], record["keyed"], files, fields]);
        let version = record["consent"]["terms"].as_u64().unwrap_or(0);
        fingerprints.push(row_fingerprint(&row, version));
    }
    Ok(fingerprints)
}

fn row_fingerprint(row: &Value, type_version: u64) -> Fingerprint {
    fingerprint(&json!([row, type_version]))
}

/// Returns a listed proposal with the parts that a list leaves out because they are large.
pub async fn whole<H: Host>(host: &H, listed: &Value) -> Result<Value, H::Error> {
    let operation = &listed["operation"];
    let is_private = operation["private"].is_object() || operation["batch"].is_object();
    let lacks_contents = is_private && private_rows(listed).next().is_none();
    if !operation.is_null() && !lacks_contents {
        return Ok(listed.clone());
    }

    let id =
        Hash::deserialize(&listed["id"]).map_err(|_| Error::Node("a proposal without an id"))?;
    host.get(&format!("/v1/proposals/{id}?ended=true")).await
}

/// Returns the public edits of a proposal.
pub fn edits(proposal: &Value) -> impl Iterator<Item = &Value> {
    let operation = &proposal["operation"];
    items(&operation["revise"]).chain(items(&operation["batch"]["edits"]))
}

/// Returns the private records of a proposal, each with its content.
pub fn private_rows(proposal: &Value) -> impl Iterator<Item = (&Value, &Value)> {
    let operation = &proposal["operation"];
    let records = items(&operation["batch"]["private"]).chain(operation.get("private"));

    let single_content = proposal.get("content").filter(|content| !content.is_null());
    let contents = items(&proposal["contents"]).chain(single_content);
    records.zip(contents)
}

/// Returns the items of a JSON array. Any other value has none.
pub(crate) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
