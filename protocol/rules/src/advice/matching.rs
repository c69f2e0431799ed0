//! Decides whether a row matches another party's. Each party loads its own rows, and a row with the
//! terms of its record takes the step marked `match`.
//!
//! `comparison` in `minidlt-protocol` calls [`ComparisonContext::match_with`], which gives the row
//! its state, and then compares it like any other. This is advice, and no block validity rule.

use serde_json::Value;

use super::{
    compare::RowAndRecord,
    formulas::Formula,
    sheet::{Comparison, ComparisonContext, Matching, RowOutcome, RowToCompare, Verdict},
    source::Revisions,
};
use crate::{
    books::Moves,
    keyed::{
        Edit, EditRefusal, RecordId, Revision, json, keeps_terms, references, state_value, step_of,
    },
    registry::{KeyRules, States, Step},
};
use minidlt_core::content::Content;

impl<T: Revisions> ComparisonContext<'_, T> {
    /// Reads the record that a row names, and compares the row with it as a party's report.
    /// Replaces the row's content by the [`matching_row`].
    pub fn compare_matching(
        &self,
        row: &mut RowToCompare,
    ) -> Result<(Comparison, Option<Matching>), T::Error> {
        let Ok(id) = self.id_of(row) else { return Ok((self.compare(row)?, None)) };

        let current = self.table.current(&id)?;
        let outcome = self.match_with(row, &id, current, &[])?;
        Ok((outcome.comparison, outcome.matching))
    }

    /// Compares a row as a party's report with the `current` revision, which the caller has read.
    /// Replaces the row's content by the [`matching_row`]. `formulas` compute its open fields.
    pub fn match_with(
        &self,
        row: &mut RowToCompare,
        id: &RecordId,
        current: Option<Revision>,
        formulas: &[&Formula],
    ) -> Result<RowOutcome, T::Error> {
        let has_match_step = self.rules().match_steps().next().is_some();
        let is_report = has_match_step && row.revision.is_none() && !self.cancel;
        if is_report {
            return match current {
                Some(current) => self.match_existing(row, id, current, formulas),
                None => self.match_new(row, id, formulas),
            };
        }

        if let Some(current) = current {
            return self.compare_keeping_state(row, id, current, formulas);
        }

        if let Some(content) = with_first_state(self.rules(), &row.content) {
            row.content = content;
        }
        self.compare_new(row, id, formulas)
    }

    /// Judges a row that is no report. Without a state, it keeps that of its record.
    pub fn compare_keeping_state(
        &self,
        row: &mut RowToCompare,
        id: &RecordId,
        current: Revision,
        formulas: &[&Formula],
    ) -> Result<RowOutcome, T::Error> {
        let current_json = &json(&current.content);
        let mut row_json = json(&row.content);

        let inherited = &keep_state(self.rules(), &mut row_json, current_json);
        if !inherited.is_empty() {
            row.content = Content::from_json(&row_json);
        }

        let row_json = &row_json;
        let pair = RowAndRecord {
            row,
            id,
            current: &current,
            row_json,
            current_json,
            formulas,
            inherited,
        };
        let mut outcome = self.compare_existing(&pair)?;
        outcome.comparison.current = Some(current);
        Ok(outcome)
    }

    /// Judges the first report of a record, which then waits for another party's.
    fn match_new(
        &self,
        row: &mut RowToCompare,
        id: &RecordId,
        formulas: &[&Formula],
    ) -> Result<RowOutcome, T::Error> {
        let row_json = new_row(self.rules(), json(&row.content));
        row.content = Content::from_json(&row_json);

        let mut outcome = self.compare_new(row, id, formulas)?;
        let is_accepted = matches!(outcome.comparison.verdict, Verdict::New(_));
        if is_accepted && match_step(self.rules(), &row_json).is_some() {
            outcome.matching = Some(Matching::Unmatched);
        }
        Ok(outcome)
    }

    /// Judges a report of a record that exists.
    fn match_existing(
        &self,
        row: &mut RowToCompare,
        id: &RecordId,
        current: Revision,
        formulas: &[&Formula],
    ) -> Result<RowOutcome, T::Error> {
        let rules = self.rules();
        let takes_step = self.may_match(id, &current);
        let current_json = &json(&current.content);
        let row_json = &matching_row(rules, Some(current_json), json(&row.content), takes_step);
        row.content = Content::from_json(row_json);

        // A party's first answer may well have the terms that the other party reported at first.
        let has_consented =
            current.consent.as_ref().is_some_and(|consent| consent.parties.contains(self.author));
        let is_answer = takes_step && !has_consented && match_step(rules, current_json).is_some();
        let inherited = &if is_answer { Vec::new() } else { fields_without_terms(rules) };

        let pair = RowAndRecord {
            row,
            id,
            current: &current,
            row_json,
            current_json,
            formulas,
            inherited,
        };
        let mut outcome = self.compare_existing(&pair)?;
        if takes_step
            && matches!(outcome.comparison.verdict, Verdict::Changed(_))
            && let Some(refusal) = self.ambiguous_reference(&row.content, &current)?
        {
            outcome.comparison.verdict = Verdict::Refused(refusal);
        }
        outcome.comparison.current = Some(current);

        let Some(step) = match_step(rules, current_json) else { return Ok(outcome) };
        let Comparison { verdict, changes, .. } = &outcome.comparison;
        outcome.matching = match verdict {
            Verdict::Changed(_) if takes_step => {
                let terms_differ = changes.iter().any(|change| rules.is_term(&change.field, step));
                Some(if terms_differ { Matching::Break } else { Matching::Match })
            }
            Verdict::Unchanged => Some(Matching::Unmatched),
            _ => None,
        };
        Ok(outcome)
    }

    /// Finds a bare key that means another's record in the `current` revision, although the author
    /// has one with that key. The two reports are then equal only as text.
    fn ambiguous_reference(
        &self,
        row: &Content,
        current: &Revision,
    ) -> Result<Option<EditRefusal>, T::Error> {
        for (field, record_type, key) in references(self.rules(), row).unwrap_or_default() {
            let own = RecordId {
                record_type: record_type.clone(),
                key: key.clone(),
                owner: Some(self.author.clone()),
            };
            let is_namesake = |link: &&RecordId| {
                link.record_type == *record_type && link.key == key && link.owner.is_some()
            };
            let Some(link) = current.links.iter().find(is_namesake) else { continue };
            if current.links.contains(&own) || self.table.current(&own)?.is_none() {
                continue;
            }

            return Ok(Some(EditRefusal::AmbiguousTarget {
                field: field.clone(),
                target: format!("{record_type} {key}"),
                names: format!("{}, {}", own.name(), link.name()),
            }));
        }
        Ok(None)
    }

    /// Returns whether the author may take a record's match step. It must be a party, and either
    /// its consent is still missing, or nobody's is.
    fn may_match(&self, id: &RecordId, current: &Revision) -> bool {
        let parties = Moves::of(self.rules(), id, &current.content).unwrap_or_default().parties();
        if current.cancelled || !parties.contains(self.author) {
            return false;
        }

        let Some(consent) = &current.consent else { return true };
        !consent.parties.contains(self.author)
            || parties.iter().all(|party| consent.parties.contains(party))
    }
}

