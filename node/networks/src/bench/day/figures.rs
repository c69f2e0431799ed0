//! What the processes of a day have used, and its keys in the report.

use std::time::Instant;

use serde_json::json;

use super::market::Market;
use crate::bench::{
    cluster::Cluster,
    process::{Usage, children_cpu_seconds},
    report::{Report, rounded},
    statistics::ratio,
};

/// What all processes had used at one moment.
#[derive(Clone)]
pub struct Snapshot {
    pub at: Instant,
    nodes: Vec<Usage>,
    commands_cpu_seconds: f64,
}

impl Snapshot {
    pub fn of(cluster: &Cluster) -> Self {
        let nodes = cluster.processes().iter().map(|process| Usage::of(process.id)).collect();
        Self { at: Instant::now(), nodes, commands_cpu_seconds: children_cpu_seconds() }
    }

    pub fn cpu_seconds(&self) -> f64 {
        self.commands_cpu_seconds + self.nodes.iter().map(|node| node.cpu_seconds).sum::<f64>()
    }
}

/// A phase, or the tail.
pub struct Period {
    pub name: &'static str,
    pub start: Snapshot,
    pub end: Snapshot,
    /// `None` if no command ran.
    pub commands_peak_mib: Option<f64>,
}

impl Period {
    pub fn seconds(&self) -> f64 {
        (self.end.at - self.start.at).as_secs_f64()
    }

    fn add_usage(&self, report: &mut Report, nodes: &[String]) {
        let Self { name, start, end, .. } = self;
        if let Some(peak_mib) = self.commands_peak_mib {
            let cpu_seconds = end.commands_cpu_seconds - start.commands_cpu_seconds;
            report.add(format!("{name}_client_peak_memory_mib"), rounded(peak_mib));
            report.add(format!("{name}_client_cpu_seconds"), rounded(cpu_seconds));
        }
        for (at, node) in nodes.iter().enumerate() {
            let cpu_seconds = end.nodes[at].cpu_seconds - start.nodes[at].cpu_seconds;
            report.add(format!("{name}_{node}_cpu_seconds"), rounded(cpu_seconds));
        }
    }
}

/// The totals come last, where a terminal shows them.
pub fn add_figures(report: &mut Report, market: &Market, phases: &[Period], tail: &Period) {
    let periods = || phases.iter().chain([tail]);
    let nodes: Vec<_> = market.organisations().iter().map(|name| name.to_lowercase()).collect();
    report.add("firms", json!(market.firms));
    report.add("trades", json!(market.trades));
    report.add("private", json!(market.private));
    for period in periods() {
        period.add_usage(report, &nodes);
    }
    let mut peak_mib =
        phases.iter().filter_map(|phase| phase.commands_peak_mib).fold(0.0, f64::max);
    for (node, usage) in nodes.iter().zip(&tail.end.nodes) {
        report.add(format!("{node}_peak_memory_mib"), rounded(usage.peak_mib));
        peak_mib = peak_mib.max(usage.peak_mib);
    }
    report.add("peak_memory_mib", rounded(peak_mib));
    let cpu_seconds =
        periods().map(|period| period.end.cpu_seconds() - period.start.cpu_seconds()).sum();
    report.add("cpu_seconds", rounded(cpu_seconds));
    for period in periods() {
        report.add(format!("{}_s", period.name), rounded(period.seconds()));
    }
    let seconds = phases.iter().map(Period::seconds).sum();
    report.add("duration_s", rounded(seconds));
    report.add("trades_per_s", rounded(ratio(market.trades as f64, seconds)));
}
