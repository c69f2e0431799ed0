//! Making and checking a recovery genesis, which executes the last block of the network before.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use minidlt_core::{
    codec,
    limits::{MAX_PREDECESSORS, max_endorsements},
    types::{Hash, Identity, RulesVersion, Timestamp},
    vote::ConsensusMode,
};
use minidlt_engine::Engine;
use minidlt_proofs::{
    certified::CertifiedHeader,
    genesis::{Consent, Genesis, GenesisError, Predecessor, RecoveryGenesisError},
    proven::Base64,
    validator_history::ValidatorSetChange,
};
use minidlt_rules::{
    block::{Block, Head},
    governance::{self, Change, ChangeNode, ChangeRefused},
    keyed,
    registry::{Entry, EntryKey, MemberStatus, Node, PolicyContext, PolicyEntry, Registry},
    result::ExecutionResult,
    transaction::{Transaction, TransactionBytes},
};
use minidlt_state::{Empty, Memory, Writes};

use crate::state::{Execution, execute};

type Changes = BTreeMap<String, Option<Base64>>;

/// The end of a chain, read from a node's database.
pub struct ChainSnapshot {
    pub voter_changes: Vec<ValidatorSetChange>,
    pub last: CertifiedHeader,
    pub transactions: Vec<TransactionBytes>,
    /// The state that the last header certifies, by key.
    pub state: BTreeMap<Vec<u8>, Vec<u8>>,
}

/// Makes a recovery genesis that suspends the nodes in `without`. It has no signatures yet; all else is checked.
pub fn make_recovery_genesis(
    genesis: &Genesis,
    snapshot: ChainSnapshot,
    without: BTreeSet<Identity>,
    created: Timestamp,
) -> Result<Genesis, RecoveryGenesisError> {
    let text = |(key, value): (Vec<u8>, Vec<u8>)| match String::from_utf8(key) {
        Ok(key) => Ok((key, Base64(value))),
        Err(error) => Err(RecoveryGenesisError::Key { key: error.into_bytes() }),
    };
    let mut predecessor = Predecessor {
        genesis: Box::new(genesis.clone()),
        voter_changes: snapshot.voter_changes,
        last: snapshot.last,
        transactions: snapshot.transactions.iter().map(|bytes| Base64(bytes.as_slice().to_vec())).collect(),
        state: snapshot.state.into_iter().map(text).collect::<Result<_, _>>()?,
        changes: BTreeMap::new(),
        without,
        signatures: vec![],
    };
    let (after, _) = executed(&predecessor, genesis.consensus)?;
    predecessor.changes = after;
    let registry = predecessor.registry(genesis.consensus).map_err(RecoveryGenesisError::Registry)?;
    let rules = registry.rules;
    let created = created.max(earliest(&predecessor, rules));
    let mut successor = Genesis { created, rules, record_types: BTreeMap::new(), predecessor: None, ..genesis.clone() };
    (successor.organisations, successor.nodes, successor.users) = (
        registry.organisations.into_values().collect(),
        registry.nodes.into_values().collect(),
        registry.users.into_values().collect(),
    );
    let policy = |(name, entry): (_, PolicyEntry)| (name, entry.policy);
    successor.policies = registry.policies.into_iter().map(policy).collect();
    successor.predecessor = Some(predecessor.into());
    match super::check_unsigned(&successor) {
        Ok(()) => Ok(successor),
        Err(GenesisError::RecoveryGenesis(reason)) => Err(*reason),
        Err(reason) => Err(reason.into()),
    }
}

/// The earliest time of a recovery genesis. The moments of records stay in order, though heights begin again, only if it
/// is later than every old block.
fn earliest(predecessor: &Predecessor, rules: RulesVersion) -> Timestamp {
    predecessor.last.header.created.plus_millis(u64::from(rules >= keyed::SINCE))
}

