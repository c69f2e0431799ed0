//! The rule of blocks for the public edits of a transaction: all that can be judged without the state.
//!
//! ```text
//! each edit ─▶ Derivation ─▶ signers ────▶ Consent, for the check of endorsements
//!                         ─▶ transfers ──▶ Plan, for execution
//!                         ─▶ Candidate ──▶ the schema, then the checks
//! ```

use std::collections::BTreeMap;

use super::{
    books::RecordTransfers,
    candidate::{Candidate, needs_ledger},
    consent::Consent,
    derivation::Derivation,
    edit::{Edit, Edits},
    plan::Plan,
    refusal::{EditRefusal, EditRefused},
    targets::Targets,
};
use crate::{
    registry::{RecordType, Registry},
    schema::SchemaMismatch,
};
use minidlt_core::types::{Name, RulesVersion, Timestamp};

/// What the edits of one transaction are judged by.
#[derive(Clone, Copy)]
pub(crate) struct Validation<'a> {
    pub sizes: &'a Edits,
    pub author: &'a Name,
    pub created: Timestamp,
    /// For all checks.
    pub fuel: u64,
    pub registry: &'a Registry,
}

/// A content, and the position of its edit.
type Row<'a> = (usize, Candidate<'a>);

impl Validation<'_> {
    pub fn run(&self, edits: Vec<Edit>) -> Result<(Consent, Plan), EditRefused> {
        let Self { sizes, author, registry, .. } = *self;
        let plan = Plan::new(edits, author, registry)?;
        let mut candidates = Vec::with_capacity(plan.edits.len());
        let mut transfers = Some(Vec::new());
        let consent = Consent::of_plan(&plan, sizes, author, registry, |at, derivation| {
            candidates.extend(Candidate::of_edit(derivation).map(|candidate| (at, candidate)));
            transfers = transfers.take().and_then(|earlier| with_transfers(earlier, at, derivation));
        });
        // Their refusals tell more than what follows from a wrong field.
        self.check_schemas(&plan, &candidates)?;
        self.run_checks(&plan, &candidates)?;
        Ok((consent?, Plan { transfers, ..plan }))
    }

    /// Of a record that no longer fits its schema, a pure step needs only its own fields to fit.
    fn check_schemas(&self, plan: &Plan, candidates: &[Row<'_>]) -> Result<(), EditRefused> {
        if self.registry.rules >= RulesVersion::FIFTH && check_whole(plan, candidates).is_ok() {
            return Ok(());
        }
        for (at, candidate) in candidates {
            candidate.step_fit().cloned().transpose().map_err(|mismatch| refusal(plan, *at, mismatch))?;
        }
        check_whole(plan, candidates.iter().filter(|(_, candidate)| candidate.step_fit().is_none()))
    }

    /// Runs the checks that need no ledger, and then those of the cancellations that upgrades imply.
    fn run_checks(&self, plan: &Plan, candidates: &[Row<'_>]) -> Result<(), EditRefused> {
        let Self { author, created, mut fuel, registry, .. } = *self;
        let mut run = |at: usize, candidate: &Candidate<'_>| {
            let held = candidate.run(|uses| !needs_ledger(uses), &Targets::default(), created, &mut fuel);
            held.map(drop).map_err(|mismatch| refusal(plan, at, mismatch))
        };
        for (at, candidate) in candidates.iter().filter(|(_, candidate)| candidate.record_type().has_checks()) {
            run(*at, candidate)?;
        }
        for (at, (edit, id)) in plan.edits().enumerate() {
            let Some(cancellation) = edit.implied_cancellation(registry) else { continue };
            let derivation = Derivation::new(&cancellation, id, author, registry).map_err(|error| error.of(at, id))?;
            Candidate::of_edit(&derivation).map_or(Ok(()), |candidate| run(at, &candidate))?;
        }
        Ok(())
    }
}

fn with_transfers(
    mut earlier: Vec<RecordTransfers>,
    at: usize,
    derivation: &Derivation<'_>,
) -> Option<Vec<RecordTransfers>> {
    if derivation.has_moves() {
        earlier.push(derivation.record_transfers(at).ok()??);
    }
    Some(earlier)
}

/// The new contents of one version of a type share the limits of its schema.
fn check_whole<'a>(plan: &Plan, candidates: impl IntoIterator<Item = &'a Row<'a>>) -> Result<(), EditRefused> {
    let mut by_version: BTreeMap<(&Name, u64), (&RecordType, Vec<usize>)> = BTreeMap::new();
    for (at, candidate) in candidates.into_iter().filter(|(at, _)| plan.edits[*at].content.is_some()) {
        let version = candidate.record_type();
        let (_, places) =
            by_version.entry((&plan.edits[*at].record_type, version.terms)).or_insert((version, Vec::new()));
        places.push(*at);
    }
    for (version, places) in by_version.into_values() {
        let contents = places.iter().flat_map(|at| &plan.edits[*at].content);
        version.schema.check_with(true, contents).map_err(|(nth, mismatch)| {
            if nth > 0 && !matches!(mismatch, SchemaMismatch::Value { .. }) {
                return EditRefused::TooMany("checking its records against their schema takes too long");
            }
            refusal(plan, places[nth], mismatch)
        })?;
    }
    Ok(())
}

fn refusal(plan: &Plan, at: usize, mismatch: SchemaMismatch) -> EditRefused {
    EditRefusal::Schema(mismatch).of(at, &plan.ids[at])
}
