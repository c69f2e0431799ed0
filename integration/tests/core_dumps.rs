//! A core dump would hold keys and private records. There is none, unless a node's operator asks
//! for it.

use std::{fs, os::unix::process::ExitStatusExt as _, process::Stdio};

use minidlt_integration::{Cluster, Mode, ended, not_run, program, signal, until};

/// Whether the program dumps its core if it aborts, once it has said something, where the system
/// would allow that.
fn dumps(cluster: &Cluster, arguments: &[&str], said: &str) -> bool {
    let log = cluster.directory.path().join("said");
    let mut command = program(&["prlimit", "--core=65536", "--"]);
    command
        .args(arguments)
        .current_dir(cluster.directory.path())
        .stdin(Stdio::null())
        .stdout(Stdio::null());
    let mut child =
        command.stderr(fs::File::create(&log).expect("a file")).spawn().expect("it runs");
    until("it has begun", || fs::read_to_string(&log).is_ok_and(|log| log.contains(said)));
    signal("ABRT", child.id().into());
    ended(&mut child, "the program").core_dumped()
}

#[test]
#[ignore = "full"]
fn core_is_dumped_only_by_a_node_whose_settings_ask_for_it() {
    let pattern = fs::read_to_string("/proc/sys/kernel/core_pattern").unwrap_or_default();
    if pattern.contains(['|', '/', '@'])
        || !program(&["prlimit", "--core=65536", "--"])
            .arg("-V")
            .output()
            .is_ok_and(|run| run.status.success())
    {
        return not_run(
            "core dumps",
            "this system forbids them, or puts them outside of the test's directory",
        );
    }
    let mut cluster = Cluster::init(1, Mode::Bft);
    let start = ["start", "network/node0"];
    assert!(!dumps(&cluster, &start, "serves its API"));
    cluster.configure(0, "core_dumps: true\n");
    assert!(dumps(&cluster, &start, "serves its API"));
    cluster.start_all();
    assert!(!dumps(&cluster, &["watch", "--as", "network/users/trader"], "waiting for"));
}
