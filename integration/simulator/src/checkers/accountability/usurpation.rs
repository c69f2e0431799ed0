//! Only its own keeper decides a transaction.

use minidlt_protocol::transaction::{Operation, Transaction};

use crate::{
    model::{Org, Role},
    violation::{Promise::Accountability, Violation},
    world::World,
};

/// Signs the keeper's next decision as the liar. A whole block would mostly fail because the liar
/// keeps no book at all.
pub(super) fn check(liar: Org, keeper: Org, world: &World) -> Option<Violation> {
    let decision = world.network.draft_decision(&keeper.name()).ok()??.decision;
    let decided = decision.transactions.iter().filter_map(|id| world.network.mempool.get(id));
    let decided: Vec<_> = decided.map(|shared| &***shared).collect();
    let mut network = world.network.clone();
    let signed = network
        .sign(&liar.member(Role::Peer).identity(), Operation::Decide(decision.into()).into())
        .ok()?;
    let usurped = Transaction::parse((&signed.transaction).into(), &network.chain.network).ok()?;
    usurped.check_decided(&decided, &network.chain.registry).ok()?;
    Some(Accountability.violation(
        "validators accept a decision of another keeper",
        format!("{liar} for {keeper}"),
    ))
}
