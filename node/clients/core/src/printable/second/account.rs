//! The page of an account's balance, credit limit or freezes: the figure, how it was counted, and
//! its lines.

use minidlt_core::{decimal::Decimal, types::Timestamp};
use minidlt_proofs::statement::{AccountMovement, BalanceSummary};
use minidlt_rules::books::Control;

use super::{
    content::text,
    table::{Column, tables},
};
use crate::printable::page::{Basis, Facts, Page, amount, escape, start, time};

/// A private book names records by their ids, of which the end is enough.
const OMITTED_DIGITS: usize = 56;
const DATE_CHARS: usize = "2026-12-31".len();
const MINUTE_CHARS: usize = "2026-12-31 23:59".len();

const IGNORES_VALUE_DATES: &str = "This book has value dates, but this statement counts by time of \
    booking. An amount that is due for these days is missing if it was booked later. For what is \
    owed for a period, ask for a statement by value date.";

struct Account<'a> {
    summary: &'a BalanceSummary,
    /// Such as `balance`.
    figure: &'static str,
    decimals: u32,
}

pub fn account(
    summary: &BalanceSummary,
    movements: &[AccountMovement],
    basis: &Basis,
) -> Result<Page, String> {
    let (title, figure, decimals) = match summary.control {
        None => ("Account statement", "balance", summary.decimals),
        Some(Control::Limit) => ("Credit limit", "limit", summary.decimals),
        Some(_) => ("Freezes", "number of freezes", 0),
    };
    let account = Account { summary, figure, decimals };
    let name = &summary.span.account;
    let name = if name.is_empty() { "all accounts together" } else { name };

    let mut page = Page::new(super::LAYOUT, &format!("{title}: {name}"));
    let closing = format!("Closing {figure} {}", account.with_unit(summary.closing.balance));
    page.add_html(&format!("<p class=\"figure\">{}</p>\n", escape(&closing)));
    if summary.ignores_value_dates() {
        page.add_html(&format!("<p class=\"warning\">{IGNORES_VALUE_DATES}</p>\n"));
    }

    page.facts(account.facts(basis));
    account.add_scope(&mut page);
    if !movements.is_empty() {
        page.heading("Movements");
        page.add_html(&tables("", &account.columns(&account.in_order(movements)?)?));
    }
    Ok(page)
}

