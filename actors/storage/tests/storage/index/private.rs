//! The index of private records, against a model.

use std::{collections::BTreeMap, fs, path::Path, sync::Arc, time::Duration};

use minidlt_logic::stores::VaultStore as _;
use minidlt_protocol::{
    genesis::Genesis,
    keyed::{Edit, Moment, RecordId},
    private::{ContentId, CustodyChange, PrivateContent, PrivateEdit, PrivateRecord, Purge},
    registry::{Organisation, Role, User},
    tagged::{Contents as _, Holdings, RecordView},
    transaction::{Content, Operation},
    types::{Hash, Name},
};
use minidlt_storage::{
    index::{
        PrivateIndexer, PrivateSource,
        links::{Direction, LinkQuery},
        records::{AsOf, RecordQuery},
    },
    vault::{Event, New, Vault, sorted_set::SortedSet},
};
use serde_json::{Value, json};
use tempfile::tempdir;

use super::{LIMITS, World, at_least, equals};
use crate::support::{self, ADMIN, Network, TRADER, identity};

/// The price of each record that a list should have.
type Model = BTreeMap<u8, u8>;

fn deal() -> Name {
    "deal".parse().unwrap()
}

fn key(number: u8) -> String {
    format!("D-{number:03}")
}

/// Every fifth names the first.
fn content(number: u8, price: u8) -> Content {
    let parent = (number % 5 == 1).then(|| key(0));
    Content::from_json(&json!({"n": key(number), "price": price, "parent": parent}))
}

fn rules() -> Value {
    json!({"key": ["n"], "references": {"parent": "deal"}})
}

fn commit(world: &mut World, operation: Operation) -> Hash {
    let transaction = world.network.signed(&world.reader.head(), TRADER, operation);
    let id = transaction.id;
    let transaction =
        world.network.endorsed(&world.network.endorsed(&transaction, ADMIN), ("node0@Org01", 1));
    world.commit(vec![transaction]);
    id
}

/// Commits revisions, and returns their contents.
fn revise(world: &mut World, rows: Vec<(PrivateEdit, Content)>) -> Vec<New> {
    let own = identity(0).organisation;
    let expires = world.reader.head().created;
    let rows = rows.into_iter().map(|(keyed, record)| {
        let content = PrivateContent::new(TRADER.0.parse().unwrap(), [7; 32], record);
        let record = PrivateRecord::new(content.root().unwrap(), vec![own.clone()]);
        (PrivateRecord { record_type: Some(deal()), keyed: Some(keyed), ..record }, content)
    });
    let (records, contents): (Vec<_>, Vec<_>) = rows.unzip();
    let operation = Operation::revising(vec![], records);
    let ids = operation.private_ids(commit(world, operation.clone()));
    let ids = ids.map(|(record, private)| ContentId { record, root: private.root });
    ids.zip(contents).map(|(id, content)| New { id, by: own.clone(), expires, content }).collect()
}

fn start(world: &World, directory: &Path) -> (Arc<Vault>, PrivateIndexer) {
    let vault = Arc::new(
        Vault::open(directory, identity(0).organisation, world.network.id, LIMITS).unwrap(),
    );
    (vault.clone(), PrivateIndexer::start(vault, world.reader.clone()).unwrap())
}

