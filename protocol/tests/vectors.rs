//! Pinned formats: the encoding of everything that is hashed, signed, sent or stored, for fixed
//! inputs.
//!
//! A difference means that a format has changed. Nodes with the old and the new format would not
//! understand each other, and one could not verify the ledger of the other.
//! `protocol/docs/changing-a-format.md` says what to do then.

#[path = "vectors/authority.rs"]
mod authority;
#[path = "vectors/books.rs"]
mod books;
#[path = "common/cash.rs"]
mod cash;
#[path = "common/clearing.rs"]
mod clearing;
mod common;
#[path = "vectors/definitions.rs"]
mod definitions;
#[path = "vectors/files.rs"]
mod files;
#[path = "vectors/libraries.rs"]
mod libraries;

use std::{collections::BTreeMap, path::PathBuf, sync::Arc};

use minidlt_protocol::{
    block::{CertifiedBlock, CompactBlock, Header},
    codec,
    consensus::{
        BodyEntry, ConsensusMessage, LogEntry, PolkaCertificate, RoundCertificate, RoundReason,
        RoundVote, Timer, TimerKind,
    },
    contract::{
        self, CallOutput, Contract, ContractChange, ContractStatus, Deploy, Engine, Event, Invoke,
        PendingProposal, Stop,
    },
    crypto::{Domain, KeyKind, SecretKey, digest},
    detail::ErrorDetail,
    display_names::{NameMessage, Naming, Namings},
    draft::Draft,
    endorsement::{Answer, EndorsementContent, Reason, Verdict},
    evidence::{Evidence, state_key},
    genesis::{Genesis, make_restart_genesis},
    governance::{AcceptRecordType, Change, ChangeRefused, SetRecordType},
    hiding,
    keyed::{EditRefusal, Moment, Origin},
    membership::{MEMBERSHIP_PROOF_VERSION, MembershipProof},
    merkle,
    message::{
        Alive, ConsensusContent, Content, Message, PoolContent, PrivateMessage, Recipient,
        SyncContent,
    },
    private::{
        Attachment, CustodyChange, Disclosure, PrivateContent, PrivateEdit, PrivateRecord, Purge,
        Share, WithContent, private_id,
    },
    proposals::{Note, NoteKind, ProposalCopy, ProposalDigest, ProposalMessage, SignedNote},
    receipt::CertifiedHeader,
    record_type::{RecordType, Schema},
    registry::{MemberStatus, Policy, Role},
    state::{self, ExecutionResult, ResultLeaf, genesis_head, genesis_writes, prove},
    state_proof::StateProof,
    tagged::TagTable,
    transaction::{self, Body, Operation, TransactionBytes, id_of},
    types::{Hash, Height, Round, RulesVersion},
    vote::{CommitSignature, ConsensusMode, Phase, Proposal, SignedProposal, SignedVote, Vote},
    withdrawal::Withdrawal,
};
use serde::Serialize;
use serde_json::json;

use common::{
    ADMIN, AUDITOR, BROKER, MemoryState, NOW, Network, TRADER, Unreadable, food, identity, key,
    name, node, node_key,
};

/// Each name with its bytes in hexadecimal, or with the text if the format is text.
#[derive(Default)]
struct Vectors(BTreeMap<String, String>);

impl Vectors {
    fn text(&mut self, name: &str, text: impl Into<String>) {
        assert!(self.0.insert(name.to_owned(), text.into()).is_none(), "{name} stands twice");
    }

    fn bytes(&mut self, name: &str, bytes: impl AsRef<[u8]>) {
        self.text(name, hex::encode(bytes));
    }

    fn encoded<T: Serialize>(&mut self, name: &str, value: &T) {
        self.bytes(name, codec::encode(value));
    }
}

#[test]
fn formats_equal_the_pinned_vectors() {
    let mut vectors = Vectors::default();
    members(&mut vectors);
    transactions(&mut vectors);
    blocks(&mut vectors);
    failures(&mut vectors);
    agreement(&mut vectors);
    withdrawals(&mut vectors);
    evidence(&mut vectors);
    messages(&mut vectors);
    state_and_proofs(&mut vectors);
    successor(&mut vectors);
    books::add(&mut vectors);
    libraries::add(&mut vectors);

    // Read at run time, because several checkouts may share compiled tests.
    let folder = std::env::var_os("CARGO_MANIFEST_DIR").expect("tests are run by cargo");
    let path = PathBuf::from(folder).join("tests/vectors.json");
    if std::env::var_os("MINIDLT_APPROVE_VECTORS").is_some_and(|value| value == "1") {
        let text = serde_json::to_string_pretty(&vectors.0).expect("strings encode") + "\n";
        std::fs::write(&path, text).expect("the vectors can be written");
        return;
    }
    let text = std::fs::read_to_string(&path).expect("tests/vectors.json can be read");
    let pinned: BTreeMap<String, String> =
        serde_json::from_str(&text).expect("tests/vectors.json holds strings");
    for (name, pinned) in &pinned {
        let made = vectors
            .0
            .get(name)
            .unwrap_or_else(|| panic!("'{name}' is gone; see the top of this file"));
        assert_eq!(made, pinned, "the format of '{name}' has changed; see the top of this file");
    }
    let new: Vec<&String> = vectors.0.keys().filter(|name| !pinned.contains_key(*name)).collect();
    assert!(new.is_empty(), "{new:?} are new; see the top of this file");
}

