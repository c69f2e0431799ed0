//! A command adds its organisation's consent only if its user has said so, or has done something
//! that can mean nothing else.

use super::command::{Command, SignedRevision, has_signed};
use crate::{
    history::Action,
    model::{Member, Route},
    violation::Violation,
};

pub fn check(command: &Command, revision: &SignedRevision<'_>) -> Option<Violation> {
    let own = command.own;
    if command.flags.no_consent && revision.binds_payer(own) {
        return revision.violation("a command agrees to pay although it was told not to");
    }
    if issuer_agrees_in_passing(command, revision) {
        return revision.violation("an issuer that changes a remark, or declines, agrees to issue");
    }
    // The user agrees to all that the selected records entail, and the selection is judged apart.
    if command.flags.consent {
        return None;
    }

    if issues_unasked(command, revision) {
        return revision.violation("a run agrees to an issue unasked");
    }
    if !revision.binds_payer(own) {
        return None;
    }

    let step = revision.transition().step();
    let disputes = step.is_some_and(|step| revision.terms().is_dispute(step));
    if disputes && revision.keeps_moves() {
        return revision.violation("a payer that disputes agrees to pay");
    }

    match &command.action {
        Action::Run(_) => revision.violation("a run agrees to a payment unasked"),
        // The author of the replaced revision renews what it has written.
        Action::UpgradeRun(_) if revision.before?.origin.signers[0].organisation != own => {
            revision.violation("an upgrade agrees to a payment unasked")
        }
        Action::SingleEdit(_) if revision.is_remark() => {
            revision.violation("a payer that changes a remark agrees to pay")
        }
        _ => None,
    }
}

/// Whether a run posts an issue for which its user is the issuer, and has never signed.
fn issues_unasked(command: &Command, revision: &SignedRevision<'_>) -> bool {
    let Action::Run(run) = &command.action else { return false };

    let flows = revision.record.flows(revision.after);
    let is_posted = |route: &Route| flows.get(route).is_some_and(|flow| flow.posted > 0);
    unsigned_issues(run.author, revision).iter().any(is_posted)
}

/// Whether an edit that means no agreement is the issuer's first signature on a waiting issue. A
/// later run takes any such signature for an agreement.
fn issuer_agrees_in_passing(command: &Command, revision: &SignedRevision<'_>) -> bool {
    let Action::SingleEdit(edit) = &command.action else { return false };
    let is_casual = command.flags.no_consent || (!command.flags.consent && revision.is_remark());
    let is_waiting =
        !revision.after.is_cancelled && revision.terms().can_move(revision.after.content.state());

    is_casual
        && is_waiting
        && revision.keeps_moves()
        && !unsigned_issues(edit.author, revision).is_empty()
}

/// Returns the issues of a record that need this user, and that its organisation has never signed.
fn unsigned_issues(user: Member, revision: &SignedRevision<'_>) -> Vec<Route> {
    let SignedRevision { record, before, after, .. } = *revision;
    let Some(before) = before else { return Vec::new() };

    let moves = record.moves(after);
    let is_signed = |old| record.moves(old) == moves && has_signed(user.organisation, old);
    if revision.earlier().any(is_signed) {
        return Vec::new();
    }

    let is_new_issue = |route: &Route| {
        let issuer = after.origin.definitions.books[&route.book].issue.as_ref();
        route.is_issue()
            && issuer.is_some_and(|issuer| issuer.members(&after.content).contains(&user))
            && !record.flows(before).contains_key(route)
    };
    let issued = moves.iter().filter(|(route, amount)| *amount > 0 && is_new_issue(route));
    issued.map(|(route, _)| route.clone()).collect()
}
