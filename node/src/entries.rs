//! Lists members, policies, record types and contracts, shows one, and shows who changed it. This is the same for each
//! kind.

use std::io::Write as _;

use minidlt_client::{
    ClientError, NodeClient,
    answers::{History, HistoryEntry},
    api::{entries::find, record_types::record_type},
    block_on,
    time::rfc3339,
};
use minidlt_protocol::registry::{EntryKey, default_policy, policies};
use serde_json::{Value, json};

use crate::{failure::Failure, flags::connect::ConnectNode, lines::value_text, say};

/// The kind of entries to show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    User,
    Node,
    Organisation,
    Policy,
    RecordType,
    Contract,
}

#[derive(Debug, clap::Subcommand)]
pub enum EntryAction {
    /// List all, one a line, as of the last block
    List(List),
    /// Show one as JSON, as of the last block
    Show(OfOne),
    /// Show who changed one, in which block, and how
    History(OfOne),
}

#[derive(Debug, clap::Args)]
pub struct List {
    #[command(flatten)]
    connect: ConnectNode,
}

#[derive(Debug, clap::Args)]
pub struct OfOne {
    #[command(flatten)]
    connect: ConnectNode,
    /// Show this one: NAME@ORGANISATION for a user or node, otherwise its name
    #[arg(value_name = "NAME")]
    name: String,
}

impl Kind {
    fn collection(self) -> &'static str {
        match self {
            Self::User => "users",
            Self::Node => "nodes",
            Self::Organisation => "organisations",
            Self::Policy => "policies",
            Self::RecordType => "record-types",
            Self::Contract => "contracts",
        }
    }

    fn key(self, name: &str) -> Result<EntryKey, ClientError> {
        let (kind, written) = match self {
            Self::User => ("user", "NAME@ORGANISATION"),
            Self::Node => ("node", "NAME@ORGANISATION"),
            Self::Organisation => ("organisation", "NAME"),
            Self::Policy => ("policy", "NAME"),
            Self::RecordType => ("record-type", "NAME"),
            Self::Contract => ("contract", "NAME"),
        };
        let wrong = |_| ClientError::Usage(format!("{name:?} names no {kind}; write {written}"));
        format!("{kind}/{name}").parse().map_err(wrong)
    }

    fn line(self, entry: &Value) -> String {
        let text = |name: &str| entry[name].as_str().unwrap_or_default();
        let standing = entry["standing"].as_str().unwrap_or("active");
        let revision = entry["revision"].as_u64().unwrap_or_default();
        let member = format!("{}@{}", text("name"), text("organisation"));
        let roles = names(&entry["roles"]);
        match self {
            Self::User => {
                let gateways = names(&entry["gateways"]);
                format!("{member}  {standing}  {roles}  through {gateways}  revision {revision}")
            }
            Self::Node => format!("{member}  {standing}  {roles}  at {}  revision {revision}", text("address")),
            Self::Organisation => {
                let former = if entry["former_ca"].is_null() { "" } else { "  with its former CA" };
                format!("{}  {standing}{former}  revision {revision}", text("name"))
            }
            Self::Policy => match entry["revision"].as_u64() {
                Some(revision) => format!("{}  {}  revision {revision}", text("name"), entry["policy"]),
                None => format!("{}  {}  by default", text("name"), entry["policy"]),
            },
            Self::RecordType => {
                let policy = if entry["policy"].is_null() { "no policy".into() } else { entry["policy"].to_string() };
                format!("{}  {standing}  {policy}  revision {revision}", text("name"))
            }
            Self::Contract => {
                let functions = names(&entry["module"]["functions"]);
                let proposed = entry["proposed"]["version"].as_str().unwrap_or(text("version"));
                let proposed = match entry["proposal"].as_str() {
                    Some(proposal) => format!("  version {proposed} is proposed by {proposal}"),
                    None => String::new(),
                };
                let (name, version, policy) = (text("name"), text("version"), &entry["policy"]);
                format!("{name}  {standing}  version {version}  {functions}  {policy}  revision {revision}{proposed}")
            }
        }
    }
}

/// The names of roles or members.
fn names(list: &Value) -> String {
    let name = |entry: &Value| match entry.as_str() {
        Some(role) => role.to_owned(),
        None => {
            let part = |name: &str| entry[name].as_str().unwrap_or_default().to_owned();
            format!("{}@{}", part("name"), part("organisation"))
        }
    };
    let names: Vec<String> = list.as_array().into_iter().flatten().map(name).collect();
    if names.is_empty() { "none".into() } else { names.join(",") }
}