fn members(vectors: &mut Vectors) {
    let network = Network::under(RulesVersion::FIRST);
    vectors.encoded("identity", &identity(TRADER.0));
    vectors.bytes("public key of trader", key(TRADER.1).public_key().to_bytes());
    for (name, mode) in [("bft", ConsensusMode::Bft), ("full-consent", ConsensusMode::FullConsent)]
    {
        let genesis = Genesis { rules: RulesVersion::FIRST, ..common::genesis(mode) };
        let (head, _) = genesis_head(&genesis).expect("genesis executes");
        vectors.text(&format!("genesis {name}, id"), genesis.id().to_string());
        vectors.text(&format!("genesis {name}, state root"), head.state_root.to_string());
    }
    vectors.encoded("genesis bft", &network.genesis);
    vectors
        .text("genesis bft, as JSON", serde_json::to_string(&network.genesis).expect("it encodes"));
    vectors.encoded("head at genesis", &network.head);
}

fn transactions(vectors: &mut Vectors) {
    let network = Network::under(RulesVersion::FIRST);
    let record = json!({"a": [null, true, -1, 1.5, 4_294_967_296u64], "é": {"": "text"}});
    let body = network.body_of(TRADER.0, u64::MAX, &[record, json!("second")]);
    vectors.encoded("body", &body);
    let Operation::Record { contents, .. } = body.operation.clone() else {
        panic!("it holds records")
    };
    let operation =
        Operation::Record { record_type: Some(name("trade")), contents, documents: vec![] };
    vectors.encoded("body, of a type", &Body { operation, ..body.clone() });
    let contents = vec![transaction::Content::from_json(&json!({"a": 1}))];
    let documents =
        vec![Attachment { name: "a.pdf".into(), bytes: 3, sha256: Hash::from_bytes([7; 32]) }];
    let body =
        Body { operation: Operation::Record { record_type: None, contents, documents }, ..body };
    vectors.encoded("body, with a document", &body);
    let derived = body.documents(|| Hash::from_bytes([8; 32])).expect("it has one");
    vectors.text("documents, root", derived.root().unwrap().to_string());
    let schema = transaction::Content::from_json(&json!({"type": "object", "required": ["a"]}));
    let policy = Policy::Named { organisation_in: "/seller".into(), role: Role::Admin.into() };
    let set = SetRecordType {
        name: name("trade"),
        revision: None,
        schema: schema.clone(),
        policy: Some(policy.clone()),
        standing: None,
        keyed: None,
        indexes: vec![],
        checks: vec![],
        tally: false,
    };
    vectors.encoded("change, set_record_type", &Change::SetRecordType(set));
    let schema = Schema::compile(&schema).expect("it is a schema");
    let trade = RecordType {
        schema,
        policy: Some(policy),
        standing: MemberStatus::Suspended,
        revision: 1,
        keyed: None,
        indexes: vec![],
        checks: vec![],
        terms: 0,
        compiled: Default::default(),
        tally_since: None,
    };
    vectors.encoded("state, record-type/trade", &trade);
    contracts(vectors, &network);
    private(vectors, &network);
    keyed(vectors);
    let mut signed = network.signed(TRADER, 1);
    let id = id_of(&network.id, &signed.body);
    vectors.text("transaction, id", id.to_string());
    vectors.bytes("transaction, signature", signed.signature.as_bytes());
    vectors.encoded("transaction", &signed);
    vectors.text(
        "transaction, leaf",
        merkle::leaf_hash(TransactionBytes::from(&signed).as_slice()).to_string(),
    );
    network.endorse(&mut signed, ADMIN.0, ADMIN.1);
    vectors.encoded("transaction, endorsed", &signed);
    vectors.text(
        "endorsed, leaf",
        merkle::leaf_hash(TransactionBytes::from(&signed).as_slice()).to_string(),
    );
    let draft = Draft::of((&signed).into(), &network.id).expect("it is of this network");
    vectors.text("transaction, endorsed, as a file", draft.to_text().expect("it is small"));
    hidden_fields(vectors);
}

/// Numbers that other languages write in another way.
fn hidden_fields(vectors: &mut Vectors) {
    let mut record =
        json!({"ISIN": "CH0012005267", "price": 1e21, "terms": {"é": null, "a": [1e-7, -1, 2.5]}});
    let openings = [("price", 0xd1), ("terms", 0xd2)].map(|(field, salt)| {
        let opening =
            hiding::hide(&mut record, field, [salt; 16], "line 2").expect("the field is there");
        serde_json::to_string(&opening).expect("it encodes")
    });
    vectors.text("record with hidden fields", record.to_string());
    vectors.text("record with hidden fields, openings", openings.join("\n"));
}

