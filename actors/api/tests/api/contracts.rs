//! Contracts at the API, with a real ledger behind it: their entries and state, queries and
//! simulations, events.

use std::{sync::Arc, time::Duration};

use awc::http::Method;
use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_api::{Limits, limits::PAGE_BYTES};
use minidlt_protocol::{
    block::{DecidedBlock, build},
    codec,
    contract::{
        ContractChange, Deploy, Disable, Invoke, MAX_FUEL, MAX_OUTPUT_BYTES, ModuleBytes, Update,
        accept,
    },
    registry::{NodeRole, Policy, Role, SignerRole},
    state_proof::StateProof,
    transaction::{Body, Content, Operation, SignedTransaction, Transaction},
    types::{Height, Round},
};
use minidlt_services::members::Members;
use minidlt_storage::ledger::{Settings, Writer, open, reader::Reader, verify::verify};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::sync::watch;

use super::{
    events::{block, try_watch},
    network::{ADMIN, ADMIN2, Chain, ELSEWHERE, ME, Network, TRADER, identity, key_of},
    node::{Answer, Node},
};

fn module() -> ModuleBytes {
    wat::parse_str(include_str!("../../../tests/support/keeper.wat")).unwrap().into()
}

fn leaf(role: impl Into<SignerRole>, organisation: &str) -> Policy {
    Policy::Leaf { organisation: organisation.parse().unwrap(), role: role.into() }
}

/// A node with a real ledger, to which the tests write.
pub struct Ledger {
    pub node: Node,
    writer: Writer,
    reader: Reader,
    nonce: u64,
    _directory: TempDir,
}

impl Ledger {
    fn start() -> Self {
        Self::of(Network::new())
    }

    pub fn of(network: Network) -> Self {
        let directory = TempDir::new().unwrap();
        let genesis = Arc::new(network.genesis.clone());
        let settings = Settings::new(directory.path().to_owned(), genesis, identity(ME));
        let (writer, reader) = open(settings).unwrap();
        let chain = Chain::new(&network.genesis);
        let registries = watch::Sender::new(reader.registry());
        let limits = Limits { frame_time: Duration::from_secs(5), ..Limits::default() };
        let members = Members::of(&reader);
        let ledger = Arc::new(reader.clone());
        let node = Node::over(limits, network, chain, registries, members, ledger);
        Self { node, writer, reader, nonce: 0, _directory: directory }
    }

    /// A ledger with the contract `keeper`, which users of Org01 may call.
    fn with_keeper() -> Self {
        Self::deployed_by(ADMIN)
    }

    /// The same contract, deployed by `admin`. If this does not meet its policy, it is only
    /// proposed.
    fn deployed_by(admin: &str) -> Self {
        let mut ledger = Self::start();
        let deploy = Deploy {
            name: "keeper".parse().unwrap(),
            version: "1.0".parse().unwrap(),
            module: module(),
            policy: Policy::Any {
                any: vec![leaf(Role::Admin, "Org01"), leaf(Role::Submitter, "Org01")],
            },
            invokers: Some(leaf(Role::Submitter, "Org01")),
            in_force: false,
        };
        ledger.commit(vec![(admin, Operation::Contract(ContractChange::Deploy(deploy).into()))]);
        ledger
    }

    fn signed(&mut self, author: &str, operation: Operation) -> SignedTransaction {
        self.nonce += 1;
        let created = self.reader.head().created;
        let body = Body {
            created,
            expires: created.plus_millis(60_000),
            operation,
            ..self.node.network.body(author, self.nonce)
        };
        SignedTransaction::sign(&body, &key_of(author))
    }

