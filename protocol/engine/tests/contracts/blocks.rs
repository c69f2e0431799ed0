//! Contracts in blocks: failed calls, calls that depend on each other, the limits of a block, and
//! the same chain with another engine.

use std::sync::Arc;

use minidlt_protocol::{
    block::{BlockError, SharedTransaction},
    contract::{
        At, ContractQuery, Effort, Engine, Event, Invoke, MAX_FUEL, MAX_FUEL_PER_BLOCK, MAX_WORK,
        MAX_WORK_PER_BLOCK, Mode, QueryError, SharedReader, Stop, accept, ask,
    },
    mempool::{BlockBudget, Bounds, Mempool},
    state::{self, ExecutionResult},
    transaction::{Content, Operation, Refusal, SignedTransaction, Transaction},
    types::{RulesVersion, Timestamp},
};
use serde_json::json;

use crate::{
    common::{ADMIN, ADMINS, BROKER, Network, TRADER, identity, name},
    support::{COUNTER, INVOKER, World, admin_of, contract, reason, returned},
};

fn submitters() -> minidlt_protocol::registry::Policy {
    minidlt_protocol::registry::Policy::Leaf {
        organisation: name("Org01"),
        role: minidlt_protocol::registry::Role::Submitter.into(),
    }
}

fn with_counter(engine: Arc<Engine>) -> World {
    let mut world = World::with(engine);
    let deploy = world.deploy("counter", &contract(COUNTER), submitters());
    assert_eq!(world.commit(&[deploy]), [ExecutionResult::Ok]);
    world
}

fn count(world: &mut World, of: serde_json::Value) -> SignedTransaction {
    world.invoke(INVOKER, "counter", "count", of)
}

#[test]
fn failed_call_undoes_its_own_transaction_only() {
    let mut world = with_counter(Arc::default());
    let calls: Vec<_> =
        [json!(7), json!(13), json!(7)].into_iter().map(|of| count(&mut world, of)).collect();
    let outcomes = world.commit(&calls);
    let event = |data: &str| vec![Event { name: name("count"), data: data.into() }];
    assert_eq!(
        (returned(&outcomes[0]).result.as_str(), &returned(&outcomes[0]).events),
        ("1", &event("1"))
    );
    let why = reason(&outcomes[1]);
    assert!(why.starts_with("contract 'counter': unlucky (fuel used: "), "{why}");
    assert_eq!(
        returned(&outcomes[2]).events,
        event("2"),
        "a later one sees what an earlier one wrote"
    );
    assert_eq!(world.state("counter"), [("7".into(), "2".into())].into());
    assert_eq!(world.value("state/counter/7").as_deref(), Some("2"));
    // Reads and failed calls do not create a new version of the state.
    let version = world.ledger.head.state_version;
    let fails = count(&mut world, json!(13));
    world.commit(&[fails]);
    assert_eq!(world.ledger.head.state_version, version);
}

