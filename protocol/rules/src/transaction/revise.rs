//! Takes a transaction that creates, amends or cancels keyed records through
//! [`edits`](crate::edits).
//!
//! | when | function | decides |
//! |---|---|---|
//! | with the cheap checks | `permit_edits` | whether the types allow edits of this cost |
//! | on verification | `derive_edits` | whether the edits are valid; it keeps demands and plan |
//! | on the check of endorsements | `consent` | who must sign |
//! | at the gateway | [`Transaction::conflict`] | whether execution would fail now |
//! | in a block | [`Transaction::execute_edits`] | what is written |

use std::{borrow::Cow, mem, sync::Arc};

use super::{
    Operation, Refusal, Transaction,
    signed::{Body, body_in},
};
use crate::{
    books::Journal,
    edits::{Consent, KeptPlan, Origin, Plan, ValidEdits, Validation},
    keyed::{self, Edit, EditRefusal, EditRefused, EditVersions, Edits, Moment},
    private_keyed::TagTable,
    record_type::{self, MAX_BLOCK_CHECK_COST},
    registry::{RecordType, Registry},
};
use minidlt_core::{limits::MAX_LIFETIME_MILLIS, types::Timestamp};
use minidlt_state::{StateError, StateReader, StateRow, Writes};

impl Transaction {
    /// Decodes the transaction's public edits. The list is empty for other operations.
    pub fn edits(&self) -> Result<Vec<Edit>, Refusal> {
        if self.effect.edits().is_none() {
            return Ok(vec![]);
        }

        let body = Body::decode(body_in(self.bytes.as_slice()));
        match body.map(|body| body.operation) {
            Ok(Operation::Revise(edits)) => Ok(as_scanned(edits)),
            Ok(Operation::Batch(batch)) => Ok(as_scanned(batch.edits)),
            _ => Err(Refusal::Malformed("its edits cannot be read again".into())),
        }
    }

    /// Makes the checks that need only the types and the sizes of the edits.
    pub(super) fn permit_edits(&self, sizes: &Edits, registry: &Registry) -> Result<(), Refusal> {
        if !registry.rules.has_keyed_records() {
            return Err(EditRefused::Rules(registry.rules).into());
        }

        for name in sizes.types() {
            let record_type = record_type::editable(name, registry)?;
            if record_type.keyed.is_none() {
                return Err(EditRefused::NoKey(name.clone()).into());
            }
        }

        self.versions.check_count(registry)?;
        if self.sum_by_type(registry, RecordType::revision_cost) > MAX_BLOCK_CHECK_COST {
            let reason = "checking its records takes more than a whole block may";
            return Err(EditRefused::TooMany(reason).into());
        }
        Ok(())
    }

    /// Validates the public edits, and keeps their demands and the plan for execution.
    pub(super) fn derive_edits(&mut self, registry: &Registry) -> Result<(), Refusal> {
        let decoded = mem::take(&mut self.decoded_edits);
        let Some(sizes) = self.effect.edits() else { return Ok(()) };
        if self.is_validation_current(registry) {
            return Ok(());
        }

        let edits = if decoded.is_empty() { self.edits()? } else { as_scanned(decoded) };
        let ValidEdits { consent, plan } = self.validate_edits(edits, sizes, registry)?;
        self.consent = Some(Arc::new(consent));

        // Proposals would take up the memory for plans for weeks.
        let may_wait_long = self.expires > self.created.plus_millis(MAX_LIFETIME_MILLIS);
        if may_wait_long {
            self.plan = None;
        } else {
            self.plan = KeptPlan::new(plan, self.size()).map(Arc::new);
        }
        Ok(())
    }

    /// Returns what the public edits demand, or `None` for other operations. After
    /// [`Self::verify`], the edits are validated again only if a definition has changed.
    pub(super) fn consent(&self, registry: &Registry) -> Result<Option<Arc<Consent>>, Refusal> {
        let Some(sizes) = self.effect.edits() else { return Ok(None) };
        if self.is_validation_current(registry) {
            return Ok(self.consent.clone());
        }

        let ValidEdits { consent, .. } = self.validate_edits(self.edits()?, sizes, registry)?;
        Ok(Some(Arc::new(consent)))
    }

    fn validate_edits(
        &self,
        edits: Vec<Edit>,
        sizes: &Edits,
        registry: &Registry,
    ) -> Result<ValidEdits, Refusal> {
        self.permit_edits(sizes, registry)?;

        check_public(&edits, registry)?;
        for creation in edits.iter().filter(|edit| edit.before.is_none()) {
            record_type::active(&creation.record_type, registry)?;
        }

        let validation = Validation {
            sizes,
            author: &self.author.organisation,
            created: self.created,
            fuel: self.check_fuel(registry),
            registry,
        };
        Ok(validation.run(edits)?)
    }

    /// Returns whether the edits were validated under the definitions that this registry has.
    fn is_validation_current(&self, registry: &Registry) -> bool {
        let Some(consent) = &self.consent else { return false };
        let Some(sizes) = self.effect.edits() else { return false };
        consent.holds_for(sizes, registry)
    }

