//! Whom a type's policies name for an edit.
//!
//! | edit | must be signed by |
//! |---|---|
//! | creation | `policy` |
//! | amendment | `amend`; without it, `policy` and a submitter of the owner |
//! | step | the step's `policy`; without it, or if more than the step's fields change, as an amendment |
//! | step with `match` | the same, but without a `policy` only by the parties of its moves |
//! | cancellation | `cancel`; without it, as an amendment |
//! | upgrade | as an amendment under both versions, and as a cancellation under the old one |
//!
//! Documents are a change like any other. A policy that looks into records must be met for the old
//! content and for the new one.

use std::cell::OnceCell;

use serde_json::Value;

use crate::{
    edits::demand::Demand,
    keyed::{
        Difference, Edit, EditRefusal, EditVersions, TypeVersion, check_first, check_fixed,
        check_known_state, check_paths, state_value, step_between, steps_with_other_parties,
    },
    registry::{Policy, Role},
};
use minidlt_core::{content::Content, types::Name};

const AMEND: &str = "amend";
const CANCEL: &str = "cancel";

pub(super) fn demands(
    edit: &Edit,
    difference: &Difference<'_>,
    versions: &EditVersions<'_>,
    author: &Name,
) -> Result<Vec<Demand>, EditRefusal> {
    edit.content.iter().try_for_each(|content| check_paths(versions.after.rules, content))?;
    let Some(before) = &edit.before else { return of_creation(edit, versions.after, author) };
    let rules = versions.before.rules;
    if rules
        .key
        .iter()
        .chain(&rules.fixed)
        .any(|field| field.contains('.') || !difference.keeps(field))
    {
        edit.content.iter().try_for_each(|content| check_fixed(rules, before, content))?;
    }
    let content = edit.content.as_ref().map(LazyValue::new);
    let change = Change {
        edit,
        version: versions.before,
        changed: &difference.changed,
        before: &LazyValue::new(before),
        content: content.as_ref(),
        owner: &Policy::Leaf {
            organisation: edit.owner(author).clone(),
            role: Role::Submitter.into(),
        },
        is_upgrade: versions.is_upgrade(),
    };
    let Some(content) = &content else { return Ok(change.of_cancellation()) };
    let mut demands = change.of_amendment(content)?;
    if versions.is_upgrade() {
        versions
            .after
            .rules
            .states
            .iter()
            .try_for_each(|states| check_known_state(states, content.encoded))?;
        demands.extend(Change { version: versions.after, ..change }.of_amendment(content)?);
        if versions.before.rules.cancel.is_some() {
            demands.extend(Change { content: None, ..change }.of_cancellation());
        }
    }
    Ok(demands)
}

fn of_creation(
    edit: &Edit,
    version: TypeVersion<'_>,
    author: &Name,
) -> Result<Vec<Demand>, EditRefusal> {
    let TypeVersion { record_type, rules, .. } = version;
    if edit.owner(author) != author {
        return Err(EditRefusal::OtherOwner(edit.owner(author).clone()));
    }
    let content = edit.content.as_ref().ok_or(EditRefusal::Nothing)?;
    rules
        .states
        .iter()
        .try_for_each(|states| check_first(states, state_value(states, content).as_ref()))?;
    let policy = record_type
        .policy
        .iter()
        .map(|policy| LazyValue::new(content).fill_in(policy, !rules.moves.is_empty()));
    Ok(policy.map(|policy| Demand::new(edit, "", policy)).collect())
}

/// An edit of an existing record, under one version of its type.
#[derive(Clone, Copy)]
struct Change<'a> {
    edit: &'a Edit,
    version: TypeVersion<'a>,
    changed: &'a [&'a str],
    before: &'a LazyValue<'a>,
    content: Option<&'a LazyValue<'a>>,
    /// A submitter of the record's owner.
    owner: &'a Policy,
    is_upgrade: bool,
}

