//! The schemas and the checks that a transaction sets. All its types share the looks for compiling
//! that one type has.
//!
//! A type that is set alone may always keep the schema that it has, whatever newer rules say about
//! it.

use std::collections::BTreeMap;

use minidlt_cel::Shape;
use serde_json::Value;

use super::{Content, Effect, Transaction};
use crate::{
    governance::{Change, ChangeRefused, SetRecordType},
    registry::{Ambiguities, CheckError, MAX_CHECKS_COMPILE_COST, NewChecks, Registry},
    schema::{MAX_COMPILE_COST, Schema, SchemaError},
};
use minidlt_core::types::{Name, RulesVersion};

impl Transaction {
    pub(super) fn types_set(&self) -> &[SetRecordType] {
        if let Effect::Change(change) = &self.effect { change.types_set() } else { &[] }
    }

    /// The types whose schemas must be compiled. Of several, those are all: their total cost is
    /// checked only once, so it must not depend on the registry.
    pub(super) fn new_schemas(&self, registry: &Registry) -> &[SetRecordType] {
        match self.types_set() {
            [only] if current_schema(only, registry) == Some(&only.schema) => &[],
            all => all,
        }
    }

    fn types_with_checks(&self) -> impl Iterator<Item = &SetRecordType> {
        self.types_set().iter().filter(|set| set.type_checks().all().next().is_some())
    }

    pub(super) fn sets_checks(&self) -> bool {
        self.types_with_checks().next().is_some()
    }

    /// Checks changed rules against the schemas of the types that they refer to. Those can change
    /// at any time, so this is a check on arrival only.
    pub(super) fn check_refs(&self, registry: &Registry) -> Result<(), ChangeRefused> {
        if !self.sets_checks() {
            return Ok(());
        }
        let types = &registry.record_types;
        let mut new = BTreeMap::new();
        for set in self.types_set() {
            new.insert(&set.name, shape_of(set));
            if new.values().map(Shape::compile_cost).sum::<u64>() > MAX_COMPILE_COST {
                return Err(SchemaError::TooCostly.into());
            }
        }
        let shapes = |name: &Name| new.get(name).or_else(|| Some(types.get(name)?.schema.shape()));
        let mut looks = MAX_CHECKS_COMPILE_COST;
        for set in self.types_with_checks() {
            if types
                .get(&set.name)
                .is_none_or(|now| now.type_checks().all().ne(set.type_checks().all()))
            {
                let context = NewChecks { name: &set.name, shapes: &shapes, looks: &mut looks };
                let checks = set.type_checks().compile(&new[&set.name], Some(context));
                let checks = checks.map_err(|error| self.bad_check(set, error))?;
                self.refuse_new(&Ambiguities::of(&checks), set, registry)?;
            }
        }
        Ok(())
    }

    /// Compiles the checks of each type that has some. The result depends on no registry, so it can
    /// be kept.
    pub(super) fn compile_own_checks(&self) -> Result<Vec<Ambiguities>, ChangeRefused> {
        if !self.ambiguities.is_empty() {
            return Ok(self.ambiguities.clone());
        }
        let mut looks = MAX_CHECKS_COMPILE_COST;
        let compile = |set: &SetRecordType| {
            let context = NewChecks { name: &set.name, shapes: &|_| None, looks: &mut looks };
            let checks = set.type_checks().compile(&shape_of(set), Some(context));
            checks
                .map(|checks| Ambiguities::of(&checks))
                .map_err(|error| self.bad_check(set, error))
        };
        self.types_with_checks().map(compile).collect()
    }

    /// Compiles its checks and new schemas, and returns the rules that take those. A block with a
    /// bad one is invalid. It is not committed as failed, because the engine's message, which would
    /// be in the result, may differ between nodes.
    pub(super) fn check_schema(
        &self,
        registry: &Registry,
    ) -> Result<Option<RulesVersion>, ChangeRefused> {
        for (set, ambiguities) in self.types_with_checks().zip(self.compile_own_checks()?) {
            self.refuse_new(&ambiguities, set, registry)?;
        }
        let new = self.new_schemas(registry);
        if new.is_empty() {
            return Ok(None);
        }
        if self.schema_taken_by != Some(registry.rules) {
            compile_schemas(new, registry.rules)?;
        }
        Ok(Some(registry.rules))
    }

    /// Skips compiling its schemas. Only for a stored proposal: it was checked when it came, and
    /// its bytes are checked again when it is submitted.
    pub fn with_schema_taken(self, registry: &Registry) -> Self {
        Self { schema_taken_by: Some(registry.rules), ..self }
    }

    /// Checks that the bounds in a new schema are applied exactly, which the first version of the
    /// rules does not do for large ones.
    pub(super) fn check_bounds(&self, registry: &Registry) -> Result<(), ChangeRefused> {
        let mut concerned =
            self.new_schemas(registry).iter().filter(|_| !registry.rules.has_exact_bounds());
        Ok(concerned.try_for_each(|set| Schema::check_bounds_of(&set.schema))?)
    }

    fn refuse_new(
        &self,
        ambiguities: &Ambiguities,
        set: &SetRecordType,
        registry: &Registry,
    ) -> Result<(), ChangeRefused> {
        let refusal = |error| self.bad_check(set, error);
        set.type_checks().check_rules(registry.rules).map_err(refusal)?;
        ambiguities
            .refuse_new(registry.record_types.get(&set.name), registry.rules)
            .map_err(refusal)
    }

    fn bad_check(&self, set: &SetRecordType, mut error: CheckError) -> ChangeRefused {
        if self.types_set().len() > 1 {
            error.name = format!("{} of type '{}'", error.name, set.name);
        }
        ChangeRefused::BadCheck(error)
    }
}

/// A change with trivial schemas for the new ones. Dry runs are frequent, and need only know that a
/// schema differs.
pub(super) fn without_new_schemas(change: &Change, registry: &Registry) -> Change {
    let mut change = change.clone();
    for set in change.types_set_mut() {
        let now = current_schema(set, registry);
        if now != Some(&set.schema) {
            let takes_all = now == Some(&Content::from_json(&Value::Bool(true)));
            set.schema = Content::from_json(&Value::Bool(!takes_all));
        }
    }
    change
}

fn compile_schemas(types: &[SetRecordType], rules: RulesVersion) -> Result<(), SchemaError> {
    // Compiling with the extended keywords lets the refusal say which rules a schema needs.
    let extended = RulesVersion::first_with(RulesVersion::has_extended_schemas);

    let mut spent = 0;
    for set in types {
        let schema = Schema::compile_by(&set.schema, rules.max(extended))?;
        schema.check_rules(rules)?;
        spent += schema.compile_cost();
        // Conditions need the shape. A single one is within a type's price.
        if types.len() > 1 {
            spent += schema.shape().compile_cost();
        }
        if spent > MAX_COMPILE_COST {
            return Err(SchemaError::TooCostly);
        }
    }
    Ok(())
}

fn current_schema<'a>(set: &SetRecordType, registry: &'a Registry) -> Option<&'a Content> {
    registry.record_types.get(&set.name).map(|now| now.schema.content())
}

pub(super) fn shape_of(set: &SetRecordType) -> Shape {
    Shape::of(&set.schema.to_json().unwrap_or_default())
}
