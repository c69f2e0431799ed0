//! `minidlt record`: keyed records. `minidlt submit` loads whole sheets of them.

mod edit;
mod links;
mod list;
mod read;
mod run;
mod step;
mod upgrade;

use minidlt_client_core::{audience::listed, catalog::TypeCatalog};
use minidlt_protocol::{
    keyed::{check_key, split_owner},
    types::Name,
};
use minidlt_wire::Record;
use serde_json::json;

use crate::{failure::Failure, flags::privacy::Privacy, say};

/// Show, list, amend, cancel and prove records by key
///
/// KEY selects your organisation's record or, if there is none, the only record with that key. Use
/// KEY@OWNER to specify the organisation. Separate the parts of a composite key with slashes.
#[derive(Debug, clap::Args)]
pub struct RecordCommand {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    Show(read::Show),
    History(read::History),
    Links(links::Links),
    List(list::List),
    Proof(read::Proof),
    Set(edit::Set),
    Attach(edit::Attach),
    Cancel(edit::Cancel),
    Apply(edit::Apply),
    Step(step::Step),
    Upgrade(upgrade::Upgrade),
}

/// One record.
#[derive(Debug, clap::Args)]
struct Target {
    /// The record type
    #[arg(value_name = "TYPE")]
    record_type: Name,
    /// The record's key, or KEY@OWNER
    #[arg(value_name = "KEY", value_parser = key)]
    key: String,
}

/// Refuses what could not be a part of a path. The node judges the rest.
pub fn key(text: &str) -> Result<String, String> {
    let key = split_owner(text).map_or(text, |(key, _)| key);
    check_key(text)
        .or_else(|_| check_key(key))
        .map(|()| text.into())
        .map_err(|why| format!("the key {why}"))
}

/// Warns if a key alone could have meant other records than this one.
pub fn warn_of_other_owners(Record { record_type, name, key, other_owners, .. }: &Record) {
    if !other_owners.is_empty() {
        let others = other_owners
            .iter()
            .map(|owner| format!("{key}@{owner}"))
            .collect::<Vec<_>>()
            .join(", ");
        say::warn(format_args!(
            "this applies only to {record_type} {name}; the same key is used by {others}"
        ));
    }
}

/// Such as `, type version 1`. Empty while its type has only one.
fn version(record: &Record, types: &TypeCatalog) -> String {
    let Some(versions) =
        types.versions(&record.record_type).filter(|versions| versions.first < versions.current)
    else {
        return String::new();
    };
    match versions.of_record(record) {
        version if version < versions.current => {
            format!(", type version {version} (current: {})", versions.current)
        }
        version => format!(", type version {version}"),
    }
}

/// A record's revision and content, on a line.
fn state(record: &Record, types: &TypeCatalog) -> String {
    let Record { revision, cancelled, content, holders, superseded_by, .. } = record;
    let mut status = format!("revision {revision}{}", if *cancelled { ", cancelled" } else { "" });
    status.extend((!holders.is_empty()).then(|| format!(", private to {}", listed(holders))));
    status.extend(superseded_by.map(|latest| format!(", superseded by revision {latest}")));
    format!("{status}{}  {}", version(record, types), json!(content))
}

fn warn_if_superseded(Record { record_type, name, superseded_by, .. }: &Record) {
    if let Some(latest) = superseded_by {
        say::warn(format_args!(
            "{record_type} {name} is superseded by revision {latest}, which your organisation does \
             not get"
        ));
    }
}

impl RecordCommand {
    pub fn run(self) -> Result<(), Failure> {
        match self.action {
            Action::Show(show) => show.run(),
            Action::History(history) => history.run(),
            Action::Links(links) => links.run(),
            Action::List(list) => list.run(),
            Action::Proof(proof) => proof.run(),
            Action::Set(set) => set.run(),
            Action::Attach(attach) => attach.run(),
            Action::Cancel(cancel) => cancel.run(),
            Action::Apply(apply) => apply.run(),
            Action::Step(step) => minidlt_client::block_on(step.run()),
            Action::Upgrade(upgrade) => minidlt_client::block_on(upgrade.run()),
        }
    }
}
