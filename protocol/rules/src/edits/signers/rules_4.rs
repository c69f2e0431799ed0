//! Who must sign under versions 3 and 4 of the rules, where the current definition of a type judges
//! all its records. **Frozen:** old blocks are validated by this code, so its faults stay.

use serde_json::Value;

use super::approval::{Approval, CONSENT, member, roles, signatures};
use crate::{
    books::{Moves, Transfer, check_members, check_moves},
    edits::{demand::Demand, derivation::Derivation},
    keyed::{
        Edit, EditRefusal, TypeVersion, changes, check_first, check_fixed, check_paths,
        keeps_terms, step, step_of, steps_with_other_parties,
    },
    registry::{KeyRules, Policy, RecordType, Registry, Role, Step, organisation_of},
};
use minidlt_core::{
    content::Content,
    decimal::Decimal,
    types::{Name, RulesVersion},
};

/// Checks one edit against all of its type but the schema, references and moves. Returns the
/// policies that it must meet.
pub fn demands(
    edit: &Edit,
    of: &RecordType,
    rules: &KeyRules,
    author: &Name,
    version: RulesVersion,
) -> Result<Vec<Demand>, EditRefusal> {
    edit.content.as_ref().map_or(Ok(()), |content| check_paths(rules, content))?;
    let is_plain = of.policy.is_none() && rules.states.is_none();
    let owner = edit.owner(author);
    match (&edit.before, &edit.content) {
        (None, _) if owner != author => return Err(EditRefusal::OtherOwner(owner.clone())),
        // The usual case is decided without decoding the record.
        (None, _) if is_plain => return Ok(vec![]),
        (Some(before), Some(content)) => check_fixed(rules, before, content)?,
        _ => {}
    }
    let decoded = |content: &Content| {
        content.to_json().map_err(|error| EditRefusal::Misfit(error.to_string()))
    };
    let contents =
        edit.before.iter().chain(&edit.content).map(decoded).collect::<Result<Vec<_>, _>>()?;
    let of_owner = Policy::Leaf { organisation: owner.clone(), role: Role::Submitter.into() };
    let to_amend = |rule: &str| -> Vec<(String, &Policy)> {
        let policies = rules
            .amend
            .as_ref()
            .map_or_else(|| of.policy.iter().chain([&of_owner]).collect(), |one| vec![one]);
        policies.into_iter().map(|policy| (rule.to_owned(), policy)).collect()
    };
    let is_fourth = version >= RulesVersion::FOURTH;
    let has_moves = !rules.moves.is_empty();
    let adds_documents = is_fourth && !edit.documents.is_empty();
    let mut again = vec![];
    let with_amendment = |own: Option<_>, is_needed: bool| {
        own.into_iter()
            .chain(if is_needed { to_amend("amend") } else { vec![] })
            .collect::<Vec<_>>()
    };
    let policies = match contents.as_slice() {
        [before, content] => {
            let changed = changes(before, content);
            let step = rules
                .states
                .as_ref()
                .map(|states| step(states, before.get(&states.field), content.get(&states.field)))
                .transpose()?
                .flatten();
            let is_of_step = |field: &String, step: &Step| {
                step.fields.contains(field)
                    || rules.states.as_ref().is_some_and(|states| states.field == *field)
            };
            if let Some(states) = rules.states.as_ref().filter(|_| is_fourth) {
                again = steps_with_other_parties(states, before, content, has_moves);
            }
            match step.filter(|step| step.policy.is_some() || step.is_match()) {
                _ if changed.is_empty() && edit.documents.is_empty() => {
                    return Err(EditRefusal::Nothing);
                }
                None => to_amend("amend"),
                Some(step) => {
                    let is_all = changed.iter().all(|change| is_of_step(&change.field, step));
                    let own = step.policy.as_ref().map(|policy| (step.name(), policy));
                    with_amendment(own, !is_all || (adds_documents && step.documents != Some(true)))
                }
            }
        }
        [content] if edit.before.is_none() => {
            rules
                .states
                .as_ref()
                .map_or(Ok(()), |states| check_first(states, content.get(&states.field)))?;
            of.policy.iter().map(|policy| (String::new(), policy)).collect()
        }
        _ => match &rules.cancel {
            Some(policy) => with_amendment(Some(("cancel".into(), policy)), adds_documents),
            None => to_amend("cancel"),
        },
    };
    let demand = |rule: &str, policy: Policy, may_stand_in: bool| Demand {
        record_type: edit.record_type.clone(),
        rule: rule.into(),
        policy: if may_stand_in { policy.with_substitute(&of_owner) } else { policy },
    };
    let mut all = Vec::new();
    for (rule, policy) in &policies {
        let names_all =
            |content: &Value| !policy.with_parties(content, has_moves).looks_into_records();
        let may_be_empty = rules.private.is_some()
            && edit.before.is_some()
            && (rule == "amend" || contents.first().is_some_and(names_all));
        for (at, content) in contents.iter().enumerate() {
            let is_old = at == 0 && edit.before.is_some();
            all.push(demand(
                rule,
                policy.with_parties(content, has_moves),
                is_fourth && (is_old || may_be_empty),
            ));
        }
    }
    all.extend(again.into_iter().map(|(rule, policy)| demand(&rule, policy, true)));
    Ok(all)
}

