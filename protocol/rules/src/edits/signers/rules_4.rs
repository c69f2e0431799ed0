//! Decides who must sign under rules 3 and 4, where the current definition of a type judges all its
//! records. The parent module asks here in place of `policies` and `parties`.
//!
//! **Frozen:** old blocks are validated by this code, so its faults stay.

use std::slice;

use serde_json::Value;

use super::approval::{Approval, consent_roles, member_of};
use crate::{
    books::{Moves, Transfer, check_members, check_moves},
    edits::{demand::Demand, derivation::Derivation},
    keyed::{
        Edit, EditRefusal, FieldChange, StepPolicy, changes, check_first_state, check_fixed,
        check_paths, keeps_terms, step_between_states, step_of, steps_with_new_parties,
    },
    registry::{KeyRules, Policy, RecordType, Registry, Role, Step, organisation_of},
};
use minidlt_core::{
    content::Content,
    decimal::Decimal,
    types::{Name, RulesVersion},
};

/// Checks an edit against the key, the fixed fields and the states of its type. Returns what the
/// type's policies demand of it.
pub(super) fn demands(
    edit: &Edit,
    record_type: &RecordType,
    rules: &KeyRules,
    author: &Name,
    rules_version: RulesVersion,
) -> Result<Vec<Demand>, EditRefusal> {
    if let Some(content) = &edit.content {
        check_paths(rules, content)?;
    }
    let Some(before) = &edit.before else {
        return creation_demands(edit, record_type, rules, author);
    };
    if let Some(content) = &edit.content {
        check_fixed(rules, before, content)?;
    }

    let before = decode(before)?;
    let after = edit.content.as_ref().map(decode).transpose()?;
    let change = Change {
        edit,
        record_type,
        rules,
        before: &before,
        after: after.as_ref(),
        owner: &member_of(edit.owner(author), Role::Submitter),
        is_rules_4: rules_version.has_consent_to_steps(),
    };

    match &after {
        None => Ok(change.cancellation_demands()),
        Some(after) => change.amendment_demands(after),
    }
}

fn creation_demands(
    edit: &Edit,
    record_type: &RecordType,
    rules: &KeyRules,
    author: &Name,
) -> Result<Vec<Demand>, EditRefusal> {
    let owner = edit.owner(author);
    if owner != author {
        return Err(EditRefusal::OtherOwner(owner.clone()));
    }
    // The usual case is decided without decoding the record.
    if record_type.policy.is_none() && rules.states.is_none() {
        return Ok(vec![]);
    }

    let Some(content) = &edit.content else { return Ok(vec![]) };
    let content = decode(content)?;
    if let Some(states) = &rules.states {
        check_first_state(states, content.get(&states.field))?;
    }

    let Some(policy) = &record_type.policy else { return Ok(vec![]) };
    let has_moves = !rules.moves.is_empty();
    Ok(vec![Demand::new(edit, String::new(), policy.with_parties(&content, has_moves))])
}

fn decode(content: &Content) -> Result<Value, EditRefusal> {
    content.to_json().map_err(|error| EditRefusal::Misfit(error.to_string()))
}

/// An edit of an existing record, with its contents decoded.
struct Change<'a> {
    edit: &'a Edit,
    record_type: &'a RecordType,
    rules: &'a KeyRules,
    before: &'a Value,
    /// The new content. A cancellation has none.
    after: Option<&'a Value>,
    /// The policy that a submitter of the record's owner meets.
    owner: &'a Policy,
    /// Rules 3 demand nothing for documents or for earlier steps, and the owner signs for nobody.
    is_rules_4: bool,
}

