//! The vectors and the failures of a load, against a small model of a node.

use std::collections::{BTreeMap, VecDeque};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_core::{codec, crypto::Signature, private::PrivateContent, types::Hash};
use minidlt_rules::{
    draft::Draft,
    keyed::{changes, merged},
    transaction::{Operation, SignedTransaction},
};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::{differences::Differences, order::groups, tasks::Start};

fn read<T: DeserializeOwned>(value: &Value) -> T {
    T::deserialize(value).unwrap()
}

fn decode<T: DeserializeOwned>(text: &Value) -> T {
    codec::decode(&STANDARD.decode(text.as_str().unwrap()).unwrap(), usize::MAX).unwrap()
}

fn vectors(part: &str) -> Vec<Value> {
    read(&serde_json::from_str::<Value>(include_str!("../vectors.json")).unwrap()[part])
}

fn author() -> Value {
    json!({"name": "trader", "organisation": "Org01"})
}

/// It has the type of the vectors. The id of a transaction is the sorted list of its keys.
#[derive(Default)]
struct Node {
    records: BTreeMap<String, Value>,
    proposals: Vec<Value>,
    private: Vec<Value>,
    /// The kinds of errors that the next transactions get.
    refusals: VecDeque<&'static str>,
    /// A record that somebody else creates just before the next transaction.
    rival: Option<Value>,
}

impl Node {
    fn run(&mut self, mut sheet: Value, task: Value, rows: &Value) -> Value {
        (sheet["type"], sheet["author"]) = ("lot".into(), author());
        let start = json!({"sheet": sheet, "task": task, "rows": rows, "seed": Hash::ZERO, "now": 0});
        let mut machine = read::<Start>(&start).machine();
        let (mut step, mut open) = (machine.step(), Vec::new());
        while step["done"].is_null() && step["failed"].is_null() {
            open.extend(read::<Vec<Value>>(&step["requests"]));
            // The latest first: replies may come in any order.
            let request = open.pop().expect("a task that has not ended waits for a reply");
            let reply = match self.answer(&request) {
                Ok(answer) => json!({"id": request["id"], "ok": answer.to_string()}),
                Err(kind) => json!({"id": request["id"], "error": kind}),
            };
            step = machine.resume(read(&json!({"replies": [reply], "now": 0})));
        }
        step
    }

    fn load(&mut self, sheet: Value, rows: &Value) -> Value {
        self.run(sheet, json!({"load": {"propose": true}}), rows)
    }

    fn answer(&mut self, request: &Value) -> Result<Value, &'static str> {
        if let Some(body) = request["http"]["body"].as_str() {
            let asked: Value = serde_json::from_str(body).unwrap();
            assert_eq!(asked["holders"].is_array(), request["http"]["only"] == json!(["Org01"]));
            let rows: Value =
                asked["rows"].as_array().unwrap().iter().map(|row| self.verdict(&row["content"], &asked)).collect();
            return Ok(json!({"height": 1, "rows": rows, "secret_missing": self.private.is_empty()}));
        }
        if let Some(path) = request["http"]["path"].as_str() {
            let listed = self.proposals.iter().filter(|one| one["ended"].is_null() == path.ends_with("yours"));
            return Ok(json!({"proposals": Vec::from_iter(listed)}));
        }
        let Some(transaction) = request.get("submit").or(request.get("propose")) else { return Ok(Value::Null) };
        self.records.extend(self.rival.take().map(|record| (read(&record["id"]), record)));
        self.refusals.pop_front().map_or(Ok(()), Err)?;
        let operation = json!(decode::<Operation>(&transaction["operation"]));
        let Some(edits) = operation["revise"].as_array() else {
            assert_eq!(transaction["only"], json!(["Org01"]));
            self.private.push(json!([operation["private"], decode::<PrivateContent>(&transaction["content"])]));
            assert_eq!(transaction["record"], self.private.last().unwrap()[1]["record"]);
            return Ok(Value::Null);
        };
        assert_eq!(transaction["record"], operation);
        let mut records: BTreeMap<String, Value> =
            edits.iter().map(|edit| (read(&edit["content"]["id"]), edit["content"].clone())).collect();
        let mut parents = records.values().filter_map(|record| record["parent"].as_str());
        assert!(parents.all(|key| records.contains_key(key) || self.records.contains_key(key)), "sent too early");
        let id = json!(Vec::from_iter(records.keys()));
        match request.get("propose") {
            Some(_) => self.proposals.push(json!({"id": id.to_string(), "author": author(), "operation": operation})),
            None => self.records.append(&mut records),
        }
        Ok(id)
    }

    fn verdict(&self, row: &Value, asked: &Value) -> Value {
        let key = row["id"].as_str().unwrap();
        let awaits = Vec::from_iter(row["parent"].as_str().filter(|parent| !self.records.contains_key(*parent)));
        let mut verdict = json!({
            "status": "new", "name": key, "plain_name": key.trim_start_matches('0'), "awaits": awaits,
            "waits_for": row["to"].as_str().filter(|to| *to != "Org01").unwrap_or_default(),
            "private": self.private.first().map(|_| json!({"keyed": {"create": {"tag": Hash::ZERO}}})),
        });
        if let Some(record) = self.records.get(key) {
            let changes = changes(record, &merged(read::<Option<_>>(&asked["fields"]).as_ref(), record, row));
            verdict["status"] = if changes.is_empty() { "unchanged" } else { "changed" }.into();
            verdict["changes"] = json!(changes);
            verdict["current"] = json!({
                "type": "lot", "key": key, "name": key, "owner": "Org01", "revision": 1, "cancelled": false,
                "content": record, "links": [], "author": author(), "transaction": Hash::ZERO, "height": 1, "created": 0,
            });
        }
        verdict
    }
}

