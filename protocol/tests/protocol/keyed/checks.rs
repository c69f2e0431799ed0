//! Checks of public records, and types that change while records are open.

use minidlt_protocol::{
    codec,
    genesis::{self, Genesis},
    governance::{Change, SetRecordType},
    keyed::Edit,
    mempool::{BlockBudget, Mempool},
    private::PrivateRecord,
    record_type::MAX_BLOCK_CHECK_COST,
    registry::{Registry, Role, Step},
    state::{self, ExecutionResult},
    transaction::{Content, Operation, Refusal},
    types::{Hash, RulesVersion},
    vote::ConsensusMode,
};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

use super::{FARM, SHOP, lot, sheets::judge, with_orders};
use crate::common::{
    ADMINS, NOW,
    food::{Food, create},
    name,
};

const ORDER: &str = "1@Org01";
pub const SUM: &str = "self.total == self.lines.map(l, l.price).sum()";
/// Ten seconds after [`NOW`].
pub const SOON: &str = "2023-11-14T22:13:30Z";

pub fn checks(rules: &[&str]) -> Value {
    rules.iter().map(|rule| json!({"rule": rule})).collect()
}

pub fn schema() -> Value {
    let number = json!({"type": "number"});
    let text = json!({"type": "string"});
    json!({"properties": {
        "status": text, "note": text, "lot": text, "follows": text, "total": number, "paid": number,
        "lots": {"type": "array", "items": text}, "due": {"type": "string", "format": "date-time"},
        "lines": {"type": "array", "items": {"type": "object", "properties": {"price": number}}},
    }})
}

pub fn states(step_rules: &[&str]) -> Value {
    let step = json!({
        "from": "open",
        "to": "paid",
        "fields": ["paid", "bank"],
        "checks": checks(step_rules),
    });
    json!({"field": "status", "first": ["open"], "steps": [step]})
}

fn chain(definition: Value) -> Food {
    chain_under(RulesVersion::LATEST, definition)
}

fn chain_under(version: RulesVersion, definition: Value) -> Food {
    let mut genesis = with_orders(version, definition);
    genesis.users.iter_mut().for_each(|user| user.roles.extend([Role::PolicyInvoker]));
    Food::of(genesis)
}

fn orders(rules: &[&str]) -> Food {
    orders_under(RulesVersion::LATEST, rules)
}

fn orders_under(version: RulesVersion, rules: &[&str]) -> Food {
    let references = json!({"lot": "lot", "lots": "lot", "follows": "order"});
    let keyed = json!({
        "key": ["number"],
        "references": references,
        "states": states(&["self.paid == self.total"]),
    });
    let definition = json!({"schema": schema(), "keyed": keyed, "checks": checks(rules)});
    let mut food = chain_under(version, definition);
    assert_eq!(food.commit(FARM, vec![lot("L-1", 480), lot("L-2", 20)]), "ok");
    food
}

fn content(fields: Value) -> Value {
    let mut content = json!({
        "number": 1,
        "status": "open",
        "total": 0.3,
        "lines": [{"price": 0.1}, {"price": 0.2}],
    });
    content.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    content
}

fn order(fields: Value) -> Edit {
    create("order", content(fields))
}

pub fn setting(food: &Food, of: &str, change: impl FnOnce(&mut Value)) -> Operation {
    let mut set =
        json!(SetRecordType::of(name(of), food.ledger.registry.record_types[&name(of)].clone()));
    change(&mut set);
    Operation::Change(Change::SetRecordType(serde_json::from_value(set).unwrap()).into())
}

