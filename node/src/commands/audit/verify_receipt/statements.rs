//! Checks statements, lists their records, and tells whether their periods fit.

use std::{
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use minidlt_client::{proofs::statements, time::rfc3339};
use minidlt_protocol::{
    books::{Control, Movement},
    genesis::Genesis,
    statement::{AccountMovement, Action, BalanceSummary, Entry, Line, Record, Subject, Summary},
};
use serde_json::json;

use super::{Flaw, documents::Documents};
use crate::{lines::document, say};

pub fn verify(file: &Path, genesis: &Genesis, documents: &mut Documents) -> Result<Summary, Flaw> {
    let compare = |entry: Entry| {
        entry.documents.iter().for_each(|one| documents.compare(one, entry.transaction))
    };
    Ok(statements::verify(file, genesis, compare)?)
}

/// Prints a line for each record of a verified statement. The file is read and verified again,
/// because its records may be too many to keep in memory from the first pass.
pub fn show(file: &Path, genesis: &Genesis, summary: &Summary) -> Result<io::Result<()>, Flaw> {
    let mut out = say::out();
    let mut printed = writeln!(out, "    network {}", summary.network);

    let balance =
        if let Subject::Balance(balance) = &summary.subject { Some(&**balance) } else { None };
    let again = statements::verify_lines(file, genesis, |line| {
        if printed.is_ok() {
            printed = match &line {
                Line::Entry(entry) => lines(entry).try_for_each(|line| writeln!(out, "    {line}")),
                Line::Movement(movement) => {
                    writeln!(out, "    {}", movement_line(movement, balance))
                }
            };
        }
    });

    let changed = || Flaw::Bad(format!("{}: it has changed while it was read", file.display()));
    again.is_ok_and(|again| again == *summary).then_some(printed).ok_or_else(changed)
}

/// Describes one movement of an account, with the totals after it.
fn movement_line(
    AccountMovement { movement, created, after, fields, .. }: &AccountMovement,
    summary: Option<&BalanceSummary>,
) -> String {
    let Movement {
        record_type,
        key,
        owner,
        revision,
        transaction,
        counterparty,
        amount,
        reserved,
        ..
    } = movement;
    let time = rfc3339(*created);
    let owner = owner.as_ref().map(|owner| format!("@{owner}")).unwrap_or_default();
    let other = counterparty.as_ref().map(|other| format!(", with {other}")).unwrap_or_default();

    let mut change = format!("{amount:+} = {}", after.balance);
    match summary.and_then(|it| it.control) {
        Some(Control::Limit) => change.insert_str(0, "credit limit "),
        Some(_) => change.insert_str(0, "freezes "),
        None if summary.and_then(|it| it.dated).is_some() => {}
        None => change += &format!(", reserved {reserved:+} = {}", after.reserved),
    }
    change.extend(movement.date.map(|date| format!(", value date {date}")));
    change.extend(movement.forced.then_some(", forced"));

    let fields = fields.as_ref().map(|fields| format!("  {}", json!(fields))).unwrap_or_default();
    format!(
        "{time}  {change}  {record_type} {key}{owner}, revision {revision}{other}{fields}  \
         {transaction}"
    )
}

/// Returns a line for each record and each document of a statement's entry.
fn lines(
    Entry { transaction, created, author, records, documents, private, .. }: &Entry,
) -> impl Iterator<Item = String> {
    let privacy = private
        .as_ref()
        .map_or("", |private| if private.destroyed { ", destroyed" } else { ", private" });
    let record = move |Record { action, name, revision, content, .. }: &Record| {
        let action = match action {
            Action::Create => "created",
            Action::Amend => "amended",
            Action::Cancel => "cancelled",
            Action::Purge => "purged",
        };
        let which = name
            .as_ref()
            .zip(*revision)
            .map(|(name, number)| format!(" {name}, revision {number}"));
        let time = rfc3339(*created);
        let which = which.unwrap_or_default();
        format!("{time}  {author} {action}{which}{privacy}  {}  {transaction}", json!(content))
    };

    records
        .iter()
        .map(record)
        .chain(documents.iter().map(|one| document(&one.name, one.bytes, &one.sha256)))
}

/// Compares consecutive periods of the same record type and organisation. Returns a message for
/// each pair: `Ok` if the periods fit, `Err` if they overlap or records are missing between them.
pub fn seams(mut all: Vec<(PathBuf, Summary)>) -> Vec<Result<String, String>> {
    all.sort_by_key(|(_, summary)| match &summary.subject {
        Subject::Period { organisation, since, until, .. } => {
            Some((summary.record_type.clone(), organisation.clone(), *since, *until))
        }
        Subject::Record { .. } | Subject::Balance(_) => None,
    });

    let seam = |pair: &[(PathBuf, Summary)]| {
        let [(one, earlier), (other, later)] = pair else { return None };
        let one = one.display();
        let other = other.display();
        Some(match (later.follows(earlier)?, &earlier.subject, &later.subject) {
            (true, ..) => Ok(format!("{other} follows {one}: no record lies between them")),
            (_, Subject::Period { until, .. }, Subject::Period { since, .. }) if since < until => {
                Err(format!("the periods of {one} and {other} overlap"))
            }
            _ => Err(format!(
                "records are missing between {one} and {other}; ask for a statement of that time"
            )),
        })
    };
    all.windows(2).filter_map(seam).collect()
}
