//! Proofs by value date, and of limits and freezes. Also makes `protocol/tests/value-dates.json`.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_proofs::proven::ProvenEntry;
use minidlt_protocol::{
    books::Control,
    keyed::Moment,
    statement::{BalanceProof, BalanceSpan, DatedProof, Line, Neighbour, Part, Verifier, Writer},
    tally::PostingLog as _,
    types::{Height, RulesVersion},
};
use serde_json::json;

use super::{
    books::{Books, file},
    november::{RECEIPTS, closing, closing_november, commit, day, december, december_under},
    pages::{end_of, listed, statement},
    vectors::{assert_approved, with},
};
use crate::common::name;

fn span(account: &str, since: Option<&str>) -> BalanceSpan {
    let since = since.map(|since| day(since).start());
    BalanceSpan {
        book: name("clearing"),
        account: account.into(),
        asset: "EUR".into(),
        since,
        at: None,
    }
}

fn prove(books: &Books, account: &str, since: Option<&str>, through: &str) -> Vec<Part> {
    let mut writer = Writer::balance_on(books, span(account, since), Some(day(through))).unwrap();
    // The first piece must finish what this begins.
    writer.prepare(books, 1).unwrap();
    books.parts(writer)
}

fn prove_control(books: &Books, account: &str, control: Control) -> Vec<Part> {
    let span =
        BalanceSpan { asset: control.memo_asset("EUR"), ..span(account, Some("1970-01-01")) };
    books.parts(Writer::balance(books, span).unwrap())
}

/// The opening balance, that after each line, and the closing balance.
fn proven_balances(books: &Books, parts: &[Part]) -> Vec<String> {
    let mut verifier = Verifier::new(books.genesis().clone());
    let mut lines = Vec::new();
    verifier
        .read_lines(&file(parts), |line: Line| lines.push(json!(line)["after"].take()))
        .unwrap();
    let summary = json!(verifier.finish().unwrap());
    let all = [&summary["opening"]].into_iter().chain(&lines).chain([&summary["closing"]]);
    all.map(|balance| balance["balance"].as_str().unwrap().to_owned()).collect()
}

fn says(books: &Books, parts: &[Part]) -> String {
    books.verify(parts).map_or_else(|error| error.to_string(), |(summary, _)| summary.to_string())
}

fn proof(parts: &mut [Part]) -> &mut BalanceProof {
    let Part::Balance(proof) = &mut parts[1] else { panic!() };
    proof
}

fn dated(parts: &mut [Part]) -> &mut DatedProof {
    proof(parts).dated.as_mut().unwrap()
}

#[test]
fn lists_statements_and_proofs_agree_with_the_records_for_every_period() {
    let books = december();
    let days = [
        "1970-01-01",
        "2023-11-20",
        "2023-11-29",
        "2023-11-30",
        "2023-12-01",
        "2023-12-02",
        "2024-01-01",
    ];
    for through in days {
        let counted = RECEIPTS.iter().filter(|(_, date)| *date <= through);
        let sum: i64 = counted.clone().map(|(amount, _)| amount).sum();
        let rows = listed(&books, Moment::LATEST, |list| {
            list.value_date = Some(end_of(&books, through));
            list.includes_zero = true;
        });
        assert_eq!(
            rows,
            [format!("Org01 EUR {0}/{0}", -sum), format!("Org02 EUR {sum}/{sum}")],
            "{through}"
        );
        assert_eq!(
            proven_balances(&books, &prove(&books, "Org02", None, through)),
            vec![sum.to_string(); 2]
        );

        for since in days.into_iter().filter(|since| *since <= through) {
            let (earlier, lines): (Vec<_>, Vec<_>) =
                counted.clone().copied().partition(|(_, date)| *date < since);
            let mut received = vec![earlier.iter().map(|(amount, _)| amount).sum::<i64>()];
            for (amount, _) in lines {
                received.push(received.last().unwrap() + amount);
            }
            received.push(sum);
            // Org01 also has a reservation, which is no line.
            let paid: Vec<_> = received.iter().map(|balance| (-balance).to_string()).collect();
            assert_eq!(statement(&books, "Org01", since, through), paid, "{since} {through}");
            assert_eq!(
                proven_balances(&books, &prove(&books, "Org01", Some(since), through)),
                paid
            );
        }
    }
}

#[test]
fn day_is_final_once_its_closing_is_certified_and_its_proof_ends_there() {
    let mut books = closing_november(RulesVersion::LATEST);
    let november = |books: &Books| prove(books, "Org01", None, "2023-11-30");
    let open = says(&books, &november(&books));
    assert!(
        open.starts_with(
            "Org01 had -1,069 of EUR in book clearing by value date 2023-11-30 (not final)"
        ),
        "{open}"
    );
    commit(&mut books, "2023-12-03", vec![]);
    let closed = "of EUR in book clearing by value date 2023-11-30 (final: closed through \
                  2023-11-30 in block 8)";
    assert_eq!(says(&books, &november(&books)), format!("Org01 had -1,133 {closed}"));
    assert_eq!(
        says(&books, &prove(&books, "Org03", None, "2023-11-30")),
        format!("Org03 had 0 {closed}")
    );

    let mut later = december();
    commit(&mut later, "2024-01-02", vec![closing("clearing", "2023-12-31")]);
    commit(&mut later, "2024-01-02", vec![]);
    assert_eq!(says(&later, &november(&later)), format!("Org01 had -1,133 {closed}"));
    assert_eq!(november(&later)[2..], november(&books)[2..]);
}

