//! Disclosures, record proofs and statements with batches, readers and changing holders.

use minidlt_protocol::{
    codec,
    keyed::Moment,
    private::{ContentId, Disclosure, PrivateContent, PrivateEdit, PrivateRecord, private_id},
    record_proof::{PrivatePart, ProveError, RecordProof},
    state::{RecordPath, StateError},
    state_proof::Base64,
    statement::{Part, RecordName, Source},
    tagged::{Contents, HeldRecord, HoldingsError, Location, Scope, TagEntry, TagTable},
    transaction::{Content, Operation},
    types::{Hash, Name},
};
use serde_json::json;

use super::{
    books::{Books, lot, purge},
    listed,
};
use crate::common::{
    ADMIN, TRADER,
    food::{food_genesis, id},
    name,
};

impl Contents for Books {
    fn content(&self, id: &ContentId) -> Result<Option<PrivateContent>, StateError> {
        Ok(self.contents.get(&id.root).cloned())
    }

    fn locate(&self, _: &Name, _: &str) -> Result<Vec<Location>, HoldingsError> {
        Ok(vec![])
    }
}

fn tag(number: u8) -> Hash {
    Hash::from_bytes([number; 32])
}

fn order(books: &mut Books, keyed: PrivateEdit, number: u8, kg: u8) -> PrivateRecord {
    let made = books.private(
        "order",
        Some(keyed),
        &json!({"number": format!("O-{number}"), "kg": kg, "note": "a-b"}),
    );
    PrivateRecord { readers: vec![name("Org04")], ..made.private_records()[0].clone() }
}

/// One batch with a public lot and two orders, which Org01 and Org03 hold and Org04 reads. Also
/// returns its id.
fn ordered() -> (Books, Hash) {
    let mut genesis = food_genesis();
    let keyed = json!({
        "key": ["number"],
        "private": {"holders": ["/seller", "/buyer"], "readers": ["Org04"]},
    });
    let definition =
        serde_json::from_value(json!({"schema": true, "keyed": keyed, "tally": true})).unwrap();
    genesis.record_types.insert(name("order"), definition);
    genesis.record_types.get_mut(&name("lot")).unwrap().tally = true;
    let mut books = Books::of(genesis);
    let rows = [1, 2].map(|number| {
        order(&mut books, PrivateEdit::Create { tag: tag(number) }, number, 10 * number)
    });
    let batch =
        books.commit(vec![(TRADER, Operation::revising(vec![lot("L-1", 1)], rows.into()))])[0];
    books.commit(vec![]);
    (books, batch)
}

/// Org02 replaces Org03 in the second order, and the first is purged.
fn change(books: &mut Books, batch: Hash) {
    let mut moved = order(books, PrivateEdit::Amend { tag: tag(2), replaces: 1 }, 2, 21);
    moved.first_holders = moved.holders.clone();
    moved.holders.insert(1, name("Org02"));
    moved.joining = vec![name("Org02")];
    moved.leaving = vec![name("Org03")];
    let moved = Operation::revising(vec![lot("L-2", 2)], vec![moved]);
    books.commit(vec![(TRADER, moved), (ADMIN, purge(private_id(&batch, Some(0))))]);
    books.commit(vec![]);
}

fn held(books: &Books, number: u8) -> HeldRecord {
    let scope = Scope { record_type: name("order"), holders: vec![name("Org01"), name("Org03")] };
    let last =
        TagTable::at(books, Moment::LATEST).last(&scope, Some(&tag(number))).unwrap().unwrap();
    HeldRecord { id: id("order", &format!("O-{number}@Org01")), scope, tag: tag(number), last }
}

fn prove(books: &Books, number: u8, field: &str) -> Result<RecordProof, ProveError> {
    let head = books.head().unwrap().unwrap();
    Ok(RecordProof::of_private(books, head, &held(books, number), books, &[field.into()])?.0)
}

#[test]
fn disclosure_is_of_one_record_of_a_batch() {
    let (books, batch) = ordered();
    let receipt = books.food.network.receipt(&books.food.chain, 0, 0);
    let text =
        Disclosure::new(receipt, &books.contents[&held(&books, 2).last.root], &["number".into()])
            .unwrap()
            .to_text();
    assert!(text.contains("O-2") && !text.contains("O-1") && !text.contains("a-b"), "{text}");
    let good = Disclosure::from_text(&text).unwrap();
    assert_eq!(
        (good.verify(books.genesis()).unwrap().id, good.private_id),
        (batch, Some(private_id(&batch, Some(1))))
    );
    for other in [None, Some(0), Some(2)]
        .map(|index| Some(private_id(&batch, index)))
        .into_iter()
        .chain([None])
    {
        assert!(
            Disclosure { private_id: other, ..good.clone() }.verify(books.genesis()).is_err(),
            "{other:?}"
        );
    }
}

