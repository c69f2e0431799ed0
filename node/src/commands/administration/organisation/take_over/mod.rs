//! `minidlt organisation take-over`: gives an organisation, such as the keeper of a book, to a new
//! operator, without the former one's help.
//!
//! ```text
//! deposit ─▶ office: new keys ─▶ plan: the next change ─┬─ its signatures suffice ─▶ commit, and repeat
//!                                                       └─ else ─▶ a file for the members
//! ```

mod office;
mod plan;

use std::{io::Write as _, path::PathBuf};

use minidlt_client::{
    ClientError, NodeClient, Session, block_on,
    changes::{read_draft, write_draft},
    signer::Signer,
    time::now,
};
use minidlt_config::{
    network::{DEFAULT_BASE_PORT, Newcomer},
    typed,
    user::UserSettings,
};
use minidlt_protocol::{
    draft::Draft,
    governance::{AdminRequest, Change, ReplaceAdmin},
    transaction::Operation,
    types::Name,
};

use self::{
    office::Office,
    plan::{Entries, Step, Successor, next_step},
};
use super::new_admin::approve;
use crate::{
    change::{
        author::Act as _,
        commit::{submit, summary},
        lifetime::lifetime_millis,
    },
    failure::Failure,
    flags::connect::ConnectNode,
    output::to_device,
    say,
};

/// Become the operator of an organisation whose operator has left, such as a book's keeper
///
/// Creates a new admin, node, CA and archive key, and replaces the former ones on the ledger. Run it as an admin
/// of another member with a vote. Where the members must agree, it writes DIR/change.json for them
/// to endorse, and exits with 0; then run it again.
#[derive(Debug, clap::Args)]
pub struct TakeOver {
    #[command(flatten)]
    connect: ConnectNode,
    /// The organisation
    #[arg(value_name = "NAME")]
    organisation: Name,
    /// The new operator's directory, which the first run creates
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// What the members hold of the organisation: ca.crt and ca.key
    #[arg(long, value_name = "DIR")]
    deposit: PathBuf,
    /// Host name or IP address at which users and other nodes reach the new node
    #[arg(long, value_name = "HOST")]
    host: String,
    /// The node's API port; the next two are its peer and health ports
    #[arg(long, value_name = "PORT", default_value_t = DEFAULT_BASE_PORT)]
    base_port: u16,
    /// The new admin's name, which may be that of a former user
    #[arg(long, value_name = "NAME", default_value = "operator")]
    admin: Name,
}

impl TakeOver {
    pub fn run(self) -> Result<(), Failure> {
        let office = Office {
            directory: self.dir.clone(),
            organisation: self.organisation.clone(),
            admin: self.admin.clone(),
        };
        block_on(async {
            // The former operator's node would see each change early, and could hide its spares.
            let mut session = self.connect.session()?;
            session.own_node().await?;
            let node = session.first_for_change().await?.0;
            if !office.exists() {
                let entries = self.entries(&node).await?;
                office.create(self.newcomer(&session), &session.user.genesis, &entries)?;
            }
            self.advance(&office, &session, &node).await
        })
    }

    fn newcomer(&self, session: &Session) -> Newcomer {
        Newcomer {
            network: session.user.genesis.network.clone(),
            nodes: 0,
            organisation: self.organisation.clone(),
            host: self.host.clone(),
            base_port: self.base_port,
        }
    }

    async fn entries(&self, node: &NodeClient) -> Result<Entries, ClientError> {
        let name = &self.organisation;
        let mut organisations = node.organisations().await?.into_iter();
        let Some(organisation) =
            organisations.find(|one| one.name == *name && one.host().is_none())
        else {
            return Err(ClientError::Usage(format!(
                "{name} is not a member with nodes of its own"
            )));
        };

        let mut entries =
            Entries { organisation, users: node.users().await?, nodes: node.nodes().await? };
        entries.users.retain(|user| user.organisation == *name);
        entries.nodes.retain(|node| node.organisation == *name);
        Ok(entries)
    }

