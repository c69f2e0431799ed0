//! What `app diff` and `app apply` leave alone.

use expect_test::expect;
use minidlt_protocol::{
    registry::{MemberStatus, User},
    types::Name,
};

use super::{Folder, export::exported, hosted};

#[test]
fn each_kind_of_difference_is_named() {
    let network = hosted::clearing();
    network.edit("network.yaml", "books:", "policies: {private.purge: {majority: admin}}\nbooks:");
    let mut registry = network.registry();
    registry.record_types.values_mut().for_each(|found| found.standing = MemberStatus::Suspended);

    let folder = Folder::example("clearing");
    folder.write("network.yaml", &folder.read("network.yaml").replace("Cedar", "Dogwood"));
    folder.edit("network.yaml", "Birch, roles: *all", "Birch, roles: [admin]");
    folder.edit("network.yaml", "books: {clearing: clearing.yaml}", "rules: 5");
    folder.edit("network.yaml", "notice: notice.yaml, ", "");

    let lines = folder.application().remainder(&registry).join("\n");
    let lines = lines.replace(&format!("and {} on", registry.rules), "and the newest on");
    expect![[r#"
        books that are only on the network: clearing
        record types that are only on the network: notice
        record types that are suspended or revoked: charge
        policies that are only on the network: private.purge
        members that are only in the folder: Dogwood
        members that are only on the network: Cedar
        members that are hosted differently: Alder
        users that are only in the folder: cedar@Dogwood
        users that are only on the network: cedar@Cedar
        users with other roles: birch@Birch
        the rules: version 5 in the folder, and the newest on the network"#]]
    .assert_eq(&lines);
}

#[test]
fn export_leaves_nothing_although_it_renames_namesakes() {
    let mut registry = hosted::clearing().registry();
    let first = registry.users.values().next().unwrap().clone();
    let organisation: Name = "Cedar".parse().unwrap();
    let namesake = User { organisation, ..first };
    registry.users.insert(namesake.identity(), namesake);

    let folder = exported(&registry);
    assert!(folder.read("network.yaml").contains("alder-2"));
    assert_eq!(folder.application().remainder(&registry), [""; 0]);
}
