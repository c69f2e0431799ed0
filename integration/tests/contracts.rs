//! Runs the example contracts, built for WebAssembly with their own build script, in the engine of
//! the nodes. Every call must have the same result as on the SDK's test ledger, which the
//! contracts' own tests use.
//!
//! With `--nocapture` it prints the cost of the calls.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    process::Command,
    sync::Arc,
    time::{Duration, Instant},
};

use minidlt_contract::{
    fake::limits,
    json::{Json, ToJson, read},
    prelude::{Amount, Ledger, RecordId, Signers, TransactionId},
};
use minidlt_integration::{
    contracts::{build, built},
    figures::Aim,
    root, run,
};
use minidlt_protocol::{
    codec,
    contract::{
        self, Call, CallOutput, CallResult, CompiledModule, Context, Effort, Engine, ModuleBytes,
        Overlay,
    },
    crypto::SecretKey,
    keyed::{self, Moment, Revision},
    state::{CommittedTransaction, Entry, RecordReader, StateError, StateReader, Table, Writes},
    transaction::{Body, Content, Operation, SignedTransaction, TransactionBytes, id_of},
    types::{Hash, Height, Name, Timestamp},
};
use serde_json::{Value, json};

/// The fuel that a client declares by default.
const FUEL: u64 = contract::DEFAULT_FUEL;
/// Microseconds for one settlement, without the check of its signatures.
const SETTLEMENT_MICROS: Aim = Aim::AtMost(50.0);

/// Returns the built module of an example.
fn module(name: &str) -> Vec<u8> {
    fs::read(built().join(format!("{name}.wasm"))).expect("it was built")
}

fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

/// A state that holds only records. The contract's own state is in the writes of the block.
#[derive(Default, Clone)]
struct Records(BTreeMap<Hash, CommittedTransaction>);

impl StateReader for Records {
    fn get(&self, _: Table, _: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        Ok(None)
    }

    fn range(&self, _: Table, _: &[u8], _: &[u8], _: usize) -> Result<Vec<Entry>, StateError> {
        Ok(vec![])
    }
}

impl RecordReader for Records {
    fn id_with_prefix(&self, prefix: &[u8]) -> Result<Option<Hash>, StateError> {
        Ok(self.0.keys().find(|id| id.as_bytes().starts_with(prefix)).copied())
    }

    fn committed(&self, id: &Hash) -> Result<Option<CommittedTransaction>, StateError> {
        Ok(self.0.get(id).cloned())
    }
}

/// A compiled contract.
struct CompiledContract {
    name: Name,
    engine: Engine,
    compiled: Arc<CompiledModule>,
}

impl CompiledContract {
    fn new(contract: &str, module: &[u8], effort: Effort) -> Self {
        let engine = Engine::new(effort);
        let hash = ModuleBytes::from(module.to_vec()).hash();
        let compiled = engine.check(hash, module).expect("the machine has what compiling takes");
        compiled.check().expect("it is accepted and compiles");
        Self { name: name(contract), engine, compiled }
    }

    fn run(
        &self,
        function: &str,
        context: &Context,
        records: &Arc<Records>,
        state: Writes,
    ) -> (CallResult, Duration) {
        let overlay = Overlay { block: state, ..Overlay::new(records.clone(), 0) };
        let contract = self.name.clone();
        let function = name(function);
        let call = Call { contract, function, context: context.clone(), fuel: FUEL, overlay };
        let started = Instant::now();
        let ended = self.engine.run(&self.compiled, call).expect("the state can be read");
        (ended, started.elapsed())
    }
}

/// A contract on both ledgers: natively on the SDK's test ledger (`native`), and in the engine with
/// and without optimisation (`fast`, `plain`).
struct Both {
    native: Ledger,
    fast: CompiledContract,
    plain: CompiledContract,
    state: Writes,
    records: Arc<Records>,
    /// Fuel and time of each successful invocation, by function.
    taken: BTreeMap<String, Vec<(u64, Duration)>>,
}

