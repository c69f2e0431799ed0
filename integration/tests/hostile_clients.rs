//! Invalid input at the API of a running cluster. Each kind is refused with its own problem type
//! and a readable sentence, counted once under that name, and not stored.

use std::{collections::BTreeMap, fs, process::Command};

use base64::{Engine as _, engine::general_purpose::STANDARD as BASE64};
use minidlt_integration::{
    Answer, Author, CBOR, Cluster, Mode, counted, heights_of, now, run, secret_key, until,
};
use minidlt_protocol::{
    codec,
    crypto::{Domain, KeyKind, Signature, Statement},
    transaction::{Body, Content, Endorsement, Operation, SignedTransaction, id_of, statement_of},
    types::{Hash, Timestamp},
};
use openssl::{bn::BigNum, ec::EcKey, ecdsa::EcdsaSig};
use serde_json::{Value, json};

const JSON: &str = "application/json";
const SEQUENCE: &str = "application/cbor-seq";
/// The metrics that count refused transactions, and refused requests.
const SUBMISSIONS: &str = "minidlt_submissions_refused_total";
const REQUESTS: &str = "minidlt_requests_refused_total";

/// The four organisations that `init` creates by default, and a user who may only read.
const NETWORK: &str = "
organisations: [Org01, Org02, Org03, Org04]
nodes: [{organisation: Org01}, {organisation: Org02}, {organisation: Org03}, {organisation: Org04}]
users:
  - {name: admin, organisation: Org01, roles: [admin, submitter]}
  - {name: admin-Org02, organisation: Org02, roles: [admin, submitter]}
  - {name: admin-Org03, organisation: Org03, roles: [admin, submitter]}
  - {name: admin-Org04, organisation: Org04, roles: [admin, submitter]}
  - {name: auditor, organisation: Org01, roles: [auditor]}
  - {name: trader, organisation: Org01, roles: [submitter], gateways: [node0, node1, node2, node3]}
";

/// An invalid submission to node 0: its sender, its content, and the expected refusal.
struct Case {
    what: &'static str,
    reason: &'static str,
    status: u16,
    user: &'static str,
    content_type: &'static str,
    bytes: Vec<u8>,
}

impl Case {
    fn new(what: &'static str, reason: &'static str, status: u16, bytes: Vec<u8>) -> Self {
        Self { what, reason, status, user: "trader", content_type: CBOR, bytes }
    }

    /// A case with a JSON body. It is refused as an invalid request, so no transaction is counted.
    fn json(what: &'static str, bytes: Value) -> Self {
        let bytes = bytes.to_string().into_bytes();
        Self { content_type: JSON, ..Self::new(what, "bad-request", 400, bytes) }
    }

    fn by(self, user: &'static str) -> Self {
        Self { user, ..self }
    }

    /// Returns the expected metrics. A refused transaction also counts as a refused request.
    fn counted(&self) -> BTreeMap<String, f64> {
        let transaction = (self.reason != "bad-request").then(|| counted(SUBMISSIONS, self.reason));
        transaction
            .into_iter()
            .chain([counted(REQUESTS, self.reason)])
            .map(|name| (name, 1.0))
            .collect()
    }
}

