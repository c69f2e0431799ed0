//! `minidlt bench`: measures how fast a cluster is; see [`bench`](mod@bench).

use std::{
    io::Write as _,
    path::{Path, PathBuf},
    time::Duration,
};

use minidlt_client::{block_on, time::parse_duration};
use minidlt_networks::bench::{
    self, Contract, Keyed, Plan, Report,
    day::{DayPlan, Market},
};
use minidlt_protocol::{crypto::KeyKind, limits::MAX_VALIDATORS, types::Name, vote::ConsensusMode};
use thiserror::Error;

use crate::{
    build_kind,
    failure::Failure,
    flags::values::{Consensus, record_count},
    output::write_file,
    say,
};

/// Measure throughput and latency
///
/// Starts a temporary cluster on this machine, unless --network is given.
#[derive(Debug, clap::Args)]
#[command(group(clap::ArgGroup::new("market").multiple(true).conflicts_with_all(NOT_FOR_A_DAY)))]
pub struct Bench {
    /// Measure a settlement day through the real commands: firms report and match trades, and a
    /// depository settles them. It also takes --private, --keys, --program and --json
    #[arg(long, groups = ["series", "market"], help_heading = "Settlement day")]
    day: bool,
    /// Number of trades, at most 200000, which one run of steps can settle
    #[arg(
        long,
        value_name = "N",
        default_value_t = 20_000,
        value_parser = clap::value_parser!(u32).range(1..=200_000)
    )]
    #[arg(group = "market", requires = "day", help_heading = "Settlement day")]
    trades: u32,
    /// Number of firms, from 2 to 30; each has a node, as have the depository and a regulator
    #[arg(
        long,
        value_name = "N",
        default_value_t = 2,
        value_parser = clap::value_parser!(u8).range(2..=30)
    )]
    #[arg(group = "market", requires = "day", help_heading = "Settlement day")]
    firms: u8,
    /// Number of nodes
    #[arg(
        long,
        value_name = "N",
        default_value_t = 4,
        value_parser = node_count,
        help_heading = "Temporary cluster"
    )]
    nodes: usize,
    /// Number of nodes to kill before the measurement
    #[arg(long, value_name = "N", default_value_t = 0, help_heading = "Temporary cluster")]
    down: usize,
    /// Consensus mode
    #[arg(long, value_name = "MODE", default_value = "bft", help_heading = "Temporary cluster")]
    consensus: Consensus,
    /// Signing key algorithm for users and nodes: secp256k1, ed25519 or p256
    #[arg(long, value_name = "KIND", default_value_t, help_heading = "Temporary cluster")]
    keys: KeyKind,
    /// Round-trip delay to add between nodes, in milliseconds
    #[arg(
        long,
        value_name = "MS",
        value_parser = clap::value_parser!(u64).range(1..=1_000),
        help_heading = "Temporary cluster"
    )]
    delay: Option<u64>,
    /// Run the nodes, and the commands of --day, with this executable, such as an earlier release
    #[arg(long, value_name = "FILE", help_heading = "Temporary cluster")]
    program: Option<PathBuf>,
    /// Time to measure after a 2 s warm-up, such as 15s or 5m; at most 24h
    #[arg(
        long,
        value_name = "TIME",
        default_value = "15s",
        value_parser = measured_time,
        help_heading = "Workload"
    )]
    duration: Duration,
    /// Transactions to submit per second [default: as many as possible]
    #[arg(long, value_name = "N", value_parser = rate, help_heading = "Workload")]
    rate: Option<f64>,
    /// Number of records in each transaction
    #[arg(
        long,
        value_name = "N",
        default_value_t = 1,
        value_parser = record_count,
        help_heading = "Workload"
    )]
    records_per_transaction: usize,
    /// Give each record a unique key, such as T1-00000123, and also measure lookups of records and
    /// links
    #[arg(long, group = "series", conflicts_with = "contract", help_heading = "Workload")]
    keyed: bool,
    /// Like --keyed, and each record transfers an amount between the balances of two random
    /// accounts
    #[arg(long, group = "series", conflicts_with = "contract", help_heading = "Workload")]
    moves: bool,
    /// Number of accounts to fund before the measurement, from 2 to 1000000
    #[arg(
        long,
        value_name = "N",
        default_value_t = 1_000,
        value_parser = clap::value_parser!(u32).range(2..=1_000_000)
    )]
    #[arg(
        requires = "moves",
        conflicts_with_all = ["keyed", "contract"],
        help_heading = "Workload"
    )]
    accounts: u32,
    /// Make one account pay or receive in every move
    #[arg(
        long,
        requires = "moves",
        conflicts_with_all = ["keyed", "contract"],
        help_heading = "Workload"
    )]
    busy_account: bool,
    /// Use a dated book with an authority: accounts pay on credit limits, with value dates in the
    /// 30 days before today
    #[arg(
        long,
        requires = "moves",
        conflicts_with_all = ["keyed", "contract"],
        help_heading = "Workload"
    )]
    dated: bool,
    /// Number of keyed records to commit before the measurement
    #[arg(
        long,
        value_name = "N",
        default_value_t = 0,
        requires = "series",
        help_heading = "Workload"
    )]
    fill: u32,
    /// Use random record keys instead of sequential ones
    #[arg(long, requires = "series", help_heading = "Workload")]
    random_keys: bool,
    /// Enable the tally for the record type
    #[arg(long, requires = "series", conflicts_with = "network", help_heading = "Workload")]
    tally: bool,
    /// Give the record type five ordinary checks
    #[arg(long, requires = "series", help_heading = "Workload")]
    checks: bool,
    /// With --day, --keyed or --moves: make the records and books private
    #[arg(long, requires = "series", help_heading = "Workload")]
    private: bool,
    /// Also measure the latency of single records that another user submits during the load
    #[arg(long, help_heading = "Workload")]
    probe: bool,
    /// Call this contract instead of submitting records; requires NAME.wasm and NAME.bench.json
    #[arg(
        long,
        value_name = "NAME",
        conflicts_with = "records_per_transaction",
        help_heading = "Workload"
    )]
    contract: Option<Name>,
    /// Directory that contains the contract's files
    #[arg(
        long,
        value_name = "DIR",
        default_value = "modules",
        requires = "contract",
        help_heading = "Workload"
    )]
    modules: PathBuf,
    /// Print all figures; without it, a terminal gets only a summary
    #[arg(long)]
    all: bool,
    /// Also write all figures to this file, as JSON
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Benchmark the reachable nodes of this running network as the user trader; the transactions
    /// stay on its ledger
    #[arg(
        long,
        value_name = "DIR",
        conflicts_with_all = ["nodes", "down", "consensus", "keys", "delay", "program"]
    )]
    network: Option<PathBuf>,
}

