//! Compares answers of the index with those of a search through the whole ledger.

use std::collections::BTreeMap;

use minidlt_protocol::{
    contract::Invoke,
    registry::Registry,
    transaction::{Body, Content, Operation},
    types::{Hash, Height, Timestamp},
};
use minidlt_storage::index::{
    Index, TransactionPosition,
    query::{Attribute, Order, TransactionQuery},
};
use minidlt_wire::conditions::{Condition, Test};
use serde_json::{Value, json};

use super::{Answer, World, ask_as, everything, finish, scalar, with};
use crate::{
    random::Random,
    seed::{random, sequences},
    support::{ADMIN, BROKER, TRADER},
};

/// Two instants in their order, each in two spellings.
const TIMES: [[&str; 2]; 2] = [
    ["2026-03-01T00:30:00+02:00", "2026-02-28T22:30:00Z"],
    ["2026-02-28T20:00:00-05:00", "2026-03-01T01:00:00.0Z"],
];
const DECIMALS: [&str; 4] = ["0.50", "1", "2.0", "10.00"];

/// Compares values independently of the index. Numbers are compared as floats, which represent
/// those of these tests exactly.
fn compare(a: &Value, b: &Value) -> Option<std::cmp::Ordering> {
    match (a, b) {
        (Value::Number(a), Value::Number(b)) => a.as_f64()?.partial_cmp(&b.as_f64()?),
        (Value::String(a), Value::String(b)) => {
            let instant = |text: &str| TIMES.iter().position(|same| same.contains(&text));
            Some(
                instant(a)
                    .zip(instant(b))
                    .map_or_else(|| a.chars().cmp(b.chars()), |(a, b)| a.cmp(&b)),
            )
        }
        _ => (a == b).then_some(std::cmp::Ordering::Equal),
    }
}

/// A condition that the test evaluates itself.
#[derive(Debug, Clone)]
pub struct Plain {
    field: &'static str,
    operator: &'static str,
    value: Value,
    /// A value equal to this one matches, too.
    other: Option<Value>,
}

impl Plain {
    pub fn equal(field: &'static str, value: Value) -> Self {
        Self { field, operator: "eq", value, other: None }
    }

    fn holds(&self, found: &Value) -> bool {
        let decimal = found.as_str().filter(|text| {
            text.parse::<serde_json::Number>().is_ok()
                && self.value.is_number()
                && self.operator != "eq"
        });
        let found = &decimal.map_or_else(|| found.clone(), |text| text.parse().unwrap());
        let orderings = [Some(&self.value), self.other.as_ref()].into_iter().flatten();
        orderings.filter_map(|value| compare(found, value)).any(|ordering| match self.operator {
            "eq" => ordering.is_eq(),
            "ge" => ordering.is_ge(),
            "gt" => ordering.is_gt(),
            "le" => ordering.is_le(),
            _ => ordering.is_lt(),
        })
    }

    pub fn condition(&self) -> Condition {
        let bound = scalar(&self.value);
        let inclusive = self.operator.ends_with('e');
        let test = match self.operator {
            "eq" => Test::Equals(
                [Some(bound), self.other.as_ref().map(scalar)].into_iter().flatten().collect(),
            ),
            "ge" | "gt" => Test::AtLeast { least: bound, inclusive },
            _ => Test::AtMost { most: bound, inclusive },
        };
        Condition { field: self.field.into(), test }
    }
}

/// The values at the end of a path, which goes through lists.
fn values<'a>(value: &'a Value, path: &[&str]) -> Vec<&'a Value> {
    match (value, path) {
        (Value::Array(items), _) => items.iter().flat_map(|item| values(item, path)).collect(),
        (_, [name, rest @ ..]) => {
            value.get(name).map(|inner| values(inner, rest)).unwrap_or_default()
        }
        (_, []) => vec![value],
    }
}

/// All bounds on a field must hold for the same value, and be of one kind.
pub fn meets(conditions: &[Plain], content: &Value) -> bool {
    conditions.iter().all(|one| {
        let is_bound = |other: &&Plain| {
            other.field == one.field && other.operator != "eq" && one.operator != "eq"
        };
        let holds = |found: &Value| {
            one.holds(found)
                && conditions.iter().filter(is_bound).all(|bound| {
                    bound.value.is_number() == one.value.is_number() && bound.holds(found)
                })
        };
        values(content, &one.field.split('.').collect::<Vec<_>>()).into_iter().any(holds)
    })
}

const FIELDS: [&str; 3] = ["a", "b", "c.d"];

fn value(random: &mut Random) -> Value {
    match random.below(10) {
        0 => json!(random.below(4) as f64 + 0.5),
        1..=3 => json!(random.below(4)),
        4 => json!(["", "x", "x\u{0}", "é"][random.below(4)]),
        5 => json!("x".repeat(100) + ["", "a", "b"][random.below(3)]),
        6 => json!(random.below(2) == 0),
        7 => json!(TIMES[random.below(2)][random.below(2)]),
        8 => json!(DECIMALS[random.below(4)]),
        _ => Value::Null,
    }
}

