//! Finds the records that can take the step of a run, and makes a row for each. A run does this at
//! the start of every round.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::{content::Content, types::Name};
use minidlt_rules::{
    api::rows::{Record, SheetRow},
    inventory::Gaps,
    registry::{KeyRules, States, Step},
};

use super::StepRun;
use crate::{
    consent::may_ask,
    error::{Error, Result},
    host::Host,
    selection::{check_count, for_each_record, is_party, selects_key},
    sheet::{InputRow, Sheet},
    states::scalar_of,
};

pub(super) struct Selector<'a> {
    run: &'a StepRun,
    sheet: &'a Sheet,
    /// The user's organisation.
    organisation: &'a Name,
    /// Whether records whose step is for other organisations are left out without an error.
    skips_others: bool,
}

pub(super) struct Selection {
    /// A row for each record. Those that have been unchanged longest come first.
    pub rows: Vec<InputRow>,
    /// The private records that the node lacks, and so could not list.
    pub gaps: Gaps,
}

impl<'a> Selector<'a> {
    pub fn new(run: &'a StepRun, sheet: &'a Sheet, organisation: &'a Name) -> Self {
        let skips_others = !run.endorsers && !selects_key(&run.conditions, &sheet.options.rules);
        Self { run, sheet, organisation, skips_others }
    }

    /// Returns the rows of the records that can take the step now.
    pub async fn select<H: Host>(&self, host: &H) -> Result<Selection, H::Error> {
        let selection = self.list(host).await?;
        if selection.gaps.missing == 0 {
            return Ok(selection);
        }

        // The latest revisions may still be on their way to the node.
        host.pause().await;
        self.list(host).await
    }

    async fn list<H: Host>(&self, host: &H) -> Result<Selection, H::Error> {
        let mut rows_by_age = BTreeMap::new();
        let mut gaps = Gaps::default();

        for state_condition in self.state_conditions::<H::Error>()? {
            let mut conditions = self.run.conditions.clone();
            conditions.push(state_condition);

            let list_gaps = for_each_record(host, self.sheet, &conditions, |record| {
                let Some(content) = self.row_content(&record) else { return Ok(()) };
                let row = SheetRow {
                    content,
                    revision: Some(record.revision),
                    owner: Some(record.owner),
                };
                rows_by_age.insert((record.height, record.name), row);
                check_count(rows_by_age.len())
            })
            .await?;
            gaps.merge(list_gaps);
        }

        let numbered_rows = rows_by_age.into_values().enumerate();
        let rows = numbered_rows.map(|(number, row)| InputRow::new(number, row)).collect();
        Ok(Selection { rows, gaps })
    }

    /// Returns a condition for each state from which any version of the type has a step to the
    /// run's state. Fails if there is no such step, or if none sets a field that the run gives.
    fn state_conditions<E>(&self) -> Result<BTreeSet<String>, E> {
        let mut conditions = BTreeSet::new();
        let mut steps = Vec::new();
        for rules in self.sheet.all_rules() {
            let Some(states) = &rules.states else { continue };
            for step in self.steps_to_target(states) {
                conditions.insert(format!("{}:eq:{}", states.field, step.from));
                steps.push(step);
            }
        }

        let state = &self.run.state;
        if steps.is_empty() {
            let name = &self.sheet.record_type;
            let targets = self.reachable_states();
            let detail =
                format!("type {name} has no step to '{state}'; its steps lead to {targets:?}");
            return Err(Error::refused("bad-request", detail));
        }

        for field in self.run.set.keys() {
            if !steps.iter().any(|step| step.fields.contains(field)) {
                let detail = format!(
                    "the step to '{state}' does not set {field}; amend that field separately"
                );
                return Err(Error::refused("bad-request", detail));
            }
        }

        Ok(conditions)
    }

    /// Returns the steps that lead from another state to the run's state.
    fn steps_to_target<'s>(&self, states: &'s States) -> impl Iterator<Item = &'s Step> {
        let target = &self.run.state;
        states.steps.iter().filter(move |step| step.to == *target && step.from != *target)
    }

    /// Returns the states to which a step of any version leads from another state, sorted.
    fn reachable_states(&self) -> Vec<&String> {
        let steps = self.sheet.all_rules().flat_map(KeyRules::steps);
        let states: BTreeSet<_> =
            steps.filter(|step| step.from != step.to).map(|step| &step.to).collect();
        states.into_iter().collect()
    }

    /// Returns the row that takes the step for a record: the step's fields, the key and the new
    /// state. Returns `None` if the run leaves the record out.
    fn row_content(&self, record: &Record) -> Option<Content> {
        // A condition also finds nested fields of that name, and records whose version lacks the
        // step.
        let rules = self.sheet.rules_for(Some(record));
        let states = rules.states.as_ref()?;
        let step = self
            .steps_to_target(states)
            .find(|step| scalar_of(&record.content, &states.field) == step.from)?;

        if self.skips_others && self.is_for_others(rules, step, record) {
            return None;
        }

        let mut row = self.run.set.clone();
        row.retain(|field, _| step.fields.contains(field));
        for field in &rules.key {
            row.insert(field.clone(), scalar_of(&record.content, field));
        }
        row.insert(states.field.clone(), self.run.state.as_str().into());

        Some(Content::from_json(&row.into()))
    }

    /// Returns whether a record decides who takes its step, and leaves the user's organisation out.
    fn is_for_others(&self, rules: &KeyRules, step: &Step, record: &Record) -> bool {
        if record.owner == *self.organisation {
            return false;
        }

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
