//! Checks that all accepted requests and all responses match the API's OpenAPI document, so that
//! clients generated from it work. All calls in these tests are checked.

use std::{collections::BTreeMap, sync::LazyLock};

use awc::http::Method;
use boon::{Compiler, Draft, SchemaIndex, Schemas};
use serde_json::{Map, Value, json};

use super::node::Answer;

/// The address under which the compiler knows the document.
const LOCATION: &str = "https://localhost/openapi.json";

static DOCUMENT: LazyLock<Document> = LazyLock::new(Document::read);

struct Document {
    json: Value,
    schemas: Schemas,
    /// The schemas by JSON pointer: those with names, and those of JSON bodies.
    found: BTreeMap<String, SchemaIndex>,
}

impl Document {
    fn read() -> Self {
        let mut json: Value =
            serde_json::from_str(include_str!("../../../wire/openapi.json")).unwrap();
        close(&mut json);
        let mut compiler = Compiler::new();
        let mut schemas = Schemas::new();
        let mut found = BTreeMap::new();
        compiler.set_default_draft(Draft::V2020_12);
        compiler.add_resource(LOCATION, json.clone()).unwrap();
        let named = json["components"]["schemas"].as_object().unwrap().keys();
        let named = named.map(|name| format!("/components/schemas/{name}"));
        for at in named.chain(contents(&json, String::new())) {
            let place = at.replace('{', "%7B").replace('}', "%7D");
            found.insert(
                at,
                compiler.compile(&format!("{LOCATION}#{place}"), &mut schemas).unwrap(),
            );
        }
        Self { json, schemas, found }
    }

    /// The JSON pointer to the operation for a request.
    fn operation(&self, method: &Method, path: &str) -> Option<String> {
        let parts: Vec<&str> = path.split('/').collect();
        let is_of = |template: &&String| {
            let names: Vec<&str> = template.split('/').collect();
            names.len() == parts.len()
                && names
                    .iter()
                    .zip(&parts)
                    .all(|(name, part)| name.starts_with('{') || name == part)
        };
        let paths = self.json["paths"].as_object().unwrap();
        // As in the routes, a fixed path comes before one with a variable.
        let template =
            paths.keys().filter(is_of).min_by_key(|template| template.matches('{').count())?;
        let method = method.as_str().to_lowercase();
        paths[template].get(&method).map(|_| format!("/paths/{}/{method}", escaped(template)))
    }

    /// The JSON pointer to the description of a response, which may be a reference to another part
    /// of the document.
    fn response(&self, operation: &str, status: u16) -> String {
        let responses = format!("{operation}/responses");
        let named = self.json.pointer(&responses).unwrap();
        let key = if named.get(status.to_string()).is_some() {
            status.to_string()
        } else {
            "default".to_owned()
        };
        match named[&key]["$ref"].as_str() {
            Some(reference) => reference.trim_start_matches('#').to_owned(),
            None => format!("{responses}/{key}"),
        }
    }

    fn check_body(&self, at: &str, kind: &str, text: &str) -> Result<(), String> {
        let value = serde_json::from_str(text).map_err(|error| error.to_string())?;
        self.check(&format!("{at}/content/{}/schema", escaped(kind)), &value)
    }

    fn check(&self, at: &str, value: &Value) -> Result<(), String> {
        let schema = self.found.get(at).ok_or_else(|| format!("the document has no {at}"))?;
        self.schemas.validate(value, *schema).map_err(|error| format!("{at}: {error:#}"))
    }
}

fn escaped(name: &str) -> String {
    name.replace('~', "~0").replace('/', "~1")
}

/// Forbids members that the document does not name. Clients must ignore unknown members, but this
/// version must not send any.
fn close(value: &mut Value) {
    if let Value::Object(members) = value {
        if members.get("properties").is_some_and(Value::is_object) && members.contains_key("type") {
            members.entry("additionalProperties").or_insert(json!(false));
        }
        members.values_mut().for_each(close);
    } else if let Value::Array(values) = value {
        values.iter_mut().for_each(close);
    }
}

/// The JSON pointers to the schemas of JSON bodies.
fn contents(value: &Value, at: String) -> Vec<String> {
    let Value::Object(members) = value else { return vec![] };
    let own = members.get("content").and_then(Value::as_object).into_iter().flat_map(Map::keys);
    let own = own
        .filter(|kind| kind.ends_with("json"))
        .map(|kind| format!("{at}/content/{}/schema", escaped(kind)));
    let within = members.iter().filter(|(name, _)| *name != "schemas");
    own.chain(within.flat_map(|(name, value)| contents(value, format!("{at}/{}", escaped(name)))))
        .collect()
}

/// Panics if a value does not match the schema with this name.
pub fn fits(name: &str, value: &Value) {
    let fits = DOCUMENT.check(&format!("/components/schemas/{name}"), value);
    fits.unwrap_or_else(|reason| panic!("{reason}\n{value:#}"));
}

/// Panics if an accepted request or its response does not match the document.
pub fn check(method: &Method, path: &str, (kind, body): (&str, &[u8]), answer: &Answer) {
    let (path, query) = path.split_once('?').unwrap_or((path, ""));
    let Some(operation) = DOCUMENT.operation(method, path) else {
        let is_told = *method == Method::OPTIONS || [404, 405].contains(&answer.status.as_u16());
        assert!(is_told, "{method} {path} is not in the document");
        return;
    };
    let failed =
        |what: &str, reason: String| panic!("{what} of {method} {path}: {reason}\n{}", answer.text);
    let content_type = answer.header("content-type");
    if content_type.ends_with("json") {
        let response = DOCUMENT.response(&operation, answer.status.as_u16());
        DOCUMENT
            .check_body(&response, content_type, &answer.text)
            .unwrap_or_else(|reason| failed("the answer", reason));
    }
    if !answer.status.is_success() {
        return;
    }
    let text = std::str::from_utf8(body).unwrap_or_default();
    if kind.ends_with("json") && !text.is_empty() {
        let request = format!("{operation}/requestBody");
        DOCUMENT
            .check_body(&request, kind, text)
            .unwrap_or_else(|reason| failed("the body", reason));
    }
    let known = DOCUMENT.json.pointer(&format!("{operation}/parameters")).and_then(Value::as_array);
    let shared = DOCUMENT.json.pointer("/components/parameters").and_then(Value::as_object);
    for name in
        query.split('&').filter_map(|pair| pair.split('=').next()).filter(|name| !name.is_empty())
    {
        let mut all =
            known.into_iter().flatten().chain(shared.into_iter().flat_map(|it| it.values()));
        let is_known = all.any(|one| one["in"] == "query" && one["name"] == name);
        assert!(is_known, "{method} {path} takes {name}, which the document does not have");
    }
}
