//! How often rows are compared, and what happens if a kept change is out of date.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
};

use futures_util::FutureExt as _;
use minidlt_core::{
    content::Content,
    types::{Hash, Name},
};
use minidlt_rules::{
    advice::{matching_row, merged},
    api::rows::{ComparedRows, Rows, SheetRow},
    keyed::changes,
    private_keyed::TagSecret,
    registry::KeyRules,
};
use serde_json::{Value, json};

use super::{Node, author, read, run, sales};
use crate::{
    error::{Error, Result},
    host::Host,
    kept::KeptChanges,
    load::{Load, Sending, in_memory},
    merge::fields,
    sheet::{Change, InputRow, Options, Sheet},
    steps::StepRun,
    survey::{Counts, survey_into},
};

const TRADES: usize = 20;

fn rules() -> KeyRules {
    let steps = json!([
        {"from": "reported", "to": "matched", "match": true},
        {"from": "matched", "to": "settled"},
    ]);
    read(&json!({
        "key": ["id"], "common": true,
        "states": {"field": "state", "first": ["reported"], "steps": steps, "posted": ["settled"]},
        "moves": [
            {"book": "cash", "asset": "EUR", "from": "Org01", "to": "Org02", "amount": "/sum"},
        ],
    }))
}

fn sheet(columns: &[&str]) -> Sheet {
    let columns: Vec<_> = columns.iter().map(|name| read(&json!({"path": [name]}))).collect();
    let options = Options {
        rules: rules(),
        fields: fields(&columns),
        columns,
        consent: true,
        ..Options::default()
    };
    Sheet { record_type: "trade".parse().unwrap(), options }
}

fn trades(sum: f64) -> Vec<InputRow> {
    let trade = |at| {
        InputRow::whole(at, Content::from_json(&json!({"id": format!("T{at:02}"), "sum": sum})))
    };
    (0..TRADES).map(trade).collect()
}

/// A node with one type of trades. It refuses changes whose private fields or version are not the
/// current ones.
#[derive(Default)]
struct Depository {
    records: RefCell<BTreeMap<String, Value>>,
    private: RefCell<Value>,
    version: Cell<u64>,
    compared: Cell<usize>,
}

impl Host for Depository {
    type Error = ();
    const PRIVATE_AT_ONCE: usize = 1;

    async fn get(&self, _: &str) -> Result<Value, ()> {
        Ok(json!({"records": self.records.borrow().values().collect::<Vec<_>>()}))
    }

    async fn compare(&self, _: &Name, asked: &Rows) -> Result<ComparedRows, ()> {
        self.compared.set(self.compared.get() + asked.rows.len());
        Ok(read(&json!({
            "height": 1,
            "rows": Value::from_iter(asked.rows.iter().map(|row| self.verdict(row))),
        })))
    }

    async fn pause(&self) {}
}

impl Depository {
    fn private() -> Self {
        let fields = json!({
            "keyed": {
                "create": {"tag": Hash::ZERO},
            }, "holders": ["Org01", "Org02"], "readers": ["Org03"],
            "needs": {"organisation": "Org01", "role": "submitter"}, "deadline": 5,
        });
        Self { private: fields.into(), ..Self::default() }
    }

    fn consent(&self) -> Value {
        json!({"after": {"terms": self.version.get(), "parties": ["Org01"]}})
    }

    fn verdict(&self, row: &SheetRow) -> Value {
        let given = json!(row.content);
        let mut verdict = json!({
            "status": "new",
            "name": given["id"],
            "consent": self.consent(),
            "private": self.private,
        });
        let Some(record) = self.records.borrow().get(given["id"].as_str().unwrap()).cloned() else {
            return verdict;
        };
        let before = &record["content"];
        let mut content = merged(Some(&[].into()), before, &given);
        if row.revision.is_none() {
            content = matching_row(&rules(), Some(before), content, true);
            verdict["matching"] = "match".into();
        }
        if content["sum"] != before["sum"] {
            verdict["matching"] = "break".into();
            verdict["waits_for"] = "Org02".into();
            verdict["needs"] = json!([{"organisation": "Org02", "role": "submitter"}]);
        }
        verdict["status"] = "changed".into();
        verdict["changes"] = json!(changes(before, &content));
        verdict["current"] = record;
        verdict
    }

    fn commit(&self, changes: &[Change]) -> Result<(), ()> {
        let current = read::<Option<_>>(&self.private.borrow()).unwrap_or_default();
        for Change { edit, name, private, .. } in changes {
            if json!(edit.consent) != self.consent() {
                return Err(Error::Host { kind: "stale-revision".into(), cause: () });
            }
            if *private != current {
                return Err(Error::Host { kind: "wrong-holders".into(), cause: () });
            }
            let record = json!({
                "type": "trade",
                "key": name,
                "name": name,
                "owner": "Org01",
                "revision": edit.replaces.unwrap_or(0) + 1,
                "cancelled": false,
                "content": edit.content,
                "links": [],
                "author": author(),
                "transaction": Hash::ZERO,
                "height": 1, "created": 0,
            });
            self.records.borrow_mut().insert(name.clone().unwrap(), record);
        }
        Ok(())
    }

    fn survey<'a>(&'a self, rows: &'a [InputRow], kept: KeptChanges) -> Load<'a, Self> {
        let mut sheet = sheet(&["id", "sum"]);
        sheet.options.holders = read(&self.private.borrow()["holders"]);
        sheet.options.batch = true;
        let mut refuse = |error| panic!("{error:?}");
        let plan = survey_into(kept, self, &sheet, in_memory(rows), &mut |_, _, _| (), &mut refuse)
            .now_or_never();
        Load::new(self, sheet, || in_memory(rows), plan.unwrap().unwrap())
    }

