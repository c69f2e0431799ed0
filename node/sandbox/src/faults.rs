//! Decides from a seed which messages go astray, and when a node restarts. By default, nothing
//! happens.

use std::collections::BTreeMap;

use minidlt_protocol::{merkle::leaf_hash, types::Hash};

/// Nodes and clients repeat what a fault has hit, so the faults must end.
const MAX_FAULTS: u32 = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    Dropped,
    Delayed,
    /// A message arrives now, and again later.
    Duplicated,
    /// A message that was delayed or duplicated arrives.
    DeliveredLate,
    Restart,
}

#[derive(Clone, Default)]
pub struct Faults {
    /// The state of the random generator. Without one, there are no faults.
    random: Option<Hash>,
    /// The number of faults since they were last switched on.
    pub recent: u32,
    /// All faults so far.
    pub counts: BTreeMap<Fault, u64>,
}

impl Faults {
    /// Switches faults on, for a few occasions.
    pub fn begin(&mut self, seed: Hash) {
        self.random = Some(seed);
        self.recent = 0;
    }

    pub(crate) fn end(&mut self) {
        self.random = None;
    }

    /// Whether this fault happens now. It does once in so many `occasions`.
    pub(crate) fn happens(&mut self, fault: Fault, occasions: usize) -> bool {
        if self.recent == MAX_FAULTS || self.below(occasions) != Some(0) {
            return false;
        }

        self.recent += 1;
        *self.counts.entry(fault).or_default() += 1;
        true
    }

    /// A random number, unless faults are off.
    pub(crate) fn below(&mut self, limit: usize) -> Option<usize> {
        let state = self.random.as_mut()?;
        *state = leaf_hash(state.as_bytes());

        let [high, low, ..] = *state.as_bytes();
        usize::from(u16::from_be_bytes([high, low])).checked_rem(limit)
    }
}
