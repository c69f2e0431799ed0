//! Invalid requests of members, and the problems that answer them.

use awc::http::Method;
use minidlt_protocol::{
    codec,
    evidence::Evidence,
    limits::MAX_BULK_TRANSACTION_BYTES,
    transaction::{Operation, SignedTransaction},
    vote::SignedVote,
};
use serde_json::json;

use super::{
    network::{ADMIN, ADMIN2, ELSEWHERE, TRADER, key_of},
    node::Node,
};

const JSON: &str = "application/json";
const CBOR: &str = "application/cbor";
const SEQ: &str = "application/cbor-seq";

struct Case {
    name: &'static str,
    who: &'static str,
    request: (Method, String),
    kind: &'static str,
    body: Vec<u8>,
    expected: (u16, &'static str),
}

fn case(
    name: &'static str,
    who: &'static str,
    (method, path): (Method, &str),
    (kind, body): (&'static str, impl Into<Vec<u8>>),
    expected: (u16, &'static str),
) -> Case {
    Case { name, who, request: (method, path.to_owned()), kind, body: body.into(), expected }
}

fn gets() -> Vec<Case> {
    let list = [
        ("no such path", "/v2/nothing", (404, "not-found")),
        ("another version", "/v2", (404, "not-found")),
        ("a block that is not there", "/v1/blocks/99", (404, "not-found")),
        (
            "a hash that no block has",
            &format!("/v1/blocks/{}", "ab".repeat(32)),
            (404, "not-found"),
        ),
        ("neither height nor hash", "/v1/blocks/last", (400, "bad-request")),
        ("a height below 0", "/v1/blocks/-1", (400, "bad-request")),
        ("a height beyond 64 bits", "/v1/blocks/18446744073709551616", (400, "bad-request")),
        ("an odd certificate", "/v1/blocks/0?certificate=maybe", (400, "bad-request")),
        ("a page of none", "/v1/blocks?limit=0", (400, "bad-request")),
        ("a page too long", "/v1/blocks?limit=101", (400, "bad-request")),
        ("an unknown parameter", "/v1/blocks?form=3", (400, "bad-request")),
        ("not an id", "/v1/transactions/zz", (400, "bad-request")),
        ("an unknown id", &format!("/v1/transactions/{}", "00".repeat(32)), (404, "not-found")),
        (
            "an unknown receipt",
            &format!("/v1/transactions/{}/receipt", "00".repeat(32)),
            (404, "not-found"),
        ),
        ("a user without an organisation", "/v1/users/trader", (400, "bad-request")),
        ("a node of an odd name", "/v1/nodes/node0@Org%2001", (400, "bad-request")),
        ("an organisation of no name", "/v1/organisations/a@b", (400, "bad-request")),
        ("a policy that is a path", "/v1/policies/a/b", (404, "not-found")),
        ("an unknown user", "/v1/users/nobody@Org01", (404, "not-found")),
        ("a proof or not", "/v1/users/trader@Org01?proof=maybe", (400, "bad-request")),
        (
            "proof of what is asked otherwise",
            "/v1/users/trader@Org01?prove=true",
            (400, "bad-request"),
        ),
        (
            "proof before the first block",
            "/v1/policies/orderers?proof=true",
            (409, "nothing-certified"),
        ),
        ("prepare takes POST", "/v1/transactions/prepare", (405, "method-not-allowed")),
        ("explain takes POST", "/v1/transactions/explain", (405, "method-not-allowed")),
        ("a question that is none", "/v1/transactions?where=ISIN", (400, "bad-request")),
        ("a question about nothing known", "/v1/transactions?what=ISIN", (400, "bad-request")),
        ("events without a websocket", "/v1/events", (400, "bad-request")),
        ("events from nowhere", "/v1/events?from=x", (400, "bad-request")),
    ];
    list.map(|(name, path, expected)| case(name, TRADER, (Method::GET, path), ("", ""), expected))
        .into()
}

/// A name, a query string, a content type, a body, and the expected status and kind.
type Submission = (&'static str, &'static str, &'static str, Vec<u8>, (u16, &'static str));

fn submissions(node: &Node) -> Vec<Case> {
    let network = &node.network;
    let encode = |signed: &SignedTransaction| codec::encode(signed);
    let mut expired = network.body(TRADER, 1);
    (expired.created, expired.expires) =
        (expired.created.minus_millis(9_000), expired.created.minus_millis(1_000));
    let mut future = network.body(TRADER, 1);
    (future.created, future.expires) =
        (future.created.plus_millis(90_000), future.created.plus_millis(99_000));
    let mut foreign = network.body(TRADER, 1);
    foreign.network = minidlt_protocol::types::Hash::ZERO;
    let by = |body| encode(&SignedTransaction::sign(&body, &key_of(TRADER)));
    let forged = encode(&SignedTransaction::sign(&network.body(TRADER, 1), &key_of(ADMIN)));
    let stranger = encode(&network.signed("nobody@Org01", 1));
    let elsewhere = encode(&network.signed(ELSEWHERE, 1));
    let mut accusing = network.body(TRADER, 1);
    let forged_vote =
        SignedVote { signature: network.prevote(3, None).signature, ..network.prevote(3, Some(7)) };
    accusing.operation = Operation::Evidence(
        Evidence::Votes { first: network.prevote(3, None), second: forged_vote }.into(),
    );
    let good = encode(&network.signed(TRADER, 1));
    let json = |value: serde_json::Value| value.to_string();
    let list: Vec<Submission> = vec![
        ("no content type", "", "", good.clone(), (415, "unsupported-media-type")),
        (
            "a form",
            "",
            "application/x-www-form-urlencoded",
            good.clone(),
            (415, "unsupported-media-type"),
        ),
        ("no body", "", CBOR, vec![], (400, "malformed-transaction")),
        ("not CBOR", "", CBOR, b"{}".to_vec(), (400, "malformed-transaction")),
        ("cut short", "", CBOR, good[..good.len() - 1].to_vec(), (400, "malformed-transaction")),
        (
            "a byte too many",
            "",
            CBOR,
            [good.clone(), vec![0]].concat(),
            (400, "malformed-transaction"),
        ),
        (
            "too large a transaction",
            "",
            CBOR,
            vec![0; MAX_BULK_TRANSACTION_BYTES + 1],
            (413, "oversized-transaction"),
        ),
        ("too large a body", "", CBOR, vec![0; (8 << 20) + 1], (413, "payload-too-large")),
        ("of another network", "", CBOR, by(foreign), (422, "wrong-network")),
        ("expired", "", CBOR, by(expired), (422, "expired-transaction")),
        ("from the future", "", CBOR, by(future), (422, "far-future-transaction")),
        ("signed by another", "", CBOR, forged, (422, "bad-signature")),
        ("by nobody enrolled", "", CBOR, stranger, (403, "unknown-author")),
        ("of a vote that was never cast", "", CBOR, by(accusing), (422, "bad-evidence")),
        ("through the wrong gateway", "", CBOR, elsewhere, (403, "gateway-not-permitted")),
        ("an empty sequence", "", SEQ, vec![], (400, "bad-request")),
        ("a broken sequence", "", SEQ, [good.clone(), vec![0xff]].concat(), (400, "bad-request")),
        ("too long a sequence", "", SEQ, vec![0; 10_001], (413, "payload-too-large")),
        (
            "too long a sequence to wait for",
            "?wait=committed",
            SEQ,
            vec![0; 1_001],
            (413, "payload-too-large"),
        ),
        ("not JSON", "", JSON, b"body".to_vec(), (400, "bad-request")),
        (
            "JSON without a signature",
            "",
            JSON,
            json(json!({ "body": "" })).into(),
            (400, "bad-request"),
        ),
        (
            "JSON with more",
            "",
            JSON,
            json(json!({ "body": "", "signature": "", "x": 1 })).into(),
            (400, "bad-request"),
        ),
        (
            "not base64",
            "",
            JSON,
            json(json!({ "body": "ä", "signature": "" })).into(),
            (400, "bad-request"),
        ),
        (
            "not a signature",
            "",
            JSON,
            json(json!({ "body": "", "signature": "AAAA" })).into(),
            (400, "bad-request"),
        ),
        ("waiting for the moon", "?wait=moon", CBOR, good.clone(), (400, "bad-request")),
        (
            "waiting too long",
            "?wait=committed&timeout=61s",
            CBOR,
            good.clone(),
            (400, "bad-request"),
        ),
        (
            "waiting an odd time",
            "?wait=committed&timeout=soon",
            CBOR,
            good.clone(),
            (400, "bad-request"),
        ),
        ("a time without waiting", "?timeout=5s", CBOR, good, (400, "bad-request")),
    ];
    list.into_iter()
        .map(|(name, query, kind, body, expected)| {
            case(
                name,
                TRADER,
                (Method::POST, &format!("/v1/transactions{query}")),
                (kind, body),
                expected,
            )
        })
        .collect()
}

fn preparations() -> Vec<Case> {
    let nested = format!(r#"{{"record":{{"content":{}{}}}}}"#, "[".repeat(40), "]".repeat(40));
    let long = format!(r#"{{"record":{{"content":"{}"}}}}"#, "x".repeat(70_000));
    let many = format!(r#"{{"record":{{"contents":[{}0]}}}}"#, "0,".repeat(10_000));
    let huge = " ".repeat((2 << 20) + 1);
    let list = [
        ("nothing to prepare", TRADER, "", (400, "bad-request")),
        ("not an operation", TRADER, "[]", (400, "bad-request")),
        ("no operation", TRADER, "{}", (400, "bad-request")),
        ("an unknown operation", TRADER, r#"{"burn":{}}"#, (400, "bad-request")),
        (
            "both contents",
            TRADER,
            r#"{"record":{"content":1,"contents":[1]}}"#,
            (400, "bad-request"),
        ),
        ("contents that are no list", TRADER, r#"{"record":{"contents":1}}"#, (400, "bad-request")),
        ("no contents", TRADER, r#"{"record":{"contents":[]}}"#, (400, "malformed-transaction")),
        ("more members", TRADER, r#"{"record":{"content":1},"x":2}"#, (400, "bad-request")),
        ("no lifetime", TRADER, r#"{"record":{"content":1},"lifetime_s":0}"#, (400, "bad-request")),
        (
            "too long a lifetime",
            TRADER,
            r#"{"record":{"content":1},"lifetime_s":7776001}"#,
            (400, "bad-request"),
        ),
        (
            "an integer beyond 64 bits",
            TRADER,
            r#"{"record":{"content":18446744073709551616}}"#,
            (400, "bad-request"),
        ),
        (
            "a float that would be rounded",
            TRADER,
            r#"{"record":{"content":0.1234567890123456789}}"#,
            (400, "bad-request"),
        ),
        ("a name twice", TRADER, r#"{"record":{"content":{"a":1,"a":2}}}"#, (400, "bad-request")),
        ("nested too deep", TRADER, &nested, (400, "malformed-transaction")),
        ("too many contents", TRADER, &many, (400, "malformed-transaction")),
        ("too large a body to prepare", TRADER, &huge, (413, "payload-too-large")),
        ("too large a record", TRADER, &long, (413, "oversized-transaction")),
        ("a node as author", "node1@Org02", r#"{"record":{"content":1}}"#, (403, "node-author")),
        (
            "the wrong gateway",
            ELSEWHERE,
            r#"{"record":{"content":1}}"#,
            (403, "gateway-not-permitted"),
        ),
    ];
    let path = (Method::POST, "/v1/transactions/prepare");
    list.map(|(name, who, body, expected)| case(name, who, path.clone(), (JSON, body), expected))
        .into()
}

fn administration() -> Vec<Case> {
    let post = |path| (Method::POST, path);
    let put = (Method::PUT, "/v1/admin/log-level");
    let long = json!({ "text": "x".repeat(1_025) }).to_string();
    let huge = vec![b' '; (64 << 10) + 1];
    let forbidden = (403, "forbidden");
    vec![
        case("stop by a trader", TRADER, post("/v1/admin/stop"), ("", ""), forbidden),
        case(
            "stop by an administrator of others",
            ADMIN2,
            post("/v1/admin/stop"),
            ("", ""),
            forbidden,
        ),
        case(
            "a backup by one",
            ADMIN2,
            post("/v1/admin/backup"),
            (JSON, r#"{"directory":"a"}"#),
            forbidden,
        ),
        case(
            "a text by a trader",
            TRADER,
            post("/v1/admin/message"),
            (JSON, r#"{"text":"x"}"#),
            forbidden,
        ),
        case("a level by a trader", TRADER, put.clone(), (JSON, r#"{"level":"info"}"#), forbidden),
        case("a check by a trader", TRADER, post("/v1/admin/verify"), ("", ""), forbidden),
        case(
            "a comparison by a node",
            "node1@Org02",
            post("/v1/admin/compare"),
            (JSON, r#"{"height":0}"#),
            forbidden,
        ),
        case(
            "an empty text",
            ADMIN,
            post("/v1/admin/message"),
            (JSON, r#"{"text":" "}"#),
            (400, "bad-request"),
        ),
        case(
            "too long a text",
            ADMIN,
            post("/v1/admin/message"),
            (JSON, long),
            (413, "payload-too-large"),
        ),
        case(
            "too large a body for a text",
            ADMIN,
            post("/v1/admin/message"),
            (JSON, huge),
            (413, "payload-too-large"),
        ),
        case("an unknown level", ADMIN, put, (JSON, r#"{"level":"loud"}"#), (400, "bad-request")),
        case(
            "a stop with GET",
            ADMIN,
            (Method::GET, "/v1/admin/stop"),
            ("", ""),
            (405, "method-not-allowed"),
        ),
        case(
            "the level by a trader",
            TRADER,
            (Method::GET, "/v1/admin/log-level"),
            ("", ""),
            forbidden,
        ),
        case(
            "a backup by a trader",
            TRADER,
            post("/v1/admin/backup"),
            (JSON, r#"{"directory":"a"}"#),
            forbidden,
        ),
        case(
            "a backup elsewhere",
            ADMIN,
            post("/v1/admin/backup"),
            (JSON, r#"{"directory":"../a"}"#),
            (400, "bad-request"),
        ),
        case(
            "a backup nowhere",
            ADMIN,
            post("/v1/admin/backup"),
            (JSON, r#"{"directory":""}"#),
            (400, "bad-request"),
        ),
        case(
            "a height beyond",
            ADMIN,
            post("/v1/admin/compare"),
            (JSON, r#"{"height":9}"#),
            (404, "not-found"),
        ),
        case(
            "a height that is none",
            ADMIN,
            post("/v1/admin/compare"),
            (JSON, r#"{"height":"x"}"#),
            (400, "bad-request"),
        ),
    ]
}

#[actix_web::test]
#[ignore = "ci"]
async fn each_is_answered_by_its_problem_and_counted() {
    let node = Node::start();
    let cases =
        [gets(), submissions(&node), preparations(), administration()].into_iter().flatten();
    let mut wrong = Vec::new();
    for Case { name, who, request: (method, path), kind, body, expected } in cases {
        let answer = node.call(who, method, &path, kind, body).await;
        let found = (answer.status.as_u16(), answer.problem());
        if (found.0, found.1.as_str()) != expected {
            wrong.push(format!("{name}: {found:?}, expected {expected:?}: {}", answer.text));
        }
        if expected.0 == 405 {
            assert!(["POST", "PUT"].contains(&answer.header("allow")), "{name}");
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    let mut text = String::new();
    prometheus_client::encoding::text::encode(&mut text, &node.metrics.registry).unwrap();
    for line in [
        r#"minidlt_requests_refused_total{reason="method-not-allowed"} 3"#,
        r#"minidlt_submissions_refused_total{reason="bad-signature"} 1"#,
    ] {
        assert!(text.contains(line), "{text}");
    }
}

#[actix_web::test]
async fn a_refusal_names_what_is_wrong_its_value_and_what_is_right() {
    let node = Node::start();
    let policy = r#"{"change": {"set_policy": {"name": "a", "policy": {"organisation": "Org01", "role": "admn"}}}}"#;
    for (who, (method, path), body, said) in [
        (
            TRADER,
            (Method::GET, "/v1/users/trader"),
            "",
            r#"user=trader: "trader" does not say of which organisation: "#,
        ),
        (
            TRADER,
            (Method::GET, "/v1/blocks?limit=x"),
            "",
            "limit=x: a whole number from 0 on is expected",
        ),
        (TRADER, (Method::GET, "/v1/blocks?results=1"), "", "results=1: true or false is expected"),
        (
            TRADER,
            (Method::GET, "/v1/blocks?form=3"),
            "",
            "form is not known here; known are from, limit, results",
        ),
        (
            TRADER,
            (Method::GET, "/v1/blocks/last"),
            "",
            "at=last: a height, a block's hash or 'latest' is expected",
        ),
        (
            TRADER,
            (Method::GET, "/v1/transactions/zz"),
            "",
            "id=zz: a hash is 64 hexadecimal digits",
        ),
        (
            TRADER,
            (Method::GET, "/v1/events?view=all"),
            "",
            "view=all: one of full, ids is expected",
        ),
        (
            TRADER,
            (Method::GET, "/v1/contracts/a%20b/module"),
            "",
            r#"contract=a b: "a b" is not a name: "#,
        ),
        (
            TRADER,
            (Method::POST, "/v1/transactions/prepare"),
            policy,
            r#"change.set_policy.policy: {"organisation":"Org01","role":"admn"}: a policy is "#,
        ),
        (TRADER, (Method::POST, "/v1/transactions"), r#"{"body": ""}"#, "signature is missing"),
        (
            ADMIN,
            (Method::POST, "/v1/admin/compare"),
            r#"{"height": "x"}"#,
            r#"height: "x": a whole number from 0 on"#,
        ),
    ] {
        let answer = node.call(who, method, path, JSON, body).await;
        assert_eq!(answer.problem(), "bad-request", "{path}");
        let detail = answer.json()["detail"].as_str().unwrap_or_default().to_owned();
        assert!(detail.starts_with(said), "{path}: {detail}");
    }
}
