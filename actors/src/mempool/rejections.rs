//! The transactions that left the pool because they can no longer be committed: a signer lost the
//! right to submit them, or has another key. Those who submitted them may ask why.

use std::collections::{BTreeMap, VecDeque};

use minidlt_protocol::{transaction::Refusal, types::Hash};

/// Limit: most rejected transactions that are remembered. The oldest becomes unknown.
const MAX_REJECTED: usize = 10_000;

/// The transactions that were rejected lately, and why.
#[derive(Default)]
pub struct Rejections {
    reasons: BTreeMap<Hash, Refusal>,
    order: VecDeque<Hash>,
}

impl Rejections {
    pub fn add(&mut self, id: Hash, reason: Refusal) {
        if self.reasons.insert(id, reason).is_none() {
            self.order.push_back(id);
        }
        if self.order.len() > MAX_REJECTED {
            self.order.pop_front().map(|oldest| self.reasons.remove(&oldest));
        }
    }

    /// Forgets one that waits again, because its signers may submit it again.
    pub fn forget(&mut self, id: &Hash) {
        if self.reasons.remove(id).is_some() {
            self.order.retain(|other| other != id);
        }
    }

    pub fn get(&self, id: &Hash) -> Option<&Refusal> {
        self.reasons.get(id)
    }
}
