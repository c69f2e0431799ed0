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
    fs::write(site.cluster.directory.path().join("in.json"), r#"{"text": "early"}"#).unwrap();
    site.expect(&["submit", "in.json", "--type", "memo", "--private-to", "Org01", "--wait"], 0, "");

    super::expect(&mut site.command("admin", &["rules", "adopt", "6"]), 0, "");
    until("the rules are in force", || site.cluster.get(0, "/v1/status")["rules"]["version"] == 6);
    site.record("memo", json!([{"text": "late"}]));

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
    site.both_give("select content ->> 'text' from ledger_private", "early");
    site.both_give("select count(*) from mine", "0");
}
