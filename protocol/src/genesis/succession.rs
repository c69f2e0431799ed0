//! The steps that both forms of a recovery genesis share.

use std::collections::BTreeMap;

use minidlt_core::types::Timestamp;
use minidlt_proofs::genesis::{Genesis, GenesisError, Predecessor, RecoveryGenesisError};
use minidlt_rules::{
    governance::{self, Change, ChangeNode, ChangeRefused},
    registry::{Entry, EntryKey, MemberStatus, Node, PolicyEntry, Registry},
};
use minidlt_state::Writes;

/// The genesis that begins with this registry.
pub(super) fn successor(
    predecessor: Predecessor,
    registry: Registry,
    created: Timestamp,
) -> Result<Genesis, RecoveryGenesisError> {
    let Genesis { network, consensus, timeouts, synchronise, .. } = &*predecessor.genesis;
    let policy = |(name, entry): (_, PolicyEntry)| (name, entry.policy);
    let successor = Genesis {
        network: network.clone(),
        created: created.max(predecessor.last.header.created),
        rules: registry.rules,
        consensus: *consensus,
        timeouts: *timeouts,
        synchronise: *synchronise,
        organisations: registry.organisations.into_values().collect(),
        nodes: registry.nodes.into_values().collect(),
        users: registry.users.into_values().collect(),
        policies: registry.policies.into_iter().map(policy).collect(),
        record_types: BTreeMap::new(),
        books: BTreeMap::new(),
        predecessor: Some(predecessor.into()),
    };
    match super::check_unsigned(&successor) {
        Ok(()) => Ok(successor),
        Err(GenesisError::RecoveryGenesis(reason)) => Err(*reason),
        Err(reason) => Err(reason.into()),
    }
}

/// Suspends the nodes that are gone. Returns their entries.
pub(super) fn suspend(
    predecessor: &Predecessor,
    registry: &mut Registry,
) -> Result<Writes, RecoveryGenesisError> {
    let mut writes = Writes::new();
    for node in &predecessor.without {
        let orderer = registry.nodes.get(node).filter(|node| node.votes());
        let revision =
            orderer.ok_or_else(|| RecoveryGenesisError::NotAnOrderer(node.clone()))?.revision;
        let change = Change::ChangeNode(ChangeNode {
            node: node.clone(),
            revision,
            public_key: None,
            former_key: None,
            roles: None,
            address: None,
            standing: Some(MemberStatus::Suspended),
        });
        let suspended = governance::apply(&change, registry, predecessor.last.header.created);
        match suspended {
            // Members can give the type another policy on the new chain. On the old one, nobody
            // can.
            Err(ChangeRefused::BadTypePolicy { .. })
                if registry.rules.recovers_despite_type_policies() =>
            {
                let lost = Node {
                    standing: MemberStatus::Suspended,
                    revision: revision + 1,
                    ..registry.nodes[node].clone()
                };
                registry.put(Entry::Node(lost));
            }
            suspended => {
                suspended.map_err(|reason| RecoveryGenesisError::Without {
                    node: node.clone(),
                    reason,
                })?;
            }
        }
        let key = EntryKey::Node(node.clone());
        writes.insert(key.to_bytes(), registry.encoded(&key));
    }
    Ok(writes)
}

/// Checks that the validators of the network before certified its last block.
pub(super) fn check_last(predecessor: &Predecessor) -> Result<(), RecoveryGenesisError> {
    let Predecessor { genesis, voter_changes, last, .. } = predecessor;
    let height = last.header.height;
    height.previous().ok_or(RecoveryGenesisError::NoBlock)?;
    Ok(last.verify("last", &genesis.id(), genesis.follow(voter_changes, height)?.at(height))?)
}

/// Checks that the version of the rules and the lists of members and policies are those of the
/// registry.
pub(super) fn check_lists(
    genesis: &Genesis,
    registry: &Registry,
) -> Result<(), RecoveryGenesisError> {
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