/// What an edit needs because of its moves.
pub(super) fn approval(derivation: &Derivation<'_>) -> Result<Approval, EditRefusal> {
    let Derivation { edit, id, author, versions, registry, .. } = *derivation;
    let TypeVersion { record_type: of, rules, .. } = versions.after;
    let old = derivation.former_consent();
    let [before, after] = Moves::around(rules, id, edit)?;
    let former = roles(&before, registry);
    let step = step_of(rules, edit);
    edit.content
        .iter()
        .try_for_each(|content| check_moves(&after, (id, content), rules, registry))?;
    check_members(&after.transfers, |name| former.contains_key(name) || registry.is_active(name))?;
    let parties = roles(&after, registry);
    let terms = of.terms;
    let mut approval = Approval::new(parties, terms);
    let lasts = old.is_some_and(|old| old.terms == terms)
        && step.is_some_and(|step| keeps_terms(rules, step, edit));
    // A removed organisation cannot sign, and must not keep the others' amounts reserved.
    for party in old.iter().flat_map(|old| &old.parties).filter(|party| registry.is_active(party)) {
        approval.required.extend(approval.parties.contains_key(party).then(|| party.clone()));
        if lasts {
            approval.carried.insert(party.clone());
        } else {
            let roles = former.get(party).ok_or(EditRefusal::ConsentForm)?;
            signatures(party, roles).for_each(|policy| approval.ask(CONSENT, policy));
        }
    }
    after.since(&before)?.iter().try_for_each(|change| add(&mut approval, change, registry))?;
    // Otherwise a majority could name one of its own in `amend`, and raise the amounts of others'
    // records.
    if after.raises_own_issue(&before, id, registry) {
        approval
            .policies
            .insert(("issue of the record".into(), member(edit.owner(author), Role::Submitter)));
    }
    if step.is_some_and(Step::is_match) {
        approval.require_all();
    } else if edit.before.is_none() && rules.match_steps().next().is_some() {
        approval.require_creator(author)?;
    }
    Ok(approval)
}

/// Adds whoever loses by a change.
fn add(approval: &mut Approval, change: &Transfer, registry: &Registry) -> Result<(), EditRefusal> {
    let Some(book) = registry.books.get(&change.book) else { return Ok(()) };
    let [payer, receiver] =
        [&change.from, &change.to].map(|account| organisation_of(account.as_deref()?));
    let grows = change.amount.max(change.reserved) > Decimal::ZERO;
    let is_reversed = change.amount < Decimal::ZERO;
    if grows || is_reversed {
        check_members(std::slice::from_ref(change), |name| registry.is_active(name))?;
    }
    if (grows && payer.is_none()) || (is_reversed && receiver.is_none()) {
        approval.policies.extend(
            book.issue.clone().map(|policy| (format!("issue in book '{}'", change.book), policy)),
        );
    }
    approval.required.extend(payer.filter(|_| grows));
    approval.policies.extend(
        receiver
            .filter(|_| is_reversed)
            .map(|party| ("reversal".to_owned(), member(&party, book.spend))),
    );
    Ok(())
}
