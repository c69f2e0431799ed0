//! Lists, links, searches and the stream of keyed records, with a real ledger behind the API.

use minidlt_protocol::{
    genesis::TypeDefinition,
    keyed::Edit,
    transaction::{Content, Operation},
};
use serde_json::{Value, json};

use super::{
    contracts::Ledger,
    events::{block, try_watch},
    network::{Network, TRADER},
    schemas::fits,
};

fn create(record_type: &str, content: Value) -> Edit {
    Edit::create(record_type.parse().unwrap(), Content::from_json(&content))
}

/// Amends the record that an edit made, or cancels it.
fn replace(edit: &Edit, content: Option<Value>) -> Edit {
    let replaces = Some(edit.replaces.unwrap_or(0) + 1);
    let content = content.as_ref().map(Content::from_json);
    Edit { replaces, before: edit.content.clone(), content, ..edit.clone() }
}

fn revise(ledger: &mut Ledger, transactions: &[&[&Edit]]) {
    let operation =
        |edits: &&[&Edit]| (TRADER, Operation::Revise(edits.iter().copied().cloned().collect()));
    ledger.commit(transactions.iter().map(operation).collect());
}

/// One value of each item in a list, from all pages.
pub async fn all(ledger: &Ledger, path: &str, list: &str, pointer: &str) -> Value {
    let mut found = Vec::new();
    let mut after = String::new();
    loop {
        let page = ledger.found(&format!("{path}&limit=1{after}")).await;
        found.extend(
            page[list]
                .as_array()
                .unwrap()
                .iter()
                .map(|item| item.pointer(pointer).unwrap().clone()),
        );
        let Some(next) = page["next"].as_str() else { return found.into() };
        after = format!("&after={next}");
    }
}

