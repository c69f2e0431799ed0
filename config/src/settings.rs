//! The validated settings of a node.

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use log::LevelFilter;
use minidlt_protocol::{
    crypto::{PublicKey, SecretKey},
    genesis::Genesis,
    membership::{MAX_MEMBERSHIP_FILE_BYTES, MembershipProof},
    types::{Hash, Identity},
};

use crate::{
    administrators::Administrators,
    authority::Authority,
    endorse::Endorse,
    error::{ConfigError, Origin, Problem},
    files::read_text,
    genesis::read_genesis,
    keys::{KeyFiles, check_apart, doubt_key},
    layers::{Flags, Layers},
    limits::Limits,
    private::PrivateReading,
    raw::{NodeFile, RawIdentity, RawPrivate, RawSignIn, RawTls},
    sign_in::SignIn,
    tls::{NODE, Tls, TlsFiles},
    wrapping::{self, WrappingKeys},
};

/// The name of the node file in the node's directory.
pub const NODE_FILE: &str = "config.yaml";

/// How a node writes the events of its log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogFormat {
    Text,
    Json,
}

/// Everything that a node needs to start. Not `Debug`, because it contains private keys.
pub struct Settings {
    /// The directory of the node file.
    pub directory: PathBuf,
    pub identity: Identity,
    pub genesis: Genesis,
    pub genesis_path: PathBuf,
    /// A membership proof, verified against the genesis, for a node whose ledger knows only former
    /// members.
    pub introduction: Option<MembershipProof>,
    /// The id of the network, computed from the genesis.
    pub network: Hash,
    /// The CAs of the organisations, from the genesis.
    pub authority: Arc<Authority>,
    /// The node's signing key.
    pub key: SecretKey,
    /// The files of the signing key and of its replacement.
    pub key_files: KeyFiles,
    pub data_dir: PathBuf,
    pub peers_listen: SocketAddr,
    pub api_listen: SocketAddr,
    /// The web applications whose pages may use the API.
    pub api_origins: Vec<String>,
    /// Whose administrators may stop this node, copy its ledger, and so on.
    pub administrators: Administrators,
    pub health_listen: SocketAddr,
    pub health_public: bool,
    pub sign_in: Option<SignIn>,
    /// The certificate and its key. The certificate may have expired, and its CA may be missing in
    /// the genesis.
    pub tls: Tls,
    pub renew_command: Option<String>,
    pub wrapping: WrappingKeys,
    pub log_level: LevelFilter,
    pub log_format: LogFormat,
    /// Whether the system may write the node's memory, with its keys and private records, to a
    /// file.
    pub core_dumps: bool,
    pub skip_slow_validators: bool,
    /// What the node endorses automatically if it is a peer.
    pub endorse: Endorse,
    /// The fields of records for which the node keeps an index.
    pub indexes: Vec<String>,
    /// For how long a replaced version of the state keeps its pages. `None` if for ever.
    pub prune_after: Option<Duration>,
    /// Who of the node's organisation may read private records here.
    pub private: PrivateReading,
    pub limits: Limits,
    /// Problems that do not prevent the start. They are logged.
    pub warnings: Vec<String>,
}

/// Reads a node's settings. `path` is its directory or its node file.
pub fn load(path: &Path, flags: Flags) -> Result<Settings, ConfigError> {
    load_with(path, environment(), &flags)
}

fn environment() -> impl Iterator<Item = (String, String)> {
    let variables = std::env::vars_os();
    variables.map(|(name, value)| (name.to_string_lossy().into(), value.to_string_lossy().into()))
}

/// As [`load`], but with a given environment.
pub(crate) fn load_with(
    path: &Path,
    environment: impl Iterator<Item = (String, String)>,
    flags: &Flags,
) -> Result<Settings, ConfigError> {
    let (check, raw) = Check::read(path, environment, flags)?;
    check.settings(raw)
}

