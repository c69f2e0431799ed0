//! Tests that nobody can avoid the consent that a contract needs: outsiders with proposals, owners
//! whose contract is to be stopped, organisations that are to be removed, and nodes that remove
//! endorsements from a transaction.

use minidlt_protocol::{
    contract::{
        ContractChange, ContractStatus as MemberStatus, Deploy, Invoke, ModuleBytes,
        PendingProposal, Update,
    },
    governance::{Change, ChangeUser, RemoveOrganisation},
    registry::{self, EntryKey, NodeRole, Policy, Role},
    state::ExecutionResult,
    transaction::{Operation, Refusal, SignedTransaction},
    types::RulesVersion,
};
use serde_json::json;

use crate::{
    common::{ADMIN, ADMINS, BROKER, Network, TRADER, identity, name, node},
    support::{COUNTER, FUEL, World, admin_of, contract, reason, returned},
};

fn counter() -> Vec<u8> {
    contract(COUNTER)
}

fn other() -> Vec<u8> {
    contract(r#"(func (export "count"))"#)
}

fn standing(world: &World, called: &str) -> MemberStatus {
    world.ledger.registry.contracts[&name(called)].standing
}

/// Deploys a contract whose policy needs the admins of these organisations.
fn deployed(world: &mut World, called: &str, organisations: &[usize]) {
    let all =
        organisations.iter().map(|n| admin_of(ADMINS[*n].0.split_once('@').unwrap().1)).collect();
    let deploy = Deploy {
        name: name(called),
        version: name("1"),
        module: counter().into(),
        policy: Policy::All { all },
        invokers: Some(Policy::Leaf { organisation: name("Org01"), role: Role::Submitter.into() }),
        in_force: true,
    };
    let mut deploy = world.change(ADMINS[organisations[0]], ContractChange::Deploy(deploy));
    organisations[1..]
        .iter()
        .for_each(|n| world.network.endorse(&mut deploy, ADMINS[*n].0, ADMINS[*n].1));
    assert_eq!(world.commit(&[deploy]), [ExecutionResult::Ok]);
}

fn remove(world: &mut World, organisation: &str) -> SignedTransaction {
    let remove = RemoveOrganisation { organisation: name(organisation), revision: 0 };
    let mut remove =
        world.sign(ADMIN, Operation::Change(Change::RemoveOrganisation(remove).into()));
    endorsed_by_most(world, &mut remove);
    remove
}

/// Endorses as two more admins. With that of Org01, this is a majority.
fn endorsed_by_most(world: &World, signed: &mut SignedTransaction) {
    ADMINS[1..3].iter().for_each(|(who, seed)| world.network.endorse(signed, who, *seed));
}

#[test]
fn contract_is_disabled_if_an_organisation_it_needs_is_removed() {
    let mut world = World::new();
    deployed(&mut world, "theirs", &[3]);
    deployed(&mut world, "shared", &[0, 3]);
    deployed(&mut world, "ours", &[0]);
    let mut call = world.invoke(TRADER, "shared", "count", json!("k"));
    [ADMIN, ADMINS[3]].iter().for_each(|(who, seed)| world.network.endorse(&mut call, who, *seed));
    world.commit(&[call]);
    let remove = remove(&mut world, "Org04");
    assert!(world.admit(&remove).is_ok(), "it holds nobody in place");
    let record = world.sign(TRADER, world.network.body(TRADER.0, 1).operation);
    assert_eq!(world.commit(&[record, remove]), [ExecutionResult::Ok, ExecutionResult::Ok]);
    assert_eq!(
        ["theirs", "shared", "ours"].map(|called| standing(&world, called)),
        [MemberStatus::Disabled, MemberStatus::Disabled, MemberStatus::Active]
    );
    assert_eq!(world.ledger.registry.contracts[&name("shared")].revision, 1);
    assert_eq!(
        world.state("shared"),
        [("\"k\"".into(), "1".into())].into(),
        "what it keeps can still be read"
    );
    let changed = |called: &str| world.changed.contains(&(EntryKey::Contract(name(called)), 1));
    assert_eq!(
        ["theirs", "shared", "ours"].map(changed),
        [true, true, false],
        "its history has it, with the removal"
    );
    let read = minidlt_protocol::state::registry(
        &world.ledger.state,
        world.ledger.head.state_version,
        minidlt_protocol::vote::ConsensusMode::Bft,
    );
    assert_eq!(read.unwrap(), *world.ledger.registry, "a node that starts reads the same");
}

/// A ledger with a contract whose policy only the broker meets.
fn with_brokers_contract(rules: RulesVersion) -> World {
    let mut world = World::of(Network::under(rules));
    let broker = Policy::Leaf { organisation: name("Org02"), role: Role::Submitter.into() };
    let mut deploy = world.deploy("counter", &counter(), broker);
    world.network.endorse(&mut deploy, BROKER.0, BROKER.1);
    world.commit(&[deploy]);
    world
}

fn set_broker(revision: u64, standing: registry::MemberStatus) -> Operation {
    let user = identity(BROKER.0);
    let standing = Some(standing);
    let change =
        ChangeUser { user, revision, public_key: None, roles: None, gateways: None, standing };
    Operation::Change(Change::ChangeUser(change).into())
}

#[test]
fn contract_is_disabled_if_a_member_it_needs_is_revoked_but_not_if_suspended() {
    for rules in [RulesVersion::FOURTH, RulesVersion::LATEST] {
        let mut world = with_brokers_contract(rules);
        let suspended = world.sign(ADMINS[1], set_broker(0, registry::MemberStatus::Suspended));
        assert_eq!(world.commit(&[suspended]), [ExecutionResult::Ok]);
        assert_eq!(standing(&world, "counter"), MemberStatus::Active);

        let revoked = world.sign(ADMINS[1], set_broker(1, registry::MemberStatus::Revoked));
        assert_eq!(world.commit(&[revoked]), [ExecutionResult::Ok]);
        assert_eq!(standing(&world, "counter"), MemberStatus::Disabled);
        let enable = world.enable("counter", 1);
        assert!(world.admit(&enable).unwrap_err().is_lack_of_endorsements());
    }
}

#[test]
fn contract_is_disabled_if_a_member_it_needs_is_suspended_before_rules_4() {
    let mut world = with_brokers_contract(RulesVersion::THIRD);
    let suspended = world.sign(ADMINS[1], set_broker(0, registry::MemberStatus::Suspended));
    assert!(world.admit(&suspended).is_ok());
    world.commit(&[suspended]);
    assert_eq!(standing(&world, "counter"), MemberStatus::Disabled);
    let enable = world.enable("counter", 1);
    assert!(world.admit(&enable).unwrap_err().is_lack_of_endorsements());
    let resumed = world.sign(ADMINS[1], set_broker(1, registry::MemberStatus::Active));
    world.commit(&[resumed]);
    let mut enable = world.enable("counter", 1);
    world.network.endorse(&mut enable, BROKER.0, BROKER.1);
    assert_eq!(world.commit(&[enable]), [ExecutionResult::Ok]);
    assert_eq!(standing(&world, "counter"), MemberStatus::Active);
}

#[test]
fn proposal_does_not_hinder_changes_of_the_version_in_force() {
    let mut world = World::new();
    deployed(&mut world, "counter", &[0]);
    let update = world.update(ADMIN, "counter", 0, &other());
    let disable = world.disable(ADMIN, "counter");
    let call = world.invoke(TRADER, "counter", "count", json!("k"));
    let call = world.parsed(&call);
    let before = world.ledger.registry.clone();
    for n in 0..3 {
        let module = contract(&format!(r#"(data "{n}") (func (export "count"))"#));
        let proposal = world.update(ADMINS[1], "counter", 0, &module);
        assert_eq!(world.commit(&[proposal]), [ExecutionResult::Ok]);
    }
    assert!(
        !call.is_affected(&before, &world.ledger.registry),
        "nor has waiting calls looked at again"
    );
    assert!(world.admit(&update).is_ok() && world.admit(&disable).is_ok());
    assert_eq!(world.commit(&[update, disable]), [ExecutionResult::Ok, ExecutionResult::Ok]);
    assert!(call.is_affected(&before, &world.ledger.registry));
    let entry = &world.ledger.registry.contracts[&name("counter")];
    assert_eq!(
        (entry.standing, entry.revision, &entry.proposed),
        (MemberStatus::Disabled, 2, &None)
    );
    assert_eq!(entry.module.hash, ModuleBytes::from(other()).hash());
    let enable = world.enable("counter", 1);
    assert_eq!(
        world.admit(&enable).unwrap_err().to_string(),
        "contract 'counter' has revision 2 by now, this is for revision 1; look at it and sign anew"
    );
}

#[test]
fn approval_is_valid_only_for_the_proposal_that_it_names() {
    let mut world = World::new();
    deployed(&mut world, "counter", &[0]);
    let proposal = world.update(ADMINS[1], "counter", 0, &other());
    world.commit(&[proposal]);
    let looked_at = world.approve(ADMIN, "counter");
    // Another organisation replaces the proposal before the approval, in the same block.
    let swapped =
        world.update(ADMINS[2], "counter", 0, &contract(r#"(data "bad") (func (export "count"))"#));
    let outcomes = world.commit(&[swapped, looked_at.clone()]);
    assert!(
        reason(&outcomes[1]).contains("proposes nothing for contract 'counter', or not any more"),
        "{outcomes:?}"
    );
    assert_eq!(world.admit(&looked_at).unwrap_err().kind(), "not-proposed");
    assert_eq!(
        world.ledger.registry.contracts[&name("counter")].module.hash,
        ModuleBytes::from(counter()).hash()
    );
    // An approval of a proposal is not valid after an update has come into force either.
    let approve = world.approve(ADMIN, "counter");
    let update = world.update(ADMIN, "counter", 0, &other());
    let outcomes = world.commit(&[update, approve]);
    assert!(outcomes[0].is_ok() && !outcomes[1].is_ok());
}

#[test]
fn stopped_contract_needs_owner_and_members_to_be_enabled() {
    let mut world = World::new();
    deployed(&mut world, "bad", &[3]);
    let alone = world.disable(ADMIN, "bad");
    let refusal = world.admit(&alone).unwrap_err();
    assert!(refusal.is_lack_of_endorsements());
    assert_eq!(
        refusal.to_string(),
        "the policy of contract 'bad' or policy 'organisations' is not met; missing: admin of \
         Org04, admin of 3 of the 4 organisations (1 signed). Have it endorsed and submit it with \
         the endorsements"
    );
    let mut disable = world.disable(ADMIN, "bad");
    endorsed_by_most(&world, &mut disable);
    // While the others sign, the owner changes the contract, and disables it to enable it again.
    let update = world.update(ADMINS[3], "bad", 0, &other());
    let own = world.disable(ADMINS[3], "bad");
    world.commit(&[update, own]);
    assert_eq!(world.commit(&[disable]), [ExecutionResult::Ok]);
    assert_eq!(standing(&world, "bad"), MemberStatus::Stopped);
    let enable = |author| {
        let enable = minidlt_protocol::contract::Enable { name: name("bad"), revision: 3 };
        (author, ContractChange::Enable(enable))
    };
    let (author, change) = enable(ADMINS[3]);
    let owner = world.change(author, change);
    let refusal = world.admit(&owner).unwrap_err().to_string();
    assert!(
        refusal.starts_with("the policy of contract 'bad' and policy 'organisations' is not met; "),
        "{refusal}"
    );
    let explained = world.explain(&owner);
    assert_eq!(
        (explained.len(), &*explained[0].0),
        (1, "contract 'bad' and policy 'organisations'")
    );
    let parts: Vec<bool> = explained[0].1.parts.iter().map(|part| part.met).collect();
    assert_eq!(parts, [true, false]);
    // The other members cannot enable it without the owner, and cannot change it either.
    let mut others = world.enable("bad", 3);
    let mut update = world.update(ADMIN, "bad", 3, &counter());
    [&mut others, &mut update].into_iter().for_each(|one| endorsed_by_most(&world, one));
    assert!(world.admit(&others).unwrap_err().is_lack_of_endorsements());
    world.commit(&[update]);
    assert!(
        world.ledger.registry.contracts[&name("bad")].proposed.is_some(),
        "it is proposed, as anybody's"
    );
    let mut approve = world.approve(ADMIN, "bad");
    endorsed_by_most(&world, &mut approve);
    assert!(world.admit(&approve).unwrap_err().is_lack_of_endorsements());
    let mut together = owner;
    ADMINS[..2].iter().for_each(|(who, seed)| world.network.endorse(&mut together, who, *seed));
    assert_eq!(world.commit(&[together]), [ExecutionResult::Ok]);
    assert_eq!(standing(&world, "bad"), MemberStatus::Active);
}

#[test]
fn change_without_its_endorsements_does_not_become_a_proposal() {
    let mut world = World::new();
    let both = Policy::All { all: vec![admin_of("Org01"), admin_of("Org02")] };
    let deploy = Deploy {
        name: name("counter"),
        version: name("1"),
        module: counter().into(),
        policy: both,
        invokers: None,
        in_force: true,
    };
    let stripped = world.change(ADMIN, ContractChange::Deploy(deploy));
    assert!(world.admit(&stripped).unwrap_err().is_lack_of_endorsements());
    let refused = world.parsed(&stripped).check_rules(&world.ledger.registry);
    assert!(refused.unwrap_err().is_lack_of_endorsements(), "no block may hold it");
    let mut whole = stripped;
    world.network.endorse(&mut whole, ADMINS[1].0, ADMINS[1].1);
    assert_eq!(world.commit(&[whole]), [ExecutionResult::Ok]);
    assert_eq!(standing(&world, "counter"), MemberStatus::Active);
    let update = Update {
        name: name("counter"),
        revision: 0,
        version: name("2"),
        module: Some(other().into()),
        policy: None,
        invokers: None,
        migrate: false,
        in_force: true,
    };
    let stripped = world.change(ADMIN, ContractChange::Update(update));
    let refused = world.parsed(&stripped).check_rules(&world.ledger.registry);
    assert!(refused.unwrap_err().is_lack_of_endorsements());
}

#[test]
fn withdrawn_proposal_frees_the_name() {
    let mut world = World::new();
    let both = Policy::All { all: vec![admin_of("Org01"), admin_of("Org02")] };
    let deploy = world.deploy("counter", &counter(), both.clone());
    world.commit(&[deploy]);
    let pending = world.pending("counter");
    let withdraw = |world: &mut World, author, pending: &PendingProposal| {
        world.change(author, ContractChange::Withdraw(pending.clone()))
    };
    let foreign = withdraw(&mut world, ADMINS[1], &pending);
    assert_eq!(
        world.admit(&foreign).unwrap_err().to_string(),
        "the policy of the network's organisations is not met; missing: admin of 3 of the 4 \
         organisations (1 signed). Have it endorsed and submit it with the endorsements"
    );
    // This approval was signed before the proposal is withdrawn, and is submitted later.
    let mut approve = world.approve(ADMIN, "counter");
    world.network.endorse(&mut approve, ADMINS[1].0, ADMINS[1].1);
    let own = withdraw(&mut world, ADMIN, &pending);
    assert_eq!(world.commit(&[own]), [ExecutionResult::Ok]);
    assert!(!world.ledger.registry.contracts.contains_key(&name("counter")));
    let module = format!("module/{}", ModuleBytes::from(counter()).hash());
    assert_eq!([world.value("contract/counter"), world.value(&module)], [None, None]);
    let again = Deploy {
        name: name("counter"),
        version: name("1"),
        module: other().into(),
        policy: both,
        invokers: None,
        in_force: false,
    };
    let again = world.change(ADMINS[2], ContractChange::Deploy(again));
    assert_eq!(world.commit(&[again]), [ExecutionResult::Ok], "whoever wants it");
    assert_eq!(
        world.admit(&approve).unwrap_err().kind(),
        "not-proposed",
        "it is not good for another's"
    );

    // If the contract is in force, only the update is withdrawn.
    deployed(&mut world, "kept", &[0]);
    let update = world.update(ADMINS[3], "kept", 0, &other());
    world.commit(&[update]);
    let pending = world.pending("kept");
    let foreign = withdraw(&mut world, ADMIN, &pending);
    assert!(world.admit(&foreign).unwrap_err().is_lack_of_endorsements());
    // When the organisation that proposed it has left, every member can withdraw it.
    let remove = remove(&mut world, "Org04");
    assert_eq!(world.commit(&[remove]), [ExecutionResult::Ok]);
    assert_eq!(world.commit(&[foreign]), [ExecutionResult::Ok]);
    let kept = &world.ledger.registry.contracts[&name("kept")];
    assert_eq!(
        (kept.standing, kept.revision, &kept.proposed, kept.proposal),
        (MemberStatus::Active, 0, &None, None)
    );
}

#[test]
fn members_can_withdraw_a_proposal_that_occupies_a_name() {
    let mut world = World::new();
    let squat = world.deploy("settlement", &counter(), admin_of("Org04"));
    world.commit(&[squat]);
    let withdraw = ContractChange::Withdraw(world.pending("settlement"));
    let mut withdraw = world.change(ADMINS[1], withdraw);
    let explained = world.explain(&withdraw);
    assert_eq!((explained.len(), explained[0].1.met), (1, false));
    [ADMINS[2], ADMINS[3]]
        .iter()
        .for_each(|(who, seed)| world.network.endorse(&mut withdraw, who, *seed));
    assert!(world.admit(&withdraw).is_ok());
    assert_eq!(world.commit(&[withdraw]), [ExecutionResult::Ok]);
    deployed(&mut world, "settlement", &[1, 2]);
}

#[test]
fn contract_can_be_proposed_and_withdrawn_in_one_block() {
    let mut world = World::new();
    let deploy = world.deploy("counter", &counter(), admin_of("Org02"));
    let proposal = minidlt_protocol::transaction::id_of(&world.network.id, &deploy.body);
    let withdraw = ContractChange::Withdraw(PendingProposal { name: name("counter"), proposal });
    let withdraw = world.change(ADMIN, withdraw);
    assert_eq!(world.commit(&[deploy, withdraw]), [ExecutionResult::Ok, ExecutionResult::Ok]);
    assert!(world.ledger.registry.contracts.is_empty());
    assert_eq!(world.value("contract/counter"), None);
}

fn needing(world: &mut World, needs: Policy) -> SignedTransaction {
    let contract = name("counter");
    let function = name("count");
    let arguments = None;
    let invoke = Invoke { contract, function, arguments, fuel: FUEL, needs: Some(needs) };
    world.sign(TRADER, Operation::Invoke(invoke.into()))
}

#[test]
fn call_with_needs_is_refused_without_these_endorsements() {
    let mut world = World::new();
    let traders = Policy::Leaf { organisation: name("Org01"), role: Role::Submitter.into() };
    let deploy = world.deploy("counter", &counter(), traders);
    world.commit(&[deploy]);
    let peer = Policy::Leaf { organisation: name("Org02"), role: NodeRole::Peer.into() };
    let stripped = needing(&mut world, peer.clone());
    let refusal = world.admit(&stripped).unwrap_err();
    assert!(refusal.is_lack_of_endorsements());
    assert_eq!(
        refusal.to_string(),
        "the policy of this call is not met; missing: peer of Org02. Have it endorsed and submit \
         it with the endorsements"
    );
    let parsed = world.parsed(&stripped);
    assert!(parsed.check_rules(&world.ledger.registry).unwrap_err().is_lack_of_endorsements());
    assert!(
        parsed.lacks_a_peer_of(&name("Org02"), &world.ledger.registry),
        "so that a gateway has it asked"
    );
    assert!(
        parsed.alone_asks_for_a_peer_of(&name("Org02"), &world.ledger.registry),
        "and it knows by whom"
    );
    let explained = world.explain(&stripped);
    let met: Vec<_> =
        explained.iter().map(|(of, explained)| (of.as_str(), explained.met)).collect();
    assert_eq!(met, [("contract 'counter'", true), ("this call", false)]);
    let mut whole = stripped;
    world.network.endorse(&mut whole, &node(1).to_string(), 2);
    assert!(world.admit(&whole).is_ok());
    assert_eq!(returned(&world.commit(&[whole])[0]).result, "1");
    let empty = needing(&mut world, Policy::Any { any: vec![] });
    assert!(matches!(world.admit(&empty), Err(Refusal::Malformed(_))));
}

#[test]
fn call_with_needs_tells_which_peers_the_call_alone_asks_for() {
    let mut world = World::new();
    let peer = |organisation: &str| Policy::Leaf {
        organisation: name(organisation),
        role: NodeRole::Peer.into(),
    };
    let any = Policy::Any { any: vec![admin_of("Org01"), peer("Org02")] };
    let deploy = world.deploy("counter", &counter(), any);
    world.commit(&[deploy]);
    let call = needing(&mut world, Policy::All { all: vec![peer("Org02"), peer("Org03")] });
    let parsed = world.parsed(&call);
    let registry = &world.ledger.registry;
    let alone = ["Org02", "Org03"].map(|one| parsed.alone_asks_for_a_peer_of(&name(one), registry));
    assert_eq!(alone, [false, true]);
}
