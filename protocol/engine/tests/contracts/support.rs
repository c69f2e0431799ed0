//! Helpers for tests of contracts: modules as text, engines with different settings, and a ledger.

// Each test binary uses only a part of this module.
#![allow(dead_code)]

use std::{collections::BTreeMap, sync::Arc};

use minidlt_protocol::{
    block::SharedTransaction,
    contract::{
        Call, CallResult, Context, ContractChange, Deploy, Disable, Effort, Enable, Engine, Invoke,
        ModuleBytes, Overlay, PendingProposal, Update,
    },
    keyed::Moment,
    registry::{EntryKey, Explanation, Policy, Role},
    state::{self, ExecutionResult},
    transaction::{
        Body, Content, Operation, Refusal, SignedTransaction, Transaction, TransactionBytes,
    },
    types::{Hash, Height},
};

use crate::common::{ADMIN, Ledger, MemoryState, NOW, Network, TRADER, identity, key, name};

/// A module with the whole host interface, one page of memory, and this body.
pub fn contract(body: &str) -> Vec<u8> {
    let text = format!(
        r#"(module
        (import "minidlt_v1" "input" (func $input (param i32 i32) (result i32)))
        (import "minidlt_v1" "output" (func $output (param i32 i32)))
        (import "minidlt_v1" "get" (func $get (param i32 i32 i32 i32) (result i32)))
        (import "minidlt_v1" "put" (func $put (param i32 i32 i32 i32)))
        (import "minidlt_v1" "delete" (func $delete (param i32 i32)))
        (import "minidlt_v1" "range" (func $range (param i32 i32 i32 i32 i32 i32 i32) (result i32)))
        (import "minidlt_v1" "record" (func $record (param i32 i32 i32) (result i32)))
        (import "minidlt_v1" "caller" (func $caller (param i32 i32) (result i32)))
        (import "minidlt_v1" "transaction" (func $transaction (param i32)))
        (import "minidlt_v1" "height" (func $height (result i64)))
        (import "minidlt_v1" "time" (func $time (result i64)))
        (import "minidlt_v1" "emit" (func $emit (param i32 i32 i32 i32)))
        (import "minidlt_v1" "fail" (func $fail (param i32 i32)))
        (memory (export "memory") 1)
        {body})"#
    );
    wat(&text)
}

