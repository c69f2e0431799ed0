//! `node/launch.sh`, as a user runs it. One command starts four nodes and commits the trades, and
//! Ctrl-C stops all nodes. With `--detach` they run until `launch.sh stop`. After the build, the
//! script runs `minidlt demo`, which has its own test.
//!
//! The script builds the program first. For this test the program must be built already, with the
//! same command, so that cargo has nothing to do. Cargo holds no lock while tests run.

use std::{
    env, fs,
    net::TcpListener,
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
    thread,
    time::Duration,
};

use minidlt_integration::{
    Foreground, free_base_port, is_optimised, output_within, processes_of, root, run, target,
};
use tempfile::TempDir;

/// Exit code after Ctrl-C, according to the script's help.
const ENDED_BY_CTRL_C: i32 = 130;
const COMMITTED: &str = "\n560 committed, 0 rejected, 0 dumped\n";
/// Time limit for the whole run, including cargo's check that nothing has to be built.
const LAUNCHED_WITHIN: Duration = Duration::from_secs(90);
/// Environment variables that cargo sets for tests, and those that nodes read as settings. A user's
/// shell has neither.
const NOT_A_USERS: [&str; 8] = [
    "CARGO_PKG_",
    "CARGO_MANIFEST_",
    "CARGO_BIN_",
    "CARGO_CRATE_",
    "CARGO_PRIMARY_",
    "CARGO_TARGET_TMPDIR",
    "LD_LIBRARY_PATH",
    "MINIDLT_",
];

/// Prepares the script with these arguments, for the network in this directory.
fn launch_sh(arguments: &[&str], network: &Path) -> Command {
    // A shell starts background processes with SIGINT ignored, and their children inherit that.
    // This restores the default.
    let mut command = Command::new("env");
    command.arg("--default-signal=INT").arg(root().join("node/launch.sh")).args(arguments);
    command.arg("--dir").arg(network).current_dir(root()).stdin(Stdio::null());
    command.env("CARGO_TARGET_DIR", target());
    if is_optimised() {
        command.arg("--release");
    }
    for (name, _) in env::vars_os() {
        if NOT_A_USERS.iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
            command.env_remove(name);
        }
    }
    command
}

/// The directory of a network. If the test fails, dropping it stops the nodes that still run.
struct Place {
    _directory: TempDir,
    network: PathBuf,
    base_port: u16,
}

impl Place {
    fn new() -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory");
        // The script prints the canonical path, and the processes have it in their arguments.
        let network = fs::canonicalize(directory.path()).expect("its whole path").join("net");
        Self { _directory: directory, network, base_port: free_base_port(4) }
    }

    /// Runs the script until it ends.
    fn finish(&self, arguments: &[&str]) -> Output {
        output_within(&mut launch_sh(arguments, &self.network), LAUNCHED_WITHIN)
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        if thread::panicking() {
            // No node may be left running after a failure. The command reports what it could not
            // stop.
            let stopped = launch_sh(&["stop"], &self.network).output();
            eprintln!("launch.sh stop: {stopped:?}");
        }
    }
}

#[test]
fn launch_script_commits_trades_and_ctrl_c_stops_all_nodes() {
    let place = Place::new();
    let base_port = place.base_port.to_string();
    let arguments = ["4", "--base-port", &base_port, "--data", "node/samples/trades.csv"];
    let mut launched = Foreground::start(launch_sh(&arguments, &place.network));
    launched.wait_for("running; Ctrl-C stops all nodes", LAUNCHED_WITHIN);
    let seen = launched.seen.join("\n");
    assert!(seen.contains("\n4 nodes are ready\n"), "{seen}");
    for node in 0..4 {
        let port = place.base_port + 10 * node;
        let log = place.network.join(format!("node{node}/node.log"));
        let line = format!("\nnode{node}  https://127.0.0.1:{port}  log {}\n", log.display());
        assert!(seen.contains(&line), "{line}: {seen}");
    }
    assert!(seen.contains(COMMITTED), "{seen}");
    link_signs_in(&seen, place.base_port + 3);

    assert_eq!(launched.interrupt(), Some(ENDED_BY_CTRL_C), "{:?}", launched.seen);
    assert_eq!(
        launched.seen.last().map(String::as_str),
        Some("stopped: 4 nodes"),
        "{:?}",
        launched.seen
    );
    assert_eq!(processes_of(&place.network), Vec::<String>::new(), "no process is left");

    detached_nodes_run_on_until_they_are_stopped(&place);
}

