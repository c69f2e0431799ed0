//! What a lost record or extract stops, how a book goes on, and what a dishonest keeper can make of
//! that.

use std::sync::Arc;

use minidlt_protocol::{
    bookkeeping::{
        CONTENT_OVERHEAD_BYTES,
        DifferenceKind::{Balances, Movements, Rules},
        Extract, Worksheet,
    },
    books::latest,
    decision::balances_key,
    state::Writes,
    tagged::check_purge,
    types::{Hash, RulesVersion},
};
use serde_json::{Value, json};

use super::{
    depot::{BUYER, Depot, KEEPER, PEERS, READER, SELLER, org},
    lossy::LostContents,
    pay, payment, purge, says,
};
use crate::common::{ADMINS, identity, name};

const ALL: [usize; 4] = [SELLER, BUYER, READER, KEEPER];

fn deposit(id: &str, to: &str, amount: u64) -> Value {
    json!({"id": id, "to": to, "amount": amount})
}

/// The keeper has issued 7 to itself, and these nodes have lost that record and its extract.
fn without_own_extract(rules: RulesVersion, nodes: &[usize]) -> (Depot, LostContents) {
    let mut depot = Depot::with_rules(rules);
    assert_eq!(depot.submit(KEEPER, "deposit", deposit("OWN", "Org04", 7)), "ok");
    let lost = depot.lose(nodes, &[depot.last_record().id, depot.last_extract(KEEPER)]);
    (depot, lost)
}

fn with_own_issue(mut sheet: Worksheet, amount: &str) -> Worksheet {
    let moves =
        json!([{"book": "cash", "asset": "EUR", "to": "Org04", "amount": amount, "reserved": "0"}]);
    sheet.extracts[0].records[0].moves = serde_json::from_value(moves).unwrap();
    sheet
}

fn root(depot: &Depot, of: usize) -> Hash {
    latest(&*depot.food.ledger.state, balances_key(&name("cash"), &org(of)).as_bytes())
        .unwrap()
        .unwrap()
}

fn rows(depot: &Depot, at: usize) -> Writes {
    depot.nodes[at]
        .books
        .clone()
        .into_iter()
        .filter(|(key, _)| !key.starts_with(b"audit/~begun"))
        .collect()
}

#[test]
fn extracts_stand_in_for_a_lost_record_until_it_is_back() {
    let mut depot = Depot::new();
    depot.submit(SELLER, "payment", payment("A", 60, "paid"));
    let record = depot.last_record().id;
    let lost = depot.lose(&ALL, &[record]);
    says(&depot.submit(SELLER, "payment", payment("B", 41, "paid")), "refused it");
    assert_eq!(depot.submit(SELLER, "payment", payment("C", 40, "paid")), "ok");
    assert_eq!(depot.has(BUYER, "Org02/client"), "100/0");
    for at in ALL {
        assert_eq!(depot.unchecked(at), [[record]]);
        depot.regain(at, &lost);
        assert_eq!(depot.unchecked(at).len(), 0);
    }
    assert_eq!(depot.differences("cash"), [None; 4]);
}

#[test]
fn books_are_the_same_in_whatever_order_the_contents_come_back() {
    let mut depot = Depot::new();
    depot.submit(SELLER, "payment", payment("A", 60, "held"));
    depot.submit(BUYER, "deposit", deposit("E", "Org02", 5));
    depot.submit(SELLER, "payment", payment("A", 60, "paid"));
    for at in ALL {
        let whole = rows(&depot, at);
        for turn in 0..8 {
            let mut lost = depot.lose(
                &[at],
                &depot.nodes[at].contents.keys().map(|id| id.record).collect::<Vec<_>>(),
            );
            assert_ne!(depot.blocked(at), "");
            lost.sort_by_key(|(id, _)| id.root.as_bytes()[turn]);
            lost.chunks(1).for_each(|content| depot.regain(at, content));
            assert!(rows(&depot, at) == whole, "node {at}, turn {turn}");
        }
    }
}

