//! A keeper that accepts what it should refuse. Org01 keeps the book, and Org03 issues and reads
//! it.

use std::fs;

use minidlt_integration::{
    Cluster, Mode,
    commands::{agree, expect},
    program, run, secret_key, until,
};
use minidlt_protocol::{
    draft::Draft,
    transaction::{Content, Endorsement, Operation, SignedTransaction, id_of, statement_of},
    types::{Hash, RulesVersion},
};
use serde_json::json;

const READER: &str = "admin-Org03";
const NETWORK: &str = "
organisations: [Org01, Org02, Org03]
nodes: [{organisation: Org01}, {organisation: Org02, roles: [peer]}, {organisation: Org03, roles: [peer]}]
";

/// Under rules 4, the keeper's own program decides whatever its key has endorsed.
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
        genesis.rules = RulesVersion::FOURTH;
        genesis.books = serde_json::from_value(books).expect("books");
        genesis.record_types = serde_json::from_value(types).expect("types");
    });
    cluster.configure(2, "prune_after_seconds: 1\n");
    cluster.start_all();
    cluster
}

/// Raises an empty deposit while Org02 joins it, whose node cannot tell that this is an issue.
fn issue_without_issuer(cluster: &Cluster) -> Hash {
    let file = |name| cluster.directory.path().join(name);
    expect(cluster, "admin", "user change admin@Org01 --gateways node0@Org01,node1@Org02", 0, &[]);
    fs::write(file("row.json"), json!({"id": "D-1", "to": "Org01", "amount": 0}).to_string())
        .expect("written");
    expect(cluster, "admin", "submit row.json --type deposit --wait", 0, &[]);
    expect(cluster, "admin", "record set deposit D-1 to=Org02 --out change.json", 0, &[]);
    cluster.wait_agreed();

    let network = cluster.genesis().id();
    let mut draft =
        Draft::from_text(&fs::read_to_string(file("change.json")).expect("read"), &network)
            .expect("a draft");
    let content = draft.content.as_mut().expect("a content");
    content.record = Content::from_json(&json!({"id": "D-1", "to": "Org02", "amount": 1_000_000}));
    let Operation::Private(private) = &mut draft.body.operation else { panic!("it is public") };
    private.root = content.root().expect("a root");
    draft.signed =
        SignedTransaction::sign(&draft.body, &secret_key(&cluster.user("admin").join("user.key")));
    draft.id = id_of(&network, &draft.signed.body);
    let signature = secret_key(&cluster.node(0).join("node.key"))
        .sign(&statement_of(&network, &draft.signed.body));
    draft
        .signed
        .endorsements
        .push(Endorsement { endorser: "node0@Org01".parse().expect("a node"), signature });
    fs::write(file("change.json"), draft.to_text().expect("its text")).expect("written");
    expect(cluster, "admin-Org02", "endorse change.json", 0, &[]);
    expect(cluster, "admin-Org02", "send change.json", 0, &[]);
    cluster.wait_agreed();
    draft.id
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
    for part in [
        &format!("ok: the keeper Org01 accepted transaction {id}"),
        finding[1],
        "1000000",
        "rules version 4",
    ] {
        assert!(said.contains(part), "{said}");
    }
}
