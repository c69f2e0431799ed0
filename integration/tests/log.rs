//! A node's log as JSON, as a program reads it.

use std::{fs, net::TcpListener};

use minidlt_integration::{Cluster, Mode, commands::done, until};
use serde_json::{Value, json};

/// Each whole line must be an event.
fn events(cluster: &Cluster, node: usize) -> Vec<Value> {
    let log = cluster.log(node);
    let event = |line: &str| {
        let event: Value =
            serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {line}"));
        assert!(
            ["time", "level", "target", "message"].iter().all(|name| event[name].is_string()),
            "{line}"
        );
        event
    };
    log.split_inclusive('\n').filter(|line| line.ends_with('\n')).map(event).collect()
}

/// Waits for an event that has these fields.
fn logged(cluster: &Cluster, node: usize, fields: Value) {
    let fields = fields.as_object().expect("fields");
    let has_them = |event: &Value| fields.iter().all(|(name, value)| event[name] == *value);
    until(&format!("node {node} logs {fields:?}"), || events(cluster, node).iter().any(has_them));
}

#[test]
#[ignore = "full"]
fn json_log_has_named_fields_and_no_private_content() {
    let mut cluster = Cluster::init(2, Mode::Bft);
    cluster.configure(0, "log_format: json\nprivate: {log_reads: true}\n");
    cluster.start_node_with(0, &["--log-level", "debug"]);
    cluster.start_node_by(1, &["env", "MINIDLT_LOG_FORMAT=json"]);
    (0..2).for_each(|node| cluster.wait_ready(node));
    logged(&cluster, 1, json!({"level": "info", "peer": "node0@Org01"}));

    fs::write(cluster.directory.path().join("record.json"), r#"{"price": "confidential"}"#)
        .expect("written");
    let said =
        done(&cluster, "trader", &["submit", "--wait", "record.json", "--private-to", "Org01"]);
    let id = said.lines().find_map(|line| line.strip_prefix("transaction ")).expect("an id");
    assert!(done(&cluster, "trader", &["private", "show", id]).contains("confidential"));
    logged(&cluster, 0, json!({"level": "debug", "height": 1, "transactions": 1}));
    logged(&cluster, 0, json!({"caller": "trader@Org01", "transaction": id}));

    let put = |path: &str, body: &str| {
        cluster.request(0, "admin", path, &["--request", "PUT", "--json", body]).0
    };
    assert_eq!(put("/v1/admin/log-level", r#"{"level": "error"}"#), 200);
    done(&cluster, "admin", &["private", "show", id]);
    logged(&cluster, 0, json!({"caller": "admin@Org01", "transaction": id}));
    assert_eq!(
        put("/v1/users/trader@Org01/display-name", r#"{"display_name": "confidential"}"#),
        200
    );
    logged(
        &cluster,
        0,
        json!({"message": "admin@Org01 has changed the display name of trader@Org01"}),
    );
    assert_eq!(put("/v1/admin/log-level", r#"{"level": "info"}"#), 200);

    assert_eq!(cluster.request(0, "admin", "/v1/admin/stop", &["--request", "POST"]).0, 202);
    assert_eq!(cluster.exit_code(0), Some(0));
    logged(&cluster, 0, json!({"caller": "admin@Org01", "message": "admin@Org01 stops this node"}));
    logged(&cluster, 0, json!({"message": "stopped"}));
    assert!(!cluster.log(0).contains("confidential"));

    let _taken = TcpListener::bind(("127.0.0.1", cluster.api_port(0))).expect("the port is free");
    cluster.start_node(0);
    assert_eq!(cluster.exit_code(0), Some(2));
    let last = events(&cluster, 0).pop().expect("an event");
    assert!(last["error"].as_str().is_some_and(|error| error.contains("api_listen")), "{last}");
}
