//! `minidlt user`: lists the users on the ledger, and changes them.

use std::{
    io::Write as _,
    path::{Path, PathBuf},
};

use minidlt_client::block_on;
use minidlt_config::user::{self, USER_FILE, UserFile};
use minidlt_networks::layout::lay_out_user;
use minidlt_protocol::{
    crypto::PublicKey,
    display_names::DisplayName,
    governance::{Change, ChangeUser, EnrolUser},
    registry::{Node, Role},
    types::Identity,
};
use thiserror::Error;

use crate::{
    change::{
        member::{ChangeStatus, Member},
        revocation::Revoke,
    },
    entries::{EntryAction, Kind},
    failure::Failure,
    flags::{connect::ConnectNode, keys::public_key, values::user_role},
    say,
};

/// Enrol, change and list users
#[derive(Debug, clap::Args)]
pub struct UserCommand {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    Enrol(Enrol),
    Change(ChangeCommand),
    RotateKey(RotateKey),
    RevokeCertificates(Revoke),
    Name(SetName),
    #[command(flatten)]
    Status(ChangeStatus),
    #[command(flatten)]
    Entry(EntryAction),
}

/// Enrol a new user
#[derive(Debug, clap::Args)]
#[command(
    group(clap::ArgGroup::new("whose_key").required(true).multiple(true).args(["key", "new"]))
)]
struct Enrol {
    #[command(flatten)]
    member: Member,
    /// The public signing key, as hexadecimal, a key file or a pkcs11: URI; if the file has a
    /// private key, only its public part is used
    #[arg(long, value_name = "FILE|HEX")]
    key: Option<String>,
    /// Create the user's directory, such as network/users/NAME, and generate a signing key; for a
    /// key in a token, add --key and none is generated
    #[arg(long, value_name = "DIR")]
    new: Option<PathBuf>,
    /// The user's roles: admin, contractinvoker, userinvoker, nodeinvoker, policyinvoker,
    /// submitter, auditor, or custom roles such as treasurer
    #[arg(
        long,
        value_name = "ROLE,…",
        value_delimiter = ',',
        value_parser = user_role,
        required = true
    )]
    roles: Vec<Role>,
    /// The nodes through which the user may submit [default: those of its organisation]
    #[arg(long, value_name = "NODE@ORGANISATION,…", value_delimiter = ',')]
    gateways: Vec<Identity>,
}

/// Change a user's roles or gateways; omitted settings are kept
#[derive(Debug, clap::Args)]
#[command(
    group(clap::ArgGroup::new("what").required(true).multiple(true).args(["roles", "gateways"]))
)]
struct ChangeCommand {
    #[command(flatten)]
    member: Member,
    /// Replace the current roles with these
    #[arg(long, value_name = "ROLE,…", value_delimiter = ',', value_parser = user_role)]
    roles: Option<Vec<Role>>,
    /// Replace the nodes through which the user may submit
    #[arg(long, value_name = "NODE@ORGANISATION,…", value_delimiter = ',')]
    gateways: Option<Vec<Identity>>,
}

/// Replace a user's signing key
///
/// Uncommitted transactions signed with the old key will be refused.
#[derive(Debug, clap::Args)]
struct RotateKey {
    #[command(flatten)]
    member: Member,
    /// The new public key, as hexadecimal, a key file or a pkcs11: URI; if the file has a private
    /// key, only its public part is used
    #[arg(long, value_name = "FILE|HEX")]
    key: String,
}

/// Set or erase a user's display name
///
/// All members see the display name next to the identity. It is not stored on the ledger. The user
/// and their organisation's admins can change it, on one of that organisation's nodes.
#[derive(Debug, clap::Args)]
struct SetName {
    #[command(flatten)]
    connect: ConnectNode,
    /// The user's identity
    #[arg(value_name = "NAME@ORGANISATION")]
    identity: Identity,
    /// The display name, in any writing system
    #[arg(value_name = "DISPLAY_NAME", required_unless_present = "erase")]
    display_name: Option<DisplayName>,
    /// Erase the display name from all nodes
    #[arg(long, conflicts_with = "display_name")]
    erase: bool,
}

/// The directory given for a new user belongs to another user.
#[derive(Debug, Error)]
#[error(
    "{} already exists, with the key of {owner}. If {owner} was not enrolled, remove this \
     directory and run the command again; otherwise give {user} another directory",
    directory.display()
)]
struct DirectoryInUse {
    directory: PathBuf,
    owner: Identity,
    user: Identity,
}

impl UserCommand {
    pub fn run(self) -> Result<(), Failure> {
        match self.action {
            Action::Enrol(enrol) => enrol.run(),
            Action::Change(ChangeCommand { member, roles, gateways }) => {
                let roles = roles.map(|roles| roles.into_iter().collect());
                let gateways = gateways.map(|gateways| gateways.into_iter().collect());
                member.change(|change| ChangeUser { roles, gateways, ..change })
            }
            Action::RotateKey(RotateKey { member, key }) => {
                let key: PublicKey = public_key(&key)?;
                member.change(|change| ChangeUser { public_key: Some(key), ..change })
            }
            Action::Name(SetName { connect, identity, display_name, .. }) => block_on(async {
                connect.node().await?.set_display_name(&identity, display_name.as_ref()).await?;
                match display_name {
                    Some(name) => {
                        writeln!(say::out(), "shown as {} from now on", name.beside(&identity))?
                    }
                    None => writeln!(
                        say::out(),
                        "display name of {identity} erased; nodes that are off erase it when they \
                         are back"
                    )?,
                }
                Ok(())
            }),
            Action::RevokeCertificates(revoke) => revoke.run(),
            Action::Status(status) => status.run::<ChangeUser>(),
            Action::Entry(action) => action.run(Kind::User),
        }
    }
}

