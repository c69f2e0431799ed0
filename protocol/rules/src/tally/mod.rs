//! Tallies: for each type that asks for one and each organisation, a commitment to all records that
//! concern it. A statement proves by it that none is left out.
//!
//! ```text
//! transaction ─▶ Excerpt, for each organisation ─▶ Posting, for each block ─▶ leaf of a Merkle tree ─▶ Tally, in the state
//! ```
//!
//! Postings have the times of their blocks, and the tree only grows. So today's root proves any
//! past period, and needs no old version of the state, old header or former validator.
//!
//! | module | holds |
//! |---|---|
//! | `excerpt` | whom a record concerns, and what they are shown of its transaction |
//! | `table` | tallies, postings and purges in the state |
//! | `journal` | what a block adds to them |

mod excerpt;
mod journal;
mod table;

pub use self::{
    excerpt::{Excerpt, Place},
    journal::Journal,
    table::{Account, PostingDigest, PurgeEntry, Tally, mark, purge_key},
};
pub use crate::postings::{Posting, PostingLog};
