//! Signs a change. Then it is submitted, proposed, or written to a file for others to endorse.

use std::{
    io::Write as _,
    path::{Path, PathBuf},
    slice,
    time::Duration,
};

use minidlt_client::{
    ClientError, NodeClient, Session,
    api::attachments::AttachmentFile,
    block_on,
    changes::{advice, check_beside, check_ca, write_new_draft},
    proposals::Proposer,
    signer::{Signer, UNSIGNED},
    time::now,
};
use minidlt_protocol::{
    contract::{ContractChange, Invoke},
    draft::Draft,
    governance::{Change, ChangeNode, RemoveOrganisation},
    private::CustodyChange,
    registry::{EntryKey, NodeRole},
    transaction::Operation,
    types::{Hash, Identity},
};
use minidlt_wire::PolicyReport;

use super::{
    commit::{propose, submit, summary, warn_if_hopeless, warn_of_refusal},
    impact,
    lifetime::lifetime_millis,
};
use crate::{
    failure::Failure,
    flags::{connect::ConnectNode, values::lifetime},
    output::to_device,
    say,
};

/// Who makes a change, and what to do with it once it is signed. `C` are the flags that name the
/// user and the nodes.
#[derive(Debug, clap::Args)]
pub struct Author<C: clap::Args = ConnectNode> {
    #[command(flatten)]
    pub connect: C,
    #[command(flatten)]
    pub how: Delivery,
}

impl<C: clap::Args + Into<ConnectNode>> Author<C> {
    /// Whether others endorse the transaction before it is submitted.
    pub fn asks_others(&self) -> bool {
        self.how.asks_others()
    }

    /// Makes a transaction. `act` builds what it does from what the asked node knows.
    pub fn make<A: Act>(
        self,
        act: impl AsyncFnOnce(&NodeClient) -> Result<A, ClientError>,
    ) -> Result<(), Failure> {
        self.make_if_needed(async |node| act(node).await.map(Some))
    }

    /// Makes a transaction, unless `act` finds that nothing is left to do. `act` builds the
    /// operation from what the asked node knows.
    pub fn make_if_needed<A: Act>(
        self,
        act: impl AsyncFnOnce(&NodeClient) -> Result<Option<A>, ClientError>,
    ) -> Result<(), Failure> {
        let connect: ConnectNode = self.connect.into();
        let how: Delivery = self.how;
        block_on(async {
            let session = connect.session()?;
            let (node, _) = session.first_for_change().await?;
            let Some(act) = act(&node).await? else { return Ok(()) };
            how.carry_out(session, &node, act.operation()).await
        })
    }

    /// Changes an existing entry. The change names the entry's revision.
    pub fn change<A: Act>(
        self,
        key: EntryKey,
        change: impl FnOnce(u64) -> A,
    ) -> Result<(), Failure> {
        self.make(async |node| match node.revision(&key).await? {
            Some(revision) => Ok(change(revision)),
            None => Err(ClientError::NoEntry { url: node.url().to_string(), key }),
        })
    }

    /// Writes a change to a file without asking a node, for a user whom no node trusts any more.
    pub fn change_unasked(self, change: Change) -> Result<(), Failure> {
        let connect: ConnectNode = self.connect.into();
        let how: Delivery = self.how;
        let session = connect.session()?;
        let operation = change.operation();
        check_beside(&operation, &[]).map_err(Failure::usage)?;
        let Some(path) = &how.out else { return Ok(()) };
        block_on(async { write(&how.sign(&session, operation).await?, path, &[]).await })
    }
}

/// What to do with a change once it is signed.
#[derive(Debug, clap::Args)]
pub struct Delivery {
    /// Write the transaction to FILE for `minidlt endorse` and `minidlt send`, instead of
    /// submitting it
    #[arg(long, value_name = "FILE", help_heading = "Signing")]
    out: Option<PathBuf>,
    /// Create a proposal, which is submitted once everyone required has signed; see
    /// `minidlt proposals`
    #[arg(long, conflicts_with = "out", help_heading = "Signing")]
    propose: bool,
    /// Replace this earlier proposal of yours; signers are shown what changed
    #[arg(long, value_name = "ID", requires = "propose", help_heading = "Signing")]
    replaces: Option<Hash>,
    /// Time after which an uncommitted transaction expires, such as 30m [default: 1h, or 14d with
    /// --out or --propose]
    ///
    /// The maximum is 90d, or 24h before rules version 3.
    #[arg(long, value_name = "TIME", value_parser = lifetime, help_heading = "Signing")]
    lifetime: Option<Duration>,
    /// Those that the transaction names.
    #[arg(skip)]
    pub files: Vec<AttachmentFile>,
}

impl Delivery {
    /// Writes to this file, or else submits.
    pub fn to(out: Option<PathBuf>) -> Self {
        Self { out, propose: false, replaces: None, lifetime: None, files: Vec::new() }
    }