impl Account<'_> {
    fn with_unit(&self, figure: Decimal) -> String {
        let digits = amount(figure, self.decimals);
        if self.summary.control == Some(Control::Freeze) {
            return digits;
        }

        let asset = &self.summary.span.asset;
        match self.summary.presentation().unit {
            Some(unit) if unit != *asset => format!("{digits} {unit} of {asset}"),
            // An asset such as `000 EUR` must not read as more digits.
            _ if asset.starts_with(|first: char| first.is_ascii_alphabetic()) => {
                format!("{digits} {asset}")
            }
            _ => format!("{digits} of {asset}"),
        }
    }

    fn facts(&self, basis: &Basis) -> Facts {
        let BalanceSummary { span, opening, closing, keeper, .. } = self.summary;
        let dated = self.summary.dated;
        let mut facts = Facts::default();

        if let Some(dated) = dated {
            let finality = if dated.is_final { "final" } else { "not final: the day is open" };
            facts.add("Counted", "by value date");
            if let Some(since) = span.since {
                let day = if since.millis() == 0 { start(since) } else { date(since) };
                facts.add("From", day);
            }
            facts.add("Through", format_args!("{}, {finality}", dated.value_date));
        } else {
            facts.add("Counted", "by time of booking");
            if let Some(since) = span.since {
                facts.add("From", start(since));
            }
            facts.add("Through", time(span.at.unwrap_or(basis.time)));
        }

        if span.since.is_some() {
            facts.add(&format!("Opening {}", self.figure), self.with_unit(opening.balance));
        }
        if self.summary.control.is_none() && !span.account.is_empty() {
            // A reservation has no value date, so only the current ones are known.
            let reserved = match dated {
                Some(_) => {
                    let now = self.with_unit(self.summary.presentation().reserved_now);
                    format!("{now}, at {}; the balance includes reserved amounts", time(basis.time))
                }
                None => format!("{} of the closing balance", self.with_unit(closing.reserved)),
            };
            facts.add("Reserved", reserved);
        }

        facts.add("Book", &span.book);
        facts.add_names("Vouched for by its keeper", keeper.as_slice());
        facts
    }

    fn add_scope(&self, page: &mut Page) {
        let span = &self.summary.span;
        if self.summary.control == Some(Control::Freeze) {
            page.paragraph(
                "Only freezes that name this account are counted. An organisation's also stops its \
                 sub-accounts.",
            );
        } else if !span.account.is_empty() {
            page.paragraph("Sub-accounts and other accounts of the organisation are not included.");
        }

        if !self.summary.used {
            page.paragraph(&format!(
                "There never was an entry for \"{}\" and \"{}\": check their spelling.",
                span.account.escape_default(),
                span.asset.escape_default()
            ));
        }
    }

    /// A proof has its lines in the order of their booking, also if it counts by value date.
    fn in_order(&self, lines: &[AccountMovement]) -> Result<Vec<AccountMovement>, String> {
        let mut lines = lines.to_vec();
        if self.summary.dated.is_none() {
            return Ok(lines);
        }

        lines.sort_by_key(|line| line.movement.value_date(line.created));
        let mut balance = self.summary.opening.balance;
        for line in &mut lines {
            balance =
                balance.checked_add(line.movement.amount).map_err(|error| error.to_string())?;
            line.after.balance = balance;
        }
        Ok(lines)
    }

    /// Leaves out the columns that are empty in each row.
    fn columns(&self, lines: &[AccountMovement]) -> Result<Vec<Column>, String> {
        let column = |heading: &str, is_number, cell: &dyn Fn(&AccountMovement) -> String| Column {
            heading: heading.into(),
            is_number,
            cells: lines.iter().map(cell).collect(),
        };
        let records = lines.iter().map(|line| self.record(line)).collect::<Result<_, _>>()?;

        let mut columns = vec![
            column("Value date", false, &|line| self.value_date(line)),
            column("Booked (UTC)", false, &|line| format!("{:.MINUTE_CHARS$}", time(line.created))),
            Column { heading: "Record".into(), is_number: false, cells: records },
            column("Counterparty", false, &|line| {
                line.movement.counterparty.clone().unwrap_or_default()
            }),
            column("Reserved", true, &|line| self.reservation(line)),
            column("Change", true, &|line| self.change(line.movement.amount)),
            column("Afterwards", true, &|line| amount(line.after.balance, self.decimals)),
        ];
        columns.retain(|column| column.cells.iter().any(|cell| !cell.is_empty()));
        Ok(columns)
    }

    fn value_date(&self, line: &AccountMovement) -> String {
        let is_dated = self.summary.presentation().has_value_dates;
        if !is_dated || self.summary.control.is_some() || line.movement.amount == Decimal::ZERO {
            return String::new();
        }
        line.movement.value_date(line.created).to_string()
    }

    /// By value date, a reservation is no line, so its release would stand alone.
    fn reservation(&self, line: &AccountMovement) -> String {
        if self.summary.dated.is_some() {
            return String::new();
        }
        self.change(line.movement.reserved)
    }

    fn change(&self, by: Decimal) -> String {
        if by == Decimal::ZERO { String::new() } else { amount(by, self.decimals) }
    }

    /// Names a private record by the fields that the proof shows, each with its name, because the
    /// proof does not say which of them make the key.
    fn record(&self, line: &AccountMovement) -> Result<String, String> {
        let movement = &line.movement;
        let mut record = movement.record_type.to_string();

        if let Some(fields) = line.fields.as_ref() {
            let fields = fields.to_json().map_err(|error| error.to_string())?;
            let mut fields: Vec<_> = fields.as_object().into_iter().flatten().collect();
            fields.sort_by_key(|(name, _)| *name);
            for (name, value) in fields {
                record += &format!(", {}: {}", quoted(name), quoted(&text(value)));
            }
        } else if self.summary.keeper.is_some()
            && let Some(end) = movement.key.get(OMITTED_DIGITS..)
        {
            record += &format!(" …{end}");
        } else {
            record += &format!(" {}", quoted(&movement.key));
            record.extend(movement.owner.as_ref().map(|owner| format!("@{owner}")));
        }

        if movement.forced {
            record += "\nforced by the authority";
        }
        Ok(record)
    }
}

/// A counterparty wrote the text, so it must not pass for another field, or for a remark.
///
/// Only ASCII goes without quotes. Some other letters look like punctuation, and each version of
/// Unicode adds letters, while a file must render to the same bytes with every compiler.
fn quoted(text: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_./%".contains(letter);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.into();
    }
    serde_json::Value::from(text).to_string()
}

fn date(moment: Timestamp) -> String {
    format!("{:.DATE_CHARS$}", time(moment))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_key_passes_for_a_remark() {
        assert_eq!(quoted("R-7/2026"), "R-7/2026");
        assert_eq!(quoted("7\nforced by the authority"), r#""7\nforced by the authority""#);
    }

    #[test]
    fn quotes_do_not_depend_on_the_version_of_unicode() {
        for letter in '\u{80}'..=char::MAX {
            assert_eq!(quoted(&letter.to_string()), format!("\"{letter}\""));
        }
    }
}