impl Both {
    fn new(contract: &str, native: Ledger) -> Self {
        let module = module(contract);
        println!("{contract}: {} bytes", module.len());
        Self {
            native,
            fast: CompiledContract::new(contract, &module, Effort::Speed),
            plain: CompiledContract::new(contract, &module, Effort::None),
            state: Writes::new(),
            records: Arc::default(),
            taken: BTreeMap::new(),
        }
    }

    /// Calls a function on both ledgers and checks that the results are equal. Returns the result.
    #[track_caller]
    fn call(
        &mut self,
        may_write: bool,
        by: &Signers,
        function: &str,
        arguments: &str,
    ) -> Result<String, String> {
        let native = if may_write {
            self.native.invoke(by, function, arguments)
        } else {
            self.native.query(by, function, arguments)
        };
        let height = self.native.height();
        let context = Context {
            input: serde_json::from_str::<Value>(arguments).expect("JSON").to_string().into(),
            caller: by.to_json().write().into(),
            transaction: Hash::ZERO,
            height: Height::new(height),
            time: Timestamp::from_millis(self.native.time()),
            head: Moment::LATEST,
            may_write,
        };
        let (fast, _) = self.fast.run(function, &context, &self.records, self.state.clone());
        // Nodes compile without optimisation, so this run is the one that is timed.
        let (ended, time) =
            self.plain.run(function, &context, &self.records, std::mem::take(&mut self.state));
        assert_eq!(
            (&fast.outcome, &fast.overlay.own, fast.fuel),
            (&ended.outcome, &ended.overlay.own, ended.fuel),
            "two engines"
        );
        self.state = ended.overlay.block;
        match (&native, &ended.outcome) {
            (Ok(native), Ok(CallOutput { result, events, .. })) => {
                assert_eq!(native.result, *result, "{function} {arguments}");
                let of_native =
                    native.events.iter().map(|event| (event.name.as_str(), event.data.as_str()));
                let of_engine =
                    events.iter().map(|event| (event.name.as_str(), event.data.as_str()));
                assert!(of_native.eq(of_engine), "{function} {arguments}: {events:?}");
            }
            (Err(reason), Err(stop)) => {
                assert_eq!(*reason, stop.to_string(), "{function} {arguments}")
            }
            (native, engine) => {
                panic!("{function} {arguments}: natively {native:?}, in the engine {engine:?}")
            }
        }
        if native.is_ok() && may_write {
            self.state.extend(ended.overlay.own);
            self.taken.entry(function.to_owned()).or_default().push((ended.fuel, time));
        }
        assert_eq!(self.native.state(), self.written(), "{function} {arguments}");
        native.map(|native| native.result)
    }

    /// Returns the contract's state in the engine, as text.
    fn written(&self) -> BTreeMap<String, String> {
        let prefix = contract::prefix(&self.fast.name);
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let entry = |(key, value): (&Vec<u8>, &Option<Vec<u8>>)| {
            Some((text(key.strip_prefix(prefix.as_slice())?), text(value.as_ref()?)))
        };
        self.state.iter().filter_map(entry).collect()
    }

    fn record(&mut self, author: &str, contents: &[Value]) {
        let as_text = |content: &Value| Json::read(&content.to_string()).expect("JSON");
        let (id, transaction) = recorded(author, contents);
        let native = contents.iter().map(as_text).collect();
        self.native.record_as(TransactionId(*id.as_bytes()), author, None, native);
        let created = Timestamp::from_millis(self.native.time());
        let committed = CommittedTransaction {
            height: Height::new(self.native.height()),
            position: 0,
            created,
            transaction,
            is_ok: true,
        };
        Arc::make_mut(&mut self.records).0.insert(id, committed);
    }

