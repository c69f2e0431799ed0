//! A throwaway cluster: real node processes of this program, in a directory of their own. Dropping
//! the value ends them and removes the directory, also after a panic.

use std::{
    env,
    fs::{self, DirBuilder},
    io,
    net::{Ipv4Addr, SocketAddr, TcpListener},
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::Duration,
};

use minidlt_client_base::{ClientError, Notices};
use minidlt_config::network::{Local, Network, NetworkNode, PORT_STRIDE};
use minidlt_protocol::{crypto::KeyKind, genesis::Timeouts, vote::ConsensusMode};

use super::{delay::relay, error::BenchError, plan::Plan};
use crate::{
    layout::{PRIVATE_DIRECTORY, Stop, lay_out},
    nodes::{self, CtrlC, Node, READY_WITHIN, Unready, first_ended},
};

/// Each node has `PORT_STRIDE` ports to itself, and uses the first ones. At the last of these it
/// listens behind a relay.
const PORTS_USED: u16 = 4;
const FIRST_PORT: u16 = 21_000;
/// Below the range that systems use for outgoing connections.
const LAST_PORT: u16 = 32_000;
const LOG_LINES: usize = 10;
const MAX_TIMEOUT_FACTOR: usize = 16;

/// What is needed to measure a node.
#[derive(Debug, Clone, Copy)]
pub struct Process {
    pub id: u32,
    pub health_port: u16,
}

pub struct Cluster {
    directory: PathBuf,
    nodes: Vec<Node>,
    notices: Notices,
}

impl Cluster {
    /// Initialises a network and starts its nodes.
    pub fn start(plan: &Plan, notices: Notices) -> Result<Self, BenchError> {
        let &Plan { nodes: count, consensus, keys, .. } = plan;
        let base_port = free_ports(count)?;
        let local = Local { nodes: count, consensus, base_port };
        let network =
            Network { keys: Some(keys), ..Network::local(local).map_err(ClientError::from)? };
        let mut cluster = Self::empty(notices)?;
        let directory = cluster.directory.clone();
        match &plan.program {
            Some(program) => init_by(program, plan, base_port, &directory)?,
            None => drop(lay_out(&network, &directory, &Stop::default())?),
        }
        cluster.launch(&network, &directory, plan.program.as_deref(), plan.delay)?;
        Ok(cluster)
    }

    /// Only makes the directory.
    pub fn empty(notices: Notices) -> Result<Self, BenchError> {
        let directory = env::temp_dir().join(format!("minidlt-bench-{}", std::process::id()));
        // The directory must be new: on drop it is removed, and one that exists may belong to
        // somebody else.
        let made = DirBuilder::new().mode(PRIVATE_DIRECTORY).create(&directory);
        made.map_err(|reason| BenchError::File {
            path: directory.clone(),
            action: "be made",
            reason,
        })?;
        Ok(Self { directory, nodes: Vec::new(), notices })
    }

    /// Starts the nodes of a network that is laid out in `root`.
    pub fn launch(
        &mut self,
        network: &Network,
        root: &Path,
        program: Option<&Path>,
        delay: Option<Duration>,
    ) -> Result<(), BenchError> {
        let count = network.nodes.len();
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let genesis = root.join("genesis.yaml");
        fs::read_to_string(&genesis)
            .and_then(|text| fs::write(&genesis, scale_timeouts(&text, count, cores)))
            .map_err(|reason| BenchError::File { path: genesis, action: "be changed", reason })?;
        for node in &network.nodes {
            let taken =
                |_| BenchError::NoPorts { wanted: usize::from(PORTS_USED), from: node.port };
            let behind = delay.map(|delay| relay_for(node, delay)).transpose().map_err(taken)?;
            let settings = behind.map(|address| ("MINIDLT_PEERS_LISTEN", address));
            let directory = root.join(node.name.as_str());
            let health = loopback(node.health_port());
            self.nodes.push(Node::start(
                program,
                &directory,
                health,
                settings,
                CtrlC::ReachesNodes,
            )?);
        }
        Ok(())
    }

    pub fn directory(&self) -> &Path {
        &self.directory
    }

    pub fn processes(&self) -> Vec<Process> {
        let process =
            |node: &Node| Process { id: node.process.id(), health_port: node.health.port() };
        self.nodes.iter().map(process).collect()
    }

    /// Waits until every node says that it is ready.
    pub async fn ready(&mut self) -> Result<(), BenchError> {
        match nodes::ready(&mut self.nodes, |_| ()).await {
            Ok(_) => Ok(()),
            Err(Unready::Ended(at, how)) => Err(self.ended(at, how)),
            Err(Unready::Late(late)) => {
                let (at, answer) = late.into_iter().next().unwrap_or_default();
                let (node, log) = self.told_by(at);
                Err(BenchError::NotReady { node, seconds: READY_WITHIN.as_secs(), answer, log })
            }
        }
    }

    /// Kills all nodes but the first ones. Nothing of the cluster is kept, so they need no clean
    /// shutdown.
    pub fn keep_first(&mut self, count: usize) {
        let mut others = self.nodes.split_off(count);
        // Both fail only if the process has ended.
        others.iter_mut().for_each(|node| drop(node.process.kill()));
        others.iter_mut().for_each(|node| drop(node.process.wait()));
    }

