//! Shared by all commands that change members or policies. A change is signed. Then it is either submitted and followed
//! until it is decided, or written to a file for others to endorse.

use std::{
    io::Write as _,
    path::{Path, PathBuf},
    slice,
    time::Duration,
};

use minidlt_config::user::UserSettings;
use minidlt_protocol::{
    contract::{ContractChange, Invoke, Returned},
    draft::Draft,
    governance::{Change, ChangeNode, RemoveOrganisation},
    limits::MAX_LIFETIME_MILLIS,
    private::CustodyChange,
    registry::{EntryKey, NodeRole, Role, SignerRole},
    state::ExecutionResult,
    transaction::Operation,
    types::{Hash, Height, Identity},
};
use thiserror::Error;

use super::{Failure, proposals::propose, submit::lifetime};
use crate::{
    client::{
        ClientError, NodeClient,
        answers::{Explained, ExplainedRefusal, TransactionOutcome, one_line},
        changes::{Done, UNSIGNED, Undecided, advice, check_beside, check_ca, decide, find, revision, write_new_draft},
        connect::{ConnectNode, Session},
        run::block_on,
        submission::Signer,
    },
    interrupt::{Interrupts, Signal},
    say,
    time::now,
};

/// How long a change may wait for its commit, if the user gives no time.
const LIFETIME: Duration = Duration::from_secs(3_600);
/// The same for a change that others endorse first: the longest possible time, because people need time.
const LIFETIME_OF_PEOPLE: Duration = Duration::from_millis(MAX_LIFETIME_MILLIS);

/// The kinds of a refusal because of missing endorsements.
const LACKS_ENDORSEMENTS: [&str; 2] = ["policy-not-met", "private-not-held"];

/// Who makes a change, and what to do with it once it is signed. `C` are the flags that name the user and the nodes.
#[derive(Debug, clap::Args)]
pub struct Author<C: clap::Args = ConnectNode> {
    #[command(flatten)]
    pub connect: C,
    #[command(flatten)]
    how: How,
}

impl<C: clap::Args + Into<ConnectNode>> Author<C> {
    /// Whether others endorse the transaction before it is submitted.
    pub fn asks_others(&self) -> bool {
        self.how.asks_others()
    }

    /// Makes a transaction. `act` builds what it does from what the asked node knows.
    pub fn make<A: Act>(self, act: impl AsyncFnOnce(&NodeClient) -> Result<A, ClientError>) -> Result<(), Failure> {
        self.make_if_needed(async |node| act(node).await.map(Some))
    }

    /// The same, where `act` may find that nothing is left to do.
    pub fn make_if_needed<A: Act>(
        self,
        act: impl AsyncFnOnce(&NodeClient) -> Result<Option<A>, ClientError>,
    ) -> Result<(), Failure> {
        let (connect, how): (ConnectNode, How) = (self.connect.into(), self.how);
        block_on(async {
            let session = connect.session()?;
            let (node, _) = session.first_to_sign_for().await?;
            let Some(act) = act(&node).await? else { return Ok(()) };
            how.carry_out(session, &node, act.operation()).await
        })
    }

    /// Changes an existing entry. The change names the entry's revision.
    pub fn change<A: Act>(self, key: EntryKey, change: impl FnOnce(u64) -> A) -> Result<(), Failure> {
        self.make(async |node| Ok(change(revision(node, &key).await?)))
    }

    /// Writes a change to a file without asking a node, for a user whom no node trusts any more.
    pub fn change_unasked(self, change: Change) -> Result<(), Failure> {
        let (connect, how): (ConnectNode, How) = (self.connect.into(), self.how);
        let user = connect.session()?.user;
        let operation = change.operation();
        check_beside(&operation, &[]).map_err(Failure::usage)?;
        let draft = how.sign(user, operation)?;
        how.out.as_ref().map_or(Ok(()), |path| block_on(write(&draft, path, &[])))
    }
}

/// What to do with a change once it is signed.
#[derive(Debug, clap::Args)]
struct How {
    /// Write the transaction to FILE, to be endorsed and sent, and submit nothing
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Let the transaction wait at the nodes until all who must sign it have signed: see minidlt proposals
    #[arg(long, conflicts_with = "out")]
    propose: bool,
    /// Let the transaction expire if it is not committed within this time, such as 30m, at most 24h [default: 1h, or
    /// 24h with --out or --propose]
    #[arg(long, value_name = "TIME", value_parser = lifetime)]
    lifetime: Option<Duration>,
}

