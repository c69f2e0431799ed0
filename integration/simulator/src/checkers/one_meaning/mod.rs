//! Promise 5: public and private books give an edit the same verdict, and have the same balances.
//!
//! A history with private books and honest keepers gets a public twin. That must accept all that
//! the history commits, and refuse all that it refuses, unless private books cannot express the
//! edit. The twin ends when it cannot follow: at a restatement, at a private revision that repeats
//! its content, at a link that no keeper vouches for, or at netted transactions that cannot become
//! one.

mod namesakes;
mod private_edit;
mod twin;

use std::{iter, sync::Arc};

use minidlt_protocol::{rows::Objection, state, transaction::Transaction};
use minidlt_sandbox::{CommittedBlock, Error, Result};

pub(super) use self::private_edit::edited;
use self::{private_edit::PrivateEdit, twin::Twin};
use super::conservation::read_book;
use crate::{
    coverage::{give_up, judge},
    history::{Action, Request, Timing},
    model::{Model, Origin, Record, Revision},
    violation::{Promise, Violation},
    world::{World, convert},
};

const CHECKER: &str = "one meaning";

#[derive(Clone, Default)]
pub struct OneMeaning {
    /// Copies of a simulation share it until they differ.
    twin: Option<Arc<Twin>>,
    /// Why the twin has ended, if it could not follow.
    obstacle: Option<&'static str>,
}

/// Why the twin ends.
enum Ending {
    CannotFollow(&'static str),
    Violation(Violation),
}

impl OneMeaning {
    pub fn new(world: &World, model: &Model) -> Result<Self> {
        let keepers: Vec<_> =
            model.definitions.books.values().filter_map(|book| book.keeper).collect();
        let is_promised =
            !keepers.is_empty() && keepers.iter().all(|keeper| model.has_honest_node(*keeper));
        Ok(Self {
            twin: is_promised.then(|| Twin::new(world, model.rules)).transpose()?.map(Arc::new),
            obstacle: None,
        })
    }

