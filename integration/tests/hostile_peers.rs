//! Invalid connections to the peers' port of a running node. The node closes each of them within
//! the time limit of a handshake, counts it once under the right reason, writes it to the log, and
//! continues to commit.
//!
//! Some cases get through TLS. They use the credentials of node 0, which does not run meanwhile.

use std::{
    collections::BTreeMap,
    io::Write,
    time::{Duration, Instant},
};

use minidlt_integration::{
    Author, CBOR, Cluster, Mode, Samples, counted,
    figures::report_time,
    peer::{Credentials, PeerSigner, Stream, client, client_hello, closed, connect, tls},
    until,
};
use openssl::ssl::{SslStream, SslVersion};
use serde_json::json;

/// The node that receives the connections. It opens none itself, since of two nodes the one with
/// the smaller name does that.
const VICTIM: usize = 3;
/// The node whose credentials the test uses.
const IMPERSONATED: usize = 0;
/// A little more than the time limit of a handshake.
const CLOSING_AIM: Duration = Duration::from_secs(7);
/// Metrics for connections that did not become a session, and for sessions that ended.
const REFUSED: &str = "minidlt_connections_refused_total";
const ENDED: &str = "minidlt_sessions_ended_total";
/// The log lines for these two cases.
const NO_CONNECTION: &str = "no connection with 127.0.0.1:";
const CONNECTION_ENDED: &str = "the connection with node0@Org01 ended: ";

/// The cluster, with the victim's metrics from the start of the test and their expected changes.
struct Attack {
    cluster: Cluster,
    before: Samples,
    expected: BTreeMap<String, f64>,
}

impl Attack {
    /// Starts the cluster and kills node 0. Its lost session is not part of the expected changes.
    fn begin() -> Self {
        let mut cluster = Cluster::start(4, Mode::Bft);
        until("all are connected", || cluster.metric(VICTIM, "minidlt_peers_connected") == 3.0);
        cluster.kill_node(IMPERSONATED);
        until("node 0 is gone", || cluster.metric(VICTIM, "minidlt_peers_connected") == 2.0);
        let before = cluster.samples(VICTIM, &[REFUSED, ENDED]);
        Self { cluster, before, expected: BTreeMap::new() }
    }

    fn changes(&self) -> BTreeMap<String, f64> {
        self.cluster.samples(VICTIM, &[REFUSED, ENDED]).since(&self.before)
    }

    /// Checks that the connection `attempt` is closed, counted once under `reason`, and logged with
    /// the text `said`. The reason shows whether the time limit of the handshake closed it.
    fn refused(
        &mut self,
        what: &str,
        reason: &str,
        said: &str,
        attempt: impl FnOnce(&Cluster) -> Duration,
    ) {
        self.one_more(what, &counted(REFUSED, reason), [NO_CONNECTION, said], attempt);
    }

    fn one_more(
        &mut self,
        what: &str,
        counter: &str,
        line: [&str; 2],
        attempt: impl FnOnce(&Cluster) -> Duration,
    ) {
        let log = self.cluster.log(VICTIM).len();
        let took = attempt(&self.cluster);
        report_time(&format!("closing a connection, {what}"), took, CLOSING_AIM);
        until(&format!("{what} is counted"), || self.changes() != self.expected);
        *self.expected.entry(counter.to_owned()).or_default() += 1.0;
        assert_eq!(self.changes(), self.expected, "{what}: counted once, as what it is");
        until(&format!("{what} is told in the log"), || {
            let log = self.cluster.log_since(VICTIM, log);
            log.lines().any(|logged| line.iter().all(|part| logged.contains(part)))
        });
    }

    /// Checks that the three other nodes still commit, which needs the victim's vote.
    fn assert_commits(&self) {
        let author = Author::of(&self.cluster, "trader");
        let bytes = author.sign(&author.body(1, &json!("still here")));
        let answer =
            self.cluster.post(VICTIM, "trader", "?wait=committed&timeout=30s", CBOR, &bytes);
        assert_eq!(answer.status, 200, "{answer:?}");
    }
}

/// Sends these bytes on a connection without TLS.
fn plain(cluster: &Cluster, bytes: &[u8]) -> Duration {
    let mut stream = connect(cluster.peers_port(VICTIM));
    let since = Instant::now();
    stream.write_all(bytes).expect("sent");
    closed(stream, since)
}

/// Performs a TLS handshake and sends nothing afterwards.
fn handshake(cluster: &Cluster, credentials: Option<&Credentials>, newest: SslVersion) -> Duration {
    let stream = connect(cluster.peers_port(VICTIM));
    let since = Instant::now();
    let mut stream = SslStream::new(client(credentials, newest), stream).expect("a stream");
    match stream.connect() {
        Ok(()) => closed(stream, since),
        // The node ended the handshake with an alert.
        Err(_) => since.elapsed(),
    }
}

