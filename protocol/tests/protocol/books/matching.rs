//! What comparing says about rows with moves.

use minidlt_protocol::{
    keyed::{
        ComparisonContext, Matching, Preview, RecordTable, RowToCompare, Verdict, matching_of,
    },
    transaction::Content,
    values::Formats,
};

use super::*;
use crate::common::identity;

/// What a node answers, and the edit that a client makes of it, if any.
fn load(
    market: &Market,
    (user, _): Signer,
    of: &str,
    row: Value,
) -> (Option<Matching>, Preview, Vec<Edit>) {
    let state = &*market.0.ledger.state;
    let registry = &*market.0.ledger.registry;
    let of = name(of);
    let user = identity(user);
    let found = &registry.record_types[&of];
    let table = RecordTable::at(state, Moment::LATEST);
    let formats = Formats::of_type(found);
    let record_type = (&of, found, found.keyed.as_ref().unwrap());
    let author = &user.organisation;
    let sheet = ComparisonContext {
        table,
        registry,
        record_type,
        formats,
        author,
        fields: None,
        insist: false,
        cancel: false,
        now: NOW,
    };
    let mut row = RowToCompare { content: Content::from_json(&row), revision: None, owner: None };
    let (mut compared, matching) = sheet.compare_matching(&mut row).unwrap();
    let preview = sheet
        .preview((&row, &mut compared), &user, (state, Moment::LATEST, &|_| Ok(None)))
        .unwrap();
    let edit = match compared.verdict {
        Verdict::New(_) => Edit::create(of.clone(), row.content),
        Verdict::Changed(_) => compared.current.unwrap().edit(of.clone(), Some(row.content)),
        Verdict::Unchanged => return (matching, preview, vec![]),
        other => panic!("{other:?}"),
    };
    assert_eq!(matching_of(record_type.2, &edit), matching.filter(|it| *it != Matching::Unmatched));
    let edits = vec![Edit { consent: preview.consent.clone(), ..edit }];
    (matching, preview, edits)
}

#[test]
fn equal_rows_match_in_either_order_and_load_again() {
    for [first, second] in [[SELLER, BUYER], [BUYER, SELLER]] {
        let mut market = Market::new();
        let mut row = report();
        row.as_object_mut().unwrap().remove("status");
        for (signer, expected, again) in [
            (first, Matching::Unmatched, Some(Matching::Unmatched)),
            (second, Matching::Match, None),
        ] {
            let (matching, _, edits) = load(&market, signer, "trade", row.clone());
            assert_eq!(
                (matching, market.submit(&[signer], edits).as_str()),
                (Some(expected), "ok")
            );
            for loader in [signer, OTHER] {
                let (matching, _, edits) = load(&market, loader, "trade", row.clone());
                assert_eq!((matching, edits.len()), (again, 0));
            }
        }
        market.must(
            &[DEPOSITORY],
            market.trade(json!({"status": "settled", "on": "Wednesday"})),
            BOTH,
        );
        assert!(load(&market, first, "trade", report()).2.is_empty());
    }
}

#[test]
fn different_row_is_a_break_that_needs_both() {
    let mut market = Market::new();
    let row = with(report(), json!({"total": 95}));
    market.must(&[SELLER], create("trade", report()), &[SELLER]);
    assert_eq!(
        load(&market, SELLER, "trade", row.clone()).0,
        None,
        "its reporter only corrects it"
    );
    let (matching, _, edits) = load(&market, BUYER, "trade", row);
    assert_eq!(
        (matching, market.submit(&[BUYER], edits.clone()).as_str()),
        (Some(Matching::Break), "unsigned")
    );
    assert_eq!(market.submit(&[BUYER, SELLER], edits), "ok");
    market.must(&[DEPOSITORY], market.trade(json!({"status": "settled"})), BOTH);
    assert_eq!(market.has("cash", "Org01", "EUR"), "95/0");
}

#[test]
fn preview_tells_consent_funds_and_shortfall() {
    let market = Market::new();
    let preview = |signer, quantity| {
        load(&market, signer, "transfer", deal("A", ("Org01", "Org02"), quantity, "done")).1
    };
    let parties =
        [SELLER, BUYER, OTHER].map(|signer| preview(signer, 1).consent.unwrap().after.parties);
    assert_eq!(json!(parties), json!([["Org01"], ["Org01", "Org02"], ["Org01"]]));
    assert_eq!(preview(SELLER, 600).shortfall(), None);
    says(
        preview(SELLER, 601).shortfall().unwrap().to_string(),
        "has 600 of X available in book 'bonds', and needs 601",
    );
    // Another row of the sheet may bring the lot.
    let flour = json!({"id": "F", "at": "Org01", "kg": 1, "inputs": [{"lot": "L", "kg": 2}]});
    let funds = load(&market, SELLER, "lot", flour).1.funds;
    assert_eq!(
        funds.iter().map(|it| format!("{} {}", it.asset, it.change)).collect::<Vec<_>>(),
        ["F@Org01 1", "L@Org01 -2"]
    );
}
