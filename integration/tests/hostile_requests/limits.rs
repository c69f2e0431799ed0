//! Every limit of the API in `node/docs/reference/limits.md`, tried from outside at ten times its
//! size, or at ten times the caller's share of it. For a time, the caller goes on until the node
//! ends it. Those that take long are tried with `TEST_ALL_LIMITS=1`.

use std::{
    collections::BTreeSet,
    fs,
    panic::{AssertUnwindSafe, catch_unwind},
    thread,
    time::{Duration, Instant},
};

use minidlt_integration::{
    Author, CBOR, Client, Cluster, Load, Mode, PATIENCE, Plan, commands::done, contracts::deploy,
    figures::knob, free_base_port, peer::Credentials, root, until,
};
use minidlt_protocol::transaction::{Content, Operation};
use serde_json::json;

use self::Trial::{Elsewhere, Inner, Quick, Slow};
use super::{
    assert_unharmed,
    wire::{Wire, head, held, loopback, socket, subscription, websocket_head},
};

/// How much memory all trials may cost, in MiB: one caller's shares, the ledger's buffers, and the
/// engine of contracts.
const GROWTH: u64 = 512;
const KIB: usize = 1 << 10;
const MIB: usize = 1 << 20;
const SUBMIT: &str = "/v1/transactions";
const PREPARE: &str = "/v1/transactions/prepare";
const LINKS: &str = "/v1/sign-in-links";
const SPIN: &str = "/v1/contracts/spinner/query/spin";

enum Trial {
    Quick(fn(&mut Site)),
    Slow(fn(&mut Site)),
    /// No caller can ask for more of it.
    Inner,
    /// It needs a provider, hours or thousands of people. The console's tests of signing in, or its
    /// module's, try it.
    Elsewhere,
}