    /// Commits a block, and returns the ids of its transactions.
    pub fn commit(&mut self, operations: Vec<(&str, Operation)>) -> Vec<String> {
        let head = self.reader.head();
        let registry = self.reader.registry();
        let network = self.node.network.genesis.id();
        let transactions: Vec<_> = operations
            .into_iter()
            .map(|(author, operation)| {
                let parsed =
                    Transaction::parse((&self.signed(author, operation)).into(), &network).unwrap();
                Arc::new(parsed.verify(&registry).unwrap())
            })
            .collect();
        let ids = transactions.iter().map(|one| one.id.to_string()).collect();
        let validators = registry.validators_at(head.height.next());
        let proposer =
            validators.proposer(head.height.next(), Round::ZERO).unwrap().identity.clone();
        let header = build(
            &head,
            registry.rules,
            Round::ZERO,
            proposer,
            head.created.plus_millis(10),
            &transactions,
        )
        .header;
        let height = header.height;
        let hash = header.hash(&network);
        let certificate = self.node.network.certify(height, hash, validators);
        self.writer
            .commit(&DecidedBlock::decided(header, hash, certificate, transactions))
            .unwrap();
        ids
    }

    fn call(&mut self, function: &str, arguments: Value) -> String {
        self.commit(vec![(TRADER, invoke(function, arguments))]).remove(0)
    }

    pub async fn get(&self, path: &str) -> Answer {
        self.node.get(TRADER, path).await
    }

    pub async fn found(&self, path: &str) -> Value {
        let answer = self.get(path).await;
        assert_eq!(answer.status, 200, "{path}: {}", answer.text);
        answer.json()
    }

    async fn ask(&self, who: &str, path: &str, arguments: &str) -> Answer {
        self.node
            .call(
                who,
                Method::POST,
                &format!("/v1/contracts/keeper/{path}"),
                "application/json",
                arguments,
            )
            .await
    }
}

fn invoke(function: &str, arguments: Value) -> Operation {
    let arguments = Some(Content::from_json(&arguments));
    let contract = "keeper".parse().unwrap();
    let function = function.parse().unwrap();
    Operation::Invoke(Invoke { contract, function, arguments, fuel: 1_000_000, needs: None }.into())
}

fn refused(answer: &Answer, status: u16, kind: &str) {
    assert_eq!(
        (answer.status.as_u16(), answer.problem().as_str()),
        (status, kind),
        "{}",
        answer.text
    );
}

#[actix_web::test]
async fn a_contract_is_listed_and_told_with_proof_history_and_module() {
    let mut ledger = Ledger::with_keeper();
    let listed = ledger.found("/v1/contracts").await;
    let keeper = &listed["contracts"][0];
    let functions =
        json!(["drop", "keep", "last", "migrate", "raw", "spin", "trap", "whisper", "who"]);
    let bytes = module().as_slice().len();
    let work = accept(module().as_slice()).unwrap().work;
    let module_told =
        json!({"hash": module().hash(), "bytes": bytes, "work": work, "functions": functions});
    assert_eq!(
        (&keeper["name"], &keeper["standing"], &keeper["revision"]),
        (&json!("keeper"), &json!("active"), &json!(0))
    );
    assert_eq!((&keeper["module"], keeper.get("proposed")), (&module_told, None));

    // Like every entry, it is shown as the head certifies it.
    refused(&ledger.get("/v1/contracts/keeper").await, 404, "not-found");
    ledger.commit(vec![]);
    let entry = ledger.found("/v1/contracts/keeper").await;
    assert_eq!(
        (&entry["key"], &entry["value"]["module"]),
        (&json!("contract/keeper"), &module_told)
    );
    let proof =
        StateProof::from_text(&ledger.get("/v1/contracts/keeper?proof=true").await.text).unwrap();
    proof.proven.verify(&proof.header.header.state_root).unwrap();
    assert_eq!(proof.proven.key, "contract/keeper");

    // The history contains the hash of a module, not its bytes.
    let history = ledger.found("/v1/contracts/keeper/history").await;
    let deploy = &history["changes"][0]["operation"]["contract"]["deploy"];
    assert_eq!(
        deploy["module"],
        json!({"hash": module().hash(), "bytes": module().as_slice().len()})
    );
    refused(&ledger.get("/v1/contracts/other/history").await, 404, "not-found");
    let path = "/v1/contracts/keeper/module";
    let client = ledger.node.client(TRADER);
    let mut got = client.get(ledger.node.url(path)).send().await.unwrap();
    assert_eq!(got.headers().get("content-type").unwrap(), "application/wasm");
    assert_eq!(got.body().await.unwrap(), module().as_slice());
    refused(&ledger.get("/v1/contracts/keeper/module?proposed=true").await, 404, "not-found");
    refused(&ledger.get("/v1/contracts/other/module").await, 404, "not-found");
}

