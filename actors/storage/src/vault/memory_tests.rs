//! What the vault keeps in memory must agree with its disk.

use std::sync::Arc;

use minidlt_logic::stores::{Note, VaultStore as _};
use minidlt_protocol::{private::private_id, transaction::Content};
use serde_json::json;
use tempfile::{TempDir, tempdir};

use super::*;

const END: Timestamp = Timestamp::from_millis(100);

fn own() -> Name {
    "Org01".parse().unwrap()
}

fn vault() -> (TempDir, Arc<Vault>) {
    let directory = tempdir().unwrap();
    let limits = Limits { organisation_bytes: 1 << 40, attachment_bytes: 1 << 30 };
    let vault = Vault::open(directory.path(), own(), Hash::ZERO, limits).unwrap();
    (directory, vault.into())
}

fn batch(transaction: u8, rows: u16) -> Vec<New> {
    let row = |index| {
        let record = Content::from_json(&json!({ "row": index }));
        let content =
            PrivateContent::new("trader@Org01".parse().unwrap(), [transaction; 32], record);
        let record = private_id(&Hash::from_bytes([transaction; 32]), Some(index));
        New {
            id: ContentId { record, root: content.root().unwrap() },
            by: own(),
            expires: END,
            content,
        }
    };
    (0..rows).map(row).collect()
}

fn follow(vault: &Vault, events: &[Event]) {
    vault.follow(Height::new(1), &Hash::ZERO, events).unwrap();
}

#[test]
fn every_erasure_also_drops_the_decrypted_content() {
    let (_directory, vault) = vault();
    let all = batch(1, 7);
    let [kept, purged, given_up, damaged, ended, _uncommitted, discarded] =
        std::array::from_fn(|at| all[at].id);
    let in_memory = || {
        all.iter()
            .map(|new| new.id)
            .filter(|id| vault.keys.decrypted(id).is_some())
            .collect::<Vec<_>>()
    };
    vault.keep_proposed(&all, END).unwrap();
    follow(&vault, &[kept, purged, given_up, damaged].map(|id| Event::Held { id, until: None }));
    follow(&vault, &[Event::Held { id: ended, until: Some(END) }]);
    assert_eq!(in_memory().len(), all.len());

    follow(
        &vault,
        &[
            Event::Purged(purged.record),
            Event::PurgedBy { record: given_up.record, signers: vec![own()] },
        ],
    );
    vault.discard(&[discarded]).unwrap();
    assert_eq!(vault.forget_expired(END.plus_millis(1), END.plus_millis(1)).unwrap(), 2);
    vault.db.put(rows::key(SEALED, &damaged), [0; 40]).unwrap();
    assert!(!vault.is_intact(&damaged).unwrap(), "memory hides no damage");
    assert!(vault.is_lacking(&damaged).unwrap());
    assert_eq!(in_memory(), [kept]);
    assert!(all[1..].iter().all(|new| vault.get(&new.id).unwrap().is_none()));
}

#[test]
fn read_that_a_purge_overtakes_leaves_nothing_in_memory() {
    let (_directory, vault) = vault();
    let all = batch(1, 1);
    let New { id, content, .. } = &all[0];
    vault.keep(&all).unwrap();
    let epoch = vault.keys.epoch();
    let entry = vault.entry(id).unwrap().unwrap();
    follow(&vault, &[Event::Purged(id.record)]);
    vault.keys.remember(id, entry, content, epoch);
    assert_eq!(vault.get(id).unwrap(), None);
}

#[test]
fn bulk_reader_answers_as_single_reads_do() {
    let (_directory, vault) = vault();
    let all: Vec<_> =
        [1, u8::MAX].into_iter().flat_map(|transaction| batch(transaction, 30)).collect();
    // The name of the vault's organisation is the beginning of this one.
    let other: Name = "Org012".parse().unwrap();
    vault.keep(&all[20..40]).unwrap();
    let events = all.iter().enumerate().map(|(at, &New { id, .. })| match at % 7 {
        0 => Event::Purged(id.record),
        1 => Event::PurgedBy { record: id.record, signers: vec![other.clone()] },
        2 => Event::PurgedBy { record: id.record, signers: vec![own(), other.clone()] },
        3 => Event::Shared { record: id.record, with: other.clone() },
        4 => Event::Granted { record: id.record, to: own() },
        _ => Event::Held { id, until: None },
    });
    follow(&vault, &events.into_iter().collect::<Vec<_>>());
    let bulk = vault.bulk_reader();
    for New { id: id @ ContentId { record, .. }, .. } in all.iter().chain(all.iter().rev()) {
        assert_eq!(bulk.is_purged(record).unwrap(), vault.is_purged(record).unwrap());
        assert_eq!(bulk.is_lacking(id).unwrap(), vault.is_lacking(id).unwrap());
        assert_eq!(bulk.read::<Entry>(ENTRY, id).unwrap(), vault.entry(id).unwrap());
        for note in [Note::Granted, Note::Shared, Note::PurgedBy] {
            assert_eq!(bulk.noted(record, note).unwrap(), vault.noted(record, note).unwrap());
            assert_eq!(
                bulk.is_noted(record, note, &own()).unwrap(),
                vault.is_noted(record, note, &own()).unwrap()
            );
        }
    }
}
