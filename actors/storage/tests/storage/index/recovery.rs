//! The index after crashes and damage, with another chain, and with other fields.

use std::{
    fs,
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};

use minidlt_protocol::types::Height;
use minidlt_storage::index::{self, Index, IndexError, SearchError, Settings};
use tempfile::{TempDir, tempdir};

use super::{
    World,
    answers::{expected, fill, question},
    ask, everything, finish, open_at,
};
use crate::{
    seed::{random, sequences},
    support::{keep_log, logged},
};

/// Cuts off the log of the index at any length, as a power failure may do: nothing in it was
/// synced.
#[test]
#[ignore = "ci"]
fn index_is_complete_again_after_a_crash_at_any_point() {
    let mut random = random();
    let mut world = World::new();
    fill(&mut world, &mut random, 12);
    let (index, mut follower) = world.open(&["a"]);
    let mut lengths = vec![];
    let log = || {
        let logs = fs::read_dir(world.index_path()).unwrap().map(|entry| entry.unwrap().path());
        logs.filter(|path| path.extension().is_some_and(|extension| extension == "log"))
            .max()
            .unwrap()
    };
    for height in 1..=12 {
        follower.step(Height::new(height)).unwrap();
        lengths.push(fs::metadata(log()).unwrap().len());
    }
    drop((index, follower));
    let whole = fs::read(log()).unwrap();
    let name = log().file_name().unwrap().to_owned();
    let everywhere: Vec<usize> =
        (0..=whole.len()).step_by(if sequences(0) > 0 { 1 } else { 97 }).collect();
    let all = world.all();
    let questions: Vec<_> = (0..20).map(|_| question(&mut random, &world)).collect();
    let mut heights = std::collections::BTreeSet::new();
    for cut in everywhere {
        let copy = copy_of(&world.index_path());
        fs::write(copy.path().join(&name), &whole[..cut]).unwrap();
        let (index, mut follower) = open_at(copy.path(), &world.reader, &["a"]);
        let progress = index.progress();
        heights.insert(progress.height);
        let complete = lengths.iter().filter(|length| **length <= cut as u64).count() as u64;
        assert!(progress.height.get() <= complete, "cut at {cut}: {progress:?}");
        finish(&mut follower, &world.reader);
        for (asked, conditions) in &questions {
            let (found, partial) = ask(&index, asked, 5).unwrap();
            assert_eq!(found, expected(&all, asked, conditions), "cut at {cut}: {asked:?}");
            assert!(!partial);
        }
    }
    assert!(
        heights.len() > 5,
        "it goes on from where it was, and not from the beginning: {heights:?}"
    );
}

#[test]
fn index_of_a_new_field_is_made_and_an_unwanted_one_removed() {
    let mut random = random();
    let mut world = World::new();
    fill(&mut world, &mut random, 20);
    drop(world.indexed(&["a"]));
    let (index, mut follower) = world.open(&["a", "b"]);
    let progress = index.progress();
    assert_eq!(progress.height, Height::new(20));
    let heights: Vec<(&str, u64)> =
        progress.fields.iter().map(|field| (field.field.as_str(), field.height.get())).collect();
    assert_eq!(heights, [("a", 20), ("b", 0)]);
    assert!(
        progress.fields[1].is_being_made(&progress) && !progress.fields[0].is_being_made(&progress)
    );
    // New blocks and the new field do not wait for each other.
    fill(&mut world, &mut random, 1);
    follower.step(Height::new(21)).unwrap();
    let progress = index.progress();
    assert!(
        progress.height == Height::new(21)
            && progress.fields.iter().all(|field| field.height == progress.height)
    );
    drop((index, follower));

    // If a field is indexed again, its index is made from the beginning, even if another field had
    // its number meanwhile.
    drop(world.indexed(&["c.d"]));
    let (index, _) = world.open(&["a", "b"]);
    assert!(index.progress().fields.iter().all(|field| field.height == Height::GENESIS));
    drop(index);
    let index = world.indexed(&["a", "b"]);
    let all = world.all();
    for _ in 0..100 {
        let (asked, conditions) = question(&mut random, &world);
        assert_eq!(
            ask(&index, &asked, 9).unwrap().0,
            expected(&all, &asked, &conditions),
            "{asked:?}"
        );
    }
}

/// This happens after an upgrade that changes only the index. Queries do not wait for it, and the
/// status shows it.
#[actix_rt::test]
async fn index_of_old_blocks_is_shown_as_being_made() {
    const LATE: Duration = Duration::from_secs(60);
    let mut world = World::new();
    (0..300).for_each(|_| world.commit(vec![]));
    let (index, mut follower) = world.open(&["a"]);
    let is_being_made = || {
        let progress = index.progress();
        assert_eq!(progress.fields[0].is_being_made(&progress), progress.is_being_made);
        progress.is_being_made
    };
    assert!(is_being_made());
    let reached = tokio::time::timeout(LATE, index.reach(None, 60 * LATE)).await;
    assert_eq!(reached.expect("the query does not wait"), Height::new(300));
    finish(&mut follower, &world.reader);
    assert!(!is_being_made());
    drop((index, follower));
    world.commit(vec![]);
    assert!(!world.open(&["a"]).0.progress().is_being_made, "a block is soon made up for");
}