#[actix_web::test]
async fn who_is_to_approve_something_can_look_at_its_module() {
    let proposed = |ledger: &Ledger| {
        let url = ledger.node.url("/v1/contracts/keeper/module?proposed=true");
        let request = ledger.node.client(TRADER).get(url).send();
        async move { request.await.unwrap().body().await.unwrap() }
    };
    assert_eq!(proposed(&Ledger::deployed_by(ADMIN2)).await, module().as_slice());
    let mut ledger = Ledger::with_keeper();
    let text = include_str!("../../../tests/support/keeper.wat")
        .replace("there is nothing", "there was nothing");
    let other: ModuleBytes = wat::parse_str(text).unwrap().into();
    let update = Update {
        name: "keeper".parse().unwrap(),
        revision: 0,
        version: "1.1".parse().unwrap(),
        module: Some(other.clone()),
        policy: None,
        invokers: None,
        migrate: true,
        in_force: false,
    };
    // The admin of the other organisation does not meet the policy, so this is only proposed.
    ledger.commit(vec![(ADMIN2, Operation::Contract(ContractChange::Update(update).into()))]);
    let keeper = ledger.found("/v1/contracts").await["contracts"][0].clone();
    assert_eq!(
        (&keeper["version"], &keeper["proposed"]["version"]),
        (&json!("1.0"), &json!("1.1")),
        "{keeper}"
    );
    assert_eq!(proposed(&ledger).await, other.as_slice());
}

