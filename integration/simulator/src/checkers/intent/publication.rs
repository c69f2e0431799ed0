//! A key that an organisation holds privately becomes public only if its user insists.
//!
//! A transaction counts when it is sent: all members can read a public proposal.

use minidlt_sandbox::Result;

use super::command::Command;
use crate::{
    coverage::{give_up, judge},
    history::Action,
    model::{Commit, Model},
    violation::{Promise, Violation},
    world::World,
};

const PUBLICATION: &str = "intent: publication";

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
        let needs_force = keys.signed.contains(key) && !may_be_unknown;
        let is_permitted = flags.public_only && (flags.force || !needs_force);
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
