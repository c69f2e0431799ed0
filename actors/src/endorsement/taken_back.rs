//! Questions whose answers are no longer needed. A node that still answers one of them has done
//! nothing wrong.

use std::collections::{BTreeSet, VecDeque};

use minidlt_protocol::types::{Hash, Identity};

/// Limit: most questions that are remembered when their answers are no longer needed. The answer to
/// an older one counts as `unasked-endorsement`.
const MAX_TAKEN_BACK: usize = 16_384;

#[derive(Default)]
pub struct TakenBack {
    known: BTreeSet<(Identity, Hash)>,
    order: VecDeque<(Identity, Hash)>,
}

impl TakenBack {
    pub fn add(&mut self, peer: Identity, id: Hash) {
        if self.known.insert((peer.clone(), id)) {
            self.order.push_back((peer, id));
        }
        if self.order.len() > MAX_TAKEN_BACK
            && let Some(oldest) = self.order.pop_front()
        {
            self.known.remove(&oldest);
        }
    }

    /// Whether the peer was asked this. Afterwards, the question is forgotten.
    pub fn take(&mut self, peer: &Identity, id: &Hash) -> bool {
        self.known.remove(&(peer.clone(), *id))
    }
}
