//! How several commands show what nodes answer.

use minidlt_client::{
    api::blocks::BlockOutline,
    keyed::{Keys, listed},
    time::rfc3339,
};
use minidlt_protocol::{
    draft::Draft,
    genesis::Recovery,
    keyed::Edit,
    types::{Hash, Height, Identity, Name, Timestamp},
};
use minidlt_wire::{AnyBlock, BlockIds, RevisionStatus, StateValue};
use serde::{Deserialize as _, Serialize};
use serde_json::{Value, json};

use crate::say::one_line;

/// A file that belongs to a public record.
pub fn document(name: &str, bytes: u64, sha256: &Hash) -> String {
    format!("document {}, {bytes} bytes, SHA-256 {sha256}", one_line(name))
}

pub fn block_line(block: &BlockOutline) -> String {
    match block {
        AnyBlock::Block(block) => {
            let line = line(
                block.height,
                block.hash,
                block.content.len(),
                Some(&block.proposer),
                block.created,
            );
            line + &recovery_note(block.recovery.as_ref())
        }
        AnyBlock::Genesis(block) => {
            line(block.height, block.hash, block.content.len(), None, block.created)
        }
    }
}

pub fn ids_line(block: &BlockIds) -> String {
    line(block.height, block.hash, block.ids.len(), block.proposer.as_ref(), block.created)
        + &recovery_note(block.recovery.as_ref())
}

/// What the first block after a recovery says of it.
fn recovery_note(recovery: Option<&Recovery>) -> String {
    let Some(Recovery { after, without, .. }) = recovery else { return String::new() };
    let lost = without.iter().map(Identity::to_string).collect::<Vec<_>>().join(", ");
    let lost = if lost.is_empty() { lost } else { format!(" without {lost}") };
    format!("  first block after a recovery{lost}; the network's id is now {after}")
}

fn line(
    height: Height,
    hash: Hash,
    transactions: usize,
    proposer: Option<&Identity>,
    created: Timestamp,
) -> String {
    let proposer = proposer.map_or_else(|| "genesis".into(), Identity::to_string);
    format!("{height:>8}  {hash}  {transactions:>5} transactions  {proposer}  {}", rfc3339(created))
}

/// Most edits of a transaction that are told.
const TOLD_EDITS: usize = 10;

/// The edits of a transaction in words: those at these places, or all if there are none. Those that
/// `revisions` has, in the same order, are marked if they are superseded. `None` for another
/// operation.
pub fn edits_told(
    transaction: &Value,
    places: &[usize],
    revisions: &[RevisionStatus],
    keys: &Keys,
) -> Option<Vec<String>> {
    let edits = Vec::<Edit>::deserialize(edits_of(transaction)?).ok()?;
    let author = Identity::deserialize(&transaction["author"]).ok()?;
    let edits: Vec<&Edit> = if places.is_empty() {
        edits.iter().collect()
    } else {
        places.iter().filter_map(|at| edits.get(*at)).collect()
    };
    let lines = edits.into_iter().enumerate().map(|(nth, edit)| {
        let since = revisions
            .get(nth)
            .and_then(superseded)
            .map(|how| format!(" ({how})"))
            .unwrap_or_default();
        keys.tell(edit, &author.organisation) + &since
    });
    Some(listed(lines, TOLD_EDITS))
}

/// What an organisation pays and receives by a transaction, whose private records make these edits.
pub fn payments(
    (draft, private): (&Draft, &[Option<Edit>]),
    organisation: &Name,
    keys: &Keys,
) -> Vec<String> {
    match keys.catalog().payments_of(draft, private, organisation) {
        Ok(payments) => payments.into_iter().map(|payment| one_line(&payment.text)).collect(),
        Err(error) => vec![one_line(&format!("this moves amounts that cannot be shown: {error}"))],
    }
}

/// The public edits of a transaction, also in a batch.
pub fn edits_of(transaction: &Value) -> Option<&Value> {
    transaction["operation"]
        .get("revise")
        .or_else(|| transaction["operation"]["batch"].get("edits"))
}

/// What has become of a revision, if it is no longer current.
pub fn superseded(
    RevisionStatus { revision, current, cancelled, .. }: &RevisionStatus,
) -> Option<String> {
    let how = if *cancelled { ", which cancelled the record" } else { "" };
    (current > revision).then(|| format!("superseded by revision {current}{how}"))
}

/// The value of a contract's key, on one line.
pub fn value_text(value: &StateValue) -> String {
    match value {
        StateValue::Text(text) => one_line(text),
        StateValue::Base64(text) => format!("base64:{text}"),
        StateValue::Removed(_) => "(removed)".into(),
    }
}

/// The word that the API has for a variant.
pub fn word(variant: impl Serialize) -> String {
    json!(variant).as_str().unwrap_or_default().into()
}