/// Returns how many records were read to find those with the price 3.
fn check(world: &World, vault: &Vault, model: &Model, lacking: Option<usize>) -> usize {
    let reader = &world.reader.state();
    let registry = &*world.reader.registry();
    let own = identity(0).organisation;
    let index = world.indexed(&[]);
    let contents = vault.contents(&vault.own, reader);
    let holdings = Holdings::new(reader, &contents, &own, registry);
    let view = RecordView {
        reader,
        registry,
        moment: Moment::LATEST,
        private: Some(&holdings),
        holders: &[],
    };
    let private = PrivateSource::new(&view, &contents);
    let as_of = AsOf { moment: view.moment, height: world.reader.head().height };
    let mut looked_at = 0;
    let filters = [
        (vec![], 0..99),
        (vec![at_least("price", json!(19))], 19..99),
        (vec![equals("price", json!(3))], 3..4),
    ];
    for (conditions, prices) in filters {
        let query = RecordQuery {
            record_type: deal(),
            as_of,
            conditions,
            owner: None,
            with_cancelled: false,
        };
        let mut found = Vec::new();
        let mut next = Some(None);
        looked_at = 0;
        while let Some(begin) = next {
            let page = index.records(&query, Option::as_ref(&begin), 20, Some(&private)).unwrap();
            found.extend(page.records.into_iter().map(|one| one.id.key));
            next = page.next.map(Some);
            looked_at += page.looked_at;
        }
        let expected = model
            .iter()
            .filter(|(_, price)| prices.contains(*price))
            .map(|(number, _)| key(*number));
        assert_eq!(found, expected.into_iter().collect::<Vec<_>>(), "prices {prices:?}");
    }
    let record = RecordId { record_type: deal(), key: key(0), owner: Some(own.clone()) };
    let query =
        LinkQuery { record, as_of, directions: [Direction::In].into(), depth: 1, most_records: 1 };
    let found = index
        .links(&query, None, 99, Some(&private))
        .unwrap()
        .links
        .into_iter()
        .map(|link| link.id.key);
    assert_eq!(
        found.into_iter().collect::<Vec<_>>(),
        model.keys().copied().filter(|number| number % 5 == 1).map(key).collect::<Vec<_>>()
    );
    assert_eq!(
        contents.locate(&deal(), &key(1)).unwrap().len(),
        usize::from(model.contains_key(&1))
    );
    let missing = contents.lacking().max(private.misses().unnamed);
    assert_eq!((missing > 0).then_some(missing), lacking);
    assert_eq!(contents.lacks_held(&deal()).unwrap(), lacking.is_some());
    looked_at
}

#[test]
fn private_index_follows_commits_arrivals_types_and_purges_and_is_rebuilt() {
    let record_types =
        serde_json::from_value(json!({"deal": {"schema": true, "keyed": rules()}})).unwrap();
    let mut genesis = Genesis { record_types, ..support::genesis("test") };
    genesis
        .users
        .iter_mut()
        .for_each(|user| user.roles.extend([minidlt_protocol::registry::Role::PolicyInvoker]));
    let mut world = World::of(Network::of(Arc::new(genesis)));
    let directory = tempdir().unwrap();
    let (vault, indexer) = start(&world, directory.path());
    let tag = |number| Hash::from_bytes([number; 32]);
    let creation = |number, record| (PrivateEdit::Create { tag: tag(number) }, record);
    // Even numbers are public.
    let mut model: Model = (0..200).step_by(2).map(|number| (number, number % 20)).collect();
    let edits = model.iter().map(|(number, price)| Edit::create(deal(), content(*number, *price)));
    commit(&mut world, Operation::Revise(edits.collect()));
    revise(&mut world, vec![(PrivateEdit::Secret, content(0, 0))]);
    let odd: Model = (1..200).step_by(2).map(|number| (number, number % 20)).collect();
    let late = revise(
        &mut world,
        odd.iter().map(|(&number, &price)| creation(number, content(number, price))).collect(),
    );
    check(&world, &vault, &model, Some(odd.len()));

    vault.keep(&late).unwrap();
    model.extend(odd.into_iter().chain([(1, 3)]));
    let amendment = (PrivateEdit::Amend { tag: tag(1), replaces: 1 }, content(1, 3));
    let loser = creation(3, content(250, 3));
    let without_key = creation(251, Content::from_json(&json!({"price": 3})));
    for row in [amendment, loser, without_key] {
        vault.keep(&revise(&mut world, vec![row])).unwrap();
    }
    assert_eq!(check(&world, &vault, &model, None), model.len());

    let set = json!({
        "name": "deal",
        "revision": 0,
        "schema": true,
        "keyed": rules(),
        "indexes": ["price"],
    });
    let change = serde_json::from_value(json!({"set_record_type": set})).unwrap();
    let change = world.network.change(&world.reader.head(), change);
    let id = change.id;
    world.commit(vec![change]);
    let result = world.reader.locate(&id).unwrap().unwrap().outcome;
    assert!(result.is_ok(), "{result:?}");
    assert_eq!(check(&world, &vault, &model, None), 11);

    // The purge comes while the node is down.
    drop((indexer, vault));
    let is_indexed = || {
        let all: Vec<_> = SortedSet::open(directory.path())
            .unwrap()
            .scan(&[], &[])
            .flat_map(Result::unwrap)
            .collect();
        String::from_utf8_lossy(&all).contains(&key(1))
    };
    assert!(is_indexed());
    let purge = Purge { record: late[0].id.record, holders: vec![identity(0).organisation] };
    commit(&mut world, Operation::Custody(CustodyChange::Purge(purge).into()));
    model.remove(&1);
    let index = directory.path().join("private.index");
    for harm in ["none", "lost", "damaged"] {
        match harm {
            "lost" => fs::remove_dir_all(&index).unwrap(),
            "damaged" => fs::write(index.join("keys"), "").unwrap(),
            _ => {}
        }
        let (vault, indexer) = start(&world, directory.path());
        assert_eq!(check(&world, &vault, &model, None), 10, "{harm}");
        drop((indexer, vault));
        assert!(!is_indexed(), "{harm}");
    }
}

