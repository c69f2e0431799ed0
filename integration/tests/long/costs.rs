//! One member sends the costliest inputs that we know, one kind after the other, as fast as its
//! node takes them. Another member's commits should stay fast, and the nodes small.

use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    thread,
    time::{Duration, Instant},
};

use minidlt_integration::{
    Author, CBOR, Client, Cluster, Mode, PATIENCE,
    contracts::deploy,
    figures::{Aim, count, knob},
};
use minidlt_protocol::contract::{DEFAULT_FUEL, MAX_FUEL, ModuleBytes};
use serde_json::{Map, Value, json};

const NODES: usize = 4;
const CONNECTIONS: usize = 4;
const SLOWDOWN: Aim = Aim::AtMost(3.0);
/// Calls with the default fuel are not charged to a share. They fill each block up to its budget of
/// fuel.
const SLOWDOWN_BY_CALLS: Aim = Aim::AtMost(20.0);
const GROWTH_MIB: Aim = Aim::AtMost(100.0);
/// How often the other member commits.
const PACE: Duration = Duration::from_millis(50);
/// After a 429. The sender shares the machine with the nodes, and must not use it up by signing.
const PAUSE: Duration = Duration::from_millis(200);

const SUBMIT: &str = "/v1/transactions";
const PROPOSE: &str = "/v1/proposals";
const PREPARE: &str = "/v1/transactions/prepare";

/// Its name, the user, the route, the status that it gets within the share, and the operation for a
/// nonce.
type Input = (&'static str, &'static str, &'static str, u16, fn(u64) -> Value);

const INPUTS: [Input; 10] = [
    ("proposed_schemas", "admin", PROPOSE, 202, |n| new_type(n, 4, "^.{150}")),
    ("refused_schemas", "admin", SUBMIT, 422, |n| new_type(n, 40, "^(?:.?){60}")),
    ("prepared_schemas", "admin", PREPARE, 422, |n| new_type(n, 40, "^(?:.?){60}")),
    (
        "looks",
        "trader",
        SUBMIT,
        202,
        |_| json!({"record": {"type": "slow", "contents": vec![vec![479; 270]; 4]}}),
    ),
    (
        "refused_looks",
        "trader",
        SUBMIT,
        422,
        |_| json!({"record": {"type": "slow", "contents": [vec![-1; 270]]}}),
    ),
    (
        "objects",
        "trader",
        PREPARE,
        200,
        |_| json!({"record": {"contents": vec![nested(20, json!(1)); 1_600]}}),
    ),
    ("references", "trader", SUBMIT, 202, |n| {
        let content = json!({"number": n, "a": nested(24, json!(vec![Map::new(); 60_000]))});
        json!({"revise": [{"type": "part", "content": content}]})
    }),
    (
        "fuel",
        "trader",
        SUBMIT,
        202,
        |_| json!({"invoke": {"contract": "spin", "function": "f", "fuel": MAX_FUEL}}),
    ),
    ("modules", "admin", SUBMIT, 202, |n| {
        let loops = format!("(func (param i32) {})", "loop local.get 0 br_if 0 end ".repeat(3_000));
        let module = ModuleBytes::from(module(&format!("{loops} (global i64 (i64.const {n}))")));
        let deploy = json!({
            "name": format!("c{n}"),
            "version": "1",
            "module": module,
            "policy": {"majority": "admin"},
        });
        json!({"contract": {"deploy": deploy}})
    }),
    // Last, because it leaves a full mempool.
    (
        "many_calls",
        "trader",
        SUBMIT,
        202,
        |_| json!({"invoke": {"contract": "spin", "function": "f", "fuel": DEFAULT_FUEL}}),
    ),
];

fn new_type(nonce: u64, patterns: usize, start: &str) -> Value {
    let parts: Vec<Value> =
        (0..patterns).map(|n| json!({"pattern": format!("{start}{n}")})).collect();
    json!({
        "change": {"set_record_type": {"name": format!("t{nonce}"), "schema": {"anyOf": parts}}},
    })
}

fn nested(depth: usize, end: Value) -> Value {
    (0..depth).fold(end, |inner, _| Value::from_iter([("a", inner)]))
}

fn module(further: &str) -> Vec<u8> {
    let text = format!(
        r#"(module (memory (export "memory") 1) (func (export "f") (loop br 0)) {further})"#
    );
    wat::parse_str(text).expect("a module")
}

fn nonce() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    NEXT.fetch_add(1, Relaxed)
}

