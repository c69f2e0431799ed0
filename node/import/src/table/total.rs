//! Recognises rows that are totals: by the sum of the rows above, and by their labels.

use std::collections::BTreeMap;

use super::{
    Cell, TableRow, columns::Evidence, conversion::Column, currency, heading::is_number,
    pattern::pattern,
};

/// What totals are called. A firm may have such a name, too.
const LABELS: [&str; 16] = [
    "total",
    "totals",
    "subtotal",
    "sum",
    "summe",
    "gesamt",
    "gesamtsumme",
    "zwischensumme",
    "totaal",
    "totale",
    "totalt",
    "suma",
    "summa",
    "итого",
    "合計",
    "合计",
];
/// The other words in labels such as `Grand total` or `Total incl. VAT`.
const QUALIFIERS: &str = "grand sub net gross incl including excl excluding before after with vat \
                          gst tax taxes order invoice page amount due payable of for netto brutto \
                          inkl exkl mwst ust ht ttc tva iva btw";
/// Printed sums are rounded.
const HALF_CENT: f64 = 0.005;
/// A cell with more bytes is no label.
const MAX_LABEL_BYTES: usize = 32;

/// Whether a row begins with a label such as `Total` or `Grand total:`.
pub fn has_label(row: &TableRow) -> bool {
    row.cells.iter().find(|cell| !cell.is_blank()).is_some_and(is_label)
}

pub fn is_label(cell: &Cell) -> bool {
    let (Cell::Spelled(text) | Cell::Text(text)) = cell else { return false };
    text.len() <= MAX_LABEL_BYTES
        && text
            .to_lowercase()
            .split(|sign: char| !sign.is_alphabetic())
            .any(|word| LABELS.contains(&word))
}

/// Whether a row that the survey has not seen yet has the sum of a column.
pub fn has_sum(row: &TableRow, evidence: &[Evidence]) -> bool {
    evidence.iter().zip(&row.cells).any(|(column, cell)| column.has_sum(cell, 1.0))
}

/// Whether a row that the survey has not seen yet has two signs of a total: a label, a missing value,
/// or the sum.
pub fn is_subtotal(row: &TableRow, above: &TableRow, evidence: &[Evidence]) -> bool {
    if has_label(row) {
        let is_set_apart = lacks_value(row, above) || is_only_label(&row.first_text());
        return !continues(row, above) && (is_set_apart || has_sum(row, evidence));
    }

    let mut pairs = row.cells.iter().zip(&above.cells);
    if pairs.any(|(cell, upper)| is_label(cell) && !is_label(upper)) {
        return has_sum(row, evidence);
    }

    // Without a label, a subtotal begins with nothing, or with the name or the day of its group.
    let mut columns = evidence.iter().zip(&row.cells);
    lacks_value(row, above)
        && row.cell(0).is_none_or(|cell| above.cell(0) == Some(cell))
        && columns.any(|(column, cell)| column.filled > 1 && column.has_sum(cell, 1.0))
}

/// Whether a row begins with a code or a date like that of the row above, as no total does.
pub fn continues(row: &TableRow, above: &TableRow) -> bool {
    let [own, other] = [row, above].map(TableRow::first_text);
    // `Total 2026` has the pattern of `March 2026`.
    has_label(row) == has_label(above)
        && pattern(&own).any(|class| class == '9')
        && pattern(&own).eq(pattern(&other))
}

fn lacks_value(row: &TableRow, above: &TableRow) -> bool {
    row.cells.iter().zip(&above.cells).any(|(cell, upper)| cell.is_blank() && !upper.is_blank())
}

/// Whether a row that the survey has not seen yet ends a group, as spreadsheets do it in
/// any language: it adds a word to a text of the row `above`, and has the sum. Below a single row,
/// an equal number says little, so it must also lack a value.
pub fn ends_group(row: &TableRow, above: &TableRow, evidence: &[Evidence]) -> bool {
    if !row.cells.iter().zip(&above.cells).any(|(cell, group)| names_group(cell, group)) {
        return false;
    }

    let is_below_several = evidence.iter().any(|column| column.filled > 1);
    (is_below_several || lacks_value(row, above)) && has_sum(row, evidence)
}

