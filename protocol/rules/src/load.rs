//! How much of a block's limits a transaction uses. Proposers and validators compute it alike.

use crate::{record_type::MAX_BLOCK_CHECK_COST, registry::Registry, transaction::Transaction};
use minidlt_core::limits::MAX_BLOCK_BYTES;
use minidlt_core::limits::contracts::{
    MAX_FUEL_PER_BLOCK, MAX_MODULE_BYTES_PER_BLOCK, MAX_WORK_PER_BLOCK,
};

/// The resources that one transaction uses, or several together.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct BlockUsage {
    pub bytes: u64,
    /// The cost of checking its records, as [`crate::record_type`] counts it.
    pub validation_cost: u64,
    /// The fuel that contracts may use.
    pub fuel: u64,
    /// The size of the contract modules that it contains.
    pub module_bytes: u64,
    /// The estimated cost of compiling contracts.
    pub work: u64,
}

/// The limits of a block.
pub const BLOCK: BlockUsage = BlockUsage {
    bytes: MAX_BLOCK_BYTES as u64,
    validation_cost: MAX_BLOCK_CHECK_COST,
    fuel: MAX_FUEL_PER_BLOCK,
    module_bytes: MAX_MODULE_BYTES_PER_BLOCK,
    work: MAX_WORK_PER_BLOCK,
};

impl BlockUsage {
    pub fn of(transaction: &Transaction, registry: &Registry) -> Self {
        Self {
            bytes: transaction.size() as u64,
            validation_cost: transaction.validation_cost(registry),
            fuel: transaction.fuel(),
            module_bytes: transaction.module_bytes(),
            work: transaction.work(registry),
        }
    }

    pub fn plus(self, other: Self) -> Self {
        Self {
            bytes: self.bytes.saturating_add(other.bytes),
            validation_cost: self.validation_cost.saturating_add(other.validation_cost),
            fuel: self.fuel.saturating_add(other.fuel),
            module_bytes: self.module_bytes.saturating_add(other.module_bytes),
            work: self.work.saturating_add(other.work),
        }
    }

    /// Whether it is within the limits of a block.
    pub fn fits(&self) -> bool {
        self.parts().into_iter().all(|(part, whole)| part <= whole)
    }

    /// The largest share of any limit of a block, scaled to bytes: a full block weighs
    /// `BLOCK.bytes`.
    pub fn weight(&self) -> u64 {
        let whole = u128::from(BLOCK.bytes);
        let bytes = |(part, of): (u64, u64)| u128::from(part) * whole / u128::from(of);
        let most = self.parts().into_iter().map(bytes).max().unwrap_or_default();
        u64::try_from(most).unwrap_or(u64::MAX)
    }

    fn parts(&self) -> [(u64, u64); 5] {
        [
            (self.bytes, BLOCK.bytes),
            (self.validation_cost, BLOCK.validation_cost),
            (self.fuel, BLOCK.fuel),
            (self.module_bytes, BLOCK.module_bytes),
            (self.work, BLOCK.work),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn load_weight_is_the_largest_share_of_a_block() {
        let none = BlockUsage::default();
        assert_eq!(
            (none.weight(), none.fits(), BLOCK.weight(), BLOCK.fits()),
            (0, true, BLOCK.bytes, true)
        );
        let half = BLOCK.bytes / 2;
        let parts: [BlockUsage; 5] = [
            BlockUsage { bytes: half, ..none },
            BlockUsage { validation_cost: BLOCK.validation_cost / 2, ..none },
            BlockUsage { fuel: BLOCK.fuel / 2, ..none },
            BlockUsage { module_bytes: BLOCK.module_bytes / 2, ..none },
            BlockUsage { work: BLOCK.work / 2, ..none },
        ];
        for part in parts {
            assert_eq!(part.weight(), half, "{part:?}");
            assert!(part.plus(part).fits() && !part.plus(part).plus(part).fits(), "{part:?}");
        }
        let most = BlockUsage { validation_cost: u64::MAX, ..none };
        assert!(!most.plus(most).fits() && most.weight() > BLOCK.bytes);
    }
}
