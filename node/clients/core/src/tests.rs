//! The vectors and the failures of a load, against a small model of a node.

mod authority;
mod books;
mod comparisons;
mod computed;
mod corrections;
mod verdicts;
mod versions;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_core::{codec, crypto::Signature, private::PrivateContents, types::Hash};
use minidlt_rules::{
    advice::merged,
    api::draft::Draft,
    keyed::changes,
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
    /// Whether the type is private to Org01 and the field `buyer`. Records with that field are
    /// private anyway.
    is_private: bool,
    /// Readers that the type gains with its first transaction.
    later_readers: Vec<&'static str>,
    /// A holder that takes nothing.
    down: Option<&'static str>,
    /// The kinds of errors that the next transactions get.
    refusals: VecDeque<&'static str>,
    /// A record that somebody else creates just before the next transaction.
    rival: Option<Value>,
}

fn run(
    mut sheet: Value,
    task: Value,
    rows: &Value,
    mut answer: impl FnMut(&Value) -> Result<Value, &'static str>,
) -> Value {
    sheet["type"] = "lot".into();
    sheet["author"] = author();
    let start = json!({"sheet": sheet, "task": task, "rows": rows, "seed": Hash::ZERO, "now": 0});
    let mut machine = read::<Start>(&start).machine();
    let mut step = machine.step();
    let mut open = Vec::new();
    while step["done"].is_null() && step["failed"].is_null() {
        open.extend(read::<Vec<Value>>(&step["requests"]));
        // The latest first: replies may come in any order.
        let request = open.pop().expect("a task that has not ended waits for a reply");
        let reply = match answer(&request) {
            Ok(answer) => json!({"id": request["id"], "ok": answer.to_string()}),
            Err(kind) => json!({"id": request["id"], "error": kind}),
        };
        step = machine.resume(read(&json!({"replies": [reply], "now": 0})));
    }
    step
}

impl Node {
    fn run(&mut self, sheet: Value, task: Value, rows: &Value) -> Value {
        run(sheet, task, rows, |request| self.answer(request))
    }

    fn load(&mut self, sheet: Value, rows: &Value) -> Value {
        self.run(sheet, json!({"load": {"propose": true}}), rows)
    }

