//! Finds the terms of a record that a row would accept without stating them. A table keeps the
//! fields for which it has no column, but another party may have written those.
//!
//! A *term* is a field that a move, a policy, a check or the list of holders reads.

use minidlt_core::types::Name;
use minidlt_rules::{
    advice::is_blank,
    api::rows::ComparedRow,
    books::Moves,
    keyed::is_same,
    registry::{KeyRules, Move, Policy, Privacy, organisation_of},
};
use serde_json::Value;

use crate::{
    consent::CONSENT_REQUIRED,
    derived::DerivedChange,
    error::Reason,
    sheet::{InputRow, Sheet},
};

/// Limit: most characters of a value that a message shows.
const SHOWN_CHARS: usize = 60;

/// The terms that a row leaves to its record.
#[derive(Default)]
pub(crate) struct UnstatedTerms {
    terms: Vec<Term>,
}

struct Term {
    field: String,
    value: Value,
    is_of_moves: bool,
}

impl UnstatedTerms {
    pub fn of(
        sheet: &Sheet,
        row: &InputRow,
        verdict: &ComparedRow,
        derived: &DerivedChange<'_>,
    ) -> Self {
        let rules = sheet.rules_for(verdict.current.as_ref());
        if states_everything(rules, row, derived) == Some(true) {
            return Self::default();
        }

        let given = row.with_computed(verdict).to_json().unwrap_or_default();
        let content = derived.change.edit.content.as_ref();
        let record = content.and_then(|content| content.to_json().ok()).unwrap_or_default();
        let checked_fields = &sheet.options.checked_fields;

        let mut terms = Vec::new();
        for (field, value) in record.as_object().into_iter().flatten() {
            let is_stated = is_same(&given[field], value) || verdict.kept.contains(field);
            if is_stated || is_blank(value) || is_state(rules, field) {
                continue;
            }

            // A table may have just the parts of a field that the moves read.
            let is_of_moves = rules.moves.iter().any(|definition| definition.reads(field))
                && (given[field].is_null() || !has_same_moves(row, verdict, derived));
            let is_checked = checked_fields.contains(field) || checked_fields.contains("*");

            if is_of_moves || is_checked || names_other_party(rules, field, &given, &record) {
                terms.push(Term { field: field.clone(), value: value.clone(), is_of_moves });
            }
        }
        Self { terms }
    }

    /// Returns what a row with figures leaves out, although it adds to what `payer` pays. A row
    /// without figures only names its record.
    pub fn of_amounts(
        sheet: &Sheet,
        row: &InputRow,
        verdict: &ComparedRow,
        derived: &DerivedChange<'_>,
        payer: &Name,
    ) -> Self {
        let rules = sheet.rules_for(verdict.current.as_ref());
        let given = row.given.content.to_json().unwrap_or_default();
        let mut fields = given.as_object().into_iter().flatten();
        if !fields.any(|(field, value)| is_figure(rules, field, value)) {
            return Self::default();
        }

        let content = derived.change.edit.content.as_ref();
        let record = content.and_then(|content| content.to_json().ok()).unwrap_or_default();
        let stated = row.with_computed(verdict).to_json().unwrap_or_default();
        let has_stated_amount = |definition: &Move| {
            let mut fields = stated.as_object().into_iter().flatten();
            fields.any(|(field, value)| !is_blank(value) && takes_amount(definition, field))
        };

        let mut charges: Vec<_> = rules.moves.iter().collect();
        charges.retain(|charge| may_charge(charge, &record, payer) && !has_stated_amount(charge));

        let mut unstated = Self::of(sheet, row, verdict, derived);
        unstated.terms.retain(|Term { field, .. }| {
            charges.iter().any(|charge| takes_amount(charge, field) || is_condition(charge, field))
        });
        unstated
    }

    pub fn is_empty(&self) -> bool {
        self.terms.is_empty()
    }

    /// Returns why the row may neither match nor propose a break, unless it states all terms.
    pub fn objection(&self) -> Option<Reason> {
        if self.is_empty() {
            return None;
        }

        let has_moves = self.terms.iter().any(|term| term.is_of_moves);
        let kind = if has_moves { "bad-move" } else { CONSENT_REQUIRED };
        let what = if has_moves { "moves" } else { "terms" };
        let fields: Vec<_> = self.terms.iter().map(|term| format!("'{}'", term.field)).collect();

        let detail = format!(
            "the record has {what} that the row does not state; add {}, or give the option consent \
             to accept {}",
            fields.join(", "),
            self.listed(),
        );
        Some(Reason::refused(kind, detail))
    }

