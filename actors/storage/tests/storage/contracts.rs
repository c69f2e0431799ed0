//! Contracts in a ledger: deployed, called, queried, read again after a restart, and verified
//! offline.

use std::{env, fs, path::Path, process::Command};

use minidlt_protocol::{
    block::Head,
    contract::{
        Answer, ContractChange, ContractQuery, Deploy, Invoke, MAX_FUEL, Mode, Stop, Update,
    },
    registry::{EntryKey, Policy, Role},
    state::ExecutionResult,
    transaction::{Content, Operation, Transaction},
    types::{Height, Timestamp},
};
use minidlt_storage::ledger::{
    Settings, open,
    verify::{verify, verify_directory},
};
use serde_json::json;
use tempfile::tempdir;

use crate::support::{ADMIN, Network, TRADER};

pub const QUERY: Mode = Mode::Query { now: Timestamp::from_millis(0) };

/// A contract that stores its arguments, the latest ones also under `last`. `look` returns the
/// record whose id it is given.
const KEEPER: &str = r#"(module
    (import "minidlt_v1" "input" (func $input (param i32 i32) (result i32)))
    (import "minidlt_v1" "output" (func $output (param i32 i32)))
    (import "minidlt_v1" "put" (func $put (param i32 i32 i32 i32)))
    (import "minidlt_v1" "get" (func $get (param i32 i32 i32 i32) (result i32)))
    (import "minidlt_v1" "range" (func $range (param i32 i32 i32 i32 i32 i32 i32) (result i32)))
    (import "minidlt_v1" "record" (func $record (param i32 i32 i32) (result i32)))
    (import "minidlt_v1" "emit" (func $emit (param i32 i32 i32 i32)))
    (memory (export "memory") 2)
    (data (i32.const 0) "last")
    (func (export "keep") (local $n i32)
        (local.set $n (call $input (i32.const 1024) (i32.const 1024)))
        (call $put (i32.const 0) (i32.const 4) (i32.const 1024) (local.get $n))
        (call $put (i32.const 1024) (local.get $n) (i32.const 1024) (local.get $n))
        (call $emit (i32.const 0) (i32.const 4) (i32.const 1024) (local.get $n)))
    (func (export "last") (local $n i32)
        (local.set $n (call $get (i32.const 0) (i32.const 4) (i32.const 1024) (i32.const 1024)))
        (call $output (i32.const 1024) (local.get $n)))
    (func (export "all") (local $n i32)
        (local.set $n (call $range (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 9) (i32.const 1024) (i32.const 1024)))
        (call $output (i32.const 1024) (local.get $n)))
    (func (export "look") (local $n i32)
        (drop (call $input (i32.const 4096) (i32.const 66)))
        (loop
            (i32.store8 offset=512 (local.get $n) (i32.or
                (i32.shl (call $digit (i32.load8_u offset=4097 (i32.shl (local.get $n) (i32.const 1)))) (i32.const 4))
                (call $digit (i32.load8_u offset=4098 (i32.shl (local.get $n) (i32.const 1))))))
            (br_if 0 (i32.lt_u (local.tee $n (i32.add (local.get $n) (i32.const 1))) (i32.const 32))))
        (local.set $n (call $record (i32.const 512) (i32.const 8192) (i32.const 4096)))
        (call $output (i32.const 8192) (local.get $n)))
    (func $digit (param i32) (result i32)
        (if (result i32) (i32.gt_u (local.get 0) (i32.const 57))
            (then (i32.sub (local.get 0) (i32.const 87))) (else (i32.sub (local.get 0) (i32.const 48))))))"#;

fn submitters() -> Policy {
    Policy::Leaf { organisation: "Org01".parse().unwrap(), role: Role::Submitter.into() }
}

pub fn deploy(network: &mut Network, head: &Head) -> Transaction {
    deploy_module(network, head, KEEPER)
}

pub fn deploy_module(network: &mut Network, head: &Head, module: &str) -> Transaction {
    let deploy = Deploy {
        name: "keeper".parse().unwrap(),
        version: "1".parse().unwrap(),
        module: wat::parse_str(module).unwrap().into(),
        policy: Policy::Leaf { organisation: "Org01".parse().unwrap(), role: Role::Admin.into() },
        invokers: Some(submitters()),
        in_force: false,
    };
    let deploy =
        Deploy { policy: Policy::Any { any: vec![submitters(), deploy.policy.clone()] }, ..deploy };
    network.signed(head, ADMIN, Operation::Contract(ContractChange::Deploy(deploy).into()))
}

pub fn call(function: &str, arguments: serde_json::Value) -> Invoke {
    Invoke {
        contract: "keeper".parse().unwrap(),
        function: function.parse().unwrap(),
        arguments: Some(Content::from_json(&arguments)),
        fuel: 1_000_000,
        needs: None,
    }
}

