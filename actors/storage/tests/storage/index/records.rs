//! Compares lists, links and searches of keyed records with a model that keeps all revisions in one
//! list.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    genesis::{self, Genesis, TypeDefinition},
    governance::{Change, SetRecordType},
    keyed::{Edit, Moment, RecordId},
    registry::{Organisation, Role, User},
    state::ExecutionResult,
    transaction::{Content, Operation, Transaction},
    types::Name,
};
use minidlt_storage::index::{
    COST, Index, MAX_INDEXED_VALUES, SearchError, TransactionPosition,
    links::{Direction, Link, LinkQuery},
    query::{Attribute, TransactionQuery},
    records::{AsOf, RecordQuery},
};
use minidlt_wire::conditions::Condition;
use serde_json::{Value, json};

use super::{
    Answer, World,
    answers::{Plain, meets, plain},
    ask, at_least, below, equals, finish, with,
};
use crate::{
    random::Random,
    seed::{random, sequences},
    support::{self, ADMIN, Network, TRADER, identity},
};

const FARMER: (&str, u8) = ("farmer@Farm", 103);
const TYPES: [&str; 3] = ["lot", "box", "line"];

fn name(text: &str) -> Name {
    text.parse().unwrap()
}

fn definition(keyed: Value, indexes: &[&str]) -> TypeDefinition {
    let schema = Content::from_json(&json!({}));
    let keyed = serde_json::from_value(keyed).unwrap();
    TypeDefinition {
        schema,
        policy: None,
        keyed,
        indexes: indexes.iter().map(|field| (*field).into()).collect(),
        checks: vec![],
        tally: false,
    }
}

/// Boxes hold lots and other boxes. Lines have a key of two fields, which is common.
fn genesis() -> Genesis {
    let mut genesis = support::genesis("food");
    let who = FARMER.0.parse().unwrap();
    let key = support::key(FARMER.1).public_key();
    genesis.organisations.insert(0, Organisation::new(name("Farm"), "another certificate".into()));
    genesis
        .users
        .iter_mut()
        .find(|user| user.roles.contains(&Role::Admin))
        .unwrap()
        .roles
        .insert(Role::PolicyInvoker);
    genesis.users.push(User::new(
        who,
        key,
        [Role::Admin, Role::Submitter].into(),
        [identity(0)].into(),
    ));
    genesis.policies.insert(name("policies"), genesis.policies[&name("orderers")].clone());
    genesis.record_types = BTreeMap::from([
        (name("lot"), definition(json!({"key": ["a"]}), &["b"])),
        (
            name("box"),
            definition(
                json!({"key": ["id"], "references": {"lots": "lot", "in.box": "box"}}),
                &["c.d"],
            ),
        ),
        (name("line"), definition(json!({"key": ["a", "id"], "common": true}), &[])),
        (name("note"), definition(Value::Null, &["b"])),
    ]);
    genesis::check(&genesis).unwrap();
    genesis
}

#[derive(Debug, Clone)]
struct Revision {
    id: RecordId,
    number: u64,
    by: (&'static str, u8),
    is_cancelled: bool,
    content: Value,
    links: BTreeSet<RecordId>,
    /// The position of its block in [`Model::moments`].
    block: usize,
}

struct Model {
    world: World,
    revisions: Vec<Revision>,
    /// The end of each block.
    moments: Vec<AsOf>,
    /// The transactions of this chain that took effect, with the type and content of each record.
    transactions: Vec<(TransactionPosition, Vec<(Name, Value)>)>,
}

impl Model {
    fn new() -> Self {
        let world = World::of(Network::of(genesis().into()));
        let mut model = Self { world, revisions: vec![], moments: vec![], transactions: vec![] };
        model.note_head();
        model
    }

    fn note_head(&mut self) {
        let head = self.world.reader.head();
        self.moments.push(AsOf {
            moment: Moment { created: head.created, height: head.height },
            height: head.height,
        });
    }

    fn commit(&mut self, transactions: Vec<Transaction>) {
        self.world.commit(transactions);
        self.note_head();
    }

    fn signed(&mut self, by: (&str, u8), operation: Operation) -> Transaction {
        self.world.network.signed(&self.world.reader.head(), by, operation)
    }

