//! Funding, matching, signing and steps, against a model of a node with one book.

use std::collections::BTreeMap;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_core::{codec, crypto::Signature, types::Hash};
use minidlt_rules::{
    advice::{matching_row, merged},
    api::draft::Draft,
    keyed::{Edit, changes},
    transaction::{Body, Operation, SignedTransaction},
};
use serde_json::{Value, json};

use super::{author, decode, read, run};
use crate::{catalog::TypeCatalog, host::KeyedTypes};

fn rules() -> Value {
    let steps = json!([
        {"from": "reported", "to": "matched", "match": true},
        {"from": "matched", "to": "settled", "fields": ["slip"]},
    ]);
    json!({
        "key": ["id"], "common": true,
        "states": {"field": "state", "first": ["reported"], "steps": steps, "posted": ["settled"]},
        "moves": [{"book": "cash", "asset": "EUR", "from": "/from", "to": "/to", "amount": "/sum"}],
    })
}

fn consent() -> Value {
    json!({"after": {"terms": 0, "parties": ["Org01", "Org02"]}})
}

fn trade(id: &str, sum: i64, state: &str) -> Value {
    json!({"id": id, "from": "Org01", "to": "Org02", "sum": sum, "state": state})
}

fn amendment(before: &Value, content: &Value) -> Value {
    json!({
        "type": "lot",
        "owner": "Org01",
        "replaces": 1,
        "before": before,
        "content": content,
        "consent": consent(),
    })
}

fn record(content: &Value) -> Value {
    json!({
        "type": "lot",
        "key": content["id"],
        "name": content["id"],
        "owner": "Org01",
        "revision": 1,
        "cancelled": false,
        "content": content,
        "links": [],
        "author": author(),
        "transaction": Hash::ZERO,
        "height": 1,
        "created": 0,
    })
}

/// Only account `A` starts with a balance, of 100.
#[derive(Default)]
struct Node {
    records: BTreeMap<String, Value>,
    /// Whether the user has reported the records, and so cannot match them.
    has_reported: bool,
    /// What the other party reports just before the next transaction.
    rivals: Vec<Value>,
    /// The edits that it proposes at the same moment as the user.
    crossing: Option<Value>,
    waits_for: &'static str,
    proposals: Vec<Value>,
    signed: Vec<Value>,
}

impl Node {
    fn run(&mut self, task: Value, rows: &Value) -> Value {
        run(json!({}), task, rows, |request| self.answer(request))
    }

    fn load(&mut self, rows: &Value) -> Value {
        self.run(json!({"load": {}}), rows)
    }

    fn add(&mut self, records: impl IntoIterator<Item = Value>) {
        self.records.extend(records.into_iter().map(|record| (read(&record["id"]), record)));
    }

    fn propose(&mut self, organisation: &str, edits: &Value) -> Value {
        let by = json!({"name": "trader", "organisation": organisation});
        let operation = json!({"revise": edits});
        let body: Body = read(&json!({
            "network": Hash::ZERO,
            "author": by,
            "created": 1,
            "expires": 2,
            "nonce": 3,
            "operation": operation,
        }));
        let signed =
            SignedTransaction::new(codec::encode(&body), Signature::read(&[1; 64]).unwrap());
        let id = json!(Draft::of((&signed).into(), &Hash::ZERO).unwrap().id);
        let body = STANDARD.encode(&signed.body);
        let signature = STANDARD.encode([1_u8; 64]);
        self.proposals.push(json!({
            "id": id, "author": by, "operation": operation, "asks_you": by != author(),
            "transaction": {"body": body, "signature": signature, "endorsements": []},
        }));
        id
    }

    fn balance(&self, account: &Value) -> i64 {
        let sign = |it: &Value| i64::from(it["to"] == *account) - i64::from(it["from"] == *account);
        let settled = self.records.values().filter(|it| it["state"] == "settled");
        100 * i64::from(account == "A")
            + settled.map(|it| sign(it) * it["sum"].as_i64().unwrap()).sum::<i64>()
    }