/// Transactions with an invalid signature, or whose author lacks the permission.
fn unauthorised(cluster: &Cluster, trader: &Author) -> Vec<Case> {
    let [auditor, other] = ["auditor", "admin-Org02"].map(|name| Author::of(cluster, name));
    let body = |nonce: u64| trader.body(nonce, &json!({ "nonce": nonce }));
    let by = |author: &str| Body { author: author.parse().expect("a name"), ..body(1) };
    let signed_for = |body: &Body, domain: Domain, network: &Hash| {
        let bytes = codec::encode(body);
        let signature = trader.key.sign(&Statement::new(domain, network, [&bytes]));
        codec::encode(&SignedTransaction::new(bytes, signature))
    };
    let unsigned = SignedTransaction::new(codec::encode(&body(2)), Signature::from_bytes([0; 64]));
    let mut endorsed = SignedTransaction::sign(&body(4), &trader.key);
    endorsed
        .endorsements
        .push(Endorsement { endorser: other.identity.clone(), signature: endorsed.signature });
    let only_reads = auditor.sign(&auditor.body(5, &json!(5)));
    let for_another = signed_for(&body(8), Domain::Transaction, &Hash::ZERO);
    let elsewhere = other.sign(&other.body(6, &json!(6)));

    vec![
        Case::new("of an unknown author", "unknown-author", 403, trader.sign(&by("nobody@Org01"))),
        Case::new("in another's name", "bad-signature", 422, trader.sign(&by("admin@Org01"))),
        Case::new("unsigned", "bad-signature", 422, codec::encode(&unsigned)),
        Case::new(
            "of another domain",
            "bad-signature",
            422,
            signed_for(&body(7), Domain::Message, &trader.network),
        ),
        Case::new("signed for another network", "bad-signature", 422, for_another),
        Case::new("with a false endorsement", "bad-endorsement", 422, codec::encode(&endorsed)),
        Case::new("without the role", "role-missing", 403, only_reads).by("auditor"),
        Case::new("by a gateway not permitted", "gateway-not-permitted", 403, elsewhere)
            .by("admin-Org02"),
    ]
}

/// Transactions that are malformed, too large, of another network, or outside their lifetime.
fn unfit(trader: &Author) -> Vec<Case> {
    let with = |change: &dyn Fn(&mut Body)| {
        let mut body = trader.body(9, &json!({}));
        change(&mut body);
        trader.sign(&body)
    };
    let records = |contents: Vec<Value>| {
        with(&|body| {
            let contents = contents.iter().map(Content::from_json).collect();
            body.operation = Operation::records(contents);
        })
    };
    let aged = |by: i64| {
        with(&|body| {
            let created = body.created.millis().checked_add_signed(by).expect("a time");
            body.created = Timestamp::from_millis(created);
            body.expires = body.created.plus_millis(50_000);
        })
    };
    let long = |chars: usize| json!("x".repeat(chars));
    let body = BASE64.encode(codec::encode(&trader.body(10, &json!({}))));

    vec![
        Case::new("junk", "malformed-transaction", 400, b"junk".to_vec()),
        Case::new("an empty map", "malformed-transaction", 400, vec![0xa0]),
        Case::new(
            "without a life",
            "malformed-transaction",
            400,
            with(&|body| body.expires = body.created),
        ),
        Case::new("without a record", "malformed-transaction", 400, records(vec![])),
        Case::new(
            "a record over 64 KiB",
            "oversized-transaction",
            413,
            records(vec![long(70 << 10)]),
        ),
        Case::new(
            "records over 1 MiB",
            "oversized-transaction",
            413,
            records(vec![long(600 << 10), long(600 << 10)]),
        ),
        Case::new(
            "of another network",
            "wrong-network",
            422,
            with(&|body| body.network = Hash::ZERO),
        ),
        Case::new("expired", "expired-transaction", 422, aged(-100_000)),
        Case::new("of the far future", "far-future-transaction", 422, aged(100_000)),
        Case::json("JSON without a signature", json!({ "body": body })),
        Case::json(
            "JSON with half a signature",
            json!({ "body": body, "signature": BASE64.encode([1_u8; 32]) }),
        ),
    ]
}

/// Returns the heights, heads and mempools of all nodes.
fn standing(cluster: &Cluster) -> Vec<Value> {
    let of = |node| {
        let status = cluster.get(node, "/v1/status");
        ["height", "head", "mempool"].map(|member| status[member].clone())
    };
    (0..cluster.size()).flat_map(of).collect()
}

/// Submits a case to node 0. Checks the refusal, and that it is counted once under the right name.
fn assert_refused(cluster: &Cluster, case: &Case) -> Answer {
    let before = cluster.samples(0, &[SUBMISSIONS, REQUESTS]);
    let answer = cluster.post(0, case.user, "", case.content_type, &case.bytes);
    let what = case.what;
    assert_eq!(
        (answer.status, answer.problem().as_str()),
        (case.status, case.reason),
        "{what}: {answer:?}"
    );
    let changes = cluster.samples(0, &[SUBMISSIONS, REQUESTS]).since(&before);
    assert_eq!(changes, case.counted(), "{what}: counted once, as what it is");
    answer
}

