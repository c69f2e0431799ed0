//! The page of an account.

use minidlt_core::decimal::Decimal;
use minidlt_proofs::statement::{AccountMovement, BalanceSummary};
use minidlt_rules::books::Control;

use super::content::{Column, table};
use crate::printable::page::{Basis, Facts, Page, amount, escape, start, time};

/// A private book names records by their ids, of which the end is enough.
const OMITTED_DIGITS: usize = 56;

/// Builds the page for an account's balance, credit limit or freezes, with a table of its
/// movements.
pub fn account(summary: &BalanceSummary, movements: &[AccountMovement], basis: &Basis) -> Page {
    let BalanceSummary { span, opening, closing, dated, .. } = summary;
    let (title, figure, decimals) = match summary.control {
        None => ("Account statement", "balance", summary.decimals),
        Some(Control::Limit) => ("Credit limit", "limit", summary.decimals),
        Some(_) => ("Freezes", "number of freezes", 0),
    };
    let account = if span.account.is_empty() { "all accounts together" } else { &span.account };
    let mut page = Page::new(super::LAYOUT, &format!("{title}: {account}"));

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
        let columns: Vec<_> = texts.into_iter().chain(numbers).collect();
        let rows = movements
            .iter()
            .map(|line| row(line, summary, decimals).iter().map(|cell| escape(cell)).collect());
        page.add_html(&table(&columns, rows));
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

    let mut record = match movement.key.get(OMITTED_DIGITS..) {
        Some(end) if summary.keeper.is_some() => format!("{} …{end}", movement.record_type),
        _ => format!("{} {}", movement.record_type, movement.key),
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
