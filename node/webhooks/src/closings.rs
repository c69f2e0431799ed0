//! The closed days of books as of a block. Nodes prove only today's, so they are gathered from the
//! blocks, and stored with a receiver's position.

use std::collections::BTreeMap;

use minidlt_client_base::follower::CheckedBlock;
use minidlt_protocol::{books::Transfer, day::Day, transaction::Operation, types::Name};
use serde::{Deserialize, Serialize};

/// The last closed day of each book.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Closings(BTreeMap<Name, Day>);

impl Closings {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Call it after the block's events, because a closing holds from the next block on.
    pub fn add(&mut self, block: &CheckedBlock) {
        for ((_, body), result) in block.transactions.iter().zip(&block.results) {
            if let Operation::Change(change) = &body.operation
                && let Some(closing) = change.closing().filter(|_| result.is_ok())
            {
                self.0.insert(closing.name.clone(), closing.through);
            }
        }
    }

    /// Gives a transfer the date with which it was posted.
    pub fn defer(&self, transfer: &mut Transfer) {
        if let Some(closed) = self.0.get(&transfer.book) {
            transfer.defer_to(closed.next());
        }
    }
}
