//! How fast the records of a private type are loaded and found, and how fast they move private
//! books.

use std::{
    fs,
    ops::Range,
    thread,
    time::{Duration, Instant},
};

use minidlt_integration::{
    Author, Client, Cluster, Mode, PATIENCE, PrivateAuthor, Random,
    commands::expect,
    figures::{self, Aim, report_time},
    until,
};
use serde_json::{Value, json};

/// The number of distinct values in the indexed field.
const ACCOUNTS: usize = 100;
const MEMORY_MIB: Aim = Aim::AtMost(500.0);

fn start(nodes: usize, holders: &[&str]) -> Cluster {
    let mut cluster = Cluster::init(nodes, Mode::Bft);
    let fields = ["number", "seller", "buyer", "account", "amount"]
        .map(|field| (field, json!({"type": "string"})));
    let schema = json!({"properties": Value::from_iter(fields)});
    let mut types = json!({
        "invoice": {"schema": schema, "keyed": {"key": ["number"]}, "indexes": ["account"]},
    });
    if !holders.is_empty() {
        types["invoice"]["keyed"]["private"] = json!({"holders": holders});
    }
    cluster.change_genesis(|genesis| {
        genesis.record_types = serde_json::from_value(types).expect("types")
    });
    cluster.start_all();
    let connected = || expect(&cluster, "admin", "status", 0, &[]).matches(": connected").count();
    until("the gateway is connected with all", || connected() == nodes - 1);
    cluster
}

/// The time of the whole command. The rows alternate between three buyers.
fn load(cluster: &Cluster, numbers: Range<usize>) -> Duration {
    let row =
        |at: usize| format!("INV-{at},Org01,Org0{},A-{},{at}.50\n", 2 + at % 3, at % ACCOUNTS);
    let sheet = format!(
        "number,seller,buyer,account,amount\n{}",
        numbers.clone().map(row).into_iter().collect::<String>()
    );
    fs::write(cluster.directory.path().join("invoices.csv"), sheet).expect("written");
    let began = Instant::now();
    expect(
        cluster,
        "trader",
        "submit invoices.csv --type invoice",
        0,
        &[&format!("{} new", numbers.len())],
    );
    began.elapsed()
}

#[test]
fn private_rows_load_at_two_fifths_of_the_public_rate() {
    let public = load(&start(4, &[]), 0..50_000);
    figures::time("load_public", public);
    let private = load(&start(4, &["/seller", "/buyer"]), 0..50_000);
    figures::time("load_private", private);
    let ratio = public.div_duration_f64(private);
    Aim::AtLeast(0.4).report("rate of private rows to that of public ones", ratio);
}

#[test]
fn many_private_records_are_found_quickly_in_bounded_memory() {
    const SHEET: usize = 100_000;
    let records =
        figures::knob("TEST_PRIVATE_RECORDS", figures::size(20_000, 1_000_000) as u64) as usize;
    let cluster = start(1, &["/seller"]);
    for first in (0..records).step_by(SHEET) {
        figures::time("private_sheet", load(&cluster, first..records.min(first + SHEET)));
        println!("peak so far: {} MiB", cluster.peak_memory(0));
    }
    until("all are indexed", || {
        cluster.request(0, "trader", "/v1/records/invoice?limit=1", &[]).0 == 200
    });

    let mut client = Client::new(&cluster, 0, "trader").patient();
    let mut random = Random::seeded();
    // Returns the 95th percentile. Each path ends with a random number, and its answer has at least
    // `least` records.
    let mut measure = |name: &str, path: &str, bound: usize, least: usize| {
        let mut times = [(); 200].map(|()| {
            let head = format!("GET /v1/records/invoice{path}{} HTTP/1.1\r\n", random.below(bound));
            let began = Instant::now();
            let (status, body) = client.request(&head, &[], PATIENCE).expect("an answer");
            let took = began.elapsed();
            assert!(
                status == 200 && body.matches("\"private_id\"").count() >= least,
                "{head}: {body}"
            );
            took
        });
        times.sort();
        for (figure, at) in [("median", 99), ("p95", 189), ("max", 199)] {
            figures::count(&format!("private_{name}_{figure}_us"), times[at].as_micros());
        }
        times[189]
    };
    let lookup = measure("lookup", "/INV-", records, 1);
    let page =
        measure("page", "?limit=100&where=account:eq:A-", ACCOUNTS, (records / ACCOUNTS).min(100));
    let memory = cluster.peak_memory(0);
    figures::count("private_records", records);
    report_time("p95 of a private lookup", lookup, Duration::from_millis(10));
    report_time("p95 of a private page", page, Duration::from_millis(100));
    MEMORY_MIB.report("peak memory with private records, MiB", memory as f64);
}

