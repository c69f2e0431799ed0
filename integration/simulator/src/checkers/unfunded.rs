//! The part of promise 2 that gateways keep: a proposal with all signatures does not wait for funds.
//! Otherwise its payer could choose when it takes effect.

use minidlt_logic::proposals::ProposalStore as _;
use minidlt_protocol::transaction::open;
use minidlt_sandbox::{Error, Result, Submission};

use crate::{
    coverage::judge,
    violation::{Promise::Consent, Violation},
    world::{World, people_except},
};

const SHORTFALL: &str = "shortfall";

/// Has everybody sign a proposal that lacks cover, in a copy of the world.
pub fn check(world: &World) -> Result<Option<Violation>> {
    let chain = &world.network.chain;
    let waiting = world.network.waiting_proposals();
    let Some(&id) = waiting.iter().find_map(|(id, proposal)| {
        let conflict =
            proposal.transaction().conflict(&*chain.state, &chain.registry, world.network.now);
        (conflict.ok()??.kind() == SHORTFALL).then_some(id)
    }) else {
        return Ok(None);
    };

    let mut world = world.clone();
    world.approve(&[id], &people_except(&Default::default()))?;
    judge("a proposal without cover");

    let author = &waiting[&id].transaction().author;
    let gateway = world.network.node_of(&author.organisation).ok().filter(|node| node.is_honest);
    let proposal = gateway.and_then(|node| node.proposals.get(&id));
    let Some(complete) = proposal.filter(|proposal| proposal.is_complete()) else {
        return Ok(None);
    };

    // It may have other reasons to wait, such as a peer that is down.
    let (transaction, _) = open(complete.transaction().bytes.as_slice())?;
    match world.network.submit(&Submission { id, transaction, contents: vec![] }) {
        Err(Error::Refusal(objection)) if objection.kind == SHORTFALL => {
            Ok(Some(Consent.violation("a complete proposal waits for funds", objection.detail)))
        }
        Err(fault @ Error::Fault(_)) => Err(fault),
        _ => Ok(None),
    }
}
