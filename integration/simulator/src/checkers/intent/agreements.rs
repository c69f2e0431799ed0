//! A command adds its organisation's consent only if its user has said so, or has done something
//! that can mean nothing else.

use super::command::{Command, SignedRevision, has_signed};
use crate::{history::Action, model::Route, violation::Violation};

pub fn check(command: &Command, revision: &SignedRevision<'_>) -> Option<Violation> {
    let own = command.own;
    if command.flags.no_consent && revision.binds_payer(own) {
        return revision.violation("a command agrees to pay although it was told not to");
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
    let SignedRevision { record, before, after, .. } = *revision;
    let Action::Run(run) = &command.action else { return false };
    let Some(before) = before else { return false };

    let moves = record.moves(after);
    let has_agreed =
        revision.earlier().any(|old| record.moves(old) == moves && has_signed(command.own, old));
    if has_agreed {
        return false;
    }

    let is_new_issue = |route: &Route| {
        let issuer = after.origin.definitions.books[&route.book].issue.as_ref();
        route.is_issue()
            && issuer.is_some_and(|issuer| issuer.members(&after.content).contains(&run.author))
            && !record.flows(before).contains_key(route)
    };
    record.flows(after).iter().any(|(route, flow)| flow.posted > 0 && is_new_issue(route))
}
