//! A network's directory and its nodes, each of them a real process.

use std::{
    fs::{self, File},
    io::{BufReader, Write},
    net::{Ipv4Addr, SocketAddr, TcpStream},
    path::{Path, PathBuf},
    process::{Child, Command, Output, Stdio},
    sync::atomic::{AtomicU32, Ordering},
};

use minidlt_protocol::{genesis::Genesis, types::RulesVersion};
use socket2::{Domain, Socket, Type};
use tempfile::TempDir;

use crate::{
    http::{exchange, read_answer},
    net::{Links, Net, WayIn},
    process::{PATIENCE, command, ended, program, program_at, root, run, signal, until},
};

/// The range of ports for tests. It lies below the range that systems use for outgoing connections.
/// Otherwise such a connection could occupy the port of a node that is being restarted.
const FIRST_PORT: u16 = 21_000;
const LAST_PORT: u16 = 32_000;
/// Distance between the base ports of two nodes, and the number of ports that each node uses.
const PORTS_PER_NODE: u16 = 10;
const PORTS_USED: u16 = 3;

/// Base port of nodes that have their own addresses.
const PORT_APART: u16 = 3_401;

/// The consensus mode of a network.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    Bft,
    FullConsent,
}

impl Mode {
    fn flag(self) -> &'static str {
        match self {
            Self::Bft => "bft",
            Self::FullConsent => "full-consent",
        }
    }
}

/// Finds a base port with free ports for this number of nodes. Each call continues after the
/// previous one, so that parallel tests use different ports.
pub fn free_base_port(nodes: usize) -> u16 {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    let width = PORTS_PER_NODE * u16::try_from(nodes).expect("few nodes");
    let span = u32::from(LAST_PORT - FIRST_PORT);

    for _ in 0..span / u32::from(PORTS_PER_NODE) {
        // Parallel processes start at different ports.
        let at = (std::process::id() % span * 10
            + NEXT.fetch_add(u32::from(width), Ordering::Relaxed))
            % span;
        let base = FIRST_PORT + u16::try_from(at).expect("within the span");
        let mut used =
            (base..base + width).filter(|port| (port - base) % PORTS_PER_NODE < PORTS_USED);
        if base + width <= LAST_PORT && used.all(is_free) {
            return base;
        }
    }
    panic!("no free ports from {FIRST_PORT} to {LAST_PORT}")
}

/// Binds without listening. A process that another test is starting holds a copy of each socket for
/// a moment, and the copy of a listener would keep the port.
fn is_free(port: u16) -> bool {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
    socket.set_reuse_address(true).expect("an option of every socket");
    socket.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, port)).into()).is_ok()
}

/// A network's directory and its running nodes. Dropping it kills all nodes.
pub struct Cluster {
    pub directory: TempDir,
    pub base_port: u16,
    nodes: Vec<Option<Child>>,
    /// The separate network of the nodes. None if all nodes are on loopback.
    net: Option<Net>,
    /// The file with the passphrase of an unpacked network's encrypted keys.
    passphrase: Option<PathBuf>,
}

impl Cluster {
    /// Creates a network with one node for each organisation, without starting it.
    pub fn init(nodes: usize, mode: Mode) -> Self {
        Self::init_with(nodes, mode, &[])
    }

    /// The same, with further arguments for `minidlt init`.
    pub fn init_with(nodes: usize, mode: Mode, arguments: &[&str]) -> Self {
        Self::lay_out(nodes, mode, free_base_port(nodes), |_, init| {
            init.args(["--nodes", &nodes.to_string()]).args(arguments);
        })
    }

    /// Creates the network that a network file describes, without starting it. `nodes` must be the
    /// number of nodes in the file.
    pub fn init_from(file: &str, nodes: usize, mode: Mode) -> Self {
        Self::lay_out(nodes, mode, free_base_port(nodes), from_file(file))
    }

    /// Creates a network, without starting it, in which each node has its own network namespace and
    /// address. Returns the reason if this machine does not permit that.
    pub fn init_apart(nodes: usize, mode: Mode) -> Result<Self, String> {
        let net = Net::new(nodes)?;
        let mut file =
            "organisations: [".to_owned() + &organisations(nodes).join(", ") + "]\nnodes:\n";
        for (i, organisation) in organisations(nodes).iter().enumerate() {
            let host = Net::address(i);
            file += &format!(
                "  - {{organisation: {organisation}, host: {host}, port: {PORT_APART}}}\n"
            );
        }
        let mut cluster = Self::lay_out(nodes, mode, PORT_APART, from_file(&file));
        cluster.net = Some(net);
        Ok(cluster)
    }

