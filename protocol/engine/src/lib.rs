//! Contracts: WebAssembly modules on the ledger, whose functions are called by transactions.
//!
//! `README.md` of this crate is for authors of contracts. It describes the host interface and its
//! limits. Only this crate knows the engine, wasmtime.
//!
//! | file | holds |
//! |---|---|
//! | `engine` | compiling and running, with the same result on every node |
//! | `depth` | the counter in each module that limits the depth of calls |
//! | `module_cache` | the cache of compiled modules |
//! | `native` | native code that was compiled before |
//! | `host` | the functions that modules import |
//! | `overlay` | the keys of a contract, as a transaction sees them |
//! | `records` | reading committed records |
//! | `keyed` | a record with a key, as a contract reads it |
//! | `caller` | the signers of a call, as a contract reads them |
//! | `query` | queries and simulated calls, which change nothing |
//! | `stop` | why a call was stopped |

// The only exception is `native`, which loads compiled modules.
#![deny(unsafe_code)]

mod caller;
mod depth;
mod engine;
mod host;
mod keyed;
mod module_cache;
mod native;
mod overlay;
mod query;
mod records;

pub use self::{
    caller::caller,
    engine::{Call, CallResult, CompiledModule, Effort, Engine, MAX_CALLS, STACK_BYTES},
    host::Context,
    module_cache::PLAIN_BYTES,
    native::CompiledBefore,
    overlay::{Overlay, SharedReader, is_key, prefix, state_key},
    query::{Answer, At, ContractQuery, Mode, QueryError, ask},
    records::{CommittedTransaction, RecordReader},
};