/// Four nodes with the private types `note` and `payment`, which have the same holders. Only
/// `payment` moves a book.
fn start_with_keeper() -> Cluster {
    let mut cluster = Cluster::init(4, Mode::Bft);
    let fields =
        ["number", "seller", "buyer", "amount"].map(|field| (field, json!({"type": "string"})));
    let schema = json!({"properties": Value::from_iter(fields)});
    let private = json!({"holders": ["/seller", "/buyer", "Org04"]});
    let of = |moves: Value| {
        json!({
            "schema": schema,
            "keyed": {"key": ["number"], "private": private, "moves": moves},
        })
    };
    let issue = json!({"book": "cash", "asset": "EUR", "to": "/seller", "amount": "/amount"});
    let pay = json!({
        "book": "cash",
        "asset": "EUR",
        "from": "/seller",
        "to": "/buyer",
        "amount": "/amount",
    });
    let note = json!({"schema": schema, "keyed": {"key": ["number"], "private": private}});
    let types = json!({"note": note, "issue": of(json!([issue])), "payment": of(json!([pay]))});
    let book = json!({
        "decimals": 2,
        "keeper": "Org04",
        "issue": {"organisation": "Org01", "role": "submitter"},
    });
    cluster.change_genesis(|genesis| {
        genesis.books = serde_json::from_value(json!({"cash": book})).expect("books");
        genesis.record_types = serde_json::from_value(types).expect("types");
    });
    cluster.start_all();
    until("the gateway is connected with all", || {
        expect(&cluster, "admin", "status", 0, &[]).matches(": connected").count() >= 3
    });
    fs::write(
        cluster.directory.path().join("issue.csv"),
        "number,seller,amount\nI,Org01,9000000000\n",
    )
    .expect("written");
    expect(&cluster, "trader", "submit issue.csv --type issue", 0, &["1 new"]);
    cluster
}

/// The rows alternate between two buyers, each with 500 accounts.
fn payment(at: usize) -> [String; 4] {
    [
        format!("P-{at}"),
        "Org01".into(),
        format!("Org0{}/{}", 2 + at % 2, at % 1_000),
        format!("{}.50", at % 100),
    ]
}

#[test]
fn private_moves_keep_three_fifths_of_the_private_rate() {
    const ROWS: usize = 30_000;
    let sheet: String = (0..ROWS).map(|at| payment(at).join(",") + "\n").collect();
    let [notes, payments] = ["note", "payment"].map(|of| {
        let cluster = start_with_keeper();
        fs::write(
            cluster.directory.path().join("rows.csv"),
            format!("number,seller,buyer,amount\n{sheet}"),
        )
        .expect("written");
        let began = Instant::now();
        expect(
            &cluster,
            "trader",
            &format!("submit rows.csv --type {of}"),
            0,
            &[&format!("{ROWS} new")],
        );
        figures::time(&format!("load_{of}"), began.elapsed());
        began.elapsed()
    });
    let ratio = notes.div_duration_f64(payments);
    Aim::AtLeast(0.6).report("rate of private moves to that of private rows", ratio);
}