#[test]
#[ignore = "full"]
fn invalid_transaction_is_refused_by_name_and_not_stored() {
    let mut cluster = Cluster::init_from(NETWORK, 4, Mode::Bft);
    cluster.start_all();
    let trader = Author::of(&cluster, "trader");
    let stood = standing(&cluster);
    assert_eq!(stood[0], 0, "the ledger is at genesis");
    for case in unfit(&trader).into_iter().chain(unauthorised(&cluster, &trader)) {
        let answer = assert_refused(&cluster, &case);
        assert_eq!(standing(&cluster), stood, "{}: nothing is stored, on any node", case.what);
        if case.reason == "gateway-not-permitted" {
            assert!(answer.body.contains("node1@Org02"), "it names the gateways: {answer:?}");
        }
    }
}

#[test]
#[ignore = "full"]
fn resubmitted_transaction_is_committed_once() {
    // With ECDSA, the same bytes have many signatures.
    let mut cluster = Cluster::init_with(4, Mode::Bft, &["--keys", "secp256k1"]);
    cluster.start_all();
    let trader = Author::of(&cluster, "trader");
    let body = trader.body(1, &json!({ "only": "once" }));
    let id = trader.id(&body);
    let bytes = trader.sign(&body);
    let before = cluster.samples(0, &[SUBMISSIONS, REQUESTS]);

    // The transaction is in one request twice. The second copy finds the first in the mempool.
    let twice = cluster.post(0, "trader", "", SEQUENCE, &bytes.repeat(2));
    assert_eq!(twice.status, 202, "{twice:?}");
    let pending = json!({ "id": id, "status": "pending" });
    assert_eq!(
        twice.json(),
        json!({ "transactions": [pending, pending], "accepted": 2, "refused": 0 })
    );

    let first = cluster.post(0, "trader", "?wait=committed&timeout=30s", CBOR, &bytes);
    let place = first.json();
    assert_eq!(
        (first.status, &place["status"], &place["id"]),
        (200, &json!("committed"), &json!(id)),
        "{first:?}"
    );
    until("all nodes have it", || {
        (0..4).all(|i| cluster.height(i) >= place["height"].as_u64().expect("a height"))
    });
    // A transaction's id does not depend on its signature. With another valid signature it is the
    // same transaction.
    let resigned = signed_anew(&cluster, &body);
    assert_ne!(resigned, bytes);
    for node in 0..4 {
        for bytes in [&bytes, &resigned] {
            let again = cluster.post(node, "trader", "", CBOR, bytes);
            assert_eq!(
                (again.status, again.json()),
                (200, place.clone()),
                "node {node}: {again:?}"
            );
        }
    }
    cluster.wait_agreed();
    for node in 0..4 {
        assert_eq!(heights_of(&cluster.chain(node), &id).len(), 1, "node {node} holds it once");
        assert_eq!(
            cluster.get(node, "/v1/status")["mempool"]["transactions"],
            0,
            "node {node} waits with no more"
        );
    }
    let refused = cluster.samples(0, &[SUBMISSIONS, REQUESTS]).since(&before);
    assert_eq!(refused, BTreeMap::new(), "to submit again is no fault");

    // An expired transaction that was committed is still answered in the same way.
    let mut short = trader.body(2, &json!({"life": "short"}));
    short.expires = now().plus_millis(10_000);
    // Half of the signatures by tokens have a high S, which the node lowers.
    let mut high_s = SignedTransaction::sign(&short, &trader.key);
    high_s.signature = negate_s(&high_s.signature);
    let bytes = codec::encode(&high_s);
    let committed = cluster.post(0, "trader", "?wait=committed&timeout=30s", CBOR, &bytes);
    assert_eq!(
        (committed.status, &committed.json()["status"]),
        (200, &json!("committed")),
        "{committed:?}"
    );
    until("its life is over", || now() > short.expires);
    let again = cluster.post(0, "trader", "", CBOR, &bytes);
    assert_eq!((again.status, again.json()), (200, committed.json()), "{again:?}");
}