/// Checks the end of the old chain and executes its last block. Returns the changes of the state, suspensions
/// included, and the registry after the last block, without the suspensions.
fn executed(predecessor: &Predecessor, mode: ConsensusMode) -> Result<(Changes, Registry), RecoveryGenesisError> {
    let (_, execution) = execute_last(predecessor, mode)?;
    let after = Registry::clone(&execution.registry);
    let mut writes = execution.writes;
    writes.extend(suspensions(predecessor, &after)?);
    let text =
        |key: Vec<u8>| String::from_utf8(key).map_err(|error| RecoveryGenesisError::Key { key: error.into_bytes() });
    let changes = writes.into_iter().map(|(key, value)| Ok::<_, RecoveryGenesisError>((text(key)?, value.map(Base64))));
    Ok((changes.collect::<Result<_, _>>()?, after))
}

/// The execution results of the last block's transactions, with their ids. A contract call that reads a record may
/// have had another result on the old network.
pub fn outcomes(
    predecessor: &Predecessor,
    mode: ConsensusMode,
) -> Result<Vec<(Hash, ExecutionResult)>, RecoveryGenesisError> {
    let (transactions, execution) = execute_last(predecessor, mode)?;
    Ok(transactions.into_iter().map(|transaction| transaction.id).zip(execution.outcomes).collect())
}

fn execute_last(
    predecessor: &Predecessor,
    mode: ConsensusMode,
) -> Result<(Vec<Transaction>, Execution), RecoveryGenesisError> {
    let (network, header) = (predecessor.genesis.id(), &predecessor.last.header);
    let before = header.height.previous().ok_or(RecoveryGenesisError::NoBlock)?;
    let validator_history = predecessor.genesis.follow(&predecessor.voter_changes, header.height)?;
    predecessor.last.verify("last", &network, validator_history.at(header.height))?;

    let entries = || predecessor.state.iter().map(|(key, Base64(value))| (key.clone().into_bytes(), value.clone()));
    let writes: Writes = entries().map(|(key, value)| (key, Some(value))).collect();
    let update = minidlt_state::update(&Empty, 0, &writes)?;
    if update.root != header.state_root {
        return Err(RecoveryGenesisError::StateRoot { computed: update.root, certified: header.state_root });
    }
    keyed::check_histories(&writes)?;
    let registry = Arc::new(Registry::read(mode, entries()).map_err(RecoveryGenesisError::Registry)?);
    let transactions = predecessor.transactions.iter().map(|Base64(bytes)| bytes.clone().into()).collect();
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
    let (memory, engine) = (Arc::new(Memory::of(update.entries)), Engine::default());
    let execution = execute(&memory, &registry, &head, header, transactions.iter(), &engine)?;
    Ok((transactions, execution))
}

fn suspensions(predecessor: &Predecessor, registry: &Registry) -> Result<Writes, RecoveryGenesisError> {
    let (mut registry, mut writes) = (registry.clone(), Writes::new());
    for node in &predecessor.without {
        let orderer = registry.nodes.get(node).filter(|node| node.votes());
        let revision = orderer.ok_or_else(|| RecoveryGenesisError::NotAnOrderer(node.clone()))?.revision;
        let change = Change::ChangeNode(ChangeNode {
            node: node.clone(),
            revision,
            public_key: None,
            former_key: None,
            roles: None,
            address: None,
            standing: Some(MemberStatus::Suspended),
        });
        let suspended = governance::apply(&change, &mut registry, predecessor.last.header.created);
        match suspended {
            // Members can give the type another policy on the new chain. On the old one, nobody can.
            Err(ChangeRefused::BadTypePolicy { .. }) if !registry.rules.is_first() => {
                let lost =
                    Node { standing: MemberStatus::Suspended, revision: revision + 1, ..registry.nodes[node].clone() };
                registry.put(Entry::Node(lost));
            }
            suspended => {
                suspended.map_err(|reason| RecoveryGenesisError::Without { node: node.clone(), reason })?;
            }
        }
        let key = EntryKey::Node(node.clone());
        writes.insert(key.to_bytes(), registry.encoded(&key));
    }
    Ok(writes)
}