#[test]
fn reset_empties_only_the_books_of_its_keeper_and_they_come_back_the_same() {
    let mut depot = Depot::new();
    let invoice = |to: &str| json!({"id": "I", "from": "Org01", "to": to});
    assert_eq!(depot.submit(SELLER, "invoice", invoice("Org02")), "ok");
    for account in ["Org01/a", "Org01/b", "Org01/c", "Org01/d"] {
        assert_eq!(depot.submit(SELLER, "deposit", deposit(account, account, 1)), "ok");
    }
    depot.submit(SELLER, "payment", payment("A", 60, "paid"));
    depot.lose(&ALL, &[depot.last_record().id, depot.last_extract(BUYER)]);
    for at in ALL {
        let before = rows(&depot, at);
        depot.reset(at, SELLER);
        assert!(rows(&depot, at) == before);
        depot.reset(at, KEEPER);
        assert_eq!([depot.has(at, "Org01"), depot.blocked(at)], ["0/0", ""]);
        depot.catch_up(at);
        let after = rows(&depot, at);
        assert!(
            before
                .iter()
                .all(|(key, row)| key.starts_with(b"asset/") || after.get(key) == Some(row))
        );
    }
}

#[test]
fn late_record_shows_what_the_extracts_hid() {
    let mut depot = Depot::new();
    let waiting = ["A", "B"].map(|id| pay(&mut depot, id, 10));
    let mut draft = depot.decide(&waiting[..1]);
    draft.decision.transactions.push(waiting[1].id);
    let late = depot.lose(&[READER], &[waiting[1].id]);
    depot.publish_decision(draft, &waiting);
    assert_eq!(depot.differences("cash")[READER], None);
    assert_eq!(depot.unchecked(READER), [[waiting[1].id]]);
    depot.regain(READER, &late);
    assert_eq!(depot.differences("cash")[READER], Some(Movements));
}

#[test]
fn lost_extract_of_a_party_blocks_only_that_party_and_is_restated_from_the_others() {
    for rules in [RulesVersion::FIFTH, RulesVersion::LATEST] {
        let mut depot = Depot::with_rules(rules);
        depot.submit(SELLER, "payment", payment("A", 60, "paid"));
        let ids = [depot.last_record().id, depot.last_extract(BUYER)];
        depot.submit(SELLER, "payment", payment("B", 1, "paid"));
        let lost = depot.lose(&ALL, &ids);
        assert_eq!(ALL.map(|at| depot.blocked(at)), ["", "Org02", "Org02", "Org02"]);
        assert_eq!(depot.submit(SELLER, "payment", payment("C", 1, "paid")), "blocked");
        assert_eq!(depot.submit(SELLER, "deposit", deposit("E", "Org01", 5)), "ok");
        assert_eq!(depot.has(READER, "Org01"), "44/0");

        let result = depot.restate(&depot.worksheet("cash", BUYER));
        assert_eq!(depot.has(BUYER, "Org02/client"), "61/0", "{result}");
        assert_eq!(depot.submit(SELLER, "payment", payment("F", 1, "paid")), "ok");
        ALL.into_iter().for_each(|at| depot.regain(at, &lost));
        assert_eq!([BUYER, READER, KEEPER].map(|at| depot.has(at, "Org02/client")), ["62/0"; 3]);
        assert_eq!(depot.differences("cash"), [None; 4]);
    }
}

