//! The commands that `--help` lists under "Queries and reports".

pub mod balance;
pub mod blocks;
pub mod export;
pub mod sql;
pub mod transactions;
pub mod watch;
