//! Fills in what a history cannot state, because it is unreadable or depends on earlier actions.
//!
//! | text | becomes |
//! |---|---|
//! | `NAME@ORGANISATION` | that identity |
//! | `$key LABEL`, `$ca LABEL`, `$document NAME` | a public key, a CA's certificate, the description of a file |
//! | `$revision ENTRY`, `$stale ENTRY` | the current revision of an entry such as `policy/orderers`, or the one before |
//! | `$proposal CONTRACT`, `$module` | what waits for approval there, and `contract.wat` |
//! | `$file NUMBER` | the id of the transaction that was proposed under this number |
//! | `$network`, `$height`, `$yesterday`, `$now`, `$tomorrow` | their values |
//!
//! In place of an inner `signature`, a history names the key that signs; in place of a
//! `certificate`, the CA.

use minidlt_protocol::{
    contract::ModuleBytes,
    crypto::Statement,
    governance::{AdminRequest, JoinRequest},
    merkle::leaf_hash,
    private::Attachment,
    registry::EntryKey,
    transaction::Operation,
    types::{Identity, Name},
    vote::{Proposal, Vote},
};
use minidlt_sandbox::{Error, Result};
use serde_json::{Value, json};

use super::{World, absent, certificates::certificate, names::convert};

const DAY_MILLIS: u64 = 86_400_000;

pub(super) fn document(name: &str) -> Attachment {
    Attachment { name: name.into(), bytes: 1, sha256: leaf_hash(name.as_bytes()) }
}

impl World {
    pub(super) fn complete(&mut self, operation: &Value) -> Result<Operation> {
        let mut operation = operation.clone();
        self.fill(&mut operation)?;
        convert(operation)
    }

    fn fill(&mut self, value: &mut Value) -> Result<()> {
        match value {
            Value::String(text) => *value = self.expand(text)?,
            Value::Array(items) => items.iter_mut().try_for_each(|item| self.fill(item))?,
            Value::Object(members) => {
                members.values_mut().try_for_each(|member| self.fill(member))?
            }
            _ => {}
        }
        if let Some(key) = value.get("signature") {
            value["signature"] =
                json!(self.network.keyring.get(&convert(key)?)?.sign(&self.statement_in(value)?));
        }
        if let Some(authority) = value["certificate"].as_str() {
            let request: AdminRequest = convert(&value["request"])?;
            value["certificate"] = json!(certificate(authority, &request.common_name())?);
        }
        Ok(())
    }

    /// What the `signature` of a vote, a proposal or a request to join covers.
    pub fn statement_in(&self, signed: &Value) -> Result<Statement<'static>> {
        let network = &self.network.chain.network;
        Ok(match (signed.get("vote"), signed.get("proposal")) {
            (Some(vote), _) => convert::<Vote>(vote)?.statement(network),
            (_, Some(proposal)) => convert::<Proposal>(proposal)?.statement(network),
            _ => convert::<JoinRequest>(&signed["request"])?.statement(),
        })
    }

    fn expand(&mut self, text: &str) -> Result<Value> {
        let chain = &self.network.chain;
        let (word, subject) = text.split_once(' ').unwrap_or((text, ""));
        Ok(match word {
            "$key" => json!(self.network.keyring.generate(subject)?),
            "$ca" => json!(certificate(subject, subject)?),
            "$document" => json!(document(subject)),
            "$revision" => json!(self.revision(subject)),
            "$stale" => json!(self.revision(subject).map(|revision| revision.saturating_sub(1))),
            "$proposal" => {
                let contract = chain.registry.contracts.get(&convert::<Name>(subject)?);
                json!(contract.ok_or_else(|| absent("contract"))?.proposal)
            }
            "$module" => json!(ModuleBytes::from(
                wat::parse_str(include_str!("contract.wat")).map_err(Error::fault)?
            )),
            "$file" => json!(self.proposal(subject.parse().map_err(|_| absent("proposal"))?)?.id),
            "$network" => json!(chain.network),
            "$height" => json!(chain.head.height),
            "$yesterday" => json!(self.network.now.minus_millis(DAY_MILLIS)),
            "$now" => json!(self.network.now),
            "$tomorrow" => json!(self.network.now.plus_millis(DAY_MILLIS)),
            _ => text.parse::<Identity>().map_or_else(|_| json!(text), |identity| json!(identity)),
        })
    }

    fn revision(&self, entry: &str) -> Option<u64> {
        let key: EntryKey = entry.parse().ok()?;
        let stored = key.readable(&self.network.chain.registry.encoded(&key)?).ok()?;
        Some(stored["revision"].as_u64().unwrap_or_default())
    }
}
