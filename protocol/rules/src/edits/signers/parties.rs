//! Who must sign an edit because of its moves, whatever its type's policies say.
//!
//! | who | signs |
//! |---|---|
//! | a payer | before its payment grows, unless that is forced. Its consent is kept with the record |
//! | whoever has consented | any edit but an *agreed step*: one under the same version that changes none of the terms |
//! | a receiver | when a posted amount is taken back |
//! | a book's issuer | when the amount outstanding or a credit limit grows; once a record has issued, as one who has consented |
//! | an asset's owner | its upgrade; in a book without an issuer, also a higher amount |
//! | all parties | by the step with `match`; the record's creator is one of them |

use std::slice;

use super::{
    approval::{Approval, CONSENT, member, roles, signatures},
    authority,
};
use crate::{
    books::{Moves, Transfer, check_lines, check_members, check_moves},
    edits::{demand::Demand, derivation::Derivation},
    keyed::EditRefusal,
    registry::{Control, Phase, Policy, Registry, Role, Step, organisation_of},
};
use minidlt_core::{decimal::Decimal, types::Name};

/// Also checks the new moves against their books.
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
    }
    check_members(&after.transfers, |name| {
        registry.is_active(name) || before.parties().contains(name)
    })?;

    let mut approval = Approval::new(roles(after, registry), versions.after.number());
    add_consenting(&mut approval, derivation, before, is_agreed_step)?;
    if !is_agreed_step {
        add_past_issuers(&mut approval, before, registry);
    }
    for change in derivation.transfers()? {
        add_losers(&mut approval, change, registry)?;
    }
    authority::add(&mut approval, derivation)?;
    let is_asset =
        || registry.books.values().any(|book| book.assets.as_ref() == Some(&id.record_type));
    if (versions.is_upgrade() && is_asset()) || after.raises_own_issue(before, id, registry) {
        approval.ask("issue of the record", member(edit.owner(author), Role::Submitter));
    }
    if step.is_some_and(Step::is_match) {
        approval.require_all();
    } else if edit.before.is_none() && rules.match_steps().next().is_some() {
        approval.require_creator(author)?;
    }
    Ok(approval)
}

fn add_consenting(
    approval: &mut Approval,
    derivation: &Derivation<'_>,
    before: &Moves,
    is_agreed_step: bool,
) -> Result<(), EditRefusal> {
    let Some(consent) = derivation.former_consent() else { return Ok(()) };
    // A removed organisation cannot sign, and must not keep the others' amounts reserved.
    let parties = consent.parties.iter().filter(|party| derivation.registry.is_active(party));
    approval
        .required
        .extend(parties.clone().filter(|party| approval.parties.contains_key(*party)).cloned());
    // Consent from rules 4 may be to a definition that is gone.
    if is_agreed_step && consent.terms == derivation.versions.after.number() {
        approval.carried.extend(parties.cloned());
        return Ok(());
    }
    let roles = roles(before, derivation.registry);
    for party in parties {
        let roles = roles.get(party).ok_or(EditRefusal::ConsentForm)?;
        signatures(party, roles).for_each(|policy| approval.ask(CONSENT, policy));
    }
    Ok(())
}

fn add_past_issuers(approval: &mut Approval, before: &Moves, registry: &Registry) {
    let is_issued = |one: &&Transfer| {
        before.phase == Phase::Posted && one.is_issue() && one.amount > Decimal::ZERO
    };
    for Transfer { book, .. } in before.transfers.iter().filter(is_issued) {
        if let Some(issuer) =
            issuer(book, registry).filter(|issuer| !issuer.needs_removed(registry))
        {
            approval.ask_issuer(book, issuer);
        }
    }
}

/// Adds whoever loses by a change: its payer or its receiver, and the issuer in place of a missing
/// one.
fn add_losers(
    approval: &mut Approval,
    change: &Transfer,
    registry: &Registry,
) -> Result<(), EditRefusal> {
    let grows = change.amount.max(change.reserved) > Decimal::ZERO;
    let is_reversed = change.amount < Decimal::ZERO && change.control().is_none();
    let Some(book) = registry.books.get(&change.book).filter(|_| grows || is_reversed) else {
        return Ok(());
    };
    check_members(slice::from_ref(change), |name| registry.is_active(name))?;
    let payer = change.consenting_payer().and_then(organisation_of);
    let receiver = change.to.as_deref().and_then(organisation_of);
    // Credit creates money, too.
    let issues = change.is_issue() || change.control() == Some(Control::Limit);
    let creates_amount = (grows && issues) || (is_reversed && receiver.is_none());
    if creates_amount && let Some(issuer) = issuer(&change.book, registry) {
        approval.ask_issuer(&change.book, issuer);
    }
    approval.required.extend(payer.filter(|_| grows));
    if let Some(receiver) = receiver.filter(|_| is_reversed) {
        approval.ask("reversal", member(&receiver, book.spend));
    }
    Ok(())
}

fn issuer(book: &Name, registry: &Registry) -> Option<Policy> {
    let book = registry.books.get(book)?;
    book.issuer(registry.rules)
        .or_else(|| book.authority().filter(|_| book.assets.is_none()).cloned())
}

/// To cancel an unposted record, all remaining parties sign in place of a removed organisation. A
/// version never changes, so it would otherwise reserve their amounts for ever.
pub(super) fn replace_removed(
    derivation: &Derivation<'_>,
    demands: &mut [Demand],
) -> Result<(), EditRefusal> {
    let Derivation { edit, registry, .. } = *derivation;
    for demand in demands
        .iter_mut()
        .filter(|demand| edit.content.is_none() && demand.policy.needs_removed(registry))
    {
        let [before, _] = derivation.moves()?;
        let remaining = before.parties().into_iter().filter(|party| registry.is_active(party));
        let all: Vec<_> = remaining.map(|party| member(&party, Role::Submitter)).collect();
        if before.phase != Phase::Posted && !all.is_empty() {
            let parties = Policy::All { all };
            demand.policy = demand.policy.map_leaves(&|leaf| {
                if leaf.needs_removed(registry) { &parties } else { leaf }.clone()
            });
        }
    }
    Ok(())
}
