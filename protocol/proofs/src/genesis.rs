//! The genesis, block 0: the first members, and the rules they agreed on. The digest of its
//! encoding is the id of the network.
//!
//! A *recovery genesis* continues another network, its *predecessor*, with other validators. An
//! *orderer* is a validator.

mod lineage;
mod predecessor;
mod record_types;

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::validator_history::{self, ValidatorHistory, ValidatorHistoryError, ValidatorSetChange};
use minidlt_core::{
    codec,
    crypto::{Domain, KeyKind, digest},
    limits::{
        MAX_GATEWAYS, MAX_GENESIS_BYTES, MAX_MEMBERS, MAX_OWN_ROLES, MAX_POLICIES, MAX_VALIDATORS,
    },
    types::{Hash, Height, Identity, Name, RulesVersion, Timestamp},
    vote::{ConsensusMode, Synchronise},
};
use minidlt_rules::registry::{
    Book, Entry, Node, Organisation, Policy, PolicyEntry, PolicyError, Registry, Role, UnfitRules,
    User, policies,
};

pub use self::{
    lineage::{Lineage, Recovery},
    predecessor::{Consent, Origin, PREDECESSOR_KEY, Predecessor, RecoveryGenesisError, Roots},
    record_types::TypeDefinition,
};

/// The content of block 0: YAML in `genesis.yaml`, CBOR in the digest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Genesis {
    pub network: Name,
    pub created: Timestamp,
    /// The version of the rules with which the network begins. Left out in the first.
    #[serde(default, skip_serializing_if = "RulesVersion::is_unnamed")]
    pub rules: RulesVersion,
    pub consensus: ConsensusMode,
    pub timeouts: Timeouts,
    /// How many other validators must match before a node takes part after a start.
    #[serde(default)]
    pub synchronise: Synchronise,
    pub organisations: Vec<Organisation>,
    pub nodes: Vec<Node>,
    pub users: Vec<User>,
    pub policies: BTreeMap<Name, Policy>,
    /// The record types with which the network begins. From version 3 of the rules on.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub record_types: BTreeMap<Name, TypeDefinition>,
    /// The books with which the network begins. From version 4 of the rules on.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub books: BTreeMap<Name, Book>,
    /// Only in a recovery genesis: the network that it carries on. The lists above are then as that
    /// one left them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "any_object")]
    pub predecessor: Option<Box<Predecessor>>,
}

fn any_object(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({ "type": "object" })
}

/// The timeouts of a round, in milliseconds. Each grows by `delta_ms` with every round.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Timeouts {
    pub propose_ms: u64,
    pub vote_ms: u64,
    pub delta_ms: u64,
}

impl Default for Timeouts {
    fn default() -> Self {
        Self { propose_ms: 1_000, vote_ms: 500, delta_ms: 250 }
    }
}

/// Limit: longest first timeout of a round, and longest growth from round to round, that `timeouts`
/// in a genesis may set.
pub const MAX_TIMEOUT_MILLIS: u64 = 60_000;

