//! Transactions that create, amend or cancel records with a key.

use std::{borrow::Cow, sync::Arc};

use super::{
    Content, Operation, Refusal, Transaction,
    signed::{Body, body_in},
};
use crate::{
    books::Journal,
    edits::{Consent, KeptPlan, Origin, Plan, Validation},
    keyed::{self, Edit, EditRefusal, EditRefused, EditVersions, Edits, Moment},
    private_keyed::TagTable,
    record_type::{self, MAX_BLOCK_CHECK_COST},
    registry::{RecordType, Registry},
};
use minidlt_core::{limits::MAX_LIFETIME_MILLIS, types::Timestamp};
use minidlt_state::{StateError, StateReader, StateRow, Writes};

impl Transaction {
    /// The edits. Empty for other operations.
    pub fn edits(&self) -> Result<Vec<Edit>, Refusal> {
        if self.effect.edits().is_none() {
            return Ok(vec![]);
        }
        let mut edits =
            match Body::decode(body_in(self.bytes.as_slice())).map(|body| body.operation) {
                Ok(Operation::Revise(edits)) => edits,
                Ok(Operation::Batch(batch)) => batch.edits,
                _ => return Err(Refusal::Malformed("its edits cannot be read again".into())),
            };
        // `Edits::of` scanned them when these bytes were parsed.
        edits
            .iter_mut()
            .flat_map(|edit| edit.before.iter_mut().chain(&mut edit.content))
            .for_each(Content::assume_scanned);
        Ok(edits)
    }

    /// Makes the checks that need only the sizes of the edits.
    pub(super) fn permit_edits(&self, sizes: &Edits, registry: &Registry) -> Result<(), Refusal> {
        if registry.rules < keyed::SINCE {
            return Err(EditRefused::Rules(registry.rules).into());
        }
        for name in sizes.types() {
            if record_type::editable(name, registry)?.keyed.is_none() {
                return Err(EditRefused::NoKey(name.clone()).into());
            }
        }
        self.versions.check_count(registry)?;
        if self.sum_by_type(registry, RecordType::revision_cost) > MAX_BLOCK_CHECK_COST {
            return Err(EditRefused::TooMany(
                "checking its records takes more than a whole block may",
            )
            .into());
        }
        Ok(())
    }

    /// Checks the edits against their types, and returns what they need. [`Self::verify`] keeps the
    /// result, so this is done again only if a type has changed. `None` for other operations.
    pub(super) fn consent(&self, registry: &Registry) -> Result<Option<Arc<Consent>>, Refusal> {
        let Some(sizes) = self.effect.edits() else { return Ok(None) };
        if self.is_derived_by(registry) {
            return Ok(self.consent.clone());
        }
        let (consent, _) = self.validate_edits(sizes, registry)?;
        Ok(Some(consent.into()))
    }

    /// The same, and keeps the result with the plan for execution.
    pub(super) fn derive_edits(&mut self, registry: &Registry) -> Result<(), Refusal> {
        let Some(sizes) = self.effect.edits().filter(|_| !self.is_derived_by(registry)) else {
            return Ok(());
        };
        let (consent, plan) = self.validate_edits(sizes, registry)?;
        self.consent = Some(consent.into());
        // Proposals would take up the memory for plans for weeks.
        let may_wait_long = self.expires > self.created.plus_millis(MAX_LIFETIME_MILLIS);
        self.plan =
            if may_wait_long { None } else { KeptPlan::new(plan, self.size()).map(Arc::new) };
        Ok(())
    }

    fn is_derived_by(&self, registry: &Registry) -> bool {
        self.consent
            .as_ref()
            .zip(self.effect.edits())
            .is_some_and(|(known, sizes)| known.holds_for(sizes, registry))
    }

    /// The plan that [`Self::verify`] has kept, if any, and if the definitions are still the same.
    pub fn plan(&self, registry: &Registry) -> Option<&Plan> {
        self.plan.as_deref().filter(|_| self.is_derived_by(registry)).map(|kept| &kept.plan)
    }

    fn validate_edits(
        &self,
        sizes: &Edits,
        registry: &Registry,
    ) -> Result<(Consent, Plan), Refusal> {
        self.permit_edits(sizes, registry)?;
        let edits = self.edits()?;
        check_public(&edits, registry)?;
        for creation in edits.iter().filter(|edit| edit.before.is_none()) {
            record_type::active(&creation.record_type, registry)?;
        }
        let author = &self.author.organisation;
        let fuel = self.check_fuel(registry);
        Ok(Validation { sizes, author, created: self.created, fuel, registry }.run(edits)?)
    }

