//! Decides whom a type's policies demand for an edit, from rules 5 on. The parent module adds whom
//! the moves demand.
//!
//! | edit | must be signed by |
//! |---|---|
//! | creation | `policy` |
//! | amendment | `amend`; without it, `policy` and a submitter of the owner |
//! | step | the step's `policy`; without it, or if more than the step's fields change, as an amendment |
//! | step with `match` | the same, but without a `policy` only by the parties of its moves |
//! | cancellation | `cancel`; without it, as an amendment |
//! | upgrade | as an amendment under both versions, and as a cancellation under the old one; see also `edits::upgrade` |
//!
//! Documents are a change like any other. A policy that looks into records must be met for the old
//! content and for the new one.

use std::cell::OnceCell;

use serde_json::Value;

use super::approval::member_of;
use crate::{
    edits::demand::Demand,
    keyed::{
        Difference, Edit, EditRefusal, EditVersions, StepPolicy, TypeVersion, check_first_state,
        check_fixed, check_known_state, check_paths, state_value, step_between,
        steps_with_new_parties,
    },
    registry::{KeyRules, Policy, Role, States, Step},
};
use minidlt_core::{content::Content, types::Name};

const AMEND: &str = "amend";
const CANCEL: &str = "cancel";

/// Checks an edit against the key, the fixed fields and the states of its type. Returns what the
/// type's policies demand of it.
pub(super) fn demands(
    edit: &Edit,
    difference: &Difference<'_>,
    versions: &EditVersions<'_>,
    author: &Name,
) -> Result<Vec<Demand>, EditRefusal> {
    if let Some(content) = &edit.content {
        check_paths(versions.after.rules, content)?;
    }
    let Some(before) = &edit.before else {
        return creation_demands(edit, versions.after, author);
    };
    if let Some(content) = &edit.content
        && may_change_fixed(versions.before.rules, difference)
    {
        check_fixed(versions.before.rules, before, content)?;
    }

    let after = edit.content.as_ref().map(LazyContent::new);
    let change = Change {
        edit,
        version: versions.before,
        changed_fields: &difference.changed,
        before: &LazyContent::new(before),
        after: after.as_ref(),
        owner: &member_of(edit.owner(author), Role::Submitter),
        is_upgrade: versions.is_upgrade(),
    };

    match &after {
        None => Ok(change.cancellation_demands()),
        Some(after) if versions.is_upgrade() => change.upgrade_demands(after, versions.after),
        Some(after) => change.amendment_demands(after),
    }
}

/// Returns whether the key and the fixed fields must be compared. A [`Difference`] knows only the
/// top level, so it cannot vouch for a path with dots.
fn may_change_fixed(rules: &KeyRules, difference: &Difference<'_>) -> bool {
    let mut fields = rules.key.iter().chain(&rules.fixed);
    fields.any(|field| field.contains('.') || !difference.keeps(field))
}

fn creation_demands(
    edit: &Edit,
    version: TypeVersion<'_>,
    author: &Name,
) -> Result<Vec<Demand>, EditRefusal> {
    let owner = edit.owner(author);
    if owner != author {
        return Err(EditRefusal::OtherOwner(owner.clone()));
    }
    let content = edit.content.as_ref().ok_or(EditRefusal::Nothing)?;
    if let Some(states) = &version.rules.states {
        check_first_state(states, state_value(states, content).as_ref())?;
    }

    let Some(policy) = &version.record_type.policy else { return Ok(vec![]) };
    let policy = LazyContent::new(content).fill_in(policy, version);
    Ok(vec![Demand::new(edit, "", policy)])
}

/// An edit of an existing record, judged under one type version.
#[derive(Clone, Copy)]
struct Change<'a> {
    edit: &'a Edit,
    version: TypeVersion<'a>,
    changed_fields: &'a [&'a str],
    before: &'a LazyContent<'a>,
    /// The new content. A cancellation has none.
    after: Option<&'a LazyContent<'a>>,
    /// The policy that a submitter of the record's owner meets.
    owner: &'a Policy,
    is_upgrade: bool,
}

