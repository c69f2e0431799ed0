//! Renders a statement as a printable page. A statement is a proof of an account, of a record's
//! revisions, or of the records of a period.

use minidlt_core::{decimal::Decimal, types::Timestamp};
use minidlt_proofs::{
    genesis::Genesis,
    statement::{AccountMovement, Action, BalanceSummary, Entry, Line, Subject, Verifier},
};
use minidlt_rules::books::Control;

use super::page::{Basis, Column, Facts, Page, time};

const OF_BALANCE: &str =
    "The proof in this file can also reveal figures of this account from outside the period.";
const OF_RECORDS: &str = "Of private records, only the chosen fields are in this file, and only \
                          their holders checked them.";
const OF_RECOVERIES: &str = "Anything that a recovery of the network lost is missing.";
/// A private book names records by their ids, of which the end is enough.
const OMITTED_DIGITS: usize = 56;

/// Verifies a statement against the genesis, and returns its page.
pub fn render(proof: &[u8], genesis: &Genesis) -> Result<String, String> {
    let mut verifier = Verifier::new(genesis.clone());
    let mut entries = Vec::new();
    let mut movements = Vec::new();
    let take = |line| match line {
        Line::Entry(entry) => entries.push(entry),
        Line::Movement(movement) => movements.push(movement),
    };
    verifier.read_lines(proof, take).map_err(|error| error.to_string())?;
    let summary = verifier.finish().map_err(|error| error.to_string())?;

    let basis = Basis { network: summary.network, height: summary.height, time: summary.created };
    let record_type = &summary.record_type;
    let title = match &summary.subject {
        Subject::Balance(balance) => {
            return Ok(
                account(balance, &movements, &basis).finish(&basis, &[OF_RECOVERIES, OF_BALANCE])
            );
        }
        Subject::Record { name, holders, .. } if holders.is_empty() => {
            format!("History: {record_type} {name}")
        }
        Subject::Record { owner, .. } => format!("History: a private {record_type} of {owner}"),
        Subject::Period { organisation, since, until, .. } => {
            format!(
                "Records of type {record_type} for {organisation}, from {} until before {}",
                start(*since),
                time(*until)
            )
        }
    };

    let mut page = Page::new(&title);
    page.paragraph(match summary.subject {
        Subject::Period { .. } => {
            "These are all that the organisation submitted, owns, held or read, or for which the \
             type's policies named it. A record does not count just because it mentions the \
             organisation."
        }
        _ => {
            "These are all its revisions. Other owners or holders may have a record with the same \
             key."
        }
    });

    if entries.is_empty() {
        page.paragraph("There are none.");
    }
    entries.iter().try_for_each(|entry| add_entry(&mut page, entry))?;
    Ok(page.finish(&basis, &[OF_RECOVERIES, OF_RECORDS]))
}

fn start(since: Timestamp) -> String {
    if since.millis() == 0 { "the beginning".into() } else { time(since) }
}

fn add_entry(page: &mut Page, entry: &Entry) -> Result<(), String> {
    page.heading(&format!("{}, by {}", time(entry.created), entry.author));

    let mut facts = Facts::default();
    facts.add("Transaction", entry.transaction);
    if let Some(private) = &entry.private {
        facts.add_names("Held by", &private.holders);
        if private.destroyed {
            facts.add("Content", "purged or expired");
        }
        private.lacks.iter().for_each(|field| facts.add("Absent or withheld", field));
    }
    entry.documents.iter().for_each(|document| facts.add_attachment(document));
    page.facts(facts);

    for record in &entry.records {
        let mut text = String::from(match record.action {
            Action::Create => "Created",
            Action::Amend => "Amended",
            Action::Cancel => "Cancelled",
            Action::Purge => "Purged",
        });
        text.extend(record.revision.map(|revision| format!(" in revision {revision}")));
        text.extend(
            record
                .name
                .as_ref()
                .filter(|_| entry.private.is_none())
                .map(|name| format!(": {name}")),
        );
        page.paragraph(&text);
        page.content(&record.content)?;
    }
    Ok(())
}