fn keys(ids: &Value) -> Value {
    let mut ids: Vec<String> = read(ids);
    ids.sort();
    ids.iter().map(|id| id.parse::<Value>().unwrap()).collect()
}

#[test]
fn loads_are_those_of_the_vectors() {
    let mut node = Node::default();
    for case in vectors("loads") {
        let (mut rows, options, name) = (read::<Vec<Value>>(&case["rows"]), &case["options"], &case["name"]);
        rows.splice(1..1, (0..case["padding"].as_u64().unwrap_or(0)).map(|at| json!({"id": format!("pad-{at}")})));
        let sheet =
            json!({"amend": if options["amend"] == true { "all" } else { "none" }, "fields": options["fields"]});
        let task = json!({"load": {"propose": options["propose"] == true, "per": options["per"]}});
        let step = node.run(sheet, task, &rows.into());
        if let Some(errors) = step["failed"]["rows"].as_array() {
            assert_eq!(Value::from_iter(errors.iter().map(|one| json!([one["row"], one["kind"]]))), case["errors"]);
            continue;
        }
        let mut counts = step["done"].as_object().unwrap().clone();
        counts.retain(|_, count| count.as_u64() > Some(0));
        assert_eq!(json!(counts), case["counts"], "{name}");
        for list in ["transactions", "proposals"] {
            assert_eq!(keys(&step["done"][list]), case[list], "{name}");
        }
        assert_eq!(node.proposals.len() as u64, case["waiting"].as_u64().unwrap_or(0), "{name}");
        case["records"]
            .as_object()
            .into_iter()
            .flatten()
            .for_each(|(key, record)| assert_eq!(node.records[key], *record));
    }
}

#[test]
fn differences_are_those_of_the_vectors() {
    for case in vectors("changes") {
        let [before, after] = ["before", "after"].map(|side| {
            let body = json!({
                "network": Hash::ZERO, "author": author(), "created": 0, "expires": 1, "nonce": 0, "operation": case[side],
            });
            let signed = SignedTransaction::new(vec![], Signature::from_bytes([0; 64]));
            Draft { signed, body: read(&body), id: Hash::ZERO, content: None }
        });
        let keys = read::<Option<_>>(&case["keys"]).unwrap_or_default();
        assert_eq!(Differences::of(&before, &after, &keys).to_json(), case["changes"], "{}", case["name"]);
    }
}

#[test]
fn oversized_transaction_is_halved_between_cycles() {
    let mut node = Node { refusals: ["oversized-transaction"].into(), ..Node::default() };
    let rows = [("a", "b"), ("b", "c"), ("c", "d"), ("d", "b")].map(|(id, parent)| json!({"id": id, "parent": parent}));
    assert_eq!(keys(&node.load(json!({}), &json!(rows))["done"]["transactions"]), json!([["a"], ["b", "c", "d"]]));
}