    fn answer(&mut self, request: &Value) -> Result<Value, &'static str> {
        if let Some(body) = request["http"]["body"].as_str() {
            let asked: Value = serde_json::from_str(body).unwrap();
            assert_eq!(request["http"]["path"], "/v1/record-types/lot/compare?check_keys=true");
            assert_eq!(
                asked["holders"].is_array() || self.is_private,
                request["http"]["only"] == json!(["Org01"])
            );
            let rows: Value = asked["rows"]
                .as_array()
                .unwrap()
                .iter()
                .map(|row| self.verdict(&row["content"], &asked))
                .collect();
            return Ok(json!({
                "height": 1,
                "rows": rows,
                "secret_missing": !self.has_secret(&asked["holders"]),
            }));
        }
        if request["http"]["path"] == "/v1/record-types" {
            let mut keyed =
                json!({"key": ["id"], "amend": {"organisation_in": "/bank", "role": "submitter"}});
            if self.is_private {
                keyed["private"] = json!({"holders": ["Org01", "/buyer"]});
            }
            return Ok(json!({"record_types": [{"name": "lot", "keyed": keyed}]}));
        }
        if let Some(path) = request["http"]["path"].as_str() {
            let listed = self
                .proposals
                .iter()
                .filter(|one| one["ended"].is_null() != path.contains("folder=ended"));
            return Ok(json!({"proposals": listed.into_iter().collect::<Vec<_>>()}));
        }
        let Some(transaction) = request.get("submit").or(request.get("propose")) else {
            return Ok(Value::Null);
        };
        self.records.extend(self.rival.take().map(|record| (read(&record["id"]), record)));
        self.refusals.pop_front().map_or(Ok(()), Err)?;
        let operation: Operation = decode(&transaction["operation"]);
        if let Operation::Withdraw(withdrawal) = &operation {
            let id = json!(withdrawal.proposal);
            let ended = self.proposals.iter_mut().find(|proposal| proposal["id"] == id).unwrap();
            ended["ended"] = json!({"outcome": "replaced"});
            return Ok(id);
        }
        let mut rows: Vec<_> = operation.edits().iter().map(|edit| json!(edit.content)).collect();
        let mut contents = Vec::new();
        if let Some(first) = operation.private_records().first() {
            assert_eq!(transaction["only"], json!(["Org01"]));
            if first.holders.iter().any(|holder| Some(holder.as_str()) == self.down) {
                return Err("private-not-held");
            }
            contents = decode::<PrivateContents>(&transaction["content"]).0;
        }
        for (record, content) in operation.private_records().iter().zip(&contents) {
            assert_eq!(record.root, content.root().unwrap());
            self.private.push(json!([record, content]));
            rows.extend(Some(json!(content.record)).filter(|row| row["id"].is_string()));
        }
        match &contents[..] {
            [] => assert_eq!(transaction["record"], json!(operation)),
            [only] => assert_eq!(transaction["record"], json!(only.record)),
            _ => assert_eq!(transaction["record"], json!(rows)),
        }
        let mut records: BTreeMap<String, Value> =
            rows.into_iter().map(|row| (read(&row["id"]), row)).collect();
        let mut parents = records.values().filter_map(|record| record["parent"].as_str());
        assert!(
            parents.all(|key| records.contains_key(key) || self.records.contains_key(key)),
            "sent too early"
        );
        let id = json!(records.keys().collect::<Vec<_>>());
        match request.get("propose") {
            Some(_) => self.proposals.push(json!({
                "id": id.to_string(),
                "author": author(),
                "operation": operation,
                "contents": contents,
            })),
            None => self.records.append(&mut records),
        }
        Ok(id)
    }

    fn has_secret(&self, holders: &Value) -> bool {
        self.private.iter().any(|one| one[0]["holders"] == *holders)
    }

    fn verdict(&self, row: &Value, asked: &Value) -> Value {
        let key = row["id"].as_str().unwrap();
        let awaits: Vec<_> = row["parent"]
            .as_str()
            .filter(|parent| !self.records.contains_key(*parent))
            .into_iter()
            .collect();
        let mut verdict = json!({
            "status": "new",
            "name": key,
            "plain_name": key.trim_start_matches('0'),
            "awaits": awaits,
            "waits_for": row["to"].as_str().filter(|to| *to != "Org01").unwrap_or_default(),
        });
        let is_held = asked["private"] == true && row["buyer"].is_string();
        let holders =
            if is_held { json!(["Org01", row["buyer"]]) } else { asked["holders"].clone() };
        if holders.is_array() {
            let keyed = self.has_secret(&holders).then(|| json!({"create": {"tag": Hash::ZERO}}));
            verdict["private"] =
                json!({"keyed": keyed, "holders": if is_held { holders } else { json!([]) }});
            if !self.private.is_empty() {
                verdict["private"]["readers"] = json!(self.later_readers);
            }
        }
        if verdict["private"].is_null() && !self.private.is_empty() {
            verdict["disclosure"] = json!({"kind": "may-be-private", "detail": ""});
        }
        if let Some(record) = self.records.get(key) {
            if record["buyer"].is_string() && !is_held {
                return json!({
                    "status": "refused",
                    "name": key,
                    "refusal": {"kind": "held-privately", "detail": ""},
                });
            }
            let changes =
                changes(record, &merged(read::<Option<_>>(&asked["fields"]).as_ref(), record, row));
            verdict["status"] = if changes.is_empty() { "unchanged" } else { "changed" }.into();
            verdict["changes"] = json!(changes);
            verdict["current"] = json!({
                "type": "lot",
                "key": key,
                "name": key,
                "owner": "Org01",
                "revision": 1,
                "cancelled": false,
                "content": record,
                "links": [],
                "author": author(),
                "transaction": Hash::ZERO,
                "height": 1,
                "created": 0,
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
        let mut rows = read::<Vec<Value>>(&case["rows"]);
        let options = &case["options"];
        let name = &case["name"];
        rows.splice(
            1..1,
            (0..case["padding"].as_u64().unwrap_or(0)).map(|at| json!({"id": format!("pad-{at}")})),
        );
        let sheet = json!({
            "amend": if options["amend"] == true { "all" } else { "none" },
            "fields": options["fields"],
        });
        let task = json!({"load": {"propose": options["propose"] == true, "per": options["per"]}});
        let step = node.run(sheet, task, &rows.into());
        if let Some(errors) = step["failed"]["rows"].as_array() {
            assert_eq!(
                Value::from_iter(errors.iter().map(|one| json!([one["row"], one["kind"]]))),
                case["errors"]
            );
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
                "network": Hash::ZERO,
                "author": author(),
                "created": 0,
                "expires": 1,
                "nonce": 0,
                "operation": case[side],
            });
            let signed = SignedTransaction::new(vec![], Signature::from_bytes([0; 64]));
            Draft { signed, body: read(&body), id: Hash::ZERO, content: None, batch: vec![] }
        });
        let keys = read::<Option<_>>(&case["keys"]).unwrap_or_default();
        assert_eq!(
            Differences::of(&before, &after, &keys).to_json(),
            case["changes"],
            "{}",
            case["name"]
        );
    }
}

