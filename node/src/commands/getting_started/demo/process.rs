//! The process of a node, whichever run has started it. It is found by the id in the node's
//! `node.pid`. Process ids are reused, so a process counts as the node only if it has the node's
//! command line.

use std::{
    ffi::OsStr,
    fs, io,
    os::unix::ffi::OsStrExt as _,
    path::{Path, PathBuf},
    thread::sleep,
    time::{Duration, Instant},
};

use minidlt_client::lock::process_locking;
use minidlt_config::NODE_FILE;
use minidlt_networks::nodes::name_of;
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};

use crate::say::note;

const PID_FILE: &str = "node.pid";
/// A running node has locked this file.
const LOCK_FILE: &str = "data/ledger/in-use.lock";
/// Limit for all nodes together. A node normally stops in a moment.
const STOP_WITHIN: Duration = Duration::from_secs(30);
/// There is no event for the end of a process that another one has started.
const LOOK_EVERY: Duration = Duration::from_millis(50);

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Process {
    /// The absolute path of the node's directory.
    node: PathBuf,
    id: u32,
}

impl Process {
    /// The process with this id, if it belongs to this node.
    pub fn known(node: &Path, id: u32) -> Option<Self> {
        Some(Self { node: node.into(), id }).filter(Self::runs)
    }

    /// Records the process id of a node for later runs.
    pub fn record(node: &Path, id: u32) -> io::Result<()> {
        fs::write(node.join(PID_FILE), format!("{id}\n"))
    }

    /// The recorded process of this node, if it runs.
    fn recorded(node: &Path) -> Option<Self> {
        let id = fs::read_to_string(node.join(PID_FILE)).ok()?.trim().parse().ok()?;
        Self::known(node, id)
    }

    /// The running processes of a network's nodes, in the order of their names.
    pub fn all(network: &Path) -> Vec<Self> {
        let entries = network.read_dir().into_iter().flatten().filter_map(Result::ok);
        let mut found: Vec<Self> =
            entries.filter_map(|entry| Self::recorded(&entry.path())).collect();
        found.sort_by(|one, other| one.node.cmp(&other.node));
        found
    }

    pub fn name(&self) -> String {
        name_of(&self.node)
    }

    /// A process that has ended has no command line, even before its parent has read its exit
    /// status.
    fn runs(&self) -> bool {
        let command = fs::read(format!("/proc/{}/cmdline", self.id)).unwrap_or_default();
        command.ends_with(&[b"\0start\0", self.node.as_os_str().as_bytes(), b"\0"].concat())
    }

    fn signal(&self, signal: Signal) {
        if self.runs() {
            // It may have ended just now, which is what is wanted.
            let _gone_already = kill(Pid::from_raw(self.id.cast_signed()), signal);
        }
    }

    /// Stops all of these nodes cleanly. Those that do not stop in time are killed, which a node
    /// also survives.
    pub fn end_all(all: &[Self]) {
        Self::end_within(all, STOP_WITHIN);
    }

    fn end_within(all: &[Self], limit: Duration) {
        let deadline = Instant::now() + limit;
        all.iter().for_each(|process| process.signal(Signal::SIGTERM));
        for process in all {
            while process.runs() && Instant::now() < deadline {
                sleep(LOOK_EVERY);
            }
            if process.runs() {
                note(format_args!(
                    "{} did not stop within {}s; killed",
                    process.name(),
                    limit.as_secs()
                ));
                process.signal(Signal::SIGKILL);
                while process.runs() {
                    sleep(LOOK_EVERY);
                }
            }
            // If the file stays, it names a process that is not the node.
            let _may_stay = fs::remove_file(process.node.join(PID_FILE));
        }
    }
}

/// The running nodes of a network that no `demo` started, as process ids and names.
pub fn started_by_hand(network: &Path) -> Vec<(u32, String)> {
    let known: Vec<u32> = Process::all(network).iter().map(|process| process.id).collect();
    let processes = Path::new("/proc").read_dir().into_iter().flatten().filter_map(Result::ok);
    let ids = processes.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
    let mut found: Vec<(u32, String)> = ids
        .filter(|id| !known.contains(id))
        .filter_map(|id| Some((id, node_of(id, network)?)))
        .collect();
    found.sort_by(|one, other| one.1.cmp(&other.1));
    found
}

