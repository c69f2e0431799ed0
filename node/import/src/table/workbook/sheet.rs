//! Reads the rows of a sheet.

use std::{collections::BTreeSet, ops::Range, sync::Arc};

use calamine::Data;
use serde_json::Number;

use super::{
    Position,
    format::{FormatKind, Formats},
    markup::Markup,
    places,
    time::{self, MIDNIGHT},
};
use crate::{
    Note, RecordError, exact,
    table::{Cell, Layout, TableRow, label::Label, number::without_binary_error},
};

/// A format that shows only the time may hide whole days. Fewer than these, four years, are a sum
/// of hours; more are a date.
const MAX_HIDDEN_DAYS: f64 = 1_461.0;

/// The cells of a sheet.
#[derive(Default)]
pub struct Sheet {
    file: String,
    cells: calamine::Range<Data>,
    /// The rows and columns that have cells or formulas, from 0.
    rows: Range<u32>,
    columns: Range<u32>,
    formulas: BTreeSet<Position>,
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
        cells: calamine::Range<Data>,
        formulas: BTreeSet<Position>,
        formats: Formats,
        markup: Markup,
    ) -> Self {
        let corners =
            || cells.start().into_iter().chain(cells.end()).chain(formulas.iter().copied());
        let span = |of: fn(Position) -> u32| {
            corners().map(of).min().unwrap_or_default()
                ..corners().map(of).max().map_or(0, |last| last + 1)
        };
        let rows = span(|(row, _)| row);
        let columns = span(|(_, column)| column);
        let mut sheet = Self {
            file: file.into(),
            cells,
            rows,
            columns,
            formulas,
            formats,
            markup,
            ..Self::default()
        };
        // A row with one cell is a title.
        let is_title = |row| sheet.filled(row) < 2;
        let mut timed = BTreeSet::new();
        for at @ (row, column) in places(&sheet.cells) {
            if !timed.contains(&column) && sheet.has_time(at) && !is_title(row) {
                timed.insert(column);
            }
        }
        let computed = sheet.formulas.iter().filter(|at| !is_placeholder(sheet.data(**at)));
        sheet.computed = computed.map(|(_, column)| *column).collect();
        sheet.timed = timed;
        sheet
    }

    /// The rows at these lines. Errors in other rows do not matter.
    pub fn rows(
        sheet: &Arc<Self>,
        lines: Range<u64>,
    ) -> impl Iterator<Item = Result<TableRow, RecordError>> + Send + use<> {
        let sheet = sheet.clone();
        sheet.rows.clone().filter(move |row| lines.contains(&line(*row))).map(move |row| {
            let cells = sheet
                .columns
                .clone()
                .map(|column| sheet.cell((row, column)))
                .collect::<Result<_, _>>();
            let cells = cells.map_err(|what| RecordError::at_line(&sheet.file, line(row), what))?;
            Ok(TableRow { line: line(row), cells, labels: sheet.labels(row) })
        })
    }

    /// What is among the records although people may not have seen it.
    pub fn notes(&self, layout: &Layout) -> impl Iterator<Item = Note> + use<> {
        let is_read = |row: &u32| layout.lines.contains(&line(*row));
        let hidden =
            self.markup.hidden_rows.iter().flat_map(|rows| rows.start..rows.end.min(self.rows.end));
        let mut hidden = hidden.filter(|row| is_read(row) && self.filled(*row) > 0);
        let rows =
            hidden.next().map(|first| Note::HiddenRows { line: line(first), more: hidden.count() });

        let is_hidden =
            |column: &u32| self.markup.hidden_columns.iter().any(|hidden| hidden.contains(column));
        let hidden = self.columns.clone().zip(&layout.columns).filter(|(at, _)| is_hidden(at));
        let named =
            hidden.filter(|(_, column)| column.is_read()).map(|(_, column)| column.heading.clone());
        let columns: Vec<Note> = named.map(|column| Note::HiddenColumn { column }).collect();

        // A program that converts a workbook may keep the placeholders, and drop the request to
        // compute them.
        let mut formulas = self.formulas.iter().filter(|(row, _)| is_read(row));
        let is_doubtful = |at: &&Position| {
            self.markup.is_uncomputed
                || (self.computed.is_empty() && *self.data(**at) != Data::String(String::new()))
        };
        let formula = formulas.find(is_doubtful).map(|(row, _)| Note::Formula { line: line(*row) });
        rows.into_iter().chain(columns).chain(formula)
    }

    fn labels(&self, row: u32) -> Vec<(usize, Label)> {
        let cells = self.columns.clone().map(|column| (row, column)).enumerate();
        let numbers = cells.filter(|(_, at)| {
            matches!(self.data(*at), Data::Int(_) | Data::Float(_) | Data::DateTime(_))
        });
        let labels = |at| self.formats.labels(at).iter().chain(self.markup.label(at)).cloned();
        numbers.flat_map(|(index, at)| labels(at).map(move |label| (index, label))).collect()
    }

    fn data(&self, at: Position) -> &Data {
        self.cells.get_value(at).unwrap_or(&Data::Empty)
    }

    fn filled(&self, row: u32) -> usize {
        self.columns.clone().filter(|column| *self.data((row, *column)) != Data::Empty).count()
    }

    fn cell(&self, at: Position) -> Result<Cell, String> {
        let data = self.data(at);
        let lacks_result = *data == Data::Empty
            || (self.markup.is_uncomputed
                && is_placeholder(data)
                && !self.computed.contains(&at.1));
        if lacks_result && self.formulas.contains(&at) {
            return Err(format!("a formula has no computed result; {}", Note::RECALCULATE));
        }
        Ok(match data {
            Data::Empty => Cell::Text(String::new()),
            Data::Int(integer) => Cell::Number((*integer).into()),
            Data::Float(number) => self.number(*number, at)?,
            Data::DateTime(number) => self.number(number.as_f64(), at)?,
            Data::String(text) => Cell::Text(text.clone()),
            Data::Bool(is) => Cell::Bool(*is),
            Data::DateTimeIso(text) => {
                self.with_midnight(time::written_date(text)?, at, self.formats.shown(at, 1.0))
            }
            Data::DurationIso(text) => {
                Cell::Text(time::written_duration(text).unwrap_or_else(|| text.clone()))
            }
            Data::Error(error) => return Err(format!("a cell has the error {error}; fix it")),
        })
    }

    fn number(&self, number: f64, at: Position) -> Result<Cell, String> {
        match self.shown(number, at) {
            FormatKind::Number => {
                let number =
                    if self.formulas.contains(&at) { without_binary_error(number) } else { number };
                // Workbooks store all numbers as floats.
                let whole = exact::whole(number).filter(|_| !self.formats.is_float(at));
                let Some(exact) = whole.or_else(|| Number::from_f64(number)) else {
                    return Ok(Cell::Text(number.to_string()));
                };
                let identifier =
                    exact.as_u64().and_then(|whole| self.formats.identifier(at, whole));
                Ok(identifier.map_or(Cell::Number(exact), Cell::Text))
            }
            FormatKind::Time | FormatKind::Duration => time::duration(number).map(Cell::Text),
            FormatKind::Day | FormatKind::DayAndTime if number == 0.0 => {
                Err("a date is 0, as if its formula refers to an empty cell; correct or empty it"
                    .into())
            }
            shown => Ok(self.with_midnight(time::date(number, self.formats.epoch)?, at, shown)),
        }
    }

    /// What a number stands for: what its format shows, unless it has no day, or that hides one.
    fn shown(&self, number: f64, at: Position) -> FormatKind {
        match self.formats.shown(at, number) {
            FormatKind::Day | FormatKind::DayAndTime if number > 0.0 && number < 1.0 => {
                FormatKind::Time
            }
            FormatKind::Time if number.abs() > MAX_HIDDEN_DAYS => FormatKind::DayAndTime,
            shown => shown,
        }
    }

    fn has_time(&self, at: Position) -> bool {
        let has_time = |days: f64| {
            days.fract() != 0.0
                && matches!(self.shown(days, at), FormatKind::Day | FormatKind::DayAndTime)
        };
        match self.data(at) {
            Data::Float(days) => has_time(*days),
            Data::DateTime(days) => has_time(days.as_f64()),
            Data::DateTimeIso(text) => text.contains('T') && !text.ends_with(MIDNIGHT),
            _ => false,
        }
    }

    /// Adds the time to a date without one, if others in its column have one, unless its format
    /// shows only the day.
    fn with_midnight(&self, mut date: String, (_, column): Position, shown: FormatKind) -> Cell {
        if self.timed.contains(&column) && !date.contains([':', 'T']) && shown != FormatKind::Day {
            date.push_str(MIDNIGHT);
        }
        Cell::Text(date)
    }
}

fn line(row: u32) -> u64 {
    u64::from(row) + 1
}

/// Whether this is what programs write in place of a result that they do not compute.
fn is_placeholder(result: &Data) -> bool {
    match result {
        Data::Empty => true,
        Data::Float(number) => *number == 0.0,
        Data::DateTime(number) => number.as_f64() == 0.0,
        Data::String(text) => text.is_empty() || text == "0",
        _ => false,
    }
}
