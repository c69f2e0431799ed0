//! Tests of the Store from outside. They are one binary, so that RocksDB is linked only once.

mod actor;
mod contracts;
mod damage;
mod evidence;
mod governance;
mod index;
mod ledger;
mod mempool;
#[path = "../support/random.rs"]
mod random;
mod restore;
#[path = "../support/seed.rs"]
mod seed;
mod support;
mod sync;
mod verify;
