//! The fast ways to a private record's entry, its root and an extract give the same as the plain
//! ways.

use std::cell::Cell;

use minidlt_protocol::{
    bookkeeping::Extract,
    codec,
    keyed::Moment,
    private::{Attachment, PrivateContent},
    state::{Entry, StateError, StateReader, Table},
    tagged::{Scope, TagEntry, TagTable},
    transaction::Content,
    types::{Hash, Timestamp},
};
use serde_json::json;

use super::depot::{Node, SELLER, org};
use crate::common::{identity, name};

#[derive(Default)]
struct CountingState {
    rows: Node,
    reads: Cell<usize>,
}

impl StateReader for CountingState {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        self.reads.set(self.reads.get() + 1);
        self.rows.get(table, key)
    }

    fn range(
        &self,
        table: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<Entry>, StateError> {
        self.rows.range(table, from, to, limit)
    }
}

#[test]
fn last_entry_is_found_from_any_guess_and_in_two_reads_from_the_right_one() {
    let scope = Scope { record_type: name("payment"), holders: vec![org(SELLER)] };
    let tag = Some(&Hash::ZERO);
    let mut state = CountingState::default();
    for count in 1..20_u64 {
        let entry = json!({
            "revision": count,
            "owner": org(SELLER),
            "standing": "active",
            "root": Hash::ZERO,
            "author": identity("trader@Org01"),
            "transaction": Hash::ZERO, "height": count, "created": Timestamp::from_millis(count),
        });
        let entry: TagEntry = serde_json::from_value(entry).unwrap();
        state.rows.books.insert(scope.state_key(tag, count), Some(codec::encode(&entry)));
        state.reads.set(0);
        assert_eq!(
            TagTable::at(&state, entry.moment()).last_near(&scope, tag, count).unwrap(),
            Some(entry)
        );
        assert_eq!(state.reads.get(), 2);
        for time in 0..=count {
            let table = TagTable::at(&state, Moment::after(Timestamp::from_millis(time)));
            for guess in [0, 1, 2, 7, 30, u64::MAX] {
                assert_eq!(
                    table.last_near(&scope, tag, guess).unwrap().map_or(0, |last| last.revision),
                    time
                );
            }
        }
    }
}

#[test]
fn leaves_do_not_depend_on_how_a_value_is_encoded() {
    let values: [&[u8]; 8] = [
        b"\x18\x18",
        b"\x39\x01\x00",
        b"\x1b\x00\x00\x00\x01\x00\x00\x00\x00",
        b"\x83\xf4\xf5\xf6",
        b"\xa2\x62aa\x80\x61b\xa0",
        // The rest differ from our own encoding by their order or their floats.
        b"\xa2\x61b\x01\x62aa\x02",
        b"\x82\x01\xa1\x61a\xa2\x61b\x01\x60\x02",
        b"\x81\xfb\x3f\xf8\x00\x00\x00\x00\x00\x00",
    ];
    let file = Attachment { name: "note.pdf".into(), bytes: 3, sha256: Hash::ZERO };
    for (at, value) in values.into_iter().enumerate() {
        // A byte string that holds {"x": value}.
        let bytes = [&[0x43 + value.len() as u8, 0xa1, 0x61, b'x'], value].concat();
        let record: Content = codec::decode(&bytes, bytes.len()).unwrap();
        let content = PrivateContent::new(identity("trader@Org01"), [1; 32], record)
            .with_attachments(vec![file.clone()]);
        let leaves = content.leaves().unwrap_or_else(|error| panic!("value {at}: {error}"));
        assert!(
            content.fields().unwrap().iter().all(|field| leaves.contains(&field.leaf())),
            "value {at}"
        );
    }
}

#[test]
fn extract_is_encoded_as_its_json() {
    let issue = json!({
        "type": "deposit",
        "key": "D",
        "revision": 300,
        "transaction": Hash::ZERO,
        "amount": "1.5",
        "reserved": "-2",
    });
    let mut payment = issue.clone();
    payment["owner"] = json!("Org01");
    payment["counterparty"] = json!("Org02/client");
    let lines = [issue, payment]
        .map(|movement| json!({"account": "Org01", "asset": "EUR", "movement": movement}));
    let filled: Extract =
        serde_json::from_value(json!({"lines": lines, "assets": ["I-1@Org01"]})).unwrap();
    for extract in [filled, Extract::default()] {
        assert_eq!(extract.to_content(), Content::from_json(&json!(extract)));
    }
}
