//! How fast records reach PostgreSQL: many, beside plain `COPY` of the same rows, and single ones.

use std::time::{Duration, Instant};

use minidlt_integration::{
    Cluster, Foreground, Mode, Postgres,
    figures::{self, Aim},
    program, run, until,
};

const TABLES: [&str; 3] = ["ledger_blocks", "ledger_transactions", "ledger_records"];

#[test]
fn mirror_is_nearly_as_fast_as_copy_and_has_new_rows_at_once() {
    let mut cluster = Cluster::init_with(1, Mode::Bft, &["--keys", "ed25519"]);
    let server = Postgres::start();
    cluster.start_all();
    let bench = |flags: &str| {
        run(program(&[])
            .arg("bench")
            .args(flags.split(' '))
            .arg("--network")
            .arg(cluster.network()))
    };
    // Each record has a transaction of its own, and so two rows.
    let mut committed = 0;
    while committed < figures::size(50_000, 1_000_000) as u64 {
        let said = bench("--duration 6s");
        committed += said
            .lines()
            .find_map(|line| line.strip_prefix("committed ")?.trim().parse::<u64>().ok())
            .expect("a count");
    }
    until("the node is idle", || {
        cluster.get(0, "/v1/status")["indexes"]["height"] == cluster.height(0)
    });

    let mut command = program(&[]);
    command
        .args(["mirror", "--to", "postgresql:///ledger", "--as"])
        .arg(cluster.user("trader"))
        .envs(server.variables());
    let began = Instant::now();
    let mut mirror = Foreground::start(command);
    mirror.wait_for("has all blocks", Duration::from_secs(600));
    let took = began.elapsed();
    let records = number(&server, "select count(*) from ledger_records");
    let peak_mib = mirror.peak_memory();

    let file = |table: &str| cluster.directory.path().join(table).display().to_string();
    for table in TABLES {
        server.query(&format!("create table plain_{table} (like {table} including all)"));
        server.query(&format!("\\copy {table} to {}", file(table)));
    }
    let began = Instant::now();
    TABLES.iter().for_each(|table| {
        drop(server.query(&format!("\\copy plain_{table} from {}", file(table))))
    });
    let rate = records / took.as_secs_f64();
    let plain = records / began.elapsed().as_secs_f64();
    server.administer("checkpoint");

    let before = cluster.height(0);
    bench("--rate 100 --duration 15s");
    until("it has all", || {
        number(&server, "select max(height) from ledger_blocks") == cluster.height(0) as f64
    });
    // From the time in the header, which is before the commit.
    let delay = "extract(epoch from pg_xact_commit_timestamp(t.xmin) - b.created) * 1000";
    let p99 = format!(
        "select percentile_disc(0.99) within group (order by {delay})
         from ledger_transactions t join ledger_blocks b using (height) where height > {before}"
    );
    let p99 = number(&server, &p99);
    figures::count("records", records);
    figures::count("plain_copy_per_s", plain.round());
    Aim::AtLeast(25_000.0).report("mirrored records a second", rate);
    Aim::AtMost(100.0).report("p99 delay of the mirror, ms", p99);
    Aim::AtMost(200.0).report("peak memory of the mirror, MiB", peak_mib as f64);
}

fn number(server: &Postgres, select: &str) -> f64 {
    server.query(select).parse().expect("a number")
}