#[test]
fn decision_arrives_within_three_latencies_of_a_private_record() {
    const SENDERS: usize = 20;
    const EVERY: Duration = Duration::from_millis(10);
    let [note, decided] = ["note", "payment"].map(|of| {
        let cluster = start_with_keeper();
        let mut author = PrivateAuthor::new(
            Author::of(&cluster, "trader"),
            Client::new(&cluster, 0, "trader").patient(),
        );
        let content = |at| {
            Value::from_iter(["number", "seller", "buyer", "amount"].into_iter().zip(payment(at)))
        };
        let rows =
            author.compare(of, &(0..600).map(content).collect::<Vec<_>>(), false).expect("rows");
        let all: Vec<_> = rows.chunks(1).map(|row| author.sign(of, row, []).1).collect();
        let began = Instant::now() + Duration::from_millis(200);
        let all = &all;
        let cluster = &cluster;
        let send = move |first: usize| {
            let mut client = Client::new(cluster, 0, "trader").patient();
            let latency = |at: usize| {
                let due = began + EVERY * at as u32;
                thread::sleep(due.saturating_duration_since(Instant::now()));
                let (status, answer) = client.submit(&all[at], PATIENCE / 6).expect("an answer");
                assert!(status == 200 && answer.contains("\"ok\""), "{answer}");
                due.elapsed()
            };
            (first..all.len()).step_by(SENDERS).map(latency).collect::<Vec<_>>()
        };
        let mut times = thread::scope(|scope| {
            let senders: Vec<_> =
                (0..SENDERS).map(|first| scope.spawn(move || send(first))).collect();
            senders
                .into_iter()
                .flat_map(|sender| sender.join().expect("it ends"))
                .collect::<Vec<_>>()
        });
        times.sort();
        figures::count(&format!("latency_{of}_median_us"), times[times.len() / 2].as_micros());
        times[times.len() / 2]
    });
    Aim::AtMost(3.0).report(
        "latency of a decision to that of a private record",
        decided.div_duration_f64(note),
    );
}

/// Waits without the usual limit of time, which is too short for these sizes.
fn time_until_ready(cluster: &mut Cluster, node: usize) -> Duration {
    let began = Instant::now();
    cluster.start_node(node);
    while !cluster.is_ready(node) {
        assert!(began.elapsed() < 20 * PATIENCE, "{:?}", cluster.ask_health(node, "/readyz"));
        thread::sleep(Duration::from_millis(50));
    }
    began.elapsed()
}

/// The time includes the blocks and the index.
#[test]
fn wiped_node_fetches_its_private_records() {
    let mut cluster = start(4, &["/seller", "/buyer"]);
    let loaded = load(&cluster, 0..100_000);
    cluster.wait_agreed();
    cluster.kill_node(0);
    // Only the vote log stays: without it, the node would wait for two more blocks.
    for entry in fs::read_dir(cluster.node(0).join("data"))
        .expect("a directory")
        .map(|entry| entry.expect("an entry"))
    {
        if !entry.file_name().to_string_lossy().starts_with("signer-") {
            fs::remove_dir_all(entry.path())
                .or_else(|_| fs::remove_file(entry.path()))
                .expect("removed");
        }
    }
    let fetched = time_until_ready(&mut cluster, 0);
    expect(&cluster, "admin", "private missing", 0, &["lacks nothing"]);
    figures::time("recovery_load", loaded);
    figures::time("recovery_fetch", fetched);
    Aim::AtLeast(1.0).report(
        "rate of fetching private records to that of loading",
        loaded.div_duration_f64(fetched),
    );
    figures::count("recovery_peak_mib", cluster.peak_memory(0));
}

#[test]
fn node_with_a_million_private_records_restarts() {
    let mut cluster = start(1, &["/seller"]);
    for sheet in 0..10 {
        load(&cluster, sheet * 100_000..(sheet + 1) * 100_000);
    }
    cluster.kill_node(0);
    let took = time_until_ready(&mut cluster, 0);
    report_time("restart with a million private records", took, Duration::from_secs(10));
    expect(&cluster, "trader", "record show invoice INV-999999", 0, &["999999.50"]);
    MEMORY_MIB.report(
        "peak memory after a restart with private records, MiB",
        cluster.peak_memory(0) as f64,
    );
}
