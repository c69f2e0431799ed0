//! Lists members, policies, record types, books and contracts, shows one, and shows who changed it.

use std::io::Write as _;

use minidlt_client::{
    ClientError, NodeClient, api::record_types::record_type, block_on, time::rfc3339,
};
use minidlt_protocol::{
    contract::Contract,
    registry::{
        Book, EntryKey, KeyRules, Node, Organisation, PolicyEntry, User, default_policy, policies,
    },
};
use minidlt_wire::{
    Changes, DisplayNames, HistoricChange, HistoryQuery, ListedRecordType, NamedEntry,
};
use serde_json::{Value, json};

use crate::{
    failure::Failure,
    flags::connect::ReadNode,
    lines::{value_text, word},
    say,
};

/// The kind of entries to show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    User,
    Node,
    Organisation,
    Policy,
    RecordType,
    Book,
    Contract,
}

#[derive(Debug, clap::Subcommand)]
pub enum EntryAction {
    /// List the current entries, one per line
    List(List),
    /// Show an entry as JSON
    Show(OfOne),
    /// Show the changes to an entry, with their authors and blocks
    History(OfOne),
}

#[derive(Debug, clap::Args)]
pub struct List {
    #[command(flatten)]
    connect: ReadNode,
}

#[derive(Debug, clap::Args)]
pub struct OfOne {
    #[command(flatten)]
    pub connect: ReadNode,
    /// The entry's name; NAME@ORGANISATION for a user or node
    #[arg(value_name = "NAME")]
    pub name: String,
}

impl Kind {
    fn key(self, name: &str) -> Result<EntryKey, ClientError> {
        let (kind, written) = match self {
            Self::User => ("user", "NAME@ORGANISATION"),
            Self::Node => ("node", "NAME@ORGANISATION"),
            Self::Organisation => ("organisation", "NAME"),
            Self::Policy => ("policy", "NAME"),
            Self::RecordType => ("record-type", "NAME"),
            Self::Book => ("book", "NAME"),
            Self::Contract => ("contract", "NAME"),
        };
        let wrong = |_| ClientError::Usage(format!("{name:?} names no {kind}; write {written}"));
        format!("{kind}/{name}").parse().map_err(wrong)
    }
}

/// All entries of a kind, a line each.
async fn list(node: &NodeClient, kind: Kind) -> Result<Vec<String>, ClientError> {
    Ok(match kind {
        Kind::User => {
            let names = node.display_names().await?;
            node.users().await?.iter().map(|user| user_line(user, &names)).collect()
        }
        Kind::Node => node.nodes().await?.iter().map(node_line).collect(),
        Kind::Organisation => node.organisations().await?.iter().map(organisation_line).collect(),
        Kind::Policy => policy_lines(&node.policies().await?),
        Kind::RecordType => node.record_types().await?.iter().map(type_line).collect(),
        Kind::Book => node.books().await?.books.iter().map(book_line).collect(),
        Kind::Contract => node.contracts().await?.iter().map(contract_line).collect(),
    })
}

fn user_line(
    user @ User { standing, roles, gateways, revision, .. }: &User,
    called: &DisplayNames,
) -> String {
    format!(
        "{}  {standing}  {}  through {}  revision {revision}",
        called.show(&user.identity()),
        names(roles),
        names(gateways)
    )
}

fn node_line(node @ Node { standing, roles, address, revision, .. }: &Node) -> String {
    let place = if address.is_empty() { "only dials out".into() } else { format!("at {address}") };
    let candidate = if node.candidate {
        "  validator once caught up and connected with all validators"
    } else {
        ""
    };
    format!(
        "{}  {standing}  {}  {place}{candidate}  revision {revision}",
        node.identity(),
        names(roles.iter().map(word))
    )
}

fn organisation_line(
    one @ Organisation { name, standing, former_ca, revision, .. }: &Organisation,
) -> String {
    let former = if former_ca.is_some() { "  with its former CA" } else { "" };
    let host = one.host().map(|host| format!("  hosted by {host}")).unwrap_or_default();
    let vote = if one.non_voting { "  no vote" } else { "" };
    format!("{name}  {standing}{former}{host}{vote}  revision {revision}")
}

/// Those that were set, and then the others that every network has.
fn policy_lines(set: &[NamedEntry<PolicyEntry>]) -> Vec<String> {
    let unset =
        policies::ALL.iter().filter(|name| set.iter().all(|one| one.name.as_str() != **name));
    let unset = unset.map(|name| format!("{name}  {}  by default", json!(default_policy())));
    let set = set.iter().map(|NamedEntry { name, entry }| {
        format!("{name}  {}  revision {}", json!(entry.policy), entry.revision)
    });
    set.chain(unset).collect()
}