const NOT_FOR_A_DAY: [&str; 18] = [
    "nodes",
    "down",
    "duration",
    "rate",
    "records_per_transaction",
    "keyed",
    "moves",
    "accounts",
    "busy_account",
    "dated",
    "fill",
    "random_keys",
    "tally",
    "checks",
    "probe",
    "contract",
    "modules",
    "network",
];

const LONGEST: Duration = Duration::from_secs(24 * 3600);

fn node_count(text: &str) -> Result<usize, String> {
    let count = text.parse().ok().filter(|count| (1..=MAX_VALIDATORS).contains(count));
    count.ok_or_else(|| format!("expected a number from 1 to {MAX_VALIDATORS}"))
}

fn measured_time(text: &str) -> Result<Duration, String> {
    let duration = parse_duration(text)?;
    let fits = !duration.is_zero() && duration <= LONGEST;
    fits.then_some(duration).ok_or_else(|| "expected more than 0 and at most 24h".into())
}

fn rate(text: &str) -> Result<f64, String> {
    let rate =
        text.parse().ok().filter(|rate: &f64| rate.is_finite() && *rate > 0.0 && *rate <= 1e6);
    rate.ok_or_else(|| "expected a number above 0, at most a million".into())
}

/// Errors that must be found before the bench runs, not after it.
#[derive(Debug, Error)]
enum Unwritable {
    #[error(
        "--json {}: there is no directory {}; create it or use another path",
        file.display(),
        directory.display()
    )]
    NoDirectory { file: PathBuf, directory: PathBuf },
    #[error("--json {}: this is a directory; give a file", .0.display())]
    Directory(PathBuf),
}

