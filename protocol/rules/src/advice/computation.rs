//! Gives values to the computed fields that a row leaves open. Like all comparing, this is advice.
//!
//! | the row | an open field |
//! |---|---|
//! | is new, or upgrades its record | is computed |
//! | changes an input of the field | is computed |
//! | is another amendment, without a step | is computed unless it reads `refs`: the formula may have changed |
//! | does anything else | keeps its value |

use serde_json::Value;

use super::{
    formulas::{ComputedValue, Formula},
    sheet::{ComparisonContext, RowOutcome},
    source::Revisions,
};
use crate::{
    edits::{Candidate, Targets},
    keyed::{Edit, EditRefusal, RecordId, Revision, SizeLimit, changes, json, references},
};
use minidlt_core::content::Content;

impl<T: Revisions> ComparisonContext<'_, T> {
    /// Completes an edit in which the `open` fields still have the values of the `current`
    /// revision.
    pub(super) fn compute(
        &self,
        open: &[&Formula],
        edit: &mut Edit,
        current: Option<&Revision>,
        outcome: &mut RowOutcome,
    ) -> Result<Result<(), EditRefusal>, T::Error> {
        let Some(content) = edit.content.as_ref().filter(|_| !open.is_empty()) else {
            return Ok(Ok(()));
        };
        let full = Candidate::new(self.record_type.1, content).fuel();
        let mut fuel = full;
        let mut record = json(content);
        let before = current.map(|current| json(&current.content));
        let is_upgrade = current.is_some_and(|current| self.upgrades(current));
        let mut result = Ok(());
        for formula in open {
            if !is_upgrade
                && before.as_ref().is_some_and(|before| self.keeps(formula, before, &record))
            {
                continue;
            }
            result = self.evaluate(formula, edit, current, &mut fuel)?.and_then(|value| {
                // Another spelling would count as a change, also of a fixed field.
                let old = record.get(&value.field);
                if !old
                    .zip(value.value.as_ref())
                    .is_some_and(|(old, new)| self.formats.are_equal(&value.field, old, new))
                {
                    value.apply(&mut record);
                }

                let limit =
                    SizeLimit::new(self.rules(), edit.before.is_none(), self.registry.rules);
                limit.check(edit.content.insert(Content::from_json(&record)))
            });
            if result.is_err() {
                break;
            }
        }
        outcome.comparison.read += (full - fuel) as usize;
        outcome.comparison.changes =
            before.map(|before| changes(&before, &record)).unwrap_or_default();
        outcome.computed = open.iter().map(|formula| formula.value_in(&record)).collect();
        Ok(result)
    }

    fn keeps(&self, formula: &Formula, before: &Value, record: &Value) -> bool {
        let takes_step = self
            .record_type
            .1
            .states()
            .is_some_and(|states| before[&states.field] != record[&states.field]);
        let has_new_input = changes(before, record)
            .iter()
            .any(|change| formula.inputs.fields.contains(&change.field));
        !has_new_input && (takes_step || !formula.inputs.refs.is_empty())
    }

    /// It reads referenced records as the edit's checks do, so it shows the caller nothing more
    /// than these.
    fn evaluate(
        &self,
        formula: &Formula,
        edit: &Edit,
        current: Option<&Revision>,
        fuel: &mut u64,
    ) -> Result<Result<ComputedValue, EditRefusal>, T::Error> {
        let (_, record_type, rules) = self.record_type;
        let Some(content) = &edit.content else { return Ok(Err(EditRefusal::Nothing)) };
        let named = match references(rules, content) {
            Ok(all) => all
                .into_iter()
                .filter(|(field, ..)| formula.inputs.refs.contains(*field))
                .collect::<Vec<_>>(),
            Err(refusal) => return Ok(Err(refusal)),
        };
        let mut targets = Targets::default();
        if !named.is_empty() {
            let of = (edit.owner(self.author), current.map_or(&[][..], |current| &current.links));
            if let Err(refusal) =
                self.table.check_references(named.clone(), edit, of, self.registry)?
            {
                return Ok(Err(refusal));
            }
            targets = self.table.targets(&named, edit, of, self.registry, fuel)?;
        }

        let value = formula.evaluate(record_type, content, &targets, fuel);
        if value.is_ok()
            && let Some(source) = self.unprotected_source(&targets)?
        {
            return Ok(Err(EditRefusal::Schema(formula.withheld(source))));
        }
        Ok(value.map_err(EditRefusal::Schema))
    }

    /// Finds a private target whose type has not always been private. The ledger lets a majority
    /// add formulas that read such a type, and these would copy the target to other readers.
    fn unprotected_source<'t>(
        &self,
        targets: &'t Targets,
    ) -> Result<Option<&'t RecordId>, T::Error> {
        for id in targets.ids() {
            let privacy = self.registry.privacy(&id.record_type);
            if privacy.is_none_or(|privacy| privacy.converted) && self.table.is_private(id)? {
                return Ok(Some(id));
            }
        }
        Ok(None)
    }
}
