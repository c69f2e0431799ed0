//! Upgrades the network of the previous release while clients submit transactions: node by node to
//! the program of today, back again, and forward for good, into the newest version of the rules.
//! `integration/upgrade.sh` builds the earlier program and runs this test.

use std::{env, fs, path::PathBuf, time::Duration};

use minidlt_integration::{
    Cluster, Load, Plan, binary, checker,
    commands::{agree, done, minidlt},
    figures, now,
    released::{NODES, PREVIOUS, check_private_records, use_records_with_a_key, with_each},
    until,
};
use minidlt_protocol::types::RulesVersion;
use serde_json::Value;

/// The aim for the longest time without a block while one of four nodes is replaced.
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

/// Calls the contract and changes a policy. Programs that count fuel or apply changes differently
/// would make different blocks.
fn use_contract_and_policies(cluster: &Cluster, number: usize) {
    let document = format!(r#"{{"hash": "{:064}", "title": "document {number}"}}"#, 1_000 + number);
    done(cluster, "trader", &["contract", "invoke", "registry", "register", &document]);
    let policy = format!(
        r#"{{"at_least": {}, "of": [{{"majority": "admin"}}, {{"majority": "submitter"}}]}}"#,
        1 + number % 2
    );
    let file = cluster.directory.path().join("policy.json").display().to_string();
    done(cluster, "admin", &["policy", "set", "hosted-members", &policy, "--out", &file]);
    ["admin-Org02", "admin-Org03"]
        .iter()
        .for_each(|admin| drop(done(cluster, admin, &["endorse", &file])));
    done(cluster, "admin", &["send", &file]);
}

/// Sends a private record with an attachment from one holder to another, and shares it with a
/// third.
fn use_private_records(cluster: &Cluster, number: usize) {
    let path = |name: &str| {
        cluster.directory.path().join(format!("{number}-{name}")).display().to_string()
    };
    let record = path("record.json");
    let note = path("note.txt");
    let saved = path("saved");
    fs::write(&record, format!(r#"{{"step": {number}}}"#)).expect("written");
    fs::write(&note, &note).expect("written");
    let said = done(
        cluster,
        "trader",
        &["submit", "--wait", "--private-to", "Org03", "--attach", &note, &record],
    );
    let id = said.lines().find_map(|line| line.strip_prefix("transaction ")).expect("its id");
    done(cluster, "admin", &["private", "share", id, "--with", "Org02"]);
    for holder in ["admin-Org03", "admin-Org02"] {
        let saved = format!("{saved}-{holder}");
        until("the holder has it", || {
            minidlt(cluster, holder, &["private", "show", id, "--save", &saved]).0 == 0
        });
        assert_eq!(
            fs::read_to_string(format!("{saved}/{number}-note.txt")).expect("it is saved"),
            note
        );
    }
}

/// The longest time between two blocks from this moment on.
fn longest_pause(chain: &[Value], from: u64) -> Duration {
    let created = |block: &Value| block["created"].as_u64().expect("a time");
    let times: Vec<u64> = chain.iter().map(created).filter(|time| *time >= from).collect();
    let pauses = times.windows(2).map(|pair| pair[1] - pair[0]);
    Duration::from_millis(pauses.max().expect("blocks were committed"))
}

#[test]
fn released_network_is_upgraded_and_taken_back_node_by_node_under_load() {
    let earlier = env::var_os("TEST_EARLIER_PROGRAM").map(PathBuf::from);
    let earlier = earlier.expect("TEST_EARLIER_PROGRAM is not set: run integration/upgrade.sh");
    with_each(
        &[PREVIOUS.to_owned()],
        "released_network_is_upgraded_and_taken_back_node_by_node_under_load",
        |mut cluster| {
            (0..NODES).for_each(|node| cluster.start_node_of(node, &earlier));
            (0..NODES).for_each(|node| cluster.wait_ready(node));
            let latest = RulesVersion::LATEST.get();
            let has_latest = |cluster: &Cluster, node| {
                cluster.get(node, "/v1/status")["rules"]["version"] == latest
            };
            let began = now().millis();
            let load = Load::start(&cluster, Plan { per_second: 60, ..Plan::default() });
            let mut replaced = 0;
            let mut last = 0;
            for program in [binary(), earlier.clone(), binary()] {
                for node in 0..NODES {
                    assert_eq!(cluster.stop_node(node), 0, "node {node} ends cleanly");
                    last = cluster.height((node + 1) % NODES);
                    cluster.start_node_of(node, &program);
                    cluster.wait_ready(node);
                    replaced += 1;
                    // Three of four programs do not know these rules yet. A node that is upgraded
                    // next would be alone with them.
                    if replaced == 2 * NODES + 1 {
                        agree(
                            &cluster,
                            node,
                            &["rules", "adopt", &latest.to_string()],
                            "admin",
                            &["admin-Org02", "admin-Org03"],
                        );
                    }
                    use_contract_and_policies(&cluster, replaced);
                    use_private_records(&cluster, replaced);
                    let known = load.known();
                    until("clients get answers", || load.known() >= known + 20);
                }
            }
            (0..NODES).for_each(|node| {
                until("the newest rules are in force", || has_latest(&cluster, node))
            });
            use_records_with_a_key(&cluster);
            let known = load.known();
            until("clients get answers by the new rules", || load.known() >= known + 200);
            let memory = load.finish();
            cluster.wait_agreed();
            check_private_records(&cluster);
            let chain = cluster.chain(0);
            let first = chain
                .iter()
                .find(|block| block["rules"] == latest)
                .expect("a block by the new rules");
            let first = first["height"].as_u64().expect("a height");
            assert!(
                first > last,
                "block {first} came before all programs knew its rules, after height {last}"
            );
            let pause = longest_pause(&cluster.chain(0), began);
            figures::count("replaced", replaced);
            figures::report_time(
                "longest time without a block during an upgrade",
                pause,
                LONGEST_PAUSE,
            );
            checker::check(&mut cluster, &memory);
            let logged = cluster.log(0).len();
            cluster.start_node_of(0, &earlier);

            assert_ne!(cluster.exit_code(0), Some(0));
            let said = cluster.log_since(0, logged);
            assert!(said.contains("written by a newer version of this program"), "{said}");
        },
    );
}