fn contracts(vectors: &mut Vectors, network: &Network) {
    let policy = Policy::Leaf { organisation: name("Org01"), role: Role::Admin.into() };
    let module = contract::ModuleBytes::from(b"\0asm".to_vec());
    let deploy = Deploy {
        name: name("settlement"),
        version: name("1.0"),
        module: module.clone(),
        policy: policy.clone(),
        invokers: Some(policy.clone()),
        in_force: false,
    };
    let operation = Operation::Contract(ContractChange::Deploy(deploy).into());
    vectors.encoded("body, deploy", &Body { operation, ..network.body(ADMIN.0, 1) });
    let invoke = Invoke {
        contract: name("settlement"),
        function: name("settle"),
        arguments: Some(transaction::Content::from_json(&json!({"ISIN": "CH0012005267"}))),
        fuel: 1_000_000,
        needs: None,
    };
    let needing = Invoke { needs: Some(policy.clone()), ..invoke.clone() };
    for (name, invoke) in [("body, invoke", invoke), ("body, invoke, needing more", needing)] {
        let operation = Operation::Invoke(invoke.into());
        vectors.encoded(name, &Body { operation, ..network.body(TRADER.0, 1) });
    }
    let pending =
        PendingProposal { name: name("settlement"), proposal: Hash::from_bytes([0xa1; 32]) };
    let operation = Operation::Contract(ContractChange::Approve(pending).into());
    vectors.encoded("body, approve", &Body { operation, ..network.body(ADMIN.0, 1) });
    let functions = [name("settle")].into();
    let module = contract::Module { hash: module.hash(), bytes: 4, work: 100, functions };
    let proposed = contract::ProposedUpdate {
        version: name("1.1"),
        module: Some(module.clone()),
        policy: None,
        invokers: None,
        migrate: true,
        author: identity(TRADER.0),
    };
    let contract = Contract {
        version: name("1.0"),
        module,
        standing: ContractStatus::Active,
        policy,
        invokers: None,
        author: identity(ADMIN.0),
        revision: 1,
        proposal: None,
        proposed: Some(proposed.into()),
    };
    vectors.encoded("state, contract/settlement", &contract);
    let contract = Contract { proposal: Some(Hash::from_bytes([0xa1; 32])), ..contract };
    vectors.encoded("state, contract/settlement, as it is proposed", &contract);
}

fn keyed(vectors: &mut Vectors) {
    let mut food = food::Food::under(RulesVersion::THIRD);
    vectors.text(
        "genesis with types, as JSON",
        serde_json::to_string(&food.network.genesis).expect("it encodes"),
    );
    vectors.encoded(
        "state, record-type/shipment",
        &food.ledger.registry.record_types[&name("shipment")],
    );
    let shipment = json!({
        "year": 2026,
        "number": "S/1",
        "from": "Org01",
        "status": "packed",
        "lines": [{"lot": "L-1"}],
    });
    let lot = |number| food::create("lot", json!({"number": number, "kg": 480}));
    food.commit(&[TRADER], vec![lot("L-1"), lot("L-2"), food::create("shipment", shipment)]);
    let edits = vec![
        lot("L-3"),
        food.set("lot", "L-1@Org01", json!({"kg": 510.5})),
        food.cancel("lot", "L-2@Org01"),
    ];
    vectors.encoded(
        "body, revise",
        &Body { operation: Operation::Revise(edits.clone()), ..food.network.body(TRADER.0, 1) },
    );
    food.commit(&[TRADER], edits.clone());
    vectors.text("revise, conflict", food.commit(&[TRADER], edits));
    vectors.encoded("state, record with links", &food.get("shipment", "2026/S%2F1@Org01"));
    vectors.text("record proof", food.prove(&[food::id("lot", "L-1@Org01")]).to_text());
    let absent = ["L-9@Org01", "L-9@Org02"].map(|name| food::id("lot", name));
    vectors.text("record proof, of absence", food.prove(&absent).to_text());
}

fn private_content() -> PrivateContent {
    let record = transaction::Content::from_json(&json!({"price": 27.18, "ISIN": "CH0012005267"}));
    PrivateContent::new(identity(TRADER.0), [0xc1; 32], record)
}

fn private_record() -> PrivateRecord {
    let root = private_content().root().expect("it has fields");
    PrivateRecord::new(root, vec![name("Org01"), name("Org03")])
}

