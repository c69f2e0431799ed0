//! Reads the rows of a sheet.

use std::{collections::BTreeSet, iter, ops::Range, sync::Arc};

use calamine::Data;
use serde_json::Number;

use super::{
    Contents, Refusal,
    cells::StoredCell,
    format::{FormatKind, Formats},
    markup::Markup,
    time::{self, MIDNIGHT},
};
use crate::{
    RecordError, Skip,
    doubt::{Doubt, RECALCULATE, Subject},
    exact,
    table::{Cell, Layout, TableRow, label::Label, number::without_binary_error},
};

/// A format that shows only the time may hide whole days. Fewer than these, four years, are a sum
/// of hours; more are a date.
const MAX_HIDDEN_DAYS: f64 = 1_461.0;

/// The cells of a sheet, without those that the user skips.
pub struct Sheet {
    file: String,
    /// In the order of rows and columns.
    cells: Vec<StoredCell>,
    /// The sheet's column for each of the table, from 0.
    columns: Vec<u32>,
    formats: Formats,
    markup: Markup,
    /// The columns in which a date has a time. There, midnight is a time, too.
    timed: BTreeSet<u32>,
    /// The columns in which a formula has a result that is no placeholder.
    computed: BTreeSet<u32>,
}

impl Sheet {
    pub(super) fn new(
        file: &str,
        Contents { cells, formats, mut markup }: Contents,
        skipped: &BTreeSet<Skip>,
    ) -> Result<Self, Refusal> {
        let (mut cells, columns) = cells.into_sorted()?;
        markup.hidden_rows.sort_by_key(|rows| rows.start);
        let computed = cells.iter().filter(|cell| cell.is_formula && !is_placeholder(&cell.data));
        let computed = computed.map(|cell| cell.at.1).collect();

        let skips_hidden = skipped.contains(&Skip::Hidden);
        let columns: Vec<_> =
            columns.filter(|column| !(skips_hidden && markup.hides_column(*column))).collect();
        cells.retain(|StoredCell { at: (row, column), .. }| {
            let is_skipped = skipped.contains(&Skip::Line(line(*row)))
                || (skips_hidden && markup.hides_row(*row));
            !is_skipped && columns.binary_search(column).is_ok()
        });

        let timed = BTreeSet::new();
        let mut sheet =
            Self { file: file.into(), cells, columns, formats, markup, timed, computed };
        // A row with one cell is a title.
        let table = sheet.cells.chunk_by(is_same_row).filter(|row| row.len() > 1).flatten();
        sheet.timed = table.filter(|cell| sheet.has_time(cell)).map(|cell| cell.at.1).collect();
        Ok(sheet)
    }

    /// The rows at these lines that have cells. Errors in other rows do not matter.
    pub fn rows(
        sheet: &Arc<Self>,
        lines: Range<u64>,
    ) -> impl Iterator<Item = Result<TableRow, RecordError>> + Send + use<> {
        let sheet = sheet.clone();
        let mut left = sheet.within(&lines);
        iter::from_fn(move || {
            let cells = sheet.cells[left.clone()].chunk_by(is_same_row).next()?;
            left.start += cells.len();
            Some(sheet.row(cells))
        })
    }

    /// The positions of the cells at these lines.
    fn within(&self, lines: &Range<u64>) -> Range<usize> {
        let above = |end: u64| self.cells.partition_point(|cell| line(cell.at.0) < end);
        above(lines.start)..above(lines.end.max(lines.start))
    }

    fn row(&self, cells: &[StoredCell]) -> Result<TableRow, RecordError> {
        let line = line(cells[0].at.0);
        let empty = vec![Cell::Text(String::new()); self.columns.len()];
        let mut row = TableRow { line, cells: empty, labels: Vec::new() };
        for cell in cells {
            let at = self.position(cell);
            row.cells[at] =
                self.cell(cell).map_err(|what| RecordError::at_line(&self.file, line, what))?;
            row.labels.extend(self.labels(cell).map(|label| (at, label.clone())));
        }
        Ok(row)
    }

    /// The position of a cell's column in the table.
    fn position(&self, cell: &StoredCell) -> usize {
        self.columns.partition_point(|column| *column < cell.at.1)
    }

    /// What would be among the records although people may not have seen it.
    pub fn doubts(&self, layout: &Layout) -> Vec<Doubt> {
        let mut doubts = Vec::new();
        let cells = &self.cells[self.within(&layout.lines)];

        let rows = cells.chunk_by(is_same_row).map(|row| row[0].at.0);
        let mut hidden = rows.filter(|row| self.markup.hides_row(*row));
        if let Some(first) = hidden.next() {
            let about = Subject::HiddenRows { more: hidden.count() };
            doubts.push(Doubt { line: line(first), about });
        }

        let columns = self.columns.iter().zip(&layout.columns);
        let hidden =
            columns.filter(|(at, column)| column.is_read() && self.markup.hides_column(**at));
        let columns: Vec<_> = hidden.map(|(_, column)| column.heading.clone()).collect();
        if !columns.is_empty() {
            doubts.push(Doubt { line: layout.top, about: Subject::HiddenColumns { columns } });
        }

        let stale = cells.iter().filter(|cell| self.may_be_stale(cell)).find_map(|cell| {
            let column =
                layout.columns.get(self.position(cell)).filter(|column| column.is_read())?;
            let about = Subject::Formula { column: column.heading.clone() };
            Some(Doubt { line: line(cell.at.0), about })
        });
        doubts.extend(stale);
        doubts
    }

