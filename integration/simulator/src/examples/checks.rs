//! The promises that can be checked for any type: conservation, consent, accountability and
//! confidentiality.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{books::BookTable, keyed::Moment, state::StateReader, types::Name};
use minidlt_sandbox::{Network, Result};
use serde_json::{Value, json};

use super::{
    records::{Record, Records, Revision},
    terms::{Amount, Amounts, Phase, Policy, Route, Step, field, organisation_of},
};
use crate::violation::{
    Promise::{Accountability, Confidentiality, Consent, Conservation},
    Violation,
};

/// No example has more balances in one book.
const MAX_BALANCES: usize = 10_000;

/// What an account has of all assets together.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
struct Total {
    posted: Amount,
    reserved: Amount,
}

/// Judges the current revision of a record.
pub(super) fn check_revision(record: &Record, network: &Network) -> Result<Option<Violation>> {
    let subject = json!({"type": record.record_type, "content": record.current().content});

    if let Some(breach) = breach_of_terms(record) {
        return Ok(Some(Consent.violation(breach, subject)));
    }
    if let Some(route) = loss_without_consent(record, network)? {
        let detail = format!("{route:?} in {subject}");
        return Ok(Some(Consent.violation("an account loses what it has not agreed to", detail)));
    }
    Ok(None)
}

fn breach_of_terms(record: &Record) -> Option<&'static str> {
    let after = record.current();
    let terms = &after.terms;
    let is_met = |policy: &Option<Policy>, revision: &Revision| {
        policy.as_ref().is_none_or(|policy| policy.is_met(&after.signers, &revision.content))
    };

    let Some(before) = record.previous() else {
        let state = terms.state_of(&after.content).to_owned();
        if terms.keyed.states.as_ref().is_some_and(|states| !states.first.contains(&state)) {
            return Some("a record begins in a later state");
        }
        return (!is_met(&terms.policy, after)).then_some("a record is created without its policy");
    };

    if after.is_cancelled {
        let is_signed = is_met(&terms.keyed.cancel, before);
        return (!is_signed).then_some("a record is cancelled without its policy");
    }

    let is_changed = |path: &String| field(&before.content, path) != field(&after.content, path);
    if terms.keyed.fixed.iter().any(is_changed) {
        return Some("a fixed field changes");
    }

    let step = step_between(before, after);
    if step.is_none() && terms.state_of(&before.content) != terms.state_of(&after.content) {
        return Some("a state changes without a step");
    }
    if step.is_some_and(|step| !is_met(&step.policy, before)) {
        return Some("a step is taken without its policy");
    }

    // An upgrade is an amendment under the old version. A type without versions changes for all
    // its records.
    let agreed = if before.version == after.version { terms } else { &before.terms };
    if is_amendment(before, after, step) && !is_met(&agreed.keyed.amend, before) {
        return Some("a record is amended without its policy");
    }
    None
}

fn step_between<'a>(before: &Revision, after: &'a Revision) -> Option<&'a Step> {
    let terms = &after.terms;
    let mut steps = terms.keyed.states.as_ref()?.steps.iter();
    steps.find(|step| {
        step.from == terms.state_of(&before.content) && step.to == terms.state_of(&after.content)
    })
}

/// Returns whether more changes than a step lets its signers change.
fn is_amendment(before: &Revision, after: &Revision, step: Option<&Step>) -> bool {
    let Some(step) = step else { return true };
    let state_field = after.terms.keyed.states.as_ref().map(|states| &states.field);

    let contents = [&before.content, &after.content];
    let mut names = contents.into_iter().filter_map(Value::as_object).flat_map(|it| it.keys());
    names.any(|name| {
        let is_free = Some(name) == state_field || step.fields.contains(name);
        !is_free && before.content[name] != after.content[name]
    })
}

fn loss_without_consent(record: &Record, network: &Network) -> Result<Option<Route>> {
    let after = record.current();
    let mut bound_before = Amounts::new();
    let mut posted_before = Amounts::new();
    if let Some(before) = record.previous() {
        bound_before = amounts_in(before, &[Phase::Pending, Phase::Posted])?;
        posted_before = amounts_in(before, &[Phase::Posted])?;
    }

    for (route, amount) in amounts_in(after, &[Phase::Pending, Phase::Posted])? {
        let is_raised = amount > bound_before.get(&route).copied().unwrap_or_default();
        if is_raised && !has_payers_consent(record, &route, amount, network)? {
            return Ok(Some(route));
        }
    }

    let posted = amounts_in(after, &[Phase::Posted])?;
    for (route, amount) in posted_before {
        let is_lowered = amount > posted.get(&route).copied().unwrap_or_default();
        let has_signed = |receiver: &String| after.signers.contains(organisation_of(receiver));
        if is_lowered && !route.to.as_ref().is_none_or(has_signed) {
            return Ok(Some(route));
        }
    }
    Ok(None)
}

