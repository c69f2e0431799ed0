//! Mistakes in restatements: which are refused, and how the others are corrected.

use minidlt_protocol::{
    bookkeeping::{
        BookView,
        DifferenceKind::{Balances, Movements, Rules},
        Worksheet,
    },
    types::Hash,
};
use serde_json::json;

use super::{
    depot::{BUYER, Depot, KEEPER, READER, SELLER, org},
    lossy::LostContents,
    pay, payment, purge, says,
};
use crate::common::name;

const ALL: [usize; 4] = [SELLER, BUYER, READER, KEEPER];

/// These nodes have lost a payment of 30, and the extracts of these organisations.
fn lost_payment(status: &str, nodes: &[usize], extracts: &[usize]) -> (Depot, LostContents) {
    let mut depot = Depot::new();
    assert_eq!(depot.submit(SELLER, "payment", payment("A", 30, status)), "ok");
    let ids: Vec<_> =
        extracts.iter().map(|of| depot.last_extract(*of)).chain([depot.last_record().id]).collect();
    let lost = depot.lose(nodes, &ids);
    (depot, lost)
}

fn stating(sheet: &Worksheet, amount: &str, reserved: &str) -> Worksheet {
    let mut sheet = sheet.clone();
    let moves = json!([{
        "book": "cash",
        "asset": "EUR",
        "from": "Org01",
        "to": "Org02/client",
        "amount": amount,
        "reserved": reserved,
    }]);
    sheet.extracts[0].records[0].moves = serde_json::from_value(moves).unwrap();
    sheet
}

#[test]
fn second_side_must_match_the_first_even_while_a_third_is_lost() {
    let (mut depot, _) = lost_payment("paid", &ALL, &[SELLER, BUYER, KEEPER]);
    let empty = depot.worksheet("cash", SELLER);
    assert_eq!(depot.restate_reviewed(&stating(&depot.worksheet("cash", BUYER), "30", "0")), "ok");
    says(&depot.restate_reviewed(&empty), "do not match those of Org02");
    says(&depot.restate_reviewed(&stating(&empty, "31", "0")), "do not match those of Org02");
    for of in [SELLER, KEEPER] {
        assert_eq!(depot.restate_reviewed(&depot.worksheet("cash", of)), "ok");
    }
    assert_eq!(depot.has(READER, "Org01"), "70/0");
    assert_eq!(depot.differences("cash"), [None; 4]);
}

#[test]
fn node_with_the_original_knows_wrong_balances_until_they_are_corrected() {
    let (mut depot, lost) = lost_payment("paid", &ALL, &[SELLER, BUYER]);
    let sheet = depot.worksheet("cash", SELLER);
    let wrong = |depot: &Depot| {
        depot.books(SELLER, |books| {
            books.false_restatements(&name("cash")).unwrap().into_values().next()
        })
    };
    assert_eq!(depot.restate_reviewed(&stating(&sheet, "3", "0")), "ok");
    assert_eq!(wrong(&depot), None);
    depot.regain(SELLER, &lost);
    assert_eq!(wrong(&depot).unwrap().organisation, org(SELLER));
    assert_eq!(depot.restate_reviewed(&stating(&sheet, "30", "0")), "ok");
    assert_eq!(wrong(&depot), None);
}

#[test]
fn typo_is_refused_by_the_other_side_or_by_the_original() {
    let (mut depot, lost) = lost_payment("paid", &ALL, &[BUYER]);
    let sheet = depot.worksheet("cash", BUYER);
    says(&depot.restate_reviewed(&stating(&sheet, "300", "0")), "do not match those of Org01");
    let mut stranger = sheet.clone();
    stranger.extracts[0].records[0].moves[0].from = Some("Org09".into());
    says(&depot.restate_reviewed(&stranger), "does not hold its record");
    assert_eq!(depot.restate_reviewed(&sheet), "ok");
    says(&depot.restate_reviewed(&stating(&sheet, "3", "0")), "do not match those of Org01");
    depot.regain(KEEPER, &lost);
    says(&depot.restate_reviewed(&stating(&sheet, "300", "0")), "differ from the original");
}

