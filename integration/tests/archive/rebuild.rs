//! What `rebuild` and `restore` must not lose or give away.

use minidlt_integration::{Cluster, Mode, commands::agree};
use serde_json::json;

use super::{
    commit_one, expect,
    procedure::{give_logins, host_farm},
    trial::{ARCHIVE, KEY, network, submit_private},
};
use crate::{hosting::eventually, manual::type_in};

const ADMIN: Option<&str> = Some("admin");
const REBUILD: &str = "rebuild network/node0 --from backup --private-key archive.key";

/// Node 0 archives to `archive.crt`. No node is started.
fn prepared(cluster: Cluster) -> Cluster {
    type_in(&cluster, KEY);
    cluster.configure(0, "private: {archive_to: ../../archive.crt}\n");
    cluster
}

#[test]
#[ignore = "full"]
fn rebuild_moves_no_ledger_that_has_the_only_copy_of_a_block() {
    let mut cluster = network(1);
    type_in(&cluster, ARCHIVE);
    commit_one(&cluster, 0, 1);
    let refusal = "which no archive named with --from has";
    expect(&cluster, ADMIN, "rebuild network/node0", 1, refusal);
    assert_eq!(cluster.stop_node(0), 0);

    expect(&cluster, ADMIN, REBUILD, 1, refusal);
    expect(&cluster, None, "verify network/node0", 0, "1 transaction");

    // So it is after an attempt that has failed.
    type_in(&cluster, "cd network/node0/data; mkdir replaced-1; mv ledger replaced-1");
    expect(&cluster, ADMIN, REBUILD, 1, refusal);
}

#[test]
#[ignore = "full"]
fn rebuild_of_the_only_validator_ends_although_it_has_a_peer() {
    let layout = json!({
        "organisations": ["Org01", "Org02"],
        "nodes": [{"organisation": "Org01"}, {"organisation": "Org02", "roles": ["peer"]}],
        "users": [
            {"name": "admin", "organisation": "Org01", "roles": ["admin", "policyinvoker"]},
            {"name": "trader", "organisation": "Org01", "roles": ["submitter"]},
            {"name": "admin-Org02", "organisation": "Org02", "roles": ["admin", "policyinvoker"]},
        ],
    });
    let mut cluster = prepared(Cluster::init_from(&layout.to_string(), 2, Mode::Bft));
    cluster.start_all();
    submit_private(&cluster, 1, "");
    type_in(&cluster, ARCHIVE);

    let next = cluster.wait_agreed() + 1;
    expect(&cluster, ADMIN, REBUILD, 0, &format!("--vote-from {next}"));
}

#[test]
#[ignore = "full"]
fn rebuild_writes_nothing_to_a_key_that_the_node_no_longer_uses() {
    let mut cluster = network(1);
    submit_private(&cluster, 1, "");
    type_in(&cluster, ARCHIVE);

    // As after a handover, the node has a new key, and others know the old one.
    assert_eq!(cluster.stop_node(0), 0);
    type_in(&cluster, &format!("mv archive.key old.key; mv archive.crt old.crt; {KEY}"));
    cluster.start_node(0);
    cluster.wait_ready(0);
    submit_private(&cluster, 2, "");

    let rebuild = "rebuild network/node0 --from backup --private-key old.key";
    expect(&cluster, ADMIN, rebuild, 1, "backup is not updated");
    expect(&cluster, None, "verify backup --private-key old.key", 0, "1 private record and");
}

#[test]
#[ignore = "full"]
fn rebuild_stops_at_a_private_proposal_and_keeps_the_files_of_a_public_one() {
    let mut cluster = prepared(Cluster::init(1, Mode::Bft));
    let policy = json!({"organisation": "Org01", "role": "admin"});
    let keyed = json!({"key": ["id"], "private": {"holders": ["Org01"]}});
    let types = json!({
        "order": {"schema": {"type": "object"}, "policy": policy, "keyed": keyed},
        "notice": {"schema": {"type": "object"}, "policy": policy},
    });
    cluster.change_genesis(|genesis| genesis.record_types = serde_json::from_value(types).unwrap());
    cluster.start_all();
    type_in(&cluster, "echo '{\"id\": \"A\"}' > a.json");
    for name in ["order", "notice"] {
        expect(&cluster, Some("trader"), &format!("submit a.json --type {name} --propose"), 0, "");
    }
    type_in(&cluster, ARCHIVE);

    let said = expect(&cluster, ADMIN, REBUILD, 1, "the only copy of 1 private proposal");
    let (id, _) = said.lines().find_map(|line| line.split_once("  proposal;")).unwrap();
    expect(&cluster, Some("trader"), &format!("proposals withdraw {id}"), 0, "");
    expect(&cluster, ADMIN, REBUILD, 0, "it has proposals that no other node has returned");
}

