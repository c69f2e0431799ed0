//! The endpoints as an OpenAPI 3.1 document.

use std::collections::BTreeMap;

use schemars::SchemaGenerator;
use serde_json::{Value, json};

use super::{
    samples,
    schemas::{self, alternatives, never_null, plain},
    signed_form,
};
use minidlt_wire::{
    BlockIds, ContractEvents, Endpoint, JSON, PROBLEM_JSON, Payload, Problem, ProblemKind,
    ProposalsNotice, RecordEvents, SchemaOf, endpoints,
};

pub const INTRODUCTION: &str = "HTTP/1.1 over TLS 1.3, with the client certificate of an enrolled \
                                user or node; without one, the answer is 401. The routes under \
                                `/v1/admin` need the role `admin` in the node's own organisation, \
                                unless its setting `administrators` allows others. Errors are \
                                problem details (RFC 9457). A route that takes a body or \
                                parameters refuses unknown ones; an answer may get more members in \
                                later releases. HEAD is answered wherever GET is. Large JSON \
                                answers are compressed for callers that accept gzip. With \
                                `integers=text`, integers beyond 2^53 - 1 come as strings, because \
                                JavaScript would round them. An answer is whole and current, or an \
                                error. Every route takes `partial=true`, which accepts less; the \
                                answer then says what it lacks. `complete=false` accepts only \
                                missing private records and an index that is behind.";

pub fn document() -> Value {
    let mut generator = schemas::settings().for_serialize().into_generator();
    let mut paths = json!({});
    let mut tags = Vec::new();
    for endpoint in endpoints() {
        let path = &mut paths[&endpoint.path];
        path[endpoint.method.to_lowercase()] = operation(&endpoint, &mut generator);
        if endpoint
            .answers
            .iter()
            .any(|(status, _, body)| *status == 101 || matches!(body, Some(Payload::Json(_))))
        {
            path["parameters"] = json!([
                { "$ref": "#/components/parameters/Integers" },
                { "$ref": "#/components/parameters/Partial" },
                { "$ref": "#/components/parameters/Complete" },
            ]);
        }
        if !tags.contains(&json!({ "name": endpoint.tag })) {
            tags.push(json!({ "name": endpoint.tag }));
        }
    }
    // OpenAPI has no place for the frames of a websocket.
    generator.subschema_for::<(BlockIds, ContractEvents, RecordEvents, ProposalsNotice, Problem)>();
    let problems = ProblemKind::all().map(|kind| {
        let name = kind.name();
        let status = kind.status();
        let title = kind.title();
        json!({
            "kind": name,
            "status": status,
            "title": title,
            "meaning": kind.meaning(),
            "advice": kind.advice(),
        })
    });
    let schemas = schemas::named(generator);
    let document = json!({
        "openapi": "3.1.0",
        "info": {
            "title": "minidlt",
            "version": "1",
            "summary": "One node of a permissioned ledger.",
            "description": INTRODUCTION,
            "license": { "name": "Apache-2.0", "identifier": "Apache-2.0" },
            "x-generated": "By node/generate.sh, from actors/wire/src.",
        },
        "servers": [{ "url": "/" }],
        "security": [{ "member": [] }],
        "tags": tags,
        "paths": paths,
        "components": {
            "securitySchemes": { "member": { "type": "mutualTLS" } },
            "parameters": { "Integers": {
                "name": "integers",
                "in": "query",
                "required": false,
                "description": "Write integers beyond 2^53 - 1 as strings.",
                "schema": { "type": "string", "enum": ["text"] },
            }, "Partial": {
                "name": "partial",
                "in": "query",
                "required": false,
                "description": "Accept an answer that is incomplete or may be out of date.",
                "schema": { "type": "boolean" },
            }, "Complete": {
                "name": "complete",
                "in": "query",
                "required": false,
                "description": "With `false`, accept an incomplete answer from a node that is current.",
                "schema": { "type": "boolean" },
            } },
            "responses": {
                "Problem": refusal("Refused; the problem says why.", &[]),
                "Busy": refusal("The node, or the caller's share of it, is busy.", &[ProblemKind::TooManyRequests]),
            },
            "schemas": schemas,
        },
        "x-decimal-pattern": minidlt_protocol::values::PYDANTIC_DECIMAL,
        "x-problems": problems.collect::<Vec<_>>(),
        "x-signed-form": signed_form::tables(&samples::operations(&schemas)),
    });
    serde_json::from_str(&document.to_string().replace("PolicyEntryAtHeight", "PolicyAtHeight"))
        .unwrap()
}

fn operation(endpoint: &Endpoint, generator: &mut SchemaGenerator) -> Value {
    let mut operation = json!({
        "operationId": endpoint.id,
        "tags": [endpoint.tag],
        "summary": endpoint.summary,
        "responses": responses(endpoint, generator),
    });
    if !endpoint.details.is_empty() {
        operation["description"] = endpoint.details.into();
    }
    let parameters = parameters(endpoint, generator);
    if !parameters.is_empty() {
        operation["parameters"] = parameters.into();
    }
    if !endpoint.bodies.is_empty() {
        let content = content(endpoint.bodies.iter().copied(), generator);
        operation["requestBody"] =
            json!({ "required": !endpoint.is_body_optional, "content": content });
    }
    operation
}