pub fn invoke(
    network: &mut Network,
    head: &Head,
    function: &str,
    arguments: serde_json::Value,
) -> Transaction {
    network.signed(head, TRADER, Operation::Invoke(call(function, arguments).into()))
}

#[test]
fn contract_is_deployed_called_verified_and_kept_by_a_restart() {
    let dir = tempdir().unwrap();
    let mut network = Network::new();
    let compiled_modules = tempdir().unwrap();
    let settings = || Settings {
        contracts: Some(compiled_modules.path().into()),
        ..network.settings(dir.path())
    };
    let first = settings();
    let second = settings();
    let (mut writer, reader) = open(first).unwrap();
    let deploy = deploy(&mut network, &reader.head());
    let record = network.record(&reader.head(), &json!({"ISIN": "CH0000000001"}));
    let id = record.id;
    network.commit(&mut writer, &reader, vec![deploy, record]);
    let key: EntryKey = "contract/keeper".parse().unwrap();
    assert_eq!(reader.history(&key.to_bytes(), None, 9).unwrap().len(), 1);

    let head = reader.head();
    let calls = [
        ("keep", json!(1)),
        ("keep", json!(2)),
        ("none", json!(3)),
        ("look", json!(id.to_string())),
    ];
    let calls: Vec<_> = calls[..2]
        .iter()
        .chain(&calls[3..])
        .map(|(f, a)| invoke(&mut network, &head, f, a.clone()))
        .collect();
    let ids: Vec<_> = calls.iter().map(|one| one.id).collect();
    network.commit(&mut writer, &reader, calls);
    let outcome = |reader: &minidlt_storage::ledger::reader::Reader, at: usize| match reader
        .locate(&ids[at])
        .unwrap()
        .unwrap()
        .outcome
    {
        ExecutionResult::Returned(returned) => returned,
        other => panic!("{other:?}"),
    };
    assert_eq!(outcome(&reader, 1).events[0].data, "2");
    let looked = outcome(&reader, 2).result;
    assert!(
        looked.contains(r#""contents":[{"ISIN":"CH0000000001"}]"#)
            && looked.contains(r#""height":1"#),
        "{looked}"
    );

    // Everything that the next header certifies can be proven, also with receipts.
    network.grow(&mut writer, &reader, 1, 1);
    assert_eq!(reader.entry("state/keeper/last").unwrap().1.as_deref(), Some(&b"2"[..]));
    assert!(reader.state_proof("state/keeper/last").unwrap().is_some());
    let receipt = reader.receipt(&ids[1]).unwrap().unwrap();
    receipt.verify(&network.genesis).unwrap();
    let text = receipt.to_text();
    assert_eq!(minidlt_protocol::receipt::Receipt::from_text(&text).unwrap(), receipt);
    assert!(verify(&reader).is_ok());
    drop((writer, reader));

    let sound = verify_directory(dir.path(), &network.genesis).unwrap();
    assert_eq!((sound.head.height, sound.transactions), (Height::new(3), 6));
    let (mut writer, reader) = open(second).unwrap();
    assert_eq!(reader.registry().contracts, network.registry.contracts);
    let again = invoke(&mut network, &reader.head(), "keep", json!(5));
    network.commit(&mut writer, &reader, vec![again]);
    assert_eq!(
        reader.entry("state/keeper/last").unwrap().1.as_deref(),
        Some(&b"2"[..]),
        "as of the block before"
    );
    assert!(verify(&reader).is_ok());
}

#[test]
fn contract_query_runs_at_any_height_and_changes_nothing() {
    let dir = tempdir().unwrap();
    let mut network = Network::new();
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    let deploy = deploy(&mut network, &reader.head());
    network.commit(&mut writer, &reader, vec![deploy]);
    for n in 1..=3 {
        let keep = invoke(&mut network, &reader.head(), "keep", json!(n));
        network.commit(&mut writer, &reader, vec![keep]);
    }
    let signers = [TRADER.0.parse().unwrap()];
    let ask = |function: &str, mode, height: Option<u64>| {
        let invoke = call(function, json!(7)).try_into().unwrap();
        let question = ContractQuery { invoke: &invoke, signers: &signers, mode };
        reader.ask(&question, height.map(Height::new)).unwrap()
    };
    let last = |height| ask("last", QUERY, height).outcome.unwrap().result;
    assert_eq!((last(None), last(Some(3)), last(Some(2))), ("3".into(), "2".into(), "1".into()));
    let all = ask("all", QUERY, None).outcome.unwrap().result;
    assert_eq!(all.as_bytes()[..4], 4u32.to_le_bytes(), "1, 2, 3 and last");
    assert_eq!(ask("keep", QUERY, None).outcome, Err(Stop::Query));
    let rehearsed = ask("keep", Mode::Simulation { created: reader.head().created }, None);
    assert_eq!(rehearsed.writes.keys().collect::<Vec<_>>(), ["7", "last"]);
    assert_eq!(last(None), "3");
    assert!(verify(&reader).is_ok());
}

/// A query reads the head, the registry and the state one after another while blocks are committed.
/// All of them must be of the same block.
#[test]
fn contract_query_at_a_height_runs_the_module_of_that_time() {
    const OTHER: &str = r#"(module
        (import "minidlt_v1" "output" (func $output (param i32 i32)))
        (memory (export "memory") 1)
        (data (i32.const 0) "other")
        (func (export "last") (call $output (i32.const 0) (i32.const 5))))"#;
    let dir = tempdir().unwrap();
    let mut network = Network::new();
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    let deploy = deploy(&mut network, &reader.head());
    network.commit(&mut writer, &reader, vec![deploy]);
    let keep = invoke(&mut network, &reader.head(), "keep", json!(1));
    network.commit(&mut writer, &reader, vec![keep]);
    let before = reader.head().height;
    let update = Update {
        name: "keeper".parse().unwrap(),
        revision: 0,
        version: "2".parse().unwrap(),
        module: Some(wat::parse_str(OTHER).unwrap().into()),
        policy: None,
        invokers: None,
        migrate: false,
        in_force: false,
    };
    let update = network.signed(
        &reader.head(),
        ADMIN,
        Operation::Contract(ContractChange::Update(update).into()),
    );
    network.commit(&mut writer, &reader, vec![update]);

    let invoke = call("last", json!(null)).try_into().unwrap();
    let signers = [TRADER.0.parse().unwrap()];
    let question = ContractQuery { invoke: &invoke, signers: &signers, mode: QUERY };
    let answered = |height| {
        let Answer { outcome, .. } = reader.ask(&question, height).unwrap();
        outcome.unwrap().result
    };
    assert_eq!((answered(Some(before)).as_str(), answered(None).as_str()), ("1", "other"));
}

/// Writes the largest value under each of 15 keys, which is most of what one call may write.
const FILLER: &str = r#"(module
    (import "minidlt_v1" "put" (func $put (param i32 i32 i32 i32)))
    (memory (export "memory") 2)
    (func (export "keep") (local $n i32)
        (loop
            (i32.store8 (i32.const 0) (i32.add (i32.const 97) (local.get $n)))
            (call $put (i32.const 0) (i32.const 1) (i32.const 1024) (i32.const 65536))
            (br_if 0 (i32.lt_u (local.tee $n (i32.add (local.get $n) (i32.const 1))) (i32.const 15))))))"#;
