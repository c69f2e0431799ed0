//! `minidlt record`: keyed records. `minidlt submit` loads whole sheets of them.

mod edit;
mod links;
mod list;
mod read;

use minidlt_client::{ClientError, Session, keyed::Holders};
use minidlt_client_core::private::holders;
use minidlt_protocol::{keyed::check_key, types::Name};
use minidlt_wire::Record;
use serde_json::json;

use crate::{failure::Failure, say};

/// Show, list, amend, cancel and prove records by key
///
/// KEY selects your organisation's record or, if there is none, the only record with that key. Use KEY@OWNER to specify
/// the organisation. Separate the parts of a composite key with slashes.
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

/// Whether a record is private.
#[derive(Debug, clap::Args)]
struct Privacy {
    /// Select the private record held by exactly these organisations and yours
    #[arg(long, value_name = "ORGANISATION,…", value_delimiter = ',')]
    private_to: Vec<Name>,
}

impl Privacy {
    /// `None` if it is public. Otherwise, the session keeps only nodes of the user's organisation: a request has the key.
    async fn holders(&self, session: &mut Session) -> Result<Option<Holders<'static>>, ClientError> {
        if self.private_to.is_empty() {
            return Ok(None);
        }
        let own = [session.user.identity.organisation.clone()];
        session.only_of(&own).await?;
        Ok(Some(Holders { names: holders(&own[0], &self.private_to), attached: &[] }))
    }
}

/// Refuses what could not be a part of a path. The node judges the rest.
pub(super) fn key(text: &str) -> Result<String, String> {
    let key = text.rsplit_once('@').map_or(text, |(key, _)| key);
    check_key(text).or_else(|_| check_key(key)).map(|()| text.into()).map_err(|why| format!("the key {why}"))
}

/// Warns if a key alone could have meant other records than this one.
fn warn_of_other_owners(Record { record_type, name, key, other_owners, .. }: &Record) {
    if !other_owners.is_empty() {
        let others = other_owners.iter().map(|owner| format!("{key}@{owner}")).collect::<Vec<_>>().join(", ");
        say::warn(format_args!("this applies only to {record_type} {name}; the same key is used by {others}"));
    }
}

/// A record's revision and content, on a line.
fn state(Record { revision, cancelled, content, .. }: &Record) -> String {
    format!("revision {revision}{}  {}", if *cancelled { ", cancelled" } else { "" }, json!(content))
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
        }
    }
}
