//! A client for a minidlt network. [`Client`] is the usual way:
//!
//! ```no_run
#![doc = include_str!("../examples/tour.rs")]
//! ```
//!
//! The modules do the rest of what the commands of `minidlt` do, and their errors name those commands' flags. Nothing is
//! printed: warnings go to [`Notices`], and long work reports to a [`Progress`].
//!
//! Everything runs on one thread, in [`block_on`] or another runtime of `actix-rt`. Only the records of a
//! [`submission`] are read and signed on a thread of their own.

#![forbid(unsafe_code)]
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

pub mod api;
pub mod archive;
pub mod changes;
mod client;
mod error;
pub mod export;
pub mod files;
#[cfg(test)]
mod fixture;
pub mod follower;
pub mod keyed;
pub mod lineage;
pub mod lock;
#[cfg(test)]
mod mock_node;
mod notices;
pub mod proofs;
pub mod proposals;
mod runtime;
mod session;
pub mod signer;
pub mod submission;
pub mod time;
mod transport;
pub mod webhooks;

pub use minidlt_protocol as protocol;
pub use minidlt_wire as wire;

pub use self::{
    client::{Client, Commit},
    error::{ClientError, HidingError, Remedy},
    notices::{Notice, Notices, Progress, counted},
    runtime::block_on,
    session::Session,
    transport::{node::NodeClient, url::NodeUrl, waiting::with_notice},
};
