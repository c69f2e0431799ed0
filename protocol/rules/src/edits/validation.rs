//! Judges the public edits of a transaction as far as that is possible without the state. It runs
//! when the transaction is verified, and a block with an edit that it refuses is invalid.
//!
//! ```text
//! each edit ─▶ Derivation ─▶ signers ────▶ Consent, for the check of endorsements
//!                         ─▶ transfers ──▶ Plan, for execution
//!                         ─▶ Candidate ──▶ the schema, then the checks
//! ```
//!
//! A *pure step* is an edit that takes a step of its type, and changes only the record's state
//! field and the fields of that step.

use std::collections::BTreeMap;

use super::{
    candidate::{Candidate, needs_ledger},
    consent::Consent,
    derivation::Derivation,
    plan::Plan,
    targets::Targets,
};
use crate::{
    books::RecordTransfers,
    keyed::{Edit, EditRefusal, EditRefused, Edits},
    registry::Registry,
    schema::{Schema, SchemaMismatch},
};
use minidlt_core::types::{Name, Timestamp};

/// A plan keeps at most one transfer for each edit, and one more for so many bytes of content. So
/// its memory is in proportion to the size of its transaction.
const CONTENT_BYTES_PER_TRANSFER: usize = 64;

/// The context in which the edits of one transaction are judged.
#[derive(Clone, Copy)]
pub(crate) struct Validation<'a> {
    /// The number and size of the edits, by record type. [`Self::run`] gets the edits themselves.
    pub sizes: &'a Edits,
    pub author: &'a Name,
    pub created: Timestamp,
    /// The fuel that the checks of all edits share.
    pub fuel: u64,
    pub registry: &'a Registry,
}

/// The result of validation: who must sign the edits, and what execution needs of them.
pub(crate) struct ValidEdits {
    pub consent: Consent,
    pub plan: Plan,
}

/// A content to check, with the position of its edit in the transaction.
struct EditCandidate<'a> {
    position: usize,
    candidate: Candidate<'a>,
}

