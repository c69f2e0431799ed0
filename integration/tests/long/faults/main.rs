//! Faults of real machines: crashes, partitions, pauses, wrong clocks, no free file descriptors,
//! lost disks. Clients submit transactions all the time. At the end all nodes hold the same chain.
//! It contains each transaction that was reported as committed exactly once, at the reported
//! position.
//!
//! Environment variables set how much is done. `faults.sh` sets them for the long run.

mod backup;
mod clocks;
mod crashes;
mod descriptors;
mod harness;
mod partitions;
mod pauses;
mod storm;
mod wiped;
