//! Proposals over the API: made, endorsed, listed, awaited and withdrawn.

use std::sync::Arc;

use awc::http::{Method, StatusCode};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_protocol::{
    crypto::Signature,
    governance::{Change, SetPolicy},
    registry::{Entry, Role, User, default_policy},
    transaction::{Body, Endorsement, Operation, SignedTransaction, id_of, statement_of},
    types::RulesVersion,
};
use serde_json::{Value, json};

use super::{
    events::{block, try_watch},
    network::{ADMIN, ADMIN2, Network, TRADER, identity, key_of},
    node::{Answer, Node},
};

const PATH: &str = "/v1/proposals";

fn change(network: &Network) -> SignedTransaction {
    let set =
        SetPolicy { name: "other".parse().unwrap(), revision: None, policy: default_policy() };
    let body = Body {
        operation: Operation::Change(Change::SetPolicy(set).into()),
        ..network.body(ADMIN, 1)
    };
    SignedTransaction::sign(&body, &key_of(ADMIN))
}

async fn propose(node: &Node, who: &str, signed: &SignedTransaction) -> Answer {
    let text = |signature: &Signature| STANDARD.encode(signature.as_bytes());
    let endorsements = signed.endorsements.iter();
    let endorsements: Vec<Value> = endorsements
        .map(|one| json!({ "endorser": one.endorser, "signature": text(&one.signature) }))
        .collect();
    let body = STANDARD.encode(&signed.body);
    let json =
        json!({ "body": body, "signature": text(&signed.signature), "endorsements": endorsements });
    // Libraries of 0.6.0 send this parameter.
    node.call(who, Method::POST, PATH, "application/json", json.to_string()).await
}

#[actix_web::test]
async fn proposal_waits_for_who_is_asked() {
    let node = Node::start();
    let mut signed = change(&node.network);
    let network = node.network.genesis.id();
    let id = id_of(&network, &signed.body).to_string();
    let none = node.get(ADMIN, PATH).await.json();
    assert_eq!((&none["changes"], &none["proposals"]), (&json!(0), &json!([])));
    let waiting = format!("{PATH}?changes=0");
    let waiting = node.get(ADMIN2, &waiting);
    let (made, seen) = tokio::join!(propose(&node, ADMIN, &signed), waiting);
    assert_eq!(made.status, StatusCode::ACCEPTED, "{}", made.text);
    let made = made.json();
    let seen = seen.json();
    assert_eq!(
        (&made["id"], &made["asks_you"], &made["complete"]),
        (&json!(id), &json!(false), &json!(false))
    );
    assert_eq!(
        (&seen["proposals"][0]["id"], &seen["proposals"][0]["asks_you"]),
        (&json!(id), &json!(true))
    );
    assert_eq!(seen["proposals"][0]["operation"]["change"]["set_policy"]["name"], "other");

    let signature = key_of(ADMIN2).sign(&statement_of(&network, &signed.body));
    signed.endorsements.push(Endorsement { endorser: identity(ADMIN2), signature });
    let endorsed = propose(&node, ADMIN2, &signed).await.json();
    assert_eq!(endorsed["endorsers"][0]["organisation"], identity(ADMIN2).organisation.as_str());
    let whole = node.get(TRADER, &format!("{PATH}/{id}")).await.json();
    assert_eq!(whole["transaction"]["endorsements"].as_array().map(Vec::len), Some(1));

    let withdraw = format!("{PATH}/{id}/withdraw");
    let refused = node.call(TRADER, Method::POST, &withdraw, "", "").await;
    assert_eq!(refused.status, StatusCode::FORBIDDEN, "{}", refused.text);
    assert_eq!(node.call(ADMIN, Method::POST, &withdraw, "", "").await.status, StatusCode::OK);
    assert_eq!(node.get(TRADER, &format!("{PATH}/{id}")).await.status, StatusCode::NOT_FOUND);
    let again = propose(&node, ADMIN, &signed).await;
    assert!(again.json()["detail"].as_str().unwrap().contains("withdrawn"), "{}", again.text);
    assert_eq!(node.get(ADMIN, PATH).await.json()["proposals"], Value::Array(vec![]));
}

#[actix_web::test]
async fn proposal_that_no_node_may_submit_says_so() {
    let node = Node::start();
    node.registries.send_modify(|registry| {
        let registry = Arc::make_mut(registry);
        let admin = registry.users[&identity(ADMIN)].clone();
        let roles = [Role::PolicyInvoker].into();
        registry.put(Entry::User(User { gateways: [].into(), roles, ..admin }));
    });
    let made = propose(&node, ADMIN, &change(&node.network)).await;
    assert_eq!(made.json()["refusal"]["kind"], "gateway-not-permitted", "{}", made.text);
}

#[actix_web::test]
async fn retired_rules_prepare_and_take_a_change_but_no_record() {
    let node = Node::start();
    node.registries.send_modify(|registry| {
        let registry = Arc::make_mut(registry);
        registry.rules = RulesVersion::FIRST;
        registry.users.get_mut(&identity(ADMIN)).unwrap().roles.insert(Role::PolicyInvoker);
    });
    let prepare = async |asked: Value| {
        let path = "/v1/transactions/prepare";
        node.call(ADMIN, Method::POST, path, "application/json", asked.to_string()).await
    };

    let refused = prepare(json!({"record": {"content": {"kg": 1}}})).await;
    assert_eq!(
        (refused.status, refused.problem().as_str()),
        (StatusCode::CONFLICT, "rules-too-old")
    );
    assert!(refused.text.contains("minidlt rules adopt"), "{}", refused.text);

    let set = json!({"set_policy": {"name": "other", "policy": default_policy()}});
    let prepared = prepare(json!({ "change": set })).await;
    assert_eq!(prepared.status, StatusCode::OK, "{}", prepared.text);

    let made = propose(&node, ADMIN, &change(&node.network)).await;
    assert_eq!((made.status, &made.json()["refusal"]), (StatusCode::ACCEPTED, &Value::Null));
}

