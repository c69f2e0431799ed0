//! `minidlt node`: lists the nodes on the ledger, and changes them.

use std::time::Duration;

use minidlt_client::{
    block_on,
    time::{now, parse_duration},
};
use minidlt_protocol::{
    governance::{Change, ChangeNode, EnrolNode, FormerKeyFor},
    registry::NodeRole,
    types::Timestamp,
};

use crate::{
    change::{
        author::Author,
        member::{ChangeStatus, Member},
    },
    entries::{EntryAction, Kind},
    failure::Failure,
    flags::{keys::public_key, values::node_role},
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
    Enrol(Enrol),
    Change(ChangeCommand),
    RotateKey(RotateKey),
    #[command(flatten)]
    Status(ChangeStatus),
    #[command(flatten)]
    Entry(EntryAction),
}

/// Enrol a new node
///
/// A node with the orderer role starts voting two blocks after its enrolment.
#[derive(Debug, clap::Args)]
struct Enrol {
    #[command(flatten)]
    member: Member,
    /// The public signing key, as hexadecimal or a PEM file; if the file has a private key, only its public part is
    /// used
    #[arg(long, value_name = "FILE|HEX")]
    key: String,
    /// The address at which peers reach the node
    #[arg(long, value_name = "HOST:PORT")]
    address: String,
    /// The node's roles: peer, orderer
    #[arg(long, value_name = "ROLE,…", value_delimiter = ',', value_parser = node_role, required = true)]
    roles: Vec<NodeRole>,
}

/// Change a node's address or roles; omitted settings are kept
#[derive(Debug, clap::Args)]
#[command(group(clap::ArgGroup::new("what").required(true).multiple(true).args(["address", "roles"])))]
struct ChangeCommand {
    #[command(flatten)]
    member: Member,
    /// The new address at which peers reach the node
    #[arg(long, value_name = "HOST:PORT")]
    address: Option<String>,
    /// Replace the current roles with these
    #[arg(long, value_name = "ROLE,…", value_delimiter = ',', value_parser = node_role)]
    roles: Option<Vec<NodeRole>>,
}

/// Replace a node's signing key
///
/// First save the new key as node.key.next, next to the current key. After this command, the node switches to it
/// automatically.
#[derive(Debug, clap::Args)]
struct RotateKey {
    #[command(flatten)]
    member: Member,
    /// The new public key, as hexadecimal or a PEM file; if the file has a private key, only its public part is used
    #[arg(long, value_name = "FILE|HEX")]
    key: String,
    /// How long the old key remains valid for peer messages other than votes
    ///
    /// Lagging peers do not know the new key yet. Use 0s if the old key is compromised. With --out or --propose,
    /// --lifetime is added to this time.
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "1h")]
    former_key_for: Duration,
}

impl NodeCommand {
    pub fn run(self) -> Result<(), Failure> {
        match self.action {
            Action::Enrol(enrol) => enrol.run(),
            Action::Change(ChangeCommand { member, address, roles }) => {
                let roles = roles.map(|roles| roles.into_iter().collect());
                member.change(|change| ChangeNode { address, roles, ..change })
            }
            Action::RotateKey(RotateKey { member, key, former_key_for }) => {
                let public_key = Some(public_key(&key)?);
                let Author { connect, how } = &member.author;
                let waits = if how.asks_others() { block_on(how.lifetime_millis(&connect.session()?))? } else { 0 };
                let former_key = former_key(now(), former_key_for, waits);
                member.change(|change| ChangeNode { public_key, former_key, ..change })
            }
            Action::Status(status) => status.run::<ChangeNode>(),
            Action::Entry(action) => action.run(Kind::Node),
        }
    }
}

/// Until when the former key is accepted in messages. While others sign the change, the key is still in use, and its time
/// begins only with the block.
fn former_key(now: Timestamp, accepted_for: Duration, waits_millis: u64) -> Option<FormerKeyFor> {
    let millis = u64::try_from(accepted_for.as_millis()).unwrap_or(u64::MAX);
    (millis > 0).then(|| FormerKeyFor { until: now.plus_millis(millis.saturating_add(waits_millis)) })
}

impl Enrol {
    fn run(self) -> Result<(), Failure> {
        let enrol = EnrolNode {
            node: self.member.identity,
            public_key: public_key(&self.key)?,
            roles: self.roles.into_iter().collect(),
            address: self.address,
        };
        if enrol.roles.contains(&NodeRole::Orderer) {
            say::note(
                "an orderer votes, so the network may stall while it is not running: consider enrolling it as a peer, \
                 and adding the role when it has caught up",
            );
        }
        self.member.author.make(async |_| Ok(Change::EnrolNode(enrol)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn former_key_outlives_the_time_in_which_others_sign() {
        let (now, hour) = (Timestamp::from_millis(5), Duration::from_secs(3_600));
        let until = |waits| former_key(now, hour, waits).map(|former| former.until);
        assert_eq!(until(0), Some(now.plus_millis(3_600_000)));
        assert_eq!(until(7), Some(now.plus_millis(3_600_007)));
        assert_eq!(former_key(now, Duration::ZERO, 7), None, "it may be known to others");
    }
}
