//! What becomes of [proposals](minidlt_protocol::proposals) at a node.
//!
//! ```text
//! users, other nodes ─▶ intake ─▶ store ─▶ view, for each user
//! blocks, time ───────▶ review ─▶   └────▶ news: told to other nodes, and submitted if complete
//! ```

mod folders;
mod inbox;
mod intake;
mod news;
mod refusal;
mod review;
mod store;
mod view;

pub use self::{
    folders::Cursor,
    inbox::{Inbox, InboxError},
    intake::Proposer,
    news::{Follower, News},
    refusal::refusal,
    review::Depth,
    store::ProposalStore,
    view::{ShownOperation, Viewer},
};
