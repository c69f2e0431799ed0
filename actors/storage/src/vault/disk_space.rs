//! How much room private records take on this node's disk, and who takes it.
//!
//! An *extract* is a private content in which the keeper of a book states what one of its decisions
//! does to one organisation's accounts.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use minidlt_protocol::{
    private::ContentId,
    types::{Name, Timestamp},
};

use super::{
    keys::{Free, Slot},
    rows::Entry,
};

/// How much this node keeps for others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// Most bytes of the records that one organisation's users submitted.
    pub organisation_bytes: u64,
    /// Most bytes of an attachment.
    pub attachment_bytes: u64,
}

/// Limit: most bytes of private records that wait for their commit, of one organisation's users.
/// Beyond it: 429, and no endorsement. What never gets on the ledger takes at most twice this of
/// the disk.
pub const MAX_WAITING_BYTES: u64 = 1 << 30;
/// Limit: proposals may fill so much of that. They wait for weeks, and must leave room for what is
/// submitted.
const PROPOSALS_WAITING_BYTES: u64 = MAX_WAITING_BYTES / 4 * 3;

/// The time between two warnings that the disk is nearly full.
const WARN_EVERY: Duration = Duration::from_secs(3600);

/// The free space, and each organisation's use of the disk.
pub struct DiskSpace {
    pub free: Free,
    /// The places of the keys of [damaged](super::damaged) contents.
    pub damaged: BTreeMap<ContentId, Slot>,
    limits: Limits,
    /// The most bytes that the attachments now arriving will still take.
    pub arriving: u64,
    /// The stored bytes, by the organisation of their author.
    taken: BTreeMap<Name, Usage>,
    /// Corrections to `taken`, in bytes. An extract is stored under its keeper's name, but counts
    /// against the organisations that caused it. So its size is added for them, and subtracted for
    /// the keeper.
    pub charges: BTreeMap<Name, i64>,
    /// The waiting bytes whose transactions have expired by this node's clock. They are kept,
    /// because only the next block shows for certain that they were not committed.
    pub overdue: BTreeMap<Name, u64>,
    /// Nothing expires before this. A search from here skips the deleted rows that RocksDB still
    /// has.
    pub next_expiry: Timestamp,
    warned: Option<Instant>,
}

#[derive(Default)]
struct Usage {
    bytes: u64,
    /// The part of `bytes` whose transactions are not committed yet.
    waiting: u64,
}

impl DiskSpace {
    pub fn new(limits: Limits) -> Self {
        Self {
            free: Free::default(),
            damaged: BTreeMap::new(),
            limits,
            arriving: 0,
            taken: BTreeMap::new(),
            charges: BTreeMap::new(),
            overdue: BTreeMap::new(),
            next_expiry: Timestamp::default(),
            warned: None,
        }
    }

    /// Whether it is time to warn that the disk is nearly full.
    pub fn may_warn(&mut self) -> bool {
        let is_due = self.warned.is_none_or(|warned| warned.elapsed() >= WARN_EVERY);
        if is_due {
            self.warned = Some(Instant::now());
        }
        is_due
    }

    /// Returns whether the organisation `by` has room for `bytes` more, both in its quota and in
    /// the limit for uncommitted records. That limit is lower for a proposal.
    pub fn has(&self, by: &Name, bytes: u64, is_proposed: bool) -> bool {
        let waiting = self.taken.get(by).map_or(0, |taken| taken.waiting);

        // Overdue bytes do not count as waiting. Only a block frees them, and there may be no block
        // unless a new record is accepted. The allowance is capped, so that abandoned transactions
        // cannot fill the disk.
        let overdue = self.overdue.get(by).copied().unwrap_or_default().min(MAX_WAITING_BYTES);
        let waiting = waiting.saturating_sub(overdue);
        let max_waiting = if is_proposed { PROPOSALS_WAITING_BYTES } else { MAX_WAITING_BYTES };

        self.used(by).saturating_add(bytes) <= self.limits.organisation_bytes
            && waiting.saturating_add(bytes) <= max_waiting
    }

    /// Returns the bytes that count against an organisation's quota.
    pub fn used(&self, by: &Name) -> u64 {
        let taken = self.taken.get(by).map_or(0, |taken| taken.bytes);
        taken.saturating_add_signed(self.charges.get(by).copied().unwrap_or_default())
    }

    /// The largest share of its quota that an organisation uses, in percent.
    pub fn fullest_percent(&self) -> u64 {
        let used = self.taken.keys().chain(self.charges.keys()).map(|by| self.used(by));
        used.max().unwrap_or_default().saturating_mul(100) / self.limits.organisation_bytes.max(1)
    }

    pub fn take(&mut self, by: &Name, bytes: u64, waits: bool) {
        let taken = self.taken.entry(by.clone()).or_default();
        taken.bytes += bytes;
        taken.waiting += if waits { bytes } else { 0 };
    }

    pub fn give_back(&mut self, by: &Name, bytes: u64, waits: bool) {
        if let Some(taken) = self.taken.get_mut(by) {
            taken.bytes = taken.bytes.saturating_sub(bytes);
            taken.waiting = taken.waiting.saturating_sub(if waits { bytes } else { 0 });
        }
    }

    /// Stops counting an entry as waiting, because its transaction is committed.
    pub fn committed(&mut self, Entry { by, bytes, .. }: &Entry) {
        if let Some(taken) = self.taken.get_mut(by) {
            taken.waiting = taken.waiting.saturating_sub(*bytes);
        }
    }
}
