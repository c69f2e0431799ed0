//! The latency of queries while the cluster commits. One of four nodes gets 100 queries a second.
//!
//! By default there are 20,000 transactions. With `TEST_LONG=1` there are 1,000,000, which take
//! some minutes to submit.

use std::{
    fmt::Write as _,
    fs,
    thread::{self, sleep},
    time::{Duration, Instant},
};

use minidlt_integration::{Client, Cluster, Load, Mode, Plan, Random, figures, program, run};
use serde_json::{Value, json};

const NODES: usize = 4;
/// Connections that send queries. Each has its own thread.
const CLIENTS: usize = 4;
const PER_SECOND: u32 = 100;
const ASKED: usize = 2_000;
const WAIT: Duration = Duration::from_secs(30);
/// Number of different values in the field `ISIN`. A query for one of them matches a thousandth of
/// all transactions.
const ISINS: usize = 1_000;

/// The aim for the 99th percentile.
const AIM: Duration = Duration::from_millis(10);
/// Kinds of queries, each with its multiple of the aim. A query for two fields reads the index of
/// both.
const KINDS: [(&str, u32); 5] =
    [("value", 1), ("newest", 1), ("range", 1), ("two", 2), ("author", 1)];

fn submit(cluster: &Cluster, transactions: usize, random: &mut Random) {
    let file = cluster.directory.path().join("trades.csv");
    let mut text = String::from("ISIN,price,volume,seller,buyer\n");
    for number in 0..transactions {
        let isin = random.below(ISINS);
        let seller = random.below(40);
        let buyer = random.below(40);
        writeln!(text, "XX{isin:010},{}.5,{number},Seller {seller},Buyer {buyer}", number % 500)
            .expect("in memory");
    }
    fs::write(&file, text).expect("written");
    let started = Instant::now();
    run(program(&[]).args(["submit", "--wait", "--as"]).arg(cluster.user("trader")).arg(file));
    println!("{transactions} transactions committed in {:?}", started.elapsed());
}

/// Returns a query of this kind with random values.
fn question(kind: &str, random: &mut Random, transactions: usize) -> String {
    let isin = random.below(ISINS);
    match kind {
        "value" => format!("where=ISIN:eq:XX{isin:010}"),
        "newest" => format!("where=ISIN:eq:XX{isin:010}&order=desc"),
        "two" => {
            format!("where=ISIN:eq:XX{isin:010}&where=seller:eq:Seller%20{}", random.below(40))
        }
        "range" => {
            let from = random.below(transactions - 100);
            format!("where=volume:ge:{from}&where=volume:lt:{}", from + 100)
        }
        _ => format!("author=trader%40Org01&order=desc&from={}", 1 + random.below(5)),
    }
}

/// Sends queries at fixed times, even if earlier answers are late. Returns the times from when each
/// query was due until its answer.
fn ask(
    cluster: &Cluster,
    kind: &'static str,
    random: &mut Random,
    transactions: usize,
) -> Vec<Duration> {
    let every = Duration::from_secs(1) * CLIENTS as u32 / PER_SECOND;
    // All clients connect before the first query is due, so that connecting is not measured.
    let connect = |_| {
        let mut connection = Client::new(cluster, 0, "trader");
        connection
            .request("GET /v1/transactions?limit=1 HTTP/1.1\r\n", &[], WAIT)
            .expect("an answer");
        connection
    };
    let connections: Vec<Client> = (0..CLIENTS).map(connect).collect();
    let started = Instant::now();
    let threads: Vec<_> = connections
        .into_iter()
        .enumerate()
        .map(|(client, mut connection)| {
            let questions: Vec<String> =
                (0..ASKED / CLIENTS).map(|_| question(kind, random, transactions)).collect();
            thread::spawn(move || {
                let mut took = Vec::new();
                for (at, question) in questions.into_iter().enumerate() {
                    let due = started + every * at as u32 + every / CLIENTS as u32 * client as u32;
                    sleep(due.saturating_duration_since(Instant::now()));
                    let head = format!("GET /v1/transactions?{question} HTTP/1.1\r\n");
                    let (status, answer) = connection.request(&head, &[], WAIT).expect("an answer");
                    took.push(due.elapsed());
                    let answer: Value = serde_json::from_str(&answer).expect("JSON");
                    assert!(status == 200 && answer["partial"] == false, "{question}: {answer}");
                }
                took
            })
        })
        .collect();
    let mut took: Vec<Duration> =
        threads.into_iter().flat_map(|thread| thread.join().expect("it asks")).collect();
    took.sort_unstable();
    took
}

#[test]
fn queries_are_answered_in_time_while_the_cluster_commits() {
    let transactions = figures::size(20_000, 1_000_000);
    let mut random = Random::seeded();
    let mut cluster = Cluster::init(NODES, Mode::Bft);
    (0..NODES).for_each(|node| cluster.configure(node, "indexes: [ISIN, seller, volume]\n"));
    cluster.start_all();
    submit(&cluster, transactions, &mut random);
    cluster.wait_agreed();
    let load = Load::start(&cluster, Plan { per_second: PER_SECOND, ..Plan::default() });
    let mut measure_p99 = |kind| {
        let before = load.known();
        let took = ask(&cluster, kind, &mut random, transactions);
        let at = |part: usize| took[(took.len() - 1) * part / 1_000];
        let committed = load.known() - before;
        println!(
            "{kind}: {} answers over {transactions} transactions, {PER_SECOND} a second: p50 {:?}, \
             p90 {:?}, p99 {:?}, most {:?}; {committed} transactions committed meanwhile",
            took.len(),
            at(500),
            at(900),
            at(990),
            at(1_000)
        );
        assert!(committed > 0);
        at(990)
    };
    // The first queries have no aim, because the databases still compact what the load wrote.
    measure_p99("value");
    for (kind, times) in KINDS {
        let p99 = measure_p99(kind);
        figures::report_time(&format!("p99 of the query `{kind}`"), p99, AIM * times);
    }
    load.finish();
    // A query for a field without an index is refused, since it would have to read too many
    // transactions.
    let mut connection = Client::new(&cluster, 0, "trader");
    let head = "GET /v1/transactions?where=buyer:eq:Buyer%201 HTTP/1.1\r\n";
    let (status, answer) = connection.request(head, &[], WAIT).expect("an answer");
    let answer: Value = serde_json::from_str(&answer).expect("JSON");
    assert_eq!((status, &answer["fields"]), (409, &json!(["buyer"])), "{answer}");
}
