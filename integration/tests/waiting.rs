//! Commands whose node accepts connections and never answers: each says what it waits for.

use std::{fs, net::TcpListener};

use minidlt_integration::{Cluster, Foreground, Mode, PATIENCE, program};

const NETWORK: &str = "{organisations: [Org01], nodes: [{organisation: Org01}]}";

#[test]
#[ignore = "full"]
fn commands_say_what_they_wait_for() {
    let silent = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let url = format!("https://{}", silent.local_addr().expect("its address"));
    let cluster = Cluster::init_from(NETWORK, 1, Mode::FullConsent);
    let record = cluster.directory.path().join("record.json").display().to_string();
    fs::write(&record, "{\"a\": 1}").expect("written");
    let id = "ab".repeat(32);
    let an_answer = format!("waiting for an answer of {url}");
    let commands: [(&[&str], &str); 13] = [
        (&["status"], &an_answer),
        (&["submit", "--wait", &record], &an_answer),
        (&["blocks"], &an_answer),
        (&["transactions"], &an_answer),
        (&["receipt", &id], &an_answer),
        (&["state-proof", "user/trader@Org01"], &an_answer),
        (&["membership-proof"], &an_answer),
        (&["user", "list"], &an_answer),
        (&["policy", "list"], &an_answer),
        (&["record-type", "list"], &an_answer),
        (&["contract", "query", "keeper", "last"], &an_answer),
        (&["contract", "events", "keeper"], &an_answer),
        (&["watch"], "waiting for a block"),
    ];
    let started = commands.map(|(words, expected)| {
        let mut command = program(&[]);
        command.args(words).args(["--node", &url, "--as"]).arg(cluster.user("trader"));
        (Foreground::start(command), expected)
    });
    for (mut command, expected) in started {
        command.wait_for(expected, PATIENCE);
    }
}
