//! `minidlt demo`: a whole network on this machine, each node a process of its own.
//!
//! | module | holds |
//! |---|---|
//! | [`site`] | where the network is, and what to type to start and to stop it |
//! | [`network`] | the nodes, ports and users of the network that exists, compared with what was asked for |
//! | [`cluster`] | the nodes that this run has started: waits for them, watches them, ends them |
//! | [`process`] | the process of a node that any run has started, found by its `node.pid` |
//! | [`trades`] | the sample data |
//!
//! Only one run at a time can start a network. It locks the network's directory until all nodes are started. From then
//! on, another run finds the nodes themselves.

mod cluster;
mod error;
pub mod network;
mod process;
mod site;
pub mod trades;

pub use self::{cluster::Cluster, error::DemoError, network::Wish, site::Site};
