//! The recovery genesis of releases 0.1.0 and 0.2.0. It begins a new chain at height 0, and holds
//! the whole state.
//!
//! ```text
//! old genesis ─changes─▶ validators of H ─certify─▶ header(H).state_root ◀─ state before H ─┐
//!                                           header(H).transactions_root ◀─ block H ─────────┴▶ state after H
//! ```
//!
//! No header certifies the state after the last block H. So the file has the state before it and
//! its transactions, and everybody who checks the file executes them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use minidlt_core::{
    codec,
    types::{Identity, Timestamp},
};
use minidlt_engine::Engine;
use minidlt_proofs::{
    certified::CertifiedHeader,
    genesis::{Genesis, Predecessor, RecoveryGenesisError},
    proven::Base64,
    validator_history::ValidatorSetChange,
};
use minidlt_rules::{
    block::{Block, Head},
    registry::Registry,
    transaction::TransactionBytes,
};
use minidlt_state::{Empty, Memory, Writes};

use super::succession::{check_last, check_lists, successor, suspend};
use crate::state::{Execution, execute};

type Changes = BTreeMap<String, Option<Base64>>;

/// The end of a chain, with its state.
pub struct ChainSnapshot {
    pub voter_changes: Vec<ValidatorSetChange>,
    pub last: CertifiedHeader,
    pub transactions: Vec<TransactionBytes>,
    /// The state that the last header certifies, by key.
    pub state: BTreeMap<Vec<u8>, Vec<u8>>,
}

/// Makes what those releases made, so that tests can show that it is still read.
pub fn make_restart_genesis(
    genesis: &Genesis,
    snapshot: ChainSnapshot,
    without: BTreeSet<Identity>,
    created: Timestamp,
) -> Result<Genesis, RecoveryGenesisError> {
    let state = snapshot.state.into_iter().map(|(key, value)| Ok((text(key)?, Base64(value))));
    let mut predecessor = Predecessor {
        transactions: snapshot
            .transactions
            .iter()
            .map(|bytes| Base64(bytes.as_slice().to_vec()))
            .collect(),
        state: state.collect::<Result<_, RecoveryGenesisError>>()?,
        ..Predecessor::new(genesis.clone(), snapshot.voter_changes, snapshot.last, without)
    };
    (predecessor.changes, _) = executed(&predecessor)?;
    let registry = predecessor.registry().map_err(RecoveryGenesisError::Registry)?;
    successor(predecessor, registry, created)
}

/// Checks that the genesis has the state that the old chain led to. Returns the registry after the
/// last block.
pub(super) fn check(
    genesis: &Genesis,
    predecessor: &Predecessor,
) -> Result<Registry, RecoveryGenesisError> {
    if genesis.rules.continues_chain_on_recovery() || predecessor.genesis.continued().is_some() {
        return Err(RecoveryGenesisError::Form);
    }
    let (changes, after) = executed(predecessor)?;
    let differs = |key: &&String| changes.get(*key) != predecessor.changes.get(*key);
    if let Some(key) = changes.keys().chain(predecessor.changes.keys()).find(differs) {
        return Err(RecoveryGenesisError::Changes { key: codec::clip(key) });
    }
    check_lists(genesis, &predecessor.registry().map_err(RecoveryGenesisError::Registry)?)?;
    Ok(after)
}

/// Checks the end of the old chain and executes its last block. Returns the changes of the state,
/// suspensions included, and the registry after the last block, without the suspensions.
fn executed(predecessor: &Predecessor) -> Result<(Changes, Registry), RecoveryGenesisError> {
    let Execution { registry, mut writes, .. } = execute_last(predecessor)?;
    let after = Registry::clone(&registry);
    writes.extend(suspend(predecessor, &mut after.clone())?);
    let changes = writes.into_iter().map(|(key, value)| Ok((text(key)?, value.map(Base64))));
    Ok((changes.collect::<Result<_, RecoveryGenesisError>>()?, after))
}

fn text(key: Vec<u8>) -> Result<String, RecoveryGenesisError> {
    String::from_utf8(key).map_err(|error| RecoveryGenesisError::Key { key: error.into_bytes() })
}

fn execute_last(predecessor: &Predecessor) -> Result<Execution, RecoveryGenesisError> {
    let network = predecessor.genesis.id();
    let mode = predecessor.genesis.consensus;
    let header = &predecessor.last.header;
    let before = header.height.previous().ok_or(RecoveryGenesisError::NoBlock)?;
    check_last(predecessor)?;

    let entries = || {
        predecessor
            .state
            .iter()
            .map(|(key, Base64(value))| (key.clone().into_bytes(), value.clone()))
    };
    let writes: Writes = entries().map(|(key, value)| (key, Some(value))).collect();
    let update = minidlt_state::update(&Empty, 0, &writes)?;
    if update.root != header.state_root {
        return Err(RecoveryGenesisError::StateRoot {
            computed: update.root,
            certified: header.state_root,
        });
    }
    let registry =
        Arc::new(Registry::read(mode, entries()).map_err(RecoveryGenesisError::Registry)?);
    let transactions =
        predecessor.transactions.iter().map(|Base64(bytes)| bytes.clone().into()).collect();
    let transactions = Block { header: header.clone(), transactions }.parse(&network)?;
    header.check_transactions(transactions.iter(), &registry)?;
    let head = Head {
        height: before,
        hash: header.previous,
        created: header.created,
        results_root: header.results_root,
        state_root: header.state_root,
        state_version: 0,
        certified_version: 0,
        transactions: 0,
    };
    // The records of earlier blocks are not in the file, so a contract that reads one finds none.
    let memory = Arc::new(Memory::of(update.entries));
    let engine = Engine::default();
    Ok(execute(&memory, &registry, &head, header, transactions.iter(), &engine)?)
}
