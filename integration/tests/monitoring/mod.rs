//! The alert rules and the dashboard of the package, with a real Prometheus.

pub mod prometheus;

use std::{fs, process::Command};

use minidlt_integration::{
    Author, CBOR, Cluster, Foreground, Mode, counted, free_base_port, program, root, run, until,
};
use serde_json::{Value, json};

use self::prometheus::Prometheus;
use crate::webhooks;

const RULES: &str = "node/package/monitoring/alerts.yml";
const CASES: &str = "integration/tests/monitoring/alerts.test.yml";

fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// The items of the list `inner` of each item of a list.
fn nested<'a>(list: &'a Value, inner: &str) -> Vec<&'a Value> {
    list.as_array()
        .expect("a list")
        .iter()
        .flat_map(|item| item[inner].as_array().expect(inner))
        .collect()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value} is no text"))
}

#[test]
#[ignore = "full"]
fn monitoring_alerts_fire_when_they_should_and_say_what_to_do() {
    run(Command::new("promtool").args(["test", "rules"]).arg(root().join(CASES)));
    let file: Value = yaml_serde::from_str(&read(RULES)).expect("YAML");
    let cases = read(CASES);
    for alert in
        nested(&file["groups"], "rules").into_iter().filter(|rule| rule["record"].is_null())
    {
        assert!(cases.contains(&format!("alertname={}", alert["alert"])), "no case fires {alert}");
        assert!(
            ["summary", "description"].iter().all(|name| alert["annotations"][name].is_string()),
            "{alert}"
        );
    }
}

/// Prometheus has the settings of the manual. One of the four nodes is down, so that there is
/// something to show.
#[test]
#[ignore = "full"]
fn monitoring_rules_and_dashboard_fit_what_a_cluster_serves() {
    let mut cluster = Cluster::init(4, Mode::Bft);
    let page = read("node/docs/operate/monitoring.md");
    let nodes: Vec<_> =
        (0..4).map(|node| format!("\"127.0.0.1:{}\"", cluster.health_port(node))).collect();
    let [archive, mirror, sender] = [(); 3].map(|()| format!("127.0.0.1:{}", free_base_port(1)));
    let settings =
        page.split("```").find_map(|block| block.strip_prefix("yaml\n")).expect("the settings");
    let settings = settings
        .replace("\"127.0.0.1:3403\"", &nodes.join(", "))
        .replace("127.0.0.1:3404", &archive)
        .replace("127.0.0.1:3405", &mirror)
        .replace("127.0.0.1:3406", &sender)
        .replace("/usr/share/minidlt", &root().join("node/package").to_string_lossy());
    let prometheus = Prometheus::start(cluster.directory.path(), &settings);

    (0..3).for_each(|node| cluster.start_node(node));
    (0..3).for_each(|node| cluster.wait_ready(node));
    let author = Author::of(&cluster, "trader");
    let mut transaction = author.sign(&author.body(0, &json!({"price": 1})));
    assert_eq!(cluster.post(0, "trader", "?wait=committed", CBOR, &transaction).status, 200);
    transaction.pop();
    assert_eq!(cluster.post(0, "trader", "", CBOR, &transaction).status, 400);
    let followers = [
        (["archive", "backup", "--follow"], &archive),
        (["mirror", "--to", "ledger.sqlite"], &mirror),
    ];
    let _following = followers.map(|(words, address)| {
        let mut follow = program(&[]);
        follow.args(words).args(["--health-listen", address, "--as"]).arg(cluster.user("trader"));
        follow.current_dir(&cluster.directory);
        Foreground::start(follow)
    });
    webhooks::configure(&cluster, &[("erp", free_base_port(1), "events: [{event: contract}]")]);
    let _sending = webhooks::deliver(&cluster, "trader", &["--health-listen", &sender]);

    every_panel_has_data(&prometheus);
    every_rule_names_what_exists(&prometheus);
    the_node_that_is_down_is_noticed(&prometheus, cluster.health_port(3));
}

fn every_panel_has_data(prometheus: &Prometheus) {
    let dashboard: Value =
        serde_json::from_str(&read("node/package/monitoring/dashboard.json")).expect("JSON");
    let variable = &dashboard["templating"]["list"][1];
    let nodes = text(&variable["query"])
        .strip_prefix("label_values(")
        .and_then(|rest| rest.strip_suffix(", instance)"));
    let queries =
        nested(&dashboard["panels"], "targets").into_iter().map(|target| text(&target["expr"]));
    for query in queries.chain([nodes.expect("the query for nodes")]) {
        let query = query
            .replace("$instance", text(&variable["allValue"]))
            .replace("$__rate_interval", "1m");
        until(&query, || prometheus.has_data(&query));
    }
}

/// Each reason must be there before it has happened. It must also be in the reference, which is
/// made from the source.
fn every_rule_names_what_exists(prometheus: &Prometheus) {
    let reference =
        read("node/docs/reference/metrics.md") + &read("node/docs/reference/problems.md");
    let loaded = prometheus.get("rules", &[]);
    for rule in nested(&loaded["groups"], "rules") {
        assert_eq!(rule["health"], "ok", "{rule}");
        let query = text(&rule["query"]);
        let words =
            query.split(|letter: char| !letter.is_ascii_alphanumeric() && !"_:".contains(letter));
        for name in words.filter(|word| word.starts_with("minidlt")) {
            assert!(name == "minidlt" || prometheus.has_data(name), "there is no {name}");
        }
        let reasons = query.split("reason=").skip(1).filter_map(|rest| rest.split('"').nth(1));
        for reason in reasons.flat_map(|any| any.split('|')) {
            assert!(reference.contains(&format!("| `{reason}` |")), "there is no reason {reason}");
            let counter = query
                .split(['(', '{'])
                .find(|word| word.starts_with("minidlt"))
                .expect("a counter");
            assert!(prometheus.has_data(&counted(counter, reason)), "{reason} does not begin at 0");
        }
    }
}

/// The alerts are pending: they fire only after minutes.
fn the_node_that_is_down_is_noticed(prometheus: &Prometheus, port: u16) {
    let summaries = || {
        let alerts = prometheus.get("alerts", &[]);
        let alerts = alerts["alerts"].as_array().expect("alerts").iter();
        alerts.map(|alert| format!("{}\n", alert["annotations"]["summary"])).collect::<String>()
    };
    until("it is down, and three miss it", || {
        let said = summaries();
        said.contains(&format!("127.0.0.1:{port} does not answer"))
            && said.matches("is not connected with 1 of the other nodes").count() == 3
    });
}
