//! Applies the [inventory](minidlt_protocol::inventory) to the vault, block by block.

use minidlt_protocol::{
    block::Head,
    private::ContentId,
    types::{Hash, Height},
};

use super::block_events::BlockEvents;
use crate::{
    LocalNode,
    stores::{Event, StoreError},
};

/// Most blocks that are searched at a time.
const BLOCKS_AT_ONCE: u64 = 64;
/// With so many events, no further block is added to them.
const EVENTS_AT_ONCE: usize = 16_384;
/// The progress is written down at least after so many blocks. A node that starts is not ready
/// before it has searched the later ones again.
const WRITE_DOWN_EVERY: u64 = 32;

/// How far the ledger was searched.
#[derive(Clone, Copy)]
pub struct Search {
    pub reached: Height,
    /// The height up to which the progress is written down.
    written: Height,
}

impl Search {
    /// Continues where the node's last run has written down its progress.
    pub fn resume(node: &LocalNode<'_>) -> Result<Self, StoreError> {
        let (reached, block) = node.vault.reached()?;

        // A restored ledger may be shorter, or have other blocks.
        let is_there = reached <= node.ledger.head().height
            && (block.is_none() || block == node.ledger.block_hash(reached)?);
        Ok(Self::after(if is_there { reached } else { Height::GENESIS }))
    }

    fn after(height: Height) -> Self {
        Self { reached: height, written: height }
    }

    /// Searches some of the blocks up to `head`, which must not be newer than the node's registry.
    /// Returns the contents that they give to the node. Call it at least once: a member may have
    /// moved here, which restarts the search. `announce` is told the height that the vault has
    /// reached, before expired contents are destroyed, which may take long.
    pub fn advance(
        &mut self,
        node: &LocalNode<'_>,
        head: &Head,
        announce: impl FnOnce(Height),
    ) -> Result<Vec<ContentId>, StoreError> {
        if node.vault.restart_for(node.tenants().arrivals())? {
            log::info!(
                "hosted members have moved, so the ledger is searched again for their private \
                 records"
            );
            *self = Self::after(Height::GENESIS);
        }
        if !node.registry.rules.has_private_records() {
            self.reached = head.height;
        }

        let reader = BlockEvents::new(node, head.created);
        let mut events = Vec::new();
        for _ in 0..BLOCKS_AT_ONCE {
            if self.is_at(head) || events.len() >= EVENTS_AT_ONCE {
                break;
            }
            self.reached = self.reached.next();
            events.extend(reader.of_block(self.reached)?);
        }

        let is_due = self.reached.get() >= self.written.get().saturating_add(WRITE_DOWN_EVERY);
        if is_due || !events.is_empty() {
            let block = if self.reached == head.height {
                head.hash
            } else {
                node.ledger.block_hash(self.reached)?.unwrap_or(Hash::ZERO)
            };
            node.vault.follow(self.reached, &block, &events)?;
            self.written = self.reached;
        }

        announce(self.reached);
        if self.is_at(head) {
            node.vault.forget_expired(head.created, node.now)?;
        }

        let held = events.iter().filter_map(|event| match event {
            Event::Held { id, .. } => Some(*id),
            _ => None,
        });
        Ok(held.collect())
    }

    pub fn is_at(&self, head: &Head) -> bool {
        self.reached >= head.height
    }
}
