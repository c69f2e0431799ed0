//! One node floods. How long do another node's votes wait?

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use minidlt_protocol::message::{Content, PoolContent, Recipient};
use tokio::time::sleep;

use crate::{
    aim::report_time,
    cluster::{Delivery, Network, identity, key, limits, vote},
    raw::{Raw, stamped},
};

const FLOODER: usize = 0;
const HONEST: usize = 1;
const VICTIM: usize = 2;
/// The votes that are measured, and the time between them. There are more if the flood has hardly
/// begun by then: a slow machine needs that long for the largest frames.
const VOTES: usize = 150;
const MOST_VOTES: usize = 10 * VOTES;
const EVERY: Duration = Duration::from_millis(5);
/// Aims for the median and for the 99th percentile, on a machine that may be busy. On an idle one,
/// they are some 2 ms and 5 ms.
const HALF: Duration = Duration::from_millis(10);
const MOST: Duration = Duration::from_millis(250);
/// With fewer frames, it is no flood.
const FLOOD: usize = 6;

/// Makes the message with which a node floods another one.
type Flood = fn(&Network) -> Content;

/// Sends a frame again and again, as fast as it is taken, on its own thread.
struct Flooder {
    thread: thread::JoinHandle<()>,
    sent: Arc<AtomicUsize>,
    stop: Arc<AtomicBool>,
}

impl Flooder {
    fn start(network: &Arc<Network>, content: &Content) -> Self {
        let frame =
            stamped(network.id(), identity(FLOODER), Recipient::All, content, &key(FLOODER));
        let sent = Arc::<AtomicUsize>::default();
        let stop = Arc::<AtomicBool>::default();
        let network = network.clone();
        let counted = sent.clone();
        let stopped = stop.clone();
        let thread = thread::spawn(move || {
            actix_rt::System::new().block_on(async move {
                let mut raw = Raw::join(&network, FLOODER, VICTIM).await;
                while !stopped.load(Ordering::Relaxed) {
                    raw.send(&frame).await;
                    counted.fetch_add(1, Ordering::Relaxed);
                }
            });
        });
        Self { thread, sent, stop }
    }

    fn has_begun(&self) -> bool {
        self.sent.load(Ordering::Relaxed) >= FLOOD
    }
}

/// Returns the median and the 99th percentile of the time from sending a vote until it is received.
async fn votes_take(flood_of: Option<Flood>) -> [Duration; 2] {
    let mut network = Network::new(3);
    let mut victim = network.start(VICTIM, limits()).await;
    let network = Arc::new(network);
    let mut honest = Raw::join(&network, HONEST, VICTIM).await;
    victim.hear_change(HONEST, true).await;
    let flooding = flood_of.map(|content| Flooder::start(&network, &content(&network)));
    if flooding.is_some() {
        victim.hear_change(FLOODER, true).await;
    }
    let vote = vote(network.id(), HONEST, &key(HONEST));
    let frame = stamped(network.id(), identity(HONEST), Recipient::All, &vote, &key(HONEST));
    let mut took = Vec::new();
    let has_begun = || flooding.as_ref().is_none_or(Flooder::has_begun);
    while took.len() < VOTES || !has_begun() && took.len() < MOST_VOTES {
        sleep(EVERY).await;
        let since = Instant::now();
        honest.send(&frame).await;
        victim
            .hear(
                |heard| matches!(heard, Delivery::Consensus(peer, _) if *peer == identity(HONEST)),
            )
            .await;
        took.push(since.elapsed());
    }
    if let Some(flooding) = flooding {
        println!("{} frames were sent meanwhile", flooding.sent.load(Ordering::Relaxed));
        assert!(flooding.has_begun(), "that is no flood");
        flooding.stop.store(true, Ordering::Relaxed);
        // The thread may be blocked, because the victim has not read everything yet.
        victim.close().await;
        flooding.thread.join().unwrap();
    }
    took.sort();
    [took[took.len() / 2], took[took.len() * 99 / 100]]
}

#[actix_rt::test]
#[ignore = "ci"]
async fn votes_are_not_delayed_by_a_node_that_floods() {
    fn text(bytes: usize) -> Content {
        Content::Text("x".repeat(bytes))
    }
    let floods: [(&str, Option<Flood>); 6] = [
        ("nothing", None),
        ("votes", Some(|network| vote(network.id(), FLOODER, &key(FLOODER)))),
        ("texts of 60 KiB", Some(|_| text(60 << 10))),
        ("texts of 500 KiB", Some(|_| text(500 << 10))),
        ("texts of 15 MiB", Some(|_| text(15 << 20))),
        (
            "gossip of 500 KB",
            Some(|_| Content::Pool(PoolContent::Gossip(vec![vec![7; 300].into(); 1_600]))),
        ),
    ];
    for (name, content) in floods {
        let [median, most] = votes_take(content).await;
        report_time(&format!("median of a vote beside a flood of {name}"), median, HALF);
        report_time(&format!("p99 of a vote beside a flood of {name}"), most, MOST);
    }
}
