//! A whole network in memory: no disk, sockets, threads or clock. It runs the rules and the client
//! core of real nodes and clients, and replaces only what carries their data. A [`Network`] can be
//! copied, to try something out.
//!
//! ```text
//! edits ─▶ Draft ─ people sign ─▶ Submission ─ peers check and sign ─▶ mempool ─ keepers decide ─▶ block
//!                                                                                                    │
//!                  each node's books ◀─ audit ─ its private contents ◀─ fetch and erase ─ inventory ◀┘
//! ```
//!
//! Consensus is left out: all nodes share one [`Chain`]. Only the check that a new CA has not
//! expired reads the real clock. Messages arrive at once, unless [`Faults`] are switched on.

#![forbid(unsafe_code)]

mod chain;
mod client;
mod error;
mod faults;
mod keyring;
mod ledger;
pub mod meter;
mod network;
mod node;
mod state;

pub use self::{
    chain::{Chain, CommittedBlock},
    client::{Call, Client, Replies, Reply, TaskResult, run_task},
    error::{Error, Result},
    faults::{Fault, Faults},
    keyring::Keyring,
    network::{Draft, Network, RowEdit, Submission},
    node::Node,
};