#[test]
fn oversized_transaction_is_halved_between_cycles() {
    let mut node = Node { refusals: ["oversized-transaction"].into(), ..Node::default() };
    let rows = [("a", "b"), ("b", "c"), ("c", "d"), ("d", "b")]
        .map(|(id, parent)| json!({"id": id, "parent": parent}));
    assert_eq!(
        keys(&node.load(json!({}), &json!(rows))["done"]["transactions"]),
        json!([["a"], ["b", "c", "d"]])
    );
}

#[test]
fn rows_follow_those_that_they_refer_to_across_transactions() {
    let row =
        |at: usize| json!({"id": format!("k{at}"), "parent": format!("k{}", (at + 1).min(2_499))});
    let report = &Node::default().load(json!({}), &(0..2_500).map(row).collect())["done"];
    assert_eq!(
        (&report["new"], report["transactions"].as_array().unwrap().len()),
        (&json!(2_500), 3)
    );
    let chain: Vec<_> = (1..100_000).map(|next| vec![next]).chain([vec![]]).collect();
    assert!(groups(&chain).concat().into_iter().eq((0..100_000).rev()));
}

#[test]
fn only_conflicts_are_retried_and_the_winner_of_a_race_is_left_alone() {
    let load = |refusals: &[_], rival| {
        let mut node =
            Node { refusals: refusals.iter().copied().collect(), rival, ..Node::default() };
        node.load(json!({"amend": "all"}), &json!([{"id": "a"}]))
    };
    assert_eq!(load(&["failed"; 2], None)["done"]["new"], 1);
    assert!(load(&["failed"; 3], None)["failed"]["request"].is_u64());
    assert!(load(&["forbidden"], None)["failed"]["request"].is_u64());
    assert_eq!(load(&["record-exists"], Some(json!({"id": "a"})))["done"]["unchanged"], 1);
    assert_eq!(
        load(&["record-exists"], Some(json!({"id": "a", "kg": 1})))["failed"]["rows"][0]["code"],
        "overtaken"
    );
}

#[test]
fn declined_row_is_repeated_on_request() {
    let mut node = Node::default();
    let rows = json!([{"id": "a", "to": "Org02"}]);
    node.load(json!({}), &rows);
    node.proposals[0]["ended"] = json!({"outcome": "declined"});
    assert_eq!(node.load(json!({"repeat_declined": true}), &rows)["done"]["proposed"], 1);
    assert_eq!(node.proposals.len(), 2);
}