fn start() -> Cluster {
    let mut cluster = Cluster::init(NODES, Mode::Bft);
    let references: Map<_, _> =
        (0..16).map(|n| (format!("{}f{n}", "a.".repeat(25)), json!("part"))).collect();
    let types = json!({
        "slow": {
            "schema": {
                "items": {"anyOf": (0..480).map(|n| json!({"const": n})).collect::<Vec<_>>()},
            },
        },
        "part": {"schema": true, "keyed": {"key": ["number"], "references": references}},
    });
    cluster.change_genesis(|genesis| {
        genesis.record_types = serde_json::from_value(types).expect("types")
    });
    cluster.start_all();
    deploy(&cluster, "spin", &module(""));
    cluster
}

/// The median time of another member's commits, for some seconds and until `may_end`.
fn latency(cluster: &Cluster, may_end: impl Fn() -> bool) -> Duration {
    let author = Author::of(cluster, "admin-Org02");
    let mut client = Client::new(cluster, 1, "admin-Org02").patient();
    let end = Instant::now() + Duration::from_secs(knob("TEST_COST_SECONDS", 10));
    let mut times = Vec::new();
    while Instant::now() < end || !may_end() {
        let transaction = author.sign(&author.body(nonce(), &json!({"price": 1})));
        let began = Instant::now();
        let (status, answer) = client.submit(&transaction, PATIENCE / 2).expect("an answer");
        assert_eq!(status, 200, "{answer}");
        let took = began.elapsed();
        // A stall also counts for the commits that it kept from being sent.
        times.extend((0..).map_while(|missed| took.checked_sub(PACE * missed)));
        thread::sleep(PACE.saturating_sub(took));
    }
    times.sort_unstable();
    times[times.len() / 2]
}

/// Returns the latency meanwhile. It goes on until the node has answered with the status `awaited`
/// at least once.
fn flood(
    cluster: &Cluster,
    (name, user, path, expected, operation): Input,
    awaited: u16,
) -> Duration {
    let is_over = AtomicBool::new(false);
    let began = Instant::now();
    let answers = BTreeMap::from([expected, 429].map(|status| (status, AtomicU64::new(0))));
    let send = || {
        let author = Author::of(cluster, user);
        let mut client = Client::new(cluster, 0, user).patient();
        let next = |nonce| match path {
            PREPARE => ("application/json", operation(nonce).to_string().into_bytes()),
            _ => (CBOR, author.sign(&author.body_of(nonce, &operation(nonce)))),
        };
        let mut request = next(nonce());
        while !is_over.load(Relaxed) {
            assert!(began.elapsed() < 2 * PATIENCE, "{name}: {answers:?}");
            let head = format!("POST {path} HTTP/1.1\r\ncontent-type: {}\r\n", request.0);
            let (status, answer) = client.request(&head, &request.1, PATIENCE).expect("an answer");
            answers
                .get(&status)
                .unwrap_or_else(|| panic!("{name}: {status}: {answer:.400}"))
                .fetch_add(1, Relaxed);
            if status == 429 { thread::sleep(PAUSE) } else { request = next(nonce()) }
        }
    };
    thread::scope(|scope| {
        let senders = [(); CONNECTIONS].map(|()| scope.spawn(send));
        let is_answered = || answers[&awaited].load(Relaxed) > 0;
        let median =
            latency(cluster, || is_answered() || senders.iter().any(|sender| sender.is_finished()));
        is_over.store(true, Relaxed);
        let peaks: Vec<u64> = (0..NODES).map(|node| cluster.peak_memory(node)).collect();
        println!("{name}: {median:.1?}; answers {answers:?}; peaks {peaks:?} MiB");
        median
    })
}

#[test]
fn costly_inputs_of_one_member_neither_slow_the_others_nor_fill_their_memory() {
    let cluster = start();
    let idle = latency(&cluster, || true);
    let before: Vec<u64> = (0..NODES).map(|node| cluster.peak_memory(node)).collect();
    println!("idle: {idle:.1?}; peaks {before:?} MiB");
    // All nodes work off the member's burst at once, on the cores of one machine. It is reported,
    // and counts for memory.
    count("burst_latency_us", flood(&cluster, INPUTS[0], 429).as_micros());
    let [charged @ .., calls] =
        INPUTS.map(|input @ (.., expected, _)| flood(&cluster, input, expected));
    let worst = charged.into_iter().max().expect("there are inputs");
    let growth = (0..NODES)
        .map(|node| cluster.peak_memory(node).saturating_sub(before[node]))
        .max()
        .expect("there are nodes");
    count("idle_latency_us", idle.as_micros());
    count("worst_latency_us", worst.as_micros());
    count("calls_latency_us", calls.as_micros());
    SLOWDOWN.report("slowdown by the costliest input", worst.div_duration_f64(idle));
    SLOWDOWN_BY_CALLS.report("slowdown by many calls", calls.div_duration_f64(idle));
    GROWTH_MIB.report("growth of memory by costly inputs, MiB", growth as f64);
}