fn private(vectors: &mut Vectors, network: &Network) {
    let content = private_content();
    vectors.encoded("private content", &content);
    let fields = content.fields().expect("it has fields");
    vectors.encoded("private content, field price", fields.last().expect("two fields"));
    vectors.text("private content, root", private_record().root.to_string());
    let attachment = Attachment {
        name: "invoice.pdf".into(),
        bytes: 81_234,
        sha256: Hash::from_bytes([0xc2; 32]),
    };
    let attached = private_content().with_attachments(vec![attachment]);
    vectors.encoded("private content, with an attachment", &attached);
    let fields = attached.fields().expect("it has fields");
    vectors.encoded("private content, field invoice.pdf", fields.last().expect("three fields"));
    vectors.text(
        "private content, with an attachment, root",
        attached.root().expect("it has fields").to_string(),
    );
    let typed = PrivateRecord {
        record_type: Some(name("trade")),
        until: Some(NOW.plus_millis(86_400_000)),
        ..private_record()
    };
    let share = Share { record: Hash::ZERO, root: typed.root, with: name("Org02") };
    let tag = Hash::from_bytes([0xc3; 32]);
    let needs = Policy::Leaf { organisation: name("Org03"), role: Role::Admin.into() };
    let amended = PrivateRecord {
        until: None,
        keyed: Some(PrivateEdit::Amend { tag, replaces: 2 }),
        needs: Some(needs),
        ..typed.clone()
    };
    vectors.encoded("private record, with a key", &amended);
    vectors.encoded(
        "private edits",
        &[
            PrivateEdit::Secret,
            PrivateEdit::Create { tag },
            PrivateEdit::Cancel { tag, replaces: 1 },
        ],
    );
    let head = Moment::LATEST;
    let block = Moment { created: NOW, height: Height::new(7) };
    let origin = Origin {
        author: &content.author,
        transaction: Hash::ZERO,
        created: NOW,
        head,
        block,
        registry: &network.registry,
    };
    let created = PrivateRecord { keyed: Some(PrivateEdit::Create { tag }), ..amended };
    let written =
        TagTable::at(&state::Empty, head).execute((&created, None), &origin).expect("read");
    let (key, entry) = written.expect("it is free").expect("it has a key");
    vectors.text("state, private record, key", key.escape_ascii().to_string());
    vectors.text("state, private record", hex::encode(entry.expect("an entry")));
    private_types(vectors, network, &created, &origin);
    let purge = Purge { record: Hash::ZERO, holders: typed.holders.clone() };
    for (name, operation) in [
        ("body, private", Operation::Private(private_record().into())),
        ("body, private, of a type", Operation::Private(typed.into())),
        ("body, share", Operation::Custody(CustodyChange::Share(share).into())),
        ("body, purge", Operation::Custody(CustodyChange::Purge(purge).into())),
    ] {
        vectors.encoded(name, &Body { operation, ..network.body(TRADER.0, 1) });
    }
    let transaction = (&network.private(private_record())).into();
    let with_content = codec::encode(&WithContent { transaction, content: content.clone().into() });
    let draft = Draft::of(with_content.into(), &network.id);
    vectors.text(
        "private record, as a file",
        draft.expect("it is of this network").to_text().expect("it is small"),
    );
    let network = Network::under(RulesVersion::SECOND);
    let signed = network.private(private_record());
    let transaction = TransactionBytes::from(&signed);
    let shared = network.shared(&signed);
    vectors.encoded(
        "private record, submitted",
        &WithContent { transaction: transaction.clone(), content: content.clone().into() },
    );
    let proposed = EndorsementContent::ProposePrivate(vec![WithContent {
        transaction,
        content: content.clone().into(),
    }]);
    vectors.encoded("content, propose private", &Content::Endorsement(proposed));
    vectors
        .encoded("content, private get", &Content::Private(PrivateMessage::Get(vec![shared.id])));
    vectors.encoded(
        "content, private got",
        &Content::Private(PrivateMessage::Got(vec![(shared.id, content.clone())])),
    );
    let known = [Some(merkle::leaf_hash(b"endorsers")), None]
        .map(|endorsers| ProposalDigest { id: shared.id, endorsers });
    vectors.encoded(
        "content, proposals have",
        &Content::Proposals(ProposalMessage::Have(known.into())),
    );
    vectors.encoded(
        "content, proposals get",
        &Content::Proposals(ProposalMessage::Get(vec![shared.id])),
    );
    let created = shared.created;
    let by = shared.author.clone();
    let note =
        Note { created, by, kind: NoteKind::Decline, text: "zu früh".into(), replacement: None };
    let statement = note.statement(&network.id, &shared.id);
    vectors.text("note, digest", statement.digest().to_string());
    let notes = vec![SignedNote { note, signature: common::key(TRADER.1).sign(&statement) }];
    let copy = ProposalCopy {
        transaction: shared.bytes.clone(),
        notes,
        content: Some(content.clone().into()),
        declined: false,
    };
    vectors.encoded(
        "content, proposals copies",
        &Content::Proposals(ProposalMessage::Copies(vec![copy])),
    );
    let receipt = network.receipt(&network.chain(&[vec![shared], vec![]]), 0, 0);
    let disclosure =
        Disclosure::new(receipt, &content, &["price".into()]).expect("the field is there");
    disclosure.verify(&network.genesis).expect("it holds");
    vectors.text("disclosure", disclosure.to_text());
}

