//! Nothing is public unless its type or its user says so, and no stranger can make a member say it.
//!
//! A transaction counts when it is sent: all members can read a public proposal.

use minidlt_protocol::transaction::Transaction;
use minidlt_sandbox::{Error, Result};

use super::command::Command;
use crate::{
    coverage::{give_up, judge},
    history::Action,
    model::{Commit, Model},
    violation::{Promise, Violation},
    world::World,
};

const PUBLICATION: &str = "intent: publication";
const REFUSALS: &str = "intent: refusals to publish";

/// The kinds of refusal by which a client says that a row may not be published.
const REFUSAL_KINDS: [&str; 2] = ["held-privately", "may-be-private"];

pub fn check(command: &Command, world: &World, model: &Model) -> Result<Option<Violation>> {
    let keys = &command.private_keys;
    let has_private = keys.has_signed || !keys.committed.is_empty() || !keys.proposed.is_empty();
    if !has_private && command.flags.holders.is_empty() {
        return Ok(None);
    }

    for id in &world.last_client.sent {
        let Some(transaction) = world.sent_transaction(id) else { continue };
        let commit =
            world.reveal(&transaction, world.network.now, &model.definitions, model.commits)?;
        if let Some(violation) = check_transaction(command, &commit) {
            return Ok(Some(violation));
        }
    }
    Ok(None)
}

fn check_transaction(command: &Command, commit: &Commit) -> Option<Violation> {
    let Command { flags, private_keys: keys, .. } = command;

    for edit in commit.public_edits().filter(|edit| !edit["content"].is_null()) {
        let key = edit["content"]["id"].as_str().unwrap_or_default();
        let violation = |summary| {
            Some(Promise::Intent.violation(summary, format!("{} {key}", command.record_type)))
        };
        if !flags.holders.is_empty() {
            return violation("a row with holders is published");
        }
        if keys.has_signed && !flags.public_only {
            return violation("a row is published unasked, in a type with signed private records");
        }
        if !edit["replaces"].is_null() {
            continue;
        }

        let is_private = keys.committed.contains(key) || keys.proposed.contains(key);
        if is_private && keys.has_written_off {
            give_up(PUBLICATION, "its organisation has accepted a loss");
            continue;
        }

        // The user's word is enough for a key that was only received, and where no node can tell.
        let may_be_unknown = keys.has_losses || flags.gateway.is_some();
        let needs_force = keys.signed.contains(key) && !may_be_unknown;
        let is_permitted = flags.public_only && (flags.force || !needs_force);
        judge(PUBLICATION);
        if is_private && !is_permitted {
            return violation(cause(command, key));
        }
    }
    None
}

/// Records that an organisation has only received must stop no row that is said to be public, and
/// no other row unless it may have their key.
pub fn check_refusal(
    command: &Command,
    result: &Result<()>,
    world: &World,
    model: &Model,
) -> Option<Violation> {
    let Err(Error::Refusal(refusal)) = result else { return None };
    let Action::Load(load) = &command.action else { return None };
    let definition = model.definitions.types.get(&load.record_type)?;
    if !REFUSAL_KINDS.contains(&refusal.kind.as_str()) || definition.keyed.private.is_some() {
        return None;
    }

    let network = &world.network;
    let has_private = |transaction: &&Transaction| {
        let mut types = transaction.private_records().iter().flat_map(|it| &it.record_type);
        types.any(|name| name.as_str() == load.record_type)
    };
    let known: Vec<_> = network.nodes.values().flat_map(|node| node.proposals.all()).collect();
    let proposals = known.iter().map(|proposal| proposal.transaction()).filter(has_private);
    let committed = network.chain.blocks.iter().flat_map(|block| &block.transactions);
    let committed = committed.map(|shared| &***shared).filter(has_private);

    let mut signers = committed.chain(proposals).flat_map(Transaction::signed_by);
    let users = &network.chain.registry.users;
    if signers.any(|signer| signer.organisation == command.own.name() && users.contains_key(signer))
    {
        return None;
    }

    let keys = &command.private_keys;
    let mut given = load.rows.iter().filter_map(|row| row.text("/id"));
    let waiting = network.waiting_proposals();
    let may_have_key = waiting.values().any(|proposal| has_private(&proposal.transaction()))
        || given.any(|key| keys.committed.contains(key));
    let may_be_unknown = keys.has_losses || load.flags.gateway.is_some() || command.has_rivals;
    if !load.flags.public_only && (may_have_key || may_be_unknown || keys.has_written_off) {
        give_up(REFUSALS, "a row may have a received key");
        return None;
    }
    Some(Promise::Intent.violation("a received record stops a public load", &load.record_type))
}

/// Names the circumstance of a publication, so that shortening a history preserves it.
fn cause(command: &Command, key: &str) -> &'static str {
    let Command { action, flags, private_keys: keys, .. } = command;

    if matches!(action, Action::SingleEdit(_)) {
        "a library's edit publishes a private key"
    } else if flags.force {
        "force alone publishes a private key"
    } else if flags.gateway.is_some() {
        "another member's node publishes a private key"
    } else if !keys.committed.contains(key) {
        "a load publishes the key of a private proposal"
    } else if keys.has_losses {
        "a node with losses publishes a private key"
    } else {
        "a load publishes a private key"
    }
}
