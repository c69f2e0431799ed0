//! What the members of an example do.

use std::fmt;

use minidlt_protocol::{
    governance::{Change, SetRecordType},
    transaction::Operation,
    types::{Identity, Name, Timestamp},
};
use minidlt_sandbox::{Draft, Error, Network, Result, RowEdit};
use serde_json::{Map, Value, json};

use crate::{history::listed, world::convert};

/// People sign it only if the ledger asks for them.
#[derive(Clone)]
pub(super) struct Action {
    pub author: Identity,
    pub request: Request,
    /// The organisations whose people do not sign even then.
    pub refusing: Vec<Name>,
    /// The clock advances to this time, unless it is later already.
    pub time: Timestamp,
    pub is_variation: bool,
}

#[derive(Clone)]
pub(super) enum Request {
    Edit(Edit),
    /// The members take all policies, checks and fixed fields from a type.
    Loosen(Name),
}

#[derive(Clone)]
pub(super) struct Edit {
    pub record_type: Name,
    pub owner: Option<Name>,
    /// Null removes a field.
    pub fields: Map<String, Value>,
    pub cancels: bool,
    pub upgrades: bool,
}

impl Action {
    pub fn perform(&self, network: &mut Network) -> Result<()> {
        network.now = network.now.max(self.time);

        let draft = match &self.request {
            Request::Edit(edit) => edit.draft(&self.author, network)?,
            Request::Loosen(name) => loosen(name, network)?,
        };

        let users = network.chain.registry.users.keys();
        let willing = users.filter(|user| !self.refusing.contains(&user.organisation));
        let willing: Vec<_> = willing.cloned().collect();

        let mut submission = network.sign(&self.author, draft)?;
        network.endorse(&mut submission, &willing)?;
        network.submit(&submission)?;
        network.settle()?;
        network.result_of(&submission.id)
    }
}

impl Edit {
    fn draft(&self, author: &Identity, network: &mut Network) -> Result<Draft> {
        let mut version = None;
        if self.upgrades {
            let current = network.chain.registry.record_types.get(&self.record_type);
            version = current.map(|current| current.terms);
        }

        let row = RowEdit {
            record_type: self.record_type.clone(),
            owner: self.owner.clone(),
            fields: self.fields.clone(),
            cancels: self.cancels,
            version,
        };
        network.prepare(author, &[row])
    }
}

fn loosen(name: &Name, network: &Network) -> Result<Draft> {
    let Some(current) = network.chain.registry.record_types.get(name) else {
        return Err(Error::refusal("not-found", "there is no such type"));
    };

    let mut set = json!(SetRecordType::of(name.clone(), current.clone()));
    remove(&mut set, &["policy", "checks"]);
    remove(&mut set["keyed"], &["amend", "cancel", "fixed"]);
    if let Some(Value::Array(steps)) = set.pointer_mut("/keyed/states/steps") {
        for step in steps {
            remove(step, &["policy", "checks"]);
        }
    }

    let change: Change = convert(json!({"set_record_type": set}))?;
    Ok(Operation::Change(change.into()).into())
}

fn remove(object: &mut Value, names: &[&str]) {
    if let Value::Object(members) = object {
        members.retain(|name, _| !names.contains(&name.as_str()));
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ", self.author)?;
        match &self.request {
            Request::Loosen(name) => write!(f, "takes all rules from the type {name}")?,
            Request::Edit(edit) => edit.fmt(f)?,
        }

        if self.refusing.is_empty() {
            return Ok(());
        }
        write!(f, ", with no endorsement by {}", listed(&self.refusing))
    }
}

impl fmt::Display for Edit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = if self.cancels {
            "cancels"
        } else if self.upgrades {
            "upgrades"
        } else {
            "writes"
        };

        write!(f, "{verb} {}", self.record_type)?;
        if let Some(owner) = &self.owner {
            write!(f, "@{owner}")?;
        }
        write!(f, " {}", json!(self.fields))
    }
}
