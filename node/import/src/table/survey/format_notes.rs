//! Notes about number formats that may mean something else than the unit of their field.

use super::Survey;
use crate::{
    Note,
    table::{
        Cell, TableRow,
        columns::Example,
        currency,
        label::{self, Label},
        number::written_out,
    },
};

impl Survey<'_> {
    /// Keeps the first percentage and the first unconfirmed word of each column with a unit.
    pub(super) fn see_formats(&mut self, row: &TableRow) {
        let line = row.line;
        for (at, label) in &row.labels {
            let Some(unit) = self.unit(*at) else { continue };
            if let Some(word) = unconfirmed_word(label, unit, row) {
                self.evidence[*at].unconfirmed.get_or_insert(Example { line, text: word.into() });
            }

            if *label == Label::Percent
                && let Some(Cell::Number(number)) = row.cell(*at)
                && number.as_f64() != Some(0.0)
            {
                let example = || Example { line, text: written_out(number) };
                self.evidence[*at].percentage.get_or_insert_with(example);
            }
        }
    }

    pub(super) fn note_formats(&mut self, at: usize) {
        let column = &self.names[at];
        if let Some(Example { line, text }) = self.evidence[at].percentage.take() {
            let shown = hundredfold(&text);
            self.notes.push(Note::Percentage { column: column.clone(), line, cell: text, shown });
        }
        if let Some(Example { line, text }) = self.evidence[at].unconfirmed.take() {
            self.notes.push(Note::FormatWord { column: column.clone(), line, word: text });
        }
    }

    fn unit(&self, at: usize) -> Option<&str> {
        let field = self.matching.targets.get(at)?.field.as_ref()?;
        field.shape.unit.as_deref().or(field.item.unit.as_deref())
    }
}

fn unconfirmed_word<'a>(label: &'a Label, unit: &str, row: &TableRow) -> Option<&'a str> {
    let word = label.word()?;
    // A wrong currency is refused, so it needs no note.
    if label::currencies_of(label) == [word] {
        return None;
    }

    // No record is built yet, so any cell of the row may be the field that has the unit.
    let is_confirmed = if unit.starts_with('/') {
        row.cells.iter().any(|cell| currency::confirms(&cell.text(), word))
    } else {
        currency::confirms(unit, word)
    };
    (!is_confirmed).then_some(word)
}

/// Moves the decimal point, because 0.07 × 100 is not 7 in binary arithmetic.
fn hundredfold(number: &str) -> String {
    format!("{number}e2").parse::<f64>().unwrap_or_default().to_string()
}
