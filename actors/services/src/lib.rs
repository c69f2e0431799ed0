//! What the actors and the API share: the messages between them, who is a member, and how much each may use.
//!
//! | module | does |
//! |---|---|
//! | [`messages`] | the typed messages between actors |
//! | [`members`] | tells who is enrolled: by the node's own ledger, and by newer membership proofs |
//! | [`tls`] | holds the certificate and the trusted CAs of this moment, and takes up renewed ones |
//! | [`quota`] | keeps one user, node or source from using more than its quota |
//! | [`metrics`] | counts, for `/metrics` |
//! | [`throttle`] | spreads large transfers over time |
//! | [`log_limit`] | bounds what others can make a node log |
//! | [`clock`], [`clocks`] | read the clock, nowhere else; measure how far other nodes' clocks are off |
//! | [`programs`] | tells which versions of the rules other nodes' programs know |
//! | [`ledger_clock`] | tells the time by which transactions and blocks are judged |

#![forbid(unsafe_code)]

pub mod clock;
pub mod clocks;
pub mod ledger_clock;
pub mod log_limit;
mod member_overlay;
pub mod members;
pub mod messages;
pub mod metrics;
pub mod panic_hook;
pub mod programs;
pub mod quota;
pub mod throttle;
pub mod tls;
