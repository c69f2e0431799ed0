//! The history of an entry of the registry, or of a key of a contract.

use minidlt_protocol::{
    contract::{Disable, Enable, Invoke, PendingProposal},
    governance::Change,
    registry::Policy,
    types::{Hash, Height, Identity, Name, Timestamp},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{StateValue, limits::PAGE_CHANGES};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HistoryQuery {
    /// Most changes of a page.
    #[schemars(range(min = 1, max = PAGE_CHANGES), extend("default" = PAGE_CHANGES))]
    pub limit: Option<usize>,
    /// The `next` of the page before.
    pub after: Option<String>,
}

/// A page of a history.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Changes")]
pub struct Changes<O = HistoricOperation> {
    /// The key in the state, such as `user/trader@Org01` or `state/CONTRACT/KEY`.
    pub key: String,
    pub changes: Vec<HistoricChange<O>>,
    /// The `after` of the next page; null on the last one.
    pub next: Option<String>,
}

/// A transaction that changed an entry. For a contract's key, the last change in a block has the
/// value after that block: the state between two transactions is not stored.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "HistoricChange")]
pub struct HistoricChange<O = HistoricOperation> {
    pub height: Height,
    pub position: u64,
    /// The time of its block.
    pub created: Timestamp,
    pub id: Hash,
    pub author: Identity,
    pub endorsers: Vec<Identity>,
    pub operation: O,
    #[serde(flatten)]
    pub value: Option<StateValue>,
}

/// What changed an entry.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum HistoricOperation {
    Change(Box<Change>),
    Contract(Box<ContractChangeSummary>),
    Invoke(Box<Invoke>),
}

/// A change of a contract, with the hash and size of a module in its place.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "ToldContractChange")]
pub enum ContractChangeSummary {
    Deploy(DeploySummary),
    Approve(PendingProposal),
    Withdraw(PendingProposal),
    Update(UpdateSummary),
    Disable(Disable),
    Enable(Enable),
}

/// As `DeployContract`, without the bytes of the module.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ToldDeployContract")]
pub struct DeploySummary {
    pub name: Name,
    pub version: Name,
    pub module: ModuleSummary,
    pub policy: Policy,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invokers: Option<Policy>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub in_force: bool,
}

/// As `UpdateContract`, without the bytes of the module.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ToldUpdateContract")]
pub struct UpdateSummary {
    pub name: Name,
    pub revision: u64,
    pub version: Name,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub module: Option<ModuleSummary>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<Policy>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invokers: Option<Policy>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub migrate: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub in_force: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ToldModule")]
pub struct ModuleSummary {
    pub hash: Hash,
    pub bytes: u64,
}
