//! `minidlt organisation`: lists the organisations on the ledger, and changes them.

mod admit;
mod new_admin;
mod recovery_key;
mod take_over;

use std::path::PathBuf;

use minidlt_client::changes::certificate;
use minidlt_protocol::{
    governance::{
        AddOrganisation, Change, ChangeOrganisation, FirstAdmin, RemoveOrganisation, SetVote,
    },
    registry::{EntryKey, Role},
    types::{Identity, Name},
};

use self::{
    admit::Admit,
    new_admin::{RequestAdmin, SubmitRequest},
    recovery_key::ReplaceRecoveryKey,
};
use crate::{
    change::author::Author,
    entries::{EntryAction, Kind},
    failure::Failure,
    flags::{
        connect::{Connect, ConnectNode},
        keys::public_key,
        user::UserFlag,
        values::user_role,
    },
};

/// Add, remove and list organisations, and change their CAs
#[derive(Debug, clap::Args)]
pub struct OrganisationCommand {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    Admit(Admit),
    Add(Add),
    ChangeCa(ChangeCa),
    RequestAdmin(RequestAdmin),
    ReplaceAdmin(SubmitRequest),
    ReplaceRecoveryKey(ReplaceRecoveryKey),
    TakeOver(take_over::TakeOver),
    /// Stop trusting an organisation's former CA
    DropFormerCa(OfOne),
    /// Remove an organisation permanently, revoke all its members and freeze its balances
    Remove(OfOne),
    /// Count an organisation in majorities
    GrantVote(OfOne),
    /// Leave an organisation out of majorities
    RevokeVote(OfOne),
    #[command(flatten)]
    Entry(EntryAction),
}

/// Add an organisation with its first admin, who enrols its nodes and users
#[derive(Debug, clap::Args)]
struct Add {
    #[command(flatten)]
    author: Author<ConnectBesideCa>,
    /// The new organisation's name
    #[arg(value_name = "NAME")]
    organisation: Name,
    /// The organisation's CA certificate, in PEM format
    #[arg(long, value_name = "FILE")]
    ca: PathBuf,
    /// The first admin's name, without the organisation
    #[arg(long, value_name = "NAME")]
    admin: Name,
    /// The first admin's public signing key, as hexadecimal or a PEM file; if the file has a
    /// private key, only its public part is used
    #[arg(long, value_name = "FILE|HEX")]
    admin_key: String,
    /// The first admin's roles in addition to admin
    #[arg(
        long,
        value_name = "ROLE,…",
        value_delimiter = ',',
        value_parser = user_role,
        default_value = "userinvoker,nodeinvoker"
    )]
    admin_roles: Vec<Role>,
    /// Nodes through which the first admin submits until the organisation has its own
    #[arg(long, value_name = "NODE@ORGANISATION,…", value_delimiter = ',')]
    admin_gateways: Vec<Identity>,
}

/// Change an organisation's CA; the former CA remains trusted until it is dropped
#[derive(Debug, clap::Args)]
struct ChangeCa {
    #[command(flatten)]
    author: Author<ConnectBesideCa>,
    /// The organisation's name
    #[arg(value_name = "NAME")]
    organisation: Name,
    /// The new CA certificate, in PEM format
    #[arg(long, value_name = "FILE")]
    ca: PathBuf,
    /// Work offline, using this as the organisation's current revision; requires --out
    ///
    /// Use this if no node trusts your certificate any more. Another member can look up the
    /// revision for you.
    #[arg(long, value_name = "N", requires = "out")]
    revision: Option<u64>,
}

#[derive(Debug, clap::Args)]
struct OfOne {
    #[command(flatten)]
    author: Author,
    /// The organisation's name
    #[arg(value_name = "NAME")]
    organisation: Name,
}

/// The flags that name the user and the nodes, for commands in which `--ca` means something else.
#[derive(Debug, clap::Args)]
struct ConnectBesideCa {
    #[command(flatten)]
    user: UserFlag,
    /// Trust the CAs in this PEM file for all nodes, like --ca in other commands
    #[arg(long, value_name = "FILE", help_heading = "Connection")]
    trust: Option<PathBuf>,
    /// Connect to this node, https://HOST:PORT [default: the first reachable node in user.yaml]
    #[arg(long, value_name = "URL", help_heading = "Connection")]
    node: Option<String>,
}

impl From<ConnectBesideCa> for ConnectNode {
    fn from(ConnectBesideCa { user, trust, node }: ConnectBesideCa) -> Self {
        Self { connect: Connect { user, ca: trust }, node }
    }
}

impl OrganisationCommand {
    pub fn run(self) -> Result<(), Failure> {
        match self.action {
            Action::Admit(admit) => admit.run(),
            Action::GrantVote(of) => of.set_vote(true),
            Action::RevokeVote(of) => of.set_vote(false),
            Action::RequestAdmin(request) => request.run(),
            Action::ReplaceAdmin(replace) => replace.run(),
            Action::ReplaceRecoveryKey(replace) => replace.run(),
            Action::Add(add) => add.run(),
            Action::ChangeCa(change) => change.run(),
            Action::TakeOver(take_over) => take_over.run(),
            Action::DropFormerCa(of) => of.change(|organisation, revision| {
                Change::ChangeOrganisation(ChangeOrganisation { organisation, revision, ca: None })
            }),
            Action::Remove(of) => of.change(|organisation, revision| {
                Change::RemoveOrganisation(RemoveOrganisation { organisation, revision })
            }),
            Action::Entry(action) => action.run(Kind::Organisation),
        }
    }
}

impl Add {
    fn run(self) -> Result<(), Failure> {
        let admin = FirstAdmin {
            name: self.admin,
            public_key: public_key(&self.admin_key)?,
            roles: self.admin_roles.into_iter().collect(),
            gateways: self.admin_gateways.into_iter().collect(),
        };
        let add =
            AddOrganisation { organisation: self.organisation, ca: certificate(&self.ca)?, admin };
        self.author.make(async |_| Ok(Change::AddOrganisation(add)))
    }
}

impl ChangeCa {
    fn run(self) -> Result<(), Failure> {
        let Self { author, organisation, ca, revision } = self;
        let key = EntryKey::Organisation(organisation.clone());
        let ca = Some(certificate(&ca)?);
        let change = |revision| {
            Change::ChangeOrganisation(ChangeOrganisation { organisation, revision, ca })
        };
        match revision {
            Some(revision) => author.change_unasked(change(revision)),
            None => author.change(key, change),
        }
    }
}

impl OfOne {
    fn set_vote(self, votes: bool) -> Result<(), Failure> {
        self.change(|organisation, revision| {
            Change::SetVote(SetVote { organisation, revision, votes })
        })
    }

    fn change(self, change: impl FnOnce(Name, u64) -> Change) -> Result<(), Failure> {
        let Self { author, organisation } = self;
        author.change(EntryKey::Organisation(organisation.clone()), |revision| {
            change(organisation, revision)
        })
    }
}
