//! Decides the verdict on a row: whether it creates, amends or cancels a record, or does nothing.
//! Nodes answer this for all clients, so that loading is the same everywhere. It is advice, and no
//! block validity rule.
//!
//! `comparison` in `minidlt-protocol` calls [`ComparisonContext::compare_with`] for a row, directly
//! or through `matching`. This file finds the edit that the row stands for, and `dry_run` checks
//! that edit.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{
    formulas::Formula,
    sheet::{Comparison, ComparisonContext, RowOutcome, RowToCompare, Verdict},
    source::Revisions,
};
use crate::{
    edits::{Demand, REVISION_BYTES, stored_size},
    keyed::{
        Edit, EditRefusal, FieldChange, RecordId, Reference, Revision, changes, json, references,
        split_name,
    },
};
use minidlt_core::content::Content;

/// Limit: bytes of a record's revisions with which a row is compared, to see whether it would bring
/// one back. If it has more, the row must name its revision, or insist.
pub const MAX_COMPARED_BYTES: usize = 4 << 20;

/// A row beside its record, each decoded once.
pub(super) struct RowAndRecord<'r> {
    pub row: &'r RowToCompare,
    pub id: &'r RecordId,
    pub current: &'r Revision,
    pub row_json: &'r Value,
    pub current_json: &'r Value,
    /// The formulas of the computed fields that the row leaves open.
    pub formulas: &'r [&'r Formula],
    /// The state and the fields of steps, as far as the row has them from its record. They say
    /// nothing about how old the row is.
    pub inherited: &'r [&'r String],
}

impl RowAndRecord<'_> {
    /// Returns the revision from which the row was exported, if that is not the current one.
    fn stale_revision(&self) -> Option<u64> {
        self.row.revision.filter(|revision| *revision != self.current.revision)
    }
}

/// A content after a row was applied to it.
struct Amendment {
    content: Value,
    changes: Vec<FieldChange>,
    /// The fields that the row only spells differently. They keep the record's spelling.
    kept: Vec<String>,
}