    /// `blocks` are those of the action, and the model has read them.
    pub fn check(
        &mut self,
        action: &Action,
        result: &Result<()>,
        blocks: &[Arc<CommittedBlock>],
        world: &World,
        model: &Model,
    ) -> Result<Option<Violation>> {
        // A book with a dishonest keeper may be added later.
        let mut keepers = model.definitions.books.values().filter_map(|book| book.keeper);
        self.twin.take_if(|_| keepers.any(|keeper| model.dishonest.contains(&keeper)));
        if let Some(obstacle) = self.obstacle {
            give_up(CHECKER, obstacle);
        }
        let Some(twin) = self.twin.as_mut().map(Arc::make_mut) else { return Ok(None) };
        judge(CHECKER);

        let registry = &world.network.chain.registry;
        let height = twin.world.network.chain.head.height;
        let has_same_registry = Arc::ptr_eq(&twin.source, registry);
        if let Some(ending) = follow(twin, blocks, world, model)? {
            self.twin = None;
            match ending {
                Ending::Violation(violation) => return Ok(Some(violation)),
                Ending::CannotFollow(obstacle) => self.obstacle = Some(obstacle),
            }
            return Ok(None);
        }
        twin.adopt(registry, world);
        match result {
            _ if twin.world.network.chain.head.height != height => check_balances(twin, model),
            Err(Error::Refusal(refusal)) if has_same_registry => {
                check_refusal(twin, action, refusal, world, model)
            }
            _ => Ok(None),
        }
    }
}

fn follow(
    twin: &mut Twin,
    blocks: &[Arc<CommittedBlock>],
    world: &World,
    model: &Model,
) -> Result<Option<Ending>> {
    let chain = &world.network.chain;
    for (position, block) in blocks.iter().enumerate() {
        let accepted =
            block.transactions.iter().zip(&block.results).filter(|(_, result)| result.is_ok());
        let accepted: Vec<_> = accepted.map(|(transaction, _)| &***transaction).collect();
        let mut rest = accepted.iter().copied().peekable();
        let may_be_netted = accepted.iter().filter(|other| other.needs_decision()).count() > 1;
        while let Some(transaction) = rest.next() {
            if transaction.restatement().is_some() {
                return Ok(Some(Ending::CannotFollow("a book was restated")));
            }

            let mut revised = revised_by(&transaction.id.to_string(), model);
            revised.retain(|(record, _)| concerns_books(record, model));
            let Some((first, _)) = revised.first() else { continue };
            if let Some(previous) =
                blocks[..position].last().filter(|_| !Arc::ptr_eq(&twin.source, &chain.registry))
            {
                twin.adopt(
                    &state::registry(
                        &chain.state,
                        previous.state_version,
                        chain.genesis.consensus,
                    )?
                    .into(),
                    world,
                );
            }
            match twin.repeat(&[transaction], &revised, block.header.created, model) {
                Err(Error::Refusal(_)) if !transaction.needs_decision() => {
                    return Ok(Some(Ending::CannotFollow(
                        "an edit without a keeper is judged when it is endorsed",
                    )));
                }
                Err(Error::Refusal(refusal))
                    if may_be_netted
                        && ["shortfall", "limit-exceeded"].contains(&&*refusal.kind) =>
                {
                    let ring = iter::once(transaction)
                        .chain(iter::from_fn(|| rest.next_if(|next| next.needs_decision())));
                    if !follow_netted(twin, &ring.into_iter().collect::<Vec<_>>(), block, model)? {
                        return Ok(Some(Ending::CannotFollow(
                            "a ring cannot be one public transaction",
                        )));
                    }
                }
                Err(Error::Refusal(refusal))
                    if refusal.detail.ends_with("it changes nothing")
                        && revised.iter().any(is_renewal) =>
                {
                    return Ok(Some(Ending::CannotFollow(
                        "a private record is signed again unchanged",
                    )));
                }
                Err(Error::Refusal(refusal))
                    if refusal.detail.contains("link")
                        && revised
                            .iter()
                            .any(|(record, revision)| has_loose_link(record, revision, model)) =>
                {
                    return Ok(Some(Ending::CannotFollow("a keeper could not check a link")));
                }
                Err(Error::Refusal(refusal))
                    if refusal.detail.contains("of a record does not name") =>
                {
                    return Ok(Some(Ending::CannotFollow(
                        "only in a private record does the owner sign for a party that has left",
                    )));
                }
                Err(Error::Refusal(refusal)) => {
                    let detail = format!("{}: {}", first.name, refusal.detail);
                    let violation =
                        Promise::OneMeaning.violation("only private books accept an edit", detail);
                    return Ok(Some(Ending::Violation(violation)));
                }
                other => other?,
            }
        }
    }
    Ok(None)
}

/// A public book nets only within a transaction, whose author owns all new records. Returns whether
/// that is enough.
fn follow_netted(
    twin: &mut Twin,
    ring: &[&Transaction],
    block: &CommittedBlock,
    model: &Model,
) -> Result<bool> {
    let revised: Vec<_> = ring
        .iter()
        .flat_map(|transaction| revised_by(&transaction.id.to_string(), model))
        .collect();
    if revised.iter().any(|(_, revision)| revision.replaces == 0) {
        return Ok(false);
    }
    match twin.repeat(ring, &revised, block.header.created, model) {
        Err(Error::Refusal(_)) => Ok(false),
        other => other.map(|()| true),
    }
}

/// Only a private record can be signed again unchanged.
fn is_renewal((record, revision): &(&Record, &Revision)) -> bool {
    let before = revision.replaces.checked_sub(1).map(|index| &record.revisions[index]);
    before.is_some_and(|before| before.content == revision.content)
}

/// Whether the twin needs a record. Nothing depends on deals, which often have namesakes.
fn concerns_books(record: &Record, model: &Model) -> bool {
    let name = &record.name.record_type;
    name != "deal" || !model.definitions.types[name].keyed.moves.is_empty()
}

fn revised_by<'a>(id: &str, model: &'a Model) -> Vec<(&'a Record, &'a Revision)> {
    let all = model
        .records
        .iter()
        .flat_map(|record| record.revisions.iter().map(move |revision| (record, &**revision)));
    all.filter(|(_, revision)| revision.origin.id == id).collect()
}

