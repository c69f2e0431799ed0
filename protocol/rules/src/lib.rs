//! The rules by which a transaction or a block is valid, and what executing it does.
//!
//! All nodes must judge alike, so everything here is a pure function of bytes, of the registry and
//! of the state. **A change of behaviour in these modules can fork a ledger**, and needs a new
//! version of the rules. Each row builds on those above it.
//!
//! | modules | subject |
//! |---|---|
//! | [`day`], [`detail`], [`optional`], [`result`], [`schema`] | values, errors and schemas |
//! | [`registry`] | members, policies and definitions |
//! | [`governance`], [`contract`], [`evidence`], [`withdrawal`] | operations besides records |
//! | [`record_type`], [`keyed`] | records, their keys and their revisions |
//! | [`books`] | the balances that records move |
//! | [`edits`] | who must sign an edit, and its execution |
//! | [`private`], [`decision`], [`private_keyed`], [`restatement`] | private records and books |
//! | [`transaction`], [`tally`], [`failure`], [`load`], [`block`] | transactions and blocks |
//!
//! The other modules judge no block:
//!
//! | modules | subject |
//! |---|---|
//! | [`inventory`], [`netting`] | what holders and keepers must agree on outside the chain |
//! | [`advice`] | what a user is told before signing, such as the comparison of a sheet |
//! | [`api`] | formats that clients and nodes exchange |

#![forbid(unsafe_code)]

pub mod advice;
pub mod api;
pub mod block;
pub mod books;
pub mod contract;
pub mod day;
pub mod decision;
pub mod detail;
pub mod edits;
pub mod evidence;
pub mod failure;
pub mod governance;
pub mod inventory;
pub mod keyed;
pub mod load;
pub mod netting;
pub mod optional;
mod postings;
pub mod private;
pub mod private_keyed;
pub mod record_type;
pub mod registry;
pub mod restatement;
pub mod result;
pub mod schema;
pub mod tally;
pub mod transaction;
pub mod withdrawal;