fn type_line(listed: &ListedRecordType) -> String {
    let ListedRecordType { name, policy, keyed, indexes, checks, tally_since, standing, revision } =
        listed;
    let policy = policy.as_ref().map_or("no policy".into(), |policy| json!(policy).to_string());
    let mut more = String::new();
    if let Some(KeyRules { key, common, references, states, private, moves, .. }) = keyed {
        more += &format!("  {}key {}", if *common { "common " } else { "" }, names(key));
        more.extend(references.iter().map(|(field, target)| format!("  {field} → {target}")));
        more.extend(states.iter().map(|states| format!("  states in {}", states.field)));
        more.extend(
            (!moves.is_empty())
                .then(|| format!("  moves in {}", names(moves.iter().map(|one| &one.book)))),
        );
        more.extend(private.iter().map(|it| format!("  private to {}", names(&it.holders))));
        more.extend(
            private.iter().flat_map(|it| &it.readers).map(|reader| format!("  read by {reader}")),
        );
    }
    more.extend((!indexes.is_empty()).then(|| format!("  indexes {}", names(indexes))));
    more.extend((!checks.is_empty()).then(|| format!("  checks {}", checks.len())));
    more.extend(tally_since.map(|_| "  tally"));
    format!("{name}  {standing}  {policy}  revision {revision}{more}")
}

fn book_line(NamedEntry { name, entry }: &NamedEntry<Book>) -> String {
    let Book {
        decimals,
        issue,
        spend,
        assets,
        keeper,
        revision,
        authority,
        dated,
        closed_through,
        unit,
    } = entry;
    let issue = match issue {
        None if authority.is_some() && assets.is_none() => "by its authority".into(),
        _ => names(issue.iter().map(|policy| json!(policy))),
    };
    let mut more: String =
        authority.iter().map(|policy| format!("  authority {}", json!(policy))).collect();
    more.extend(unit.as_ref().map(|unit| format!("  unit {unit}")));
    more.extend(dated.then_some("  dated"));
    more.extend(closed_through.map(|day| format!("  closed through {day}")));
    let assets = assets.as_ref().map(|of| format!("  assets {of}")).unwrap_or_default();
    let keeper =
        keeper.as_ref().map(|keeper| format!("  private, keeper {keeper}")).unwrap_or_default();
    format!(
        "{name}  decimals {decimals}  issue {issue}  spend {spend}{assets}{keeper}{more}  revision \
         {revision}"
    )
}

fn contract_line(NamedEntry { name, entry }: &NamedEntry<Contract>) -> String {
    let Contract { version, module, standing, policy, revision, proposal, proposed, .. } = entry;
    let proposed = proposed.as_ref().map_or(version, |update| &update.version);
    let proposed =
        proposal.map(|id| format!("  version {proposed} is proposed by {id}")).unwrap_or_default();
    let standing = word(standing);
    let functions = names(&module.functions);
    let policy = json!(policy);
    format!(
        "{name}  {standing}  version {version}  {functions}  {policy}  revision \
         {revision}{proposed}"
    )
}

fn names(all: impl IntoIterator<Item = impl ToString>) -> String {
    let names: Vec<String> = all.into_iter().map(|one| one.to_string()).collect();
    if names.is_empty() { "none".into() } else { names.join(",") }
}

impl EntryAction {
    pub fn run(self, kind: Kind) -> Result<(), Failure> {
        match self {
            Self::List(List { connect }) => block_on(async {
                let lines = list(&connect.node().await?, kind).await?;
                let mut out = say::out();
                lines.iter().try_for_each(|line| writeln!(out, "{line}"))?;
                Ok(())
            }),
            Self::Show(OfOne { connect, name }) => block_on(async {
                let key = kind.key(&name)?;
                let node = connect.node().await?;
                // Lists of record types leave out the schemas.
                let found = match &key {
                    EntryKey::RecordType(name) => {
                        record_type(&node, name).await?.map(|(_, shown)| shown)
                    }
                    _ => node.raw_entry(&key).await?,
                };
                let mut entry = match found {
                    Some(entry) => entry,
                    None => default_of(&key).ok_or_else(|| ClientError::NoEntry {
                        url: node.url().to_string(),
                        key: key.clone(),
                    })?,
                };
                if let EntryKey::User(user) = &key
                    && let Some(name) = node.display_names().await?.of(user)
                {
                    entry["display_name"] = json!(name);
                }
                // Nodes leave it out as long as it is 0, and a change must name it.
                if matches!(kind, Kind::User | Kind::Node | Kind::Organisation)
                    && entry["revision"].is_null()
                {
                    entry["revision"] = 0.into();
                }
                writeln!(say::lines(), "{entry:#}")?;
                Ok(())
            }),
            Self::History(OfOne { connect, name }) => block_on(async {
                let key = kind.key(&name)?;
                let node = connect.node().await?;
                print_history(async |query| node.history(&key, query).await).await
            }),
        }
    }
}

