//! Queries for transactions at the API.

use std::time::Duration;

use minidlt_api::limits::INDEX_WAIT;
use minidlt_protocol::{
    contract::ModuleBytes,
    transaction::{Content, Operation, SignedTransaction, TransactionBytes, readable},
    types::{Hash, Height},
};
use serde_json::{Value, json};
use tokio::time::timeout;

use super::{
    network::{ADMIN, ADMIN2, TRADER, key_of},
    node::Node,
    schemas::fits,
};

const PATH: &str = "/v1/transactions";

/// A transaction with these records.
fn records(
    node: &Node,
    author: &str,
    nonce: u64,
    of: Option<&str>,
    contents: &[Value],
) -> TransactionBytes {
    let contents = contents.iter().map(Content::from_json).collect();
    let operation = Operation::Record {
        record_type: of.map(|name| name.parse().unwrap()),
        contents,
        documents: vec![],
    };
    let body =
        minidlt_protocol::transaction::Body { operation, ..node.network.body(author, nonce) };
    (&SignedTransaction::sign(&body, &key_of(author))).into()
}

/// A node with three blocks: two trades; a bulk record of another author; a record with a type.
fn filled() -> Node {
    let node = Node::start();
    let trade = |nonce, isin: &str, price: f64| {
        records(
            &node,
            TRADER,
            nonce,
            None,
            &[json!({"ISIN": isin, "price": price, "note": {"by": "x"}})],
        )
    };
    node.chain.commit(vec![trade(1, "DE01", 10.5), trade(2, "DE02", 20.0)]);
    let bulk = [
        json!({"ISIN": "DE01", "price": 1}),
        json!({"ISIN": "DE02", "price": 10.5}),
        json!({"ISIN": "DE01"}),
    ];
    node.chain.commit(vec![records(&node, ADMIN, 3, None, &bulk)]);
    node.chain.commit(vec![records(&node, TRADER, 4, Some("invoice"), &[json!({"ISIN": 7})])]);
    node
}

async fn asked(node: &Node, query: &str) -> Value {
    let answer = node.get(TRADER, &format!("{PATH}?{query}")).await;
    assert_eq!(answer.status.as_u16(), 200, "{query}: {}", answer.text);
    answer.json()
}

/// The places in an answer, and the positions of the matching records.
async fn places(node: &Node, query: &str) -> Vec<(u64, u64, Value)> {
    let answer = asked(node, query).await;
    assert_eq!(
        (&answer["partial"], &answer["next"]),
        (&json!(false), &Value::Null),
        "{query}: {answer}"
    );
    let place = |found: &Value| {
        (
            found["height"].as_u64().unwrap(),
            found["position"].as_u64().unwrap(),
            found["matches"].clone(),
        )
    };
    answer["transactions"].as_array().unwrap().iter().map(place).collect()
}

#[actix_web::test]
async fn what_is_asked_for_is_found() {
    let node = filled();
    let none = json!([]);
    let all = vec![
        (1, 0, none.clone()),
        (1, 1, none.clone()),
        (2, 0, none.clone()),
        (3, 0, none.clone()),
    ];
    assert_eq!(places(&node, "").await, all);
    let reversed: Vec<_> = all.iter().rev().cloned().collect();
    assert_eq!(places(&node, "order=desc").await, reversed);

    let first = json!([0]);
    assert_eq!(
        places(&node, "field=ISIN&value=DE01").await,
        [(1, 0, first.clone()), (2, 0, json!([0, 2]))]
    );
    // One record must meet all conditions.
    let both = "where=ISIN:eq:DE02&where=price:lt:20";
    assert_eq!(places(&node, both).await, [(2, 0, json!([1]))]);
    assert_eq!(places(&node, "where=price:ge:10.5&where=price:le:20").await.len(), 3);
    assert_eq!(places(&node, "where=price:eq:1.050e1").await.len(), 2, "as a number");
    assert_eq!(places(&node, "where=ISIN:eq:7").await, [(3, 0, first.clone())]);
    assert_eq!(places(&node, "where=ISIN:eq:%227%22").await, [], "as text");
    assert_eq!(places(&node, "where=ISIN:ge:7").await, [(3, 0, first.clone())], "numbers alone");
    assert_eq!(places(&node, "where=ISIN:ge:%227%22").await.len(), 3, "texts alone");
    assert_eq!(places(&node, "where=ISIN:eq:12345678901234567890123").await, [], "no number is it");
    // There is no index of this field, but there are only a few transactions to read.
    assert_eq!(
        places(&node, "where=note.by:eq:x").await,
        [(1, 0, first.clone()), (1, 1, first.clone())]
    );
    assert_eq!(places(&node, "author=admin%40Org01").await, [(2, 0, none.clone())]);
    assert_eq!(places(&node, "organisation=Org01").await, all);
    assert_eq!(places(&node, "organisation=Org02").await, []);
    assert_eq!(places(&node, "operation=record&type=invoice").await, [(3, 0, none.clone())]);
    assert_eq!(places(&node, "operation=change").await, []);
    assert_eq!(places(&node, "from=2&to=2").await, [(2, 0, none.clone())]);
    let created = asked(&node, "from=2&to=2").await["transactions"][0]["created"].as_u64().unwrap();
    assert_eq!(
        places(&node, &format!("since={created}&until={created}")).await,
        [(2, 0, none.clone())]
    );
    assert_eq!(places(&node, &format!("until={}", created - 1)).await, all[..2]);
    assert_eq!(places(&node, "from=9").await, []);

    let found = asked(&node, "field=ISIN&value=DE02&limit=1").await;
    let one = &found["transactions"][0];
    let single = node.get(TRADER, &format!("{PATH}/{}", one["id"].as_str().unwrap())).await.json();
    for same in ["id", "status", "height", "position", "result", "transaction"] {
        assert_eq!(one[same], single[same], "{same}");
    }
    let status = node.get(TRADER, "/v1/status").await.json();
    let ready = |field: &str| json!({"field": field, "height": 3, "state": "ready"});
    let fields = [ready("ISIN"), ready("price")];
    assert_eq!(
        status["indexes"],
        json!({"height": 3, "state": "ready", "fields": fields, "failed": null})
    );
}