#[test]
fn rows_follow_those_that_they_refer_to_across_transactions() {
    let row = |at: usize| json!({"id": format!("k{at}"), "parent": format!("k{}", (at + 1).min(2_499))});
    let report = &Node::default().load(json!({}), &(0..2_500).map(row).collect())["done"];
    assert_eq!((&report["new"], report["transactions"].as_array().unwrap().len()), (&json!(2_500), 3));
    let chain: Vec<_> = (1..100_000).map(|next| vec![next]).chain([vec![]]).collect();
    assert!(groups(&chain).concat().into_iter().eq((0..100_000).rev()));
}

#[test]
fn only_conflicts_are_retried_and_the_winner_of_a_race_is_left_alone() {
    let load = |refusals: &[_], rival| {
        let mut node = Node { refusals: refusals.iter().copied().collect(), rival, ..Node::default() };
        node.load(json!({"amend": "all"}), &json!([{"id": "a"}]))
    };
    assert_eq!(load(&["failed"; 2], None)["done"]["new"], 1);
    assert!(load(&["failed"; 3], None)["failed"]["request"].is_u64());
    assert!(load(&["forbidden"], None)["failed"]["request"].is_u64());
    assert_eq!(load(&["record-exists"], Some(json!({"id": "a"})))["done"]["unchanged"], 1);
    assert_eq!(load(&["record-exists"], Some(json!({"id": "a", "kg": 1})))["failed"]["rows"][0]["code"], "overtaken");
}

#[test]
fn declined_row_is_proposed_again_only_by_force_or_with_other_files_or_endorsers() {
    let (mut node, rows) = (Node::default(), json!([{"id": "a", "to": "Org02", "kg": 5}]));
    node.load(json!({}), &json!([{"id": "a", "to": "Org02", "kg": 5.0}]));
    node.proposals[0]["ended"] = json!({"outcome": "declined"});
    assert_eq!(node.load(json!({}), &rows)["done"]["declined"], 1);
    let files = json!({"attachments": [{"name": "a.pdf", "bytes": 1, "sha256": Hash::ZERO}]});
    for (sheet, proposals) in [(files.clone(), 2), (files, 2), (json!({"force": true}), 3)] {
        assert_eq!(node.load(sheet, &rows)["done"]["proposed"], 1);
        assert_eq!(node.proposals.len(), proposals);
    }
    node.run(json!({}), json!({"load": {"propose": true, "endorsers": true}}), &rows);
    assert_eq!(node.proposals.len(), 4);
}

#[test]
fn table_changes_only_what_its_cells_say() {
    let (mut node, mut record) = (Node::default(), json!({"id": "a", "at": {"city": "Ulm", "zip": "1"}, "note": ""}));
    node.load(json!({}), &json!([record]));
    let columns = ["id", "at.city", "note", "more"]
        .map(|name| json!({"path": Vec::from_iter(name.split('.')), "hasEmptyNulls": true}));
    let mut load = |city, revision| {
        let rows = json!([{"id": "a", "at": {"city": city}, "note": null, "more": "", "_revision": revision}]);
        node.load(json!({"columns": columns, "amend": "named"}), &rows)
    };
    assert_eq!(load("Ulm", 0)["done"]["unchanged"], 1);
    assert_eq!(load("Bonn", 0)["failed"]["rows"][0]["code"], "differs");
    assert_eq!(load("Bonn", 2)["failed"]["node"], "the node answered with another revision");
    assert_eq!(load("Bonn", 1)["done"]["changed"], 1);
    record["at"]["city"] = "Bonn".into();
    assert_eq!(node.records["a"], record);
}

#[test]
fn private_records_follow_the_secret_and_have_seeds_of_their_own() {
    let (mut node, sheet) = (Node::default(), json!({"holders": ["Org02"]}));
    assert_eq!(node.load(sheet.clone(), &json!([{"id": "a"}, {"id": "b"}]))["done"]["new"], 2);
    let [secret, one, other] = &node.private[..] else { panic!("{:?}", node.private) };
    assert_eq!([&secret[0]["keyed"], &one[0]["holders"]], [&json!("secret"), &json!(["Org01", "Org02"])]);
    assert!(secret[1]["seed"] != one[1]["seed"] && one[1]["seed"] != other[1]["seed"]);
    // The model answers every row with the fields of a creation.
    node.records.insert("a".into(), json!({"id": "a"}));
    let cancel = json!({"edit": {"edit": {"type": "lot", "replaces": 1, "before": {"id": "a", "kg": 1}}}});
    assert_eq!(node.run(sheet, cancel, &json!([]))["failed"]["node"], "the node answered with another revision");
}