pub fn content(random: &mut Random) -> Value {
    let mut content = json!({});
    for field in ["a", "b"] {
        if random.below(4) > 0 {
            content[field] = if random.below(4) > 0 {
                value(random)
            } else {
                json!([value(random), [value(random)]])
            };
        }
    }
    content["c"] = match random.below(4) {
        0 => json!(["d"]),
        1 => json!([{"d": value(random)}, {"d": [value(random)]}]),
        _ => json!({"d": value(random)}),
    };
    content
}

pub fn plain(random: &mut Random) -> Plain {
    let operator = ["eq", "eq", "ge", "gt", "le", "lt"][random.below(6)];
    let value = loop {
        let value = value(random);
        if operator == "eq" || value.is_number() || value.is_string() {
            break value;
        }
    };
    let other = match (&value, random.below(2)) {
        _ if operator != "eq" => None,
        (Value::Number(_), 0) => Some(json!("x")),
        (Value::String(_), 0) => Some(json!(2)),
        _ => None,
    };
    Plain { field: FIELDS[random.below(3)], operator, value, other }
}

/// A random query, for the index and in the form that the test evaluates itself.
pub fn question(random: &mut Random, world: &World) -> (TransactionQuery, Vec<Plain>) {
    let conditions: Vec<Plain> = (0..random.below(4)).map(|_| plain(random)).collect();
    let head = world.reader.head();
    let height = |random: &mut Random| random.below(head.height.get() as usize + 3) as u64;
    let mut asked = TransactionQuery {
        order: [Order::OldestFirst, Order::NewestFirst][random.below(2)],
        ..with(conditions.iter().map(Plain::condition).collect())
    };
    if random.below(3) == 0 {
        let author = [TRADER.0, BROKER.0, "nobody@Org01"][random.below(3)];
        asked.traits.push((Attribute::Author, author.into()));
    }
    if random.below(4) == 0 {
        asked.traits.push((
            Attribute::Operation,
            ["record", "private", "change", "change_node", "invoke"][random.below(5)].into(),
        ));
    }
    if random.below(5) == 0 {
        asked.traits.push((Attribute::Contract, CONTRACTS[random.below(2)].into()));
    }
    if random.below(3) == 0 {
        asked.from = Height::new(height(random));
    }
    if random.below(3) == 0 {
        asked.to = Some(Height::new(height(random)));
    }
    let block = |height: u64| {
        world.reader.block(Height::new(height)).unwrap().map(|block| block.header.created)
    };
    if random.below(3) == 0 {
        asked.since = block(height(random));
    }
    if random.below(3) == 0 {
        asked.until = block(height(random));
    }
    (asked, conditions)
}

pub fn expected(
    all: &[(TransactionPosition, Timestamp, Body)],
    asked: &TransactionQuery,
    conditions: &[Plain],
) -> Answer {
    expected_with(all, asked, conditions, &BTreeMap::new())
}

/// Of private records, only these are seen.
fn expected_with(
    all: &[(TransactionPosition, Timestamp, Body)],
    asked: &TransactionQuery,
    conditions: &[Plain],
    private: &BTreeMap<Hash, Content>,
) -> Answer {
    let mut answer = Answer::new();
    for (place, created, body) in all {
        let within = asked.from <= place.height
            && asked.to.is_none_or(|to| place.height <= to)
            && asked.since.is_none_or(|since| *created >= since)
            && asked.until.is_none_or(|until| *created <= until);
        let has = |(kind, name): &(Attribute, String)| match kind {
            Attribute::Author => body.author.to_string() == *name,
            Attribute::Organisation => body.author.organisation.as_str() == name,
            Attribute::Operation => match &body.operation {
                Operation::Change(change) => name == "change" || name == change.name(),
                Operation::Invoke(_) => name == "invoke",
                Operation::Private(_) => name == "private",
                _ => name == "record",
            },
            Attribute::RecordType | Attribute::PrivateSigner | Attribute::Recipient => false,
            Attribute::Contract => {
                matches!(
                    &body.operation,
                    Operation::Invoke(invoke) if invoke.contract.as_str() == name
                )
            }
        };
        if !within || !asked.traits.iter().all(has) {
            continue;
        }
        let contents = match &body.operation {
            Operation::Record { contents, .. } => &contents[..],
            Operation::Private(record) => {
                private.get(&record.root).map_or(&[][..], std::slice::from_ref)
            }
            _ => &[],
        };
        let meets = |content: &Content| meets(conditions, &content.to_json().unwrap());
        let matching: Vec<usize> = (0..contents.len()).filter(|at| meets(&contents[*at])).collect();
        if conditions.is_empty() {
            answer.push((*place, vec![]));
        } else if !matching.is_empty() {
            answer.push((*place, matching));
        }
    }
    if asked.order == Order::NewestFirst {
        answer.reverse();
    }
    answer
}

