//! `minidlt init`: writes the files of a new network, or of one of its founders.

use std::{
    io::Write,
    path::{Path, PathBuf},
};

use actix_rt::task::spawn_blocking;
use clap::Args;
use minidlt_client::{ClientError, block_on};
use minidlt_config::{
    network::{DEFAULT_BASE_PORT, Local, Network},
    typed,
};
use minidlt_networks::{
    interrupt::Interrupts,
    layout::{LayoutError, RECOVERY_KEY_FILE, Stop, lay_out, lay_out_own},
};
use minidlt_protocol::{
    crypto::KeyKind,
    genesis::Genesis,
    types::{Name, RulesVersion},
    vote::ConsensusMode,
};

use crate::{
    failure::Failure,
    flags::values::{Consensus, known_rules},
    say,
};

/// Create the files for a new network
///
/// DIR will contain the public files genesis.yaml and ca.crt; each CA, or a hosted member's
/// recovery.key, in organisations/NAME, with archive.key, which decrypts that organisation's
/// archives and belongs on another machine than its nodes; a directory per node with config.yaml, the signing key
/// node.key, tls.crt, tls.key and the vote log; and users/NAME with user.yaml, user.key, tls.crt,
/// tls.key and, for browsers, tls.p12. The password of tls.p12 is minidlt, so only file permissions
/// protect it. TLS keys use P-256. All keys are PKCS#8 PEM files with mode 0600. CAs are valid for
/// 10 years, other certificates for up to 825 days.
///
/// With --nodes, each node is a validator and endorsing peer in its own organisation: Org01, Org02
/// and so on. Their admins are admin, admin-Org02 and so on. Each administers its own
/// organisation's node. The user trader may only submit records, through any node. Changes to
/// validators, organisations and policies require the admins of a majority of organisations.
///
/// The directory is created atomically, and an existing network is never overwritten. SIGKILL or a
/// power failure can leave .DIR.init-PID next to it. That directory contains private keys, so the
/// next run asks you to remove it.
#[derive(Debug, Args)]
pub struct Init {
    /// Number of nodes, one per organisation, all on this machine
    #[arg(long, value_name = "N", default_value_t = 4, conflicts_with = "network")]
    nodes: usize,
    /// Create the organisations, nodes and users listed in this YAML file; see settings.md in the
    /// manual
    #[arg(long, value_name = "FILE")]
    network: Option<PathBuf>,
    /// One of the organisations in the network file
    ///
    /// Only this organisation's CA and members are created, so that each founder
    /// generates its own keys. Continue with `minidlt genesis`.
    #[arg(long, value_name = "NAME", requires = "network")]
    organisation: Option<Name>,
    /// The output directory, which must be empty or not exist
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// Consensus mode: bft requires more than two thirds of the validators, full-consent requires
    /// all [default: from the network file, or bft]
    #[arg(long, value_name = "MODE")]
    consensus: Option<Consensus>,
    /// API port of the first node; the next two are its peer and health ports, and each further
    /// node starts 10 higher
    #[arg(long, value_name = "PORT", default_value_t = DEFAULT_BASE_PORT)]
    base_port: u16,
    /// Signing key algorithm: secp256k1, ed25519 or p256 [default: ed25519 for users, secp256k1
    /// for nodes]
    #[arg(long, value_name = "KIND")]
    keys: Option<KeyKind>,
    /// Initial rules version, 6 or later [default: from the network file, or the newest]
    #[arg(long, value_name = "VERSION", value_parser = known_rules)]
    rules: Option<RulesVersion>,
}

impl Init {
    pub fn run(self) -> Result<(), Failure> {
        match &self.organisation {
            Some(organisation) => self.own_members(organisation),
            None => self.new_network(),
        }
    }

    fn network(&self) -> Result<Network, Failure> {
        let consensus = self.consensus.map(ConsensusMode::from);
        let network = match &self.network {
            Some(file) => Network::load(file, consensus, self.base_port)?,
            None => Network::local(Local {
                nodes: self.nodes,
                consensus: consensus.unwrap_or(ConsensusMode::Bft),
                base_port: self.base_port,
            })?,
        };
        Ok(Network { keys: self.keys, rules: self.rules.unwrap_or(network.rules), ..network })
    }

