//! Invalid connections and messages. Each must be refused and counted under its reason, and the
//! node must serve on.

use std::pin::Pin;

use minidlt_actors::{clock, tls};
use minidlt_protocol::{
    message::{Content, Recipient},
    types::Hash,
};
use openssl::ssl::Ssl;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
};
use tokio_openssl::SslStream;

use crate::{
    certificates::Ca,
    cluster::{Delivery, Network, TestNode, gossip, identity, key, limits, vote},
    raw::{Raw, alive, stamped, stamped_at, still_serving},
};

/// Starts node 1 of three, the victim.
async fn victim() -> (Network, TestNode) {
    let mut network = Network::new(3);
    let victim = network.start(1, limits()).await;
    (network, victim)
}

/// Reads plain bytes until the other side closes.
pub async fn closed(tcp: &mut TcpStream) {
    let mut rest = Vec::new();
    // A reset closes the connection, too.
    let _either = tcp.read_to_end(&mut rest).await;
}

#[actix_rt::test]
async fn handshake_without_tls_is_refused() {
    let (network, mut victim) = victim().await;
    let mut tcp = TcpStream::connect(network.address(1)).await.unwrap();
    tcp.write_all(&[0xab; 4096]).await.unwrap();
    closed(&mut tcp).await;
    victim.refused_connection("tls").await;
    still_serving(&network, &mut victim).await;
}

#[actix_rt::test]
async fn handshake_without_any_message_times_out() {
    // The usual limit, because the honest node must be done within it, too.
    let (network, mut victim) = victim().await;
    let mut raw = Raw::connect(
        network.address(1),
        &network.credentials(0),
        &network.authority(),
        network.id(),
    )
    .await;
    raw.closed().await;
    victim.refused_connection("handshake-timeout").await;
    still_serving(&network, &mut victim).await;
}

#[actix_rt::test]
async fn handshake_with_an_invalid_certificate_is_refused() {
    let (network, mut victim) = victim().await;
    let cases = [
        (Ca::new("Org0").issue("node0", "Org0"), "untrusted-certificate"),
        (network.cas[2].issue("node0", "Org0"), "other-authority"),
        (network.cas[2].intermediate("Org0").issue("node0", "Org0"), "other-authority"),
        (network.cas[0].issue("trader", "Org0"), "not-a-node"),
        (network.cas[0].issue("node9", "Org0"), "not-a-node"),
        (network.cas[0].issue("node0", "Elsewhere"), "unknown-organisation"),
        (network.cas[0].issue("no name", "Org0"), "bad-subject"),
        (network.credentials(1), "wrong-side"),
    ];
    for (credentials, reason) in cases {
        let mut raw =
            Raw::connect(network.address(1), &credentials, &network.authority(), network.id())
                .await;
        raw.closed().await;
        victim.refused_connection(reason).await;
    }
    still_serving(&network, &mut victim).await;
}

#[actix_rt::test]
async fn handshake_without_a_certificate_or_with_old_tls_is_refused() {
    let (network, mut victim) = victim().await;
    use openssl::ssl::{SslContext, SslMethod, SslVersion};
    for version in [SslVersion::TLS1_3, SslVersion::TLS1_2] {
        let mut context = SslContext::builder(SslMethod::tls()).unwrap();
        context.set_max_proto_version(Some(version)).unwrap();
        let tcp = TcpStream::connect(network.address(1)).await.unwrap();
        let mut stream = SslStream::new(Ssl::new(&context.build()).unwrap(), tcp).unwrap();
        let connected = Pin::new(&mut stream).connect().await;
        assert!(connected.is_err() || stream.read_u8().await.is_err());
    }
    victim.refused_connection("tls").await;
    still_serving(&network, &mut victim).await;
}

