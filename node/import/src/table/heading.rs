//! Whether the first row of a table is its heading. If a record is taken for it, that record is
//! lost, and its values become names. If it is taken for a record, the ledger gets one that is
//! none.

use std::collections::BTreeSet;

use super::{
    Cell, Options, TableRow,
    columns::Evidence,
    matching::field_of,
    number::{self, Digits},
};
use crate::{doubt::Subject, names::typed};

/// Returns the position of the first row that names the required fields of the type. A sheet of
/// changes lacks some of them, so failing that, it is the first row that names two fields.
pub fn find_by_type(rows: &[TableRow], options: &Options) -> Option<usize> {
    let fields = options.schema.as_ref()?;
    let mut required = fields.within(&[]);
    required.retain(|field| field.is_required);

    let mut partial = None;
    for (at, row) in rows.iter().enumerate() {
        let headings = row.cells.iter().filter(|cell| !cell.is_blank()).map(Cell::text);
        let named: BTreeSet<_> =
            headings.filter_map(|heading| field_of(heading.trim(), &options.map, fields)).collect();
        if named.len() < 2 {
            continue;
        }

        let is_complete = required.iter().all(|field| named.contains(&field.name));
        if named.len() == row.filled() || (is_complete && !required.is_empty()) {
            return Some(at);
        }
        partial.get_or_insert(at);
    }
    partial
}

/// Whether a row above the heading is filled like a record, as after sorting a sheet together with
/// its heading.
pub fn may_be_record(title: &TableRow, heading: &TableRow) -> bool {
    let filled = title.filled();
    let is_filled =
        filled >= heading.filled().max(2) || (filled > 2 && 2 * filled > heading.filled());
    is_filled && title.cells.len() == heading.cells.len()
}

/// Refuses a heading that is a record, with the reason, or returns that it may be one.
pub fn check_heading(heading: &TableRow, evidence: &[Evidence]) -> Result<Option<Subject>, String> {
    let columns = || heading.cells.iter().zip(evidence);
    let is_plain_value = |cell: &Cell| cell.is_day() || is_number(cell);
    let stranger = columns()
        .find(|(cell, below)| is_one_of(cell, below))
        .or_else(|| columns().next().filter(|_| heading.cells.iter().all(is_plain_value)))
        .or_else(|| {
            columns()
                .find(|(cell, _)| !is_name(cell) && evidence.iter().all(|below| below.filled == 0))
        })
        .or_else(|| {
            columns()
                .find(|(cell, below)| is_lone_number(cell, heading) && below.has_only_numbers())
        });
    if let Some((cell, _)) = stranger {
        return Err(format!(
            "{:?} appears where a column name is expected; add a heading, or name the columns with \
             --names NAME,…; if it is the heading, use --rows {}-",
            cell.text(),
            heading.line
        ));
    }
    let is_doubtful = |cell: &Cell, below: &Evidence| {
        (is_number(cell) && below.has_only_numbers())
            || below.repeats_its_name
            || below.has_only_its_pattern()
    };
    let doubtful = columns().find(|(cell, below)| is_doubtful(cell, below));
    Ok(doubtful.map(|(cell, _)| Subject::Heading { cell: cell.text() }))
}

/// Where the user has named the columns: refuses a first record that is a heading, or returns that it
/// may be one.
pub fn check_first_record(
    first: &TableRow,
    names: &[String],
    evidence: &[Evidence],
) -> Result<Option<Subject>, String> {
    let mut columns =
        first.cells.iter().zip(names).zip(evidence).filter(|((cell, _), _)| !cell.is_blank());
    let name = columns.find(|((cell, name), column)| {
        cell.text().trim().eq_ignore_ascii_case(name)
            || (!is_value(cell) && column.has_one_stranger())
    });
    let line = first.line;
    let next = first.line + 1;
    match name {
        Some(((cell, _), _)) => Err(format!(
            "{:?} looks like the name of a column; specify where the records begin: --rows {next}- \
             without this line, --rows {line}- with it",
            cell.text()
        )),
        None => Ok((!first.cells.iter().any(is_value)).then_some(Subject::FirstRecord)),
    }
}

/// Whether the first record has nothing but texts above columns of numbers or dates, as a row of
/// units has.
pub fn is_second_heading(first: &TableRow, evidence: &[Evidence]) -> bool {
    let mut filled = first.cells.iter().zip(evidence).filter(|(cell, _)| !cell.is_blank());
    evidence.len() > 1
        && filled
            .all(|(cell, column)| !is_value(cell) && column.filled > 2 && column.has_one_stranger())
}

/// The flag that gives each column with values a name of its own.
pub fn proposed_names(names: &[String], evidence: &[Evidence]) -> String {
    let given: BTreeSet<&String> = names.iter().collect();
    let mut taken = BTreeSet::new();
    let propose = |(number, (name, column)): (usize, (&String, &Evidence))| {
        if if name.is_empty() { column.filled == 0 } else { taken.insert(name.clone()) } {
            return name.clone();
        }
        let mut new = format!("{} {number}", if name.is_empty() { "column" } else { name });
        while given.contains(&new) {
            new.push('+');
        }
        new
    };
    format!(
        "--names {}",
        typed(&(1..).zip(names.iter().zip(evidence)).map(propose).collect::<Vec<_>>())
    )
}

/// Whether a cell is a date above dates, a fraction above numbers, or an amount such as `$1,200.50`
/// above amounts.
fn is_one_of(cell: &Cell, below: &Evidence) -> bool {
    let text = cell.text();
    let is_amount = number::sign_of(text.trim()).is_some() && number::seems(text.trim());
    if cell.is_date() {
        below.has_mostly_dates()
    } else {
        (!is_name(cell) && below.has_only_numbers()) || (is_amount && below.has_only_amounts())
    }
}

/// Numbers that name columns are years, or come in a series.
fn is_lone_number(cell: &Cell, heading: &TableRow) -> bool {
    let is_year = matches!(cell.text().trim().parse(), Ok(1900..=2100_u16));
    is_number(cell) && !is_year && heading.cells.iter().filter(|cell| is_number(cell)).count() == 1
}

fn is_value(cell: &Cell) -> bool {
    cell.is_date() || is_number(cell) || number::seems(cell.text().trim())
}

pub fn is_number(cell: &Cell) -> bool {
    Digits::of(cell.text().trim()).is_some()
}

/// Whether a cell can be the name of a column. Years and whole numbers can; dates and fractions are
/// values.
pub fn is_name(cell: &Cell) -> bool {
    !cell.is_day() && Digits::of(cell.text().trim()).is_none_or(|digits| digits.decimal().is_none())
}