/// The name of the node of this network that a process runs. The path in a command line may be
/// relative.
fn node_of(id: u32, network: &Path) -> Option<String> {
    let process = Path::new("/proc").join(id.to_string());
    let command = fs::read(process.join("cmdline")).ok()?;
    let arguments =
        command.split(|byte| *byte == 0).skip_while(|argument| *argument != b"start").skip(1);
    let start = fs::read_link(process.join("cwd")).ok();
    let mut paths = arguments.filter(|argument| !argument.is_empty());
    paths.find_map(|argument| {
        let path = Path::new(OsStr::from_bytes(argument));
        let path = match &start {
            Some(start) => start.join(path),
            None if path.is_absolute() => path.to_owned(),
            // Only root sees the working directory of a process that forbids core dumps.
            None => node_locked_by(id, network)?,
        };
        // Somebody may have removed its directory while it runs.
        let is_gone = argument.starts_with(b"/") && !path.exists();
        let node = if is_gone { path } else { fs::canonicalize(path).ok()? };
        (node.parent() == Some(network) && (is_gone || node.join(NODE_FILE).exists()))
            .then(|| name_of(&node))
    })
}

fn node_locked_by(id: u32, network: &Path) -> Option<PathBuf> {
    let mut nodes = network.read_dir().ok()?.filter_map(|entry| Some(entry.ok()?.path()));
    nodes.find(|node| process_locking(&node.join(LOCK_FILE)) == Some(id))
}

#[cfg(test)]
mod tests {
    use std::{
        io::{BufRead as _, BufReader},
        os::unix::process::ExitStatusExt as _,
        process::{Child, Command, Stdio},
    };

    use super::*;

    /// A process with the command line of a node, which runs `does` in a shell.
    fn stand_in(node: &Path, does: &str) -> Child {
        let mut command = Command::new("sh");
        command
            .arg("-c")
            .arg(format!("{does}; echo begun; read -r forever"))
            .arg("start")
            .arg(node);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut line = String::new();
        BufReader::new(child.stdout.take().unwrap()).read_line(&mut line).unwrap();
        assert_eq!(line, "begun\n");
        Process::record(node, child.id()).unwrap();
        child
    }

    fn network_of(nodes: &[&str]) -> (tempfile::TempDir, Vec<PathBuf>) {
        let network = tempfile::tempdir().unwrap();
        let nodes: Vec<PathBuf> = nodes.iter().map(|node| network.path().join(node)).collect();
        nodes.iter().for_each(|node| fs::create_dir(node).unwrap());
        (network, nodes)
    }

    #[test]
    fn nodes_are_stopped_and_killed_if_they_ignore_it() {
        let (network, nodes) = network_of(&["node0", "node1", "node2"]);
        let mut polite = stand_in(&nodes[0], "true");
        let mut deaf = stand_in(&nodes[1], "trap '' TERM");
        let found = Process::all(network.path());
        assert_eq!(found.iter().map(Process::name).collect::<Vec<_>>(), ["node0", "node1"]);

        Process::end_within(&found, Duration::from_millis(300));
        assert_eq!(polite.wait().unwrap().signal(), Some(Signal::SIGTERM as i32));
        assert_eq!(deaf.wait().unwrap().signal(), Some(Signal::SIGKILL as i32));
        assert!(Process::all(network.path()).is_empty());
        assert!(nodes.iter().all(|node| !node.join(PID_FILE).exists()));
    }

    #[test]
    fn nodes_started_by_hand_are_found() {
        let (network, nodes) = network_of(&["node0", "node1"]);
        nodes.iter().for_each(|node| fs::write(node.join(NODE_FILE), "").unwrap());
        let network = fs::canonicalize(network.path()).unwrap();
        let mut command = Command::new("sh");
        command.args([
            "-c",
            "echo begun; read -r forever",
            "start",
            "--log-level",
            "debug",
            "node1",
        ]);
        let mut child = command
            .current_dir(&network)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        BufReader::new(child.stdout.take().unwrap()).read_line(&mut String::new()).unwrap();
        assert_eq!(started_by_hand(&network), [(child.id(), "node1".to_owned())]);
        child.kill().unwrap();
        child.wait().unwrap();
        assert_eq!(started_by_hand(&network), []);
    }

    #[test]
    fn process_with_a_reused_id_is_not_the_node() {
        let (network, nodes) = network_of(&["node0", "node1"]);
        let mut other = stand_in(&nodes[0], "true");
        Process::record(&nodes[1], other.id()).unwrap();
        assert_eq!(Process::recorded(&nodes[1]), None);
        assert_eq!(Process::all(network.path()).len(), 1);

        let known = Process::recorded(&nodes[0]).unwrap();
        other.kill().unwrap();
        other.wait().unwrap();
        assert!(!known.runs());
        for junk in ["", "0", "-1", "node"] {
            fs::write(nodes[0].join(PID_FILE), junk).unwrap();
            assert_eq!(Process::recorded(&nodes[0]), None, "{junk:?}");
        }
    }
}