#[test]
#[ignore = "full"]
fn invalid_request_gets_a_problem_or_no_connection() {
    let cluster = Cluster::start(1, Mode::Bft);
    let status = format!("{}/v1/status", cluster.api(0));
    let no_certificate = run(Command::new("curl").args(["--silent", "--insecure", &status]));
    assert!(
        no_certificate.contains("urn:minidlt:problem:certificate-required"),
        "{no_certificate}"
    );
    let page = run(Command::new("curl").args(["--silent", "--insecure", &cluster.api(0)]));
    assert!(page.contains("yours showed none") && page.contains("tls.p12"), "{page}");
    let large = cluster.directory.path().join("large");
    fs::write(&large, vec![0_u8; 9 << 20]).expect("more than a body may have");
    let large = format!("@{}", large.display());
    let large = ["--header", "content-type: application/cbor", "--data-binary", large.as_str()];
    let cases: [(&str, &[&str], u16, &str); 8] = [
        ("/v1/nothing", &[], 404, "not-found"),
        ("/v1/status", &["--request", "DELETE"], 405, "method-not-allowed"),
        ("/v1/blocks/zzz", &[], 400, "bad-request"),
        ("/v1/blocks/99999", &[], 404, "not-found"),
        ("/v1/transactions", &["--json", "{"], 400, "bad-request"),
        (
            "/v1/transactions",
            &["--header", "content-type: text/plain", "--data", "x"],
            415,
            "unsupported-media-type",
        ),
        ("/v1/transactions", &large, 413, "payload-too-large"),
        ("/v1/admin/stop", &["--request", "POST"], 403, "forbidden"),
    ];
    for (path, extra, status, reason) in cases {
        let before = cluster.samples(0, &[SUBMISSIONS, REQUESTS]);
        let answer = cluster.ask(0, "trader", path, extra);
        assert_eq!(
            (answer.status, answer.problem().as_str()),
            (status, reason),
            "{path}: {answer:?}"
        );
        let changes = cluster.samples(0, &[SUBMISSIONS, REQUESTS]).since(&before);
        assert_eq!(
            changes,
            BTreeMap::from([(counted(REQUESTS, reason), 1.0)]),
            "{path}: counted once"
        );
    }
    assert_eq!(cluster.get(0, "/v1/status")["height"], 0);
}

/// Returns a transaction of the trader with another valid signature than the deterministic one of
/// RFC 6979.
fn signed_anew(cluster: &Cluster, body: &Body) -> Vec<u8> {
    let path = cluster.user("trader").join("user.key");
    let key =
        EcKey::private_key_from_pem(&fs::read(&path).expect("the trader's key")).expect("a key");
    let bytes = codec::encode(body);
    let id = id_of(&body.network, &bytes);
    let signature = EcdsaSig::sign(id.as_bytes(), &key)
        .and_then(|signature| signature.to_der())
        .expect("signed");
    let signature = Signature::normalise(KeyKind::Secp256k1, &signature).expect("a signature");
    assert_ne!(signature, secret_key(&path).sign(&statement_of(&body.network, &bytes)));
    codec::encode(&SignedTransaction::new(bytes, signature))
}

/// Returns the other valid ECDSA signature over the same bytes, with S negated.
fn negate_s(signature: &Signature) -> Signature {
    let order = hex::decode("fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141")
        .expect("hex");
    let order = BigNum::from_slice(&order).expect("a number");
    let s = BigNum::from_slice(&signature.as_bytes()[32..]).expect("a number");
    let negated = (&order - &s).to_vec_padded(32).expect("32 bytes");
    let mut bytes = *signature.as_bytes();
    bytes[32..].copy_from_slice(&negated);
    Signature::from_bytes(bytes)
}
