//! The API routes that list and show proposals.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_protocol::{
    rows::Objection,
    transaction::{Endorsement, open},
    types::{Hash, Identity},
};
use serde_json::{Value, json};

use crate::{
    error::Result,
    network::{Gateway, InboxEntry, Network},
};

/// Lists the proposals of a folder. Without one, it lists all that wait.
pub(super) fn list(
    network: &mut Network,
    gateway: &Gateway,
    user: &Identity,
    folder: Option<&str>,
) -> Result<Value> {
    network.review_inbox()?;
    let entries = if folder == Some("ended") { &network.ended } else { &network.inbox };

    let mut listed = Vec::new();
    for entry in entries.values() {
        let is_in_folder = match folder {
            None | Some("ended") => true,
            Some("yours") => entry.proposal.transaction().author == *user,
            Some(_) => false,
        };
        if is_in_folder && is_visible(entry, gateway, user) {
            listed.push(show(network, user, entry)?);
        }
    }
    Ok(json!({"proposals": listed}))
}

pub(super) fn find(
    network: &mut Network,
    gateway: &Gateway,
    user: &Identity,
    id: &Hash,
    may_have_ended: bool,
) -> Result<Option<Value>> {
    let entry = if may_have_ended {
        network.inbox.get(id).or(network.ended.get(id))
    } else {
        network.review_inbox()?;
        network.inbox.get(id)
    };

    match entry {
        Some(entry) if is_visible(entry, gateway, user) => show(network, user, entry).map(Some),
        _ => Ok(None),
    }
}

fn is_visible(entry: &InboxEntry, gateway: &Gateway, user: &Identity) -> bool {
    match gateway {
        Gateway::Own => entry.proposal.is_for(&user.organisation),
        Gateway::Foreign(_) => entry.proposal.holders().is_none(),
    }
}

fn show(network: &Network, user: &Identity, entry: &InboxEntry) -> Result<Value> {
    let transaction = entry.proposal.transaction();
    let (signed, body) = open(transaction.bytes.as_slice())?;
    let endorsements = signed.endorsements.iter().map(|Endorsement { endorser, signature }| {
        json!({"endorser": endorser, "signature": STANDARD.encode(signature.as_bytes())})
    });

    let mut shown = json!({
        "id": transaction.id,
        "author": transaction.author,
        "endorsers": entry.proposal.endorsers().collect::<Vec<_>>(),
        "asks_you": entry.asks(user, network),
        "operation": body.operation,
        "contents": *entry.contents,
        "transaction": {
            "body": STANDARD.encode(&signed.body),
            "signature": STANDARD.encode(signed.signature.as_bytes()),
            "endorsements": Value::from_iter(endorsements),
        },
    });
    if let Some(ending) = entry.proposal.ending() {
        shown["ended"] = json!(ending);
        return Ok(shown);
    }

    let registry = &network.chain.registry;
    let conflict = transaction.conflict(&*network.chain.state, registry, network.now)?;
    let refusal = network.check_effect(transaction).err().or(conflict);
    shown["waits_for"] = json!(transaction.waits_for(&transaction.explain(registry)));
    shown["refusal"] = json!(refusal.as_ref().map(Objection::from));
    Ok(shown)
}
