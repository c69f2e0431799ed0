//! The result of a bench, as flat keys with their units in their names.

use std::{fmt, path::Path, time::Duration};

use minidlt_protocol::vote::ConsensusMode;
use serde_json::{Value, json};

use super::{
    counters::Counters,
    load::{Measurement, UsageSamples},
    plan::Plan,
    sample::Outcome,
    statistics::{percentile, ratio},
    throughput::Throughput,
};

/// Longer keys widen their column.
const KEY_WIDTH: usize = 28;

/// The keys of the summary, of any kind of load.
const SUMMARY: [&str; 11] = [
    "nodes",
    "trades",
    "duration_s",
    "trades_per_s",
    "peak_memory_mib",
    "committed_per_s",
    "records_per_s",
    "latency_p50_ms",
    "latency_p99_ms",
    "probe_p99_ms",
    "nothing_committed",
];

/// What is known before the load.
pub struct Facts<'a> {
    pub consensus: ConsensusMode,
    pub nodes: usize,
    /// The number of nodes that do not run.
    pub down: usize,
    pub cores: usize,
    pub verify_time: Duration,
    pub bound_per_s: f64,
    pub plan: &'a Plan,
    /// Signatures of a transaction, on average.
    pub signatures: f64,
}

/// Keys and values, in the order they are shown.
pub struct Report(Vec<(String, Value)>);

impl Report {
    /// The keys with which every report begins.
    pub(super) fn begin(program: Option<&Path>) -> Self {
        let mut report = Self(Vec::new());
        report.add("version", json!(env!("CARGO_PKG_VERSION")));
        if let Some(program) = program {
            report.add("program_of_nodes", json!(program.to_string_lossy()));
        }
        report
    }

    pub fn new(facts: &Facts<'_>, measured: &Measurement) -> Self {
        let mut report = Self::begin(facts.plan.program.as_deref());
        report.add("nodes", json!(facts.nodes));
        report.add("down", json!(facts.down));
        report.add("consensus", json!(facts.consensus));
        report.add("delay_ms", json!(facts.plan.delay.unwrap_or_default().as_millis() as u64));
        report.add("cores", json!(facts.cores));
        report.add(
            "load",
            json!(if facts.plan.rate_per_s.is_some() { "open-loop" } else { "closed-loop" }),
        );
        report.add("duration_s", rounded((measured.to - measured.from).as_secs_f64()));
        report.add("rate_per_s", facts.plan.rate_per_s.map_or(Value::Null, rounded));
        let Plan { records_per_transaction: records, contract, .. } = facts.plan;
        report.add("contract", json!(contract.as_ref().map(|contract| &contract.name)));
        report.add("records_per_transaction", json!(if contract.is_some() { 0 } else { *records }));
        let keyed = facts.plan.keyed;
        report.add(
            "record_keys",
            json!(keyed.map(|keyed| if keyed.random_keys { "random" } else { "counted" })),
        );
        report.add("filled_records", json!(keyed.map_or(0, |keyed| keyed.fill)));
        report.add("checks", json!(keyed.is_some_and(|keyed| keyed.checks)));
        report.add("private", json!(keyed.is_some_and(|keyed| keyed.private)));
        report.add("accounts", json!(keyed.and_then(|keyed| keyed.accounts)));
        report.add("dated", json!(keyed.is_some_and(|keyed| keyed.dated)));
        report.add("busy_account", json!(keyed.is_some_and(|keyed| keyed.busy_account)));
        report.add("keys", json!(facts.plan.keys.to_string()));
        report.add("signatures_per_transaction", rounded(facts.signatures));
        report.add("verify_us", rounded(facts.verify_time.as_secs_f64() * 1e6));
        report.add("bound_per_s", rounded(facts.bound_per_s));
        report.add_counts(facts, measured);
        report.add_times("latency", measured.latencies());
        report.add_requests(measured);
        report.add_blocks(measured);
        report.add_commits(measured);
        report.add_usage(measured);
        report
    }

    /// Names the build of the program that measured, after its version.
    pub fn add_build(&mut self, build: &str) {
        self.0.insert(1, ("build".into(), json!(build)));
    }

    pub(super) fn add(&mut self, key: impl Into<String>, value: Value) {
        self.0.push((key.into(), value));
    }

