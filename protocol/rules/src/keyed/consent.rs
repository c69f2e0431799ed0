//! What a type allows an edit to do, and whose signatures it asks for. None of this needs the state.
//!
//! | edit | must be signed by |
//! |---|---|
//! | creation | `policy` |
//! | amendment | `amend`; without it, `policy` and a submitter of the owner |
//! | step of `states` | the step's `policy`; without it, or if other fields than the step's change, as an amendment |
//! | step with `match` | the same, but without a `policy` only by the parties of its moves |
//! | cancellation | `cancel`; without it, as an amendment |
//!
//! A policy that looks into records must be met for the old content and for the new one.
//!
//! From version 4 of the rules on:
//!
//! - Documents are a change like any other: a cancellation, or a step that does not list them, needs an amendment's
//!   signatures for them.
//! - An edit that changes the parties of a step that lies behind the record must meet that step's policy again. Otherwise
//!   one could take a step as oneself, and then put in another's name.
//! - If a policy cannot be met because the old content names nobody, the owner signs in that party's place.
//! - In a private type the same holds for the new content, so that a party can be optional, and can leave. A step still
//!   cannot be taken if its party is in neither content.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{
    books::Approval,
    changes::{changes, is_same},
    edit::{Edit, EditConsent, Edits, in_place, key, keyed_type},
    id::RecordId,
    refusal::{EditRefusal, EditRefused},
};
use crate::registry::{
    Explanation, KeyRules, Policy, PolicyContext, RecordType, Registry, Role, States, Step, party_at,
};
use minidlt_core::{
    codec::{Json, clip},
    content::Content,
    types::{Identity, Name, RulesVersion},
};

/// Limit: most different policies that one transaction with keyed records must meet. A policy counts once for each set
/// of organisations that the records name.
pub const MAX_DEMANDS: usize = 256;

/// A policy that an edit must meet, with the organisations that its contents name filled in.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Demand {
    pub record_type: Name,
    /// The rule of the type that asks for it, such as `amend`. Empty for that of new records.
    pub rule: String,
    pub policy: Policy,
}

impl Demand {
    pub(super) fn of(edit: &Edit, (rule, policy): (String, Policy)) -> Self {
        Self { record_type: edit.record_type.clone(), rule, policy }
    }

    /// The name of the policy, for people.
    pub fn name(&self) -> String {
        let between = if self.rule.is_empty() { "" } else { ", " };
        format!("record type '{}'{between}{}", self.record_type, self.rule)
    }

    pub fn explain(&self, signers: &[Identity], registry: &Registry) -> Explanation {
        self.policy.explain(&PolicyContext::without_content(signers, registry))
    }

    /// Checks that it would be met if every member signed.
    pub fn check_meetable(&self, registry: &Registry) -> Result<(), EditRefused> {
        let unmeetable = |why| EditRefused::Unmeetable { policy: self.name(), why };
        let named = self.policy.without_pointers().ok_or_else(|| unmeetable(self.explain(&[], registry).missing()))?;
        named.check_meetable(registry).map_err(|error| unmeetable(error.to_string()))
    }

    pub fn is_met(&self, signers: &[Identity], registry: &Registry) -> bool {
        self.policy.is_met(&PolicyContext::without_content(signers, registry))
    }
}

/// What the edits of a transaction need, by the types as they were when this was made.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Consent {
    pub demands: BTreeSet<Demand>,
    /// The revisions of the types, and of what their moves depend on.
    revisions: Vec<Option<u64>>,
    version: RulesVersion,
}

impl Consent {
    /// Checks edits against their types, which must be there.
    pub fn of(edits: &[Edit], sizes: &Edits, author: &Name, registry: &Registry) -> Result<Self, EditRefused> {
        let (mut all, mut ids) = (BTreeSet::new(), BTreeSet::new());
        for (at, edit) in edits.iter().enumerate() {
            let name = &edit.record_type;
            let (record_type, rules) = keyed_type(name, registry)?;
            let id = edit.id(rules, author).map_err(|error| error.of(at, name))?;
            let needed = all_demands((edit, &id), (record_type, rules), author, registry);
            all.extend(needed.map_err(|error| error.of(at, &id))?);
            if all.len() > MAX_DEMANDS {
                return Err(EditRefused::TooMany("its records need the consent of too many different parties"));
            }
            if let Some(id) = ids.replace(id) {
                return Err(EditRefusal::Repeated.of(at, &id));
            }
        }
        Ok(Self { demands: all, revisions: revisions(sizes, registry).collect(), version: registry.rules })
    }

