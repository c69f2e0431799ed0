//! An exported folder founds a network like the one that it came from.

use expect_test::expect;
use minidlt_application::export;
use minidlt_config::network::{DEFAULT_BASE_PORT, Network};
use minidlt_protocol::{
    governance::{self, Change},
    registry::Registry,
    types::RulesVersion,
};
use serde_json::json;

use super::{Folder, NOW, hosted};

const SALE: &str = "steps: [{as: alder, load: trade, rows: [{price: 1, seller: Alder}]}]";

pub fn exported(registry: &Registry) -> Folder {
    Folder::of(&export::files(&"copy".parse().unwrap(), registry).unwrap())
}

#[test]
fn type_that_names_an_unlisted_field_gets_a_warning() {
    let mut registry = Folder::example("empty").registry();
    let trade = json!({
        "name": "trade",
        "schema": {"properties": {"price": {"type": "number"}}},
        "policy": {"organisation_in": "/seller", "role": "submitter"},
    });
    let change = Change::SetRecordType(serde_json::from_value(trade).unwrap());
    governance::apply(&change, &mut registry, NOW).unwrap();

    let folder = exported(&registry);
    folder.write("scenarios/sale.yaml", SALE);
    expect![[r#"
        warning: types/trade.yaml:2: organisation_in: the schema has no field "seller"; it has price
    "#]]
    .assert_eq(&folder.test());
    Network::load(&folder.path().join("network.yaml"), None, DEFAULT_BASE_PORT).unwrap();

    folder.edit("types/trade.yaml", "strict: false", "");
    assert!(folder.test().contains("\ntypes/trade.yaml:2: organisation_in: "));
}

#[test]
fn hosted_members_keep_their_hosts_and_votes() {
    let registry = hosted::clearing().registry();
    assert_eq!(exported(&registry).registry().organisations, registry.organisations);
}

#[test]
fn folder_from_earlier_rules_is_tested_under_the_newest() {
    let mut registry = Folder::example("empty").registry();
    registry.rules = RulesVersion::FIFTH;
    let folder = exported(&registry);
    assert!(!folder.read("network.yaml").contains("rules:"));

    // Release 0.6.0 exported this line.
    folder.edit("network.yaml", "organisations:", "rules: 5\norganisations:");
    let printed = folder.test();
    assert!(printed.starts_with("warning: network.yaml:"), "{printed}");
    assert!(printed.ends_with("so the newest rules are used; remove this line\n"), "{printed}");
    assert_eq!(folder.registry().rules, RulesVersion::LATEST);
}
