//! The life of a contract: deploy, approve, update, disable and enable. Tests who may do it, what
//! is on the ledger, and what can be called.

use minidlt_protocol::{
    contract::{ContractChange, ContractStatus, Deploy, ModuleBytes},
    governance::{Change, ChangeUser},
    limits::MAX_POLICY_PARTS,
    registry::{MemberStatus, Policy, Role},
    state::{self, ExecutionResult},
    transaction::Operation,
    vote::ConsensusMode,
};
use serde_json::json;

use crate::{
    common::{ADMIN, ADMINS, AUDITOR, TRADER, identity, name},
    support::{COUNTER, World, admin_of, contract, reason, returned},
};

fn counter() -> Vec<u8> {
    contract(COUNTER)
}

/// A second version of the counter. Its migration renames a key.
fn second(extra: &str) -> Vec<u8> {
    contract(&format!(
        r#"(data (i32.const 0) "1new\"two\"")
        (func (export "count") (call $output (i32.const 4) (i32.const 5)))
        (func (export "migrate")
            (drop (call $get (i32.const 0) (i32.const 1) (i32.const 64) (i32.const 1)))
            (call $put (i32.const 1) (i32.const 3) (i32.const 64) (i32.const 1))
            {extra}
            (call $delete (i32.const 0) (i32.const 1)))"#
    ))
}

fn both() -> Policy {
    Policy::All { all: vec![admin_of("Org01"), admin_of("Org02")] }
}

fn standing(world: &World, called: &str) -> ContractStatus {
    world.ledger.registry.contracts[&name(called)].standing
}

#[test]
fn deployed_contract_is_active_if_signers_meet_its_policy() {
    let mut world = World::new();
    let mut deploy = world.deploy("counter", &counter(), both());
    world.network.endorse(&mut deploy, ADMINS[1].0, ADMINS[1].1);
    assert!(world.admit(&deploy).is_ok());
    assert_eq!(world.commit(&[deploy]), [ExecutionResult::Ok]);
    let entry = &world.ledger.registry.contracts[&name("counter")];
    assert_eq!(
        (entry.standing, entry.revision, &entry.author),
        (ContractStatus::Active, 0, &identity(ADMIN.0))
    );
    assert_eq!(entry.module.hash, ModuleBytes::from(counter()).hash());
    let module = state::value(
        &world.ledger.state,
        world.ledger.head.state_version,
        format!("module/{}", entry.module.hash).as_bytes(),
    );
    assert_eq!(module, Ok(Some(counter())));
    // A call needs the same consent. This is a rule of blocks.
    let alone = world.invoke(TRADER, "counter", "count", json!("k"));
    let refusal = world.admit(&alone).unwrap_err();
    assert!(refusal.is_lack_of_endorsements());
    assert_eq!(refusal.kind(), "policy-not-met");
    let mut call = world.invoke(TRADER, "counter", "count", json!("k"));
    world.network.endorse(&mut call, ADMIN.0, ADMIN.1);
    world.network.endorse(&mut call, ADMINS[1].0, ADMINS[1].1);
    assert!(world.admit(&call).is_ok());
    let outcomes = world.commit(&[call]);
    assert_eq!(returned(&outcomes[0]).result, "1");
    let read =
        state::registry(&world.ledger.state, world.ledger.head.state_version, ConsensusMode::Bft)
            .unwrap();
    assert_eq!(read, *world.ledger.registry, "a node that starts reads the same");
}

#[test]
fn proposed_contract_cannot_be_called_before_approval() {
    let mut world = World::new();
    let deploy = world.deploy("counter", &counter(), both());
    assert!(world.admit(&deploy).is_ok());
    assert_eq!(world.commit(&[deploy]), [ExecutionResult::Ok]);
    assert_eq!(standing(&world, "counter"), ContractStatus::Proposed);
    let call = world.invoke(TRADER, "counter", "count", json!("k"));
    let refusal = world.admit(&call).unwrap_err();
    assert_eq!(
        refusal.to_string(),
        "contract 'counter' is proposed: it cannot be called until it is approved"
    );
    let alone = world.approve(ADMIN, "counter");
    assert!(world.admit(&alone).unwrap_err().is_lack_of_endorsements());
    let disable = world.disable(ADMIN, "counter");
    assert!(world.admit(&disable).unwrap_err().is_lack_of_endorsements());
    let mut approve = world.approve(ADMINS[1], "counter");
    world.network.endorse(&mut approve, ADMIN.0, ADMIN.1);
    assert_eq!(world.commit(&[approve.clone()]), [ExecutionResult::Ok]);
    assert_eq!(standing(&world, "counter"), ContractStatus::Active);
}