#[actix_web::test]
async fn what_a_contract_keeps_is_told_in_pages_at_heights_with_proof_and_history() {
    let mut ledger = Ledger::with_keeper();
    for n in 1..=5 {
        ledger.call("keep", json!(format!("k/{n}")));
    }
    let raw = ledger.call("raw", json!(null));
    let dropped = ledger.call("drop", json!(null));
    let key = |n: u64| format!("\"k/{n}\"");

    let all = ledger.found("/v1/contracts/keeper/state").await;
    assert_eq!((&all["height"], &all["next"]), (&json!(8), &json!(null)));
    let keys: Vec<&str> =
        all["entries"].as_array().unwrap().iter().map(|one| one["key"].as_str().unwrap()).collect();
    assert_eq!(keys, [&key(1), &key(2), &key(3), &key(4), &key(5), "raw"]);
    assert_eq!(all["entries"][0], json!({"key": key(1), "text": key(1)}));
    assert_eq!(all["entries"][5], json!({"key": "raw", "base64": STANDARD.encode([0xff, 0])}));

    // In pages, and at an earlier height. A page has fewer entries if a key in it was removed.
    let first = ledger.found("/v1/contracts/keeper/state?limit=2").await;
    assert_eq!((first["entries"].as_array().unwrap().len(), &first["next"]), (2, &json!(key(3))));
    let last = ledger.found("/v1/contracts/keeper/state?from=%22k%2F5%22&limit=2").await;
    assert_eq!(
        (last["entries"].as_array().unwrap().len(), &last["next"]),
        (1, &json!("raw")),
        "'last' is gone"
    );
    let before = ledger.found("/v1/contracts/keeper/state?from=%22k%2F5%22&limit=2&height=6").await;
    assert_eq!(
        before["entries"],
        json!([{"key": key(5), "text": key(5)}, {"key": "last", "text": key(5)}])
    );
    let range = ledger.found("/v1/contracts/keeper/state?from=l&to=raw&height=2").await;
    assert_eq!(range["entries"], json!([{"key": "last", "text": key(1)}]));
    refused(&ledger.get("/v1/contracts/keeper/state?limit=101").await, 400, "bad-request");
    refused(&ledger.get("/v1/contracts/keeper/state?height=9").await, 404, "not-found");
    refused(&ledger.get("/v1/contracts/other/state").await, 404, "not-found");

    // A single key, whatever characters it has.
    let path = "/v1/contracts/keeper/state/%22k%2F4%22";
    assert_eq!(
        ledger.found(path).await,
        json!({"height": 8, "key": key(4), "text": key(4)}),
        "a key is told as in lists"
    );
    let path = "/v1/contracts/keeper/state/last";
    refused(&ledger.get(path).await, 404, "not-found");
    for (height, text) in [(3, key(2)), (7, key(5))] {
        let found = ledger.found(&format!("{path}?height={height}")).await;
        assert_eq!((&found["height"], &found["text"]), (&json!(height), &json!(text)));
    }
    refused(&ledger.get(&format!("{path}?height=1")).await, 404, "not-found");
    refused(&ledger.get(&format!("{path}?height=3&proof=true")).await, 400, "bad-request");
    refused(&ledger.get("/v1/contracts/keeper/state/a%20b").await, 400, "bad-request");
    let proof =
        StateProof::from_text(&ledger.get(&format!("{path}?proof=true")).await.text).unwrap();
    proof.proven.verify(&proof.header.header.state_root).unwrap();
    let value = proof.proven.value.as_ref().map(|value| value.0.as_slice());
    assert_eq!(
        (proof.proven.key.as_str(), value),
        ("state/keeper/last", Some(key(5).as_bytes())),
        "as of the block before"
    );

    for path in ["", "/history", "/state", "/state/raw", "/state/raw?proof=true"] {
        ledger.found(&format!("/v1/contracts/keeper{path}")).await;
    }

    // The transactions that wrote the key, and the one that removed it.
    let history = ledger.found(&format!("{path}/history?limit=4")).await;
    assert_eq!(
        (history["changes"].as_array().unwrap().len(), &history["next"]),
        (4, &json!("5.0"))
    );
    assert_eq!(history["changes"][1]["operation"]["invoke"]["arguments"], json!("k/2"));
    let rest = ledger.found(&format!("{path}/history?limit=4&after=5.0")).await;
    let rest = rest["changes"].as_array().unwrap();
    assert_eq!(
        (rest.len(), &rest[1]["id"], &rest[1]["author"]),
        (2, &json!(dropped), &json!(identity(TRADER)))
    );
    assert_eq!(
        (&rest[0]["text"], &rest[1]["removed"]),
        (&json!(key(5)), &json!(true)),
        "and what it was after each"
    );
    let twice = ["a", "b"].map(|text| (TRADER, invoke("keep", json!(text))));
    ledger.commit(twice.into());
    let first = ledger.found(&format!("{path}/history?limit=1&after=8.0")).await;
    let second = ledger.found(&format!("{path}/history?limit=1&after=9.0")).await;
    assert_eq!(
        (&first["changes"][0]["text"], &first["next"]),
        (&json!(null), &json!("9.0")),
        "another followed"
    );
    assert_eq!((&second["changes"][0]["text"], &second["next"]), (&json!("\"b\""), &json!(null)));
    let history = ledger.found("/v1/contracts/keeper/state/raw/history").await;
    assert_eq!(
        (&history["changes"][0]["id"], &history["changes"][0]["height"]),
        (&json!(raw), &json!(7))
    );
    refused(&ledger.get("/v1/contracts/keeper/state/never/history").await, 404, "not-found");
    assert!(verify(&ledger.reader).is_ok());
}