#[test]
fn call_reads_its_caller_and_committed_records() {
    let mut world = World::of(Network::under(RulesVersion::LATEST));
    let module = contract(
        r#"(func (export "who") (local $n i32)
            (local.set $n (call $caller (i32.const 0) (i32.const 4096)))
            (call $output (i32.const 0) (local.get $n)))
        (func (export "look") (local $n i32)
            ;; the id is in the arguments in hexadecimal, after a quote
            (drop (call $input (i32.const 1024) (i32.const 66)))
            (loop
                (i32.store8 (local.get $n) (i32.or
                    (i32.shl (call $digit (i32.load8_u offset=1025 (i32.shl (local.get $n) (i32.const 1)))) (i32.const 4))
                    (call $digit (i32.load8_u offset=1026 (i32.shl (local.get $n) (i32.const 1))))))
                (br_if 0 (i32.lt_u (local.tee $n (i32.add (local.get $n) (i32.const 1))) (i32.const 32))))
            (local.set $n (call $record (i32.const 0) (i32.const 2048) (i32.const 4096)))
            (if (i32.eq (local.get $n) (i32.const -1)) (then (call $fail (i32.const 1025) (i32.const 4))))
            (call $output (i32.const 2048) (local.get $n)))
        (func $digit (param i32) (result i32)
            (if (result i32) (i32.gt_u (local.get 0) (i32.const 57))
                (then (i32.sub (local.get 0) (i32.const 87))) (else (i32.sub (local.get 0) (i32.const 48)))))"#,
    );
    let deploy = world.deploy("reader", &module, submitters());
    let record = Operation::records(vec![Content::from_json(&json!({"b": 1.5, "a": [null]}))]);
    let record = world.sign(BROKER, record);
    let id = minidlt_protocol::transaction::id_of(&world.network.id, &record.body).to_string();
    world.commit(&[deploy, record.clone()]);
    let mut who = world.invoke(TRADER, "reader", "who", json!(null));
    world.network.endorse(&mut who, BROKER.0, BROKER.1);
    world.network.endorse(&mut who, "node1@Org02", 2);
    let look = world.invoke(TRADER, "reader", "look", json!(id));
    let later = world.sign(BROKER, Operation::records(vec![Content::from_json(&json!(1))]));
    let later_id = minidlt_protocol::transaction::id_of(&world.network.id, &later.body).to_string();
    let too_early = world.invoke(TRADER, "reader", "look", json!(later_id));
    let outcomes = world.commit(&[who, look, later, too_early]);
    assert_eq!(
        returned(&outcomes[0]).result,
        concat!(
            r#"{"endorsers":[{"identity":"broker@Org02","name":"broker","organisation":"Org02","roles":["submitter"]},"#,
            r#"{"identity":"node1@Org02","name":"node1","organisation":"Org02","roles":["peer","orderer"]}],"#,
            r#""identity":"trader@Org01","name":"trader","organisation":"Org01","roles":["submitter"]}"#
        )
    );
    assert_eq!(
        returned(&outcomes[1]).result,
        r#"{"author":"broker@Org02","contents":[{"a":[null],"b":1.5}],"created":1700000001000,"height":1,"position":1,"type":null}"#
    );
    assert!(
        reason(&outcomes[3]).starts_with("contract 'reader': "),
        "of its own block there is none yet"
    );
}

#[test]
fn chain_has_the_same_results_with_another_engine() {
    let run = |effort| {
        let mut world = with_counter(Arc::new(Engine::new(effort)));
        let bomb = |migrated: u8| {
            contract(&format!(
                r#"(func $r (call $r)) (func (export "deep") (call $r)) (func (export "long") (loop (br 0)))
            (func (export "nan") (f64.store (i32.const 0) (f64.div (f64.const 0) (f64.const 0)))
                (i32.store8 (i32.const 64) (i32.const 97)) (call $put (i32.const 64) (i32.const 1) (i32.const 0) (i32.const 8)))
            (func (export "migrate") (i32.store8 (i32.const 64) (i32.const {migrated})) (call $put (i32.const 64) (i32.const 1) (i32.const 64) (i32.const 1)))"#
            ))
        };
        let deploy = world.deploy("bomb", &bomb(b'b'), admin_of("Org01"));
        world.commit(&[deploy]);
        let mut outcomes = Vec::new();
        for block in 0..5 {
            let mut calls: Vec<_> =
                (0..4).map(|n| count(&mut world, json!(10 + (block + n) % 5))).collect();
            for function in ["deep", "long", "nan"] {
                let mut call = world.invoke(TRADER, "bomb", function, json!(null));
                world.network.endorse(&mut call, ADMIN.0, ADMIN.1);
                calls.push(call);
            }
            outcomes.extend(world.commit(&calls));
        }
        let update = world.migrate(ADMIN, "bomb", 0, &bomb(b'c'));
        outcomes.extend(world.commit(&[update]));
        assert_eq!(world.value("state/bomb/c").as_deref(), Some("c"), "it was migrated");
        let after = count(&mut world, json!(10));
        outcomes.extend(world.commit(&[after]));
        (outcomes, world)
    };
    let (fast, first) = run(Effort::Speed);
    let (slow, second) = run(Effort::None);
    assert_eq!(fast, slow);
    assert!(fast.iter().any(|outcome| !outcome.is_ok()) && fast.iter().any(ExecutionResult::is_ok));
    assert_eq!(first.ledger.head, second.ledger.head);
    // Replays the blocks from genesis.
    let mut replayed = first.network.ledger();
    replayed.engine = Arc::new(Engine::new(Effort::None));
    for block in &first.blocks {
        replayed.take(&first.network, block);
    }
    assert_eq!(replayed.head, first.ledger.head);
    assert_eq!(replayed.state.0, first.ledger.state.0);
}

