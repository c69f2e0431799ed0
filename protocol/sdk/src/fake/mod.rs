//! A fake ledger for testing contracts on your own machine. It calls the contract's functions
//! directly, and has the limits and the error messages of the real one.
//!
//! It does not count fuel, and does not limit memory and the depth of calls, because these depend
//! on the compiled module. It does not check policies either: the real ledger does so before it
//! runs a contract.

mod exact;
pub(crate) mod host;
mod ledger;
pub mod limits;
pub mod scenario;

pub use host::Event;
pub use ledger::{Ledger, Returned, Signers};
