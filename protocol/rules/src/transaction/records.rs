//! Public records without a key.
//!
//! Clients and indexes rely on these never failing, so their checks with `now` are rules of blocks,
//! too. They run with the transaction's `created`, and the time until which they hold is its
//! *deadline*.

use super::{Effect, Refusal, Transaction, without_key};
use crate::{
    edits::{Candidate, NO_DEADLINE, Targets},
    record_type::{Schema, SchemaMismatch, TypeRefused},
    registry::Registry,
};
use minidlt_core::{content::Content, types::Timestamp};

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
        let is_judged_alike =
            self.fits_by == rules || (schema.check_bounds().is_ok() && !schema.has_decimals());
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
        if rules.checks_decimals() {
            check_decimals(&schema, &contents).map_err(misfit)?;
        }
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

    /// Refuses a bad decimal under rules whose blocks take it. This is a check on arrival only,
    /// because libraries send records without a key unchecked.
    pub fn check_decimals_on_arrival(&self, registry: &Registry) -> Result<(), Refusal> {
        let Effect::Records { record_type: Some(name), .. } = &self.effect else { return Ok(()) };
        let schema = &without_key(name, registry)?.schema;
        if registry.rules.checks_decimals() || !schema.has_decimals() {
            return Ok(());
        }

        check_decimals(schema, &self.contents()?).map_err(|(record, reason)| {
            TypeRefused::SchemaMismatch { name: name.clone(), record, reason }.into()
        })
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

/// Returns the position of the first record with a bad decimal, and the reason.
fn check_decimals(schema: &Schema, contents: &[Content]) -> Result<(), (usize, SchemaMismatch)> {
    for (at, content) in contents.iter().enumerate() {
        schema.check_decimals(None, content, None).map_err(|reason| (at, reason))?;
    }
    Ok(())
}