    fn own_members(&self, organisation: &Name) -> Result<(), Failure> {
        if self.consensus.is_some() || self.base_port != DEFAULT_BASE_PORT {
            let shared = "--consensus and --base-port apply to all organisations: set them in the \
                          network file";
            return Err(ClientError::Usage(shared.to_owned()).into());
        }
        if self.rules.is_some() {
            let later = "--rules applies to all organisations: each passes it to minidlt genesis";
            return Err(ClientError::Usage(later.to_owned()).into());
        }
        let network = self.network()?;
        let name = organisation.clone();
        let at = self.dir.clone();
        if let Some(node) = network.nodes.iter().find(|node| node.is_local()) {
            say::warn(format_args!(
                "{} has the host {} in the network file, so only nodes on the same machine can \
                 reach it",
                node.name, node.host
            ));
        }
        let hosted = network.hosted.get(organisation).cloned();
        let lay_out = move |stop: &Stop| lay_out_own(&network, &name, &at, stop);
        block_on(async {
            run_until_interrupted(&mut Interrupts::listen()?, lay_out).await.map_err(Failure::from)
        })?;
        let dir = self.dir.display();
        let mut out = say::lines();
        writeln!(out, "organisation {organisation} in {dir}")?;
        writeln!(out, "1. give the others {dir}/{organisation}.yaml, and get theirs")?;
        let dir = typed(&self.dir);
        let own = typed(&self.dir.join(format!("{organisation}.yaml")));
        writeln!(out, "2. minidlt genesis --network FILE --dir {dir} {own} OTHER.yaml …")?;

        if let Some(member) = hosted {
            let host = member.host;
            let user = typed(&self.dir.join("users/NAME"));
            let own_files = self.dir.join("organisations").join(organisation.as_str());
            let key = typed(&own_files.join(RECOVERY_KEY_FILE));
            writeln!(
                out,
                "3. ask {host} for each user's certificate: minidlt renew {user} --csr NAME.csr"
            )?;
            writeln!(
                out,
                "4. keep {key} offline: only with it can you leave {host}, or replace your admin"
            )?;
        }
        Ok(())
    }

    fn new_network(&self) -> Result<(), Failure> {
        let network = self.network()?;
        let genesis = block_on(async {
            lay_out_new(network, &self.dir, &mut Interrupts::listen()?).await.map_err(Failure::from)
        })?;
        writeln!(say::lines(), "{}", laid_out(&genesis, &self.dir))?;
        Ok(())
    }
}

/// Lays out a new network, unless a signal ends this.
pub async fn lay_out_new(
    network: Network,
    dir: &Path,
    interrupts: &mut Interrupts,
) -> Result<Genesis, LayoutError> {
    let at = dir.to_owned();
    run_until_interrupted(interrupts, move |stop| lay_out(&network, &at, stop)).await
}

/// Describes a new network in two lines.
pub fn laid_out(genesis: &Genesis, dir: &Path) -> String {
    let nodes: Vec<&str> = genesis.nodes.iter().map(|node| node.name.as_str()).collect();
    let name = &genesis.network;
    let id = genesis.id();
    let any = typed(&dir.join("NODE"));
    format!(
        "network {name} in {}, genesis {id}\nnodes: {}; start each with: minidlt start {any}",
        dir.display(),
        nodes.join(", ")
    )
}

/// Lays out files on a thread of its own, because this blocks, and a signal must be noticed
/// meanwhile. If the files were complete when the signal came, they stay.
pub async fn run_until_interrupted<T: Send + 'static>(
    interrupts: &mut Interrupts,
    lay_out: impl FnOnce(&Stop) -> Result<T, LayoutError> + Send + 'static,
) -> Result<T, LayoutError> {
    let stop = Stop::default();
    let theirs = stop.clone();
    let mut layout = spawn_blocking(move || lay_out(&theirs));
    let outcome = tokio::select! {
        outcome = &mut layout => outcome,
        signal = interrupts.next() => {
            stop.set(signal);
            layout.await
        }
    };
    outcome.expect("laying out does not panic")
}
