//! Tests of the storage from outside. They are one binary, so that RocksDB is linked only once.

#[path = "../../../../protocol/tests/common/cash.rs"]
mod cash;
mod contracts;
mod damage;
mod evidence;
mod governance;
mod index;
mod keyed;
mod ledger;
mod pruning;
#[path = "../../../tests/support/random.rs"]
mod random;
mod recovery;
mod replay;
mod restore;
#[path = "../../../tests/support/seed.rs"]
mod seed;
mod size;
mod support;
mod verify;