    fn verdict(&self, row: &Value, asked: &Value) -> Value {
        let mut content = row["content"].clone();
        let before = self.records.get(content["id"].as_str().unwrap());
        let takes_step = !self.has_reported && before.is_some_and(|it| it["state"] == "reported");
        if asked["matching"] == true && row["revision"].is_null() {
            content = matching_row(&read(&rules()), before, content, takes_step);
        }
        let mut verdict = json!({"status": "new", "name": content["id"], "consent": consent()});
        verdict["waits_for"] = self.waits_for.into();
        if let Some(before) = before {
            content = merged(read::<Option<_>>(&asked["fields"]).as_ref(), before, &content);
            verdict["status"] = "changed".into();
            verdict["current"] = record(before);
            match changes(before, &content).len() {
                0 => return json!({"status": "unchanged", "name": content["id"]}),
                1 if takes_step => verdict["matching"] = "match".into(),
                _ if takes_step => {
                    (verdict["matching"], verdict["waits_for"]) = ("break".into(), "Org02".into())
                }
                _ => {}
            }
        }
        if content["state"] == "settled" {
            let funds = [(&content["from"], "-"), (&content["to"], "")].map(|(account, sign)| {
                let available = self.balance(account).to_string();
                let change = format!("{sign}{}", content["sum"]);
                json!({
                    "book": "cash",
                    "account": account,
                    "asset": "EUR",
                    "available": available,
                    "change": change,
                })
            });
            verdict["funds"] = json!(funds);
        }
        verdict
    }

    fn answer(&mut self, request: &Value) -> Result<Value, &'static str> {
        if let Some(body) = request["http"]["body"].as_str() {
            let asked: Value = body.parse().unwrap();
            let rows: Value = asked["rows"]
                .as_array()
                .unwrap()
                .iter()
                .map(|row| self.verdict(row, &asked))
                .collect();
            return Ok(json!({"height": 1, "rows": rows}));
        }
        if let Some(path) = request["http"]["path"].as_str() {
            let whole =
                self.proposals.iter().find(|one| path.ends_with(one["id"].as_str().unwrap()));
            return Ok(whole.cloned().unwrap_or(json!({
                "record_types": [{"name": "lot", "keyed": rules()}], "proposals": self.proposals,
                "value": {"schema": {"properties": {"sum": {"format": "decimal"}}}},
                "records": self.records.values().map(record).collect::<Vec<_>>(),
            })));
        }
        self.signed.extend(request["sign"].get("proposal").cloned());
        let Some(transaction) = request.get("submit").or(request.get("propose")) else {
            return Ok(Value::Null);
        };
        self.proposals.retain(|one| one["id"] != transaction["record"]["withdraw"]["proposal"]);
        let edits = decode::<Operation>(&transaction["operation"]).edits().to_vec();
        assert!(edits.iter().all(|edit| json!(edit.consent) == consent()));
        if request["propose"].is_object() {
            if let Some(crossing) = self.crossing.take() {
                self.propose("Org02", &crossing);
            }
            return Ok(self.propose("Org01", &json!(edits)));
        }
        if !self.rivals.is_empty() {
            let rivals = std::mem::take(&mut self.rivals);
            self.add(rivals);
            return Err("record-exists");
        }
        // Only single edits are accepted, or cycles, which cannot be halved.
        if edits.len() > 1 && edits.iter().any(|edit| json!(edit.content)["sum"] != 7) {
            return Err("oversized-transaction");
        }
        self.add(edits.iter().map(|edit| json!(edit.content)));
        assert!(
            self.records.values().all(|it| self.balance(&it["from"]) >= 0),
            "sent before its funds"
        );
        Ok(Value::Null)
    }
}

