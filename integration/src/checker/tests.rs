//! Each kind of fault is found and reported in its own category.

use serde_json::{Value, json};

use super::{Verdict, compare};
use crate::memory::{Fate, Memory};

/// Three blocks. The first two hold one transaction each, the last holds two.
fn chain() -> Vec<Value> {
    let block = |height: u64, ids: &[&str]| {
        let content: Vec<Value> = ids.iter().map(|id| json!({ "id": id })).collect();
        json!({
            "height": height,
            "hash": format!("hash{height}"),
            "previous": format!("hash{}", height - 1),
            "created": 1_000 + height,
            "content": content,
        })
    };
    vec![block(1, &["a"]), block(2, &["b"]), block(3, &["c", "d"])]
}

fn remembered(id: &str, fate: Fate) -> Memory {
    Memory([(id.to_owned(), fate)].into())
}

fn committed(at: (u64, u64)) -> Fate {
    Fate { committed: vec![at], ..Fate::default() }
}

/// Numbers of lost transactions, duplicated transactions, forks and other faults.
fn counts(verdict: &Verdict) -> [usize; 4] {
    [verdict.lost.len(), verdict.duplicated.len(), verdict.forks.len(), verdict.others.len()]
}

/// Compares two nodes, of which the second has a changed chain. Returns the numbers of faults.
fn found_where(change: impl FnOnce(&mut Vec<Value>)) -> [usize; 4] {
    let mut changed = chain();
    change(&mut changed);
    counts(&compare(&[chain(), changed], &remembered("d", committed((3, 1)))))
}

#[test]
fn checker_finds_no_faults_in_equal_chains() {
    let verdict = compare(&[chain(), chain()], &remembered("d", committed((3, 1))));
    assert_eq!(counts(&verdict), [0; 4], "{verdict:?}");
    assert_eq!((verdict.blocks, verdict.transactions, verdict.acknowledged), (3, 4, 1));
}

#[test]
fn checker_reports_different_chains_as_fork() {
    assert_eq!(
        found_where(|chain| chain[1]["round"] = json!(1)),
        [0, 0, 1, 0],
        "the same hash, another block"
    );
    assert_eq!(
        found_where(|chain| drop(chain.pop())),
        [1, 0, 1, 0],
        "and what was told is not there"
    );
}

#[test]
fn checker_finds_wrong_links_heights_and_times() {
    assert_eq!(found_where(|chain| chain[1]["previous"] = json!("hash0")), [0, 0, 1, 1]);
    assert_eq!(found_where(|chain| chain[1]["height"] = json!(3)), [0, 0, 1, 1]);
    assert_eq!(found_where(|chain| chain[1]["created"] = json!(1_000)), [0, 0, 1, 1]);
}

#[test]
fn checker_finds_duplicate_transaction() {
    assert_eq!(
        found_where(|chain| chain[1]["content"] = json!([{ "id": "b" }, { "id": "d" }])),
        [0, 1, 1, 0]
    );
}

#[test]
fn checker_finds_answers_that_contradict_the_chain() {
    let found = |id, fate| counts(&compare(&[chain()], &remembered(id, fate)));
    assert_eq!(found("d", committed((3, 0))), [1, 0, 0, 0], "at another position");
    assert_eq!(found("e", committed((1, 0))), [1, 0, 0, 0], "nowhere");
    assert_eq!(
        found("d", Fate { committed: vec![(3, 1), (2, 0)], ..Fate::default() }),
        [1, 0, 0, 0],
        "at two places"
    );
    assert_eq!(
        found("e", Fate { accepted: true, ..Fate::default() }),
        [1, 0, 0, 0],
        "taken, and forgotten"
    );
    let dumped = Fate { accepted: true, dumped: Some("too late".to_owned()), ..Fate::default() };
    assert_eq!(found("e", dumped.clone()), [0; 4]);
    assert_eq!(found("d", dumped), [0, 0, 0, 1], "dumped, and there");
    assert_eq!(found("e", Fate::default()), [0; 4], "nothing was told of it");
}