impl EntryAction {
    pub fn run(self, kind: Kind) -> Result<(), Failure> {
        match self {
            Self::List(List { connect }) => block_on(async {
                let entries = all(&connect.node().await?, kind).await?;
                let mut out = say::out();
                entries.iter().try_for_each(|entry| writeln!(out, "{}", kind.line(entry)))?;
                Ok(())
            }),
            Self::Show(OfOne { connect, name }) => block_on(async {
                let key = kind.key(&name)?;
                let node = connect.node().await?;
                // Lists of record types leave out the schemas.
                let found = match &key {
                    EntryKey::RecordType(name) => record_type(&node, name).await?.map(|(_, shown)| shown),
                    _ => find(&node, &key).await?,
                };
                let mut entry = match found {
                    Some(entry) => entry,
                    None => {
                        default_of(&key).ok_or_else(|| ClientError::NoEntry { url: node.url().to_string(), key })?
                    }
                };
                // Nodes leave it out as long as it is 0, and a change must name it.
                if matches!(kind, Kind::User | Kind::Node | Kind::Organisation) && entry["revision"].is_null() {
                    entry["revision"] = 0.into();
                }
                writeln!(say::lines(), "{entry:#}")?;
                Ok(())
            }),
            Self::History(OfOne { connect, name }) => block_on(async {
                let key = kind.key(&name)?;
                let node = connect.node().await?;
                print_history(async |after| node.history(&key, after).await).await
            }),
        }
    }
}

async fn all(node: &NodeClient, kind: Kind) -> Result<Vec<Value>, ClientError> {
    let mut entries = node.entries(kind.collection()).await?;
    if kind == Kind::Policy {
        let unset: Vec<Value> = policies::ALL
            .iter()
            .filter(|name| entries.iter().all(|entry| entry["name"] != **name))
            .map(|name| by_default(name))
            .collect();
        entries.extend(unset);
    }
    Ok(entries)
}

/// The default of a policy that every network has, for one that was never set.
fn default_of(key: &EntryKey) -> Option<Value> {
    let always = [policies::ORDERERS, policies::ORGANISATIONS, policies::POLICIES];
    let name = key.name();
    (matches!(key, EntryKey::Policy(_)) && always.contains(&name.as_str())).then(|| by_default(&name))
}

fn by_default(name: &str) -> Value {
    json!({ "name": name, "policy": default_policy() })
}

/// Prints a history, one change a line. `page` gets its first page, or the one that follows another.
pub async fn print_history<F>(page: F) -> Result<(), Failure>
where
    F: AsyncFn(Option<&str>) -> Result<History, ClientError>,
{
    let mut after: Option<String> = None;
    loop {
        let History { changes, next } = page(after.as_deref()).await?;
        let mut out = say::out();
        changes.iter().try_for_each(|change| writeln!(out, "{}", line_of(change)))?;
        if next.is_none() {
            return Ok(());
        }
        after = next;
    }
}

fn line_of(HistoryEntry { height, created, id, author, endorsers, operation, value }: &HistoryEntry) -> String {
    let endorsers: Vec<String> = endorsers.iter().map(ToString::to_string).collect();
    let endorsers = if endorsers.is_empty() { String::new() } else { format!(" endorsed by {}", endorsers.join(", ")) };
    let value = value.as_ref().map(|value| format!("  {}", value_text(value))).unwrap_or_default();
    format!("block {height}  {}  {author}{endorsers}  {operation}  {id}{value}", rfc3339(*created))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_are_listed_one_a_line() {
        let user = json!({
            "name": "x", "organisation": "Org01", "roles": ["submitter"],
            "gateways": [{"name": "node0", "organisation": "Org01"}], "standing": "suspended", "revision": 2
        });
        let line = "x@Org01  suspended  submitter  through node0@Org01  revision 2";
        assert_eq!(Kind::User.line(&user), line);
        let organisation = json!({"name": "Org01", "ca": "…", "former_ca": "…"});
        assert_eq!(Kind::Organisation.line(&organisation), "Org01  active  with its former CA  revision 0");
        assert_eq!(Kind::Policy.line(&by_default("policies")), "policies  {\"majority\":\"admin\"}  by default");
        let trade = json!({"name": "trade", "policy": null, "standing": "suspended", "revision": 3});
        let mut keeper = json!({
            "name": "keeper", "version": "1.0", "module": {"functions": ["all", "keep"]}, "standing": "active",
            "policy": {"majority": "admin"}, "revision": 2
        });
        let line = "keeper  active  version 1.0  all,keep  {\"majority\":\"admin\"}  revision 2";
        assert_eq!(Kind::Contract.line(&keeper), line);
        keeper["proposal"] = json!("ab01");
        assert_eq!(Kind::Contract.line(&keeper), format!("{line}  version 1.0 is proposed by ab01"));
        keeper["proposed"] = json!({"version": "1.1"});
        assert_eq!(Kind::Contract.line(&keeper), format!("{line}  version 1.1 is proposed by ab01"));
        assert_eq!(Kind::RecordType.line(&trade), "trade  suspended  no policy  revision 3");
    }

    #[test]
    fn entry_names_must_fit_their_kind() {
        assert_eq!(Kind::User.key("x@Org01").unwrap().to_string(), "user/x@Org01");
        let said = Kind::User.key("x").unwrap_err().to_string();
        assert_eq!(said, "\"x\" names no user; write NAME@ORGANISATION");
        assert_eq!(default_of(&Kind::Policy.key("orderers").unwrap()).unwrap()["name"], "orderers");
        assert_eq!(default_of(&Kind::Policy.key("others").unwrap()), None);
    }
}
