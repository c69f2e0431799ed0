//! Gives the JSON Schemas that are derived from the types the form and the names that released
//! clients have.

use schemars::{
    JsonSchema, Schema, SchemaGenerator,
    generate::SchemaSettings,
    transform::{ReplaceBoolSchemas, Transform, transform_subschemas},
};
use serde_json::{Map, Value, json};

const PLACE: &str = "#/components/schemas/";

/// As PublicKey. To prepare a change, it may also be in PEM. In hexadecimal, a point with 02 or 03
/// is taken for one of secp256k1, even if it is one of P-256.
#[derive(JsonSchema)]
#[schemars(
    with = "String",
    extend("pattern" = "^((0[23]|1[23]|ed)[0-9a-f]{64}$|-----BEGIN PUBLIC KEY-----)")
)]
struct NewPublicKey;

/// Members whose schema has a name that no type has: the schema or one of its alternatives, the
/// member, the name.
const NAMED_MEMBERS: [(&str, &str, &str); 13] = [
    ("PrivateEdit/oneOf/1", "create", "PrivateCreation"),
    ("PrivateEdit/oneOf/2", "amend", "PrivateReplacement"),
    ("PrivateEdit/oneOf/3", "cancel", "PrivateReplacement"),
    ("SignedOperation", "record", "Records"),
    ("Evidence", "votes", "TwoVotes"),
    ("Evidence", "proposals", "TwoProposals"),
    ("ContractChange", "withdraw", "WithdrawContract"),
    ("ToldContractChange", "withdraw", "WithdrawContract"),
    ("EnrolUser", "public_key", "NewPublicKey"),
    ("ChangeUser", "public_key", "NewPublicKey"),
    ("EnrolNode", "public_key", "NewPublicKey"),
    ("ChangeNode", "public_key", "NewPublicKey"),
    ("FirstAdmin", "public_key", "NewPublicKey"),
];

pub fn settings() -> SchemaSettings {
    SchemaSettings::draft2020_12()
        .with(|settings| settings.definitions_path = PLACE.trim_start_matches('#').into())
}

/// All schemas that have a name.
pub fn named(mut generator: SchemaGenerator) -> Value {
    generator.subschema_for::<NewPublicKey>();
    let all = generator.take_definitions(false).into_iter();
    let mut all = Value::Object(
        all.map(|(name, schema)| (name, plain(schema.try_into().unwrap()))).collect(),
    );
    for (schema, member, name) in NAMED_MEMBERS {
        let place = all.pointer_mut(&format!("/{schema}/properties/{member}")).unwrap();
        let former = std::mem::replace(place, json!({ "$ref": format!("{PLACE}{name}") }));
        if all.get(name).is_none() {
            all[name] = name_in(&former).map_or(former.clone(), |other| all[other].clone());
        }
    }
    all
}

/// The name that a schema refers to.
pub fn name_in(schema: &Value) -> Option<&str> {
    schema["$ref"].as_str()?.strip_prefix(PLACE)
}

/// A schema of which the common generators of clients make simple types.
pub fn plain(mut schema: Schema) -> Value {
    simplify(&mut schema);
    let mut booleans = ReplaceBoolSchemas::default();
    booleans.skip_additional_properties = true;
    booleans.transform(&mut schema);
    schema.into()
}

fn simplify(schema: &mut Schema) {
    transform_subschemas(&mut simplify, schema);
    let Some(members) = schema.as_object_mut() else { return };
    // A later node may send more members. A default would make generators take a member for
    // required.
    members.retain(|name, value| match name.as_str() {
        "additionalProperties" => *value != false,
        "unevaluatedProperties" | "default" | "format" | "uniqueItems" => false,
        "description" => *value != "",
        _ => true,
    });
    if let Some(Value::String(text)) = members.get_mut("description") {
        *text = text
            .split("\n\n")
            .map(|paragraph| paragraph.replace('\n', " "))
            .collect::<Vec<_>>()
            .join("\n\n");
    }
    if let Some(Value::Object(patterns)) = members.remove("patternProperties") {
        members.insert("additionalProperties".into(), patterns.into_values().next().unwrap());
    }
    if let Some([one]) = members.get("enum").and_then(Value::as_array).map(Vec::as_slice) {
        members.insert("const".into(), one.clone());
        members.remove("enum");
    }
    for several in ["oneOf", "anyOf"] {
        if let Some(Value::Array(variants)) = members.remove(several) {
            unite(members, variants);
        }
    }
    let required = members.get("required").and_then(Value::as_array).cloned().unwrap_or_default();
    for (name, member) in
        members.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten()
    {
        if !required.iter().any(|one| one == name) {
            never_null(member);
        }
    }
}

