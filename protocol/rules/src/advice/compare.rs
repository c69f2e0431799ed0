//! What would become of the rows of a sheet. Nodes answer this for all clients, so that loading is
//! the same everywhere. It is advice, and no rule of blocks.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{
    formulas::Formula,
    sheet::{Comparison, RowOutcome, RowToCompare, Sheet, Verdict},
    source::Revisions,
};
use crate::{
    edits::{Candidate, Demand, Derivation, NO_DEADLINE, REVISION_BYTES, Targets, stored_size},
    keyed::{
        Edit, EditRefusal, FieldChange, RecordId, Reference, Revision, changes, check_parties,
        check_size, json, references, split_name,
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
    pub given: &'r Value,
    pub before: &'r Value,
    /// The computed fields that the row leaves open.
    pub open: &'r [&'r Formula],
}

impl<T: Revisions> Sheet<'_, T> {
    pub fn compare(&self, row: &RowToCompare) -> Result<Comparison, T::Error> {
        match self.id_of(row) {
            Ok(id) => Ok(self.compare_with(row, &id, self.table.current(&id)?, &[])?.comparison),
            Err(refusal) => Ok(Comparison::new(Verdict::Refused(refusal))),
        }
    }

    /// The same for a caller that has read the row's record. The `open` fields are computed.
    pub fn compare_with(
        &self,
        row: &RowToCompare,
        id: &RecordId,
        current: Option<Revision>,
        open: &[&Formula],
    ) -> Result<RowOutcome, T::Error> {
        let Some(current) = current else { return self.compare_new(row, id, open) };
        let given = &json(&row.content);
        let before = &json(&current.content);
        let mut outcome = self.compare_existing(&RowAndRecord {
            row,
            id,
            current: &current,
            given,
            before,
            open,
        })?;
        outcome.comparison.current = Some(current);
        Ok(outcome)
    }

    pub(super) fn compare_new(
        &self,
        row: &RowToCompare,
        id: &RecordId,
        open: &[&Formula],
    ) -> Result<RowOutcome, T::Error> {
        let mut edit = self.creation_of(row);
        let mut outcome = RowOutcome::from(Comparison {
            id: Some(id.clone()),
            ..Comparison::new(Verdict::Unchanged)
        });
        let checked = if self.record_type.2.private.is_some() && !self.table.has_private() {
            Err(EditRefusal::PrivateType)
        } else if row.revision.is_some() || self.cancel {
            Err(EditRefusal::Missing)
        } else if let Err(refusal) = self.compute(open, &mut edit, None, &mut outcome)? {
            Err(refusal)
        } else {
            self.check(&edit, id, &[], &mut outcome.comparison)?
        };
        outcome.comparison.verdict = match checked {
            Ok(demands) => Verdict::New(demands),
            Err(reason) if row.owner.is_none() => {
                Verdict::Refused(reason.with_owners(&self.table.other_owners(id)?))
            }
            Err(reason) => Verdict::Refused(reason),
        };
        self.add_awaited(row, &mut outcome.comparison)?;
        Ok(RowOutcome { edit: Some(edit), ..outcome })
    }

    /// The caller sets the comparison's `current`.
    pub(super) fn compare_existing(&self, pair: &RowAndRecord<'_>) -> Result<RowOutcome, T::Error> {
        let read = stored_size(pair.current);
        let mut outcome = RowOutcome::from(Comparison {
            id: Some(pair.id.clone()),
            read,
            ..Comparison::new(Verdict::Unchanged)
        });
        outcome.comparison.verdict = if self.cancel {
            self.cancellation(pair, &mut outcome)?
        } else {
            self.amendment(pair, &mut outcome)?
        };
        self.add_awaited(pair.row, &mut outcome.comparison)?;
        Ok(outcome)
    }

    /// Sets the `awaits` and `follows` of a row.
    fn add_awaited(&self, row: &RowToCompare, compared: &mut Comparison) -> Result<(), T::Error> {
        let (own_type, _, rules) = self.record_type;
        if self.cancel
            || !compared.is_open()
            || rules.references.values().all(|target| target != own_type)
        {
            return Ok(());
        }
        let edit = &self.creation_of(row);
        let owner = edit.owner(self.author);
        let named = references(rules, &row.content).unwrap_or_default();
        for (field, _, name) in named.into_iter().filter(|(_, target, _)| *target == own_type) {
            let is_missing = |name| {
                let found = self.table.check_references(
                    vec![(field, own_type, name)],
                    edit,
                    (owner, &[]),
                    self.registry,
                );
                found.map(|found| matches!(found, Err(EditRefusal::NoTarget { .. })))
            };
            let (key, named_owner) = split_name(&name, rules, self.registry);
            let id =
                RecordId::new(own_type, rules, key.into(), named_owner.as_ref().unwrap_or(owner));
            if is_missing(id.name())? {
                if is_missing(name)? { compared.awaits.push(id) } else { compared.follows.push(id) }
            }
        }
        Ok(())
    }

    /// Gives a row the verdict on an amendment that repeats its record's content.
    pub(crate) fn amend_unchanged(&self, compared: &mut Comparison) -> Result<(), T::Error> {
        let Some((id, current)) = compared.id.clone().zip(compared.current.clone()) else {
            return Ok(());
        };
        let edit = self.replacement_of(&current, Some(current.content.clone()));
        compared.verdict = self
            .check(&edit, &id, &current.links, compared)?
            .map_or_else(Verdict::Refused, Verdict::Changed);
        Ok(())
    }

    fn cancellation(
        &self,
        pair: &RowAndRecord<'_>,
        outcome: &mut RowOutcome,
    ) -> Result<Verdict, T::Error> {
        let RowAndRecord { row, id, current, .. } = *pair;
        if current.cancelled {
            return Ok(Verdict::Cancelled);
        }
        if let Some(named) = row.revision.filter(|named| *named != current.revision) {
            return Ok(Verdict::Refused(EditRefusal::Stale { named, found: current.revision }));
        }
        let edit = outcome.edit.insert(self.replacement_of(current, None));
        Ok(self
            .check(edit, id, &current.links, &mut outcome.comparison)?
            .map_or_else(Verdict::Refused, Verdict::Changed))
    }

    fn amendment(
        &self,
        pair: &RowAndRecord<'_>,
        outcome: &mut RowOutcome,
    ) -> Result<Verdict, T::Error> {
        let RowAndRecord { row, id, current, before, .. } = *pair;
        let compared = &mut outcome.comparison;
        let Amendment { content, changes, kept } = self.merge(pair, before);
        let is_equal = changes.is_empty();
        compared.changes = changes;
        match row.revision.filter(|named| *named != current.revision) {
            _ if is_equal && current.cancelled => return Ok(Verdict::Cancelled),
            _ if is_equal && !self.upgrades(current) => return Ok(Verdict::Unchanged),
            Some(named)
                if (1..current.revision).contains(&named)
                    && self.equals_revision(pair, named, compared)? =>
            {
                return Ok(Verdict::Outdated);
            }
            _ if current.cancelled => return Ok(Verdict::Refused(EditRefusal::Cancelled)),
            Some(named) => {
                return Ok(Verdict::Refused(EditRefusal::Stale { named, found: current.revision }));
            }
            None => {}
        }
        // Before the checks, whose fuel would count as history.
        let undoing = if self.insist || is_equal { None } else { self.undoing(pair, compared)? };
        let mut edit = self.replacement_of(current, Some(Content::from_json(&content)));
        if let Err(refusal) = self.compute(pair.open, &mut edit, Some(current), outcome)? {
            return Ok(Verdict::Refused(refusal));
        }
        let edit = outcome.edit.insert(edit);
        let compared = &mut outcome.comparison;
        Ok(match (self.check(edit, id, &current.links, compared)?, undoing) {
            (Ok(demands), None) => {
                compared.kept = kept;
                Verdict::Changed(demands)
            }
            // Insisting would not help.
            (Err(reason), Some(EditRefusal::Earlier { earlier })) => {
                Verdict::Refused(EditRefusal::Irreversible { earlier, reason: reason.into() })
            }
            (Err(refusal), _) | (Ok(_), Some(refusal)) => Verdict::Refused(refusal),
        })
    }

    /// Refuses a row that would bring an earlier revision back.
    fn undoing(
        &self,
        pair: &RowAndRecord<'_>,
        compared: &mut Comparison,
    ) -> Result<Option<EditRefusal>, T::Error> {
        for earlier in (1..pair.current.revision).rev() {
            if compared.read > MAX_COMPARED_BYTES {
                return Ok(pair.row.revision.is_none().then_some(EditRefusal::LongHistory));
            }
            if self.equals_revision(pair, earlier, compared)? {
                return Ok(Some(EditRefusal::Earlier { earlier }));
            }
        }
        Ok(None)
    }

    fn equals_revision(
        &self,
        pair: &RowAndRecord<'_>,
        revision: u64,
        compared: &mut Comparison,
    ) -> Result<bool, T::Error> {
        let earlier = self.table.earlier(pair.id, revision)?;
        compared.read += earlier.as_ref().map_or(REVISION_BYTES, stored_size);
        Ok(earlier
            .is_some_and(|earlier| self.merge(pair, &json(&earlier.content)).changes.is_empty()))
    }

    /// Applies a row to a content. Open fields, and amounts and times that it only spells
    /// differently, stay.
    fn merge(&self, pair: &RowAndRecord<'_>, before: &Value) -> Amendment {
        let mut content = merged(self.fields.as_ref(), before, pair.given);
        pair.open.iter().for_each(|formula| formula.value_in(before).apply(&mut content));
        let mut changes = changes(before, &content);
        // This is how clients ask about a finished edit. Its signers must see all that the rules
        // count as changed.
        let is_exact = self.insist && self.fields.is_none() && pair.row.revision.is_some();
        let is_respelled = |FieldChange { field, from, to }: &mut FieldChange| {
            !is_exact
                && from
                    .as_ref()
                    .zip(to.as_ref())
                    .is_some_and(|(old, new)| self.formats.are_equal(field, old, new))
        };
        let kept: Vec<_> =
            changes.extract_if(.., is_respelled).map(|change| change.field).collect();
        for field in &kept {
            content[field] = before[field].clone();
        }
        Amendment { content, changes, kept }
    }

    /// Makes the checks of the rules, except for references to the sheet's own type: other rows may
    /// bring those records. Updates the comparison's `read` and `deadline`.
    fn check(
        &self,
        edit: &Edit,
        id: &RecordId,
        links: &[RecordId],
        compared: &mut Comparison,
    ) -> Result<Result<Vec<Demand>, EditRefusal>, T::Error> {
        if let Some(cancellation) = edit.implied_cancellation(self.registry)
            && let Err(refusal) = self.check(&cancellation, id, links, compared)?
        {
            return Ok(Err(refusal));
        }
        Ok(match self.check_without_state(edit, id) {
            Ok((demands, Some(candidate))) => {
                self.check_with_state(edit, &candidate, links, compared)?.map(|()| demands)
            }
            Ok((demands, None)) => Ok(demands),
            Err(refusal) => Err(refusal),
        })
    }

    fn check_without_state<'e>(
        &'e self,
        edit: &'e Edit,
        id: &'e RecordId,
    ) -> Result<(Vec<Demand>, Option<Candidate<'e>>), EditRefusal> {
        let derivation = Derivation::new(edit, id, self.author, self.registry)?;
        let candidate = Candidate::of_edit(&derivation);
        if let Some((content, candidate)) = edit.content.as_ref().zip(candidate.as_ref()) {
            check_size(content)?;
            candidate.check_schema(self.registry.rules).map_err(EditRefusal::Schema)?;
            check_parties(self.record_type.2, content, self.registry)?;
        }
        let demands = derivation.by_policies()?;
        derivation.check_dates(self.now)?;
        Ok((demands, candidate))
    }

    fn check_with_state(
        &self,
        edit: &Edit,
        candidate: &Candidate<'_>,
        links: &[RecordId],
        compared: &mut Comparison,
    ) -> Result<Result<(), EditRefusal>, T::Error> {
        let (name, _, rules) = self.record_type;
        let of = (edit.owner(self.author), links);
        let is_foreign = |(_, target, _): &Reference<'_>| *target != name;
        let named =
            match edit.content.as_ref().map(|content| references(rules, content)).transpose() {
                Ok(named) => named.into_iter().flatten().filter(is_foreign).collect(),
                Err(refusal) => return Ok(Err(refusal)),
            };
        if let Err(refusal) = self.table.check_references(named, edit, of, self.registry)? {
            return Ok(Err(refusal));
        }
        // A cancellation may be under another version than the sheet.
        let rules = candidate
            .record_type()
            .keyed
            .as_ref()
            .filter(|_| edit.content.is_none())
            .unwrap_or(rules);
        let mut named = candidate.named(rules);
        let full = candidate.fuel();
        let mut fuel = full;
        let targets = if named.is_empty() {
            Targets::default()
        } else {
            self.table.targets(&named, edit, of, self.registry, &mut fuel)?
        };
        let held = candidate.run(|_| true, &targets, self.now, &mut fuel);
        compared.read += (full - fuel) as usize;
        compared.deadline = compared.deadline.min(*held.as_ref().unwrap_or(&NO_DEADLINE));
        named.retain(is_foreign);
        Ok(held.map_err(EditRefusal::Schema).and_then(|_| targets.require(&named)))
    }
}

/// A content after a row was applied to it.
struct Amendment {
    content: Value,
    changes: Vec<FieldChange>,
    /// As in [`Comparison`].
    kept: Vec<String>,
}

/// The content that a row gives a record, if its sheet has columns for these fields.
pub fn merged(fields: Option<&BTreeSet<String>>, before: &Value, given: &Value) -> Value {
    let (Some(fields), Value::Object(before), Value::Object(given)) = (fields, before, given)
    else {
        return given.clone();
    };
    // An empty cell may stand for an empty text.
    let kept = before.iter().filter(|(field, value)| !fields.contains(*field) || *value == "");
    kept.chain(given).map(|(field, value)| (field.clone(), value.clone())).collect()
}
