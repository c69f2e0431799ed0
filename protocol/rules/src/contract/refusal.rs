//! Why a contract was not changed or called.

use thiserror::Error;

use crate::{
    detail::coded,
    registry::{ContractStatus, PolicyError},
};
use minidlt_core::types::{Hash, Identity, Name, RulesVersion};
use minidlt_wasm::ModuleRefused;

/// Why a contract was not changed or called.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ContractRefused {
    Author(Identity),
    Unknown(Name),
    Inactive { name: Name, standing: ContractStatus },
    Function { name: Name, function: Name },
    Migration(Name),
    Invoker { name: Name, author: Identity, missing: String },
    Policy { of: String, missing: String },
    Module(#[from] ModuleRefused),
    Rules { since: RulesVersion, in_force: RulesVersion },
    Exists(Name),
    Stale { name: Name, named: u64, found: u64 },
    NotProposed { name: Name, proposal: Hash },
    Nothing(Name),
    NotApproved(Name),
    NoMigration(Name),
    BadPolicy { name: Name, what: &'static str, reason: PolicyError },
    TooMany { what: &'static str, count: u64, limit: u64 },
}

coded! { ContractRefused:
    Author(author) => "author-inactive", "{author} is not a user in good standing";
    Unknown(name) => "unknown-contract", "there is no contract '{name}' on this ledger";
    Inactive { name, standing } if *standing == ContractStatus::Proposed => "contract-proposed",
        "contract '{name}' is {standing}: it cannot be called until it is approved";
    Inactive { name, standing } => "contract-inactive",
        "contract '{name}' is {standing}: it cannot be called until it is enabled";
    Function { name, function } => "unknown-function",
        "contract '{name}' has no function '{function}'";
    Migration(name) => "migration-called",
        "function 'migrate' of contract '{name}' is run by an update alone";
    Invoker { name, author, missing } => "not-an-invoker",
        "{author} may not invoke contract '{name}'; missing: {missing}";
    Policy { of, missing } => "contract-policy-not-met",
        "the policy of {of} is not met; missing: {missing}. Have it endorsed and submit it with \
         the endorsements";
    Module(reason) => "bad-module", "the module: {reason}";
    Rules { since, in_force } => "module-too-new",
        "the module imports a function that is there from version {since} of the rules on, and \
         version {in_force} is in force; the members can agree on newer ones (minidlt rules adopt \
         {since})";
    Exists(name) => "contract-exists",
        "contract '{name}' is there already; a name is given once, an update makes another version \
         of it";
    Stale { name, named, found } => "stale-contract",
        "contract '{name}' has revision {found} by now, this is for revision {named}; look at it \
         and sign anew";
    NotProposed { name, proposal } => "not-proposed",
        "transaction {proposal} proposes nothing for contract '{name}', or not any more; look at \
         what is proposed";
    Nothing(name) => "contract-unchanged", "it changes nothing of contract '{name}'";
    NotApproved(name) => "contract-not-approved",
        "contract '{name}' was never approved; approve it first, or deploy it anew";
    NoMigration(name) => "no-migration", "contract '{name}': its module has no function 'migrate'";
    BadPolicy { name, what, reason } => "bad-contract-policy",
        "the {what} of contract '{name}': {reason}";
    TooMany { what, count, limit } => "too-many", "{count} {what}, at most {limit} are possible";
}

impl ContractRefused {
    /// A stable name for problem types and counters.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Author(_) => "author-standing",
            Self::Unknown(_) => "unknown-contract",
            Self::Inactive { .. } => "contract-not-active",
            Self::Function { .. } | Self::Migration(_) => "unknown-function",
            Self::Invoker { .. } => "not-an-invoker",
            Self::Policy { .. } => "policy-not-met",
            Self::Module(_) => "bad-module",
            Self::Rules { .. } => "rules-too-old",
            Self::Exists(_) => "already-there",
            Self::Stale { .. } => "stale-revision",
            Self::NotProposed { .. } => "not-proposed",
            Self::Nothing(_) => "no-change",
            Self::NotApproved(_) => "contract-not-active",
            Self::NoMigration(_) => "no-migration",
            Self::BadPolicy { .. } => "bad-policy",
            Self::TooMany { .. } => "too-many",
        }
    }
}