impl Change<'_> {
    fn cancellation_demands(&self) -> Vec<Demand> {
        let Some(policy) = &self.version.rules.cancel else {
            return self.amend_policy_demands(CANCEL);
        };

        let mut demands = self.policy_demands(CANCEL, policy);
        if self.adds_documents() {
            demands.extend(self.amend_policy_demands(AMEND));
        }
        demands
    }

    fn upgrade_demands(
        &self,
        after: &LazyContent<'_>,
        new_version: TypeVersion<'_>,
    ) -> Result<Vec<Demand>, EditRefusal> {
        let mut demands = self.amendment_demands(after)?;

        if let Some(states) = &new_version.rules.states {
            check_known_state(states, after.encoded)?;
        }
        let under_new_version = Change { version: new_version, ..*self };
        demands.extend(under_new_version.amendment_demands(after)?);

        // An upgrade ends what was agreed under the old version, as a cancellation does.
        if self.version.rules.cancel.is_some() {
            let cancellation = Change { after: None, ..*self };
            demands.extend(cancellation.cancellation_demands());
        }
        Ok(demands)
    }

    /// Returns the demands for a new content, whether or not it takes a step.
    fn amendment_demands(&self, after: &LazyContent<'_>) -> Result<Vec<Demand>, EditRefusal> {
        let rules = self.version.rules;
        let changes_nothing =
            self.changed_fields.is_empty() && !self.adds_documents() && !self.is_upgrade;
        // The parties take a private record from rules 4 to rules 5 by repeating its content.
        let may_be_renewal = rules.private.is_some() && self.version.has_moves();
        if changes_nothing && !may_be_renewal {
            return Err(EditRefusal::Nothing);
        }

        let Some(states) = &rules.states else { return Ok(self.amend_policy_demands(AMEND)) };
        let mut demands = match step_between(states, self.before.encoded, after.encoded)? {
            Some(step) => self.step_demands(states, step),
            None => self.amend_policy_demands(AMEND),
        };

        self.add_new_parties(&mut demands, states, after);
        Ok(demands)
    }

    fn step_demands(&self, states: &States, step: &Step) -> Vec<Demand> {
        let mut demands = match &step.policy {
            Some(policy) => self.policy_demands(&step.name(), policy),
            None if step.is_match() => vec![],
            None => return self.amend_policy_demands(AMEND),
        };

        let exceeds_step = self.is_upgrade
            || self.changed_fields.iter().any(|field| !states.may_change(step, field))
            || (self.adds_documents() && step.documents != Some(true));
        if exceeds_step {
            demands.extend(self.amend_policy_demands(AMEND));
        }
        demands
    }

    /// Demands the policy of an earlier step again if it now names another organisation. Otherwise
    /// a member could take a step in its own name, and then put in another's.
    fn add_new_parties(&self, demands: &mut Vec<Demand>, states: &States, after: &LazyContent<'_>) {
        let mut policies = states.steps.iter().filter_map(|step| step.policy.as_ref());
        if !policies.any(Policy::looks_into_records) {
            return;
        }

        let has_moves = self.version.has_moves();
        let steps = steps_with_new_parties(states, self.before.json(), after.json(), has_moves);
        for StepPolicy { rule, policy } in steps {
            demands.push(Demand::new(self.edit, rule, policy.with_substitute(self.owner)));
        }
    }

    /// Returns the demands of `amend`, or else of the type's `policy` and the owner. `rule` is the
    /// reason that they give.
    fn amend_policy_demands(&self, rule: &str) -> Vec<Demand> {
        if let Some(amend) = &self.version.rules.amend {
            return self.policy_demands(rule, amend);
        }

        let mut demands = match &self.version.record_type.policy {
            Some(policy) => self.policy_demands(rule, policy),
            None => vec![],
        };
        demands.extend(self.policy_demands(rule, self.owner));
        demands
    }

    /// Returns a policy once for the old content and once for the new one, each time with the
    /// organisations that the content names.
    fn policy_demands(&self, rule: &str, policy: &Policy) -> Vec<Demand> {
        // The owner signs for a party that the old content does not name.
        let old_policy = self.before.fill_in(policy, self.version);
        let old_names_all = !old_policy.looks_into_records();
        let old_demand = Demand::new(self.edit, rule, old_policy.with_substitute(self.owner));
        let Some(after) = self.after else { return vec![old_demand] };

        // A party can leave a private record, so there the same holds for the new content. But a
        // step needs its party in one of the two.
        let mut new_policy = after.fill_in(policy, self.version);
        if self.version.rules.private.is_some() && (rule == AMEND || old_names_all) {
            new_policy = new_policy.with_substitute(self.owner);
        }
        vec![old_demand, Demand::new(self.edit, rule, new_policy)]
    }

    fn adds_documents(&self) -> bool {
        !self.edit.documents.is_empty()
    }
}

/// A content that is decoded only if a policy looks into it.
struct LazyContent<'a> {
    encoded: &'a Content,
    json: OnceCell<Value>,
}

impl<'a> LazyContent<'a> {
    fn new(encoded: &'a Content) -> Self {
        Self { encoded, json: OnceCell::new() }
    }

    fn json(&self) -> &Value {
        self.json.get_or_init(|| self.encoded.to_json().unwrap_or_default())
    }

    /// Returns a policy with its pointers replaced by the organisations that this content names. A
    /// pointer that finds no name stays.
    fn fill_in(&self, policy: &Policy, version: TypeVersion<'_>) -> Policy {
        if policy.looks_into_records() {
            policy.with_parties(self.json(), version.has_moves())
        } else {
            policy.clone()
        }
    }
}