/// Connects to node 1 like node 0, and offers only these versions of the rules.
async fn offering(network: &Network, versions: &[u32]) -> Raw {
    let mut protocols = Vec::new();
    for version in versions {
        let name = format!("minidlt/{version}");
        protocols.push(name.len() as u8);
        protocols.extend(name.bytes());
    }

    let context = tls::peer_context(&network.credentials(0), &network.authority()).unwrap();
    let mut ssl = Ssl::new(&context).unwrap();
    ssl.set_alpn_protos(&protocols).unwrap();
    let tcp = TcpStream::connect(network.address(1)).await.unwrap();
    let mut stream = SslStream::new(ssl, tcp).unwrap();
    Pin::new(&mut stream).connect().await.unwrap();
    Raw::over(stream, network.id())
}

#[actix_rt::test]
async fn handshake_with_a_release_before_the_previous_one_is_refused() {
    let (network, mut victim) = victim().await;
    for versions in [&[][..], &[5, 4, 3, 2]] {
        let mut raw = offering(&network, versions).await;
        assert!(raw.receive().await.is_err(), "{versions:?} gets an Alive");
        victim.refused_connection("unsupported-release").await;
    }
    still_serving(&network, &mut victim).await;

    let mut previous = offering(&network, &[6, 5, 4, 3, 2]).await;
    previous.receive().await.expect("an Alive");
}

#[actix_rt::test]
async fn handshake_with_an_invalid_message_is_refused() {
    let (network, mut victim) = victim().await;
    let id = network.id();
    let me = identity(0);
    let to = Recipient::One(identity(1));
    let other = Hash::from_bytes([5; 32]);
    let late = clock::now().minus_millis(31_000);
    type Make<'a> = Box<dyn Fn(Hash) -> Vec<u8> + 'a>;
    let me = &me;
    let to = &to;
    let cases: Vec<(&str, Make)> = vec![
        (
            "other-network",
            Box::new(move |b| {
                stamped(other, me.clone(), to.clone(), &alive(other, Some(b)), &key(0))
            }),
        ),
        (
            "other-network",
            Box::new(move |b| stamped(id, me.clone(), to.clone(), &alive(other, Some(b)), &key(0))),
        ),
        (
            "other-binding",
            Box::new(move |_| stamped(id, me.clone(), to.clone(), &alive(id, None), &key(0))),
        ),
        (
            "bad-signature",
            Box::new(move |b| stamped(id, me.clone(), to.clone(), &alive(id, Some(b)), &key(2))),
        ),
        (
            "other-sender",
            Box::new(move |b| stamped(id, identity(2), to.clone(), &alive(id, Some(b)), &key(2))),
        ),
        (
            "other-recipient",
            Box::new(move |b| {
                stamped(id, me.clone(), Recipient::One(identity(2)), &alive(id, Some(b)), &key(0))
            }),
        ),
        (
            "time-window",
            Box::new(move |b| {
                stamped_at(id, me.clone(), to.clone(), &alive(id, Some(b)), &key(0), late)
            }),
        ),
        (
            "not-alive",
            Box::new(move |_| stamped(id, me.clone(), to.clone(), &gossip(b"early"), &key(0))),
        ),
        ("malformed", Box::new(|_| vec![0xff; 100])),
        ("oversized-frame", Box::new(|_| vec![0; 65 << 10])),
    ];
    for (reason, make) in cases {
        let mut raw =
            Raw::connect(network.address(1), &network.credentials(0), &network.authority(), id)
                .await;
        let frame = make(raw.binding);
        raw.send(&frame).await;
        raw.closed().await;
        victim.refused_connection(reason).await;
    }
    still_serving(&network, &mut victim).await;
}