#[actix_web::test]
async fn a_query_answers_and_a_simulation_tells_and_neither_leaves_anything() {
    let mut ledger = Ledger::with_keeper();
    ledger.call("keep", json!([1]));
    let root = ledger.reader.head().state_root;
    let last = ledger.ask(ELSEWHERE, "query/last", "").await;
    assert_eq!(last.status, 200, "{}", last.text);
    assert_eq!((&last.json()["result"], &last.json()["height"]), (&json!("[1]"), &json!(2)));
    let who = ledger.ask(ELSEWHERE, "query/who", "null").await.json()["result"]
        .as_str()
        .unwrap()
        .to_owned();
    let who: Value = serde_json::from_str(&who).unwrap();
    assert_eq!((&who["identity"], &who["endorsers"]), (&json!(ELSEWHERE), &json!([])));
    for (function, reason) in [
        ("keep", "a query writes nothing and emits no events"),
        ("drop", "a query writes nothing and emits no events"),
        ("trap", "it trapped: unreachable code, as a panic reaches"),
        ("spin", "its fuel is used up"),
    ] {
        let failed = ledger.ask(TRADER, &format!("query/{function}"), "1").await;
        refused(&failed, 422, "contract-failed");
        assert_eq!(failed.json()["detail"], reason);
        assert!(failed.json()["fuel"].as_u64().unwrap() > 0);
    }
    refused(&ledger.ask(TRADER, "query/none", "").await, 422, "unknown-function");
    refused(&ledger.ask(TRADER, "query/last", "{").await, 400, "bad-request");
    refused(&ledger.ask(TRADER, "query/last", "99999999999999999999").await, 400, "bad-request");

    let simulated = ledger.ask(TRADER, "simulate/keep", "{\"b\": 2, \"a\": 1}").await.json();
    let text = r#"{"a":1,"b":2}"#;
    let fuel = simulated["fuel"].as_u64().unwrap();
    let result = json!({
        "status": "returned",
        "result": text,
        "events": [{"name": "kept", "data": text}],
        "fuel": fuel,
    });
    let writes = json!([{"key": "last", "text": text}, {"key": text, "text": text}]);
    assert_eq!(
        simulated,
        json!({"height": 2, "result": result, "fuel": fuel, "writes": writes, "refusal": null})
    );
    let drops = ledger.ask(TRADER, "simulate/drop", "").await.json();
    assert_eq!(drops["writes"], json!([{"key": "last", "removed": true}]));
    let spent = ledger.ask(TRADER, "simulate/spin?fuel=50000", "").await.json();
    assert_eq!(spent["result"], json!({"status": "failed", "reason": "its fuel is used up"}));
    assert_eq!(spent["errors"][0]["code"], "out-of-fuel");
    assert_eq!((&spent["fuel"], &spent["writes"]), (&json!(50_000), &json!([])));
    let who = ledger.ask(TRADER, &format!("simulate/who?endorsers={ADMIN2}"), "").await.json();
    assert!(who["result"]["result"].as_str().unwrap().contains(ADMIN2), "{who}");
    refused(&ledger.ask(TRADER, "simulate/who?endorsers=x", "").await, 400, "bad-request");
    refused(
        &ledger.ask(TRADER, &format!("simulate/who?fuel={}", MAX_FUEL + 1), "").await,
        400,
        "bad-request",
    );
    refused(&ledger.ask(ELSEWHERE, "simulate/keep", "1").await, 403, "not-an-invoker");
    refused(&ledger.ask(TRADER, "simulate/migrate", "1").await, 422, "unknown-function");

    // A signed transaction is simulated with the rights of its signers.
    let signed = codec::encode(&ledger.signed(TRADER, invoke("keep", json!(7))));
    let path = "/v1/transactions?simulate=true";
    let at = |answer: &Answer| answer.json()["detail"].as_str().unwrap_or_default().to_owned();
    let late = ledger.node.call(ADMIN2, Method::POST, path, "application/cbor", signed).await;
    assert!(at(&late).contains("expired"), "the ledger's clock is not the node's: {}", late.text);
    let body = Body { operation: invoke("keep", json!(7)), ..ledger.node.network.body(TRADER, 70) };
    let signed = codec::encode(&SignedTransaction::sign(&body, &key_of(TRADER)));
    let simulated =
        ledger.node.call(ADMIN2, Method::POST, path, "application/cbor", signed.clone()).await;
    assert_eq!(simulated.json()["result"]["result"], "7", "{}", simulated.text);
    let mut broken = signed;
    let last = broken.len() - 1;
    broken[last] ^= 1;
    refused(
        &ledger.node.call(ADMIN2, Method::POST, path, "application/cbor", broken).await,
        422,
        "bad-signature",
    );
    let record = codec::encode(&ledger.node.network.signed(TRADER, 71));
    refused(
        &ledger.node.call(TRADER, Method::POST, path, "application/cbor", record).await,
        400,
        "bad-request",
    );
    let waits = "/v1/transactions?simulate=true&wait=committed";
    refused(
        &ledger.node.call(TRADER, Method::POST, waits, "application/cbor", "").await,
        400,
        "bad-request",
    );

    ledger.commit(vec![]);
    assert_eq!(ledger.reader.head().state_root, root, "nothing of all this stays");
    let disable = Disable { name: "keeper".parse().unwrap() };
    ledger.commit(vec![(ADMIN, Operation::Contract(ContractChange::Disable(disable).into()))]);
    refused(&ledger.ask(TRADER, "query/last", "").await, 409, "contract-not-active");
    refused(&ledger.ask(TRADER, "simulate/keep", "1").await, 409, "contract-not-active");
    let other =
        ledger.node.call(TRADER, Method::POST, "/v1/contracts/other/query/last", "", "").await;
    refused(&other, 404, "not-found");
}

