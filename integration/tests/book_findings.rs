//! A keeper that accepts what it should refuse. Org01 keeps the book, and Org03 issues and reads
//! it.

use std::{
    fs,
    sync::mpsc::{Receiver, channel},
};

use std::sync::Arc;

use minidlt_integration::{
    CBOR, Cluster, Delivery, Line, Mode, PATIENCE, Route,
    commands::{agree, expect},
    now, program, run, secret_key, until,
};
use minidlt_logic::intake::Arrival;
use minidlt_protocol::{
    block::CertifiedBlock,
    codec,
    draft::Draft,
    message::{self, PoolContent, SyncContent},
    private::{PrivateContents, WithContent},
    transaction::{
        Body, Content, Endorsement, Operation, SignedTransaction, Transaction, id_of, statement_of,
    },
    types::{Hash, Height},
};
use minidlt_sandbox::{Keyring, Network};
use serde_json::json;

const KEEPER: usize = 0;
const VALIDATOR: usize = 1;
const READER: &str = "admin-Org03";
const NETWORK: &str = "
organisations: [Org01, Org02, Org03]
nodes: [{organisation: Org01, roles: [peer]}, {organisation: Org02}, {organisation: Org03, roles: [peer]}]
";

fn network() -> Cluster {
    let mut cluster = Cluster::init_from(NETWORK, 3, Mode::Bft);
    let types = json!({"deposit": {"schema": {"type": "object"}, "tally": true, "keyed": {
        "key": ["id"], "private": {"holders": ["Org01", "/to"], "readers": ["Org03"]},
        "moves": [{"book": "cash", "asset": "USD", "to": "/to", "amount": "/amount"}],
    }}});
    let books = json!({
        "cash": {
            "decimals": 0,
            "keeper": "Org01",
            "issue": {"organisation": "Org03", "role": "admin"},
        },
    });
    cluster.change_genesis(|genesis| {
        genesis.books = serde_json::from_value(books).expect("books");
        genesis.record_types = serde_json::from_value(types).expect("types");
    });
    cluster.configure(2, "prune_after_seconds: 1\n");
    cluster.start_all();
    cluster
}

fn read_draft(cluster: &Cluster, file: &str) -> Draft {
    let text = fs::read_to_string(cluster.directory.path().join(file)).expect("read");
    Draft::from_text(&text, &cluster.genesis().id()).expect("a draft")
}

/// Raises an empty deposit while Org02 joins it, whose node cannot tell that this is an issue.
fn issue_without_issuer(cluster: &mut Cluster) -> Hash {
    expect(cluster, "admin", "user change admin@Org01 --gateways node0@Org01,node1@Org02", 0, &[]);
    let row = json!({"id": "D-1", "to": "Org01", "amount": 0});
    fs::write(cluster.directory.path().join("row.json"), row.to_string()).expect("written");
    expect(cluster, "admin", "submit row.json --type deposit --out deposit.json", 0, &[]);
    expect(cluster, "admin", "send deposit.json", 0, &[]);
    expect(cluster, "admin", "record set deposit D-1 to=Org02 --out change.json", 0, &[]);
    cluster.wait_agreed();

    raise_amount(cluster, "change.json");
    expect(cluster, "admin-Org02", "endorse change.json", 0, &[]);
    let change = read_draft(cluster, "change.json");

    // The keeper's own program would refuse the change, so the test decides with its key.
    cluster.stop_node(KEEPER);
    let submission = WithContent {
        transaction: (&change.signed).into(),
        content: PrivateContents(change.contents().to_vec()),
    };
    let answer = cluster.post(VALIDATOR, "admin-Org02", "", CBOR, &codec::encode(&submission));
    assert_eq!(answer.status, 202, "{answer:?}");
    accept_unchecked(cluster, &read_draft(cluster, "deposit.json"), &change);

    cluster.start_node(KEEPER);
    cluster.wait_ready(KEEPER);
    cluster.wait_agreed();
    until("Org02 has got its extract from the keeper", || {
        cluster.ask(VALIDATOR, "admin-Org02", "/v1/status", &[]).json()["books"][0]["behind"] == 0
    });
    change.id
}

/// Changes the amount in a transaction's file, and signs it as the keeper's admin and node.
fn raise_amount(cluster: &Cluster, file: &str) {
    let network = cluster.genesis().id();
    let mut draft = read_draft(cluster, file);
    let content = draft.content.as_mut().expect("a content");
    content.record = Content::from_json(&json!({"id": "D-1", "to": "Org02", "amount": 1_000_000}));
    let Operation::Private(private) = &mut draft.body.operation else { panic!("it is public") };
    private.root = content.root().expect("a root");

    draft.signed =
        SignedTransaction::sign(&draft.body, &secret_key(&cluster.user("admin").join("user.key")));
    draft.id = id_of(&network, &draft.signed.body);
    let signature = secret_key(&cluster.node(KEEPER).join("node.key"))
        .sign(&statement_of(&network, &draft.signed.body));
    let endorser = "node0@Org01".parse().expect("a node");
    draft.signed.endorsements.push(Endorsement { endorser, signature });

    let text = draft.to_text().expect("its text");
    fs::write(cluster.directory.path().join(file), text).expect("written");
}

