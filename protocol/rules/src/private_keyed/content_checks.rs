//! The last stage of a holder's check: the references of private contents, and the checks of their
//! types.

use std::ops::RangeInclusive;

use super::{
    holdings::{Holdings, HoldingsError, Occasion},
    kept_targets::KeptTargets,
    targets::Referrer,
};
use crate::{
    edits::{Candidate, Derivation, Targets, needs_ledger},
    keyed::{EditRefusal, RecordId, Reference, references},
    private::{PrivateRecord, PrivateRefused},
    registry::without_values,
    schema::SchemaMismatch,
};
use minidlt_core::types::Timestamp;
use minidlt_state::StateReader;

/// A root does not fix the width of floats, so the keeper's copy of a content may be so many times
/// larger or smaller than an auditor's. An audit therefore has more fuel, and ignores the limit of
/// size.
const FLOAT_GROWTH: u64 = 3;

/// The checks of one transaction.
pub(super) struct ContentChecks<'a, 'h, R: ?Sized> {
    pub holdings: &'a Holdings<'h, R>,
    /// They must hold throughout.
    pub lifetime: &'a RangeInclusive<Timestamp>,
    /// The fuel that is left.
    pub pool: u64,
    /// Whether an auditor has skipped one.
    pub is_partial: bool,
}

impl<R: StateReader + ?Sized> ContentChecks<'_, '_, R> {
    /// Checks the content of an edit, and the cancellation that an upgrade implies.
    pub fn run(
        &mut self,
        private: &PrivateRecord,
        id: &RecordId,
        from: &Referrer<'_>,
        candidate: Option<Candidate<'_>>,
    ) -> Result<(), HoldingsError> {
        let registry = self.holdings.registry;
        candidate.map_or(Ok(()), |candidate| self.check(private, from, &candidate))?;
        let Some(edit) = &from.edit.implied_cancellation(registry) else { return Ok(()) };
        let candidate = Candidate::of_edit(&Derivation::new(edit, id, from.author, registry)?);
        let from = Referrer { edit, sources: Default::default(), ..*from };
        candidate.map_or(Ok(()), |candidate| self.check(private, &from, &candidate))
    }

    fn check(
        &mut self,
        private: &PrivateRecord,
        from: &Referrer<'_>,
        candidate: &Candidate<'_>,
    ) -> Result<(), HoldingsError> {
        let holdings = self.holdings;
        let version = candidate.record_type();
        if from.edit.content.is_some() && private.may_be_step(version, holdings.registry.rules) {
            candidate.check_schema(holdings.registry.rules).map_err(EditRefusal::Schema)?;
        }
        // A joining holder lacks the replaced content, so it cannot tell which texts are new.
        if !private.joining.contains(holdings.own) {
            candidate.check_decimals(holdings.registry.rules).map_err(EditRefusal::Schema)?;
        }

        let allowance = if holdings.occasion == Occasion::Audit { FLOAT_GROWTH } else { 1 };
        let mut fuel = (candidate.fuel() * allowance).min(self.pool);
        self.pool -= fuel;
        let now = *self.lifetime.start();
        if private.joining.contains(holdings.own) {
            // It cannot tell which references are new, or which fields have changed.
            let held =
                candidate.run(|uses| !needs_ledger(uses), &Targets::default(), now, &mut fuel);
            held.map_err(EditRefusal::Schema)?;
        } else if !holdings.is_isolated && holdings.reads_as_keeper(&from.edit.record_type) {
            self.check_as_keeper(from, candidate, &mut fuel)?;
        } else if holdings.occasion == Occasion::Audit {
            // Up to rules 4, nothing tells when the holders have read the targets.
            let held =
                candidate.run(|uses| uses.refs.is_empty(), &Targets::default(), now, &mut fuel);
            check_lifetime(held, self.lifetime)?;
            self.is_partial |= version.keyed.iter().any(|rules| !candidate.named(rules).is_empty());
        } else {
            self.check_as_holder(from, candidate, &mut fuel)?;
        }
        self.pool += fuel;
        Ok(())
    }

    fn check_as_keeper(
        &mut self,
        from: &Referrer<'_>,
        candidate: &Candidate<'_>,
        fuel: &mut u64,
    ) -> Result<(), HoldingsError> {
        let named = self.check_references(from, candidate)?;
        let KeptTargets { targets, has_hidden } = self.holdings.kept_targets(&named, from, fuel)?;
        let held = candidate.run(|_| true, &targets, *self.lifetime.start(), fuel);
        check_lifetime(
            if has_hidden { held.map_err(without_values) } else { held },
            self.lifetime,
        )?;
        match targets.require(&named) {
            Err(_) if self.holdings.occasion == Occasion::Audit => self.is_partial = true,
            found => found?,
        }
        Ok(())
    }

    fn check_as_holder(
        &self,
        from: &Referrer<'_>,
        candidate: &Candidate<'_>,
        fuel: &mut u64,
    ) -> Result<(), HoldingsError> {
        let named = self.check_references(from, candidate)?;
        let targets = self.holdings.targets(&named, from, fuel)?;
        check_lifetime(
            candidate.run(|_| true, &targets, *self.lifetime.start(), fuel),
            self.lifetime,
        )?;
        if self.holdings.own == from.author {
            targets.require(&named)?;
        }
        Ok(())
    }

    /// Returns those that its checks read.
    fn check_references<'c>(
        &self,
        from: &Referrer<'_>,
        candidate: &Candidate<'c>,
    ) -> Result<Vec<Reference<'c>>, HoldingsError> {
        let Some(rules) =
            candidate.record_type().keyed.as_ref().filter(|rules| !rules.references.is_empty())
        else {
            return Ok(vec![]);
        };
        let record =
            from.edit.content.as_ref().or(from.edit.before.as_ref()).ok_or(EditRefusal::Nothing)?;
        self.holdings
            .check_targets(&references(rules, record)?.into_iter().collect::<Vec<_>>(), from)??;
        Ok(candidate.named(rules))
    }
}

pub(super) fn check_lifetime(
    held: Result<Timestamp, SchemaMismatch>,
    lifetime: &RangeInclusive<Timestamp>,
) -> Result<(), PrivateRefused> {
    if held.map_err(EditRefusal::Schema)? < *lifetime.end() {
        Err(PrivateRefused::Lifetime)
    } else {
        Ok(())
    }
}