    /// Makes the next revision of an invoice of Org01 on both ledgers, or cancels it. Each names
    /// itself.
    fn revise(&mut self, number: &str, amount: Option<u64>) {
        let author = "ada@Org01";
        let id = RecordId::new("invoice", number, "Org01");
        let content = amount
            .map(|amount| json!({"number": number, "amount": amount, "note": "é".repeat(700)}));
        match &content {
            Some(content) => {
                self.native.revise(author, &id, &content.to_string(), std::slice::from_ref(&id))
            }
            None => self.native.cancel(author, &id),
        }
        let id = keyed::RecordId {
            record_type: name("invoice"),
            key: number.into(),
            owner: Some(name("Org01")),
        };
        let current = self
            .state
            .get(&id.state_key())
            .and_then(|bytes| Revision::decode(bytes.as_ref()?).ok());
        let mut transaction = [0; 32];
        transaction[24..].copy_from_slice(&self.native.height().to_be_bytes());
        let next = Revision {
            revision: current.as_ref().map_or(1, |current| current.revision + 1),
            owner: name("Org01"),
            cancelled: content.is_none(),
            content: content
                .as_ref()
                .map(Content::from_json)
                .or(current.map(|one| one.content))
                .expect("a content"),
            links: vec![id.clone()],
            documents: vec![],
            author: author.parse().expect("an identity"),
            transaction: Hash::from_bytes(transaction),
            height: Height::new(self.native.height()),
            created: Timestamp::from_millis(self.native.time()),
            previous: None,
            consent: None,
        };
        self.state.insert(id.state_key(), Some(codec::encode(&next)));
    }

    /// Runs a scenario file, as the contract's own test does. The file contains the expected
    /// results.
    fn play(&mut self, scenario: &str) {
        let scenario = with_real_ids(scenario);
        for step in scenario["steps"].as_array().expect("steps") {
            let by: Vec<&str> =
                step["by"].as_array().expect("signers").iter().filter_map(Value::as_str).collect();
            if let Some(record) = step.get("record") {
                self.record(by[0], record["contents"].as_array().expect("contents"));
                continue;
            }
            let signers =
                by.iter().skip(1).fold(Signers::of(by[0]), |signers, by| signers.endorsed_by(by));
            let (function, may_write) = match (step.get("invoke"), step.get("query")) {
                (Some(function), _) => (function, true),
                (_, function) => (function.expect("a function"), false),
            };
            let outcome = self.call(
                may_write,
                &signers,
                function.as_str().expect("a name"),
                &step["arguments"].to_string(),
            );
            let expected = step.get("fails").and_then(Value::as_str);
            assert_eq!(outcome.err().as_deref(), expected, "{}", step["about"]);
        }
        let state: BTreeMap<String, String> =
            serde_json::from_value(scenario["state"].clone()).expect("a state");
        assert_eq!(self.written(), state);
    }

    fn print_taken(&self) {
        for (function, taken) in &self.taken {
            let fuel = median(taken.iter().map(|one| one.0));
            let time = median(taken.iter().map(|one| one.1));
            println!(
                "{}.{function}: {} calls, median {fuel} fuel, {time:?}",
                self.fast.name,
                taken.len()
            );
        }
    }
}

/// Returns a transaction with these records, and its id.
fn recorded(author: &str, contents: &[Value]) -> (Hash, TransactionBytes) {
    let created = Timestamp::from_millis(0);
    let body = Body {
        network: Hash::ZERO,
        author: author.parse().expect("an identity"),
        created,
        expires: created.plus_millis(60_000),
        nonce: 0,
        operation: Operation::records(contents.iter().map(Content::from_json).collect()),
    };
    let signed = SignedTransaction::sign(&body, &SecretKey::from_bytes(&[7; 32]).expect("a key"));
    (id_of(&Hash::ZERO, &signed.body), (&signed).into())
}

/// Replaces the ids of records in a scenario. The test ledger accepts any id, but the engine finds
/// a record only under the real id of its transaction.
fn with_real_ids(scenario: &str) -> Value {
    let read = |text: &str| serde_json::from_str::<Value>(text).expect("JSON");
    let mut text = scenario.to_owned();
    for step in read(scenario)["steps"].as_array().expect("steps") {
        let Some(record) = step.get("record") else { continue };
        let author = step["by"][0].as_str().expect("an author");
        let (id, _) = recorded(author, record["contents"].as_array().expect("contents"));
        text = text.replace(record["id"].as_str().expect("an id"), &id.to_string());
    }
    read(&text)
}

