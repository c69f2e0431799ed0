//! Errors in a configuration. Each is one line.

use std::{fmt, io, path::PathBuf};

use minidlt_protocol::{
    genesis::GenesisError,
    membership::MembershipProofError,
    types::{Identity, Name},
};
use thiserror::Error;

use crate::{
    authority::{BadCa, CaFault, Refusal},
    raw::{MAX_FIELD_BYTES, MAX_PRUNE_AFTER_SECONDS},
    token_error::TokenError,
    typed::typed,
};

/// The source of a value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Origin {
    Default,
    File(PathBuf),
    /// The name of the variable.
    Environment(String),
    /// The flag with its dashes.
    Flag(String),
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str("by default"),
            Self::File(path) => write!(f, "in {}", path.display()),
            Self::Environment(variable) => write!(f, "from the environment variable {variable}"),
            Self::Flag(flag) => write!(f, "from the flag {flag}"),
        }
    }
}

/// An invalid configuration. The message is always one line.
#[derive(Debug, Error)]
pub enum ConfigError {
    /// A problem with one setting.
    #[error("{key} {origin}: {problem}")]
    Key { key: String, origin: Origin, problem: Box<Problem> },
    /// A problem with a file as a whole.
    #[error("{}: {problem}", path.display())]
    File { path: PathBuf, problem: Box<Problem> },
}

impl ConfigError {
    pub(crate) fn key(key: impl Into<String>, origin: Origin, problem: Problem) -> Self {
        // The key may contain any text that is in the file, also line breaks.
        Self::Key { key: one_line(&key.into()), origin, problem: Box::new(problem) }
    }

    pub fn file(path: impl Into<PathBuf>, problem: Problem) -> Self {
        Self::File { path: path.into(), problem: Box::new(problem) }
    }

    /// The error for a key such as `tls.key`, which is unknown because it was not nested.
    pub(crate) fn dotted(key: &str, origin: Origin) -> Self {
        let parts: Vec<String> =
            key.split('.').map(|part| format!("`{}:`", one_line(part))).collect();
        Self::key(key, origin, Problem::Dotted { nested: parts.join(" and, indented below it, ") })
    }

    pub fn problem(&self) -> &Problem {
        match self {
            Self::Key { problem, .. } | Self::File { problem, .. } => problem,
        }
    }
}

/// What is wrong, and what to do.
#[derive(Debug, Error)]
pub enum Problem {
    #[error("cannot be read: {0}; check the path and its permissions")]
    Unreadable(io::Error),
    #[error("{} cannot be read: {error}; check the path and its permissions", path.display())]
    UnreadablePath { path: PathBuf, error: io::Error },
    #[error("more than {limit} bytes, which is too large; is it the right file?")]
    TooLarge { limit: usize },
    #[error("not UTF-8 text; is it the right file?")]
    NotText,
    #[error("{0}; correct the YAML")]
    Syntax(String),

    #[error("is not known; use one of {expected}, or remove it")]
    UnknownKey { expected: String },
    #[error("is not known with a dot; write it as {nested}")]
    Dotted { nested: String },
    #[error("is missing; add it")]
    Missing,
    #[error("found {found}, expected {expected}; correct it")]
    WrongType { found: String, expected: String },
    #[error("{0}; correct it")]
    Wrong(String),
    #[error("{0}; choose another")]
    Name(minidlt_protocol::types::InvalidName),