/// The names of limits, and their trial. In brackets is what has no constant.
const LIMITS: &[(&str, Trial)] = &[
    ("workers", Inner),
    ("blocking_threads", Quick(blocking_threads)),
    ("connections_per_worker", Slow(|site| silent_crowd(site.api(), 10_240, 1_024))),
    ("connections_per_worker", Slow(connections_of_a_member)),
    ("connections_per_worker", Slow(connections_of_strangers)),
    (
        "handshakes_per_worker handshake_time",
        Slow(|site| ends_after(10, Wire::plain(site.api(), 2), b"")),
    ),
    ("BACKLOG", Slow(|site| silent_crowd(site.api(), 10_240, 1_024))),
    ("keep_alive", Slow(|site| ends_after(75, site.sending(head("GET", "/v1/me", "")), b""))),
    ("write_time", Slow(|site| ends_after(30, site.sending(head("GET", &site.large, "")), b""))),
    ("requests", Quick(requests)),
    ("head_time", Quick(heads)),
    ("head_time", Slow(slow_heads)),
    ("body_bytes", Quick(bodies)),
    ("body_time", Slow(|site| ends_after(30, site.sending(announcing(MIB)), b"a"))),
    (
        "bodies_bytes",
        Slow(|site| {
            site.refuses_most_of_80(&[announcing(8 * MIB).into(), vec![0; 8 * MIB - 1]].concat())
        }),
    ),
    (
        "answers_bytes",
        Slow(|site| {
            site.refuses_most_of_80(head("GET", "/v1/blocks?from=1&limit=100", "").as_bytes())
        }),
    ),
    ("ask_time", Inner),
    ("LINGER", Quick(|site| ends_after(2, site.sending(announcing(80 * MIB)), b"a"))),
    ("STOP_SECONDS", Slow(stopping)),
    ("batch", Quick(|site| assert_eq!(site.sequence("", 100_000), 413))),
    (
        "WAITED_TRANSACTIONS",
        Quick(|site| assert_eq!(site.sequence("?wait=committed", 10_000), 413)),
    ),
    ("waiters", Slow(waiters)),
    ("max_wait", Quick(|site| assert_eq!(site.sequence("?wait=committed&timeout=600s", 1), 400))),
    ("PREPARATION_BYTES", Quick(|site| site.too_large(&[PREPARE, "/v1/proposals"], 2 * MIB))),
    (
        "PREPARATION_OBJECTS",
        Quick(|site| site.at_once(1, PREPARE, &r#"{"":"#.repeat(327_680), &[413])),
    ),
    ("PREPARATIONS", Quick(|site| site.at_once(20, PREPARE, &preparation(60), &[200, 429]))),
    (
        "PREPARATIONS_PER_CALLER",
        Quick(|site| site.at_once(40, PREPARE, &preparation(60), &[200, 429])),
    ),
    (
        "DEFAULT_LIFETIME_S",
        Quick(|site| site.at_once(1, PREPARE, &preparation(77_760_000), &[400])),
    ),
    ("EXPLANATION_BYTES", Quick(|site| site.too_large(&["/v1/transactions/explain"], 2 * MIB))),
    ("SMALL_BODY_BYTES", Quick(|site| site.too_large(&["/v1/admin/backup"], 64 * KIB))),
    ("MESSAGE_BYTES", Quick(long_message)),
    ("TRANSFERS", Quick(|site| site.at_once(80, &site.attachment, "", &[200]))),
    ("(checks and backups)", Quick(checks_and_backups)),
    ("PAGES", Quick(|site| site.at_once(80, "/v1/blocks?limit=1", "", &[200]))),
    ("PAGE_BLOCKS", Quick(|site| site.refuses("/v1/blocks?limit=1000"))),
    ("BLOCKS_ANSWER_BYTES PAGE_BYTES SMALL_ANSWER_BYTES DEFAULT_WAIT", Inner),
    ("PAGE_CHANGES", Quick(|site| site.refuses("/v1/users/trader@Org01/history?limit=200"))),
    ("PAGE_KEYS", Quick(|site| site.refuses("/v1/contracts/spinner/state?limit=1000"))),
    ("PAGE_BALANCES", Quick(|site| site.refuses("/v1/books/bonds/balances?limit=10000"))),
    ("PAGE_REVISIONS", Quick(|site| site.refuses("/v1/records/lot/L-1/history?limit=1000"))),
    ("PAGE_RECORDS", Quick(|site| site.refuses("/v1/records/lot?limit=10000"))),
    ("PAGE_LINKS", Quick(|site| site.refuses("/v1/records/lot/L-1/links?limit=100000"))),
    ("LISTED_PROPOSALS", Quick(|site| site.refuses("/v1/proposals?limit=10240"))),
    ("WALKED_RECORDS SCANNED_BALANCES", Inner),
    ("COMPARED_ROWS", Quick(many_rows)),
    (
        "MAX_CURSOR_BYTES",
        Quick(|site| site.refuses(&format!("/v1/records/lot?after={}", "a".repeat(10 * KIB)))),
    ),
    ("SHOWN", Slow(|site| site.at_once(80, &site.large, "", &[200, 429]))),
    ("QUESTIONS", Quick(|site| site.at_once(80, "/v1/transactions?limit=1", "", &[200]))),
    ("PAGE_TRANSACTIONS", Quick(|site| site.refuses("/v1/transactions?limit=1000"))),
    ("SAMPLES", Inner),
    ("CONDITIONS VALUE_BYTES", Quick(conditions)),
    ("INDEX_WAIT BOOKS_WAIT", Inner),
    ("COMMITTED_WAIT", Quick(unknown_private_record)),
    ("QUERIES", Quick(|site| site.at_once(40, SPIN, "{}", &[422, 429]))),
    ("BODY_BYTES", Quick(|site| site.too_large(&[SPIN], 192 * KIB))),
    ("QUERY_FUEL", Quick(|site| site.at_once(1, SPIN, "{}", &[422]))),
    ("subscribers", Slow(subscribers)),
    ("frame_time", Slow(|site| slow_readers(site, 1))),
    ("RECENT", Inner),
    ("REPLAYS", Slow(|site| slow_readers(site, 40))),
    ("EVENT_FRAME_BYTES FRAME_CONTENT_BYTES CONTENTS_WAIT", Inner),
    ("PING_EVERY", Inner),
    ("SCANNED_CALLS", Inner),
    ("EVENT_MESSAGE_BYTES", Quick(large_frame)),
    ("SIGN_IN_CONNECTIONS", Slow(|site| silent_crowd(site.sign_in, 10_240, 1_024))),
    (
        "LOGIN_FIELD_BYTES",
        Quick(|site| {
            site.at_once(1, LINKS, &json!({ "sealed_key": "a".repeat(14_000) }).to_string(), &[400])
        }),
    ),
    (
        "SIGN_IN_BYTES",
        Quick(|site| assert_eq!(site.signs_in_with(&"a".repeat(80 * KIB)), Some(413))),
    ),
    ("SESSIONS_OF_ONE", Quick(links)),
    ("INVITATIONS", Slow(invitations)),
    (
        "ANSWERED_CHALLENGES CHALLENGE_TIME INVITATION_TIME LOGINS LOGINS_OF_ONE REMOVALS \
         SIGNED_IN",
        Elsewhere,
    ),
    ("PROVIDER_TIME PROVIDER_PAUSE PROVIDER_CLOCK ID_TOKEN_BYTES", Elsewhere),
    (
        "PROVIDER_BYTES PROVIDER_KEYS_TIME REDEMPTIONS SITE_CERTIFICATE_TIME SESSION_TIME \
         LINK_TIME",
        Inner,
    ),
    ("CONNECTIONS TIME", Slow(health_port)),
    ("ANSWER", Inner),
    ("UNDECIDED", Inner),
];

/// A network whose node 0 is tried by its admin, and what the trials ask for.
struct Site {
    cluster: Cluster,
    admin: Credentials,
    /// The port for signing in.
    sign_in: u16,
    /// The paths of a transaction of 900 kB, and of an attachment.
    large: String,
    attachment: String,
}

impl Site {
    fn start() -> Self {
        let mut cluster = Cluster::init(2, Mode::Bft);
        let sign_in = free_base_port(1);
        cluster.configure(0, &format!("sign_in: {{address: '127.0.0.1:{sign_in}'}}\n"));
        cluster.start_all();
        let spinner =
            r#"(module (memory (export "memory") 1) (func (export "spin") (loop (br 0))))"#;
        deploy(&cluster, "spinner", &wat::parse_str(spinner).expect("WebAssembly"));
        let admin = Author::of(&cluster, "admin");
        let mut large = String::new();
        // More than the system's buffers hold for a reader who reads nothing.
        for nonce in 0..if is_long() { 10 } else { 0 } {
            let mut body = admin.body(nonce, &json!({}));
            body.operation =
                Operation::records(vec![Content::from_json(&json!("a".repeat(60_000))); 15]);
            assert_eq!(
                cluster
                    .post(0, "admin", "?wait=committed&timeout=60s", CBOR, &admin.sign(&body))
                    .status,
                200
            );
            large = format!("/v1/transactions/{}", admin.id(&body));
        }
        fs::write(cluster.directory.path().join("record.json"), r#"{"a": 1}"#).expect("written");
        let private =
            ["submit", "record.json", "--private-to", "Org02", "--attach", "record.json", "--wait"];
        let said = done(&cluster, "admin", &private);
        let id = said.lines().find_map(|line| line.strip_prefix("transaction ")).expect("its id");
        let attachment = format!("/v1/transactions/{id}/attachments/record.json");
        Self { admin: Credentials::of(&cluster.user("admin")), cluster, sign_in, large, attachment }
    }

    fn api(&self) -> u16 {
        self.cluster.api_port(0)
    }

    fn sending(&self, bytes: impl AsRef<[u8]>) -> Wire {
        sending(self.api(), &self.admin, bytes)
    }

    fn refuses(&self, path: &str) {
        assert_eq!(self.cluster.ask(0, "admin", path, &["--globoff"]).status, 400, "{:.80}", path);
    }

    /// Sends ten times the limit, with its length told, and in a chunk.
    fn too_large(&self, paths: &[&str], limit: usize) {
        let size = 10 * limit;
        let kind = "Content-Type: application/json\r\n";
        for path in paths {
            let told = head("POST", path, &format!("{kind}Content-Length: {size}\r\n"));
            assert_eq!(self.sending(told).status(), Some(413), "{path}");
            let chunked = head("POST", path, &format!("{kind}Transfer-Encoding: chunked\r\n"));
            let chunk = format!("{chunked}{size:x}\r\n{}", " ".repeat(limit + 1));
            assert_eq!(self.sending(chunk).status(), Some(413), "{path}");
        }
    }

    fn signs_in_with(&self, token: &str) -> Option<u16> {
        let body = json!({ "token": token }).to_string();
        let request =
            head("POST", "/v1/sign-in/link", &format!("Content-Length: {}\r\n", body.len()));
        let mut wire = Wire::plain(self.sign_in, 2);
        wire.send(request.replace("localhost", &format!("localhost:{}", self.sign_in)) + &body);
        wire.status()
    }

    fn sequence(&self, query: &str, items: usize) -> u16 {
        self.cluster.post(0, "admin", query, "application/cbor-seq", &vec![0xa0; items]).status
    }

    /// Sends a request many times at once, as a POST if it has a body. Each must get one of these
    /// statuses, and one the first.
    fn at_once(&self, count: usize, path: &str, body: &str, statuses: &[u16]) {
        let method = if body.is_empty() { "GET" } else { "POST" };
        let head = format!("{method} {path} HTTP/1.1\r\ncontent-type: application/json\r\n");
        let ask = || {
            Client::new(&self.cluster, 0, "admin").patient().request(
                &head,
                body.as_bytes(),
                PATIENCE,
            )
        };
        let answers: Vec<(u16, String)> = thread::scope(|scope| {
            let asking: Vec<_> = (0..count).map(|_| scope.spawn(ask)).collect();
            asking.into_iter().map(|one| one.join().expect("it ends").expect("an answer")).collect()
        });
        answers.iter().for_each(|(status, body)| {
            assert!(statuses.contains(status), "{path}: {status} {body:.300}")
        });
        assert!(
            answers.iter().any(|(status, _)| *status == statuses[0]),
            "{path}: {:.300}",
            answers[0].1
        );
    }

    /// For a request that holds 8 MiB of a bound, of which one caller has at most 64.
    fn refuses_most_of_80(&self, request: &[u8]) {
        let before = refused(&self.cluster);
        let _crowd: Vec<Wire> = (0..80).map(|_| self.sending(request)).collect();
        until("those beyond the caller's share are refused", || {
            refused(&self.cluster) - before >= 70
        });
    }
}

/// The node may refuse before it has taken everything.
fn sending(port: u16, user: &Credentials, bytes: impl AsRef<[u8]>) -> Wire {
    let mut wire = Wire::plain(port, 2).tls(Some(user)).expect("TLS stands");
    wire.send(bytes);
    wire
}

fn refused(cluster: &Cluster) -> usize {
    cluster.metric(0, "minidlt_requests_refused_total") as usize
}

/// Submits bodies that never come. The node takes the caller's share of them, and refuses all
/// others.
fn takes_a_share(cluster: &Cluster, share: usize, query: &str) {
    let before = refused(cluster);
    let admin = Credentials::of(&cluster.user("admin"));
    let request = announcing(1).replace(SUBMIT, &format!("{SUBMIT}{query}"));
    let send = |_| sending(cluster.api_port(0), &admin, &request);
    let _under_way: Vec<Wire> = (0..=share).map(send).collect();
    until("one is refused", || refused(cluster) == before + 1);
    (0..9 * share).map(send).for_each(|mut wire| assert_eq!(wire.status(), Some(429)));
}

fn is_long() -> bool {
    knob("TEST_ALL_LIMITS", 0) == 1
}

fn announcing(length: usize) -> String {
    head("POST", SUBMIT, &format!("Content-Type: {CBOR}\r\nContent-Length: {length}\r\n"))
}

fn preparation(lifetime_s: u64) -> String {
    json!({ "record": { "content": vec![0; 10_000] }, "lifetime_s": lifetime_s }).to_string()
}

/// Sends `trickle` ten times a second, until the node ends the connection. A busy machine may take
/// longer for it.
fn ends_after(seconds: u64, mut wire: Wire, trickle: &[u8]) {
    let began = Instant::now();
    // A short limit must not be mistaken for that of a body, which ends the connection after 30 s.
    let timeout = Duration::from_secs((2 * seconds + 8).max(25));
    // The first look may come before the node has accepted it.
    while began.elapsed() < Duration::from_millis(500) || wire.is_held() {
        assert!(began.elapsed() <= timeout, "still open, after more than twice {seconds} s");
        wire.send(trickle);
        thread::sleep(Duration::from_millis(100));
    }
    assert!(
        began.elapsed() >= Duration::from_secs(seconds) / 2,
        "closed after {:?}, not {seconds} s",
        began.elapsed()
    );
}

fn blocking_threads(site: &mut Site) {
    let tasks = format!("/proc/{}/task", site.cluster.pid(0));
    let threads = || fs::read_dir(&tasks).expect("its threads").count();
    let before = threads();
    site.at_once(160, "/v1/status", "", &[200]);
    assert!(threads() <= before + 16, "{} threads, {before} before", threads());
}

/// Opens connections and says nothing.
fn silent_crowd(port: u16, count: usize, most: usize) {
    let connect = |number: usize| {
        let socket = socket(2 + (number % 40) as u8);
        socket.set_nonblocking(true).expect("set");
        let _under_way = socket.connect(&loopback(port));
        socket
    };
    let _crowd: Vec<_> = (0..count).map(connect).collect();
    until("the node has taken what it takes", || held(port).len() >= most);
    assert!(held(port).len() <= most + 2, "{}", held(port).len());
}

fn connections_of_a_member(site: &mut Site) {
    let served = |number: usize| {
        let mut wire =
            Wire::plain(site.api(), 2 + (number % 40) as u8).tls(Some(&site.admin)).ok()?;
        (wire.send(head("GET", "/v1/me", "")) && wire.status() == Some(200)).then_some(wire)
    };
    let mut crowd: Vec<Wire> =
        (0..256).map(|number| served(number).expect("it is within the share")).collect();
    for number in 256..2_560 {
        // On a slow machine the first ones have been idle for too long by now.
        if let Some(wire) = served(number) {
            let held = held(site.api());
            crowd.retain(|one| one.is_among(&held));
            assert!(crowd.len() < 256);
            crowd.push(wire);
        }
    }
}

/// Each is closed after its first request, or when the time for that is over.
fn connections_of_strangers(site: &mut Site) {
    let mut crowd = Vec::new();
    for source in 2..42 {
        crowd.extend((0..64).filter_map(|_| Wire::plain(site.api(), source).tls(None).ok()));
        until("those beyond their share are closed", || {
            held(site.api()).len() <= 256 + Plan::default().clients
        });
    }
    let full = r#"minidlt_requests_refused_total{reason="strangers-share-full"}"#;
    assert!(site.cluster.metric(0, full) > 0.0);
}

/// With the usual limit, a caller's connections end before its requests.
fn requests(_: &mut Site) {
    let mut cluster = Cluster::init(1, Mode::Bft);
    cluster.configure(0, "\nlimits:\n  requests: 32\n");
    cluster.start_all();
    takes_a_share(&cluster, 8, "");
}

fn heads(site: &mut Site) {
    for headers in [format!("a: {}\r\n", "a".repeat(1_280 * KIB)), "a: 1\r\n".repeat(960)] {
        // The rest of the head may make the system reset the connection before the answer is read.
        let status = site.sending(head("GET", "/v1/me", &headers)).status();
        assert!(matches!(status, None | Some(400 | 431)), "{status:?}");
    }
}

fn slow_heads(site: &mut Site) {
    ends_after(5, site.sending("GET /"), b"a");
    ends_after(5, site.sending(head("GET", "/v1/me", "") + "GET /"), b"a");
    let mut later = site.sending(head("GET", "/v1/me", ""));
    assert!(later.status() == Some(200) && later.send("GET /"));
    ends_after(5, later, b"a");
}

fn bodies(site: &mut Site) {
    site.too_large(&[SUBMIT], 8 * MIB);
}

fn stopping(site: &mut Site) {
    let _under_way = site.sending(announcing(MIB));
    site.at_once(1, "/v1/me", "", &[200]);
    let began = Instant::now();
    assert_eq!(site.cluster.stop_node(0), 0);
    assert!(began.elapsed() < Duration::from_secs(15), "{:?}", began.elapsed());
    site.cluster.start_node(0);
    site.cluster.wait_ready(0);
}

fn waiters(site: &mut Site) {
    takes_a_share(&site.cluster, 128, "?wait=committed");
}

fn long_message(site: &mut Site) {
    site.at_once(
        1,
        "/v1/admin/message",
        &json!({ "text": "a".repeat(10 * KIB) }).to_string(),
        &[413],
    );
}

fn checks_and_backups(site: &mut Site) {
    site.at_once(10, "/v1/admin/verify", "{}", &[200, 409]);
    site.at_once(10, "/v1/admin/backup", r#"{"directory": "one"}"#, &[200, 409]);
}

fn conditions(site: &mut Site) {
    let long = "a".repeat(10 * KIB);
    for query in [
        ["where=a:eq:1"; 80].join("&"),
        format!("where=a:eq:{long}"),
        format!("where={long:.1280}:eq:1"),
    ] {
        site.refuses(&format!("/v1/transactions?{query}"));
    }
}

fn unknown_private_record(site: &mut Site) {
    site.at_once(1, &format!("/v1/transactions/{}/private", "0".repeat(64)), "", &[404]);
}

/// Ten times the share of one caller.
fn subscribers(site: &mut Site) {
    let subscribe = |_| {
        let mut wire = site.sending(subscription("?view=ids"));
        (wire.status() == Some(101)).then_some(wire)
    };
    assert_eq!((0..640).filter_map(subscribe).collect::<Vec<Wire>>().len(), 64);
}

fn slow_readers(site: &mut Site, count: usize) {
    let closed =
        || site.cluster.metric(0, r#"minidlt_requests_refused_total{reason="slow-subscriber"}"#);
    let before = closed();
    let _readers: Vec<Wire> = (0..count).map(|_| site.sending(subscription("?from=1"))).collect();
    until("one is closed", || closed() > before);
}

fn large_frame(site: &mut Site) {
    let mut wire = site.sending(subscription(""));
    assert_eq!(wire.status(), Some(101));
    wire.send(websocket_head(0x89, 40 * KIB as u64));
    let closed = r#"minidlt_requests_refused_total{reason="unwelcome-frame"}"#;
    until("it is closed for its head alone", || site.cluster.metric(0, closed) == 1.0);
}

fn health_port(site: &mut Site) {
    let port = site.cluster.health_port(0);
    let mut wire = Wire::plain(port, 2);
    wire.send("GET /");
    ends_after(2, wire, b"a");
    silent_crowd(port, 640, 64);
}

#[test]
#[ignore = "full"]
fn every_limit_of_the_page_has_its_trial() {
    let page = fs::read_to_string(root().join("node/docs/reference/limits.md")).expect("the page");
    let api =
        page.split("\n## ").find(|part| part.starts_with("API\n")).expect("the limits of the API");
    let listed: BTreeSet<&str> =
        api.lines().filter_map(|row| row.strip_prefix("| [`")?.split('`').next()).collect();
    let tried = LIMITS
        .iter()
        .filter(|(names, _)| !names.starts_with('('))
        .flat_map(|(names, _)| names.split(' '));
    assert_eq!(listed, tried.collect());
}

#[test]
#[ignore = "full"]
fn limits_hold_at_ten_times_their_size() {
    rlimit::increase_nofile_limit(16_384).expect("room for the crowds");
    let mut site = Site::start();
    let load = Load::start(&site.cluster, Plan { per_second: 10, ..Plan::default() });
    let cap = site.cluster.peak_memory(0) + GROWTH;
    let mut broken = Vec::new();
    for (name, trial) in LIMITS {
        let began = Instant::now();
        let trial = match trial {
            Quick(trial) => trial,
            Slow(trial) if is_long() => trial,
            Slow(_) | Inner | Elsewhere => continue,
        };
        if catch_unwind(AssertUnwindSafe(|| trial(&mut site))).is_err() {
            broken.push(name);
        }
        // The next trial needs the places. Only the load has connections left.
        until(&format!("the connections are gone after: {name}"), || {
            held(site.api()).len() <= Plan::default().clients
        });
        assert_unharmed(&mut site.cluster, 0, &load, cap, name);
        println!(
            "{:5.1} s {:4} MiB  {name}",
            began.elapsed().as_secs_f64(),
            site.cluster.peak_memory(0)
        );
    }
    assert!(broken.is_empty(), "{broken:?}");
}

/// The answer of the admin's node to each of these bodies, one after the other.
fn post_each(site: &Site, path: &str, bodies: impl Iterator<Item = String>) -> Vec<(u16, String)> {
    let mut client = Client::new(&site.cluster, 0, "admin");
    let head = format!("POST {path} HTTP/1.1\r\n");
    bodies
        .map(|body| client.request(&head, body.as_bytes(), PATIENCE).expect("an answer"))
        .collect()
}

fn links(site: &mut Site) {
    let opens = |(_, link): &(u16, String)| {
        let token = link
            .split_once("/#/link/")
            .and_then(|(_, rest)| rest.split('"').next())
            .expect("a token");
        site.signs_in_with(token) == Some(200)
    };
    assert_eq!(
        post_each(site, LINKS, (0..160).map(|_| "{}".into()))
            .iter()
            .filter(|link| opens(link))
            .count(),
        16
    );
}

fn invitations(site: &mut Site) {
    let answers = post_each(
        site,
        "/v1/invitations",
        (0..10_000).map(|at| json!({ "user": format!("u{at}") }).to_string()),
    );
    assert!(
        answers
            .iter()
            .enumerate()
            .all(|(at, (status, _))| *status == if at < 1_000 { 200 } else { 429 })
    );
}

fn many_rows(site: &mut Site) {
    let rows = json!({"rows": vec![json!({"content": 1}); 10_000]});
    site.at_once(1, "/v1/record-types/lot/compare", &rows.to_string(), &[413]);
}
