//! What a node keeps on disk, a module for each thing in its data directory. Nothing here needs a
//! running node: `minidlt verify` and `minidlt restore` use it alone.
//!
//! | module | in `data_dir` |
//! |---|---|
//! | [`ledger`] | `ledger/`: blocks, results and state, in RocksDB |
//! | [`index`] | `index/`: where transactions and records are found by their content, in a RocksDB of its own |
//! | [`contracts`] | `contracts/`: contracts' modules as native code |
//! | [`vault`] | `private/`, `private.keys`, `private.index/`: the contents of private records, and their index |
//! | [`proposals`] | `proposals/`: transactions that wait for the endorsements of people |
//! | [`display_names`] | `display-names`: what users are called |
//! | [`vote_log`] | `signer-0.log`, `signer-1.log`: the vote log |
//! | [`fork`] | `fork.json`: the proof that the chain forked |
//! | [`restore`] | makes a data directory from a copy of a ledger |
//! | [`succession`] | hands a ledger over to the network that continues it after a recovery |
//! | `rocks` | opens each RocksDB, unless that would delete the only copy of something |
//! | [`disk`] | measures all of it, and the room that is left |

#![forbid(unsafe_code)]

pub mod atomic_file;
pub mod contracts;
pub mod disk;
pub mod display_names;
pub mod fatal;
pub mod fork;
pub mod index;
pub mod ledger;
pub mod observer;
mod open_files;
mod own_files;
pub mod panics;
mod proposal_signers;
pub mod proposals;
pub mod restore;
mod rocks;
pub mod succession;
pub mod vault;
pub mod vote_log;
