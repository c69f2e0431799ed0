//! The metrics that `/metrics` shows, as OpenMetrics text. All actors share one struct. Counting never fails and never
//! waits. `node/docs/counters.md` lists the reasons of each counter, and what to do about them.

use std::{sync::atomic::AtomicU64, time::Duration};

use minidlt_config::tls::Validity;
use minidlt_protocol::types::Height;
use minidlt_storage::observer::Observer;
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};

use crate::panic_hook::PANICS;

/// The label of a counter for each reason.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct Reason {
    pub reason: String,
}

/// A counter for each reason.
pub type ByReason = Family<Reason, Counter<u64, AtomicU64>>;

/// Which certificate: `own`, `ca`, `former_ca` or `peer`. The last one is the first to expire among those of the
/// connected peers.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct Certificate {
    pub certificate: &'static str,
}

/// The field of an index.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct Field {
    pub field: String,
}

/// The part of a commit: `execute`, `state` (updating the state tree) or `write`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct Part {
    pub part: &'static str,
}

#[derive(Debug)]
pub struct Metrics {
    pub registry: Registry,
    pub height: Gauge,
    pub round: Gauge,
    pub peers_connected: Gauge,
    pub forks: Gauge,
    pub voting: Gauge,
    pub validator: Gauge,
    /// How many blocks other nodes have and this one lacks.
    pub blocks_behind: Gauge,
    /// The height that the index has reached: for what every node indexes, and for each field that the operator chose.
    pub indexed_height: Gauge,
    pub index_height: Family<Field, Gauge>,
    pub mempool_transactions: Gauge,
    pub mempool_bytes: Gauge,
    /// When each certificate expires, in seconds since 1970.
    pub certificate_expires: Family<Certificate, Gauge>,
    pub transactions_committed: Counter,
    /// Committed transactions that failed: calls of contracts, and changes that were no longer possible.
    pub transactions_failed: Counter,
    /// In seconds.
    pub commit_cpu: Family<Part, Counter<f64, AtomicU64>>,
    pub transactions_dumped: Counter,
    pub blocks_fetched: Counter,
    /// Endorsements that this node gave.
    pub endorsements_given: Counter,
    /// Transactions for which this node collects endorsements.
    pub endorsements_collecting: Gauge,
    /// Endorsements that this node got from other nodes.
    pub endorsements_collected: Counter,
    /// Transactions that this node was asked to endorse and did not.
    pub endorsements_refused: ByReason,
    /// Contents of private records that this node must still get.
    pub private_lacking: Gauge,
    pub submissions_refused: ByReason,
    pub messages_refused: ByReason,
    /// Connections with other nodes that did not become a session.
    pub connections_refused: ByReason,
    pub sessions_ended: ByReason,
    pub frames_dropped: ByReason,
    pub requests_refused: ByReason,
}

impl Metrics {
    pub fn new() -> Self {
        let mut metrics = Self {
            registry: Registry::with_prefix("minidlt"),
            height: Gauge::default(),
            round: Gauge::default(),
            peers_connected: Gauge::default(),
            forks: Gauge::default(),
            voting: Gauge::default(),
            validator: Gauge::default(),
            blocks_behind: Gauge::default(),
            indexed_height: Gauge::default(),
            index_height: Family::default(),
            mempool_transactions: Gauge::default(),
            mempool_bytes: Gauge::default(),
            certificate_expires: Family::default(),
            transactions_committed: Counter::default(),
            transactions_failed: Counter::default(),
            commit_cpu: Family::default(),
            transactions_dumped: Counter::default(),
            blocks_fetched: Counter::default(),
            endorsements_given: Counter::default(),
            endorsements_collecting: Gauge::default(),
            endorsements_collected: Counter::default(),
            endorsements_refused: ByReason::default(),
            private_lacking: Gauge::default(),
            submissions_refused: ByReason::default(),
            messages_refused: ByReason::default(),
            connections_refused: ByReason::default(),
            sessions_ended: ByReason::default(),
            frames_dropped: ByReason::default(),
            requests_refused: ByReason::default(),
        };
        metrics.register();
        metrics
    }