#[test]
fn proof_shows_the_current_private_revision_and_no_other() {
    let (mut books, batch) = ordered();
    let old = prove(&books, 2, "kg").unwrap();
    change(&mut books, batch);
    let proof = prove(&books, 2, "kg").unwrap();
    let record = held(&books, 2);
    let proven = RecordProof::from_text(&proof.to_text()).unwrap().verify(books.genesis()).unwrap();
    assert_eq!(json!(proven.revision.unwrap().content), json!({"number": "O-2", "kg": 21}));
    assert_eq!(proven.private.unwrap().holders, [name("Org01"), name("Org02")]);
    assert_eq!(old.verify(books.genesis()).unwrap().height.get(), 1);

    // The first revision is still in the state, so its own path is good.
    let mut superseded =
        RecordProof { revision: old.revision, private: old.private.clone(), ..proof.clone() };
    let version = books.food.ledger.head.certified_version;
    let key = record.scope.state_key(Some(&tag(2)), 1);
    superseded.paths[0].beside = RecordPath::of(&books, version, &key).unwrap().beside;
    assert!(
        superseded.verify(books.genesis()).unwrap_err().to_string().contains("no later revision")
    );

    let with = |forge: fn(&mut PrivatePart)| {
        let mut forged = proof.clone();
        forge(forged.private.as_mut().unwrap());
        forged
    };
    let unmoved = Base64(codec::encode(&TagEntry { holders: vec![], ..record.last.clone() }));
    let forged = [
        with(|it| it.fields[0].value = Content::from_json(&json!(99))),
        with(|it| it.fields.retain(|field| field.name != "number")),
        with(|it| it.first_holders.truncate(1)),
        with(|it| it.tag = tag(1)),
        RecordProof { revision: Some(unmoved), ..proof.clone() },
        RecordProof { private: old.private, ..proof.clone() },
        RecordProof { private: None, ..proof.clone() },
        RecordProof { key: "O-1".into(), ..proof.clone() },
        RecordProof { record_type: name("lot"), ..proof.clone() },
    ];
    for (at, forged) in forged.iter().enumerate() {
        assert!(forged.verify(books.genesis()).is_err(), "{at}");
    }
    assert_eq!(prove(&books, 1, "kg"), Err(ProveError::Purged));
    assert_eq!(prove(&books, 2, "colour"), Err(ProveError::NoField("colour".into())));
    books.contents.remove(&record.last.root);
    assert_eq!(prove(&books, 2, "kg"), Err(ProveError::NotHeld(2)));
}

#[test]
fn period_has_each_row_of_a_batch_for_holders_and_readers() {
    let (mut books, batch) = ordered();
    change(&mut books, batch);
    let weights =
        |of, whose| listed(&books.verify(&books.period(of, whose, 0, 4, &["kg"])).unwrap().1, "kg");
    for whose in ["Org01", "Org03", "Org04"] {
        assert_eq!(
            weights("order", whose),
            json!([["create", null], ["create", 20], ["amend", 21]])
        );
    }
    assert_eq!(weights("order", "Org02"), json!([["amend", 21]]));
    assert_eq!(weights("lot", "Org01"), json!([["create", 1], ["create", 2]]));

    let mut parts = books.period("order", "Org04", 0, 4, &["kg"]);
    let summary = books.verify(&parts).unwrap().0;
    assert_eq!(
        (summary.counts.transactions, summary.counts.destroyed, summary.counts.without_content),
        (2, 1, 0)
    );
    assert!(summary.caveats().concat().contains("Org04 is a reader"));
    let rows: Vec<_> =
        (0..parts.len()).filter(|at| matches!(parts[*at], Part::Row { .. })).collect();
    for &at in &rows {
        assert!(
            books.verify(&[&parts[..at], &parts[at + 1..]].concat()).is_err(),
            "left out: {at}"
        );
        assert!(books.verify(&[&parts[..=at], &parts[at..]].concat()).is_err(), "repeated: {at}");
    }
    parts.swap(rows[0], rows[1]);
    assert!(books.verify(&parts).is_err());
}

#[test]
fn history_of_a_joiner_has_all_revisions_and_names_missing_contents() {
    let (mut books, batch) = ordered();
    let HeldRecord { scope: Scope { record_type, holders }, tag, last, .. } = held(&books, 2);
    change(&mut books, batch);
    books.contents.remove(&last.root);
    let (summary, entries) =
        books.verify(&books.history(RecordName::Private { record_type, holders, tag })).unwrap();
    assert_eq!(listed(&entries, "kg"), json!([["create", null], ["amend", 21]]));
    assert!(
        summary
            .to_string()
            .starts_with("all 2 revisions of a private order of Org01, held by Org01, Org02,")
    );
    assert!(summary.caveats().concat().contains("1 of these is without any content"));
    let period = books.verify(&books.period("order", "Org02", 0, 4, &["kg"])).unwrap().1;
    assert_eq!(entries[1].private, period[0].private);
}
