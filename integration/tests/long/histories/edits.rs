//! Rows as the input of commands and libraries.

use std::process::Command;

use minidlt_simulator::{
    history::{Load, Row, RowChange, Run},
    model::{Member, Model},
};
use serde_json::{Map, Value, json};

use crate::{
    delivery::approve,
    network::{RealNetwork, Verdict},
};

/// The most specific command for these rows. As in the sandbox, its user consents to what they
/// entail.
pub fn command(network: &RealNetwork, author: Member, rows: &[Row]) -> Command {
    let [row @ Row { record, change }] = rows else {
        network.write("edits.json", requests(rows));
        return network.command_as(author, "record apply edits.json --accept-keys --consent");
    };
    match change {
        RowChange::Create(_) => {
            network.write("row.json", &request(row)["create"]);
            network.command_as(
                author,
                &format!("submit row.json --type {} --accept-keys", record.record_type),
            )
        }
        RowChange::Set(fields) => {
            let mut command = network.command_as(author, &format!("record set {record} --consent"));
            command.args(fields.0.iter().map(|(field, value)| format!("{field}={}", cell(value))));
            command
        }
        RowChange::Cancel => network.command_as(author, &format!("record cancel {record}")),
    }
}

/// Whether a row amends a record with moves to which a signer has not consented. The libraries here
/// are not told to consent, so such an edit is left to the command line.
pub fn may_add_consent(signers: &[Member], rows: &[Row], model: &Model) -> bool {
    let amendments = rows.iter().filter(|row| matches!(row.change, RowChange::Set(_)));
    amendments.flat_map(|row| model.namesakes(&row.record)).any(|record| {
        let current = record.current();
        let has_consented = |signer: &Member| current.consent.contains(&signer.organisation);
        !record.moves(current).is_empty() && !signers.iter().all(has_consented)
    })
}

/// `signers` are those of its proposal, if it makes one.
pub fn load(network: &RealNetwork, load: &Load, signers: &[Member]) -> Verdict {
    network.write("sheet.json", json!(load.rows));
    let mut command =
        network.command_as(load.author, &format!("submit sheet.json --type {}", load.record_type));
    command.args(load.amend.then_some("--amend")).args(load.propose.then_some("--propose"));
    let printed = network.run(&mut command)?;
    match signers {
        [] => Ok(printed),
        [_, endorsers @ ..] => approve(network, printed, endorsers),
    }
}

pub fn run(
    network: &RealNetwork,
    Run { author, record_type, state, only, consent, .. }: &Run,
) -> Verdict {
    let mut command = network.command_as(*author, &format!("record step {record_type} {state}"));
    command.args(consent.then_some("--consent"));
    network.run(command.args(only.iter().map(|(field, text)| format!("--where={field}:eq:{text}"))))
}

/// As `record apply` reads them.
pub fn requests(rows: &[Row]) -> Value {
    rows.iter().map(request).collect()
}

fn request(Row { record, change }: &Row) -> Value {
    match change {
        RowChange::Create(fields) => {
            json!({
                "type": record.record_type,
                "create": fields.clone().with("id", record.key.as_str()),
            })
        }
        RowChange::Set(fields) => {
            let (removed, set): (Map<_, _>, Map<_, _>) =
                fields.0.clone().into_iter().partition(|(_, value)| value.is_null());
            let removed: Vec<_> = removed.keys().collect();
            json!({
                "type": record.record_type,
                "key": record.reference(),
                "set": set,
                "remove": removed,
            })
        }
        RowChange::Cancel => {
            json!({"type": record.record_type, "key": record.reference(), "cancel": true})
        }
    }
}

/// A value as a user types it.
fn cell(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