const CONTRACTS: [&str; 2] = ["keeper", "keeper2"];

/// Commits random blocks: empty ones, bulk records, changes, and calls of contracts that do not
/// exist.
pub fn fill(world: &mut World, random: &mut Random, blocks: usize) {
    for _ in 0..blocks {
        let mut transactions = Vec::new();
        for _ in 0..random.below(4) {
            let author = [TRADER, BROKER][random.below(2)];
            let contents: Vec<Value> = (0..1 + random.below(3)).map(|_| content(random)).collect();
            transactions.push(world.record(author, &contents));
        }
        if random.below(3) == 0 {
            let record = content(random);
            let is_ours = random.below(4) > 0;
            transactions.push(world.private_record(TRADER, &record, is_ours));
        }
        if random.below(5) == 0 {
            let invoke = Invoke {
                contract: CONTRACTS[random.below(2)].parse().unwrap(),
                function: "keep".parse().unwrap(),
                arguments: None,
                fuel: 1,
                needs: None,
            };
            let head = world.reader.head();
            transactions.push(world.network.signed(
                &head,
                TRADER,
                Operation::Invoke(Box::new(invoke)),
            ));
        }
        if random.below(10) == 0 {
            let head = world.reader.head();
            let revision = revision_of(&world.network.registry);
            transactions.push(world.network.change_node(&head, 0, revision, |change| {
                change.address = Some(format!("127.0.0.1:{}", 20_000 + head.height.get()));
            }));
        }
        world.commit(transactions);
    }
}

fn revision_of(registry: &Registry) -> u64 {
    registry.nodes[&crate::support::identity(0)].revision
}

fn answers_are_those_of_looking_at_everything(index: &Index, world: &World, random: &mut Random) {
    let all = world.all();
    for _ in 0..sequences(300) {
        let (asked, conditions) = question(random, world);
        let limit = 1 + random.below(8);
        for (shown, private) in [(None, &BTreeMap::new()), (Some(world.shown()), &world.private)] {
            let (found, partial) = ask_as(index, &asked, limit, shown).unwrap();
            let expected = expected_with(&all, &asked, &conditions, private);
            assert_eq!(
                found,
                expected,
                "{limit} a page, {} private ones: {asked:?}",
                private.len()
            );
            assert!(!partial, "{asked:?}");
        }
    }
}

#[test]
#[ignore = "ci"]
fn query_answers_are_the_same_with_any_indexes() {
    let mut random = random();
    let mut world = World::new();
    fill(&mut world, &mut random, 60);
    assert!(world.all().iter().any(|(_, _, body)| body.author.to_string() == ADMIN.0));
    for fields in [&[][..], &["a"], &["b", "c.d"], &FIELDS] {
        println!("with indexes of {fields:?}");
        answers_are_those_of_looking_at_everything(&world.indexed(fields), &world, &mut random);
    }
}

/// Rows to which each block adds are sometimes written as a whole. This must not change their
/// content.
#[test]
#[ignore = "ci"]
fn query_answers_are_the_same_if_each_block_is_indexed_alone() {
    let mut random = random();
    let mut world = World::new();
    let (index, mut follower) = world.open(&FIELDS);
    for _ in 0..600 {
        let record = world.record(TRADER, &[content(&mut random)]);
        world.commit(vec![record]);
        finish(&mut follower, &world.reader);
    }
    answers_are_those_of_looking_at_everything(&index, &world, &mut random);
}

#[test]
fn query_pages_continue_where_they_were_while_blocks_are_added() {
    let mut random = random();
    let mut world = World::new();
    fill(&mut world, &mut random, 20);
    let (index, mut follower) = world.open(&["a"]);
    finish(&mut follower, &world.reader);
    for order in [Order::OldestFirst, Order::NewestFirst] {
        let asked = TransactionQuery { order, ..everything() };
        let first = index.search(&asked, None, 7, None).unwrap();
        let places: Vec<TransactionPosition> = first.hits.iter().map(|hit| hit.place).collect();
        fill(&mut world, &mut random, 5);
        finish(&mut follower, &world.reader);
        let mut whole: Vec<TransactionPosition> =
            world.all().into_iter().map(|(place, ..)| place).collect();
        if order == Order::NewestFirst {
            whole.reverse();
        }
        let begin = whole.iter().position(|place| *place == places[0]).unwrap();
        let next: Vec<TransactionPosition> = index
            .search(&asked, first.next, 7, None)
            .unwrap()
            .hits
            .iter()
            .map(|hit| hit.place)
            .collect();
        assert_eq!([places, next].concat(), whole[begin..begin + 14]);
    }
}