    fn kept_or_new_plan(&self, registry: &Registry) -> Result<Cow<'_, Plan>, Refusal> {
        Ok(match self.plan(registry) {
            Some(kept) => Cow::Borrowed(kept),
            None => Cow::Owned(Plan::new(self.edits()?, &self.author.organisation, registry)?),
        })
    }

    /// Why its edits, or its private record, would fail if they were executed now, so that the
    /// submitter learns of it at once.
    pub fn conflict(
        &self,
        reader: &(impl StateReader + ?Sized),
        registry: &Registry,
        now: Timestamp,
    ) -> Result<Option<Refusal>, StateError> {
        let head = Moment::LATEST;
        let block = Moment::after(now);
        let origin = Origin {
            author: &self.author,
            transaction: self.id,
            created: self.created,
            head,
            block,
            registry,
        };
        match self
            .kept_or_new_plan(registry)
            .and_then(|plan| check_parties(&plan.edits, registry).map(|()| plan))
        {
            Ok(plan) => Ok(self
                .execute_plan(&plan, &origin, reader, &mut Writes::new(), &mut Journal::default())?
                .err()),
            Err(refusal) => Ok(Some(refusal)),
        }
    }

    /// Executes its edits and its private records. If one of them fails, nothing changes.
    pub fn execute_edits(
        &self,
        origin: &Origin<'_>,
        reader: &(impl StateReader + ?Sized),
        writes: &mut Writes,
        books: &mut Journal,
    ) -> Result<Result<(), Refusal>, StateError> {
        match self.kept_or_new_plan(origin.registry) {
            Ok(plan) => self.execute_plan(&plan, origin, reader, writes, books),
            Err(refusal) => Ok(Err(refusal)),
        }
    }

    /// The same for a caller that has its [edits](Self::edits).
    pub fn revise(
        &self,
        edits: &[Edit],
        origin: &Origin<'_>,
        reader: &(impl StateReader + ?Sized),
        (writes, books): (&mut Writes, &mut Journal),
    ) -> Result<Result<(), Refusal>, StateError> {
        match Plan::new(edits.to_vec(), &origin.author.organisation, origin.registry) {
            Ok(plan) => self.execute_plan(&plan, origin, reader, writes, books),
            Err(refused) => Ok(Err(refused.into())),
        }
    }

    fn execute_plan(
        &self,
        plan: &Plan,
        origin: &Origin<'_>,
        reader: &(impl StateReader + ?Sized),
        writes: &mut Writes,
        books: &mut Journal,
    ) -> Result<Result<(), Refusal>, StateError> {
        let rows = match self.private_rows(origin, reader, writes)? {
            Ok(rows) => rows,
            Err(conflict) => return Ok(Err(conflict)),
        };
        let applied =
            plan.execute(self.check_fuel(origin.registry), origin, reader, writes, books)?;
        Ok(applied.map(|()| writes.extend(rows)).map_err(Refusal::from))
    }

    /// What its private records would write after these writes, or why one of them fails.
    pub fn private_rows(
        &self,
        origin: &Origin<'_>,
        reader: &(impl StateReader + ?Sized),
        writes: &Writes,
    ) -> Result<Result<Vec<StateRow>, Refusal>, StateError> {
        let table = TagTable::at(reader, origin.head).with(writes);
        let mut rows = Vec::new();
        // The records are distinct, so none reads what another writes.
        for (at, private) in self.private_records().iter().enumerate() {
            match table.execute((private, self.index(at)), origin)? {
                Ok(row) => {
                    rows.extend(row.into_iter().chain(table.upgrade_row(private, origin.registry)?))
                }
                Err(refused) => return Ok(Err(refused.in_row(self.row(at)).into())),
            }
        }
        Ok(Ok(rows))
    }
}

/// In a private type, only records from before it was private have public edits. The error names no
/// key.
fn check_public(edits: &[Edit], registry: &Registry) -> Result<(), EditRefused> {
    edits.iter().enumerate().try_for_each(|(at, edit)| match registry.privacy(&edit.record_type) {
        Some(privacy) if !privacy.converted || edit.replaces.is_none() => {
            Err(EditRefusal::PrivateType.of(at, &edit.record_type))
        }
        _ => Ok(()),
    })
}

fn check_parties(edits: &[Edit], registry: &Registry) -> Result<(), Refusal> {
    edits.iter().enumerate().try_for_each(|(at, edit @ Edit { record_type, content, .. })| {
        let rules = EditVersions::of(edit, registry).ok().map(|versions| versions.after.rules);
        let checked = rules
            .zip(content.as_ref())
            .map(|(rules, content)| keyed::check_parties(rules, content, registry));
        Ok(checked.unwrap_or(Ok(())).map_err(|error| error.of(at, record_type))?)
    })
}
