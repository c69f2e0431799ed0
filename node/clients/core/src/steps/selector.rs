//! Says which records can take the step of a run, and makes the row for each. The
//! [resolver](crate::selection) asks at the start of every round.

use std::collections::BTreeSet;

use minidlt_core::{content::Content, types::Name};
use minidlt_rules::{
    api::rows::Record,
    registry::{KeyRules, States, Step},
};
use serde_json::{Map, Value};

use super::StepRun;
use crate::{
    consent::{CONSENT_REQUIRED, may_ask},
    error::{Error, Reason, Result},
    selection::{Criteria, Standing, is_party, is_payer},
    sheet::Sheet,
    states::scalar_of,
};

pub(super) struct Selector<'a> {
    run: &'a StepRun,
    sheet: &'a Sheet,
    /// The user's organisation.
    organisation: &'a Name,
    /// A condition for each state from which any version of the type has a step to the run's state.
    state_conditions: BTreeSet<String>,
}

impl<'a> Selector<'a> {
    /// Fails if the type has no step to the run's state, or if none sets a field that the run gives.
    pub fn new<E>(run: &'a StepRun, sheet: &'a Sheet, organisation: &'a Name) -> Result<Self, E> {
        let mut state_conditions = BTreeSet::new();
        let mut steps = Vec::new();
        for rules in sheet.all_rules() {
            let Some(states) = &rules.states else { continue };
            for step in steps_to(&run.state, states) {
                state_conditions.insert(format!("{}:eq:{}", states.field, step.from));
                steps.push(step);
            }
        }

        let state = &run.state;
        if steps.is_empty() {
            let name = &sheet.record_type;
            let targets = reachable_states(sheet);
            let detail =
                format!("type {name} has no step to '{state}'; its steps lead to {targets:?}");
            return Err(Error::refused("bad-request", detail));
        }

        for field in run.set.keys() {
            if !steps.iter().any(|step| step.fields.contains(field)) {
                let detail = format!(
                    "the step to '{state}' does not set {field}; amend that field separately"
                );
                return Err(Error::refused("bad-request", detail));
            }
        }

        Ok(Self { run, sheet, organisation, state_conditions })
    }

    /// Returns the steps of a record's version that lead to the run's state.
    fn steps_for(&self, record: &Record) -> impl Iterator<Item = &'a Step> + use<'a> {
        let run = self.run;
        let states = self.sheet.rules_for(Some(record)).states.iter();
        states.flat_map(move |states| steps_to(&run.state, states))
    }

    /// Returns the step that a record would take.
    fn step_of(&self, record: &Record) -> Option<&'a Step> {
        let state = self.state_of(record);
        self.steps_for(record).find(|step| state == step.from)
    }

    fn state_of(&self, record: &Record) -> Value {
        let states = self.sheet.rules_for(Some(record)).states.as_ref();
        states.map(|states| scalar_of(&record.content, &states.field)).unwrap_or_default()
    }

    /// Returns whether a record decides who takes a step, and leaves the user's organisation out.
    fn leaves_user_out(&self, rules: &KeyRules, step: &Step, record: &Record) -> bool {
        // Without a policy, the step is for the owner or the parties.
        let default_policy = if step.is_match() { None } else { rules.amend.as_ref() };
        if let Some(policy) = step.policy.as_ref().or(default_policy) {
            // If the type decides, nothing is skipped: the wrong user must learn who can take the
            // step.
            if !policy.looks_into_records() {
                return false;
            }

            let content = record.content.to_json().unwrap_or_default();
            if may_ask(policy, &content, self.organisation) {
                return false;
            }
        }

        !is_party(rules, record, self.organisation)
    }
}

impl Criteria for Selector<'_> {
    fn due_conditions(&self) -> &BTreeSet<String> {
        &self.state_conditions
    }

    // A condition also finds nested fields of that name, and records whose version lacks the step.
    fn standing(&self, record: &Record) -> Standing {
        if self.step_of(record).is_some() {
            return Standing::Due;
        }

        let state = self.state_of(record);
        let target = &self.run.state;
        if state == *target {
            return Standing::Done;
        }
        Standing::Unfit(format!("its state is {state}, and no step leads from there to '{target}'"))
    }

    fn is_for_others(&self, record: &Record) -> bool {
        if self.run.endorsers || record.owner == *self.organisation {
            return false;
        }

        let rules = self.sheet.rules_for(Some(record));
        match self.step_of(record) {
            Some(step) => self.leaves_user_out(rules, step, record),
            None => self.steps_for(record).all(|step| self.leaves_user_out(rules, step, record)),
        }
    }

    fn missed_consent(&self, record: &Record) -> Option<Reason> {
        let rules = self.sheet.rules_for(Some(record));
        let states = rules.states.as_ref()?;
        if record.cancelled || self.standing(record) != Standing::Done {
            return None;
        }

        let has_agreed = record.consent.as_ref()?.parties.contains(self.organisation);
        let is_dispute = self.steps_for(record).all(|step| states.is_dispute(step));
        if has_agreed || is_dispute || !is_payer(rules, record, self.organisation) {
            return None;
        }

        let detail = format!(
            "it is {} already, without your consent; you can give that when the next step is \
             proposed (record set --propose)",
            self.run.state
        );
        Some(Reason::refused(CONSENT_REQUIRED, detail))
    }

    fn sets_fields(&self) -> bool {
        !self.run.set.is_empty()
    }

    /// The row has the step's fields, the key and the new state.
    fn content(&self, record: &Record) -> Content {
        let rules = self.sheet.rules_for(Some(record));
        let step_fields = self.step_of(record).map(|step| &step.fields[..]).unwrap_or_default();

        let mut row = self.run.set.clone();
        row.retain(|field, _| step_fields.contains(field));
        for field in &rules.key {
            copy_key_field(&record.content, field, &mut row);
        }
        if let Some(states) = &rules.states {
            row.insert(states.field.clone(), self.run.state.as_str().into());
        }

        Content::from_json(&row.into())
    }
}

/// Gives a row one field of its record's key. A row replaces whole top-level fields, so for a nested
/// one such as `head.id` it gets all of `head`.
fn copy_key_field(record: &Content, field: &str, row: &mut Map<String, Value>) {
    let value = scalar_of(record, field);
    if !value.is_null() {
        row.insert(field.into(), value);
        return;
    }

    let Ok(Value::Object(fields)) = record.to_json() else { return };
    for (name, value) in fields {
        if name == field || field.starts_with(&format!("{name}.")) {
            row.entry(name).or_insert(value);
        }
    }
}

/// Returns the steps that lead from another state to this one.
fn steps_to<'s>(target: &'s str, states: &'s States) -> impl Iterator<Item = &'s Step> {
    states.steps.iter().filter(move |step| step.to == target && step.from != target)
}

/// Returns the states to which a step of any version leads from another state, sorted.
fn reachable_states(sheet: &Sheet) -> Vec<&String> {
    let steps = sheet.all_rules().flat_map(KeyRules::steps);
    let states: BTreeSet<_> =
        steps.filter(|step| step.from != step.to).map(|step| &step.to).collect();
    states.into_iter().collect()
}
