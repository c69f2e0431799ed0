//! Fair queuing. Each owner of waiting items has a queue of its own, and the owner that was served
//! least comes next. So an owner with many items does not delay an owner with few.
//!
//! This is start-time fair queuing (Goyal, Vin, Cheng: SIGCOMM 1996), with equal weights. An owner
//! without waiting items gets no credit for later. What an owner was served beyond the others still
//! counts while any of them waits.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

struct Line<T> {
    /// The start tag of the owner's next item: how much it was served so far, without credit for
    /// idle times.
    served: u64,
    items: VecDeque<(u64, T)>,
}

pub struct FairQueue<K, T> {
    lines: BTreeMap<K, Line<T>>,
    /// The owners with waiting items, ordered by start tag.
    turns: BTreeSet<(u64, K)>,
    /// The start tag of the item that was served last. This is the algorithm's virtual time.
    level: u64,
}

impl<K, T> Default for FairQueue<K, T> {
    fn default() -> Self {
        Self { lines: BTreeMap::new(), turns: BTreeSet::new(), level: 0 }
    }
}

impl<K: Ord + Clone, T> FairQueue<K, T> {
    /// Adds an item to the queue of its owner. `cost` is what it takes to serve it, in any unit.
    pub fn push(&mut self, key: &K, cost: usize, item: T) {
        let level = self.level;
        let line = self
            .lines
            .entry(key.clone())
            .or_insert_with(|| Line { served: level, items: VecDeque::new() });
        if line.items.is_empty() {
            line.served = line.served.max(level);
            self.turns.insert((line.served, key.clone()));
        }
        line.items.push_back((u64::try_from(cost).unwrap_or(u64::MAX), item));
    }

    pub fn pop(&mut self) -> Option<T> {
        self.pop_while(|_| false).pop()
    }

    /// Returns the next item, and those behind it of the same owner, as long as `takes` says so. It
    /// is asked about each in turn, also about the first one, which is returned in any case.
    pub fn pop_while(&mut self, mut takes: impl FnMut(&T) -> bool) -> Vec<T> {
        let Some((served, key)) = self.turns.pop_first() else { return vec![] };
        self.level = served;
        let Some(line) = self.lines.get_mut(&key) else { return vec![] };
        let mut items = Vec::new();
        while let Some((cost, item)) =
            line.items.pop_front_if(|(_, item)| takes(item) || items.is_empty())
        {
            line.served = line.served.saturating_add(cost);
            items.push(item);
        }
        if !line.items.is_empty() {
            self.turns.insert((line.served, key));
        } else if self.turns.is_empty() {
            // Nothing waits any more, so it does not matter who was served how much.
            self.lines.clear();
            self.level = 0;
        }
        items
    }

    pub fn is_empty(&self) -> bool {
        self.turns.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn drain(fair: &mut FairQueue<char, u32>) -> Vec<u32> {
        std::iter::from_fn(|| fair.pop()).collect()
    }

    #[test]
    fn fair_queue_joins_items_of_one_owner_and_counts_them_all() {
        let mut fair = FairQueue::default();
        (0..6).for_each(|n| fair.push(&'a', 1, n));
        (100..103).for_each(|n| fair.push(&'b', 1, n));
        assert_eq!(fair.pop_while(|item| *item < 3), [0, 1, 2]);
        assert_eq!(drain(&mut fair), [100, 101, 102, 3, 4, 5], "b is served as much first");
    }

    #[test]
    fn fair_queue_serves_owners_in_turns() {
        let mut fair = FairQueue::default();
        for n in 0..4 {
            fair.push(&'a', 10, n);
        }
        fair.push(&'b', 10, 100);
        assert_eq!(fair.pop(), Some(0));
        fair.push(&'c', 10, 200);
        assert_eq!(drain(&mut fair), [100, 200, 1, 2, 3]);
        assert!(fair.is_empty() && fair.lines.is_empty());
    }

    #[test]
    fn fair_queue_serves_costly_items_less_often() {
        let mut fair = FairQueue::default();
        let mut order = Vec::new();
        (0..9).for_each(|n| fair.push(&'a', 1, n));
        fair.push(&'b', 3, 100);
        for _ in 0..12 {
            let next = fair.pop().unwrap();
            order.push(next);
            // The queue of 'b' was empty in between.
            if (100..102).contains(&next) {
                fair.push(&'b', 3, next + 1);
            }
        }
        assert_eq!(order, [0, 100, 1, 2, 3, 101, 4, 5, 6, 102, 7, 8]);
    }

    #[test]
    fn fair_queue_gives_no_credit_to_idle_owners() {
        let mut fair = FairQueue::default();
        (0..5).for_each(|n| fair.push(&'a', 1, n));
        assert_eq!([fair.pop(), fair.pop(), fair.pop()], [Some(0), Some(1), Some(2)]);
        (100..103).for_each(|n| fair.push(&'b', 1, n));
        assert_eq!(drain(&mut fair), [100, 3, 101, 4, 102], "not all of b's at once");
    }
}
