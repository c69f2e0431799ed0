//! How long the last blocks took at this node, and how many edits its next one should therefore
//! have.
//!
//! A single transaction waits for the current block, and then for its own. So a sheet is committed
//! in many short blocks. Between sites they are longer: there, agreeing on more blocks would take
//! more time than it saves.

use std::{collections::VecDeque, time::Duration};

/// Limit: how long committing the edits of one block should take, unless agreeing on a block takes
/// longer. Further edits wait for the next blocks.
const COMMIT_TIME: Duration = Duration::from_millis(40);
/// The lowest budget. Blocks with less than half of it say little about the time of an edit.
const LEAST_EDITS: usize = 1_000;
/// The number of blocks that count.
const BLOCKS: usize = 32;

#[derive(Debug, Clone, Copy)]
pub struct BlockTime {
    /// Of the round that decided it.
    pub agreement: Duration,
    pub commit: Duration,
    pub edits: usize,
}

#[derive(Debug, Default)]
pub struct BlockTimes(VecDeque<BlockTime>);

impl BlockTimes {
    pub fn add(&mut self, block: BlockTime) {
        self.0.push_front(block);
        self.0.truncate(BLOCKS);
    }

    /// The median time of a block. `None` before the first.
    pub fn usual(&self) -> Option<Duration> {
        self.quantile(2, |block| block.agreement + block.commit)
    }

    pub fn edit_budget(&self) -> usize {
        // Slow agreements have waited for the commits of other nodes, and would let blocks grow
        // without end.
        let allowed =
            self.quantile(8, |block| block.agreement).unwrap_or_default().max(COMMIT_TIME);
        let large = self.0.iter().filter(|block| block.edits >= LEAST_EDITS / 2);
        let (edits, took) = large.fold((0, Duration::ZERO), |(edits, took), block| {
            (edits + block.edits, took + block.commit)
        });
        let budget = (edits as u128 * allowed.as_nanos()).checked_div(took.as_nanos()).unwrap_or(0);
        usize::try_from(budget).unwrap_or(usize::MAX).max(LEAST_EDITS)
    }

    /// The time below which one in `parts` blocks stays.
    fn quantile(&self, parts: usize, time: fn(&BlockTime) -> Duration) -> Option<Duration> {
        let mut times: Vec<_> = self.0.iter().map(time).collect();
        times.sort_unstable();
        times.get(times.len() / parts).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edit_budget_follows_the_machine_and_the_network() {
        let mut times = BlockTimes::default();
        assert_eq!(times.edit_budget(), LEAST_EDITS);
        for (agreement, commit, edits, budget) in [
            (5, 10, 1_000, 4_000),
            (150, 10, 1_000, 15_000),
            (5, 900, 1_000, LEAST_EDITS),
            (5, 1, 499, LEAST_EDITS),
        ] {
            let [agreement, commit] = [agreement, commit].map(Duration::from_millis);
            (0..BLOCKS).for_each(|_| times.add(BlockTime { agreement, commit, edits }));
            assert_eq!((times.edit_budget(), times.usual()), (budget, Some(agreement + commit)));
        }
    }
}