/// Completes TLS with the credentials of node 0 and sends the bytes that `say` returns.
fn as_node(cluster: &Cluster, say: impl FnOnce(&Stream) -> Vec<u8>) -> Duration {
    let since = Instant::now();
    let mut stream = tls(cluster.peers_port(VICTIM), &Credentials::of(&cluster.node(IMPERSONATED)));
    let bytes = say(&stream);
    stream.write_all(&bytes).expect("sent");
    closed(stream, since)
}

/// The log has at most one line a second for each reason. So between two cases with the same reason
/// there is a slow one with another reason.
#[test]
#[ignore = "full"]
fn hostile_connections_are_closed_in_time_and_counted() {
    let other = Cluster::init(1, Mode::Bft);
    let mut attack = Attack::begin();
    let late = "the handshake was not done in time";
    let not_a_node = "which is not an enrolled node";
    let newest = SslVersion::TLS1_3;
    let voice = PeerSigner::of(&attack.cluster, IMPERSONATED, VICTIM);
    let credentials = |cluster: &Cluster| Credentials::of(&cluster.node(0));

    attack.refused("garbage", "tls", "TLS failed", |cluster| plain(cluster, &[0xff; 4096]));
    attack.refused("half-open TCP", "handshake-timeout", late, |cluster| plain(cluster, &[]));
    let nothing_shown = "peer did not return a certificate";
    attack.refused("no certificate", "tls", nothing_shown, |cluster| {
        handshake(cluster, None, newest)
    });
    attack.refused("half-open TLS", "handshake-timeout", late, |cluster| {
        plain(cluster, &client_hello())
    });
    attack.refused("TLS 1.2", "tls", "unsupported protocol", |cluster| {
        handshake(cluster, Some(&credentials(cluster)), SslVersion::TLS1_2)
    });
    attack.refused("a user's certificate", "not-a-node", not_a_node, |cluster| {
        handshake(cluster, Some(&Credentials::of(&cluster.user("trader"))), newest)
    });
    attack.refused("a silent node", "handshake-timeout", late, |cluster| {
        as_node(cluster, |_| Vec::new())
    });
    attack.refused("a node not enrolled", "not-a-node", not_a_node, |cluster| {
        handshake(cluster, Some(&Credentials::issue(cluster, "node9", "Org01")), newest)
    });
    attack.refused("another CA", "untrusted-certificate", "that it shows was refused", |cluster| {
        handshake(cluster, Some(&credentials(&other)), newest)
    });
    let theirs = other.genesis().id();
    let of_another = format!("it is of network {theirs}");
    attack.refused("another genesis", "other-network", &of_another, |cluster| {
        as_node(cluster, |stream| voice.alive(stream, &theirs))
    });
    // Before the handshake is complete, a frame may have at most 64 KiB.
    let announced = "a frame of 65537 bytes was announced";
    attack.refused("an oversized frame", "oversized-frame", announced, |cluster| {
        as_node(cluster, |_| 65_537_u32.to_be_bytes().to_vec())
    });

    a_session_ends_with_an_oversized_frame(&mut attack, &voice);
    attack.assert_commits();
    assert_eq!(attack.changes(), attack.expected, "nothing was counted later");

    // Node 0 itself can connect again. What others did with its credentials does not block it.
    let Attack { mut cluster, .. } = attack;
    cluster.start_node(IMPERSONATED);
    cluster.wait_ready(IMPERSONATED);
    until("all are connected again", || cluster.metric(VICTIM, "minidlt_peers_connected") == 3.0);
    cluster.wait_agreed();
}

/// Completes the handshake with the key of node 0, so there is a session. Then announces a frame of
/// more than 16 MiB, and the node ends the session without reading it.
fn a_session_ends_with_an_oversized_frame(attack: &mut Attack, voice: &PeerSigner) {
    let network = attack.cluster.genesis().id();
    let oversized = (16_u32 << 20) + 1;
    let line = [CONNECTION_ENDED, "a frame of 16777217 bytes was announced"];
    attack.one_more(
        "an oversized frame of a session",
        &counted(ENDED, "oversized-frame"),
        line,
        |cluster| {
            let mut stream =
                tls(cluster.peers_port(VICTIM), &Credentials::of(&cluster.node(IMPERSONATED)));
            let alive = voice.alive(&stream, &network);
            let since = Instant::now();
            // At once, because a session without heartbeats ends after two seconds.
            stream.write_all(&[&alive[..], &oversized.to_be_bytes()].concat()).expect("sent");
            closed(stream, since)
        },
    );
}
