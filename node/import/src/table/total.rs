//! Recognises rows that are totals: by the sum of the rows above, and by their labels.

use super::{Cell, TableRow, columns::Evidence, heading::is_number};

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
/// A cell with more bytes is no label.
const MAX_LABEL_BYTES: usize = 32;

/// Whether a row begins with a label such as `Total` or `Grand total:`.
pub fn has_label(row: &TableRow) -> bool {
    let Some(Cell::Spelled(text) | Cell::Text(text)) = row.cells.iter().find(|cell| !cell.is_blank()) else {
        return false;
    };
    text.len() <= MAX_LABEL_BYTES
        && text.to_lowercase().split(|sign: char| !sign.is_alphabetic()).any(|word| LABELS.contains(&word))
}

/// Whether a row that the survey has not seen yet has the sum of a column.
pub fn has_sum(row: &TableRow, evidence: &[Evidence]) -> bool {
    evidence.iter().zip(&row.cells).any(|(column, cell)| column.has_sum(cell, 1.0))
}

/// Whether the last of `count` records has a text, and the sum of all above it. It may be a record, though: other ones lack
/// a value, too, or it has all values. In a short table, one sum may be a coincidence.
pub fn is_likely(row: &TableRow, evidence: &[Evidence], count: u64) -> bool {
    let has_text = row.cells.iter().find(|cell| !cell.is_blank()).is_some_and(|cell| !is_number(cell));
    // The survey has seen this row, so the sum is twice the total.
    let sums = evidence.iter().zip(&row.cells).filter(|(column, cell)| column.has_sum(cell, 2.0)).count();
    let expected = if count > 3 || row.cells.iter().any(Cell::is_blank) { 1 } else { 2 };
    count > 2 && has_text && sums >= expected
}