    /// Fails if a node has ended by itself.
    pub fn check_alive(&mut self) -> Result<(), BenchError> {
        first_ended(&mut self.nodes).map_or(Ok(()), |(at, how)| Err(self.ended(at, how)))
    }

    fn ended(&self, at: usize, status: String) -> BenchError {
        let (node, log) = self.told_by(at);
        BenchError::Ended { node, status, log }
    }

    /// A node's name, and the end of its log.
    pub fn told_by(&self, at: usize) -> (String, String) {
        (self.nodes[at].name(), tail(&self.nodes[at].log()))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.keep_first(0);
        if let Err(error) = fs::remove_dir_all(&self.directory) {
            self.notices
                .warn(format_args!("{}: cannot be removed: {error}", self.directory.display()));
        }
    }
}

/// With more than two nodes for each core, rounds would time out while nodes wait for the
/// processor. The genesis is changed as text, because it may be that of an earlier program.
fn scale_timeouts(genesis: &str, nodes: usize, cores: usize) -> String {
    let factor = (nodes / (2 * cores)).clamp(1, MAX_TIMEOUT_FACTOR) as u64;
    let Timeouts { propose_ms, vote_ms, .. } = Timeouts::default();
    [("propose_ms", propose_ms), ("vote_ms", vote_ms)].into_iter().fold(
        genesis.to_owned(),
        |text, (key, ms)| {
            text.replace(&format!("{key}: {ms}\n"), &format!("{key}: {}\n", ms * factor))
        },
    )
}

/// Puts a relay at a node's address for peers. `delay` is that there and back. Returns where the
/// node must listen.
fn relay_for(node: &NetworkNode, delay: Duration) -> io::Result<SocketAddr> {
    let behind = loopback(node.port + PORTS_USED - 1);
    relay(TcpListener::bind(loopback(node.peers_port()))?, behind, delay / 2);
    Ok(behind)
}

fn loopback(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port).into()
}

/// An earlier program cannot run a network with today's rules.
fn init_by(
    program: &Path,
    plan: &Plan,
    base_port: u16,
    directory: &Path,
) -> Result<(), BenchError> {
    let failed =
        |reason| BenchError::File { path: program.into(), action: "lay out a network", reason };
    let flags = format!(
        "init --nodes {} {} --dir",
        plan.nodes,
        init_flags(plan.consensus, plan.keys, base_port)
    );
    let ended =
        Command::new(program).args(flags.split(' ')).arg(directory).output().map_err(failed)?;
    if ended.status.success() && directory.join("genesis.yaml").exists() {
        return Ok(());
    }
    let said = String::from_utf8_lossy(&ended.stderr);
    let reason = if said.is_empty() {
        "it is not a minidlt executable; check --program"
    } else {
        said.trim()
    };
    Err(failed(io::Error::other(reason)))
}

pub fn init_flags(consensus: ConsensusMode, keys: KeyKind, base_port: u16) -> String {
    let consensus = serde_json::json!(consensus);
    format!(
        "--consensus {} --keys {keys} --base-port {base_port}",
        consensus.as_str().unwrap_or_default()
    )
}

/// The last lines of a log.
pub fn tail(log: &Path) -> String {
    let text = fs::read(log).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(LOG_LINES)..].join("\n")
}

/// The first port of a range that has free ports for all nodes.
pub fn free_ports(nodes: usize) -> Result<u16, BenchError> {
    let none = BenchError::NoPorts {
        wanted: nodes.saturating_mul(usize::from(PORT_STRIDE)),
        from: FIRST_PORT,
    };
    let Some(row) = u16::try_from(nodes).ok().and_then(|nodes| nodes.checked_mul(PORT_STRIDE))
    else {
        return Err(none);
    };
    let free = |port: u16| TcpListener::bind(loopback(port)).is_ok();
    let row_free = |base: &u16| {
        let mut used = (*base..*base + row).filter(|port| (port - base) % PORT_STRIDE < PORTS_USED);
        used.all(free)
    };
    let last = LAST_PORT.saturating_sub(row);
    (FIRST_PORT..last).step_by(usize::from(row)).find(row_free).ok_or(none)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_in_use_are_skipped() {
        let base = free_ports(2).unwrap();
        let _taken =
            TcpListener::bind((Ipv4Addr::LOCALHOST, base + PORT_STRIDE + PORTS_USED - 1)).unwrap();
        assert_ne!(free_ports(2).unwrap(), base);
        assert!(free_ports(usize::MAX).is_err() && free_ports(5000).is_err());
    }

    #[test]
    fn timeouts_grow_when_many_nodes_share_a_core() {
        let genesis = yaml_serde::to_string(&Timeouts::default()).unwrap();
        for (nodes, cores, factor) in [(1, 8, 1), (7, 2, 1), (32, 2, 8), (100, 1, 16)] {
            let scaled: Timeouts =
                yaml_serde::from_str(&scale_timeouts(&genesis, nodes, cores)).unwrap();
            assert_eq!((scaled.propose_ms, scaled.vote_ms), (1_000 * factor, 500 * factor));
        }
    }
}
