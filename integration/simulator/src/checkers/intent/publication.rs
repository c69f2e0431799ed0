//! A key that an organisation holds privately becomes public only if its user insists.
//!
//! A transaction counts when it is sent: all members can read a public proposal.

use std::collections::BTreeSet;

use minidlt_protocol::transaction::Transaction;
use minidlt_sandbox::Result;

use super::command::Command;
use crate::{
    coverage::{give_up, judge},
    history::Action,
    model::{Commit, Model, Org, organisations},
    violation::{Promise, Violation},
    world::World,
};

const PUBLICATION: &str = "intent: publication";

/// The keys of one type that are private to an organisation, and what its node knows of them.
#[derive(Default)]
pub struct PrivateKeys {
    committed: BTreeSet<String>,
    /// Those of private proposals that wait.
    proposed: BTreeSet<String>,
    /// Whether the node lacks private contents.
    has_losses: bool,
    /// Whether the organisation has accepted a loss. The manual warns that such rows count as new.
    has_written_off: bool,
}

impl PrivateKeys {
    pub fn of(own: Org, record_type: &str, world: &World, model: &Model) -> Self {
        let mut keys = Self::default();
        for record in &model.records {
            if record.name.record_type == record_type && record.holders().contains(&own) {
                keys.committed.insert(record.name.key.clone());
            }
        }

        for entry in world.network.inbox.values() {
            let proposal = entry.proposal.transaction();
            if entry.proposal.holders().is_some() && is_waiting(proposal, world) {
                keys.proposed.extend(proposed_keys(proposal, own, record_type, world, model));
            }
        }

        let node = world.network.node_of(&own.name());
        keys.has_losses = node.is_ok_and(|node| !node.vault.lacking().is_empty());
        keys.has_written_off = !world.written_off(own).is_empty();
        keys
    }
}

fn is_waiting(proposal: &Transaction, world: &World) -> bool {
    let chain = &world.network.chain;
    let now = world.network.now;

    now < proposal.expires
        && !world.is_committed(&proposal.id)
        && proposal.body().is_ok_and(|body| body.network == chain.network)
        && matches!(proposal.withdrawn(&*chain.state, &chain.registry), Ok(None))
        && matches!(proposal.conflict(&*chain.state, &chain.registry, now), Ok(None))
}

fn proposed_keys(
    proposal: &Transaction,
    own: Org,
    record_type: &str,
    world: &World,
    model: &Model,
) -> Vec<String> {
    let commit = world.reveal(proposal, world.network.now, &model.definitions, model.commits);
    let records = commit.into_iter().flat_map(|commit| commit.private);

    records
        .filter(|record| record["type"] == record_type)
        .filter(|record| organisations(&record["holders"]).contains(&own))
        .filter_map(|record| Some(record["content"]["id"].as_str()?.to_owned()))
        .collect()
}

pub fn check(command: &Command, world: &World, model: &Model) -> Result<Option<Violation>> {
    let keys = &command.private_keys;
    if keys.committed.is_empty() && keys.proposed.is_empty() && command.flags.holders.is_empty() {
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

    for edit in commit.public_edits().filter(|edit| edit["replaces"].is_null()) {
        let key = edit["content"]["id"].as_str().unwrap_or_default();
        let violation = |summary| {
            Some(Promise::Intent.violation(summary, format!("{} {key}", command.record_type)))
        };
        if !flags.holders.is_empty() {
            return violation("a row with holders is published");
        }

        let is_private = keys.committed.contains(key) || keys.proposed.contains(key);
        if is_private && keys.has_written_off {
            give_up(PUBLICATION, "its organisation has accepted a loss");
            continue;
        }

        // Where no node can tell, the user's word that the rows are public is enough.
        let may_be_unknown = keys.has_losses || flags.gateway.is_some();
        let is_permitted = flags.public_only && (flags.force || may_be_unknown);
        judge(PUBLICATION);
        if is_private && !is_permitted {
            return violation(cause(command, key));
        }
    }
    None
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
