//! Making and checking a recovery genesis, and carrying a chain on by it.

use std::{collections::BTreeSet, sync::Arc};

use minidlt_core::{
    codec,
    limits::{MAX_PREDECESSORS, max_endorsements},
    types::{Identity, Timestamp},
};
use minidlt_proofs::{
    certified::CertifiedHeader,
    genesis::{Consent, Genesis, PREDECESSOR_KEY, Predecessor, RecoveryGenesisError, Roots},
    validator_history::ValidatorSetChange,
};
use minidlt_rules::{
    block::Head,
    registry::{Entry, MemberStatus, Node, PolicyContext, Registry},
};

use super::{
    restart,
    succession::{check_last, check_lists, successor, suspend},
};

/// The end of a chain, read from a node's ledger.
pub struct ChainEnd {
    pub head: Head,
    pub registry: Arc<Registry>,
    pub last: CertifiedHeader,
    pub voter_changes: Vec<ValidatorSetChange>,
}

/// Makes a recovery genesis that suspends the nodes in `without`. It has no signatures yet; all
/// else is checked.
pub fn make_recovery_genesis(
    genesis: &Genesis,
    ChainEnd { head, registry, last, voter_changes }: ChainEnd,
    without: BTreeSet<Identity>,
    created: Timestamp,
) -> Result<Genesis, RecoveryGenesisError> {
    let (last, voter_changes) =
        match genesis.continued().filter(|earlier| earlier.last.hash == last.hash) {
            Some(earlier) => (earlier.last.clone(), vec![]),
            None => (last, voter_changes),
        };
    let predecessor = Predecessor {
        roots: Some(roots(&head)),
        ..Predecessor::new(genesis.clone(), voter_changes, last, without)
    };
    let mut registry = Arc::unwrap_or_clone(registry);
    suspend(&predecessor, &mut registry)?;
    successor(predecessor, registry, created)
}

fn roots(head: &Head) -> Roots {
    Roots { results_root: head.results_root, state_root: head.state_root }
}

/// The registry with which the chain goes on after `head`. `registry` is the one that the blocks
/// led to, and stays unless the network was recovered there.
pub fn carry_on(
    genesis: &Genesis,
    head: &Head,
    mut registry: Arc<Registry>,
) -> Result<Arc<Registry>, RecoveryGenesisError> {
    for (successor, predecessor) in genesis.successions() {
        if predecessor.last.header.height == head.height {
            registry = succeed(successor, head, &registry)?.into();
        }
    }
    Ok(registry)
}

/// The registry with which a recovery genesis goes on from the last block of the network before.
/// Checks what the file cannot prove by itself: that the chain led to its roots and its members.
pub fn succeed(
    successor: &Genesis,
    head: &Head,
    registry: &Registry,
) -> Result<Registry, RecoveryGenesisError> {
    let predecessor = successor.continued().ok_or(RecoveryGenesisError::Form)?;
    if predecessor.last.hash != head.hash {
        return Err(RecoveryGenesisError::OtherBlock { height: head.height, found: head.hash });
    }
    if predecessor.roots != Some(roots(head)) {
        return Err(RecoveryGenesisError::Roots { height: head.height });
    }
    let mut registry = registry.clone();
    let mut writes = suspend(predecessor, &mut registry)?;
    check_lists(successor, &registry)?;
    let validators = registry.replace_validators(head.height.next());
    writes.extend(validators.iter().map(|key| (key.to_bytes(), registry.encoded(key))));
    writes.insert(PREDECESSOR_KEY.into(), Some(codec::encode(&predecessor.origin())));
    registry.unwritten.extend(writes);
    Ok(registry)
}

/// Makes all checks of a recovery genesis, except whether its signatures meet the policies. Returns
/// the registry after the last block, by which the signatures count.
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
    if genesis.created < last {
        return Err(RecoveryGenesisError::GoesBack { created: genesis.created, last });
    }
    let after = match predecessor.roots {
        Some(_) => check_continuation(genesis, predecessor)?,
        None => restart::check(genesis, predecessor)?,
    };
    check_signatures(genesis, predecessor, &after)?;
    Ok(after)
}

/// Returns the registry after the last block, as the lists of the genesis say that it was.
fn check_continuation(
    genesis: &Genesis,
    predecessor: &Predecessor,
) -> Result<Registry, RecoveryGenesisError> {
    if !(predecessor.state.is_empty()
        && predecessor.changes.is_empty()
        && predecessor.transactions.is_empty())
    {
        return Err(RecoveryGenesisError::Form);
    }
    match predecessor.genesis.continued() {
        // The network before was itself recovered at this block, and decided none of its own.
        Some(earlier) if earlier.last.header.height >= predecessor.last.header.height => {
            let is_same = (&earlier.last, earlier.roots) == (&predecessor.last, predecessor.roots);
            if !is_same || !predecessor.voter_changes.is_empty() {
                return Err(RecoveryGenesisError::Earlier { height: earlier.last.header.height });
            }
        }
        _ => check_last(predecessor)?,
    }
    let mut registry = genesis.registry();
    // Otherwise a member could stand twice, once for people to read and once to count.
    check_lists(genesis, &registry)?;
    for node in &predecessor.without {
        let gone = registry.nodes.get(node).filter(|gone| gone.standing == MemberStatus::Suspended);
        let gone = gone.ok_or(RecoveryGenesisError::List { list: "nodes" })?;
        registry.put(Entry::Node(Node { standing: MemberStatus::Active, ..gone.clone() }));
    }
    Ok(registry)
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

fn check_signatures(
    genesis: &Genesis,
    predecessor: &Predecessor,
    registry: &Registry,
) -> Result<(), RecoveryGenesisError> {
    let signatures = &predecessor.signatures;
    let count = signatures.len();
    let limit = max_endorsements(registry.rules);
    if count > limit {
        return Err(RecoveryGenesisError::Signatures { count, limit });
    }
    let Some(statement) = genesis.consent_statement() else { return Ok(()) };
    let mut seen = BTreeSet::new();
    for Consent { user, signature } in signatures {
        if !seen.insert(user) {
            return Err(RecoveryGenesisError::Twice(user.clone()));
        }
        let known =
            registry.active_user(user).ok_or_else(|| RecoveryGenesisError::Signer(user.clone()))?;
        let held = known.public_key.verify(&statement, signature);
        held.map_err(|reason| RecoveryGenesisError::Signature { user: user.clone(), reason })?;
    }
    Ok(())
}

/// Checks that the signatures meet the policies. They must be verified already. `registry` is the
/// one after the last block.
pub(super) fn check_endorsements(
    predecessor: &Predecessor,
    registry: &Registry,
) -> Result<(), RecoveryGenesisError> {
    let signers: Vec<Identity> =
        predecessor.signatures.iter().map(|consent| consent.user.clone()).collect();
    let case = PolicyContext { registry, signers: &signers, contents: &[] };
    for name in predecessor.policies() {
        let explanation = registry.policy(name).map(|policy| policy.explain(&case));
        if let Some(explanation) = explanation.filter(|explanation| !explanation.met) {
            return Err(RecoveryGenesisError::Policy { name, missing: explanation.missing() });
        }
    }
    Ok(())
}
