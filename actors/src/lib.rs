//! The actors of a running node, and [`wiring`], which starts and connects them. They do the I/O;
//! the rules are in `protocol`, which does none.
//!
//! Beside this crate lie those that it builds on: `storage` (what is on disk), `services`
//! (messages, members, limits) and `api` (the HTTP API). Callers find all of them here.
//!
//! A mailbox without a limit of its own has actix's: 16 messages, and a place for each sender.
//! Beyond it, the sender waits. Where it may not wait (`try_send`), the message can be lost.

#![forbid(unsafe_code)]

pub use minidlt_api::{self as api, readiness};
pub use minidlt_services::{
    clock, clocks, log_limit, members, messages, metrics, panic_hook, programs, quota, recovery,
    tls,
};
pub use minidlt_storage::{fatal, fork, index, panics, restore, succession, vault, vote_log};

pub mod bookkeeper;
mod candidate;
mod check_queue;
pub mod consensus;
pub mod custody;
pub mod display_names;
pub mod endorsement;
mod fair_queue;
mod farewell;
pub mod frame;
mod gossip;
pub mod listen;
pub mod listener;
pub mod logins;
mod mailbox;
pub mod mempool;
pub mod progress;
pub mod proposals;
pub mod reporter;
pub mod session;
pub mod signer;
pub mod store;
pub mod sync;
pub mod verifier;
pub mod wiring;
