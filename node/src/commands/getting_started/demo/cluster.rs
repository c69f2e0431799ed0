//! The nodes that this run has started. They end with it, for whatever reason it ends, unless they
//! are left running.

use std::{
    fs::{File, TryLockError},
    io::{Read as _, Seek as _, SeekFrom},
    path::Path,
};

use actix_rt::signal::unix::{SignalKind, signal};
use indicatif::ProgressBar;
use minidlt_networks::nodes::{self, CtrlC, Node, Unready};

use super::{
    error::DemoError,
    network::{self, Place, RequestedNetwork},
    process::Process,
    site::Site,
};
use crate::say::note;

pub struct Cluster {
    pub site: Site,
    pub places: Vec<Place>,
    /// Those that have not ended by themselves, as far as is known.
    nodes: Vec<Node>,
    left: bool,
}

/// How much is read from the end of a log.
const MAX_LINE_BYTES: u64 = 4096;

impl Cluster {
    /// Starts the nodes of the existing network. Fails if it is not the requested network, or if
    /// another run has started it or is starting it.
    pub fn start(site: Site, wish: &RequestedNetwork) -> Result<Self, DemoError> {
        let _turn = take_turn(&site)?;
        let running = Process::all(&site.directory);
        if !running.is_empty() {
            return Err(DemoError::Runs {
                site,
                nodes: running.iter().map(Process::name).collect(),
            });
        }
        let places = network::read(&site, wish)?;
        places.iter().try_for_each(Place::check_free)?;
        let mut cluster = Self { site, places, nodes: Vec::new(), left: false };
        for place @ Place { directory, health, .. } in &cluster.places {
            let sign_in = place
                .free_for_sign_in(&cluster.places)
                .map(|address| ("MINIDLT_SIGN_IN__ADDRESS", address));
            let node = Node::start(None, directory, *health, sign_in, CtrlC::SparesNodes)?;
            let id = node.process.id();
            cluster.nodes.push(node);
            Process::record(directory, id)
                .map_err(|reason| DemoError::File { path: directory.clone(), reason })?;
        }
        Ok(cluster)
    }

    /// Waits until all nodes are ready. On a terminal, shows how many are not.
    pub async fn ready(&mut self) -> Result<(), DemoError> {
        let all = self.nodes.len();
        let bar = ProgressBar::new_spinner();
        let waiting = |count: usize| bar.set_message(format!("waiting for {count} of {all} nodes"));
        let ready = nodes::ready(&mut self.nodes, waiting).await;
        bar.finish_and_clear();
        let unready = ready.map_err(|unready| match unready {
            Unready::Ended(at, _) => {
                let node = self.nodes[at].name();
                let log = self.nodes[at].log();
                DemoError::Ended { node, last_words: last_words(&log), log }
            }
            Unready::Late(late) => {
                let late: Vec<&Node> = late.iter().map(|(at, _)| &self.nodes[*at]).collect();
                let log = late.first().map(|node| node.log()).unwrap_or_default();
                DemoError::NotReady { nodes: late.into_iter().map(Node::name).collect(), log }
            }
        })?;
        unready.iter().for_each(|(at, why)| {
            note(format_args!("{} is not ready: {why}", self.nodes[*at].name()))
        });
        Ok(())
    }

    /// Reports each node that ends by itself, until none is left.
    pub async fn watch(&mut self) -> DemoError {
        let mut ends = match signal(SignalKind::child()) {
            Ok(ends) => ends,
            Err(reason) => return DemoError::Signals(reason),
        };
        loop {
            self.nodes.retain_mut(|node| {
                let runs = node.end().is_none();
                if !runs {
                    note(format_args!("{} has ended; see {}", node.name(), node.log().display()));
                }
                runs
            });
            if self.nodes.is_empty() {
                return DemoError::NoneLeft;
            }
            ends.recv().await;
        }
    }

    /// Lets the nodes run on when this run ends.
    pub fn leave(&mut self) {
        self.left = true;
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if !self.left {
            // Signals are still caught, but nobody handles them here. So a second Ctrl-C leaves no
            // node behind.
            let running = |node: &Node| Process::known(&node.directory, node.process.id());
            self.site.end(&self.nodes.iter().filter_map(running).collect::<Vec<_>>());
        }
    }
}

/// Locks the network's directory while its nodes are started. Nodes do not inherit the lock,
/// because the file is closed when a program is executed.
fn take_turn(site: &Site) -> Result<File, DemoError> {
    let failed = |reason| DemoError::File { path: site.directory.clone(), reason };
    let directory = File::open(&site.directory).map_err(failed)?;
    match directory.try_lock() {
        Ok(()) => Ok(directory),
        Err(TryLockError::WouldBlock) => Err(DemoError::BeingStarted(site.clone())),
        Err(TryLockError::Error(reason)) => Err(failed(reason)),
    }
}

/// The last line that a node has logged, as far as it can be read.
fn last_words(log: &Path) -> String {
    let mut end = Vec::new();
    let read = File::open(log).and_then(|mut file| {
        let length = file.metadata()?.len();
        file.seek(SeekFrom::Start(length.saturating_sub(MAX_LINE_BYTES)))?;
        file.take(MAX_LINE_BYTES).read_to_end(&mut end)
    });
    let said =
        read.map_or_else(|error| error.to_string(), |_| String::from_utf8_lossy(&end).into_owned());
    let line = said.lines().next_back().unwrap_or_default();
    line.strip_prefix("minidlt: ").unwrap_or(line).to_owned()
}
