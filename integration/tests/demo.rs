//! `minidlt demo`, as a new user runs it. It starts in an empty directory and ends with a verified
//! receipt. Ctrl-C stops all nodes. With `--detach` they run until `minidlt demo stop`.

use std::{
    fs::{self, File},
    net::TcpListener,
    path::PathBuf,
    process::{Command, Output, Stdio},
};

use minidlt_integration::{
    Foreground, PATIENCE, free_base_port, output_within, processes_of, program, run, signal,
};
use tempfile::TempDir;

/// Exit code after Ctrl-C, according to the program's help.
const ENDED_BY_CTRL_C: i32 = 130;
const RUNNING: &str = "running; Ctrl-C stops all nodes";
const TRADES: u64 = 560;

/// The user's working directory, and a range of free ports.
struct Workspace {
    directory: TempDir,
    base_port: u16,
}

impl Workspace {
    fn new(nodes: usize) -> Self {
        Self {
            directory: tempfile::tempdir().expect("a temporary directory"),
            base_port: free_base_port(nodes),
        }
    }

    /// The default directory of the network.
    fn network(&self) -> PathBuf {
        fs::canonicalize(self.directory.path()).expect("its whole path").join("minidlt-demo")
    }

    fn minidlt(&self, arguments: &[&str]) -> Command {
        let mut command = program(&[]);
        command.args(arguments).current_dir(self.directory.path()).stdin(Stdio::null());
        command
    }

    /// Prepares `minidlt demo` with ports that nobody else uses.
    fn demo(&self, arguments: &[&str]) -> Command {
        let mut command = self.minidlt(&["demo", "--base-port", &self.base_port.to_string()]);
        command.args(arguments);
        command
    }

    /// Runs a command that must be refused with a single line. Returns that line.
    fn refused(&self, command: &mut Command, code: i32) -> String {
        let Output { status, stdout, stderr } = output_within(command, PATIENCE);
        let errors = String::from_utf8_lossy(&stderr).into_owned();
        assert_eq!((status.code(), stdout.len()), (Some(code), 0), "{command:?}: {errors}");
        assert!(
            errors.starts_with("minidlt: ") && errors.lines().count() == 1,
            "{command:?}: {errors}"
        );
        errors
    }

    fn is_empty(&self) -> bool {
        fs::read_dir(self.directory.path()).expect("the directory").next().is_none()
    }
}

impl Drop for Workspace {
    fn drop(&mut self) {
        if std::thread::panicking() {
            // No node may be left running after a failure. The command reports what it could not
            // stop.
            let stopped = self.minidlt(&["demo", "stop"]).output();
            eprintln!("minidlt demo stop: {stopped:?}");
        }
    }
}

/// Returns the height and the number of transactions if the line describes a block: height, hash,
/// transactions, proposer, time.
fn block(line: &str) -> Option<(u64, u64)> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let [height, hash, count, "transactions", _, _] = words[..] else { return None };
    (hash.len() == 64).then_some((height.parse().ok()?, count.parse().ok()?))
}

#[test]
#[ignore = "full"]
fn demo_produces_a_verified_receipt_and_ctrl_c_stops_all_nodes() {
    let workspace = Workspace::new(4);
    let network = workspace.network();
    let mut demo = Foreground::start(workspace.demo(&[]));
    demo.wait_for(RUNNING, PATIENCE);

    assert!(demo.saw("4 nodes are ready"), "{:?}", demo.seen);
    assert!(
        demo.seen.contains(&format!("{TRADES} committed, 0 rejected, 0 dumped")),
        "{:?}",
        demo.seen
    );
    assert!(
        !demo.seen.iter().any(|line| line.contains(r"\n")),
        "no line break is escaped: {:?}",
        demo.seen
    );
    for user in ["trader@Org01", "admin@Org01"] {
        let link = format!(
            "open the console as {user}:  http://localhost:{}/#/link/",
            workspace.base_port + 3
        );
        assert!(demo.saw(&link), "{:?}", demo.seen);
    }
    let blocks: Vec<(u64, u64)> = demo.seen.iter().filter_map(|line| block(line)).collect();
    let heights: Vec<u64> = blocks.iter().map(|(height, _)| *height).collect();
    assert_eq!(
        heights,
        (1..=heights.len() as u64).collect::<Vec<_>>(),
        "each block is shown once, in order"
    );
    let shown: u64 = blocks.iter().map(|(_, count)| count).sum();
    assert_eq!(shown, TRADES, "every trade is in a block that is shown");
    assert!(demo.saw("receipt verified offline: transaction "), "{:?}", demo.seen);
    let [receipt, genesis] =
        ["receipt.json", "genesis.yaml"].map(|file| network.join(file).display().to_string());
    let proven = run(&mut workspace.minidlt(&["verify-receipt", &receipt, "--genesis", &genesis]));
    assert!(proven.starts_with("ok: transaction "), "{proven}");

    let nodes = processes_of(&network);
    assert_eq!(nodes.iter().filter(|line| line.contains(" start ")).count(), 4, "{nodes:?}");
    let id = fs::read_to_string(network.join("node3/node.pid")).expect("the node's process id");
    signal("KILL", id.trim().parse().expect("a number"));
    demo.wait_for("node3 has ended; see ", PATIENCE);

    assert_eq!(demo.interrupt(), Some(ENDED_BY_CTRL_C), "{:?}", demo.seen);
    assert_eq!(demo.seen.last().map(String::as_str), Some("stopped: 3 nodes"), "{:?}", demo.seen);
    assert_eq!(processes_of(&network), Vec::<String>::new(), "no process is left");

    detached_nodes_run_on_until_they_are_stopped(&workspace);
}

