//! A node without free file descriptors, since unauthenticated clients hold too many connections.
//! The node either continues or stops with one line in its log. It loses nothing that it reported
//! as committed, and later takes part again.

use std::{
    collections::VecDeque,
    fs,
    net::{Ipv4Addr, SocketAddr, TcpStream},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle, sleep},
    time::Duration,
};

use minidlt_integration::{
    Author, CBOR, Cluster, Fate, Memory, Mode, Plan, figures,
    probe::{ALL, RECOVERY_AIM, Run},
    until,
};
use minidlt_protocol::transaction::{Body, Content, Operation};
use serde_json::{Value, json};
use socket2::{Domain, Socket, Type};

const VICTIM: usize = 3;
const OTHERS: &[usize] = &[0, 1, 2];
/// A little more than RocksDB keeps open. It is less than the node's limits on connections would
/// permit.
const DESCRIPTORS: &str = "320";
/// The system's message for this error.
const NONE_LEFT: &str = "Too many open files";
/// Connections that are held at once. They are more than the node has descriptors.
const CONNECTIONS: usize = 800;
/// Number of source addresses, since each address may hold only a share of the connections.
const SOURCES: usize = 16;
/// Size of a transaction near the limit.
const CONTENTS: usize = 15;
const CONTENT_BYTES: usize = 60_000;
/// Enough transactions that RocksDB must create new files.
const TRANSACTIONS: u64 = 24;

#[test]
fn descriptor_exhaustion_loses_nothing_and_the_node_recovers() {
    let mut cluster = Cluster::init(ALL.len(), Mode::Bft);
    OTHERS.iter().for_each(|i| cluster.start_node(*i));
    // Otherwise only root can count its descriptors.
    cluster.configure(VICTIM, "core_dumps: true\n");
    let limit = format!("--nofile={DESCRIPTORS}");
    cluster.start_node_by(VICTIM, &["prlimit", &limit, "--"]);
    ALL.iter().for_each(|i| cluster.wait_ready(*i));
    let mut run = Run::start(cluster, Plan { through: OTHERS, ..Plan::default() });

    let flood = Flood::start(&run.cluster);
    until("its descriptors are used up", || {
        descriptors(run.cluster.pid(VICTIM)).to_string() == DESCRIPTORS
            && run.cluster.log(VICTIM).contains(NONE_LEFT)
    });
    let large = commit_much(&run.cluster);
    run.remember(large);
    run.goes_on();
    figures::count("connections_of_strangers", flood.stop());
    match run.cluster.has_ended(VICTIM) {
        None => figures::count("without_descriptors_went_on", 1),
        Some(code) => {
            assert_stopped(&run.cluster, code);
            figures::count("without_descriptors_stopped", 1);
            run.cluster.start_node_by(VICTIM, &["prlimit", &limit, "--"]);
        }
    }
    run.cluster.wait_ready(VICTIM);
    let probe = run.prepare();
    run.measure(probe, "descriptors_freed");
    run.check(RECOVERY_AIM);
}

/// Clients that connect and send nothing. They replace each connection that is closed.
struct Flood {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<usize>,
}

impl Flood {
    fn start(cluster: &Cluster) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let ports =
            [cluster.api_port(VICTIM), cluster.peers_port(VICTIM), cluster.health_port(VICTIM)];
        let until = stop.clone();
        let thread = thread::spawn(move || {
            let mut held = VecDeque::new();
            let mut made = 0;
            while !until.load(Ordering::Relaxed) {
                let connection = connect(made, ports[made / SOURCES % ports.len()]);
                made += 1;
                if connection.is_none() || held.len() == CONNECTIONS {
                    held.pop_front();
                    // All connections are replaced within about a second, before the node's timeout
                    // closes them.
                    sleep(Duration::from_millis(1));
                }
                held.extend(connection);
            }
            made
        });
        Self { stop, thread }
    }

    /// Closes all connections. Returns how many there were in total.
    fn stop(self) -> usize {
        self.stop.store(true, Ordering::Relaxed);
        self.thread.join().expect("strangers do not fail")
    }
}

/// Connects from one of the source addresses.
fn connect(number: usize, port: u16) -> Option<TcpStream> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
    let source = Ipv4Addr::new(127, 0, 1, 1 + (number % SOURCES) as u8);
    socket.bind(&SocketAddr::new(source.into(), 0).into()).expect("a loopback address");
    let address = SocketAddr::new(Ipv4Addr::LOCALHOST.into(), port);
    socket.connect_timeout(&address.into(), Duration::from_millis(100)).ok()?;
    Some(socket.into())
}

/// Returns the number of open descriptors of a process.
fn descriptors(process: u32) -> usize {
    fs::read_dir(format!("/proc/{process}/fd")).map_or(0, Iterator::count)
}

/// Has large records committed through another node.
fn commit_much(cluster: &Cluster) -> Memory {
    let author = Author::of(cluster, "trader");
    let mut memory = Memory::default();
    let contents = vec![Content::from_json(&json!("x".repeat(CONTENT_BYTES))); CONTENTS];
    for nonce in 0..TRANSACTIONS {
        let body = Body {
            operation: Operation::records(contents.clone()),
            ..author.body(nonce, &Value::Null)
        };
        let bytes = author.sign(&body);
        let mut fate = Fate::default();
        until("it is committed", || {
            let answer = cluster.post(0, "trader", "?wait=committed&timeout=10s", CBOR, &bytes);
            fate.hear(answer.status, &answer.body);
            assert_eq!(fate.refused, None);
            !fate.committed.is_empty()
        });
        memory.0.insert(author.id(&body), fate);
    }
    memory
}

/// Checks that one line of the log says that the node stopped, and why.
fn assert_stopped(cluster: &Cluster, code: i32) {
    let log = cluster.log(VICTIM);
    assert_eq!(code, 1, "{log}");
    let why: Vec<&str> = log.lines().filter(|line| line.contains("stopping: ")).collect();
    assert!(why.len() == 1 && why[0].contains(NONE_LEFT), "{log}");
    assert!(!log.contains("panicked"), "{log}");
    println!("it stopped: {}", why[0]);
}
