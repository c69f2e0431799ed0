//! Fuel, in looks: what a rule is allowed, and the meter that enforces it.
//!
//! The allowance counts each step in a loop once for each unit of the records' size. That covers
//! loops over the parts of an item, too. It is an estimate: a rule that reads one long text again
//! for each item can run out.

use minidlt_core::codec::Json;

use crate::failure::FailureKind;

const BYTES_PER_LOOK: usize = 16;
/// For decoding an item of a list, and for decoding and sorting a member of an object.
pub const ITEM_LOOKS: u64 = 3;
pub const MEMBER_LOOKS: u64 = 8;

/// Its number of values, and one for each 16 bytes.
pub fn size(content: Json) -> u64 {
    (content.cursor().values() + content.as_bytes().len() / BYTES_PER_LOOK) as u64
}

pub struct Fuel(pub u64);

impl Fuel {
    pub fn spend(&mut self, looks: u64) -> Result<(), FailureKind> {
        let left = self.0.checked_sub(looks);
        self.0 = left.unwrap_or(0);
        left.map(drop).ok_or(FailureKind::Cost)
    }

    pub fn read(&mut self, bytes: usize, times: u64) -> Result<(), FailureKind> {
        self.spend(times.saturating_mul((bytes / BYTES_PER_LOOK) as u64))
    }
}

/// How often a step passes over the records: `most` times, and no more than `per_size` times their
/// size. The second bound keeps a generous `maxItems` cheap for short lists.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Passes {
    pub most: u64,
    per_size: u64,
}

impl Passes {
    pub const ONE: Self = Self { most: 1, per_size: 1 };

    /// Once for each item of a list, which is written in the rule or is part of a record.
    pub fn times(self, items: u64, is_written: bool) -> Self {
        let factor = if is_written || self.most > self.per_size { items } else { 1 };
        Self {
            most: self.most.saturating_mul(items.max(1)),
            per_size: self.per_size.saturating_mul(factor.max(1)),
        }
    }
}

#[derive(Default)]
pub struct Cost {
    pub fixed: u64,
    linear: u64,
    nested_most: u64,
    nested_per_size: u64,
}

impl Cost {
    pub fn add(&mut self, looks: u64, passes: Passes) {
        if passes.most == passes.per_size {
            self.linear += looks * passes.most;
        } else {
            self.nested_most += looks * passes.most;
            self.nested_per_size += looks * passes.per_size;
        }
    }

    pub fn fuel(&self, size: u64) -> u64 {
        let nested = self.nested_most.min(self.nested_per_size.saturating_mul(size));
        size.saturating_mul(self.linear + nested).saturating_add(self.fixed)
    }
}