    /// Whether the types and the rules are still the same.
    pub fn holds_for(&self, sizes: &Edits, registry: &Registry) -> bool {
        self.version == registry.rules && self.revisions.iter().copied().eq(revisions(sizes, registry))
    }
}

fn revisions(sizes: &Edits, registry: &Registry) -> impl Iterator<Item = Option<u64>> {
    sizes.types().map(|name| {
        let found = registry.record_types.get(name)?;
        // Revisions only rise and entries stay, so any change raises the sum.
        let books = found.moves().iter().filter_map(|one| registry.books.get(&one.book)).map(|book| book.revision);
        let members = registry.organisations.values().take_while(|_| !found.moves().is_empty());
        Some(found.revision + books.chain(members.map(|one| one.revision + 1)).sum::<u64>())
    })
}

/// The [`demands`] of an edit, and those of its moves.
pub(crate) fn all_demands(
    (edit, id): (&Edit, &RecordId),
    (of, rules): (&RecordType, &KeyRules),
    author: &Name,
    registry: &Registry,
) -> Result<Vec<Demand>, EditRefusal> {
    let mut all = demands(edit, of, rules, author, registry.rules)?;
    match edit.consent.as_deref() {
        None if rules.moves.is_empty() => {}
        Some(_) if rules.moves.is_empty() => return Err(EditRefusal::ConsentForm),
        Some(EditConsent { before, after }) if before.is_some() == edit.before.is_some() => {
            let approval = Approval::of((edit, id), before.as_ref(), (of, rules), author, registry)?;
            all.extend(approval.with_consent(after)?.into_iter().map(|needed| Demand::of(edit, needed)));
        }
        _ => return Err(EditRefusal::ConsentForm),
    }
    Ok(all)
}

/// Checks one edit against all of its type but the schema, references and moves. Returns the policies that it must meet.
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
    let decoded = |content: &Content| content.to_json().map_err(|error| EditRefusal::Misfit(error.to_string()));
    let contents = edit.before.iter().chain(&edit.content).map(decoded).collect::<Result<Vec<_>, _>>()?;
    let of_owner = Policy::Leaf { organisation: owner.clone(), role: Role::Submitter.into() };
    let to_amend = |rule: &str| -> Vec<(String, &Policy)> {
        let policies =
            rules.amend.as_ref().map_or_else(|| of.policy.iter().chain([&of_owner]).collect(), |one| vec![one]);
        policies.into_iter().map(|policy| (rule.to_owned(), policy)).collect()
    };
    let (is_fourth, has_moves) = (version >= RulesVersion::FOURTH, !rules.moves.is_empty());
    let (adds_documents, mut again) = (is_fourth && !edit.documents.is_empty(), vec![]);
    let with_amendment = |own: Option<_>, is_needed: bool| {
        own.into_iter().chain(if is_needed { to_amend("amend") } else { vec![] }).collect::<Vec<_>>()
    };
    let policies = match contents.as_slice() {
        [before, content] => {
            let changed = changes(before, content);
            let step = rules.states.as_ref().map(|states| step(states, before, content)).transpose()?.flatten();
            let is_of_step = |field: &String, step: &Step| {
                step.fields.contains(field) || rules.states.as_ref().is_some_and(|states| states.field == *field)
            };
            if let Some(states) = rules.states.as_ref().filter(|_| is_fourth) {
                again = steps_with_other_parties(states, before, content, has_moves);
            }
            match step.filter(|step| step.policy.is_some() || step.is_match()) {
                _ if changed.is_empty() && edit.documents.is_empty() => return Err(EditRefusal::Nothing),
                None => to_amend("amend"),
                Some(step) => {
                    let is_all = changed.iter().all(|change| is_of_step(&change.field, step));
                    let own = step.policy.as_ref().map(|policy| (step.name(), policy));
                    with_amendment(own, !is_all || (adds_documents && step.documents != Some(true)))
                }
            }
        }
        [content] if edit.before.is_none() => {
            rules.states.as_ref().map_or(Ok(()), |states| check_first(states, content))?;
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
        let names_all = |content: &Value| !policy.with_parties(content, has_moves).looks_into_records();
        let may_be_empty = rules.private.is_some()
            && edit.before.is_some()
            && (rule == "amend" || contents.first().is_some_and(names_all));
        for (at, content) in contents.iter().enumerate() {
            let is_old = at == 0 && edit.before.is_some();
            all.push(demand(rule, policy.with_parties(content, has_moves), is_fourth && (is_old || may_be_empty)));
        }
    }
    all.extend(again.into_iter().map(|(rule, policy)| demand(&rule, policy, true)));
    Ok(all)
}

