//! What signers are told of limits, freezes, forced and signed moves, and where errors point.

use futures_util::FutureExt as _;
use minidlt_core::{
    content::Content,
    types::{Hash, Name},
};
use minidlt_rules::{
    api::rows::{ComparedRows, Objection, Rows},
    books::Moves,
    keyed::Edit,
    registry::KeyRules,
};
use serde_json::{Value, json};

use super::read;
use crate::{
    authority::AuthorityNotices,
    catalog::TypeCatalog,
    consent::ConsentGuard,
    error::{Error, Result},
    host::Host,
    move_fields::locate,
};

/// A node that lists one book, and the type `act`.
struct Listing {
    issuer: Option<&'static str>,
}

impl Host for Listing {
    type Error = ();
    const PRIVATE_AT_ONCE: usize = 1;

    async fn get(&self, _: &str) -> Result<Value, ()> {
        let admin = |of: &str| json!({"organisation": of, "role": "admin"});
        let moves = [
            ("limit", json!({"control": "limit", "asset": "EUR", "to": "Firm", "amount": "/sum"})),
            ("freeze", json!({"control": "freeze", "to": "Firm", "amount": 1})),
            ("levy", json!({"forced": true, "asset": "EUR", "from": "Firm", "amount": "/sum"})),
            ("use", json!({"signed": true, "asset": "EUR", "from": "Firm", "amount": "/sum"})),
            (
                "sale",
                json!({
                    "signed": true,
                    "asset": "EUR",
                    "from": "Firm",
                    "to": "Bank",
                    "amount": "/sum",
                }),
            ),
        ];
        let moves = moves.map(|(kind, mut stated)| {
            stated["book"] = "cash".into();
            stated["when"] = format!("self.kind == '{kind}'").into();
            stated
        });
        let steps = json!([{"from": "new", "to": "done"}, {"from": "held", "to": "done"}]);
        let states = json!({
            "field": "state",
            "first": ["new"],
            "pending": ["held"],
            "posted": ["done"],
            "steps": steps,
        });
        Ok(json!({
            "books": [
                {"name": "cash", "authority": admin("Centre"), "issue": self.issuer.map(admin)},
            ],
            "record_types": [
                {"name": "act", "keyed": {"key": ["kind"], "states": states, "moves": moves}},
            ],
        }))
    }

    async fn compare(&self, _: &Name, _: &Rows) -> Result<ComparedRows, ()> {
        Err(Error::Node("only lists"))
    }

    async fn pause(&self) {}
}

fn at_once<T>(answer: impl Future<Output = Result<T, ()>>) -> T {
    answer.now_or_never().unwrap().unwrap()
}

fn name(text: &str) -> Name {
    text.parse().unwrap()
}

fn step(kind: &str, sum: i64, states: [&str; 2]) -> Edit {
    let [before, content] = states.map(|state| json!({"kind": kind, "sum": sum, "state": state}));
    let consent = json!({"terms": 0, "parties": []});
    read(&json!({
        "type": "act", "owner": "Firm", "replaces": 1, "before": before, "content": content,
        "consent": {"before": consent, "after": consent},
    }))
}

#[test]
fn acts_of_an_authority_are_shown_as_such_to_every_signer() {
    let types = at_once(TypeCatalog::fetch(&Listing { issuer: None }));
    let shown = |edit: &Edit, to: &str| {
        let payments = types.payments([edit], &name("Firm"), &name(to)).unwrap();
        payments
            .iter()
            .map(|payment| payment.text.replace(" (book cash) now", ""))
            .collect::<Vec<_>>()
    };
    for (kind, states, expected) in [
        ("limit", ["new", "done"], "the credit limit of Firm rises by 5 of EUR"),
        ("limit", ["done", "void"], "the credit limit of Firm falls by 5 of EUR"),
        ("freeze", ["new", "done"], "Firm is frozen"),
        ("freeze", ["new", "held"], "Firm is frozen (book cash) upon 'done'"),
        ("freeze", ["done", "void"], "a freeze of Firm is lifted"),
        ("levy", ["held", "done"], "Firm is forced to pay 5 of EUR"),
        ("levy", ["done", "void"], "Firm gets back 5 of EUR that it was forced to pay"),
        ("levy", ["held", "void"], "Firm gets back 5 of EUR that it was forced to reserve"),
    ] {
        assert_eq!(shown(&step(kind, 5, states), "Centre"), [expected]);
        assert_eq!(shown(&step(kind, 5, states), "Firm"), [expected]);
    }
    assert_eq!(shown(&step("sale", -5, ["new", "done"]), "Bank"), ["Bank pays 5 of EUR"]);
    assert_eq!(shown(&step("use", -5, ["new", "done"]), "Centre"), ["Firm is issued 5 of EUR"]);
}