#[actix_web::test]
async fn block_tells_which_of_its_changes_failed() {
    let mut ledger = Ledger::with_keeper();
    let promote = || {
        let user = json!({"name": "trader", "organisation": "Org01"});
        let change = json!({
            "change_user": {"user": user, "revision": 0, "roles": ["submitter", "auditor"]},
        });
        (ADMIN, Operation::Change(Box::new(serde_json::from_value(change).unwrap())))
    };
    ledger.commit(vec![
        promote(),
        promote(),
        (TRADER, Operation::records(vec![Content::from_json(&json!(1))])),
    ]);
    let block = ledger.found("/v1/blocks/2").await;
    let results = [0, 1, 2].map(|at| block["content"][at]["result"]["status"].clone());
    assert_eq!(results, [json!("ok"), json!("failed"), json!(null)], "{block}");
}

#[actix_web::test]
async fn what_came_of_a_call_is_told_of_the_transaction_and_in_its_block() {
    let mut ledger = Ledger::with_keeper();
    let calls = [("keep", json!("x")), ("trap", json!(null)), ("whisper", json!(null))];
    let ids = ledger.commit(
        calls
            .into_iter()
            .map(|(function, arguments)| (TRADER, invoke(function, arguments)))
            .collect(),
    );
    let block = ledger.found("/v1/blocks/2").await;
    for (at, id) in ids.iter().enumerate() {
        let found = ledger.found(&format!("/v1/transactions/{id}")).await;
        assert_eq!(
            (&found["status"], &found["result"]),
            (&json!("committed"), &block["content"][at]["result"])
        );
    }
    let results: Vec<&Value> = (0..3).map(|at| &block["content"][at]["result"]).collect();
    assert_eq!(
        (&results[0]["status"], &results[0]["result"]),
        (&json!("returned"), &json!("\"x\""))
    );
    assert_eq!(results[0]["events"], json!([{"name": "kept", "data": "\"x\""}]));
    assert_eq!(results[1]["status"], "failed");
    let reason = results[1]["reason"].as_str().unwrap();
    assert!(
        reason.starts_with(
            "contract 'keeper': it trapped: unreachable code, as a panic reaches (fuel used: "
        ),
        "{reason}"
    );
    assert_eq!(results[2]["events"], json!([{"name": "quiet", "data": "kept"}]));
    assert!(verify(&ledger.reader).is_ok(), "also of what emitted and did not write");
}

/// A contract with the largest possible result. Each of its characters needs six in JSON.
const LOUD: &str = r#"(module
    (import "minidlt_v1" "output" (func $output (param i32 i32)))
    (memory (export "memory") 1)
    (func (export "shout") (call $output (i32.const 0) (i32.const 32768))))"#;