/// The steps behind a record whose policies name other organisations in its new content, each with that policy. None if
/// it starts over.
fn steps_with_other_parties(
    states: &States,
    before: &Value,
    content: &Value,
    has_moves: bool,
) -> Vec<(String, Policy)> {
    if check_first(states, content).is_ok() {
        return vec![];
    }
    let state = before.get(&states.field).and_then(Value::as_str).unwrap_or_default();
    let changed = |step: &Step| {
        let policy = step.policy.as_ref().filter(|policy| policy.looks_into_records())?;
        let new = policy.with_parties(content, has_moves);
        (new != policy.with_parties(before, has_moves)).then(|| (format!("a new party to {}", step.name()), new))
    };
    states.steps_to(state).into_iter().filter_map(changed).collect()
}

/// Checks that a content names only members where later edits look for who must sign. With a mistyped receiver, nobody
/// could ever amend or cancel it. This is a check on arrival only.
pub fn check_parties(rules: &KeyRules, content: &Content, registry: &Registry) -> Result<(), EditRefusal> {
    let mut pointers = rules.policies().flat_map(Policy::pointers).peekable();
    let Some(content) = pointers.peek().and_then(|_| content.to_json().ok()) else { return Ok(()) };
    let stranger = |pointer: &str| {
        let party = party_at(&content, pointer, !rules.moves.is_empty());
        let is_member = party.is_some_and(|name| registry.organisations.contains_key(&name));
        let name = content.pointer(pointer)?.as_str().filter(|name| !name.is_empty() && !is_member)?;
        Some(EditRefusal::Stranger { pointer: clip(pointer), name: clip(name) })
    };
    pointers.find_map(stranger).map_or(Ok(()), Err)
}

/// A member named `terms.price` goes before the `price` in `terms`. Beside that, it would hide it from the rules.
fn check_paths(rules: &KeyRules, content: &Content) -> Result<(), EditRefusal> {
    let fields = rules.key.iter().chain(&rules.fixed).chain(rules.references.keys());
    let mut paths = fields.filter_map(|field| Some((field, field.split_once('.')?.0))).peekable();
    if paths.peek().is_none() {
        return Ok(());
    }
    let content = in_place(content)?;
    let shadowed = paths.find(|(field, first)| content.member(field).is_some() && content.member(first).is_some());
    shadowed.map_or(Ok(()), |(field, _)| Err(EditRefusal::Shadowed(field.clone())))
}

fn check_fixed(rules: &KeyRules, before: &Content, content: &Content) -> Result<(), EditRefusal> {
    let (before, content) = (in_place(before)?, in_place(content)?);
    let new_key = key(rules, content)?;
    if new_key != key(rules, before)? {
        return Err(EditRefusal::OtherKey(new_key));
    }
    let found = |of: Json<'_>, field: &str| json!([of.member(field).is_some(), of.at(field)]);
    let differs = |field: &&String| !is_same(&found(before, field), &found(content, field));
    rules.fixed.iter().find(differs).map_or(Ok(()), |field| Err(EditRefusal::Fixed(field.clone())))
}

fn check_first(States { field, first, .. }: &States, content: &Value) -> Result<(), EditRefusal> {
    match content.get(field) {
        Some(Value::String(state)) if first.contains(state) => Ok(()),
        found => {
            Err(EditRefusal::FirstState { field: field.clone(), found: shown(found), allowed: list(first.iter()) })
        }
    }
}

/// The step from one content to the other. `None` if the state stays.
pub(super) fn step<'a>(states: &'a States, before: &Value, content: &Value) -> Result<Option<&'a Step>, EditRefusal> {
    let (from, to) = (before.get(&states.field), content.get(&states.field));
    if is_same(from.unwrap_or_default(), to.unwrap_or_default()) {
        return Ok(None);
    }
    let is = |value: Option<&Value>, state: &str| value.and_then(Value::as_str) == Some(state);
    // A record from before the type had states begins as a new one does.
    if from.is_none() && check_first(states, content).is_ok() {
        return Ok(None);
    }
    let onward = || states.steps.iter().filter(|step| is(from, &step.from));
    onward().find(|step| is(to, &step.to)).map(Some).ok_or_else(|| EditRefusal::Step {
        field: states.field.clone(),
        from: shown(from),
        to: shown(to),
        allowed: if from.is_none() { list(states.first.iter()) } else { list(onward().map(|step| &step.to)) },
    })
}

fn shown(value: Option<&Value>) -> String {
    value.map_or_else(|| "nothing".into(), |value| clip(&value.to_string()))
}

fn list<'a>(states: impl Iterator<Item = &'a String>) -> String {
    let listed = states.map(|state| json!(state).to_string()).collect::<Vec<_>>().join(" or ");
    if listed.is_empty() { "no other".into() } else { clip(&listed) }
}