#[test]
fn purge_continues_over_several_steps() {
    let types = json!({"deal": {"schema": true, "keyed": rules(), "indexes": ["a", "b"]}});
    let record_types = serde_json::from_value(types).unwrap();
    let genesis = Genesis { record_types, ..support::genesis("test") };
    let mut world = World::of(Network::of(Arc::new(genesis)));
    let directory = tempdir().unwrap();
    let (vault, indexer) = start(&world, directory.path());
    // Each request waits for a step of the indexer.
    let step = |world: &World| {
        vault.contents(&vault.own, &world.reader.state()).locate(&deal(), &key(2)).is_ok()
    };
    let await_steps = |world: &World, count| {
        assert_eq!((0..30).filter(|_| step(world)).take(count).count(), count)
    };
    revise(&mut world, vec![(PrivateEdit::Secret, content(0, 0))]);
    // These have 20,000 indexed values, and a step reads 16,384 entries.
    let values: Vec<_> = (0..50).collect();
    let rows = (0..200).map(|number| {
        let record = Content::from_json(&json!({"n": key(number), "a": values, "b": values}));
        (PrivateEdit::Create { tag: Hash::from_bytes([number; 32]) }, record)
    });
    let all = revise(&mut world, rows.collect());
    vault.keep(&all).unwrap();
    await_steps(&world, 1);
    let purge = Purge { record: all[1].id.record, holders: vec![identity(0).organisation] };
    commit(&mut world, Operation::Custody(CustodyChange::Purge(purge).into()));
    await_steps(&world, 3);
    drop((indexer, vault));
    let left: Vec<_> = SortedSet::open(directory.path())
        .unwrap()
        .scan(&[], &[])
        .flat_map(Result::unwrap)
        .collect();
    assert_eq!(
        [1, 2].map(|number| String::from_utf8_lossy(&left).matches(&key(number)).count()),
        [0, 101]
    );
}

