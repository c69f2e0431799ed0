//! Reads and writes the ledger as any of its users, through the API and the client core.

use std::{fmt, sync::Arc};

use minidlt_protocol::{
    merkle::leaf_hash,
    registry::{RecordType, Registry, Role},
    rows::Record,
    types::{Hash, Identity, Name},
};
use minidlt_sandbox::{Call, Error, Replies, Reply, TaskResult, run_task};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::scenario::{
    backend::Backend,
    steps::{RecordName, listed},
};

/// Limit: most pages of a list that a scenario reads.
const MAX_PAGES: usize = 10_000;

/// Otherwise a step with a wrong condition would pass.
pub const NO_CHANGE: &str = "nothing would change";

pub type Result<T> = std::result::Result<T, StepError>;

pub enum StepError {
    /// An answer to the user, which a scenario may expect.
    Refusal(Vec<String>),
    /// The step could not even be tried, so it meets no expectation.
    Obstacle(String),
}

pub struct Ledger<'a> {
    pub backend: &'a mut dyn Backend,
    pub registry: Arc<Registry>,
    tasks: u64,
}

pub struct TaskRun {
    pub result: TaskResult,
    /// Those that it has made or signed.
    pub proposals: Vec<Hash>,
}

impl<'a> Ledger<'a> {
    pub fn new(backend: &'a mut dyn Backend) -> minidlt_sandbox::Result<Self> {
        Ok(Self { registry: backend.registry()?, backend, tasks: 0 })
    }

    /// `sheet` has the `type` and the options.
    pub fn run(
        &mut self,
        user: &Identity,
        task: Value,
        mut sheet: Value,
        rows: Vec<Value>,
    ) -> Result<TaskRun> {
        sheet["author"] = json!(user);
        self.tasks += 1;
        // The network is discarded, so its secrets need not be random.
        let seed = leaf_hash(format!("task {}", self.tasks).as_bytes());
        let start = json!({
            "task": task,
            "sheet": sheet,
            "rows": rows,
            "seed": seed,
            "now": self.backend.now(),
        });
        let mut proposals = Vec::new();
        let result = run_task(start, &mut |calls| {
            let proposes: Vec<_> = calls
                .iter()
                .map(|call| matches!(call, Call::Propose(_) | Call::Sign { .. }))
                .collect();
            let replies = self.backend.perform(user, calls)?;
            for (reply, proposes) in replies.iter().zip(proposes) {
                if proposes && let Reply::Text(id) = reply {
                    proposals.push(id.parse().map_err(Error::fault)?);
                }
            }
            Ok(Replies { replies, now: self.backend.now() })
        })?;
        Ok(TaskRun { result, proposals })
    }

    pub fn call(&mut self, user: &Identity, call: Call) -> minidlt_sandbox::Result<String> {
        match self
            .backend
            .perform(user, vec![call])?
            .pop()
            .ok_or_else(|| Error::fault("it gives no reply"))?
        {
            Reply::Text(text) => Ok(text),
            Reply::Refusal(objection) | Reply::Failure(objection) => Err(Error::Refusal(objection)),
        }
    }

    /// `None` if it is not found.
    pub fn get<T: DeserializeOwned>(&mut self, user: &Identity, path: String) -> Result<Option<T>> {
        match self.call(user, Call::Http { path, body: None, only: None }) {
            Ok(body) => Ok(serde_json::from_str(&body)?),
            Err(Error::Refusal(objection)) if objection.kind == "not-found" => Ok(None),
            Err(error) => Err(error.to_string().into()),
        }
    }

    /// The items of all pages. `path` has a query.
    pub fn list<T: DeserializeOwned>(
        &mut self,
        user: &Identity,
        path: &str,
        member: &str,
    ) -> Result<Vec<T>> {
        let mut items = Vec::new();
        let mut after = String::new();
        for _ in 0..MAX_PAGES {
            let mut page: Value =
                self.get(user, format!("{path}{after}"))?.ok_or(format!("there is no {path}"))?;
            items.extend(serde_json::from_value::<Vec<T>>(page[member].take())?);
            let Some(next) = page["next"].as_str() else { return Ok(items) };
            after = format!("&after={}", utf8_percent_encode(next, NON_ALPHANUMERIC));
        }
        Err(format!("the list of {member} has more than {MAX_PAGES} pages").into())
    }

    /// One user of each organisation, who sees all that it does.
    pub fn readers(&self) -> Vec<Identity> {
        let is_admin = |user: &&Identity| self.registry.users[*user].roles.contains(&Role::Admin);
        let admin_of = |name: &Name| {
            self.registry.users.keys().filter(is_admin).find(|user| user.organisation == *name)
        };
        self.registry.active_organisations().filter_map(admin_of).cloned().collect()
    }

    /// Those that the user sees, also cancelled ones.
    pub fn records(&mut self, user: &Identity, name: &RecordName) -> Result<Vec<Record>> {
        self.record_type(&name.record_type)?;
        let path = format!("/v1/records/{}?cancelled=true&complete=false", name.record_type);
        let mut records: Vec<Record> = self.list(user, &path, "records")?;
        records.retain(|record| record.name == name.key || record.key == name.key);
        Ok(records)
    }

    pub fn record_type(&self, name: &Name) -> Result<RecordType> {
        let found = self.registry.record_types.get(name).cloned();
        Ok(found.ok_or(format!("the network has no record type '{name}' yet"))?)
    }

    pub fn type_version(
        &mut self,
        user: &Identity,
        name: &Name,
        version: u64,
    ) -> Result<RecordType> {
        let current = self.record_type(name)?;
        if version == current.terms {
            return Ok(current);
        }
        Ok(self
            .get(user, format!("/v1/record-types/{name}/versions/{version}"))?
            .unwrap_or(current))
    }
}

/// The latest of these revisions, which must be of one record. `viewer` names who has looked.
pub fn only_record(revisions: Vec<Record>, name: &RecordName, viewer: &str) -> Result<Record> {
    if revisions.iter().any(|revision| revision.name != revisions[0].name) {
        let names = listed(revisions.iter().map(|revision| &revision.name), ", ");
        return Err(format!("{name} is ambiguous; write one of: {names}").into());
    }
    let latest = revisions.into_iter().max_by_key(|record| record.revision);
    Ok(latest.ok_or(format!("expected {name}, found no such record that {viewer} can see"))?)
}

impl StepError {
    pub fn refusal(cause: impl ToString) -> Self {
        Self::Refusal(vec![cause.to_string()])
    }
}

impl From<Error> for StepError {
    fn from(error: Error) -> Self {
        match error {
            Error::Refusal(objection) => Self::refusal(objection.detail),
            Error::Fault(_) => Self::Obstacle(error.to_string()),
        }
    }
}

impl From<serde_json::Error> for StepError {
    fn from(error: serde_json::Error) -> Self {
        Error::fault(error).into()
    }
}

impl From<String> for StepError {
    fn from(cause: String) -> Self {
        Self::Obstacle(cause)
    }
}

impl fmt::Display for StepError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Refusal(causes) => f.write_str(&listed(causes, "; ")),
            Self::Obstacle(cause) => f.write_str(cause),
        }
    }
}
