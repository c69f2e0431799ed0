//! Makes networks: [`layout`] writes their files, [`nodes`] runs their nodes on this machine, and
//! [`bench`](mod@bench) measures them. All of it must clean up when the program is told to end: see
//! [`interrupt`].

#![forbid(unsafe_code)]
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

pub mod bench;
pub mod interrupt;
pub mod layout;
pub mod nodes;
