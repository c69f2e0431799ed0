//! `minidlt deliver`, with receivers that verify by the specification's own libraries.

mod events;
mod failures;

use std::{fs, os::unix::fs::PermissionsExt as _, process::Command};

use minidlt_integration::{
    Author, CBOR, Cluster, Foreground, Mode, PATIENCE, binary, free_base_port, program, root,
};
use serde_json::{Value, json};

use crate::{generated_clients::node_modules, manual::blocks, websocket::python};

/// The sender signs with both. The receiver in Python has the first, the one in JavaScript the
/// second.
pub const SECRETS: [&str; 2] =
    ["whsec_dGhlIG9sZCBzZWNyZXQgb2YgdGhlIHRlc3Rz", "whsec_dGhlIG5ldyBzZWNyZXQgb2YgdGhlIHRlc3Rz"];

/// A program that receives webhooks.
pub struct Receiver {
    pub port: u16,
    process: Foreground,
    requests: Vec<Value>,
}

impl Receiver {
    pub fn in_python(seed: usize) -> Self {
        let mut command = Command::new(python());
        let port = free_base_port(1);
        command.arg(root().join("integration/clients/receiver.py"));
        command.args([&port.to_string(), SECRETS[0], &seed.to_string()]);
        Self::start(command, port)
    }

    /// It has the certificate of node 0.
    pub fn in_javascript(cluster: &Cluster) -> Self {
        let mut command = Command::new("node");
        let port = free_base_port(1);
        command
            .env("NODE_PATH", node_modules())
            .arg(root().join("integration/clients/receiver.cjs"));
        command
            .args([&port.to_string(), SECRETS[1], "tls.crt", "tls.key"])
            .current_dir(cluster.node(0));
        Self::start(command, port)
    }

    fn start(command: Command, port: u16) -> Self {
        let mut process = Foreground::start(command);
        process.wait_for("listening", PATIENCE);
        Self { port, process, requests: Vec::new() }
    }

    pub fn next(&mut self) -> &Value {
        self.process.wait_for("", PATIENCE);
        let line = self.process.seen.last().unwrap();
        self.requests.push(
            serde_json::from_str(line).unwrap_or_else(|_| panic!("the receiver says: {line}")),
        );
        self.requests.last().unwrap()
    }

    fn seen(&self, name: &str) -> Vec<Value> {
        self.requests.iter().filter(|request| request["to"] == name).cloned().collect()
    }

    /// Waits for the first requests to this path.
    pub fn first(&mut self, count: usize, name: &str) -> Vec<Value> {
        while self.seen(name).len() < count {
            self.next();
        }
        self.seen(name)[..count].to_vec()
    }
}

/// Writes `hooks.yaml`. A receiver has a name, which is also its path, a port, and more settings.
/// With `ca`, it speaks TLS.
pub fn configure(cluster: &Cluster, receivers: &[(&str, u16, &str)]) {
    let line = |(name, port, more): &(&str, u16, &str)| {
        let host = if more.contains("ca:") { "https://localhost" } else { "http://127.0.0.1" };
        format!("  {name}: {{url: '{host}:{port}/{name}', secrets: hooks.secret, {more}}}\n")
    };
    let [settings, secrets] =
        ["hooks.yaml", "hooks.secret"].map(|name| cluster.directory.path().join(name));
    fs::write(settings, format!("receivers:\n{}", receivers.iter().map(line).collect::<String>()))
        .unwrap();
    fs::write(&secrets, SECRETS.join("\n")).unwrap();
    fs::set_permissions(secrets, fs::Permissions::from_mode(0o600)).unwrap();
}

pub fn deliver(cluster: &Cluster, user: &str, flags: &[&str]) -> Foreground {
    let mut command = program(&[]);
    command.args(["deliver", "--config", "hooks.yaml", "--as"]).arg(cluster.user(user)).args(flags);
    command.current_dir(&cluster.directory);
    Foreground::start(command)
}

/// Waits until the sender has said all of this, in any order.
fn says(sender: &mut Foreground, parts: &[&str]) {
    for part in parts {
        if !sender.saw(part) {
            sender.wait_for(part, PATIENCE);
        }
    }
}

/// Commits an operation of the trader. Returns its id.
fn commit(cluster: &Cluster, operation: &Value) -> String {
    commit_as(cluster, "trader", operation)
}

fn commit_as(cluster: &Cluster, user: &str, operation: &Value) -> String {
    let author = Author::of(cluster, user);
    let body = author.body_of(0, operation);
    let answer = cluster.post(0, user, "?wait=committed&timeout=60s", CBOR, &author.sign(&body));
    assert_eq!(answer.status, 200, "{answer:?}");
    author.id(&body)
}

#[test]
#[ignore = "full"]
fn manual_webhook_reaches_its_receiver() {
    let cluster = Cluster::start(1, Mode::Bft);
    let directory = cluster.directory.path();
    let port = free_base_port(1).to_string();
    let part = |name, language| {
        let mark = format!("<!-- run by integration/tests/webhooks/mod.rs: {name} -->");
        blocks("node/docs/build/webhooks.md", &mark, language).replace("8080", &port)
    };
    let start = |program: &str, text: String| {
        let mut command = Command::new(program);
        command.args(["-c", &text]).current_dir(directory);
        Foreground::start(command)
    };
    fs::write(directory.join("hooks.yaml"), part("settings", "yaml\n")).unwrap();
    let mut sender = start(
        "bash",
        part("sender", "sh\n").replace("minidlt", &format!("exec {}", binary().display())),
    );
    says(
        &mut sender,
        &["receiver erp: it has all events up to block", "there is no record-type/shipment yet"],
    );
    let mut receiver = start(&python(), part("receiver", "python\n"));
    let id = commit(&cluster, &json!({"record": {"contents": [{"price": 24}, {"price": 27.18}]}}));
    receiver.wait_for(&id, PATIENCE);
    assert!(receiver.saw(&format!("{id}_1 minidlt.record.created {{")), "{:?}", receiver.seen);
}