    /// Commits changes until one needs the members, or none is left.
    async fn advance(
        &self,
        office: &Office,
        session: &Session,
        node: &NodeClient,
    ) -> Result<(), Failure> {
        let successor = office.successor()?;
        let admin = office.user()?;
        let lifetime = lifetime_millis(None, true, session).await?;
        loop {
            let entries = self.entries(node).await?;
            let mut draft = match next_step(&entries, &successor) {
                Step::Appoint => {
                    let change = self.appointment(&entries, &successor, session)?;
                    sign(change, &session.user, lifetime)?
                }
                Step::Change(change) => sign(*change, &admin, lifetime)?,
                Step::Done => return self.print_last_steps(office),
            };
            if let Ok(endorsed) = read_draft(&office.draft(), &session.user.network)
                && endorsed.body.expires > now()
                && has_same_effect(&endorsed.body.operation, &draft.body.operation)
            {
                draft = endorsed;
            }

            let signatures = node.explain(&draft).await?;
            if !signatures.met {
                ask_members(office, &draft, &successor, node).await?;
                say::note(format_args!("it waits for {}", signatures.waits_for));
                return Ok(());
            }
            if let Err(failure) = submit(std::slice::from_ref(node), &draft, &[]).await {
                say::note(
                    "if the former operator has taken this name or address, or revoked this node, \
                     begin again with another --dir, and another --admin or --base-port",
                );
                return Err(failure);
            }
        }
    }

    fn appointment(
        &self,
        entries: &Entries,
        successor: &Successor,
        session: &Session,
    ) -> Result<Change, Failure> {
        let request = AdminRequest {
            network: session.user.network,
            revision: entries.organisation.revision,
            admin: successor.admin.clone(),
            public_key: successor.admin_key,
        };
        let replace = ReplaceAdmin { certificate: approve(&request, &self.deposit)?, request };
        replace.check(&entries.organisation.ca, now()).map_err(Failure::usage)?;
        Ok(Change::ReplaceAdmin(replace.into()))
    }

    fn print_last_steps(&self, office: &Office) -> Result<(), Failure> {
        let node = typed(&office.node());
        let admin = typed(&office.admin());
        let mut out = say::lines();
        writeln!(out, "{} is yours; its former users and nodes are suspended", self.organisation)?;
        writeln!(
            out,
            "1. restore its node: minidlt rebuild {node} --from ARCHIVE --private-key archive.key \
             --as {admin}"
        )?;
        writeln!(out, "   ignore its warnings that the node's key and CA were different before")?;
        writeln!(out, "2. start it: minidlt start {node}")?;
        writeln!(out, "3. give the members a copy of {}, for their deposit", typed(&office.ca()))?;
        Ok(())
    }
}

fn sign(change: Change, user: &UserSettings, lifetime_millis: u64) -> Result<Draft, Failure> {
    let signed = Signer::new(user, lifetime_millis)?.sign_operation(change.operation(), now());
    signed.and_then(|signed| Draft::of(signed.bytes, &user.network)).map_err(Failure::usage)
}

/// Each approval by a CA is another certificate, so only its request counts.
fn has_same_effect(one: &Operation, other: &Operation) -> bool {
    let (Operation::Change(one), Operation::Change(other)) = (one, other) else { return false };
    match (&**one, &**other) {
        (Change::ReplaceAdmin(one), Change::ReplaceAdmin(other)) => one.request == other.request,
        _ => one == other,
    }
}

/// It is a file, because the former operator would see a proposal, and could void it.
async fn ask_members(
    office: &Office,
    draft: &Draft,
    successor: &Successor,
    node: &NodeClient,
) -> Result<(), Failure> {
    write_draft(draft, &office.draft(), to_device)?;
    let done = summary(std::slice::from_ref(node), &draft.body.operation).await;
    let file = typed(&office.draft());
    writeln!(
        say::out(),
        "{}: to be {}; have {file} endorsed, and run this again",
        done.whom,
        done.what
    )?;
    say::note(format_args!("the members' admins run: minidlt endorse {file}"));
    say::note(format_args!("tell them the new admin's key, by phone: {}", successor.admin_key));
    Ok(())
}