#[test]
fn declined_row_is_proposed_again_only_by_force_or_with_other_files_or_endorsers() {
    let mut node = Node::default();
    let rows = json!([{"id": "a", "to": "Org02", "kg": 5}]);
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
    let mut node = Node::default();
    let mut record = json!({"id": "a", "at": {"city": "Ulm", "zip": "1"}, "note": ""});
    node.load(json!({}), &json!([record]));
    let columns = ["id", "at.city", "note", "more"]
        .map(|name| json!({"path": name.split('.').collect::<Vec<_>>(), "hasEmptyNulls": true}));
    let mut load = |city, revision| {
        let rows = json!([
            {"id": "a", "at": {"city": city}, "note": null, "more": "", "_revision": revision},
        ]);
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
    let mut node = Node::default();
    let sheet = json!({"holders": ["Org02"]});
    assert_eq!(node.load(sheet.clone(), &json!([{"id": "a"}, {"id": "b"}]))["done"]["new"], 2);
    let [secret, one, other] = &node.private[..] else { panic!("{:?}", node.private) };
    assert_eq!(
        [&secret[0]["keyed"], &one[0]["holders"]],
        [&json!("secret"), &json!(["Org01", "Org02"])]
    );
    assert!(secret[1]["seed"] != one[1]["seed"] && one[1]["seed"] != other[1]["seed"]);
    // The model answers every row with the fields of a creation.
    node.records.insert("a".into(), json!({"id": "a"}));
    let cancel =
        json!({"edit": {"edit": {"type": "lot", "replaces": 1, "before": {"id": "a", "kg": 1}}}});
    assert_eq!(
        node.run(sheet, cancel, &json!([]))["failed"]["node"],
        "the node answered with another revision"
    );
}

/// Rows whose three buyers alternate.
fn sales(count: usize) -> Value {
    (0..count)
        .map(|at| json!({"id": format!("k{at}"), "buyer": format!("Org0{}", 2 + at % 3)}))
        .collect()
}

#[test]
fn alternating_holders_get_full_batches() {
    let mut node = Node { is_private: true, ..Node::default() };
    let audience = &node.run(json!({}), json!({"preview": {}}), &sales(4))["done"]["audience"][0];
    assert_eq!(
        [&audience["rows"], &audience["holders"]],
        [&json!([0, 3]), &json!(["Org01", "Org02"])]
    );
    let batches: Vec<Vec<String>> =
        read(&keys(&node.load(json!({}), &sales(1_500))["done"]["transactions"]));
    assert_eq!(batches.iter().map(Vec::len).collect::<Vec<_>>(), [500; 3]);
    assert!(node.private[3..].iter().all(|one| one[0]["holders"][1] == one[1]["record"]["buyer"]));
    assert_eq!(
        node.private.iter().map(|one| one[1]["seed"].to_string()).collect::<BTreeSet<_>>().len(),
        1_503
    );
}

#[test]
fn holder_that_is_down_holds_up_only_its_rows_and_their_dependents() {
    let mut node = Node { is_private: true, ..Node::default() };
    // First without the holders' secret, then with it.
    for (count, unsent) in [(3, json!([0])), (6, json!([3, 5]))] {
        let mut rows = sales(count);
        rows.get_mut(5).into_iter().for_each(|row| row["parent"] = "k3".into());
        node.down = Some("Org02");
        assert_eq!(node.load(json!({}), &rows)["failed"]["unsent"][0]["rows"], unsent);
        node.down = None;
        assert_eq!(node.load(json!({}), &rows)["done"]["new"], unsent.as_array().unwrap().len());
    }
}

#[test]
fn row_that_gains_a_reader_after_the_survey_is_refused() {
    let mut node = Node { is_private: true, later_readers: vec!["Org04"], ..Node::default() };
    assert_eq!(node.load(json!({}), &sales(1))["failed"]["rows"][0]["kind"], "wrong-holders");
    assert_eq!(node.load(json!({}), &sales(1))["done"]["new"], 1);
}

#[test]
fn proposed_batch_is_recognised() {
    let mut node = Node { is_private: true, ..Node::default() };
    let rows = json!(["a", "b"].map(|id| json!({"id": id, "buyer": "Org02", "to": "Org02"})));
    for _ in 0..2 {
        assert_eq!(node.load(json!({}), &rows)["done"]["proposed"], 2);
        assert_eq!(node.proposals.len(), 1);
    }
}

#[test]
fn sheet_that_matches_private_records_publishes_nothing() {
    let mut node = Node::default();
    let mut rows = sales(1);
    node.load(json!({"holders": ["Org02"]}), &rows);
    assert_eq!(node.load(json!({}), &rows)["done"]["unchanged"], 1);
    assert_eq!(node.load(json!({}), &sales(2))["failed"]["rows"][0]["kind"], "may-be-private");
    rows[0]["bank"] = "Org03".into();
    assert_eq!(
        node.run(json!({"amend": "all"}), json!({"preview": {}}), &rows)["done"]["outsiders"],
        json!(["Org03"])
    );
}

#[test]
fn public_and_private_edits_share_a_transaction_if_the_holders_are_equal() {
    let mut node = Node { is_private: true, ..Node::default() };
    let mut apply = |types: [&str; 2]| {
        let edits =
            [0, 1].map(|at: usize| json!({"edit": {"type": types[at], "content": sales(2)[at]}}));
        node.run(json!({}), json!({"apply": {"edits": edits}}), &json!([]))
    };
    assert_eq!(apply(["lot", "lot"])["failed"]["refused"]["kind"], "wrong-holders");
    let mixed: Operation = decode(&apply(["lot", "note"])["done"]["operation"]);
    assert_eq!((mixed.edits().len(), mixed.private_records().len()), (1, 1));
}

#[test]
fn missing_content_holds_up_only_its_rows_and_their_dependents() {
    let mut node = Node { is_private: true, ..Node::default() };
    let mut rows = sales(6);
    rows[5]["parent"] = "k3".into();
    let outcome = run(json!({}), json!({"load": {}}), &rows, |request| {
        let mut answer = node.answer(request)?;
        let verdicts = answer.get_mut("rows").and_then(Value::as_array_mut).into_iter().flatten();
        for verdict in verdicts.filter(|verdict| verdict["name"] == "k3") {
            let refusal = json!({"kind": "private-not-here", "detail": "lost"});
            *verdict = json!({"status": "refused", "name": "k3", "refusal": refusal});
        }
        Ok(answer)
    });
    assert_eq!(outcome["failed"]["unsent"][0]["rows"], json!([3, 5]));
    assert_eq!(node.records.keys().collect::<Vec<_>>(), ["k0", "k1", "k2", "k4"]);
}
