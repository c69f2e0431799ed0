//! A front end of the client core, as the libraries for Python and TypeScript are. The core runs
//! whole tasks, and this answers its requests: see its README.

mod proposals;
mod routes;
mod task;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_protocol::{
    draft,
    limits::PROPOSAL_LIFETIME_MILLIS,
    types::{Hash, Identity, Name},
};
use serde_json::{Value, json};

pub use self::task::{Call, Replies, Reply, TaskResult, run_task};
use crate::{
    error::{Error, Result},
    network::{Draft, Gateway, Network, Submission},
};

pub struct Client<'a> {
    network: &'a mut Network,
    user: Identity,
    /// Another member, whose node it tries before that of its own organisation.
    pub gateway: Option<Name>,
    /// It stops when it has sent so many transactions, and waits for none of them.
    pub killed_after: Option<usize>,
    /// The transactions that it has submitted or proposed.
    pub sent: Vec<Hash>,
    /// The waiting proposals that it has signed.
    pub signed: Vec<Hash>,
}

enum Answer {
    Text(String),
    /// The id of this transaction, once it is committed.
    AfterCommit(Hash),
}

impl<'a> Client<'a> {
    pub fn new(network: &'a mut Network, user: Identity) -> Self {
        Self { network, user, gateway: None, killed_after: None, sent: vec![], signed: vec![] }
    }

    /// Runs a task of the core, and returns its report. `sheet` has the `type` and the options.
    pub fn run(&mut self, task: &Value, mut sheet: Value, rows: &Value) -> Result<Value> {
        sheet["author"] = json!(self.user);
        let seed = self.network.next_seed();
        let start = json!({
            "task": task,
            "sheet": sheet,
            "rows": rows,
            "seed": seed,
            "now": self.network.now.millis(),
        });
        let mut perform =
            |calls| Ok(Replies { replies: self.perform(calls)?, now: self.network.now });
        run_task(start, &mut perform)?.into_report()
    }

    /// Returns the core's list of what the user's organisation pays and receives by a transaction.
    pub fn payments(&mut self, submission: &Submission, record_type: &str) -> Result<Value> {
        let network = self.network.chain.network;
        let draft = draft::Draft::of((&submission.transaction).into(), &network)?;
        let bytes = draft.with_contents(submission.contents.clone())?.to_bytes();

        let transaction = STANDARD.encode(bytes.as_slice());
        let task = json!({"payments": {"transaction": transaction, "network": network}});
        self.run(&task, json!({"type": record_type}), &json!([]))
    }

    /// Sends a signed transaction, and does not wait for its commit.
    pub fn submit(&mut self, submission: &Submission) -> Result<()> {
        let gateway = self.gateway_for(submission);
        self.network.submit_at(&gateway, submission)?;
        self.sent.push(submission.id);
        Ok(())
    }

    /// Transactions that are sent together share a block.
    pub fn perform(&mut self, calls: Vec<Call>) -> Result<Vec<Reply>> {
        let mut answers = Vec::new();
        for call in calls {
            match self.begin(call) {
                Err(fault @ Error::Fault(_)) => return Err(fault),
                answer => answers.push(answer),
            }
            if self.killed_after.is_some_and(|most| self.sent.len() >= most) {
                return Err(Error::refusal("killed", "the client was killed"));
            }
        }
        if answers.iter().any(|answer| matches!(answer, Ok(Answer::AfterCommit(_)))) {
            self.network.settle()?;
        }
        answers.into_iter().map(|answer| self.finish(answer)).collect()
    }

    fn begin(&mut self, call: Call) -> Result<Answer> {
        match call {
            Call::Http { path, body, only } => {
                let gateway = self.choose_gateway(only.as_deref());
                routes::answer(self.network, &gateway, &self.user, &path, body).map(Answer::Text)
            }
            Call::Submit(draft) => {
                let submission = self.network.sign(&self.user, draft)?;
                self.submit(&submission)?;
                Ok(Answer::AfterCommit(submission.id))
            }
            Call::Propose(draft) => {
                let draft = Draft { lifetime_millis: PROPOSAL_LIFETIME_MILLIS, ..draft };
                let submission = self.network.sign(&self.user, draft)?;
                let gateway = self.gateway_for(&submission);
                self.network.propose_at(&gateway, &self.user, &submission)?;
                self.sent.push(submission.id);
                Ok(Answer::Text(submission.id.to_string()))
            }
            Call::Sign { proposal } => {
                self.network.approve(&proposal, &self.user)?;
                self.signed.push(proposal);
                let is_submitted = self.network.mempool.get(&proposal).is_some();
                Ok(if is_submitted {
                    Answer::AfterCommit(proposal)
                } else {
                    Answer::Text(proposal.to_string())
                })
            }
            Call::Pause(millis) => {
                self.network.now = self.network.now.plus_millis(millis);
                Ok(Answer::Text(String::new()))
            }
        }
    }

    /// Returns the other member's node if it runs and may be asked, and otherwise the user's own.
    fn choose_gateway(&self, only: Option<&[Name]>) -> Gateway {
        let Some(other) = &self.gateway else { return Gateway::Own };
        let registry = &self.network.chain.registry;

        let is_foreign = registry.host_of(other) != registry.host_of(&self.user.organisation);
        let is_permitted = only.is_none_or(|permitted| permitted.contains(other));
        if is_foreign && is_permitted && self.network.node_of(other).is_ok() {
            Gateway::Of(other.clone())
        } else {
            Gateway::Own
        }
    }

    /// Private contents go only to a node of the user's organisation.
    fn gateway_for(&self, submission: &Submission) -> Gateway {
        if submission.contents.is_empty() { self.choose_gateway(None) } else { Gateway::Own }
    }

    fn finish(&self, answer: Result<Answer>) -> Result<Reply> {
        let is_committed = matches!(
            &answer,
            Ok(Answer::AfterCommit(id)) if self.network.chain.transaction(id).is_some()
        );
        let text = answer.and_then(|answer| match answer {
            Answer::Text(text) => Ok(text),
            Answer::AfterCommit(id) => self.network.result_of(&id).map(|()| id.to_string()),
        });
        match text {
            Err(Error::Refusal(objection)) if is_committed => Ok(Reply::Failure(objection)),
            Err(Error::Refusal(objection)) => Ok(Reply::Refusal(objection)),
            text => text.map(Reply::Text),
        }
    }
}
