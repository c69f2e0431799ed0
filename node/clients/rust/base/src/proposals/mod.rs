//! Proposals: transactions that wait at the nodes until people have signed them.
//!
//! ```text
//! rows ─ Batch ─▶ drafts ─ Proposer ─▶ nodes ─▶ Review ─▶ a signature, or a note
//!                                                 └─▶ ProposalProof, for those who have only the genesis
//! ```

mod batch;
mod offers;
mod proof;
mod proposer;
mod review;
mod upgrades;
mod withdrawal;

pub use minidlt_client_core::{
    differences::files,
    proposals::UNDER_WAY,
    upgrades::{UpgradeReport, UpgradeRun},
};

pub use self::{
    batch::{Batch, Group},
    offers::sign_equal,
    proof::{ProposalProof, ProvenProposal, SigningKeys},
    proposer::{Proposer, check_public},
    review::{Review, add_note, fate},
    upgrades::{upgrade_all, upgrade_within},
    withdrawal::{withdraw, withdrawal_of},
};
