//! Keyed records in a real ledger: their proofs, and what `verify` notices.

use std::sync::Arc;

use minidlt_protocol::{
    genesis::Genesis,
    keyed::{Edit, Moment, RecordId, RecordTable},
    state::is_of_records,
    transaction::{Content, Operation},
};
use minidlt_storage::ledger::verify::{verify, verify_directory};
use rocksdb::{DB, IteratorMode, Options};
use serde_json::json;
use tempfile::tempdir;

use crate::support::{self, Network, TRADER};

#[test]
#[ignore = "ci"]
fn records_are_proven_and_verified_row_by_row() {
    let record_types = serde_json::from_value(
        json!({"lot": {"schema": true, "keyed": {"key": ["n"], "common": true}}}),
    );
    let genesis = Genesis { record_types: record_types.unwrap(), ..support::genesis("test") };
    let dir = tempdir().unwrap();
    let mut network = Network::of(Arc::new(genesis));
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    let id =
        |n: u32| RecordId { record_type: "lot".parse().unwrap(), key: n.to_string(), owner: None };
    // Each block makes a record, and amends all before it. Every other revision is a large one.
    for block in 0..4 {
        let state = reader.state();
        let edits = (0..=block).map(|n| {
            let content = Content::from_json(&json!({
                "n": n,
                "block": block,
                "text": "x".repeat((n + block) as usize % 2 * 3_000),
            }));
            match RecordTable::at(&*state, Moment::LATEST).get(&id(n)).unwrap() {
                Some(current) => current.edit(id(n).record_type, Some(content)),
                None => Edit::create(id(n).record_type, content),
            }
        });
        let transaction =
            network.signed(&reader.head(), TRADER, Operation::Revise(edits.collect()));
        network.commit(&mut writer, &reader, vec![transaction]);
    }
    // The head certifies the state before its own block.
    let proven = |n| {
        reader
            .record_proof(&reader.head(), &[id(n)])
            .unwrap()
            .unwrap()
            .verify(&network.genesis)
            .unwrap()
    };
    assert_eq!(
        [0, 2, 3].map(|n| proven(n).revision.map(|found| found.revision)),
        [Some(3), Some(1), None]
    );
    verify(&reader).unwrap();
    writer.flush().unwrap();
    drop((writer, reader));

    let put = |key: &[u8], value: Option<&[u8]>| {
        let db = DB::open_cf(
            &Options::default(),
            dir.path(),
            DB::list_cf(&Options::default(), dir.path()).unwrap(),
        )
        .unwrap();
        let family = db.cf_handle("state-current").unwrap();
        value
            .map_or_else(|| db.delete_cf(family, key), |value| db.put_cf(family, key, value))
            .unwrap();
        db.flush_cf(family).unwrap();
        db.iterator_cf(family, IteratorMode::Start)
            .map(Result::unwrap)
            .filter(|(key, _)| is_of_records(key))
            .collect::<Vec<_>>()
    };
    let rows = put(b"nothing", None);
    assert_eq!(rows.len(), 12);
    let is_noticed = || verify_directory(dir.path(), &network.genesis).is_err();
    for (key, value) in rows.iter().step_by(3) {
        for wrong in [None, Some([&value[..value.len() - 1], &[!value[value.len() - 1]]].concat())]
        {
            put(key, wrong.as_deref());
            assert!(is_noticed(), "{}", key.escape_ascii());
        }
        put(key, Some(value));
    }
    assert!(!is_noticed());
    put(&id(9).state_key(), Some(&rows[0].1));
    assert!(is_noticed(), "a record that no block made");
}