#[test]
fn contract_name_is_given_once_but_a_proposal_can_be_replaced() {
    let mut world = World::new();
    let first = world.deploy("counter", &counter(), both());
    let again = world.deploy("counter", &second(""), both());
    let active = world.deploy("other", &counter(), admin_of("Org01"));
    let taken = world.deploy("other", &counter(), admin_of("Org01"));
    let outcomes = world.commit(&[first, again, active, taken]);
    assert_eq!(outcomes[..3], [ExecutionResult::Ok, ExecutionResult::Ok, ExecutionResult::Ok]);
    assert_eq!(
        reason(&outcomes[3]),
        "contract 'other' is there already; a name is given once, an update makes another version \
         of it"
    );
    let entry = &world.ledger.registry.contracts[&name("counter")];
    assert_eq!((entry.revision, entry.module.hash), (0, ModuleBytes::from(second("")).hash()));
    let elsewhere = Deploy {
        name: name("counter"),
        version: name("1"),
        module: counter().into(),
        policy: admin_of("Org02"),
        invokers: None,
        in_force: false,
    };
    let elsewhere = world.change(ADMINS[1], ContractChange::Deploy(elsewhere));
    assert_eq!(
        world.admit(&elsewhere).unwrap_err().kind(),
        "already-there",
        "by another organisation"
    );
}

#[test]
fn update_without_consent_is_only_proposed() {
    let mut world = World::new();
    let deploy = world.deploy("counter", &counter(), admin_of("Org01"));
    world.commit(&[deploy]);
    let call = |world: &mut World| {
        let mut call = world.invoke(TRADER, "counter", "count", json!("k"));
        world.network.endorse(&mut call, ADMIN.0, ADMIN.1);
        returned(&world.commit(&[call])[0]).result.clone()
    };
    assert_eq!(call(&mut world), "1");
    let update = world.update(ADMINS[1], "counter", 0, &second(""));
    assert!(world.admit(&update).is_ok());
    assert_eq!(world.commit(&[update]), [ExecutionResult::Ok]);
    let entry = world.ledger.registry.contracts[&name("counter")].clone();
    assert_eq!((entry.version.as_str(), entry.revision), ("1", 0));
    assert_eq!(entry.proposed.as_ref().unwrap().version.as_str(), "2");
    let key = format!("module/{}", ModuleBytes::from(second("")).hash());
    assert!(world.value(&key).is_some(), "it can be looked at");
    assert_eq!(call(&mut world), "2");
    let approve = world.approve(ADMIN, "counter");
    assert_eq!(world.commit(&[approve]), [ExecutionResult::Ok]);
    assert_eq!(call(&mut world), "\"two\"");
    assert!(
        world.value(&format!("module/{}", ModuleBytes::from(counter()).hash())).is_none(),
        "nobody has it any more"
    );
    let same = world.update(ADMIN, "counter", 1, &second(""));
    assert_eq!(world.admit(&same).unwrap_err().kind(), "no-change");
}

#[test]
fn migration_and_update_succeed_or_fail_together() {
    let mut world = World::new();
    let deploy = world.deploy("counter", &counter(), admin_of("Org01"));
    world.commit(&[deploy]);
    let mut call = world.invoke(TRADER, "counter", "count", json!(1));
    world.network.endorse(&mut call, ADMIN.0, ADMIN.1);
    world.commit(&[call]);
    assert_eq!(world.state("counter"), [("1".into(), "1".into())].into());
    let without = world.migrate(ADMIN, "counter", 0, &counter());
    assert_eq!(world.admit(&without).unwrap_err().kind(), "no-migration");
    let broken = world.migrate(ADMIN, "counter", 0, &second("unreachable"));
    let outcomes = world.commit(&[broken]);
    assert!(
        reason(&outcomes[0]).starts_with("contract 'counter': it trapped: unreachable code"),
        "{outcomes:?}"
    );
    assert_eq!(world.state("counter"), [("1".into(), "1".into())].into());
    assert_eq!(world.ledger.registry.contracts[&name("counter")].revision, 0);
    let hash = ModuleBytes::from(second("unreachable")).hash();
    assert!(
        world.value(&format!("module/{hash}")).is_none(),
        "what was brought for nothing does not stay"
    );
    // The migration of a proposed update runs only when it is approved.
    let proposed = world.migrate(ADMINS[1], "counter", 0, &second(""));
    assert_eq!(world.commit(&[proposed]), [ExecutionResult::Ok]);
    assert_eq!(world.state("counter").len(), 1);
    let approve = world.approve(ADMIN, "counter");
    let outcomes = world.commit(&[approve]);
    assert_eq!(returned(&outcomes[0]).result, "");
    assert_eq!(world.state("counter"), [("new".into(), "1".into())].into());
    let call = world.invoke(TRADER, "counter", "migrate", json!(1));
    assert_eq!(world.admit(&call).unwrap_err().kind(), "unknown-function", "nobody invokes it");
}