#[test]
fn fuel_of_a_block_is_limited() {
    let mut world = with_counter(Arc::default());
    let costly = |world: &mut World| {
        let invoke = Invoke {
            contract: name("counter"),
            function: name("count"),
            arguments: None,
            fuel: MAX_FUEL,
            needs: None,
        };
        world.sign(TRADER, Operation::Invoke(invoke.into()))
    };
    let all: Vec<_> = (0..12).map(|_| costly(&mut world)).collect();
    let all: Vec<_> = all.iter().map(|one| world.admit(one).expect("it is good")).collect();
    let mut pool = Mempool::new(Bounds::default());
    all.iter().for_each(|one| {
        pool.insert(one.clone(), world.ledger.head.created).expect("there is room")
    });
    assert_eq!(
        pool.pick(BlockBudget::UNLIMITED, world.ledger.head.created, &world.ledger.registry).len()
            as u64,
        MAX_FUEL_PER_BLOCK / MAX_FUEL
    );
    let within = |fuel| {
        pool.pick(BlockBudget { fuel, edits: 0 }, world.ledger.head.created, &world.ledger.registry)
            .len()
    };
    assert_eq!([1, 2 * MAX_FUEL].map(within), [1, 2], "no budget keeps a call out for ever");
    let header = world.network.certified(&world.ledger.head, &all, &[0, 1, 2, 3]).block.header;
    let checked = header.check_transactions(all.iter().map(|one| &***one), &world.ledger.registry);
    assert_eq!(checked, Err(BlockError::TooMuchFuel { fuel: 12 * MAX_FUEL }));
    let over = Invoke {
        contract: name("counter"),
        function: name("count"),
        arguments: None,
        fuel: MAX_FUEL + 1,
        needs: None,
    };
    let over = world.sign(TRADER, Operation::Invoke(over.into()));
    assert!(matches!(world.admit(&over), Err(Refusal::Malformed(_))));
    let none = Invoke {
        contract: name("counter"),
        function: name("count"),
        arguments: None,
        fuel: 0,
        needs: None,
    };
    let none = world.sign(TRADER, Operation::Invoke(none.into()));
    assert!(matches!(world.admit(&none), Err(Refusal::Malformed(_))));
    let large = "x".repeat(49 << 10);
    let large = world.invoke(TRADER, "counter", "count", json!(large));
    assert!(matches!(world.admit(&large), Err(Refusal::Malformed(_))));
}

