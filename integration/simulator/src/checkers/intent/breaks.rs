//! A corrected row replaces its proposal, and an old file does not propose again what its
//! organisation has corrected.

use std::sync::Arc;

use minidlt_protocol::{
    calendar::DAY_MILLIS, proposals::CORRECTION_DAYS, transaction::Transaction, types::Identity,
};
use minidlt_sandbox::Result;
use serde_json::{Value, json};

use super::command::Command;
use crate::{
    history::Action,
    model::{Commit, Model, Org},
    violation::{Promise, Violation},
    world::World,
};

/// The edits that loads have proposed, the oldest first.
#[derive(Clone, Default)]
pub struct Breaks(Vec<Arc<Amendment>>);

struct Amendment {
    proposer: Org,
    proposal: Arc<Transaction>,
    /// The disk on which its organisation kept it.
    disk: Option<Disk>,
    /// Identifies the revision that it replaces.
    subject: Value,
    /// The version of its type.
    version: Value,
    content: Value,
}

/// A node, and how often its disk has failed.
type Disk = (Identity, u32);

impl Amendment {
    /// Whether its organisation's node must still show it after its end. Nodes do not pass on what
    /// has ended, and keep its private content only for a while.
    fn is_remembered(&self, world: &World) -> bool {
        let kept_until = self.proposal.created.plus_millis(CORRECTION_DAYS * DAY_MILLIS);
        self.disk == disk_of(self.proposer, world)
            && (self.proposal.holders().is_none() || world.network.now <= kept_until)
    }
}

impl Breaks {
    pub fn check(
        &mut self,
        command: &Command,
        world: &World,
        model: &Model,
    ) -> Result<Option<Violation>> {
        if !matches!(command.action, Action::Load(_)) {
            return Ok(None);
        }

        for id in &world.last_client.sent {
            let Some(proposal) = world.network.proposal(id) else { continue };
            let proposal = Arc::new(proposal.transaction().clone());
            let commit =
                world.reveal(&proposal, world.network.now, &model.definitions, model.commits)?;

            for new in amendments(command.own, &proposal, &commit, world) {
                if !command.flags.force && self.was_corrected(&new, command, world)? {
                    let summary = "an old file revives a corrected break";
                    return Ok(Some(Promise::Intent.violation(summary, &new.content)));
                }
                if self.has_rival(&new, command, world)? {
                    let summary = "a corrected row leaves its former proposal open";
                    return Ok(Some(Promise::Repetition.violation(summary, &new.content)));
                }
                self.0.push(new.into());
            }
        }
        Ok(None)
    }

    /// Whether its author still offers other values for the same revision and state.
    fn has_rival(&self, new: &Amendment, command: &Command, world: &World) -> Result<bool> {
        let chain = &world.network.chain;
        for old in &self.0 {
            let is_rival = old.proposal.author == new.proposal.author
                && old.subject == new.subject
                && old.version == new.version
                && old.content["status"] == new.content["status"]
                && old.content != new.content;

            if is_rival
                && command.has_met(&old.proposal.id, world)
                && old.proposal.withdrawn(&*chain.state, &chain.registry)?.is_none()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether the same amendment was withdrawn, and another one proposed in its place.
    fn was_corrected(&self, new: &Amendment, command: &Command, world: &World) -> Result<bool> {
        let chain = &world.network.chain;
        let rivals =
            self.0.iter().filter(|old| old.proposer == new.proposer && old.subject == new.subject);
        let rivals: Vec<_> = rivals.collect();

        let Some((latest, earlier)) = rivals.split_last() else { return Ok(false) };
        if latest.content == new.content {
            return Ok(false);
        }

        // A client knows of a correction only from a break that its node still has.
        let is_break = latest.content["status"] == new.content["status"];
        if !is_break || !command.has_met(&latest.proposal.id, world) {
            return Ok(false);
        }

        for old in earlier.iter().filter(|old| old.content == new.content) {
            if old.is_remembered(world)
                && old.proposal.withdrawn(&*chain.state, &chain.registry)?.is_some()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

fn disk_of(member: Org, world: &World) -> Option<Disk> {
    world.home_of(member).map(|node| (node.identity.clone(), node.disk_faults))
}

fn amendments(
    proposer: Org,
    proposal: &Arc<Transaction>,
    commit: &Commit,
    world: &World,
) -> Vec<Amendment> {
    let amendment = |subject, consent: &Value, content: &Value| Amendment {
        proposer,
        proposal: proposal.clone(),
        disk: disk_of(proposer, world),
        subject,
        version: consent["terms"].clone(),
        content: content.clone(),
    };

    let mut all = Vec::new();
    for edit in commit.public_edits() {
        let key = &edit["content"]["id"];
        let subject = json!([edit["type"], edit["owner"], key, edit["replaces"]]);
        all.push(amendment(subject, &edit["consent"]["after"], &edit["content"]));
    }
    for record in &commit.private {
        let subject = json!([record["type"], record["keyed"]]);
        all.push(amendment(subject, &record["consent"], &record["content"]));
    }
    all
}
