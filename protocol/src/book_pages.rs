//! Pages of balances and of statements by value date, from the state or from a copy of a private
//! book. The work for each is bounded, so a page may be empty and still have a successor.

mod balances;
mod movements;

pub use self::{
    balances::{BalanceList, BalancePage, BalancePlace, ListedBalance},
    movements::{DatedPage, DatedPlace},
};

/// When a page ends. Each is at least 1.
#[derive(Debug, Clone, Copy)]
pub struct PageLimits {
    pub rows: usize,
    pub scanned_balances: usize,
    pub scanned_movements: usize,
}

impl PageLimits {
    pub fn new(rows: usize, scanned_balances: usize, scanned_movements: usize) -> Self {
        Self { rows, scanned_balances, scanned_movements }
    }
}