/// A chain in reverse, a row that is too large, one that is too late, and a cycle with an older way
/// out.
fn transfers(state: &str) -> Vec<Value> {
    let all = [
        ("B", "C", 60),
        ("A", "C", 900),
        ("A", "B", 60),
        ("A", "C", 50),
        ("X", "C", 7),
        ("X", "Y", 7),
        ("Y", "X", 7),
    ];
    let all = all.into_iter().enumerate();
    all.map(|(at, (from, to, sum))| {
        json!({
            "id": format!("t{at}"),
            "from": from,
            "to": to,
            "sum": sum,
            "state": state,
        })
    })
    .collect()
}

fn names(errors: &Value) -> Value {
    errors.as_array().unwrap().iter().map(|error| error["name"].clone()).collect()
}

fn catalog() -> TypeCatalog {
    read::<KeyedTypes>(&json!({"lot": rules()})).into()
}

#[test]
fn load_finds_all_shortfalls_and_sends_funds_first() {
    let mut node = Node::default();
    let rows = transfers("settled");
    let errors = &node.load(&json!(rows))["failed"]["rows"];
    assert_eq!(names(errors), json!(["t1", "t3", "t4"]));
    assert!(errors[1]["detail"].as_str().unwrap().starts_with("A has 40 of EUR"), "{errors}");
    assert!(node.records.is_empty());
    assert_eq!(node.load(&json!([rows[0], rows[5], rows[2], rows[6]]))["done"]["new"], 4);
}

#[test]
fn run_settles_chains_and_cycles_once() {
    let mut node = Node::default();
    node.add(transfers("matched"));
    for (check, stepped) in [(true, 4), (false, 4), (false, 0)] {
        let done =
            &node.run(json!({"step": {"state": "settled", "check": check}}), &json!([]))["done"];
        assert_eq!(done["stepped"], stepped);
        assert_eq!(names(&done["errors"]), json!(["t1", "t3", "t4"]));
    }
    for step in [json!({"state": "paid"}), json!({"state": "settled", "set": {"sum": 1}})] {
        assert_eq!(
            node.run(json!({"step": step}), &json!([]))["failed"]["refused"]["kind"],
            "bad-request"
        );
    }
}

#[test]
fn older_row_does_not_keep_later_ones_from_netting() {
    let mut node = Node::default();
    let row = |(id, from, to, sum)| {
        json!({
            "id": id,
            "from": from,
            "to": to,
            "sum": sum,
            "state": "matched",
        })
    };
    node.add([("a", "X", "Y", 4), ("b", "X", "Y", 7), ("c", "Y", "X", 7)].map(row));
    let done = &node.run(json!({"step": {"state": "settled"}}), &json!([]))["done"];
    assert_eq!(json!([done["stepped"], names(&done["errors"])]), json!([2, ["a"]]));
}

#[test]
fn single_edits_get_consent_and_fund_each_other() {
    let edits: Vec<_> = transfers("settled")
        .iter()
        .map(|it| json!({"edit": {"type": "lot", "content": it}}))
        .collect();
    let apply =
        |edits: &[Value]| Node::default().run(json!({"apply": {"edits": edits}}), &json!([]));
    assert_eq!(apply(&edits[6..])["failed"]["refused"]["kind"], "shortfall");
    assert_eq!(apply(&edits[5..])["done"]["record"]["revise"][1]["consent"], consent());
}

#[test]
fn loser_of_a_race_matches_and_proposes_each_break_once() {
    let mut node = Node {
        rivals: ["a", "b", "c"].map(|id| trade(id, 1, "reported")).into(),
        ..Node::default()
    };
    let rows =
        json!([trade("a", 1, "reported"), trade("b", 2, "reported"), trade("c", 3, "reported")]);
    for count in ["matched", "unchanged"] {
        let done = &node.load(&rows)["done"];
        assert_eq!(json!([done[count], done["breaks"], node.proposals.len()]), json!([1, 2, 2]));
    }
    assert_eq!(node.records["a"]["state"], "matched");
    let breaks: Vec<Value> = read(&node.run(json!({"breaks": {}}), &json!([]))["done"]["breaks"]);
    assert!(
        breaks.iter().any(|one| one["changes"] == json!([{"field": "sum", "from": 1, "to": 2}])),
        "{breaks:?}"
    );
}

