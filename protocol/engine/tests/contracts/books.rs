//! Contracts read balances, from version 4 of the rules on.

use minidlt_protocol::{
    contract::{At, ContractQuery, Invoke, Mode, SharedReader, ask},
    limits::contracts::FUEL_PER_BALANCE,
    registry::{Policy, Role},
    state::ExecutionResult,
    transaction::{Operation, SignedTransaction},
    types::RulesVersion,
    vote::ConsensusMode,
};

use crate::{
    cash::{moving, with_cash},
    clearing::{charge, limit, with_clearing},
    common::{Network, TRADER, genesis, identity, name},
    keyed::{module, read},
    support::{FUEL, World, returned},
};

const READS: [(&str, [&str; 3]); 5] = [
    ("own", ["cash", "Org01", "EUR"]),
    ("outstanding", ["cash", "", "EUR"]),
    ("unused", ["cash", "Org02", "EUR"]),
    ("no_book", ["gold", "Org01", "EUR"]),
    ("no_account", ["cash", "Org01/", "EUR"]),
];
const NOTHING: &str = r#"{"available":"0","balance":"0","reserved":"0"}"#;
const ISSUED: &str = r#"{"available":"100.5","balance":"100.5","reserved":"0"}"#;
const HELD: &str = r#"{"available":"70.5","balance":"100.5","reserved":"30"}"#;

fn deploy(world: &mut World) -> SignedTransaction {
    let policy = Policy::Leaf { organisation: name("Org01"), role: Role::Submitter.into() };
    world.deploy("reader", &module("balance", &READS), policy)
}

#[test]
fn call_sees_the_moves_of_its_block_and_a_query_the_balance_as_it_was() {
    let mut world = World::of(Network::of(with_cash(genesis(ConsensusMode::Bft))));
    let deploy = deploy(&mut world);
    assert_eq!(world.commit(&[deploy]), [ExecutionResult::Ok]);
    let mut heads = Vec::new();
    for (edit, expected) in [
        (moving("issue", "Org01", "EUR", "100.5"), [NOTHING, ISSUED]),
        (moving("hold", "Org02", "EUR", "30"), [ISSUED, HELD]),
        (moving("pay", "Org02", "EUR", "71"), [HELD, HELD]),
    ] {
        let block = [
            read(&mut world, "own"),
            world.sign(TRADER, Operation::Revise(vec![edit])),
            read(&mut world, "own"),
        ];
        let outcomes = world.commit(&block);
        assert_eq!([0, 2].map(|at| returned(&outcomes[at]).result.clone()), expected);
        heads.push(world.ledger.head.clone());
    }
    let block = READS.map(|(function, _)| read(&mut world, function));
    let outcomes = world.commit(&block);
    assert_eq!(
        [0, 1, 2, 3, 4].map(|at| returned(&outcomes[at]).result.clone()),
        [HELD, ISSUED, NOTHING, "", ""]
    );
    assert_eq!(returned(&outcomes[3]).fuel / FUEL_PER_BALANCE, 1);

    let reader: SharedReader = world.ledger.state.clone();
    let head = &heads[0];
    let invoke = Invoke {
        contract: name("reader"),
        function: name("own"),
        arguments: None,
        fuel: FUEL,
        needs: None,
    };
    let mode = Mode::Query { now: head.created };
    let question =
        ContractQuery { invoke: &invoke.try_into().unwrap(), signers: &[identity(TRADER.0)], mode };
    let at = At { height: head.height, created: head.created, version: head.state_version };
    let answer = ask(&world.ledger.engine, &reader, &world.ledger.registry, at, &question).unwrap();
    assert_eq!(answer.outcome.unwrap().result, ISSUED);
}

#[test]
fn module_that_reads_balances_is_refused_before_version_4() {
    let mut world = World::of(Network::under(RulesVersion::THIRD));
    let signed = deploy(&mut world);
    let refusal = world.parsed(&signed).check_rules(&world.ledger.registry).unwrap_err();
    assert!(refusal.to_string().ends_with("(minidlt rules adopt 4)"), "{refusal}");
}

#[test]
fn call_sees_a_debt_as_a_negative_balance() {
    let mut world = World::of(Network::of(with_clearing(genesis(ConsensusMode::Bft))));
    let policy = Policy::Leaf { organisation: name("Org01"), role: Role::Submitter.into() };
    let deploy = world.deploy(
        "reader",
        &module("balance", &[("own", ["clearing", "Org01", "EUR"])]),
        policy,
    );
    assert_eq!(world.commit(&[deploy]), [ExecutionResult::Ok]);
    let debt = Operation::Revise(vec![limit("Org01", "EUR", 100), charge(30, "2023-10-20")]);
    let block = [world.sign(TRADER, debt), read(&mut world, "own")];
    assert_eq!(
        returned(&world.commit(&block)[1]).result,
        r#"{"available":"-30","balance":"-30","reserved":"0"}"#
    );
}
