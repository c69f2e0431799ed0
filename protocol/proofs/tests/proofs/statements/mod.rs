//! Statements of a real chain: what they hold, and what they say.

mod balances;
mod books;
mod november;
mod pages;
mod private_types;
mod value_dates;
mod vectors;

use minidlt_protocol::{
    governance::{Change, SetRecordType},
    statement::{Entry, Part, RecordName, StatementError, WriteError},
    transaction::{Content, Operation},
    types::RulesVersion,
};
use serde_json::{Value, json};

use self::books::{Books, file, private_lot, purge, time};
use crate::common::{
    ADMIN,
    food::{Food, id},
    name,
};

/// Of each record, its action and one field.
fn listed(entries: &[Entry], field: &str) -> Value {
    let records = entries.iter().flat_map(|entry| &entry.records);
    records.map(|record| json!([record.action, record.content.to_json().unwrap()[field]])).collect()
}

#[test]
fn statement_has_the_records_that_concern_an_organisation_and_no_others() {
    let books = Books::new();
    let prices = |whose, since, until| {
        let parts = books.period("trade", whose, since, until, &["price"]);
        let entries = books.verify(&parts).unwrap().1;
        json!(
            listed(&entries, "price")
                .as_array()
                .unwrap()
                .iter()
                .map(|pair| &pair[1])
                .collect::<Vec<_>>()
        )
    };
    assert_eq!(
        prices("Org01", 0, 6),
        json!([10, 20, 21, 22, 23, 30, null, 40, 50]),
        "as author, holder and buyer"
    );
    assert_eq!(prices("Org02", 0, 6), json!([20, 22, 24, 25, 40]), "not the rest of a sheet");
    assert_eq!(prices("Org03", 2, 4), json!([21, 23, 24, 30, null]));
    assert_eq!(prices("Org03", 4, 5), json!([]));
    assert_eq!(prices("Org04", 0, 13), json!([]));

    let parts = books.period("trade", "Org03", 3, 4, &["deal.pdf", "price", "volume"]);
    assert!(!file(&parts).windows(6).any(|bytes| bytes == b"secret"));
    let (summary, entries) = books.verify(&parts).unwrap();
    let said = "all 2 records of type trade that concern Org03 from 2023-11-14T22:13:23.000Z to \
                2023-11-14T22:13:24.000Z";
    assert_eq!(summary.to_string(), format!("{said}; none is missing"));
    let privacy = |destroyed, lacks: &[&str]| {
        json!({
            "holders": ["Org01", "Org03"],
            "destroyed": destroyed,
            "lacks": lacks,
        })
    };
    assert_eq!(json!(entries[0].private), privacy(false, &["volume"]));
    assert_eq!(json!(entries[1].private), privacy(true, &["deal.pdf", "price", "volume"]));
    assert_eq!(
        (entries[0].documents[0].bytes, summary.counts.destroyed, summary.counts.lacking),
        (3, 1, 1)
    );
}

#[test]
fn amendments_and_cancellations_count_and_failures_do_not() {
    let books = Books::new();
    let (summary, entries) = books.verify(&books.period("lot", "Org01", 0, 13, &["kg"])).unwrap();
    let expected = [
        ("create", 500),
        ("create", 300),
        ("create", 7),
        ("amend", 480),
        ("amend", 8),
        ("cancel", 480),
    ];
    assert_eq!(listed(&entries, "kg"), json!(expected));
    assert!(
        summary
            .to_string()
            .starts_with("all 3 records, 2 amendments and 1 cancellation of type lot"),
        "{summary}"
    );
    assert_eq!(
        entries[1].records[0].name, entries[3].records[0].name,
        "the revisions of the private one"
    );
    let (_, entries) = books.verify(&books.period("asset", "Org02", 0, 13, &[])).unwrap();
    assert_eq!(
        listed(&entries, "holder"),
        json!([["create", "Org02"], ["amend", "Org01"]]),
        "also as a former party"
    );
}

#[test]
fn tally_of_an_existing_type_begins_after_its_block_and_never_ends() {
    let mut books = Books::new();
    books.commit(vec![(ADMIN, books.set_note(false))]);
    books.commit(vec![]);
    let mut parts = books.period("note", "Org01", 0, 15, &[]);
    let (summary, entries) = books.verify(&parts).unwrap();
    assert_eq!(json!([entries.len(), entries[0].records[0].content]), json!([1, "counted"]));
    assert!(
        summary.caveats()[0].starts_with("The tally began at 2023-11-14T22:13:26.001Z"),
        "{:?}",
        summary.caveats()
    );
    let Part::Period(period) = &mut parts[1] else { panic!() };
    period.since = time(6);
    assert_eq!(
        books.verify(&parts).unwrap_err().to_string(),
        "the type had no tally when the period began"
    );

    let refusal =
        |of, whose, since, until| books.writer(of, whose, since, until, &[]).err().unwrap();
    assert_eq!(
        refusal("note", "Org01", 1, 6),
        WriteError::BeforeTally(name("note"), time(6).plus_millis(1))
    );
    assert_eq!(refusal("shipment", "Org01", 1, 6), WriteError::NoTally(name("shipment")));
    assert_eq!(refusal("lot", "Org01", 1, 16), WriteError::AfterHead(time(15)));
    assert_eq!(refusal("lot", "Org01", 3, 3), WriteError::Empty);
    assert_eq!(refusal("lot", "0rg01", 1, 6).to_string(), "there is no organisation 0rg01");
}