/// The paths of a node's certificate and its key. Does not check other settings, so that `renew`
/// works even if they are wrong.
pub fn tls_files(path: &Path) -> Result<TlsFiles, ConfigError> {
    let (check, raw) = Check::read(path, environment(), &Flags::default())?;
    Ok(check.tls_files(&check.identity(&raw.identity)?, &raw.tls))
}

/// The CAs in the genesis that a node's settings name. Does not check other settings, as
/// [`tls_files`].
pub fn authority_of(path: &Path) -> Result<Authority, ConfigError> {
    let (check, raw) = Check::read(path, environment(), &Flags::default())?;
    Ok(check.genesis(&check.path("genesis", &raw.genesis))?.1)
}

/// Validates the settings.
struct Check {
    layers: Layers,
    directory: PathBuf,
}

impl Check {
    fn read(
        path: &Path,
        environment: impl Iterator<Item = (String, String)>,
        flags: &Flags,
    ) -> Result<(Self, NodeFile), ConfigError> {
        let file = if path.is_dir() { path.join(NODE_FILE) } else { path.to_owned() };
        let layers = Layers::read(&file, environment, flags)?;
        let raw = layers.extract()?;
        let directory = file.parent().unwrap_or(Path::new("")).to_owned();
        Ok((Self { layers, directory }, raw))
    }

    fn tls_files(&self, identity: &Identity, raw: &RawTls) -> TlsFiles {
        TlsFiles {
            identity: identity.clone(),
            directory: self.directory.clone(),
            certificate: self.path("tls.certificate", &raw.certificate),
            key: self.path("tls.key", &raw.key),
        }
    }

    fn settings(self, raw: NodeFile) -> Result<Settings, ConfigError> {
        let identity = self.identity(&raw.identity)?;
        let log_level = raw
            .log_level
            .parse()
            .map_err(|_| self.wrong("log_level", Problem::Level(raw.log_level)))?;
        let log_format = match raw.log_format.as_str() {
            "text" => LogFormat::Text,
            "json" => LogFormat::Json,
            _ => return Err(self.wrong("log_format", Problem::LogFormat(raw.log_format))),
        };
        let core_dumps =
            raw.core_dumps.check().map_err(|problem| self.wrong("core_dumps", problem))?;
        let skip_slow_validators = raw
            .skip_slow_validators
            .check()
            .map_err(|problem| self.wrong("skip_slow_validators", problem))?;
        let endorse = raw.endorse.check().map_err(|problem| self.wrong("endorse", problem))?;
        let indexes = raw.indexes.check().map_err(|problem| self.wrong("indexes", problem))?;
        let prune_after = raw
            .prune_after_seconds
            .check()
            .map_err(|problem| self.wrong("prune_after_seconds", problem))?;
        let wrapping = self.wrapping(&raw.private, &raw.data_dir)?;
        let private = raw.private.check(|key, text| self.path(key, text));
        let private = private.map_err(|(key, problem)| self.wrong(key, problem))?;
        let api_listen = self.address("api_listen", &raw.api_listen)?;
        let api_origins =
            raw.api_origins.check().map_err(|problem| self.wrong("api_origins", problem))?;
        let administrators = Administrators::check(raw.administrators)
            .map_err(|problem| self.wrong("administrators", problem))?;
        let peers_listen = self.address("peers_listen", &raw.peers_listen)?;
        let health_listen = self.address("health_listen", &raw.health_listen)?;
        let health_public =
            raw.health_public.check().map_err(|problem| self.wrong("health_public", problem))?;
        if !health_public && !health_listen.ip().is_loopback() {
            return Err(self.wrong("health_listen", Problem::NotLoopback(raw.health_listen)));
        }
        let sign_in = raw.sign_in.map(|raw| self.sign_in(raw)).transpose()?;
        let mut listeners = vec![
            ("api_listen", api_listen),
            ("peers_listen", peers_listen),
            ("health_listen", health_listen),
        ];
        listeners.extend(sign_in.as_ref().map(|sign_in| ("sign_in.address", sign_in.address)));
        self.distinct_ports(&listeners)?;

        let genesis_path = self.path("genesis", &raw.genesis);
        let (genesis, authority) = self.genesis(&genesis_path)?;
        let introduction =
            raw.introduction.map(|path| self.introduction(&path, &genesis)).transpose()?.flatten();
        let peers = genesis.nodes.iter().filter(|node| node.identity() != identity).count();
        let limits = raw.limits.check(peers).map_err(|(key, problem)| self.wrong(key, problem))?;

        let key_files = KeyFiles::of_setting(
            &raw.key,
            self.path("key", &raw.key),
            self.directory.join("node.key"),
        );
        let key_path = key_files.name().to_owned();
        let key = key_files.first().map_err(|problem| self.wrong("key", problem))?;
        let mut warnings = Vec::new();
        warnings.extend(self.check_key(&key_path, &identity, key.public_key(), &genesis)?);
        let tls = self
            .tls_files(&identity, &raw.tls)
            .read()
            .map_err(|fault| self.wrong(fault.part.key(), fault.problem))?;
        check_apart(&key_path, &key, &tls.certificate)
            .map_err(|problem| self.wrong("key", problem))?;
        warnings.extend(tls.doubts(&authority, NODE));

        Ok(Settings {
            data_dir: self.data_dir(&raw.data_dir)?,
            directory: self.directory,
            identity,
            network: genesis.id(),
            genesis,
            genesis_path,
            introduction,
            authority: Arc::new(authority),
            key,
            key_files,
            wrapping,
            renew_command: raw.tls.renew_command.filter(|command| !command.trim().is_empty()),
            peers_listen,
            api_listen,
            api_origins,
            administrators,
            health_listen,
            sign_in,
            tls,
            log_level,
            log_format,
            health_public,
            core_dumps,
            skip_slow_validators,
            endorse,
            indexes,
            prune_after,
            private,
            limits,
            warnings,
        })
    }

