//! Checks the values that a node proposes for computed fields.
//!
//! A node computes them because it has the referenced records. The client signs such a value only
//! if the row leaves the field open, and the ledger would refuse any other value. The second
//! condition depends on the type's formulas, which only a node of the user's organisation is
//! trusted to provide.
//!
//! A *verdict* is the node's comparison of a row with its record. In a *match*, a party's row
//! confirms the record of another party.

use std::collections::{BTreeMap, btree_map::Entry};

use minidlt_core::types::Name;
use minidlt_rules::{
    advice::{Compute, ComputedValue},
    api::rows::{ComparedRow, RowStatus, Rows, SheetRow},
    keyed::terms_of,
    registry::{Check, ComputedField},
};
use serde::Deserialize as _;
use serde_json::Value;

use crate::{
    error::{Error, Reason, Result},
    host::Host,
    verdict::{consented_version, replaced, takes_step},
};

/// What a formula reads.
struct Sources {
    fields: Vec<String>,
    has_refs: bool,
}

/// The sources of each computed field, by the field's name.
type Inputs = BTreeMap<String, Sources>;

/// Checks the computed values of the new and changed rows. The rows must be as the user wrote them,
/// without fields filled in from their records.
pub(crate) async fn verify<H: Host>(
    host: &H,
    record_type: &Name,
    asked: &Rows,
    verdicts: &mut [ComparedRow],
) -> Result<(), H::Error> {
    let compute = asked.compute.unwrap_or(Compute::Empty);
    let mut versions = BTreeMap::new();
    for (row, verdict) in asked.rows.iter().zip(verdicts) {
        if verdict.computed().is_empty() || replaced(verdict).is_none() {
            continue;
        }

        let contents = Contents::of(row, verdict);
        let is_match = takes_step(verdict.matching);
        if !is_match
            && verdict.computed().iter().all(|value| contents.has(value, asked.fields.as_deref()))
        {
            continue;
        }

        let inputs = match versions.entry(consented_version(verdict)) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                new.insert(fetch_inputs(host, record_type, consented_version(verdict)).await?)
            }
        };

        let is_open = |field| {
            inputs.contains_key(field) && compute.is_open(field, &contents.row, &contents.record)
        };
        if !verdict.computed().iter().all(|value| is_open(&value.field)) {
            return Err(Error::Node("a value for a field that is not to be computed"));
        }
        if contents.is_repriced(verdict, inputs, asked.fields.as_deref()) {
            return Err(Error::Node(
                "a new value for a computed field whose inputs have not changed",
            ));
        }

        if is_match && let Some(reason) = contents.unstated_input(verdict, inputs) {
            verdict.status = RowStatus::Refused;
            verdict.refusal = Some(reason.into_objection());
        }
    }
    Ok(())
}

struct Contents {
    row: Value,
    /// Null for a new row.
    record: Value,
}

impl Contents {
    fn of(row: &SheetRow, verdict: &ComparedRow) -> Self {
        let current = verdict.current.as_ref().filter(|_| verdict.status == RowStatus::Changed);
        let record = current.and_then(|current| current.content.to_json().ok());
        Self { row: row.content.to_json().unwrap_or_default(), record: record.unwrap_or_default() }
    }

    /// Whether the edit has this value even without the node.
    fn has(
        &self,
        ComputedValue { field, value, .. }: &ComputedValue,
        columns: Option<&[String]>,
    ) -> bool {
        let kept = self
            .record
            .get(field)
            .filter(|_| columns.is_some_and(|columns| !columns.contains(field)));
        self.row.get(field).or(kept) == value.as_ref()
    }

    /// Whether the node has changed a computed value that reads a referenced record, although its
    /// input fields are unchanged. Once the referenced record has changed, the ledger accepts both
    /// the stored value and a new one, and the node must not choose between them.
    fn is_repriced(
        &self,
        verdict: &ComparedRow,
        inputs: &Inputs,
        columns: Option<&[String]>,
    ) -> bool {
        let Some(current) = verdict.current.as_ref().filter(|_| !self.record.is_null()) else {
            return false;
        };
        if consented_version(verdict)
            .is_some_and(|version| version != terms_of(current.consent.as_deref()))
        {
            return false;
        }

        let changes = |field: &String| match verdict
            .computed()
            .iter()
            .find(|computed| computed.field == *field)
        {
            Some(computed) => {
                computed.value.as_ref().unwrap_or(&Value::Null) != &self.record[field]
            }
            None if self.row[field].is_null()
                && columns.is_some_and(|columns| !columns.contains(field)) =>
            {
                false
            }
            None => self.row[field] != self.record[field],
        };

        verdict.computed().iter().any(|ComputedValue { field, .. }| {
            inputs[field].has_refs && changes(field) && !inputs[field].fields.iter().any(changes)
        })
    }

    /// Returns a refusal if the row omits an input of a computed field. A match must not consent to
    /// an amount whose inputs only the other party wrote.
    fn unstated_input(&self, verdict: &ComparedRow, inputs: &Inputs) -> Option<Reason> {
        let is_computed =
            |input: &String| verdict.computed().iter().any(|value| value.field == *input);
        let is_unstated =
            |input: &&String| !is_computed(input) && !states(&self.row[input], &self.record[input]);
        verdict.computed().iter().find_map(|ComputedValue { field, .. }| {
            let input = inputs.get(field)?.fields.iter().find(is_unstated)?;
            let detail = format!(
                "{field} is computed from {input}, which the row does not state; add either field"
            );
            Some(Reason::refused("bad-move", detail))
        })
    }
}

/// Whether a row's value states each part of the stored value.
fn states(given: &Value, stored: &Value) -> bool {
    match stored {
        Value::Array(items) => match given.as_array() {
            Some(own) => own.iter().zip(items).all(|(own, item)| states(own, item)),
            None => items.is_empty(),
        },
        Value::Object(members) => members.iter().all(|(name, member)| states(&given[name], member)),
        _ => !given.is_null() || stored.is_null() || stored == "",
    }
}

/// Fetches the sources of a type's computed fields. Without `version`, it uses the current version,
/// which applies to an edit that names none.
async fn fetch_inputs<H: Host>(
    host: &H,
    name: &Name,
    version: Option<u64>,
) -> Result<Inputs, H::Error> {
    let definition = match version {
        Some(version) => {
            host.get_from_own_node(&format!("/v1/record-types/{name}/versions/{version}")).await?
        }
        None => {
            let list = host.get_from_own_node("/v1/record-types").await?;
            let mut types = list["record_types"].as_array().into_iter().flatten();
            types.find(|listed| listed["name"] == name.as_str()).cloned().unwrap_or_default()
        }
    };

    let checks = Vec::<Check>::deserialize(&definition["checks"]).unwrap_or_default();
    let entry = |field: ComputedField<'_>| {
        let inputs = field.inputs().ok()?;
        Some((
            field.name.into(),
            Sources {
                has_refs: !inputs.refs.is_empty(),
                fields: inputs.fields.into_iter().collect(),
            },
        ))
    };
    Ok(ComputedField::all(&checks).filter_map(entry).collect())
}