#[test]
fn open_day_cannot_be_passed_off_as_final() {
    let books = december();
    let entry =
        |key| ProvenEntry::of(&books, books.food.ledger.head.certified_version, key).unwrap();
    let open = prove(&books, "Org02", None, "2023-12-01");
    let renamed = ProvenEntry {
        key: "closing/clearing/2023-12-01".into(),
        ..entry("closing/other/2023-12-01")
    };
    for (closing, reason) in [
        (entry("closing/clearing/2023-11-30"), "that of an earlier day"),
        (entry("closing/clearing/2023-12-01"), "no such closing"),
        (entry("closing/other/2023-12-01"), "that of another"),
        (renamed, "does not lead"),
    ] {
        let said = says(&books, &with(&open, |parts| dated(parts).closing = Some(closing.clone())));
        assert!(said.contains(reason), "{said}");
    }
    let closed = prove(&books, "Org02", None, "2023-11-30");
    assert_eq!(
        says(&books, &with(&closed, |parts| dated(parts).closing = None)),
        "it lacks the closing of its day"
    );
}

#[test]
fn proof_by_value_date_cannot_leave_out_or_change_a_movement() {
    let books = december();
    let id = span("Org02", None).id();
    let count = id.frontier(&books, Height::new(u64::MAX)).unwrap().count();
    let neighbour = |number, from, to| {
        Some(Neighbour {
            number,
            posting: id.posting(&books, number).unwrap(),
            beyond: id.roots(&books, from, to).unwrap(),
        })
    };
    // In these, all hashes and sums are right. Posting 2 is dated in December, and 5 is in the
    // block of the closing.
    let honest = prove(&books, "Org02", None, "2023-11-30");
    let begins_late = with(&honest, |parts| {
        parts.remove(2);
        proof(parts).previous = neighbour(2, 0, 2);
        dated(parts).opening = 1_135_i64.into();
    });
    let ends_early = with(&honest, |parts| {
        parts.remove(parts.len() - 2);
        proof(parts).next = neighbour(5, 6, count);
        dated(parts).opening = 1_069_i64.into();
    });
    let open_ends_early = with(&prove(&books, "Org02", None, "2023-12-01"), |parts| {
        parts.remove(parts.len() - 2);
        proof(parts).next = neighbour(count - 1, count, count);
    });
    for forged in [begins_late, ends_early, open_ends_early] {
        assert_eq!(says(&books, &forged), "its postings are those of another time");
    }

    let changes: [fn(&mut Vec<Part>); 6] = [
        |parts| dated(parts).opening = 1_i64.into(),
        |parts| dated(parts).value_date = day("2023-11-29"),
        |parts| proof(parts).dated = None,
        |parts| proof(parts).span.since = Some(day("2023-11-01").start()),
        |parts| proof(parts).span.at = Some(day("2023-12-03").start()),
        |parts| {
            let Part::Movements { movements, .. } = &mut parts[2] else { panic!() };
            movements[0].date = Some(day("2023-12-02"));
        },
    ];
    for parts in [honest, prove(&books, "Org02", Some("2023-11-30"), "2023-11-30")] {
        for (number, change) in changes.iter().enumerate() {
            assert!(books.verify(&with(&parts, change)).is_err(), "change {number}");
        }
        for at in 0..parts.len() {
            assert!(
                books.verify(&with(&parts, |parts| drop(parts.remove(at)))).is_err(),
                "without {at}"
            );
        }
    }
}

#[test]
fn proof_of_a_control_cannot_be_taken_for_that_of_a_balance() {
    let books = december();
    for (account, control, asset, claim) in [
        ("Org01", Control::Limit, "EUR", "Org01 had a credit limit of 5,000 of EUR in"),
        ("Org02", Control::Limit, "EUR", "Org02 had a credit limit of 0 of EUR in"),
        ("Org01", Control::Freeze, "", "Org01 was not frozen in"),
        ("Org02", Control::Freeze, "", "Org02 was frozen in"),
        ("Org02/desk", Control::Freeze, "", "Org02/desk had no freeze of its own in"),
    ] {
        let (summary, _) = books.verify(&prove_control(&books, account, control)).unwrap();
        assert!(summary.to_string().starts_with(claim), "{summary}");
        let shown = json!(summary);
        assert_eq!(json!([shown["asset"], shown["control"]]), json!([asset, control]));
    }
    let limit = prove_control(&books, "Org01", Control::Limit);
    assert!(books.verify(&with(&limit, |parts| proof(parts).span.asset = "EUR".into())).is_err());
}

#[test]
fn proofs_by_value_date_equal_the_shared_vectors() {
    let books = december_under(RulesVersion::FIFTH);
    let encoded = |parts: &[Part]| STANDARD.encode(file(parts));
    let closed = prove(&books, "Org02", Some("2023-11-30"), "2023-11-30");
    let files = json!({
        "final": encoded(&closed),
        "forged": encoded(&with(&closed, |parts| dated(parts).value_date = day("2023-12-01"))),
        "freeze": encoded(&prove_control(&books, "Org02", Control::Freeze)),
        "limit": encoded(&prove_control(&books, "Org01", Control::Limit)),
        "open": encoded(&prove(&books, "Org02", None, "2023-12-01")),
    });
    let genesis = json!(books.genesis()).to_string();
    assert_approved(
        "value-dates.json",
        &format!("{:#}\n", json!({"files": files, "genesis": genesis})),
    );
}
