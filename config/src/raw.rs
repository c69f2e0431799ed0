//! The node file as it is written, before it is validated.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Most indexed fields. Each costs one more write for each record.
pub const MAX_INDEXES: usize = 16;
/// Most web applications that a node serves.
pub const MAX_ORIGINS: usize = 16;
/// Longest name of an indexed field, in bytes.
pub const MAX_FIELD_BYTES: usize = 128;
/// Longest wait before pruning, in seconds. It begins anew with each start of the node.
pub const MAX_PRUNE_AFTER_SECONDS: u64 = 86_400;

/// `nodeN/config.yaml`. Unknown and repeated keys are refused. Paths are relative to the file. The
/// ports must differ. Files are limited to [`crate::files::MAX_FILE_BYTES`], unless stated
/// otherwise.
///
/// This is its content after all layers were merged. The comments on the fields are the reference
/// of the manual.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeFile {
    pub identity: RawIdentity,
    /// The network's genesis file, up to [`minidlt_protocol::limits::MAX_GENESIS_BYTES`].
    pub genesis: String,
    /// A file from `minidlt membership-proof`, for a node that knows only former members. It can
    /// stay in place afterwards. Up to [`minidlt_protocol::membership::MAX_MEMBERSHIP_FILE_BYTES`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub introduction: Option<String>,
    /// The signing key: a file in PKCS#8 PEM, a file with a `pkcs11:` URI, or such a URI. During a
    /// rotation, the new key is `node.key.next` and the previous one `node.key.former`.
    pub key: String,
    /// The ledger and the vote log (`signer-*.log`). To change it, move the whole directory:
    /// without its vote log, a node does not vote.
    pub data_dir: String,
    /// IP address and port for other nodes.
    pub peers_listen: String,
    /// IP address and port of the API.
    pub api_listen: String,
    /// Up to [`MAX_ORIGINS`] web applications whose pages may use the API with the certificates of
    /// their users, such as `[https://app.example]`. They can do whatever the user may: name only
    /// sites that you trust.
    pub api_origins: RawOrigins,
    /// Whose users with the role `admin` may administer this node, for example stop it: those of
    /// its `own` organisation, or of `all` that have a vote.
    pub administrators: String,
    /// A loopback address and port for health and metrics.
    pub health_listen: String,
    /// Lets `health_listen` be any address. Whoever reaches it sees the metrics without a
    /// certificate: counts, times, and the names in `indexes`.
    pub health_public: RawFlag,
    /// A second address for the console and the API, at which users of the node's organisation sign
    /// in without a certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sign_in: Option<RawSignIn>,
    pub tls: RawTls,
    /// `off`, `error`, `warn`, `info`, `debug` or `trace`. `info` also shows connections, catching
    /// up, and users whose certificates were refused.
    pub log_level: String,
    /// `text`, or `json` for one object per line, with named fields.
    pub log_format: String,
    /// Whether the system may dump the node's memory, with its keys and private records, and
    /// debuggers of its user may read it. With `true`, `ulimit -c` or `LimitCORE=` decides.
    pub core_dumps: RawFlag,
    /// Whether to skip most turns of a validator that keeps proposing late. With `false` on all
    /// nodes, blocks keep to its pace, so it does not fall behind.
    pub skip_slow_validators: RawFlag,
    /// What a node with the role `peer` signs automatically: `everything`, `nothing`, or up to
    /// [`crate::endorse::MAX_LISTED`] entries such as `[record-type/trade, contract/settlement]`. A
    /// private record or a document that needs this node is refused unless it is allowed here, and
    /// a list excludes records without a type. If only a call's `--needs` asks for the node, its
    /// contract must be listed. The setting does not restrict purges, or the organisation's own
    /// restatements. No node signs a change of a contract.
    pub endorse: RawEndorse,
    /// Up to [`MAX_INDEXES`] record fields to index, such as `[ISIN, seller.name]`, each of up to
    /// [`MAX_FIELD_BYTES`].
    pub indexes: RawIndexes,
    /// How long the full tree of an old state version is kept: 1 to [`MAX_PRUNE_AFTER_SECONDS`], or
    /// `never` to prune nothing. Old values, histories and receipts are always kept. A proof at the
    /// head fails if making it takes longer.
    pub prune_after_seconds: RawSeconds,
    pub private: RawPrivate,
    pub limits: RawLimits,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawSignIn {
    /// IP address and port. Without a certificate it speaks plain HTTP, and must be on loopback.
    pub address: String,
    /// The public URL, such as `https://ledger.example`. Passkeys are bound to its host. Without a
    /// certificate, the default is `http://localhost:PORT`.
    pub url: Option<String>,
    /// An ordinary server certificate for that host, followed by its intermediate ones, as PEM. A
    /// renewed certificate is loaded automatically.
    pub certificate: Option<String>,
    /// Its key, as PEM.
    pub key: Option<String>,
    /// The company's OpenID Connect provider. Setting it disables sign-in with passkeys.
    pub provider: Option<RawProvider>,
    /// An SMTP server. With it, users can ask for mail that links to `url` when something waits for
    /// them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mail: Option<RawMail>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawMail {
    /// `smtps://HOST` for TLS on port 465, or `smtp://HOST` for STARTTLS on port 587; either may
    /// add `:PORT`. Only `smtp://` on loopback, without a user, is not encrypted.
    pub server: String,
    /// The sender, such as `Ledger <ledger@example.com>`.
    pub from: String,
    /// The name with which the node logs in.
    pub user: Option<String>,
    /// A file with that user's password, which others cannot read.
    pub password_file: Option<String>,
    /// CAs for the server besides those of the system, as PEM.
    pub ca: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawProvider {
    /// The issuer URL, exactly as the provider publishes it. Its certificate must be from a CA of
    /// the system, or of `SSL_CERT_FILE`.
    pub issuer: String,
    /// The node's client id there. Its redirect address is `URL/v1/sign-in/callback`.
    pub client: String,
    /// A file with the client's secret, if it has one.
    pub secret_file: Option<String>,
    /// The expected `aud` of bearer tokens. By default the client id.
    pub audience: Option<String>,
    /// Another `iss` that bearer tokens may have, such as `https://sts.windows.net/TENANT/` for
    /// version 1 tokens of Entra ID.
    pub access_token_issuer: Option<String>,
    /// Subjects that need no invitation, such as those of programs, each with the name of its user.
    pub users: Option<BTreeMap<String, String>>,
}

/// The items of a list that an environment variable has as one text, with commas between them.
pub fn items_of(text: &str) -> Vec<String> {
    if text.is_empty() {
        Vec::new()
    } else {
        text.split(',').map(|item| item.trim().to_owned()).collect()
    }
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
#[serde(untagged, expecting = "not a list of origins")]
pub enum RawOrigins {
    Origins(Vec<String>),
    Text(String),
}

/// Either a list of fields or, in an environment variable, one text with commas between the fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, expecting = "not a list of fields")]
pub enum RawIndexes {
    Fields(Vec<String>),
    Text(String),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawPrivate {
    /// Who in the node's organisation may read private records at this node: `everybody`, or the
    /// users with one of these roles, such as `[admin, auditor]`.
    pub readers: RawReaders,
    /// Whether to log who reads which private record.
    pub log_reads: RawFlag,
    /// The certificate of your archives; by default `archive.crt` in the node's directory, if it is
    /// there. Logins, the records of hosted members, and the secrets that hide the keys of private
    /// records are archived only encrypted to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archive_to: Option<String>,
    /// A file outside `data_dir` with 64 random hexadecimal digits. It encrypts the keys of private
    /// records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wrapping_key: Option<String>,
    /// The previous `wrapping_key`. It is needed for one start after that was changed or removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former_wrapping_key: Option<String>,
}

/// Either a list of roles, or one text: a word, or the list in an environment variable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, expecting = "neither everybody nor a list of roles")]
pub enum RawReaders {
    Roles(Vec<String>),
    Text(String),
}

/// Either a number, or one text: a word, or the number in an environment variable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, expecting = "neither a number of seconds nor never")]
pub enum RawSeconds {
    Seconds(u64),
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
    /// The node's name, as `CN` in its certificate.
    pub name: String,
    /// Its organisation, as `O` in its certificate.
    pub organisation: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawTls {
    /// The node's certificate, followed by any intermediate CAs.
    /// With an expired one a node starts, and waits for the renewed one.
    pub certificate: String,
    /// The certificate's key, as PEM. It may be in the same file as the certificate.
    pub key: String,
    /// A shell command that renews the certificate after two thirds of its life. It runs in the
    /// node's directory, reads a signing request, and prints the certificate and any intermediate
    /// CAs, all in PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub renew_command: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawLimits {
    /// Connections with other nodes, up to [`crate::limits::MAX_SESSIONS`]; at least
    /// [`crate::limits::MIN_HANDSHAKES`] more than the genesis has other nodes.
    pub sessions: u64,
    /// Concurrent API requests, 1 to [`crate::limits::MAX_REQUESTS`]. One caller may use a quarter.
    pub requests: u64,
    /// Concurrent streams, 1 to [`crate::limits::MAX_SUBSCRIBERS`]. One caller may use a quarter.
    pub subscribers: u64,
    pub mempool: RawMempool,
    pub private: RawPrivateLimits,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawMempool {
    /// Pending transactions, at most the default. One user may use a quarter, and one organisation
    /// three quarters of what the others leave free.
    pub transactions: u64,
    /// Their size, from [`crate::limits::MIN_MEMPOOL_BYTES`] to the default, shared in the same
    /// way.
    pub bytes: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RawPrivateLimits {
    /// The disk quota for one organisation's private records, including attachments and documents;
    /// from [`crate::limits::MIN_ORGANISATION_BYTES`]. Beyond it, new ones get 429, and are not
    /// endorsed. Committed records are always stored.
    pub organisation_bytes: u64,
    /// The largest attachment or document, up to [`crate::limits::MAX_ATTACHMENT_BYTES`]. A larger
    /// one gets 413, and is not endorsed.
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
    health_public: bool,
    core_dumps: bool,
    skip_slow_validators: bool,
    endorse: &'static str,
    indexes: [&'static str; 0],
    prune_after_seconds: u64,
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
            administrators: "own",
            peers_listen: "127.0.0.1:3402",
            health_listen: "127.0.0.1:3403",
            tls: RawTls {
                certificate: "tls.crt".into(),
                key: "tls.key".into(),
                renew_command: None,
            },
            log_level: "info",
            log_format: "text",
            health_public: false,
            core_dumps: false,
            skip_slow_validators: true,
            endorse: "everything",
            indexes: [],
            prune_after_seconds: 10,
            private: RawPrivate {
                readers: RawReaders::Text("everybody".into()),
                log_reads: RawFlag::Flag(false),
                archive_to: None,
                wrapping_key: None,
                former_wrapping_key: None,
            },
            limits: RawLimits::default(),
        }
    }
}
