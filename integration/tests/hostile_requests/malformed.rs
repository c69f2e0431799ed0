//! Request lines, headers, chunks, frames and fragments that are malformed, oversized, endless or
//! slow, chosen by a seed. They go to the API, with and without a certificate, to the health port
//! and to the peers' port. No answer is read.

use std::{
    thread,
    time::{Duration, Instant},
};

use minidlt_integration::{
    Cluster, Load, Mode, Plan, Random, checker, figures::knob, free_base_port, peer::Credentials,
};

use super::{
    assert_unharmed,
    wire::{Wire, head, subscription, websocket_head},
};

const VICTIM: usize = 3;
/// The node whose certificate the test shows at the peers' port. It does not run meanwhile.
const IMPERSONATED: usize = 0;
/// How much memory the attacks may cost, in MiB. A flood brings more.
const GROWTH: u64 = 96;
const FLOOD_BYTES: usize = 256 << 20;
const FLOOD_TIME: Duration = Duration::from_secs(2);

/// Around the sizes at which parsers change their ways, and ten times the limit of a head.
const SIZES: [usize; 9] = [0, 1, 255, 8_192, 65_535, 65_536, 66_000, 131_072, 1_310_720];
const PATHS: [&str; 12] = [
    "/",
    "/readyz",
    "/metrics",
    "/console/",
    "/v1/blocks/",
    "/v1/blocks?from=",
    "/v1/transactions/",
    "/v1/transactions?where=",
    "/v1/transactions?after=",
    "/v1/users/",
    "/v1/contracts/a/state/",
    "/v1/events?from=",
];
/// Those that the node or its libraries read.
const HEADERS: [&str; 14] = [
    "Accept",
    "Accept-Encoding",
    "Access-Control-Request-Headers",
    "Connection",
    "Content-Encoding",
    "Content-Length",
    "Content-Type",
    "Expect",
    "Host",
    "If-None-Match",
    "Origin",
    "Sec-WebSocket-Key",
    "Transfer-Encoding",
    "Upgrade",
];
const WORDS: [&str; 14] = [
    "",
    "-1",
    "18446744073709551616",
    "ffffffffffffffff",
    "%",
    "%00",
    "%ff%fe",
    "%2f..%2f",
    "\u{202e}ü",
    "\"",
    "*;q=",
    ",,",
    "chunked",
    "100-continue",
];

/// What is sent first, and what is then repeated, by its number, until the node takes no more.
struct Attack {
    what: String,
    opening: Vec<u8>,
    flood: Option<fn(u32) -> Vec<u8>>,
}

fn attack(what: &str, opening: impl Into<Vec<u8>>, flood: Option<fn(u32) -> Vec<u8>>) -> Attack {
    Attack { what: what.to_owned(), opening: opening.into(), flood }
}

fn letters(_: u32) -> Vec<u8> {
    vec![b'a'; 16 << 10]
}

/// Each of these is sent to each port, in every run.
fn floods() -> Vec<Attack> {
    let chunked = head(
        "POST",
        "/v1/transactions",
        "Content-Type: application/cbor\r\nTransfer-Encoding: chunked\r\n",
    );
    let subscribed = |first: Vec<u8>| [subscription("").into_bytes(), first].concat();
    vec![
        attack(
            "a header's name of 66,000 bytes",
            head("GET", "/", &format!("{}: 1\r\n", "a".repeat(66_000))),
            None,
        ),
        attack("an endless request line", "GET /", Some(letters)),
        attack("endless headers", "GET / HTTP/1.1\r\n", Some(|_| b"a: 1\r\n".repeat(2_000))),
        attack(
            "endless requests",
            "",
            Some(|_| head("GET", "/v1/openapi.json", "").repeat(100).into()),
        ),
        attack(
            "endless requests for heads",
            "",
            Some(|_| head("HEAD", "/healthz", "").repeat(100).into()),
        ),
        attack("an endless chunk", format!("{chunked}ffffffffffff\r\n"), Some(letters)),
        attack("endless small chunks", &*chunked, Some(|_| b"1\r\na\r\n".repeat(2_000))),
        attack("an endless extension of a chunk", format!("{chunked}1;"), Some(letters)),
        attack("endless trailers", format!("{chunked}0\r\n"), Some(|_| b"a: 1\r\n".repeat(2_000))),
        attack(
            "a websocket frame of 1 GiB",
            subscribed(websocket_head(0x82, 1 << 30)),
            Some(letters),
        ),
        attack(
            "endless fragments",
            subscribed(websocket_head(0x01, 0)),
            Some(|_| websocket_head(0, 0).repeat(2_000)),
        ),
        attack(
            "endless pings",
            subscribed(vec![]),
            Some(|_| [websocket_head(0x89, 125), vec![0; 125]].concat().repeat(100)),
        ),
        attack("a peer's frame of 4 GiB", [0xff; 4], Some(letters)),
    ]
}

fn word(random: &mut Random) -> String {
    match random.below(3) {
        0 => "a".repeat(*random.choose(&SIZES)),
        _ => (0..=random.below(3)).map(|_| *random.choose(&WORDS)).collect(),
    }
}

fn bytes(random: &mut Random, most: usize) -> Vec<u8> {
    (0..random.below(most)).map(|_| random.below(256) as u8).collect()
}