/// The index pauses for 100 ms after a block, but not while a query waits.
#[actix_rt::test]
async fn index_does_not_pause_while_a_query_waits() {
    let mut world = World::new();
    let (index, follower) = world.open(&["a"]);
    let following = follower.start().unwrap();
    // An index that paused could not be prompt several times in a row. A busy machine only needs
    // more blocks.
    const HALF_A_PAUSE: Duration = Duration::from_millis(50);
    let deadline = Instant::now() + Duration::from_secs(60);
    let mut prompt_in_a_row = 0;
    for height in 1.. {
        world.commit(vec![]);
        let began = Instant::now();
        assert_eq!(index.reach(None, Duration::from_secs(60)).await, Height::new(height));
        prompt_in_a_row = if began.elapsed() < HALF_A_PAUSE { prompt_in_a_row + 1 } else { 0 };
        assert_eq!(index.progress().height, Height::new(height));
        if height >= 50 && prompt_in_a_row >= 10 {
            break;
        }
        assert!(Instant::now() < deadline, "the index pauses while a query waits");
    }
    following.end();
}

#[test]
fn index_that_is_damaged_or_of_another_chain_is_made_again() {
    let mut random = random();
    let mut world = World::new();
    fill(&mut world, &mut random, 10);
    drop(world.indexed(&["a"]));
    let mut other = World::new();
    fill(&mut other, &mut random, 12);
    let (index, mut follower) = open_at(&world.index_path(), &other.reader, &["a"]);
    assert_eq!(index.progress().height, Height::GENESIS, "of other blocks");
    finish(&mut follower, &other.reader);
    drop((index, follower));
    // A ledger that was restored from a backup may be shorter.
    let shorter = World::new();
    keep_log();
    let (index, _) = open_at(&world.index_path(), &shorter.reader, &["a"]);
    assert_eq!(index.progress().height, Height::GENESIS);
    assert_eq!(
        logged("the index goes up to block 12, and the ledger only up to block 0: ").len(),
        1
    );
    drop(index);

    drop(world.indexed(&["a"]));
    for damaged in ["CURRENT", "MANIFEST"] {
        let entries = fs::read_dir(world.index_path()).unwrap().map(|entry| entry.unwrap().path());
        for path in
            entries.filter(|path| path.file_name().unwrap().to_string_lossy().starts_with(damaged))
        {
            let mut bytes = fs::read(&path).unwrap();
            let middle = bytes.len() / 2;
            bytes[middle] ^= 0x55;
            fs::write(&path, bytes).unwrap();
        }
        let index = world.indexed(&["a"]);
        assert_eq!(index.progress().height, Height::new(10));
        assert_eq!(
            ask(&index, &everything(), 100).unwrap().0.len(),
            world.all().len(),
            "{damaged}"
        );
    }
}

/// Whichever byte is damaged, the node starts. Damage that only a query finds needs one more start.
#[test]
#[ignore = "ci"]
fn index_damage_never_causes_wrong_answers() {
    let mut random = random();
    let mut world = World::new();
    fill(&mut world, &mut random, 200);
    // When the index is opened again, its entries are written to tables.
    drop(world.indexed(&["a"]));
    drop(world.open(&["a"]));
    let all = world.all();
    let questions: Vec<_> = (0..10).map(|_| question(&mut random, &world)).collect();
    // Damage never causes a wrong answer. The answer is an error, or says that it does not cover
    // all blocks.
    let is_whole = |index: &Index| {
        let mut answers = questions.iter().map(|(asked, conditions)| match ask(index, asked, 50) {
            Ok((found, false)) => {
                found == expected(&all, asked, conditions) || panic!("{asked:?}: {found:?}")
            }
            Ok((_, true)) => true,
            Err(error) => !matches!(error, SearchError::Index(_)),
        });
        answers.all(|is_whole| is_whole)
    };
    let mut tables = 0;
    let mut found_late = 0;
    for entry in fs::read_dir(world.index_path()).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_none_or(|extension| extension != "sst") {
            continue;
        }
        tables += 1;
        let whole = fs::read(&path).unwrap();
        for at in (0..whole.len()).step_by(whole.len().div_ceil(40)) {
            let copy = copy_of(&world.index_path());
            let mut rotten = whole.clone();
            rotten[at] ^= 0x10;
            fs::write(copy.path().join(path.file_name().unwrap()), rotten).unwrap();
            let (index, mut follower) = open_at(copy.path(), &world.reader, &["a"]);
            let went_on = std::iter::from_fn(|| match follower.step(world.reader.head().height) {
                Ok(true) => Some(()),
                _ => None,
            });
            went_on.for_each(drop);
            found_late += usize::from(!is_whole(&index));
            drop((index, follower));
            let (index, mut follower) = open_at(copy.path(), &world.reader, &["a"]);
            finish(&mut follower, &world.reader);
            for (asked, conditions) in &questions {
                assert_eq!(
                    ask(&index, asked, 50).unwrap().0,
                    expected(&all, asked, conditions),
                    "byte {at}: {asked:?}"
                );
            }
        }
    }
    assert!(tables > 0 && found_late > 0, "{tables} tables, {found_late} found late");
}

/// A temporary error of the system is not damage.
#[test]
fn index_that_is_in_use_is_an_error_and_not_made_again() {
    let mut random = random();
    let mut world = World::new();
    fill(&mut world, &mut random, 5);
    let held = world.indexed(&["a"]);
    let settings = Settings { directory: world.index_path(), fields: vec!["a".into()] };
    let again = index::open(&settings, Arc::new(world.reader.clone()), Arc::new(()));
    assert!(matches!(again.err(), Some(IndexError::Unusable { .. })), "it is in use");
    drop(held);
    assert_eq!(world.open(&["a"]).0.progress().height, Height::new(5), "it is not made anew");
}

fn copy_of(directory: &Path) -> TempDir {
    let copy = tempdir().unwrap();
    for entry in fs::read_dir(directory).unwrap() {
        let entry = entry.unwrap();
        fs::copy(entry.path(), copy.path().join(entry.file_name())).unwrap();
    }
    copy
}