pub fn wat(text: &str) -> Vec<u8> {
    wat::parse_str(text).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

pub fn engines() -> [Arc<Engine>; 2] {
    [Effort::Speed, Effort::None].map(|effort| Arc::new(Engine::new(effort)))
}

pub const FUEL: u64 = 10_000_000;

pub fn context(input: &str) -> Context {
    Context {
        input: input.into(),
        caller: r#"{"identity":"trader@Org01"}"#.into(),
        transaction: Hash::from_bytes([7; 32]),
        height: Height::new(5),
        time: NOW,
        head: Moment { created: NOW, height: Height::new(4) },
        may_write: true,
    }
}

/// Runs a function on this state.
pub fn run_on(
    engine: &Engine,
    module: &[u8],
    function: &str,
    state: &Arc<MemoryState>,
    fuel: u64,
) -> CallResult {
    let hash = ModuleBytes::from(module.to_vec()).hash();
    let compiled = engine.get(&hash, || Ok(Some(module.to_vec()))).expect("it compiles");
    let overlay = Overlay::new(state.clone(), 0);
    let contract = name("sample");
    let function = name(function);
    engine
        .run(&compiled, Call { contract, function, context: context("[1,2]"), fuel, overlay })
        .expect("it runs")
}

/// Runs a function on an empty state, with both engines. Their results must be the same.
pub fn run(module: &[u8], function: &str) -> CallResult {
    run_with(module, function, FUEL)
}

pub fn run_with(module: &[u8], function: &str, fuel: u64) -> CallResult {
    let state = Arc::new(MemoryState::default());
    let [one, other] = engines().map(|engine| run_on(&engine, module, function, &state, fuel));
    assert_eq!(one.outcome, other.outcome, "{function}");
    assert_eq!(
        (one.fuel, &one.overlay.own),
        (other.fuel, &other.overlay.own),
        "{function}: {:?}",
        one.outcome
    );
    one
}

/// A state that holds these keys of the contract `sample`.
pub fn state_of(entries: &[(&str, &str)]) -> Arc<MemoryState> {
    let writes = entries.iter().map(|(key, value)| {
        (format!("state/sample/{key}").into(), Some(value.as_bytes().to_vec()))
    });
    let mut state = MemoryState::default();
    state.apply(state::update(&state::Empty, 0, &writes.collect()).expect("it can be written"));
    Arc::new(state)
}

pub fn admin_of(organisation: &str) -> Policy {
    Policy::Leaf { organisation: name(organisation), role: Role::Admin.into() }
}

/// A ledger, and the members that sign for it.
pub struct World {
    pub network: Network,
    pub ledger: Ledger,
    nonce: u64,
    pub blocks: Vec<minidlt_protocol::block::CertifiedBlock>,
    /// The entries that the last block changed, each with the position of the transaction.
    pub changed: Vec<(EntryKey, u64)>,
}

impl World {
    pub fn new() -> Self {
        Self::with(Arc::default())
    }

    pub fn with(engine: Arc<Engine>) -> Self {
        let world = Self::of(Network::bft());
        Self { ledger: Ledger { engine, ..world.ledger }, ..world }
    }

    pub fn of(network: Network) -> Self {
        Self { ledger: network.ledger(), network, nonce: 0, blocks: vec![], changed: vec![] }
    }

    pub fn sign(&mut self, author: (&str, u8), operation: Operation) -> SignedTransaction {
        self.nonce += 1;
        let created = self.ledger.head.created;
        let body = Body {
            network: self.network.id,
            author: identity(author.0),
            created,
            expires: created.plus_millis(60_000),
            nonce: self.nonce,
            operation,
        };
        SignedTransaction::sign(&body, &key(author.1))
    }

    pub fn change(&mut self, author: (&str, u8), change: ContractChange) -> SignedTransaction {
        self.sign(author, Operation::Contract(change.into()))
    }

    pub fn deploy(&mut self, called: &str, module: &[u8], policy: Policy) -> SignedTransaction {
        let deploy = Deploy {
            name: name(called),
            version: name("1"),
            module: module.to_vec().into(),
            policy,
            invokers: Some(Policy::Leaf {
                organisation: name("Org01"),
                role: Role::Submitter.into(),
            }),
            in_force: false,
        };
        self.change(ADMIN, ContractChange::Deploy(deploy))
    }

    /// The current proposal for this contract.
    pub fn pending(&self, called: &str) -> PendingProposal {
        let name = name(called);
        PendingProposal {
            proposal: self.ledger.registry.contracts[&name]
                .proposal
                .expect("something is proposed"),
            name,
        }
    }

    pub fn approve(&mut self, author: (&str, u8), called: &str) -> SignedTransaction {
        let pending = self.pending(called);
        self.change(author, ContractChange::Approve(pending))
    }

    pub fn update(
        &mut self,
        author: (&str, u8),
        called: &str,
        revision: u64,
        module: &[u8],
    ) -> SignedTransaction {
        self.updated(author, called, revision, module, false)
    }

    /// An update that runs the function `migrate`.
    pub fn migrate(
        &mut self,
        author: (&str, u8),
        called: &str,
        revision: u64,
        module: &[u8],
    ) -> SignedTransaction {
        self.updated(author, called, revision, module, true)
    }

    fn updated(
        &mut self,
        author: (&str, u8),
        called: &str,
        revision: u64,
        module: &[u8],
        migrate: bool,
    ) -> SignedTransaction {
        let update = Update {
            name: name(called),
            revision,
            version: name("2"),
            module: Some(module.to_vec().into()),
            policy: None,
            invokers: None,
            migrate,
            in_force: false,
        };
        self.change(author, ContractChange::Update(update))
    }

    pub fn disable(&mut self, author: (&str, u8), called: &str) -> SignedTransaction {
        self.change(author, ContractChange::Disable(Disable { name: name(called) }))
    }

    pub fn enable(&mut self, called: &str, revision: u64) -> SignedTransaction {
        self.change(ADMIN, ContractChange::Enable(Enable { name: name(called), revision }))
    }

    pub fn invoke(
        &mut self,
        author: (&str, u8),
        called: &str,
        function: &str,
        arguments: serde_json::Value,
    ) -> SignedTransaction {
        let invoke = Invoke {
            contract: name(called),
            function: name(function),
            arguments: Some(Content::from_json(&arguments)),
            fuel: FUEL,
            needs: None,
        };
        self.sign(author, Operation::Invoke(invoke.into()))
    }

    /// Checks a transaction as a node does when it is submitted.
    pub fn admit(&self, signed: &SignedTransaction) -> Result<SharedTransaction, Refusal> {
        let parsed = Transaction::parse(TransactionBytes::from(signed), &self.network.id)?;
        parsed.authorise(&self.ledger.registry, None)?;
        let verified = parsed.verify(&self.ledger.registry)?;
        verified.dry_run(&self.ledger.registry, self.ledger.head.created)?;
        Ok(Arc::new(verified))
    }

    pub fn parsed(&self, signed: &SignedTransaction) -> Transaction {
        Transaction::parse(TransactionBytes::from(signed), &self.network.id).expect("it parses")
    }

    /// The policies that it needs, and which parts of them are met.
    pub fn explain(&self, signed: &SignedTransaction) -> Vec<(String, Explanation)> {
        self.parsed(signed).explain(&self.ledger.registry)
    }

    /// Commits a block with these transactions, and returns their execution results.
    pub fn commit(&mut self, signed: &[SignedTransaction]) -> Vec<ExecutionResult> {
        let verified =
            |one| Arc::new(self.parsed(one).verify(&self.ledger.registry).expect("verifies"));
        let all: Vec<SharedTransaction> = signed.iter().map(verified).collect();
        let block = self.network.certified(&self.ledger.head, &all, &[0, 1, 2, 3]);
        self.blocks.push(block.clone());
        let execution = self.ledger.take(&self.network, &block);
        self.changed = execution.changed;
        execution.outcomes
    }

    pub fn value(&self, key: &str) -> Option<String> {
        let state = &self.ledger.state;
        let version = self.ledger.head.state_version;
        let value = state::value(state, version, key.as_bytes()).expect("it can be read");
        assert_eq!(
            value,
            state::value(state, version, key.as_bytes()).expect("it can be read"),
            "both tables"
        );
        value.map(|value| String::from_utf8_lossy(&value).into_owned())
    }

    /// All keys of a contract, with their values.
    pub fn state(&self, called: &str) -> BTreeMap<String, String> {
        let all = state::entries(&self.ledger.state, self.ledger.head.state_version)
            .expect("it can be read");
        let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
        let prefix = format!("state/{called}/");
        let own = |(key, value)| Some((text(key).strip_prefix(&prefix)?.to_owned(), text(value)));
        all.into_iter().filter_map(own).collect()
    }
}

/// Why a transaction failed, in English.
pub fn reason(outcome: &ExecutionResult) -> String {
    match outcome.clone().readable() {
        ExecutionResult::Failed { reason } => reason,
        other => panic!("it did not fail: {other:?}"),
    }
}

pub fn returned(outcome: &ExecutionResult) -> &minidlt_protocol::contract::CallOutput {
    match outcome {
        ExecutionResult::Returned(returned) => returned,
        other => panic!("it did not return: {other:?}"),
    }
}

/// A contract that counts its calls for each argument. It fails if the argument is 13.
pub const COUNTER: &str = r#"
    (data (i32.const 0) "ikeycountunlucky")
    (func (export "count") (local $size i32)
        ;; the arguments are the key, as JSON
        (local.set $size (call $input (i32.const 1024) (i32.const 64)))
        (i32.store8 (i32.const 2048) (i32.const 48))
        (drop (call $get (i32.const 1024) (local.get $size) (i32.const 2048) (i32.const 1)))
        (i32.store8 (i32.const 2048) (i32.add (i32.load8_u (i32.const 2048)) (i32.const 1)))
        (call $put (i32.const 1024) (local.get $size) (i32.const 2048) (i32.const 1))
        (call $emit (i32.const 4) (i32.const 5) (i32.const 2048) (i32.const 1))
        (if (i32.eq (i32.load16_u (i32.const 1024)) (i32.const 0x3331))
            (then (call $fail (i32.const 9) (i32.const 7))))
        (call $output (i32.const 2048) (i32.const 1)))"#;

pub const INVOKER: (&str, u8) = TRADER;
