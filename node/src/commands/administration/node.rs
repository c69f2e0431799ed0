//! `minidlt node`: lists the nodes on the ledger, and changes them.

use std::{io::Write as _, path::PathBuf, time::Duration};

use minidlt_client::{
    ClientError, NodeClient, block_on,
    time::{now, parse_duration},
};
use minidlt_config::{
    NODE_FILE,
    authority::sole_certificate,
    network::{DEFAULT_BASE_PORT, Network, Newcomer},
    typed,
};
use minidlt_networks::layout::lay_out_node;
use minidlt_protocol::{
    governance::{Change, ChangeNode, EnrolNode, FormerKeyFor, JoinRefusal},
    registry::{MemberStatus, Node, NodeRole, Role},
    types::{Identity, Name, Timestamp},
};
use minidlt_wire::Restrictions;

use crate::{
    change::{
        author::Author,
        member::{ChangeStatus, Member},
        revocation::Revoke,
    },
    commands::operation::renew::read_ca,
    entries::{EntryAction, Kind},
    failure::Failure,
    flags::{keys::node_key, values::node_role},
    say,
};

/// Enrol, change and list nodes
#[derive(Debug, clap::Args)]
pub struct NodeCommand {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    Add(Add),
    Enrol(Enrol),
    Change(ChangeCommand),
    RotateKey(RotateKey),
    RevokeCertificates(Revoke),
    #[command(flatten)]
    Status(ChangeStatus),
    #[command(flatten)]
    Entry(EntryAction),
}

/// Create and enrol another node of your organisation
///
/// It is a peer. When started, it fetches the ledger, your private records and your logins. It gets
/// the settings private.readers, private.log_reads and endorse of the first of your nodes that
/// answers, or else the strictest ones.
#[derive(Debug, clap::Args)]
struct Add {
    #[command(flatten)]
    author: Author,
    /// The node's name, without the organisation
    #[arg(value_name = "NAME")]
    name: Name,
    /// The node's directory, which must be empty or not exist
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// Host name or IP address at which your users and other nodes reach the node
    #[arg(long, value_name = "HOST")]
    host: String,
    /// Other nodes cannot reach the node, so it only connects to them
    #[arg(long)]
    dial_out: bool,
    /// The node's API port; the next two are its peer and health ports
    #[arg(long, value_name = "PORT", default_value_t = DEFAULT_BASE_PORT)]
    base_port: u16,
    /// The directory with your CA's ca.crt and ca.key [default: organisations/NAME beside your
    /// genesis file]
    #[arg(long, value_name = "DIR")]
    issuer: Option<PathBuf>,
}

/// Enrol a node whose files you have created yourself
///
/// A node with the orderer role starts voting two blocks after its enrolment.
#[derive(Debug, clap::Args)]
struct Enrol {
    #[command(flatten)]
    member: Member,
    /// The public signing key, as hexadecimal, a key file or a pkcs11: URI; if the file has a
    /// private key, only its public part is used
    #[arg(long, value_name = "FILE|HEX")]
    key: String,
    /// The address at which peers reach the node
    #[arg(long, value_name = "HOST:PORT")]
    address: String,
    /// The node's roles: peer, orderer
    #[arg(
        long,
        value_name = "ROLE,…",
        value_delimiter = ',',
        value_parser = node_role,
        required = true
    )]
    roles: Vec<NodeRole>,
}

/// Change a node's address or roles; omitted settings are kept
#[derive(Debug, clap::Args)]
#[command(
    group(clap::ArgGroup::new("what").required(true).multiple(true).args(["address", "roles"]))
)]
struct ChangeCommand {
    #[command(flatten)]
    member: Member,
    /// The new address at which peers reach the node, or '' if it only dials out
    #[arg(long, value_name = "HOST:PORT")]
    address: Option<String>,
    /// Replace the current roles with these
    #[arg(long, value_name = "ROLE,…", value_delimiter = ',', value_parser = node_role)]
    roles: Option<Vec<NodeRole>>,
}

/// Replace a node's signing key
///
/// First save the new key as node.key.next, next to the current key. After this command, the node
/// switches to it automatically.
#[derive(Debug, clap::Args)]
struct RotateKey {
    #[command(flatten)]
    member: Member,
    /// The new public key, as hexadecimal, a key file or a pkcs11: URI; if the file has a private
    /// key, only its public part is used
    #[arg(long, value_name = "FILE|HEX")]
    key: String,
    /// How long the old key remains valid for peer messages other than votes
    ///
    /// Lagging peers do not know the new key yet. Use 0s if the old key is compromised. With --out
    /// or --propose, --lifetime is added to this time.
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "1h")]
    former_key_for: Duration,
}

impl NodeCommand {
    pub fn run(self) -> Result<(), Failure> {
        match self.action {
            Action::Add(add) => add.run(),
            Action::Enrol(enrol) => enrol.run(),
            Action::Change(ChangeCommand { member, address, roles }) => {
                let roles = roles.map(|roles| roles.into_iter().collect());
                member.change(|change| ChangeNode { address, roles, ..change })
            }
            Action::RotateKey(RotateKey { member, key, former_key_for }) => {
                let public_key = Some(node_key(&key)?);
                let Author { connect, how } = &member.author;
                let waits = if how.asks_others() {
                    block_on(how.lifetime_millis(&connect.session()?))?
                } else {
                    0
                };
                let former_key = former_key(now(), former_key_for, waits);
                member.change(|change| ChangeNode { public_key, former_key, ..change })
            }
            Action::RevokeCertificates(revoke) => revoke.run(),
            Action::Status(status) => status.run::<ChangeNode>(),
            Action::Entry(action) => action.run(Kind::Node),
        }
    }
}

