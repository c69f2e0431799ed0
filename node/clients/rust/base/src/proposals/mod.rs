//! Proposals: transactions that wait at the nodes until people have signed them.
//!
//! ```text
//! rows ─ Batch ─▶ drafts ─ Proposer ─▶ nodes ─▶ Review ─▶ a signature, or a note
//!                                                 └─▶ ProposalProof, for those who have only the genesis
//! ```

mod batch;
mod proof;
mod proposer;
mod review;
mod withdrawal;

pub use self::{
    batch::{Batch, Group},
    proof::{ProposalProof, ProvenProposal, SigningKeys},
    proposer::{Proposer, check_public},
    review::{Review, add_note, fate, files},
    withdrawal::{NOT_BINDING, withdraw, withdrawal_of},
};

/// Limit: most proposals about which one command asks a node at one time.
pub const UNDER_WAY: usize = 4;