fn execute(food: &mut Food, signers: &[(&'static str, u8)], operation: Operation) -> String {
    let transaction =
        food.check(signers, operation).unwrap().verify(&food.ledger.registry).unwrap();
    food.block_of(&[transaction.into()]).remove(0)
}

pub fn change_type(food: &mut Food, of: &str, change: impl FnOnce(&mut Value)) {
    let operation = setting(food, of, change);
    assert_eq!(execute(food, &ADMINS, operation), "ok");
}

/// What an honest gateway says.
fn refusal(food: &Food, edits: Vec<Edit>) -> Option<Refusal> {
    let ledger = &food.ledger;
    let checked = food.check(FARM, Operation::Revise(edits));
    checked.map_or_else(Some, |one| {
        one.conflict(&*ledger.state, &ledger.registry, ledger.head.created).unwrap()
    })
}

fn code(food: &Food, edits: Vec<Edit>) -> String {
    refusal(food, edits).map_or("ok".into(), |refusal| refusal.details().remove(0).code)
}

fn amend(food: &Food, fields: Value) -> String {
    code(food, vec![food.set("order", ORDER, fields)])
}

#[test]
fn failed_check_invalidates_a_block_and_names_row_field_and_values() {
    let mut food = orders(&["true"]);
    let wrong = json!({"number": 2, "total": 99_999, "lines": [{"price": 1_250}]});
    let operation = Operation::Revise(vec![order(json!({})), order(wrong.clone())]);
    let waiting = food.network.shared(&food.sign(FARM, operation));
    change_type(&mut food, "order", |set| {
        set["checks"] = json!([
            {"rule": "self.lines.all(l, l.price > 0)", "field": "lines"},
            {"rule": SUM, "message": "The total must be the sum of the lines.", "field": "total"},
        ]);
    });
    let error = waiting.check_rules(&food.ledger.registry).unwrap_err().details().remove(0);
    assert_eq!(
        (&*error.code, error.index, error.field.as_deref()),
        ("check-failed", Some(1), Some("/total"))
    );
    assert_eq!(
        error.message,
        "The total must be the sum of the lines: total is 99,999; the sum is 1,250"
    );
    let of = &food.ledger.registry.record_types[&name("order")];
    let record = content(wrong);
    assert_eq!(
        of.check_content(None, &Content::from_json(&record), NOW).unwrap_err().to_string(),
        error.message
    );
    assert_eq!(judge(&food, ("order", None, false), record, None), "record-does-not-fit");
    let line = refusal(&food, vec![order(json!({"lines": [{"price": 1}, {"price": 0}]}))]).unwrap();
    assert_eq!(line.details()[0].field.as_deref(), Some("/lines/1/price"));
}

#[test]
fn amendments_and_steps_run_the_checks_that_are_due() {
    let mut food = orders(&[SUM, "self.total <= oldSelf.total", "now <= self.due"]);
    assert_eq!(food.commit(FARM, vec![order(json!({"due": SOON}))]), "ok");
    let late = order(json!({"number": 2, "due": SOON}));
    assert_eq!(code(&food, vec![late.clone()]), "ok");
    food.ledger.head.created = NOW.plus_millis(10_000);
    assert!(food.commit(FARM, vec![late]).contains("check 3 (`now <= self.due`) failed: now is"));
    for (fields, expected) in [
        (json!({"note": "overdue"}), "ok"),
        (json!({"due": "2023-01-01T00:00:00Z"}), "check-failed"),
        (json!({"total": 0.2}), "check-failed"),
        (json!({"total": 1, "lines": [{"price": 1}]}), "check-failed"),
        (json!({"status": "paid", "paid": 0.3}), "ok"),
        (json!({"status": "paid", "paid": 0.2}), "check-failed"),
        (json!({"status": "paid", "paid": 0.2, "note": "not a pure step"}), "check-failed"),
        (json!({"status": "paid"}), "check-missing-value"),
    ] {
        assert_eq!(amend(&food, fields.clone()), expected, "{fields}");
    }
}

#[test]
fn checks_read_referenced_records_at_execution() {
    let mut food = orders(&[
        "!has(refs.lot) || self.total <= refs.lot.kg",
        "!has(refs.lots) || self.total <= refs.lots.map(l, l.kg).sum()",
        "!has(refs.follows) || self.total <= refs.follows.total",
    ]);
    let heavy = json!({"lot": "L-2", "total": 21});
    assert_eq!(
        judge(&food, ("order", None, false), content(heavy.clone()), None),
        "record-does-not-fit"
    );
    let edits = vec![lot("L-3", 1), order(heavy.clone())];
    let at_gateway = refusal(&food, edits.clone()).unwrap();
    assert_eq!(
        food.commit(FARM, edits),
        at_gateway.to_string(),
        "a dishonest gateway gains nothing"
    );
    assert_eq!(food.at(food.now(), "lot", "L-3@Org01"), None);
    let stored = ExecutionResult::failed(&at_gateway.details()[0], RulesVersion::LATEST);
    assert_eq!(stored.details(), at_gateway.details());
    assert!(matches!(stored, ExecutionResult::Failed { reason } if !reason.contains(" is ")));
    for (edits, expected) in [
        (vec![order(heavy), food.set("lot", "L-2@Org01", json!({"kg": 21}))], "ok"),
        (vec![order(json!({"follows": "2"})), order(json!({"number": 2}))], "ok"),
        (vec![order(json!({"lots": ["L-1", "L-2"], "total": 500}))], "ok"),
        (vec![order(json!({"lots": ["L-2", "L-2@Org01"], "total": 40}))], "check-failed"),
    ] {
        assert_eq!(code(&food, edits), expected);
    }
    assert_eq!(food.commit(SHOP, vec![lot("S", 1)]), "ok");
    assert_eq!(food.commit(FARM, vec![order(json!({"lot": "S"}))]), "ok");
    assert_eq!(food.commit(FARM, vec![lot("S", 100)]), "ok");
    assert_eq!(
        amend(&food, json!({"total": 2})),
        "check-failed",
        "an own lot of that name does not count"
    );
}

#[test]
fn each_transaction_has_its_own_fuel() {
    let mut food = orders(&["self.total <= refs.lot.kg"]);
    let large = create("lot", json!({"number": "big", "kg": 1, "text": "x".repeat(60_000)}));
    assert_eq!(food.commit(FARM, vec![large]), "ok");
    let many = |count: u32, lot: &str| {
        (0..count).map(|n| order(json!({"number": n, "lot": lot}))).collect::<Vec<_>>()
    };
    assert_eq!(code(&food, many(1_000, "L-1")), "ok");
    assert_eq!(refusal(&food, many(40, "big")).unwrap().kind(), "oversized-transaction");
    let cost = food
        .check(FARM, Operation::Revise(many(1, "big")))
        .unwrap()
        .validation_cost(&food.ledger.registry);
    assert!((100..128).contains(&(MAX_BLOCK_CHECK_COST / cost)), "{cost}");
    let outcomes = food.block(vec![(FARM, many(40, "big")), (FARM, many(1, "big"))]);
    assert!(outcomes[0].contains("costs too much") && outcomes[1] == "ok", "{outcomes:?}");
}

#[test]
fn old_records_take_their_steps_and_can_be_cancelled() {
    let mut food = orders(&["true"]);
    assert_eq!(
        food.commit(FARM, vec![order(json!({"total": 5, "lines": vec![json!({"price": 1}); 30]}))]),
        "ok"
    );
    let pay = || json!({"status": "paid", "paid": 5});
    change_type(&mut food, "order", |set| set["checks"] = checks(&["oldSelf.note == 'approved'"]));
    assert_eq!(
        amend(&food, pay()),
        "check-missing-value",
        "leaving a field out is no way around it"
    );
    let later = [SUM, "self.status == 'draft' || self.note != ''"];
    change_type(&mut food, "order", |set| set["checks"] = checks(&later));
    assert_eq!([amend(&food, pay()), amend(&food, json!({"note": "x"}))], ["ok", "check-failed"]);
    change_type(&mut food, "order", |set| set["keyed"]["states"] = states(&["self.note != ''"]));
    assert_eq!(amend(&food, pay()), "check-missing-value", "a new record could lack it, too");
    // Without `format`, the schema is one of the basic engine.
    for due in [json!({"format": "date"}), json!({})] {
        change_type(&mut food, "order", |set| {
            let schema = &mut set["schema"];
            schema["required"] = json!(["note"]);
            schema["properties"]["due"] = due;
            schema["properties"]["lines"]["items"]["required"] = json!(["tax"]);
            schema["if"] = json!({"properties": {"status": {"const": "paid"}}});
            schema["then"] = json!({"required": ["paid", "due"]});
        });
        for (fields, expected) in [
            (pay(), "ok"),
            (json!({"status": "paid"}), "required"),
            (json!({"status": "paid", "paid": "all"}), "type"),
            (json!({"status": "paid", "paid": 30, "total": 30}), "required"),
        ] {
            assert_eq!(amend(&food, fields.clone()), expected, "{fields}");
        }
    }
    let row = json!({"number": 1, "status": "paid", "paid": 5});
    assert_eq!(
        judge(&food, ("order", Some(&["status", "paid"]), false), row, None),
        "changed paid status"
    );
    assert_eq!(code(&food, vec![food.cancel("order", ORDER)]), "ok");
    let step = Operation::Revise(vec![food.set("order", ORDER, pay())]);
    let mut third = (*food.ledger.registry).clone();
    third.rules = RulesVersion::THIRD;
    assert_eq!(
        food.check(FARM, step.clone()).unwrap().check_rules(&third).unwrap_err().kind(),
        "record-does-not-fit"
    );
    assert_eq!(execute(&mut food, FARM, step), "ok");
}

#[test]
fn step_of_an_old_record_cannot_choose_a_missing_value() {
    let missing = "check-missing-value";
    for (rule, bank, expected) in [
        ("self.paid == self.prices[self.bank]", json!("card"), "ok"),
        ("self.paid == self.prices[self.bank]", json!("nonsense"), missing),
        ("self.bank.all(k, self.prices[k] > 0)", json!(["nonsense"]), missing),
        ("self.paid == (self.bank + self.credits).map(p, p.amount).sum()", json!([{}]), missing),
        ("self.bank.filter(p, true).all(p, p > 0)", json!([null]), missing),
        ("self.paid == self.prices.cheque", json!("card"), "ok"),
        ("self.paid == self.lines.filter(l, l.price > 0).map(l, l.tax).sum()", json!("card"), "ok"),
        ("self.paid == oldSelf.prices.cheque", json!("card"), "ok"),
    ] {
        let mut food = orders(&["true"]);
        let old = json!({"prices": {"card": 5}, "credits": [], "paid": 0, "bank": "cash"});
        assert_eq!(food.commit(FARM, vec![order(old)]), "ok");
        change_type(&mut food, "order", |set| {
            set["schema"] = json!({
                "required": ["note"],
                "properties": {"credits": {"maxItems": 9}},
                "additionalProperties": {},
            });
            set["checks"] = checks(&[rule]);
            set["keyed"]["states"] = states(&["true"]);
        });
        assert_eq!(
            amend(&food, json!({"status": "paid", "paid": 5, "bank": bank})),
            expected,
            "{rule}"
        );
    }
}

#[test]
fn old_content_in_another_spelling_cannot_free_its_links() {
    let mut food =
        chain(json!({"schema": true, "keyed": {"key": ["number"], "references": {"lot": "lot"}}}));
    assert_eq!(food.commit(FARM, vec![lot("7", 1), order(json!({"lot": 7}))]), "ok");
    let honest = food.set("order", ORDER, json!({"note": "x"}));
    let forged = Edit { before: order(json!({"lot": 7.0})).content, ..honest.clone() };
    assert_eq!([honest, forged].map(|edit| code(&food, vec![edit])), ["ok", "other-content"]);
}

#[test]
fn record_cannot_pretend_to_be_old() {
    let mut food = orders(&[SUM]);
    assert_eq!(food.commit(FARM, vec![order(json!({}))]), "ok");
    let [before, after] =
        ["open", "paid"].map(|status| json!({"status": status, "note": 7, "total": 9, "paid": 9}));
    let forged = Edit { replaces: Some(1), before: order(before).content, ..order(after) };
    assert_eq!(code(&food, vec![forged]), "other-content");
}

#[test]
fn majority_cannot_set_a_bad_or_unbounded_check() {
    let food = orders(&["true"]);
    let long = format!("self.note != '{}'", "x".repeat(2_048));
    for (of, list, expected) in [
        ("order", checks(&["true", "self.totl > 0"]), "check 2: at position"),
        ("order", checks(&["self.lines.all(a, self.lines.all(b, a.price == b.price))"]), "cost"),
        ("order", checks(&["self.note.matches('(a|b)*a(a|b){30}')"]), "check 1: at position"),
        ("order", checks(&[&long]), "check 1: "),
        ("order", checks(&["true"; 256]), "check 1 of open → paid: a type has at most 256"),
        ("order", json!([{"rule": "true", "message": "\u{0}"}]), "control character"),
        ("note", checks(&["self == oldSelf"]), "needs a type with a key"),
    ] {
        let refusal =
            food.check(&ADMINS, setting(&food, of, |set| set["checks"] = list)).unwrap_err();
        assert!(
            refusal.kind() == "bad-record-type" && refusal.to_string().contains(expected),
            "{refusal}"
        );
    }
    let bad =
        with_orders(RulesVersion::LATEST, json!({"schema": true, "checks": checks(&["1 +"])}));
    assert!(genesis::check(&bad).unwrap_err().to_string().contains("check 1: at position"));
}

#[test]
fn change_of_a_referenced_type_means_the_same_after_a_restart() {
    let mut food = orders(&["self.total <= refs.lot.kg && self.lot.matches('^L-')"]);
    assert_eq!(code(&food, vec![order(json!({"lot": "L-1"}))]), "ok");
    change_type(&mut food, "lot", |set| set["schema"] = json!({"properties": {"tons": {}}}));
    let on_arrival =
        |operation| food.check(&ADMINS, operation).unwrap().check_cost(&food.ledger.registry);
    assert!(
        on_arrival(setting(&food, "order", |set| set["checks"] = checks(&["refs.lot.kg > 0"])))
            .is_err()
    );
    assert_eq!(
        on_arrival(setting(&food, "order", |set| set["standing"] = json!("suspended"))),
        Ok(())
    );
    let codes = |food: &Food| {
        ["L-1", "L-9"].map(|lot| {
            code(food, vec![create("lot", json!({"number": "L-9"})), order(json!({"lot": lot}))])
        })
    };
    assert_eq!(codes(&food), ["ok", "check-missing-value"]);
    let read =
        state::registry(&food.ledger.state, food.ledger.head.state_version, ConsensusMode::Bft)
            .unwrap();
    food.ledger.registry = read.into();
    assert_eq!(codes(&food), ["ok", "check-missing-value"]);
}

#[test]
fn records_without_a_key_are_in_no_block_after_their_deadline() {
    let definition = json!({"schema": schema(), "checks": checks(&[SUM, "now <= self.due"])});
    let mut food = chain(definition);
    let records = |total: f64| {
        let contents = [0.3, total]
            .map(|total| Content::from_json(&content(json!({"total": total, "due": SOON}))));
        Operation::Record {
            record_type: Some(name("order")),
            contents: contents.into(),
            documents: vec![],
        }
    };
    assert_eq!(food.check(FARM, records(1.0)).unwrap_err().details()[0].index, Some(1));
    let waiting = food.network.shared(&food.sign(FARM, records(0.3)));
    let before = food.ledger.registry.clone();
    let mut pool = Mempool::default();
    pool.insert(waiting.clone(), NOW).unwrap();
    let mut block = food.network.certified(&food.ledger.head, &[waiting], &[]).block;
    let unverified = block.parse(&food.network.id).unwrap();
    for (millis, is_valid) in [(10_000, true), (10_001, false)] {
        block.header.created = NOW.plus_millis(millis);
        assert_eq!(block.header.check_transactions(unverified.iter(), &before).is_ok(), is_valid);
        assert_eq!(
            pool.pick(BlockBudget::UNLIMITED, block.header.created, &before).len(),
            usize::from(is_valid)
        );
    }
    change_type(&mut food, "order", |set| {
        set["checks"] = checks(&["now + duration('5s') <= self.due"])
    });
    assert_eq!(
        pool.refused_by(&before, &food.ledger.registry).len(),
        1,
        "or it might be proposed too late"
    );
    assert_eq!(pool.expire(NOW.plus_millis(10_001)).len(), 1);
}

#[test]
fn third_rules_refuse_checks_and_deadlines_in_any_form() {
    fn takes<T: Serialize + DeserializeOwned>(value: &T, member: &[u8]) -> bool {
        let mut bytes = [codec::encode(value).as_slice(), member].concat();
        bytes[0] += 1;
        codec::decode::<T>(&bytes, bytes.len()).is_ok()
    }
    let food = Food::under(RulesVersion::THIRD);
    let private = PrivateRecord::new(Hash::ZERO, vec![name("Org01")]);
    for operation in [
        setting(&food, "note", |set| set["checks"] = checks(&["true"])),
        setting(&food, "lot", |set| set["keyed"]["states"] = states(&["true"])),
        Operation::Private(PrivateRecord { deadline: Some(NOW), ..private.clone() }.into()),
    ] {
        assert_eq!(food.check(&ADMINS, operation).unwrap_err().kind(), "rules-too-old");
    }
    let set = SetRecordType::new(name("new"), Content::from_json(&json!(true)));
    let step: Step = serde_json::from_value(json!({"from": "a", "to": "b"})).unwrap();
    for (value, is_taken) in [(checks(&["true"]), true), (json!([]), false), (Value::Null, false)] {
        let member = [codec::encode(&"checks"), codec::encode(&value)].concat();
        assert_eq!([takes(&set, &member), takes(&step, &member)], [is_taken; 2]);
    }
    assert!(takes(&private, b"\x68deadline\x01") && !takes(&private, b"\x68deadline\xf6"));
    let old = Genesis { rules: RulesVersion::THIRD, ..orders(&["true"]).network.genesis };
    assert!(genesis::check(&old).unwrap_err().to_string().contains("'checks' from 'rules: 4' on"));
}

const AS_TEXT: &str = "self.note <= self.lot";

#[test]
fn fifth_rules_refuse_a_new_ambiguous_check_although_it_was_verified_before() {
    let food = orders_under(RulesVersion::FOURTH, &["true"]);
    for rules in [RulesVersion::FIFTH, RulesVersion::LATEST] {
        let mut adopted = Registry::clone(&food.ledger.registry);
        adopted.rules = rules;
        for operation in [
            setting(&food, "order", |set| set["checks"] = checks(&[AS_TEXT])),
            setting(&food, "order", |set| set["keyed"]["states"] = states(&[AS_TEXT])),
            // The step's rule stays, but loses its meaning.
            setting(&food, "order", |set| {
                set["schema"]["properties"]["paid"]["type"] = json!(["number", "string"])
            }),
        ] {
            let unverified = food.check(&ADMINS, operation).unwrap();
            // This is the rule of blocks, which a dishonest gateway cannot skip.
            let refusal = unverified.check_rules(&adopted).unwrap_err();
            assert!(
                refusal.kind() == "bad-record-type" && refusal.to_string().contains("as text"),
                "{refusal}"
            );
            let waiting = unverified.verify(&food.ledger.registry).unwrap();
            assert_eq!(waiting.check_rules(&adopted), Err(refusal));
        }
        let first = |rules| {
            genesis::check(&with_orders(
                rules,
                json!({"schema": schema(), "checks": checks(&[AS_TEXT])}),
            ))
        };
        first(RulesVersion::FOURTH).unwrap();
        assert!(first(rules).unwrap_err().to_string().contains("as text"));
    }
}

#[test]
fn type_keeps_an_ambiguous_check_of_the_fourth_rules() {
    let food = orders_under(RulesVersion::FOURTH, &[AS_TEXT]);
    assert_eq!(code(&food, vec![order(json!({"note": "1000", "lot": "L-1"}))]), "ok");
    for rules in [RulesVersion::FIFTH, RulesVersion::LATEST] {
        let mut adopted = Registry::clone(&food.ledger.registry);
        adopted.rules = rules;
        let extended = food
            .check(&ADMINS, setting(&food, "order", |set| set["checks"] = checks(&[SUM, AS_TEXT])))
            .unwrap();
        extended.check_cost(&adopted).and_then(|()| extended.check_rules(&adopted)).unwrap();
    }
}

#[test]
fn months_need_the_fifth_rules() {
    const MONTHS: &str = "now < self.due.`addMonths`(1)";
    let food = orders_under(RulesVersion::FOURTH, &["self.note != 'addMonths(self.due, 1)'"]);
    for operation in [
        setting(&food, "order", |set| set["checks"] = checks(&[MONTHS])),
        setting(&food, "order", |set| set["keyed"]["states"] = states(&[MONTHS])),
    ] {
        let refusal = food.check(&ADMINS, operation).unwrap_err();
        assert!(
            refusal.kind() == "bad-record-type" && refusal.to_string().contains("rules adopt 5"),
            "{refusal}"
        );
    }
    let first = |rules| {
        genesis::check(&with_orders(
            rules,
            json!({"schema": schema(), "checks": checks(&[MONTHS])}),
        ))
    };
    assert!(
        first(RulesVersion::FOURTH)
            .unwrap_err()
            .to_string()
            .contains("'addMonths' needs version 5")
    );
    for rules in [RulesVersion::FIFTH, RulesVersion::LATEST] {
        first(rules).unwrap();
    }
}
