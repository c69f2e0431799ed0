//! Why a task failed, in the words of the client libraries.

use std::collections::BTreeMap;

use minidlt_rules::api::rows::Objection;
use serde::Serialize;
use serde_json::{Value, json};

use super::exchange::RequestId;
use crate::error::{Error, RowError};

#[derive(Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Failure {
    Request(RequestId),
    Rows(Vec<Value>),
    Refused(Objection),
    Usage(String),
    Node(String),
    /// The rows that some holders did not take, with the first request that failed.
    #[serde(untagged)]
    Unsent {
        request: RequestId,
        unsent: Vec<Value>,
    },
    /// The unsent rows, if all of them need contents that the node lacks.
    #[serde(untagged)]
    Deferred {
        refused: Objection,
        unsent: Vec<Value>,
    },
}

impl From<Error<RequestId>> for Failure {
    fn from(error: Error<RequestId>) -> Self {
        match error {
            Error::Host { cause, .. } => Self::Request(cause),
            Error::Node(what) => Self::Node(format!("the node answered with {what}")),
            Error::Row(error) => Self::Rows(described([*error])),
            Error::Refused(refusal) => Self::Refused(refusal),
        }
    }
}

/// Adds `kind` and `detail` to each error.
pub fn described(errors: impl IntoIterator<Item = RowError>) -> Vec<Value> {
    let describe = |error: RowError| {
        let mut described = json!(error);
        described["kind"] = error.reason.kind().into();
        described["detail"] = error.reason.into_objection().detail.into();
        described
    };
    errors.into_iter().map(describe).collect()
}

/// The first error of each row.
#[derive(Default)]
pub struct RowErrors(BTreeMap<usize, RowError>);

impl RowErrors {
    pub fn add(&mut self, error: RowError) {
        self.0.entry(error.row).or_insert(error);
    }

    pub fn contains(&self, row: usize) -> bool {
        self.0.contains_key(&row)
    }

    pub fn into_json(self) -> Vec<Value> {
        described(self.0.into_values())
    }

    /// Fails if any row has an error.
    pub fn into_result(self) -> Result<(), Failure> {
        if self.0.is_empty() { Ok(()) } else { Err(Failure::Rows(self.into_json())) }
    }
}
