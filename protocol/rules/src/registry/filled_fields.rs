//! Clients fill in computed fields and first states unasked, so whoever changes a type writes into
//! the records of others. From version 6 of the rules, a change must not use that to choose the
//! holders of a private record, or to copy into it what other private records say.

use std::collections::BTreeSet;

use minidlt_cel::TargetField;
use minidlt_core::types::Name;

use super::{ComputedField, OptionError, RecordType, Registry, moves::pointer_steps};

/// A field of a private type that a formula reads.
#[derive(PartialEq, Eq)]
struct PrivateRead<'a> {
    /// The field that the formula computes.
    formula: &'a str,
    reference: String,
    target: &'a Name,
    field: Option<String>,
}

/// `registry` is the one before the change. A type that comes with the change has no records yet,
/// so formulas may read it.
pub(crate) fn check(
    before: &RecordType,
    after: &RecordType,
    registry: &Registry,
) -> Result<(), OptionError> {
    let Some(privacy) = before.privacy().or(after.privacy()) else { return Ok(()) };
    if !registry.rules.restricts_filled_fields() {
        return Ok(());
    }

    // A public record reads no private one, whatever its formulas say.
    let mut known_reads = Vec::new();
    if before.privacy().is_some() {
        known_reads = private_reads(before, registry);
    }
    let reads = private_reads(after, registry);
    if let Some(read) = reads.iter().find(|read| !known_reads.contains(read)) {
        let formula = read.formula.into();
        return Err(OptionError::PrivateRead { formula, reference: read.reference.clone() });
    }

    // A holder that is added later must be accepted, together with its formula.
    let holder_fields = privacy.pointers().filter_map(|pointer| pointer_steps(pointer).next());
    let mut open: Vec<String> = holder_fields.map(String::from).collect();
    open.extend(reads.into_iter().map(|read| read.reference));

    let mut seen = BTreeSet::new();
    while let Some(field) = open.pop() {
        if !seen.insert(field.clone()) {
            continue;
        }
        if is_filled_anew(&field, before, after) {
            return Err(OptionError::FilledField(field));
        }

        let inputs = formulas_of(&field, after).filter_map(|formula| formula.inputs().ok());
        open.extend(inputs.flat_map(|inputs| inputs.fields));
    }
    Ok(())
}

fn private_reads<'a>(record_type: &'a RecordType, registry: &Registry) -> Vec<PrivateRead<'a>> {
    let mut reads = Vec::new();
    for formula in ComputedField::all(&record_type.checks) {
        let inputs = formula.inputs().unwrap_or_default();
        for TargetField { reference, field } in inputs.target_fields {
            let Some(target) = target_of(&reference, record_type) else { continue };
            if registry.privacy(target).is_some() {
                reads.push(PrivateRead { formula: formula.name, reference, target, field });
            }
        }
    }
    reads
}

/// Whether clients would give the field values that they did not give it before.
fn is_filled_anew(field: &str, before: &RecordType, after: &RecordType) -> bool {
    // While the type was public, its formulas named no holders.
    let was_private = before.privacy().is_some();

    let is_state = after.states().is_some_and(|states| states.field == field);
    if is_state && !(was_private && after.states() == before.states()) {
        return true;
    }

    let keeps_target =
        |reference: &String| target_of(reference, before) == target_of(reference, after);
    let is_kept = |formula: ComputedField<'_>| {
        was_private
            && formulas_of(field, before).any(|old| old == formula)
            && formula.inputs().unwrap_or_default().refs.iter().all(keeps_target)
    };
    !formulas_of(field, after).all(is_kept)
}

fn target_of<'a>(reference: &str, record_type: &'a RecordType) -> Option<&'a Name> {
    record_type.keyed.as_ref()?.references.get(reference)
}

fn formulas_of<'a>(
    field: &str,
    record_type: &'a RecordType,
) -> impl Iterator<Item = ComputedField<'a>> {
    ComputedField::all(&record_type.checks).filter(move |formula| formula.name == field)
}
