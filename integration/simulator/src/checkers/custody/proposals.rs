//! Promise 7 before the commit: a private proposal and its contents are only at the nodes of its
//! holders, and the contents go when it has ended.

use minidlt_logic::{proposals::ProposalStore as _, stores::VaultStore as _};
use minidlt_protocol::{
    calendar::DAY_MILLIS,
    proposals::{CORRECTION_DAYS, Outcome, Proposal},
    types::{Name, Timestamp},
};
use minidlt_sandbox::{Node, Result};

use crate::{
    model::{Model, Org},
    violation::{Promise, Violation},
    world::World,
};

pub fn check(world: &World, model: &Model) -> Result<Option<Violation>> {
    let network = &world.network;
    for proposal in network.nodes.values().flat_map(|node| node.proposals.all()) {
        for node in network.nodes.values().filter(|node| node.is_running) {
            if let Some(summary) = flaw(&proposal, node, world, model)? {
                let detail = format!("proposal {} at {}", proposal.id(), node.identity);
                return Ok(Some(Promise::Confidentiality.violation(summary, detail)));
            }
        }
    }
    Ok(None)
}

fn flaw(
    proposal: &Proposal,
    node: &Node,
    world: &World,
    model: &Model,
) -> Result<Option<&'static str>> {
    let Some(holders) = proposal.holders() else { return Ok(None) };
    let Some(owner) = Org::of(node.identity.organisation.as_str()) else { return Ok(None) };
    let holders: Vec<_> = holders.iter().map(Name::as_str).filter_map(Org::of).collect();
    let own_copy = node.proposals.get(&proposal.id());

    // The census checks what is committed. What a node has endorsed may still be committed.
    let unendorsed = node.vault.proposed_before(Timestamp::from_millis(u64::MAX))?;
    let mut records = proposal.transaction().private_ids();
    let has_content = records.any(|(record, _)| unendorsed.iter().any(|id| id.record == record));

    if !holders.iter().any(|holder| model.inventory.has_served(owner, *holder)) {
        let has_any = own_copy.is_some() || has_content;
        return Ok(has_any.then_some("a node has a private proposal of others"));
    }

    // A former host keeps what it had for a member.
    let serves_holder = holders.iter().any(|holder| model.hosts.get(holder) == Some(&owner));
    let is_over = own_copy.is_some_and(|copy| is_over(&copy, world.network.now));
    Ok((has_content && serves_holder && is_over)
        .then_some("a node keeps the content of a proposal that has ended"))
}

/// Whether it has ended, and is not waiting for its correction either.
fn is_over(proposal: &Proposal, now: Timestamp) -> bool {
    let Some(ending) = proposal.ending() else { return false };
    match ending.outcome {
        Outcome::Declined | Outcome::Replaced => {
            ending.time.plus_millis((CORRECTION_DAYS + 1) * DAY_MILLIS) < now
        }
        Outcome::Committed | Outcome::Failed | Outcome::Withdrawn | Outcome::Expired => true,
    }
}
