//! Why a contract was not changed or called.

use thiserror::Error;

use crate::registry::{ContractStatus, PolicyError};
use minidlt_core::types::{Hash, Identity, Name, RulesVersion};
use minidlt_wasm::ModuleRefused;

/// Why a contract was not changed or called. In a block, this text is part of the execution result, which all nodes
/// certify.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ContractRefused {
    #[error("{0} is not a user in good standing")]
    Author(Identity),
    #[error("there is no contract '{0}' on this ledger")]
    Unknown(Name),
    #[error("contract '{name}' is {standing}: it cannot be called until it is {}", way_out(*standing))]
    Inactive { name: Name, standing: ContractStatus },
    #[error("contract '{name}' has no function '{function}'")]
    Function { name: Name, function: Name },
    #[error("function 'migrate' of contract '{0}' is run by an update alone")]
    Migration(Name),
    #[error("{author} may not invoke contract '{name}'; missing: {missing}")]
    Invoker { name: Name, author: Identity, missing: String },
    #[error("the policy of {of} is not met; missing: {missing}. Have it endorsed and submit it with the endorsements")]
    Policy { of: String, missing: String },
    #[error("the module: {0}")]
    Module(#[from] ModuleRefused),
    #[error(
        "the module imports a function that is there from version {since} of the rules on, and version {in_force} is in \
         force; the members can agree on newer ones (minidlt rules adopt {since})"
    )]
    Rules { since: RulesVersion, in_force: RulesVersion },
    #[error("contract '{0}' is there already; a name is given once, an update makes another version of it")]
    Exists(Name),
    #[error("contract '{name}' has revision {found} by now, this is for revision {named}; look at it and sign anew")]
    Stale { name: Name, named: u64, found: u64 },
    #[error("transaction {proposal} proposes nothing for contract '{name}', or not any more; look at what is proposed")]
    NotProposed { name: Name, proposal: Hash },
    #[error("it changes nothing of contract '{0}'")]
    Nothing(Name),
    #[error("contract '{0}' was never approved; approve it first, or deploy it anew")]
    NotApproved(Name),
    #[error("contract '{0}': its module has no function 'migrate'")]
    NoMigration(Name),
    #[error("the {what} of contract '{name}': {reason}")]
    BadPolicy { name: Name, what: &'static str, reason: PolicyError },
    #[error("{count} {what}, at most {limit} are possible")]
    TooMany { what: &'static str, count: u64, limit: u64 },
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

fn way_out(standing: ContractStatus) -> &'static str {
    match standing {
        ContractStatus::Proposed => "approved",
        ContractStatus::Active | ContractStatus::Disabled | ContractStatus::Stopped => "enabled",
    }
}
