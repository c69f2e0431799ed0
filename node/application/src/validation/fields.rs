//! Schemas, and all that names their fields.

use minidlt_config::{ConfigError, Problem, TypeFile};
use minidlt_protocol::{
    governance::SetDefinitions,
    record_type::{Schema, SchemaError},
    registry::{Check, ComputedField, KeyRules, RecordType, Registry},
    transaction::Content,
    types::Name,
};

use super::{Types, each_move};
use crate::{
    folder::Application,
    mistake::{Mistake, Mistakes},
    months,
    source::{Document, Source},
    step_fields,
};

/// Replaces an invalid schema, so that the rest of its type, and the types that refer to it, can
/// still be checked.
pub fn check(
    application: &Application,
    plan: &mut SetDefinitions,
    registry: &Registry,
    mistakes: &mut Mistakes,
) -> Types {
    let mut types = registry.record_types.clone();
    for set in &mut plan.record_types {
        let is_new =
            types.get(&set.name).is_none_or(|current| *current.schema.content() != set.schema);
        if is_new && let Err(error) = Schema::compile_by(&set.schema, registry.rules) {
            mistakes.add(in_schema(&application.types[&set.name].source, &error));
            set.schema = Content::from_json(&true.into());
        }
        types.extend(set.compile().map(|compiled| (set.name.clone(), compiled)));
    }
    for set in &plan.record_types {
        let file = &application.types[&set.name];
        check_names(file, mistakes);
        check_checks(&set.name, file, &types, registry, mistakes);

        let Some(record_type) = types.get(&set.name) else { continue };
        for warning in months::warnings(record_type, &types) {
            mistakes.warn(file.mistake_in_item(&warning.place, &warning));
        }
        for warning in step_fields::warnings(record_type) {
            mistakes.warn(file.mistake_in_item(&warning.place, &warning.text));
        }
    }
    types
}

/// The schema may have a file of its own.
fn in_schema(source: &Source, error: &SchemaError) -> Mistake {
    let written: yaml_serde::Value =
        minidlt_config::yaml::from_str(&source.text).unwrap_or_default();
    match written["schema"]
        .as_str()
        .and_then(|file| Source::read(source.path.with_file_name(file)).ok())
    {
        Some(own) => own.mistake("", error),
        None => source.mistake("schema", format_args!("schema: {error}")),
    }
}

fn check_names(file: &Document<TypeFile>, mistakes: &mut Mistakes) {
    let source = &file.source;
    let report = if file.value.is_strict { Mistakes::add } else { Mistakes::warn };

    let is_of_move =
        |error: &&ConfigError| matches!(error, ConfigError::Key { key, .. } if key == "moves");
    for error in file.value.mistakes(&source.path).iter().filter(|error| !is_of_move(error)) {
        report(mistakes, source.mistake_of(error));
    }
    for (place, rules) in file.value.keyed.iter().flat_map(each_move) {
        let errors = TypeFile { keyed: Some(rules), ..file.value.clone() }.mistakes(&source.path);
        if let Some(Problem::Wrong(cause)) =
            errors.iter().find(is_of_move).map(ConfigError::problem)
        {
            report(mistakes, file.mistake_in_item(&place, cause));
        }
    }
}

fn check_checks(
    name: &Name,
    file: &Document<TypeFile>,
    types: &Types,
    registry: &Registry,
    mistakes: &mut Mistakes,
) {
    let Some(whole) = types.get(name) else { return };
    let current = registry
        .record_types
        .get(name)
        .and_then(|current| current.compiled_checks().ok())
        .unwrap_or_default();
    let mut check_list = |list: &str, checks: &[Check]| {
        for (at, check) in checks.iter().enumerate() {
            let keyed = whole.keyed.clone().map(|rules| KeyRules { states: None, ..rules });
            let alone = RecordType {
                keyed,
                checks: vec![check.clone()],
                ..RecordType::new(whole.schema.clone())
            };
            let result = if current.iter().any(|kept| kept.check.rule == check.rule) {
                alone.validate_checks(name, types)
            } else {
                alone.validate_new_checks(name, types, registry.rules)
            };
            if let (Err(error), Some(computed)) = (&result, ComputedField::of(check)) {
                let place = format!("computed.{}", computed.name);
                let is_there = |known: &ConfigError| {
                    matches!(
                        known,
                        ConfigError::Key { key, .. } if *key == place
                    )
                };
                if !file.value.mistakes(&file.source.path).iter().any(is_there) {
                    mistakes.add(file.source.mistake(&place, &error.reason));
                }
            } else if let Err(error) = result {
                let rule = check.expression().split_whitespace().collect::<Vec<_>>().join(" ");
                mistakes.add(file.mistake_in_item(
                    &format!("{list}.{at}"),
                    format_args!("check `{rule}`: {}", error.reason),
                ));
            }
        }
    };
    check_list("checks", &whole.checks);
    for (at, step) in whole.keyed.iter().flat_map(KeyRules::steps).enumerate() {
        check_list(&format!("states.steps.{at}.checks"), &step.checks);
    }
}
