//! `minidlt organisation`: lists the organisations on the ledger, and changes them.

use std::path::PathBuf;

use minidlt_client::changes::certificate;
use minidlt_protocol::{
    governance::{AddOrganisation, Change, ChangeOrganisation, FirstAdmin, RemoveOrganisation},
    registry::{EntryKey, Role},
    types::{Identity, Name},
};

use crate::{
    change::author::Author,
    entries::{EntryAction, Kind},
    failure::Failure,
    flags::{
        connect::{Connect, ConnectNode},
        keys::public_key,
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
    Add(Add),
    ChangeCa(ChangeCa),
    /// Stop trusting an organisation's former CA beside its new one
    DropFormerCa(OfOne),
    /// Remove an organisation for ever, and revoke all its members
    Remove(OfOne),
    #[command(flatten)]
    Entry(EntryAction),
}

/// Add an organisation with its first admin, who enrols its nodes and users
#[derive(Debug, clap::Args)]
struct Add {
    #[command(flatten)]
    author: Author<ConnectBesideCa>,
    /// Add an organisation with this name
    #[arg(value_name = "NAME")]
    organisation: Name,
    /// Use this CA for the organisation: its certificate, PEM
    #[arg(long, value_name = "FILE")]
    ca: PathBuf,
    /// Give its first admin this name, without the organisation
    #[arg(long, value_name = "NAME")]
    admin: Name,
    /// Give the first admin this public signing key: in hexadecimal, or in a PEM file; of a private key, only the
    /// public part is taken
    #[arg(long, value_name = "FILE|HEX")]
    admin_key: String,
    /// Give the first admin these roles, besides admin
    #[arg(
        long,
        value_name = "ROLE,…",
        value_delimiter = ',',
        value_parser = user_role,
        default_value = "userinvoker,nodeinvoker"
    )]
    admin_roles: Vec<Role>,
    /// Let the first admin submit through these nodes of others, until the organisation has its own
    #[arg(long, value_name = "NODE@ORGANISATION,…", value_delimiter = ',')]
    admin_gateways: Vec<Identity>,
}

/// Change an organisation's CA; the former one is trusted, too, until it is dropped
#[derive(Debug, clap::Args)]
struct ChangeCa {
    #[command(flatten)]
    author: Author<ConnectBesideCa>,
    /// Change the CA of this organisation
    #[arg(value_name = "NAME")]
    organisation: Name,
    /// Use this new CA: its certificate, PEM
    #[arg(long, value_name = "FILE")]
    ca: PathBuf,
    /// Ask no node, and take this as the organisation's revision; needs --out
    ///
    /// This is for a user whom no node trusts any more. Others can still see the revision.
    #[arg(long, value_name = "N", requires = "out")]
    revision: Option<u64>,
}

#[derive(Debug, clap::Args)]
struct OfOne {
    #[command(flatten)]
    author: Author,
    /// Change or remove this organisation
    #[arg(value_name = "NAME")]
    organisation: Name,
}

/// The flags that name the user and the nodes, for commands in which `--ca` means something else.
#[derive(Debug, clap::Args)]
struct ConnectBesideCa {
    /// Act as the user of this directory
    #[arg(long = "as", value_name = "DIR/users/NAME")]
    user: PathBuf,
    /// Trust the CAs in this PEM file, each of them for all nodes: what other commands call --ca
    #[arg(long, value_name = "FILE")]
    trust: Option<PathBuf>,
    /// Ask this node, https://HOST:PORT [default: the first of the user's own that answers]
    #[arg(long, value_name = "URL")]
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
            Action::Add(add) => add.run(),
            Action::ChangeCa(change) => change.run(),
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
        let add = AddOrganisation { organisation: self.organisation, ca: certificate(&self.ca)?, admin };
        self.author.make(async |_| Ok(Change::AddOrganisation(add)))
    }
}

impl ChangeCa {
    fn run(self) -> Result<(), Failure> {
        let Self { author, organisation, ca, revision } = self;
        let (key, ca) = (EntryKey::Organisation(organisation.clone()), Some(certificate(&ca)?));
        let change = |revision| Change::ChangeOrganisation(ChangeOrganisation { organisation, revision, ca });
        match revision {
            Some(revision) => author.change_unasked(change(revision)),
            None => author.change(key, change),
        }
    }
}

impl OfOne {
    fn change(self, change: impl FnOnce(Name, u64) -> Change) -> Result<(), Failure> {
        let Self { author, organisation } = self;
        author.change(EntryKey::Organisation(organisation.clone()), |revision| change(organisation, revision))
    }
}
