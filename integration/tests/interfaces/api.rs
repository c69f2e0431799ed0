//! Compares two descriptions of the API (OpenAPI). A client that was written by the first must work
//! with the second.
//!
//! The same data can be described in several ways. So both descriptions are first turned into lists
//! of all fields, with their paths and types.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

/// Who writes the data that a schema describes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum By {
    /// Everything that was accepted must still be accepted.
    Client,
    /// Everything that clients could read must still be there.
    Node,
}

/// A field, or an item of a list.
#[derive(Debug, Clone, Default, PartialEq)]
struct Field {
    /// JSON types. Empty if it can be anything.
    types: BTreeSet<String>,
    /// The possible values, if they are listed.
    values: BTreeSet<String>,
    is_required: bool,
}

type Fields = BTreeMap<String, Field>;

/// What the API of `now` lacks that the API of `then` had.
pub fn missing(then: &str, now: &str) -> Vec<String> {
    let [then, now] = [then, now].map(|text| serde_json::from_str::<Value>(text).expect("JSON"));
    let mut missing = Vec::new();
    let after = operations(&now);
    for (operation, then) in operations(&then) {
        match after.get(&operation) {
            Some(now) => then.missing_in(now, &operation, &mut missing),
            None => missing.push(format!("{operation} is gone")),
        }
    }
    missing
}

/// An operation, such as `get /v1/status`.
struct Operation {
    /// Parameters and the body. A body's fields begin with its content type.
    asked: Fields,
    /// Answers. Their fields begin with the status and the content type.
    answered: Fields,
}

fn operations(api: &Value) -> BTreeMap<String, Operation> {
    let mut all = BTreeMap::new();
    for (path, methods) in object(&api["paths"]) {
        for (method, operation) in object(&methods) {
            if method != "parameters" {
                all.insert(format!("{method} {path}"), Operation::of(api, &methods, &operation));
            }
        }
    }
    all
}

impl Operation {
    fn of(api: &Value, path: &Value, operation: &Value) -> Self {
        let mut asked = content(api, resolve(api, &operation["requestBody"]), "body");
        for parameter in [path, operation].into_iter().flat_map(|it| list(&it["parameters"])) {
            let parameter = resolve(api, parameter);
            let at = format!("{} parameter {}", text(&parameter["in"]), text(&parameter["name"]));
            asked.extend(fields(
                api,
                &parameter["schema"],
                &at,
                parameter["required"] == true,
                &mut Vec::new(),
            ));
        }
        let answers = object(&operation["responses"]);
        let answered = answers
            .iter()
            .flat_map(|(status, answer)| content(api, resolve(api, answer), status))
            .collect();
        Self { asked, answered }
    }

    fn missing_in(&self, now: &Self, operation: &str, missing: &mut Vec<String>) {
        compare(&self.asked, &now.asked, By::Client, operation, missing);
        compare(&self.answered, &now.answered, By::Node, operation, missing);
    }
}

fn compare(then: &Fields, now: &Fields, by: By, operation: &str, missing: &mut Vec<String>) {
    for (at, before) in then {
        let Some(after) = now.get(at) else {
            missing.push(format!("{operation}: {at} is gone"));
            continue;
        };
        let (wide, narrow) = if by == By::Client { (after, before) } else { (before, after) };
        if !wide.types.is_empty()
            && (narrow.types.is_empty() || !narrow.types.is_subset(&wide.types))
        {
            missing.push(format!("{operation}: {at} is {:?}, not {:?}", after.types, before.types));
        }
        let narrowed = before.values.is_empty() || !before.values.is_subset(&after.values);
        if by == By::Client && !after.values.is_empty() && narrowed {
            missing.push(format!(
                "{operation}: {at} takes {:?}, not {:?}",
                after.values, before.values
            ));
        }
        if by == By::Node && before.is_required && !after.is_required {
            missing.push(format!("{operation}: {at} may be left out now"));
        }
    }
    // What a client did not write then, it cannot be required to write now.
    let is_new = |at: &str| then.get(at).is_none_or(|before| !before.is_required);
    for (at, _) in
        now.iter().filter(|(at, after)| by == By::Client && after.is_required && is_new(at))
    {
        missing.push(format!("{operation}: {at} is required now"));
    }
}