/// Builds the page for an account's balance, credit limit or freezes, with a table of its
/// movements.
fn account(summary: &BalanceSummary, movements: &[AccountMovement], basis: &Basis) -> Page {
    let BalanceSummary { span, opening, closing, dated, .. } = summary;
    let (title, figure, decimals) = match summary.control {
        None => ("Account statement", "balance", summary.decimals),
        Some(Control::Limit) => ("Credit limit", "limit", summary.decimals),
        Some(_) => ("Freezes", "number of freezes", 0),
    };
    let account = if span.account.is_empty() { "all accounts together" } else { &span.account };
    let mut page = Page::new(&format!("{title}: {account}"));

    let mut facts = Facts::default();
    facts.add("Book", &span.book);
    facts.add_names("Vouched for by its keeper", summary.keeper.as_slice());
    if !span.asset.is_empty() {
        facts.add("Asset", &span.asset);
    }
    if let Some(since) = span.since {
        facts.add(if dated.is_some() { "From value date" } else { "From" }, start(since));
        facts.add(&format!("Opening {figure}"), amount(opening.balance, decimals));
    }
    match dated {
        Some(dated) => {
            let finality = if dated.is_final { "final" } else { "not final" };
            facts.add("By value date", format_args!("{}, {finality}", dated.value_date));
        }
        None => facts.add("As of", time(span.at.unwrap_or(basis.time))),
    }
    facts.add(&format!("Closing {figure}"), amount(closing.balance, decimals));
    if closing.reserved != Decimal::ZERO {
        facts.add("Of which reserved", amount(closing.reserved, decimals));
    }
    page.facts(facts);

    if summary.control == Some(Control::Freeze) {
        page.paragraph(
            "Only freezes that name this account are counted. An organisation's also stops its \
             sub-accounts.",
        );
    } else if !span.account.is_empty() {
        page.paragraph("Sub-accounts and other accounts of the organisation are not included.");
    }
    if !summary.used {
        let [account, asset] = [&span.account, &span.asset].map(|name| name.escape_default());
        page.paragraph(&format!(
            "There never was an entry for \"{account}\" and \"{asset}\": check their spelling."
        ));
    }

    if !movements.is_empty() {
        let texts = ["Committed (UTC)", "Record", "Counterparty"]
            .map(|heading| Column { heading, is_number: false });
        let numbers =
            ["Reserved", "Change", "Afterwards"].map(|heading| Column { heading, is_number: true });
        page.heading("Movements");
        page.table(
            &texts.into_iter().chain(numbers).collect::<Vec<_>>(),
            movements.iter().map(|line| row(line, summary, decimals)),
        );
    }

    page
}

fn row(
    AccountMovement { movement, created, after, .. }: &AccountMovement,
    summary: &BalanceSummary,
    decimals: u32,
) -> Vec<String> {
    let change = |by| if by == Decimal::ZERO { String::new() } else { amount(by, decimals) };
    let mut when = format!("{:.16}", time(*created));
    when.extend(movement.date.map(|day| format!("\nvalue date {day}")));
    when.extend(movement.forced.then_some("\nforced by the authority"));

    let mut record = match movement.key.get(OMITTED_DIGITS..).filter(|_| summary.keeper.is_some()) {
        Some(end) => format!("{} …{end}", movement.record_type),
        None => format!("{} {}", movement.record_type, movement.key),
    };
    record.extend(movement.owner.as_ref().map(|owner| format!("@{owner}")));

    let counterparty = movement.counterparty.clone().unwrap_or_default();
    vec![
        when,
        record,
        counterparty,
        change(movement.reserved),
        change(movement.amount),
        amount(after.balance, decimals),
    ]
}

fn amount(amount: Decimal, decimals: u32) -> String {
    let text = amount.grouped();
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    format!("{whole}.{fraction:0<0$}", decimals as usize).trim_end_matches('.').into()
}
