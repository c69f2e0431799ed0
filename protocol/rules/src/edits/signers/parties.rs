//! Decides who must sign an edit because of its moves, whatever its type's policies say. The parent
//! module asks here from rules 5 on, and explains consent and agreed steps.
//!
//! | who | signs |
//! |---|---|
//! | a payer | before its payment grows, unless that is forced. Its consent is kept with the record |
//! | a party that has consented | any edit but an agreed step |
//! | a receiver | when a posted amount is taken back |
//! | a book's issuer | when the amount outstanding or a credit limit grows; once a record has issued, any edit but an agreed step |
//! | an asset's owner | its upgrade; in a book without an issuer, also a higher amount |
//! | all parties | at the step with `match`, or earlier; the record's creator is one of them |

use std::slice;

use super::{
    approval::{Approval, consent_roles, member_of},
    authority,
};
use crate::{
    books::{Moves, Transfer, check_line_overrides, check_lines, check_members, check_moves},
    edits::{demand::Demand, derivation::Derivation},
    keyed::{EditRefusal, RecordId},
    registry::{Control, Phase, Policy, Registry, Role, Step, organisation_of},
};
use minidlt_core::{decimal::Decimal, types::Name};

/// Checks an edit's new moves against their books, and returns what the moves demand.
pub(super) fn approval(derivation: &Derivation<'_>) -> Result<Approval, EditRefusal> {
    let Derivation { edit, id, author, versions, registry, step, .. } = *derivation;
    let rules = versions.after.rules;
    let [before, after] = derivation.moves()?;
    let is_agreed_step = derivation.is_agreed_step();

    if let Some(content) = &edit.content {
        check_moves(after, (id, content), rules, registry)?;
        if !is_agreed_step {
            check_lines(versions.after.record_type, content)?;
        }
        if !is_agreed_step && registry.rules.refuses_line_overrides() {
            check_line_overrides(versions.after.record_type, content)?;
        }
    }
    check_members(&after.transfers, |name| {
        registry.is_active(name) || before.parties().contains(name)
    })?;

    // Whoever agreed to the old revision has a say in the new one.
    let type_version = versions.after.number();
    let mut approval = Approval::new(consent_roles(after, registry), type_version);
    if let Some(consent) = derivation.former_consent() {
        // Consent from rules 4 may be to a definition that is gone.
        if is_agreed_step && consent.terms == type_version {
            approval.carry_consent(consent, registry);
        } else {
            approval.renew_consent(consent, &consent_roles(before, registry), registry)?;
        }
    }
    if !is_agreed_step {
        add_past_issuers(&mut approval, before, registry);
    }

    for change in derivation.transfers()? {
        add_losers(&mut approval, change, registry)?;
    }
    authority::add_authorities(&mut approval, derivation)?;

    let upgrades_asset = versions.is_upgrade() && is_asset(id, registry);
    if upgrades_asset || after.raises_own_issue(before, id, registry) {
        approval.demand("issue of the record", member_of(edit.owner(author), Role::Submitter));
    }

    if step.is_some_and(Step::is_match) {
        approval.require_all_parties();
    } else if edit.before.is_none() && rules.match_steps().next().is_some() {
        approval.require_creator(author)?;
    }
    Ok(approval)
}

/// Demands the issuer of each book in which the old revision has posted an issue.
fn add_past_issuers(approval: &mut Approval, before: &Moves, registry: &Registry) {
    if before.phase != Phase::Posted {
        return;
    }

    for transfer in &before.transfers {
        if transfer.is_issue()
            && transfer.amount > Decimal::ZERO
            && let Some(issuer) = issuer_of(&transfer.book, registry)
            && !issuer.needs_removed(registry)
        {
            approval.demand_issuer(&transfer.book, issuer);
        }
    }
}

/// Adds whoever loses by a change of a payment: the payer if it grows, and the receiver if it is
/// taken back. Where that side has no account, an amount is created, and the issuer signs.
fn add_losers(
    approval: &mut Approval,
    change: &Transfer,
    registry: &Registry,
) -> Result<(), EditRefusal> {
    let grows = change.amount.max(change.reserved) > Decimal::ZERO;
    let is_reversal = change.amount < Decimal::ZERO && change.control().is_none();
    if !grows && !is_reversal {
        return Ok(());
    }
    let Some(book) = registry.books.get(&change.book) else { return Ok(()) };
    check_members(slice::from_ref(change), |name| registry.is_active(name))?;

    let payer = change.consenting_payer().and_then(organisation_of);
    let receiver = change.to.as_deref().and_then(organisation_of);

    // Credit creates money, too.
    let issues = change.is_issue() || change.control() == Some(Control::Limit);
    let creates_amount = (grows && issues) || (is_reversal && receiver.is_none());
    if creates_amount && let Some(issuer) = issuer_of(&change.book, registry) {
        approval.demand_issuer(&change.book, issuer);
    }

    if grows && let Some(payer) = payer {
        approval.require_consent(payer);
    }
    if is_reversal && let Some(receiver) = receiver {
        approval.demand("reversal", member_of(&receiver, book.spend));
    }
    Ok(())
}

/// Returns the policy for issuing in a book. With neither `issue` nor `assets`, it is the book's
/// authority.
fn issuer_of(book: &Name, registry: &Registry) -> Option<Policy> {
    let book = registry.books.get(book)?;
    if let Some(issuer) = book.issuer(registry.rules) {
        return Some(issuer);
    }
    if book.assets.is_some() {
        return None;
    }
    book.authority.as_ref().cloned()
}

/// Returns whether a record is itself an asset in some book.
fn is_asset(id: &RecordId, registry: &Registry) -> bool {
    registry.books.values().any(|book| book.assets.as_ref() == Some(&id.record_type))
}

/// Lets all remaining parties together sign in place of a removed organisation, to cancel an
/// unposted record. A type version never changes, so its policies would otherwise keep their
/// amounts reserved for ever.
pub(super) fn replace_removed_signers(
    derivation: &Derivation<'_>,
    demands: &mut [Demand],
) -> Result<(), EditRefusal> {
    let Derivation { edit, registry, .. } = *derivation;
    if edit.content.is_some() {
        return Ok(());
    }

    for demand in demands {
        if !demand.policy.needs_removed(registry) {
            continue;
        }

        let [before, _] = derivation.moves()?;
        if before.phase != Phase::Posted
            && let Some(substitute) = remaining_parties(before, registry)
        {
            demand.policy = demand.policy.map_leaves(&|leaf| {
                if leaf.needs_removed(registry) { substitute.clone() } else { leaf.clone() }
            });
        }
    }
    Ok(())
}

/// Returns the policy that needs a submitter of every active party, or `None` if no party is left.
fn remaining_parties(moves: &Moves, registry: &Registry) -> Option<Policy> {
    let parties = moves.parties().into_iter().filter(|party| registry.is_active(party));
    let submitters: Vec<_> = parties.map(|party| member_of(&party, Role::Submitter)).collect();
    if submitters.is_empty() {
        return None;
    }
    Some(Policy::All { all: submitters })
}