/// Only JSON has fields. Of other content there is only the type.
fn content(api: &Value, described: &Value, at: &str) -> Fields {
    let mut kinds = object(&described["content"]);
    kinds
        .iter_mut()
        .filter(|(kind, _)| !kind.ends_with("json"))
        .for_each(|(_, one)| *one = Value::Null);
    kinds
        .iter()
        .flat_map(|(kind, one)| {
            fields(api, &one["schema"], &format!("{at} {kind}"), true, &mut Vec::new())
        })
        .collect()
}

/// All fields of a schema, with the schema itself. `within` has the references that lead here,
/// since a schema can contain itself.
fn fields(
    api: &Value,
    schema: &Value,
    at: &str,
    is_required: bool,
    within: &mut Vec<String>,
) -> Fields {
    if let Some(reference) = schema["$ref"].as_str() {
        if within.iter().any(|other| other == reference) {
            return Fields::new();
        }
        within.push(reference.to_owned());
        let found = fields(api, resolve(api, schema), at, is_required, within);
        within.pop();
        return found;
    }
    let mut found = Fields::from([(
        at.to_owned(),
        Field { types: types(schema), values: values(schema), is_required },
    )]);
    let required = list(&schema["required"]);
    for (name, property) in object(&schema["properties"]) {
        let is_required = is_required && required.iter().any(|one| *one == name);
        found.extend(fields(api, &property, &format!("{at}.{name}"), is_required, within));
    }
    for (part, sign) in [("items", "[]"), ("additionalProperties", ".*")] {
        if schema[part].is_object() {
            found.extend(fields(api, &schema[part], &format!("{at}{sign}"), is_required, within));
        }
    }
    for part in list(&schema["allOf"]) {
        for (at, field) in fields(api, part, at, is_required, within) {
            merge(found.entry(at).or_default(), field, |one, other| one || other);
        }
    }
    // One part can require what another part describes.
    for name in list(&schema["allOf"]).iter().flat_map(|part| list(&part["required"])) {
        if let Some(field) = found.get_mut(&format!("{at}.{}", text(name))) {
            field.is_required |= is_required;
        }
    }
    let variants: Vec<Fields> = ["oneOf", "anyOf"]
        .iter()
        .flat_map(|several| list(&schema[*several]))
        .map(|variant| fields(api, variant, at, is_required, within))
        .collect();
    let paths: BTreeSet<String> =
        variants.iter().flat_map(|variant| variant.keys().cloned()).collect();
    for path in paths {
        let mut of_all = Field {
            is_required: variants.iter().all(|variant| variant.contains_key(&path)),
            ..Field::default()
        };
        for field in variants.iter().filter_map(|variant| variant.get(&path)) {
            merge(&mut of_all, field.clone(), |one, other| one && other);
        }
        merge(found.entry(path).or_default(), of_all, |one, other| one || other);
    }
    found
}

fn merge(into: &mut Field, other: Field, is_required: impl Fn(bool, bool) -> bool) {
    into.types.extend(other.types);
    into.values.extend(other.values);
    into.is_required = is_required(into.is_required, other.is_required);
}

fn values(schema: &Value) -> BTreeSet<String> {
    let constant = schema.get("const");
    list(&schema["enum"]).iter().chain(constant).map(ToString::to_string).collect()
}

fn types(schema: &Value) -> BTreeSet<String> {
    let of_value = |value: &Value| match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(_) => "integer",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    };
    let named: BTreeSet<String> = match &schema["type"] {
        Value::String(one) => [one.clone()].into(),
        several => list(several).iter().map(text).collect(),
    };
    if named.is_empty() {
        list(&schema["enum"])
            .iter()
            .chain(schema.get("const"))
            .map(|value| of_value(value).to_owned())
            .collect()
    } else {
        named
    }
}

fn object(value: &Value) -> Map<String, Value> {
    value.as_object().cloned().unwrap_or_default()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn resolve<'v>(api: &'v Value, value: &'v Value) -> &'v Value {
    match value["$ref"].as_str() {
        Some(reference) => {
            api.pointer(reference.trim_start_matches('#')).expect("what it refers to")
        }
        None => value,
    }
}
