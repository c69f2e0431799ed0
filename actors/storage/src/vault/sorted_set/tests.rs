use std::{collections::BTreeSet, ops::Range, thread};

use rocksdb::{DB, IteratorMode};
use tempfile::tempdir;

use super::{
    segment::Segment,
    store::{BODY, START},
    *,
};
use crate::vault::{keys::KEY_BYTES, rows::VaultRow};

/// 80 bytes. Those with the prefix 0 ascend; those with 1 and 2 are scattered.
fn entry(number: u32) -> Vec<u8> {
    let prefix = (number % 3) as u8;
    let bytes = number.to_be_bytes();
    let mut entry =
        [vec![prefix], if prefix == 0 { bytes.to_vec() } else { sha256(&bytes).to_vec() }].concat();
    entry.resize(80, b'x');
    entry
}

fn entries(numbers: Range<u32>) -> Vec<Vec<u8>> {
    numbers.map(entry).collect()
}

fn all(scan: impl Iterator<Item = Result<Vec<u8>, SetError>>) -> Vec<Vec<u8>> {
    scan.map(Result::unwrap).collect()
}

fn with_db<T>(set: &SortedSet, action: impl FnOnce(&DB) -> T) -> T {
    set.with_store(|store| Ok(action(&store.unwrap().db))).unwrap()
}

fn rows(set: &SortedSet, kinds: &[u8]) -> Vec<VaultRow> {
    with_db(set, |db| {
        db.iterator(IteratorMode::Start)
            .map(Result::unwrap)
            .filter(|row| kinds.contains(&row.0[0]))
            .collect()
    })
}

/// What these rows reveal to someone who tries every key in the file.
fn decrypt(set: &SortedSet, rows: &[VaultRow]) -> Vec<Vec<u8>> {
    let keys = fs::read(set.path.join(KEYS_FILE)).unwrap();
    let mut plain = Vec::new();
    for (name, value) in rows {
        let slot = u32::from_be_bytes(*name.last_chunk().unwrap());
        plain.extend(
            keys.as_chunks::<KEY_BYTES>()
                .0
                .iter()
                .filter_map(|key| Segment { slot, key: *key }.open(name[0], value).ok()),
        );
    }
    plain
}

fn reveals(set: &SortedSet, rows: &[VaultRow], entry: &[u8]) -> bool {
    decrypt(set, rows).iter().any(|plain| memchr::memmem::find(plain, entry).is_some())
}

#[test]
fn set_matches_a_model_across_reopening() {
    let directory = tempdir().unwrap();
    let mut model = BTreeSet::<Vec<u8>>::new();
    let mut set = SortedSet::open(directory.path()).unwrap();
    for step in 0..60_u8 {
        let random = sha256(&[step]);
        let first = u32::from(random[0]) * 20;
        let prefix = [random[1] % 3];
        let mut new = entries(first..first + u32::from(random[2]) * 3);
        new.extend([vec![], vec![step % 3; MAX_ENTRY_BYTES]]);
        model.extend(new.clone());
        set.insert(new, &[step]).unwrap();
        match step % 7 {
            2 => {
                let removed: BTreeSet<_> =
                    (first / 2..first / 2 + 300).map(entry).chain([vec![]]).collect();
                model.retain(|one| !removed.contains(one));
                set.remove(removed.into_iter().collect()).unwrap();
            }
            4 => {
                let selects = |one: &[u8]| step > 40 || one[4] < 99;
                model.retain(|one| !(one.starts_with(&prefix) && selects(one)));
                set.remove_where(&prefix, selects).unwrap();
            }
            6 => {
                drop(set);
                set = SortedSet::open(directory.path()).unwrap();
            }
            _ => {}
        }
        assert_eq!(set.marker().unwrap(), [step]);
        assert!(all(set.scan(&[], &[])).iter().eq(&model), "step {step}");
        let from = entry(first);
        let above = model.iter().filter(|one| one.starts_with(&prefix) && **one >= from);
        assert!(all(set.scan(&prefix, &from)).iter().eq(above), "step {step}");
    }
}