impl<T: Revisions> ComparisonContext<'_, T> {
    /// Reads the record that a row names, and compares the row with it.
    pub fn compare(&self, row: &RowToCompare) -> Result<Comparison, T::Error> {
        let id = match self.id_of(row) {
            Ok(id) => id,
            Err(refusal) => return Ok(Comparison::new(Verdict::Refused(refusal))),
        };

        let current = self.table.current(&id)?;
        Ok(self.compare_with(row, &id, current, &[])?.comparison)
    }

    /// Compares a row with the `current` revision of its record, which the caller has read.
    /// `formulas` compute the fields that the row leaves open.
    pub fn compare_with(
        &self,
        row: &RowToCompare,
        id: &RecordId,
        current: Option<Revision>,
        formulas: &[&Formula],
    ) -> Result<RowOutcome, T::Error> {
        let Some(current) = current else { return self.compare_new(row, id, formulas) };

        let mut outcome = self.compare_existing(&RowAndRecord {
            row,
            id,
            current: &current,
            row_json: &json(&row.content),
            current_json: &json(&current.content),
            formulas,
            inherited: &[],
        })?;
        outcome.comparison.current = Some(current);
        Ok(outcome)
    }

    /// Judges a row whose record does not exist.
    pub(super) fn compare_new(
        &self,
        row: &RowToCompare,
        id: &RecordId,
        formulas: &[&Formula],
    ) -> Result<RowOutcome, T::Error> {
        let mut edit = self.creation_of(row);
        let mut outcome = blank_outcome(id);

        let result = self.check_creation(row, id, formulas, &mut edit, &mut outcome)?;
        outcome.edit = Some(edit);
        outcome.comparison.verdict = match result {
            Ok(demands) => Verdict::New(demands),
            // The row may mean another organisation's record with this key.
            Err(refusal) if row.owner.is_none() => {
                Verdict::Refused(refusal.with_owners(&self.table.other_owners(id)?))
            }
            Err(refusal) => Verdict::Refused(refusal),
        };

        self.add_dependencies(row, &mut outcome.comparison)?;
        Ok(outcome)
    }

    /// Computes the open fields of a new record, and returns the policies that its edit must meet.
    fn check_creation(
        &self,
        row: &RowToCompare,
        id: &RecordId,
        formulas: &[&Formula],
        edit: &mut Edit,
        outcome: &mut RowOutcome,
    ) -> Result<Result<Vec<Demand>, EditRefusal>, T::Error> {
        if self.rules().private.is_some() && !self.table.has_private() {
            return Ok(Err(EditRefusal::PrivateType));
        }
        if row.revision.is_some() || self.cancel {
            return Ok(Err(EditRefusal::Missing));
        }

        if let Err(refusal) = self.compute(formulas, edit, None, outcome)? {
            return Ok(Err(refusal));
        }
        self.dry_run(edit, id, &[], &mut outcome.comparison)
    }

    /// Judges a row whose record exists. The caller sets the comparison's `current`.
    pub(super) fn compare_existing(&self, pair: &RowAndRecord<'_>) -> Result<RowOutcome, T::Error> {
        let mut outcome = blank_outcome(pair.id);
        outcome.comparison.read = stored_size(pair.current);

        outcome.comparison.verdict = if self.cancel {
            self.judge_cancellation(pair, &mut outcome)?
        } else {
            self.judge_amendment(pair, &mut outcome)?
        };

        self.add_dependencies(pair.row, &mut outcome.comparison)?;
        Ok(outcome)
    }

    fn judge_cancellation(
        &self,
        pair: &RowAndRecord<'_>,
        outcome: &mut RowOutcome,
    ) -> Result<Verdict, T::Error> {
        let current = pair.current;
        if current.cancelled {
            return Ok(Verdict::Cancelled);
        }
        if let Some(named) = pair.stale_revision() {
            return Ok(Verdict::Refused(EditRefusal::Stale { named, found: current.revision }));
        }

        let edit = self.replacement_of(current, None);
        let result = self.dry_run(&edit, pair.id, &current.links, &mut outcome.comparison)?;
        outcome.edit = Some(edit);
        Ok(result.map_or_else(Verdict::Refused, Verdict::Changed))
    }

    fn judge_amendment(
        &self,
        pair: &RowAndRecord<'_>,
        outcome: &mut RowOutcome,
    ) -> Result<Verdict, T::Error> {
        let current = pair.current;
        let Amendment { content, changes, kept } = self.apply_row(pair, pair.current_json);
        let is_equal = changes.is_empty();
        outcome.comparison.changes = changes;

        if is_equal && current.cancelled {
            return Ok(Verdict::Cancelled);
        }
        if is_equal && !self.upgrades(current) {
            return Ok(Verdict::Unchanged);
        }
        if self.is_outdated(pair, &mut outcome.comparison)? {
            return Ok(Verdict::Outdated);
        }
        if current.cancelled {
            return Ok(Verdict::Refused(EditRefusal::Cancelled));
        }
        if let Some(named) = pair.stale_revision() {
            return Ok(Verdict::Refused(EditRefusal::Stale { named, found: current.revision }));
        }

        // This comes before the checks, whose fuel would count as bytes of history.
        let reversion = if self.insist || is_equal {
            None
        } else {
            self.find_reversion(pair, &mut outcome.comparison)?
        };

        let mut edit = self.replacement_of(current, Some(Content::from_json(&content)));
        if let Err(refusal) = self.compute(pair.formulas, &mut edit, Some(current), outcome)? {
            return Ok(Verdict::Refused(refusal));
        }
        let result = self.dry_run(&edit, pair.id, &current.links, &mut outcome.comparison)?;
        outcome.edit = Some(edit);

        Ok(match (result, reversion) {
            (Ok(demands), None) => {
                outcome.comparison.kept = kept;
                Verdict::Changed(demands)
            }
            (Ok(_), Some(reversion)) => Verdict::Refused(reversion),
            // The rules forbid the way back, so insisting would not help.
            (Err(refusal), Some(EditRefusal::Earlier { earlier })) => {
                Verdict::Refused(EditRefusal::Irreversible { earlier, reason: refusal.into() })
            }
            (Err(refusal), _) => Verdict::Refused(refusal),
        })
    }

    /// Gives a row the verdict on an amendment that repeats its record's content.
    pub(crate) fn amend_unchanged(&self, comparison: &mut Comparison) -> Result<(), T::Error> {
        let Some(id) = comparison.id.clone() else { return Ok(()) };
        let Some(current) = comparison.current.clone() else { return Ok(()) };

        let edit = self.replacement_of(&current, Some(current.content.clone()));
        let result = self.dry_run(&edit, &id, &current.links, comparison)?;
        comparison.verdict = result.map_or_else(Verdict::Refused, Verdict::Changed);
        Ok(())
    }

    /// Returns whether a row was exported from an earlier revision, and still equals it.
    fn is_outdated(
        &self,
        pair: &RowAndRecord<'_>,
        comparison: &mut Comparison,
    ) -> Result<bool, T::Error> {
        let Some(revision) = pair.row.revision else { return Ok(false) };
        if !(1..pair.current.revision).contains(&revision) {
            return Ok(false);
        }
        self.equals_revision(pair, revision, comparison)
    }

    /// Returns a refusal if a row would bring an earlier revision back. If the history is too long
    /// to tell, only a row that names its revision passes.
    fn find_reversion(
        &self,
        pair: &RowAndRecord<'_>,
        comparison: &mut Comparison,
    ) -> Result<Option<EditRefusal>, T::Error> {
        for earlier in (1..pair.current.revision).rev() {
            if comparison.read > MAX_COMPARED_BYTES {
                if pair.row.revision.is_none() {
                    return Ok(Some(EditRefusal::LongHistory));
                }
                break;
            }

            if self.equals_revision(pair, earlier, comparison)? {
                return Ok(Some(EditRefusal::Earlier { earlier }));
            }
        }
        Ok(None)
    }

    /// Returns whether a row would change nothing in an earlier revision, and counts the read.
    fn equals_revision(
        &self,
        pair: &RowAndRecord<'_>,
        revision: u64,
        comparison: &mut Comparison,
    ) -> Result<bool, T::Error> {
        let owner = Some(&pair.current.owner);
        let Some(earlier) = self.table.earlier_of(pair.id, owner, revision)? else {
            comparison.read += REVISION_BYTES;
            return Ok(false);
        };
        comparison.read += stored_size(&earlier);

        let amendment = self.apply_row(pair, &json(&earlier.content));
        Ok(amendment.changes.iter().all(|change| pair.inherited.contains(&&change.field)))
    }

    /// Applies a row to the content `before`. Open computed fields keep their values, and so do
    /// amounts and times that the row only spells differently.
    fn apply_row(&self, pair: &RowAndRecord<'_>, before: &Value) -> Amendment {
        let mut content = merged(self.fields.as_ref(), before, pair.row_json);
        for formula in pair.formulas {
            formula.value_in(before).apply(&mut content);
        }
        let mut changes = changes(before, &content);

        // This is how clients ask about a finished edit. Its signers must see all that the rules
        // count as changed.
        let is_finished_edit = self.insist && self.fields.is_none() && pair.row.revision.is_some();
        if is_finished_edit {
            return Amendment { content, changes, kept: Vec::new() };
        }

        let mut kept = Vec::new();
        for change in changes.extract_if(.., |change| self.is_respelling(change)) {
            content[&change.field] = before[&change.field].clone();
            kept.push(change.field);
        }
        Amendment { content, changes, kept }
    }

    fn is_respelling(&self, change: &FieldChange) -> bool {
        let FieldChange { field, from: Some(old), to: Some(new) } = change else { return false };
        self.formats.are_equal(field, old, new)
    }

    /// Lists in `awaits` and `follows` the missing records of the sheet's type that a row names.
    fn add_dependencies(
        &self,
        row: &RowToCompare,
        comparison: &mut Comparison,
    ) -> Result<(), T::Error> {
        let type_name = self.type_name();
        let rules = self.rules();
        if self.cancel || !comparison.is_open() {
            return Ok(());
        }
        if rules.references.values().all(|target_type| target_type != type_name) {
            return Ok(());
        }

        let edit = self.creation_of(row);
        let row_owner = edit.owner(self.author);
        for (field, target_type, name) in references(rules, &row.content).unwrap_or_default() {
            if target_type != type_name {
                continue;
            }

            let (key, explicit_owner) = split_name(&name, rules, self.registry);
            let owner = explicit_owner.as_ref().unwrap_or(row_owner);
            let target = RecordId::new(type_name, rules, key.into(), owner);
            if !self.lacks_target((field, type_name, target.name()), &edit)? {
                continue;
            }

            // As it is written, the name may still find another organisation's record.
            if self.lacks_target((field, type_name, name), &edit)? {
                comparison.awaits.push(target);
            } else {
                comparison.follows.push(target);
            }
        }
        Ok(())
    }

    /// Returns whether a reference in a new record would find nothing.
    fn lacks_target(&self, reference: Reference<'_>, edit: &Edit) -> Result<bool, T::Error> {
        let owner = edit.owner(self.author);
        let result =
            self.table.check_references(vec![reference], edit, (owner, &[]), self.registry)?;
        Ok(matches!(result, Err(EditRefusal::NoTarget { .. })))
    }
}

/// Returns an outcome for the record `id`, whose verdict the caller replaces.
fn blank_outcome(id: &RecordId) -> RowOutcome {
    Comparison { id: Some(id.clone()), ..Comparison::new(Verdict::Unchanged) }.into()
}

/// Returns the content that a row gives the record `before`, if its sheet has these columns.
/// Without `columns`, the row is the whole content.
pub fn merged(columns: Option<&BTreeSet<String>>, before: &Value, row: &Value) -> Value {
    let Some(columns) = columns else { return row.clone() };
    let (Value::Object(old_fields), Value::Object(row_fields)) = (before, row) else {
        return row.clone();
    };

    // An empty cell may stand for an empty text.
    let kept = old_fields.iter().filter(|(field, value)| !columns.contains(*field) || *value == "");
    kept.chain(row_fields).map(|(field, value)| (field.clone(), value.clone())).collect()
}
