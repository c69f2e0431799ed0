//! The schema and the checks that a transaction sets. A type may always keep the schema that it has, whatever newer
//! rules say about it.

use std::collections::BTreeMap;

use minidlt_cel::Shape;
use serde_json::Value;

use super::{Content, Effect, Transaction};
use crate::{
    governance::{Change, ChangeRefused, SetRecordType},
    record_type::Schema,
    registry::{Ambiguities, RecordType, Registry},
};
use minidlt_core::types::{Name, RulesVersion};

impl Transaction {
    /// Its change of a type, if that brings a new schema.
    pub(super) fn new_schema(&self, registry: &Registry) -> Option<&SetRecordType> {
        let Effect::Change(change) = &self.effect else { return None };
        let Change::SetRecordType(set) = &**change else { return None };
        registry.record_types.get(&set.name).is_none_or(|now| *now.schema.content() != set.schema).then_some(set)
    }

    /// Its change of a type, if that has checks.
    pub(super) fn with_type_checks(&self) -> Option<&SetRecordType> {
        let Effect::Change(change) = &self.effect else { return None };
        let Change::SetRecordType(set) = &**change else { return None };
        set.type_checks().all().next().map(|_| set)
    }

    /// Checks changed rules against the schemas of the types that they refer to. Those can change at any time, so this
    /// is a check on arrival only.
    pub(super) fn check_refs(&self, registry: &Registry) -> Result<(), ChangeRefused> {
        let (Some(set), types) = (self.with_type_checks(), &registry.record_types) else { return Ok(()) };
        let are_kept = types.get(&set.name).is_some_and(|now| now.type_checks().all().eq(set.type_checks().all()));
        if are_kept { Ok(()) } else { refuse_new(&compile_checks(set, types)?, set, registry) }
    }

    /// Compiles the checks that it sets, if any. The result depends on no registry, so it can be kept.
    pub(super) fn compile_own_checks(&self) -> Result<Option<Ambiguities>, ChangeRefused> {
        match &self.ambiguities {
            Some(known) => Ok(Some(known.clone())),
            None => self.with_type_checks().map(|set| compile_checks(set, &BTreeMap::new())).transpose(),
        }
    }

    /// Compiles its checks and a new schema, and returns the rules that take that. A block with a bad one is invalid.
    /// It is not committed as failed, because the engine's message, which would be in the result, may differ between nodes.
    pub(super) fn check_schema(&self, registry: &Registry) -> Result<Option<RulesVersion>, ChangeRefused> {
        if let Some((set, ambiguities)) = self.with_type_checks().zip(self.compile_own_checks()?) {
            refuse_new(&ambiguities, set, registry)?;
        }
        let Some(set) = self.new_schema(registry) else { return Ok(None) };
        if self.schema_taken_by != Some(registry.rules) {
            Schema::compile_by(&set.schema, registry.rules.max(RulesVersion::THIRD))?.check_rules(registry.rules)?;
        }
        Ok(Some(registry.rules))
    }

    /// Skips compiling its schema. Only for a stored proposal: it was checked when it came, and its bytes are checked
    /// again when it is submitted.
    pub fn with_schema_taken(self, registry: &Registry) -> Self {
        Self { schema_taken_by: Some(registry.rules), ..self }
    }

    /// Checks that the bounds in a new schema are applied exactly, which the first version of the rules does not do for
    /// large ones.
    pub(super) fn check_bounds(&self, registry: &Registry) -> Result<(), ChangeRefused> {
        let Some(set) = self.new_schema(registry).filter(|_| registry.rules.is_first()) else { return Ok(()) };
        Ok(Schema::check_bounds_of(&set.schema)?)
    }

    /// Its change with a trivial schema for the new one. Dry runs are frequent, and need only know that the schema differs.
    pub(super) fn without_new_schema(&self, registry: &Registry) -> Option<Change> {
        let set = self.new_schema(registry)?;
        let now = registry.record_types.get(&set.name).map(|now| now.schema.content());
        let trivial = [true, false].map(|takes_all| Content::from_json(&Value::Bool(takes_all)));
        let schema = trivial.into_iter().find(|schema| Some(schema) != now)?;
        Some(Change::SetRecordType(SetRecordType { schema, ..set.clone() }))
    }
}

fn compile_checks(set: &SetRecordType, types: &BTreeMap<Name, RecordType>) -> Result<Ambiguities, ChangeRefused> {
    let shape = Shape::of(&set.schema.to_json().unwrap_or_default());
    let checks = set.type_checks().compile(&shape, Some((&set.name, types))).map_err(ChangeRefused::BadCheck)?;
    Ok(Ambiguities::of(&checks))
}

fn refuse_new(ambiguities: &Ambiguities, set: &SetRecordType, registry: &Registry) -> Result<(), ChangeRefused> {
    set.type_checks().check_rules(registry.rules).map_err(ChangeRefused::BadCheck)?;
    ambiguities.refuse_new(registry.record_types.get(&set.name), registry.rules).map_err(ChangeRefused::BadCheck)
}