    fn wrapping(&self, raw: &RawPrivate, data_dir: &str) -> Result<WrappingKeys, ConfigError> {
        let read = |key, file: &Option<String>| {
            let read = file.as_ref().map(|file| {
                wrapping::read(&self.path(key, file), &self.path("data_dir", data_dir))
            });
            read.transpose().map_err(|problem| self.wrong(key, problem))
        };
        Ok(WrappingKeys {
            current: read("private.wrapping_key", &raw.wrapping_key)?,
            former: read("private.former_wrapping_key", &raw.former_wrapping_key)?,
        })
    }

    fn wrong(&self, key: &str, problem: Problem) -> ConfigError {
        ConfigError::key(key, self.layers.origin(key), problem)
    }

    /// Resolves a path. Paths from the file and the defaults are relative to the file's directory,
    /// those from the environment and flags to the current one.
    fn path(&self, key: &str, value: &str) -> PathBuf {
        match self.layers.origin(key) {
            Origin::Default | Origin::File(_) => self.directory.join(value),
            Origin::Environment(_) | Origin::Flag(_) => PathBuf::from(value),
        }
    }

    fn identity(&self, raw: &RawIdentity) -> Result<Identity, ConfigError> {
        let name = |key: &str, text: &str| {
            text.parse().map_err(|error| self.wrong(key, Problem::Name(error)))
        };
        Ok(Identity::new(
            name("identity.name", &raw.name)?,
            name("identity.organisation", &raw.organisation)?,
        ))
    }

    fn address(&self, key: &str, text: &str) -> Result<SocketAddr, ConfigError> {
        let address: SocketAddr =
            text.parse().map_err(|_| self.wrong(key, Problem::Address(text.to_owned())))?;
        if address.port() == 0 {
            Err(self.wrong(key, Problem::PortZero(text.to_owned())))
        } else {
            Ok(address)
        }
    }

