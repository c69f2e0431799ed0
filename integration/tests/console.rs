//! The console: its own tests drive a browser over a real network.

use std::{fs, process::Command};

use minidlt_integration::{Cluster, Mode, binary, commands::done, free_base_port, root, run};

use crate::clients::node;

/// Runs some of the console's test files as a user, one after the other.
pub fn tests(cluster: &Cluster, names: &[&str], user: &str) -> Command {
    let mut command = node(cluster);
    command.args(["--test", "--test-concurrency=1"]);
    command.args(names.iter().map(|name| root().join(format!("node/console/test/{name}.test.mjs"))));
    command.env("TEST_USER", cluster.user(user));
    command
}

/// A network that has blocks to show.
fn network() -> Cluster {
    let cluster = Cluster::start(4, Mode::Bft);
    let record = cluster.directory.path().join("first.json");
    fs::write(&record, r#"{"first": true}"#).expect("written");
    done(&cluster, "trader", &["submit", "--wait", &record.display().to_string()]);
    cluster.wait_agreed();
    cluster
}

#[test]
fn console_submits_a_spreadsheet_that_was_mended() {
    run(&mut tests(&network(), &["submit", "signing"], "trader"));
}

#[test]
fn console_finds_shows_and_proves_transactions() {
    run(&mut tests(&network(), &["ledger", "keyed"], "trader"));
}

#[test]
fn console_filters_adds_up_and_exports_the_records_of_a_type() {
    run(&mut tests(&network(), &["tables"], "trader"));
}

#[test]
fn console_has_a_home_a_search_and_a_page_for_each_record() {
    let food = root().join("node/samples/food");
    let file = fs::read_to_string(food.join("network.yaml")).expect("a network file");
    let (members, _) = file.split_once("record_types:").expect("types");
    let types = format!("lot: {0}/lot.yaml, shipment: {0}/shipment.yaml", food.display());
    let auditor = "  - {name: auditor, organisation: Shop, roles: [auditor]}";
    let file = format!("{members}{auditor}\nrecord_types: {{{types}}}\n");
    let mut cluster = Cluster::init_from(&file, 4, Mode::Bft);
    cluster.start_all();
    run(&mut tests(&cluster, &["record"], "farmer"));
}

#[test]
fn console_attaches_files_for_all_members() {
    run(&mut tests(&network(), &["documents"], "trader"));
}

#[test]
fn console_has_forms_and_makes_types_from_sample_sheets() {
    run(&mut tests(&network(), &["forms", "sample"], "trader"));
}

#[test]
fn console_makes_statements_that_the_page_for_auditors_shows() {
    run(&mut tests(&network(), &["statements"], "trader"));
}

#[test]
fn console_lets_admins_agree_by_the_inbox_alone() {
    run(&mut tests(&network(), &["members", "rules"], "trader"));
}

#[test]
fn console_makes_signs_declines_and_corrects_proposals() {
    run(&mut tests(&network(), &["inbox"], "trader"));
}

/// A test that sets so many nodes up itself.
fn with_own_nodes(name: &str, nodes: usize) -> Command {
    let mut command = Command::new("node");
    command.arg("--test").arg(root().join(format!("node/console/test/{name}.test.mjs")));
    command.env("TEST_PROGRAM", binary()).env("TEST_BASE_PORT", free_base_port(nodes).to_string());
    command
}

#[test]
fn console_is_the_place_of_work_from_the_link_that_the_demo_prints() {
    run(&mut with_own_nodes("story", 4));
}

#[test]
fn console_lets_people_in_by_invitations_passkeys_and_links() {
    run(&mut with_own_nodes("sign-in", 1));
}

#[test]
fn console_lets_people_in_by_their_provider() {
    run(&mut with_own_nodes("provider", 1));
}

#[test]
fn console_names_a_node_that_was_killed() {
    let cluster = network();
    let victim = cluster.pid(3).to_string();
    // Alone, three seconds are enough. Other tests may take most of the processor.
    run(tests(&cluster, &["operation", "frame", "overview"], "admin")
        .envs([("TEST_VICTIM", victim.as_str()), ("TEST_WITHIN_MS", "20000")]));
}

#[test]
fn console_has_the_screens_that_the_manual_shows() {
    let pictures = tempfile::tempdir().expect("a directory");
    run(with_own_nodes("pictures", 4).env("TEST_PICTURES", pictures.path()));
}

#[test]
fn console_is_accessible() {
    run(&mut tests(&network(), &["accessible"], "admin"));
}
