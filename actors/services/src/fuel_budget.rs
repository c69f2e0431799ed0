//! How much fuel this node puts into a block that it proposes.
//!
//! Ordinary calls use little of the fuel that they declare, so a block may declare much. Calls that
//! use all of it would keep everybody waiting for seconds. The budget therefore follows the time
//! that the last blocks took.
//!
//! The constants are estimates: real times depend on the machine. They affect how full a block is,
//! never its validity.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use minidlt_protocol::load::BLOCK;

/// Limit: the processor time that the calls in one block should take. Further calls wait for the
/// next blocks.
const CALL_TIME: Duration = Duration::from_millis(20);
/// Estimated time of a transaction apart from running a contract. Ordinary calls should stay below
/// it.
const TRANSACTION_TIME: Duration = Duration::from_micros(150);
/// A high estimate for a byte of the other transactions, so that slow records should not cut the
/// budget.
const BYTE_TIME: Duration = Duration::from_micros(2);
/// Estimated fuel of the slowest instructions in [`CALL_TIME`]. A block with less is assumed to be
/// slow for other reasons.
const LEAST_FUEL: u64 = 4_000_000;

/// Cheap to clone.
#[derive(Clone)]
pub struct FuelBudget(Arc<AtomicU64>);

impl Default for FuelBudget {
    fn default() -> Self {
        Self(Arc::new(AtomicU64::new(BLOCK.fuel)))
    }
}

impl FuelBudget {
    pub fn get(&self) -> u64 {
        self.0.load(Relaxed)
    }

    /// Adjusts the budget to a committed block. It falls at once and rises slowly, so that a few
    /// cheap calls do not make room for many costly ones.
    pub fn adjust(&self, transactions: usize, other_bytes: usize, fuel: u64, took: Duration) {
        let calls_took = took.saturating_sub(
            TRANSACTION_TIME * transactions as u32 + BYTE_TIME * other_bytes as u32,
        );
        let budget = self.get();
        let next = if calls_took <= CALL_TIME {
            budget + fuel.min(budget) / 8
        } else if fuel < LEAST_FUEL {
            budget
        } else {
            budget.min((fuel as f64 * CALL_TIME.div_duration_f64(calls_took)) as u64)
        };
        self.0.store(next.clamp(LEAST_FUEL, BLOCK.fuel), Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fuel_budget_falls_after_slow_calls_and_rises_with_fast_ones() {
        let budget = FuelBudget::default();
        budget.adjust(500, 0, BLOCK.fuel, 500 * TRANSACTION_TIME);
        budget.adjust(1, 0, 0, 100 * CALL_TIME);
        budget.adjust(2, 0, LEAST_FUEL / 4, 100 * CALL_TIME);
        budget.adjust(20, 1 << 20, 4 * LEAST_FUEL, 50 * CALL_TIME);
        assert_eq!(budget.get(), BLOCK.fuel, "ordinary calls and slow records");
        budget.adjust(500, 0, BLOCK.fuel, 500 * TRANSACTION_TIME + 32 * CALL_TIME);
        assert_eq!(budget.get(), BLOCK.fuel / 32);
        budget.adjust(1, 0, BLOCK.fuel, 2 * CALL_TIME);
        assert_eq!(budget.get(), BLOCK.fuel / 32, "one slow call that declares much");
        budget.adjust(1, 0, BLOCK.fuel, Duration::ZERO);
        assert!(budget.get() < BLOCK.fuel / 16, "one cheap call that declares much");
        (0..30).for_each(|_| budget.adjust(1, 0, budget.get(), Duration::ZERO));
        assert_eq!(budget.get(), BLOCK.fuel);
    }
}