/// Short calls with long results. Each result is shown once, and counts towards the size of a page.
#[actix_web::test]
#[ignore = "ci"]
async fn results_count_in_pages_and_are_told_once() {
    const CALLS: usize = 100;
    let mut ledger = Ledger::start();
    let deploy = Deploy {
        name: "loud".parse().unwrap(),
        version: "1".parse().unwrap(),
        module: wat::parse_str(LOUD).unwrap().into(),
        policy: Policy::Any {
            any: vec![leaf(Role::Admin, "Org01"), leaf(Role::Submitter, "Org01")],
        },
        invokers: Some(leaf(Role::Submitter, "Org01")),
        in_force: false,
    };
    ledger.commit(vec![(ADMIN, Operation::Contract(ContractChange::Deploy(deploy).into()))]);
    let shout = || {
        let contract = "loud".parse().unwrap();
        let function = "shout".parse().unwrap();
        (
            TRADER,
            Operation::Invoke(
                Invoke { contract, function, arguments: None, fuel: 4_000_000, needs: None }.into(),
            ),
        )
    };
    ledger.commit((0..CALLS).map(|_| shout()).collect());
    let result_chars = 6 * MAX_OUTPUT_BYTES;

    let mut found = 0;
    let mut pages = 0;
    let mut after = String::new();
    loop {
        let path = format!("/v1/transactions?operation=invoke&limit=100{after}");
        let page = ledger.get(&path).await;
        assert!(page.text.len() < PAGE_BYTES + 2 * result_chars, "{} bytes", page.text.len());
        let page = page.json();
        found += page["transactions"].as_array().unwrap().len();
        pages += 1;
        match page["next"].as_str() {
            Some(next) => after = format!("&after={next}"),
            None => break,
        }
    }
    assert_eq!((found, pages), (CALLS, 3));

    let blocks = ledger.get("/v1/blocks?from=1&results=true").await;
    assert!(blocks.text.len() < CALLS * (result_chars + 1_000), "{} bytes", blocks.text.len());
    let blocks = blocks.json();
    assert_eq!(blocks["blocks"][0]["content"][0]["result"], json!({"status": "ok"}));
    assert_eq!(
        blocks["blocks"][1]["content"][99]["result"]["result"].as_str().unwrap().len(),
        MAX_OUTPUT_BYTES
    );
}

#[actix_web::test]
async fn events_come_once_each_replayed_and_live_filtered_and_with_where_to_resume() {
    let mut ledger = Ledger::with_keeper();
    // More calls than are searched in one turn, in a single block and over many.
    ledger.commit((0..130).map(|n| (TRADER, invoke("keep", json!(n)))).collect());
    for n in 0..120 {
        ledger
            .commit(vec![(TRADER, invoke(if n % 40 == 0 { "whisper" } else { "keep" }, json!(n)))]);
    }
    ledger.commit(vec![]);
    let mut all = try_watch(&ledger.node, "?contract=keeper&from=0").await.unwrap();
    let first = block(&mut all).await;
    assert_eq!((&first["height"], first["events"].as_array().unwrap().len()), (&json!(2), 130));
    let event = &first["events"][129];
    assert_eq!(
        (&event["position"], &event["name"], &event["data"]),
        (&json!(129), &json!("kept"), &json!("129"))
    );
    assert_eq!(event["author"], json!(identity(TRADER)));
    for height in 3..=122 {
        let frame = block(&mut all).await;
        assert_eq!(
            (&frame["height"], frame["events"].as_array().unwrap().len()),
            (&json!(height), 1)
        );
    }
    // Then a frame tells how far the stream has come. New blocks follow.
    assert_eq!(block(&mut all).await, json!({"height": 123, "contract": "keeper", "events": []}));
    let mut quiet = try_watch(&ledger.node, "?contract=keeper&event=quiet&from=4").await.unwrap();
    for height in [43, 83] {
        assert_eq!(block(&mut quiet).await["height"], json!(height));
    }
    assert_eq!(block(&mut quiet).await["height"], json!(123));
    let mut live = try_watch(&ledger.node, "?contract=keeper").await.unwrap();
    assert_eq!(block(&mut live).await, json!({"height": 123, "contract": "keeper", "events": []}));
    let mut other = try_watch(&ledger.node, "?contract=other&from=1").await.unwrap();
    assert_eq!(block(&mut other).await, json!({"height": 123, "contract": "other", "events": []}));

    ledger.call("keep", json!("live"));
    ledger.call("trap", json!(null));
    let id = ledger.call("whisper", json!(null));
    for socket in [&mut all, &mut live] {
        assert_eq!(block(socket).await["events"][0]["data"], "\"live\"");
        assert_eq!(block(socket).await["height"], 126, "a call that failed emitted nothing");
    }
    let frame = block(&mut quiet).await;
    assert_eq!((&frame["height"], &frame["events"][0]["transaction"]), (&json!(126), &json!(id)));
    assert_eq!(
        frame["created"],
        json!(ledger.reader.block(Height::new(126)).unwrap().unwrap().header.created)
    );
    for wrong in ["?event=kept", "?contract=keeper&view=ids", "?contract=a%20b"] {
        refused(&ledger.get(&format!("/v1/events{wrong}")).await, 400, "bad-request");
    }
}