fn median<T: Ord + Copy>(all: impl Iterator<Item = T>) -> T {
    let mut all: Vec<T> = all.collect();
    all.sort_unstable();
    all[all.len() / 2]
}

#[test]
#[ignore = "full"]
fn contract_modules_are_accepted_and_export_their_functions() {
    let natively = |functions: &[minidlt_contract::Function]| {
        functions.iter().map(|(of, _)| name(of)).collect()
    };
    let board = ["latest", "pin"].map(name).into();
    let expected: [(&str, BTreeSet<Name>); 4] = [
        ("settlement", natively(settlement::FUNCTIONS)),
        ("registry", natively(registry::FUNCTIONS)),
        ("pledge", natively(pledge::FUNCTIONS)),
        ("board", board),
    ];
    for (of, functions) in expected {
        let accepted = contract::accept(&module(of)).expect("it is accepted");
        assert_eq!(accepted.functions, functions, "{of}");
        assert_eq!(
            accepted.since == minidlt_protocol::types::RulesVersion::FIRST,
            of != "pledge",
            "the SDK imports only what {of} uses"
        );
        println!("{of}: {} bytes, {} pages of memory", module(of).len(), accepted.pages);
    }
}

#[test]
#[ignore = "full"]
fn contract_build_is_reproducible_in_any_directory() {
    let root = root();
    let elsewhere = tempfile::tempdir().expect("a directory");
    let parts = ["protocol/sdk", "integration/contracts", "node/setup.sh"];
    run(Command::new("cp")
        .args(["-r", "--parents"])
        .args(parts)
        .arg(elsewhere.path())
        .current_dir(root));
    let built =
        build(&elsewhere.path().join("integration/contracts"), &elsewhere.path().join("built"));
    for of in ["settlement", "registry", "board"] {
        let bytes = fs::read(built.join(format!("{of}.wasm"))).expect("it was built");
        assert!(bytes == module(of), "{of}");
    }
}

#[test]
#[ignore = "full"]
fn contract_scenarios_have_the_same_results_in_the_engine() {
    let mut settlement = Both::new("settlement", Ledger::new(settlement::FUNCTIONS));
    settlement.play(include_str!("../contracts/settlement/tests/scenario.json"));
    settlement.print_taken();
    let mut registry = Both::new("registry", Ledger::new(registry::FUNCTIONS));
    registry.play(include_str!("../contracts/registry/tests/scenario.json"));
    registry.print_taken();
}

#[test]
#[ignore = "full"]
fn contract_reads_records_by_their_keys() {
    let mut both = Both::new("pledge", Ledger::new(pledge::FUNCTIONS));
    let invoice = |key: &str, owner: &str| json!({"type": "invoice", "key": key, "owner": owner});
    let pledge = |both: &mut Both, by, record: Value| {
        both.call(
            true,
            &Signers::of(by),
            "pledge",
            &json!({"record": record, "lender": "Bank"}).to_string(),
        )
        .err()
    };
    for (number, amount) in [("I-1", Some(100)), ("I-2", Some(200)), ("I-2", None)] {
        both.revise(number, amount);
    }
    for (by, record, reason) in [
        ("bo@Org02", invoice("I-1", "Org01"), Some("only Org01 can pledge it")),
        ("bo@Org02", invoice("I-1", "Org02"), Some("there is no such record")),
        ("ada@Org01", invoice("I-1", ""), Some("there is no such record")),
        (
            "ada@Org01",
            invoice(&"I".repeat(201), "Org01"),
            Some("a record's key of more than 200 bytes"),
        ),
        ("ada@Org01", invoice("I-2", "Org01"), Some("it is cancelled")),
        ("ada@Org01", invoice("I-1", "Org01"), None),
        ("ada@Org01", invoice("I-1", "Org01"), Some("it is pledged already")),
    ] {
        assert_eq!(pledge(&mut both, by, record).as_deref(), reason);
    }
    both.revise("I-1", Some(90));
    let found =
        both.call(false, &Signers::of("bo@Org02"), "find", &invoice("I-1", "Org01").to_string());
    let found: Value = serde_json::from_str(&found.expect("it is there")).expect("JSON");
    assert_eq!(found["pledge"], json!({"lender": "Bank", "revision": 1}));
    assert_eq!(
        (&found["current"]["revision"], &found["current"]["content"]["amount"]),
        (&json!(2), &json!(90))
    );
    both.print_taken();
}