    fn register(&mut self) {
        let registry = &mut self.registry;
        registry.register("height", "Height of the last committed block", self.height.clone());
        registry.register("round", "Round of the height being agreed on", self.round.clone());
        registry.register("peers_connected", "Other nodes connected", self.peers_connected.clone());
        registry.register("forks", "1 where two certified blocks of one height were seen", self.forks.clone());
        registry.register("voting", "1 while this node may propose and vote", self.voting.clone());
        registry.register("validator", "1 while the ledger has this node among the validators", self.validator.clone());
        registry.register(
            "blocks_behind",
            "Blocks that other nodes have and this one lacks",
            self.blocks_behind.clone(),
        );
        let (indexed, index) = (self.indexed_height.clone(), self.index_height.clone());
        registry.register(
            "indexed_height",
            "Height up to which transactions are found by who made them, and when",
            indexed,
        );
        registry.register("index_height", "Height up to which the index of a field is made", index);
        registry.register("mempool_transactions", "Transactions waiting", self.mempool_transactions.clone());
        registry.register("mempool_bytes", "Bytes of transactions waiting", self.mempool_bytes.clone());
        let expires = self.certificate_expires.clone();
        registry.register("certificate_expires_seconds", "When a certificate runs out, since 1970", expires);
        let committed = self.transactions_committed.clone();
        registry.register("transactions_committed", "Transactions committed since start", committed);
        let failed = self.transactions_failed.clone();
        registry.register("transactions_failed", "Committed transactions that failed, since start", failed);
        registry.register("commit_cpu_seconds", "CPU time that commits took, by part", self.commit_cpu.clone());
        let dumped = self.transactions_dumped.clone();
        registry.register("transactions_dumped", "Transactions that expired without being committed", dumped);
        registry.register("blocks_fetched", "Blocks got from other nodes when behind", self.blocks_fetched.clone());
        let (given, collected) = (self.endorsements_given.clone(), self.endorsements_collected.clone());
        registry.register("endorsements_given", "Endorsements that this node gave", given);
        registry.register("endorsements_collected", "Endorsements of other nodes that this node got", collected);
        let collecting = self.endorsements_collecting.clone();
        registry.register("endorsements_collecting", "Transactions being endorsed by others for this node", collecting);
        let lacking = "Contents of private records that this node must still get, at most 10,000";
        registry.register("private_lacking", lacking, self.private_lacking.clone());
        registry.register("panics", "Faults of the program that ended a request or a connection", PANICS.clone());
        let by_reason = [
            ("endorsements_refused", "What this node was to endorse and did not", &self.endorsements_refused),
            ("submissions_refused", "Transactions refused", &self.submissions_refused),
            ("messages_refused", "Messages of other nodes refused", &self.messages_refused),
            ("connections_refused", "Connections that became no session", &self.connections_refused),
            ("sessions_ended", "Sessions with other nodes that ended", &self.sessions_ended),
            ("frames_dropped", "Outgoing frames dropped, their queue being full", &self.frames_dropped),
            ("requests_refused", "API requests refused", &self.requests_refused),
        ];
        for (name, help, family) in by_reason {
            registry.register(name, help, family.clone());
        }
    }
}

impl Default for Metrics {
    fn default() -> Self {
        Self::new()
    }
}

/// Adds one to the counter of `reason`.
pub fn count(family: &ByReason, reason: &str) {
    family.get_or_create(&Reason { reason: reason.to_owned() }).inc();
}

impl Observer for Metrics {
    fn commit_took(&self, part: &'static str, cpu: Duration) {
        self.commit_cpu.get_or_create(&Part { part }).inc_by(cpu.as_secs_f64());
    }

    fn failed(&self, transactions: usize) {
        self.transactions_failed.inc_by(transactions as u64);
    }

    fn indexed(&self, height: Height) {
        set(&self.indexed_height, height);
    }

    fn field_indexed(&self, field: &str, height: Height) {
        set(&self.index_height.get_or_create(&Field { field: field.to_owned() }), height);
    }
}

fn set(gauge: &Gauge, height: Height) {
    gauge.set(i64::try_from(height.get()).unwrap_or(i64::MAX));
}

/// Shows when a certificate expires. If there is none, the value is removed.
pub fn certificate_gauge(metrics: &Metrics, certificate: &'static str, validity: Option<Validity>) {
    let (family, label) = (&metrics.certificate_expires, Certificate { certificate });
    match validity {
        Some(validity) => {
            family.get_or_create(&label).set(validity.seconds());
        }
        None => {
            family.remove(&label);
        }
    }
}