#[test]
fn disabled_contract_cannot_be_called_until_it_is_enabled() {
    let mut world = World::new();
    let deploy = world.deploy("counter", &counter(), admin_of("Org01"));
    world.commit(&[deploy]);
    let mut call = world.invoke(TRADER, "counter", "count", json!("k"));
    world.network.endorse(&mut call, ADMIN.0, ADMIN.1);
    let disable = world.disable(ADMIN, "counter");
    // The call comes after `disable` in the same block. Its policy was met in the state before the
    // block, but the contract is disabled now.
    let outcomes = world.commit(&[disable, call.clone()]);
    assert_eq!(outcomes[0], ExecutionResult::Ok);
    assert_eq!(
        reason(&outcomes[1]),
        "contract 'counter' is disabled: it cannot be called until it is enabled"
    );
    assert_eq!(world.admit(&call).unwrap_err().kind(), "contract-not-active");
    let again = world.disable(ADMIN, "counter");
    assert_eq!(world.admit(&again).unwrap_err().kind(), "no-change");
    let enable = world.enable("counter", 1);
    assert_eq!(world.commit(&[enable]), [ExecutionResult::Ok]);
    let mut call = world.invoke(TRADER, "counter", "count", json!("k"));
    world.network.endorse(&mut call, ADMIN.0, ADMIN.1);
    assert!(world.commit(&[call])[0].is_ok());
}

#[test]
fn roles_are_needed_to_deploy_and_to_call() {
    let mut world = World::new();
    let deploy = |world: &mut World, author, invokers| {
        let deploy = Deploy {
            name: name("counter"),
            version: name("1"),
            module: counter().into(),
            policy: Policy::Leaf { organisation: name("Org01"), role: Role::Submitter.into() },
            invokers,
            in_force: false,
        };
        world.change(author, ContractChange::Deploy(deploy))
    };
    for author in [TRADER, AUDITOR] {
        let deploy = deploy(&mut world, author, None);
        assert_eq!(world.admit(&deploy).unwrap_err().kind(), "role-missing");
    }
    let made = deploy(&mut world, ADMIN, None);
    world.commit(&[made]);
    let call = world.invoke(TRADER, "counter", "count", json!("k"));
    let refusal = world.admit(&call).unwrap_err();
    assert_eq!(
        refusal.to_string(),
        "trader@Org01 may not invoke contract 'counter'; missing: role contractinvoker"
    );
    assert!(!refusal.is_lack_of_endorsements(), "no endorsement makes up for that");
    let change = ChangeUser {
        user: identity(TRADER.0),
        revision: 0,
        public_key: None,
        roles: Some([Role::Submitter, Role::ContractInvoker].into()),
        gateways: None,
        standing: None,
    };
    let change = world.sign(ADMIN, Operation::Change(Change::ChangeUser(change).into()));
    world.commit(&[change]);
    assert!(world.admit(&call).is_ok());
    let function = world.invoke(TRADER, "counter", "other", json!("k"));
    assert_eq!(
        world.admit(&function).unwrap_err().to_string(),
        "contract 'counter' has no function 'other'"
    );
    let unknown = world.invoke(TRADER, "nothing", "count", json!("k"));
    assert_eq!(world.admit(&unknown).unwrap_err().kind(), "unknown-contract");
    // The author is suspended earlier in the same block.
    let suspend = ChangeUser {
        user: identity(TRADER.0),
        revision: 1,
        public_key: None,
        roles: None,
        gateways: None,
        standing: Some(MemberStatus::Suspended),
    };
    let suspend = world.sign(ADMIN, Operation::Change(Change::ChangeUser(suspend).into()));
    let outcomes = world.commit(&[suspend, call]);
    assert_eq!(reason(&outcomes[1]), "trader@Org01 is not a user in good standing");
}

#[test]
fn policy_that_is_too_large_or_impossible_to_meet_is_refused() {
    let mut world = World::new();
    let nobody = Policy::Leaf { organisation: name("Org02"), role: Role::ContractInvoker.into() };
    let records = Policy::Named { organisation_in: "/seller".into(), role: Role::Admin.into() };
    let large = Policy::Any { any: vec![admin_of("Org01"); MAX_POLICY_PARTS] };
    for policy in [nobody, records, large] {
        let deploy = world.deploy("counter", &counter(), policy);
        assert_eq!(world.admit(&deploy).unwrap_err().kind(), "bad-policy");
    }
}

#[test]
fn contracts_of_one_organisation_are_limited() {
    let mut world = World::new();
    let module = contract(r#"(func (export "f"))"#);
    for block in 0..8 {
        let deploys: Vec<_> =
            (0..8).map(|n| world.deploy(&format!("c{block}-{n}"), &module, both())).collect();
        assert!(world.commit(&deploys).iter().all(|outcome| *outcome == ExecutionResult::Ok));
    }
    let one_more = world.deploy("more", &module, both());
    assert_eq!(
        world.admit(&one_more).unwrap_err().to_string(),
        "65 contracts of this organisation, at most 64 are possible"
    );
    let elsewhere = Deploy {
        name: name("more"),
        version: name("1"),
        module: module.into(),
        policy: admin_of("Org02"),
        invokers: None,
        in_force: false,
    };
    let elsewhere = world.change(ADMINS[1], ContractChange::Deploy(elsewhere));
    assert!(world.admit(&elsewhere).is_ok());
}
