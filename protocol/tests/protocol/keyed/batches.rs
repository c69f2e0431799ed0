//! Several private records, and public edits, in one transaction.

use minidlt_protocol::{
    codec,
    draft::Draft,
    keyed::{Edit, MAX_DEMANDS, Moment},
    limits::{MAX_BATCH_RECORDS, MAX_BULK_TRANSACTION_BYTES, MAX_RECORDS},
    private::{Attachment, PrivateContents, PrivateEdit, PrivateRecord, private_id},
    tally::{Account, Place},
    transaction::{Batch, Operation, Transaction},
    types::Hash,
};
use serde_json::json;

use super::{
    consortium::{Consortium, forged, operation, order, org, rewritten, signers},
    lot,
};
use crate::common::name;

#[test]
fn batch_takes_effect_whole_and_is_purged_by_record() {
    let mut all = Consortium::new(&[4]);
    let [one, two, three] = ["1", "2", "3"].map(|number| all.row(number, json!({})));
    let referring = rewritten(one, &order("1", json!({"lot": "L-1", "follows": "2"})));
    let edits = [lot("L-1", 1)];
    let rows = [referring, two.clone()];
    assert_eq!([1, 2].map(|at| all.held(at, &edits, &rows)), ["ok", "ok"]);
    assert!(all.held(2, &[], &rows).starts_with("bad-reference: record 0"));
    assert_eq!(all.judged(&signers(&[1, 3, 4]), operation(&edits, &rows)), "private-not-held");
    assert_eq!(all.commit(&[1, 2], &edits, &rows), "ok");
    let account = Account { record_type: name("order"), organisation: org(4) };
    assert_eq!(account.places(&all.food.ledger.state, 0).unwrap().1, [Place(0, vec![1, 2])]);

    let said = all.commit(&[1, 2], &[lot("L-2", 1)], &[three.clone(), two]);
    assert!(said.starts_with("record 2 (private): the key is taken"), "{said}");
    assert!(
        all.commit(&[1, 2], &edits, std::slice::from_ref(&three))
            .starts_with("record 0 (lot L-1@Org01)")
    );
    assert_eq!(all.food.at(Moment::LATEST, "lot", "L-2@Org01"), None);
    all.agree(&[1, 2], three);

    let second = all.read(2, "2").unwrap();
    for wrong in [None, Some(2)] {
        assert_eq!(
            all.purge(&[1, 2], private_id(&second.transaction, wrong)),
            "there is no such private record"
        );
    }
    assert_eq!(all.purge(&[1, 2], second.private_id.unwrap()), "ok");
    assert_eq!(["1", "2"].map(|number| all.read(2, number).is_ok()), [true, false]);
}

#[test]
fn each_row_of_a_batch_is_checked_and_errors_quote_no_content() {
    let all = Consortium::new(&[4]);
    let [one, two] = ["1", "2"].map(|number| all.row(number, json!({})));
    let of_admin = serde_json::from_value(json!({"organisation": "Org02", "role": "admin"})).ok();
    let without_admin = [&signers(&[1])[..], &signers(&[2])[1..]].concat();
    for (other, expected) in [
        (two.clone(), "ok"),
        (one.clone(), "malformed-transaction"),
        (all.row("2", json!({"buyer": "Org03"})), "malformed-transaction"),
        (
            forged(&two, |it| (it.keyed, it.readers) = (Some(PrivateEdit::Secret), vec![])),
            "malformed-transaction",
        ),
        (forged(&two, |it| it.readers.clear()), "wrong-readers"),
        (forged(&two, |it| it.needs = of_admin), "private-not-held"),
    ] {
        assert_eq!(all.judged(&without_admin, operation(&[], &[one.clone(), other])), expected);
    }
    let single = Operation::Batch(Batch { private: vec![one.0.clone()], edits: vec![] }.into());
    assert_eq!(all.judged(&without_admin, single), "malformed-transaction");
    for field in ["kg", "bank", "lot", "number"] {
        let said = all.held(
            2,
            &[],
            &[one.clone(), rewritten(two.clone(), &order("2", json!({field: "MARK"})))],
        );
        assert!(said.contains("record 1: ") && !said.contains("MARK"), "{said}");
    }
}

#[test]
fn draft_of_a_batch_has_all_contents_in_order() {
    let all = Consortium::new(&[]);
    let rows = ["1", "2"].map(|number| all.row(number, json!({})));
    let network = all.food.network.id;
    let bare = Draft::of(all.parsed(&[1], operation(&[], &rows)).bytes, &network).unwrap();
    let with = |order: &[usize]| {
        bare.clone().with_contents(order.iter().map(|at| rows[*at].1.clone()).collect())
    };
    assert!(with(&[0]).is_err() && with(&[1, 0]).is_err());
    let draft = with(&[0, 1]).unwrap();
    assert_eq!(Draft::of(draft.to_bytes(), &network).unwrap(), draft);
    assert_eq!(Draft::from_text(&draft.to_text().unwrap(), &network).unwrap(), draft);
}

#[test]
fn batch_and_its_contents_have_limits() {
    let all = Consortium::new(&[]);
    let (record, content) = all.row("1", json!({}));
    let parse = |rows: usize, types: usize, edits: Vec<Edit>| {
        let row = |at: usize| PrivateRecord {
            record_type: Some(name(&format!("type{}", at % types))),
            keyed: Some(PrivateEdit::Create { tag: private_id(&Hash::ZERO, Some(at as u16)) }),
            ..record.clone()
        };
        let batch = Operation::Batch(Batch { private: (0..rows).map(row).collect(), edits }.into());
        let signed = all.food.sign(&signers(&[1]), batch);
        Transaction::parse((&signed).into(), &all.food.network.id)
            .map(|it| it.records())
            .map_err(|it| it.to_string())
    };
    assert_eq!(parse(MAX_BATCH_RECORDS, MAX_DEMANDS, vec![]), Ok(MAX_BATCH_RECORDS));
    let documents = vec![Attachment { name: "terms.txt".into(), bytes: 3, sha256: Hash::ZERO }];
    for (rows, types, edits, words) in [
        (MAX_BATCH_RECORDS + 1, 1, vec![], "a batch has 2 to"),
        (0, 1, vec![lot("L-1", 1), lot("L-2", 1)], "a batch has 2 to"),
        (1, 1, vec![lot("L-1", 1); MAX_RECORDS], "a batch has 2 to"),
        (MAX_DEMANDS + 1, MAX_DEMANDS + 1, vec![], "too many different signatures"),
        (1, 1, vec![Edit { documents, ..lot("L-1", 1) }], "has documents"),
    ] {
        let error = parse(rows, types, edits).unwrap_err();
        assert!(error.contains(words), "{words}: {error}");
    }
    let decodes = |count| {
        codec::decode::<PrivateContents>(
            &codec::encode(&vec![&content; count]),
            MAX_BULK_TRANSACTION_BYTES,
        )
        .is_ok()
    };
    assert_eq!([0, MAX_BATCH_RECORDS, MAX_BATCH_RECORDS + 1].map(decodes), [false, true, false]);
}