/// Until when the former key is accepted in messages. While others sign the change, the key is
/// still in use, and its time begins only with the block.
fn former_key(now: Timestamp, accepted_for: Duration, waits_millis: u64) -> Option<FormerKeyFor> {
    let millis = u64::try_from(accepted_for.as_millis()).unwrap_or(u64::MAX);
    (millis > 0)
        .then(|| FormerKeyFor { until: now.plus_millis(millis.saturating_add(waits_millis)) })
}

impl Add {
    fn run(self) -> Result<(), Failure> {
        let Self { author, name, dir, host, dial_out, base_port, issuer } = self;
        let session = author.connect.session()?;
        let user = session.user.clone();
        let own = user.identity.organisation.clone();
        if *user.home() != own {
            return Err(Failure::usage(JoinRefusal::Hosted(own)));
        }
        let issuer = issuer.unwrap_or_else(|| {
            user.genesis_path.with_file_name("organisations").join(own.as_str())
        });
        let (ca, pem) = read_ca(&issuer, &own)?;
        let node = Identity::new(name.clone(), own.clone());
        let newcomer = Newcomer {
            network: user.genesis.network.clone(),
            nodes: 0,
            organisation: own.clone(),
            host,
            base_port,
        };
        let mut network = Network::joining(newcomer)?;
        network.nodes[0].name = name;
        let address = if dial_out {
            String::new()
        } else {
            network.nodes[0].at(network.nodes[0].peers_port())
        };
        let mut is_written = false;
        let mut is_strictest = false;
        let enrolled = author.make(async |asked| {
            let certificate = |pem: &str| sole_certificate(pem.as_bytes()).ok();
            if !asked
                .organisations()
                .await?
                .iter()
                .any(|one| one.name == own && certificate(&one.ca) == certificate(&pem))
            {
                return Err(ClientError::Usage(format!(
                    "{} is not the current CA of {own}; name that with --issuer",
                    issuer.display()
                )));
            }
            let is_in_the_way = |one: &&Node| {
                one.identity() == node
                    || (!dial_out
                        && one.address == address
                        && one.standing != MemberStatus::Revoked)
            };
            let enrolled_nodes = asked.nodes().await?;
            if let Some(other) = enrolled_nodes.iter().find(is_in_the_way) {
                return Err(ClientError::Usage(format!(
                    "{} has this name or address; choose another name, --host or --base-port",
                    other.identity()
                )));
            }

            let restrictions = restrictions_of(&own, &session.nodes, &enrolled_nodes).await;
            is_strictest = restrictions.is_none();
            let restrictions = restrictions.unwrap_or_else(strictest);
            let public_key = lay_out_node(&network, &ca, &user, &restrictions, &dir)
                .map_err(|error| ClientError::Usage(error.to_string()))?;
            is_written = true;
            Ok(Change::EnrolNode(EnrolNode {
                node,
                public_key,
                roles: [NodeRole::Peer].into(),
                address,
            }))
        });
        // The enrolment may still be committed, so its key is not removed here.
        if enrolled.is_err() && is_written {
            say::note(format_args!(
                "unless minidlt node list shows the node, remove {} and try again",
                dir.display()
            ));
        }
        enrolled?;

        if is_strictest {
            say::note(format_args!(
                "no node of {own} gave its settings, so the new one endorses nothing, and shows \
                 private records only to admins; set endorse and private.readers in {}",
                dir.join(NODE_FILE).display()
            ));
        }
        Ok(writeln!(say::out(), "start it with: minidlt start {}", typed(&dir))?)
    }
}

/// The restrictions of the first active node of the organisation that gives them. A node is judged
/// by its certificate, so that another member cannot choose them.
async fn restrictions_of(
    own: &Name,
    clients: &[NodeClient],
    enrolled: &[Node],
) -> Option<Restrictions> {
    for client in clients {
        let Ok(status) = client.status().await else { continue };
        let entry = enrolled.iter().find(|node| Some(node.identity()) == client.identity());
        let is_own =
            entry.is_some_and(|node| node.organisation == *own && node.standing.is_active());
        if is_own && status.restrictions.is_some() {
            return status.restrictions;
        }
    }
    None
}

/// For a node whose organisation's restrictions are unknown. Admins gain nothing by it, because
/// they can give themselves any role.
fn strictest() -> Restrictions {
    Restrictions { readers: Some([Role::Admin].into()), log_reads: true, endorse: Some(Vec::new()) }
}

impl Enrol {
    fn run(self) -> Result<(), Failure> {
        let enrol = EnrolNode {
            node: self.member.identity,
            public_key: node_key(&self.key)?,
            roles: self.roles.into_iter().collect(),
            address: self.address,
        };
        self.member.author.make(async |_| Ok(Change::EnrolNode(enrol)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn former_key_outlives_the_time_in_which_others_sign() {
        let now = Timestamp::from_millis(5);
        let hour = Duration::from_secs(3_600);
        let until = |waits| former_key(now, hour, waits).map(|former| former.until);
        assert_eq!(until(0), Some(now.plus_millis(3_600_000)));
        assert_eq!(until(7), Some(now.plus_millis(3_600_007)));
        assert_eq!(former_key(now, Duration::ZERO, 7), None, "it may be known to others");
    }
}