#[derive(Debug, Error)]
#[error(
    "--down {down}: these {nodes} nodes tolerate at most {most} down; use more --nodes with bft, \
     or a lower --down"
)]
struct TooManyDown {
    down: usize,
    nodes: usize,
    most: usize,
}

fn check_writable(file: &Path) -> Result<(), Failure> {
    if file.is_dir() {
        return Err(Failure::usage(Unwritable::Directory(file.into())));
    }
    match file.parent() {
        Some(parent) if !parent.as_os_str().is_empty() && !parent.is_dir() => {
            Err(Failure::usage(Unwritable::NoDirectory {
                file: file.into(),
                directory: parent.into(),
            }))
        }
        _ => Ok(()),
    }
}

impl Bench {
    pub fn run(self) -> Result<(), Failure> {
        self.json.as_deref().map_or(Ok(()), check_writable)?;
        let mut report = if self.day { self.measure_day()? } else { self.measure_load()? };
        report.add_build(build_kind::NAME);
        if build_kind::IS_DEVELOPMENT {
            say::warn(format_args!(
                "these figures are those of a development build; to measure, {}",
                build_kind::ADVICE
            ));
        }

        // The result took long to measure, so it is printed even if the file cannot be written.
        let printed = if self.all || !say::is_terminal() {
            write!(say::lines(), "{report}")
        } else {
            writeln!(say::lines(), "{}for all figures, add --all or --json", report.summary())
        };
        if let Some(path) = &self.json {
            write_file(path, report.to_json())?;
        }
        printed.map_err(Failure::from)
    }

    fn program(&self) -> Option<PathBuf> {
        // A bare name would be searched in PATH.
        self.program.as_ref().map(|program| Path::new(".").join(program))
    }

    fn measure_day(&self) -> Result<Report, Failure> {
        let plan = DayPlan {
            market: Market {
                trades: self.trades as usize,
                firms: self.firms.into(),
                private: self.private,
            },
            consensus: self.consensus.into(),
            keys: self.keys,
            delay: self.delay.map(Duration::from_millis),
            program: self.program(),
        };
        Ok(block_on(bench::run_day(plan, &say::notices()))?)
    }

    fn measure_load(&self) -> Result<Report, Failure> {
        let &Self { nodes, down, .. } = self;
        let mode = ConsensusMode::from(self.consensus);
        let most = nodes - mode.quorum(nodes);
        if down > most {
            return Err(Failure::usage(TooManyDown { down, nodes, most }));
        }
        let contract =
            self.contract.clone().map(|name| Contract::read(name, &self.modules)).transpose()?;
        let plan = Plan {
            nodes,
            down,
            consensus: mode,
            keys: self.keys,
            delay: self.delay.map(Duration::from_millis),
            program: self.program(),
            duration: self.duration,
            rate_per_s: self.rate,
            records_per_transaction: self.records_per_transaction,
            network: self.network.clone(),
            probe: self.probe,
            contract,
            keyed: (self.keyed || self.moves).then_some(Keyed {
                fill: self.fill as usize,
                random_keys: self.random_keys,
                tally: self.tally,
                checks: self.checks,
                private: self.private,
                accounts: self.moves.then_some(self.accounts as usize),
                busy_account: self.busy_account,
                dated: self.dated,
            }),
        };
        Ok(block_on(bench::run(plan, &say::notices()))?)
    }
}
