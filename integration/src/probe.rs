//! Runs a cluster under load, and measures how long each node takes to commit a transaction after a
//! fault has ended.

use std::{
    sync::{
        Arc, Barrier,
        atomic::{AtomicU64, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use serde_json::json;

use crate::{
    Author, Client, Cluster, Fate, Load, Memory, Mode, PATIENCE, Plan,
    checker::{self, Verdict},
    figures, not_run, until,
};

/// The nodes of a cluster of four.
pub const ALL: [usize; 4] = [0, 1, 2, 3];

/// Time within which every node should commit again after a fault has ended.
pub const RECOVERY_AIM: Duration = Duration::from_secs(2);
/// Time limit of one request. It is shorter than the API permits.
const WAIT: Duration = Duration::from_secs(5);

/// Starts four nodes on a simulated network, whose links the test controls. If this machine does
/// not permit that, prints `NOT RUN` and returns none.
pub fn start_apart(mode: Mode, what: &str) -> Option<Cluster> {
    match Cluster::init_apart(ALL.len(), mode) {
        Ok(mut cluster) => {
            cluster.start_all();
            Some(cluster)
        }
        Err(why) => {
            not_run(what, &why);
            None
        }
    }
}

/// A cluster of four nodes under load.
pub struct Run {
    pub cluster: Cluster,
    pub load: Load,
    memory: Memory,
    times: Vec<Duration>,
}

impl Run {
    /// Starts a load on nodes that are ready.
    pub fn start(cluster: Cluster, plan: Plan) -> Self {
        let load = Load::start(&cluster, plan);
        let run = Self { cluster, load, memory: Memory::default(), times: Vec::new() };
        run.goes_on();
        run
    }

    /// Waits until more transactions of the load are committed.
    pub fn goes_on(&self) {
        let known = self.load.known();
        until("the load is being committed", || self.load.known() > known);
    }

    /// Adds answers that another client received.
    pub fn remember(&mut self, heard: Memory) {
        self.memory.add(heard);
    }

    pub fn prepare(&self) -> Probe {
        Probe::prepare(&self.cluster, &ALL)
    }

    /// Measures how long each node takes to commit a transaction. Call it at the moment at which
    /// the fault has ended. Panics if a node has not committed it after [`PATIENCE`].
    pub fn measure(&mut self, probe: Probe, figure: &str) {
        let (times, heard) = probe.run();
        times.iter().for_each(|time| figures::time(figure, *time));
        self.times.extend(times);
        self.memory.add(heard);
    }

    /// Compares all ledgers and answers at the end. Reports the longest measured time beside `aim`.
    pub fn check(mut self, aim: Duration) -> Verdict {
        self.memory.add(self.load.finish());
        let verdict = checker::check(&mut self.cluster, &self.memory);
        let longest = self.times.iter().max().expect("something was put right");
        let test = thread::current();
        let name = format!("slowest recovery in {}", test.name().unwrap_or("this test"));
        figures::report_time(&name, *longest, aim);
        verdict
    }
}

/// A transaction that several nodes will receive at the same moment.
pub struct Probe {
    id: String,
    begin: Arc<Barrier>,
    nodes: Vec<JoinHandle<(Duration, Fate)>>,
}

impl Probe {
    /// Connects to these nodes.
    fn prepare(cluster: &Cluster, nodes: &[usize]) -> Self {
        /// Nonces that differ between probes, and from those of a load.
        static NEXT: AtomicU64 = AtomicU64::new(1 << 32);
        let author = Author::of(cluster, "trader");
        let nonce = NEXT.fetch_add(1, Ordering::Relaxed);
        let body = author.body(nonce, &json!({ "probe": nonce }));
        let id = author.id(&body);
        let bytes = author.sign(&body);
        let ready = Arc::new(Barrier::new(nodes.len() + 1));
        let begin = Arc::new(Barrier::new(nodes.len() + 1));
        let start = |node: &usize| {
            let client = Client::new(cluster, *node, "trader");
            let way_in = cluster.client_way_in();
            let ready = ready.clone();
            let begin = begin.clone();
            let bytes = bytes.clone();
            let node = *node;
            thread::spawn(move || {
                if let Some(way_in) = way_in {
                    way_in.enter();
                }
                ask(client, node, &bytes, &ready, &begin)
            })
        };
        let nodes = nodes.iter().map(start).collect();
        ready.wait();
        Self { id, begin, nodes }
    }

    /// Submits the transaction to all nodes at once. Returns the time until each node committed it,
    /// and all answers.
    fn run(self) -> (Vec<Duration>, Memory) {
        self.begin.wait();
        let mut memory = Memory::default();
        let mut times = Vec::new();
        for node in self.nodes {
            let (time, fate) = node.join().expect("the probe ends: see above");
            times.push(time);
            memory.add(Memory([(self.id.clone(), fate)].into()));
        }
        (times, memory)
    }
}

/// Connects first, if the node can be reached, so that the time does not include connecting. Then
/// submits until the transaction is committed.
fn ask(
    mut client: Client,
    node: usize,
    bytes: &[u8],
    ready: &Barrier,
    begin: &Barrier,
) -> (Duration, Fate) {
    let _unreached = client.request("GET /v1/status HTTP/1.1\r\n", &[], WAIT);
    ready.wait();
    begin.wait();
    let since = Instant::now();
    let mut fate = Fate::default();
    while fate.committed.is_empty() {
        assert!(since.elapsed() < PATIENCE, "node {node} has not committed it: {fate:?}");
        if let Ok((status, body)) = client.submit(bytes, WAIT) {
            fate.hear(status, &body);
        }
        fate.tries += 1;
    }
    (since.elapsed(), fate)
}
