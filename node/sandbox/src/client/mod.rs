//! A front end of the client core, as the libraries for Python and TypeScript are. The core runs whole tasks, and this
//! answers its requests: see its README.

mod records;
mod routes;

use std::collections::BTreeMap;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_client_core::{
    error::{FAILED, REFUSED_BY_KEEPER},
    tasks::Start,
};
use minidlt_protocol::{
    codec,
    limits::PROPOSAL_LIFETIME_MILLIS,
    private::PrivateContents,
    rows::Objection,
    transaction::Operation,
    types::{Hash, Identity},
};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Value, json};

use crate::{
    error::{Error, Result},
    meter::{self, Stage},
    network::{Draft, Network},
};

pub struct Client<'a> {
    network: &'a mut Network,
    user: Identity,
    /// It stops when it has sent so many transactions, and waits for none of them.
    pub killed_after: Option<usize>,
    /// The transactions that it has submitted or proposed.
    pub sent: Vec<Hash>,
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

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Call {
    Http { path: String, body: Option<String> },
    Submit(EncodedDraft),
    Propose(EncodedDraft),
    Sign { proposal: Hash },
    Pause(u64),
}

/// In CBOR and base64.
#[derive(Deserialize)]
struct EncodedDraft {
    operation: String,
    content: Option<String>,
}

enum Reply {
    Text(String),
    /// The id of this transaction, once it is committed.
    AfterCommit(Hash),
}

impl<'a> Client<'a> {
    pub fn new(network: &'a mut Network, user: Identity) -> Self {
        Self { network, user, killed_after: None, sent: vec![], refusals: BTreeMap::new() }
    }

    /// Runs a task of the core, and returns its report. `sheet` has the `type` and the options.
    pub fn run(&mut self, task: &Value, mut sheet: Value, rows: &Value) -> Result<Value> {
        sheet["author"] = json!(self.user);
        let seed = self.network.next_seed();
        let start = json!({"task": task, "sheet": sheet, "rows": rows, "seed": seed, "now": self.network.now.millis()});
        let start: Start = serde_json::from_value(start).map_err(|error| Error::refusal("bad-request", error))?;
        let mut machine = start.machine();
        let mut step = meter::within(Stage::Client, || machine.step());
        loop {
            let replies = match serde_json::from_value(step).map_err(Error::fault)? {
                Step { done: Some(report), .. } => return Ok(report),
                Step { failed: Some(failure), .. } => return Err(self.error_of(&failure)),
                Step { requests, .. } if requests.is_empty() => return Err(Error::fault("a task waits for nothing")),
                Step { requests, .. } => self.answer(requests)?,
            };
            let replies = json!({"replies": replies, "now": self.network.now.millis()});
            let replies = serde_json::from_value(replies).map_err(Error::fault)?;
            step = meter::within(Stage::Client, || machine.resume(replies));
        }
    }

    /// Transactions that are sent together share a block.
    fn answer(&mut self, requests: Vec<Request>) -> Result<Vec<Value>> {
        let mut begun = Vec::new();
        for Request { id, call } in requests {
            match self.begin(call) {
                Err(fault @ Error::Fault(_)) => return Err(fault),
                reply => begun.push((id, reply)),
            }
            if self.killed_after.is_some_and(|most| self.sent.len() >= most) {
                return Err(Error::refusal("killed", "the client was killed"));
            }
        }
        if begun.iter().any(|(_, reply)| matches!(reply, Ok(Reply::AfterCommit(_)))) {
            self.network.settle()?;
        }
        begun.into_iter().map(|(id, reply)| self.finish(id, reply)).collect()
    }

    fn begin(&mut self, call: Call) -> Result<Reply> {
        match call {
            Call::Http { path, body } => routes::answer(self.network, &self.user, &path, body).map(Reply::Text),
            Call::Submit(encoded) => {
                let submission = self.network.sign(&self.user, encoded.decode()?)?;
                self.network.submit(&submission)?;
                self.sent.push(submission.id);
                Ok(Reply::AfterCommit(submission.id))
            }
            Call::Propose(encoded) => {
                let draft = Draft { lifetime_millis: PROPOSAL_LIFETIME_MILLIS, ..encoded.decode()? };
                let submission = self.network.sign(&self.user, draft)?;
                self.network.propose(&submission)?;
                self.sent.push(submission.id);
                Ok(Reply::Text(submission.id.to_string()))
            }
            Call::Sign { proposal } => {
                self.network.approve(&proposal, &self.user)?;
                let is_submitted = self.network.mempool.get(&proposal).is_some();
                Ok(if is_submitted { Reply::AfterCommit(proposal) } else { Reply::Text(proposal.to_string()) })
            }
            Call::Pause(millis) => {
                self.network.now = self.network.now.plus_millis(millis);
                Ok(Reply::Text(String::new()))
            }
        }
    }

    fn finish(&mut self, request: u64, reply: Result<Reply>) -> Result<Value> {
        let is_committed = matches!(&reply, Ok(Reply::AfterCommit(id)) if self.network.chain.transaction(id).is_some());
        let text = reply.and_then(|reply| match reply {
            Reply::Text(text) => Ok(text),
            Reply::AfterCommit(id) => self.network.result_of(&id).map(|()| id.to_string()),
        });
        let Err(Error::Refusal(objection)) = text else { return Ok(json!({"id": request, "ok": text?})) };
        let kind = if is_committed && objection.kind != REFUSED_BY_KEEPER { FAILED } else { &objection.kind };
        let reply = json!({"id": request, "error": kind});
        self.refusals.insert(request, objection);
        Ok(reply)
    }

    fn error_of(&mut self, failure: &Value) -> Error {
        let of_request = failure["request"].as_u64().and_then(|request| self.refusals.remove(&request));
        let stated = || Objection::deserialize(failure.get("refused").unwrap_or(&failure["rows"][0])).ok();
        match (of_request.or_else(stated), failure["usage"].as_str()) {
            (Some(objection), _) => Error::Refusal(objection),
            (None, Some(usage)) => Error::refusal("bad-request", usage),
            (None, None) => Error::fault(format!("the client does not trust its answer: {failure}")),
        }
    }
}

impl EncodedDraft {
    fn decode(&self) -> Result<Draft> {
        let contents = self.content.as_deref().map(decode::<PrivateContents>).transpose()?;
        let operation: Operation = decode(&self.operation)?;
        Ok(Draft { contents: contents.map(|contents| contents.0).unwrap_or_default(), ..operation.into() })
    }
}

fn decode<T: DeserializeOwned + serde::Serialize>(text: &str) -> Result<T> {
    let bytes = STANDARD.decode(text).map_err(Error::fault)?;
    codec::decode(&bytes, bytes.len()).map_err(Error::fault)
}
