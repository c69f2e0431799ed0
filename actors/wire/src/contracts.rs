//! Contracts: their modules, their state, queries and simulations. `/v1/contracts`.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_protocol::{
    contract::{Contract, MAX_FUEL},
    detail::ErrorDetail,
    state::ExecutionResult,
    state_proof::StateProof,
    transaction::Content,
    types::Height,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    Changes, Contracts, Endpoint, HistoryQuery, Objection,
    ProblemKind::{
        ContractFailed, ContractNotActive, NotAnInvoker, NotFound, NothingCertified,
        UnknownFunction,
    },
    limits::PAGE_KEYS,
    registry::{PROOF, collection},
    tagged,
};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let of_one = |id, method, path, summary| {
        let route = format!("{method} /v1/contracts/{{contract}}/{path}");
        Endpoint::new(id, &route, summary)
            .variable::<String>("The contract's name.")
            .problems([NotFound])
    };
    let key = "1 to 128 visible ASCII characters. A slash is written `%2F`.";
    let function =
        "One of the module's functions. The body has its arguments; without one, they are null.";
    let endpoints = [
        of_one("getContractModule", "GET", "module", "Its module, byte for byte")
            .query::<ModuleQuery>()
            .answers_bytes("application/wasm", "WebAssembly."),
        of_one(
            "listContractState",
            "GET",
            "state",
            "A page of its keys and values, in the order of the keys",
        )
        .details("For pages of one moment, give the `height` of the first one in the others.")
        .query::<StateQuery>()
        .answers::<StatePage>(
            200,
            "Entries, and where the next page begins. A page of large values ends early.",
        ),
        of_one("getContractKey", "GET", "state/{key}", "The value of one key, or the proof of it")
            .variable::<String>(key)
            .query::<KeyQuery>()
            .answers::<ContractValue>(200, "The value.")
            .answers::<StateProof>(200, PROOF)
            .problems([NothingCertified]),
        of_one(
            "getContractKeyHistory",
            "GET",
            "state/{key}/history",
            "Which transactions wrote or removed a key",
        )
        .variable::<String>(key)
        .query::<HistoryQuery>()
        .answers::<Changes>(
            200,
            "The transactions, the oldest first, and the value after each block.",
        ),
        of_one(
            "queryContract",
            "POST",
            "query/{function}",
            "Ask one of its functions, which can read and not write",
        )
        .details("Any member may. Only this node runs it.")
        .variable::<String>(function)
        .may_take::<Content>()
        .answers::<QueryAnswer>(200, "What it answered.")
        .problems([ContractNotActive, UnknownFunction, ContractFailed]),
        of_one(
            "simulate",
            "POST",
            "simulate/{function}",
            "What a call by the caller would do, without doing it",
        )
        .details("For a signed transaction, use `POST /v1/transactions?simulate=true`.")
        .variable::<String>(function)
        .query::<SimulationQuery>()
        .may_take::<Content>()
        .answers::<Simulation>(200, "What would come of it in the next block.")
        .problems([NotAnInvoker, ContractNotActive, UnknownFunction]),
    ];
    let entries = collection::<Contracts, Contract>(
        ["Contract", "Contracts"],
        "contracts/{contract}",
        "Its name.",
    );
    tagged("contracts", entries.into_iter().chain(endpoints))
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ModuleQuery {
    /// The module that an approval of what is proposed would put in force.
    #[serde(default)]
    pub proposed: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StateQuery {
    /// The first key, or less.
    #[serde(default)]
    pub from: String,
    /// Only keys before this one.
    pub to: Option<String>,
    /// Most keys that are read. Removed ones count, too, so a page may have fewer entries and yet a
    /// `next`.
    #[schemars(range(min = 1, max = PAGE_KEYS), extend("default" = PAGE_KEYS))]
    pub limit: Option<usize>,
    /// As it was after this block, and not after the last one.
    pub height: Option<Height>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KeyQuery {
    /// Answer with the proof of it, or that there is none, as the last header certifies it. Not
    /// with `height`.
    #[serde(default)]
    pub proof: bool,
    /// As it was after this block, and not after the last one.
    pub height: Option<Height>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SimulationQuery {
    /// The fuel that it would declare. Its memory depends on that, too.
    #[schemars(range(min = 1, max = MAX_FUEL), extend("default" = MAX_FUEL))]
    pub fuel: Option<u64>,
    /// As if these had endorsed it: `NAME@ORGANISATION,…`.
    pub endorsers: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum StateValue {
    /// The value, if it is UTF-8.
    Text(String),
    /// The value, if it is not UTF-8.
    Base64(#[schemars(extend("contentEncoding" = "base64"))] String),
    /// The key was removed, or would be.
    Removed(#[schemars(extend("const" = true))] bool),
}

impl From<Option<Vec<u8>>> for StateValue {
    fn from(value: Option<Vec<u8>>) -> Self {
        value.map_or(Self::Removed(true), |value| match String::from_utf8(value) {
            Ok(text) => Self::Text(text),
            Err(bytes) => Self::Base64(STANDARD.encode(bytes.as_bytes())),
        })
    }
}

/// A key as its contract names it, and one of `text`, `base64` and `removed`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StateEntry {
    pub key: String,
    #[serde(flatten)]
    pub value: StateValue,
}

/// A key, and its value after a block: `text` or `base64`.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ContractValue {
    pub height: Height,
    #[serde(flatten)]
    pub entry: StateEntry,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct StatePage {
    pub height: Height,
    pub entries: Vec<StateEntry>,
    /// The `from` of the next page; null on the last one.
    pub next: Option<String>,
}

/// What a queried function answered.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Answered")]
pub struct QueryAnswer {
    /// The last block, on whose state it ran.
    pub height: Height,
    /// Usually JSON. Empty if it set none.
    pub result: String,
    /// The fuel that it used.
    pub fuel: u64,
}

/// What a call would do.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Simulation {
    /// The last block, on whose state it ran.
    pub height: Height,
    pub result: ExecutionResult,
    /// Why it would fail, as data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<ErrorDetail>,
    /// The fuel that it used.
    pub fuel: u64,
    pub writes: Vec<StateEntry>,
    /// `policy-not-met`, if endorsements are missing to have it committed.
    pub refusal: Option<Objection>,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn contract_value_is_shown_as_text_or_base64() {
        let shown = |value: Option<&[u8]>| {
            json!(StateEntry { key: "k".into(), value: value.map(Vec::from).into() })
        };
        assert_eq!(shown(Some(br#"{"a":1}"#)), json!({"key": "k", "text": "{\"a\":1}"}));
        assert_eq!(shown(Some(&[0xff, 0])), json!({"key": "k", "base64": "/wA="}));
        assert_eq!(shown(None), json!({"key": "k", "removed": true}));
    }
}
