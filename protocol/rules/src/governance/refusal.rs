//! The reasons for refusing a change.

use thiserror::Error;

use super::{ca::CaRefused, new_admin::ApprovalRefusal, request::JoinRefusal};
use crate::{
    detail::coded,
    record_type::SchemaError,
    registry::{CheckError, DefinitionError, EntryKey, PolicyError, Role},
};
use minidlt_core::{
    crypto::KeyKind,
    types::{Identity, Name, RulesVersion},
};

/// Why a change was refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ChangeRefused {
    Author(Identity),
    Role {
        author: Identity,
        roles: &'static [Role],
    },
    OtherOrganisation {
        author: Identity,
        organisation: Name,
    },
    Policy {
        name: &'static str,
        missing: String,
    },
    Exists(EntryKey),
    Missing(EntryKey),
    Stale {
        key: EntryKey,
        named: u64,
        found: u64,
    },
    Revoked(EntryKey),
    Nothing(EntryKey),
    Organisation(Name),
    Gateway(Identity),
    KeyTaken(Identity),
    AddressTaken {
        address: String,
        owner: Identity,
    },
    Address(String),
    NoRole,
    FormerKey,
    NoAdmin(Name),
    NoOrderer,
    TooMany {
        what: &'static str,
        count: usize,
        limit: usize,
    },
    BadPolicy {
        name: Name,
        reason: PolicyError,
    },
    BadTypePolicy {
        name: Name,
        reason: PolicyError,
    },
    BadType {
        name: Name,
        reason: DefinitionError,
    },
    /// A bad certificate, in the words of the crate that reads certificates. Not a rule of blocks.
    Ca(String),
    BadCa {
        organisation: Name,
        reason: CaRefused,
    },
    KeyKind {
        kind: KeyKind,
        in_force: RulesVersion,
    },
    Schema(#[from] SchemaError),
    BadCheck(CheckError),
    Join(#[from] JoinRefusal),
    FutureRevocation,
    Approval(#[from] ApprovalRefusal),
    BadBook {
        name: Name,
        reason: DefinitionError,
    },
    BadIssuer {
        name: Name,
        reason: PolicyError,
    },
    TooNew(crate::registry::OptionError),
}

coded! { ChangeRefused:
    Author(author) => "author-inactive", "{author} is not a user in good standing";
    Role { author, roles } => "role-missing",
        "{author} has none of the roles that this needs: {roles}",
        roles = list(roles);
    OtherOrganisation { author, organisation } => "other-organisation",
        "{author} is of another organisation: only members of {organisation} may do this";
    Policy { name, missing } => "policy-not-met",
        "policy '{name}' is not met; missing: {missing}. Have it endorsed and submit it with the \
         endorsements";
    Exists(key) => "entry-exists",
        "{key} is there already; a name is never given twice, not even after a revocation";
    Missing(key) => "entry-missing", "{key} is not there";
    Stale { key, named, found } => "stale-entry",
        "{key} has revision {found} by now, this is a change of revision {named}; look at it and \
         sign anew";
    Revoked(key) => "entry-revoked", "{key} is revoked, which is for ever; enrol another";
    Nothing(key) => "entry-unchanged", "it changes nothing of {key}";
    Organisation(organisation) => "unknown-organisation",
        "organisation {organisation} is not of this network";
    Gateway(gateway) => "unknown-gateway", "gateway {gateway} is not a node in good standing";
    KeyTaken(owner) => "key-taken", "this public key is {owner}'s; each member has its own";
    AddressTaken { address, owner } => "address-taken", "{address} is {owner}'s address";
    Address(address) => "bad-address", "{address:?} is no address: it reads host:port";
    NoRole => "no-role", "a user needs a role, a node too";
    FormerKey => "bad-former-key",
        "'former_key' goes with a new public key, and ends later than this block";
    NoAdmin(organisation) => "no-admin-left",
        "{organisation} would be left without an admin who is active; enrol another first";
    NoOrderer => "no-orderer-left",
        "nobody could decide a block any more: no node would be an active orderer";
    TooMany { what, count, limit } => "too-many", "{count} {what}, at most {limit} are possible";
    BadPolicy { name, reason } => "bad-policy", "policy '{name}': {reason}";
    BadTypePolicy { name, reason } => "bad-type-policy",
        "the policy of record type '{name}': {reason}";
    BadType { name, reason } => "bad-record-type", "record type '{name}': {reason}";
    Ca(reason) => "bad-certificate", "{reason}";
    BadCa { organisation, reason } => "bad-ca", "the CA that it gives {organisation} {reason}";
    KeyKind { kind, in_force } => "key-kind",
        "members may have keys of {kind} from version {since} of the rules on, and version \
         {in_force} is in force",
        since = RulesVersion::first_with(RulesVersion::has_all_key_kinds);
    Schema(reason) => "bad-schema", "the schema: {reason}";
    BadCheck(reason) => "bad-check", "{reason}";
    Join(reason) => "bad-join", "{reason}";
    FutureRevocation => "revocation-in-future",
        "it would revoke certificates that are not issued yet; check the time and your clock";
    Approval(reason) => "bad-approval", "{reason}";
    BadBook { name, reason } => "bad-book", "book '{name}': {reason}";
    BadIssuer { name, reason } => "bad-issuer", "'issue' of book '{name}': {reason}";
    @transparent TooNew;
}

fn needs_newer_rules(reason: &DefinitionError) -> bool {
    reason.detail().code == "options-too-new"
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
            Self::BadPolicy { .. } | Self::BadIssuer { .. } | Self::BadTypePolicy { .. } => {
                "bad-policy"
            }
            Self::BadBook { reason, .. } | Self::BadType { reason, .. }
                if needs_newer_rules(reason) =>
            {
                "rules-too-old"
            }
            Self::BadBook { .. } => "bad-book",
            Self::BadType { .. } | Self::BadCheck(_) => "bad-record-type",
            Self::FutureRevocation => "far-future-transaction",
            Self::Approval(ApprovalRefusal::OwnAuthor) => "other-organisation",
            Self::Approval(_) | Self::Ca(_) | Self::BadCa { .. } => "bad-ca",
            Self::KeyKind { .. } => "key-kind",
            Self::Schema(_) => "bad-schema",
            Self::Join(JoinRefusal::Rules(_)) => "rules-too-old",
            Self::Join(_) => "bad-join",
            #[allow(unreachable_patterns)] // Only some builds have `TooNew`.
            _ => "rules-too-old",
        }
    }
}
