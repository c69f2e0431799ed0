//! What release 0.4.0 added: private types, checks, books, hosted members, withdrawals and
//! revocations.

use std::fs;

use minidlt_integration::{Cluster, commands, program, released::expected, run, until};
use serde_json::Value;

use super::third::{minidlt, read, record, verifies};

const SHARE: &str = "US0378331005";

pub fn is_in(cluster: &Cluster) -> bool {
    cluster.network().join("questions").exists()
}

/// The values of an answer. `book show` and `record-type show` print theirs on several lines.
pub fn rows(answer: &str) -> Vec<Value> {
    serde_json::Deserializer::from_str(answer).into_iter().map(|row| row.expect("JSON")).collect()
}

/// Later releases may add fields to a row, but neither change nor remove one.
pub fn assert_same_rows(cluster: &Cluster, name: &str, answer: &str) {
    let recorded = rows(&expected(cluster, &format!("{name}.jsonl")));
    let today = rows(answer);
    assert_eq!(today.len(), recorded.len(), "{name}: {answer}");
    for (today, recorded) in today.iter().zip(&recorded) {
        for (field, value) in recorded.as_object().expect("a row") {
            assert_eq!(today.get(field), Some(value), "{field} in {name}: {today}");
        }
    }
}

/// Each member gets the `--json` answers that the release gave it.
pub fn gives_the_same_answers(cluster: &Cluster) {
    cluster.wait_agreed();
    for question in read(cluster, "questions").lines() {
        let (name, command) = question.split_once(' ').expect("a name and a command");
        assert_same_rows(cluster, name, &minidlt(cluster, command));
    }
}

/// The release's own mirror and a new one both have the recorded views.
pub fn has_the_same_views(cluster: &Cluster) {
    for copy in ["mirror.sqlite", "new.sqlite"] {
        for view in ["bill_private", "deal_private", "delivery", "lot"] {
            let select = format!("select * from {view} order by _key");
            let sql = [
                "sql",
                &select,
                "--copy",
                copy,
                "--private",
                "--format",
                "jsonl",
                "--as",
                "users/trader",
            ];
            let answer = run(program(&[]).args(sql).current_dir(cluster.network()));
            assert_same_rows(cluster, &format!("mirror.{view}"), &answer);
        }
    }
}

pub fn proves_offline(cluster: &Cluster) {
    for (file, words) in [
        ("stock.proof", "899.625"),
        ("cash.proof", "46742.55"),
        ("farm.proof", "Farm had 30 of"),
        ("bill.proof", "B-1"),
        ("bills.statement", "all 7 records and 3 amendments"),
    ] {
        let said = verifies(cluster, file);
        assert!(said.contains(words), "{file}: {said}");
    }
}

/// Under the newest rules, what was signed can be completed, and what was refused stays so.
pub fn continues(cluster: &Cluster) {
    gives_the_same_answers(cluster);
    commands::expect(cluster, "trader", "send network/withdrawn.json", 1, &["withdr"]);
    commands::expect(cluster, "revoked", "status", 1, &["revoked"]);
    bank_joins_a_bill(cluster);
    reservation_is_posted(cluster);
    deals_are_settled(cluster);
}

pub fn balance(cluster: &Cluster, user: &str, book: &str, account: &str) -> Value {
    let balances =
        rows(&minidlt(cluster, &format!("balance list {book} --json --as users/{user}")));
    balances.iter().find(|row| row["account"] == account).expect("the account is listed")["balance"]
        .clone()
}

fn bank_joins_a_bill(cluster: &Cluster) {
    let proposal = read(cluster, "waiting-private.id");
    minidlt(cluster, &format!("proposals sign {} --as users/admin-Org03", proposal.trim()));
    until("the bank has joined", || {
        record(cluster, "bill B-4 --as users/trader")["content"]["bank"] == "Org03"
    });
    commands::expect(
        cluster,
        "trader",
        "record set bill B-2 total=8",
        1,
        &["The total must be the sum of the lines"],
    );
}

fn reservation_is_posted(cluster: &Cluster) {
    let uncovered = "number,from,to,kg,status\nD-4,Org01,Org02,100,reserved\n";
    fs::write(cluster.directory.path().join("uncovered.csv"), uncovered).expect("written");
    commands::expect(cluster, "trader", "submit uncovered.csv --type delivery", 2, &["99.625"]);
    minidlt(cluster, "record set delivery D-2 status=delivered --as users/trader");
    assert_eq!(balance(cluster, "trader", "stock", "Org01"), "99.625");
    assert_eq!(balance(cluster, "trader", "stock", "Org03"), "800");
}

/// `T-2` was matched under the release's rules, and `T-3` only reported.
fn deals_are_settled(cluster: &Cluster) {
    minidlt(cluster, "submit matching.csv --type deal --wait --as users/admin-Org02");
    cluster.wait_agreed();
    minidlt(cluster, "record step deal settled --where status:eq:matched --as users/admin-Org03");
    cluster.wait_agreed();
    for user in ["trader", "admin-Org03"] {
        assert_eq!(balance(cluster, user, "shares", "Org01"), "889");
        assert_eq!(balance(cluster, user, "cash", "Org01"), "3021");
    }
    minidlt(
        cluster,
        &format!("balance proof shares --asset {SHARE} --out later.proof --as users/trader"),
    );
    assert!(verifies(cluster, "later.proof").contains("889"));
    commands::expect(cluster, "admin-Org04", "book check cash", 0, &["no difference"]);
}