/// Takes the place of the keeper's stopped node, and accepts a change that waits for it.
fn accept_unchecked(cluster: &Cluster, deposit: &Draft, change: &Draft) {
    let (sender, deliveries) = channel();
    let line = Line::open(&Route::of(cluster, KEEPER, VALIDATOR), &sender).expect("a session");

    let mut copy = Network::new(cluster.genesis(), Keyring::default()).expect("a network");
    for height in 1..=cluster.height(VALIDATOR) {
        let block = fetch_block(&line, &deliveries, Height::new(height));
        copy.chain.append_certified(block).expect("a valid block");
    }

    let decision = unchecked_decision(copy, deposit, change);
    let key = secret_key(&cluster.node(KEEPER).join("node.key"));
    let signed = SignedTransaction::sign(&decision, &key);
    line.say(&message::Content::Pool(PoolContent::Gossip(vec![(&signed).into()])));

    let path = format!("/v1/transactions/{}", change.id);
    until("it is committed", || cluster.get(VALIDATOR, &path)["status"] == "committed");
}

fn fetch_block(line: &Line, deliveries: &Receiver<Delivery>, from: Height) -> CertifiedBlock {
    line.say(&message::Content::Sync(SyncContent::GetBlocks { from, bytes: 1 }));
    loop {
        let delivery = deliveries.recv_timeout(PATIENCE).expect("a block");
        if let message::Content::Sync(SyncContent::Blocks { mut blocks, .. }) = delivery.content {
            return blocks.swap_remove(0);
        }
    }
}

/// Returns what the keeper decides in a copy of the network, if it skips the holders' check.
fn unchecked_decision(mut copy: Network, deposit: &Draft, change: &Draft) -> Body {
    let name = "Org01".parse().expect("a name");
    let network = copy.chain.network;
    let waiting = Transaction::parse((&change.signed).into(), &network).expect("a transaction");
    let waiting = Arc::new(waiting.verify(&copy.chain.registry).expect("its signatures"));

    // The first round shows the keeper what it lacks, and the second one posts it.
    copy.catch_up().expect("it follows");
    let keeper = copy.nodes.get_mut(&name).expect("a node");
    keeper.is_honest = false;
    keeper
        .receive(vec![(deposit.id, deposit.contents()[0].clone())], &copy.chain)
        .expect("received");
    let contents = Some(PrivateContents(change.contents().to_vec()));
    keeper
        .hold(Arrival { transaction: waiting.clone(), contents }, &copy.chain, copy.now)
        .expect("held");
    copy.catch_up().expect("it follows");

    let keeper = &copy.nodes[&name];
    let created = now();
    let round = keeper
        .bookkeeping(&copy.chain, |books| books.decide(&keeper.identity, [&**waiting], created));
    let decision = round.expect("books").draft.expect("a decision").decision;
    Body {
        network,
        author: keeper.identity.clone(),
        created,
        expires: created.plus_millis(60_000),
        nonce: 0,
        operation: Operation::Decide(decision.into()),
    }
}

#[test]
fn issue_without_the_issuer_is_found_and_proven_from_rebuilt_books_and_a_pruned_state() {
    let cluster = &mut network();
    let id = issue_without_issuer(cluster);
    let finding = [&format!("FINDING: transaction {id}"), "lacks the signature of admin of Org03"];
    expect(cluster, READER, "book check", 1, &finding);
    expect(
        cluster,
        "admin-Org02",
        "book check",
        0,
        &["1 decision checked only in part", &id.to_string()],
    );
    for (node, status) in [(1, 404), (2, 403)] {
        assert_eq!(
            cluster.request(node, "admin-Org02", &format!("/v1/books/cash/findings/{id}"), &[]).0,
            status
        );
    }

    // The keeper becomes the issuer, which excuses nothing.
    let book = "{decimals: 0, keeper: Org01, issue: {organisation: Org01, role: admin}}";
    fs::write(cluster.directory.path().join("cash.yaml"), book).expect("written");
    let book = cluster.directory.path().join("cash.yaml").display().to_string();
    let height = agree(cluster, 0, &["book", "set", "cash", "--from", &book], "admin", &[READER]);
    until("it has pruned", || cluster.metric(2, "minidlt_pruned_height") > height as f64);
    cluster.stop_node(2);
    fs::remove_dir_all(cluster.node(2).join("data/private.books")).expect("its books");
    cluster.start_node(2);
    cluster.wait_ready(2);
    expect(cluster, READER, "book check --proofs findings", 1, &finding);

    let mut verify = program(&[]);
    verify.args(["verify-receipt", "--show", "--genesis"]);
    verify.arg(cluster.network().join("genesis.yaml"));
    verify.arg(cluster.directory.path().join(format!("findings/{id}.finding")));
    let said = run(&mut verify);
    for part in [&format!("ok: the keeper Org01 accepted transaction {id}"), finding[1], "1000000"]
    {
        assert!(said.contains(part), "{said}");
    }
    assert!(!said.contains("rules version 4"), "the proof needs no caveat: {said}");
}
