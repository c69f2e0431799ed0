//! What edits do to the state.

use minidlt_protocol::{
    keyed::{Edit, Lookup, Moment, RecordTable},
    mempool::{BlockBudget, Mempool},
    state::{self, Empty, Memory},
    transaction::Operation,
    types::RulesVersion,
};
use serde_json::json;

use super::{BOTH, FARM, SHIPMENT, SHOP, lot, shipment, stocked, stocked_by};
use crate::common::food::{create, id};

#[test]
fn of_two_edits_of_one_record_the_first_wins_and_the_other_learns_why() {
    let mut food = stocked();
    let kg = |kg| vec![food.set("lot", "L-1@Org01", json!({"kg": kg}))];
    let asset = |n| vec![create("asset", json!({"id": "C", "n": n}))];
    let stale = food.check(FARM, Operation::Revise(kg(3))).unwrap();
    assert_eq!(
        stale.conflict(&*food.ledger.state, &food.ledger.registry, food.ledger.head.created),
        Ok(None)
    );
    let outcomes =
        food.block(vec![(FARM, kg(1)), (FARM, kg(2)), (SHOP, asset(1)), (FARM, asset(2))]);
    assert_eq!(outcomes[0], "ok");
    let loser = "record 0 (lot L-1@Org01): it has revision 2, and this is made from revision 1; \
                 look at it and sign anew";
    assert_eq!(outcomes[1], loser);
    assert_eq!(outcomes[2], "ok");
    assert!(outcomes[3].starts_with("record 0 (asset C): the key is taken"), "{}", outcomes[3]);
    assert_eq!(food.get("lot", "L-1@Org01").content.to_json().unwrap()["kg"], 1);
    let at_gateway = stale
        .conflict(&*food.ledger.state, &food.ledger.registry, food.ledger.head.created)
        .unwrap()
        .unwrap();
    assert_eq!((at_gateway.kind(), at_gateway.to_string().as_str()), ("stale-revision", loser));
}

#[test]
fn edits_of_a_transaction_take_effect_together_or_not_at_all() {
    let mut food = stocked();
    let swap = vec![
        food.set("asset", "A", json!({"holder": "Org02"})),
        food.set("asset", "B", json!({"holder": "Org01"})),
    ];
    let spoilt = |last: Edit| [swap.clone(), vec![lot("L-3", 1), last]].concat();
    let root = food.ledger.head.state_root;
    let failing =
        [spoilt(lot("L-1", 1)), spoilt(create("shipment", shipment("S-2", &["L-3", "L-4"])))];
    let outcomes = food.block(failing.map(|edits| (BOTH, edits)).into());
    assert!(outcomes[0].contains("record 3 (lot L-1@Org01): the key is taken"), "{outcomes:?}");
    assert!(
        outcomes[1].ends_with("'lines.lot' names lot L-4, which does not exist"),
        "{outcomes:?}"
    );
    assert_eq!(food.ledger.head.state_root, root);

    // A failure takes back its own writes, and not those of the transaction before it.
    let amendment = Edit { replaces: Some(1), before: lot("L-5", 1).content, ..lot("L-5", 2) };
    let outcomes = food.block(vec![
        (FARM, vec![lot("L-5", 1)]),
        (FARM, vec![amendment, lot("L-1", 1)]),
        (BOTH, swap),
    ]);
    assert_eq!([&outcomes[0], &outcomes[2]], ["ok"; 2]);
    assert_eq!(
        [("lot", "L-5@Org01"), ("asset", "A"), ("asset", "B")]
            .map(|(of, key)| food.get(of, key).revision),
        [1, 2, 2]
    );
}

