//! Books: balances that are the sum of the moves of all current revisions. `protocol/docs/books.md`
//! has the rules.
//!
//! ```text
//! content ─▶ Moves ─ new − old ─▶ Transfer ─ for each side ─▶ Movement ─ for each block ─▶ Posting ─▶ BalanceEntry
//! ```
//!
//! | module | holds |
//! |---|---|
//! | `table` | balances and their movements in a state, now or at an earlier moment |
//! | `line`, `moves`, `transfer` | what a content moves, and what an edit changes of that |
//! | `validity` | which moves a new content may state |
//! | `dates` | value dates and closings |
//! | `record_transfers`, `order` | how a transaction changes balances, and in which order |
//! | `cover` | whether a balance allows that, with its credit limit and freezes |
//! | `journal` | what a block does to balances |
//! | `tree` | the root of one organisation's balances in a private book |

mod cover;
mod dates;
mod journal;
mod line;
mod moves;
mod order;
mod record_transfers;
mod table;
mod transfer;
mod tree;
mod validity;

pub(crate) use self::validity::{check_lines, check_members, check_moves};
pub use self::{
    cover::Controls,
    dates::{Closing, first_commit_after},
    journal::{CoverFailure, Journal, MAX_POSTING_MOVEMENTS},
    moves::{ExtractSizes, MAX_EXTRACT_BYTES, Moves},
    order::{Side, Turn},
    record_transfers::{RecordTransfers, made_of_itself, movements, movements_under},
    table::{BalanceEntry, BalanceId, BookTable, Funds, Movement, OUTSTANDING},
    transfer::Transfer,
    tree::{BalanceLeaf, BalanceOpening, BalanceTree},
};
pub use crate::{
    postings::{Balance, latest},
    registry::{Control, organisation_of},
};