#[test]
fn keeper_without_its_own_extract_marks_its_accounts_and_decides_for_others() {
    for rules in [RulesVersion::FIFTH, RulesVersion::LATEST] {
        let (mut depot, lost) = without_own_extract(rules, &[KEEPER]);
        let before = root(&depot, KEEPER);
        // Books of release 0.4.0 have none of these rows.
        depot.nodes[READER].books.retain(|key, _| !key.starts_with(b"audit/~"));
        assert_eq!(depot.submit(SELLER, "payment", payment("A", 60, "paid")), "ok");
        assert_eq!(root(&depot, KEEPER), before);
        // A marked extract is empty, so nobody needs it.
        depot.lose(&[KEEPER], &[depot.last_record().id, depot.last_extract(KEEPER)]);
        says(&depot.submit(SELLER, "payment", payment("B", 60, "paid")), "refused it");
        assert_eq!(depot.submit(SELLER, "deposit", deposit("E", "Org01", 5)), "blocked");
        let fee = json!({"id": "C", "from": "Org01", "to": "Org04", "amount": 1, "status": "paid"});
        assert_eq!(depot.submit(SELLER, "payment", fee), "blocked");
        depot.regain(KEEPER, &lost);
        assert_eq!(depot.submit(SELLER, "deposit", deposit("F", "Org01", 5)), "ok");
        assert_eq!([KEEPER, READER].map(|at| depot.has(at, "")), ["112/0"; 2]);
        assert_eq!(depot.differences("cash"), [None; 4]);
    }
}

#[test]
fn payment_waits_for_funds_that_are_only_late() {
    let mut depot = Depot::new();
    depot.submit(BUYER, "deposit", deposit("E", "Org02", 5));
    let late = depot.lose(&[KEEPER], &[depot.last_record().id, depot.last_extract(BUYER)]);
    let paid = |from, to, amount| {
        json!({
            "id": from,
            "from": from,
            "to": to,
            "amount": amount,
            "status": "paid",
        })
    };
    let waiting = [
        depot.waiting(BUYER, "payment", paid("Org02", "Org01", 5)),
        depot.waiting(SELLER, "payment", paid("Org01", "Org04", 105)),
    ];
    let author = identity(PEERS[KEEPER].0);
    let now = depot.food.ledger.head.created;
    let round = depot.books(KEEPER, |books| {
        books.decide(&author, waiting.iter().map(|shared| &***shared), now).unwrap()
    });
    assert_eq!(round.lacking.len(), 2);
    depot.regain(KEEPER, &late);
    assert_eq!(depot.publish_decision(depot.decide(&waiting), &waiting), "ok");
}

#[test]
fn mark_hides_no_movement() {
    for (rules, of, expected) in [
        (RulesVersion::LATEST, SELLER, [Some(Balances), None, Some(Balances), Some(Balances)]),
        (RulesVersion::LATEST, KEEPER, [None; 4]),
        (RulesVersion::FIFTH, SELLER, [Some(Balances), None, Some(Balances), Some(Balances)]),
        (RulesVersion::FIFTH, KEEPER, [None; 4]),
        (RulesVersion::FOURTH, KEEPER, [None, None, Some(Balances), Some(Balances)]),
    ] {
        let mut depot = Depot::with_rules(rules);
        let waiting = [pay(&mut depot, "A", 10)];
        let mut draft = depot.decide(&waiting);
        let marked =
            draft.decision.extracts.iter_mut().find(|extract| extract.organisation == org(of));
        marked.unwrap().balances = root(&depot, of);
        depot.publish_decision(draft, &waiting);
        assert_eq!(depot.differences("cash"), expected);
        assert_eq!(depot.has(SELLER, "Org01"), "90/0");
        if of == SELLER {
            let late = depot.lose(&[SELLER, READER], &[waiting[0].id, depot.last_extract(SELLER)]);
            assert_eq!(
                depot.differences("cash")[..KEEPER],
                [None, None, Some(Rules)],
                "the sums show it"
            );
            depot.regain(SELLER, &late);
            assert_eq!(depot.differences("cash")[SELLER], Some(Balances));
        }
    }
}

