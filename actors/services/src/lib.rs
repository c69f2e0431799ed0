//! What the actors and the API share: the messages between them, who is a member, and how much each
//! may use.
//!
//! | module | does |
//! |---|---|
//! | [`messages`] | the typed messages between actors |
//! | [`gateway`] | leads a submitted transaction into the mempool |
//! | [`private_records`] | takes private records from their authors, and shows them to members |
//! | [`ledger`], [`blocking`] | read the ledger; do long work aside |
//! | [`members`] | tells who is enrolled: by the node's own ledger, and by newer membership proofs |
//! | [`tls`] | holds the certificate and the trusted CAs of this moment, and takes up renewed ones |
//! | [`quota`] | keeps one user, node or source from using more than its quota |
//! | [`cpu_shares`] | limits the time that one organisation's costly work may take |
//! | [`fuel_budget`] | limits the time that the calls in a proposed block take |
//! | [`metrics`] | counts, for `/metrics` |
//! | [`disk`] | measures the disk, and warns before it is full |
//! | [`throttle`] | spreads large transfers over time |
//! | [`audit`], [`log_limit`] | log who did what, at every level; bound what others can make a node log |
//! | [`clock`], [`clocks`] | read the clock, nowhere else; measure how far other nodes' clocks are off |
//! | [`programs`] | tells which versions of the rules other nodes' programs know |
//! | [`ledger_clock`] | tells the time by which transactions and blocks are judged |

#![forbid(unsafe_code)]

pub mod audit;
pub mod blocking;
pub mod clock;
pub mod clocks;
pub mod cpu_shares;
pub mod disk;
mod error;
pub mod fuel_budget;
pub mod gateway;
pub mod ledger;
pub mod ledger_clock;
pub mod log_limit;
pub mod logins;
mod member_overlay;
pub mod members;
pub mod messages;
pub mod metrics;
pub mod panic_hook;
pub mod private_records;
pub mod programs;
pub mod proposals;
pub mod quota;
pub mod recovery;
pub mod submission;
pub mod throttle;
pub mod tls;

pub use self::error::ServiceError;