fn private_types(
    vectors: &mut Vectors,
    network: &Network,
    created: &PrivateRecord,
    origin: &Origin<'_>,
) {
    let moved = PrivateRecord {
        keyed: Some(PrivateEdit::Amend {
            tag: *created.keyed.unwrap().tag().unwrap(),
            replaces: 1,
        }),
        holders: ["Org01", "Org02", "Org03"].map(name).into(),
        readers: vec![name("Org04")],
        first_holders: created.holders.clone(),
        joining: vec![name("Org02")],
        leaving: vec![name("Org03")],
        ..created.clone()
    };
    vectors.encoded("private record, moved", &moved);
    let table = TagTable::at(&state::Empty, Moment::LATEST);
    let first = state::Writes::from_iter(table.execute((created, None), origin).unwrap().unwrap());
    let (key, entry) =
        table.with(&first).execute((&moved, Some(0)), origin).unwrap().unwrap().unwrap();
    vectors.text("state, private record, moved, key", key.escape_ascii().to_string());
    vectors.bytes("state, private record, moved", entry.unwrap());
    let operation = Operation::revising(
        vec![food::create("lot", json!({"number": "L-1", "kg": 480}))],
        vec![moved],
    );
    vectors.encoded("body, batch", &Body { operation, ..network.body(TRADER.0, 1) });
    vectors.text(
        "private id, index 999",
        private_id(&Hash::from_bytes([0xc4; 32]), Some(999)).to_string(),
    );
    let holders = vec!["/bank".into()];
    let readers = vec![name("Org04")];
    let accept =
        AcceptRecordType { name: name("trade"), organisation: name("Org01"), holders, readers };
    vectors.encoded("change, accept_record_type", &Change::AcceptRecordType(accept));
}

fn chain(network: &Network) -> Vec<CertifiedBlock> {
    let list = vec![
        network.transaction(TRADER, 1),
        network.transaction(BROKER, 2),
        network.transaction(ADMIN, 3),
    ];
    network.chain(&[list, vec![]])
}