#[actix_web::test]
async fn proposal_that_is_committed_cannot_be_withdrawn() {
    let node = Node::start();
    let signed = change(&node.network);
    assert_eq!(propose(&node, ADMIN, &signed).await.status, StatusCode::ACCEPTED);
    node.chain.commit(vec![(&signed).into()]);
    let withdraw = format!("{PATH}/{}/withdraw", id_of(&node.network.genesis.id(), &signed.body));
    let refused = node.call(ADMIN, Method::POST, &withdraw, "", "").await;
    assert_eq!(
        (refused.status, refused.problem().as_str()),
        (StatusCode::CONFLICT, "already-committed")
    );
}

#[actix_web::test]
async fn bad_endorsement_of_a_proposal_is_refused() {
    let node = Node::start();
    let change = change(&node.network);
    let network = node.network.genesis.id();
    let with = |endorser: &str, key: &str, body: &[u8]| {
        let signature = key_of(key).sign(&statement_of(&network, body));
        SignedTransaction {
            endorsements: vec![Endorsement { endorser: identity(endorser), signature }],
            ..change.clone()
        }
    };
    let bad = [
        with(ADMIN2, TRADER, &change.body),
        with(ADMIN2, ADMIN2, b"other"),
        with("nobody@Org01", ADMIN, &change.body),
    ];
    for is_there in [false, true] {
        for one in &bad {
            let refused = propose(&node, ADMIN2, one).await;
            let kind = refused.json()["type"].clone();
            assert_eq!(
                (refused.status, kind),
                (StatusCode::UNPROCESSABLE_ENTITY, json!("urn:minidlt:problem:bad-endorsement"))
            );
        }
        let there = node.get(ADMIN, PATH).await.json()["proposals"].as_array().map(Vec::len);
        assert_eq!(there, Some(usize::from(is_there)), "nothing bad is kept");
        assert_eq!(propose(&node, ADMIN, &change).await.status, StatusCode::ACCEPTED);
    }
    let shown = node.get(ADMIN2, &format!("{PATH}/{}", id_of(&network, &change.body))).await.json();
    let message = STANDARD.encode(statement_of(&network, &change.body).message());
    assert_eq!((&shown["message"], &shown["digest"]), (&json!(message), &shown["id"]));

    let good = with(ADMIN2, ADMIN2, &change.body);
    for _ in 0..2 {
        let taken = propose(&node, ADMIN2, &good).await;
        assert_eq!(
            (taken.status, taken.json()["endorsers"].as_array().map(Vec::len)),
            (StatusCode::ACCEPTED, Some(1))
        );
    }
}

#[actix_web::test]
async fn proposals_are_listed_by_folder_and_in_pages() {
    let node = Node::start();
    let mut ids = Vec::new();
    for nonce in 0..5 {
        let created = node.network.body(ADMIN, 0).created.minus_millis(1_000 * (5 - nonce));
        let body = Body { created, nonce, ..Body::decode(&change(&node.network).body).unwrap() };
        ids.push(propose(&node, ADMIN, &SignedTransaction::sign(&body, &key_of(ADMIN))).await.json()["id"].clone());
    }
    let withdraw = format!("{PATH}/{}/withdraw", ids[1].as_str().unwrap());
    node.call(ADMIN, Method::POST, &withdraw, "", "").await;
    let listed = |page: &Value| {
        page["proposals"]
            .as_array()
            .unwrap()
            .iter()
            .map(|one| one["id"].clone())
            .collect::<Vec<_>>()
    };

    let first = node.get(ADMIN2, &format!("{PATH}?folder=asks_you&limit=3")).await.json();
    assert_eq!(first["counts"], json!({"asks_you": 4, "yours": 0, "others": 0, "ended": 1}));
    assert_eq!(listed(&first), [0, 2, 3].map(|at| ids[at].clone()));
    let rest = format!("{PATH}?folder=asks_you&limit=3&after={}", first["next"].as_str().unwrap());
    let rest = node.get(ADMIN2, &rest).await.json();
    assert_eq!((listed(&rest), rest.get("next")), (vec![ids[4].clone()], None));
    assert_eq!(node.get(ADMIN, &format!("{PATH}?limit=0")).await.json()["counts"]["yours"], 4);

    let ended = node.get(TRADER, &format!("{PATH}?folder=ended")).await.json();
    assert_eq!(
        (listed(&ended), &ended["proposals"][0]["ended"]["outcome"]),
        (vec![ids[1].clone()], &json!("withdrawn"))
    );
    assert_eq!(node.get(TRADER, &format!("{PATH}?after=x")).await.status, StatusCode::BAD_REQUEST);
}

#[actix_web::test]
async fn stream_of_blocks_tells_of_proposals_on_request() {
    let node = Node::start();
    let mut told = try_watch(&node, "?view=ids&proposals=true").await.unwrap();
    let mut blocks_alone = try_watch(&node, "?view=ids").await.unwrap();
    assert_eq!(block(&mut told).await, json!({ "proposals": { "changes": 0 } }));
    propose(&node, ADMIN, &change(&node.network)).await;
    assert_eq!(block(&mut told).await, json!({ "proposals": { "changes": 1 } }));
    node.chain.commit(vec![]);
    assert_eq!(block(&mut told).await["ids"], json!([]), "and then of blocks");
    assert_eq!(
        block(&mut blocks_alone).await["ids"],
        json!([]),
        "who did not ask hears of blocks alone"
    );
}
