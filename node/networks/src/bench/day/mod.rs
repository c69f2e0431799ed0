//! `minidlt bench --day`: a settlement day, through the commands that users run.
//!
//! ```text
//! fund ─▶ report ─▶ match ─▶ settle ─▶ tail ─▶ check
//!         └───── trades a second ────┘
//! ```
//!
//! A phase ends when every node has its last block. The tail is what nodes still do then, such as
//! indexing and auditing.

mod figures;
mod market;
mod outcome;
mod program;

use std::{
    env, io,
    path::{self, Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use actix_rt::time::sleep;
use minidlt_client_base::{ClientError, NodeClient, Notices, Session};
use minidlt_config::network::Network;
use minidlt_protocol::{crypto::KeyKind, types::Height, vote::ConsensusMode};
use minidlt_wire::{PeerState, Status};
use serde_json::json;

pub use self::market::{Action, Market, NETWORK_FILE, Phase, SETTLED};
use self::{
    figures::{Period, Snapshot, add_figures},
    market::{DEPOSITORY, REGULATOR},
    program::Program,
};
use super::{
    cluster::{Cluster, free_ports, init_flags},
    error::BenchError,
    progress::{Stage, Tracker},
    report::Report,
};

/// Within the cluster's directory, which also has the types and sheets.
const NETWORK_DIRECTORY: &str = "network";
/// A command or a wait may take this long, and [`TIMEOUT_PER_TRADE`] more.
const BASE_TIMEOUT: Duration = Duration::from_secs(120);
const TIMEOUT_PER_TRADE: Duration = Duration::from_millis(50);
const POLL_EVERY: Duration = Duration::from_millis(20);
/// Nodes are idle if on average each uses less than [`IDLE_CPU`] in this time.
const IDLE_INTERVAL: Duration = Duration::from_millis(250);
const IDLE_CPU: Duration = Duration::from_millis(10);
const IDLE_WITHIN: Duration = Duration::from_secs(60);

#[derive(Debug, Clone)]
pub struct DayPlan {
    pub market: Market,
    pub consensus: ConsensusMode,
    pub keys: KeyKind,
    /// The time from one node to another and back.
    pub delay: Option<Duration>,
    /// The program of the nodes and commands, if it is not this one.
    pub program: Option<PathBuf>,
}

impl DayPlan {
    fn describe(&self) -> Report {
        let mut report = Report::begin(self.program.as_deref());
        report.add("nodes", json!(self.market.organisations().len()));
        report.add("consensus", json!(self.consensus));
        report.add("delay_ms", json!(self.delay.unwrap_or_default().as_millis() as u64));
        report.add("cores", json!(thread::available_parallelism().map_or(1, usize::from)));
        report.add("keys", json!(self.keys.to_string()));
        report.add("load", json!("day"));
        report
    }

    fn executable(&self) -> Result<PathBuf, BenchError> {
        let path = self.program.clone().unwrap_or("minidlt".into());
        let found = self.program.as_ref().map_or_else(env::current_exe, path::absolute);
        found.map_err(|reason| BenchError::File { path, action: "be found", reason })
    }
}

pub(super) async fn measure(
    plan: DayPlan,
    tracker: &Tracker,
    notices: &Notices,
) -> Result<Report, BenchError> {
    let mut day = Day::start(&plan, notices).await?;
    tracker.enter(Stage::Trading);
    let mut report = plan.describe();
    let ended = day.run(&mut report).await;
    // A node that has ended is the cause of any other error.
    day.cluster.check_alive()?;
    ended.map(|()| report)
}

struct Day {
    market: Market,
    cluster: Cluster,
    program: Program,
    /// Each is asked by the user of its organisation.
    nodes: Vec<NodeClient>,
    notices: Notices,
}

impl Day {
    async fn start(plan: &DayPlan, notices: &Notices) -> Result<Self, BenchError> {
        let market = plan.market;
        let organisations = market.organisations();
        let base_port = free_ports(organisations.len())?;
        let mut cluster = Cluster::empty(notices.clone())?;
        let directory = cluster.directory().to_owned();
        market.write_network(&directory).map_err(|reason| unwritable(&directory, reason))?;
        let program = Program {
            executable: plan.executable()?,
            directory: directory.clone(),
            timeout: BASE_TIMEOUT + TIMEOUT_PER_TRADE.mul_f64(market.trades as f64),
            notices: notices.clone(),
        };
        let flags = init_flags(plan.consensus, plan.keys, base_port);
        program
            .run(&format!("init --network {NETWORK_FILE} --dir {NETWORK_DIRECTORY} {flags}"))
            .await?;
        let network = Network::load(&directory.join(NETWORK_FILE), None, base_port)
            .map_err(ClientError::from)?;
        cluster.launch(
            &network,
            &directory.join(NETWORK_DIRECTORY),
            Some(&program.executable),
            plan.delay,
        )?;
        notices.note(format_args!("waiting for {} nodes to be ready", organisations.len()));
        cluster.ready().await?;
        let mut nodes = Vec::new();
        for organisation in &organisations {
            let session =
                Session::open(&directory.join(user_of(organisation)), None, &[], notices.clone())?;
            nodes.extend(session.nodes);
        }
        Ok(Self { market, cluster, program, nodes, notices: notices.clone() })
    }

    async fn run(&self, report: &mut Report) -> Result<(), BenchError> {
        let is_connected =
            |status: &Status| status.peers.iter().all(|peer| peer.state == PeerState::Connected);
        self.wait_for_all("connect to its peers", is_connected).await?;
        let funding = self.prepare(Phase::Fund)?;
        let mut schedule = Vec::new();
        for phase in Phase::MEASURED {
            schedule.push((phase, self.prepare(phase)?));
        }
        self.run_phase(Phase::Fund, &funding).await?;
        self.wait_until_idle().await?;

        let mut phases = Vec::new();
        for (phase, actions) in schedule {
            phases.push(self.run_phase(phase, &actions).await?);
        }
        self.notices.note("waiting for the nodes to finish indexing and auditing");
        let tail = self.wait_until_idle().await?;
        add_figures(report, &self.market, &phases, &tail);

        self.notices.note("checking the trades and balances");
        for (organisation, node) in self.market.organisations().iter().zip(&self.nodes) {
            if [DEPOSITORY, REGULATOR].contains(&organisation.as_str()) {
                outcome::check(&self.market, node).await?;
            }
        }
        Ok(())
    }

    fn prepare(&self, phase: Phase) -> Result<Vec<Action>, BenchError> {
        let directory = self.cluster.directory();
        self.market.prepare(phase, directory).map_err(|reason| unwritable(directory, reason))
    }

    async fn run_phase(&self, phase: Phase, actions: &[Action]) -> Result<Period, BenchError> {
        let name = phase.name();
        let start = Snapshot::of(&self.cluster);
        let mut peak_mib: f64 = 0.0;
        for action in actions {
            let arguments = arguments_of(action);
            self.notices.note(format_args!("{name}: minidlt {arguments}"));
            peak_mib = peak_mib.max(self.program.run(&arguments).await?);
        }
        let head = self.head().await?;
        self.wait_for_all("get the last block", |status| status.height >= head).await?;
        let period = Period {
            name,
            start,
            end: Snapshot::of(&self.cluster),
            commands_peak_mib: Some(peak_mib),
        };
        self.notices.note(format_args!("{name}: done in {:.1} s", period.seconds()));
        Ok(period)
    }

    /// A node's status does not show all its work, such as compactions. So this also watches its
    /// CPU time.
    async fn wait_until_idle(&self) -> Result<Period, BenchError> {
        let start = Snapshot::of(&self.cluster);
        self.wait_for_all("finish indexing and auditing", is_up_to_date).await?;
        let mut end = Snapshot::of(&self.cluster);
        let deadline = end.at + IDLE_WITHIN;
        loop {
            sleep(IDLE_INTERVAL).await;
            let now = Snapshot::of(&self.cluster);
            if now.cpu_seconds() - end.cpu_seconds()
                < IDLE_CPU.as_secs_f64() * self.nodes.len() as f64
            {
                break;
            }
            end = now;
            if end.at > deadline {
                self.notices
                    .warn("the nodes are still busy; the figures lack the rest of that work");
                break;
            }
        }
        Ok(Period { name: "tail", start, end, commands_peak_mib: None })
    }

    async fn head(&self) -> Result<Height, BenchError> {
        let mut head = Height::GENESIS;
        for node in &self.nodes {
            head = head.max(node.status().await?.height);
        }
        Ok(head)
    }

    async fn wait_for_all(
        &self,
        goal: &'static str,
        is_reached: impl Fn(&Status) -> bool,
    ) -> Result<(), BenchError> {
        let began = Instant::now();
        for (at, node) in self.nodes.iter().enumerate() {
            while !is_reached(&node.status().await?) {
                if began.elapsed() > self.program.timeout {
                    let (node, log) = self.cluster.told_by(at);
                    return Err(BenchError::Stalled {
                        node,
                        goal,
                        seconds: self.program.timeout.as_secs(),
                        log,
                    });
                }
                sleep(POLL_EVERY).await;
            }
        }
        Ok(())
    }
}

fn is_up_to_date(status: &Status) -> bool {
    status.indexes.height >= status.height
        && status.private_lacking == 0
        && status.books.iter().all(|book| book.behind == 0)
}

fn arguments_of(Action { organisation, record_type, sheet }: &Action) -> String {
    let user = user_of(organisation);
    match sheet {
        Some(sheet) => format!("submit {sheet} --type {record_type} --as {user}"),
        None => format!("record step {record_type} {SETTLED} --as {user}"),
    }
}

fn user_of(organisation: &str) -> String {
    format!("{NETWORK_DIRECTORY}/users/{organisation}")
}

fn unwritable(directory: &Path, reason: io::Error) -> BenchError {
    BenchError::File { path: directory.into(), action: "be written", reason }
}