#[test]
fn no_row_ever_written_reveals_a_removed_entry() {
    for way in ["entry", "predicate", "crash", "clear"] {
        let directory = tempdir().unwrap();
        let mut written = Vec::<VaultRow>::new();
        let mut set = SortedSet::open(directory.path()).unwrap();
        set.insert(entries(0..250), &[]).unwrap();
        let start = decrypt(&set, &rows(&set, &[START])).into_iter().max().unwrap();
        for step in 5..12 {
            written.extend(rows(&set, &[BODY, START]));
            set.insert(entries(step * 50..step * 50 + 50), &[]).unwrap();
        }
        written.extend(rows(&set, &[BODY, START]));
        assert!(reveals(&set, &written, &start));
        let file = set.path.join(KEYS_FILE);
        let before = fs::read(&file).unwrap();
        match way {
            "predicate" => set.remove_where(&start[..1], |one| one == start).unwrap(),
            "clear" => set.clear().unwrap(),
            _ => set.remove(vec![start.clone()]).unwrap(),
        }
        if way == "crash" {
            // The rows were written, but no key was overwritten.
            let mut keys = fs::read(&file).unwrap();
            for (key, old) in keys.chunks_mut(KEY_BYTES).zip(before.chunks(KEY_BYTES)) {
                if key.iter().all(|byte| *byte == 0) {
                    key.copy_from_slice(old);
                }
            }
            fs::write(&file, keys).unwrap();
            assert!(reveals(&set, &written, &start));
            drop(set);
            set = SortedSet::open(directory.path()).unwrap();
        }
        set.insert(entries(600..601), &[]).unwrap();
        written.extend(rows(&set, &[BODY, START]));
        assert!(!reveals(&set, &written, &start), "{way}");
        assert_eq!(all(set.scan(&[], &[])).len(), if way == "clear" { 1 } else { 600 });
    }
}

#[test]
fn damage_is_reported_and_can_be_erased() {
    let damages: [fn(&SortedSet); 4] = [
        |set| fs::remove_file(set.path.join(KEYS_FILE)).unwrap(),
        |set| with_db(set, |db| db.delete(&rows(set, &[START])[0].0).unwrap()),
        |set| with_db(set, |db| db.delete(&rows(set, &[BODY])[0].0).unwrap()),
        |set| {
            with_db(set, |db| db.put(&rows(set, &[BODY])[0].0, &rows(set, &[BODY])[1].1).unwrap())
        },
    ];
    let directory = tempdir().unwrap();
    for damage in damages {
        let set = SortedSet::open(directory.path()).unwrap();
        assert!(set.marker().unwrap().is_empty() && set.scan(&[], &[]).next().is_none());
        set.insert(entries(0..500), b"1").unwrap();
        damage(&set);
        drop(set);
        let read = SortedSet::open(directory.path())
            .and_then(|set| set.scan(&[], &[]).try_for_each(|one| one.map(drop)));
        assert!(read.unwrap_err().is_damage());
        SortedSet::erase(directory.path()).unwrap();
    }
}

#[test]
fn marker_alone_needs_no_database() {
    let directory = tempdir().unwrap();
    SortedSet::open(directory.path()).unwrap().insert(vec![], b"7").unwrap();
    let set = SortedSet::open(directory.path()).unwrap();
    assert!(set.insert(vec![vec![0; MAX_ENTRY_BYTES + 1]], b"8").is_err());
    assert_eq!(set.marker().unwrap(), b"7");
    assert!(!set.path.join(SEGMENTS).exists());
}

#[test]
fn scan_misses_nothing_while_segments_split() {
    let directory = tempdir().unwrap();
    let set = SortedSet::open(directory.path()).unwrap();
    let old = entries(0..500);
    set.insert(old.clone(), &[]).unwrap();
    thread::scope(|scope| {
        scope.spawn(|| {
            (5..40).for_each(|step| set.insert(entries(step * 100..step * 100 + 100), &[]).unwrap())
        });
        for _ in 0..40 {
            let found = all(set.scan(&[], &[]));
            assert!(
                found.is_sorted_by(|a, b| a < b)
                    && old.iter().all(|one| found.binary_search(one).is_ok())
            );
        }
    });
}
