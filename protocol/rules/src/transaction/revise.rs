//! Transactions that create, amend or cancel records with a key.

use std::{collections::BTreeMap, sync::Arc};

use super::{Content, Effect, Operation, Refusal, Transaction};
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
        match self.body()?.operation {
            Operation::Revise(edits) => Ok(edits),
            _ => Ok(vec![]),
        }
    }

    /// Checks the edits against their types, and returns what they need. [`Self::verify`] keeps the result, so this is
    /// done again only if a type has changed. `None` for other operations.
    pub(super) fn consent(&self, registry: &Registry) -> Result<Option<Arc<Consent>>, Refusal> {
        let Effect::Revise(sizes) = &self.effect else { return Ok(None) };
        if let Some(known) = self.consent.as_ref().filter(|known| known.holds_for(sizes, registry)) {
            return Ok(Some(known.clone()));
        }
        permit(sizes, registry)?;
        let (edits, author) = (self.edits()?, &self.author.organisation);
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
        if let Effect::Private(private) = &self.effect {
            return Ok(TagTable::at(reader, head).execute(private, &origin)?.err().map(Refusal::from));
        }
        let Effect::Revise(_) = &self.effect else { return Ok(None) };
        let edits = self.edits().and_then(|edits| check_parties(&edits, registry).map(|()| edits));
        match edits {
            Ok(edits) => Ok(keyed::apply(&edits, &origin, reader, &mut Writes::new())?.err().map(Refusal::from)),
            Err(refusal) => Ok(Some(refusal)),
        }
    }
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
