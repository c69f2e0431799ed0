//! The console: its own tests drive a browser over a real network.

use std::{fs, process::Command};

use minidlt_integration::{Cluster, Mode, binary, commands::done, free_base_port, root, run};

use crate::clients::TEST_TIMEOUT;

/// Runs some of the console's test files as a user, one after the other. One process loads
/// Playwright only once.
pub fn tests(cluster: &Cluster, names: &[&str], user: &str) -> Command {
    // Node.js has a timeout of its own only with `--test`.
    let mut command = Command::new("timeout");
    command
        .args(["--foreground", "--verbose", "--kill-after=10", "30m", "node"])
        .current_dir(cluster.directory.path());
    for name in names {
        command.arg("--import").arg(root().join(format!("node/console/test/{name}.test.mjs")));
    }
    command.args(["--eval", "0"]).env("TEST_USER", cluster.user(user));
    command
}

/// A network that has blocks to show.
fn network() -> Cluster {
    network_with(&[])
}

/// The same, with further arguments for `minidlt init`.
fn network_with(arguments: &[&str]) -> Cluster {
    let mut cluster = Cluster::init_with(4, Mode::Bft, arguments);
    cluster.start_all();
    let record = cluster.directory.path().join("first.json");
    fs::write(&record, r#"{"first": true}"#).expect("written");
    done(&cluster, "trader", &["submit", "--wait", &record.display().to_string()]);
    cluster.wait_agreed();
    cluster
}

#[test]
#[ignore = "ci"]
fn console_signs_and_submits_sheets_and_documents() {
    // A browser cannot store such a key, so each page asks for it.
    let cluster = network_with(&["--keys", "secp256k1"]);
    run(&mut tests(&cluster, &["submit", "signing", "documents"], "trader"));
}

#[test]
#[ignore = "full"]
fn console_finds_totals_exports_and_proves_records() {
    run(&mut tests(&network(), &["ledger", "keyed", "statements", "tables"], "trader"));
}

#[test]
#[ignore = "full"]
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
#[ignore = "full"]
fn console_handles_proposals_forms_and_sample_sheets() {
    run(&mut tests(&network(), &["inbox", "forms", "sample"], "trader"));
}

#[test]
#[ignore = "full"]
fn console_pays_and_publishes_only_what_a_person_states() {
    run(&mut tests(&network(), &["intent"], "trader"));
}

#[test]
#[ignore = "full"]
fn console_limits_freezes_and_closes_a_book() {
    run(&mut tests(&network(), &["authority"], "trader"));
}

#[test]
#[ignore = "full"]
fn console_signs_several_definitions_at_once() {
    run(&mut tests(&network(), &["definitions"], "trader"));
}

/// A test that sets so many nodes up itself.
fn with_own_nodes(name: &str, nodes: usize) -> Command {
    let mut command = Command::new("node");
    command
        .args(["--test", TEST_TIMEOUT])
        .arg(root().join(format!("node/console/test/{name}.test.mjs")));
    command.env("TEST_PROGRAM", binary()).env("TEST_BASE_PORT", free_base_port(nodes).to_string());
    command
}

#[test]
#[ignore = "tools: needs a browser"]
fn console_is_the_place_of_work_from_the_link_that_the_demo_prints() {
    run(&mut with_own_nodes("story", 4));
}

#[test]
#[ignore = "full"]
fn console_handles_invoices_with_lines_currencies_and_checks() {
    run(&mut with_own_nodes("invoices", 5));
}

#[test]
#[ignore = "full"]
fn console_shows_balances_payments_and_breaks() {
    run(&mut with_own_nodes("balances", 9));
}

#[test]
#[ignore = "full"]
fn console_takes_an_e_invoice_from_the_supplier_by_mail_to_an_outsider() {
    run(&mut with_own_nodes("e-invoices", 1));
}

#[test]
#[ignore = "full"]
fn console_opens_the_quick_start_on_its_trades() {
    run(&mut with_own_nodes("quick-start", 4));
}

#[test]
#[ignore = "full"]
fn console_shows_a_clerk_the_figures_first() {
    run(&mut with_own_nodes("clerk", 4));
}

#[test]
#[ignore = "full"]
fn console_offers_an_asset_that_was_bought_in_private() {
    run(&mut tests(&network(), &["held-assets"], "trader"));
}

#[test]
#[ignore = "full"]
fn console_totals_only_amounts_and_fits_a_phone() {
    run(&mut with_own_nodes("table-layout", 1));
}

#[test]
#[ignore = "full"]
fn console_lets_people_in_by_invitations_passkeys_and_links() {
    run(&mut with_own_nodes("sign-in", 1));
}

#[test]
#[ignore = "full"]
fn console_hosts_an_invited_organisation_on_two_nodes() {
    run(&mut with_own_nodes("hosted", 2));
}

#[test]
#[ignore = "full"]
fn console_lets_people_in_by_their_provider() {
    run(&mut with_own_nodes("provider", 1));
}

#[test]
#[ignore = "full"]
fn console_administers_and_monitors_a_network() {
    let cluster = network();
    let victim = cluster.pid(3).to_string();
    // Alone, three seconds are enough. Other tests may take most of the processor.
    run(tests(
        &cluster,
        &["members", "rules", "accessible", "maintenance", "frame", "overview"],
        "trader",
    )
    .envs([("TEST_VICTIM", victim.as_str()), ("TEST_WITHIN_MS", "20000")]));
}

#[test]
#[ignore = "long"]
fn console_has_the_screens_that_the_manual_shows() {
    let pictures = tempfile::tempdir().expect("a directory");
    run(with_own_nodes("pictures", 4).env("TEST_PICTURES", pictures.path()));
}
