//! What the ledger and the index report about their work, so that others can count it.

use std::{fmt::Debug, time::Duration};

use minidlt_protocol::types::Height;

/// Counts, or ignores, what it is told. It must not wait: it is called between two steps of a
/// commit.
pub trait Observer: Debug + Send + Sync {
    /// The CPU time that a part of a commit took: `execute`, `state` (updating the state tree) or
    /// `write`.
    fn commit_took(&self, _part: &'static str, _cpu: Duration) {}

    /// The number of transactions in a committed block that failed. Called before readers see the
    /// block.
    fn failed(&self, _transactions: usize) {}

    /// The height up to which everything is indexed that always is.
    fn indexed(&self, _height: Height) {}

    /// The height up to which the index of a field is made.
    fn field_indexed(&self, _field: &str, _height: Height) {}

    /// The height up to which nothing is left to prune.
    fn pruned(&self, _height: Height) {}
}

/// Ignores everything.
impl Observer for () {}