fn blocks(vectors: &mut Vectors) {
    let network = Network::under(RulesVersion::FIRST);
    let chain = chain(&network);
    let CertifiedBlock { block, certificate } = &chain[0];
    vectors.encoded("header", &block.header);
    let by_second_rules = Header { rules: RulesVersion::SECOND, ..block.header.clone() };
    vectors.encoded("header, rules 2", &by_second_rules);
    vectors.text("header, rules 2, hash", by_second_rules.hash(&network.id).to_string());
    vectors.text("header, hash", block.header.hash(&network.id).to_string());
    vectors.encoded("block", block);
    vectors.encoded("certificate", certificate);
    vectors.encoded("certified block", &chain[0]);
    vectors.encoded(
        "compact block",
        &CompactBlock { header: block.header.clone(), leaves: block.leaves() },
    );
    let parsed = block.parse(&network.id).expect("it parses");
    let reader = Arc::new(Unreadable);
    let engine = Engine::default();
    let execution = state::execute(
        &reader,
        &network.registry,
        &network.head,
        &block.header,
        parsed.iter(),
        &engine,
    );
    let execution = execution.expect("it executes");
    vectors.text("results root", execution.results_root.to_string());
    let ok = ResultLeaf {
        transaction: parsed[1].id,
        position: 1,
        count: 3,
        outcome: ExecutionResult::Ok,
    };
    vectors.encoded("result leaf, ok", &ok);
    vectors.text("result leaf, ok, hash", ok.hash().to_string());
    let failed = ResultLeaf { outcome: ExecutionResult::Failed { reason: "because".into() }, ..ok };
    vectors.encoded("result leaf, failed", &failed);
    let event = Event { name: name("moved"), data: r#"{"from":"Org01"}"#.to_owned() };
    let returned = ExecutionResult::Returned(CallOutput {
        result: r#"{"left":7}"#.to_owned(),
        events: vec![event],
        fuel: 12_345,
    });
    let returned = ResultLeaf { outcome: returned, ..failed };
    vectors.encoded("result leaf, returned", &returned);
    assert_eq!(
        minidlt_protocol::codec::decode_canonical(
            &minidlt_protocol::codec::encode(&returned),
            1_000
        ),
        Ok(returned)
    );
    vectors.text("receipt", network.receipt(&chain, 0, 1).to_text());
}

/// The reasons of failures. They are hashed with the results of the block.
fn failures(vectors: &mut Vectors) {
    let stops = [
        ("its own", Stop::Failed("it says why".into())),
        ("out of fuel", Stop::OutOfFuel),
        ("too deep", Stop::TooDeep { by_count: true }),
        ("memory", Stop::Memory { pages: 3, needed: 4 }),
        ("out of bounds", Stop::OutOfBounds),
        ("key", Stop::Key),
        ("empty value", Stop::EmptyValue),
        ("event's name", Stop::EventName),
        ("not text", Stop::NotText { what: "a result" }),
        ("too long", Stop::TooLong { what: "a result", limit: 5 }),
        ("too many", Stop::TooMany { what: "events", limit: 6 }),
        ("trap", Stop::Trap("unreachable code, as a panic reaches")),
        ("no function", Stop::NoFunction(name("open"))),
        ("not compiled", Stop::NotCompiled),
    ];
    for (what, stop) in stops {
        vectors.text(&format!("failure, {what}"), stop.to_string());
        let error = stop.detail().with("contract", &"bank").with("fuel", &7);
        let old = ExecutionResult::failed(&error, RulesVersion::THIRD);
        assert_eq!(
            old,
            ExecutionResult::Failed { reason: format!("contract 'bank': {stop} (fuel used: 7)") }
        );
        assert_eq!(coded(vectors, what, &error).readable(), old);
        assert_eq!(old.details(), [error]);
    }
    assert_eq!(
        Stop::TooDeep { by_count: true }.detail(),
        Stop::TooDeep { by_count: false }.detail()
    );
    coded(
        vectors,
        "policy",
        &ChangeRefused::Policy { name: "orderers", missing: "admin of A".into() }.detail(),
    );
    coded(vectors, "long value", &ChangeRefused::Address("€".repeat(400)).detail());
    let stale = EditRefusal::Stale { named: 1, found: 2 }.of(3, &"lot \"é\\\n\u{1f}");
    let outcome = coded(vectors, "edit", &stale.details()[0]);
    vectors.encoded(
        "result leaf, failed, rules 4",
        &ResultLeaf { transaction: Hash::ZERO, position: 1, count: 3, outcome },
    );
}

fn coded(vectors: &mut Vectors, what: &str, error: &ErrorDetail) -> ExecutionResult {
    let result = ExecutionResult::failed(error, RulesVersion::FOURTH);
    let ExecutionResult::Failed { reason } = &result else { panic!("{result:?}") };
    vectors.text(&format!("failure, rules 4, {what}"), reason.clone());
    result
}

fn successor(vectors: &mut Vectors) {
    let network = Network::under(RulesVersion::FIRST);
    let snapshot = network.snapshot(&chain(&network));
    let mut successor = make_restart_genesis(&network.genesis, snapshot, [node(3)].into(), NOW)
        .expect("it can be carried on");
    vectors.encoded("successor", &successor);
    vectors.text("successor, id", successor.id().to_string());
    let (head, _) = genesis_head(&successor).expect("a successor executes");
    vectors.text("successor, state root", head.state_root.to_string());
    successor.consent(identity(ADMIN.0), &key(ADMIN.1));
    let predecessor = successor.predecessor.expect("a successor");
    vectors.encoded("successor, consent", &predecessor.signatures[0]);
    vectors.encoded("successor, origin in the state", &predecessor.origin());
}

fn agreement(vectors: &mut Vectors) {
    let network = Network::under(RulesVersion::FIRST);
    let height = Height::new(7);
    let round = Round::new(2);
    let block = Hash::from_bytes([0xb1; 32]);
    let vote = |phase, block| Vote { phase, height, round, block };
    let signed_vote = |at: u8, vote: Vote| SignedVote {
        voter: node(at),
        signature: node_key(at).sign(&vote.statement(&network.id)),
        vote,
    };
    let prevote = vote(Phase::Prevote, Some(block));
    vectors.encoded("vote", &prevote);
    vectors.encoded("vote, nil", &vote(Phase::Precommit, None));
    for kind in KeyKind::ALL {
        let key = SecretKey::of_kind(kind, &[1; 32]).expect("a key");
        vectors.text(&format!("{kind}, public key"), key.public_key().to_string());
        let signature = key.sign(&prevote.statement(&network.id));
        vectors.text(&format!("{kind}, signature of the vote"), hex::encode(signature.as_bytes()));
    }
    vectors.text("vote, digest", prevote.statement(&network.id).digest().to_string());
    let proposal = Proposal { height, round, polka_round: Some(Round::ZERO), block };
    vectors.encoded("proposal", &proposal);
    vectors.text("proposal, digest", proposal.statement(&network.id).digest().to_string());
    let signature = node_key(0).sign(&proposal.statement(&network.id));
    let proposal = SignedProposal { proposer: node(0), proposal, signature };
    let signatures = (0..3)
        .map(|at| CommitSignature {
            voter: node(at),
            signature: node_key(at).sign(&prevote.statement(&network.id)),
        })
        .collect();
    let polka = PolkaCertificate { height, round, block, signatures };
    let nil = signed_vote(1, vote(Phase::Precommit, None));
    let votes = vec![RoundVote {
        voter: node(1),
        phase: nil.vote.phase,
        block: nil.vote.block,
        signature: nil.signature,
    }];
    let skip = RoundCertificate { height, round, reason: RoundReason::Skip, votes };
    let precommit = RoundCertificate { reason: RoundReason::Precommit, ..skip.clone() };
    vectors.encoded("wire, proposal", &ConsensusMessage::Proposal(proposal.clone()));
    vectors.encoded("wire, vote", &ConsensusMessage::Vote(signed_vote(3, prevote.clone())));
    vectors.encoded("wire, polka", &ConsensusMessage::Polka(polka.clone()));
    vectors.encoded("wire, round, skip", &ConsensusMessage::Round(skip));
    vectors.encoded("wire, round, precommit", &ConsensusMessage::Round(precommit));
    vectors.encoded("log, proposal", &LogEntry::Proposal(proposal));
    vectors.encoded("log, vote", &LogEntry::Vote(signed_vote(3, prevote)));
    vectors.encoded("log, polka", &LogEntry::Polka(polka));
    vectors.encoded("log, body", &LogEntry::Body(BodyEntry { height, round, block, valid: true }));
    for (name, kind) in [
        ("propose", TimerKind::Propose),
        ("prevote", TimerKind::Prevote),
        ("precommit", TimerKind::Precommit),
        ("rebroadcast", TimerKind::Rebroadcast),
    ] {
        vectors.encoded(
            &format!("log, timeout, {name}"),
            &LogEntry::Timeout(Timer { height, round, kind }),
        );
    }
}

fn evidence(vectors: &mut Vectors) {
    let network = Network::under(RulesVersion::FIRST);
    let precommit = |block| network.vote(3, Phase::Precommit, 1, block);
    let precommits = Evidence::Votes { first: precommit(Some(1)), second: precommit(Some(2)) };
    let proposals =
        Evidence::Proposals { first: network.proposal(3, 1, 1), second: network.proposal(3, 1, 2) };
    let by_node = ("node1@Org02", 2);
    let given = [
        ("prevotes", network.accusing(by_node, 0, network.lie(3, 1))),
        ("precommits", network.accusing(AUDITOR, 0, precommits)),
        ("proposals", network.accusing(AUDITOR, 0, proposals)),
        ("known already", network.accusing(AUDITOR, 0, network.lie(3, 1))),
        ("ahead", network.accusing(AUDITOR, 0, network.lie(3, 2))),
    ];
    for (name, signed) in &given[..3] {
        vectors.encoded(&format!("evidence, {name}"), signed);
    }
    let list: Vec<_> = given.iter().map(|(_, signed)| network.shared(signed)).collect();
    let mut ledger = network.ledger();
    let execution = ledger.take(&network, &network.chain(&[list])[0]);
    for ((name, _), outcome) in given.iter().zip(&execution.outcomes) {
        vectors.encoded(&format!("evidence, {name}, outcome"), outcome);
    }
    vectors.text("evidence, results root", execution.results_root.to_string());
    let recorded = execution.writes[&state_key(&node(3))].clone();
    vectors.bytes("evidence, state, evidence/node3@Org04", recorded.expect("nothing is removed"));
    vectors.text("evidence, state root", ledger.head.state_root.to_string());
}

fn messages(vectors: &mut Vectors) {
    let network = Network::under(RulesVersion::FIRST);
    let exported = [0xe1; 32];
    let binding = digest(Domain::Alive, &network.id, &[&exported]);
    vectors.text("alive, binding", binding.to_string());
    let alive = |binding| {
        let network = network.id;
        let height = Height::new(7);
        let rules = RulesVersion::FIRST;
        Alive { network, height, head: Hash::ZERO, binding, rules, program: None }
    };
    let by_second_rules = Alive { rules: RulesVersion::SECOND, ..alive(Some(binding)) };
    let with_program = Alive { program: "0.2.0".parse().ok(), ..by_second_rules.clone() };
    let blocks = network.chain(&[vec![]]);
    let CertifiedBlock { block, certificate } = blocks[0].clone();
    let standing =
        CertifiedHeader::new(&network.id, block.header, certificate, &network.validators);
    let proposed = network.transaction(TRADER, 2);
    let StateProof { proven, header, .. } =
        network.state_proof(&network.chain(&[vec![], vec![]]), "node/node0@Org01");
    let membership_proof = MembershipProof {
        minidlt_introduction: MEMBERSHIP_PROOF_VERSION,
        network: network.id,
        voter_changes: vec![],
        header,
        members: vec![proven],
    };
    let endorsed = Answer {
        id: proposed.id,
        verdict: Verdict::Endorsed(node_key(1).sign(&proposed.statement())),
    };
    let reason = Reason::new("stale-revision", "policy/orderers has revision 1 by now");
    let refused = Answer { id: proposed.id, verdict: Verdict::Refused(reason) };
    let contents = [
        ("alive", Content::Sync(SyncContent::Alive(alive(Some(binding))))),
        ("alive, rules 2", Content::Sync(SyncContent::Alive(by_second_rules))),
        ("alive, program", Content::Sync(SyncContent::Alive(with_program))),
        ("alive, later", Content::Sync(SyncContent::Alive(alive(None)))),
        ("synchronise", Content::Sync(SyncContent::Synchronise { at: None })),
        ("synchronise at", Content::Sync(SyncContent::Synchronise { at: Some(Height::new(8)) })),
        ("standing", Content::Sync(SyncContent::HeadProof(Some(standing)))),
        (
            "get blocks",
            Content::Sync(SyncContent::GetBlocks { from: Height::new(8), bytes: 1 << 20 }),
        ),
        ("blocks", Content::Sync(SyncContent::Blocks { from: Height::new(1), blocks })),
        ("introduce", Content::Sync(SyncContent::GetMembershipProof { from: Height::new(8) })),
        ("introduction", Content::Sync(SyncContent::MembershipProof(Box::new(membership_proof)))),
        (
            "gossip",
            Content::Pool(PoolContent::Gossip(vec![network.transaction(TRADER, 1).bytes.clone()])),
        ),
        ("get", Content::Pool(PoolContent::Get { block: Hash::ZERO, leaves: vec![Hash::ZERO] })),
        ("got", Content::Pool(PoolContent::Got { block: Hash::ZERO, transactions: vec![] })),
        (
            "propose",
            Content::Endorsement(EndorsementContent::Propose(vec![proposed.bytes.clone()])),
        ),
        ("answers", Content::Endorsement(EndorsementContent::Answers(vec![endorsed, refused]))),
        ("text", Content::Text("good morning".into())),
    ];
    for (name, content) in contents {
        vectors.encoded(&format!("content, {name}"), &content);
    }
    let naming =
        Naming { user: common::identity(TRADER.0), name: "Jörg".parse().ok(), changed: NOW };
    let naming = naming.sign(&network.id, &node_key(0));
    let mut namings = Namings::default();
    namings.put(naming.clone());
    let get = NameMessage::Get(vec![node(0).organisation]);
    for (name, message) in [
        ("have", NameMessage::Have(namings.digests())),
        ("get", get),
        ("got", NameMessage::Got(vec![naming])),
    ] {
        vectors.encoded(&format!("content, display names {name}"), &Content::DisplayNames(message));
    }
    let role = "treasurer".parse().expect("a role");
    vectors.encoded(
        "policy with count",
        &Policy::Several { organisation: node(0).organisation, role, count: 2 },
    );
    let header = network.certified(&network.head, &[], &[]).block.header;
    let body = Content::Consensus(ConsensusContent::Body(CompactBlock { header, leaves: vec![] }));
    vectors.encoded("content, body", &body);
    vectors.encoded(
        "message without a signature",
        &Message::unsigned(node(0), Recipient::All, NOW, &body),
    );
    let content = Content::Text("good morning".into());
    for (name, recipient) in [("all", Recipient::All), ("one", Recipient::One(node(1)))] {
        let message =
            Message::sign_message(&network.id, node(0), recipient, NOW, &content, &node_key(0));
        vectors.encoded(&format!("message to {name}"), &message);
        vectors.bytes(
            &format!("message to {name}, signature"),
            message.payload.signature.unwrap().as_bytes(),
        );
    }
}

fn state_and_proofs(vectors: &mut Vectors) {
    let genesis = Network::under(RulesVersion::FIRST).genesis;
    for (key, value) in genesis_writes(&genesis) {
        let name = format!("state, {}", String::from_utf8(key).expect("keys are readable"));
        vectors.bytes(&name, value.expect("genesis removes nothing"));
    }
    let mut memory = MemoryState::default();
    memory.apply(genesis_head(&genesis).expect("genesis executes").1);
    for (name, key) in [("presence", "policy/orderers"), ("absence", "user/nobody@Org01")] {
        let (_, proof) = prove(&memory, 0, key.as_bytes()).expect("a proof");
        vectors.bytes(&format!("proof of {name}, {key}"), proof);
    }
    let network = Network::under(RulesVersion::FIRST);
    let chain = chain(&network);
    for (name, key) in [("presence", "policy/orderers"), ("absence", "user/nobody@Org01")] {
        vectors.text(
            &format!("state proof of {name}, {key}"),
            network.state_proof(&chain, key).to_text(),
        );
    }
    // Only a hash over all stored entries, because there are many and people cannot read them.
    let mut stored = Vec::new();
    for ((table, key), value) in &memory.0 {
        stored.extend(codec::encode(&(format!("{table:?}"), key, value)));
    }
    vectors.text("stored state, leaf hash of all entries", merkle::leaf_hash(&stored).to_string());
}

fn withdrawals(vectors: &mut Vectors) {
    let network = Network::under(RulesVersion::FIRST);
    for (name, author, replaced) in
        [("by an admin", common::ADMIN.0, false), ("for a replacement", TRADER.0, true)]
    {
        let withdrawal = Withdrawal { proposal: Hash::ZERO, user: identity(TRADER.0), replaced };
        for (key, value) in
            withdrawal.rows(&identity(author), &network.registry, |_| Ok(None)).expect("read")
        {
            vectors.bytes(
                &format!("state, withdrawal {name}, {}", key.escape_ascii()),
                value.expect("an entry"),
            );
        }
        let operation = Operation::Withdraw(withdrawal.into());
        vectors.encoded(
            &format!("body, withdrawal {name}"),
            &Body { operation, ..network.body(author, 1) },
        );
    }
}