impl How {
    fn asks_others(&self) -> bool {
        self.propose || self.out.is_some()
    }

    async fn carry_out(self, session: Session, node: &NodeClient, operation: Operation) -> Result<(), Failure> {
        check_ca(&operation, node).await?;
        // Who approves a contract has seen what is proposed: its id is given.
        if let Some(advice) = advice(&operation).filter(|_| matches!(operation, Operation::Change(_))) {
            say::note(advice);
        }
        warn_if_cut_off(&operation, node).await;
        let draft = self.sign(session.user, operation)?;
        match &self.out {
            Some(path) => {
                // The file is written all the same, also if the node does not say.
                match node.explain(&draft.to_json()).await {
                    Ok(Explained { refusal: Some(refusal), .. }) => warn_if_hopeless(&refusal),
                    // Such as a schema that no node takes. A token signs later.
                    Err(error @ ClientError::Refused { .. })
                        if !error.is_transient() && draft.signed.signature != UNSIGNED =>
                    {
                        say::warn(error);
                    }
                    _ => {}
                }
                write(&draft, path, slice::from_ref(node)).await
            }
            None if self.propose => propose(&session.nodes, node, &draft).await,
            None => submit(&session.nodes, &draft).await,
        }
    }

    fn sign(&self, user: UserSettings, operation: Operation) -> Result<Draft, Failure> {
        let (network, now) = (user.network, now());
        let lifetime = self.lifetime.unwrap_or(if self.asks_others() { LIFETIME_OF_PEOPLE } else { LIFETIME });
        let millis = u64::try_from(lifetime.as_millis()).unwrap_or(MAX_LIFETIME_MILLIS);
        let signer = if self.out.is_some() { Signer::to_file(&user, millis) } else { Signer::new(&user, millis) };
        let prepared = signer?.sign_operation(operation, now);
        prepared.and_then(|prepared| Draft::of(prepared.bytes, &network)).map_err(Failure::usage)
    }
}

/// Warns if the asked node will not learn of the block that suspends it. A node that votes decides that block itself.
pub async fn warn_if_cut_off(operation: &Operation, node: &NodeClient) {
    let Some(asked) = node.identity().filter(|asked| suspends(operation, asked)) else { return };
    let entry = find(node, &EntryKey::Node(asked)).await.ok().flatten().unwrap_or_default();
    if entry["roles"].as_array().is_some_and(|roles| roles.iter().all(|role| role != "orderer")) {
        say::warn(
            "this command asks the very node that the change cuts off, which does not learn of it: end it when it waits, and \
             look through another node what became of it",
        );
    }
}

/// Whether a change suspends or revokes this node, or removes its organisation.
fn suspends(operation: &Operation, asked: &Identity) -> bool {
    let Operation::Change(change) = operation else { return false };
    match &**change {
        Change::ChangeNode(ChangeNode { node, standing, .. }) => {
            node == asked && standing.is_some_and(|standing| !standing.is_active())
        }
        Change::RemoveOrganisation(RemoveOrganisation { organisation, .. }) => *organisation == asked.organisation,
        _ => false,
    }
}

/// What a transaction does to an entry of the ledger or with it.
pub trait Act {
    fn operation(self) -> Operation;
}

impl Act for Change {
    fn operation(self) -> Operation {
        Operation::Change(self.into())
    }
}

impl Act for ContractChange {
    fn operation(self) -> Operation {
        Operation::Contract(self.into())
    }
}

impl Act for Invoke {
    fn operation(self) -> Operation {
        Operation::Invoke(self.into())
    }
}

impl Act for CustodyChange {
    fn operation(self) -> Operation {
        Operation::Custody(self.into())
    }
}