#[test]
fn run_signs_as_authority_or_issuer_only_what_it_knows() {
    let skipped = |own: &str, issuer, author: &str, state: &str| {
        let node = Listing { issuer };
        let types = at_once(TypeCatalog::fetch(&node));
        let guard = at_once(ConsentGuard::read(&node, &name(own), false));
        let is_skipped = |kind: &&str| {
            let edit = step(kind, if *kind == "use" { -5 } else { 5 }, [state, "done"]);
            let record = read(&json!({
                "type": "act",
                "key": kind,
                "name": kind,
                "owner": "Firm",
                "revision": 1,
                "cancelled": false,
                "content": edit.before, "links": [], "author": {
                    "name": "clerk",
                    "organisation": author,
                },
                "transaction": Hash::ZERO, "height": 1, "created": 0,
            }));
            guard
                .objection(&edit, &types.edit_moves(&edit, &name(own)).unwrap(), &record, false)
                .is_some()
        };
        ["limit", "freeze", "levy", "use"]
            .into_iter()
            .filter(is_skipped)
            .collect::<Vec<_>>()
            .join(" ")
    };
    assert_eq!(skipped("Centre", None, "Firm", "new"), "limit freeze levy use");
    assert_eq!(skipped("Centre", None, "Firm", "held"), "limit freeze use");
    assert_eq!(skipped("Centre", None, "Centre", "new"), "");
    assert_eq!(skipped("Centre", Some("Bank"), "Firm", "new"), "limit freeze levy");
    assert_eq!(skipped("Bank", Some("Bank"), "Firm", "new"), "limit use");
    assert_eq!(skipped("Firm", None, "Centre", "new"), "");
}

#[test]
fn others_are_told_of_an_authority_once() {
    for (own, counts) in [("Firm", [1, 0]), ("Centre", [0, 0])] {
        let notices = AuthorityNotices::default();
        let tell = || {
            at_once(notices.of_books(&Listing { issuer: None }, ["cash"; 2].map(name), &name(own)))
                .len()
        };
        assert_eq!([tell(), tell()], counts);
    }
}

#[test]
fn error_points_past_returns_and_service_lines() {
    let rules: KeyRules = read(&json!({"key": ["id"], "moves": [{
        "book": "stock",
        "asset": "nails",
        "from": "Firm",
        "to": "Bank",
        "amount": "/count",
        "date": "/day",
        "each": "/lines", "signed": true, "when": "self.class > 0",
    }]}));
    for (field, value, code) in [
        ("count", Some("many"), "bad-amount"),
        ("count", None, "move-field-missing"),
        ("day", Some("30.11.2026"), "bad-value-date"),
        ("day", None, "move-field-missing"),
        ("class", Some("goods"), "condition-undecided"),
        ("class", None, "move-field-missing"),
    ] {
        let returned = json!({"class": 1, "count": -1, "day": "2026-11-30"});
        let mut wrong = returned.as_object().unwrap().clone();
        wrong.remove(field);
        wrong.extend(value.map(|value| (field.into(), value.into())));
        let lines =
            json!([returned, {"class": 0}, {"class": 0, "count": "hours", "day": "May"}, wrong]);
        let content = Content::from_json(&json!({"id": "1", "lines": lines}));
        let error =
            Moves::of_edit(&rules, &Edit::create(name("bill"), content.clone()), &name("Firm"))
                .unwrap_err();
        let mut refusal = Objection {
            kind: error.kind().into(),
            detail: error.to_string(),
            errors: error.details(),
        };
        locate(&rules, &content, &mut refusal);

        let pointer = format!("/lines/3/{field}");
        assert!(refusal.detail.contains(&pointer), "{refusal:?}");
        assert_eq!(refusal.errors[0].code, code);
        assert_eq!(refusal.errors[0].field, Some(pointer));
    }
}

/// A node of the previous release, which lists moves with options apart from their type's rules.
struct OlderListing;

impl Host for OlderListing {
    type Error = ();
    const PRIVATE_AT_ONCE: usize = 1;

    async fn get(&self, _: &str) -> Result<Value, ()> {
        let moves = json!([{"book": "cash", "forced": true, "from": "Firm", "amount": "/sum"}]);
        Ok(json!({"record_types": [{"name": "act", "keyed": {"key": ["kind"]}, "moves": moves}]}))
    }

    async fn compare(&self, _: &Name, _: &Rows) -> Result<ComparedRows, ()> {
        Err(Error::Node("only lists"))
    }

    async fn pause(&self) {}
}

#[test]
fn older_node_is_refused_if_a_type_would_seem_to_pay_nothing() {
    let fetched = TypeCatalog::fetch(&OlderListing).now_or_never().unwrap();
    assert!(matches!(fetched, Err(Error::Node(what)) if what.contains("upgraded node")));
}
