//! What is measured of one transaction.

use std::time::Duration;

#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Sample {
    /// The moment from which its latency counts.
    pub from: Duration,
    pub fate: Fate,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Fate {
    UnderWay,
    Committed(Duration),
    Refused,
    /// The request failed, so it is unknown whether the node accepted the transaction.
    Unanswered,
}
