//! Display names: their form, and which of them a node believes.

use minidlt_protocol::{
    display_names::{DisplayName, MAX_DISPLAY_NAME_CHARS, Naming, Namings, SignedNaming},
    limits::CLOCK_WINDOW_MILLIS,
    registry::{Entry, MemberStatus, Node, Organisation, Registry},
    types::Hash,
};

use crate::common::{NOW, Network, TRADER, identity, key, name, node, node_key};

fn naming(name: Option<&str>, later: u64) -> Naming {
    Naming {
        user: identity(TRADER.0),
        name: name.map(|name| name.parse().unwrap()),
        changed: NOW.plus_millis(later),
    }
}

/// Signed by the node of the trader's organisation.
fn signed(naming: Naming) -> SignedNaming {
    naming.sign(&Hash::ZERO, &node_key(0))
}

/// Whether it is taken.
fn offer(namings: &mut Namings, offered: &SignedNaming, registry: &Registry) -> bool {
    let news = namings.verify_news(vec![offered.clone()], &Hash::ZERO, registry, NOW);
    news.into_iter().map(|one| namings.put(one)).count() == 1
}

#[test]
fn display_name_has_any_script_and_nothing_that_deceives() {
    let longest = "語".repeat(MAX_DISPLAY_NAME_CHARS);
    for good in ["Jörg Müller", "علی\u{200c}رضا", "O'Brien (QA)", &longest] {
        let name: DisplayName = good.parse().unwrap();
        assert_eq!(name.beside(&identity(TRADER.0)), format!("{good} (trader@Org01)"));
        assert!(!format!("{name:?}").contains(good), "it stays out of logs");
    }
    let too_long = format!("{longest}x");
    for bad in [
        "",
        " a",
        "a\nb",
        "\u{1b}[2J",
        "a\u{202e}b",
        "a\u{2066}b",
        "a\u{2028}b",
        "a (admin@Org01)",
        &too_long,
    ] {
        assert!(serde_json::from_value::<DisplayName>(bad.into()).is_err(), "{bad:?}");
    }
}

#[test]
fn display_name_is_believed_only_of_a_node_of_its_organisation() {
    let registry = Network::bft().registry;
    let mut namings = Namings::default();
    let good = signed(naming(Some("Jörg"), 0));
    for bad in [
        good.naming.clone().sign(&Hash::ZERO, &node_key(1)),
        good.naming.clone().sign(&Hash::ZERO, &key(TRADER.1)),
        good.naming.clone().sign(&Hash::from_bytes([1; 32]), &node_key(0)),
        SignedNaming { naming: naming(Some("Another"), 0), ..good.clone() },
        signed(Naming { user: identity("stranger@Org01"), ..good.naming.clone() }),
        signed(naming(Some("Jörg"), CLOCK_WINDOW_MILLIS + 1)),
    ] {
        assert!(!offer(&mut namings, &bad, &registry), "{bad:?}");
    }
    assert!(offer(&mut namings, &good, &registry));
}

#[test]
fn display_name_stays_erased_and_goes_with_its_organisation() {
    let mut registry = Network::bft().genesis.registry();
    let mut namings = Namings::default();
    let named = signed(naming(Some("Jörg"), CLOCK_WINDOW_MILLIS));
    assert!(offer(&mut namings, &named, &registry));
    let before = namings.digests();
    let erased = signed(namings.next(identity(TRADER.0), None, NOW));
    assert!(
        offer(&mut namings, &erased, &registry),
        "though the clock is behind the one that set it"
    );
    assert!(!offer(&mut namings, &named, &registry));
    assert_ne!(namings.digests(), before);
    namings.forget_removed(&registry);
    assert!(namings.all().eq([&erased]));
    let removed = Organisation {
        standing: MemberStatus::Revoked,
        ..registry.organisations[&name("Org01")].clone()
    };
    registry.put(Entry::Organisation(removed));
    namings.forget_removed(&registry);
    assert_eq!(namings, Namings::default());
}

#[test]
fn display_name_is_signed_anew_when_its_key_is_replaced() {
    let mut registry = Network::bft().genesis.registry();
    let mut namings = Namings::default();
    let named = signed(naming(Some("Jörg"), 0));
    assert!(offer(&mut namings, &named, &registry));
    assert_eq!(namings.to_renew(&name("Org01"), &registry), []);
    let rotated = Node { public_key: key(70).public_key(), ..registry.nodes[&node(0)].clone() };
    registry.put(Entry::Node(rotated));
    assert!(!offer(&mut Namings::default(), &named, &registry));
    assert_eq!(namings.to_renew(&name("Org01"), &registry), [naming(Some("Jörg"), 1)]);
    assert!(offer(&mut namings, &naming(Some("Jörg"), 1).sign(&Hash::ZERO, &key(70)), &registry));
}
