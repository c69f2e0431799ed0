//! The right edge of a [Merkle tree](crate::merkle) that grows: all that it takes to add leaves,
//! and to compute the root.
//!
//! A tree of 13 leaves consists of perfect subtrees of 8, 4 and 1, one for each bit of the number.
//! Their roots are its *peaks*.

use std::iter;

use crate::{merkle, types::Hash};

/// A perfect subtree: the 2^`level` leaves before leaf `end`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Subtree {
    pub level: u32,
    pub end: u64,
}

/// The fewest subtrees that have exactly the leaves `from..to`, in order.
pub fn subtrees(mut from: u64, to: u64) -> impl Iterator<Item = Subtree> {
    iter::from_fn(move || {
        let level = to.checked_sub(from)?.checked_ilog2()?.min(from.trailing_zeros());
        from += 1 << level;
        Some(Subtree { level, end: from })
    })
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Frontier {
    count: u64,
    /// The largest first.
    peaks: Vec<Hash>,
}

impl Frontier {
    /// Extends the tree to `count` leaves. `hashes` are the roots of the new leaves' [`subtrees`].
    /// Returns `None` if there are too many or too few hashes.
    pub fn extended(mut self, count: u64, hashes: &[Hash]) -> Option<Self> {
        let levels: Vec<u32> = subtrees(self.count, count).map(|subtree| subtree.level).collect();
        if count < self.count || levels.len() != hashes.len() {
            return None;
        }
        for (level, hash) in levels.into_iter().zip(hashes) {
            self.add(level, *hash);
        }
        Some(self)
    }

    /// Adds a leaf. Returns the roots of all subtrees that end with it, by their levels.
    pub fn push(&mut self, leaf: Hash) -> Vec<Hash> {
        self.add(0, leaf)
    }

    fn add(&mut self, level: u32, mut hash: Hash) -> Vec<Hash> {
        let mut roots = vec![hash];
        let merged = (self.count >> level).trailing_ones() as usize;
        for left in self.peaks.split_off(self.peaks.len() - merged).iter().rev() {
            hash = merkle::inner_hash(left, &hash);
            roots.push(hash);
        }
        self.peaks.push(hash);
        // No tree is so large, so this one has no known root.
        match self.count.checked_add(1 << level) {
            Some(count) => self.count = count,
            None => *self = Self { count: u64::MAX, peaks: vec![Hash::ZERO; 64] },
        }
        roots
    }

    /// The number of leaves.
    pub fn count(&self) -> u64 {
        self.count
    }

    pub fn peaks(&self) -> &[Hash] {
        &self.peaks
    }

    pub fn root(&self) -> Hash {
        let root = self
            .peaks
            .iter()
            .rev()
            .copied()
            .reduce(|right, left| merkle::inner_hash(&left, &right));
        root.unwrap_or_else(|| merkle::root(&[]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frontier_has_the_root_of_all_leaves_however_they_came() {
        let leaves: Vec<Hash> = (0..40_u8).map(|n| merkle::leaf_hash(&[n])).collect();
        let root = |Subtree { level, end }| {
            merkle::root(&leaves[end as usize - (1 << level)..end as usize])
        };
        let roots = |from, to| subtrees(from, to).map(root).collect::<Vec<_>>();
        for (at, count) in (1..=40).flat_map(|count| (0..count).map(move |at| (at, count))) {
            let mut frontier = Frontier::default().extended(at, &roots(0, at)).unwrap();
            let ended: Vec<_> = (0..=(at + 1).trailing_zeros())
                .map(|level| root(Subtree { level, end: at + 1 }))
                .collect();
            assert_eq!(frontier.push(leaves[at as usize]), ended);
            assert_eq!(frontier.clone().extended(at, &[]), None, "it cannot shrink");
            assert_eq!(frontier.clone().extended(count + 64, &[]), None);
            let whole = frontier.extended(count, &roots(at + 1, count)).unwrap();
            assert_eq!(
                (whole.count(), whole.root()),
                (count, merkle::root(&leaves[..count as usize]))
            );
        }
    }

    #[test]
    fn frontier_of_the_largest_count_takes_more_without_a_panic() {
        let mut frontier = Frontier::default().extended(u64::MAX, &[Hash::ZERO; 64]).unwrap();
        (0..2).for_each(|_| drop(frontier.push(Hash::ZERO)));
        assert_eq!(frontier.count(), u64::MAX);
    }
}
