//! The description of one route: its method and path, what it takes, and what it answers.

use schemars::{JsonSchema, Schema, SchemaGenerator};

use crate::ProblemKind;

pub const JSON: &str = "application/json";
pub const CBOR: &str = "application/cbor";
/// CBOR items, one after the other (RFC 8742).
pub const CBOR_SEQUENCE: &str = "application/cbor-seq";
pub const OCTETS: &str = "application/octet-stream";

/// Makes the JSON Schema of a type. A node never calls one.
pub type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

/// A route.
#[derive(Debug, Clone, Default)]
pub struct Endpoint {
    /// Its `operationId`, by which generated clients name it.
    pub id: String,
    pub method: &'static str,
    pub path: String,
    pub tag: &'static str,
    pub summary: String,
    pub details: &'static str,
    /// The variables of the path: the type and the meaning of each, in their order.
    pub variables: Vec<(SchemaOf, &'static str)>,
    pub query: Option<SchemaOf>,
    /// The forms in which it takes a body.
    pub bodies: Vec<Payload>,
    pub is_body_optional: bool,
    /// Its answers by status, with their meanings. One without a payload has no body.
    pub answers: Vec<(u16, &'static str, Option<Payload>)>,
    /// Whether an answer has an `ETag`.
    pub is_cacheable: bool,
    /// The problems that are particular to it.
    pub problems: Vec<ProblemKind>,
}

/// The body of a request or an answer.
#[derive(Debug, Clone, Copy)]
pub enum Payload {
    Json(SchemaOf),
    /// A content type, and what the bytes are.
    Bytes(&'static str, &'static str),
}

impl Endpoint {
    /// `route` is a method and a path, such as `GET /v1/status`.
    pub(crate) fn new(id: impl Into<String>, route: &str, summary: impl Into<String>) -> Self {
        let (method, path) = route.split_once(' ').expect("a method and a path");
        let method = ["GET", "POST", "PUT"]
            .into_iter()
            .find(|known| *known == method)
            .expect("a known method");
        Self {
            id: id.into(),
            method,
            path: path.into(),
            summary: summary.into(),
            ..Self::default()
        }
    }

    pub(crate) fn details(self, details: &'static str) -> Self {
        Self { details, ..self }
    }

    pub(crate) fn variable<T: JsonSchema>(mut self, meaning: &'static str) -> Self {
        self.variables.push((SchemaGenerator::subschema_for::<T>, meaning));
        self
    }

    /// Each field of `T` is a parameter.
    pub(crate) fn query<T: JsonSchema>(self) -> Self {
        Self { query: Some(T::json_schema), ..self }
    }

    pub(crate) fn takes<T: JsonSchema>(mut self) -> Self {
        self.bodies.push(Payload::Json(SchemaGenerator::subschema_for::<T>));
        self
    }

    pub(crate) fn may_take<T: JsonSchema>(self) -> Self {
        Self { is_body_optional: true, ..self.takes::<T>() }
    }

    pub(crate) fn takes_bytes(mut self, content_type: &'static str, meaning: &'static str) -> Self {
        self.bodies.push(Payload::Bytes(content_type, meaning));
        self
    }

    /// Several answers of one status are alternatives.
    pub(crate) fn answers<T: JsonSchema>(mut self, status: u16, meaning: &'static str) -> Self {
        self.answers.push((
            status,
            meaning,
            Some(Payload::Json(SchemaGenerator::subschema_for::<T>)),
        ));
        self
    }

    pub(crate) fn answers_bytes(
        mut self,
        content_type: &'static str,
        meaning: &'static str,
    ) -> Self {
        self.answers.push((200, "", Some(Payload::Bytes(content_type, meaning))));
        self
    }

    pub(crate) fn answers_nothing(mut self, status: u16, meaning: &'static str) -> Self {
        self.answers.push((status, meaning, None));
        self
    }

    pub(crate) fn cacheable(self) -> Self {
        Self { is_cacheable: true, ..self }
            .answers_nothing(304, "The answer is the one that the caller has kept.")
    }

    pub(crate) fn problems(mut self, kinds: impl IntoIterator<Item = ProblemKind>) -> Self {
        self.problems.extend(kinds);
        self
    }
}

/// Puts endpoints into the group of this name.
pub(crate) fn tagged(
    tag: &'static str,
    endpoints: impl IntoIterator<Item = Endpoint>,
) -> Vec<Endpoint> {
    endpoints.into_iter().map(|endpoint| Endpoint { tag, ..endpoint }).collect()
}