#[test]
fn mistake_on_both_sides_is_corrected_first_where_it_gave_too_much() {
    let (mut depot, _) = lost_payment("paid", &ALL, &[SELLER, BUYER]);
    let [payer, payee] = [SELLER, BUYER].map(|of| depot.worksheet("cash", of));
    for sheet in [&payer, &payee] {
        assert_eq!(depot.restate_reviewed(&stating(sheet, "80", "0")), "ok");
    }
    says(&depot.restate_reviewed(&stating(&payer, "30", "0")), "first the side that got too much");
    assert_eq!(depot.restate_reviewed(&stating(&payee, "30", "0")), "ok");
    assert_eq!(depot.differences("cash")[READER], Some(Rules));
    assert_eq!(depot.restate_reviewed(&stating(&payer, "30", "0")), "ok");
    assert_eq!(
        ["Org01", "Org02/client"].map(|account| depot.has(READER, account)),
        ["70/0", "30/0"]
    );
    assert_eq!(depot.differences("cash"), [None; 4]);
}

#[test]
fn only_an_original_extract_of_the_same_accounts_and_readers_is_replaced() {
    let (mut depot, _) = lost_payment("paid", &ALL, &[SELLER]);
    let sheet = depot.worksheet("cash", SELLER);
    let others = [Hash::from_bytes([7; 32]), depot.last_record().id, depot.last_extract(BUYER)];
    assert_eq!(depot.restate(&sheet), "ok");
    for id in others.into_iter().chain([depot.last_extract(SELLER)]) {
        let mut wrong = sheet.clone();
        wrong.extracts[0].replaces = Some(id);
        says(&depot.restate(&wrong), "only an original extract");
    }
    let mut hidden = sheet;
    hidden.extracts[0].readers.clear();
    says(&depot.restate(&hidden), "only an original extract");
}

#[test]
fn corrected_restatement_hides_no_false_root() {
    let (mut depot, _) = lost_payment("paid", &[KEEPER], &[SELLER]);
    let sheet = depot.worksheet("cash", SELLER);
    assert_eq!(depot.restate(&stating(&sheet, "3", "0")), "ok");
    assert_eq!(depot.differences("cash")[SELLER], Some(Movements));
    let waiting = [pay(&mut depot, "B", 10)];
    let mut draft = depot.decide(&waiting);
    draft.decision.extracts[0].balances = waiting[0].id;
    depot.publish_decision(draft, &waiting);
    assert_eq!(depot.restate(&sheet), "ok");
    assert_eq!(depot.differences("cash"), [Some(Balances), None, Some(Balances), Some(Balances)]);

    depot.lose(&[READER], &[]);
    depot.books(READER, |books| {
        assert_eq!(books.skipped_roots(&name("cash"), &BookView::Whole).unwrap()[0].decisions, 2);
        assert_eq!(books.audit(&name("cash")).unwrap().checked, 1);
    });
}

#[test]
fn released_reservation_is_corrected_only_together_with_its_release() {
    let (mut depot, _) = lost_payment("held", &ALL, &[SELLER]);
    let record = depot.last_record();
    let sheet = depot.worksheet("cash", SELLER);
    assert_eq!(depot.restate_reviewed(&stating(&sheet, "0", "30")), "ok");
    assert_eq!(purge(&mut depot, &record), "ok");
    let mut release = Worksheet::new(name("cash"), org(SELLER));
    depot.books(KEEPER, |books| {
        books.add_release(&mut release, &record, &record.id).unwrap().unwrap()
    });
    says(&depot.restate_reviewed(&stating(&release, "0", "-20")), "prepare the release again");
    assert_eq!(depot.restate_reviewed(&release), "ok");

    let released = depot.last_extract(SELLER);
    let mut correction = stating(&sheet, "0", "20");
    says(&depot.restate_reviewed(&correction), &format!("correct extract {released}"));
    correction.extracts.extend(stating(&sheet, "0", "-20").extracts);
    correction.extracts[1].replaces = Some(released);
    assert_eq!(depot.restate_reviewed(&correction), "ok");
    assert_eq!(depot.has(SELLER, "Org01"), "100/0");
    assert_eq!(depot.differences("cash"), [None; 4]);
}