    #[error("{0:?} is not an IP address with a port; write one such as 127.0.0.1:3401")]
    Address(String),
    #[error("{0:?} has port 0; use a port from 1 to 65535")]
    PortZero(String),
    #[error(
        "{0:?} can be reached from other machines; write a loopback address such as 127.0.0.1:3403"
    )]
    NotLoopback(String),
    #[error(
        "{0} can be reached from other machines, and has no TLS; add sign_in.certificate and \
         sign_in.key, or write a loopback address for your proxy"
    )]
    PlainHttp(std::net::SocketAddr),
    #[error("port {port} is also used by {other}; use different ports")]
    SamePort { port: u16, other: &'static str },
    #[error("{value} is out of range; use a value from {least} to {most}")]
    Bound { value: u64, least: u64, most: u64 },
    #[error(
        "{value} leaves too few connections besides those with {peers} other nodes; raise it to \
         {least} at least"
    )]
    FewSessions { value: u64, peers: u64, least: u64 },
    #[error("{0:?} is not a level; use off, error, warn, info, debug or trace")]
    Level(String),
    #[error("{0:?} is not a log format; use text or json")]
    LogFormat(String),
    #[error(
        "{0:?} cannot be endorsed; write everything, nothing or a list such as [record-type/trade, \
         contract/settlement]"
    )]
    Endorse(String),
    #[error(
        "{0:?} is neither all nor own; write own if only administrators of this node's \
         organisation may use it"
    )]
    Administrators(String),
    #[error("{0:?} is not a role; write everybody, or a list such as [admin, auditor]")]
    Reader(String),
    #[error(
        "{0:?} is not a web origin; write one such as https://app.example:8443, without a path; \
         http only for localhost"
    )]
    WebOrigin(String),
    #[error("{0:?} is not a valid delay; write 1 to {MAX_PRUNE_AFTER_SECONDS}, or never")]
    PruneAfter(String),
    #[error("{0:?} is neither true nor false")]
    Flag(String),
    #[error(
        "{0:?} is not a field name; use 1 to {MAX_FIELD_BYTES} bytes, such as ISIN or seller.name"
    )]
    Field(String),
    #[error("{0:?} appears twice; keep one")]
    SameField(String),
    #[error("{0:?} is not the URL of a node; write one such as https://127.0.0.1:3401")]
    Url(String),
    #[error("appears twice; keep one")]
    Twice,
    #[error("none of {0} has the role admin, so nobody could enrol its members; add one")]
    NoAdmin(Name),
    #[error("names {what} {name}, which is not listed; add it or correct the name")]
    Unlisted { what: &'static str, name: String },

    #[error(
        "{} has mode {mode:04o}, so other users can read it; run: chmod 600 {}; or, for a secret \
         mounted by root, give it mode 0440 and the group of this process",
        path.display(), typed(path)
    )]
    Exposed { path: PathBuf, mode: u32 },
    #[error(
        "{} does not exist; put the signing key or its pkcs11: URI there, or, if it is in a token, \
         write a file with --out and have the token sign that: minidlt endorse --help",
        .0.display()
    )]
    NoKey(PathBuf),
    #[error("holds a private key instead of a path; use the path of the key file")]
    KeyItself,
    #[error("{} is encrypted; use a terminal, name a file with the passphrase in \
             MINIDLT_PASSPHRASE_FILE, or load the systemd credential 'passphrase'", .0.display())]
    NoPassphrase(PathBuf),
    #[error("the passphrase of {} is wrong, or the file is damaged", .0.display())]
    WrongPassphrase(PathBuf),
    #[error(
        "a new passphrase is needed; type it at a terminal, or name a file with it in \
         MINIDLT_PASSPHRASE_FILE"
    )]
    NoNewPassphrase,
    #[error("the two passphrases differ; nothing was changed")]
    PassphrasesDiffer,
    #[error(
        "{} does not begin with a line of UTF-8 text; write the passphrase or PIN there",
        .0.display()
    )]
    NoSecret(PathBuf),
    #[error(transparent)]
    Token(#[from] TokenError),
    #[error("{} is not a wrapping key, which is 32 bytes or 64 hexadecimal digits; create one \
             with: openssl rand -hex 32", .0.display())]
    NotAWrappingKey(PathBuf),
    #[error(
        "{} is inside data_dir, so a copy of that would include it; move it elsewhere",
        .0.display()
    )]
    KeyBesideData(PathBuf),
    #[error("{} holds no private key in PEM; write one with 'minidlt keygen'", path.display())]
    NotAKey { path: PathBuf },
    #[error(
        "{} holds a key that is not secp256k1, ed25519 or p256; create one with 'minidlt keygen'",
        path.display()
    )]
    WrongKind { path: PathBuf },
    #[error("{} is also the TLS key; create a separate one with 'minidlt keygen'", path.display())]
    KeyOfTls { path: PathBuf },
    #[error("{} is the key of {owner}, not of {identity}; use the key made for it", path.display())]
    ForeignKey { path: PathBuf, identity: Identity, owner: Identity },

    #[error("{0}; correct the genesis on every node")]
    Genesis(GenesisError),
    #[error("{0}; correct the genesis on every node")]
    Ca(BadCa),
    #[error(
        "{0}; give the certificate of your organisation's CA, or those of several organisations"
    )]
    OwnCa(CaFault),
    #[error("{list}: {name}: {what}; correct the genesis on every node")]
    GenesisEntry { list: &'static str, name: String, what: String },

    #[error(
        "{}: {reason}; fetch another from a node of this network: minidlt membership-proof",
        path.display()
    )]
    MembershipProof { path: PathBuf, reason: Box<MembershipProofError> },

    #[error("no {0} of P-256 or RSA in PEM; node/docs/operate/archive.md says how to make one")]
    Recipient(&'static str),
    #[error("{} holds no certificate in PEM; use the one its organisation issued", path.display())]
    NotACertificate { path: PathBuf },
    #[error(
        "{} holds no private key in PEM; use the one its certificate was made for",
        path.display()
    )]
    NotATlsKey { path: PathBuf },
    #[error(
        "{} is not the key of the certificate {}; use a matching pair",
        key.display(),
        certificate.display()
    )]
    NotAPair { key: PathBuf, certificate: PathBuf },
    #[error(
        "{} names the subject {subject}, but this is CN={}, O={}; use the certificate issued for \
         it",
        path.display(), identity.name, identity.organisation
    )]
    WrongSubject { path: PathBuf, subject: String, identity: Identity },
    #[error("{} expired on {when}; renew it: {renewal}", path.display())]
    Expired { path: PathBuf, when: String, renewal: String },
    #[error(
        "{} is not valid before {when}; check this machine's clock, or have a new one issued",
        path.display()
    )]
    NotYetValid { path: PathBuf, when: String },
    #[error(
        "{}: {refusal}; have the organisation issue a new one, or use the right genesis",
        path.display()
    )]
    Certificate { path: PathBuf, refusal: Refusal },
    #[error("OpenSSL failed: {0}; check the installation")]
    Openssl(openssl::error::ErrorStack),
}

impl From<openssl::error::ErrorStack> for Problem {
    fn from(error: openssl::error::ErrorStack) -> Self {
        Self::Openssl(error)
    }
}

/// Joins the lines of a text. Errors of other crates may have several, ours have one.
pub(crate) fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// A setting that is wrong, by its key.
pub(crate) type Fault = (&'static str, Problem);

pub(crate) fn wrong(key: &'static str, why: &str) -> Fault {
    (key, Problem::Wrong(why.to_owned()))
}
