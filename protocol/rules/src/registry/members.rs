//! Organisations, nodes and users, as the ledger knows them.

use std::{collections::BTreeSet, fmt};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{NodeRole, Revocations, Role};
use minidlt_core::{
    crypto::PublicKey,
    private::is_false,
    types::{Identity, Name, Timestamp},
};

/// Whether a member may act. Entries are never removed: what a member signed stays on the ledger,
/// and nobody else may get its name.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "Standing")]
pub enum MemberStatus {
    #[default]
    Active,
    /// Inactive for now. It can become active again.
    Suspended,
    /// Inactive for ever.
    Revoked,
}

impl MemberStatus {
    pub fn is_active(&self) -> bool {
        *self == Self::Active
    }
}

impl fmt::Display for MemberStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Active => "active",
            Self::Suspended => "suspended",
            Self::Revoked => "revoked",
        })
    }
}

fn is_first(revision: &u64) -> bool {
    *revision == 0
}

/// An organisation and its certificate authority.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Organisation {
    pub name: Name,
    /// The certificate of its CA, in PEM. Empty if it is hosted.
    pub ca: String,
    /// The certificate of the former CA, in PEM. It stays trusted until a change removes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former_ca: Option<String>,
    /// Active, or revoked if the organisation was removed.
    #[serde(default, skip_serializing_if = "MemberStatus::is_active")]
    pub standing: MemberStatus,
    /// The number of changes. A change must name the current revision.
    #[serde(default, skip_serializing_if = "is_first")]
    pub revision: u64,
    /// Whether `majority` leaves it out. From version 4 of the rules on, as are the next three.
    #[serde(default, skip_serializing_if = "is_false")]
    pub non_voting: bool,
    /// Left out if it never had a host.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hosting: Option<Hosting>,
    /// How often a member has moved here from another host. Each time, its nodes read old blocks
    /// again.
    #[serde(default, skip_serializing_if = "is_first")]
    pub arrivals: u64,
    /// The users who were active when it was removed. They still read at its own nodes.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub last_users: BTreeSet<Name>,
}

/// Who runs the nodes for an organisation that joined without any.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Hosting {
    /// Left out once it has moved to its own node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<Name>,
    /// The host before its last move, which may still have its records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former_host: Option<Name>,
    /// Signs a move, or a new admin.
    pub recovery_key: PublicKey,
    /// When its last request was made. An older one is refused.
    pub requested: Timestamp,
}

impl Organisation {
    pub fn host(&self) -> Option<&Name> {
        self.hosting.as_ref()?.host.as_ref()
    }

    pub fn new(name: Name, ca: String) -> Self {
        let (former_ca, standing, revision, non_voting, hosting, arrivals, last_users) =
            Default::default();
        Self { name, ca, former_ca, standing, revision, non_voting, hosting, arrivals, last_users }
    }
}

/// A node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Node {
    pub name: Name,
    pub organisation: Name,
    pub public_key: PublicKey,
    /// The former public key, which may still sign messages for some time: a node that is behind
    /// does not know the new one yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former_key: Option<FormerKey>,
    pub roles: BTreeSet<NodeRole>,
    /// The address for its peers, as `host:port`. Empty if it only dials out.
    pub address: String,
    #[serde(default, skip_serializing_if = "MemberStatus::is_active")]
    pub standing: MemberStatus,
    /// The number of changes. A change must name the current revision.
    #[serde(default, skip_serializing_if = "is_first")]
    pub revision: u64,
    /// Whether the members have approved it as a validator. It makes itself one when it has caught
    /// up.
    #[serde(default, skip_serializing_if = "is_false")]
    pub candidate: bool,
    #[serde(default, skip_serializing_if = "Revocations::is_empty")]
    pub revoked_certificates: Revocations,
}

/// A replaced key, and how long it may still sign messages. It may not sign votes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FormerKey {
    pub public_key: PublicKey,
    pub until: Timestamp,
}

impl Node {
    pub fn new(
        identity: Identity,
        public_key: PublicKey,
        roles: BTreeSet<NodeRole>,
        address: String,
    ) -> Self {
        let Identity { name, organisation } = identity;
        Self {
            name,
            organisation,
            public_key,
            former_key: None,
            roles,
            address,
            standing: MemberStatus::Active,
            revision: 0,
            candidate: false,
            revoked_certificates: Revocations::default(),
        }
    }

    pub fn identity(&self) -> Identity {
        Identity::new(self.name.clone(), self.organisation.clone())
    }

    /// Whether it is an active orderer.
    pub fn votes(&self) -> bool {
        self.standing.is_active() && self.roles.contains(&NodeRole::Orderer)
    }

    /// The keys with which it may sign a message at `now`, the current one first.
    pub fn message_keys(&self, now: Timestamp) -> impl Iterator<Item = &PublicKey> {
        let former = self.former_key.iter().filter(move |former| now <= former.until);
        std::iter::once(&self.public_key).chain(former.map(|former| &former.public_key))
    }
}

/// A user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct User {
    pub name: Name,
    pub organisation: Name,
    pub public_key: PublicKey,
    pub roles: BTreeSet<Role>,
    /// The nodes through which the user may submit.
    pub gateways: BTreeSet<Identity>,
    #[serde(default, skip_serializing_if = "MemberStatus::is_active")]
    pub standing: MemberStatus,
    /// The number of changes. A change must name the current revision.
    #[serde(default, skip_serializing_if = "is_first")]
    pub revision: u64,
    #[serde(default, skip_serializing_if = "Revocations::is_empty")]
    pub revoked_certificates: Revocations,
}

impl User {
    pub fn new(
        identity: Identity,
        public_key: PublicKey,
        roles: BTreeSet<Role>,
        gateways: BTreeSet<Identity>,
    ) -> Self {
        let Identity { name, organisation } = identity;
        let (standing, revision, revoked_certificates) = Default::default();
        Self {
            name,
            organisation,
            public_key,
            roles,
            gateways,
            standing,
            revision,
            revoked_certificates,
        }
    }

    pub fn identity(&self) -> Identity {
        Identity::new(self.name.clone(), self.organisation.clone())
    }

    /// The number of its roles that are the network's own.
    pub fn own_roles(&self) -> usize {
        self.roles.iter().filter(|role| role.is_own()).count()
    }
}
