//! Tests the API over real TLS connections, with a chain in memory and a fake actor for the rest of
//! the node.

mod batches;
mod books;
mod bounds;
#[path = "../../../../protocol/tests/common/cash.rs"]
mod cash;
mod changes;
mod contracts;
mod currency;
mod events;
mod evidence;
mod forms;
mod http;
mod members;
mod network;
mod node;
mod panics;
mod private;
mod proposals;
mod questions;
#[path = "../../../tests/support/random.rs"]
mod random;
mod record_lists;
mod record_types;
mod refusals;
mod registry;
mod schemas;
#[path = "../../../tests/support/seed.rs"]
mod seed;
mod sequences;
mod shares;
mod transactions;
mod unread;