/// Makes all checks of a recovery genesis, except whether its signatures meet the policies. Returns the registry
/// after the last block, by which the signatures count.
pub(super) fn check_predecessor(
    genesis: &Genesis,
    predecessor: &Predecessor,
) -> Result<Registry, RecoveryGenesisError> {
    if genesis.depth() > MAX_PREDECESSORS {
        return Err(RecoveryGenesisError::TooMany);
    }
    super::check(&predecessor.genesis)?;
    check_settings(genesis, &predecessor.genesis)?;
    let last = predecessor.last.header.created;
    if genesis.created < earliest(predecessor, genesis.rules) {
        return Err(RecoveryGenesisError::GoesBack { created: genesis.created, last });
    }
    let (changes, after) = executed(predecessor, genesis.consensus)?;
    let differs = |key: &&String| changes.get(*key) != predecessor.changes.get(*key);
    if let Some(key) = changes.keys().chain(predecessor.changes.keys()).find(differs) {
        return Err(RecoveryGenesisError::Changes { key: codec::clip(key) });
    }
    let registry = predecessor.registry(genesis.consensus).map_err(RecoveryGenesisError::Registry)?;
    check_lists(genesis, &registry)?;
    check_signatures(genesis, predecessor, &after)?;
    Ok(after)
}

fn check_settings(genesis: &Genesis, before: &Genesis) -> Result<(), RecoveryGenesisError> {
    let settings = [
        ("network", genesis.network == before.network),
        ("consensus", genesis.consensus == before.consensus),
        ("timeouts", genesis.timeouts == before.timeouts),
        ("synchronise", genesis.synchronise == before.synchronise),
    ];
    match settings.into_iter().find(|(_, same)| !same) {
        Some((what, _)) => Err(RecoveryGenesisError::Setting { what }),
        None => Ok(()),
    }
}

/// Checks that the version of the rules and the lists of members and policies repeat the state. They are there for people, and for programs that
/// do not decode the state.
fn check_lists(genesis: &Genesis, registry: &Registry) -> Result<(), RecoveryGenesisError> {
    let policies = registry.policies.iter().map(|(name, entry)| (name, &entry.policy));
    let lists = [
        ("rules", genesis.rules == registry.rules),
        ("organisations", genesis.organisations.iter().eq(registry.organisations.values())),
        ("nodes", genesis.nodes.iter().eq(registry.nodes.values())),
        ("users", genesis.users.iter().eq(registry.users.values())),
        ("policies", genesis.policies.iter().eq(policies)),
    ];
    match lists.into_iter().find(|(_, same)| !same) {
        Some((list, _)) => Err(RecoveryGenesisError::List { list }),
        None => Ok(()),
    }
}

fn check_signatures(
    genesis: &Genesis,
    predecessor: &Predecessor,
    registry: &Registry,
) -> Result<(), RecoveryGenesisError> {
    let signatures = &predecessor.signatures;
    let (count, limit) = (signatures.len(), max_endorsements(registry.rules));
    if count > limit {
        return Err(RecoveryGenesisError::Signatures { count, limit });
    }
    let Some(statement) = genesis.consent_statement() else { return Ok(()) };
    let mut seen = BTreeSet::new();
    for Consent { user, signature } in signatures {
        if !seen.insert(user) {
            return Err(RecoveryGenesisError::Twice(user.clone()));
        }
        let known = registry.active_user(user).ok_or_else(|| RecoveryGenesisError::Signer(user.clone()))?;
        let held = known.public_key.verify(&statement, signature);
        held.map_err(|reason| RecoveryGenesisError::Signature { user: user.clone(), reason })?;
    }
    Ok(())
}

/// Checks that the signatures meet the policies. They must be verified already. `registry` is the one after the last
/// block.
pub(super) fn check_endorsements(predecessor: &Predecessor, registry: &Registry) -> Result<(), RecoveryGenesisError> {
    let signers: Vec<Identity> = predecessor.signatures.iter().map(|consent| consent.user.clone()).collect();
    let case = PolicyContext { registry, signers: &signers, contents: &[] };
    for name in predecessor.policies() {
        let explanation = registry.policy(name).map(|policy| policy.explain(&case));
        if let Some(explanation) = explanation.filter(|explanation| !explanation.met) {
            return Err(RecoveryGenesisError::Policy { name, missing: explanation.missing() });
        }
    }
    Ok(())
}
