//! The history of the state. It tells which blocks made a new version of the state, which
//! transactions changed an entry of the registry or a key of a contract, and which made a contract
//! emit events.

use minidlt_protocol::{
    state::{ContractCall, Execution},
    types::{Height, Name},
};
use rocksdb::{Direction, IteratorMode};

use super::{
    database::{Database, ReadError, handle, unreadable},
    schema::{Family, height_key, seal, unseal},
};

/// A change of an entry: the block, and the position of the transaction in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChangePosition {
    pub height: Height,
    pub position: u64,
}

/// The rows that are written beside a block. `version` is the new version of the state, if the
/// block made one.
pub fn entries(
    height: Height,
    execution: &Execution,
    version: Option<u64>,
) -> Vec<(Family, Vec<u8>, Vec<u8>)> {
    let version =
        version.map(|version| (Family::Versions, height_key(height).to_vec(), seal(&version)));
    let nothing = seal(&());
    let row = |key: &[u8], position: u64| {
        let place = [key, END_OF_KEY, &height_key(height), &position.to_be_bytes()].concat();
        (Family::History, place, nothing.clone())
    };
    let changed = execution.changed.iter().map(|(key, position)| row(&key.to_bytes(), *position));
    let called = execution.called.iter().flat_map(
        |ContractCall { position, contract, keys, has_events }| {
            let events = has_events.then(|| row(&events_of(contract), *position));
            keys.iter().map(|key| row(key, *position)).chain(events)
        },
    );
    version.into_iter().chain(changed).chain(called).collect()
}

/// The key under which the history has the transactions that made a contract emit events. No key of
/// the state begins like this.
pub fn events_of(contract: &Name) -> Vec<u8> {
    format!("event/{contract}").into_bytes()
}

/// No key contains a zero byte. So with one at its end, no key is the beginning of another.
const END_OF_KEY: &[u8] = &[0];

pub fn prefix(key: &[u8]) -> Vec<u8> {
    [key, END_OF_KEY].concat()
}

impl Database {
    /// The version of the state after a block.
    pub fn version_at(&self, height: Height) -> Result<u64, ReadError> {
        let key = height_key(height);
        let mode = IteratorMode::From(&key, Direction::Reverse);
        match self
            .db
            .iterator_cf(handle(&self.db, Family::Versions), mode)
            .next()
            .transpose()
            .map_err(unreadable)?
        {
            Some((_, value)) => unseal(&value)
                .map_err(|reason| ReadError(format!("versions, up to {height}: {reason}"))),
            None => Ok(0),
        }
    }
}