#[test]
#[ignore = "full"]
fn contract_arguments_of_any_kind_have_equal_results() {
    let mut both = Both::new("settlement", Ledger::new(settlement::FUNCTIONS));
    let ada = Signers::of("ada@Org01");
    let long = "x".repeat(3000);
    // JSON with the deepest nesting that the SDK reads, which is deeper than the ledger accepts.
    // Reading it must stay within the limit on the depth of a module's calls.
    let nested = |depth| (1..depth).fold(json!([]), |within, _| json!([within]));
    let objects = |depth| (1..depth).fold(json!({}), |within, _| json!({"a": within}));
    // A record is parsed as a whole, even if the contract uses only some of its fields.
    let (id, _) = recorded("ada@Org01", &[objects(30)]);
    both.record("ada@Org01", &[objects(30)]);
    let odd = [
        json!(null),
        json!(true),
        json!(-1),
        json!(0.1),
        json!(1e300),
        json!(u64::MAX),
        json!(""),
        json!("Org01"),
        json!("\u{0}\"\\\n🦀"),
        json!([]),
        nested(41),
        json!({}),
        json!({"party": "P"}),
        json!({"party": long}),
        json!({"seller": long, "reference": long}),
        json!({"party": "P", "organisation": "Org01"}),
        json!({"party": "P", "cash": 1e-7}),
        json!({"party": "P", "cash": "1e40"}),
        json!({"transaction": "00", "content": 1}),
        json!({"reference": "R", "trade": nested(40)}),
        objects(41),
        json!({"reference": "R", "trade": {"x": objects(39)}}),
        json!({"transaction": id.to_string(), "content": 0}),
    ];
    let functions: Vec<&str> = settlement::FUNCTIONS.iter().map(|(of, _)| *of).collect();
    let mut reasons = BTreeSet::new();
    for arguments in &odd {
        for function in functions.iter().chain(["nothing"].iter()) {
            for may_write in [false, true] {
                reasons.extend(both.call(may_write, &ada, function, &arguments.to_string()).err());
            }
        }
    }
    assert!(reasons.len() > 15, "{reasons:#?}");
}

