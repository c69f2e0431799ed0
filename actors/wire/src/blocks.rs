//! Blocks: `/v1/blocks`.

use minidlt_protocol::{
    block,
    genesis::Genesis,
    state::ExecutionResult,
    types::{Hash, Height, Timestamp},
    vote::Certificate,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    Block, CBOR_SEQUENCE, Endpoint, Transaction,
    limits::{DEFAULT_PAGE_BLOCKS, PAGE_BLOCKS},
    tagged,
};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let endpoints = [
        Endpoint::new("listBlocks", "GET /v1/blocks", "A page of blocks, the oldest first")
            .query::<BlocksQuery>()
            .answers::<Blocks>(
                200,
                "Blocks, and where the next page begins. A page of large blocks ends early.",
            ),
        Endpoint::new("getBlock", "GET /v1/blocks/{at}", "One block")
            .details(
                "Asked for by its hash, it may be kept for a day. By its height, it may be kept, \
                 but must be asked about each time. With private records, it must not be kept.",
            )
            .variable::<String>("A height, a block's hash, or `latest`.")
            .query::<BlockQuery>()
            .answers::<AnyBlock>(200, "The block.")
            .cacheable(),
        Endpoint::new(
            "listCertifiedBlocks",
            "GET /v1/certified-blocks",
            "Blocks as they were signed, to be verified",
        )
        .details(
            "Each item is a map of `block`, `certificate` and `results`, in the ledger's one \
             encoding. The header of the next block certifies the results. Private records come \
             without their contents.",
        )
        .query::<CertifiedBlocksQuery>()
        .answers_bytes(
            CBOR_SEQUENCE,
            "Blocks in order; none beyond the last. A page of large blocks ends early.",
        ),
    ];
    tagged("ledger", endpoints)
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BlocksQuery {
    /// The first height; 0 is the genesis.
    #[serde(default)]
    pub from: u64,
    /// Most blocks of a page.
    #[schemars(range(min = 1, max = PAGE_BLOCKS), extend("default" = DEFAULT_PAGE_BLOCKS))]
    pub limit: Option<u64>,
    /// Give the result of each transaction, also of records, which cannot fail.
    #[serde(default)]
    pub results: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BlockQuery {
    /// Add the certificate that decided it.
    #[serde(default)]
    pub certificate: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CertifiedBlocksQuery {
    /// The first height. The genesis has no certificate, so 0 means 1.
    #[serde(default)]
    pub from: u64,
    /// Most blocks of a page.
    #[schemars(range(min = 1, max = PAGE_BLOCKS), extend("default" = DEFAULT_PAGE_BLOCKS))]
    pub limit: Option<u64>,
}

/// An item of `/v1/certified-blocks`, in CBOR.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertifiedBlock {
    pub block: block::Block,
    pub certificate: Certificate,
    /// One for each transaction, in their order.
    pub results: Vec<ExecutionResult>,
}

/// A page of blocks.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Blocks")]
pub struct Blocks<B = AnyBlock> {
    pub blocks: Vec<B>,
    /// The `from` of the next page; null on the last one.
    pub next: Option<Height>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum AnyBlock<T = Transaction> {
    Block(Box<Block<T>>),
    Genesis(Box<GenesisBlock>),
}

/// Block 0. It has no header: its hash is the id of the network.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "GenesisBlock")]
pub struct GenesisBlock<G = Genesis> {
    #[schemars(extend("const" = 0))]
    pub height: Height,
    pub hash: Hash,
    pub previous: Hash,
    pub created: Timestamp,
    #[schemars(length(max = 0))]
    pub content: Vec<Transaction>,
    pub genesis: G,
    /// The genesis has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<()>,
}