#[actix_rt::test]
async fn handshake_through_a_man_in_the_middle_is_refused() {
    // Mallory is between node 0, which dials, and node 1. She has certificates in the names of
    // both, issued by their own CAs. She lacks only the signing keys of the nodes.
    let mut network = Network::new(2);
    let middle = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let real = network.address(1).to_owned();
    network.genesis.nodes[1].address = middle.local_addr().unwrap().to_string();
    let id = network.id();
    let authority = network.authority();
    let zero = network.start(0, limits()).await;
    let mut one = network.start(1, limits()).await;

    let (tcp, _) = middle.accept().await.unwrap();
    let context = tls::peer_context(&network.credentials(1), &authority).unwrap();
    let mut stream = SslStream::new(Ssl::new(&context).unwrap(), tcp).unwrap();
    Pin::new(&mut stream).accept().await.unwrap();
    let mut to_zero = Raw::over(stream, id);
    let mut to_one = Raw::connect(&real, &network.credentials(0), &authority, id).await;
    let from_zero = to_zero.receive().await.unwrap();
    let from_one = to_one.receive().await.unwrap();
    to_one.send(&from_zero).await;
    to_zero.send(&from_one).await;
    to_one.closed().await;
    to_zero.closed().await;
    one.refused_connection("other-binding").await;
    zero.refused_connection("other-binding").await;

    // With a certificate in another name, she does not even get that far.
    let (tcp, _) = middle.accept().await.unwrap();
    let context = tls::peer_context(&network.credentials(0), &authority).unwrap();
    let mut stream = SslStream::new(Ssl::new(&context).unwrap(), tcp).unwrap();
    Pin::new(&mut stream).accept().await.unwrap();
    Raw::over(stream, id).closed().await;
    zero.refused_connection("other-node").await;

    // Without her in between, the nodes connect.
    let mut honest = Raw::connect(&real, &network.credentials(0), &authority, id).await;
    let binding = honest.binding;
    honest
        .send(&stamped(
            id,
            identity(0),
            Recipient::One(identity(1)),
            &alive(id, Some(binding)),
            &key(0),
        ))
        .await;
    one.hear_change(0, true).await;
}

#[actix_rt::test]
async fn invalid_messages_are_ignored_until_there_are_too_many() {
    let (network, mut victim) = victim().await;
    let id = network.id();
    let me = identity(0);
    let mut raw = Raw::join(&network, 0, 1).await;
    victim.hear_change(0, true).await;
    let to_all = |content: &Content, n| stamped(id, me.clone(), Recipient::All, content, &key(n));
    let said = &vote(id, 0, &key(0));
    let early = clock::now().plus_millis(31_000);
    let mut flipped = to_all(said, 0);
    *flipped.last_mut().unwrap() ^= 1;
    let cases = [
        (vec![0x42; 1000], "malformed"),
        // From another session: node 2 sent it to all, and node 0 forwards it unchanged.
        (stamped(id, identity(2), Recipient::All, said, &key(2)), "other-sender"),
        (stamped(id, me.clone(), Recipient::One(identity(2)), said, &key(0)), "other-recipient"),
        (stamped_at(id, me.clone(), Recipient::All, said, &key(0), early), "time-window"),
        (to_all(said, 2), "bad-signature"),
        (flipped, "bad-signature"),
        (stamped(Hash::ZERO, me.clone(), Recipient::All, said, &key(0)), "bad-signature"),
        // Node 0 signed this message, but made up the vote in it, in the name of node 2.
        (to_all(&vote(id, 2, &key(0)), 0), "bad-content"),
    ];
    for (frame, reason) in &cases {
        raw.send(frame).await;
        victim.refused_message(reason).await;
    }
    // None of them was delivered, and the session still stands.
    raw.send(&to_all(&gossip(b"good"), 0)).await;
    let heard = victim.hear(|heard| !matches!(heard, Delivery::Sync(..))).await;
    assert!(matches!(heard, Delivery::Pool(..)), "{heard:?}");
    for _ in cases.len()..limits().most_refused as usize {
        raw.send(b"junk").await;
    }
    raw.closed().await;
    victim.ended_session("too-many-refused").await;
    victim.hear_change(0, false).await;
    still_serving(&network, &mut victim).await;
}

#[actix_rt::test]
async fn oversized_frame_ends_the_session_before_it_is_read() {
    let (network, mut victim) = victim().await;
    let mut raw = Raw::join(&network, 0, 1).await;
    victim.hear_change(0, true).await;
    raw.send(&vec![0; (16 << 20) + 1]).await;
    raw.closed().await;
    victim.ended_session("oversized-frame").await;
    victim.hear_change(0, false).await;
    still_serving(&network, &mut victim).await;
}
