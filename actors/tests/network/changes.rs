//! The registry changes while the nodes run.

use std::sync::Arc;

use minidlt_actors::messages::network::{GetPeers, PeerState};
use minidlt_protocol::{
    registry::{Entry, EntryKey, MemberStatus, Node, Registry, ValidatorEpoch},
    types::Height,
};

use crate::{
    cluster::{Delivery, Network, TestNode, count_of, identity, limits, node},
    raw::Raw,
};

/// Changes the registry that a node sees.
fn publish(to: &TestNode, edit: impl FnOnce(&mut Registry)) {
    to.registries.send_modify(|registry| edit(Arc::make_mut(registry)));
}

fn stands(registry: &mut Registry, n: usize, standing: MemberStatus) {
    let node = Node { standing, ..registry.nodes[&identity(n)].clone() };
    registry.put(Entry::Node(node));
    // The validators change, too. Otherwise the node would stay connected, because it votes at the
    // next height.
    let validators = Arc::new(registry.orderers());
    registry.validator_epochs.push(ValidatorEpoch { from: Height::new(1), validators });
}

async fn peers(of: &TestNode) -> Vec<String> {
    let peers = of.listener.send(GetPeers).await.unwrap();
    peers.iter().map(|peer| peer.identity.to_string()).collect()
}

#[actix_rt::test]
async fn enrolled_node_is_connected_at_once() {
    let mut network = Network::new(3);
    let mut zero = network.start(0, limits()).await;
    let mut two = network.start(2, limits()).await;
    for node in [&zero, &two] {
        publish(node, |registry| drop(registry.take(&EntryKey::Node(identity(1)))));
    }
    zero.hear_change(2, true).await;
    assert_eq!(
        (peers(&zero).await, peers(&two).await),
        (vec!["node2@Org2".into()], vec!["node0@Org0".into()])
    );
    let mut one = network.start(1, limits()).await;
    // Node 1 dials node 2, which does not know it. Node 0 does not dial it.
    two.refused_connection("not-a-node").await;
    assert_eq!(one.metrics.peers_connected.get(), 0);

    let address = network.address(1).to_owned();
    for known in [&zero, &two] {
        publish(known, |registry| drop(registry.put(Entry::Node(node(1, address.clone())))));
    }
    // The order does not matter.
    let first = one.hear(|heard| matches!(heard, Delivery::Changed(_, true))).await;
    one.hear_change(if first == Delivery::Changed(identity(0), true) { 2 } else { 0 }, true).await;
    zero.hear_change(1, true).await;
    two.hear_change(1, true).await;
    assert_eq!((zero.metrics.peers_connected.get(), one.metrics.peers_connected.get()), (2, 2));
}

#[actix_rt::test]
async fn suspended_node_is_disconnected_until_it_is_reinstated() {
    let mut network = Network::new(3);
    let mut one = network.start(1, limits()).await;
    let mut zero = Raw::join(&network, 0, 1).await;
    one.hear_change(0, true).await;
    publish(&one, |registry| stands(registry, 0, MemberStatus::Suspended));
    one.hear_change(0, false).await;
    zero.closed().await;
    assert_eq!(peers(&one).await, ["node2@Org2"]);
    assert_eq!(count_of(&one.metrics.sessions_ended, "not-enrolled"), 1, "counted once");
    assert_eq!(one.metrics.peers_connected.get(), 0);
    let mut again = Raw::connect(
        network.address(1),
        &network.credentials(0),
        &network.authority(),
        network.id(),
    )
    .await;
    again.closed().await;
    one.refused_connection("not-a-node").await;

    publish(&one, |registry| stands(registry, 0, MemberStatus::Active));
    let _back = Raw::join(&network, 0, 1).await;
    one.hear_change(0, true).await;
}

/// Here node 0 dials, so it must also stop dialling, and begin again.
#[actix_rt::test]
async fn suspended_node_is_not_dialled_until_it_is_reinstated() {
    let mut network = Network::new(2);
    let mut zero = network.start(0, limits()).await;
    let mut one = network.start(1, limits()).await;
    zero.hear_change(1, true).await;
    one.hear_change(0, true).await;
    publish(&zero, |registry| stands(registry, 1, MemberStatus::Suspended));
    zero.hear_change(1, false).await;
    one.hear_change(0, false).await;
    assert_eq!(peers(&zero).await, Vec::<String>::new());
    publish(&zero, |registry| stands(registry, 1, MemberStatus::Active));
    zero.hear_change(1, true).await;
    one.hear_change(0, true).await;
    assert_eq!((zero.metrics.peers_connected.get(), one.metrics.peers_connected.get()), (1, 1));
}

#[actix_rt::test]
async fn revoked_node_closes_its_own_connections() {
    let mut network = Network::new(3);
    let mut zero = network.start(0, limits()).await;
    let mut one = network.start(1, limits()).await;
    zero.hear_change(1, true).await;
    publish(&zero, |registry| stands(registry, 0, MemberStatus::Revoked));
    zero.hear_change(1, false).await;
    one.hear_change(0, true).await;
    one.hear_change(0, false).await;
    assert_eq!(peers(&zero).await, Vec::<String>::new());
}

#[actix_rt::test]
async fn moved_node_is_dialled_at_its_address_on_the_ledger() {
    let mut network = Network::new(2);
    let mut zero = network.start(0, limits()).await;
    let mut one = network.start(1, limits()).await;
    zero.hear_change(1, true).await;
    one.hear_change(0, true).await;
    let moved = network.move_node(1);
    // This does not end the existing session.
    publish(&zero, |registry| drop(registry.put(Entry::Node(node(1, moved.clone())))));
    let view = zero.view(1).await;
    assert_eq!(view.state, PeerState::Connected);
    one.close().await;
    zero.hear_change(1, false).await;
    let mut one = network.start(1, limits()).await;
    zero.hear_change(1, true).await;
    one.hear_change(0, true).await;
    let view = zero.view(1).await;
    assert_eq!((view.state, view.address), (PeerState::Connected, moved));
}