    /// Unpacks a network from an archive, without starting it. `base_port` must be the port that
    /// its genesis names.
    pub fn unpack(archive: &Path, nodes: usize, base_port: u16) -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let mut cluster =
            Self { directory, base_port, nodes: Vec::new(), net: None, passphrase: None };
        cluster.nodes.resize_with(nodes, || None);
        let network = cluster.network();
        fs::create_dir(&network).expect("a directory");
        let mut unpack = Command::new("tar");
        unpack
            .args(["--extract", "--gzip", "--no-same-owner", "--strip-components=1", "--file"])
            .arg(archive);
        run(unpack.arg("--directory").arg(&network));
        cluster.passphrase = Some(network.join("secrets/passphrase")).filter(|file| file.exists());
        cluster
    }

    /// What a command needs in its environment to read the nodes' keys.
    pub fn passphrase_variable(&self) -> Option<(&str, &Path)> {
        Some(("MINIDLT_PASSPHRASE_FILE", self.passphrase.as_deref()?))
    }

    fn lay_out(
        nodes: usize,
        mode: Mode,
        base_port: u16,
        what: impl FnOnce(&Path, &mut Command),
    ) -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let mut init = program(&[]);
        init.args([
            "init",
            "--consensus",
            mode.flag(),
            "--base-port",
            &base_port.to_string(),
            "--dir",
        ]);
        init.arg(directory.path().join("network"));
        what(directory.path(), &mut init);
        run(&mut init);
        Self {
            directory,
            base_port,
            nodes: (0..nodes).map(|_| None).collect(),
            net: None,
            passphrase: None,
        }
    }

    /// Creates a network, starts every node, and waits until all are ready.
    pub fn start(nodes: usize, mode: Mode) -> Self {
        let mut cluster = Self::init(nodes, mode);
        cluster.start_all();
        cluster
    }

    /// Like [`Self::init`], with the rules of the first release. Such a ledger takes only changes of
    /// the registry, and only keys of secp256k1.
    pub fn init_with_first_rules(nodes: usize, mode: Mode) -> Self {
        let cluster = Self::init_with(nodes, mode, &["--keys", "secp256k1"]);
        cluster.change_genesis(|genesis| genesis.rules = RulesVersion::FIRST);
        cluster
    }

    pub fn start_with_first_rules(nodes: usize, mode: Mode) -> Self {
        let mut cluster = Self::init_with_first_rules(nodes, mode);
        cluster.start_all();
        cluster
    }

    /// Starts every node and waits until all are ready.
    pub fn start_all(&mut self) {
        (0..self.size()).for_each(|i| self.start_node(i));
        (0..self.size()).for_each(|i| self.wait_ready(i));
    }

    pub fn size(&self) -> usize {
        self.nodes.len()
    }

    /// Nodes that were started, and not stopped or killed since.
    pub fn running(&self) -> Vec<usize> {
        (0..self.size()).filter(|i| self.nodes[*i].is_some()).collect()
    }

    pub fn network(&self) -> PathBuf {
        self.directory.path().join("network")
    }

    pub fn node(&self, i: usize) -> PathBuf {
        self.network().join(format!("node{i}"))
    }

    /// The sample trades, in a file of this network's own: only one command at a time submits a
    /// file.
    pub fn trades(&self) -> PathBuf {
        let file = self.directory.path().join("trades.csv");
        fs::copy(root().join("node/samples/trades.csv"), &file).expect("copied");
        file
    }

    /// Like [`Self::trades`], with only the first ones.
    pub fn first_trades(&self, count: usize) -> PathBuf {
        let file = self.trades();
        let all = fs::read_to_string(&file).expect("the trades");
        fs::write(&file, all.split_inclusive('\n').take(1 + count).collect::<String>())
            .expect("written");
        file
    }

    pub fn user(&self, name: &str) -> PathBuf {
        self.network().join("users").join(name)
    }

    pub fn genesis(&self) -> Genesis {
        let text =
            fs::read_to_string(self.network().join("genesis.yaml")).expect("the genesis file");
        yaml_serde::from_str(&text).expect("a genesis")
    }

    /// Changes the genesis of a network that has not started yet.
    pub fn change_genesis(&self, change: impl FnOnce(&mut Genesis)) {
        let mut genesis = self.genesis();
        change(&mut genesis);
        let text = yaml_serde::to_string(&genesis).expect("it is YAML");
        fs::write(self.network().join("genesis.yaml"), text).expect("written");
    }

    /// Links between the nodes. Panics if the nodes have no network of their own.
    pub fn links(&self) -> &Links {
        self.net.as_ref().expect("the nodes are apart").links()
    }

    pub fn api_port(&self, i: usize) -> u16 {
        match self.net {
            Some(_) => self.base_port,
            None => self.base_port + PORTS_PER_NODE * i as u16,
        }
    }

    pub fn peers_port(&self, i: usize) -> u16 {
        self.api_port(i) + 1
    }

    pub fn health_port(&self, i: usize) -> u16 {
        self.api_port(i) + 2
    }

    pub fn api(&self, i: usize) -> String {
        format!("https://{}:{}", self.host(i), self.api_port(i))
    }

    /// Host name or address of a node's API, as in its certificate.
    pub fn host(&self, i: usize) -> String {
        match self.net {
            Some(_) => Net::address(i).to_string(),
            None => "localhost".to_owned(),
        }
    }

    /// Prepares a command in the clients' network namespace.
    pub fn client_command(&self, name: &str) -> Command {
        command(&self.net.as_ref().map(Net::client_words).unwrap_or_default(), name)
    }

    /// Prepares a command in a node's network namespace.
    pub fn command_at(&self, i: usize, name: &str) -> Command {
        command(&self.net.as_ref().map(|net| net.words(i)).unwrap_or_default(), name)
    }

    /// Lets a thread enter the clients' network namespace. None if all nodes are on loopback.
    pub fn client_way_in(&self) -> Option<WayIn> {
        self.net.as_ref().map(Net::client_way_in)
    }

    pub fn health(&self, i: usize) -> String {
        format!("http://127.0.0.1:{}", self.health_port(i))
    }

    /// Returns a node's log, from all its starts.
    pub fn log(&self, i: usize) -> String {
        fs::read_to_string(self.node(i).join("node.log")).unwrap_or_default()
    }

    /// Returns the part of a node's log after the first `bytes` bytes.
    pub fn log_since(&self, i: usize, bytes: usize) -> String {
        self.log(i).get(bytes..).unwrap_or_default().to_owned()
    }

    /// Appends settings to a node's configuration file. They take effect at its next start.
    pub fn configure(&self, i: usize, yaml: &str) {
        let file = File::options().append(true).open(self.node(i).join("config.yaml"));
        file.and_then(|mut file| file.write_all(yaml.as_bytes()))
            .expect("the node's file is written");
    }

    pub fn start_node(&mut self, i: usize) {
        self.start_node_by(i, &[]);
    }

    /// Starts a node with additional arguments.
    pub fn start_node_with(&mut self, i: usize, arguments: &[&str]) {
        self.spawn_node(i, program, &[], arguments);
    }

    /// Starts a node through another command, such as `env` or `prlimit`, that ends by executing
    /// the node.
    pub fn start_node_by(&mut self, i: usize, words: &[&str]) {
        self.spawn_node(i, program, words, &[]);
    }

    /// Starts a node with another version of the program.
    pub fn start_node_of(&mut self, i: usize, binary: &Path) {
        self.spawn_node(i, |words| program_at(words, binary), &[], &[]);
    }

    fn spawn_node(
        &mut self,
        i: usize,
        program: impl Fn(&[&str]) -> Command,
        words: &[&str],
        arguments: &[&str],
    ) {
        let log = File::options()
            .create(true)
            .append(true)
            .open(self.node(i).join("node.log"))
            .expect("a log file");
        let errors = log.try_clone().expect("a second handle");
        let place = self.net.as_ref().map(|net| net.words(i)).unwrap_or_default();
        let words: Vec<&str> =
            place.iter().map(String::as_str).chain(words.iter().copied()).collect();
        let mut command = program(&words);
        command.envs(self.passphrase_variable());
        command
            .arg("start")
            .arg(self.node(i))
            .args(arguments)
            .stdin(Stdio::null())
            .stdout(log)
            .stderr(errors);
        self.nodes[i] =
            Some(command.spawn().unwrap_or_else(|error| panic!("{command:?}: {error}")));
    }

    pub fn pid(&self, i: usize) -> u32 {
        self.nodes[i].as_ref().expect("the node runs").id()
    }

    /// Peak memory of a node since its start, in MiB.
    pub fn peak_memory(&self, i: usize) -> u64 {
        crate::process::peak_memory(self.pid(i))
    }

    /// Sends SIGKILL: the node cannot clean up.
    pub fn kill_node(&mut self, i: usize) {
        let mut child = self.nodes[i].take().expect("the node runs");
        child.kill().expect("the node can be killed");
        child.wait().expect("the node ends");
    }

    /// Sends SIGSTOP: the node stands still and cannot notice it.
    pub fn pause_node(&self, i: usize) {
        signal("STOP", i64::from(self.pid(i)));
    }

    /// Sends SIGCONT.
    pub fn resume_node(&self, i: usize) {
        signal("CONT", i64::from(self.pid(i)));
    }

    /// Removes a stopped node's private records, as a lost disk does.
    pub fn lose_private_records(&self, node: usize) {
        let data = self.node(node).join("data");
        fs::remove_file(data.join("private.keys")).expect("removed");
        for lost in ["private", "private.attachments"] {
            fs::remove_dir_all(data.join(lost)).expect("removed");
        }
    }

    /// Sends SIGTERM and returns the exit code.
    pub fn stop_node(&mut self, i: usize) -> i32 {
        signal("TERM", i64::from(self.pid(i)));
        self.exit_code(i).unwrap_or(-1)
    }

    /// Stops a node cleanly and runs `minidlt verify` on its data. Returns the output.
    pub fn stop_and_verify(&mut self, i: usize) -> String {
        assert_eq!(self.stop_node(i), 0, "node {i} ends cleanly");
        let said = run(program(&[]).arg("verify").arg(self.node(i)));
        assert!(said.starts_with("ok: "), "node {i}: {said}");
        said
    }

    /// Waits until a node ends. Returns its exit code, or none if a signal ended it.
    pub fn exit_code(&mut self, i: usize) -> Option<i32> {
        let child = self.nodes[i].as_mut().expect("the node was started");
        let status = ended(child, &format!("node {i}"));
        self.nodes[i] = None;
        status.code()
    }

    /// Returns the exit code if a node has ended by itself.
    pub fn has_ended(&mut self, i: usize) -> Option<i32> {
        let child = self.nodes[i].as_mut().expect("the node was started");
        let status = child.try_wait().expect("a child can be asked")?;
        self.nodes[i] = None;
        status.code()
    }

    /// Tells whether a started node has ended. Unlike [`Self::has_ended`], it keeps the exit code
    /// for a later call.
    pub fn is_over(&mut self, i: usize) -> bool {
        let child = self.nodes[i].as_mut().expect("the node was started");
        child.try_wait().expect("a child can be asked").is_some()
    }

    /// Asks a node's health port. Returns the status and the body, or none if the node does not
    /// answer.
    pub fn ask_health(&self, i: usize, path: &str) -> Option<(u16, String)> {
        if self.net.is_some() {
            let answer = exchange(self.command_at(i, "curl").arg(self.health(i) + path), &[]);
            return (answer.status > 0).then_some((answer.status, answer.body));
        }
        let mut stream = TcpStream::connect(("127.0.0.1", self.health_port(i))).ok()?;
        stream.set_read_timeout(Some(PATIENCE)).ok()?;
        stream
            .write_all(format!("GET {path} HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n").as_bytes())
            .ok()?;
        read_answer(&mut BufReader::new(stream)).ok()
    }

    pub fn is_ready(&self, i: usize) -> bool {
        matches!(self.ask_health(i, "/readyz"), Some((200, _)))
    }

    pub fn wait_ready(&self, i: usize) {
        until(&format!("node {i} is ready"), || self.is_ready(i));
    }

    /// Waits until a node has started, even if it does not vote yet. A node without its vote log
    /// becomes ready only after some more blocks.
    pub fn wait_started(&self, i: usize) {
        until(&format!("node {i} has started"), || {
            serde_json::from_str::<serde_json::Value>(
                &self.ask_health(i, "/readyz").unwrap_or_default().1,
            )
            .is_ok_and(|status| status["ready"] == true || status["started"] == true)
        });
    }

    /// Runs the program with these arguments. It need not succeed.
    pub fn minidlt(&self, arguments: &[&str]) -> Output {
        let mut command = program(&[]);
        command.args(arguments).current_dir(self.directory.path()).stdin(Stdio::null());
        command.output().expect("the program runs")
    }
}

/// Names that `init` gives to organisations by default.
fn organisations(nodes: usize) -> Vec<String> {
    (1..=nodes).map(|number| format!("Org{number:02}")).collect()
}

/// Passes this network file to `init`.
fn from_file(file: &str) -> impl FnOnce(&Path, &mut Command) {
    let file = file.to_owned();
    move |directory, init| {
        let path = directory.join("network.yaml");
        fs::write(&path, file).expect("the network file is written");
        init.arg("--network").arg(path);
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for (i, node) in self.nodes.iter_mut().enumerate() {
            let Some(child) = node else { continue };
            // A node that a signal has ended leaves no trace in its log.
            if std::thread::panicking()
                && let Ok(Some(status)) = child.try_wait()
            {
                eprintln!("--- node {i} had already ended: {status}");
            }
            // The process may have ended by itself. In both cases it is gone afterwards.
            let _gone_already = child.kill();
            let _reaped = child.wait();
        }
        if std::thread::panicking() {
            for i in 0..self.size() {
                let log = self.log(i);
                let tail: Vec<&str> = log.lines().rev().take(30).collect();
                eprintln!("--- end of node {i}'s log");
                tail.iter().rev().for_each(|line| eprintln!("{line}"));
            }
        }
    }
}
