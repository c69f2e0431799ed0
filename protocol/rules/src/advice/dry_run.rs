//! Tells `compare` whether the rules would accept the edit that a row stands for.
//!
//! References to the sheet's type may be missing, because other rows may create those records.
//! Consent and cover are left to `preview`.

use super::{
    sheet::{Comparison, ComparisonContext},
    source::Revisions,
};
use crate::{
    edits::{Candidate, Demand, Derivation, Targets},
    keyed::{Edit, EditRefusal, RecordId, Reference, check_parties, references},
};
use minidlt_core::types::RulesVersion;

/// An edit that has passed the checks that need no state.
struct PrecheckedEdit<'e> {
    /// The policies that the edit must meet.
    demands: Vec<Demand>,
    /// The content on which the type's checks still have to run, if any.
    candidate: Option<Candidate<'e>>,
}

impl<T: Revisions> ComparisonContext<'_, T> {
    /// Checks an edit of the record `id`, which has these links so far. Returns the policies that
    /// the edit must meet, and updates the comparison's `read` and `deadline`.
    pub(super) fn dry_run(
        &self,
        edit: &Edit,
        id: &RecordId,
        links: &[RecordId],
        comparison: &mut Comparison,
    ) -> Result<Result<Vec<Demand>, EditRefusal>, T::Error> {
        // An upgrade ends the old terms, so the old version must allow a cancellation.
        if let Some(cancellation) = edit.implied_cancellation(self.registry)
            && let Err(refusal) = self.dry_run(&cancellation, id, links, comparison)?
        {
            return Ok(Err(refusal));
        }

        let PrecheckedEdit { demands, candidate } = match self.precheck(edit, id) {
            Ok(prechecked) => prechecked,
            Err(refusal) => return Ok(Err(refusal)),
        };
        let Some(candidate) = candidate else { return Ok(Ok(demands)) };

        if let Err(refusal) = self.check_references(edit, links)? {
            return Ok(Err(refusal));
        }
        if let Err(refusal) = self.run_checks(edit, &candidate, links, comparison)? {
            return Ok(Err(refusal));
        }
        Ok(Ok(demands))
    }

    /// Makes the checks that need no state.
    fn precheck<'e>(
        &'e self,
        edit: &'e Edit,
        id: &'e RecordId,
    ) -> Result<PrecheckedEdit<'e>, EditRefusal> {
        let derivation = Derivation::new(edit, id, self.author, self.registry)?;
        let candidate = Candidate::of_edit(&derivation);

        if let Some(content) = &edit.content
            && let Some(candidate) = &candidate
        {
            derivation.check_size()?;
            candidate.check_schema(self.registry.rules).map_err(EditRefusal::Schema)?;
            candidate.check_decimals(RulesVersion::LATEST).map_err(EditRefusal::Schema)?;
            check_parties(self.rules(), content, self.registry)?;
        }

        let demands = derivation.by_policies()?;
        derivation.check_dates(self.now)?;
        Ok(PrecheckedEdit { demands, candidate })
    }

    /// Checks an edit's references to records of other types.
    fn check_references(
        &self,
        edit: &Edit,
        links: &[RecordId],
    ) -> Result<Result<(), EditRefusal>, T::Error> {
        let mut to_other_types = Vec::new();
        if let Some(content) = &edit.content {
            let all = match references(self.rules(), content) {
                Ok(all) => all,
                Err(refusal) => return Ok(Err(refusal)),
            };
            to_other_types
                .extend(all.into_iter().filter(|reference| self.names_other_type(reference)));
        }

        let owner = edit.owner(self.author);
        self.table.check_references(to_other_types, edit, (owner, links), self.registry)
    }

    /// Runs the type's checks, with the referenced records that they read.
    fn run_checks(
        &self,
        edit: &Edit,
        candidate: &Candidate<'_>,
        links: &[RecordId],
        comparison: &mut Comparison,
    ) -> Result<Result<(), EditRefusal>, T::Error> {
        // A cancellation may be under another version than the sheet.
        let rules = match &candidate.record_type().keyed {
            Some(rules) if edit.content.is_none() => rules,
            _ => self.rules(),
        };
        let mut references = candidate.named(rules);

        let budget = candidate.fuel();
        let mut fuel = budget;
        let targets = if references.is_empty() {
            Targets::default()
        } else {
            let owner = edit.owner(self.author);
            self.table.targets(&references, edit, (owner, links), self.registry, &mut fuel)?
        };
        let result = candidate.run(|_| true, &targets, self.now, &mut fuel);
        comparison.read += (budget - fuel) as usize;

        match result {
            Ok(deadline) => comparison.deadline = comparison.deadline.min(deadline),
            Err(mismatch) => return Ok(Err(EditRefusal::Schema(mismatch))),
        }

        references.retain(|reference| self.names_other_type(reference));
        Ok(targets.require(&references))
    }

    fn names_other_type(&self, reference: &Reference<'_>) -> bool {
        let (_, target_type, _) = reference;
        *target_type != self.type_name()
    }
}
