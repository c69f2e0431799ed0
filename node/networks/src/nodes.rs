//! Nodes on this machine, each a process of this program: starts them, and waits until all are
//! ready. `demo` runs them in a network that stays, `bench` in a throwaway one.

use std::{
    env,
    fs::File,
    io,
    net::SocketAddr,
    os::unix::process::CommandExt as _,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use actix_rt::time::sleep;
use futures_util::future::join_all;
use minidlt_wire::Readiness;
use thiserror::Error;

/// Limit for all nodes together: none is ready without a quorum.
pub const READY_WITHIN: Duration = Duration::from_secs(60);
const ASK_EVERY: Duration = Duration::from_millis(100);
const ANSWER_WITHIN: Duration = Duration::from_secs(2);

/// Whether Ctrl-C in a terminal also reaches the nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CtrlC {
    ReachesNodes,
    /// The program that starts the nodes also ends them.
    SparesNodes,
}

/// The name of the node in this directory.
pub fn name_of(directory: &Path) -> String {
    directory.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// The file with all output of the node in this directory. Each run appends to it.
pub fn log_of(directory: &Path) -> PathBuf {
    directory.join("node.log")
}

/// A node that this program has started.
pub struct Node {
    pub directory: PathBuf,
    /// The address that answers whether the node is ready.
    pub health: SocketAddr,
    pub process: Child,
}

#[derive(Debug, Error)]
pub enum StartError {
    #[error("{}: cannot be written: {reason}", path.display())]
    Log { path: PathBuf, reason: io::Error },
    #[error("`minidlt start {}` cannot be run: {reason}", directory.display())]
    Run { directory: PathBuf, reason: io::Error },
}

impl Node {
    /// Runs this program, unless another is given. `settings` are environment variables, which go
    /// before the node's file.
    pub fn start(
        program: Option<&Path>,
        directory: &Path,
        health: SocketAddr,
        settings: impl IntoIterator<Item = (&'static str, SocketAddr)>,
        ctrl_c: CtrlC,
    ) -> Result<Self, StartError> {
        let path = log_of(directory);
        let unwritable = |reason| StartError::Log { path: path.clone(), reason };
        let output = File::options().create(true).append(true).open(&path).map_err(unwritable)?;
        let errors = output.try_clone().map_err(unwritable)?;
        let failed = |reason| StartError::Run { directory: directory.into(), reason };
        let mut command = Command::new(
            program.map_or_else(env::current_exe, |given| Ok(given.into())).map_err(failed)?,
        );
        command.arg("start").arg(directory).stdin(Stdio::null()).stdout(output).stderr(errors);
        command.envs(settings.into_iter().map(|(name, address)| (name, address.to_string())));
        if ctrl_c == CtrlC::SparesNodes {
            command.process_group(0);
        }
        let process = command.spawn().map_err(failed)?;
        Ok(Self { directory: directory.into(), health, process })
    }

    pub fn name(&self) -> String {
        name_of(&self.directory)
    }

    pub fn log(&self) -> PathBuf {
        log_of(&self.directory)
    }

    /// How the process ended, if it has.
    pub fn end(&mut self) -> Option<String> {
        match self.process.try_wait() {
            Ok(status) => status.map(|status| status.to_string()),
            // The system does not know this child process any more.
            Err(error) => Some(error.to_string()),
        }
    }
}

/// The first of the nodes that has ended, and how.
pub fn first_ended(nodes: &mut [Node]) -> Option<(usize, String)> {
    nodes.iter_mut().enumerate().find_map(|(at, node)| Some((at, node.end()?)))
}

/// Why not all nodes are ready. Nodes are given by their index.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Unready {
    /// This node ended by itself, with this status.
    Ended(usize, String),
    /// These nodes needed longer than [`READY_WITHIN`]; each with its last answer.
    Late(Vec<(usize, String)>),
}

/// Waits until every node is ready, or has started and only waits for others. The latter are
/// returned, with the reasons why they are not ready. `waiting` is called before each round of
/// requests, with the number of nodes that are asked.
pub async fn ready(
    nodes: &mut [Node],
    waiting: impl Fn(usize),
) -> Result<Vec<(usize, String)>, Unready> {
    let began = Instant::now();
    let http = awc::Client::builder().timeout(ANSWER_WITHIN).finish();
    let mut asked: Vec<usize> = (0..nodes.len()).collect();
    loop {
        waiting(asked.len());
        let answers = join_all(asked.iter().map(|at| refusal(&http, nodes[*at].health))).await;
        let refusals =
            asked.into_iter().zip(answers).filter_map(|(at, answer)| Some((at, answer?)));
        let refusals: Vec<(usize, Readiness)> = refusals.collect();
        if let Some((at, how)) = first_ended(nodes) {
            return Err(Unready::Ended(at, how));
        }
        let reasons = |(at, refusal): &(usize, Readiness)| (*at, refusal.reasons.join("; "));
        if refusals.iter().all(|(_, refusal)| refusal.started == Some(true)) {
            return Ok(refusals.iter().map(reasons).collect());
        }
        if began.elapsed() > READY_WITHIN {
            return Err(Unready::Late(refusals.iter().map(reasons).collect()));
        }
        asked = refusals.into_iter().map(|(at, _)| at).collect();
        sleep(ASK_EVERY).await;
    }
}

/// Why a node is not ready; `None` if it is.
async fn refusal(http: &awc::Client, health: SocketAddr) -> Option<Readiness> {
    let said = |reason: String| Readiness { ready: false, reasons: vec![reason], started: None };
    match http.get(format!("http://{health}/readyz")).send().await {
        Ok(answer) if answer.status().is_success() => None,
        Ok(mut answer) => Some(answer.json().await.unwrap_or_else(|error| said(error.to_string()))),
        Err(error) => Some(said(error.to_string())),
    }
}