#[test]
fn purge_leaves_a_reader_only_the_values_that_a_former_holder_keeps() {
    let [seller, buyer, reader] =
        ["Org01", "Org02", "Org03"].map(|name| name.parse::<Name>().unwrap());
    let keyed =
        json!({"key": ["n"], "private": {"holders": ["Org01", "/buyer"], "readers": [reader]}});
    let types = json!({"deal": {"schema": true, "keyed": keyed, "indexes": ["note"]}});
    let record_types = serde_json::from_value(types).unwrap();
    let mut genesis = Genesis { record_types, ..support::genesis("test") };
    for (name, seed) in [(&buyer, 90), (&reader, 91)] {
        let key = support::key(seed).public_key();
        let hosting =
            serde_json::from_value(json!({"host": seller, "recovery_key": key, "requested": 0}))
                .unwrap();
        genesis
            .organisations
            .push(Organisation { hosting, ..Organisation::new(name.clone(), String::new()) });
        genesis.users.push(User::new(
            format!("admin@{name}").parse().unwrap(),
            key,
            [Role::Admin].into(),
            [].into(),
        ));
    }
    let mut world = World::of(Network::of(Arc::new(genesis)));
    let directory = tempdir().unwrap();
    let both = vec![seller.clone(), buyer.clone()];
    let tag = Hash::from_bytes([1; 32]);
    let revision = |keyed, holders: &[Name]| PrivateRecord {
        record_type: Some(deal()),
        keyed: Some(keyed),
        readers: vec![reader.clone()],
        ..PrivateRecord::new(Hash::ZERO, holders.to_vec())
    };
    let amendment = |replaces, holders| revision(PrivateEdit::Amend { tag, replaces }, holders);
    let notes = ["agreed", "removed", "alone"];
    let revisions = [
        revision(PrivateEdit::Create { tag }, &both),
        PrivateRecord { leaving: vec![buyer], ..amendment(1, &both) },
        PrivateRecord { first_holders: both.clone(), ..amendment(2, &both[..1]) },
    ];
    revise(&mut world, vec![(PrivateEdit::Secret, content(0, 0))]);
    let mut all = Vec::new();
    for (private, note) in revisions.into_iter().zip(notes) {
        let record = Content::from_json(&json!({"n": key(1), "note": note}));
        let content = PrivateContent::new(TRADER.0.parse().unwrap(), [7; 32], record);
        let root = content.root().unwrap();
        let record =
            commit(&mut world, Operation::Private(PrivateRecord { root, ..private }.into()));
        all.push(New {
            id: ContentId { record, root },
            by: seller.clone(),
            expires: world.reader.head().created,
            content,
        });
    }
    // One host has an entry for each of the three organisations that has the revision.
    let entries = |world: &World| {
        let (vault, indexer) = start(world, directory.path());
        vault.keep(&all).unwrap();
        assert!((0..30).any(|_| {
            vault.contents(&reader, &world.reader.state()).locate(&deal(), &key(1)).is_ok()
        }));
        drop((indexer, vault));
        let left: Vec<_> = SortedSet::open(directory.path())
            .unwrap()
            .scan(&[], &[])
            .flat_map(Result::unwrap)
            .collect();
        notes.map(|note| String::from_utf8_lossy(&left).matches(note).count())
    };
    assert_eq!(entries(&world), [3, 3, 2]);
    let purge = Purge { record: all[0].id.record, holders: vec![seller] };
    commit(&mut world, Operation::Custody(CustodyChange::Purge(purge).into()));
    assert_eq!(entries(&world), [2, 2, 0]);
}

#[test]
fn progress_is_saved_while_blocks_have_no_private_records() {
    let record_types =
        serde_json::from_value(json!({"deal": {"schema": true, "keyed": rules()}})).unwrap();
    let genesis = Genesis { record_types, ..support::genesis("test") };
    let mut world = World::of(Network::of(Arc::new(genesis)));
    let directory = tempdir().unwrap();
    for number in 0..70 {
        commit(&mut world, Operation::Revise(vec![Edit::create(deal(), content(number, 1))]));
    }
    let (vault, indexer) = start(&world, directory.path());
    // An empty vault would not wait for its index.
    let id = ContentId { record: Hash::ZERO, root: Hash::ZERO };
    vault.follow(Default::default(), &Hash::ZERO, &[Event::Held { id, until: None }]).unwrap();
    assert!(vault.wait_for_index(vault.update_index(), Duration::from_secs(60)));
    drop((indexer, vault));
    let marker = SortedSet::open(directory.path()).unwrap().marker().unwrap();
    let saved = minidlt_protocol::codec::decode::<(u8, u64, Hash, u64)>(&marker, marker.len());
    assert_eq!(saved.ok().map(|(_, height, ..)| height), Some(64));
}