    /// Returns the plan that [`Self::verify`] has kept, if any, unless a definition has changed
    /// since.
    pub fn plan(&self, registry: &Registry) -> Option<&Plan> {
        let kept_plan = self.plan.as_deref()?;
        if !self.is_validation_current(registry) {
            return None;
        }
        Some(&kept_plan.plan)
    }

    fn kept_or_new_plan(&self, registry: &Registry) -> Result<Cow<'_, Plan>, Refusal> {
        if let Some(plan) = self.plan(registry) {
            return Ok(Cow::Borrowed(plan));
        }

        let plan = Plan::new(self.edits()?, &self.author.organisation, registry)?;
        Ok(Cow::Owned(plan))
    }

    /// Returns why the edits or the private records would fail if they were executed now, so that
    /// the submitter learns of it at once. It also refuses a mistyped party, which execution does
    /// not.
    pub fn conflict(
        &self,
        reader: &(impl StateReader + ?Sized),
        registry: &Registry,
        now: Timestamp,
    ) -> Result<Option<Refusal>, StateError> {
        let plan = match self.kept_or_new_plan(registry) {
            Ok(plan) => plan,
            Err(refusal) => return Ok(Some(refusal)),
        };
        if let Err(refusal) = check_parties(&plan.edits, registry) {
            return Ok(Some(refusal.into()));
        }

        let origin = Origin {
            author: &self.author,
            transaction: self.id,
            created: self.created,
            head: Moment::LATEST,
            block: Moment::after(now),
            registry,
        };
        let dry_run =
            self.execute_plan(&plan, &origin, reader, &mut Writes::new(), &mut Journal::default())?;
        Ok(dry_run.err())
    }

    /// Executes the public edits and the private records. If one of them fails, nothing changes,
    /// and the inner error says why. The outer error means that the state cannot be read.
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

    /// Does what [`Self::execute_edits`] does, for a caller that has decoded the
    /// [edits](Self::edits) already.
    pub fn revise(
        &self,
        edits: &[Edit],
        origin: &Origin<'_>,
        reader: &(impl StateReader + ?Sized),
        (writes, books): (&mut Writes, &mut Journal),
    ) -> Result<Result<(), Refusal>, StateError> {
        match Plan::new(edits.to_vec(), &origin.author.organisation, origin.registry) {
            Ok(plan) => self.execute_plan(&plan, origin, reader, writes, books),
            Err(refusal) => Ok(Err(refusal.into())),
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
        // The private records are judged first and written last, so they never have to be undone.
        let private_rows = match self.private_rows(origin, reader, writes)? {
            Ok(rows) => rows,
            Err(refusal) => return Ok(Err(refusal)),
        };

        let fuel = self.check_fuel(origin.registry);
        if let Err(refusal) = plan.execute(fuel, origin, reader, writes, books)? {
            return Ok(Err(refusal.into()));
        }

        writes.extend(private_rows);
        Ok(Ok(()))
    }

    /// Returns the rows of the state that the private records would add to `writes`, or why one of
    /// these records fails.
    pub fn private_rows(
        &self,
        origin: &Origin<'_>,
        reader: &(impl StateReader + ?Sized),
        writes: &Writes,
    ) -> Result<Result<Vec<StateRow>, Refusal>, StateError> {
        // The records are distinct, so none reads what another writes.
        let table = TagTable::at(reader, origin.head).with(writes);

        let mut rows = Vec::new();
        for (position, private) in self.private_records().iter().enumerate() {
            match table.execute((private, self.index(position)), origin)? {
                Ok(Some(row)) => rows.push(row),
                Ok(None) => {}
                Err(refusal) => return Ok(Err(refusal.in_row(self.row(position)).into())),
            }
            if let Some(row) = table.upgrade_row(private, origin.registry)? {
                rows.push(row);
            }
        }
        Ok(Ok(rows))
    }
}

/// Refuses a public edit in a private type, unless its record may date from before the type was
/// private. The refusal names no key.
fn check_public(edits: &[Edit], registry: &Registry) -> Result<(), EditRefused> {
    for (position, edit) in edits.iter().enumerate() {
        let Some(privacy) = registry.privacy(&edit.record_type) else { continue };

        let may_be_public = privacy.converted && edit.replaces.is_some();
        if !may_be_public {
            return Err(EditRefusal::PrivateType.of(position, &edit.record_type));
        }
    }
    Ok(())
}

/// Refuses a new content that names a non-member where a policy looks for a signer.
fn check_parties(edits: &[Edit], registry: &Registry) -> Result<(), EditRefused> {
    for (position, edit) in edits.iter().enumerate() {
        let Ok(versions) = EditVersions::of(edit, registry) else { continue };
        let Some(content) = &edit.content else { continue };

        keyed::check_parties(versions.after.rules, content, registry)
            .map_err(|cause| cause.of(position, &edit.record_type))?;
    }
    Ok(())
}

/// Spares the edits of a parsed transaction another scan: `Edits::of` has scanned their contents.
fn as_scanned(mut edits: Vec<Edit>) -> Vec<Edit> {
    for edit in &mut edits {
        if let Some(before) = &mut edit.before {
            before.assume_scanned();
        }
        if let Some(content) = &mut edit.content {
            content.assume_scanned();
        }
    }
    edits
}