#[test]
#[ignore = "full"]
fn check_of_copies_finds_the_private_proposal_of_a_hosted_member() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let policy = json!({"organisation": "Org01", "role": "admin"});
    let types = json!({"order": {"schema": {"type": "object"}, "policy": policy}});
    cluster.change_genesis(|genesis| genesis.record_types = serde_json::from_value(types).unwrap());
    cluster.start_all();
    host_farm(&cluster, "Farm", 0, "");
    expect(&cluster, ADMIN, "organisation admit Farm/request.json", 0, "");
    expect(&cluster, ADMIN, "private check-copies", 0, "can be wiped");

    type_in(&cluster, "echo '{\"id\": \"A\"}' > a.json");
    let propose = "submit a.json --type order --private-to Farm,Org01 --propose";
    expect(&cluster, Some("../../Farm/users/admin-Farm"), propose, 0, "");
    expect(&cluster, ADMIN, "private check-copies", 1, "the only copy of 1 private proposal");
}

#[test]
#[ignore = "full"]
fn rebuild_counts_the_archives_copies_for_a_member_that_has_moved_away() {
    let mut cluster = prepared(Cluster::init(2, Mode::Bft));
    cluster.start_all();
    host_farm(&cluster, "Farm", 0, "");
    agree(&cluster, 0, &["organisation", "admit", "Farm/request.json"], "admin", &["admin-Org02"]);
    cluster.wait_agreed();
    let submit = "minidlt submit a.json --private-to Farm --wait --as Farm/users/admin-Farm";
    type_in(&cluster, &format!("echo '{{\"n\": 1}}' > a.json; {submit}; {ARCHIVE}"));

    host_farm(&cluster, "moved", 1, "--recovery-key Farm/recovery.key");
    expect(&cluster, Some("admin-Org02"), "organisation admit moved/request.json", 0, "moved");
    cluster.wait_agreed();
    expect(&cluster, ADMIN, REBUILD, 0, "rebuilt node0@Org01");
}

#[test]
#[ignore = "full"]
fn logins_are_restored_although_the_private_store_does_not_open() {
    let mut cluster = prepared(Cluster::init(1, Mode::Bft));
    give_logins(&cluster, &["laptop"]);
    cluster.start_all();
    type_in(&cluster, ARCHIVE);
    assert_eq!(cluster.stop_node(0), 0);

    type_in(&cluster, "cd network/node0/data; rm -r logins.json private; touch private");
    let restore = "restore network/node0 --from backup --private-key archive.key";
    expect(&cluster, None, restore, 1, "restored 1 login");
}

#[test]
#[ignore = "full"]
fn rebuild_stops_no_node_for_a_damaged_archive() {
    let cluster = network(1);
    submit_private(&cluster, 1, "");
    type_in(&cluster, ARCHIVE);
    type_in(&cluster, "cd backup/private/*/records; chmod u+w *; truncate --size -1 *");

    expect(&cluster, ADMIN, REBUILD, 1, "1 damaged file");
    assert!(cluster.is_ready(0));
}

#[test]
#[ignore = "full"]
fn host_archives_and_restores_what_it_keeps_for_a_member_that_has_moved_away() {
    let mut cluster = prepared(Cluster::init(2, Mode::Bft));
    cluster.start_all();
    host_farm(&cluster, "Farm", 0, "");
    agree(&cluster, 0, &["organisation", "admit", "Farm/request.json"], "admin", &["admin-Org02"]);
    cluster.wait_agreed();

    // Farm holds one record, and gets another by a share.
    type_in(&cluster, "echo '{\"n\": 1}' > a.json");
    let farm = "../../Farm/users/admin-Farm";
    let other = Some("admin-Org02");
    expect(&cluster, Some(farm), "submit a.json --private-to Farm --wait", 0, "");
    let said = expect(&cluster, other, "submit a.json --private-to Org02 --wait", 0, "");
    let id = &said.split_once("transaction ").unwrap().1[..64];
    expect(&cluster, other, &format!("private share {id} --with Farm"), 0, "");
    eventually(&cluster, farm, &format!("private show {id}"), "\"n\"");

    host_farm(&cluster, "moved", 1, "--recovery-key Farm/recovery.key");
    expect(&cluster, other, "organisation admit moved/request.json", 0, "moved");
    cluster.wait_agreed();
    type_in(&cluster, ARCHIVE);
    let check = "check-archive backup --private-key archive.key";
    let said = expect(&cluster, ADMIN, check, 0, "restored 2 private records");
    assert!(!said.contains("moved away"), "{said}");

    type_in(&cluster, "rm backup/private/*/records/*");
    expect(&cluster, ADMIN, check, 1, "it is missing");
}
