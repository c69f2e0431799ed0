//! Hosted members in `network.yaml`.

use expect_test::expect;

use super::Folder;

/// The clearing example, in which only the centre and Birch have nodes.
pub fn clearing() -> Folder {
    let folder = Folder::example("clearing");
    folder.edit("network.yaml", "  - organisation: Alder\n", "");
    folder.edit(
        "network.yaml",
        "  - organisation: Cedar\n",
        "hosted:\n  - {organisation: Alder, host: Birch}\n  \
         - {organisation: Cedar, host: Centre, votes: true}\n",
    );
    folder
}

#[test]
fn private_records_and_books_give_the_same_results_for_hosted_members() {
    assert_eq!(clearing().test(), "");
}

#[test]
fn hosted_member_votes_only_if_the_file_says_so() {
    let registry = clearing().registry();
    let voters: Vec<_> = registry.voters().map(|name| name.as_str()).collect();
    assert_eq!(voters, ["Birch", "Cedar", "Centre"]);
}

#[test]
fn impossible_hosting_is_a_mistake() {
    let mut lines = String::new();
    for [from, to] in [
        ["host: Birch", "host: Brich"],
        ["host: Birch", "host: Cedar"],
        ["Alder, host", "Centre, host"],
        ["Cedar, host", "Alder, host"],
        ["- organisation: Birch", "- {organisation: Birch, roles: [orderer]}"],
        ["  - {organisation: Alder, host: Birch}\n", ""],
    ] {
        let folder = clearing();
        folder.edit("network.yaml", from, to);
        lines += &folder.test();
    }

    expect![[r#"
        network.yaml:8: hosted.0.host: names the organisation Brich, which is not listed; add it or correct the name
        network.yaml:8: hosted.0.host: Cedar has no node with the role peer, so it cannot host Alder; name another host
        network.yaml:8: hosted.0.organisation: Centre has a node, so it cannot be hosted; remove it from `nodes` or from `hosted`
        network.yaml:9: hosted.1.organisation: appears twice; keep one
        network.yaml:8: hosted.0.host: Birch has no node with the role peer, so it cannot host Alder; name another host
        network.yaml:4: scenarios need a node for each organisation; add one for Alder, or list it under `hosted`
    "#]].assert_eq(&lines);
}

#[test]
fn hosted_member_keeps_no_book() {
    let folder = clearing();
    folder.edit("clearing.yaml", "keeper: Centre", "keeper: Alder");
    assert!(folder.test().contains("Alder is hosted, so it has no CA or nodes and keeps no books"));
}

#[test]
fn unknown_rules_are_a_mistake() {
    let folder = clearing();
    folder.edit("network.yaml", "hosted:", "rules: 99\nhosted:");
    assert!(folder.test().starts_with("network.yaml:7: rules: 99 is out of range"));
}