fn chosen(random: &mut Random) -> Attack {
    let path = *random.choose(&PATHS);
    let mut attack = match random.below(7) {
        0 => attack(
            "a request line",
            format!("{} {} HTTP/1.{}\r\n\r\n", word(random), word(random), random.below(3)),
            None,
        ),
        1 => attack("a path", head("GET", &format!("{path}{}", word(random)), ""), None),
        2 => attack(
            "a header's name",
            head("GET", path, &format!("{}: {}\r\n", word(random), word(random))),
            None,
        ),
        3 => {
            let headers: String = (0..3)
                .map(|_| format!("{}: {}\r\n", random.choose(&HEADERS), word(random)))
                .collect();
            attack(
                "headers",
                head(random.choose::<&str>(&["GET", "POST", "OPTIONS"]), path, &headers),
                None,
            )
        }
        4 => {
            let head = head(
                "POST",
                "/v1/transactions",
                "Content-Type: application/json\r\nTransfer-Encoding: chunked\r\n",
            );
            attack(
                "chunks",
                format!("{head}{}\r\n{}\r\n0\r\n{}\r\n", word(random), word(random), word(random)),
                None,
            )
        }
        5 => {
            let first = websocket_head(
                random.below(256) as u8,
                *random.choose(&[0, 1, 125, 4_097, 1 << 31, u64::MAX]),
            );
            attack(
                "websocket frames",
                [subscription("").into(), first, bytes(random, 200)].concat(),
                None,
            )
        }
        _ => attack("a peer's frame", minidlt_integration::peer::frame(&bytes(random, 300)), None),
    };
    if random.below(4) == 0 {
        let at = random.below(attack.opening.len());
        attack.opening[at] = random.below(256) as u8;
    }
    attack
}

#[derive(Debug, Clone, Copy)]
enum Entrance {
    Member,
    Stranger,
    Health,
    Peer,
    ApiWithoutTls,
    PeersWithoutTls,
}

const ENTRANCES: [Entrance; 6] = {
    use Entrance::*;
    [Member, Stranger, Health, Peer, ApiWithoutTls, PeersWithoutTls]
};

impl Attack {
    /// With `slowly`, the end of the opening comes byte by byte.
    fn send(&self, cluster: &Cluster, entrance: Entrance, slowly: bool) {
        let [api, peers] = [cluster.api_port(VICTIM), cluster.peers_port(VICTIM)]
            .map(|port| move || Wire::plain(port, 2));
        let wire = match entrance {
            Entrance::Member => api().tls(Some(&Credentials::of(&cluster.user("admin")))),
            Entrance::Stranger => api().tls(None),
            Entrance::Peer => peers().tls(Some(&Credentials::of(&cluster.node(IMPERSONATED)))),
            Entrance::Health => Ok(Wire::plain(cluster.health_port(VICTIM), 2)),
            Entrance::ApiWithoutTls => Ok(api()),
            Entrance::PeersWithoutTls => Ok(peers()),
        };
        let mut wire = wire.expect("TLS stands").within(FLOOD_TIME / 4);
        let (at_once, trickle) =
            self.opening.split_at(self.opening.len().saturating_sub(if slowly { 40 } else { 0 }));
        let trickled = |byte: &u8, wire: &mut Wire| {
            thread::sleep(Duration::from_millis(5));
            wire.send([*byte])
        };
        let mut is_taken =
            wire.send(at_once) && trickle.iter().all(|byte| trickled(byte, &mut wire));
        let began = Instant::now();
        let mut sent = 0;
        let mut number = 0;
        while let Some(flood) =
            self.flood.filter(|_| is_taken && sent < FLOOD_BYTES && began.elapsed() < FLOOD_TIME)
        {
            let more = flood(number);
            is_taken = wire.send(&more);
            sent += more.len();
            number += 1;
        }
        // A node need not look at what comes on a connection that is closed already.
        let _whatever = wire.within(Duration::from_millis(50)).status();
    }
}

#[test]
#[ignore = "full"]
fn no_port_speaks_http2() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let sign_in = free_base_port(1);
    cluster.configure(0, &format!("sign_in: {{address: '127.0.0.1:{sign_in}'}}\n"));
    cluster.start_all();
    for port in [cluster.health_port(0), sign_in] {
        let mut wire = Wire::plain(port, 2);
        assert!(wire.send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"));
        assert_eq!(wire.status(), Some(400));
    }
    let answer = cluster.ask(0, "admin", "/v1/me", &["--http2"]);
    assert!(format!("{answer:?}").contains("HTTP/1.1 200"), "{answer:?}");
}

#[test]
#[ignore = "full"]
fn nothing_that_is_sent_to_a_port_harms_the_node() {
    let mut cluster = Cluster::start(4, Mode::Bft);
    cluster.kill_node(IMPERSONATED);
    let load =
        Load::start(&cluster, Plan { through: &[1, 2, VICTIM], per_second: 10, ..Plan::default() });
    let mut random = Random::seeded();
    let cap = cluster.peak_memory(VICTIM) + GROWTH;
    let mut attacks = floods();
    attacks.extend((0..knob("TEST_ATTACKS", 25)).map(|_| chosen(&mut random)));
    for (number, attack) in attacks.iter().enumerate() {
        let slowly = random.below(4) == 0;
        let victim = &cluster;
        thread::scope(|scope| {
            ENTRANCES
                .map(|entrance| drop(scope.spawn(move || attack.send(victim, entrance, slowly))))
        });
        assert_unharmed(
            &mut cluster,
            VICTIM,
            &load,
            cap,
            &format!("attack {number}, {}", attack.what),
        );
    }
    cluster.start_node(IMPERSONATED);
    cluster.wait_ready(IMPERSONATED);
    checker::check(&mut cluster, &load.finish());
}
