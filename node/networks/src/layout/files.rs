//! The files that a network's members share, and their names.

use std::path::{Path, PathBuf};

use minidlt_protocol::{genesis::Genesis, registry::Organisation, types::Name};

use super::error::LayoutError;

pub const GENESIS_FILE: &str = "genesis.yaml";
pub const RECOVERY_KEY_FILE: &str = "recovery.key";

pub const CA_FILE: &str = "ca.crt";

/// The password of every `tls.p12`. It is documented: browsers require one, but the file's mode
/// protects the key.
pub const P12_PASSWORD: &str = "minidlt";

pub fn genesis_file(genesis: &Genesis) -> Result<Vec<u8>, LayoutError> {
    let head = "# Block 0, the same on every node: its content's hash is the network's id.\n";
    Ok([head, &yaml_serde::to_string(genesis)?].concat().into_bytes())
}

/// All CA certificates in one file, for tools such as `curl`.
pub fn bundle(organisations: &[Organisation]) -> Vec<u8> {
    organisations.iter().flat_map(|organisation| organisation.ca.bytes()).collect()
}

/// The path of an organisation's CA certificate in a network's directory.
pub fn ca_of(organisation: &Name) -> PathBuf {
    Path::new("organisations").join(organisation.as_str()).join(CA_FILE)
}
