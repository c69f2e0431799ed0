//! Books: balances that are the sum of the moves of all current revisions. `protocol/docs/books.md`
//! has the rules.
//!
//! ```text
//! content ─▶ Moves ─ new − old ─▶ Transfer ─ for each side ─▶ Movement ─ for each block ─▶ Posting ─▶ BalanceEntry
//! ```
//!
//! A type defines *moves*. Applied to a content, each gives *transfers* between two accounts. A
//! *movement* is one side of a transfer, and a *posting* holds a block's movements of one balance.
//!
//! # Where an overdraft is refused
//!
//! `Cover::check` in `cover.rs` decides that for every book, and only a [`Journal`] calls it. Books
//! differ in who keeps the journal:
//!
//! | book | who | calls | if cover is lacking |
//! |---|---|---|---|
//! | public | the gateway, in a dry run on the latest state (`transaction::revise`) | [`Journal::post`] | the transaction is refused, and reaches no block |
//! | public | every node, as it executes the block (`edits::apply`) | [`Journal::post`] | the transaction is committed as failed |
//! | private | the keeper, before ordering (`bookkeeping` in `minidlt-protocol`) | [`Journal::post`], or [`Journal::try_add_all`] to net | its decision refuses the transaction, and execution fails it without seeing a balance |
//! | private | each holder of an extract, after the commit | [`Journal::add_all`] | the movements stand, and the audit reports the keeper |
//!
//! Before anything is signed, `advice::Preview` warns of a shortfall. That is only advice.
//!
//! # Modules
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

pub(crate) use self::validity::{check_line_overrides, check_lines, check_members, check_moves};
pub use self::{
    cover::Controls,
    dates::{Closing, first_commit_after},
    journal::{CoverFailure, Journal, MAX_POSTING_MOVEMENTS},
    moves::{ExtractSizes, MAX_EXTRACT_BYTES, Moves},
    order::{Side, Turn},
    record_transfers::{RecordTransfers, made_of_itself, ordered_movements},
    table::{BalanceEntry, BalanceId, BookTable, Funds, Movement, OUTSTANDING},
    transfer::Transfer,
    tree::{BalanceLeaf, BalanceOpening, BalanceTree},
};
pub use crate::{
    postings::{Balance, latest},
    registry::{Control, organisation_of},
};
