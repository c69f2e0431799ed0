//! The step from layout 3 to layout 4.

use std::fs;

use minidlt_integration::{Cluster, Mode, until};
use minidlt_protocol::types::RulesVersion;
use serde_json::json;

use super::{POSTGRES, SQLITE, Site};

#[test]
#[ignore = "full"]
fn blocks_that_an_older_mirror_copied_under_rules_6_are_copied_again_once() {
    let cluster = Cluster::init(1, Mode::Bft);
    cluster.change_genesis(|genesis| genesis.rules = RulesVersion::FIFTH);
    let site = Site::of(cluster, json!({"memo": {"schema": {}}}));
    for to in [POSTGRES, SQLITE] {
        site.mirror(to, "--once --private", 0, "has all blocks");
        site.mirror(to, "--verify --private", 0, "are what the ledger says");
    }
    site.both_give("select layout from ledger_mirror", "4");

    let newest = RulesVersion::LATEST.get();
    super::expect(&mut site.command("admin", &["rules", "adopt", &newest.to_string()]), 0, "");
    until("they are in force", || site.cluster.get(0, "/v1/status")["rules"]["version"] == newest);
    site.record("memo", json!([{"text": "late"}]));
    fs::write(site.cluster.directory.path().join("in.json"), r#"{"text": "late"}"#).unwrap();
    site.expect(&["submit", "in.json", "--type", "memo", "--private-to", "Org01", "--wait"], 0, "");

    for to in [POSTGRES, SQLITE] {
        site.mirror(to, "--once --private", 0, "has all blocks");
        site.query(to, "create view mine as select * from ledger_private_links");
        site.query(to, "update ledger_records set content = '{}'");
        site.query(to, "update ledger_mirror set layout = 3");

        site.mirror(to, "--once", 0, "are copied again");
        let said = site.mirror(to, "--once", 0, "has all blocks");
        assert!(!said.contains("copied again"), "{said}");
        site.mirror(to, "--verify --private", 0, "are what the ledger says");
    }
    site.both_give("select content ->> 'text' from ledger_private", "late");
    site.both_give("select layout from ledger_mirror", "4");
    site.both_give("select count(*) from mine", "0");
}

#[test]
#[ignore = "full"]
fn no_row_is_deleted_while_no_node_can_provide_it_again() {
    let mut site = Site::of(Cluster::init(1, Mode::Bft), json!({"memo": {"schema": {}}}));
    site.record("memo", json!([{"text": "only"}]));
    for to in [POSTGRES, SQLITE] {
        site.mirror(to, "--once", 0, "has all blocks");
    }
    site.both_give("select layout from ledger_mirror", "4");
    site.cluster.kill_node(0);

    for to in [POSTGRES, SQLITE] {
        site.mirror(to, "--once --redo-from 0", 1, "");
        site.query(to, "update ledger_mirror set layout = 3");
        site.mirror(to, "--once", 1, "");
    }
    site.both_give("select count(*) from ledger_records", "1");
}

#[test]
#[ignore = "full"]
fn private_copy_is_not_continued_for_another_organisation() {
    let site = Site::of(Cluster::init(2, Mode::Bft), json!({"memo": {"schema": {}}}));
    fs::write(site.cluster.directory.path().join("in.json"), r#"{"text": "own"}"#).unwrap();
    site.expect(&["submit", "in.json", "--type", "memo", "--private-to", "Org01", "--wait"], 0, "");
    site.mirror(SQLITE, "--once --private", 0, "has all blocks");

    let mut other = site.command("admin-Org02", &["mirror", "--to", SQLITE, "--once", "--private"]);
    super::expect(&mut other, 2, "private records that Org02 does not hold");
}