fn link_signs_in(said: &str, port: u16) {
    let url = format!("http://localhost:{port}");
    let link = said.split_once(&format!("\nopen the console as trader@Org01:  {url}/#/link/"));
    let (token, _key) = link
        .and_then(|(_, rest)| rest.split_once('/'))
        .unwrap_or_else(|| panic!("no link: {said}"));
    let route = format!("{url}/v1/sign-in/link");
    let body = format!(r#"{{"token": "{token}"}}"#);
    let answer = run(Command::new("curl").args([
        "--silent",
        "--fail",
        "--include",
        "--noproxy",
        "*",
        "--json",
        &body,
        &route,
    ]));
    assert!(answer.contains("set-cookie: "), "{answer}");
}

/// Runs the script again on the existing network, which keeps its ports.
fn detached_nodes_run_on_until_they_are_stopped(place: &Place) {
    let _as_an_archive =
        TcpListener::bind(("127.0.0.1", place.base_port + 3)).expect("the port is free");
    let said = run(&mut launch_sh(
        &["4", "--data", "node/samples/trades.csv", "--detach"],
        &place.network,
    ));
    assert!(said.contains(COMMITTED), "{said}");
    link_signs_in(&said, place.base_port + 6);
    assert!(place.finish(&["stop"]).status.success());

    let said = run(&mut launch_sh(&["4", "--detach"], &place.network));
    let stop =
        format!("left running; stop with: node/launch.sh stop --dir {}", place.network.display());
    assert_eq!(said.lines().last(), Some(&*stop), "{said}");
    assert!(!said.contains(" committed, "), "without --data nothing is submitted: {said}");
    assert_eq!(processes_of(&place.network).len(), 4, "the nodes and nothing else");

    for expected in ["stopped: 4 nodes\n", "nothing to stop: "] {
        let stopped = place.finish(&["stop"]);
        let errors = String::from_utf8_lossy(&stopped.stderr);
        assert!(stopped.status.success() && errors.starts_with(expected), "{expected}: {errors}");
        assert_eq!(processes_of(&place.network), Vec::<String>::new(), "no process is left");
    }
}

#[test]
fn launch_script_refuses_bad_arguments_in_one_line() {
    let place = Place::new();
    let wrong: [&[&str]; 6] = [
        &["0"],
        &["four"],
        &["4", "--data", "no/such/file"],
        &["4", "--data", "Cargo.toml"],
        &["4", "--consensus", "x"],
        &[],
    ];
    for arguments in wrong {
        let refused = place.finish(arguments);
        let errors = String::from_utf8_lossy(&refused.stderr);
        assert_eq!(refused.status.code(), Some(2), "{arguments:?}: {errors}");
        assert_eq!(errors.lines().count(), 1, "{arguments:?}: {errors}");
        assert!(errors.starts_with("minidlt: "), "{arguments:?}: {errors}");
    }
    assert!(!place.network.exists(), "and nothing is made");
}

/// Cargo compiles RocksDB anew if CC changes. So the run that installs clang must choose it as all
/// later runs do.
#[test]
fn run_that_installs_the_compiler_builds_with_it() {
    let chosen = |first: &str| {
        let script = format!(". node/setup.sh; {first}; printf %s \"${{CC:-}}\"");
        run(Command::new("bash").args(["-euc", &script]).current_dir(root()).env_remove("CC"))
    };
    assert_eq!(chosen("unset CC; ensure_build_tools"), chosen("true"));
}