/// The default of a policy that every network has, for one that was never set.
fn default_of(key: &EntryKey) -> Option<Value> {
    let always = [policies::ORDERERS, policies::ORGANISATIONS, policies::POLICIES];
    let name = key.name();
    (matches!(key, EntryKey::Policy(_)) && always.contains(&name.as_str()))
        .then(|| json!({ "name": name, "policy": default_policy() }))
}

/// Prints a history, one change a line. `page` gets its first page, or the one that follows
/// another.
pub async fn print_history<F>(page: F) -> Result<(), Failure>
where
    F: AsyncFn(&HistoryQuery) -> Result<Changes<Value>, ClientError>,
{
    let mut query = HistoryQuery::default();
    loop {
        let Changes { changes, next, .. } = page(&query).await?;
        let mut out = say::out();
        changes.iter().try_for_each(|change| writeln!(out, "{}", line_of(change)))?;
        if next.is_none() {
            return Ok(());
        }
        query.after = next;
    }
}

fn line_of(change: &HistoricChange<Value>) -> String {
    let HistoricChange { height, created, id, author, endorsers, operation, value, .. } = change;
    let endorsers: Vec<String> = endorsers.iter().map(ToString::to_string).collect();
    let endorsers = if endorsers.is_empty() {
        String::new()
    } else {
        format!(" endorsed by {}", endorsers.join(", "))
    };
    let value = value.as_ref().map(|value| format!("  {}", value_text(value))).unwrap_or_default();
    format!("block {height}  {}  {author}{endorsers}  {operation}  {id}{value}", rfc3339(*created))
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::registry::MemberStatus;

    use super::*;
    use crate::fixture::{genesis, name};

    #[test]
    fn entries_are_listed_one_a_line() {
        let mut genesis = genesis();
        let user =
            User { standing: MemberStatus::Suspended, revision: 2, ..genesis.users.remove(0) };
        assert_eq!(
            user_line(&user, &DisplayNames::default()),
            "trader@Org01  suspended  admin,submitter  through none  revision 2"
        );
        assert_eq!(
            node_line(&genesis.nodes[0]),
            "node1@Org01  active  peer,orderer  at localhost:3412  revision 0"
        );
        let organisation =
            Organisation { former_ca: Some("…".into()), ..genesis.organisations.remove(0) };
        assert_eq!(
            organisation_line(&organisation),
            "Org01  active  with its former CA  revision 0"
        );
        assert!(
            policy_lines(&[]).contains(&"policies  {\"majority\":\"admin\"}  by default".into())
        );
        let trade = ListedRecordType {
            name: name("trade"),
            policy: None,
            standing: user.standing,
            revision: 3,
            keyed: None,
            indexes: vec![],
            checks: vec![],
            tally_since: None,
        };
        assert_eq!(type_line(&trade), "trade  suspended  no policy  revision 3");
        let id = genesis.id();
        let author = user.identity();
        let mut keeper = json!({
            "name": "keeper",
            "version": "1.0",
            "standing": "active",
            "policy": {"majority": "admin"},
            "revision": 2,
            "module": {
                "hash": id,
                "bytes": 1,
                "work": 1,
                "functions": ["all", "keep"],
            }, "author": author
        });
        let line_of =
            |entry: &Value| contract_line(&serde_json::from_value(entry.clone()).unwrap());
        let line = "keeper  active  version 1.0  all,keep  {\"majority\":\"admin\"}  revision 2";
        assert_eq!(line_of(&keeper), line);
        keeper["proposal"] = json!(id);
        assert_eq!(line_of(&keeper), format!("{line}  version 1.0 is proposed by {id}"));
        keeper["proposed"] = json!({"version": "1.1", "author": author});
        assert_eq!(line_of(&keeper), format!("{line}  version 1.1 is proposed by {id}"));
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
