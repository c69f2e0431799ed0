//! Shared code of the tests of whole nodes. `minidlt init` creates the networks. Tests start the
//! nodes as real processes, and use them through the command line and `curl`, as users do.
//!
//! | module | contents |
//! |---|---|
//! | `cluster` | [`Cluster`]: a network's directory and its nodes, which can be started, killed and stopped |
//! | `clock` | [`Clock`]: the time that nodes and commands see, shifted |
//! | [`commands`] | the program's commands, run as a member |
//! | `net` | [`Net`]: one network namespace for each node, and [`Links`] between them that can be cut, slow or lossy |
//! | `api` | requests to the HTTP API of a cluster's nodes |
//! | `http` | a request with `curl`, and its [`Answer`] |
//! | `samples` | metrics from `/metrics`, and how they changed |
//! | `author` | [`Author`]: signs transactions as a user, without the program under test |
//! | [`peer`] | TLS and signed messages of the peer protocol, for a test that acts as a node |
//! | `line` | [`Line`]: a session with a node, in the name of another node |
//! | `token` | keys of nodes in SoftHSM, which can be slow or away |
//! | `postfix` | [`Postfix`]: a mail server of its own |
//! | `postgres` | [`Postgres`]: a database server of its own |
//! | `process` | starts the program and other processes, and waits for them |
//! | `foreground` | [`Foreground`]: runs a command as a terminal does, until Ctrl-C |
//! | `client` | [`Client`]: an HTTP client that keeps its connection |
//! | `load` | [`Load`]: clients that submit transactions continuously |
//! | [`contracts`] | builds and deploys the example contracts |
//! | [`probe`] | [`probe::Run`]: a cluster under load and faults, and how fast it commits after each fault ends |
//! | `private` | [`PrivateAuthor`]: compares and signs private records |
//! | `memory` | [`Memory`]: all answers that clients received |
//! | `checker` | compares the nodes' ledgers with the answers that clients received |
//! | `figures` | measured values of a run, and settings for how much a run does |
//! | [`released`] | networks as earlier releases left them on disk |
//! | `reference` | makes the reference of settings, metrics and limits |
//! | `random` | [`Random`]: random numbers from a seed that is printed |
//! | [`fuzz`] | the fuzz targets, for libFuzzer and for an ordinary test |

mod api;
mod author;
pub mod checker;
mod client;
mod clock;
mod cluster;
pub mod commands;
pub mod contracts;
pub mod figures;
mod foreground;
pub mod fuzz;
mod http;
mod line;
mod load;
mod memory;
mod net;
pub mod peer;
mod postfix;
mod postgres;
mod private;
pub mod probe;
mod process;
mod random;
#[cfg(test)]
mod reference;
pub mod released;
mod samples;
mod token;

pub use api::heights_of;
pub use author::{Author, now, secret_key};
pub use client::Client;
pub use clock::Clock;
pub use cluster::{Cluster, Mode, free_base_port};
pub use foreground::Foreground;
pub use http::{Answer, CBOR, curl};
pub use line::{Delivery, Line, Route};
pub use load::{Load, Plan};
pub use memory::{Fate, Memory, Place};
pub use net::{Link, LinkState, Links, Net, PacketCounts, WayIn, alone};
pub use postfix::Postfix;
pub use postgres::Postgres;
pub use private::{PrivateAuthor, PrivateRow};
pub use process::{
    PATIENCE, binary, command, ended, is_optimised, not_run, output_within, processes_of, program,
    program_at, root, run, signal, target, until,
};
pub use random::Random;
pub use samples::{Samples, counted};
