//! Which WebAssembly modules the ledger accepts as contracts, and what it costs to compile them.
//!
//! Every node computes the same from the bytes of a module, without an engine.
//!
//! | file | holds |
//! |---|---|
//! | `accept` | which modules are accepted |
//! | `interface` | the functions that a module may import |
//! | `paths`, `work` | the work to compile a function, and its limit |
//! | `frame` | what a call of a function takes of the native stack |

#![forbid(unsafe_code)]

mod accept;
mod frame;
mod interface;
mod paths;
mod signature;
mod work;

pub use self::{
    accept::{AcceptedModule, FEATURES, MEMORY, MIGRATE, ModuleRefused, accept},
    interface::{INTERFACE, MAX_IMPORTS, signature},
    work::NATIVE_BYTES,
};