impl Change<'_> {
    fn cancellation_demands(&self) -> Vec<Demand> {
        let mut demands = Vec::new();
        let Some(policy) = &self.rules.cancel else {
            self.add_amend_policy(&mut demands, "cancel");
            return demands;
        };

        self.add_policy(&mut demands, "cancel", policy);
        if self.documents_need_signers() {
            self.add_amend_policy(&mut demands, "amend");
        }
        demands
    }

    /// Returns the demands for a new content, whether or not it takes a step.
    fn amendment_demands(&self, after: &Value) -> Result<Vec<Demand>, EditRefusal> {
        let field_changes = changes(self.before, after);
        let step = self.step_to(after)?;
        if field_changes.is_empty() && self.edit.documents.is_empty() {
            return Err(EditRefusal::Nothing);
        }

        let mut demands = Vec::new();
        if let Some(step) = step
            && let Some(policy) = &step.policy
        {
            self.add_policy(&mut demands, &step.name(), policy);
        }
        if !step.is_some_and(|step| self.is_covered_by(step, &field_changes)) {
            self.add_amend_policy(&mut demands, "amend");
        }

        if self.is_rules_4
            && let Some(states) = &self.rules.states
        {
            let steps = steps_with_new_parties(states, self.before, after, self.has_moves());
            for StepPolicy { rule, policy } in steps {
                demands.push(Demand::new(self.edit, rule, policy.with_substitute(self.owner)));
            }
        }
        Ok(demands)
    }

    fn step_to(&self, after: &Value) -> Result<Option<&Step>, EditRefusal> {
        let Some(states) = &self.rules.states else { return Ok(None) };
        step_between_states(states, self.before.get(&states.field), after.get(&states.field))
    }

    /// Returns whether a step has signers of its own, and the edit does only what these may do.
    fn is_covered_by(&self, step: &Step, field_changes: &[FieldChange]) -> bool {
        if step.policy.is_none() && !step.is_match() {
            return false;
        }
        if self.documents_need_signers() && step.documents != Some(true) {
            return false;
        }

        let state_field = self.rules.states.as_ref().map(|states| &states.field);
        let mut fields = field_changes.iter().map(|change| &change.field);
        fields.all(|field| step.fields.contains(field) || Some(field) == state_field)
    }

    /// Demands `amend`, or else the type's `policy` and the owner. `rule` is the reason to give.
    fn add_amend_policy(&self, demands: &mut Vec<Demand>, rule: &str) {
        if let Some(amend) = &self.rules.amend {
            self.add_policy(demands, rule, amend);
            return;
        }

        if let Some(policy) = &self.record_type.policy {
            self.add_policy(demands, rule, policy);
        }
        self.add_policy(demands, rule, self.owner);
    }

    /// Demands a policy once for the old content and once for the new one, each time with the
    /// organisations that the content names.
    fn add_policy(&self, demands: &mut Vec<Demand>, rule: &str, policy: &Policy) {
        // The owner signs for a party that the old content does not name.
        let mut old_policy = policy.with_parties(self.before, self.has_moves());
        let old_names_all = !old_policy.looks_into_records();
        if self.is_rules_4 {
            old_policy = old_policy.with_substitute(self.owner);
        }
        demands.push(Demand::new(self.edit, rule, old_policy));

        // A party can leave a private record, so there the same holds for the new content.
        let Some(after) = self.after else { return };
        let mut new_policy = policy.with_parties(after, self.has_moves());
        let party_may_leave = self.rules.private.is_some() && (rule == "amend" || old_names_all);
        if self.is_rules_4 && party_may_leave {
            new_policy = new_policy.with_substitute(self.owner);
        }
        demands.push(Demand::new(self.edit, rule, new_policy));
    }

    fn documents_need_signers(&self) -> bool {
        self.is_rules_4 && !self.edit.documents.is_empty()
    }

    fn has_moves(&self) -> bool {
        !self.rules.moves.is_empty()
    }
}

/// Checks an edit's new moves against their books, and returns what the moves demand.
pub(super) fn approval(derivation: &Derivation<'_>) -> Result<Approval, EditRefusal> {
    let Derivation { edit, id, author, versions, registry, .. } = *derivation;
    let rules = versions.after.rules;
    let [before, after] = Moves::around(rules, id, edit)?;
    let former_roles = consent_roles(&before, registry);
    let step = step_of(rules, edit);

    if let Some(content) = &edit.content {
        check_moves(&after, (id, content), rules, registry)?;
    }
    check_members(&after.transfers, |name| {
        former_roles.contains_key(name) || registry.is_active(name)
    })?;

    let type_version = versions.after.number();
    let mut approval = Approval::new(consent_roles(&after, registry), type_version);
    if let Some(consent) = derivation.former_consent() {
        let consent_lasts = consent.terms == type_version
            && step.is_some_and(|step| keeps_terms(rules, step, edit));
        if consent_lasts {
            approval.carry_consent(consent, registry);
        } else {
            approval.renew_consent(consent, &former_roles, registry)?;
        }
    }

    for change in &after.since(&before)? {
        add_losers(&mut approval, change, registry)?;
    }

    // Otherwise a majority could name one of its own in `amend`, and raise the amounts of others'
    // records.
    if after.raises_own_issue(&before, id, registry) {
        approval.demand("issue of the record", member_of(edit.owner(author), Role::Submitter));
    }

    if step.is_some_and(Step::is_match) {
        approval.require_all_parties();
    } else if edit.before.is_none() && rules.match_steps().next().is_some() {
        approval.require_creator(author)?;
    }
    Ok(approval)
}

/// Adds whoever loses by a change of a payment: the payer if it grows, and the receiver if it is
/// taken back. Where that side has no account, an amount is created, and the issuer signs.
fn add_losers(
    approval: &mut Approval,
    change: &Transfer,
    registry: &Registry,
) -> Result<(), EditRefusal> {
    let grows = change.amount.max(change.reserved) > Decimal::ZERO;
    let is_reversal = change.amount < Decimal::ZERO;
    if !grows && !is_reversal {
        return Ok(());
    }
    let Some(book) = registry.books.get(&change.book) else { return Ok(()) };
    check_members(slice::from_ref(change), |name| registry.is_active(name))?;

    let payer = change.from.as_deref().and_then(organisation_of);
    let receiver = change.to.as_deref().and_then(organisation_of);

    let creates_amount = (grows && payer.is_none()) || (is_reversal && receiver.is_none());
    if creates_amount && let Some(issuer) = &book.issue {
        approval.demand(format!("issue in book '{}'", change.book), issuer.clone());
    }

    if grows && let Some(payer) = payer {
        approval.require_consent(payer);
    }
    if is_reversal && let Some(receiver) = receiver {
        approval.demand("reversal", member_of(&receiver, book.spend));
    }
    Ok(())
}