#[actix_web::test]
async fn a_change_and_a_call_are_prepared_from_json_or_refused_by_name() {
    let ledger = Ledger::with_keeper();
    let prepare = async |who: &str, asked: Value| {
        let path = "/v1/transactions/prepare";
        ledger.node.call(who, Method::POST, path, "application/json", asked.to_string()).await
    };
    let deploy = |name: &str, module: &[u8]| {
        let policy = json!({"organisation": "Org02", "role": "admin"});
        let fields = json!({
            "name": name,
            "version": "1",
            "module": STANDARD.encode(module),
            "policy": policy,
        });
        json!({"contract": {"deploy": fields}})
    };
    let prepared = prepare(ADMIN, deploy("other", module().as_slice())).await;
    assert_eq!(prepared.status, 200, "its approval is another's: {}", prepared.text);
    refused(&prepare(ADMIN, deploy("keeper", module().as_slice())).await, 409, "already-there");
    refused(&prepare(ADMIN, deploy("other", b"\0asm\x01\0\0\0")).await, 422, "bad-module");
    refused(&prepare(TRADER, deploy("other", module().as_slice())).await, 403, "role-missing");
    let call = |function: &str| {
        json!({
            "invoke": {"contract": "keeper", "function": function, "arguments": [0.5]},
        })
    };
    let prepared = prepare(TRADER, call("keep")).await;
    assert_eq!(prepared.status, 200, "{}", prepared.text);
    let body = STANDARD.decode(prepared.json()["body"].as_str().unwrap()).unwrap();
    let body: Body = codec::decode_canonical(&body, 1 << 20).unwrap();
    let Operation::Invoke(invoke) = &body.operation else { panic!("{body:?}") };
    assert_eq!(
        (invoke.fuel, &invoke.arguments),
        (1_000_000, &Some(Content::from_json(&json!([0.5])))),
        "as is usual"
    );
    // The signed body names who else must sign. That these signatures are still missing is no
    // reason to refuse it.
    let mut needing = call("keep");
    needing["invoke"]["needs"] = json!({"organisation": "Org02", "role": "peer"});
    let prepared = prepare(TRADER, needing.clone()).await;
    assert_eq!(prepared.status, 200, "{}", prepared.text);
    let body = STANDARD.decode(prepared.json()["body"].as_str().unwrap()).unwrap();
    let body: Body = codec::decode_canonical(&body, 1 << 20).unwrap();
    let Operation::Invoke(invoke) = &body.operation else { panic!("{body:?}") };
    assert_eq!(invoke.needs, Some(leaf(NodeRole::Peer, "Org02")));
    needing["invoke"]["needs"] = json!({"any": []});
    refused(&prepare(TRADER, needing).await, 400, "malformed-transaction");
    refused(&prepare(TRADER, call("none")).await, 422, "unknown-function");
    refused(&prepare(ADMIN2, call("keep")).await, 403, "not-an-invoker");
    for wrong in [
        json!({"invoke": {"contract": "keeper"}}),
        json!({"contract": {"destroy": {}}}),
        json!({"invoke": {}, "change": {}}),
        json!({
            "contract": {
                "deploy": {
                    "name": "a",
                    "version": "1",
                    "module": "?",
                    "policy": {"majority": "admin"},
                },
            },
        }),
    ] {
        refused(&prepare(ADMIN, wrong).await, 400, "bad-request");
    }
}
