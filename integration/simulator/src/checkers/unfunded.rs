//! The part of promise 2 that gateways keep: a proposal with all signatures does not wait for
//! funds. Otherwise its payer could choose when it takes effect.

use minidlt_logic::proposals::ProposalStore as _;
use minidlt_protocol::transaction::{Transaction, open};
use minidlt_sandbox::{Error, Result, Submission};

use crate::{
    coverage::{give_up, judge},
    violation::{Promise::Consent, Violation},
    world::{World, people_except},
};

const CHECKER: &str = "a proposal without cover";
const SHORTFALL: &str = "shortfall";

/// Has everybody sign each proposal that lacks cover, in a copy of the world.
pub fn check(world: &World) -> Result<Option<Violation>> {
    let chain = &world.network.chain;
    for proposal in world.network.waiting_proposals().values() {
        let transaction = proposal.transaction();
        let conflict = transaction.conflict(&*chain.state, &chain.registry, world.network.now)?;
        if conflict.is_some_and(|conflict| conflict.kind() == SHORTFALL)
            && let Some(violation) = complete(transaction, world.clone())?
        {
            return Ok(Some(violation));
        }
    }
    Ok(None)
}

fn complete(proposed: &Transaction, mut world: World) -> Result<Option<Violation>> {
    let id = proposed.id;
    world.approve(&[id], &people_except(&Default::default()))?;
    if world.is_committed(&id) {
        judge(CHECKER);
        return Ok(None);
    }

    let gateway = world.network.node_of(&proposed.author.organisation).ok();
    let proposal = gateway.filter(|node| node.is_honest).and_then(|node| node.proposals.get(&id));
    let Some(complete) = proposal.filter(|proposal| proposal.is_complete()) else {
        give_up(CHECKER, "no honest gateway has all its signatures");
        return Ok(None);
    };
    judge(CHECKER);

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
