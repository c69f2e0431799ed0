//! Who must sign a restatement, what it may replace, and what an honest keeper endorses.

use minidlt_protocol::{private::ContentId, transaction::Transaction};

use super::auditor::Auditor;
use crate::{
    history::{Restatement, Subject},
    model::{Commit, Extract, Fields, ListedExtract, Member, Model, Role},
    violation::{
        Promise::{Accountability, Confidentiality},
        Violation,
    },
    world::World,
};

/// The ledger's rules, which hold against a dishonest keeper, too.
pub(super) fn check_commit(commit: &Commit, model: &Model) -> Option<Violation> {
    let name = model.decisions.restatements.get(&commit.origin.id)?;
    let book = &commit.origin.definitions.books[name];
    let keeper = book.keeper?;
    let owner = commit.extracts.first()?.organisation;
    let signers = &commit.origin.signers;
    let mut required = vec![keeper.member(Role::Peer), owner.member(Role::Admin)];
    required.extend(book.issue.iter().flat_map(|issue| issue.members(&Fields::default())));
    let summary = if signers[0] != keeper.member(Role::Admin) {
        "a restatement is not by an admin of the keeper"
    } else if required
        .iter()
        .any(|signer| model.is_member(signer.organisation) && !signer.is_among(signers))
    {
        "a restatement lacks a signature"
    } else if book.authority.is_some() && !commit.origin.definitions.is_authorised(name, signers) {
        "a restatement lacks the authority"
    } else if !commit
        .extracts
        .iter()
        .all(|listed| is_replacement(listed, model) || is_release(listed, model))
    {
        "a restatement replaces or releases what it must not"
    } else {
        return None;
    };
    Some(Accountability.violation(summary, format!("for {owner} in {name}")))
}

/// No purge would find the extracts of a failed restatement, so no node may hold them.
pub(super) fn check_failed(transaction: &Transaction, world: &World) -> Option<Violation> {
    let restatement = transaction.restatement()?;
    let extracts = restatement.decision.records(transaction.id, &transaction.author.organisation);
    let ids: Vec<_> =
        extracts.map(|(record, private)| ContentId { record, root: private.root }).collect();
    let (name, _) =
        world.network.nodes.iter().find(|(_, node)| ids.iter().any(|id| node.vault.is_held(id)))?;
    Some(
        Confidentiality
            .violation("a node holds an extract of a failed restatement", format!("at {name}")),
    )
}

fn is_replacement(listed: &ListedExtract, model: &Model) -> bool {
    model.decisions.of(&listed.book).any(|extract| {
        extract.original.content.id == listed.balances
            && extract.organisation == listed.organisation
            && extract.readers == listed.readers
    })
}

fn is_release(listed: &ListedExtract, model: &Model) -> bool {
    let release =
        model.decisions.of(&listed.book).find(|extract| extract.original.content.id == listed.id);
    release.and_then(|release| release.entries.first()).is_some_and(|entry| {
        let record = &model.records[entry.record];
        record.is_purged()
            && record.current().origin.id == entry.transaction
            && model.decisions.releases(&listed.book, listed.organisation, entry.record) == 1
    })
}

/// An honest keeper has just endorsed this restatement, so its contents must not contradict it.
pub(super) fn check_review(keeper: &Auditor<'_>, id: &str) -> Option<Violation> {
    let is_new = |extract: &Extract| {
        extract.replacement.as_ref().unwrap_or(&extract.original).transaction == id
    };
    let is_refuted = |extract: &Extract| {
        let sides: Vec<_> =
            keeper.extracts().filter(|side| side.number == extract.number).collect();
        // Two wrong sides are corrected in turn, so only originals are binding.
        let has_originals = sides.iter().all(|side| is_new(side) || side.replacement.is_none());
        if extract.is_release {
            extract.replacement.is_none()
        } else {
            keeper.refutes_replacement(extract) || (has_originals && keeper.is_unbalanced(&sides))
        }
    };
    let names_outsider = |extract: &Extract| {
        let is_side = |party| {
            keeper
                .extracts()
                .any(|side| side.number == extract.number && side.organisation == party)
        };
        !extract.is_release
            && !keeper.holds(&extract.original.content)
            && extract
                .restated()
                .is_some_and(|stated| !stated.receipts.counterparties().all(is_side))
    };
    let is_wrong = |extract: &Extract| {
        names_outsider(extract) || (extract.misstatement().is_some() && is_refuted(extract))
    };
    let wrong = keeper.extracts().find(|extract| is_new(extract) && is_wrong(extract))?;
    Some(keeper.violation(
        "an honest keeper endorses a restatement that it can refute",
        format!("decision {}", wrong.number),
    ))
}

/// While no false restatement is in force, the keeper's review has no reason to refuse a true one.
pub(super) fn check_refusal(
    author: Member,
    restatement: &Restatement,
    world: &World,
    model: &Model,
) -> Option<Violation> {
    let keeper = model.definitions.books.get(&restatement.book)?.keeper?;
    let is_true =
        restatement.mistake.is_none() && !matches!(restatement.subject, Subject::Release(_));
    let is_sound = model
        .decisions
        .of(&restatement.book)
        .all(|extract| extract.misstatement().is_none() && !extract.misstates_counterparties());
    if !is_true || !is_sound || author.organisation != keeper || !model.has_honest_node(keeper) {
        return None;
    }
    let submission = world.last_submission.as_ref()?;
    let transaction = world.network.verify(submission).ok()?;
    let stated = transaction.restatement()?;
    let chain = &world.network.chain;
    let node = world.network.node_of(&keeper.name()).ok()?;
    let objection = node
        .bookkeeping(chain, |books| books.review(&stated, &submission.contents, &*chain.state))
        .err()?;
    Some(Accountability.violation("an honest keeper refuses a true restatement", objection))
}
