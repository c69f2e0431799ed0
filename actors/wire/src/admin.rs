//! Operating a node: `/v1/admin`.

use minidlt_protocol::types::{Hash, Height, Name};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Endpoint, ProblemKind, limits::MESSAGE_BYTES, tag, tagged};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let endpoints = [
        Endpoint::new("stop", "POST /v1/admin/stop", "Stop this node")
            .answers::<StopAnswer>(202, "It stops."),
        Endpoint::new(
            "sendMessage",
            "POST /v1/admin/message",
            "Send a text to all nodes, which log it",
        )
        .takes::<Text>()
        .answers::<MessageAnswer>(202, "It is on its way."),
        Endpoint::new("getLogLevel", "GET /v1/admin/log-level", "How much this node logs")
            .answers::<LogLevel>(200, "The level."),
        Endpoint::new("setLogLevel", "PUT /v1/admin/log-level", "Set how much this node logs")
            .takes::<LogLevel>()
            .answers::<LogLevel>(200, "The level now."),
        Endpoint::new(
            "verifyChain",
            "POST /v1/admin/verify",
            "Check the whole chain that this node keeps",
        )
        .answers::<Verification>(200, "What was found.")
        .problems([ProblemKind::Busy]),
        Endpoint::new(
            "compare",
            "POST /v1/admin/compare",
            "The hash of one block, to compare nodes by",
        )
        .details("Two nodes with the same hash at a height have the same chain up to it.")
        .takes::<WhichBlock>()
        .answers::<BlockHash>(200, "The hash."),
        Endpoint::new(
            "backup",
            "POST /v1/admin/backup",
            "A consistent copy of the ledger, made while the node runs",
        )
        .details("It is under `backups/` in the node's data directory. `minidlt restore` takes it.")
        .takes::<BackupDirectory>()
        .answers::<Backup>(200, "The copy is on disk.")
        .problems([ProblemKind::Busy, ProblemKind::BackupExists]),
    ];
    tagged("admin", endpoints)
}

tag!(StoppingTag = "stopping");
tag!(SentTag = "sent");

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Stopping")]
pub struct StopAnswer {
    pub status: StoppingTag,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Text {
    /// Its limit is one of bytes.
    #[schemars(length(min = 1, max = MESSAGE_BYTES))]
    pub text: String,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Sent")]
pub struct MessageAnswer {
    pub status: SentTag,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LogLevel {
    #[schemars(extend("enum" = ["off", "error", "warn", "info", "debug", "trace"]))]
    pub level: String,
}

/// The result of checking the whole chain.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Verification {
    pub ok: bool,
    /// The last block, up to which it was checked.
    pub height: Height,
    pub first_bad: Option<BadBlock>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BadBlock {
    pub height: Height,
    pub reason: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WhichBlock {
    pub height: Height,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct BlockHash {
    pub height: Height,
    pub hash: Hash,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BackupDirectory {
    pub directory: Name,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Copied")]
pub struct Backup {
    /// On the node's machine.
    pub path: String,
    /// It holds at least the blocks up to here.
    pub height: Height,
}