impl Enrol {
    fn run(self) -> Result<(), Failure> {
        let Self { member: Member { author, identity: user }, key, new, roles, gateways } = self;
        let key = key.as_deref().map(public_key).transpose()?;
        let public_key = match (key, &new) {
            (key, Some(directory)) => lay_out(directory, &user, &gateways, &author.connect, key)?,
            (Some(key), None) => key,
            // clap refuses this.
            (None, None) => return Ok(()),
        };

        let lacks_gateways = gateways.is_empty()
            && roles.iter().any(|role| *role != Role::Auditor && !role.is_own());
        let roles = roles.into_iter().collect();

        author.make(async |node| {
            let mut gateways = gateways;
            if lacks_gateways {
                gateways.extend(own_node(&user, &node.nodes().await?));
            }
            let gateways = gateways.into_iter().collect();
            Ok(Change::EnrolUser(EnrolUser { user, public_key, roles, gateways }))
        })
    }
}

/// An active node of the user's organisation. As a gateway, it stands for all of them.
fn own_node(user: &Identity, nodes: &[Node]) -> Option<Identity> {
    let mut own = nodes.iter().filter(|node| node.organisation == user.organisation);
    own.find(|node| node.standing.is_active()).map(Node::identity)
}

/// Creates the directory of a new user, and returns the public key. A key is generated unless it is
/// in a token. The user will connect to its gateways or, if none is found, to the admin's nodes.
fn lay_out(
    directory: &Path,
    user: &Identity,
    gateways: &[Identity],
    connect: &ConnectNode,
    in_token: Option<PublicKey>,
) -> Result<PublicKey, Failure> {
    let at = directory.display();
    // The directory may remain from an earlier run whose enrolment was refused.
    if let Ok(files) = user::tls_files(directory) {
        if files.identity != *user {
            let directory = directory.to_owned();
            let owner = files.identity;
            let user = user.clone();
            return Err(Failure::usage(DirectoryInUse { directory, owner, user }));
        }

        let file = directory.join(USER_FILE);
        let renewal = user::authority_of(directory)
            .map_or_else(|_| files.renewal(), |cas| files.renewal_from(&cas));
        let whose = if in_token.is_some() { "the given" } else { "its" };
        say::note(format_args!(
            "{at} already exists: {whose} key will be enrolled, and {} is unchanged",
            file.display()
        ));
        say::note(format_args!("for a certificate: {renewal}"));
        return in_token
            .map_or_else(|| Ok(public_key(&directory.join("user.key").to_string_lossy())?), Ok);
    }

    let session = connect.session()?;
    let nodes = block_on(async {
        let mut all = Vec::new();
        let mut own = Vec::new();
        for node in &session.nodes {
            let url = node.url().to_string();
            if let Ok(status) = node.status().await
                && gateways.contains(&status.node)
            {
                own.push(url.clone());
            }
            all.push(url);
        }

        if own.is_empty() { all } else { own }
    });

    let key = lay_out_user(directory, UserFile::new(user.clone(), nodes), &session.user, in_token)?;
    let renewal = user::tls_files(directory)?.renewal_from(&session.user.authority);
    let has = if in_token.is_some() { "is the directory" } else { "has the key" };
    say::note(format_args!("{at} {has} of {user}; for a certificate: {renewal}"));
    Ok(key)
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::registry::MemberStatus;

    use super::*;
    use crate::{
        fixture::{genesis, name},
        flags::connect::Connect,
    };

    #[test]
    fn default_gateway_is_an_active_node_of_the_users_organisation() {
        let mut nodes = genesis().nodes;
        nodes[0].standing = MemberStatus::Revoked;
        nodes[1].organisation = name("Org02");
        let gateway =
            |user: &str| own_node(&user.parse().unwrap(), &nodes).map(|node| node.to_string());
        assert_eq!(gateway("clerk@Org01").as_deref(), Some("node3@Org01"));
        assert_eq!(gateway("clerk@Org02").as_deref(), Some("node2@Org02"));
        assert_eq!(gateway("clerk@Org03"), None);
    }

    #[test]
    fn directory_of_another_user_is_refused_by_its_name() {
        let directory = tempfile::tempdir().unwrap();
        let file = "identity: {name: z1, organisation: Org03}\nnodes: ['https://127.0.0.1:3401']\n";
        std::fs::write(directory.path().join(USER_FILE), file).unwrap();
        let connect = ConnectNode {
            connect: Connect {
                user: crate::flags::user::UserFlag { user: Some("nobody".into()) },
                ca: None,
            },
            node: None,
        };
        let refused = lay_out(directory.path(), &"z1@Org04".parse().unwrap(), &[], &connect, None)
            .unwrap_err();
        let said = refused.to_string();
        assert!(
            refused.code() == 2
                && said.contains("with the key of z1@Org03. If z1@Org03 was not enrolled"),
            "{said}"
        );
    }
}