/// Returns whether the payer has signed a revision that states at least this amount. The book
/// names who signs a forced move, or an issue.
fn has_payers_consent(
    record: &Record,
    route: &Route,
    amount: Amount,
    network: &Network,
) -> Result<bool> {
    let book = json!(network.chain.registry.books)[&route.book].take();
    let payer = match &route.from {
        Some(_) if route.is_forced => book["authority"]["organisation"].as_str(),
        Some(account) => Some(organisation_of(account)),
        None => book["issue"]["organisation"].as_str(),
    };
    let Some(payer) = payer else { return Ok(true) };

    for revision in record.revisions.iter().filter(|revision| revision.signers.contains(payer)) {
        let stated = revision.terms.amounts(&revision.content)?;
        if stated.get(route).is_some_and(|agreed| *agreed >= amount) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn amounts_in(revision: &Revision, phases: &[Phase]) -> Result<Amounts> {
    if revision.is_cancelled || !phases.contains(&revision.terms.phase_of(&revision.content)) {
        return Ok(Amounts::new());
    }
    revision.terms.amounts(&revision.content)
}

/// Compares the books and the vaults with the records.
pub(super) fn check_nodes(records: &Records, network: &Network) -> Result<Option<Violation>> {
    let chain = &network.chain;
    for (name, book) in &chain.registry.books {
        let found = match &book.keeper {
            None => stored_totals(&*chain.state, name)?,
            Some(keeper) => network
                .node_of(keeper)?
                .bookkeeping(chain, |books| stored_totals(books.books, name))?,
        };

        let expected = expected_totals(records, name)?;
        if found != expected {
            let detail = format!("{name} has {found:?} instead of {expected:?}");
            return Ok(Some(
                Conservation.violation("a balance is not the sum of its records", detail),
            ));
        }

        if book.keeper.is_none() {
            continue;
        }
        for node in network.nodes.values() {
            let audit = node.bookkeeping(chain, |books| books.audit(name))?;
            if let Some(difference) = audit.difference {
                let detail = format!("{} finds {difference:?}", node.identity);
                return Ok(Some(Accountability.violation("an honest keeper is accused", detail)));
            }
        }
    }
    Ok(check_vaults(records, network))
}

/// By account. Assets are added up, because a record may name one in several ways.
fn expected_totals(records: &Records, book: &Name) -> Result<BTreeMap<String, Total>> {
    let mut totals = BTreeMap::<String, Total>::new();
    for record in &records.all {
        for phase in [Phase::Pending, Phase::Posted] {
            let mut amounts = amounts_in(record.current(), &[phase])?;
            amounts.retain(|route, _| route.book == book.as_str());

            for (Route { from, to, .. }, amount) in amounts {
                if let Some(payer) = from {
                    let total = totals.entry(payer).or_default();
                    if phase == Phase::Posted {
                        total.posted -= amount;
                    } else {
                        total.reserved += amount;
                    }
                }
                if let Some(receiver) = to
                    && phase == Phase::Posted
                {
                    totals.entry(receiver).or_default().posted += amount;
                }
            }
        }
    }

    totals.retain(|_, total| *total != Total::default());
    Ok(totals)
}

fn stored_totals(reader: &dyn StateReader, book: &Name) -> Result<BTreeMap<String, Total>> {
    let table = BookTable::at(reader, Moment::LATEST);

    let mut totals = BTreeMap::<String, Total>::new();
    for (id, entry) in table.list(book, None, None, MAX_BALANCES)? {
        // The asset of a limit or a freeze begins with a space.
        if id.asset.starts_with(' ') {
            continue;
        }

        let balance = entry.map(|entry| entry.balance()).unwrap_or_default();
        let total = totals.entry(id.account).or_default();
        total.posted += balance.balance.to_units(6).unwrap_or_default();
        total.reserved += balance.reserved.to_units(6).unwrap_or_default();
    }

    totals.retain(|_, total| *total != Total::default());
    Ok(totals)
}

/// A holder that leaves still gets the revision by which it does.
fn check_vaults(records: &Records, network: &Network) -> Option<Violation> {
    for (organisation, node) in &network.nodes {
        let stored = node.vault.stored();
        let stored: BTreeSet<_> = stored.iter().map(|id| id.record.to_string()).collect();

        for record in &records.all {
            let mut earlier = BTreeSet::new();
            for revision in &record.revisions {
                let recipients = revision.terms.recipients(&revision.content);
                let is_named = |name: &&str| *name == organisation.as_str();
                let is_allowed = recipients.iter().chain(&earlier).any(is_named);

                if !is_allowed && revision.private_id.as_ref().is_some_and(|id| stored.contains(id))
                {
                    let detail = format!("{organisation} has {}", revision.content);
                    return Some(Confidentiality.violation("a stranger has a record", detail));
                }
                earlier = recipients;
            }
        }
    }
    None
}