    /// Such as `agent "Bank", fee 2`.
    pub fn listed(&self) -> String {
        let terms = self.terms.iter().map(|term| format!("{} {}", term.field, short(&term.value)));
        terms.collect::<Vec<_>>().join(", ")
    }
}

/// Returns whether the row plainly has each field of its edit. This decodes no more than it must,
/// because it holds for nearly every row.
fn states_everything(
    rules: &KeyRules,
    row: &InputRow,
    derived: &DerivedChange<'_>,
) -> Option<bool> {
    let given = row.given.content.in_place().ok()?.members().ok()??;
    let record = derived.change.edit.content.as_ref()?.in_place().ok()?.members().ok()??;

    for (field, _) in record {
        if is_state(rules, field) {
            continue;
        }
        // A report has no say in the fields of steps, and may have only parts of an object.
        let is_of_step = rules.steps().any(|step| step.fields.iter().any(|own| own == field));
        let cell = given.iter().find(|(name, _)| *name == field);
        if is_of_step || cell.is_none_or(|(_, value)| value.scalar().is_none()) {
            return Some(false);
        }
    }
    Some(true)
}

/// Returns whether a cell has an amount, or a number from which one may be computed.
fn is_figure(rules: &KeyRules, field: &str, value: &Value) -> bool {
    if rules.moves.iter().any(|stated| takes_amount(stated, field)) {
        return !is_blank(value);
    }

    let step_fields = rules.steps().flat_map(|step| &step.fields);
    value.is_number() && !rules.key.iter().chain(step_fields).any(|known| known == field)
}

fn is_condition(stated: &Move, field: &str) -> bool {
    stated.when.as_ref().is_some_and(|condition| condition.fields().any(|read| read == field))
}

/// Returns whether a move takes its amount, or its list of amounts, from this top-level field.
fn takes_amount(stated: &Move, field: &str) -> bool {
    leads_into(stated.each.as_ref().unwrap_or(&stated.amount), field)
}

/// Returns `false` if a move of this record certainly takes nothing from an organisation.
fn may_charge(stated: &Move, record: &Value, organisation: &Name) -> bool {
    if stated.signed || stated.each.is_some() {
        return true;
    }

    let Some(from) = &stated.from else { return false };
    let account = record.pointer(from).and_then(Value::as_str).unwrap_or(from);
    organisation_of(account).as_ref() == Some(organisation)
}

/// Returns whether a JSON pointer names this top-level field, or a part of it.
fn leads_into(pointer: &str, field: &str) -> bool {
    let root = format!("/{}/", field.replace('~', "~0").replace('/', "~1"));
    format!("{pointer}/").starts_with(&root)
}

fn is_state(rules: &KeyRules, field: &str) -> bool {
    rules.states.as_ref().is_some_and(|states| states.field == field)
}

/// Returns whether the row alone has the moves of its edit.
fn has_same_moves(row: &InputRow, verdict: &ComparedRow, derived: &DerivedChange<'_>) -> bool {
    let Some(owner) = &derived.change.edit.owner else { return false };
    let Ok(signed) = derived.moves(owner) else { return false };

    let given = Moves::of(signed.rules, &signed.id, &row.with_computed(verdict));
    given.is_ok_and(|given| given.transfers == signed.after.transfers)
}

/// Returns whether a field of the record names a signer or a holder that the row does not.
fn names_other_party(rules: &KeyRules, field: &str, given: &Value, record: &Value) -> bool {
    let signers = rules.policies().flat_map(Policy::pointers);
    let holders = rules.private.iter().flat_map(Privacy::pointers);

    signers.chain(holders).any(|pointer| {
        leads_into(pointer, field) && given.pointer(pointer) != record.pointer(pointer)
    })
}

/// Returns a value as JSON, so that a text cannot pass for more words.
fn short(value: &Value) -> String {
    let text = value.to_string();
    match text.char_indices().nth(SHOWN_CHARS) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}
