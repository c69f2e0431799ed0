//! The verdicts on the rows of a sheet.

use minidlt_protocol::{
    keyed::{ComparisonContext, MAX_COMPARED_BYTES, Moment, RecordTable, RowToCompare, Verdict},
    transaction::{Content, Operation},
    values::Formats,
};
use serde_json::{Value, json};

use super::{FARM, SHIPMENT, SHOP, lot, shipment, stocked};
use crate::common::{
    food::{Food, create},
    name,
};

/// The verdict as a word, with the fields that would change. `fields` are the sheet's columns.
pub fn judge(
    food: &Food,
    (of, fields, insist): (&str, Option<&[&str]>, bool),
    row: Value,
    revision: Option<u64>,
) -> String {
    let registry = &*food.ledger.registry;
    let of = name(of);
    let record_type = &registry.record_types[&of];
    let sheet = ComparisonContext {
        table: RecordTable::at(&*food.ledger.state, Moment::LATEST),
        registry,
        record_type: (&of, record_type, record_type.keyed.as_ref().unwrap()),
        formats: Formats::of_type(record_type),
        author: &name("Org01"),
        fields: fields.map(|fields| fields.iter().map(|field| field.to_string()).collect()),
        insist,
        cancel: false,
        now: food.ledger.head.created,
    };
    let compared = sheet
        .compare(&RowToCompare { content: Content::from_json(&row), revision, owner: None })
        .unwrap();
    let changed: Vec<_> = compared.changes.into_iter().map(|change| change.field).collect();
    match compared.verdict {
        Verdict::New(_) => "new".into(),
        Verdict::Changed(_) => format!("changed {}", changed.join(" ")),
        Verdict::Refused(refusal) => refusal.kind().into(),
        passed => format!("{passed:?}").to_lowercase(),
    }
}

#[test]
fn sheet_never_undoes_what_others_have_changed() {
    let mut food = stocked();
    food.commit(
        FARM,
        vec![lot("L-3", 7), food.set("lot", "L-1@Org01", json!({"kg": 510, "grade": "A"}))],
    );
    food.commit(FARM, vec![food.cancel("lot", "L-2@Org01")]);
    let row = |number: &str, kg: Value| json!({"number": number, "kg": kg});
    let columns = Some(["number", "kg"].as_slice());
    let cases = [
        (row("L-9", json!(1)), None, ["new", "new"]),
        (row("L-3", json!(7.0)), None, ["unchanged", "unchanged"]),
        (row("L-3", json!(8)), None, ["changed kg", "changed kg"]),
        (row("L-3", json!("8")), None, ["record-does-not-fit"; 2]),
        (json!({"number": "L-3"}), Some(1), ["changed kg", "changed kg"]),
        (json!({"kg": 1}), None, ["bad-record-key"; 2]),
        // The grade is in no column, and stays.
        (row("L-1", json!(510)), None, ["unchanged", "unchanged"]),
        // Last week's sheet; an export from then, as it was and edited; an export of today.
        (row("L-1", json!(480)), None, ["earlier-revision", "changed kg"]),
        (row("L-1", json!(480)), Some(1), ["outdated", "outdated"]),
        (row("L-1", json!(490)), Some(1), ["stale-revision"; 2]),
        (row("L-1", json!(490)), Some(2), ["changed kg", "changed kg"]),
        (row("L-1", json!(490)), Some(3), ["stale-revision"; 2]),
        (row("L-9", json!(1)), Some(1), ["not-there"; 2]),
        (row("L-2", json!(20)), None, ["cancelled", "cancelled"]),
        (row("L-2", json!(21)), None, ["record-cancelled"; 2]),
    ];
    for (row, revision, expected) in cases {
        let found = [false, true]
            .map(|insist| judge(&food, ("lot", columns, insist), row.clone(), revision));
        assert_eq!(found, expected, "{row}, {revision:?}");
    }
    assert_eq!(judge(&food, ("lot", None, false), row("L-1", json!(510)), None), "changed grade");
    let mut mistyped = shipment("S-2", &[]);
    mistyped["to"] = json!("org02");
    assert_eq!(
        judge(&food, ("shipment", None, false), mistyped.clone(), None),
        "unknown-organisation"
    );
    let signed = food.check(FARM, Operation::Revise(vec![create("shipment", mistyped)])).unwrap();
    assert_eq!(
        signed
            .conflict(&*food.ledger.state, &food.ledger.registry, food.ledger.head.created)
            .unwrap()
            .unwrap()
            .kind(),
        "unknown-organisation"
    );
    let ship = |lots| judge(&food, ("shipment", None, false), shipment("S-2", lots), None);
    assert_eq!(
        [ship(&["L-3"]), ship(&["L-2"]), ship(&["L-9"])],
        ["new", "bad-reference", "bad-reference"]
    );
}

#[test]
fn row_is_not_told_to_insist_on_a_step_back() {
    let mut food = stocked();
    assert_eq!(
        food.commit(SHOP, vec![food.set("shipment", SHIPMENT, json!({"status": "received"}))]),
        "ok"
    );
    let old = |insist| judge(&food, ("shipment", None, insist), shipment("S/1", &["L-1"]), None);
    assert_eq!([false, true].map(old), ["bad-step"; 2]);
}

#[test]
fn row_must_name_its_revision_if_the_history_is_too_long_to_search() {
    let mut food = stocked();
    let row = |kg| json!({"number": "L-1", "kg": kg, "report": "x".repeat(60_000)});
    for kg in 0..MAX_COMPARED_BYTES / 60_000 + 2 {
        food.commit(FARM, vec![food.set("lot", "L-1@Org01", row(kg))]);
    }
    let current = food.get("lot", "L-1@Org01").revision;
    let found = [None, Some(current)]
        .map(|revision| judge(&food, ("lot", None, false), row(999), revision));
    assert_eq!(found, ["earlier-revision", "changed kg"]);
}
