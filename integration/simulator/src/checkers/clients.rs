//! The part of promise 2 that clients keep: they take back what was corrected.

use minidlt_protocol::transaction::Transaction;
use minidlt_sandbox::Result;

use crate::{
    history::Action,
    model::{Model, Record},
    violation::{Promise::Consent, Violation},
    world::World,
};

/// When a load has proposed a match, its organisation must offer no other terms for that record.
pub fn check_offers(action: &Action, world: &World, model: &Model) -> Result<Option<Violation>> {
    let Action::Load(load) = action else { return Ok(None) };
    let chain = &world.network.chain;
    let waiting = world.proposals_known_to(load.author.organisation);
    let mut offers = Vec::new();
    for transaction in waiting.values().map(|proposal| proposal.transaction()) {
        if transaction.author.organisation == load.author.organisation.name()
            && !world.is_committed(&transaction.id)
            && transaction.withdrawn(&*chain.state, &chain.registry)?.is_none()
            && transaction.conflict(&*chain.state, &chain.registry, world.network.now)?.is_none()
        {
            offers.push(transaction);
        }
    }
    let (new, old): (Vec<_>, _) =
        offers.into_iter().partition(|offer| world.last_client.sent.contains(&offer.id));
    for offer in new.into_iter().filter(|_| !old.is_empty()) {
        let Some(corrected) = matched_by(offer, world, model)? else { continue };
        let differs = |other: Record| {
            other.name == corrected.name
                && other.tag == corrected.tag
                && other.current().content != corrected.current().content
        };
        for earlier in &old {
            if matched_by(earlier, world, model)?.is_some_and(differs) {
                return Ok(Some(
                    Consent.violation("a corrected break can still be accepted", &corrected.name),
                ));
            }
        }
    }
    Ok(None)
}

/// The record as a proposal would leave it, if that only takes one match step.
fn matched_by(proposal: &Transaction, world: &World, model: &Model) -> Result<Option<Record>> {
    let commit = world.reveal(proposal, world.network.now, &model.definitions, model.commits)?;
    let mut model = model.clone();
    let [position] = model.observe(&commit)[..] else { return Ok(None) };
    let record = &model.records[position];
    Ok(record.last_transition().step().is_some_and(|step| step.is_match).then(|| record.clone()))
}
