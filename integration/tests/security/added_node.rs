use minidlt_config::{Endorse, Flags, Readers};
use minidlt_integration::{Cluster, Mode};
use minidlt_protocol::registry::Role;

use super::sh;

#[test]
#[ignore = "full"]
fn added_node_allows_no_more_than_its_organisations_other_node() {
    let mut cluster = Cluster::start(4, Mode::Bft);
    let restricted = [
        "env",
        "MINIDLT_PRIVATE__READERS=auditor",
        "MINIDLT_PRIVATE__LOG_READS=true",
        "MINIDLT_ENDORSE=record-type/trade",
    ];
    cluster.stop_node(0);
    cluster.start_node_by(0, &restricted);
    cluster.wait_ready(0);

    let add = |name: &str, asked: usize, expected: &str| {
        let flags = format!("--host 127.0.0.1 --dial-out --node {} $A", cluster.api(asked));
        sh(&cluster, &format!("minidlt node add {name} --dir {name} {flags}"), 0, expected);
        minidlt_config::load(&cluster.network().join(name), Flags::default()).expect("settings")
    };

    let second = add("second", 0, "start it with");
    assert_eq!(second.private.readers, Readers::With([Role::Auditor].into()));
    assert!(second.private.log_reads);
    assert_eq!(second.endorse, Endorse::Listed(["record-type/trade".parse().unwrap()].into()));

    // Another member's node allows everything, which says nothing about this organisation.
    let third = add("third", 1, "no node of Org01 gave its settings");
    assert_eq!(third.private.readers, Readers::With([Role::Admin].into()));
    assert_eq!(third.endorse, Endorse::Nothing);
}
