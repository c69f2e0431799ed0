//! Copies a ledger into PostgreSQL or SQLite.
//!
//! ```text
//! Follower ─ checked blocks ─▶ Batch ─ rows ─▶ Mirror: inserts them in one transaction ─▶ views, private records
//!                                           └▶ verify: compares them with those that are there
//! ```
//!
//! Public tables only grow, and their rows follow from the chain alone. So the last row of
//! `ledger_blocks` is the position, writing is `COPY`, checking is reading the chain again, and
//! mending is deleting from a height on. What changes, such as which revision is current, is a
//! view.
//!
//! | module | holds |
//! |---|---|
//! | `table`, `layout`, `book_layout` | the tables, their versions, and the position |
//! | `row`, `batch`, `registry`, `links`, `postings` | blocks as rows |
//! | `feed` | the task that reads blocks while rows are written |
//! | `database` | PostgreSQL and SQLite behind one set of calls |
//! | `views` | typed columns for each record type |
//! | `private` | contents that are fetched and deleted, and their repair |
//! | `extracts` | the movements in private books |
//! | `gaps` | the private contents that are missing |
//! | `mirror`, `verify`, `query` | what commands do |

#![forbid(unsafe_code)]
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod batch;
mod book_layout;
mod database;
mod error;
mod extracts;
mod feed;
mod fetch;
mod gaps;
mod holding;
mod layout;
mod links;
mod mirror;
mod postings;
mod private;
mod private_keys;
mod purges;
mod query;
mod registry;
mod row;
mod table;
mod verify;
mod views;

pub use self::{
    database::Target,
    error::{Fault, MirrorError},
    holding::PrivateStorage,
    mirror::{Coverage, Mirror},
    private::partial_book,
    query::{Answer, LocalCopy, Omissions},
    verify::{Verdict, verify},
};
