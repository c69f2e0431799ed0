//! Networks that are cut for some time, in different ways, and slow ones. The nodes recover without
//! a restart.

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use minidlt_actors::{listener::Limits, messages::network::Class};
use minidlt_protocol::message::{PoolContent, Recipient};
use tokio::time::{interval, sleep, timeout};

use crate::{
    aim::report_time,
    cluster::{Delivery, Network, PATIENCE, TestNode, count_of, gossip, identity},
    relay::{Link, Relay},
};

/// The aim for what should happen within a second. A busy machine may need more.
const SOON: Duration = Duration::from_secs(2);
const BOTH_WAYS: Link = Link::Cut { there: true, back: true };

/// Starts two nodes that are connected through a relay. Node 0 dials.
async fn two(limits: [Limits; 2]) -> (Relay, TestNode, TestNode) {
    let mut network = Network::new(2);
    let relay = Relay::to(network.address(1));
    network.genesis.nodes[1].address = relay.address.to_string();
    let mut one = network.start(1, limits[1]).await;
    let mut zero = network.start(0, limits[0]).await;
    zero.hear_change(1, true).await;
    one.hear_change(0, true).await;
    (relay, zero, one)
}

/// Sends a message again and again until it is received.
async fn heard(from: &TestNode, to: &mut TestNode, at: usize, word: &[u8]) {
    let mut again = interval(Duration::from_millis(20));
    let talking = async {
        loop {
            again.tick().await;
            from.sign_message(Recipient::One(identity(at)), Class::Transactions, gossip(word))
                .await;
        }
    };
    let wanted = PoolContent::Gossip(vec![word.to_vec().into()]);
    tokio::select! {
        _ = talking => {}
        _ = to.hear(|heard| matches!(heard, Delivery::Pool(_, content) if *content == wanted)) => {}
    }
}

/// Cuts the link for this long. Then both nodes must receive messages again. Reports how long that
/// takes.
async fn cut(link: Link, length: Duration) {
    let (mut relay, mut zero, mut one) = two([Limits::default(); 2]).await;
    relay.set(link).await;
    let since = Instant::now();
    if length > 2 * Limits::default().idle {
        zero.hear_change(1, false).await;
        one.hear_change(0, false).await;
        report_time(&format!("noticing {link:?}"), since.elapsed(), Limits::default().idle + SOON);
    }
    sleep(length.saturating_sub(since.elapsed())).await;
    let quorum_restored = Instant::now();
    relay.set(Link::Good).await;
    heard(&zero, &mut one, 1, b"healed").await;
    heard(&one, &mut zero, 0, b"healed, too").await;
    report_time(&format!("recovery from {link:?} for {length:?}"), quorum_restored.elapsed(), SOON);
    assert_eq!((zero.metrics.peers_connected.get(), one.metrics.peers_connected.get()), (1, 1));
}

#[actix_rt::test]
async fn cut_of_any_kind_is_followed_by_a_fast_recovery() {
    let kinds = [
        BOTH_WAYS,
        Link::Cut { there: true, back: false },
        Link::Cut { there: false, back: true },
        Link::Refused,
    ];
    join_all(kinds.map(|link| cut(link, Duration::from_secs(10)))).await;
}

#[actix_rt::test]
#[ignore = "ci"]
async fn cut_of_any_length_is_followed_by_a_fast_recovery() {
    let lengths = [300, 1_000, 1_700, 2_100, 2_600, 3_300, 4_500].map(Duration::from_millis);
    join_all(lengths.map(|length| cut(BOTH_WAYS, length))).await;
}

/// What was sent in this handshake is lost. TCP would repeat it only after 3 s, and then after a
/// longer pause.
#[actix_rt::test]
async fn cut_during_a_handshake_does_not_delay_the_next_one() {
    let mut network = Network::new(2);
    let mut relay = Relay::to(network.address(1));
    network.genesis.nodes[1].address = relay.address.to_string();
    relay.set(Link::Lost).await;
    // The lost handshake never ends, and node 1 never dials. Only a second handshake beside the
    // first can connect them.
    let never = Duration::from_secs(3_600);
    let limits = Limits {
        handshake: never,
        idle: never,
        stall: never,
        found_within: never,
        ..Limits::default()
    };
    let mut one = network.start(1, limits).await;
    let mut zero = network.start(0, limits).await;
    relay.one_lost().await;
    let quorum_restored = Instant::now();
    relay.set(Link::Good).await;
    heard(&zero, &mut one, 1, b"healed").await;
    heard(&one, &mut zero, 0, b"healed, too").await;
    report_time("recovery from a cut during a handshake", quorum_restored.elapsed(), SOON);
}

#[actix_rt::test]
async fn cut_that_is_short_does_not_end_an_idle_session() {
    let (mut relay, mut zero, mut one) = two([Limits::default(); 2]).await;
    let silent = Limits::default().idle + Limits::default().idle / 2;
    let ended = timeout(silent, zero.hear(|heard| matches!(heard, Delivery::Changed(..)))).await;
    assert!(ended.is_err(), "both are there, though they say nothing");
    relay.set(BOTH_WAYS).await;
    sleep(Limits::default().idle / 2).await;
    relay.set(Link::Good).await;
    heard(&zero, &mut one, 1, b"still there").await;
    for node in [&zero, &one] {
        assert_eq!(count_of(&node.metrics.sessions_ended, "idle"), 0);
    }
}

/// A TLS record takes 0.8 s, and a write of 64 KiB takes 3.2 s. Both are longer than the limits
/// here allow without any byte.
#[actix_rt::test]
async fn slow_link_does_not_end_a_session_with_a_large_frame() {
    const LARGE: usize = 128 << 10;
    let limits = Limits {
        idle: Duration::from_millis(700),
        stall: Duration::from_millis(2_500),
        ..Limits::default()
    };
    // Node 0 hears nothing but heartbeats, and a busy machine delays them.
    let patient = Limits { idle: PATIENCE, ..limits };
    let (mut relay, zero, mut one) = two([patient, limits]).await;
    relay.set(Link::Slow).await;
    let since = Instant::now();
    let large = vec![7; LARGE];
    zero.sign_message(Recipient::One(identity(1)), Class::Transactions, gossip(&large)).await;
    one.hear(|heard| {
        matches!(
            heard,
            Delivery::Pool(_, PoolContent::Gossip(all)) if all[0].as_slice().len() == LARGE
        )
    })
    .await;
    let took = since.elapsed();
    println!("a frame of {LARGE} bytes took {} ms", took.as_millis());
    assert!(took > 2 * limits.stall, "the link is slow: {took:?}");
    assert_eq!(count_of(&zero.metrics.sessions_ended, "stalled"), 0);
    assert_eq!(count_of(&one.metrics.sessions_ended, "idle"), 0);
}