impl Change<'_> {
    fn of_cancellation(&self) -> Vec<Demand> {
        let Some(policy) = &self.version.rules.cancel else { return self.as_amendment(CANCEL) };
        let mut demands = self.with_parties(CANCEL, policy);
        if !self.edit.documents.is_empty() {
            demands.extend(self.as_amendment(AMEND));
        }
        demands
    }

    fn of_amendment(&self, content: &LazyValue<'_>) -> Result<Vec<Demand>, EditRefusal> {
        let rules = self.version.rules;
        let adds_documents = !self.edit.documents.is_empty();
        // This is how the parties take a private record from rules 4 to rules 5.
        let may_be_renewal = rules.private.is_some() && self.has_moves();
        if self.changed.is_empty() && !adds_documents && !self.is_upgrade && !may_be_renewal {
            return Err(EditRefusal::Nothing);
        }
        let Some(states) = &rules.states else { return Ok(self.as_amendment(AMEND)) };
        let mut demands = Vec::new();
        let mut is_amendment = true;
        let step = step_between(states, self.before.encoded, content.encoded)?;
        if let Some(step) = step.filter(|step| step.policy.is_some() || step.is_match()) {
            demands.extend(
                step.policy.iter().flat_map(|policy| self.with_parties(&step.name(), policy)),
            );
            is_amendment = self.is_upgrade
                || self.changed.iter().any(|field| !states.may_change(step, field))
                || (adds_documents && step.documents != Some(true));
        }
        if is_amendment {
            demands.extend(self.as_amendment(AMEND));
        }
        // Otherwise one could take a step as oneself, and then put in another's name.
        if states.steps.iter().flat_map(|step| &step.policy).any(Policy::looks_into_records) {
            for (rule, policy) in
                steps_with_other_parties(states, self.before.get(), content.get(), self.has_moves())
            {
                demands.push(Demand::new(self.edit, rule, policy.with_substitute(self.owner)));
            }
        }
        Ok(demands)
    }

    fn as_amendment(&self, rule: &str) -> Vec<Demand> {
        let policies = match &self.version.rules.amend {
            Some(amend) => vec![amend],
            None => self.version.record_type.policy.iter().chain([self.owner]).collect(),
        };
        policies.into_iter().flat_map(|policy| self.with_parties(rule, policy)).collect()
    }

    /// A policy for each content. The owner signs for a party that the old one does not name. In a
    /// private type, where a party can leave, that also holds for the new one; but a step needs its
    /// party in one of them.
    fn with_parties(&self, rule: &str, policy: &Policy) -> Vec<Demand> {
        let old = self.before.fill_in(policy, self.has_moves());
        let may_leave =
            self.version.rules.private.is_some() && (rule == AMEND || !old.looks_into_records());
        let new = self.content.map(|content| content.fill_in(policy, self.has_moves()));
        let new = new.map(|new| if may_leave { new.with_substitute(self.owner) } else { new });
        let both = [old.with_substitute(self.owner)].into_iter().chain(new);
        both.map(|policy| Demand::new(self.edit, rule, policy)).collect()
    }

    fn has_moves(&self) -> bool {
        !self.version.rules.moves.is_empty()
    }
}

/// A content that is decoded only if a policy looks into it.
struct LazyValue<'a> {
    encoded: &'a Content,
    decoded: OnceCell<Value>,
}

impl<'a> LazyValue<'a> {
    fn new(encoded: &'a Content) -> Self {
        Self { encoded, decoded: OnceCell::new() }
    }

    fn get(&self) -> &Value {
        self.decoded.get_or_init(|| self.encoded.to_json().unwrap_or_default())
    }

    /// A policy with the organisations that this content names.
    fn fill_in(&self, policy: &Policy, has_moves: bool) -> Policy {
        if policy.looks_into_records() {
            policy.with_parties(self.get(), has_moves)
        } else {
            policy.clone()
        }
    }
}