#[actix_web::test]
#[ignore = "ci"]
async fn records_are_listed_recalled_searched_and_followed() {
    let mut network = Network::new();
    let define = |name: &str, keyed: Value| {
        let schema = Content::from_json(&json!({}));
        let keyed = serde_json::from_value(keyed).unwrap();
        (
            name.parse().unwrap(),
            TypeDefinition {
                schema,
                policy: None,
                keyed,
                indexes: vec![],
                checks: vec![],
                tally: false,
            },
        )
    };
    let boxes = json!({"key": ["id"], "references": {"lots": "lot", "boxes": "box"}});
    network.genesis.record_types =
        [define("lot", json!({"key": ["id"]})), define("box", boxes), define("note", Value::Null)]
            .into();
    network.genesis.record_types.extend([define("bill", json!({"key": ["year", "number"]}))]);
    let mut ledger = Ledger::of(network);
    let [one, two, three] =
        [1, 2, 3].map(|kg| create("lot", json!({"id": format!("L-{kg}"), "kg": kg})));
    let small = create("box", json!({"id": "small", "lots": ["L-1", "L-2"]}));
    revise(&mut ledger, &[&[&small, &one, &two, &three]]);
    let first = ledger.found("/v1/records/lot?limit=2").await;
    revise(&mut ledger, &[&[&create("box", json!({"id": "large", "boxes": ["small"]}))]]);
    let heavier = |kg| replace(&one, Some(json!({"id": "L-1", "kg": kg})));
    // The second fails, because the first has replaced the revision.
    revise(&mut ledger, &[&[&heavier(5), &replace(&three, None)], &[&heavier(6)]]);

    let next = first["next"].as_str().unwrap();
    let second = ledger.found(&format!("/v1/records/lot?after={next}")).await;
    assert_eq!(
        (&second["height"], &second["records"][0]["key"]),
        (&json!(1), &json!("L-3")),
        "as of the first page"
    );
    for (query, keys) in [
        ("", json!(["L-1", "L-2"])),
        ("cancelled=true&where=kg:ge:3&where=kg:lt:9", json!(["L-1", "L-3"])),
        ("height=2&where=kg:ge:3", json!(["L-3"])),
        ("time=1", json!([])),
        ("owner=Org02", json!([])),
    ] {
        assert_eq!(
            all(&ledger, &format!("/v1/records/lot?{query}"), "records", "/key").await,
            keys,
            "{query}"
        );
    }
    for (query, keys) in [
        ("lot/L-1/links?", json!(["small", "large"])),
        ("lot/L-1/links?depth=1", json!(["small"])),
        ("lot/L-1/links?height=1", json!(["small"])),
        ("box/small/links?", json!(["L-1", "L-2", "large"])),
        ("box/large@Org01/links?direction=out", json!(["small", "L-1", "L-2"])),
        ("box/small/links?direction=in", json!(["large"])),
    ] {
        assert_eq!(
            all(&ledger, &format!("/v1/records/{query}"), "links", "/record/key").await,
            keys,
            "{query}"
        );
    }
    let status = |revision| {
        json!([
            {
                "type": "lot",
                "name": "L-1@Org01",
                "revision": revision,
                "current": 2,
                "cancelled": false,
            },
        ])
    };
    let search = "/v1/transactions?type=lot&where=id:eq:L-1";
    assert_eq!(
        all(&ledger, search, "transactions", "/revisions").await,
        json!([status(1), status(2)])
    );
    assert_eq!(all(&ledger, search, "transactions", "/matches").await, json!([[1], [0]]));
    assert_eq!(
        all(&ledger, "/v1/transactions?where=kg:eq:6", "transactions", "/id").await,
        json!([])
    );
    assert_eq!(
        all(&ledger, "/v1/transactions?operation=revise", "transactions", "/height").await,
        json!([1, 2, 3, 3])
    );

    for (path, status, said) in [
        (&*format!("box?after={next}"), 400, "with the same question"),
        ("lot?where=kg", 400, "FIELD:OP:VALUE"),
        ("lot?colour=red", 400, "colour is not known here"),
        ("lot?limit=1001", 400, "from 1 to 1000"),
        ("lot?height=4", 404, "no block 4"),
        ("nothing", 404, "no record type 'nothing'"),
        ("bill/2026%2F1", 404, "no bill 2026/1"),
        ("bill/2026-1/proof", 400, "write year/number"),
        ("note", 422, "wrong-operation"),
        ("lot/L-1/links?depth=0", 400, "from 1 on"),
        ("box/large/links?height=1", 404, "no box large as of block 1"),
    ] {
        let answer = ledger.get(&format!("/v1/records/{path}")).await;
        assert!(answer.status == status && answer.text.contains(said), "{path}: {}", answer.text);
    }

    let mut stream = try_watch(&ledger.node, "?revisions=lot&from=2").await.unwrap();
    let frame = block(&mut stream).await;
    fits("RecordEvents", &frame);
    let told = |one: &Value| {
        json!([
            one["name"],
            one["revision"],
            one["cancelled"],
            one["content"]["kg"],
            one["changes"]
        ])
    };
    let expected = json!([
        ["L-1@Org01", 2, false, 5, [{"field": "kg", "from": 1, "to": 5}]],
        ["L-3@Org01", 2, true, 3, []],
    ]);
    assert_eq!(
        frame["revisions"].as_array().unwrap().iter().map(told).collect::<Value>(),
        expected
    );
    let mut light = try_watch(&ledger.node, "?revisions=lot&where=kg:lt:4&from=2").await.unwrap();
    assert_eq!(
        block(&mut light).await["revisions"]
            .as_array()
            .unwrap()
            .iter()
            .map(told)
            .collect::<Vec<_>>(),
        [expected[1].clone()]
    );
    for (filter, counts) in [
        ("type=lot", [0, 1, 0, 1]),
        ("type=box&where=kg:ge:1", [0, 0, 0, 0]),
        ("where=kg:ge:2&where=kg:lt:3", [0, 1, 0, 0]),
        ("where=kg:eq:6", [0, 0, 0, 0]),
    ] {
        let mut filtered = try_watch(&ledger.node, &format!("?from=0&{filter}")).await.unwrap();
        for (height, count) in counts.into_iter().enumerate() {
            let frame = block(&mut filtered).await;
            let whole = ledger.found(&format!("/v1/blocks/{height}")).await;
            assert_eq!((&frame["hash"], &frame["previous"]), (&whole["hash"], &whole["previous"]));
            assert_eq!(
                frame["content"].as_array().unwrap()[..],
                whole["content"].as_array().unwrap()[..count],
                "{filter}"
            );
        }
    }
    for refused in [
        "?revisions=note",
        "?revisions=lot&type=lot",
        "?type=nothing",
        "?type=lot&view=ids",
        "?where=kg",
    ] {
        assert!(try_watch(&ledger.node, refused).await.is_err(), "{refused}");
    }

    // A recall is whole or refused. All else does without the index.
    ledger.node.stop_indexing();
    revise(&mut ledger, &[&[&create("box", json!({"id": "late", "lots": ["L-1"]}))]]);
    revise(&mut ledger, &[&[&create("lot", json!({"id": "L-4"}))]]);
    assert_eq!(ledger.get("/v1/records/lot/L-1/links").await.problem(), "not-ready");
    let holding = ledger.found("/v1/records/box?where=lots:eq:L-1").await;
    assert_eq!(holding["records"].as_array().unwrap().len(), 2, "{holding}");
    assert_eq!(block(&mut stream).await["height"], 5);
}
