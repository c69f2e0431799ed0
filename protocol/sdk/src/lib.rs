//! A library for writing contracts of minidlt.
//!
//! A contract is a set of functions. Each takes one argument and returns a result or a [`Failure`];
//! [`export!`] makes them callable. They have access to the ledger only through the functions of
//! this crate:
//!
//! ```
//! use minidlt_contract::prelude::*;
//!
//! object! {
//!     pub struct Note { pub to: String, pub text: String }
//! }
//!
//! export!(write, read);
//!
//! fn write(note: Note) -> Result<()> {
//!     ensure!(!note.text.is_empty(), "a note for {} without a text", note.to);
//!     state::store(&key(&["note", &note.to]), &note.text);
//!     emit("written", &note.to);
//!     Ok(())
//! }
//!
//! fn read(to: String) -> Result<Option<String>> {
//!     state::load(&key(&["note", &to]))
//! }
//!
//! let mut ledger = Ledger::new(FUNCTIONS);
//! let ada = Signers::of("ada@Org01");
//! ledger.invoke(&ada, "write", r#"{"to": "Bo", "text": "at six"}"#).unwrap();
//! assert_eq!(ledger.query(&ada, "read", r#""Bo""#).unwrap().result, r#""at six""#);
//! ```
//!
//! Compiled for WebAssembly, these functions are those of the host interface
//! (`protocol/engine/README.md`). Compiled for your own machine, they use a [`fake::Ledger`], which
//! has the same limits and the same error messages.
//!
//! | module | holds |
//! |---|---|
//! | `ledger` | caller, time, records, events |
//! | `keyed` | records with a key |
//! | `books` | balances |
//! | `state` | the contract's own keys and values |
//! | `json` | arguments and results. Numbers are kept as they are written, and never rounded |
//! | `amount` | exact amounts of money and goods |
//! | `failure` | the reason why a call fails |
//! | `scan` | a fast search for characters that need an escape |
//! | `host`, `runtime` | for WebAssembly: imported functions; memory and panics |
//! | `fake` | a ledger for tests |
//!
//! The crate has no dependencies: JSON libraries read fractions as floats, and procedural macros
//! need a newer compiler than Debian has. JSON is read directly into the type that wants it, and
//! written directly as text, because every instruction costs fuel: with a tree of values in
//! between, a settlement takes 1.7 times as long. `state`, `caller` and the others are plain
//! functions, since a contract runs alone, and in tests each thread has one call at a time.
#![cfg_attr(all(target_arch = "wasm32", not(feature = "std")), no_std)]
#![warn(missing_docs)]

#[doc(hidden)]
pub extern crate alloc;

pub mod amount;
pub mod books;
mod export;
pub mod failure;
#[cfg(not(target_arch = "wasm32"))]
pub mod fake;
#[cfg(target_arch = "wasm32")]
mod host;
pub mod json;
mod key;
pub mod keyed;
pub mod ledger;
#[cfg(target_arch = "wasm32")]
mod runtime;
mod scan;
pub mod state;

#[cfg(not(target_arch = "wasm32"))]
use fake::host;

pub use export::{run, Function};

/// Everything that most contracts need.
pub mod prelude {
    pub use alloc::{
        borrow::ToOwned,
        format,
        string::{String, ToString},
        vec,
        vec::Vec,
    };

    #[cfg(not(target_arch = "wasm32"))]
    pub use crate::fake::{Ledger, Signers};
    pub use crate::{
        amount::Amount,
        books, ensure, export, fail,
        failure::{Failure, Result},
        json::{FromJson, Json, ToJson},
        key::{key, prefix},
        keyed::{keyed_record, KeyedRecord, RecordId},
        ledger::{
            caller, emit, height, record, time, transaction, Caller, Member, Record, TransactionId,
        },
        object, state,
    };
}
