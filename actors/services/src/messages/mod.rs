//! The messages between actors, by topic. Actors import these, never each other. Only `wiring`
//! knows all actors.
//!
//! ```text
//! bytes → Listener → Session → Verifier → Mempool / Consensus → Store → CommittedBlock → API, Sync
//!                        ↑                      │
//!                        └──────── Signer ←─────┘   signs every outgoing message
//! ```

mod class;
pub mod consensus;
pub mod custody;
pub mod display_names;
pub mod endorsement;
pub mod evidence;
pub mod mempool;
pub mod network;
pub mod proposals;
pub mod signer;
pub mod store;
pub mod sync;
pub mod verifier;
