//! What is measured of one transaction.

use std::time::Duration;

#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Sample {
    /// The moment from which its latency counts.
    pub from: Duration,
    pub outcome: Outcome,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Outcome {
    UnderWay,
    Committed(Duration),
    Refused,
    /// The request failed, so it is unknown whether the node accepted the transaction.
    Unanswered,
}
