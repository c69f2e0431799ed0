//! Transactions that create, amend or cancel records with a key.

use std::{collections::BTreeMap, sync::Arc};

use super::{Content, Operation, Refusal, Transaction};
use crate::{
    keyed::{self, Consent, Edit, EditRefusal, EditRefused, Edits, Moment, Origin},
    record_type::{self, MAX_BLOCK_CHECK_COST, SchemaMismatch},
    registry::Registry,
    tagged::TagTable,
};
use minidlt_core::types::Name;
use minidlt_state::{StateError, StateReader, Writes};

impl Transaction {
    /// The edits. Empty for other operations.
    pub fn edits(&self) -> Result<Vec<Edit>, Refusal> {
        if self.effect.edits().is_none() {
            return Ok(vec![]);
        }
        match self.body()?.operation {
            Operation::Revise(edits) => Ok(edits),
            Operation::Batch(batch) => Ok(batch.edits),
            _ => Ok(vec![]),
        }
    }

    /// Checks the edits against their types, and returns what they need. [`Self::verify`] keeps the result, so this is
    /// done again only if a type has changed. `None` for other operations.
    pub(super) fn consent(&self, registry: &Registry) -> Result<Option<Arc<Consent>>, Refusal> {
        let Some(sizes) = self.effect.edits() else { return Ok(None) };
        if let Some(known) = self.consent.as_ref().filter(|known| known.holds_for(sizes, registry)) {
            return Ok(Some(known.clone()));
        }
        permit(sizes, registry)?;
        let (edits, author) = (self.edits()?, &self.author.organisation);
        check_public(&edits, registry)?;
        check_schemas(&edits, author, registry)?;
        Ok(Some(Consent::of(&edits, sizes, author, registry)?.into()))
    }

    /// Why its edits, or its private record, would fail if they were executed now, so that the submitter learns of it at once.
    pub fn conflict(
        &self,
        reader: &(impl StateReader + ?Sized),
        registry: &Registry,
    ) -> Result<Option<Refusal>, StateError> {
        let (head, block) = (Moment::LATEST, Moment::LATEST);
        let origin =
            Origin { author: &self.author, transaction: self.id, created: self.created, head, block, registry };
        match self.edits().and_then(|edits| check_parties(&edits, registry).map(|()| edits)) {
            Ok(edits) => Ok(self.revise(&edits, &origin, reader, &mut Writes::new())?.err()),
            Err(refusal) => Ok(Some(refusal)),
        }
    }

    /// Executes its [edits](Self::edits) and its private records. If one of them fails, `writes` stays as it was.
    pub fn revise(
        &self,
        edits: &[Edit],
        origin: &Origin<'_>,
        reader: &(impl StateReader + ?Sized),
        writes: &mut Writes,
    ) -> Result<Result<(), Refusal>, StateError> {
        let (table, mut rows) = (TagTable::at(reader, origin.head).with(writes), Vec::new());
        // The records are distinct, so none reads what another writes.
        for (at, private) in self.private_records().iter().enumerate() {
            match table.execute((private, self.index(at)), origin)? {
                Ok(row) => rows.extend(row),
                Err(refused) => return Ok(Err(refused.in_row(self.row(at)).into())),
            }
        }
        Ok(keyed::apply(edits, origin, reader, writes)?.map(|()| writes.extend(rows)).map_err(Refusal::from))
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

/// Makes the checks that need only the sizes of the edits.
pub(super) fn permit(sizes: &Edits, registry: &Registry) -> Result<(), Refusal> {
    if registry.rules < keyed::SINCE {
        return Err(EditRefused::Rules(registry.rules).into());
    }
    for name in sizes.types() {
        if record_type::active(name, registry)?.keyed.is_none() {
            return Err(EditRefused::NoKey(name.clone()).into());
        }
    }
    if sizes.cost(registry) > MAX_BLOCK_CHECK_COST {
        return Err(EditRefused::TooMany("checking its records takes more than a whole block may").into());
    }
    Ok(())
}

fn check_parties(edits: &[Edit], registry: &Registry) -> Result<(), Refusal> {
    edits.iter().enumerate().try_for_each(|(at, Edit { record_type, content, .. })| {
        let rules = registry.record_types.get(record_type).and_then(|found| found.keyed.as_ref());
        let checked =
            rules.zip(content.as_ref()).map(|(rules, content)| keyed::check_parties(rules, content, registry));
        Ok(checked.unwrap_or(Ok(())).map_err(|error| error.of(at, record_type))?)
    })
}

/// Checks that each new content fits its type. What it replaces may be of an earlier schema.
fn check_schemas(edits: &[Edit], author: &Name, registry: &Registry) -> Result<(), Refusal> {
    let mut by_type: BTreeMap<&Name, (Vec<usize>, Vec<Content>)> = BTreeMap::new();
    for (at, edit) in edits.iter().enumerate() {
        let (places, contents) = by_type.entry(&edit.record_type).or_default();
        places.extend(edit.content.as_ref().map(|_| at));
        contents.extend(edit.content.clone());
    }
    for (name, (places, contents)) in by_type {
        let found = record_type::active(name, registry)?;
        found.schema.check_exactly(&contents).map_err(|(nth, misfit)| {
            if nth > 0 && !matches!(misfit, SchemaMismatch::Value { .. }) {
                return EditRefused::TooMany("checking its records against their schema takes too long");
            }
            let at = places[nth];
            let id = found.keyed.as_ref().and_then(|rules| edits[at].id(rules, author).ok());
            EditRefusal::Schema(misfit).of(at, &id.map_or_else(|| name.to_string(), |id| id.to_string()))
        })?;
    }
    Ok(())
}
