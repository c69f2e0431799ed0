//! Runs a task of the client core to its end. The caller performs its requests: see the core's
//! README.

use std::collections::BTreeMap;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_client_core::{
    error::{FAILED, REFUSED_BY_KEEPER},
    tasks::Start,
};
use minidlt_protocol::{
    codec,
    private::PrivateContents,
    rows::Objection,
    transaction::Operation,
    types::{Hash, Name, Timestamp},
};
use serde::{
    Deserialize, Deserializer,
    de::{self, DeserializeOwned},
};
use serde_json::{Value, json};

use crate::{
    error::{Error, Result},
    meter::{self, Stage},
    network::Draft,
};

/// A request of the core.
#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Call {
    Http {
        path: String,
        body: Option<String>,
        /// The organisations whose nodes may be asked. `None` permits all.
        only: Option<Vec<Name>>,
    },
    Submit(Draft),
    Propose(Draft),
    Sign {
        proposal: Hash,
    },
    Pause(u64),
}

pub enum Reply {
    /// A body, or the id of a transaction.
    Text(String),
    Refusal(Objection),
    /// The transaction was committed as failed.
    Failure(Objection),
}

/// One for each call, in their order.
pub struct Replies {
    pub replies: Vec<Reply>,
    pub now: Timestamp,
}

pub struct TaskResult {
    /// The core's `done`, or its `failed`.
    pub report: std::result::Result<Value, Value>,
    /// By request.
    refusals: BTreeMap<u64, Objection>,
}

#[derive(Deserialize)]
struct Step {
    requests: Vec<Request>,
    done: Option<Value>,
    failed: Option<Value>,
}

#[derive(Deserialize)]
struct Request {
    id: u64,
    #[serde(flatten)]
    call: Call,
}

/// `start` is the core's question of that name.
pub fn run_task(
    start: Value,
    perform: &mut dyn FnMut(Vec<Call>) -> Result<Replies>,
) -> Result<TaskResult> {
    let start: Start =
        serde_json::from_value(start).map_err(|error| Error::refusal("bad-request", error))?;
    let mut machine = start.machine();
    let mut refusals = BTreeMap::new();
    let mut step = meter::within(Stage::Client, || machine.step());
    loop {
        let requests = match serde_json::from_value(step).map_err(Error::fault)? {
            Step { done: Some(report), .. } => {
                return Ok(TaskResult { report: Ok(report), refusals });
            }
            Step { failed: Some(failure), .. } => {
                return Ok(TaskResult { report: Err(failure), refusals });
            }
            Step { requests, .. } if requests.is_empty() => {
                return Err(Error::fault("a task waits for nothing"));
            }
            Step { requests, .. } => requests,
        };
        let ids: Vec<_> = requests.iter().map(|request| request.id).collect();
        let Replies { replies, now } =
            perform(requests.into_iter().map(|request| request.call).collect())?;
        let mut messages = Vec::new();
        for (id, reply) in ids.into_iter().zip(replies) {
            messages.push(reply.message(id));
            if let Reply::Refusal(objection) | Reply::Failure(objection) = reply {
                refusals.insert(id, objection);
            }
        }
        let replies = serde_json::from_value(json!({"replies": messages, "now": now}))
            .map_err(Error::fault)?;
        step = meter::within(Stage::Client, || machine.resume(replies));
    }
}

impl Reply {
    fn message(&self, id: u64) -> Value {
        match self {
            Self::Text(text) => json!({"id": id, "ok": text}),
            Self::Failure(objection) if objection.kind != REFUSED_BY_KEEPER => {
                json!({"id": id, "error": FAILED})
            }
            Self::Refusal(objection) | Self::Failure(objection) => {
                json!({"id": id, "error": objection.kind})
            }
        }
    }
}

impl TaskResult {
    /// Returns the refusal of the `request` that a part of the report names.
    pub fn refusal_of(&self, part: &Value) -> Option<&Objection> {
        self.refusals.get(&part["request"].as_u64()?)
    }

    /// The report, or else the first cause.
    pub fn into_report(self) -> Result<Value> {
        let failure = match self.report {
            Ok(report) => return Ok(report),
            Err(ref failure) => failure,
        };
        let stated =
            || Objection::deserialize(failure.get("refused").unwrap_or(&failure["rows"][0])).ok();
        Err(match (self.refusal_of(failure).cloned().or_else(stated), failure["usage"].as_str()) {
            (Some(objection), _) => Error::Refusal(objection),
            (None, Some(usage)) => Error::refusal("bad-request", usage),
            (None, None) => {
                Error::fault(format!("the client does not trust its answer: {failure}"))
            }
        })
    }
}

/// In CBOR and base64.
#[derive(Deserialize)]
struct EncodedDraft {
    operation: String,
    content: Option<String>,
}

/// Reads a transaction of the core.
impl<'de> Deserialize<'de> for Draft {
    fn deserialize<D: Deserializer<'de>>(source: D) -> std::result::Result<Self, D::Error> {
        EncodedDraft::deserialize(source)?.decode().map_err(de::Error::custom)
    }
}

impl EncodedDraft {
    fn decode(&self) -> Result<Draft> {
        let contents = self.content.as_deref().map(decode::<PrivateContents>).transpose()?;
        let operation: Operation = decode(&self.operation)?;
        Ok(Draft {
            contents: contents.map(|contents| contents.0).unwrap_or_default(),
            ..operation.into()
        })
    }
}

fn decode<T: DeserializeOwned + serde::Serialize>(text: &str) -> Result<T> {
    let bytes = STANDARD.decode(text).map_err(Error::fault)?;
    codec::decode(&bytes, bytes.len()).map_err(Error::fault)
}
