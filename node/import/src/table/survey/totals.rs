//! Finds the rows that may be no records: totals, subtotals, notes and repeated headings.

use std::collections::BTreeMap;

use super::{End, Survey};
use crate::{
    Skip,
    doubt::Subject,
    table::{TableRow, columns::Evidence, total},
};

/// Most such rows that one refusal lists.
const MAX_LISTED: usize = 100;

#[derive(Default)]
pub struct Totals {
    /// The first cell of each, by its line.
    rows: BTreeMap<u64, String>,
    /// The line of the last one.
    last: u64,
}

impl Totals {
    fn add(&mut self, row: &TableRow) {
        self.last = row.line;
        if self.rows.len() < MAX_LISTED {
            self.rows.insert(row.line, row.first_text());
        }
    }
}

impl Survey<'_> {
    /// Judges a row before its cells are added to the evidence.
    pub(super) fn see_total(&mut self, row: &TableRow, above: Option<&TableRow>) {
        let Some(above) = above else { return };

        // A subtotal that the user has skipped still ends its group, or the next would be missed.
        let mut skipped = self.options.skipped.range(Skip::Line(above.line)..Skip::Line(row.line));
        if self.totals.last == above.line || skipped.next().is_some() {
            self.evidence.iter_mut().for_each(Evidence::begin_group);
        }

        if !self.is_exported(row) && self.may_be_total(row, above) {
            self.totals.add(row);
        }
    }

    fn may_be_total(&self, row: &TableRow, above: &TableRow) -> bool {
        if self.repeats_heading(row) || total::ends_group(row, above, &self.evidence) {
            return true;
        }
        self.may_be_labelled(row) && total::is_subtotal(row, above, &self.evidence)
    }

    /// Where rows are lines, only a label in the key counts here. The index judges the others by the
    /// lines of their record.
    fn may_be_labelled(&self, row: &TableRow) -> bool {
        let is_label = |at: &usize| row.cell(*at).is_some_and(total::is_label);
        self.matching.grouping.as_ref().is_none_or(|grouping| grouping.key.iter().any(is_label))
    }

    fn repeats_heading(&self, row: &TableRow) -> bool {
        let mut cells = row.cells.iter().zip(&self.names);
        self.names.len() > 1 && cells.all(|(cell, name)| cell.text().trim() == name)
    }

    /// Surveys the trailing rows, and raises the doubt about all rows that may be no records.
    pub(super) fn see_end(&mut self, end: &End) {
        // A user who gives only the first row may not have looked at the end of the table.
        let is_open = !matches!(self.options.rows, Some((_, Some(_))));
        if is_open
            && end.trailing.is_empty()
            && let (Some(last), Some(above)) = (&end.last, &end.before_last)
            && self.may_end_table(last, above, end.count)
        {
            self.totals.add(last);
        }

        let mut above = end.last.as_ref();
        let mut footing = None;
        for (at, row) in end.trailing.iter().enumerate() {
            self.see_total(row, above);
            // A total also includes the last records, which may be among the trailing rows because
            // they lack a value. So the last row with the sum is taken as the total.
            if total::has_sum(row, &self.evidence) || (footing.is_none() && self.is_note(row)) {
                footing = Some(at);
            }
            self.see(row);
            above = Some(row);
        }
        if let Some(at) = footing.filter(|_| is_open) {
            end.trailing[at..].iter().for_each(|row| self.totals.add(row));
        }

        let lines = self.totals.rows.keys().copied().collect();
        if let Some((line, cell)) = self.totals.rows.pop_first() {
            self.doubt(line, Subject::Totals { cell, lines });
        }
    }

    /// At the end of a table, a label or a sum alone is a sign of a total.
    fn may_end_table(&self, last: &TableRow, above: &TableRow, count: u64) -> bool {
        if self.is_exported(last)
            || self.is_further_line(last, above)
            || total::continues(last, above)
        {
            return false;
        }
        let has_label = total::has_label(last) && self.may_be_labelled(last);
        has_label || total::is_likely(last, &self.evidence, count)
    }

    fn is_further_line(&self, row: &TableRow, above: &TableRow) -> bool {
        let has_same = |at: &usize| row.cell(*at).is_some_and(|cell| above.cell(*at) == Some(cell));
        self.matching.grouping.as_ref().is_some_and(|grouping| grouping.key.iter().all(has_same))
    }

    /// Whether a trailing row is a note: it has a single cell, in a table of more than two columns.
    fn is_note(&self, row: &TableRow) -> bool {
        row.filled() == 1 && self.names.len() > 2
    }
}