    fn set_type(
        &mut self,
        type_name: &str,
        TypeDefinition { schema, policy, keyed, indexes, tally, checks }: TypeDefinition,
    ) {
        let name = name(type_name);
        let standing = None;
        let revision =
            self.world.reader.registry().record_types.get(&name).map(|found| found.revision);
        let set = SetRecordType {
            name,
            revision,
            schema,
            policy,
            standing,
            keyed,
            indexes,
            tally,
            checks,
        };
        let change = self.signed(ADMIN, Operation::Change(Change::SetRecordType(set).into()));
        let id = change.id;
        self.commit(vec![change]);
        assert_eq!(self.world.reader.outcomes(&[id]).unwrap(), [ExecutionResult::Ok]);
    }

    fn at(&self, block: usize) -> BTreeMap<&RecordId, &Revision> {
        self.revisions.iter().filter(|one| one.block <= block).map(|one| (&one.id, one)).collect()
    }

    /// The next revision of a random record. `None` if this author cannot make one.
    fn revision(
        &self,
        random: &mut Random,
        by: (&'static str, u8),
        may_cancel: bool,
    ) -> Option<(Revision, Edit)> {
        let record_type = name(TYPES[random.below(3)]);
        let mut content = super::answers::content(random);
        let owner = name(by.0.split_once('@').unwrap().1);
        let now = self.at(usize::MAX);
        let keys = [
            json!(1),
            json!(2),
            json!("2"),
            json!(3),
            json!(10),
            json!("x"),
            json!("x y"),
            json!("é"),
        ];
        content["a"] = keys[random.below(8)].clone();
        content["id"] = json!(random.below(9));
        let [a, id] = ["a", "id"].map(|field| content[field].to_string().replace('"', ""));
        let (key, of) = match record_type.as_str() {
            "lot" => (a, Some(owner.clone())),
            "box" => (id, Some(owner.clone())),
            _ => (format!("{a}/{id}"), None),
        };
        let id = RecordId { record_type: record_type.clone(), key, owner: of };
        let before = now.get(&id);
        if before.is_some_and(|before| before.is_cancelled || before.by != by) {
            return None;
        }
        let mut links = BTreeSet::new();
        for (field, target) in
            &self.world.reader.registry().record_types[&record_type].keyed.as_ref()?.references
        {
            let is_fit = |one: &&&Revision| one.id.record_type == *target && !one.is_cancelled;
            let chosen: Vec<_> =
                now.values().filter(is_fit).filter(|_| random.below(6) == 0).collect();
            let names = chosen
                .iter()
                .map(|one| if one.by == by { one.id.key.clone() } else { one.id.name() });
            match field.split_once('.') {
                Some((list, item)) => {
                    content[list] = names.map(|name| json!({item: name})).collect()
                }
                None => content[field] = names.collect(),
            }
            links.extend(chosen.iter().map(|one| one.id.clone()));
        }
        let number = before.map_or(1, |before| before.number + 1);
        let block = self.moments.len();
        // An amendment must change something.
        content["revision"] = json!(number);
        let mut made = Revision { id, number, by, is_cancelled: false, content, links, block };
        let mut edit = Edit::create(record_type, Content::from_json(&made.content));
        if let Some(before) = before {
            edit.replaces = Some(before.number);
            edit.before = Some(Content::from_json(&before.content));
            if may_cancel && random.below(5) == 0 {
                made = Revision { number, block, is_cancelled: true, ..(*before).clone() };
                edit.content = None;
            }
        }
        Some((made, edit))
    }

    /// Commits random blocks with edits, edits that fail, and records of a type without a key.
    fn fill(&mut self, random: &mut Random, blocks: usize) {
        for _ in 0..blocks {
            let mut block = Vec::new();
            let height = self.world.reader.head().height.next();
            for _ in 0..random.below(5) {
                let by = [TRADER, FARMER][random.below(2)];
                let count = 1 + random.below(3);
                let place = TransactionPosition { height, position: block.len() as u32 };
                let made = (0..count).filter_map(|_| self.revision(random, by, count == 1));
                let made: BTreeMap<_, _> = made.map(|made| (made.0.id.clone(), made)).collect();
                let (made, mut edits): (Vec<_>, Vec<_>) = made.into_values().unzip();
                if made.is_empty() || random.below(6) == 0 {
                    let note = super::answers::content(random);
                    let record_type = Some(name("note"));
                    let contents = vec![Content::from_json(&note)];
                    block.push(self.signed(
                        by,
                        Operation::Record { record_type, contents, documents: vec![] },
                    ));
                    self.transactions.push((place, vec![(name("note"), note)]));
                    continue;
                }
                if let Some(replaces) = edits[0].replaces.as_mut().filter(|_| random.below(5) == 0)
                {
                    *replaces += 1;
                } else {
                    let contents =
                        made.iter().map(|one| (one.id.record_type.clone(), one.content.clone()));
                    self.transactions.push((place, contents.collect()));
                    self.revisions.extend(made);
                }
                block.push(self.signed(by, Operation::Revise(edits)));
            }
            self.commit(block);
        }
    }

    fn check(&self, index: &Index, random: &mut Random) {
        for _ in 0..sequences(150) {
            let block = random.below(self.moments.len() + 20).min(self.moments.len() - 1);
            self.check_list(index, random, block);
            self.check_links(index, random, block);
            self.check_search(index, random);
        }
    }

    fn check_list(&self, index: &Index, random: &mut Random, block: usize) {
        let conditions = conditions(random);
        let query = RecordQuery {
            owner: [None, None, Some(name("Farm"))][random.below(3)].clone(),
            with_cancelled: random.below(2) == 0,
            ..listing(
                TYPES[random.below(3)],
                self.moments[block],
                conditions.iter().map(Plain::condition).collect(),
            )
        };
        let matches = |one: &&Revision| {
            one.id.record_type == query.record_type
                && (query.with_cancelled || !one.is_cancelled)
                && (query.owner.is_none() || one.by == FARMER)
                && meets(&conditions, &one.content)
        };
        let expected: Vec<_> = self
            .at(block)
            .into_values()
            .filter(matches)
            .map(|one| (one.id.clone(), one.number))
            .collect();
        assert_eq!(list(index, &query, 1 + random.below(9)).0, expected, "{query:?}");
    }

    fn check_links(&self, index: &Index, random: &mut Random, block: usize) {
        let now = self.at(block);
        let Some(&record) = now.keys().nth(random.below(now.len() + 1)) else { return };
        let query = LinkQuery {
            directions: [&[Direction::Out][..], &[Direction::In], &BOTH][random.below(3)]
                .iter()
                .copied()
                .collect(),
            ..walking(record, self.moments[block], [1, 2, u32::MAX][random.below(3)])
        };
        let is_step = |direction, from: &RecordId, to: &RecordId| match direction {
            Direction::Out => now[from].links.contains(to),
            Direction::In => now[to].links.contains(from),
        };
        let mut expected = Vec::new();
        for &direction in &query.directions {
            let mut seen = BTreeSet::from([record]);
            for depth in 1..=query.depth.min(now.len() as u32) {
                let is_next = |to: &&RecordId| {
                    !seen.contains(to) && seen.iter().any(|from| is_step(direction, from, to))
                };
                let next: Vec<&RecordId> = now.keys().copied().filter(is_next).collect();
                if next.is_empty() {
                    break;
                }
                expected.extend(
                    next.iter().map(|id| (direction, depth, (*id).clone(), now[id].number)),
                );
                seen.extend(next);
            }
        }
        let links = walk(index, &query, 1 + random.below(9)).unwrap();
        assert!(links.is_sorted_by_key(|link| (link.direction, link.depth)), "{links:?}");
        assert!(links.iter().all(|link| is_step(link.direction, &link.via, &link.id)), "{links:?}");
        let mut found: Vec<_> = links
            .into_iter()
            .map(|one| (one.direction, one.depth, one.id, one.revision.revision))
            .collect();
        found.sort();
        assert_eq!(found, expected, "{query:?}");
    }

    fn check_search(&self, index: &Index, random: &mut Random) {
        let conditions = conditions(random);
        let wanted = ["lot", "box", "line", "note"].get(random.below(5)).copied();
        let wanted = wanted.or(conditions.is_empty().then_some("lot"));
        let hit = |(place, records): &(TransactionPosition, Vec<(Name, Value)>)| {
            let is_met = |(of, content): &(Name, Value)| {
                wanted.is_none_or(|one| one == of.as_str()) && meets(&conditions, content)
            };
            let matches: Vec<usize> =
                (0..records.len()).filter(|at| is_met(&records[*at])).collect();
            (!matches.is_empty())
                .then(|| (*place, if conditions.is_empty() { vec![] } else { matches }))
        };
        let expected: Answer = self.transactions.iter().filter_map(hit).collect();
        let query = searching(wanted, conditions.iter().map(Plain::condition).collect());
        assert_eq!(
            ask(index, &query, 1 + random.below(9)).unwrap(),
            (expected, false),
            "{query:?}"
        );
    }

    /// Commits the creation of these records.
    fn create(&mut self, record_type: &str, contents: impl Iterator<Item = Value>) {
        let edits: Vec<Edit> =
            contents.map(|one| Edit::create(name(record_type), Content::from_json(&one))).collect();
        for edits in edits.chunks(5_000) {
            let transaction = self.signed(FARMER, Operation::Revise(edits.to_vec()));
            self.commit(vec![transaction]);
        }
    }

    fn now(&self) -> AsOf {
        *self.moments.last().unwrap()
    }
}

const BOTH: [Direction; 2] = [Direction::Out, Direction::In];

fn conditions(random: &mut Random) -> Vec<Plain> {
    let one = |random: &mut Random| match random.below(6) {
        0 => Plain::equal(
            ["lots", "in.box"][random.below(2)],
            json!(["1", "2", "3@Farm"][random.below(3)]),
        ),
        1 => Plain::equal("id", json!(random.below(9))),
        _ => plain(random),
    };
    (0..random.below(3)).map(|_| one(random)).collect()
}

fn listing(record_type: &str, as_of: AsOf, conditions: Vec<Condition>) -> RecordQuery {
    RecordQuery {
        record_type: name(record_type),
        as_of,
        conditions,
        owner: None,
        with_cancelled: false,
    }
}

fn walking(record: &RecordId, as_of: AsOf, depth: u32) -> LinkQuery {
    LinkQuery {
        record: record.clone(),
        as_of,
        directions: BOTH.into(),
        depth,
        most_records: 100_000,
    }
}

fn searching(record_type: Option<&str>, conditions: Vec<Condition>) -> TransactionQuery {
    TransactionQuery {
        traits: record_type.map(|name| (Attribute::RecordType, name.into())).into_iter().collect(),
        ..with(conditions)
    }
}

/// The records of all pages with their revisions, and how many records were read.
fn list(index: &Index, query: &RecordQuery, limit: usize) -> (Vec<(RecordId, u64)>, usize) {
    let mut all = Vec::new();
    let mut looked_at = 0;
    let mut begin = None;
    loop {
        let page = index.records(query, begin.as_ref(), limit, None).unwrap();
        assert!(page.records.len() <= limit && page.looked_at <= COST);
        all.extend(page.records.into_iter().map(|found| (found.id, found.revision.revision)));
        looked_at += page.looked_at;
        begin = page.next;
        if begin.is_none() {
            return (all, looked_at);
        }
    }
}

fn walk(index: &Index, query: &LinkQuery, limit: usize) -> Result<Vec<Link>, SearchError> {
    let mut all = Vec::new();
    let mut begin = None;
    loop {
        let page = index.links(query, begin.as_ref(), limit, None)?;
        assert!(page.links.len() <= limit);
        all.extend(page.links);
        begin = page.next;
        if begin.is_none() {
            return Ok(all);
        }
    }
}

#[test]
#[ignore = "ci"]
fn records_are_listed_linked_and_found_as_the_model_says() {
    let mut random = random();
    let mut model = Model::new();
    let (index, mut follower) = model.world.open(&[]);
    for _ in 0..30 {
        model.fill(&mut random, 2);
        finish(&mut follower, &model.world.reader);
    }
    model.check(&index, &mut random);

    println!("with an index that is behind");
    model.fill(&mut random, 10);
    (0..50).for_each(|_| model.check_list(&index, &mut random, model.moments.len() - 1));
    let recall = walk(&index, &walking(&model.revisions[0].id, model.now(), 1), 10);
    assert!(matches!(recall, Err(SearchError::Behind { .. })), "{recall:?}");

    println!("with other indexes, and boxes whose links outlive their references");
    model.set_type("lot", definition(json!({"key": ["a"]}), &["a", "c.d"]));
    model.set_type("note", definition(Value::Null, &["a"]));
    model.fill(&mut random, 10);
    model.set_type("box", definition(json!({"key": ["id"]}), &["b"]));
    model.fill(&mut random, 3);
    finish(&mut follower, &model.world.reader);
    model.check(&index, &mut random);

    println!("with an index that was deleted");
    drop((index, follower));
    std::fs::remove_dir_all(model.world.index_path()).unwrap();
    model.check(&model.world.indexed(&["b"]), &mut random);
}

#[test]
#[ignore = "ci"]
fn records_among_many_are_found_at_once_and_none_is_left_out() {
    const BOXES: usize = COST + 1_000;
    let mut model = Model::new();
    let many: Vec<usize> = (0..=MAX_INDEXED_VALUES).collect();
    model.create(
        "lot",
        [json!({"a": "L-1", "b": 7}), json!({"a": "L-2", "b": many}), json!({"a": 3})].into_iter(),
    );
    model.create(
        "box",
        (0..BOXES).map(|id| json!({"id": id, "b": id, "c": {"d": id}, "lots": ["L-1"]})),
    );
    model.create("box", [json!({"id": "pallet", "in": [{"box": 9}]})].into_iter());
    let (index, mut follower) = model.world.open(&[]);
    finish(&mut follower, &model.world.reader);
    let listed = |model: &Model, record_type, conditions| {
        let (found, looked_at) = list(&index, &listing(record_type, model.now(), conditions), 100);
        (found.len(), looked_at)
    };
    assert_eq!(listed(&model, "box", vec![equals("id", json!(77.0))]), (1, 1));
    assert_eq!(listed(&model, "box", vec![at_least("id", json!("p"))]), (1, 1));
    assert_eq!(listed(&model, "box", vec![equals("in.box", json!(9))]), (1, 1));
    assert_eq!(
        listed(&model, "box", vec![equals("lots", json!("L-1")), equals("c.d", json!(77))]),
        (1, 1)
    );
    let (found, looked_at) =
        listed(&model, "box", vec![at_least("c.d", json!(95)), below("c.d", json!(105))]);
    assert!(found == 10 && looked_at < 200, "{found} of {looked_at}");
    assert_eq!(
        listed(&model, "box", vec![equals("b", json!(9_999))]),
        (1, BOXES + 1),
        "it has no index"
    );
    model.set_type("box", definition(json!({"key": ["id"]}), &["b"]));
    finish(&mut follower, &model.world.reader);
    assert_eq!(listed(&model, "box", vec![equals("b", json!(9_999))]), (1, 1));

    let searched = |record_type, condition| {
        let page =
            index.search(&searching(Some(record_type), vec![condition]), None, 10, None).unwrap();
        (page.hits.into_iter().map(|hit| hit.contents).collect::<Vec<_>>(), page.looked_at)
    };
    assert_eq!(searched("box", equals("id", json!(5_003))), (vec![vec![3]], 1));
    assert_eq!(searched("box", equals("b", json!(5_003))), (vec![vec![3]], 1));
    // The second lot has too many values for the index.
    assert_eq!(searched("lot", equals("b", json!(MAX_INDEXED_VALUES))), (vec![vec![1]], 1));
    assert_eq!(searched("lot", at_least("b", json!(8))), (vec![vec![1]], 1));
    assert_eq!(listed(&model, "lot", vec![equals("b", json!(7))]), (2, 2));

    let lot = RecordId { record_type: name("lot"), key: "L-1".into(), owner: Some(name("Farm")) };
    let recall = |depth, most_records| {
        let query = LinkQuery { most_records, ..walking(&lot, model.now(), depth) };
        walk(&index, &query, usize::MAX)
            .map(|links| links.into_iter().map(|link| link.id).collect::<BTreeSet<_>>().len())
    };
    assert_eq!(recall(1, 10).unwrap(), BOXES, "one step has no bound");
    assert_eq!(recall(2, BOXES + 1).unwrap(), BOXES + 1);
    assert!(matches!(recall(2, BOXES), Err(SearchError::TooManyLinks(BOXES))));
}