    /// A program that converts a workbook may keep the placeholders, and drop the request to compute
    /// them.
    fn may_be_stale(&self, cell: &StoredCell) -> bool {
        let is_unconfirmed = self.computed.is_empty() && cell.data != Data::String(String::new());
        cell.is_formula && (self.markup.is_uncomputed || is_unconfirmed)
    }

    fn labels(&self, cell: &StoredCell) -> impl Iterator<Item = &Label> {
        let is_number = matches!(cell.data, Data::Int(_) | Data::Float(_) | Data::DateTime(_));
        let labels = self.formats.labels(cell.style).iter().chain(self.markup.label(cell.at));
        labels.filter(move |_| is_number)
    }

    fn cell(&self, cell: &StoredCell) -> Result<Cell, String> {
        let lacks_result = cell.data == Data::Empty
            || (self.markup.is_uncomputed
                && is_placeholder(&cell.data)
                && !self.computed.contains(&cell.at.1));
        if lacks_result && cell.is_formula {
            return Err(format!("a formula has no computed result; {RECALCULATE}"));
        }

        Ok(match &cell.data {
            Data::Empty => Cell::Text(String::new()),
            Data::Int(integer) => self.number(*integer as f64, cell)?,
            Data::Float(number) => self.number(*number, cell)?,
            Data::DateTime(number) => self.number(number.as_f64(), cell)?,
            Data::String(text) => Cell::Text(text.clone()),
            Data::Bool(is) => Cell::Bool(*is),
            Data::DateTimeIso(text) => {
                let shown = self.formats.shown(cell.style, 1.0);
                self.with_midnight(time::written_date(text)?, cell, shown)
            }
            Data::DurationIso(text) => {
                Cell::Text(time::written_duration(text).unwrap_or_else(|| text.clone()))
            }
            Data::Error(error) => return Err(format!("a cell has the error {error}; fix it")),
        })
    }

    fn number(&self, number: f64, cell: &StoredCell) -> Result<Cell, String> {
        match self.shown(number, cell) {
            FormatKind::Number => {
                let number = if cell.is_formula { without_binary_error(number) } else { number };
                // Workbooks store all numbers as floats.
                let whole = exact::whole(number).filter(|_| !self.formats.is_float(cell.style));
                let Some(exact) = whole.or_else(|| Number::from_f64(number)) else {
                    return Ok(Cell::Text(number.to_string()));
                };
                let identifier =
                    exact.as_u64().and_then(|whole| self.formats.identifier(cell.style, whole));
                Ok(identifier.map_or(Cell::Number(exact), Cell::Text))
            }
            FormatKind::Time | FormatKind::Duration => time::duration(number).map(Cell::Text),
            FormatKind::Day | FormatKind::DayAndTime if number == 0.0 => {
                Err("a date is 0, as if its formula refers to an empty cell; correct or empty it"
                    .into())
            }
            shown => Ok(self.with_midnight(time::date(number, self.formats.epoch)?, cell, shown)),
        }
    }

    /// What a number stands for: what its format shows, unless it has no day, or that hides one.
    fn shown(&self, number: f64, cell: &StoredCell) -> FormatKind {
        match self.formats.shown(cell.style, number) {
            FormatKind::Day | FormatKind::DayAndTime if number > 0.0 && number < 1.0 => {
                FormatKind::Time
            }
            FormatKind::Time if number.abs() > MAX_HIDDEN_DAYS => FormatKind::DayAndTime,
            shown => shown,
        }
    }

    fn has_time(&self, cell: &StoredCell) -> bool {
        let has_time = |days: f64| {
            days.fract() != 0.0
                && matches!(self.shown(days, cell), FormatKind::Day | FormatKind::DayAndTime)
        };
        match &cell.data {
            Data::Float(days) => has_time(*days),
            Data::DateTime(days) => has_time(days.as_f64()),
            Data::DateTimeIso(text) => text.contains('T') && !text.ends_with(MIDNIGHT),
            _ => false,
        }
    }

    /// Adds the time to a date without one, if others in its column have one, unless its format
    /// shows only the day.
    fn with_midnight(&self, mut date: String, cell: &StoredCell, shown: FormatKind) -> Cell {
        if self.timed.contains(&cell.at.1) && !date.contains([':', 'T']) && shown != FormatKind::Day
        {
            date.push_str(MIDNIGHT);
        }
        Cell::Text(date)
    }
}

fn is_same_row(one: &StoredCell, next: &StoredCell) -> bool {
    one.at.0 == next.at.0
}

fn line(row: u32) -> u64 {
    u64::from(row) + 1
}

/// Whether this is what programs write in place of a result that they do not compute.
fn is_placeholder(result: &Data) -> bool {
    match result {
        Data::Empty | Data::Int(0) => true,
        Data::Float(number) => *number == 0.0,
        Data::DateTime(number) => number.as_f64() == 0.0,
        Data::String(text) => text.is_empty() || text == "0",
        _ => false,
    }
}