/// Why a submitted change has no effect.
#[derive(Debug, Error)]
enum NotDone {
    #[error("{whom} is not {what}: block {height} has it as failed: {reason}")]
    Failed { whom: String, what: &'static str, height: Height, reason: String },
    #[error("{whom} is not {what}: {reason}")]
    Undone { whom: String, what: &'static str, reason: String },
    #[error(
        "{error}; transaction {id} may be committed all the same: see with minidlt receipt {id} before you repeat this"
    )]
    Unheard { error: Box<ClientError>, id: Hash },
    #[error("interrupted by {signal}: transaction {id} is undecided, it may yet be committed")]
    Interrupted { signal: Signal, id: Hash },
}

/// Warns of a refusal that endorsements cannot prevent, before others endorse the transaction. This is no error, because
/// the reason may be gone by the time it is sent.
pub fn warn_if_hopeless(ExplainedRefusal { kind, detail }: &ExplainedRefusal) {
    if !LACKS_ENDORSEMENTS.contains(&kind.as_str()) {
        say::warn(format_args!("it would be refused now: {detail}"));
    }
}

/// What is to be done with a transaction's file.
pub fn next_step(draft: &Draft) -> String {
    match draft.signed.signature {
        UNSIGNED => format!("signed by the token of {}: minidlt endorse --help", draft.body.author),
        _ => "endorsed".into(),
    }
}

async fn write(draft: &Draft, path: &Path, nodes: &[NodeClient]) -> Result<(), Failure> {
    write_new_draft(draft, path, nodes).await?;
    let done = Done::from(&draft.body.operation);
    writeln!(say::out(), "{}: to be {}; have {} {}", done.whom, done.what, path.display(), next_step(draft))?;
    Ok(())
}

/// The revision of an entry; `None` if it does not exist.
pub async fn revision_if_there(node: &NodeClient, key: &EntryKey) -> Result<Option<u64>, ClientError> {
    let entry = find(node, key).await?;
    Ok(entry.map(|entry| entry["revision"].as_u64().unwrap_or_default()))
}

/// Submits a transaction, and waits until it is decided.
pub async fn submit(nodes: &[NodeClient], draft: &Draft) -> Result<(), Failure> {
    let mut interrupts = Interrupts::listen()?;
    let bytes = draft.to_bytes();
    let fate = tokio::select! {
        fate = decide(nodes, &bytes) => fate.map_err(|undecided| unheard(undecided, draft.id))?,
        signal = interrupts.next() => {
            return Err(Failure::interrupted(signal, NotDone::Interrupted { signal, id: draft.id }));
        }
    };
    let line = described(Done::from(&draft.body.operation), fate).map_err(Failure::failed)?;
    let standing = match &draft.body.operation {
        Operation::Contract(change) => standing(nodes, change, &draft.id).await,
        _ => String::new(),
    };
    let line = format!("{line}{standing}");
    // It is done. Who sees this fail must know that before repeating it.
    writeln!(say::out(), "{line}").inspect_err(|_| say::note(&line))?;
    Ok(())
}

fn unheard(Undecided { error, may_be_taken }: Undecided, id: Hash) -> Failure {
    match may_be_taken {
        true => Failure::failed(NotDone::Unheard { error: error.into(), id }),
        false => error.into(),
    }
}

/// Says whether a contract is in force after this transaction deployed or updated it, and if not, what to do. Empty if
/// no node answers.
async fn standing(nodes: &[NodeClient], change: &ContractChange, id: &Hash) -> String {
    let (name, before) = match change {
        ContractChange::Deploy(deploy) => (&deploy.name, None),
        ContractChange::Update(update) => (&update.name, Some(update.revision)),
        _ => return String::new(),
    };
    for node in nodes {
        let Ok(Some(entry)) = find(node, &EntryKey::Contract(name.clone())).await else { continue };
        if entry["proposal"] == id.to_string() {
            return format!(
                ", proposed and not in force yet; to approve it: minidlt contract approve {name} {id}; where several have \
                 to sign, add --propose"
            );
        }
        // A node that does not have the block yet shows the contract as it was.
        if entry["standing"] != "proposed" && entry["revision"].as_u64() > before {
            return ", in force".into();
        }
    }
    String::new()
}

/// Prints what became of a transaction.
pub fn print_fate(operation: &Operation, fate: TransactionOutcome) -> Result<(), Failure> {
    let line = described(Done::from(operation), fate).map_err(Failure::failed)?;
    writeln!(say::out(), "{line}")?;
    Ok(())
}

