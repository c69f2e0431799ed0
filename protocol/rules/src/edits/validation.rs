//! The rule of blocks for the public edits of a transaction: all that can be judged without the
//! state.
//!
//! ```text
//! each edit ─▶ Derivation ─▶ signers ────▶ Consent, for the check of endorsements
//!                         ─▶ transfers ──▶ Plan, for execution
//!                         ─▶ Candidate ──▶ the schema, then the checks
//! ```

use std::collections::BTreeMap;

use super::{
    candidate::{Candidate, WHOLE_FIT_SINCE, needs_ledger},
    consent::Consent,
    derivation::Derivation,
    plan::Plan,
    targets::Targets,
};
use crate::{
    books::RecordTransfers,
    keyed::{Edit, EditRefusal, EditRefused, Edits},
    registry::{RecordType, Registry},
    schema::SchemaMismatch,
};
use minidlt_core::types::{Name, Timestamp};

/// A plan has at most one transfer for each edit and for so many bytes, so that its memory is in
/// proportion to its size.
const CONTENT_BYTES_PER_TRANSFER: usize = 64;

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
type EditContent<'a> = (usize, Candidate<'a>);

impl Validation<'_> {
    pub fn run(&self, edits: Vec<Edit>) -> Result<(Consent, Plan), EditRefused> {
        let Self { sizes, author, registry, .. } = *self;
        let plan = Plan::new(edits, author, registry)?;
        let mut collector = Collector::new(sizes);
        let consent = Consent::of_plan(&plan, sizes, author, registry, |at, derivation| {
            collector.add(at, derivation);
            derivation.check_dates(self.created)
        });
        let Collector { candidates, transfers, .. } = collector;
        // A wrong field may also fail the consent, but the schema and the checks describe it
        // better.
        self.check_schemas(&plan, &candidates)?;
        self.run_checks(&plan, &candidates)?;
        Ok((consent?, Plan { transfers, ..plan }))
    }

    /// Of a record that no longer fits its schema, a pure step needs only its own fields to fit.
    fn check_schemas(
        &self,
        plan: &Plan,
        candidates: &[EditContent<'_>],
    ) -> Result<(), EditRefused> {
        if self.registry.rules >= WHOLE_FIT_SINCE && check_whole(plan, candidates).is_ok() {
            return Ok(());
        }
        for (at, candidate) in candidates {
            candidate
                .step_fit()
                .cloned()
                .transpose()
                .map_err(|mismatch| refusal(plan, *at, mismatch))?;
        }
        check_whole(plan, candidates.iter().filter(|(_, candidate)| candidate.step_fit().is_none()))
    }

    /// Runs the checks that need no ledger, and then those of the cancellations that upgrades
    /// imply.
    fn run_checks(&self, plan: &Plan, candidates: &[EditContent<'_>]) -> Result<(), EditRefused> {
        let Self { author, created, mut fuel, registry, .. } = *self;
        let mut run = |at: usize, candidate: &Candidate<'_>| {
            let held =
                candidate.run(|uses| !needs_ledger(uses), &Targets::default(), created, &mut fuel);
            held.map(drop).map_err(|mismatch| refusal(plan, at, mismatch))
        };
        for (at, candidate) in
            candidates.iter().filter(|(_, candidate)| candidate.record_type().has_checks())
        {
            run(*at, candidate)?;
        }
        for (at, (edit, id)) in plan.edits().enumerate() {
            let Some(cancellation) = edit.implied_cancellation(registry) else { continue };
            let derivation = Derivation::new(&cancellation, id, author, registry)
                .map_err(|error| error.of(at, id))?;
            Candidate::of_edit(&derivation).map_or(Ok(()), |candidate| run(at, &candidate))?;
        }
        Ok(())
    }
}

/// Takes from each derivation what later stages need.
struct Collector<'a> {
    candidates: Vec<EditContent<'a>>,
    /// As in a [`Plan`].
    transfers: Option<Vec<RecordTransfers>>,
    /// For so many further transfers.
    room: usize,
}

impl<'a> Collector<'a> {
    fn new(sizes: &Edits) -> Self {
        let bytes: usize = sizes.0.iter().map(|(_, size)| size.bytes).sum();
        let room = sizes.count() + bytes / CONTENT_BYTES_PER_TRANSFER;
        Self { candidates: Vec::with_capacity(sizes.count()), transfers: Some(Vec::new()), room }
    }

    fn add(&mut self, at: usize, derivation: &Derivation<'a>) {
        self.candidates.extend(Candidate::of_edit(derivation).map(|candidate| (at, candidate)));
        let Some(transfers) = self.transfers.as_mut().filter(|_| derivation.has_moves()) else {
            return;
        };
        match derivation.record_transfers(at) {
            Ok(Some(record)) if record.transfers.len() <= self.room => {
                self.room -= record.transfers.len();
                transfers.push(record);
            }
            _ => self.transfers = None,
        }
    }
}

/// The new contents of one version of a type share the limits of its schema.
fn check_whole<'a>(
    plan: &Plan,
    candidates: impl IntoIterator<Item = &'a EditContent<'a>>,
) -> Result<(), EditRefused> {
    let mut by_version: BTreeMap<(&Name, u64), (&RecordType, Vec<usize>)> = BTreeMap::new();
    for (at, candidate) in
        candidates.into_iter().filter(|(at, _)| plan.edits[*at].content.is_some())
    {
        let version = candidate.record_type();
        let (_, places) = by_version
            .entry((&plan.edits[*at].record_type, version.terms))
            .or_insert((version, Vec::new()));
        places.push(*at);
    }
    for (version, places) in by_version.into_values() {
        let contents = places.iter().flat_map(|at| &plan.edits[*at].content);
        version.schema.check_with(true, contents).map_err(|(nth, mismatch)| {
            if nth > 0 && !matches!(mismatch, SchemaMismatch::Value { .. }) {
                return EditRefused::TooMany(
                    "checking its records against their schema takes too long",
                );
            }
            refusal(plan, places[nth], mismatch)
        })?;
    }
    Ok(())
}

fn refusal(plan: &Plan, at: usize, mismatch: SchemaMismatch) -> EditRefused {
    EditRefusal::Schema(mismatch).of(at, &plan.ids[at])
}
