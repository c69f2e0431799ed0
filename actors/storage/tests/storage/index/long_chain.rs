//! A chain with more transactions than a query may read without an index, and than a part of the
//! index has.

use minidlt_protocol::types::Height;
use minidlt_storage::index::{
    Index, PART_PLACES, Page, SCANNED_TRANSACTIONS, SearchError, TransactionPosition,
    query::{Attribute, Order, TransactionQuery},
};
use serde_json::json;

use super::{World, ask, at_least, below, equals, finish, with};
use crate::{
    seed::{random, sequences},
    size::size,
    support::{ADMIN, BROKER, TRADER},
};

/// The number of transactions in each block.
const A_BLOCK: u64 = 500;

/// The place of a transaction by its number.
fn place_of(number: u64) -> TransactionPosition {
    TransactionPosition {
        height: Height::new(1 + number / A_BLOCK),
        position: (number % A_BLOCK) as u32,
    }
}

/// Reads all pages of a range with more places than a part of the index has.
fn a_long_range_is_answered_whole_and_in_order(index: &Index, total: u64) {
    for order in [Order::OldestFirst, Order::NewestFirst] {
        let asked = TransactionQuery {
            order,
            ..with(vec![at_least("number", json!(7)), below("number", json!(total - 7))])
        };
        let mut expected: Vec<TransactionPosition> = (7..total - 7).map(place_of).collect();
        if order == Order::NewestFirst {
            expected.reverse();
        }
        let (hits, partial) = ask(index, &asked, 100).unwrap();
        let found: Vec<TransactionPosition> = hits.into_iter().map(|(place, _)| place).collect();
        assert!(
            found == expected && !partial,
            "{order:?}: {} of {} found",
            found.len(),
            expected.len()
        );
    }
}

/// A page of a range finds its transactions at once, wherever they are in the chain. `number` grows
/// along the chain, and `rare` repeats itself.
fn ranges_lead_to_what_they_hold(index: &Index, total: u64) {
    let mut random = random();
    for _ in 0..sequences(size(40, 200)) {
        let (field, values) = [("number", total), ("rare", 7_000)][random.below(2)];
        let least = random.below(values as usize) as u64;
        let widest = [50, values as usize][random.below(2)];
        let most = least + random.below(widest) as u64;
        let order = [Order::OldestFirst, Order::NewestFirst][random.below(2)];
        let asked = TransactionQuery {
            order,
            ..with(vec![at_least(field, json!(least)), below(field, json!(most))])
        };
        let of = |number: &u64| if field == "rare" { number % 7_000 } else { *number };
        let mut expected: Vec<u64> =
            (0..total).filter(|number| (least..most).contains(&of(number))).collect();
        if order == Order::NewestFirst {
            expected.reverse();
        }
        // The page begins with the first match or a later one.
        let skipped = if expected.is_empty() { 0 } else { random.below(expected.len()) };
        let begin = expected.get(skipped).copied().map(place_of);
        let page = index.search(&asked, begin, 20, None).unwrap();
        let found: Vec<TransactionPosition> = page.hits.iter().map(|hit| hit.place).collect();
        let expected: Vec<TransactionPosition> =
            expected.into_iter().skip(skipped).take(20).map(place_of).collect();
        assert_eq!(
            (&found, page.looked_at),
            (&expected, expected.len()),
            "{asked:?} from {begin:?}"
        );
    }
}

/// The chain has more transactions than a query may read without an index.
#[test]
#[ignore = "full"]
fn query_without_an_index_is_refused_on_a_long_chain() {
    const BLOCKS: u64 = 42;
    let mut world = World::new();
    for block in 0..BLOCKS {
        let transactions = (0..A_BLOCK).map(|at| {
            let number = block * A_BLOCK + at;
            let content = json!({"rare": number % 7_000, "number": number, "third": number % 3});
            world.record(if number % 5_000 == 7 { BROKER } else { TRADER }, &[content])
        });
        let transactions = transactions.collect();
        world.commit(transactions);
    }
    let total = BLOCKS * A_BLOCK;
    assert!(total > SCANNED_TRANSACTIONS && total > 2 * u64::from(PART_PLACES));
    let index = world.indexed(&["rare", "number"]);
    let count = |question: &TransactionQuery| ask(&index, question, 100).unwrap().0.len() as u64;

    assert_eq!(count(&with(vec![equals("rare", json!(5))])), 3);
    assert_eq!(count(&with(vec![equals("rare", json!(5)), equals("third", json!(2))])), 1);
    assert_eq!(
        count(&with(vec![at_least("number", json!(total - 10)), equals("third", json!(0))])),
        3
    );
    a_long_range_is_answered_whole_and_in_order(&index, total);
    ranges_lead_to_what_they_hold(&index, total);
    // A page may end empty because of its cost. The next one continues.
    let nothing = with(vec![at_least("number", json!(0)), equals("third", json!(3))]);
    let page = index.search(&nothing, None, 10, None).unwrap();
    assert!(page.hits.is_empty() && page.next.is_some() && page.looked_at > 9_000, "{page:?}");
    assert_eq!(count(&nothing), 0);

    let third = with(vec![equals("third", json!(1))]);
    match index.search(&third, None, 10, None) {
        Err(SearchError::NotIndexed(fields)) => assert_eq!(fields, ["third"]),
        other => panic!("{other:?}"),
    }
    let few = TransactionQuery { from: Height::new(3), to: Some(Height::new(42)), ..third.clone() };
    let in_few = (2 * A_BLOCK..total).filter(|number| number % 3 == 1).count() as u64;
    assert_eq!(count(&few), in_few);
    // If an author has only a few transactions, these are read, and no others in their blocks.
    let of = |who: &str| TransactionQuery {
        traits: vec![(Attribute::Author, who.into())],
        ..third.clone()
    };
    let page = index.search(&of(BROKER.0), None, 10, None).unwrap();
    let numbers = (0..total).filter(|number| number % 5_000 == 7);
    assert_eq!(
        (page.looked_at, page.hits.len()),
        (numbers.clone().count(), numbers.filter(|one| one % 3 == 1).count())
    );
    assert!(page.next.is_none() && !page.is_partial);
    assert!(
        matches!(index.search(&of(TRADER.0), None, 10, None), Err(SearchError::NotIndexed(_))),
        "it made most of all"
    );
    assert_eq!(index.search(&of(ADMIN.0), None, 1, None).unwrap().looked_at, 0, "it has none");
    drop(index);

    // While an index is being made, the answer covers the blocks that are already indexed.
    let (index, mut follower) = world.open(&["rare", "number", "third"]);
    let Page { hits, is_partial, to, .. } = index.search(&third, None, 10, None).unwrap();
    assert!(hits.is_empty() && is_partial && to == Height::GENESIS);
    follower.step(world.reader.head().height).unwrap();
    let page = index.search(&third, None, 10, None).unwrap();
    assert!(
        page.hits.len() == 10 && page.is_partial && page.to < world.reader.head().height,
        "{page:?}"
    );
    let complete = with(vec![equals("third", json!(2)), equals("rare", json!(5))]);
    assert!(
        !index.search(&complete, None, 10, None).unwrap().is_partial,
        "the other index leads to all there is"
    );
    finish(&mut follower, &world.reader);
    let (hits, partial) = ask(&index, &third, 100).unwrap();
    assert_eq!((hits.len() as u64, partial), (total / 3, false));
}
