//! Nodes that connect, exchange messages, lose their connections and connect again.

mod address_change;
#[path = "../../../protocol/tests/common/aim.rs"]
mod aim;
mod api;
mod certificates;
mod changes;
mod cluster;
mod cuts;
mod fairness;
mod flood;
mod hostile;
mod membership;
#[path = "../support/random.rs"]
mod random;
mod raw;
mod relay;
mod renewal;
#[path = "../support/seed.rs"]
mod seed;
mod sequences;
mod signer;

use std::time::Duration;

use cluster::{Delivery, Network, count_of, gossip, height, identity, key, limits, vote};
use minidlt_actors::{
    listener::Limits,
    messages::network::{Class, GetPeers, PeerState},
};
use minidlt_protocol::{
    codec,
    message::{Content, Message, PoolContent, Recipient},
    registry::NodeRole,
    types::Height,
};
use raw::Raw;

#[actix_rt::test]
async fn nodes_connect_and_exchange_messages() {
    let mut network = Network::new(4);
    let mut nodes = Vec::new();
    for n in 0..4 {
        nodes.push(network.start(n, limits()).await);
    }
    for (n, node) in nodes.iter_mut().enumerate() {
        let mut missing: Vec<_> = (0..4).filter(|peer| *peer != n).map(identity).collect();
        while !missing.is_empty() {
            let heard = node.hear(|heard| matches!(heard, Delivery::Changed(_, true))).await;
            missing.retain(|peer| heard != Delivery::Changed(peer.clone(), true));
        }
    }
    nodes[2].sign_message(Recipient::All, Class::Vote, vote(network.id(), 2, &key(2))).await;
    for n in [0, 1, 3] {
        let Delivery::Consensus(peer, _) =
            nodes[n].hear(|heard| matches!(heard, Delivery::Consensus(..))).await
        else {
            unreachable!()
        };
        assert_eq!(peer, identity(2));
    }
    nodes[3].sign_message(Recipient::One(identity(1)), Class::Transactions, gossip(b"a")).await;
    let expected = Delivery::Pool(identity(3), PoolContent::Gossip(vec![b"a".to_vec().into()]));
    nodes[1].hear(|heard| *heard == expected).await;

    let peers = nodes[0].listener.send(GetPeers).await.unwrap();
    assert_eq!(peers.len(), 3);
    for (peer, n) in peers.iter().zip(1..) {
        assert_eq!(peer.identity, identity(n));
        assert_eq!(peer.state, PeerState::Connected);
        assert_eq!(peer.height, Some(Height::new(height(n))));
    }
    assert_eq!(nodes[0].metrics.peers_connected.get(), 3);
}

#[actix_rt::test]
async fn nodes_connect_again_after_either_was_stopped() {
    let mut network = Network::new(2);
    let mut zero = network.start(0, limits()).await;
    let mut one = network.start(1, limits()).await;
    zero.hear_change(1, true).await;
    one.hear_change(0, true).await;

    one.close().await;
    zero.hear_change(1, false).await;
    one.ended_session("shutting-down").await;
    assert!(zero.view(1).await.last_error.is_some());
    let mut one = network.start(1, limits()).await;
    zero.hear_change(1, true).await;
    one.hear_change(0, true).await;
    let view = zero.view(1).await;
    assert_eq!(
        (view.state, view.last_error),
        (PeerState::Connected, None),
        "old errors say nothing any more"
    );

    zero.close().await;
    one.hear_change(0, false).await;
    let mut zero = network.start(0, limits()).await;
    one.hear_change(0, true).await;
    zero.hear_change(1, true).await;
    assert_eq!(one.metrics.peers_connected.get(), 1);
}

#[actix_rt::test]
async fn newer_connection_replaces_the_older_one() {
    let mut network = Network::new(2);
    let mut one = network.start(1, limits()).await;
    let mut older = Raw::join(&network, 0, 1).await;
    one.hear_change(0, true).await;
    let mut newer = Raw::join(&network, 0, 1).await;
    one.hear_change(0, true).await;
    older.closed().await;
    one.ended_session("replaced").await;
    assert_eq!(count_of(&one.metrics.connections_refused, "replaced"), 0);
    one.sign_message(Recipient::One(identity(0)), Class::Sync, Content::Text("still there".into()))
        .await;
    newer.receive().await.unwrap();
    assert_eq!(one.metrics.peers_connected.get(), 1);
}

#[actix_rt::test]
async fn answers_of_one_organisation_have_a_share_of_the_memory() {
    let mut network = Network::new(3);
    network.genesis.nodes[0].roles = [NodeRole::Peer].into();
    let mut zero = network.start(0, limits()).await;
    let one = network.start(1, Limits { waiting_bytes: 400_000, ..limits() }).await;
    let mut two = network.start(2, limits()).await;
    zero.hear_change(1, true).await;
    two.hear_change(1, true).await;
    for (node, size) in [(0, 100_001), (0, 1_000), (2, 100_001)] {
        one.sign_message(
            Recipient::One(identity(node)),
            Class::Transactions,
            gossip(&vec![7; size]),
        )
        .await;
    }
    for (node, size) in [(&mut zero, 1_000), (&mut two, 100_001)] {
        let expected = Delivery::Pool(identity(1), PoolContent::Gossip(vec![vec![7; size].into()]));
        assert_eq!(node.hear(|heard| matches!(heard, Delivery::Pool(..))).await, expected);
    }
    cluster::counted(&one.metrics.frames_dropped, "transactions", 1).await;
}

#[actix_rt::test]
async fn votes_overtake_other_frames_and_dropped_frames_are_counted() {
    const EACH: usize = 1 << 20;
    const SENT: usize = 64;
    let mut network = Network::new(2);
    let mut one = network.start(1, limits()).await;
    let mut slow = Raw::join(&network, 0, 1).await;
    one.hear_change(0, true).await;
    for _ in 0..SENT {
        one.sign_message(Recipient::All, Class::Transactions, gossip(&vec![0; EACH])).await;
    }
    one.sign_message(Recipient::All, Class::Vote, vote(network.id(), 1, &key(1))).await;
    // The Listener takes messages in order. When it answers this one, it has queued the frames
    // before.
    one.listener.send(GetPeers).await.unwrap();
    cluster::counted(&one.metrics.frames_dropped, "transactions", 1).await;
    let mut before = 0;
    loop {
        let message: Message = codec::decode(&slow.receive().await.unwrap(), 16 << 20).unwrap();
        match codec::decode(&message.payload.content, 16 << 20).unwrap() {
            Content::Consensus(_) => break,
            _ => before += 1,
        }
    }
    // Some were already in the buffers of the sockets.
    assert!(before < SENT / 2, "{before} transactions came before the vote");
    slow.receive().await.expect("what waited comes after");
}

#[actix_rt::test]
async fn silent_peer_is_disconnected() {
    let mut network = Network::new(2);
    let idle = Duration::from_millis(300);
    let mut one = network.start(1, minidlt_actors::listener::Limits { idle, ..limits() }).await;
    let mut silent = Raw::join(&network, 0, 1).await;
    one.hear_change(0, true).await;
    silent.closed().await;
    one.ended_session("idle").await;
    one.hear_change(0, false).await;
}
