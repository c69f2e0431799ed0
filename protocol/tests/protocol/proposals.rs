//! Proposals at several nodes: their endorsements are merged, whatever the order, and what is withdrawn stays so.

use std::sync::LazyLock;

use minidlt_protocol::{
    block::SharedTransaction,
    contract::{ContractChange, Deploy},
    endorsement::lacks_only_peers,
    governance::{Change, SetPolicy},
    private::{CustodyChange, Share},
    proposals::{MAX_PROPOSALS, NotKept, Proposals, Withdrawal, asks, divide, endorsers, merge},
    registry::{Entry, MemberStatus, NodeRole, Policy, PolicyEntry, Registry, Role, SignerRole},
    transaction::{Body, Endorsement, Operation, SignedTransaction, Transaction, TransactionBytes, open, statement_of},
    types::Hash,
};

use crate::common::{ADMIN, ADMINS, AUDITOR, NOW, Network, identity, key, name, node};

static NETWORK: LazyLock<Network> = LazyLock::new(Network::bft);
/// The admin of Org01 may set policies, with the consent of two other organisations.
static REGISTRY: LazyLock<Registry> = LazyLock::new(|| {
    let mut genesis = NETWORK.genesis.clone();
    let admin = genesis.users.iter_mut().find(|user| user.identity() == identity(ADMIN.0)).unwrap();
    admin.roles.insert(Role::PolicyInvoker);
    genesis.policies.insert(name("policies"), Policy::Majority { majority: Role::Admin.into() });
    genesis.registry()
});

fn leaf(organisation: &str, role: impl Into<SignerRole>) -> Policy {
    Policy::Leaf { organisation: name(organisation), role: role.into() }
}

fn proposal(nonce: u64, endorsers: &[(&str, u8)]) -> SharedTransaction {
    let policy = Policy::Majority { majority: Role::Admin.into() };
    let change = Change::SetPolicy(SetPolicy { name: name("other"), revision: None, policy });
    proposal_of(Operation::Change(change.into()), nonce, endorsers)
}

fn proposal_of(operation: Operation, nonce: u64, endorsers: &[(&str, u8)]) -> SharedTransaction {
    let body = Body { operation, ..NETWORK.body(ADMIN.0, nonce) };
    let mut signed = SignedTransaction::sign(&body, &key(ADMIN.1));
    endorsers.iter().for_each(|(endorser, seed)| NETWORK.endorse(&mut signed, endorser, *seed));
    let parsed = Transaction::parse(TransactionBytes::from(&signed), &NETWORK.id).unwrap();
    parsed.verify(&REGISTRY).unwrap().into()
}

/// Takes a proposal as a node does. Returns whether it brought something new.
fn take(node: &mut Proposals, proposal: &SharedTransaction) -> Result<bool, NotKept> {
    let (bytes, mut all) = divide(&proposal.bytes)?;
    let bare = Transaction::parse(bytes, &NETWORK.id)?.verify(&REGISTRY)?.into();
    let known = node.get(&proposal.id).cloned();
    all.extend(known.iter().flat_map(|known| known.endorsements.clone()));
    let merged = merge(&bare, all, &REGISTRY)?;
    if known.is_none() {
        node.check_room(&merged)?;
    }
    let is_new = known.is_none_or(|known| !endorsers(&known).eq(endorsers(&merged)));
    node.put(merged);
    Ok(is_new)
}

/// Two nodes tell each other what they have, until neither lacks anything.
fn exchange(one: &mut Proposals, other: &mut Proposals) {
    for _ in 0..2 {
        for id in other.lacking(&one.known_since(0)) {
            take(other, one.get(&id).unwrap()).unwrap();
        }
        (*one, *other) = (other.clone(), one.clone());
    }
    assert_eq!(one.known_since(0), other.known_since(0));
}

#[test]
fn endorsements_given_at_different_nodes_come_together() {
    let (mut one, mut other) = (Proposals::default(), Proposals::default());
    let id = proposal(1, &[]).id;
    assert!(take(&mut one, &proposal(1, &ADMINS[1..2])).unwrap());
    assert!(take(&mut other, &proposal(1, &ADMINS[2..3])).unwrap());
    assert!(!lacks_only_peers(one.get(&id).unwrap(), &REGISTRY));
    exchange(&mut one, &mut other);
    assert!([&one, &other].iter().all(|node| lacks_only_peers(node.get(&id).unwrap(), &REGISTRY)));
    assert_eq!(endorsers(one.get(&id).unwrap()).count(), 2);
    assert!(!take(&mut one, &proposal(1, &ADMINS[1..3])).unwrap(), "nothing new");
    assert!(other.lacking(&one.known_since(0)).is_empty());
}

#[test]
fn endorsements_that_nobody_asks_for_take_no_room() {
    let mut node = Proposals::default();
    let all = proposal(1, &[AUDITOR, ADMINS[1], ADMINS[2], ADMINS[3]]);
    take(&mut node, &all).unwrap();
    assert_eq!(
        endorsers(node.get(&all.id).unwrap()).cloned().collect::<Vec<_>>(),
        [1, 2].map(|at| identity(ADMINS[at].0))
    );
    let alone = proposal(1, &[]);
    assert!(asks(&alone, &identity(ADMINS[3].0), &REGISTRY));
    assert!(!asks(&alone, &identity(AUDITOR.0), &REGISTRY) && !asks(&alone, &identity(ADMIN.0), &REGISTRY));
}

