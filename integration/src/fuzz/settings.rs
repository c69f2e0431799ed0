//! Fuzz target `settings`: configuration files of operators and users.

use std::{
    fs,
    path::{Path, PathBuf},
};

use minidlt_config::{ConfigError, Flags, NODE_FILE, load, network, user};
use tempfile::TempDir;

use super::fixture::NETWORK;

pub fn run(bytes: &[u8]) {
    let Some((mode, bytes)) = bytes.split_first() else { return };
    let directory = directory();
    let directory = directory.path();
    match mode % 3 {
        0 => {
            let path = written(directory, "network.yaml", bytes);
            if let Some(network) =
                checked(network::Network::load(&path, None, network::DEFAULT_BASE_PORT))
            {
                assert!(!network.nodes.is_empty() && !network.organisations.is_empty());
                let gateways = network.users.iter().flat_map(|user| &user.gateways);
                assert!(gateways.copied().all(|at| at < network.nodes.len()), "gateways are nodes");
                assert!(network.nodes.iter().all(|node| node.health_port() > node.port));
            }
        }
        1 => {
            genesis(directory);
            written(directory, NODE_FILE, bytes);
            checked(load(directory, Flags::default()));
        }
        _ => {
            genesis(directory);
            written(directory, user::USER_FILE, bytes);
            checked(user::load(directory));
        }
    }
}

/// Uses a directory in memory, if possible. On a busy disk, writing files would take most of the
/// time.
fn directory() -> TempDir {
    let memory = Path::new("/dev/shm");
    let directory =
        if memory.is_dir() { tempfile::tempdir_in(memory) } else { tempfile::tempdir() };
    directory.expect("a temporary directory")
}

/// Writes a valid genesis file, so that loading gets past it. Keys and certificates are not fuzzed,
/// since other libraries parse them.
fn genesis(directory: &Path) {
    let genesis = yaml_serde::to_string(&NETWORK.genesis).expect("a genesis is YAML");
    written(directory, "genesis.yaml", genesis.as_bytes());
}

fn written(directory: &Path, name: &str, bytes: &[u8]) -> PathBuf {
    let path = directory.join(name);
    fs::write(&path, bytes).expect("a file can be written");
    path
}

/// An error must be a single line.
fn checked<T>(read: Result<T, ConfigError>) -> Option<T> {
    if let Err(error) = &read {
        let text = error.to_string();
        assert!(!text.contains('\n') && !text.is_empty(), "an error is one line: {text:?}");
    }
    read.ok()
}