    /// Counts are of the transactions scheduled in the measured time. For rates, see
    /// [`Throughput`].
    fn add_counts(&mut self, facts: &Facts<'_>, measured: &Measurement) {
        let scheduled = || measured.sent.iter().filter(|sent| measured.includes(sent.from));
        let count_of =
            |outcome: fn(Outcome) -> bool| scheduled().filter(|sent| outcome(sent.outcome)).count();
        self.add("submitted", json!(scheduled().count()));
        self.add("committed", json!(count_of(|outcome| matches!(outcome, Outcome::Committed(_)))));
        self.add("refused", json!(count_of(|outcome| outcome == Outcome::Refused)));
        self.add("unanswered", json!(count_of(|outcome| outcome == Outcome::Unanswered)));
        self.add("pending_at_end", json!(count_of(|outcome| outcome == Outcome::UnderWay)));
        let throughput = Throughput::of(measured, facts.plan.rate_per_s);
        let committed_per_s = throughput.per_s;
        self.add("committed_per_s", rounded(committed_per_s));
        let records =
            if facts.plan.contract.is_some() { 0 } else { facts.plan.records_per_transaction };
        self.add("records_per_s", rounded(committed_per_s * records as f64));
        self.add("ratio", rounded(ratio(committed_per_s, facts.bound_per_s)));
        self.add("too_short", json!(throughput.needed_duration.is_some()));
        self.add("ran_out_of_transactions", json!(measured.ran_out));
        measured.why_idle().iter().for_each(|why| self.add("nothing_committed", json!(why)));
    }

    /// Only some loads have these.
    fn add_requests(&mut self, measured: &Measurement) {
        let [by_key, links] = [&measured.reads.by_key, &measured.reads.links]
            .map(|times| Some(times).filter(|times| !times.is_empty()));
        for (what, times) in
            [("probe", measured.probes.as_ref()), ("read", by_key), ("links", links)]
        {
            if let Some(times) = times {
                self.add(format!("{what}_count"), json!(times.len()));
                self.add_times(what, times.clone());
            }
        }
    }

    fn add_times(&mut self, what: &str, mut times: Vec<Duration>) {
        times.sort_unstable();
        for (name, percent) in [("p50", 50.0), ("p90", 90.0), ("p99", 99.0), ("max", 100.0)] {
            let value = percentile(&times, percent).map(|time| rounded(time.as_secs_f64() * 1e3));
            self.add(format!("{what}_{name}_ms"), value.unwrap_or_default());
        }
    }

    fn add_blocks(&mut self, measured: &Measurement) {
        let count = measured.blocks.len() as f64;
        let transactions: usize = measured.blocks.iter().map(|block| block.transactions).sum();
        let bytes: usize = measured.blocks.iter().map(|block| block.bytes).sum();
        self.add("block_count", json!(measured.blocks.len()));
        self.add("block_transactions_mean", rounded(ratio(transactions as f64, count)));
        self.add("block_bytes_mean", rounded(ratio(bytes as f64, count)));
    }

    /// CPU time of a node's `Store` for each transaction. Only a throwaway cluster gives it.
    fn add_commits(&mut self, measured: &Measurement) {
        let Some(Counters { committed, failed, execute_s, state_s, write_s }) = measured.counted
        else {
            return;
        };
        self.add("failed", json!(failed / measured.nodes.len() as f64));
        for (name, seconds) in [("execute", execute_s), ("state", state_s), ("write", write_s)] {
            self.add(format!("{name}_cpu_us"), rounded(ratio(seconds * 1e6, committed)));
        }
    }

    fn add_usage(&mut self, measured: &Measurement) {
        for (number, UsageSamples { before, halfway, after }) in measured.nodes.iter().enumerate() {
            self.add(
                format!("node{number}_cpu_seconds"),
                rounded(after.cpu_seconds - before.cpu_seconds),
            );
            self.add(format!("node{number}_peak_memory_mib"), rounded(after.peak_mib));
            self.add(format!("node{number}_rss_mib_at_warmup"), rounded(before.rss_mib));
            self.add(format!("node{number}_rss_mib_halfway"), rounded(halfway.rss_mib));
            self.add(format!("node{number}_rss_mib_at_end"), rounded(after.rss_mib));
        }
        let UsageSamples { before, after, .. } = measured.client;
        self.add("client_cpu_seconds", rounded(after.cpu_seconds - before.cpu_seconds));
    }

    /// The few figures that answer how fast it was.
    pub fn summary(&self) -> Self {
        Self(self.0.iter().filter(|(key, _)| SUMMARY.contains(&key.as_str())).cloned().collect())
    }