/// Names the ledger for the process that verifies it.
const LEDGER: &str = "TEST_LEDGER_TO_VERIFY";

/// Another process verifies the ledger, because its peak memory is measured.
#[test]
#[ignore = "ci"]
fn verify_does_not_keep_the_history_of_the_state_in_memory() {
    const BLOCKS: u64 = 100;
    let mut network = Network::new();
    if let Some(ledger) = env::var_os(LEDGER) {
        assert_eq!(
            verify_directory(Path::new(&ledger), &network.genesis).unwrap().head.height,
            Height::new(BLOCKS)
        );
        return println!("{}", fs::read_to_string("/proc/self/status").unwrap());
    }
    let dir = tempdir().unwrap();
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    let deploy = deploy_module(&mut network, &reader.head(), FILLER);
    network.commit(&mut writer, &reader, vec![deploy]);
    for _ in 1..BLOCKS {
        let keep = Invoke { fuel: MAX_FUEL, ..call("keep", json!(null)) };
        let keep = network.signed(&reader.head(), TRADER, Operation::Invoke(keep.into()));
        network.commit(&mut writer, &reader, vec![keep]);
    }
    assert_eq!(reader.entry("state/keeper/o").unwrap().1.map(|value| value.len()), Some(64 << 10));
    writer.flush().unwrap();
    drop((writer, reader));

    let test = "contracts::verify_does_not_keep_the_history_of_the_state_in_memory";
    let mut verifying = Command::new(env::current_exe().unwrap());
    let output = verifying
        .args(["--exact", test, "--nocapture", "--include-ignored"])
        .env(LEDGER, dir.path())
        .output()
        .unwrap();
    let status = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success(), "{status}");
    let peak =
        status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB"));
    let peak = peak.expect("its peak is told").parse::<u64>().unwrap() >> 10;
    println!("a history of 94 MiB was verified with {peak} MiB of memory");
    assert!(peak < 90, "{peak} MiB");
}
