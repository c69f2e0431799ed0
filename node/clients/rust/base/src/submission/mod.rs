//! Submits records, and follows them until they are committed.
//!
//! ```text
//! file → records → hiding → signing ═ bounded queue ═▶ pipeline ⇄ POST, events, statuses
//!        └────────── own thread ─────────┘
//! ```
//!
//! A signed transaction is never signed again: after a broken connection or a full mempool, the
//! same bytes are sent again. So nothing can be committed twice. The bytes are also kept beside the
//! file, so that the same holds if a submission is interrupted and repeated, also after the file
//! was corrected. Records are signed again only if no block can hold their transaction any more: it
//! has expired, its author has another key or the network was recovered, and it is not on the
//! ledger. Memory is bounded by the queue, and by the number of transactions that may wait for
//! their commit.

mod checkpoint;
mod finished;
mod hiding;
pub mod input;
mod journal;
pub mod mapped;
mod matching;
mod pipeline;
mod recovery;
mod single;
mod source;
mod tally;
#[cfg(test)]
mod tests;
mod validation;

pub(crate) use self::validation::SHOWN;
pub use self::{
    checkpoint::{Checkpoint, Submission, check_old_networks},
    hiding::{Hider, Openings},
    journal::{Backlog, Header, signed_before},
    pipeline::{Options, Outcome, submit_all},
    recovery::{Carryover, settle},
    single::SingleJournal,
    source::Source,
    tally::Tally,
    validation::{Requirements, Survey, look_through},
};
