//! A baseline for moves: the same transfers in one PostgreSQL server, with synchronous commits.

use std::fs;

use minidlt_integration::{Postgres, figures::Aim, run};

use crate::bench::{bench, figure};

const SECONDS: u32 = 6;
/// Clients, and the transfers in each transaction. A block has about as many as the last.
const BATCHES: [(usize, usize); 3] = [(1, 100), (4, 100), (2, 1_000)];

/// Transfers in a second, and in a second of the server's processor time.
fn in_postgres(server: &Postgres, spread: usize, (clients, batch): (usize, usize)) -> [f64; 2] {
    server.query(include_str!("transfers.sql"));
    server.administer("checkpoint");
    let script = tempfile::NamedTempFile::new().expect("a file");
    fs::write(&script, format!("select transfer({batch}, {spread})")).expect("written");
    let before = server.cpu_seconds();
    let flags =
        format!("--no-vacuum --protocol prepared --time {SECONDS} --client {clients} --file");
    run(server.pgbench().args(flags.split(' ')).arg(script.path()));
    let cpu = server.cpu_seconds() - before;
    assert_eq!(
        server.query(
            "select avg(balance) = 100000000000 and min(balance) < max(balance) from accounts"
        ),
        "t"
    );
    let count: f64 = server.query("select count(*) from transfers").parse().expect("a number");
    [count / f64::from(SECONDS), count / cpu]
}

fn in_ledger(nodes: &str, flags: &[&str]) -> [f64; 2] {
    let flags = [
        &["--keys", "ed25519", "--moves", "--records-per-transaction", "100", "--nodes", nodes],
        flags,
    ]
    .concat();
    let figures = bench("moves", &format!("{SECONDS}s"), &flags);
    assert_eq!(figures["failed"], 0.0);
    let rate = figure(&figures, "records_per_s");
    [rate, rate * f64::from(SECONDS) / figure(&figures, "node0_cpu_seconds")]
}

#[test]
fn moves_take_at_most_four_times_the_processor_time_of_postgresql() {
    let mut server = Postgres::start();
    for setting in ["shared_buffers = '1GB'", "max_wal_size = '8GB'", "jit = off"] {
        server.administer(&format!("alter system set {setting}"));
    }
    server.kill();
    server.resume();
    for (accounts, spread, flags) in [("uniform", 1_000, &[][..]), ("busy", 1, &["--busy-account"])]
    {
        let theirs = BATCHES.map(|batches| in_postgres(&server, spread, batches));
        let ours = ["1", "4"].map(|nodes| in_ledger(nodes, flags));
        println!(
            "{accounts}, [a second, a second of CPU]: PostgreSQL with {BATCHES:?} {theirs:.0?}; 1 \
             and 4 nodes {ours:.0?}"
        );
        let ratio = theirs[0][1].max(theirs[1][1]) / ours[1][1];
        Aim::AtMost(4.0)
            .report(&format!("processor time of a move to that in PostgreSQL, {accounts}"), ratio);
    }
}