    fn sign_in(&self, raw: RawSignIn) -> Result<SignIn, ConfigError> {
        let address = self.address("sign_in.address", &raw.address)?;
        raw.check(address, |key, text| self.path(key, text))
            .map_err(|(key, problem)| self.wrong(key, problem))
    }

    fn distinct_ports(&self, listeners: &[(&'static str, SocketAddr)]) -> Result<(), ConfigError> {
        for (at, (key, address)) in listeners.iter().enumerate() {
            let port = address.port();
            if let Some((other, _)) =
                listeners[..at].iter().find(|(_, earlier)| earlier.port() == port)
            {
                return Err(self.wrong(key, Problem::SamePort { port, other }));
            }
        }
        Ok(())
    }

    fn genesis(&self, path: &Path) -> Result<(Genesis, Authority), ConfigError> {
        read_genesis(path).map_err(|error| self.unreadable("genesis", error))
    }

    /// Reports a missing file as a problem with the setting that names it.
    fn unreadable(&self, key: &str, error: ConfigError) -> ConfigError {
        match error {
            ConfigError::File { path, problem } => match *problem {
                Problem::Unreadable(error) => {
                    self.wrong(key, Problem::UnreadablePath { path, error })
                }
                _ => ConfigError::File { path, problem },
            },
            other => other,
        }
    }

    /// `None` for a proof of a network that this genesis carries on: nobody needs it any more.
    fn introduction(
        &self,
        path: &str,
        genesis: &Genesis,
    ) -> Result<Option<MembershipProof>, ConfigError> {
        let path = self.path("introduction", path);
        let text = read_text(&path, MAX_MEMBERSHIP_FILE_BYTES)
            .map_err(|error| self.unreadable("introduction", error))?;
        let holds = |introduction: MembershipProof| {
            let before = genesis.predecessor.as_ref().map(|before| &before.genesis);
            if before.is_some_and(|before| before.of_network(&introduction.network).is_some()) {
                return Ok(None);
            }
            introduction.verify(&genesis.id(), &genesis.registry()).map(|_| Some(introduction))
        };
        let wrong = |reason| {
            self.wrong("introduction", Problem::MembershipProof { path, reason: Box::new(reason) })
        };
        MembershipProof::from_text(&text).and_then(holds).map_err(wrong)
    }

    /// Checks that the signing key is not that of another node in the genesis. Returns a warning if
    /// it differs from this node's key in the genesis, or if the node is not in the genesis. Both
    /// may be correct, because the ledger may have changed since. A misspelt name is detected
    /// later, by the subject of the certificate.
    fn check_key(
        &self,
        path: &Path,
        identity: &Identity,
        found: PublicKey,
        genesis: &Genesis,
    ) -> Result<Option<String>, ConfigError> {
        let mut others = genesis.nodes.iter().filter(|node| node.identity() != *identity);
        if let Some(owner) = others.find(|node| node.public_key == found) {
            let path = path.to_owned();
            let identity = identity.clone();
            let owner = owner.identity();
            return Err(self.wrong("key", Problem::ForeignKey { path, identity, owner }));
        }
        Ok(match genesis.nodes.iter().find(|node| node.identity() == *identity) {
            Some(node) => doubt_key(path, identity, found, node.public_key),
            None => Some(format!(
                "{identity} is not in the genesis; peers accept it once a transaction has enrolled \
                 it"
            )),
        })
    }

    /// Checks that the data directory exists or can be created: then its parent must exist.
    fn data_dir(&self, text: &str) -> Result<PathBuf, ConfigError> {
        let path = self.path("data_dir", text);
        let seen = if path.exists() { &path } else { path.parent().unwrap_or(&path) };
        let seen = if seen.as_os_str().is_empty() { Path::new(".") } else { seen };
        match seen.read_dir() {
            Ok(_) => Ok(path),
            Err(error) => {
                Err(self
                    .wrong("data_dir", Problem::UnreadablePath { path: seen.to_owned(), error }))
            }
        }
    }
}

#[cfg(test)]
mod tests;
