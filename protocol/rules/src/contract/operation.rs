//! The operations of transactions that change or call contracts. In JSON:
//! `{"contract": {"deploy": {…}}}` and `{"invoke": {…}}`.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use serde_bytes::ByteBuf;

use crate::registry::Policy;
use minidlt_core::{
    content::Content,
    limits::contracts::MIGRATION_FUEL,
    sha256::sha256,
    types::{Hash, Name},
};

/// A change of a contract.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum ContractChange {
    Deploy(Deploy),
    /// Puts a proposal in force.
    Approve(PendingProposal),
    /// Removes a proposal.
    Withdraw(PendingProposal),
    Update(Update),
    /// Refuses all calls until the contract is enabled.
    Disable(Disable),
    Enable(Enable),
}

/// Deploys a new contract. If the signers meet its policy, it is active at once. Otherwise, it is
/// only proposed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "DeployContract")]
pub struct Deploy {
    pub name: Name,
    /// The version for people. It has no effect.
    pub version: Name,
    pub module: ModuleBytes,
    /// Who must sign each call, each update, and each change of its standing.
    pub policy: Policy,
    /// The policy that the author of a call must meet alone. If it is left out, the author needs
    /// the role `contractinvoker`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invokers: Option<Policy>,
    /// The contract must come into force at once, and is never only proposed. So nobody can turn
    /// the transaction into a mere proposal by removing its endorsements.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub in_force: bool,
}

/// A proposed contract or update that is not approved yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "struct Pending")]
#[schemars(rename = "ApproveContract")]
pub struct PendingProposal {
    pub name: Name,
    /// The transaction that proposed it. So an approval is valid only for what its signers have
    /// seen, not for a later proposal.
    pub proposal: Hash,
}

/// Updates a contract. Fields that are left out stay as they are. If the signers meet the current
/// policy of the contract, the update is in force at once. Otherwise, it is only proposed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "UpdateContract")]
pub struct Update {
    pub name: Name,
    /// The current revision of the contract. It grows by one when the update comes into force.
    pub revision: u64,
    pub version: Name,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub module: Option<ModuleBytes>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<Policy>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invokers: Option<Policy>,
    /// Whether the module's function `migrate` runs when the update comes into force.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub migrate: bool,
    /// As in a deployment: it must come into force at once, and is never only proposed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub in_force: bool,
}

/// Disables a contract. It names no revision: otherwise, the owner could prevent it by changing the
/// contract again and again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "DisableContract")]
pub struct Disable {
    pub name: Name,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "EnableContract")]
pub struct Enable {
    pub name: Name,
    /// The current revision of the contract. It grows by one.
    pub revision: u64,
}

/// Calls a function of a contract.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Invocation")]
pub struct Invoke {
    pub contract: Name,
    pub function: Name,
    /// Any JSON value. If it is left out, it is null.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub arguments: Option<Content>,
    /// The fuel that the call may use. All calls of a block share a limit.
    pub fuel: u64,
    /// A further policy for this call. Use it if the function itself checks for signatures that the
    /// contract's policy does not ask for. Then nobody can remove these endorsements.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub needs: Option<Policy>,
}

impl ContractChange {
    /// The name of this operation in the rules and in JSON.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Deploy(_) => "contract.deploy",
            Self::Approve(_) => "contract.approve",
            Self::Withdraw(_) => "contract.withdraw",
            Self::Update(_) => "contract.update",
            Self::Disable(_) => "contract.disable",
            Self::Enable(_) => "contract.enable",
        }
    }

    /// The name of the contract.
    pub fn name(&self) -> &Name {
        match self {
            Self::Deploy(Deploy { name, .. })
            | Self::Approve(PendingProposal { name, .. })
            | Self::Withdraw(PendingProposal { name, .. })
            | Self::Update(Update { name, .. })
            | Self::Disable(Disable { name })
            | Self::Enable(Enable { name, .. }) => name,
        }
    }

    /// The new module that this change contains.
    pub fn module(&self) -> Option<&ModuleBytes> {
        match self {
            Self::Deploy(deploy) => Some(&deploy.module),
            Self::Update(update) => update.module.as_ref(),
            Self::Approve(_) | Self::Withdraw(_) | Self::Disable(_) | Self::Enable(_) => None,
        }
    }

    /// The fuel that this change takes of a block. An approval always counts as a migration,
    /// because it does not tell by itself whether there is one.
    pub fn fuel(&self) -> u64 {
        match self {
            Self::Approve(_) | Self::Update(Update { migrate: true, .. }) => MIGRATION_FUEL,
            Self::Deploy(_)
            | Self::Withdraw(_)
            | Self::Update(_)
            | Self::Disable(_)
            | Self::Enable(_) => 0,
        }
    }
}

/// The bytes of a module. In JSON, they are base64.
#[derive(Debug, Clone, PartialEq, Eq, JsonSchema)]
#[schemars(inline, with = "String", extend("contentEncoding" = "base64"))]
pub struct ModuleBytes(ByteBuf);

impl From<Vec<u8>> for ModuleBytes {
    fn from(bytes: Vec<u8>) -> Self {
        Self(ByteBuf::from(bytes))
    }
}

impl ModuleBytes {
    pub fn as_slice(&self) -> &[u8] {
        &self.0
    }

    /// The key of the module in the state: the plain SHA-256 of its file, which any tool can
    /// compute.
    pub fn hash(&self) -> Hash {
        sha256(&[&self.0])
    }
}

impl Serialize for ModuleBytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.serialize_str(&STANDARD.encode(&self.0))
        } else {
            serializer.serialize_bytes(&self.0)
        }
    }
}

impl<'de> Deserialize<'de> for ModuleBytes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            STANDARD
                .decode(String::deserialize(deserializer)?)
                .map(Self::from)
                .map_err(D::Error::custom)
        } else {
            ByteBuf::deserialize(deserializer).map(Self)
        }
    }
}