/// A keeper trusts the author for a private target that it cannot read, if no check needs it. And
/// it does not know what another keeper decides for the same block. Only a private record can end
/// because its target was purged.
fn has_loose_link(record: &Record, revision: &Revision, model: &Model) -> bool {
    let Origin { definitions, signers, .. } = &*revision.origin;
    let transition = record.transition_in(revision.replaces, definitions);
    let Some(target_type) = transition.terms.keyed.references.get("link") else {
        return false;
    };
    let is_trusted = definitions.types[target_type].keyed.private.is_some()
        && transition.terms.pinned_type().is_none()
        && transition.kept_target("link", signers[0].organisation, model).is_none();
    let has_raced = |target: &Record| {
        target.revisions.iter().any(|other| transition.is_concurrent(target, other))
    };
    let outlives_target = (revision.is_cancelled || transition.is_upgrade())
        && record.transition_in(revision.replaces - 1, definitions).has_purged_link(model);
    is_trusted
        || outlives_target
        || transition.targets("link", model).iter().any(|(target, _)| has_raced(target))
}

/// The checker of promise 1 compares the private books with the same model.
fn check_balances(twin: &Twin, model: &Model) -> Result<Option<Violation>> {
    for (name, _) in model.definitions.books.iter().filter(|(_, book)| book.keeper.is_some()) {
        let public = read_book(&*twin.world.network.chain.state, &convert(name)?)?;
        if !public.iter().eq(model.balances.0.iter().filter(|(account, _)| account.book == *name)) {
            return Ok(Some(
                Promise::OneMeaning
                    .violation("a public book has other balances", format!("{public:?}")),
            ));
        }
    }
    Ok(None)
}

fn check_refusal(
    twin: &Twin,
    action: &Action,
    refusal: &Objection,
    world: &World,
    model: &Model,
) -> Result<Option<Violation>> {
    let Action::Submit(transaction) = action else { return Ok(None) };
    let rows = match &transaction.request {
        Request::Edit { rows, forgeries } if forgeries.is_empty() => rows,
        Request::Upgrade(rows) => rows,
        _ => return Ok(None),
    };
    // What outages and losses may stop is a matter of promises 3 and 6.
    let is_healthy = || {
        world.network.nodes.values().all(|node| node.is_running && node.vault.lacking().is_empty())
    };
    if transaction.timing != Timing::Now || !is_healthy() {
        return Ok(None);
    }
    let edits: Option<Vec<_>> =
        rows.iter().map(|row| PrivateEdit::of(row, transaction, model)).collect();
    let Some(edits @ [PrivateEdit { holders, .. }, ..]) = edits.as_deref() else { return Ok(None) };
    let keeper_of =
        |position: usize| model.definitions.keeper_of(&rows[position].record.record_type);
    if edits
        .iter()
        .enumerate()
        .any(|(position, edit)| edit.holders != *holders || keeper_of(position) != keeper_of(0))
    {
        return Ok(None);
    }
    // Only holders can sign a private edit.
    let signers = twin.signers(transaction, world.network.now, model)?;
    if signers
        .is_none_or(|signers| signers.iter().any(|signer| !holders.contains(&signer.organisation)))
    {
        return Ok(None);
    }
    Ok(Some(Promise::OneMeaning.violation("only public books accept an edit", &refusal.detail)))
}