/// Whether a cell is such as `North Total` or `Total North`, for the group `North`.
fn names_group(cell: &Cell, group: &Cell) -> bool {
    let (Cell::Spelled(text) | Cell::Text(text)) = cell else { return false };
    if group.is_blank() {
        return false;
    }

    let group = group.text();
    text.strip_prefix(&group).is_some_and(|rest| rest.starts_with(' '))
        || text.strip_suffix(&group).is_some_and(|rest| rest.ends_with(' '))
}

/// Whether the last of `count` records has a text, and the sum of all above it. It may be a record,
/// though: other ones lack a value, too, or it has all values. In a short table, one sum may be a
/// coincidence.
pub fn is_likely(row: &TableRow, evidence: &[Evidence], count: u64) -> bool {
    let has_text =
        row.cells.iter().find(|cell| !cell.is_blank()).is_some_and(|cell| !is_number(cell));
    // The survey has seen this row, so the sum is twice the total.
    let sums =
        evidence.iter().zip(&row.cells).filter(|(column, cell)| column.has_sum(cell, 2.0)).count();
    let expected = if count > 3 || row.cells.iter().any(Cell::is_blank) { 1 } else { 2 };
    count > 2 && has_text && sums >= expected
}

/// The lines of a record so far. They tell its total from a line such as `Total station tripod`.
#[derive(Default)]
pub struct LineSums {
    lines: usize,
    /// By the position of the column.
    sums: BTreeMap<usize, ColumnSum>,
}

#[derive(Default)]
struct ColumnSum {
    cells: usize,
    sum: f64,
}

impl LineSums {
    pub fn add(&mut self, columns: &[Column], row: &TableRow) {
        let numbers = line_numbers(columns, row);
        self.lines += usize::from(!numbers.is_empty());
        for (at, number) in numbers {
            let column = self.sums.entry(at).or_default();
            column.cells += 1;
            column.sum += number;
        }
    }

    /// Whether a row has a label, and a second sign of being a total of these lines.
    pub fn is_total(&self, columns: &[Column], row: &TableRow) -> bool {
        if !has_label(row) {
            return false;
        }
        let numbers = line_numbers(columns, row);
        let lacks_number = self
            .sums
            .iter()
            .any(|(at, column)| column.cells == self.lines && !numbers.contains_key(at));
        is_only_label(&row.first_text()) || lacks_number || self.has_sum(&numbers)
    }

    /// Returns whether a row that repeats its record's key is a total of these lines. Its line must
    /// have both signs of a total: a mere label, and the sum.
    pub fn is_total_with_key(&self, columns: &[Column], row: &TableRow) -> bool {
        let line = columns.iter().zip(&row.cells).filter(|(column, _)| column.target.is_line);
        let mut labels = line.map(|(_, cell)| cell).filter(|cell| is_label(cell));
        labels.any(|cell| is_only_label(&cell.text())) && self.has_sum(&line_numbers(columns, row))
    }

    /// The amount is the last number or the largest. A quantity often equals the sum of those above
    /// by chance.
    fn has_sum(&self, numbers: &BTreeMap<usize, f64>) -> bool {
        let largest =
            numbers.iter().max_by(|(_, one), (_, other)| one.abs().total_cmp(&other.abs()));
        let mut amounts = numbers.last_key_value().into_iter().chain(largest);
        amounts.any(|(at, amount)| {
            self.sums.get(at).is_some_and(|column| (column.sum - amount).abs() <= HALF_CENT)
        })
    }
}

fn is_only_label(text: &str) -> bool {
    let text = text.to_lowercase();
    let mut words = text.split(|sign: char| !sign.is_alphabetic()).filter(|word| !word.is_empty());
    let is_qualifier = |word: &str| QUALIFIERS.split(' ').any(|qualifier| qualifier == word);
    words.all(|word| {
        LABELS.contains(&word) || is_qualifier(word) || currency::is_code(&word.to_uppercase())
    })
}

/// The numbers of a row's line, by the position of their columns.
fn line_numbers(columns: &[Column], row: &TableRow) -> BTreeMap<usize, f64> {
    let number = |(at, column): (usize, &Column)| {
        let value = column.value(row.cell(at)?).ok()??;
        Some((at, value.as_f64().or_else(|| value.as_str()?.parse().ok())?))
    };
    let numeric = columns
        .iter()
        .enumerate()
        .filter(|(_, column)| column.target.is_line && column.has_numbers());
    numeric.filter_map(number).collect()
}