/// Returns whether an edit is a match or a break, or `None` if it takes no match step.
pub fn matching_of(rules: &KeyRules, edit: &Edit) -> Option<Matching> {
    let step = step_of(rules, edit)?;
    if !step.is_match() {
        return None;
    }
    Some(if keeps_terms(rules, step, edit) { Matching::Match } else { Matching::Break })
}

/// Gives a row the state and the step fields of its record `before`, so that only terms can differ.
///
/// A row that takes the match step gets the next state, and keeps that step's fields. A new row
/// without a state gets the first one.
pub fn matching_row(
    rules: &KeyRules,
    before: Option<&Value>,
    mut row: Value,
    takes_step: bool,
) -> Value {
    let Some(before) = before else { return new_row(rules, row) };
    let Some(states) = &rules.states else { return row };
    let Some(row_fields) = row.as_object_mut() else { return row };
    let step = if takes_step { match_step(rules, before) } else { None };

    for field in fields_of_steps(rules) {
        let row_may_set = rules.moves.iter().any(|definition| definition.reads(field))
            || step.is_some_and(|step| step.fields.contains(field));
        if row_may_set && row_fields.contains_key(field) {
            continue;
        }

        row_fields.remove(field);
        if let Some(value) = before.get(field) {
            row_fields.insert(field.clone(), value.clone());
        }
    }

    if let Some(step) = step {
        row_fields.insert(states.field.clone(), step.to.as_str().into());
    }
    row
}

