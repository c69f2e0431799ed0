//! Records with a key: loads sheets, makes edits, tells them in words, and follows links.
//!
//! ```text
//! file → rows ─ the node compares ─▶ all is well? ─▶ rows to do ─ compares again ─▶ edits ─ Signer ─▶ decide
//!                                                        ▲                                              │
//!                                                        └──────────────── conflict ────────────────────┘
//! ```
//!
//! The ledger itself says what is left to do. So loading needs no journal, and can be repeated from any machine.

mod holders;
mod links;
mod load;
mod order;
mod request;
mod sheet;
mod survey;
mod words;

pub(crate) use self::load::{CONTENT_BYTES, bytes};
pub use self::{
    holders::Holders,
    links::walk,
    load::{Load, LoadError, WaitingRows},
    request::{Request, first_refused, held_privately},
    sheet::{RowEdit, Sheet},
    survey::{Counts, Objections, Survey},
    words::{Keys, differences, listed},
};