    pub fn asks_others(&self) -> bool {
        self.propose || self.out.is_some()
    }

    pub fn writes_file(&self) -> bool {
        self.out.is_some()
    }

    /// Whether signing an equal proposal that already waits does what was asked.
    pub fn may_sign_equal(&self) -> bool {
        self.propose && self.replaces.is_none()
    }

    pub async fn carry_out(
        self,
        session: Session,
        node: &NodeClient,
        operation: Operation,
    ) -> Result<(), Failure> {
        let draft = self.prepare(&session, node, operation).await?;
        self.deliver(&session, node, &draft).await
    }

    /// Tells the user what an operation entails, and signs it.
    pub async fn prepare(
        &self,
        session: &Session,
        node: &NodeClient,
        operation: Operation,
    ) -> Result<Draft, Failure> {
        check_ca(&operation, node).await?;
        // Who approves a contract has seen what is proposed: its id is given. Who purges has named
        // the record.
        if let Some(advice) = advice(&operation)
            .filter(|_| !matches!(operation, Operation::Contract(_) | Operation::Custody(_)))
        {
            say::note(advice);
        }
        warn_if_cut_off(&operation, node).await;
        impact::note(&operation, session).await;
        self.sign(session, operation).await
    }

    pub async fn deliver(
        &self,
        session: &Session,
        node: &NodeClient,
        draft: &Draft,
    ) -> Result<(), Failure> {
        match &self.out {
            Some(path) => {
                // The file is written all the same, also if the node does not say.
                match node.explain(draft).await {
                    Ok(PolicyReport { refusal: Some(refusal), .. }) => warn_if_hopeless(&refusal),
                    // Such as a schema that no node takes. A token signs later.
                    Err(error @ ClientError::Refused { .. })
                        if !error.is_transient() && draft.signed.signature != UNSIGNED =>
                    {
                        warn_of_refusal(error);
                    }
                    _ => {}
                }
                write(draft, path, slice::from_ref(node)).await
            }
            None if self.propose => {
                propose(
                    &Proposer { session, node, attached: &self.files, replaces: self.replaces },
                    draft,
                )
                .await
            }
            None => submit(&session.nodes, draft, &self.files).await,
        }
    }

    pub async fn lifetime_millis(&self, session: &Session) -> Result<u64, ClientError> {
        lifetime_millis(self.lifetime, self.asks_others(), session).await
    }

    pub async fn signer(&self, session: &Session) -> Result<Signer, ClientError> {
        let user = &*session.user;
        let millis = self.lifetime_millis(session).await?;
        if self.out.is_some() {
            Signer::to_file(user, millis, &say::notices())
        } else {
            Signer::new(user, millis)
        }
    }

    async fn sign(&self, session: &Session, operation: Operation) -> Result<Draft, Failure> {
        let prepared = self.signer(session).await?.sign_operation(operation, now());
        prepared
            .and_then(|prepared| Draft::of(prepared.bytes, &session.user.network))
            .map_err(Failure::usage)
    }
}

/// Warns if the asked node will not learn of the block that suspends it. A node that votes decides
/// that block itself.
pub async fn warn_if_cut_off(operation: &Operation, node: &NodeClient) {
    let Some(asked) = node.identity().filter(|asked| suspends(operation, asked)) else { return };
    let entry =
        node.nodes().await.unwrap_or_default().into_iter().find(|one| one.identity() == asked);
    if entry.is_some_and(|entry| !entry.roles.contains(&NodeRole::Orderer)) {
        say::warn(
            "this change disconnects the node that this command uses, so it will not report the \
             result: interrupt the command when it waits, and check the result on another node",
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
        Change::RemoveOrganisation(RemoveOrganisation { organisation, .. }) => {
            *organisation == asked.organisation
        }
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

/// What is to be done with a transaction's file.
pub fn next_step(draft: &Draft) -> String {
    match draft.signed.signature {
        UNSIGNED => format!("signed by the token of {}: minidlt endorse --help", draft.body.author),
        _ => "endorsed".into(),
    }
}

async fn write(draft: &Draft, path: &Path, nodes: &[NodeClient]) -> Result<(), Failure> {
    write_new_draft(draft, path, nodes, to_device).await?;
    let done = summary(nodes, &draft.body.operation).await;
    writeln!(
        say::out(),
        "{}: to be {}; have {} {}",
        done.whom,
        done.what,
        path.display(),
        next_step(draft)
    )?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removal_of_an_organisation_cuts_off_its_nodes() {
        let remove = RemoveOrganisation { organisation: "Org05".parse().unwrap(), revision: 1 };
        let remove = Operation::Change(Change::RemoveOrganisation(remove).into());
        let [own, other] =
            ["node4@Org05", "node0@Org01"].map(|node| suspends(&remove, &node.parse().unwrap()));
        assert!(own && !other);
    }
}
