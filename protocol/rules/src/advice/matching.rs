//! Matching: each party loads its own rows, and an equal row takes the step marked `match`. Like
//! all comparing, this is advice, and no rule of blocks.

use serde_json::Value;

use super::{
    compare::RowAndRecord,
    formulas::Formula,
    sheet::{Comparison, Matching, RowOutcome, RowToCompare, Sheet, Verdict},
    source::Revisions,
};
use crate::{
    books::Moves,
    keyed::{Edit, RecordId, Revision, json, keeps_terms, state_value, step_of},
    registry::{KeyRules, Step},
};
use minidlt_core::content::Content;

/// `None` unless the edit takes a match step.
pub fn matching_of(rules: &KeyRules, edit: &Edit) -> Option<Matching> {
    let step = step_of(rules, edit).filter(|step| step.is_match())?;
    Some(if keeps_terms(rules, step, edit) { Matching::Match } else { Matching::Break })
}

/// A row with the state and the step fields of its record, so that only terms can differ. If it
/// takes the match step, it gets the next state, and keeps that step's fields. A new row without a
/// state gets the first one.
pub fn matching_row(
    rules: &KeyRules,
    before: Option<&Value>,
    mut row: Value,
    takes_step: bool,
) -> Value {
    let (Some(states), Some(members)) = (&rules.states, row.as_object_mut()) else { return row };
    let Some(before) = before else {
        let first =
            states.first.iter().find(|state| rules.match_steps().any(|step| step.from == **state));
        members.entry(&states.field).or_insert(first.or(states.first.first()).cloned().into());
        return row;
    };
    let step = match_step(rules, before).filter(|_| takes_step);
    for field in rules.steps().flat_map(|step| &step.fields).chain([&states.field]) {
        let counts = rules.moves.iter().any(|it| it.reads(field))
            || step.is_some_and(|it| it.fields.contains(field));
        if !(counts && members.contains_key(field)) {
            members.remove(field);
            members.extend(before.get(field).map(|value| (field.clone(), value.clone())));
        }
    }
    members.extend(step.map(|step| (states.field.clone(), Value::from(step.to.as_str()))));
    row
}

/// A new record with the only first state of its type. `None` if it has a state, or there is a
/// choice.
pub fn with_first_state(rules: &KeyRules, content: &Content) -> Option<Content> {
    let states = rules.states.as_ref()?;
    let [first] = states.first.as_slice() else { return None };
    if state_value(states, content).is_some_and(|state| !state.is_null() && state != "") {
        return None;
    }
    let mut record = content.to_json().ok()?;
    record.as_object_mut()?.insert(states.field.clone(), first.as_str().into());
    Some(Content::from_json(&record))
}

fn match_step<'a>(rules: &'a KeyRules, content: &Value) -> Option<&'a Step> {
    let state = content.get(&rules.states.as_ref()?.field)?.as_str()?;
    rules.match_steps().find(|step| step.from == state)
}

impl<T: Revisions> Sheet<'_, T> {
    /// Compares a row as a party's report, and replaces its content by the [`matching_row`].
    pub fn compare_matching(
        &self,
        row: &mut RowToCompare,
    ) -> Result<(Comparison, Option<Matching>), T::Error> {
        let Ok(id) = self.id_of(row) else { return Ok((self.compare(row)?, None)) };
        let outcome = self.match_with(row, &id, self.table.current(&id)?, &[])?;
        Ok((outcome.comparison, outcome.matching))
    }

    /// The same for a caller that has read the row's record.
    pub fn match_with(
        &self,
        row: &mut RowToCompare,
        id: &RecordId,
        current: Option<Revision>,
        open: &[&Formula],
    ) -> Result<RowOutcome, T::Error> {
        let (_, _, rules) = self.record_type;
        if rules.match_steps().next().is_none() || row.revision.is_some() || self.cancel {
            if current.is_none()
                && let Some(content) = with_first_state(rules, &row.content)
            {
                row.content = content;
            }
            return self.compare_with(row, id, current, open);
        }
        let before = current.as_ref().map(|current| json(&current.content));
        let takes_step = current.as_ref().is_some_and(|current| self.may_match(id, current));
        let given = &matching_row(rules, before.as_ref(), json(&row.content), takes_step);
        row.content = Content::from_json(given);
        let mut outcome = match current.as_ref().zip(before.as_ref()) {
            Some((current, before)) => {
                self.compare_existing(&RowAndRecord { row, id, current, given, before, open })?
            }
            None => self.compare_new(row, id, open)?,
        };
        outcome.comparison.current = current;
        let Comparison { verdict, changes, .. } = &outcome.comparison;
        outcome.matching =
            match_step(rules, before.as_ref().unwrap_or(given)).and_then(|step| match verdict {
                Verdict::Changed(_) if takes_step => {
                    let differs = changes.iter().any(|change| rules.is_term(&change.field, step));
                    Some(if differs { Matching::Break } else { Matching::Match })
                }
                Verdict::New(_) | Verdict::Unchanged => Some(Matching::Unmatched),
                _ => None,
            });
        Ok(outcome)
    }

    /// Whether the author is a party that has not consented, or all parties have.
    fn may_match(&self, id: &RecordId, current: &Revision) -> bool {
        let mut open =
            Moves::of(self.record_type.2, id, &current.content).unwrap_or_default().parties();
        let is_party = open.contains(self.author);
        open.retain(|party| !current.consent.iter().any(|consent| consent.parties.contains(party)));
        is_party && !current.cancelled && (open.is_empty() || open.contains(self.author))
    }
}
