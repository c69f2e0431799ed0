//! `computed` in a type file: from formulas to checks, and back.
//!
//! The generated checks follow the type's own checks, and a field's check follows the checks of its
//! inputs. A step that sets an input also sets the result.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_parse::schema::{Fields, Type};
use minidlt_protocol::{
    registry::{Check, ComputedField, KeyRules, MAX_TYPE_CHECKS},
    transaction::Content,
};
use yaml_serde::{Mapping, Value};

/// The formula of each computed field, by the field's name.
pub type Formulas = BTreeMap<String, String>;

/// Reads the formulas, which must be strings. Without quotes, YAML would drop a leading `!` as a
/// tag, which would invert a formula.
pub(crate) fn read(written: Mapping) -> Result<Formulas, String> {
    if written.len() > MAX_TYPE_CHECKS {
        return Err(format!(
            "a type has at most {MAX_TYPE_CHECKS} checks and computed fields; remove some"
        ));
    }

    let entry = |entry| match entry {
        (Value::String(field), Value::String(formula)) => Ok((field, formula)),
        (Value::String(field), _) => Err(format!("the formula of {field:?} needs double quotes")),
        _ => Err("the name of a field needs double quotes".to_owned()),
    };
    written.into_iter().map(entry).collect()
}

/// Returns a check for each formula, and adds each computed field to the steps in `keyed` that set
/// one of its inputs.
///
/// Wrong formulas become checks, too, so that all their [`mistakes`] can be reported.
pub(crate) fn expand(
    formulas: &Formulas,
    schema: &Content,
    keyed: &mut Option<KeyRules>,
) -> Vec<Check> {
    // Find the fields that may stay empty until a later step sets them.
    let fields = Fields::of(&schema.to_json().unwrap_or_default());
    let step_fields = keyed.iter().flat_map(KeyRules::steps).flat_map(|step| &step.fields);
    let may_be_empty =
        |name: &&String| !fields.get(name).is_required || fields.get(name).shape.is_nullable();
    let mut late_fields: BTreeSet<_> = step_fields
        .filter(may_be_empty)
        .filter(|name| !formulas.contains_key(*name))
        .cloned()
        .collect();

    let mut checks = Vec::new();
    for name in in_order(formulas) {
        let inputs = ComputedField::new(name, &formulas[name], None).inputs().unwrap_or_default();
        let presence_test = |input: &String| {
            format!(
                "has({})",
                ComputedField::access(
                    if inputs.refs.contains(input) { "refs" } else { "self" },
                    input
                )
            )
        };

        // The computed field stays empty until its late inputs are set, except for inputs that the
        // formula itself tests with `has`. It then counts as late for other formulas.
        let awaited_inputs =
            inputs.fields.difference(&inputs.optional).filter(|input| late_fields.contains(*input));
        let condition =
            awaited_inputs.map(presence_test).reduce(|all, next| format!("{all} && {next}"));
        if condition.is_some() {
            late_fields.insert(name.clone());
        }

        checks.push(ComputedField::new(name, &formulas[name], condition.as_deref()).to_check());
        add_to_steps(name, &inputs.fields, keyed);
    }

    checks
}

/// Removes the generated checks from `checks`, and returns their formulas. Removes nothing unless
/// expanding the formulas would restore exactly the same type.
pub fn extract(checks: &mut Vec<Check>, schema: &Content, keyed: &Option<KeyRules>) -> Formulas {
    let formulas = formulas_in(checks);
    let mut rules = keyed.clone();
    if !checks.ends_with(&expand(&formulas, schema, &mut rules)) || rules != *keyed {
        return Formulas::new();
    }
    checks.truncate(checks.len() - formulas.len());
    formulas
}

/// Returns the mistakes in computed fields, each with the field's name. The rules of the ledger
/// check the names and types within a formula.
pub(crate) fn mistakes<'a>(
    checks: &'a [Check],
    fields: &Fields,
    keyed: Option<&KeyRules>,
) -> Vec<(&'a str, String)> {
    let dependencies = dependencies(&formulas_in(checks));
    let mistake = |computed: ComputedField<'a>| {
        let cause = check_field(computed.name, fields, keyed).err();
        let cause = cause.or_else(|| Some(computed.inputs().err()?.to_string()));
        let is_cyclic = dependencies[computed.name].contains(computed.name);
        let cause =
            cause.or_else(|| is_cyclic.then(|| describe_cycle(computed.name, &dependencies)));
        Some((computed.name, cause?))
    };
    ComputedField::all(checks).filter_map(mistake).collect()
}

fn formulas_in(checks: &[Check]) -> Formulas {
    ComputedField::all(checks)
        .map(|computed| (computed.name.into(), computed.formula.into()))
        .collect()
}

fn add_to_steps(name: &String, inputs: &BTreeSet<String>, keyed: &mut Option<KeyRules>) {
    let Some(states) = keyed.as_mut().and_then(|rules| rules.states.as_mut()) else { return };
    for step in &mut states.steps {
        if step.fields.iter().chain([&states.field]).any(|set| inputs.contains(set))
            && !step.fields.contains(name)
        {
            step.fields.push(name.clone());
        }
    }
}

/// The computed fields that each one reads, directly or not.
type Dependencies = BTreeMap<String, BTreeSet<String>>;

fn dependencies(formulas: &Formulas) -> Dependencies {
    let mut all = Dependencies::new();
    for (name, formula) in formulas {
        let inputs = ComputedField::new(name, formula, None).inputs().unwrap_or_default().fields;
        all.insert(
            name.clone(),
            inputs.into_iter().filter(|input| formulas.contains_key(input)).collect(),
        );
    }

    // Add the indirect dependencies.
    for name in formulas.keys() {
        let further = all[name].clone();
        all.values_mut()
            .filter(|inputs| inputs.contains(name))
            .for_each(|inputs| inputs.extend(further.clone()));
    }
    all
}

/// Orders the computed fields so that each follows its inputs. Sorting by count suffices: without
/// cycles, a field has more dependencies than any of its inputs.
fn in_order(formulas: &Formulas) -> Vec<&String> {
    let dependencies = dependencies(formulas);
    let mut names: Vec<_> = formulas.keys().collect();
    names.sort_by_key(|name| dependencies[*name].len());
    names
}

fn describe_cycle(name: &str, dependencies: &Dependencies) -> String {
    let others = dependencies[name]
        .iter()
        .filter(|other| *other != name && dependencies[*other].contains(name));
    match others.map(String::as_str).collect::<Vec<_>>().join(", ").as_str() {
        "" => "it depends on itself; compute it from other fields".into(),
        others => format!("it depends on itself through {others}; remove one of these formulas"),
    }
}

fn check_field(name: &str, fields: &Fields, keyed: Option<&KeyRules>) -> Result<(), String> {
    fields.check_path(name)?;
    let cause = if !fields.names().iter().any(|known| known == name) {
        "only a field at the top level of the schema can be computed; declare it there"
    } else if fields
        .get(name)
        .shape
        .types
        .iter()
        .any(|kind| matches!(kind, Type::List | Type::Object))
    {
        "give the field the type number, integer, string or boolean in the schema"
    } else if keyed.is_some_and(|rules| rules.key.iter().any(|field| field == name)) {
        "a key cannot be computed, because it finds the record; put the inputs into the key"
    } else if keyed
        .and_then(|rules| rules.states.as_ref())
        .is_some_and(|states| states.field == name)
    {
        "the state cannot be computed; give its steps checks instead"
    } else {
        return Ok(());
    };
    Err(cause.into())
}