#[test]
fn refused_match_names_the_fields_to_add() {
    let mut node = Node::default();
    node.add([trade("a", 1, "reported")]);
    let step = run(json!({"fields": ["id"]}), json!({"load": {}}), &json!([{"id": "a"}]), |it| {
        node.answer(it)
    });
    assert!(step["failed"]["rows"][0]["detail"].to_string().contains("'sum'"), "{step}");
}

#[test]
fn row_without_the_amount_does_not_match() {
    let mut node = Node::default();
    node.add([trade("a", 1, "reported")]);
    let step = run(json!({"fields": ["id"]}), json!({"load": {}}), &json!([{"id": "a"}]), |it| {
        node.answer(it)
    });
    assert_eq!(step["failed"]["rows"][0]["kind"], "bad-move");
}

#[test]
fn corrected_row_signs_only_a_break_whose_bytes_are_equal() {
    let mut node = Node { has_reported: true, ..Node::default() };
    let rows = json!([trade("a", 2, "reported")]);
    node.add([trade("a", 1, "reported")]);
    let edit = |id, sum| amendment(&trade(id, 1, "reported"), &trade(id, sum, "matched"));
    node.propose("Org02", &json!([edit("a", 2), edit("b", 2)]));
    node.propose("Org02", &json!([edit("a", 9)]));
    node.proposals[1]["operation"]["revise"][0] = edit("a", 2);
    node.propose("Org02", &json!([edit("a", 2)]));
    node.proposals[2]["id"] = json!(Hash::ZERO);
    let mut with_slip = edit("a", 2);
    with_slip["content"]["slip"] = "not in the row".into();
    node.propose("Org02", &json!([with_slip]));
    assert_eq!(node.load(&rows)["failed"]["rows"][0]["code"], "differs");
    let id = node.propose("Org02", &json!([edit("a", 2)]));
    assert_eq!(node.load(&rows)["done"]["signed"], 1);
    assert_eq!(node.signed, [id]);
}

#[test]
fn old_row_signs_an_amendment_only_with_propose_and_amend() {
    let paid = |sum: i64, state: &str| {
        json!({
            "id": "a",
            "from": "A",
            "to": "B",
            "sum": sum,
            "state": state,
        })
    };
    for state in ["reported", "matched", "settled"] {
        let mut node = Node { has_reported: true, waits_for: "Org02", ..Node::default() };
        node.add([paid(7, state)]);
        node.propose("Org02", &json!([amendment(&paid(7, state), &paid(70, state))]));
        for (amend, propose, signed) in
            [("none", false, 0), ("none", true, 0), ("all", false, 0), ("all", true, 1)]
        {
            let task = json!({"load": {"propose": propose}});
            let rows = json!([paid(70, "reported")]);
            run(json!({"amend": amend}), task, &rows, |request| node.answer(request));
            assert_eq!(node.signed.len(), signed, "{state}, {amend}, {propose}");
        }
    }
}

#[test]
fn proposal_made_at_the_same_moment_is_signed() {
    let row = trade("a", 1, "reported");
    let crossing = Some(json!([{"type": "lot", "content": row, "consent": consent()}]));
    let mut node = Node { crossing, waits_for: "Org02", ..Node::default() };
    node.run(json!({"load": {"propose": true}}), &json!([row]));
    assert_eq!(node.signed, [node.proposals[0]["id"].clone()]);
}

