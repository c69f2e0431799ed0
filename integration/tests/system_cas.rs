//! Parsing the system's CAs takes longer than most commands do, and neither a node nor its clients
//! trust them.

use std::process::Command;

use minidlt_integration::{Cluster, Mode, PATIENCE, output_within, program, run};

#[test]
fn nodes_and_their_clients_never_read_the_cas_of_the_system() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    // Opening a pipe that nobody writes to waits without end.
    let bundle = cluster.directory.path().join("bundle.crt");
    run(Command::new("mkfifo").arg(&bundle));
    let with_bundle = ["env", &format!("SSL_CERT_FILE={}", bundle.display())];

    cluster.start_node_by(0, &with_bundle);
    cluster.wait_ready(0);

    let trades = cluster.first_trades(2).display().to_string();
    for words in [&["status"][..], &["submit", "--wait", &trades]] {
        let mut command = program(&with_bundle);
        command.args(words).arg("--as").arg(cluster.user("trader"));
        let output = output_within(&mut command, PATIENCE);
        assert!(output.status.success(), "{words:?}: {output:?}");
    }
}
