//! A node that has moved. The others dial its old address, and only the node itself knows the new
//! one. So it dials them, though this is their part. If both dial, both ends keep the same
//! connection.

use std::{pin::Pin, time::Duration};

use minidlt_actors::{
    listener::Limits,
    messages::network::{Class, PeerState},
    tls,
};
use minidlt_protocol::message::Recipient;
use openssl::ssl::Ssl;
use tokio::net::TcpListener;
use tokio_openssl::SslStream;

use crate::{
    cluster::{Delivery, Network, gossip, identity, key, limits},
    raw::{Raw, alive, stamped},
};

#[actix_rt::test]
async fn moved_node_dials_nodes_that_do_not_find_it() {
    let mut network = Network::new(3);
    let mut zero = network.start(0, limits()).await;
    let mut one = network.start(1, limits()).await;
    zero.hear_change(1, true).await;
    network.move_node(2);
    let mut two =
        network.start(2, Limits { found_within: Duration::from_millis(100), ..limits() }).await;
    for (n, node) in [&mut zero, &mut one].into_iter().enumerate() {
        node.hear_change(2, true).await;
        let view = node.view(2).await;
        assert_eq!((view.state, view.last_error), (PeerState::Connected, None), "node {n}");
        node.sign_message(Recipient::One(identity(2)), Class::Transactions, gossip(&[n as u8]))
            .await;
        two.hear(|heard| matches!(heard, Delivery::Pool(peer, _) if *peer == identity(n))).await;
    }
}

/// Node 1 must dial node 2, which the test plays.
struct DialFixture {
    network: Network,
    two: TcpListener,
}

impl DialFixture {
    async fn new() -> Self {
        let mut network = Network::new(3);
        let two = TcpListener::bind("127.0.0.1:0").await.unwrap();
        network.genesis.nodes[2].address = two.local_addr().unwrap().to_string();
        Self { network, two }
    }

    /// Does the handshake with node 1, which has dialled.
    async fn accept(&self) -> Raw {
        let id = self.network.id();
        let (tcp, _) = self.two.accept().await.unwrap();
        let context =
            tls::peer_context(&self.network.credentials(2), &self.network.authority()).unwrap();
        let mut stream = SslStream::new(Ssl::new(&context).unwrap(), tcp).unwrap();
        Pin::new(&mut stream).accept().await.unwrap();
        let mut raw = Raw::over(stream, id);
        let alive = alive(id, Some(raw.binding));
        raw.send(&stamped(id, identity(2), Recipient::One(identity(1)), &alive, &key(2))).await;
        raw.receive().await.expect("the other's Alive");
        raw
    }
}

#[actix_rt::test]
async fn connection_that_the_smaller_identity_dialled_is_kept() {
    let mut crossing = DialFixture::new().await;
    let mut one = crossing.network.start(1, limits()).await;
    // Node 1 has dialled before this connection is made, but that handshake ends after this one.
    let mut theirs = Raw::join(&crossing.network, 2, 1).await;
    one.hear_change(2, true).await;
    let mut regular = crossing.accept().await;
    one.hear_change(2, true).await;
    theirs.closed().await;
    one.ended_session("replaced").await;

    let mut late = Raw::join(&crossing.network, 2, 1).await;
    late.closed().await;
    one.refused_connection("wrong-side").await;
    one.sign_message(Recipient::One(identity(2)), Class::Transactions, gossip(b"still there"))
        .await;
    regular.receive().await.unwrap();
}
