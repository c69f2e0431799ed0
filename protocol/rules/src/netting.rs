//! The label by which an author asks a keeper to judge several transactions together. It is no rule
//! of blocks.
//!
//! It is the end of the seed of a transaction's first private content. So it is signed, only those
//! with the content see it, and every node that can decide the transaction has it. The first 20
//! bytes of the seed stay random.
//!
//! ```text
//! random(20) MAGIC(4) group(6) position(1) size(1)
//! ```

use minidlt_core::private::PrivateContent;

/// Limit: most transactions that a run has a keeper net. Each waits for its commit in a request of
/// its own.
pub const MAX_GROUP_TRANSACTIONS: usize = 100;

const RANDOM_BYTES: usize = 20;
const MAGIC: &[u8; 4] = b"net1";

/// Tells the groups of one author apart.
pub type GroupId = [u8; 6];

/// The place of a transaction in its group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GroupLabel {
    pub group: GroupId,
    /// From 0.
    pub position: u8,
    pub size: u8,
}

impl GroupLabel {
    /// `None` if the position is outside the group, or the group is too large.
    pub fn new(group: GroupId, position: usize, size: usize) -> Option<Self> {
        let label =
            Self { group, position: position.try_into().ok()?, size: size.try_into().ok()? };
        (position < size && size <= MAX_GROUP_TRANSACTIONS).then_some(label)
    }

    pub fn of(content: &PrivateContent) -> Option<Self> {
        let (group, place) =
            content.seed().as_bytes()[RANDOM_BYTES..].strip_prefix(MAGIC)?.split_first_chunk()?;
        Self::new(*group, place[0].into(), place[1].into())
    }

    pub fn write_into(&self, seed: &mut [u8; 32]) {
        seed[RANDOM_BYTES..]
            .copy_from_slice(&[&MAGIC[..], &self.group, &[self.position, self.size]].concat());
    }
}
