//! What a bench measures.

use std::{path::PathBuf, time::Duration};

use minidlt_protocol::{crypto::KeyKind, vote::ConsensusMode};

use super::calls::Contract;

/// Load before the measured time, so that connections are open and caches are warm.
pub const WARM_UP: Duration = Duration::from_secs(2);

/// The user who submits records.
pub const TRADER: &str = "trader";
/// The user who submits the single records of [`Plan::probe`].
pub const PROBER: &str = "admin";

/// What to measure.
#[derive(Debug, Clone)]
pub struct Plan {
    pub nodes: usize,
    /// How many of them are killed before the load.
    pub down: usize,
    pub consensus: ConsensusMode,
    pub keys: KeyKind,
    /// The time from one node to another and back.
    pub delay: Option<Duration>,
    /// The program of the nodes, if it is not this one.
    pub program: Option<PathBuf>,
    pub duration: Duration,
    /// Transactions a second; as many as possible if `None`.
    pub rate_per_s: Option<f64>,
    pub records_per_transaction: usize,
    /// The directory of a running network, to load in place of a throwaway cluster.
    pub network: Option<PathBuf>,
    /// The contract to call, in place of submitting records.
    pub contract: Option<Contract>,
    /// Gives each record a key.
    pub keyed: Option<Keyed>,
    /// Also measures single records of another user during the load.
    pub probe: bool,
}

/// A load of records with a key.
#[derive(Debug, Clone, Copy)]
pub struct Keyed {
    /// How many such records are committed before the load.
    pub fill: usize,
    /// Otherwise they are counted, as the numbers of invoices are.
    pub random_keys: bool,
    pub tally: bool,
    pub checks: bool,
    /// Only two organisations hold the records, and the second keeps their book.
    pub private: bool,
    /// With this, each record moves an amount between two of so many accounts. At least 2.
    pub accounts: Option<usize>,
    /// Whether the first account is in every move.
    pub busy_account: bool,
    /// Whether moves have value dates, and accounts have credit limits instead of funds.
    pub dated: bool,
}