    /// A JSON object, one key a line.
    pub fn to_json(&self) -> String {
        let lines: Vec<String> =
            self.0.iter().map(|(key, value)| format!("  \"{key}\": {value}")).collect();
        format!("{{\n{}\n}}\n", lines.join(",\n"))
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let width = self.0.iter().map(|(key, _)| key.len()).fold(KEY_WIDTH, usize::max);
        self.0.iter().try_for_each(|(key, value)| writeln!(f, "{key:<width$} {value}"))
    }
}

/// Rounds to three decimal places: none of these numbers is more precise.
pub fn rounded(value: f64) -> Value {
    json!((value * 1e3).round() / 1e3)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::{load::BlockSeen, process::Usage, sample::Sample};

    #[test]
    fn run_without_commits_names_its_cause() {
        let at = Duration::from_secs;
        let why = |outcome, complaint: Option<&str>| {
            let sent = vec![Sample { from: at(0), outcome }];
            let complaint = complaint.map(Into::into);
            Measurement { from: at(2), to: at(4), sent, complaint, ..Measurement::default() }
                .why_idle()
        };
        assert_eq!(why(Outcome::Committed(at(3)), Some("full")), None);
        assert!(why(Outcome::Committed(at(4)), None).unwrap().contains("took longer"));
        assert!(why(Outcome::Committed(at(1)), None).unwrap().contains("higher --rate"));
        assert!(why(Outcome::UnderWay, None).unwrap().contains("validators"));
        assert!(why(Outcome::Refused, Some("suspended")).unwrap().ends_with("suspended"));
    }

    #[test]
    fn report_counts_only_the_measured_time() {
        let at = Duration::from_millis;
        let sent = |from, outcome| Sample { from: at(from), outcome };
        let measured = Measurement {
            from: at(1000),
            to: at(3000),
            sent: vec![
                sent(900, Outcome::Committed(at(1100))),
                sent(1000, Outcome::Committed(at(1010))),
                sent(1500, Outcome::Refused),
                sent(2000, Outcome::Committed(at(2030))),
                sent(2990, Outcome::Committed(at(3040))),
                sent(2995, Outcome::UnderWay),
            ],
            blocks: vec![
                BlockSeen { transactions: 3, bytes: 900 },
                BlockSeen { transactions: 0, bytes: 0 },
            ],
            counted: Some(Counters { committed: 2.0, execute_s: 0.0001, ..Counters::default() }),
            nodes: vec![UsageSamples {
                before: Usage { cpu_seconds: 1.0, ..Usage::default() },
                halfway: Usage { rss_mib: 7.0, ..Usage::default() },
                after: Usage { cpu_seconds: 3.5, ..Usage::default() },
            }],
            ..Measurement::default()
        };
        let plan = Plan {
            nodes: 1,
            down: 0,
            keys: Default::default(),
            consensus: ConsensusMode::Bft,
            duration: at(2000),
            delay: None,
            program: None,
            rate_per_s: None,
            records_per_transaction: 10,
            network: None,
            contract: None,
            keyed: None,
            probe: false,
        };
        let facts = Facts {
            consensus: ConsensusMode::Bft,
            nodes: 1,
            down: 0,
            cores: 2,
            verify_time: Duration::from_micros(40),
            bound_per_s: 3.0,
            plan: &plan,
            signatures: 1.0,
        };
        let report: Value =
            serde_json::from_str(&Report::new(&facts, &measured).to_json()).unwrap();
        for (key, expected) in [
            ("submitted", json!(5)),
            ("committed", json!(3)),
            ("refused", json!(1)),
            ("pending_at_end", json!(1)),
            ("committed_per_s", json!(1.5)),
            ("records_per_s", json!(15.0)),
            ("ratio", json!(0.5)),
            ("latency_p50_ms", json!(30.0)),
            ("latency_max_ms", json!(50.0)),
            ("block_count", json!(2)),
            ("block_transactions_mean", json!(1.5)),
            ("node0_cpu_seconds", json!(2.5)),
            ("node0_rss_mib_halfway", json!(7.0)),
            ("rate_per_s", Value::Null),
            ("verify_us", json!(40.0)),
            ("execute_cpu_us", json!(50.0)),
            ("failed", json!(0.0)),
        ] {
            assert_eq!(report[key], expected, "{key}");
        }
    }
}