    fn send(&self, load: &Load<'_, Self>) -> Result<Counts, ()> {
        let sending = Sending { most: 8, in_order: false, before_proposals: false };
        load.run(sending, async |changes: &[Change]| self.commit(changes), |_, ()| ())
            .now_or_never()
            .unwrap()?;
        Ok(load.counts())
    }

    fn load(&self, kept: KeptChanges) -> Counts {
        self.send(&self.survey(&trades(1.5), kept)).unwrap()
    }
}

#[test]
fn report_match_and_settlement_compare_each_row_once() {
    for node in [Depository::default(), Depository::private()] {
        assert_eq!(node.load(KeptChanges::default()).new, TRADES as u64);
        assert_eq!(node.compared.take(), TRADES);
        assert_eq!(node.load(KeptChanges::default()).matched, TRADES as u64);
        assert_eq!(node.compared.take(), TRADES);

        let own = "Org01".parse().unwrap();
        let run = StepRun { state: "settled".into(), ..StepRun::default() };
        let commit = async |changes: &[Change]| node.commit(changes);
        let report =
            run.run((&node, sheet(&[]), &own), commit, |_, _| ()).now_or_never().unwrap().unwrap();
        assert_eq!(report.payments[0].text, "Org01 pays 30 of EUR (book cash) now");
        assert_eq!(node.compared.take(), TRADES);
    }
}

#[test]
fn rows_beyond_the_limit_are_compared_again() {
    let compared_again = |bytes| {
        let node = Depository::default();
        assert_eq!(node.load(KeptChanges::within(bytes)).new, TRADES as u64);
        node.compared.get() - TRADES
    };
    assert_eq!(compared_again(0), TRADES);
    assert!((1..TRADES).contains(&compared_again(100 * TRADES)));
    assert_eq!(compared_again(200 * TRADES), 0);
}

#[test]
fn kept_break_equals_a_fresh_one() {
    let node = Depository::private();
    node.load(KeptChanges::default());
    let rows = trades(0.1);
    let load = node.survey(&rows, KeptChanges::default());
    let changes = || format!("{:?}", load.changes(rows.clone()).now_or_never().unwrap().unwrap());
    let kept = changes();
    assert_eq!(node.compared.take(), 2 * TRADES);
    load.forget_changes();
    assert_eq!(kept, changes());
    assert_eq!(node.compared.take(), TRADES);
}

#[test]
fn outdated_change_is_renewed_unless_the_user_must_see_the_difference() {
    let load_after = |event: fn(&Depository)| {
        let node = Depository::private();
        let rows = trades(1.5);
        let load = node.survey(&rows, KeptChanges::default());
        event(&node);
        node.send(&load)
    };
    assert_eq!(
        load_after(|node| node.private.borrow_mut()["deadline"] = 9.into()).unwrap().new,
        TRADES as u64
    );
    let with_reader = load_after(|node| node.private.borrow_mut()["readers"] = json!(["Org04"]));
    assert!(
        matches!(with_reader, Err(Error::Row(error)) if error.reason.kind() == "wrong-holders")
    );
}

#[test]
fn load_consents_to_no_version_that_came_after_its_survey() {
    for kept in [KeptChanges::default(), KeptChanges::within(0)] {
        let node = Depository::default();
        let rows = trades(1.5);
        let load = node.survey(&rows, kept);
        node.version.set(1);
        assert!(matches!(
            node.send(&load),
            Err(Error::Row(error)) if error.reason.kind() == "stale-revision"
        ));
        assert!(node.records.borrow().is_empty());
    }
}

/// The tag of a sale under the first secret of its holders, or under that of a faster client.
fn tag_of(node: &Node, key: &Value, holders: &Value, has_rival: bool) -> Option<Value> {
    let mut content = node.private.iter().find(|sent| sent[0]["holders"] == *holders)?[1].clone();
    if has_rival {
        content["seed"] = json!(Hash::ZERO);
    }
    let id = read(&json!({"type": "lot", "key": key, "owner": "Org01"}));
    Some(json!({"create": {"tag": TagSecret::of(&read(&content))?.tag(&id)}}))
}

#[test]
fn new_secret_has_one_row_compared_again_unless_another_came_first() {
    for (has_rival, compared_again) in [(false, 1), (true, 1 + 10)] {
        let mut node = Node { is_private: true, ..Node::default() };
        node.load(json!({}), &sales(2));
        let earlier = node.private.len();
        let mut compared = 0;
        let outcome = run(json!({}), json!({"load": {}}), &sales(30), |request| {
            let mut answer = node.answer(request)?;
            for verdict in
                answer.get_mut("rows").and_then(Value::as_array_mut).into_iter().flatten()
            {
                compared += 1;
                let key = verdict["name"].take();
                verdict["name"] = format!("{}@Org01", key.as_str().unwrap()).into();
                verdict["private"]["keyed"] =
                    json!(tag_of(&node, &key, &verdict["private"]["holders"], has_rival));
            }
            Ok(answer)
        });
        assert_eq!(outcome["done"]["new"], 28);
        assert_eq!(compared, 30 + compared_again);
        for sent in node.private[earlier..].iter().filter(|sent| sent[0]["keyed"] != "secret") {
            assert_eq!(
                sent[0]["keyed"],
                json!(tag_of(&node, &sent[1]["record"]["id"], &sent[0]["holders"], has_rival))
            );
        }
    }
}
