//! The keys that are private to an organisation when a command begins.

use std::collections::BTreeSet;

use minidlt_protocol::transaction::Transaction;

use crate::{
    model::{Model, Org, Role, organisations},
    world::World,
};

/// The keys of one type that are private to an organisation, and what its node knows of them.
#[derive(Default)]
pub struct PrivateKeys {
    pub committed: BTreeSet<String>,
    /// Those of private proposals that wait.
    pub proposed: BTreeSet<String>,
    /// Those of both kinds that its users have signed, and not only received.
    pub signed: BTreeSet<String>,
    /// Whether its users have signed a committed private record of the type.
    pub has_signed: bool,
    /// Whether the node lacks private contents.
    pub has_losses: bool,
    /// Whether the organisation has accepted a loss. The manual warns that such rows count as new.
    pub has_written_off: bool,
}

impl PrivateKeys {
    pub fn of(own: Org, record_type: &str, world: &World, model: &Model) -> Self {
        let mut keys = Self::default();
        for record in &model.records {
            if record.name.record_type != record_type {
                continue;
            }

            let mut private = record.revisions.iter().filter(|revision| revision.private.is_some());
            let user = own.member(Role::Submitter);
            let is_signed = private.any(|revision| user.is_among(&revision.origin.signers));
            keys.has_signed |= is_signed;
            if record.holders().contains(&own) {
                keys.committed.insert(record.name.key.clone());
                keys.signed.extend(is_signed.then(|| record.name.key.clone()));
            }
        }

        let node = world.network.node_of(&own.name());
        keys.has_losses = node.is_ok_and(|node| !node.vault.lacking().is_empty());
        keys.has_written_off = !world.written_off(own).is_empty();

        // A node with losses must reckon with the proposals that it cannot take.
        let nodes: Vec<_> = if keys.has_losses {
            world.network.nodes.values().collect()
        } else {
            world.home_of(own).into_iter().collect()
        };
        for known in nodes.into_iter().flat_map(|node| node.proposals.all()) {
            let proposal = known.transaction();
            if known.holders().is_none() || known.ending().is_some() || !is_waiting(proposal, world)
            {
                continue;
            }

            for key in proposed_keys(proposal, own, record_type, world, model) {
                if proposal.author.organisation == own.name() {
                    keys.signed.insert(key.clone());
                }
                keys.proposed.insert(key);
            }
        }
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
