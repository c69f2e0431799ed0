//! The node file as it is written, before it is validated.

use serde::{Deserialize, Serialize};

/// Most indexed fields. Each costs one more write for each record.
pub const MAX_INDEXES: usize = 16;
/// Most web applications that a node serves.
pub const MAX_ORIGINS: usize = 16;
/// Longest name of an indexed field, in bytes.
pub const MAX_FIELD_BYTES: usize = 128;

/// `nodeN/config.yaml` after all layers were merged. Paths in the file are relative to its directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeFile {
    pub identity: RawIdentity,
    pub genesis: String,
    /// Only needed by a node that knows only former members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub introduction: Option<String>,
    pub key: String,
    pub data_dir: String,
    pub peers_listen: String,
    pub api_listen: String,
    pub api_origins: RawOrigins,
    pub administrators: String,
    pub health_listen: String,
    pub tls: RawTls,
    pub log_level: String,
    /// `text`, or `json` for one object a line, with named fields.
    pub log_format: String,
    pub core_dumps: RawFlag,
    pub endorse: RawEndorse,
    pub indexes: RawIndexes,
    pub private: RawPrivate,
    pub limits: RawLimits,
}

/// The items of a list that an environment variable has as one text, with commas between them.
pub fn items_of(text: &str) -> Vec<String> {
    if text.is_empty() { Vec::new() } else { text.split(',').map(|item| item.trim().to_owned()).collect() }
}

/// Either one word, or a list of record types and contracts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, expecting = "neither a word nor a list of types of records and contracts")]
pub enum RawEndorse {
    Word(String),
    List(Vec<String>),
}

/// Either a list of origins or, in an environment variable, one text with commas between them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, expecting = "no list of origins")]
pub enum RawOrigins {
    Origins(Vec<String>),
    Text(String),
}

/// Either a list of fields or, in an environment variable, one text with commas between the fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, expecting = "no list of fields")]
pub enum RawIndexes {
    Fields(Vec<String>),
    Text(String),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawPrivate {
    pub readers: RawReaders,
    pub log_reads: RawFlag,
}

/// Either a list of roles, or one text: a word, or the list in an environment variable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, expecting = "neither everybody nor a list of roles")]
pub enum RawReaders {
    Roles(Vec<String>),
    Text(String),
}

/// In an environment variable, a flag is text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, expecting = "neither true nor false")]
pub enum RawFlag {
    Flag(bool),
    Text(String),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawIdentity {
    pub name: String,
    pub organisation: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawTls {
    pub certificate: String,
    pub key: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawLimits {
    pub sessions: u64,
    pub requests: u64,
    pub subscribers: u64,
    pub mempool: RawMempool,
    pub private: RawPrivateLimits,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawMempool {
    pub transactions: u64,
    pub bytes: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawPrivateLimits {
    pub organisation_bytes: u64,
    pub attachment_bytes: u64,
}

/// The lowest layer. It has every setting except `identity`, which has no default.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Defaults {
    genesis: &'static str,
    key: &'static str,
    data_dir: &'static str,
    peers_listen: &'static str,
    api_listen: &'static str,
    api_origins: [&'static str; 0],
    administrators: &'static str,
    health_listen: &'static str,
    tls: RawTls,
    log_level: &'static str,
    log_format: &'static str,
    core_dumps: bool,
    endorse: &'static str,
    indexes: [&'static str; 0],
    private: RawPrivate,
    limits: RawLimits,
}

impl Default for Defaults {
    fn default() -> Self {
        Self {
            genesis: "../genesis.yaml",
            key: "node.key",
            data_dir: "data",
            api_listen: "127.0.0.1:3401",
            api_origins: [],
            administrators: "all",
            peers_listen: "127.0.0.1:3402",
            health_listen: "127.0.0.1:3403",
            tls: RawTls { certificate: "tls.crt".into(), key: "tls.key".into() },
            log_level: "info",
            log_format: "text",
            core_dumps: false,
            endorse: "everything",
            indexes: [],
            private: RawPrivate { readers: RawReaders::Text("everybody".into()), log_reads: RawFlag::Flag(false) },
            limits: RawLimits::default(),
        }
    }
}
