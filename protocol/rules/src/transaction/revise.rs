//! Transactions that create, amend or cancel records with a key.

use std::{collections::BTreeMap, sync::Arc};

use super::{
    Content, Operation, Refusal, Transaction,
    signed::{Body, body_in},
};
use crate::{
    keyed::{
        self, Candidate, Consent, Edit, EditRefusal, EditRefused, EditVersions, Edits, Moment, Origin, Targets,
        books::Journal, needs_ledger,
    },
    record_type::{self, MAX_BLOCK_CHECK_COST, SchemaMismatch},
    registry::{RecordType, Registry},
    tagged::TagTable,
};
use minidlt_core::types::{Name, Timestamp};
use minidlt_state::{StateError, StateReader, StateRow, Writes};

impl Transaction {
    /// The edits. Empty for other operations.
    pub fn edits(&self) -> Result<Vec<Edit>, Refusal> {
        if self.effect.edits().is_none() {
            return Ok(vec![]);
        }
        let mut edits = match Body::decode(body_in(self.bytes.as_slice())).map(|body| body.operation) {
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
            return Err(EditRefused::TooMany("checking its records takes more than a whole block may").into());
        }
        Ok(())
    }

    /// Checks the edits against their types, and returns what they need. [`Self::verify`] keeps the result, so this is
    /// done again only if a type has changed. `None` for other operations.
    pub(super) fn consent(&self, registry: &Registry) -> Result<Option<Arc<Consent>>, Refusal> {
        let Some(sizes) = self.effect.edits() else { return Ok(None) };
        if let Some(known) = self.consent.as_ref().filter(|known| known.holds_for(sizes, registry)) {
            return Ok(Some(known.clone()));
        }
        self.permit_edits(sizes, registry)?;
        let (edits, author) = (self.edits()?, &self.author.organisation);
        check_public(&edits, registry)?;
        self.check_edited(&edits, registry)?;
        Ok(Some(Consent::of(&edits, sizes, author, registry)?.into()))
    }

    /// Checks each new content against its schema, and runs the checks that need no ledger. What it replaces may be of an
    /// earlier schema.
    fn check_edited(&self, edits: &[Edit], registry: &Registry) -> Result<(), Refusal> {
        let refused = |at: usize, mismatch| {
            let (name, author) = (&edits[at].record_type, &self.author.organisation);
            let id = keyed::keyed_type(name, registry).ok().and_then(|(_, rules)| edits[at].id(rules, author).ok());
            EditRefusal::Schema(mismatch).of(at, &id.map_or_else(|| name.to_string(), |id| id.to_string()))
        };
        let implied =
            edits.iter().enumerate().filter_map(|(at, edit)| Some((at, edit.implied_cancellation(registry)?)));
        let implied = Vec::from_iter(implied);
        let mut by_version: BTreeMap<(&Name, u64), (&RecordType, Vec<usize>)> = BTreeMap::new();
        let (mut candidates, mut fuel) = (Vec::new(), self.check_fuel(registry));
        for (at, edit) in edits.iter().enumerate().chain(implied.iter().map(|(at, edit)| (*at, edit))) {
            if edit.before.is_none() {
                record_type::active(&edit.record_type, registry)?;
            }
            let candidate = Candidate::of_edit(edit, &self.author.organisation, registry);
            let Some(candidate) = candidate.map_err(|error| error.of(at, &edit.record_type))? else { continue };
            let of = candidate.record_type();
            let step_fit = candidate.step_fit().cloned().transpose().map_err(|mismatch| refused(at, mismatch))?;
            if step_fit.is_none() && edit.content.is_some() {
                let (_, places) = by_version.entry((&edit.record_type, of.terms)).or_insert((of, Vec::new()));
                places.push(at);
            }
            candidates.extend(of.has_checks().then_some((at, candidate)));
        }
        for (of, places) in by_version.into_values() {
            let contents = Vec::from_iter(places.iter().filter_map(|at| edits[*at].content.clone()));
            of.schema.check_exactly(&contents).map_err(|(nth, mismatch)| {
                if nth > 0 && !matches!(mismatch, SchemaMismatch::Value { .. }) {
                    return EditRefused::TooMany("checking its records against their schema takes too long");
                }
                refused(places[nth], mismatch)
            })?;
        }
        for (at, candidate) in candidates {
            let held = candidate.run(|uses| !needs_ledger(uses), &Targets::default(), self.created, &mut fuel);
            held.map_err(|mismatch| refused(at, mismatch))?;
        }
        Ok(())
    }

    /// Why its edits, or its private record, would fail if they were executed now, so that the submitter learns of it at once.
    pub fn conflict(
        &self,
        reader: &(impl StateReader + ?Sized),
        registry: &Registry,
        now: Timestamp,
    ) -> Result<Option<Refusal>, StateError> {
        let (head, block) = (Moment::LATEST, Moment::after(now));
        let origin =
            Origin { author: &self.author, transaction: self.id, created: self.created, head, block, registry };
        match self.edits().and_then(|edits| check_parties(&edits, registry).map(|()| edits)) {
            Ok(edits) => Ok(self.revise(&edits, &origin, reader, (&mut Writes::new(), &mut Journal::default()))?.err()),
            Err(refusal) => Ok(Some(refusal)),
        }
    }

    /// Executes its [edits](Self::edits) and its private records. If one of them fails, nothing changes.
    pub fn revise(
        &self,
        edits: &[Edit],
        origin: &Origin<'_>,
        reader: &(impl StateReader + ?Sized),
        (writes, books): (&mut Writes, &mut Journal),
    ) -> Result<Result<(), Refusal>, StateError> {
        let rows = match self.private_rows(origin, reader, writes)? {
            Ok(rows) => rows,
            Err(conflict) => return Ok(Err(conflict)),
        };
        let applied = keyed::apply(edits, self.check_fuel(origin.registry), origin, reader, (&mut *writes, books))?;
        Ok(applied.map(|()| writes.extend(rows)).map_err(Refusal::from))
    }

    /// What its private records would write after these writes, or why one of them fails.
    pub fn private_rows(
        &self,
        origin: &Origin<'_>,
        reader: &(impl StateReader + ?Sized),
        writes: &Writes,
    ) -> Result<Result<Vec<StateRow>, Refusal>, StateError> {
        let (table, mut rows) = (TagTable::at(reader, origin.head).with(writes), Vec::new());
        // The records are distinct, so none reads what another writes.
        for (at, private) in self.private_records().iter().enumerate() {
            match table.execute((private, self.index(at)), origin)? {
                Ok(row) => rows.extend(row.into_iter().chain(table.upgrade_row(private, origin.registry)?)),
                Err(refused) => return Ok(Err(refused.in_row(self.row(at)).into())),
            }
        }
        Ok(Ok(rows))
    }
}

/// In a private type, only records from before it was private have public edits. The error names no key.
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
        let checked =
            rules.zip(content.as_ref()).map(|(rules, content)| keyed::check_parties(rules, content, registry));
        Ok(checked.unwrap_or(Ok(())).map_err(|error| error.of(at, record_type))?)
    })
}