fn parameters(endpoint: &Endpoint, generator: &mut SchemaGenerator) -> Vec<Value> {
    let names: Vec<&str> = endpoint.path.split(['{', '}']).skip(1).step_by(2).collect();
    assert_eq!(names.len(), endpoint.variables.len(), "the variables of {}", endpoint.path);
    let variables = names.iter().zip(&endpoint.variables).map(|(name, (schema, meaning))| {
        json!({
            "name": name,
            "in": "path",
            "required": true,
            "description": meaning,
            "schema": plain(schema(generator)),
        })
    });
    let mut parameters: Vec<Value> =
        variables.chain(endpoint.query.into_iter().flat_map(query)).collect();
    if endpoint.is_cacheable {
        let meaning = "The ETag of an answer that the caller has kept.";
        let schema = json!({ "type": "string" });
        parameters.push(json!({
            "name": "If-None-Match",
            "in": "header",
            "description": meaning,
            "schema": schema,
        }));
    }
    parameters
}

fn query(schema: SchemaOf) -> Vec<Value> {
    let derived = schema(&mut schemas::settings().for_deserialize().into_generator());
    let fields = plain(derived.clone())["properties"].take();
    let parameter = |(name, schema): (&String, &Value)| {
        let mut schema = schema.clone();
        never_null(&mut schema);
        if let Some(default) = derived.as_value()["properties"][name].get("default") {
            schema["default"] = default.clone();
        }
        // Generators give a parameter's one value a type only if it is listed.
        if let Some(only) = schema.as_object_mut().unwrap().remove("const") {
            schema["enum"] = json!([only]);
        }
        let meaning = schema.as_object_mut().unwrap().remove("description").expect(name);
        json!({ "name": name, "in": "query", "description": meaning, "schema": schema })
    };
    fields.as_object().unwrap().iter().map(parameter).collect()
}

fn responses(endpoint: &Endpoint, generator: &mut SchemaGenerator) -> Value {
    let mut responses = json!({
        "429": { "$ref": "#/components/responses/Busy" },
        "default": { "$ref": "#/components/responses/Problem" },
    });
    for (status, ..) in &endpoint.answers {
        let alike = || endpoint.answers.iter().filter(|(other, ..)| other == status);
        let meanings = alike().map(|(_, meaning, body)| match body {
            Some(Payload::Bytes(_, what)) => *what,
            _ => *meaning,
        });
        let mut response = json!({ "description": meanings.collect::<Vec<_>>().join(" Or: ") });
        if alike().any(|(.., body)| body.is_some()) {
            response["content"] = content(alike().filter_map(|(.., body)| *body), generator);
        }
        if endpoint.is_cacheable && *status == 200 {
            response["headers"] = json!({
                "ETag": header("string", "Names this answer."),
                "Cache-Control": header("string", "How long the answer may be kept."),
            });
        }
        responses[status.to_string()] = response;
    }
    let mut by_status = BTreeMap::<u16, Vec<ProblemKind>>::new();
    endpoint
        .problems
        .iter()
        .for_each(|kind| by_status.entry(kind.status()).or_default().push(*kind));
    for (status, kinds) in by_status {
        let names: Vec<String> = kinds.iter().map(|kind| format!("`{}`", kind.name())).collect();
        responses[status.to_string()] = refusal(&format!("Such as {}.", names.join(", ")), &kinds);
    }
    responses
}

fn content(bodies: impl Iterator<Item = Payload>, generator: &mut SchemaGenerator) -> Value {
    let mut content = json!({});
    let mut shapes = Vec::new();
    for body in bodies {
        match body {
            Payload::Json(schema) => shapes.extend(alternatives(plain(schema(generator)))),
            Payload::Bytes(kind, what) => {
                content[kind] = json!({
                    "schema": { "type": "string", "format": "binary", "description": what },
                });
            }
        }
    }
    match shapes.as_slice() {
        [] => {}
        [one] => content[JSON] = json!({ "schema": one }),
        several => content[JSON] = json!({ "schema": { "oneOf": several } }),
    }
    content
}

fn refusal(meaning: &str, kinds: &[ProblemKind]) -> Value {
    let schema = json!({ "$ref": "#/components/schemas/Problem" });
    let mut response =
        json!({ "description": meaning, "content": { PROBLEM_JSON: { "schema": schema } } });
    if kinds.iter().any(|kind| kind.retry_after_s().is_some()) {
        response["headers"] =
            json!({ "Retry-After": header("integer", "Seconds after which to try again.") });
    }
    response
}

fn header(kind: &str, meaning: &str) -> Value {
    json!({ "description": meaning, "schema": { "type": kind } })
}