#[actix_web::test]
async fn status_has_the_restrictions_only_for_the_nodes_organisation() {
    let node = Node::start();
    assert_eq!(
        node.get(ADMIN, "/v1/status").await.json()["restrictions"],
        json!({"readers": ["submitter"], "log_reads": false, "endorse": ["record-type/trade"]})
    );

    let status = node.get(ADMIN2, "/v1/status").await.json();
    assert!(status["height"].is_number() && status.get("restrictions").is_none(), "{status}");
}

#[actix_web::test]
async fn pages_lead_to_all_and_a_cursor_outlives_blocks() {
    let node = filled();
    for order in ["asc", "desc"] {
        let mut after = String::new();
        let mut found = Vec::new();
        let question = format!("where=ISIN:ge:A&order={order}&to=3&limit=1");
        loop {
            let page = asked(&node, &format!("{question}{after}")).await;
            found.extend(
                page["transactions"].as_array().unwrap().iter().map(|one| one["id"].clone()),
            );
            node.chain.commit(vec![]);
            match page["next"].as_str() {
                Some(next) => after = format!("&after={next}"),
                None => break,
            }
        }
        assert_eq!(found.len(), 3, "{order}");
        found.sort_by_key(Value::to_string);
        found.dedup();
        assert_eq!(found.len(), 3, "{order}");
    }
}

/// Otherwise, it would say that there is nothing more.
#[actix_web::test]
async fn a_node_with_fewer_blocks_does_not_go_on_with_a_page() {
    let next = asked(&filled(), "limit=3").await["next"].as_str().unwrap().to_owned();
    let answer = Node::start().get(TRADER, &format!("{PATH}?limit=3&after={next}")).await;
    assert_eq!(
        (answer.status.as_u16(), answer.problem().as_str()),
        (503, "not-ready"),
        "{}",
        answer.text
    );
}

/// Otherwise, it would leave out the blocks that it has not indexed.
#[actix_web::test]
async fn a_node_with_fewer_indexed_blocks_does_not_go_on_with_a_page() {
    let node = filled();
    let mut late = filled();
    assert_eq!(asked(&late, "").await["to"], 3);
    late.stop_indexing();
    for one in [&node, &late] {
        let two = [8, 9].map(|nonce| records(one, TRADER, nonce, None, &[json!({"ISIN": "DE09"})]));
        one.chain.commit(two.to_vec());
    }
    for question in ["limit=5", "limit=1&order=desc"] {
        let next = asked(&node, question).await["next"].as_str().unwrap().to_owned();
        let answer = late.get(TRADER, &format!("{PATH}?{question}&after={next}")).await;
        assert_eq!(
            (answer.status.as_u16(), answer.problem().as_str()),
            (503, "not-ready"),
            "{}",
            answer.text
        );
    }
}

#[actix_web::test]
async fn what_is_not_understood_names_the_parameter() {
    let node = filled();
    for (query, name) in [
        ("where=ISIN", "where=ISIN: write FIELD:OP:VALUE"),
        ("limit=1000", "limit=1000: from 1 to 100"),
        ("colour=red", "colour=red: not known"),
        ("field=ISIN", "field=ISIN: it needs a 'value'"),
        ("after=7.1", "after=7.1: give the 'next'"),
        ("since=today", "since=today: a whole number"),
    ] {
        let answer = node.get(TRADER, &format!("{PATH}?{query}")).await;
        assert_eq!(
            (answer.status.as_u16(), answer.problem().as_str()),
            (400, "bad-request"),
            "{query}"
        );
        assert!(answer.json()["detail"].as_str().unwrap().starts_with(name), "{}", answer.text);
    }
    let next = asked(&node, "limit=1").await["next"].as_str().unwrap().to_owned();
    let other = node.get(TRADER, &format!("{PATH}?limit=1&order=desc&after={next}")).await;
    assert!(
        other.json()["detail"].as_str().unwrap().contains("another question"),
        "{}",
        other.text
    );
}

