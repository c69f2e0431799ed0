//! What a node decides. The actors and routes of a real node call this code, and so does the
//! sandbox, on which the simulator and `minidlt app test` run.
//!
//! It has no sockets, threads or clock. It reads and writes through the traits of [`stores`], is
//! told the time, and returns what is to be sent. Unlike the protocol's rules, it may differ between
//! the nodes of a network.

#![forbid(unsafe_code)]

pub mod access;
pub mod admission;
pub mod books;
pub mod custody;
pub mod endorsing;
pub mod gossip;
pub mod intake;
pub mod inventory;
mod node;
pub mod proposals;
pub mod reads;
pub mod stores;

pub use self::node::{LocalNode, Present};