#[test]
fn only_its_own_organisation_withdraws_a_proposal_for_good() {
    let (mut one, mut other) = (Proposals::default(), Proposals::default());
    let proposal = proposal(1, &[]);
    take(&mut one, &proposal).unwrap();
    take(&mut other, &proposal).unwrap();
    let withdrawn = Withdrawal { author: identity(ADMIN.0), expires: proposal.expires };
    one.withdraw(proposal.id, withdrawn.clone());
    let said = one.known_since(1);
    assert!(other.withdrawn_by(&node(1), &said).is_empty(), "a node of Org02");
    assert_eq!(other.withdrawn_by(&node(0), &said), [proposal.id]);
    other.withdraw(proposal.id, withdrawn);
    assert!(other.is_withdrawn(&proposal.id) && other.get(&proposal.id).is_none());
    assert!(other.lacking(&said).is_empty());
    assert!(one.expired(NOW).is_empty());
    assert_eq!(one.expired(proposal.expires.plus_millis(1)), [proposal.id]);
}

#[test]
fn one_user_leaves_room_for_others() {
    let mut node = Proposals::default();
    let most = MAX_PROPOSALS as u64 / 16;
    for nonce in 0..most {
        take(&mut node, &proposal(nonce, &[])).unwrap();
    }
    assert_eq!(take(&mut node, &proposal(most, &[])), Err(NotKept::Full("of admin@Org01".into())));
    assert!(take(&mut node, &proposal(0, &ADMINS[1..2])).unwrap(), "what is there can still be endorsed");
}

#[test]
fn proposal_waits_for_people_before_peers() {
    let mut registry = Registry::clone(&REGISTRY);
    let (admin, peer) = (leaf("Org02", Role::Admin), leaf("Org03", NodeRole::Peer));
    let policy = Policy::All { all: vec![admin, peer.clone()] };
    registry.put(Entry::Policy(name("policies"), PolicyEntry { policy, revision: 0 }));
    assert!(!lacks_only_peers(&proposal(1, &[]), &registry));
    assert!(lacks_only_peers(&proposal(1, &ADMINS[1..2]), &registry));
    registry.put(Entry::Policy(name("policies"), PolicyEntry { policy: peer, revision: 1 }));
    assert_eq!(merge(&proposal(1, &[]), vec![], &registry), Err(NotKept::NotNeeded));
}

#[test]
fn share_of_a_private_record_does_not_wait_for_the_new_holders_peer() {
    let share = Share { record: Hash::ZERO, root: Hash::ZERO, with: name("Org03") };
    let share = proposal_of(Operation::Custody(CustodyChange::Share(share).into()), 1, &[]);
    let mut registry = Registry::clone(&REGISTRY);
    registry.nodes.values_mut().for_each(|node| node.standing = MemberStatus::Suspended);
    assert!(!lacks_only_peers(&share, &registry), "nobody can endorse it now");
    assert_eq!(merge(&share, vec![], &registry), Err(NotKept::NotNeeded));
}

/// Peers endorse calls of a contract, by the same policy, but no change of it.
#[test]
fn contract_waits_for_people_whatever_peers_may_endorse() {
    let policy = Policy::Any { any: vec![leaf("Org02", Role::Admin), leaf("Org03", NodeRole::Peer)] };
    let deploy = Deploy {
        name: name("letters"),
        version: name("1"),
        module: wat::parse_str(r#"(module (memory (export "memory") 1) (func (export "open")))"#).unwrap().into(),
        policy,
        invokers: None,
        in_force: true,
    };
    let deploy =
        |endorsers| proposal_of(Operation::Contract(ContractChange::Deploy(deploy.clone()).into()), 1, endorsers);
    assert!(!lacks_only_peers(&deploy(&[]), &REGISTRY) && merge(&deploy(&[]), vec![], &REGISTRY).is_ok());
    assert!(lacks_only_peers(&deploy(&ADMINS[1..2]), &REGISTRY));
}

#[test]
fn signer_with_a_new_key_signs_again() {
    let signed = proposal(1, &ADMINS[1..2]);
    let (bare, before) = (proposal(1, &[]), signed.endorsements.clone());
    let mut registry = Registry::clone(&REGISTRY);
    let mut user = registry.users[&identity(ADMINS[1].0)].clone();
    user.public_key = key(77).public_key();
    registry.put(Entry::User(user));
    assert_eq!(endorsers(&merge(&bare, before.clone(), &registry).unwrap()).count(), 0);
    let again = key(77).sign(&statement_of(&NETWORK.id, &open(bare.bytes.as_slice()).unwrap().0.body));
    let again = Endorsement { endorser: identity(ADMINS[1].0), signature: again };
    let merged = merge(&bare, [before, vec![again.clone()]].concat(), &registry).unwrap();
    assert_eq!(merged.endorsements, [again]);
}