/// Gives a row without a state that of its record, and what steps have filled in. Returns the
/// fields that the row has left open for that.
pub fn keep_state<'a>(rules: &'a KeyRules, row: &mut Value, record: &Value) -> Vec<&'a String> {
    let Some(states) = &rules.states else { return Vec::new() };
    if !row.is_object() || !is_blank(&row[&states.field]) || is_blank(&record[&states.field]) {
        return Vec::new();
    }

    let open_fields: Vec<_> =
        fields_of_steps(rules).filter(|field| is_blank(&row[field])).collect();
    for &field in &open_fields {
        if let Some(value) = record.get(field) {
            row[field] = value.clone();
        }
    }
    open_fields
}

/// Returns whether a value stands for an empty cell.
pub fn is_blank(value: &Value) -> bool {
    value.is_null() || value == ""
}

/// Returns the field of the state, and those that steps set.
fn fields_of_steps(rules: &KeyRules) -> impl Iterator<Item = &String> {
    let state_field = rules.states.iter().map(|states| &states.field);
    rules.steps().flat_map(|step| &step.fields).chain(state_field)
}

/// Returns the fields that a report has no say in.
fn fields_without_terms(rules: &KeyRules) -> Vec<&String> {
    let is_term = |field: &str| rules.moves.iter().any(|definition| definition.reads(field));
    fields_of_steps(rules).filter(|field| !is_term(field)).collect()
}

/// Gives the first report of a record a state, unless it has one.
fn new_row(rules: &KeyRules, mut row: Value) -> Value {
    if let Some(states) = &rules.states
        && let Some(row_fields) = row.as_object_mut()
    {
        row_fields.entry(&states.field).or_insert(first_state(rules, states).cloned().into());
    }
    row
}

/// Chooses among a type's first states, and prefers one from which a match step starts.
fn first_state<'a>(rules: &KeyRules, states: &'a States) -> Option<&'a String> {
    for state in &states.first {
        if rules.match_steps().any(|step| step.from == *state) {
            return Some(state);
        }
    }
    states.first.first()
}

/// Returns a new record with the only first state of its type. Returns `None` if the record has a
/// state, or the type offers a choice.
pub fn with_first_state(rules: &KeyRules, content: &Content) -> Option<Content> {
    let states = rules.states.as_ref()?;
    let [first] = states.first.as_slice() else { return None };
    if state_value(states, content).is_some_and(|state| !is_blank(&state)) {
        return None;
    }

    let mut record = content.to_json().ok()?;
    record.as_object_mut()?.insert(states.field.clone(), first.as_str().into());
    Some(Content::from_json(&record))
}

/// Returns the match step that starts from the state of this content.
fn match_step<'a>(rules: &'a KeyRules, content: &Value) -> Option<&'a Step> {
    let state = content.get(&rules.states.as_ref()?.field)?.as_str()?;
    rules.match_steps().find(|step| step.from == state)
}
