//! Calls of contracts without a transaction. A *query* only reads. A *rehearsal* simulates an
//! invocation, and tells what it would write. Neither changes anything, and neither is part of
//! consensus.

use std::{collections::BTreeMap, sync::Arc};

use thiserror::Error;

use super::{
    caller::caller,
    engine::{Call, CallResult, Engine},
    host::Context,
    overlay::{Overlay, SharedReader, prefix},
};
use minidlt_core::types::{Hash, Height, Identity, Timestamp};
use minidlt_rules::{
    contract::{ContractRefused, Invocation, Stop, callable, module_key},
    keyed::Moment,
    registry::Registry,
    result::CallOutput,
};
use minidlt_state::{self as state, StateError};

/// The block whose state is used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct At {
    pub height: Height,
    pub created: Timestamp,
    /// The version of the state after this block.
    pub version: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// Writing ends the call. The contract is told this time, so that what depends on a date is
    /// right when no block was made for long.
    Query { now: Timestamp },
    /// Simulates a call in the next block, created at this time.
    Simulation { created: Timestamp },
}

/// What to call, and as whom.
pub struct ContractQuery<'a> {
    pub invoke: &'a Invocation,
    /// The author, then the endorsers.
    pub signers: &'a [Identity],
    pub mode: Mode,
}

/// The result of a query or rehearsal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    pub outcome: Result<CallOutput, Stop>,
    /// The fuel that was used.
    pub fuel: u64,
    /// What it would write, by the contract's own keys. `None` removes a key.
    pub writes: BTreeMap<String, Option<Vec<u8>>>,
}

/// Why there is no result.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum QueryError {
    #[error(transparent)]
    Refused(#[from] ContractRefused),
    #[error(transparent)]
    State(#[from] StateError),
}

/// Runs a query or rehearsal. `registry` must be that of the block `at`. This does not check
/// whether the invocation would be accepted, because that needs signatures.
pub fn ask(
    engine: &Engine,
    reader: &SharedReader,
    registry: &Arc<Registry>,
    at: At,
    question: &ContractQuery<'_>,
) -> Result<Answer, QueryError> {
    let ContractQuery { invoke, signers, mode } = question;
    let module = &callable(invoke, registry)?.module;
    let compiled = engine.get(&module.hash, || {
        // The registry may be newer than the requested version, so the module may be missing there.
        // Its content is the same in every version.
        let key = module_key(&module.hash);
        match state::value(&**reader, at.version, &key)? {
            Some(bytes) => Ok(Some(bytes)),
            None => state::value(&**reader, u64::MAX, &key),
        }
    })?;
    let (height, time, may_write) = match mode {
        Mode::Query { now } => (at.height, (*now).max(at.created), false),
        Mode::Simulation { created } => (at.height.next(), (*created).max(at.created), true),
    };
    let context = Context {
        input: invoke.input.clone(),
        caller: caller(signers, registry).into(),
        transaction: Hash::ZERO,
        height,
        time,
        head: Moment { created: at.created, height: at.height },
        may_write,
    };
    let call = Call {
        contract: invoke.contract.clone(),
        function: invoke.function.clone(),
        context,
        fuel: invoke.fuel,
        overlay: Overlay::new(reader.clone(), at.version),
    };
    let CallResult { outcome, fuel, overlay } = engine.run(&compiled, call)?;
    let prefix = prefix(&invoke.contract);
    let own_key = |(key, value): (Vec<u8>, _)| {
        Some((String::from_utf8_lossy(key.strip_prefix(prefix.as_slice())?).into_owned(), value))
    };
    let writes = if outcome.is_ok() {
        overlay.own.into_iter().filter_map(own_key).collect()
    } else {
        BTreeMap::new()
    };
    Ok(Answer { outcome, fuel, writes })
}