#[test]
fn tally_takes_the_third_rules() {
    let mut genesis = crate::common::food::food_genesis();
    genesis.rules = RulesVersion::SECOND;
    genesis.record_types = Default::default();
    let set = SetRecordType {
        tally: true,
        ..SetRecordType::new(name("note"), Content::from_json(&json!(true)))
    };
    let refused =
        Food::of(genesis).check(&[ADMIN], Operation::Change(Change::SetRecordType(set).into()));
    assert!(refused.unwrap_err().to_string().contains("or a tally are possible from version 3"));
}

#[test]
fn periods_fit_also_if_they_were_proven_at_different_times() {
    let mut books = Books::new();
    let first = books.period("trade", "Org03", 0, 4, &[]);
    books.commit(vec![]);
    let summary = |parts: &[Part]| books.verify(parts).unwrap().0;
    let follows = |whose, since| {
        summary(&books.period("trade", whose, since, 13, &[])).follows(&summary(&first))
    };
    // Block 4 has nothing of Org03, and block 5 has.
    assert_eq!(
        [3, 4, 5, 6].map(|since| follows("Org03", since)),
        [false, true, true, false].map(Some)
    );
    assert_eq!(follows("Org02", 4), None);
}

#[test]
fn history_has_all_revisions_of_a_public_or_private_record() {
    let mut books = Books::new();
    let (summary, entries) =
        books.verify(&books.history(RecordName::Public(id("lot", "L-1@Org01")))).unwrap();
    assert_eq!(listed(&entries, "kg"), json!([["create", 500], ["amend", 480], ["cancel", 480]]));
    assert!(
        summary.to_string().starts_with("all 3 revisions of lot L-1@Org01 before "),
        "{summary}"
    );
    let (_, entries) = books.verify(&books.history(private_lot())).unwrap();
    assert_eq!(listed(&entries, "kg"), json!([["create", 7], ["amend", 8]]));

    // A purge names one revision, and covers all.
    books.commit(vec![(ADMIN, purge(entries[0].transaction))]);
    books.commit(vec![]);
    let (summary, entries) = books.verify(&books.history(private_lot())).unwrap();
    assert_eq!(
        (json!(entries[2].records[0].action), summary.counts.destroyed),
        (json!("purge"), 2)
    );
    let (summary, entries) = books.verify(&books.period("lot", "Org03", 0, 13, &["kg"])).unwrap();
    assert_eq!(
        (listed(&entries, "kg"), summary.counts.destroyed),
        (json!([["create", null], ["amend", null]]), 2)
    );
}

#[test]
fn statement_outlasts_the_pruning_of_its_state() {
    let mut books = Books::new();
    let writer = books.writer("trade", "Org03", 0, 13, &["price"]).unwrap();
    let at_once = books.verify(&books.period("trade", "Org03", 0, 13, &["price"]));
    books.commit(vec![(ADMIN, books.set_note(false))]);
    books.commit(vec![]);
    books.pruned.set(books.food.ledger.head.certified_version);
    let parts = books.parts(writer);
    assert_eq!(parts.iter().filter(|part| matches!(part, Part::Anchor(_))).count(), 2);
    assert_eq!(books.verify(&parts), at_once);
}

#[test]
#[ignore = "ci"]
fn statement_that_is_cut_off_or_has_a_changed_byte_is_refused() {
    let books = Books::new();
    let bytes = file(&books.period("trade", "Org03", 3, 4, &["price"]));
    let sound = books.verify_bytes(&bytes).unwrap();
    for at in (0..bytes.len()).step_by(5) {
        assert!(books.verify_bytes(&bytes[..at]).is_err(), "cut at {at}");
        let mut changed = bytes.clone();
        changed[at] ^= 1;
        // A bound may move where no record is.
        assert!(
            books.verify_bytes(&changed).ok().is_none_or(|(_, entries)| entries == sound.1),
            "byte {at}"
        );
    }
    let longer = [&bytes[..], &[0]].concat();
    assert_eq!(books.verify_bytes(&longer), Err(StatementError::Part("it goes on after its end")));
}

#[test]
fn statement_of_an_empty_ledger_shows_no_other_entry() {
    let mut genesis = crate::common::food::food_genesis();
    genesis.record_types.get_mut(&name("note")).unwrap().tally = true;
    let mut books = Books::of(genesis);
    books.commit(vec![]);
    let parts = books.period("note", "Org01", 0, 1, &[]);
    assert!(
        matches!(&parts[0], Part::Anchor(anchor) if anchor.records.value.is_some()),
        "absence has neighbours"
    );
    let said = books.verify(&parts).unwrap().0.to_string();
    assert!(
        said.starts_with(
            "there are no records of type note that concern Org01 from the beginning to "
        ),
        "{said}"
    );
}