#[test]
fn restatement_needs_the_keeper_the_issuer_and_the_owner() {
    let mut depot = Depot::new();
    depot.lose(&ALL, &[depot.last_record().id, depot.last_extract(SELLER)]);
    let cash = Arc::make_mut(&mut depot.food.ledger.registry).books.get_mut(&name("cash")).unwrap();
    cash.issue = serde_json::from_value(json!({"organisation": "Org02", "role": "admin"})).unwrap();
    let sheet = depot.worksheet("cash", SELLER);
    let all = [ADMINS[KEEPER], PEERS[KEEPER], ADMINS[BUYER], ADMINS[SELLER]];
    for (absent, reason) in
        ["only an admin of the keeper", "Org04", "admin of Org02", "admin of Org01"]
            .iter()
            .enumerate()
    {
        says(&depot.restate_by(&sheet, &[&all[..absent], &all[absent + 1..]].concat()), reason);
    }
    says(
        &depot.restate_by(&sheet, &[all[3], all[0], all[1], all[2]]),
        "only an admin of the keeper",
    );

    let waiting = [depot.waiting(BUYER, "deposit", deposit("E", "Org02", 1))];
    let under_way = depot.signed(PEERS[KEEPER], &depot.decide(&waiting).decision);
    assert_eq!(depot.restate_by(&sheet, &all), "ok");
    says(&depot.judged(&[under_way, waiting[0].clone()]), "does not follow");
    assert_eq!(depot.has(SELLER, "Org01"), "100/0");
}

#[test]
fn whoever_has_or_gets_the_lost_extract_finds_a_false_restatement_until_it_is_corrected() {
    let (mut depot, lost) = without_own_extract(RulesVersion::LATEST, &[KEEPER]);
    let sheet = depot.worksheet("cash", KEEPER);
    assert_eq!(depot.restate(&with_own_issue(sheet.clone(), "7000")), "ok");
    assert_eq!(depot.differences("cash"), [None, None, Some(Movements), None]);
    assert_eq!(depot.submit(SELLER, "deposit", deposit("E", "Org01", 5)), "ok");
    let extract: Vec<_> =
        lost.into_iter().filter(|(_, content)| Extract::of(content).is_some()).collect();
    depot.regain(KEEPER, &extract);
    assert_eq!(depot.differences("cash")[KEEPER], Some(Movements));

    assert_eq!(depot.restate_reviewed(&with_own_issue(sheet, "7")), "ok");
    assert_eq!(depot.submit(SELLER, "deposit", deposit("F", "Org01", 5)), "ok");
    assert_eq!([KEEPER, READER].map(|at| depot.has(at, "")), ["117/0"; 2]);
    assert_eq!(depot.differences("cash"), [None; 4]);
}

#[test]
fn false_restatement_is_found_without_the_original() {
    for (forgery, kind) in [("amount", Rules), ("reserved", Rules), ("record", Movements)] {
        let mut depot = Depot::new();
        depot.submit(SELLER, "payment", payment("A", 60, "paid"));
        depot.lose(&ALL, &[depot.last_record().id, depot.last_extract(SELLER)]);
        let mut sheet = depot.worksheet("cash", SELLER);
        let extract = &mut sheet.extracts[0];
        match forgery {
            "amount" => extract.records[0].moves[0].amount = "1".parse().unwrap(),
            "reserved" => extract.records[0].moves[0].reserved = "-500".parse().unwrap(),
            _ => extract.records[0].id = Hash::ZERO,
        }
        assert_eq!(depot.restate(&sheet), "ok");
        let found = depot
            .books(READER, |books| books.audit(&name("cash")).unwrap().difference)
            .expect(forgery);
        assert_eq!((found.kind, found.decision), (kind, depot.decisions[2].0.id), "{forgery}");
        assert_eq!(depot.has(BUYER, "Org02/client"), "60/0");
    }
}

#[test]
fn restatement_erases_no_finding() {
    let mut depot = Depot::new();
    let waiting = [pay(&mut depot, "A", 10)];
    let mut draft = depot.decide(&waiting);
    draft.decision.extracts[2].balances = waiting[0].id;
    depot.publish_decision(draft, &waiting);
    depot.lose(&[KEEPER], &[waiting[0].id, depot.last_extract(KEEPER)]);
    assert_eq!(depot.restate(&depot.worksheet("cash", KEEPER)), "ok");
    assert_eq!(depot.differences("cash")[READER], Some(Balances));
}