fn described(done: Done, fate: TransactionOutcome) -> Result<String, NotDone> {
    let Done { whom, what } = done;
    let undecided = || "the node does not say why".to_owned();
    match (fate.height, fate.result) {
        (Some(height), Some(ExecutionResult::Ok)) => Ok(format!("{whom} {what} in block {height}")),
        (Some(height), Some(ExecutionResult::Returned(Returned { result, .. }))) if result.is_empty() => {
            Ok(format!("{whom} {what} in block {height}"))
        }
        (Some(height), Some(ExecutionResult::Returned(Returned { result, .. }))) => {
            Ok(format!("{whom} {what} in block {height}: {}", one_line(&result)))
        }
        (Some(height), Some(ExecutionResult::Failed { reason })) => Err(NotDone::Failed { whom, what, height, reason }),
        _ => Err(NotDone::Undone { whom, what, reason: fate.detail.or(fate.reason).unwrap_or_else(undecided) }),
    }
}

/// Parses a user's role.
pub fn user_role(text: &str) -> Result<Role, String> {
    match text.parse().map_err(|error: minidlt_protocol::registry::UnknownRole| error.to_string())? {
        SignerRole::User(role) => Ok(role),
        SignerRole::Node(_) => Err(format!("{text} is a node's role, not a user's")),
    }
}

/// Parses a node's role.
pub fn node_role(text: &str) -> Result<NodeRole, String> {
    match text.parse().map_err(|error: minidlt_protocol::registry::UnknownRole| error.to_string())? {
        SignerRole::Node(role) => Ok(role),
        SignerRole::User(_) => Err(format!("{text} is a user's role, not a node's, which are peer and orderer")),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn described(fate: serde_json::Value) -> Result<String, String> {
        let done = Done { whom: "user x@Org01".into(), what: "enrolled" };
        let fate: TransactionOutcome = serde_json::from_value(fate).unwrap();
        super::described(done, fate).map_err(|error| error.to_string())
    }

    #[test]
    fn change_succeeds_only_if_it_took_effect() {
        let id = "0".repeat(64);
        let committed = |result| json!({"id": id, "status": "committed", "height": 7, "position": 0, "result": result});
        assert_eq!(described(committed(json!({"status": "ok"}))).unwrap(), "user x@Org01 enrolled in block 7");
        assert_eq!(
            described(committed(json!({"status": "failed", "reason": "it is stale"}))).unwrap_err(),
            "user x@Org01 is not enrolled: block 7 has it as failed: it is stale"
        );
        let returned = |result| committed(json!({"status": "returned", "result": result, "events": [], "fuel": 9}));
        assert_eq!(described(returned("[1,\n2]")).unwrap(), "user x@Org01 enrolled in block 7: [1,\\n2]");
        assert_eq!(described(returned("")).unwrap(), "user x@Org01 enrolled in block 7");
        let dumped = json!({"id": id, "status": "dumped", "reason": "not-seen", "detail": "no block held it"});
        assert_eq!(described(dumped).unwrap_err(), "user x@Org01 is not enrolled: no block held it");
        let rejected = json!({"id": id, "status": "rejected", "kind": "stale-revision", "reason": "it is stale"});
        assert_eq!(described(rejected).unwrap_err(), "user x@Org01 is not enrolled: it is stale");
    }

    #[test]
    fn removal_of_an_organisation_cuts_off_its_nodes() {
        let remove = RemoveOrganisation { organisation: "Org05".parse().unwrap(), revision: 1 };
        let remove = Operation::Change(Change::RemoveOrganisation(remove).into());
        let [own, other] = ["node4@Org05", "node0@Org01"].map(|node| suspends(&remove, &node.parse().unwrap()));
        assert!(own && !other);
    }

    #[test]
    fn roles_of_users_and_nodes_are_not_mixed() {
        assert_eq!(user_role("auditor"), Ok(Role::Auditor));
        assert_eq!(node_role("orderer"), Ok(NodeRole::Orderer));
        assert_eq!(user_role("peer").unwrap_err(), "peer is a node's role, not a user's");
        assert!(node_role("admin").unwrap_err().ends_with("which are peer and orderer"));
        assert!(user_role("chief").unwrap_err().starts_with("\"chief\" is not a role; roles are admin, "));
    }
}