impl Validation<'_> {
    /// Validates the edits. The caller checks that the transaction's signers meet the demands.
    pub fn run(&self, edits: Vec<Edit>) -> Result<ValidEdits, EditRefused> {
        let Self { sizes, author, registry, .. } = *self;
        let plan = Plan::new(edits, author, registry)?;

        let mut collector = Collector::new(sizes);
        let consent = Consent::of_plan(&plan, sizes, author, registry, |position, derivation| {
            derivation.check_size()?;
            collector.add(position, derivation);
            derivation.check_dates(self.created)
        });
        let Collector { candidates, transfers, .. } = collector;

        // A wrong field may also fail the consent. The schema and the checks describe it better, so
        // their refusals come first.
        self.check_schemas(&plan, &candidates)?;
        self.check_decimals(&plan, &candidates)?;
        self.run_checks(&plan, &candidates)?;
        let consent = consent?;

        Ok(ValidEdits { consent, plan: Plan { transfers, ..plan } })
    }

    /// Checks the new contents against their schemas.
    ///
    /// Each content must fit its whole schema, with one exception: if a record no longer fits the
    /// schema, a pure step needs only its own fields to fit.
    fn check_schemas(
        &self,
        plan: &Plan,
        candidates: &[EditCandidate<'_>],
    ) -> Result<(), EditRefused> {
        // If every content fits whole, none needs the exception. Earlier rules lack this shortcut,
        // and their verdicts must not change: the two ways can disagree on numbers above 2^53.
        if self.registry.rules.accepts_whole_fit() && check_whole_contents(plan, candidates).is_ok()
        {
            return Ok(());
        }

        // `step_fit` judges the edits that fall under the exception, and is `None` for all others.
        for EditCandidate { position, candidate } in candidates {
            if let Some(Err(mismatch)) = candidate.step_fit() {
                return Err(refusal(plan, *position, mismatch.clone()));
            }
        }

        // The others must still fit whole. The shortcut may have failed only on an excepted edit,
        // or may not have run.
        let others = candidates.iter().filter(|edit| edit.candidate.step_fit().is_none());
        check_whole_contents(plan, others)
    }

    fn check_decimals(
        &self,
        plan: &Plan,
        candidates: &[EditCandidate<'_>],
    ) -> Result<(), EditRefused> {
        for EditCandidate { position, candidate } in candidates {
            candidate
                .check_decimals(self.registry.rules)
                .map_err(|mismatch| refusal(plan, *position, mismatch))?;
        }
        Ok(())
    }

    /// Runs the checks that need no ledger: first for the edits, and then for the cancellations
    /// that upgrades imply.
    fn run_checks(&self, plan: &Plan, candidates: &[EditCandidate<'_>]) -> Result<(), EditRefused> {
        let mut fuel = self.fuel;
        for EditCandidate { position, candidate } in candidates {
            if candidate.record_type().has_checks() {
                self.check_candidate(candidate, &mut fuel)
                    .map_err(|mismatch| refusal(plan, *position, mismatch))?;
            }
        }

        for (position, (edit, id)) in plan.edits().enumerate() {
            let Some(cancellation) = edit.implied_cancellation(self.registry) else { continue };
            let derivation = Derivation::new(&cancellation, id, self.author, self.registry)
                .map_err(|cause| cause.of(position, id))?;

            if let Some(candidate) = Candidate::of_edit(&derivation) {
                self.check_candidate(&candidate, &mut fuel)
                    .map_err(|mismatch| refusal(plan, position, mismatch))?;
            }
        }
        Ok(())
    }

    fn check_candidate(
        &self,
        candidate: &Candidate<'_>,
        fuel: &mut u64,
    ) -> Result<(), SchemaMismatch> {
        candidate.run(|uses| !needs_ledger(uses), &Targets::default(), self.created, fuel)?;
        Ok(())
    }
}

/// Takes from each derivation what later stages need, because derivations are too large to keep.
struct Collector<'a> {
    candidates: Vec<EditCandidate<'a>>,
    /// The transfers for the [`Plan`]. It is `None` once those of any edit cannot be kept, and
    /// execution then derives them all.
    transfers: Option<Vec<RecordTransfers>>,
    /// The number of further transfers that the plan may keep.
    free_capacity: usize,
}

impl<'a> Collector<'a> {
    fn new(sizes: &Edits) -> Self {
        let content_bytes: usize = sizes.0.iter().map(|(_, size)| size.bytes).sum();
        Self {
            candidates: Vec::with_capacity(sizes.count()),
            transfers: Some(Vec::new()),
            free_capacity: sizes.count() + content_bytes / CONTENT_BYTES_PER_TRANSFER,
        }
    }

    fn add(&mut self, position: usize, derivation: &Derivation<'a>) {
        if let Some(candidate) = Candidate::of_edit(derivation) {
            self.candidates.push(EditCandidate { position, candidate });
        }

        if !derivation.has_moves() {
            return;
        }
        let Some(transfers) = &mut self.transfers else { return };

        if let Ok(Some(record)) = derivation.record_transfers(position)
            && record.transfers.len() <= self.free_capacity
        {
            self.free_capacity -= record.transfers.len();
            transfers.push(record);
        } else {
            self.transfers = None;
        }
    }
}

/// Checks each new content against the whole schema of its type version.
fn check_whole_contents<'a>(
    plan: &Plan,
    candidates: impl IntoIterator<Item = &'a EditCandidate<'a>>,
) -> Result<(), EditRefused> {
    let mut groups = BTreeMap::new();
    for EditCandidate { position, candidate } in candidates {
        let edit = &plan.edits[*position];
        if edit.content.is_none() {
            continue;
        }

        let record_type = candidate.record_type();
        let type_version = (&edit.record_type, record_type.terms);
        let group = groups
            .entry(type_version)
            .or_insert(SchemaGroup { schema: &record_type.schema, positions: Vec::new() });
        group.positions.push(*position);
    }

    for group in groups.into_values() {
        group.check(plan)?;
    }
    Ok(())
}

/// The edits whose new contents have one type version, and so share the limits of its schema.
struct SchemaGroup<'a> {
    schema: &'a Schema,
    positions: Vec<usize>,
}

impl SchemaGroup<'_> {
    fn check(&self, plan: &Plan) -> Result<(), EditRefused> {
        let contents =
            self.positions.iter().filter_map(|position| plan.edits[*position].content.as_ref());
        let exactly = true;
        let Err((index, mismatch)) = self.schema.check_with(exactly, contents) else {
            return Ok(());
        };

        // A content after the first may have failed only because the others used up the limits.
        if index > 0 && !matches!(mismatch, SchemaMismatch::Value { .. }) {
            return Err(EditRefused::TooMany(
                "checking its records against their schema takes too long",
            ));
        }
        Err(refusal(plan, self.positions[index], mismatch))
    }
}

fn refusal(plan: &Plan, position: usize, mismatch: SchemaMismatch) -> EditRefused {
    EditRefusal::Schema(mismatch).of(position, &plan.ids[position])
}
