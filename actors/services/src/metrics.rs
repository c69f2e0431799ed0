//! The metrics that `/metrics` shows, as OpenMetrics text. All actors share one struct. Counting
//! never fails and never waits.
//!
//! A reason is declared where it is counted: as a constant, or as an enum with a method that names
//! its variants. Its comment says `Counted in` and the counter. `node/docs/reference/metrics.md` is
//! made from these comments.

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

/// Counted in `messages_refused`: a node asks for more while its earlier questions wait.
pub const ASKED_TOO_SOON: &str = "asked-too-soon";
/// Counted in `messages_refused`: one message held more transactions than it may. Its sender runs
/// another version, or lies: ask its operator.
pub const TOO_MANY_TRANSACTIONS: &str = "too-many-transactions";
/// Counted in `frames_dropped`: this node is at its limit. Use a faster disk or machine, or submit
/// less.
pub const SIGNER_FULL: &str = "signer-full";

/// The label of a counter for each reason.
#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct Reason {
    pub reason: String,
}

/// A counter for each reason.
pub type ByReason = Family<Reason, Counter<u64, AtomicU64>>;

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct Certificate {
    pub certificate: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct Field {
    pub field: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct Part {
    pub part: &'static str,
}

/// Registers each field under its name, with its comment as the help.
macro_rules! metrics {
    (pub struct Metrics { $($(#[doc = $help:literal])+ pub $name:ident: $kind:ty,)+ }) => {
        #[derive(Debug)]
        pub struct Metrics {
            pub registry: Registry,
            $($(#[doc = $help])+ pub $name: $kind,)+
        }

        impl Metrics {
            pub fn new() -> Self {
                let mut metrics = Self { registry: Registry::with_prefix("minidlt"), $($name: Default::default(),)+ };
                metrics.panics = PANICS.clone();
                metrics.show_alerting_reasons();
                $(
                    // The registry adds a full stop.
                    let help = concat!($($help),+).trim().trim_end_matches('.');
                    metrics.registry.register(stringify!($name), help, metrics.$name.clone());
                )+
                metrics
            }
        }
    };
}

metrics! {
    pub struct Metrics {
        /// The height of the last committed block.
        pub height: Gauge,
        /// The round of the height that is being decided; above 0 if earlier rounds ended without a
        /// decision.
        pub round: Gauge,
        /// How many other nodes are in good standing, and so should be connected.
        pub peers: Gauge,
        /// How many other nodes are connected.
        pub peers_connected: Gauge,
        /// 1 if the node has seen two certified blocks of one height.
        pub forks: Gauge,
        /// 1 while this node votes; always 0 if it is no validator.
        pub voting: Gauge,
        /// 1 while the ledger has this node among the validators.
        pub validator: Gauge,
        /// How many blocks other nodes have and this one lacks.
        pub blocks_behind: Gauge,
        /// The height up to which transactions are found by what every node indexes, such as author
        /// and time.
        pub indexed_height: Gauge,
        /// The same for each field in the setting `indexes`.
        pub index_height: Family<Field, Gauge>,
        /// The height up to which old versions of the state are pruned. It follows the head by
        /// twice `prune_after_seconds` at most, unless the node is busy. It stands still with
        /// `never`, and before rules 3.
        pub pruned_height: Gauge,
        /// Transactions that wait for a block.
        pub mempool_transactions: Gauge,
        /// Bytes of transactions that wait for a block.
        pub mempool_bytes: Gauge,
        /// Bytes that the node can still write to the disk of its data directory.
        pub disk_free_bytes: Gauge,
        /// The size of that disk.
        pub disk_total_bytes: Gauge,
        /// 1 while less than 10% of that disk, or less than 2 GiB, is free.
        pub disk_short: Gauge,
        /// What the data directory takes of the disk, with the backups in it.
        pub data_bytes: Gauge,
        /// When a certificate ends, in seconds since 1970: `own`, `ca` (of this organisation),
        /// `former_ca` (while it is trusted), `sign_in` (of the setting `sign_in.certificate`), or
        /// `peer` (the first to end among the connected peers).
        pub certificate_expires_seconds: Family<Certificate, Gauge>,
        /// When the first certificate of any node or CA ends, in seconds since 1970.
        pub next_expiry_seconds: Gauge,
        /// How many of these are in their last 30 days, and in the last fifth of their life.
        pub certificates_expiring: Gauge,
        /// 1 if `tls.renew_command` is set.
        pub renewal_automatic: Gauge,
        /// 1 if its last run gave no usable certificate.
        pub renewal_failing: Gauge,
        /// Committed transactions, also those in blocks from other nodes.
        pub transactions_committed: Counter,
        /// Committed transactions that failed: calls of contracts, and changes that came too late.
        pub transactions_failed: Counter,
        /// Transactions in the mempool that expired before they were committed.
        pub transactions_dumped: Counter,
        /// CPU time for commits: to `execute` the transactions, to update the `state`, to `write`
        /// the block.
        pub commit_cpu_seconds: Family<Part, Counter<f64, AtomicU64>>,
        /// Blocks that the node fetched from others. A node that is no validator fetches all.
        pub blocks_fetched: Counter,
        /// Endorsements that this node gave.
        pub endorsements_given: Counter,
        /// Transactions for which this node is collecting endorsements.
        pub endorsements_collecting: Gauge,
        /// Endorsements that this node got from others.
        pub endorsements_collected: Counter,
        /// Private records that this node should hold and has not got yet, unless written off,
        /// counted up to 10,000.
        pub private_lacking: Gauge,
        /// On how many nodes this organisation keeps its private records; 0 if it has none.
        pub private_copies: Gauge,
        /// Keepers of this organisation's private books of which no peer is connected. Their books
        /// wait.
        pub keepers_unreachable: Gauge,
        /// How long the oldest transaction that this organisation holds has waited for a keeper's
        /// decision.
        pub decision_wait_seconds: Gauge,
        /// Private books in which this node has found a decision that its records contradict.
        pub book_differences: Gauge,
        /// Private books of which this organisation is a reader, but checks only its own accounts.
        pub books_read_in_part: Gauge,
        /// The largest share of `limits.private.organisation_bytes` that one organisation's
        /// private records take, in percent.
        pub private_quota_percent: Gauge,
        /// Private records and attachments that the node found damaged when it read its store.
        /// It fetches them again.
        pub private_damaged: Counter,
        /// 1 if the SMTP server was unreachable at the last attempt, or refused the node.
        pub mail_server_failing: Gauge,
        /// Messages to users that the SMTP server has accepted.
        pub mail_sent: Counter,
        /// Faults of the program that ended a request or a connection. The log says where: please
        /// report it.
        pub panics: Counter,
        /// Connections with other nodes that failed before they were established. If the first
        /// message does not hold, the reason is one of `messages_refused`.
        pub connections_refused: ByReason,
        /// Established connections with other nodes that ended.
        pub sessions_ended: ByReason,
        /// Messages of other nodes that were ignored.
        pub messages_refused: ByReason,
        /// Messages to other nodes that were not sent. What matters is sent again later.
        pub frames_dropped: ByReason,
        /// Refused transactions, by the kind of problem. With `gossip-` before it, another node
        /// sent the transaction: if no node can take it, ask that operator;
        /// `gossip-already-pending` and `gossip-already-committed` are normal. With `waiting-`, a
        /// change of members or permissions made it invalid in the mempool.
        pub submissions_refused: ByReason,
        /// Transactions that this node was asked to endorse, and did not. A kind of problem as the
        /// reason means that its ledger does not allow or need it: unless it is behind or its clock
        /// is wrong, ask the gateway's operator.
        pub endorsements_refused: ByReason,
        /// Refused requests to the API, by the kind of problem. One whose head does not come is not
        /// counted.
        pub requests_refused: ByReason,
        /// Attempts to send mail that failed. The log has the server's answer.
        pub mail_failed: ByReason,
    }
}

impl Metrics {
    /// The reasons that the alert rules name begin at 0, because `increase()` misses the first
    /// value of a new series.
    fn show_alerting_reasons(&self) {
        for (family, reason) in [
            (&self.connections_refused, "time-window"),
            (&self.mail_failed, "refused"),
            (&self.mail_failed, "rejected"),
            (&self.messages_refused, "equivocation"),
            (&self.submissions_refused, "mempool-full"),
            (&self.submissions_refused, "user-share-full"),
        ] {
            family.get_or_create(&Reason { reason: reason.into() }).inc_by(0);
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
        self.commit_cpu_seconds.get_or_create(&Part { part }).inc_by(cpu.as_secs_f64());
    }

    fn failed(&self, transactions: usize) {
        self.transactions_failed.inc_by(transactions as u64);
    }

    fn indexed(&self, height: Height) {
        set(&self.indexed_height, height.get());
    }

    fn pruned(&self, height: Height) {
        set(&self.pruned_height, height.get());
    }

    fn field_indexed(&self, field: &str, height: Height) {
        set(&self.index_height.get_or_create(&Field { field: field.to_owned() }), height.get());
    }
}

pub fn set(gauge: &Gauge, value: u64) {
    gauge.set(i64::try_from(value).unwrap_or(i64::MAX));
}

/// Shows when a certificate expires. If there is none, the value is removed.
pub fn certificate_gauge(metrics: &Metrics, certificate: &'static str, validity: Option<Validity>) {
    let family = &metrics.certificate_expires_seconds;
    let label = Certificate { certificate };
    match validity {
        Some(validity) => {
            family.get_or_create(&label).set(validity.seconds());
        }
        None => {
            family.remove(&label);
        }
    }
}
