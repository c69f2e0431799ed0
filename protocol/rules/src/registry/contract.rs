//! The entry of a contract on the ledger, under `contract/NAME`. Its module is stored separately,
//! under `module/HASH`.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Policy;
use minidlt_core::types::{Hash, Identity, Name};

/// The entry of a contract.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Contract {
    pub version: Name,
    pub module: Module,
    pub standing: ContractStatus,
    /// Who must sign each call and each change of the contract.
    pub policy: Policy,
    /// The policy that the author of a call must meet alone. Without one, the author needs the role
    /// `contractinvoker`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invokers: Option<Policy>,
    /// The user who deployed it.
    pub author: Identity,
    /// Grows by one when the version in force or the standing changes. A change names the revision
    /// that it is made for. A mere proposal does not change it.
    pub revision: u64,
    /// The transaction of the pending proposal, either of the contract or of an update. An approval
    /// must name it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proposal: Option<Hash>,
    /// An update that is not approved yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proposed: Option<Box<ProposedUpdate>>,
}

/// What is known about a module without its bytes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Module {
    pub hash: Hash,
    pub bytes: u64,
    /// The work to compile it, in units of about a microsecond.
    pub work: u64,
    /// The functions that can be called.
    pub functions: BTreeSet<Name>,
}

/// Whether a contract can be called.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum ContractStatus {
    /// Deployed, but not approved yet. It can be read, but not called.
    Proposed,
    Active,
    Disabled,
    /// Disabled by members who meet the network's policy `organisations`. It can be enabled only
    /// with their consent.
    Stopped,
}

impl std::fmt::Display for ContractStatus {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Proposed => "proposed",
            Self::Active => "active",
            Self::Disabled => "disabled",
            Self::Stopped => "stopped",
        })
    }
}

/// A proposed update. Fields that are left out stay as they are.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "struct Proposed")]
pub struct ProposedUpdate {
    pub version: Name,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub module: Option<Module>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<Policy>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invokers: Option<Policy>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub migrate: bool,
    pub author: Identity,
}

impl Contract {
    /// The modules that must stay in the state for this contract.
    pub fn modules(&self) -> impl Iterator<Item = &Module> {
        let proposed = self.proposed.as_ref().and_then(|proposed| proposed.module.as_ref());
        [&self.module].into_iter().chain(proposed)
    }

    /// The module that nodes keep compiled, because it can be called now or after the next block.
    pub fn kept_module(&self) -> Option<&Module> {
        (self.standing != ContractStatus::Proposed).then_some(&self.module)
    }

    /// The module that comes into force with an approval.
    pub fn pending_module(&self) -> &Module {
        let proposed = self.proposed.as_ref().and_then(|proposed| proposed.module.as_ref());
        proposed.unwrap_or(&self.module)
    }

    /// The contract after this update.
    pub(crate) fn updated(&self, update: ProposedUpdate) -> Self {
        Self {
            version: update.version,
            module: update.module.unwrap_or_else(|| self.module.clone()),
            policy: update.policy.unwrap_or_else(|| self.policy.clone()),
            invokers: update.invokers.or_else(|| self.invokers.clone()),
            revision: self.revision + 1,
            ..self.without_proposal()
        }
    }

    pub(crate) fn switched(&self, standing: ContractStatus) -> Self {
        Self { standing, revision: self.revision + 1, ..self.clone() }
    }

    pub(crate) fn without_proposal(&self) -> Self {
        Self { proposal: None, proposed: None, ..self.clone() }
    }
}

/// The key of a module in the state.
pub fn module_key(hash: &Hash) -> Vec<u8> {
    format!("module/{hash}").into_bytes()
}