#[test]
fn module_bytes_of_a_block_are_limited() {
    let mut world = World::new();
    let large = contract(&format!(r#"(data "{}") (func (export "f"))"#, "x".repeat(500 << 10)));
    let all: Vec<_> =
        ["a", "b", "c"].map(|called| world.deploy(called, &large, admin_of("Org01"))).into();
    let all: Vec<_> = all.iter().map(|one| world.admit(one).expect("it is good")).collect();
    let mut pool = Mempool::new(Bounds::default());
    all.iter().for_each(|one| {
        pool.insert(one.clone(), world.ledger.head.created).expect("there is room")
    });
    assert_eq!(
        pool.pick(BlockBudget::UNLIMITED, world.ledger.head.created, &world.ledger.registry).len(),
        2
    );
    let header = world.network.certified(&world.ledger.head, &all, &[0, 1, 2, 3]).block.header;
    let checked = header.check_transactions(all.iter().map(|one| &***one), &world.ledger.registry);
    assert!(matches!(checked, Err(BlockError::TooManyModules { .. })));
}

#[test]
fn compile_work_of_a_block_is_limited_and_includes_approvals() {
    let mut world = World::new();
    let of = "i64 ".repeat(16);
    let calls = "call $a call $b ".repeat(1_700);
    let dear = |number: usize| {
        let functions = format!("(func {calls})").repeat(7);
        contract(&format!(
            r#"(func $a (result {of}) unreachable) (func $b (param {of})) {functions} (func (export "f{number}"))"#
        ))
    };
    let work = accept(&dear(0)).unwrap().work;
    assert!((MAX_WORK / 2 + 1..MAX_WORK).contains(&work), "{work}");
    let proposed = world.deploy("c0", &dear(0), admin_of("Org02"));
    assert_eq!(world.commit(&[proposed]), [ExecutionResult::Ok]);
    // One contract is approved, and two are new.
    let all = [
        world.approve(ADMINS[1], "c0"),
        world.deploy("c1", &dear(1), admin_of("Org01")),
        world.deploy("c2", &dear(2), admin_of("Org01")),
    ];
    let all: Vec<_> = all.iter().map(|one| world.admit(one).expect("it is good")).collect();
    let mut pool = Mempool::new(Bounds::default());
    all.iter().for_each(|one| {
        pool.insert(one.clone(), world.ledger.head.created).expect("there is room")
    });
    let picked =
        pool.pick(BlockBudget::UNLIMITED, world.ledger.head.created, &world.ledger.registry);
    assert_eq!(picked.len() as u64, MAX_WORK_PER_BLOCK / work);
    let checked = |some: &[SharedTransaction]| {
        let header = world.network.certified(&world.ledger.head, some, &[0, 1, 2, 3]).block.header;
        header.check_transactions(some.iter().map(|one| &***one), &world.ledger.registry)
    };
    assert_eq!(checked(&picked), Ok(()));
    assert_eq!(checked(&all), Err(BlockError::TooMuchToCompile { work: 3 * work }));
}

#[test]
fn node_cannot_call_a_contract() {
    let mut world = with_counter(Arc::default());
    let call = world.invoke(("node0@Org01", 1), "counter", "count", json!(1));
    assert!(matches!(world.admit(&call), Err(Refusal::NodeAuthor(_))));
    let call = count(&mut world, json!(1));
    let parsed = Transaction::parse((&call).into(), &world.network.id).unwrap();
    assert_eq!(
        (parsed.records(), parsed.fuel(), parsed.module_bytes()),
        (0, crate::support::FUEL, 0)
    );
}

#[test]
fn query_and_simulated_call_change_nothing() {
    let mut world = with_counter(Arc::default());
    let module = contract(
        r#"(func (export "height") (local i32)
        (if (i64.ge_u (call $height) (i64.const 3)) (then (local.set 0 (i32.const 1))))
        (i32.store8 (i32.const 0) (i32.add (i32.const 48) (local.get 0)))
        (call $output (i32.const 0) (i32.const 1)))
        (func (export "is_late") (local i32)
        (if (i64.ge_u (call $time) (i64.const 9000000000000)) (then (local.set 0 (i32.const 1))))
        (i32.store8 (i32.const 0) (i32.add (i32.const 48) (local.get 0)))
        (call $output (i32.const 0) (i32.const 1)))"#,
    );
    let deploy = world.deploy("reader", &module, admin_of("Org01"));
    let counted = count(&mut world, json!(7));
    world.commit(&[deploy, counted]);
    let head = &world.ledger.head;
    let at = At { height: head.height, created: head.created, version: head.state_version };
    let reader: SharedReader = world.ledger.state.clone();
    let signers = [identity(TRADER.0)];
    let asked = |contract: &str, function: &str, mode| {
        let invoke = Invoke {
            contract: name(contract),
            function: name(function),
            arguments: Some(Content::from_json(&json!(7))),
            fuel: 1_000_000,
            needs: None,
        };
        ask(
            &world.ledger.engine,
            &reader,
            &world.ledger.registry,
            at,
            &ContractQuery { invoke: &invoke.try_into().unwrap(), signers: &signers, mode },
        )
    };
    let query = Mode::Query { now: Timestamp::from_millis(0) };
    assert_eq!(
        asked("reader", "height", query).unwrap().outcome.unwrap().result,
        "0",
        "as of block 2"
    );
    let is_late = |mode| asked("reader", "is_late", mode).unwrap().outcome.unwrap().result;
    let late = Mode::Query { now: Timestamp::from_millis(9_000_000_000_000) };
    assert_eq!(
        [is_late(query), is_late(late)],
        ["0", "1"],
        "by the time of the question, though no block was made since"
    );
    let rehearsal = Mode::Simulation { created: head.created };
    assert_eq!(
        asked("reader", "height", rehearsal).unwrap().outcome.unwrap().result,
        "1",
        "as if in block 3"
    );
    assert_eq!(asked("counter", "count", query).unwrap().outcome, Err(Stop::Query));
    let answer = asked("counter", "count", rehearsal).unwrap();
    assert_eq!(answer.writes, [("7".to_owned(), Some(b"2".to_vec()))].into());
    let answer = answer.outcome.unwrap();
    assert_eq!((answer.result.as_str(), answer.events.len()), ("2", 1));
    assert_eq!(world.value("state/counter/7").as_deref(), Some("1"), "nothing is left behind");
    assert!(matches!(asked("counter", "none", rehearsal), Err(QueryError::Refused(_))));
    assert!(matches!(asked("none", "count", rehearsal), Err(QueryError::Refused(_))));
    // The same call on the state one version earlier.
    let before = At { version: head.state_version - 1, ..at };
    let invoke = Invoke {
        contract: name("counter"),
        function: name("count"),
        arguments: Some(Content::from_json(&json!(7))),
        fuel: 1_000_000,
        needs: None,
    };
    let question =
        ContractQuery { invoke: &invoke.try_into().unwrap(), signers: &signers, mode: rehearsal };
    let answer =
        ask(&world.ledger.engine, &reader, &world.ledger.registry, before, &question).unwrap();
    assert!(answer.outcome.unwrap().fuel > 0);
    assert_eq!(
        answer.writes,
        [("7".to_owned(), Some(b"1".to_vec()))].into(),
        "the value of that version"
    );
    // The call uses exactly the fuel that the simulation reported.
    let fuel = asked("counter", "count", rehearsal).unwrap().fuel;
    let call = count(&mut world, json!(7));
    let outcomes = world.commit(&[call]);
    assert_eq!(returned(&outcomes[0]).fuel, fuel);
}

#[test]
fn unreadable_state_is_an_error_and_not_a_failed_call() {
    let mut world = with_counter(Arc::default());
    let call = count(&mut world, json!(7));
    let call = world.admit(&call).unwrap();
    let reader = Arc::new(crate::common::Unreadable);
    let registry = &world.ledger.registry;
    let head = &world.ledger.head;
    let one = [&**call];
    let header = crate::common::header_after(head, head.created);
    let executed = state::execute(
        &reader,
        registry,
        head,
        &header,
        one.iter().map(|one| &**one),
        &world.ledger.engine,
    );
    assert!(executed.is_err());
}

#[test]
fn module_that_does_not_compile_fails_its_calls() {
    let mut world = with_counter(Arc::default());
    // Damages the stored module, as if an earlier version of the software had accepted it.
    let key = minidlt_protocol::contract::module_key(
        &world.ledger.registry.contracts[&name("counter")].module.hash,
    );
    let version = world.ledger.head.state_version + 1;
    let writes = [(key, Some(b"no module".to_vec()))].into();
    let update = state::update(&world.ledger.state, version, &writes).unwrap();
    let root = Arc::make_mut(&mut world.ledger.state).apply(update);
    world.ledger.head.state_version = version;
    world.ledger.head.state_root = root;
    world.ledger.engine = Arc::default();
    let calls = [count(&mut world, json!(7)), count(&mut world, json!(8))];
    for outcome in world.commit(&calls) {
        assert_eq!(
            reason(&outcome),
            "contract 'counter': its module cannot be compiled (fuel used: 0)"
        );
    }
}
