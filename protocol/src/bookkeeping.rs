//! A node's own copy of private books. The keeper and those who check it run the same code.
//!
//! ```text
//! contents ─▶ Entry ─ by book and organisation ─▶ Extract ─▶ balances ─▶ their root
//!                                                    └── its root ──────────┴─▶ Decision
//! ```
//!
//! | module | holds |
//! |---|---|
//! | `view` | what an organisation has of the books, and what it has found |
//! | `entry` | what the private records of a transaction move |
//! | `extract` | what a decision does to one organisation's accounts in one book |
//! | `keeper` | makes a decision |
//! | `audit` | follows a committed one, and compares it with the records |
//!
//! The copy has the keys of public books, so the same tables read it.

mod audit;
mod entry;
mod extract;
mod keeper;
mod view;

pub use self::{
    audit::{BookUpdate, CommittedDecision},
    extract::{Extract, ExtractLine},
    keeper::{DecisionDraft, Round},
    view::{BookAudit, BookView, Bookkeeping, Difference, DifferenceKind, Position},
};
