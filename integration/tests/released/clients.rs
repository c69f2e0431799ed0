//! The previous release's own client tests, against today's nodes.

use std::process::Command;

use minidlt_integration::{Cluster, Mode, root};
use minidlt_protocol::types::RulesVersion;

use crate::websocket::python;

#[test]
#[ignore = "ci"]
fn selected_client_tests_of_the_previous_release_pass_unedited() {
    const WITHOUT_HISTORY: i32 = 3;
    let rules = RulesVersion::PREVIOUS.to_string();
    let mut cluster = Cluster::init_with(4, Mode::Bft, &["--rules", &rules]);
    cluster.start_all();

    let mut script = Command::new(root().join("integration/old-clients.sh"));
    script.arg("quick").arg(cluster.network().join("users")).env("TEST_PYTHON", python());
    // Its output is not captured, so that `NOT RUN` is seen.
    let status = script.status().expect("it runs");
    assert!(
        status.success() || status.code() == Some(WITHOUT_HISTORY),
        "{status}: see its output above"
    );
}
