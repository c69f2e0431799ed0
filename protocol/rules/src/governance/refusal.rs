//! The reasons for refusing a change.

use thiserror::Error;

use super::ca::CaRefused;
use crate::{
    record_type::SchemaError,
    registry::{DefinitionError, EntryKey, PolicyError, Role},
};
use minidlt_core::{
    crypto::KeyKind,
    types::{Identity, Name, RulesVersion},
};

/// Why a change was refused. In a block, this message is part of the result, which all nodes certify: do not change it.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ChangeRefused {
    #[error("{0} is not a user in good standing")]
    Author(Identity),
    #[error("{author} has none of the roles that this needs: {}", list(roles))]
    Role { author: Identity, roles: &'static [Role] },
    #[error("{author} is of another organisation: only members of {organisation} may do this")]
    OtherOrganisation { author: Identity, organisation: Name },
    #[error("policy '{name}' is not met; missing: {missing}. Have it endorsed and submit it with the endorsements")]
    Policy { name: &'static str, missing: String },
    #[error("{0} is there already; a name is never given twice, not even after a revocation")]
    Exists(EntryKey),
    #[error("{0} is not there")]
    Missing(EntryKey),
    #[error("{key} has revision {found} by now, this is a change of revision {named}; look at it and sign anew")]
    Stale { key: EntryKey, named: u64, found: u64 },
    #[error("{0} is revoked, which is for ever; enrol another")]
    Revoked(EntryKey),
    #[error("it changes nothing of {0}")]
    Nothing(EntryKey),
    #[error("organisation {0} is not of this network")]
    Organisation(Name),
    #[error("gateway {0} is not a node in good standing")]
    Gateway(Identity),
    #[error("this public key is {0}'s; each member has its own")]
    KeyTaken(Identity),
    #[error("{address} is {owner}'s address")]
    AddressTaken { address: String, owner: Identity },
    #[error("{0:?} is no address: it reads host:port")]
    Address(String),
    #[error("a user needs a role, a node too")]
    NoRole,
    #[error("'former_key' goes with a new public key, and ends later than this block")]
    FormerKey,
    #[error("{0} would be left without an admin who is active; enrol another first")]
    NoAdmin(Name),
    #[error("nobody could decide a block any more: no node would be an active orderer")]
    NoOrderer,
    #[error("{count} {what}, at most {limit} are possible")]
    TooMany { what: &'static str, count: usize, limit: usize },
    #[error("policy '{name}': {reason}")]
    BadPolicy { name: Name, reason: PolicyError },
    #[error("the policy of record type '{name}': {reason}")]
    BadTypePolicy { name: Name, reason: PolicyError },
    #[error("record type '{name}': {reason}")]
    BadType { name: Name, reason: DefinitionError },
    /// A bad certificate, in the words of the crate that reads certificates. Not a rule of blocks.
    #[error("{0}")]
    Ca(String),
    #[error("the CA that it gives {organisation} {reason}")]
    BadCa { organisation: Name, reason: CaRefused },
    #[error("members may have keys of {kind} from version {} of the rules on, and version {in_force} is in force", .kind.since())]
    KeyKind { kind: KeyKind, in_force: RulesVersion },
    #[error("the schema: {0}")]
    Schema(#[from] SchemaError),
}

fn list(roles: &[Role]) -> String {
    roles.iter().map(|role| format!("'{role}'")).collect::<Vec<_>>().join(", ")
}

impl ChangeRefused {
    /// A stable name for problem types and counters.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Author(_) => "author-standing",
            Self::Role { .. } => "role-missing",
            Self::OtherOrganisation { .. } => "other-organisation",
            Self::Policy { .. } => "policy-not-met",
            Self::Exists(_) => "already-there",
            Self::Missing(_) => "not-there",
            Self::Stale { .. } => "stale-revision",
            Self::Revoked(_) => "revoked",
            Self::Nothing(_) => "no-change",
            Self::Organisation(_) => "unknown-organisation",
            Self::Gateway(_) => "unknown-gateway",
            Self::KeyTaken(_) => "key-taken",
            Self::AddressTaken { .. } => "address-taken",
            Self::Address(_) => "bad-address",
            Self::NoRole => "no-role",
            Self::FormerKey => "bad-former-key",
            Self::NoAdmin(_) => "no-admin-left",
            Self::NoOrderer => "no-orderer-left",
            Self::TooMany { .. } => "too-many",
            Self::BadPolicy { .. } | Self::BadTypePolicy { .. } => "bad-policy",
            Self::BadType { .. } => "bad-record-type",
            Self::Ca(_) | Self::BadCa { .. } => "bad-ca",
            Self::KeyKind { .. } => "key-kind",
            Self::Schema(_) => "bad-schema",
        }
    }
}
