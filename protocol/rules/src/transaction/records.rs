//! Public records without a key.
//!
//! Clients and indexes rely on these never failing, so their checks with `now` are rules of blocks,
//! too. They run with the transaction's `created`, and the time until which they hold is its
//! *deadline*.

use super::{Effect, Refusal, Transaction, without_key};
use crate::{
    edits::{Candidate, NO_DEADLINE, Targets},
    record_type::{Schema, TypeRefused},
    registry::Registry,
};
use minidlt_core::types::Timestamp;

/// What the records were found to fit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct KnownFit {
    schema: Schema,
    /// The revision of the type, if it has checks.
    revision: Option<u64>,
    deadline: Timestamp,
}

impl Transaction {
    /// Checks that the records fit their type in this registry, unless that is known for the rules
    /// in force.
    pub(super) fn check_records(&self, registry: &Registry) -> Result<Option<KnownFit>, Refusal> {
        let Effect::Records { record_type: Some(name), records } = &self.effect else {
            return Ok(None);
        };
        let of = without_key(name, registry)?;
        let rules = registry.rules;
        let schema = of.schema.clone();
        let revision = of.has_checks().then_some(of.revision);
        let is_judged_alike = self.fits_by == rules || schema.check_bounds().is_ok();
        if is_judged_alike
            && self.fits.as_ref().is_some_and(|it| it.schema == schema && it.revision == revision)
        {
            return Ok(self.fits.clone());
        }
        let misfit =
            |(record, reason)| TypeRefused::SchemaMismatch { name: name.clone(), record, reason };
        let contents = self.contents()?;
        let mut fuel = of.check_fuel(records, false);
        let mut deadline = NO_DEADLINE;
        let fit = if !rules.has_exact_bounds() {
            schema.check(&contents)
        } else {
            schema.check_exactly(&contents)
        };
        fit.map_err(misfit)?;
        for (at, content) in contents.iter().enumerate().filter(|_| revision.is_some()) {
            let held = Candidate::new(of, content).run(
                |_| true,
                &Targets::default(),
                self.created,
                &mut fuel,
            );
            deadline = deadline.min(held.map_err(|reason| misfit((at, reason)))?);
        }
        Ok(Some(KnownFit { schema, revision, deadline }))
    }

    /// Checks that the records fit their type, and that their checks still hold at `now`.
    pub(super) fn check_records_at(
        &self,
        registry: &Registry,
        now: Timestamp,
    ) -> Result<(), Refusal> {
        let passed = self.check_records(registry)?.filter(|fit| fit.deadline < now);
        passed.map_or(Ok(()), |fit| Err(TypeRefused::Deadline { deadline: fit.deadline }.into()))
    }

    /// The last time at which it can be committed, by the type with which it was verified.
    pub fn deadline(&self) -> Timestamp {
        self.fits.as_ref().map_or(self.expires, |fit| fit.deadline.min(self.expires))
    }
}