/// Runs the demo again on the existing network.
fn detached_nodes_run_on_until_they_are_stopped(workspace: &Workspace) {
    let other_size = workspace.refused(&mut workspace.demo(&["3"]), 2);
    assert!(other_size.contains("holds a network of 4 nodes, not 3"), "{other_size}");

    // Without its vote log, node 3 votes again only after some more blocks. Nobody submits
    // transactions here, so the command must not wait for it.
    fs::remove_dir_all(workspace.network().join("node3/data")).expect("its data");
    let detached = output_within(&mut workspace.demo(&["--no-data", "--detach"]), PATIENCE);
    let [said, errors] = [detached.stdout, detached.stderr]
        .map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    assert!(errors.contains("node3 is not ready: "), "{errors}");
    let (_, stop) =
        said.trim_end().rsplit_once("left running; stop with: minidlt ").expect("how to stop them");
    let nodes = processes_of(&workspace.network());
    assert!(
        nodes.len() == 4 && nodes.iter().all(|line| line.contains(" start ")),
        "the nodes alone: {nodes:?}"
    );
    let again = workspace.refused(&mut workspace.demo(&[]), 1);
    assert!(
        again.contains(
            "is already running (node0 node1 node2 node3); stop it with: minidlt demo stop"
        ),
        "{again}"
    );

    let words: Vec<&str> = stop.split(' ').collect();
    for expected in ["stopped: 4 nodes\n", "nothing to stop: "] {
        let stopped = output_within(&mut workspace.minidlt(&words), PATIENCE);
        let errors = String::from_utf8_lossy(&stopped.stderr);
        assert!(stopped.status.success() && errors.starts_with(expected), "{expected}: {errors}");
        assert_eq!(processes_of(&workspace.network()), Vec::<String>::new(), "no process is left");
    }
}

#[test]
#[ignore = "full"]
fn demo_of_a_network_from_a_file_acts_as_its_users_and_names_them() {
    let workspace = Workspace::new(1);
    let users = "[{name: chief, organisation: A, roles: [admin]}, {name: clerk, organisation: A, \
                 roles: [submitter]}]";
    let nodes = format!("[{{organisation: A, port: {}}}]", workspace.base_port);
    let file = format!("organisations: [A]\nnodes: {nodes}\nusers: {users}\n");
    fs::write(workspace.directory.path().join("network.yaml"), file).expect("written");
    run(&mut workspace.minidlt(&["init", "--network", "network.yaml", "--dir", "minidlt-demo"]));
    let said = run(&mut workspace.demo(&["--detach"]));
    assert!(said.contains(" of clerk@A in block "), "{said}");
    let hint =
        |begin: &str| said.lines().find_map(|line| line.strip_prefix(begin)).expect("a hint");
    let curl = run(Command::new("sh").args(["-c", &format!("{} --fail", hint("try:  "))]));
    assert!(curl.contains("node0"), "{curl}");
    run(&mut workspace.minidlt(&hint("or:   minidlt ").split(' ').collect::<Vec<_>>()));
    assert!(said.contains("open the console as clerk@A:  http://localhost:"), "{said}");
    run(&mut workspace.minidlt(&["demo", "stop"]));

    fs::remove_dir_all(workspace.network().join("users/clerk")).expect("removed");
    let without = output_within(&mut workspace.demo(&["--detach"]), PATIENCE);
    run(&mut workspace.minidlt(&["demo", "stop"]));
    let errors = String::from_utf8_lossy(&without.stderr);
    assert!(
        !without.status.success() && errors.contains("has no user with the role submitter"),
        "{errors}"
    );
}

