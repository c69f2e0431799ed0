//! Books: balances that are the sum of the moves of all current revisions. `protocol/docs/books.md` has the rules.
//!
//! ```text
//! content ─▶ Moves ─ new − old ─▶ Transfer ─ for each side ─▶ Movement ─ for each block ─▶ Posting ─▶ BalanceEntry
//! ```
//!
//! | module | holds |
//! |---|---|
//! | `table` | balances and their movements in a state, now or at an earlier moment |
//! | `moves` | what a content moves, and what an edit changes of that |
//! | `validity` | which moves a new content may state |
//! | `order` | in which order a transaction changes balances |
//! | `journal` | what a block does to balances |
//! | `tree` | the root of one organisation's balances in a private book |

mod journal;
mod moves;
mod order;
mod table;
mod tree;
mod validity;

pub(super) use self::validity::{check_lines, check_members, check_moves};
pub use self::{
    journal::{Journal, MAX_POSTING_MOVEMENTS, RecordTransfers, made_of_itself, movements, movements_under},
    moves::{ExtractSizes, MAX_EXTRACT_BYTES, Moves, Transfer},
    order::{Side, Turn},
    table::{BalanceEntry, BalanceId, BookTable, Funds, Movement, OUTSTANDING},
    tree::{BalanceLeaf, BalanceOpening, BalanceTree},
};
pub use crate::{
    postings::{Balance, latest},
    registry::organisation_of,
};