#[test]
fn signer_is_told_what_is_paid_and_when() {
    let told = |from, to, own: &str| {
        let edit: Edit = read(&amendment(&trade("a", 600, from), &trade("a", 600, to)));
        let own = read(&json!(own));
        let all = catalog().payments([&edit, &edit], &own, &own).unwrap();
        all.into_iter().map(|payment| payment.text).collect::<Vec<_>>()
    };
    assert_eq!(
        told("reported", "matched", "Org01"),
        ["Org01 pays 1,200 of EUR (book cash) upon 'settled'"]
    );
    assert_eq!(
        told("matched", "settled", "Org02"),
        ["Org02 receives 1,200 of EUR (book cash) now"]
    );
    assert_eq!(told("settled", "void", "Org02"), ["Org02 pays 1,200 of EUR (book cash) now"]);
    assert!(told("matched", "settled", "Org03").is_empty());
}

#[test]
fn type_without_matching_signs_only_with_propose_and_amend() {
    let mut node = Node { has_reported: true, waits_for: "Org02", ..Node::default() };
    let row = trade("a", 2, "reported");
    node.add([trade("a", 1, "reported")]);
    node.propose("Org02", &json!([amendment(&trade("a", 1, "reported"), &row)]));
    let types =
        json!({"record_types": [{"name": "lot", "keyed": {"key": ["id"], "common": true}}]});
    for (amend, propose, signed) in
        [("none", false, 0), ("none", true, 0), ("all", false, 0), ("all", true, 1)]
    {
        run(
            json!({"amend": amend}),
            json!({"load": {"propose": propose}}),
            &json!([row]),
            |request| {
                if request["http"]["path"] == "/v1/record-types" {
                    Ok(types.clone())
                } else {
                    node.answer(request)
                }
            },
        );
        assert_eq!(node.signed.len(), signed, "{amend}, {propose}");
    }
}

#[test]
fn node_cannot_keep_a_value_that_differs_from_the_row() {
    let mut node = Node { has_reported: true, ..Node::default() };
    node.add([trade("a", 9, "reported")]);
    let step = run(
        json!({"amend": "all"}),
        json!({"load": {}}),
        &json!([trade("a", 1, "reported")]),
        |request| {
            let mut answer = node.answer(request)?;
            if let Some(verdict) = answer.pointer_mut("/rows/0") {
                verdict["kept"] = json!(["sum"]);
            }
            Ok(answer)
        },
    );
    assert!(step["failed"]["node"].is_string(), "{step}");
}

#[test]
fn only_decimal_fields_are_equal_in_another_spelling() {
    for (field, signed) in [("sum", 1), ("article", 0)] {
        let mut node = Node { waits_for: "Org02", ..Node::default() };
        let mut row = trade("a", 1, "reported");
        row[field] = "1.0".into();
        node.propose("Org02", &json!([{"type": "lot", "content": row, "consent": consent()}]));
        row[field] = "1.00".into();
        node.run(json!({"load": {"propose": true}}), &json!([row]));
        assert_eq!(node.signed.len(), signed, "{field}");
    }
}

#[test]
fn changed_break_withdraws_the_earlier_one() {
    let mut node = Node::default();
    node.add(["a", "b"].map(|id| trade(id, 1, "reported")));
    for (id, sum) in [("b", 2), ("a", 3), ("a", 4), ("b", 2)] {
        assert_eq!(node.load(&json!([trade(id, sum, "reported")]))["done"]["breaks"], 1);
    }
    let sums: Value = node
        .proposals
        .iter()
        .map(|one| one["operation"]["revise"][0]["content"]["sum"].clone())
        .collect();
    assert_eq!(sums, json!([2, 4]));
}

#[test]
fn signer_is_told_all_cents() {
    for (sum, shown) in [("18250.5", "18,250.50"), ("0.125", "0.125")] {
        let mut content = trade("a", 0, "settled");
        content["sum"] = sum.into();
        let edit: Edit = read(&json!({"type": "lot", "content": content}));
        let own = read(&json!("Org01"));
        let all = catalog().payments([&edit], &own, &own).unwrap();
        assert_eq!(all[0].text, format!("Org01 pays {shown} of EUR (book cash) now"));
    }
}