#[test]
#[ignore = "full"]
fn contract_settles_each_sample_trade_in_microseconds() {
    let trades = include_str!("../../node/samples/trades.csv");
    let field = |line: &str, at: usize| line.split(',').nth(at).expect("a field").to_owned();
    let lines: Vec<&str> = trades.lines().skip(1).collect();
    let parties: BTreeSet<String> =
        lines.iter().flat_map(|line| [field(line, 4), field(line, 5)]).collect();
    let isins: BTreeSet<String> = lines.iter().map(|line| field(line, 1)).collect();
    let mut both = Both::new("settlement", Ledger::new(settlement::FUNCTIONS));
    let custodian =
        Signers::of("agent@Org03").endorsed_by("trader@Org01").endorsed_by("trader@Org02");
    both.call(true, &custodian, "open", r#""Org03""#).expect("it opens");
    for (party, organisation) in parties.iter().zip(["Org01", "Org02"].iter().cycle()) {
        let account = json!({"party": party, "organisation": organisation});
        both.call(true, &custodian, "enrol", &account.to_string()).expect("an account");
        for isin in &isins {
            let deposit =
                json!({"party": party, "cash": "1000000000", "ISIN": isin, "volume": 10_000_000});
            both.call(true, &custodian, "deposit", &deposit.to_string()).expect("a deposit");
        }
    }
    let signers = Signers::of("trader@Org01").endorsed_by("trader@Org02");
    let mut cash = 0;
    for (at, line) in lines.iter().enumerate() {
        let number = |at| serde_json::from_str::<Value>(&field(line, at)).expect("a number");
        let trade = json!({
            "date": field(line, 0), "ISIN": field(line, 1), "price": number(2), "volume": number(3),
            "seller": field(line, 4), "buyer": field(line, 5),
        });
        let settle = json!({"reference": format!("T-{at}"), "trade": trade});
        let paid = both.call(true, &signers, "settle", &settle.to_string()).expect("it settles");
        cash += read::<Amount<2>>(&paid).expect("an amount").units();
    }
    println!("{} trades, {} paid", lines.len(), Amount::<2>::from_units(cash));
    both.print_taken();
    let median = median(both.taken["settle"].iter().map(|(_, time)| *time));
    SETTLEMENT_MICROS.report("executing a settlement in memory, us", median.as_secs_f64() * 1e6);
}

#[test]
#[ignore = "full"]
fn contract_in_c_stores_and_returns_notices() {
    let board = CompiledContract::new("board", &module("board"), Effort::None);
    let context = |input: &str, may_write| Context {
        input: input.into(),
        caller: r#"{"identity":"ada@Org01"}"#.into(),
        transaction: Hash::ZERO,
        height: Height::new(2),
        time: Timestamp::from_millis(2),
        head: Moment::LATEST,
        may_write,
    };
    let call = |function, input: &str, may_write, state: &Writes| {
        board.run(function, &context(input, may_write), &Arc::default(), state.clone()).0
    };
    let none = Writes::new();
    let reason = |ended: CallResult| ended.outcome.expect_err("it fails").to_string();
    assert_eq!(reason(call("latest", "null", false, &none)), "nothing was pinned yet");
    assert_eq!(
        reason(call("pin", &format!("\"{}\"", "x".repeat(1023)), true, &none)),
        "a notice has at most 1024 bytes"
    );
    let pinned = call("pin", r#""at six""#, true, &none);
    let returned = pinned.outcome.expect("it is pinned");
    assert_eq!(
        (returned.events[0].name.as_str(), returned.events[0].data.as_str()),
        ("pinned", r#""at six""#)
    );
    println!("board.pin: {} fuel", returned.fuel);
    let latest = call("latest", "null", false, &pinned.overlay.own).outcome.expect("it is there");
    assert_eq!(latest.result, r#"{"notice":"at six","by":{"identity":"ada@Org01"}}"#);
}

#[test]
#[ignore = "full"]
fn contract_limits_of_test_ledger_and_real_ledger_are_equal() {
    assert_eq!(limits::MAX_KEY_BYTES, contract::MAX_KEY_BYTES);
    assert_eq!(limits::MAX_VALUE_BYTES, contract::MAX_VALUE_BYTES);
    assert_eq!(limits::MAX_WRITES, contract::MAX_WRITES);
    assert_eq!(limits::MAX_WRITTEN_BYTES, contract::MAX_WRITTEN_BYTES);
    assert_eq!(limits::MAX_RANGE, contract::MAX_RANGE);
    assert_eq!(limits::MAX_EVENTS, contract::MAX_EVENTS);
    assert_eq!(limits::MAX_EVENT_BYTES, contract::MAX_EVENT_BYTES);
    assert_eq!(limits::MAX_OUTPUT_BYTES, contract::MAX_OUTPUT_BYTES);
    assert_eq!(limits::MAX_ARGUMENTS_BYTES, contract::MAX_ARGUMENTS_BYTES);
    assert_eq!(limits::MAX_RECORD_LOOKS, contract::MAX_RECORD_LOOKS);
    assert_eq!(limits::MAX_RECORD_KEY_BYTES, keyed::MAX_RECORD_KEY_BYTES);
    assert_eq!(limits::MAX_NAME_CHARS, minidlt_protocol::types::MAX_NAME_CHARS);
}