/// A transaction that was reported as committed can be found at once.
#[actix_web::test]
async fn a_question_right_after_the_commit_finds_it() {
    let node = Node::start();
    for nonce in 0..50_u64 {
        let isin = format!("X{nonce}");
        let head =
            node.chain.commit(vec![records(&node, TRADER, nonce, None, &[json!({"ISIN": isin})])]);
        let found = asked(&node, &format!("field=ISIN&value={isin}")).await;
        assert_eq!(found["transactions"][0]["height"], json!(head.height), "{found}");
        assert_eq!(found["to"], json!(head.height));
    }
}

/// Blocks that are committed while a query is answered do not make the answer partial.
#[actix_web::test]
#[ignore = "ci"]
async fn answers_are_whole_while_blocks_come() {
    let node = filled();
    let chain = node.chain.clone();
    let (stop, stopped) = std::sync::mpsc::channel::<()>();
    let commits = std::thread::spawn(move || {
        let mut blocks = 0;
        while stopped.try_recv() == Err(std::sync::mpsc::TryRecvError::Empty) {
            chain.commit(vec![]);
            blocks += 1;
            std::thread::sleep(Duration::from_millis(1));
        }
        blocks
    });
    for _ in 0..100 {
        let answer = asked(&node, "field=ISIN&value=DE01&limit=1").await;
        assert_eq!(answer["partial"], false, "{answer}");
    }
    drop(stop);
    assert!(commits.join().unwrap() > 20);
}

/// A query does not wait for ever for an index that has stopped. It is refused, or a partial answer
/// says how far it goes.
#[actix_web::test]
async fn an_answer_that_lags_says_so() {
    let mut node = filled();
    assert_eq!(asked(&node, "").await["to"], 3);
    node.stop_indexing();
    let head = node.chain.commit(vec![records(&node, TRADER, 9, None, &[json!({"ISIN": "DE09"})])]);
    assert_eq!(head.height, Height::new(4));
    let refused = node.get(TRADER, &format!("{PATH}?field=ISIN&value=DE09")).await;
    assert_eq!((refused.status.as_u16(), refused.problem().as_str()), (503, "not-ready"));
    assert!(refused.text.contains("only up to block 3"), "{}", refused.text);
    let answer = asked(&node, "field=ISIN&value=DE09&partial=true").await;
    assert_eq!((&answer["partial"], &answer["to"]), (&json!(true), &json!(3)), "{answer}");
    assert_eq!(answer["transactions"], json!([]));
    let earlier = asked(&node, "field=ISIN&value=DE01&to=3").await;
    assert_eq!((&earlier["partial"], &earlier["to"]), (&json!(false), &json!(3)), "{earlier}");
    // A query that waited for the index could never win this race. A busy machine only needs more
    // attempts.
    let prompt_answer = async {
        while timeout(INDEX_WAIT / 2, asked(&node, "field=ISIN&value=DE01&to=3")).await.is_err() {}
    };
    timeout(Duration::from_secs(60), prompt_answer).await.expect("what is asked about is indexed");
}

#[actix_web::test]
async fn blocks_tell_results_if_they_are_asked_to() {
    let node = filled();
    let page = node.get(TRADER, "/v1/blocks?results=true").await.json();
    let transactions = page["blocks"]
        .as_array()
        .unwrap()
        .iter()
        .flat_map(|block| block["content"].as_array().unwrap());
    let results: Vec<&Value> = transactions.map(|transaction| &transaction["result"]).collect();
    assert_eq!(results, [&json!({"status": "ok"}); 4]);
    let page = node.get(TRADER, "/v1/blocks").await.json();
    assert_eq!(page["blocks"][1]["content"][0].get("result"), None);
    let certified = node.get(TRADER, "/v1/blocks/1?certificate=true").await.json();
    assert_eq!(certified["certificate"]["height"], 1);
}

/// So a client generated from the document can read the history of any contract.
#[test]
fn history_of_a_contract_matches_the_openapi_document() {
    let name = "keeper";
    let proposal = Hash::ZERO;
    let module = ModuleBytes::from(vec![0; 8]);
    let policy = json!({"organisation": "Org01", "role": "admin"});
    for change in [
        json!({
            "deploy": {
                "name": name,
                "version": "1",
                "module": module,
                "policy": policy,
                "in_force": true,
            },
        }),
        json!({"approve": {"name": name, "proposal": proposal}}),
        json!({"withdraw": {"name": name, "proposal": proposal}}),
        json!({
            "update": {
                "name": name,
                "revision": 0,
                "version": "2",
                "module": module,
                "in_force": true,
            },
        }),
        json!({"disable": {"name": name}}),
        json!({"enable": {"name": name, "revision": 1}}),
    ] {
        let operation: Operation = serde_json::from_value(json!({"contract": change})).unwrap();
        fits("HistoricOperation", &readable(&operation).unwrap());
    }
}
