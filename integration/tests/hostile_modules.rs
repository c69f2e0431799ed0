//! Contract modules that try to do harm, on four nodes that commit other transactions meanwhile. A
//! module that breaks the rules is refused by name and never stored. A call that exceeds a limit
//! fails and changes nothing.

use std::fs;

use minidlt_integration::{
    Answer, Author, Cluster, Load, Mode, Plan, checker,
    commands::{done, refused},
    contracts::deploy,
    until,
};
use minidlt_protocol::{
    contract::{ContractChange, Deploy, MAX_FUEL, MAX_MODULE_BYTES},
    transaction::Operation,
};
use serde_json::json;

/// One function for each kind of harm.
const HARMFUL: &str = r#"(module
    (import "minidlt_v1" "get" (func $get (param i32 i32 i32 i32) (result i32)))
    (import "minidlt_v1" "put" (func $put (param i32 i32 i32 i32)))
    (memory (export "memory") 1)
    (func (export "spin") (loop (br 0)))
    (func (export "swell") (loop (br_if 0 (i32.ge_s (memory.grow (i32.const 16)) (i32.const 0)))) unreachable)
    (func $sink (export "sink") (call $sink))
    (func (export "stray") (drop (call $get (i32.const -4) (i32.const 4) (i32.const 0) (i32.const 4))))
    (func (export "flood") (local $n i32)
        (loop
            (i32.store (i32.const 0) (i32.add (i32.const 0x41414141) (i32.or
                (i32.and (local.get $n) (i32.const 0xf))
                (i32.or
                    (i32.shl (i32.and (local.get $n) (i32.const 0xf0)) (i32.const 4))
                    (i32.shl (i32.and (local.get $n) (i32.const 0xf00)) (i32.const 8))))))
            (call $put (i32.const 0) (i32.const 4) (i32.const 0) (i32.const 4))
            (local.set $n (i32.add (local.get $n) (i32.const 1)))
            (br 0))))"#;

/// Submits a deployment without the command line, which would check the module first.
fn submit(cluster: &Cluster, module: Vec<u8>) -> Answer {
    let admin = Author::of(cluster, "admin");
    let deploy = Deploy {
        name: "bad".parse().expect("a name"),
        version: "1".parse().expect("a name"),
        module: module.into(),
        policy: serde_json::from_value(json!({"organisation": "Org01", "role": "admin"}))
            .expect("a policy"),
        invokers: None,
        in_force: true,
    };
    let mut body = admin.body(1, &json!({}));
    body.operation = Operation::Contract(ContractChange::Deploy(deploy).into());
    let file = cluster.directory.path().join("transaction");
    fs::write(&file, admin.sign(&body)).expect("written");
    let content = format!("@{}", file.display());
    let words = ["--header", "content-type: application/cbor", "--data-binary", &content];
    cluster.ask(0, "admin", "/v1/transactions", &words)
}

fn no_bad_module_is_stored(cluster: &Cluster) {
    let with = |text: &str| {
        let text =
            format!(r#"(module {text} (memory (export "memory") 1) (func $f (export "f")))"#);
        wat::parse_str(text).expect("WebAssembly")
    };
    let cases = [
        (with(r#"(import "env" "abort" (func))"#), 422, "bad-module", "it imports env.abort"),
        (
            with(r#"(import "wasi_snapshot_preview1" "fd_write" (func))"#),
            422,
            "bad-module",
            "preview1.fd_write",
        ),
        (with("(start $f)"), 422, "bad-module", "it has a start function"),
        (b"\0asm junk".to_vec(), 422, "bad-module", "it is no WebAssembly module"),
        (
            vec![0; MAX_MODULE_BYTES + 1],
            422,
            "bad-module",
            "it has 524289 bytes, at most 524288 are accepted",
        ),
        (vec![0; 64 << 20], 413, "payload-too-large", ""),
    ];
    for (module, status, problem, reason) in cases {
        let answer = submit(cluster, module);
        assert_eq!(
            (answer.status, answer.problem().as_str()),
            (status, problem),
            "{reason}: {answer:?}"
        );
        assert!(answer.body.contains(reason), "{reason}: {answer:?}");
    }
    assert_eq!(cluster.get(0, "/v1/contracts"), json!({ "contracts": [] }));
}

#[test]
#[ignore = "full"]
fn hostile_contract_does_not_affect_other_transactions() {
    let mut cluster = Cluster::start(4, Mode::Bft);
    let load = Load::start(&cluster, Plan::default());
    no_bad_module_is_stored(&cluster);

    deploy(&cluster, "harmful", &wat::parse_str(HARMFUL).expect("WebAssembly"));
    let harms = [
        ("spin", "its fuel is used up"),
        ("swell", "it trapped: unreachable code"),
        ("sink", "its calls nest too deep"),
        ("stray", "a pointer or length that it gave is not within its memory"),
        ("flood", "more than 1000 keys written"),
    ];
    for (function, reason) in harms {
        let known = load.known();
        let call = ["contract", "invoke", "harmful", function, "--fuel", &MAX_FUEL.to_string()];
        let said = refused(&cluster, "trader", &call);
        assert!(
            said.contains("failed in block ") && said.contains(reason),
            "committed as failed: {said}"
        );
        until("others' transactions are committed", || load.known() > known);
    }
    assert_eq!(
        done(&cluster, "trader", &["contract", "state", "harmful"]),
        "",
        "nothing of it is left"
    );
    for node in 0..cluster.size() {
        let peak = cluster.peak_memory(node);
        assert!(peak < 400, "node {node}: {peak} MiB");
    }
    // Checks that all nodes have the same blocks, including the execution results.
    checker::check(&mut cluster, &load.finish());
}
