//! A node as a service: its notifications to the service manager, its journal lines, and the
//! package's unit file. This test does not run systemd. `integration/package.sh` starts the real
//! service.

use std::{
    fs::{self, File},
    os::{
        linux::net::SocketAddrExt as _,
        unix::{
            fs::MetadataExt,
            net::{SocketAddr, UnixDatagram},
        },
    },
    path::{Path, PathBuf},
    process::Command,
};

use minidlt_integration::{Cluster, Mode, PATIENCE, binary, not_run, root};

/// The notification socket of a service manager.
struct Manager {
    socket: UnixDatagram,
    variable: String,
}

impl Manager {
    fn new(directory: &Path) -> Self {
        let path = directory.join("notify");
        Self::at(
            &SocketAddr::from_pathname(&path).expect("an address"),
            &path.display().to_string(),
        )
    }

    /// One whose socket has no file. The directory only makes its name unique.
    fn without_a_file(directory: &Path) -> Self {
        let name = directory.display().to_string();
        Self::at(&SocketAddr::from_abstract_name(&name).expect("an address"), &format!("@{name}"))
    }

    fn at(address: &SocketAddr, name: &str) -> Self {
        let socket = UnixDatagram::bind_addr(address).expect("a socket");
        socket.set_read_timeout(Some(PATIENCE)).expect("a limit");
        Self { socket, variable: format!("NOTIFY_SOCKET={name}") }
    }

    /// Returns the next notification.
    fn hear(&self) -> String {
        let mut bytes = [0; 4096];
        let length = self.socket.recv(&mut bytes).expect("the node tells something in time");
        String::from_utf8_lossy(&bytes[..length]).into_owned()
    }

    /// Waits for a notification that contains this text. Those before it may only say why the node
    /// is not ready, or does not vote yet.
    fn hear_of(&self, part: &str) {
        loop {
            let said = self.hear();
            if said.contains(part) {
                return;
            }
            assert!(
                said.trim_start_matches("READY=1\n").starts_with("STATUS="),
                "{said:?} before {part:?}"
            );
        }
    }
}

#[test]
#[ignore = "full"]
fn service_reports_readiness_and_stop_to_its_manager() {
    let mut cluster = Cluster::init(4, Mode::Bft);
    let manager = Manager::new(cluster.directory.path());
    cluster.start_node_by(0, &["env", &manager.variable]);
    manager.hear_of("STATUS=1 of 4 validators connected, 3 needed");
    cluster.start_node(1);
    manager.hear_of("STATUS=2 of 4 validators connected, 3 needed");
    assert!(!cluster.is_ready(0));
    cluster.start_node(2);
    manager.hear_of("READY=1\nSTATUS=\n");
    assert!(cluster.is_ready(0));
    assert_eq!(cluster.stop_node(0), 0);
    assert_eq!(manager.hear(), "STOPPING=1\n");

    // Without its vote log the node votes only after some more blocks. These may need services that
    // start after it. So it reports `READY=1` before it votes.
    fs::remove_dir_all(cluster.node(0).join("data")).expect("its data");
    cluster.start_node_by(0, &["env", &manager.variable]);
    manager.hear_of("READY=1\nSTATUS=abstaining: there was no record of its votes in ");
    assert!(!cluster.is_ready(0));
}

#[test]
#[ignore = "full"]
fn service_reports_to_an_abstract_socket() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let manager = Manager::without_a_file(cluster.directory.path());
    cluster.start_node_by(0, &["env", &manager.variable]);
    manager.hear_of("READY=1\nSTATUS=\n");
}

/// With `runAsNonRoot`, Kubernetes starts no container whose user is a name.
#[test]
#[ignore = "full"]
fn service_in_a_container_has_a_user_by_number() {
    let file = fs::read_to_string(root().join("node/Containerfile")).expect("the file");
    let user = file.lines().rev().find_map(|line| line.strip_prefix("USER ")).expect("a user");
    assert!(user.parse::<u32>().is_ok_and(|id| id > 0), "{user}");
    assert!(file.contains(&format!("--uid {user} minidlt")), "it is the package's user: {file}");
}

#[test]
#[ignore = "full"]
fn service_journal_lines_have_levels_and_no_times() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    // A file replaces the journal's socket. A node recognises both by device and inode.
    let log = File::create(cluster.node(0).join("node.log"))
        .and_then(|log| log.metadata())
        .expect("a log file");
    let mut run_with = |inode: u64| {
        let before = cluster.log(0).len();
        cluster.start_node_by(0, &["env", &format!("JOURNAL_STREAM={}:{inode}", log.dev())]);
        cluster.wait_ready(0);
        assert_eq!(cluster.stop_node(0), 0);
        cluster.log_since(0, before)
    };
    let journal = run_with(log.ino());
    assert!(journal.contains("<6>node0@Org01 of network minidlt serves its API at "), "{journal}");
    assert!(
        journal
            .lines()
            .all(|line| ["<3>", "<4>", "<6>"].iter().any(|level| line.starts_with(level))),
        "{journal}"
    );
    // The variable remains set if a service redirects its output. Then it does not match, and the
    // log has its normal format.
    let elsewhere = run_with(log.ino() + 1);
    assert!(elsewhere.lines().all(|line| line.starts_with("[20")), "{elsewhere}");
}

/// Writes a unit file of the package for one instance, with the path of the built program.
fn unit(directory: &Path, name: &str) -> PathBuf {
    let read = |file: &str| {
        fs::read_to_string(root().join("node/package").join(file)).expect("a part of the unit")
    };
    let shared: &[&str] = match name {
        "minidlt" => &[],
        "minidlt-archive-check" => &["sandbox.conf"],
        _ => &["follower.conf", "sandbox.conf"],
    };
    let mut unit = read(&format!("{name}@.service"));
    unit.extend(shared.iter().map(|file| read(file)));
    let path = directory.join(format!("{name}@node0.service"));
    let program = binary().display().to_string();
    fs::write(&path, unit.replace("/usr/bin/minidlt", &program)).expect("written");
    path
}

#[test]
#[ignore = "full"]
fn service_unit_is_valid_and_has_low_exposure() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let units = [
        "minidlt",
        "minidlt-archive",
        "minidlt-archive-check",
        "minidlt-deliver",
        "minidlt-mirror",
    ]
    .map(|name| unit(directory.path(), name));
    // The manual page exists only after the package is installed. The threshold is ten times the
    // exposure level that systemd prints. It leaves room for checks that later versions add.
    let checks = [
        &["verify", "--man=no"][..],
        &["security", "--offline=true", "--threshold=20", "--no-pager"],
    ];
    for check in checks {
        match Command::new("systemd-analyze").args(check).args(&units).output() {
            Ok(output) => {
                assert!(output.status.success() && output.stderr.is_empty(), "{output:?}")
            }
            Err(error) => {
                not_run("systemd's check of the unit", &format!("systemd-analyze: {error}"))
            }
        }
    }
}
