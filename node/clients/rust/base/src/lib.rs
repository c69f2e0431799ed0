//! Connects to a network, signs, submits and verifies. Applications use it through the crate
//! `minidlt-client`, whose documentation says which items are stable.

#![forbid(unsafe_code)]
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

pub mod api;
pub mod changes;
mod client;
mod error;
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

// Other crates include `mock_node` in their tests, so it refers to this one by name.
#[cfg(test)]
extern crate self as minidlt_client_base;

pub use self::transport::node::http_client;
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