/// An enum of texts becomes a list of values. An enum of objects becomes one object, with the
/// members of all.
fn unite(schema: &mut Map<String, Value>, mut variants: Vec<Value>) {
    if variants.iter().all(|variant| variant["type"] == "string") {
        return unite_texts(schema, &variants);
    }
    if !variants.iter().all(|variant| variant["type"] == "object" || *variant == json!({})) {
        variants = variants.into_iter().flat_map(alternatives).collect();
        schema.insert("oneOf".into(), variants.into());
        return;
    }
    let is_one_of_members = !schema.contains_key("properties")
        && variants.iter().all(|variant| {
            variant["properties"].as_object().is_some_and(|members| members.len() == 1)
        });
    if is_one_of_members {
        schema.extend([("minProperties".into(), 1.into()), ("maxProperties".into(), 1.into())]);
    }
    schema.insert("type".into(), "object".into());
    let mut members = schema.remove("properties").unwrap_or_else(|| json!({}));
    for variant in &variants {
        for (name, member) in variant["properties"].as_object().into_iter().flatten() {
            let of_all = variants.iter().filter_map(|variant| variant["properties"].get(name));
            members[name] = member.clone();
            if member["const"].is_string() {
                let described = of_all.zip(&variants).map(
                    |(tag, of)| json!({ "const": tag["const"], "description": of["description"] }),
                );
                members[name] = json!({});
                unite_texts(members[name].as_object_mut().unwrap(), &described.collect::<Vec<_>>());
            } else if let Some(meaning) =
                variant.get("description").filter(|_| variant["required"] == json!([name]))
            {
                members[name]["description"] = meaning.clone();
            }
        }
    }
    let is_required = |name: &&String| {
        variants.iter().all(|one| list(&one["required"]).iter().any(|one| one == *name))
    };
    let required: Vec<Value> =
        members.as_object().unwrap().keys().filter(is_required).map(|name| json!(name)).collect();
    if !required.is_empty() {
        schema.entry("required").or_insert(json!([])).as_array_mut().unwrap().extend(required);
    }
    schema.insert("properties".into(), members);
}

fn unite_texts(schema: &mut Map<String, Value>, variants: &[Value]) {
    let values = variants
        .iter()
        .flat_map(|variant| variant.get("const").into_iter().chain(list(&variant["enum"])));
    let meanings = variants.iter().filter_map(|one| {
        Some(format!("`{}`: {}", one["const"].as_str()?, one["description"].as_str()?))
    });
    let text: Vec<String> = schema
        .get("description")
        .and_then(Value::as_str)
        .map(str::to_owned)
        .into_iter()
        .chain(meanings)
        .collect();
    schema.extend([("type".into(), "string".into()), ("enum".into(), values.cloned().collect())]);
    if !text.is_empty() {
        schema.insert("description".into(), text.join(" ").into());
    }
}

/// The alternatives of a schema that has nothing but them, or else itself.
pub fn alternatives(schema: Value) -> Vec<Value> {
    match schema.as_object() {
        Some(members) if members.len() == 1 && members.contains_key("oneOf") => {
            list(&schema["oneOf"]).to_vec()
        }
        _ => vec![schema],
    }
}

/// An `Option` that is left out if it is `None` is never null.
pub fn never_null(schema: &mut Value) {
    let Some(members) = schema.as_object_mut() else { return };
    if let Some(Value::Array(values)) = members.get_mut("enum") {
        values.retain(|value| !value.is_null());
    }
    if let Some([kind, null]) = members.get("type").and_then(Value::as_array).map(Vec::as_slice)
        && null == "null"
    {
        members.insert("type".into(), kind.clone());
    }
    // An object without a name is one that a type has described by itself, with its null.
    if let Some([Value::Object(one), null]) =
        members.get("oneOf").and_then(Value::as_array).cloned().as_deref()
        && null["type"] == "null"
        && !one.contains_key("additionalProperties")
    {
        members.remove("oneOf");
        for (name, value) in one {
            members.entry(name).or_insert(value.clone());
        }
    }
}

pub fn list(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}