#[test]
fn restated_asset_is_still_issued_only_once() {
    let mut depot = Depot::new();
    let invoice = |id: &str, to: &str| json!({"id": id, "from": "Org01", "to": to});
    depot.submit(SELLER, "invoice", invoice("I", "Org02"));
    let first = depot.last_record();
    assert_eq!(purge(&mut depot, &first), "ok");
    depot.lose(&ALL, &[first.id, depot.last_extract(KEEPER)]);
    assert_eq!(depot.submit(SELLER, "invoice", invoice("J", "Org03")), "blocked");
    assert_eq!(depot.restate_reviewed(&depot.worksheet("claims", KEEPER)), "ok");
    says(&depot.submit(SELLER, "invoice", invoice("I", "Org03")), "refused it");
    assert_eq!(depot.submit(SELLER, "invoice", invoice("K", "Org03")), "ok");
    assert_eq!(depot.differences("claims"), [None; 4]);
}

#[test]
fn reservation_of_a_lost_record_is_released_once_and_exactly() {
    for (stated, found) in [("-30", None), ("-35", Some(Movements))] {
        let mut depot = Depot::new();
        let [other, first, last] = [("B", 5), ("A", 20), ("A", 30)].map(|(id, amount)| {
            assert_eq!(depot.submit(SELLER, "payment", payment(id, amount, "held")), "ok");
            depot.last_record()
        });
        depot.lose(&ALL, &[first.id, last.id]);
        let ledger = &depot.food.ledger;
        let checked =
            check_purge(&last.private_records()[0], None, &*ledger.state, &ledger.registry);
        assert!(checked.unwrap().is_ok());
        assert_eq!(purge(&mut depot, &last), "ok");
        let mut sheet = Worksheet::new(name("cash"), org(SELLER));
        depot.books(KEEPER, |books| {
            books.add_release(&mut sheet, &last, &last.id).unwrap().unwrap()
        });
        assert_eq!(sheet.extracts[0].records[0].moves[0].reserved.to_string(), "-30");
        sheet.extracts[0].records[0].moves[0].reserved = stated.parse().unwrap();
        for (record, result) in [
            (&other, "of a purged record"),
            (&first, "last revision"),
            (&last, "ok"),
            (&last, "already"),
        ] {
            sheet.extracts[0].records[0].id = record.id;
            says(&depot.restate(&sheet), result);
        }
        assert_eq!([SELLER, READER, KEEPER].map(|at| depot.has(at, "Org01")), ["100/5"; 3]);
        let release = depot.last_extract(SELLER);
        assert_eq!(depot.submit(SELLER, "payment", payment("C", 95, "paid")), "ok");
        assert_eq!(depot.differences("cash"), [found, None, found, found]);

        depot.lose(&ALL, &[release]);
        assert_eq!(depot.restate_reviewed(&depot.worksheet("cash", SELLER)), "ok");
        assert_eq!(depot.has(SELLER, "Org01"), "5/5");
    }
}

#[test]
fn extracts_count_against_those_who_caused_them_also_without_the_records() {
    let mut depot = Depot::new();
    let waiting =
        [pay(&mut depot, "A", 1), depot.waiting(BUYER, "deposit", deposit("E", "Org02", 5))];
    depot.settle(&waiting);
    let charges =
        |depot: &Depot| ALL.map(|of| depot.books(KEEPER, |books| books.charge(&org(of)).unwrap()));
    let extracts =
        depot.nodes[KEEPER].contents.values().filter(|content| Extract::of(content).is_some());
    let stored: i64 =
        extracts.map(|content| content.size() as i64 + CONTENT_OVERHEAD_BYTES as i64).sum();
    let before @ [seller, buyer, ..] = charges(&depot);
    assert!(seller > buyer && buyer > 0, "{before:?}");
    assert_eq!(before, [seller, stored - seller, 0, -stored]);
    depot.lose(&[KEEPER], &waiting.map(|transaction| transaction.id));
    assert_eq!(charges(&depot), before);
}