#[test]
fn nobody_occupies_the_key_of_another_and_no_reference_is_misled() {
    let mut food = stocked();
    let ship = |number, lots: &[&str], from| {
        let mut content = shipment(number, lots);
        content["from"] = json!(from);
        vec![create("shipment", content)]
    };
    assert_eq!(food.commit(SHOP, ship("S-1", &["L-1"], "Org02")), "ok");
    assert_eq!(food.commit(SHOP, vec![lot("L-1", 1), lot("L-3", 1), lot("a@b.example", 1)]), "ok");
    assert_eq!(food.commit(FARM, vec![lot("L-3", 2)]), "ok");
    assert_eq!(food.commit(FARM, ship("S-2", &["L-3", "L-1@Org02", "a@b.example"], "Org01")), "ok");
    let links = |food: &super::Food, name| food.get("shipment", name).links;
    let expected = ["L-1@Org02", "L-3@Org01", "a@b.example@Org02"].map(|name| id("lot", name));
    assert_eq!(links(&food, "2026/S-2@Org01"), expected);

    // A key alone that is new in a record means its own organisation's, whatever it linked before.
    assert_eq!(
        food.commit(
            FARM,
            vec![food.set("shipment", "2026/S-2@Org01", json!({"lines": {"lot": "L-1"}}))]
        ),
        "ok"
    );
    assert_eq!(links(&food, "2026/S-2@Org01"), [id("lot", "L-1@Org01")]);

    // A link stays what it was, though the organisation has its own lot by now, and the lot is
    // cancelled.
    assert_eq!(food.commit(FARM, vec![food.cancel("lot", "L-1@Org01")]), "ok");
    assert_eq!(
        food.commit(SHOP, vec![food.set("shipment", "2026/S-1@Org02", json!({"note": "late"}))]),
        "ok"
    );
    assert_eq!(links(&food, "2026/S-1@Org02"), [id("lot", "L-1@Org01")]);
    assert!(
        food.commit(FARM, ship("S-3", &["L-1"], "Org01"))
            .ends_with("names lot L-1, which is cancelled")
    );
    assert!(food.commit(FARM, vec![lot("L-1", 5)]).contains("it was cancelled"));
    assert_eq!(
        food.commit(FARM, vec![food.set("shipment", SHIPMENT, json!({"lines": [{"lot": "L-2"}]}))]),
        "ok"
    );
    assert_eq!(links(&food, SHIPMENT), [id("lot", "L-2@Org01")]);
}

#[test]
fn key_of_several_others_is_ambiguous() {
    let mut food = stocked();
    let find = |food: &super::Food| {
        let registry = &food.ledger.registry;
        let lot = crate::common::name("lot");
        let rules = registry.record_types[&lot].keyed.as_ref().unwrap();
        let table = RecordTable::at(&*food.ledger.state, Moment::LATEST);
        match table.find((&lot, rules), "L-1", &crate::common::name("Org03"), registry).unwrap() {
            Lookup::Found(id, _) => vec![id.name()],
            Lookup::Ambiguous(ids) => ids.iter().map(|id| id.name()).collect(),
            Lookup::Missing => vec![],
        }
    };
    assert_eq!(food.commit(SHOP, vec![lot("L-10", 1)]), "ok");
    assert_eq!(find(&food), ["L-1@Org01"]);
    assert_eq!(food.commit(SHOP, vec![lot("L-1", 1)]), "ok");
    assert_eq!(find(&food), ["L-1@Org01", "L-1@Org02"]);
    assert_eq!(food.commit(SHOP, vec![food.cancel("lot", "L-1@Org02")]), "ok");
    assert_eq!(find(&food), ["L-1@Org01"]);
}

#[test]
fn record_is_read_as_it_was_at_any_moment() {
    let mut food = stocked();
    let mut past = vec![(food.now(), None)];
    food.commit(FARM, vec![lot("L-9", 0)]);
    for kg in 1..=12 {
        past.push((food.now(), Some(food.get("lot", "L-9@Org01"))));
        let amendment = food.set("lot", "L-9@Org01", json!({"kg": kg}));
        // Sometimes there are two revisions in a block.
        let second = Edit {
            replaces: amendment.replaces.map(|n| n + 1),
            before: amendment.content.clone(),
            ..lot("L-9", 99)
        };
        let second = (kg % 4 == 0).then_some((FARM, vec![second]));
        assert!(
            food.block([(FARM, vec![amendment])].into_iter().chain(second).collect())
                .iter()
                .all(|one| one == "ok")
        );
    }
    assert_eq!(food.get("lot", "L-9@Org01").revision, 16);
    for (moment, then) in past {
        assert_eq!(food.at(moment, "lot", "L-9@Org01"), then);
        assert_eq!(
            food.at(Moment::after(moment.created.plus_millis(999)), "lot", "L-9@Org01"),
            then
        );
    }
}

