//! What release 0.5.0 added: versions of types, authorities, value dates, e-invoices, applications,
//! mail and printable proofs.

use std::{fs, process::Command};

use minidlt_integration::{Cluster, Foreground, commands, program, released::expected, run, until};
use serde_json::Value;

use super::{
    fourth::{assert_same_rows, balance, rows},
    third::{minidlt, read, record, verifies},
};

/// One of the two books with the same history.
struct Book {
    name: &'static str,
    /// The type of its charges.
    charge: &'static str,
    /// The user who settles them.
    authority: &'static str,
}

const BOOKS: [Book; 2] = [
    Book { name: "pool", charge: "pool-charge", authority: "trader" },
    Book { name: "clearing", charge: "charge", authority: "admin-Org03" },
];

pub fn is_in(cluster: &Cluster) -> bool {
    cluster.network().join("kept.id").exists()
}

pub fn proves_offline(cluster: &Cluster) {
    for (file, words) in [
        ("pool.html", "Org02 had -738.39"),
        ("clearing.html", "Org02 had -738.39"),
        ("charge.html", "revision 2 of pool-charge C-10"),
        ("e-invoice.html", "R-1001"),
        ("lots.html", "470.5"),
        ("pool-closed.proof", "final: closed through 2026-11-30"),
        ("clearing-closed.proof", "final: closed through 2026-11-30"),
        ("pool-limit.proof", "limit of 4,000"),
        ("clearing-limit.proof", "limit of 4,000"),
        ("pool-freeze.proof", "Farm was frozen"),
        ("clearing-freeze.proof", "Farm was frozen"),
    ] {
        let said = verifies(cluster, file);
        assert!(said.contains(words), "{file}: {said}");
    }
}

/// The release's own mirrors and new ones both give the recorded answers.
pub fn has_the_same_views(cluster: &Cluster) {
    let sql = |query: &str, copy: &str, user: &str| {
        let words = ["sql", query, "--copy", copy, "--private", "--format", "jsonl", "--as", user];
        run(program(&[]).args(words).current_dir(cluster.network()))
    };
    for copy in ["mirror.sqlite", "new.sqlite"] {
        for view in ["e_invoice_private", "pool_charge", "pool_notice"] {
            let answer = sql(&format!("select * from {view} order by _key"), copy, "users/trader");
            assert_same_rows(cluster, &format!("mirror.{view}"), &answer);
        }
    }
    for copy in ["keeper.sqlite", "new-keeper.sqlite"] {
        for name in ["balances", "books", "controls", "movements"] {
            let answer = sql(&read(cluster, &format!("{name}.sql")), copy, "users/admin-Org03");
            assert_same_rows(cluster, &format!("sql.{name}"), &answer);
        }
    }
}

/// Under the newest rules, each open record keeps the terms under which it was signed.
pub fn continues(cluster: &Cluster) {
    for book in &BOOKS {
        charges_are_settled_by_their_own_versions(cluster, book);
    }
    commands::expect(cluster, "admin-Org03", "book check clearing", 0, &["no difference"]);
    waiting_application_is_approved(cluster);
    e_invoice_has_its_original(cluster);
    e_invoices_are_unchanged_when_loaded_again(cluster);
    subscriptions_are_kept(cluster);
    webhooks_resume_where_they_stopped(cluster);
}

fn charges_are_settled_by_their_own_versions(cluster: &Cluster, book: &Book) {
    let Book { name, charge, authority } = book;
    let set =
        |user, key, status| format!("record set {charge} {key} status={status} --as users/{user}");
    let fees = || balance(cluster, authority, name, "Org03/fees");

    // It was approved before its day was closed, so it can still be settled. That day's balances
    // stay.
    minidlt(cluster, &set(authority, "C-7@Org02", "settled"));
    let november =
        format!("balance list {name} --value-date 2026-11-30 --json --as users/admin-Org03");
    cluster.wait_agreed();
    assert_same_rows(cluster, &format!("{name}-november"), &minidlt(cluster, &november));

    // Version 0 has no fee.
    minidlt(cluster, &set(&"admin-Org04", "C-8@Org02", "approved"));
    cluster.wait_agreed();
    minidlt(cluster, &set(authority, "C-8@Org02", "settled"));
    assert_eq!(fees(), "0.05", "{name}");

    minidlt(cluster, &set(authority, "C-10@Org02", "settled"));
    assert_eq!(fees(), "1.05", "{name}");
}

fn waiting_application_is_approved(cluster: &Cluster) {
    let proposal = read(cluster, "waiting-app.id");
    minidlt(cluster, &format!("proposals sign {} --as users/admin-Org03", proposal.trim()));
    until("the new book is there", || {
        commands::minidlt(cluster, "trader", &["book", "show", "points"]).0 == 0
    });
    commands::expect(cluster, "trader", "record-type show charge --version 2", 0, &["0.02"]);
}

fn e_invoice_has_its_original(cluster: &Cluster) {
    let history = rows(&minidlt(
        cluster,
        "record history e-invoice Org02/invoice/R-1001 --json --as users/trader",
    ));
    let first = history.iter().find(|row| row["revision"] == 1).expect("the first revision");
    let id = first["private_id"].as_str().expect("an id");
    minidlt(cluster, &format!("private show {id} --save originals --as users/trader"));
    assert_eq!(read(cluster, "originals/original.xml"), read(cluster, "invoice.xml"));
    assert_eq!(
        record(cluster, "e-invoice Org02/invoice/R-1001 --as users/trader")["content"]["status"],
        "approved"
    );
}

fn e_invoices_are_unchanged_when_loaded_again(cluster: &Cluster) {
    let load = "submit invoice.xml credit-note.xml --type e-invoice --parties members.csv";
    let said = minidlt(cluster, &format!("{load} --as users/admin-Org02"));
    assert!(said.contains("2 unchanged"), "{said}");
}

fn subscriptions_are_kept(cluster: &Cluster) {
    let subscription = cluster.get(0, "/v1/inbox/mail");
    assert_eq!(subscription["address"], "admin@example.com", "{subscription}");
}

/// The sender repeats none of the release's events, and begins with the first that it missed.
fn webhooks_resume_where_they_stopped(cluster: &Cluster) {
    let mut receiver = Command::new("python3");
    receiver.args(["receiver.py", "events.jsonl", "mail.txt"]).current_dir(cluster.network());
    let _receiver = Foreground::start(receiver);
    let mut sender = program(&[]);
    sender
        .args(["deliver", "--config", "hooks.yaml", "--as", "users/admin-Org02"])
        .current_dir(cluster.network());
    let _sender = Foreground::start(sender);

    let events = || fs::read_to_string(cluster.network().join("events.jsonl")).unwrap_or_default();
    until("an event has arrived", || events().contains('\n'));
    let first: Value =
        serde_json::from_str(events().lines().next().expect("a line")).expect("JSON");
    let released = rows(&expected(cluster, "events.jsonl"));
    let last = released.last().expect("the release sent some");
    assert!(first["sequence"].as_str() > last["sequence"].as_str(), "{first}");
    let missed = if super::sixth::is_in(cluster) { "intake" } else { "C-12" };
    assert!(first.to_string().contains(missed), "{first}");
}
