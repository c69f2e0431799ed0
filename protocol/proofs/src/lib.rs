//! Proofs for anybody who has the genesis: of a transaction and its result, of an entry of the
//! state, of the members, and of who voted when. They need no node and no engine, so they can be
//! checked in browsers, too.
//!
//! A verifier trusts the genesis that it is given. A node and a client check theirs before
//! (`genesis::check` in the crate `minidlt-protocol`). For a recovery genesis, this needs the
//! engine, because the last block of the network before is executed.
//!
//! ```text
//! certified, proven ◀─ validator_history ◀─ genesis ◀─ receipt, state_proof, membership
//! receipt ◀─ disclosure      disclosure, state_proof ◀─ record_proof ◀─ statement
//! ```

#![forbid(unsafe_code)]

pub mod certified;
pub mod disclosure;
pub mod genesis;
pub mod membership;
pub mod proven;
pub mod receipt;
pub mod record_proof;
pub mod state_proof;
pub mod statement;
pub mod validator_history;
pub mod value_dates;