#[test]
fn large_record_is_named_and_defended_without_being_read() {
    let mut food = stocked();
    let large =
        |kg| create("lot", json!({"number": "L-9", "kg": kg, "report": "x".repeat(30_000)}));
    let amendment = Edit { replaces: Some(1), before: large(1).content, ..large(2) };
    assert_eq!(food.block(vec![(FARM, vec![large(1)]), (FARM, vec![amendment])]), ["ok"; 2]);
    let moment = food.now();
    let second = food.get("lot", "L-9@Org01");
    assert_eq!(Some(&second.content), large(2).content.as_ref());
    let proof = food.prove(&[id("lot", "L-9@Org01")]);
    assert_eq!(proof.verify(&food.network.genesis).unwrap().revision.as_ref(), Some(&second));

    // In this state, reading a large revision is an error.
    let mut entries = state::Writes::new();
    let keep =
        |key, value: Vec<u8>| drop(entries.insert(key, (value.len() < 1_000).then_some(value)));
    state::for_each_with_prefix(&*food.ledger.state, u64::MAX, state::RECORDS.as_bytes(), keep)
        .unwrap();
    let stubs = Memory::of(state::update(&Empty, 0, &entries).unwrap().entries);
    let conflict = |edit| {
        let transaction = food.check(BOTH, Operation::Revise(vec![edit])).unwrap();
        transaction
            .conflict(&stubs, &food.ledger.registry, food.ledger.head.created)
            .map(|refusal| refusal.map(|refusal| refusal.kind()))
    };
    assert_eq!(conflict(create("shipment", shipment("S-2", &["L-9"]))), Ok(None));
    assert_eq!(conflict(lot("L-9", 1)), Ok(Some("record-exists")));
    let small = Edit { replaces: Some(2), before: lot("L-9", 1).content, ..lot("L-9", 3) };
    assert_eq!(conflict(small), Ok(Some("stale-revision")));
    assert!(conflict(food.cancel("lot", "L-9@Org01")).is_err());

    assert_eq!(
        food.commit(FARM, vec![food.set("lot", "L-9@Org01", json!({"report": "short"}))]),
        "ok"
    );
    assert_eq!(
        (food.at(moment, "lot", "L-9@Org01"), food.get("lot", "L-9@Org01").revision),
        (Some(second), 3)
    );
}

#[test]
fn failure_is_stored_as_data_from_rules_4_on_and_reads_the_same() {
    let versions = [RulesVersion::THIRD, RulesVersion::FOURTH, RulesVersion::LATEST];
    let [old, fourth, new] = versions.map(|rules| {
        let mut food = stocked_by(rules);
        let edits = vec![lot("L-3", 1), create("shipment", shipment("S (2): {x}", &["L-4"]))];
        let transaction = food.network.shared(&food.sign(FARM, Operation::Revise(edits)));
        let block = food.network.certified(&food.ledger.head, &[transaction], &[0, 1, 2, 3]);
        food.ledger.take(&food.network, &block).outcomes.remove(0)
    });
    let record = "shipment 2026/S (2): {x}@Org01";
    let message = "'lines.lot' names lot L-4, which does not exist";
    let stored = json!({
        "code": "target-missing",
        "field": "lines.lot",
        "index": "1",
        "record": record,
        "target": "lot L-4",
    });
    assert_eq!(json!(old)["reason"], format!("record 1 ({record}): {message}"));
    assert_eq!(json!(new)["reason"], stored.to_string());
    let expected = json!([{
        "code": "target-missing",
        "index": 1,
        "record": record,
        "field": "/lines/lot",
        "message": message,
        "values": {"field": "lines.lot", "target": "lot L-4"},
    }]);
    assert_eq!([json!(old.details()), json!(new.details())], [expected.clone(), expected]);
    assert_eq!(fourth, new);
    assert_eq!(new.readable(), old);
}

#[test]
fn many_edits_find_the_one_key_that_is_taken() {
    let mut food = stocked();
    let lots = |numbers: std::ops::Range<u32>| {
        (FARM, numbers.map(|at| lot(&format!("M-{at}"), 1)).collect::<Vec<_>>())
    };
    assert_eq!(food.block(vec![lots(150..151)]), ["ok"]);
    let outcomes = food.block(vec![lots(100..151), lots(150..200), lots(200..250), lots(249..299)]);
    assert_eq!(
        outcomes.iter().map(|it| it.contains("the key is taken")).collect::<Vec<_>>(),
        [true, true, false, true]
    );
}

#[test]
fn edit_budget_holds_back_a_sheet_but_no_other_author() {
    let food = stocked();
    let mut pool = Mempool::default();
    let now = food.ledger.head.created;
    for (at, by) in [FARM, FARM, FARM, SHOP].into_iter().enumerate() {
        let edits = (0..10).map(|row| lot(&format!("M-{at}-{row}"), 1)).collect();
        pool.insert(food.network.shared(&food.sign(by, Operation::Revise(edits))), now).unwrap();
    }
    let picked = [0, 29, 30, 40]
        .map(|edits| pool.pick(BlockBudget { fuel: 0, edits }, now, &food.ledger.registry).len());
    assert_eq!(picked, [2, 2, 3, 4]);
}