/// What is wrong with a genesis.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum GenesisError {
    #[error("{list}: empty, at least one is needed")]
    Empty { list: &'static str },
    #[error("{list}: {count} entries, at most {limit} are accepted")]
    TooMany { list: &'static str, count: usize, limit: usize },
    #[error("{list}: {name} stands twice")]
    Duplicate { list: &'static str, name: String },
    #[error("{list}: {name} and {other} have the same {what}")]
    Shared { list: &'static str, name: String, other: String, what: &'static str },
    #[error("{list}: {name} names {what} {missing}, which is not listed")]
    Missing { list: &'static str, name: String, what: &'static str, missing: String },
    #[error("nodes: none has the role 'orderer', so nobody could decide a block")]
    NoOrderer,
    #[error(
        "organisations: {0} has no user with the role 'admin', so nobody could change its members"
    )]
    NoAdmin(Name),
    #[error("policies: {name}: {reason}")]
    Policy { name: Name, reason: PolicyError },
    #[error("record_types: {name}: {reason}")]
    RecordType { name: Name, reason: String },
    #[error("books: {name}: {reason}")]
    Book { name: Name, reason: String },
    #[error(transparent)]
    Rules(UnfitRules),
    #[error("{list}: {name} has a key of {kind}, which takes 'rules: 2' or later")]
    KeyKind { list: &'static str, name: String, kind: KeyKind },
    #[error(
        "{list}: {name} has a role of the network's own or a 'count', which takes 'rules: \
         3' or later"
    )]
    OwnRoles { list: &'static str, name: String },
    #[error("{size} bytes encoded, at most {MAX_GENESIS_BYTES} are accepted")]
    Oversized { size: usize },
    #[error("timeouts.{key}: {value} is not between {least} and {MAX_TIMEOUT_MILLIS}")]
    Timeout { key: &'static str, value: u64, least: u64 },
    #[error("predecessor: {0}")]
    RecoveryGenesis(#[from] Box<RecoveryGenesisError>),
}

impl Genesis {
    /// The network's id. It does not cover the signatures of a recovery genesis, so it does not
    /// depend on who signed.
    pub fn id(&self) -> Hash {
        let encoded = match &self.predecessor {
            None => codec::encode(self),
            Some(_) => codec::encode(&self.without_signatures()),
        };
        digest(Domain::Genesis, &Hash::ZERO, &[&encoded])
    }

    /// Returns the registry with which the network begins. If the genesis continues a chain, the
    /// record types and contracts are in that chain instead. The registry is empty for a recovery
    /// genesis whose state cannot be decoded; the check of a genesis refuses that case.
    pub fn registry(&self) -> Registry {
        if let Some(predecessor) = self.restarted() {
            return predecessor.registry().unwrap_or_else(|_| Registry::new(self.consensus, []));
        }

        let organisations = self.organisations.iter().cloned().map(Entry::Organisation);
        let nodes = self.nodes.iter().cloned().map(Entry::Node);
        let users = self.users.iter().cloned().map(Entry::User);
        let policy = |policy: &Policy| PolicyEntry { policy: policy.clone(), revision: 0 };
        let policies =
            self.policies.iter().map(|(name, rule)| Entry::Policy(name.clone(), policy(rule)));
        // The check of a genesis refuses a type that does not compile.
        let types = self.record_types.iter();
        let types = types
            .filter_map(|(name, one)| Some(Entry::RecordType(name.clone(), one.compile().ok()?)));
        let books = self.books.iter().map(|(name, book)| Entry::Book(name.clone(), book.clone()));

        let entries =
            organisations.chain(nodes).chain(users).chain(policies).chain(types).chain(books);
        let mut registry = Registry::new(self.consensus, entries);
        registry.rules = self.rules;
        registry
    }

    /// Checks the lists of members.
    ///
    /// A recovery genesis is exempt. It copies the lists from the state, where the rules of
    /// governance have checked them. They include former members, whose address or name another
    /// member may have by now.
    pub fn check_members(&self) -> Result<(), GenesisError> {
        if self.predecessor.is_some() {
            return Ok(());
        }

        size("organisations", self.organisations.len(), MAX_MEMBERS)?;
        size("nodes", self.nodes.len(), MAX_MEMBERS)?;
        size("users", self.users.len(), MAX_MEMBERS)?;

        unique("organisations", self.organisations.iter().map(|org| org.name.to_string()))?;
        let nodes = || self.nodes.iter().map(|node| node.identity().to_string());
        let users = || self.users.iter().map(|user| user.identity().to_string());
        unique("nodes", nodes())?;
        unique("users", users())?;
        // Endorsers are looked up by identity alone.
        unique("nodes and users", nodes().chain(users()))?;

        self.check_references()?;
        self.check_kinds()?;
        self.check_roles()?;
        self.check_sharing()
    }

    /// Checks the changes of validators since this genesis, and returns all validator sets. `last`
    /// is the highest height whose validators are needed.
    pub fn follow(
        &self,
        changes: &[ValidatorSetChange],
        last: Height,
    ) -> Result<ValidatorHistory, ValidatorHistoryError> {
        // Only the nodes are loaded. The whole registry includes record types, which need the
        // schema engine, and that engine is twice the size of everything else in the clients'
        // verifier.
        let nodes = self.restarted().map_or_else(|| self.nodes.clone(), Predecessor::nodes);
        let known = Registry::new(self.consensus, nodes.into_iter().map(Entry::Node));
        validator_history::follow(&self.id(), &known, changes, last)
    }

    /// Checks what must hold for the registry as a whole, and the timeouts.
    pub fn check_together(&self) -> Result<(), GenesisError> {
        let registry = self.registry();
        self.check_policies(&registry)?;
        self.check_books(&registry)?;
        self.check_record_types(&registry)?;

        let admin = |name: &&Name| registry.holders(name, Role::Admin.into()) > 0;
        if let Some(name) = registry.active_organisations().find(|name| !admin(name)) {
            return Err(GenesisError::NoAdmin(name.clone()));
        }

        match registry.orderers().as_slice().len() {
            0 => return Err(GenesisError::NoOrderer),
            count if count > MAX_VALIDATORS => {
                return Err(GenesisError::TooMany {
                    list: "nodes with role orderer",
                    count,
                    limit: MAX_VALIDATORS,
                });
            }
            _ => {}
        }

        let Timeouts { propose_ms, vote_ms, delta_ms } = self.timeouts;
        for (key, value, least) in
            [("propose_ms", propose_ms, 10), ("vote_ms", vote_ms, 10), ("delta_ms", delta_ms, 1)]
        {
            if !(least..=MAX_TIMEOUT_MILLIS).contains(&value) {
                return Err(GenesisError::Timeout { key, value, least });
            }
        }

        match codec::encode(self).len() {
            size if size > MAX_GENESIS_BYTES => Err(GenesisError::Oversized { size }),
            _ => Ok(()),
        }
    }

    fn check_policies(&self, registry: &Registry) -> Result<(), GenesisError> {
        if self.policies.len() > MAX_POLICIES {
            let list = "policies";
            let count = self.policies.len();
            let limit = MAX_POLICIES;
            return Err(GenesisError::TooMany { list, count, limit });
        }

        // A recovery genesis takes over the policies as they are, and nobody could repair them any
        // more.
        let may_lack = |name: &str| {
            self.predecessor.is_some()
                && self.rules.ignores_unused_policies()
                && !policies::is_used(name)
        };
        self.policies.iter().filter(|(name, _)| !may_lack(name.as_str())).try_for_each(
            |(name, policy)| {
                policy
                    .check(false)
                    .and_then(|()| policy.check_meetable(registry))
                    .map_err(|reason| GenesisError::Policy { name: name.clone(), reason })
            },
        )
    }

    /// Checks that the organisations and gateways that members name are listed, and that no user
    /// has too many gateways.
    fn check_references(&self) -> Result<(), GenesisError> {
        let organisations: BTreeSet<&Name> =
            self.organisations.iter().map(|org| &org.name).collect();
        let nodes: BTreeSet<Identity> = self.nodes.iter().map(Node::identity).collect();
        let missing = |list, name: String, what, missing: String| {
            Err(GenesisError::Missing { list, name, what, missing })
        };

        for node in &self.nodes {
            if !organisations.contains(&node.organisation) {
                return missing(
                    "nodes",
                    node.identity().to_string(),
                    "organisation",
                    node.organisation.to_string(),
                );
            }
        }

        for user in &self.users {
            if !organisations.contains(&user.organisation) {
                return missing(
                    "users",
                    user.identity().to_string(),
                    "organisation",
                    user.organisation.to_string(),
                );
            }

            let list = "gateways of a user";
            let count = user.gateways.len();
            let limit = MAX_GATEWAYS;
            if count > limit {
                return Err(GenesisError::TooMany { list, count, limit });
            }
            if let Some(gateway) = user.gateways.iter().find(|gateway| !nodes.contains(gateway)) {
                return missing(
                    "users",
                    user.identity().to_string(),
                    "gateway",
                    gateway.to_string(),
                );
            }
        }
        Ok(())
    }

    /// Checks that this program knows the rules, and that they allow the kinds of the members'
    /// keys.
    fn check_kinds(&self) -> Result<(), GenesisError> {
        if self.rules > RulesVersion::LATEST {
            return Err(GenesisError::Rules(UnfitRules::Unknown(self.rules)));
        }

        let keys =
            |node: &Node| [Some(node.public_key), node.former_key.map(|former| former.public_key)];
        let kinds = |node: &Node| {
            keys(node).into_iter().flatten().map(|key| key.kind()).collect::<Vec<_>>()
        };
        let nodes = self
            .nodes
            .iter()
            .flat_map(|node| kinds(node).into_iter().map(|kind| ("nodes", node.identity(), kind)));
        let users =
            self.users.iter().map(|user| ("users", user.identity(), user.public_key.kind()));

        match nodes.chain(users).find(|(_, _, kind)| !kind.is_allowed_by(self.rules)) {
            Some((list, name, kind)) => {
                Err(GenesisError::KeyKind { list, name: name.to_string(), kind })
            }
            None => Ok(()),
        }
    }

    /// Checks the custom roles that the network defines, and that the rules version allows them.
    fn check_roles(&self) -> Result<(), GenesisError> {
        for user in self.users.iter().filter(|user| user.own_roles() > 0) {
            if !self.rules.has_own_roles() {
                return Err(GenesisError::OwnRoles {
                    list: "users",
                    name: user.identity().to_string(),
                });
            }
            size("roles of the network's own for one user", user.own_roles(), MAX_OWN_ROLES)?;
        }

        match self.policies.iter().find(|(_, policy)| !policy.is_allowed_by(self.rules)) {
            Some((name, _)) => {
                Err(GenesisError::OwnRoles { list: "policies", name: name.to_string() })
            }
            None => Ok(()),
        }
    }

    /// Checks that no two members share a key, and no two nodes an address. So each node has one
    /// vote, and no signature can count for both a node and a user.
    fn check_sharing(&self) -> Result<(), GenesisError> {
        let nodes = || self.nodes.iter();
        distinct(
            "nodes",
            "public_key",
            nodes().map(|n| (n.public_key.to_string(), n.identity().to_string())),
        )?;
        distinct(
            "nodes",
            "address",
            nodes()
                .filter(|n| !n.address.is_empty())
                .map(|n| (n.address.clone(), n.identity().to_string())),
        )?;

        let users =
            || self.users.iter().map(|u| (u.public_key.to_string(), u.identity().to_string()));
        distinct("users", "public_key", users())?;
        let nodes = nodes().map(|n| (n.public_key.to_string(), n.identity().to_string()));
        distinct("nodes and users", "public_key", nodes.chain(users()))
    }
}

fn size(list: &'static str, count: usize, limit: usize) -> Result<(), GenesisError> {
    match count {
        0 => Err(GenesisError::Empty { list }),
        count if count > limit => Err(GenesisError::TooMany { list, count, limit }),
        _ => Ok(()),
    }
}

fn unique(list: &'static str, names: impl Iterator<Item = String>) -> Result<(), GenesisError> {
    let mut seen = BTreeSet::new();
    for name in names {
        if !seen.insert(name.clone()) {
            return Err(GenesisError::Duplicate { list, name });
        }
    }
    Ok(())
}

fn distinct(
    list: &'static str,
    what: &'static str,
    pairs: impl Iterator<Item = (String, String)>,
) -> Result<(), GenesisError> {
    let mut seen = std::collections::BTreeMap::new();
    for (value, name) in pairs {
        if let Some(other) = seen.insert(value, name.clone()) {
            return Err(GenesisError::Shared { list, name: other, other: name, what });
        }
    }
    Ok(())
}
