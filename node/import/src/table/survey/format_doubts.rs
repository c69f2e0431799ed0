//! Doubts about number formats that may mean something else than the unit of their field.

use super::Survey;
use crate::{
    doubt::Subject,
    table::{
        Cell, TableRow,
        columns::Example,
        currency,
        label::{self, Label},
        number::{hundredfold, written_out},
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
                self.evidence[*at].percentage.get_or_insert_with(|| (line, number.clone()));
            }
        }
    }

    pub(super) fn doubt_formats(&mut self, at: usize) {
        if let Some((line, number)) = self.evidence[at].percentage.take() {
            let column = self.names[at].clone();
            let [stored, shown] = [&number, &hundredfold(&number)].map(written_out);
            self.doubt(line, Subject::Percentage { column, stored, shown });
        }
        if let Some(Example { line, text }) = self.evidence[at].unconfirmed.take() {
            self.doubt(line, Subject::FormatWord { column: self.names[at].clone(), word: text });
        }
    }

    fn unit(&self, at: usize) -> Option<&str> {
        let field = self.matching.targets.get(at)?.field.as_ref()?;
        field.shape.unit.as_deref().or(field.item.unit.as_deref())
    }
}

fn unconfirmed_word<'a>(label: &'a Label, unit: &str, row: &TableRow) -> Option<&'a str> {
    let word = label.word()?;
    // A wrong currency is refused, whatever the user accepts.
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
