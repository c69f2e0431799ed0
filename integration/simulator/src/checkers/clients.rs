//! The part of promise 2 that clients keep: they sign only what their user has seen, and take back
//! what was corrected.

use std::collections::BTreeSet;

use minidlt_protocol::transaction::Transaction;
use minidlt_sandbox::Result;

use crate::{
    history::{Action, Run},
    model::{Model, Record, Revision, Route},
    violation::{Promise::Consent, Violation},
    world::World,
};

/// Unless it is told to, a run must not be its organisation's first agreement to pay or issue.
pub fn check_run(run: &Run, record: &Record, index: usize) -> Option<Violation> {
    let (revision, earlier) = record.revisions[..=index].split_last()?;
    let before = earlier.last()?;
    if run.consent || !can_move(record, revision) {
        return None;
    }
    let own = run.author.organisation;
    let moves = record.moves(revision);
    let pays =
        moves.iter().any(|(route, amount)| *amount > 0 && route.consenting_payer() == Some(own));
    if pays && revision.consent.contains(&own) && !before.consent.contains(&own) {
        return Some(Consent.violation("a run agrees to a payment unasked", &record.name));
    }
    let has_signed_moves = earlier.iter().any(|old| {
        record.moves(old) == moves
            && old.origin.signers.iter().any(|signer| signer.organisation == own)
    });
    let is_new_issue = |route: &Route| {
        let issuer = revision.origin.definitions.books[&route.book].issue.as_ref();
        route.is_issue()
            && issuer.is_some_and(|issuer| issuer.members(&revision.content).contains(&run.author))
            && !record.flows(before).contains_key(route)
    };
    let issues =
        record.flows(revision).iter().any(|(route, flow)| flow.posted > 0 && is_new_issue(route));
    (issues && !has_signed_moves)
        .then(|| Consent.violation("a run agrees to an issue unasked", &record.name))
}

/// Whether its state reserves or posts, or leads to one that does.
fn can_move(record: &Record, revision: &Revision) -> bool {
    let Some(states) = &record.type_in(&revision.origin.definitions).keyed.states else {
        return true;
    };
    let mut reached = BTreeSet::from([revision.content.state()]);
    while let Some(step) = states
        .steps
        .iter()
        .find(|step| reached.contains(&*step.from) && !reached.contains(&*step.to))
    {
        reached.insert(&step.to);
    }
    states.posted.iter().chain(&states.pending).any(|state| reached.contains(state.as_str()))
}

/// When a load has proposed a match, its organisation must offer no other terms for that record.
pub fn check_offers(action: &Action, world: &World, model: &Model) -> Result<Option<Violation>> {
    let Action::Load(load) = action else { return Ok(None) };
    let chain = &world.network.chain;
    let mut offers = Vec::new();
    for transaction in world.network.inbox.values().map(|entry| entry.proposal.transaction()) {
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
