//! Lays out a network: all keys, certificates and files with which its nodes and users start.
//!
//! Everything is written to a directory beside the target, which is renamed at the end. So a network is there
//! completely or not at all. SIGINT, SIGTERM and SIGHUP remove this directory, because it holds private keys. If a
//! SIGKILL leaves it behind, the next run reports it.
//!
//! ```text
//! DIR/genesis.yaml  DIR/ca.crt                        public, the same for everybody
//! DIR/organisations/Org01/{ca.crt,ca.key}             an organisation's CA
//! DIR/node0/{config.yaml,node.key,tls.crt,tls.key,data/{signer-0.log,signer-1.log}}
//! DIR/users/admin/{user.yaml,user.key,tls.crt,tls.key,tls.p12}
//! ```

pub mod certificates;
mod directory;
pub mod founding;
mod genesis;
mod members;
mod user;

use std::{
    io,
    path::{Path, PathBuf},
};

use minidlt_config::{ConfigError, authority::BadCa, network::Network};
use minidlt_protocol::{
    crypto::{KeyKind, PublicKey},
    genesis::{Genesis, GenesisError},
    limits::CLOCK_WINDOW_MILLIS,
    registry::Organisation,
    types::{Identity, InvalidName, Name, RulesVersion},
};
use thiserror::Error;

use certificates::Authority;
use directory::Staging;
pub use directory::{PRIVATE_DIRECTORY, Stop, leftovers, write_private};
pub use user::lay_out_user;

use crate::{interrupt::Signal, time::now};

const GENESIS_FILE: &str = "genesis.yaml";
const CA_FILE: &str = "ca.crt";

/// The password of every `tls.p12`. It is documented: browsers require one, but the file's mode protects the key.
pub const P12_PASSWORD: &str = "minidlt";

/// Why a network was not laid out.
#[derive(Debug, Error)]
pub enum InitError {
    #[error("{} is there already and not empty; choose another directory or remove it", .0.display())]
    Exists(PathBuf),
    #[error(
        "{} names no directory of its own; give a name below it, such as {}",
        .0.display(), .0.join("network").display()
    )]
    NoName(PathBuf),
    #[error(
        "{} is a link or a mount point, which cannot be replaced; give a name below it, such as {}",
        .0.display(), .0.join("network").display()
    )]
    NotReplaceable(PathBuf),
    #[error("{} is left from an init that was killed, and holds private keys; remove it", .0.display())]
    Leftover(PathBuf),
    #[error("interrupted by {0}: nothing was laid out, and what was written is removed")]
    Stopped(Signal),
    #[error("{} cannot be written: {error}", path.display())]
    Io { path: PathBuf, error: io::Error },
    #[error("OpenSSL failed: {0}")]
    Openssl(#[from] openssl::error::ErrorStack),
    #[error("cannot be written as YAML: {0}")]
    Yaml(#[from] yaml_serde::Error),
    #[error("this network cannot be: {0}")]
    Genesis(#[from] GenesisError),
    #[error("this network cannot be: {0}")]
    Ca(#[from] BadCa),
    #[error("{} is there already and came of other files; where no node has begun by it, remove genesis.yaml and ca.crt, and run this again", .0.display())]
    OtherBeginning(PathBuf),
    #[error(
        "version {rules} of the rules does not know keys of {kind}; give --rules {} or later, or make keys of another kind",
        kind.since()
    )]
    OldRules { rules: RulesVersion, kind: KeyKind },
    #[error("{0} is no organisation of the network file")]
    NoOrganisation(Name),
    #[error("one file an organisation is needed, and that of {0} is missing or given twice")]
    Founder(Name),
    #[error("{0} is in the network file, and its key is not in its organisation's; was it made from the same file?")]
    NoKey(Identity),
    #[error(
        "the file of {0} was made more than {seconds} s from now; set the clock that is wrong, there or here",
        seconds = CLOCK_WINDOW_MILLIS / 1000
    )]
    Ahead(Name),
    #[error(transparent)]
    Name(#[from] InvalidName),
    #[error(transparent)]
    Config(#[from] ConfigError),
}

/// The public keys of the new nodes and users, in the network's order.
pub struct Keys {
    pub nodes: Vec<PublicKey>,
    pub users: Vec<PublicKey>,
}

/// Writes `network` to `dir`, which must be empty or not exist. If `stop` is set, it leaves nothing behind.
pub fn lay_out(network: &Network, dir: &Path, stop: &Stop) -> Result<Genesis, InitError> {
    let staging = Staging::new(dir, stop.clone())?;
    let (organisations, keys) = write_members(network, &network.organisations, false, &staging)?;
    let genesis = genesis::assemble(network, organisations, &keys.nodes, &keys.users, now())?;
    minidlt_protocol::genesis::check(&genesis)?;
    staging.public(GENESIS_FILE, &genesis_file(&genesis)?)?;
    staging.public(CA_FILE, &bundle(&genesis.organisations))?;
    staging.publish()?;
    Ok(genesis)
}

/// Writes the members of an organisation that joins a network, and a copy of the network's genesis.
pub fn lay_out_joining(network: &Network, genesis: &Genesis, dir: &Path, stop: &Stop) -> Result<Keys, InitError> {
    let staging = Staging::new(dir, stop.clone())?;
    let (own, keys) = write_members(network, &network.organisations, true, &staging)?;
    staging.public(GENESIS_FILE, &genesis_file(genesis)?)?;
    staging.public(CA_FILE, &[bundle(&genesis.organisations), bundle(&own)].concat())?;
    staging.publish()?;
    Ok(keys)
}

fn genesis_file(genesis: &Genesis) -> Result<Vec<u8>, InitError> {
    let head = "# Block 0, the same on every node: its content's hash is the network's id.\n";
    Ok([head, &yaml_serde::to_string(genesis)?].concat().into_bytes())
}

/// All CA certificates in one file, for tools such as `curl`.
fn bundle(organisations: &[Organisation]) -> Vec<u8> {
    organisations.iter().flat_map(|organisation| organisation.ca.bytes()).collect()
}

/// The path of an organisation's CA certificate in a network's directory.
fn ca_of(organisation: &Name) -> PathBuf {
    Path::new("organisations").join(organisation.as_str()).join(CA_FILE)
}

/// Makes the CAs of these organisations, and writes all their members in this network. `joins` says that the genesis is
/// older than the organisations.
fn write_members(
    network: &Network,
    organisations: &[Name],
    joins: bool,
    staging: &Staging,
) -> Result<(Vec<Organisation>, Keys), InitError> {
    let mut authorities = Vec::with_capacity(organisations.len());
    for organisation in organisations {
        let authority = Authority::new(organisation)?;
        let at = format!("organisations/{organisation}");
        staging.private_directory(&at)?;
        staging.public(&format!("{at}/{CA_FILE}"), &authority.certificate_pem()?)?;
        staging.private(&format!("{at}/ca.key"), &authority.key_pem()?)?;
        authorities.push(authority);
    }
    let members = members::Members { network, authorities: &authorities, joins, staging };
    let keys = Keys { nodes: members.write_nodes()?, users: members.write_users()? };
    Ok((authorities.iter().map(genesis::organisation).collect::<Result<_, _>>()?, keys))
}

#[cfg(test)]
mod tests;
