//! Has the client core load sheets and take steps.

use minidlt_protocol::types::Hash;
use minidlt_sandbox::{Client, Result};
use serde_json::{Value, json};

use super::{World, people_except};
use crate::history::{Load, Run};

/// What a client has done, as its user sees it.
#[derive(Clone, Default)]
pub struct ClientLog {
    /// The transactions that it has submitted or proposed.
    pub sent: Vec<Hash>,
    /// `None` if it has failed, or was killed.
    pub report: Option<Value>,
}

impl World {
    pub(super) fn load(&mut self, load: &Load) -> Result<()> {
        let mut client = Client::new(&mut self.network, load.author.identity());
        client.killed_after = load.killed_after;
        let sheet =
            json!({"type": load.record_type, "amend": if load.amend { "all" } else { "none" }});
        let report =
            client.run(&json!({"load": {"propose": load.propose}}), sheet, &json!(load.rows));
        self.last_client = ClientLog { sent: client.sent, report: report.clone().ok() };
        report?;
        if load.approved {
            self.approve(&self.last_client.sent.clone(), &people_except(&[].into()))?;
        }
        Ok(())
    }

    pub(super) fn run(&mut self, run: &Run) -> Result<()> {
        let mut client = Client::new(&mut self.network, run.author.identity());
        client.killed_after = run.killed_after;
        let conditions: Vec<_> =
            run.only.iter().map(|(field, text)| format!("{field}:eq:{text}")).collect();
        let task = json!({"step": {"state": run.state, "where": conditions}});
        let report =
            client.run(&task, json!({"type": run.record_type, "consent": run.consent}), &json!([]));
        self.last_client = ClientLog { sent: client.sent, report: report.clone().ok() };
        report.map(drop)
    }
}
