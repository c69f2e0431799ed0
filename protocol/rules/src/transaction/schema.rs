//! The schema and the checks that a transaction sets. A type may always keep the schema that it has, whatever newer
//! rules say about it.

use std::collections::BTreeMap;

use minidlt_cel::Shape;
use serde_json::Value;

use super::{Content, Effect, Transaction};
use crate::{
    governance::{Change, ChangeRefused, SetRecordType},
    record_type::Schema,
    registry::{RecordType, Registry},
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
        if are_kept { Ok(()) } else { compile_checks(set, types) }
    }

    /// Compiles its checks and a new schema, and returns the rules that take that. A block with a bad one is invalid.
    /// It is not committed as failed, because the engine's message, which would be in the result, may differ between nodes.
    pub(super) fn check_schema(&self, registry: &Registry) -> Result<Option<RulesVersion>, ChangeRefused> {
        let unknown = self.with_type_checks().filter(|_| !self.checks_compile);
        unknown.map_or(Ok(()), |set| compile_checks(set, &BTreeMap::new()))?;
        let Some(set) = self.new_schema(registry) else { return Ok(None) };
        if self.schema_taken_by != Some(registry.rules) {
            Schema::compile_by(&set.schema, registry.rules.max(RulesVersion::THIRD))?.check_rules(registry.rules)?;
        }
        Ok(Some(registry.rules))
    }

    /// Skips [`Self::check_schema`]. Only for a stored proposal: it was checked when it came, and its bytes are checked
    /// again when it is submitted.
    pub fn with_schema_taken(self, registry: &Registry) -> Self {
        Self { schema_taken_by: Some(registry.rules), checks_compile: true, ..self }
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

fn compile_checks(set: &SetRecordType, types: &BTreeMap<Name, RecordType>) -> Result<(), ChangeRefused> {
    let shape = Shape::of(&set.schema.to_json().unwrap_or_default());
    set.type_checks().compile(&shape, Some((&set.name, types))).map(drop).map_err(ChangeRefused::BadCheck)
}
