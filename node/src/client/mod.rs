//! The client side of a node's HTTP API, shared by the commands that talk to a network.
//!
//! | module | holds |
//! |---|---|
//! | [`tls`] | TLS 1.3 with the user's certificate, trusting only the nodes of the genesis |
//! | [`ownership`] | whose a CA is, and so whose its nodes are |
//! | [`proxy`] | the tunnel through `HTTPS_PROXY` |
//! | [`connect`] | the flags that name the user and the nodes to ask |
//! | [`api`] | requests to one node, which has a [`url`]; its answers have the types in [`answers`] and [`problem`] |
//! | [`waiting`] | tells what a command waits for, if it takes long |
//! | [`events`] | the stream of committed blocks, continued after every break |
//! | [`export`] | writes a chain to a file, and continues after every break |
//! | [`records`] | opens files and pipes, to read records from them |
//! | [`record_types`] | a record type with its schema |
//! | [`receipts`], [`state_proofs`], [`introductions`] | fetch proofs, and keep only those that verify |
//! | [`changes`] | changes of members and policies: signed, endorsed in files, followed until they are decided |
//! | [`proposals`] | transactions that wait at nodes for the endorsements of people |
//! | [`rehearsal`] | simulates calls of contracts before they are signed |
//! | [`hiding`] | replaces fields by salted hashes before they leave the machine |
//! | [`attachments`] | files of private records: sent to a node, and fetched from one |
//! | [`submission`] | checks, signs and submits records, and follows them until they are committed |
//! | [`error`], [`files`] | errors, each in one line; reading and writing files, with errors that name them |
//! | [`progress`], [`run`] | the progress of a long command; the runtime of a command |
//!
//! Everything runs on one thread, except reading and signing records, which have a thread of their own.

pub mod answers;
pub mod api;
pub mod attachments;
pub mod changes;
pub mod connect;
pub mod error;
pub mod events;
pub mod export;
pub mod files;
pub mod hiding;
pub mod introductions;
#[cfg(test)]
pub mod mock_node;
pub mod ownership;
pub mod problem;
pub mod progress;
pub mod proposals;
pub mod proxy;
pub mod receipts;
pub mod record_types;
pub mod records;
pub mod rehearsal;
pub mod run;
pub mod state_proofs;
pub mod submission;
pub mod tls;
pub mod url;
pub mod waiting;

pub use self::{api::NodeClient, error::ClientError, url::NodeUrl};
