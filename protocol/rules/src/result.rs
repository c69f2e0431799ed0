//! The execution results of transactions, which the next header certifies.

use minidlt_core::{
    codec, merkle,
    types::{Hash, Name},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The execution result of a committed transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", tag = "status", deny_unknown_fields)]
#[schemars(rename = "Result")]
pub enum ExecutionResult {
    /// It took effect.
    Ok,
    /// A function of a contract ran successfully.
    Returned(CallOutput),
    /// It is on the ledger, but had no effect. In proofs and certified blocks of rules 4, `reason`
    /// is JSON: a code and values. Everywhere else it is English.
    Failed { reason: String },
}

impl ExecutionResult {
    /// Whether it took effect.
    pub fn is_ok(&self) -> bool {
        match self {
            Self::Ok | Self::Returned(_) => true,
            Self::Failed { .. } => false,
        }
    }
}

/// A leaf of the results tree of a block. It contains its position and the number of leaves,
/// because an inclusion path alone does not prove them: the same path fits the first of three
/// leaves and the first of four.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ResultLeaf {
    pub transaction: Hash,
    /// The position of the transaction in its block, from 0.
    pub position: u64,
    /// The number of transactions in the block.
    pub count: u64,
    pub outcome: ExecutionResult,
}

impl ResultLeaf {
    pub fn hash(&self) -> Hash {
        merkle::leaf_hash(&codec::encode(self))
    }
}

/// An event that a contract emitted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Event {
    pub name: Name,
    /// Usually JSON.
    pub data: String,
}

/// The result of a successful call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "struct Returned")]
pub struct CallOutput {
    /// Usually JSON. Empty if the contract set none.
    pub result: String,
    pub events: Vec<Event>,
    /// The fuel that was used.
    pub fuel: u64,
}