#[test]
#[ignore = "full"]
fn demo_refuses_a_second_start_of_the_same_network() {
    let workspace = Workspace::new(1);
    let mut both =
        [(); 2].map(|()| Foreground::start(workspace.demo(&["1", "--no-data", "--detach"])));
    let codes = both.each_mut().map(|demo| demo.end().expect("it ends by itself"));
    let [one, other] = both.each_ref().map(|demo| &demo.seen);
    assert!(codes == [0, 1] || codes == [1, 0], "{codes:?}:\n{one:?}\n{other:?}");
    assert_eq!(processes_of(&workspace.network()).len(), 1, "{one:?}\n{other:?}");
    run(&mut workspace.minidlt(&["demo", "stop"]));

    // The lock that a run holds while it checks the network and starts its nodes.
    let directory = File::open(workspace.network()).expect("the network");
    directory.lock().expect("nobody else has it");
    let refused = workspace.refused(&mut workspace.demo(&[]), 1);
    assert!(refused.contains("is already being started by another minidlt demo"), "{refused}");
}

#[test]
#[ignore = "full"]
fn demo_ends_and_shows_the_reason_if_a_node_ends_early() {
    let workspace = Workspace::new(2);
    let network = workspace.network();
    run(&mut workspace.minidlt(&[
        "init",
        "--nodes",
        "2",
        "--dir",
        "minidlt-demo",
        "--base-port",
        &workspace.base_port.to_string(),
    ]));
    let log = network.join("node1/data/signer-0.log");
    let held = File::open(&log).expect("the signer's log");
    held.lock().expect("nobody else has it");

    let mut demo = Foreground::start(workspace.demo(&[]));
    assert_eq!(demo.end(), Some(1), "{:?}", demo.seen);
    let [.., why, stopped] = &demo.seen[..] else { panic!("{:?}", demo.seen) };
    assert!(why.starts_with("minidlt: node1 exited: data_dir: "), "{why}");
    assert!(why.contains(&format!("{} is in use", log.display())), "{why}");
    assert!(
        why.ends_with(&format!("its full log is in {}", network.join("node1/node.log").display())),
        "{why}"
    );
    assert_eq!(stopped, "stopped: 1 nodes");
    assert_eq!(processes_of(&network), Vec::<String>::new(), "no process is left");
}

#[test]
#[ignore = "full"]
fn demo_refuses_bad_arguments_before_it_creates_files() {
    let workspace = Workspace::new(2);
    let misused: [&[&str]; 10] = [
        &["0"],
        &["101"],
        &["four"],
        &["4", "5"],
        &["--data", "none.csv"],
        &["--data", "trades.txt"],
        &["--data", "trades.csv", "--no-data"],
        &["--consensus", "x"],
        &["100", "--base-port", "65000"],
        &["stop", "--detach"],
    ];
    for arguments in misused {
        workspace.refused(workspace.minidlt(&["demo"]).args(arguments), 2);
    }
    let port = workspace.base_port + 11;
    let _held = TcpListener::bind(("127.0.0.1", port)).expect("the port is free");
    let refused = workspace.refused(&mut workspace.demo(&["2"]), 1);
    assert!(refused.contains(&format!("node1 cannot listen at 127.0.0.1:{port}: ")), "{refused}");
    assert!(workspace.is_empty(), "nothing is made");
}

#[test]
#[ignore = "full"]
fn demo_checks_the_whole_file_before_it_creates_files() {
    let workspace = Workspace::new(1);
    let write = |name: &str, text: &str| {
        fs::write(workspace.directory.path().join(name), text).expect("a file")
    };
    write("trades.csv", "isin,price\nUS0378331005,27.18\nUS0378331005\nUS0378331005,27.18,100\n");
    write("trades.jsonl", "{\"price\": 27.18}\n{\"price\": 27.18\n");
    for (name, places) in [("trades.csv", &["line 3", "line 4"][..]), ("trades.jsonl", &["line 2"])]
    {
        let refused = output_within(&mut workspace.demo(&["1", "--data", name]), PATIENCE);
        let errors = String::from_utf8_lossy(&refused.stderr);
        assert_eq!(refused.status.code(), Some(2), "{errors}");
        assert!(
            places.iter().all(|place| errors.contains(&format!("{name}: {place}: "))),
            "{errors}"
        );
        assert!(!workspace.network().exists(), "nothing is made");
    }
}
