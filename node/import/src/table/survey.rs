//! The survey of a table: a first pass that finds the heading, the rows that are not records, and
//! how each column is read.

mod decimal_sign;
mod format_doubts;
mod totals;

use std::collections::{BTreeSet, VecDeque};

use self::totals::Totals;
use super::{
    Cell, Layout, Options, TableRow,
    columns::{Evidence, Example, Spellings},
    conversion::{Column, Kind, items},
    currency,
    date::Dates,
    heading::{
        check_first_record, check_heading, find_by_type, is_name, is_number, is_second_heading,
        may_be_record, proposed_names,
    },
    label,
    matching::Matching,
    number::Decimal,
    total,
};
use crate::{
    Accept, Faults, Findings, Note, Place, RecordError,
    doubt::{Doubt, Subject},
    limits::MAX_TITLES,
    names::typed,
    schema::{Field, Moment, Shape},
};

/// Most rows at the end that can be totals or notes.
const MAX_TRAILING_ROWS: usize = 16;

/// Surveys a table, and returns its layout, notes and doubts. `separator` separates the cells
/// of a text file, and is `None` for workbooks.
pub fn survey(
    rows: impl Iterator<Item = Result<TableRow, RecordError>>,
    file: &str,
    options: &Options,
    separator: Option<u8>,
) -> Result<(Layout, Findings), RecordError> {
    let mut survey = Survey::new(file, options, separator);
    let from = options.rows.map_or(0, |(first, _)| first);
    let mut rows =
        rows.filter(|row| row.as_ref().map_or(true, |row| row.line >= from && !row.is_blank()));
    let mut first =
        rows.by_ref().take(MAX_TITLES + 1).collect::<Result<VecDeque<TableRow>, _>>()?;

    let has_heading = options.names.is_empty();
    let Some(top) =
        (if has_heading { survey.heading(&mut first)? } else { first.front().cloned() })
    else {
        return Ok((Layout::default(), Findings::default()));
    };

    let names = if has_heading {
        top.cells.iter().map(Cell::text).collect()
    } else {
        options.names.clone()
    };
    survey.names = names.iter().map(|name| name.trim().to_owned()).collect();
    survey.evidence = names.iter().map(|_| Evidence::default()).collect();
    survey.dates = names.iter().map(|_| Dates::default()).collect();
    let matching = Matching::new(&survey.names, &options.map, options.schema.as_ref());
    survey.matching = matching.map_err(|what| survey.at_line(top.line, what))?;

    let below = first.front().filter(|_| has_heading && options.rows.is_none()).cloned();
    let below = below.map(|row| survey.without_units(row));
    let top = if has_heading { top } else { survey.without_units(top) };
    let end = survey.take_rows(first.into_iter().map(Ok).chain(rows))?;
    survey.check_rows(&top, below, &end)?;

    let layout = Layout {
        top: top.line,
        lines: top.line + u64::from(has_heading)..end.line + 1,
        columns: survey.decide(top.line)?,
        grouping: survey.matching.grouping,
        reads_percent: options.accepted.contains(&Accept::Percent),
        ..Layout::default()
    };
    Ok((layout, Findings { notes: survey.notes, doubts: survey.doubts }))
}

/// The end of a table.
#[derive(Default)]
struct End {
    /// The line of the last row.
    line: u64,
    /// Rows at the end that have no value in a column where all rows above have one. They may be
    /// totals or notes.
    trailing: Vec<TableRow>,
    /// The last row above the trailing rows.
    last: Option<TableRow>,
    /// The row above `last`.
    before_last: Option<TableRow>,
    /// The number of rows up to and including `last`.
    count: u64,
}

struct Survey<'a> {
    file: &'a str,
    options: &'a Options,
    separator: Option<u8>,
    notes: Vec<Note>,
    doubts: Vec<Doubt>,
    names: Vec<String>,
    matching: Matching,
    evidence: Vec<Evidence>,
    dates: Vec<Dates>,
    spellings: Spellings,
    /// The first cell in a column without a name.
    nameless: Option<Example>,
    totals: Totals,
}

impl<'a> Survey<'a> {
    fn new(file: &'a str, options: &'a Options, separator: Option<u8>) -> Self {
        let (notes, names, matching, evidence, dates, spellings) = Default::default();
        Self {
            file,
            options,
            separator,
            notes,
            names,
            matching,
            evidence,
            dates,
            spellings,
            nameless: None,
            doubts: Vec::new(),
            totals: Totals::default(),
        }
    }

    fn unclear(&self, what: String) -> RecordError {
        RecordError::Unclear { file: self.file.into(), what }
    }

    fn at_line(&self, line: u64, what: String) -> RecordError {
        RecordError::at_line(self.file, line, what)
    }

    fn doubt(&mut self, line: u64, about: Subject) {
        self.doubts.push(Doubt { line, about });
    }

    /// Removes the titles and the heading from the first rows, and returns the heading.
    fn heading(&mut self, first: &mut VecDeque<TableRow>) -> Result<Option<TableRow>, RecordError> {
        let count =
            if self.options.rows.is_some() { 0 } else { self.titles(first.make_contiguous())? };
        let titles: Vec<_> = first.drain(..count).collect();
        for title in &titles {
            self.notes.push(Note::Title { line: title.line, cell: title.first_text() });
        }

        let heading = first.pop_front();
        if let Some(heading) = &heading
            && let Some(title) = titles.iter().find(|title| may_be_record(title, heading))
        {
            let cell = title.first_text();
            self.doubt(title.line, Subject::Title { cell, heading: heading.line });
        }

        match (self.options.rows, &heading) {
            (Some((line, _)), found) if found.as_ref().is_none_or(|row| row.line != line) => {
                Err(self.unclear(format!("--rows: there is no heading at line {line}")))
            }
            _ => Ok(heading),
        }
    }

    /// The number of titles above the heading. Unless the type shows the heading, they are rows with
    /// a single cell, above one with more than two.
    fn titles(&self, first: &[TableRow]) -> Result<usize, RecordError> {
        if let Some(count) = find_by_type(first, self.options) {
            return Ok(count);
        }

        let count = first.iter().take_while(|row| row.filled() == 1).count();
        let (Some(last), Some(next)) =
            (count.checked_sub(1).and_then(|last| first.get(last)), first.get(count))
        else {
            return Ok(0);
        };

        let is_heading = next.cells.iter().all(is_name);
        let is_padded = last.cells.len() == next.cells.len();
        let is_apart = next.line > last.line + 1;
        if is_heading && next.cells.len() > 2 && (is_padded || is_apart) {
            return Ok(count);
        }
        if !is_heading && last.cells.len() > 1 {
            return Ok(0);
        }

        let what = "this is a single cell above a wider row; if it is a title, use --rows";
        let column = match self.separator {
            Some(b',') => "; if it names the only column, use --separator ';'",
            Some(_) => "; if it names the only column, use --separator ,",
            None => "",
        };
        Err(self.at_line(last.line, format!("{what} {}-{column}", next.line)))
    }

    /// Removes each field's unit from its cell, so that `12,50 EUR` tells as much about decimal
    /// signs and totals as `12,50`.
    fn without_units(&self, mut row: TableRow) -> TableRow {
        for (cell, target) in row.cells.iter_mut().zip(&self.matching.targets) {
            if let Some(unit) = target.field.as_ref().and_then(|field| field.shape.unit.as_deref())
                && let Cell::Spelled(text) | Cell::Text(text) = cell
                && let Some(amount) = currency::without_unit(text, unit)
            {
                *text = amount.to_owned();
            }
        }
        row
    }

    /// Surveys the rows below the heading. Trailing rows that may be totals or notes are returned
    /// instead.
    fn take_rows(
        &mut self,
        rows: impl Iterator<Item = Result<TableRow, RecordError>>,
    ) -> Result<End, RecordError> {
        let last_line = self.options.rows.and_then(|(_, last)| last).unwrap_or(u64::MAX);
        let mut end = End::default();
        let mut faults = Faults::default();
        for row in rows {
            let row = self.without_units(row?);
            if row.line > last_line {
                break;
            }
            end.line = row.line;
            if let Err(what) = self.check_width(&row) {
                faults.add(Place::Line(row.line), what);
                continue;
            }

            let lacks = end.count > 1 && !self.is_exported(&row) && self.lacks(&row, end.count);
            let lacks = lacks && end.trailing.len() < MAX_TRAILING_ROWS;
            end.trailing.push(row);
            if !lacks {
                end.count += end.trailing.len() as u64;
                for row in end.trailing.drain(..) {
                    self.see_total(&row, end.last.as_ref());
                    self.see(&row);
                    end.before_last = end.last.replace(row);
                }
            }
        }

        faults.into_result(self.file).map(|()| end)
    }

    /// Refuses a table that would lose a row or a column, or in which a heading, total or note
    /// would become a record. `top` is the heading or, with `--names`, the first record. `below` is
    /// the row below a heading that was not given by `--rows`.
    fn check_rows(
        &mut self,
        top: &TableRow,
        below: Option<TableRow>,
        end: &End,
    ) -> Result<(), RecordError> {
        self.see_end(end);
        if self.options.rows.is_none() && self.matching.mark.is_none() {
            let checked = if self.options.names.is_empty() {
                check_heading(top, &self.evidence)
            } else {
                check_first_record(top, &self.names, &self.evidence)
            };
            let doubt = checked.map_err(|what| self.at_line(top.line, what))?;
            let names_field = self.options.names.is_empty()
                && self.matching.targets.iter().any(|target| target.field.is_some());
            if let Some(about) = doubt.filter(|_| !names_field) {
                self.doubt(top.line, about);
            }
        }
        self.check_names(top.line)?;

        if let Some(TableRow { line, .. }) =
            below.filter(|row| !self.is_exported(row) && is_second_heading(row, &self.evidence))
        {
            let what = format!(
                "looks like a second heading, such as a row of units; use --skip {line} without \
                 it, or --rows {}- with it",
                top.line
            );
            return Err(self.at_line(line, what));
        }
        Ok(())
    }

    fn check_width(&self, row: &TableRow) -> Result<(), String> {
        let has = row.cells.len();
        let columns = self.names.len();
        let too_many = row.cells.iter().skip(columns).any(|cell| !cell.is_blank());
        let too_few = self.names.iter().skip(has).any(|name| !name.is_empty());
        let names = if self.options.names.is_empty() { "the heading" } else { "--names" };
        if too_many || too_few {
            Err(format!("{has} cells where {names} has {columns} columns"))
        } else {
            Ok(())
        }
    }

    /// Refuses columns that would be lost. `top` is the line of the first row.
    fn check_names(&self, top: u64) -> Result<(), RecordError> {
        let mut seen = BTreeSet::new();
        let read = self
            .names
            .iter()
            .zip(&self.matching.targets)
            .filter(|(_, target)| !target.path.is_empty());
        let repeated = read.map(|(name, _)| name).find(|name| !seen.insert(name.as_str()));
        let (line, what) = match (repeated, &self.nameless) {
            (Some(name), _) => {
                (top, format!("two columns have the name {name:?}, so one would be lost"))
            }
            (None, Some(Example { line, text })) => {
                (*line, format!("{text:?} is in a column without a name"))
            }
            (None, None) => return Ok(()),
        };

        let names = proposed_names(&self.names, &self.evidence);
        if !self.options.names.is_empty() {
            return Err(
                self.at_line(line, format!("{what}; give each a name of its own, such as {names}"))
            );
        }

        let last = self
            .options
            .rows
            .and_then(|(_, last)| last)
            .map(|last| last.to_string())
            .unwrap_or_default();
        let what = format!(
            "{what}. If the heading is not line {top}, use --rows. Otherwise, name each column \
             there, or use"
        );
        Err(self.at_line(line, format!("{what} --rows {}-{last} {names}", top + 1)))
    }

    /// Adds a row to the evidence about totals, column types, currencies and dates.
    fn see(&mut self, row: &TableRow) {
        for (at, ((evidence, name), cell)) in
            self.evidence.iter_mut().zip(&self.names).zip(&row.cells).enumerate()
        {
            evidence.see(cell, name, row.line, at, &mut self.spellings);
            if name.is_empty()
                && !cell.is_blank()
                && !self.options.map.iter().any(|(heading, _)| heading.is_empty())
            {
                self.nameless.get_or_insert_with(|| Example { line: row.line, text: cell.text() });
            }
        }

        for (at, label) in &row.labels {
            if let Some(evidence) = self.evidence.get_mut(*at) {
                evidence.see_label(label, row.line);
            }
        }
        self.see_units(row);
        self.see_formats(row);

        for ((dates, target), cell) in
            self.dates.iter_mut().zip(&self.matching.targets).zip(&row.cells)
        {
            let is_dated =
                |shape: &Shape| matches!(shape.moment, Some(Moment::Date | Moment::DateTime));
            match &target.field {
                Some(Field { shape, .. }) if is_dated(shape) => {
                    dates.see(cell.text().trim(), row.line)
                }
                Some(Field { item, .. }) if is_dated(item) => {
                    items(&cell.text(), item).for_each(|item| dates.see(item, row.line));
                }
                _ => {}
            }
        }
    }

    /// Notes the units that only the formats of a row show.
    fn see_units(&mut self, row: &TableRow) {
        for (at, evidence) in self.evidence.iter_mut().enumerate() {
            let Some(unit) = label::shown_unit(row, at) else { continue };
            let is_kept = row.cells.iter().zip(&self.matching.targets).any(|(cell, target)| {
                !target.path.is_empty()
                    && cell.text().trim_matches([' ', '.']).to_uppercase() == unit
            });
            if !is_kept {
                evidence.units.see(&unit, row.line);
            }
        }
    }

    /// Whether an export wrote the row. Then it is a record, whatever it looks like.
    fn is_exported(&self, row: &TableRow) -> bool {
        self.matching.mark.and_then(|at| row.cells.get(at)).is_some_and(|cell| {
            // The first column may also have the label of a total.
            !cell.is_blank()
                && (self.matching.mark != Some(0) || is_number(cell) || !total::has_label(row))
        })
    }

    /// Whether a row has no value in a column where all rows above have one.
    fn lacks(&self, row: &TableRow, rows: u64) -> bool {
        let Matching { grouping, targets, .. } = &self.matching;
        // Further lines of a record need not repeat its other fields.
        let counts = |at: usize| {
            grouping.as_ref().is_none_or(|it| targets[at].is_line || it.key.contains(&at))
        };
        let mut columns = self.evidence.iter().zip(&row.cells).enumerate();
        columns
            .any(|(at, (evidence, cell))| evidence.filled == rows && cell.is_blank() && counts(at))
    }

    /// Decides how each column is read, once all rows are surveyed. `top` is the first line.
    fn decide(&mut self, top: u64) -> Result<Vec<Column>, RecordError> {
        let is_column = |name| {
            self.names.contains(name) || self.matching.targets.iter().any(|one| one.name() == *name)
        };
        if let Some(name) = self.options.kinds.keys().find(|name| !is_column(name)) {
            let whole =
                self.names.iter().find(|whole| whole.split(',').any(|part| part.trim() == name));
            let hint = whole
                .map(|whole| format!("; a name with a comma is written {}", typed(&[whole])))
                .unwrap_or_default();
            return Err(self
                .unclear(format!("it has no column {name:?}, for which a type was given{hint}")));
        }

        let decimal = self.decimal()?;
        if self.may_have_commas()
            && self.options.decimal.is_none()
            && decimal == Some(Decimal::Point)
        {
            self.doubts.extend(self.doubtful_fractions());
        }
        if self.options.decimal.is_none() && decimal == Some(Decimal::Comma) {
            self.doubts.extend(self.doubtful_dollars());
        }

        if let Some(fields) = &self.options.schema {
            let columns = self.matching.unknown(&self.names, &self.options.map, fields);
            if !columns.is_empty() {
                self.doubt(top, Subject::Unknown { columns });
            }
        }

        self.notes.extend(self.matching.notes(
            &self.names,
            &self.options.map,
            self.options.schema.as_ref(),
        ));
        (0..self.names.len()).map(|at| self.column(at, decimal)).collect()
    }

    fn column(&mut self, at: usize, decimal: Option<Decimal>) -> Result<Column, RecordError> {
        let heading = self.names[at].clone();
        let mut target = self.matching.targets[at].clone();
        let said = self.kind(at);
        let is_exported = self.matching.mark.is_some();
        let (found, note) = self.evidence[at].decide(&heading, decimal);
        self.notes.extend(note.filter(|_| said.is_none()));
        if is_exported {
            target.field.get_or_insert_default();
        }

        let calendar = self.dates[at].decide(self.options.dates, self.options.offset.clone());
        let calendar = calendar.map_err(|(line, cell, what)| {
            self.at_line(line, format!("{cell:?} in column {heading:?} {what}"))
        })?;

        if self.separator.is_none()
            && let Some((line, cell)) = self.dates[at].possibly_swapped().cloned()
        {
            self.doubt(line, Subject::SwappedDate { column: heading.clone(), cell });
        }

        let kind = said.unwrap_or(found);
        let is_said = said.is_some();
        let has_decimals = self.has_decimals(at);
        let exported_point = self.exported_point(at, decimal);
        let column = Column {
            heading,
            target,
            kind,
            is_said,
            is_exported,
            has_decimals,
            decimal,
            exported_point,
            calendar,
        };
        if column.has_numbers() {
            self.check_sides(at)?;
            self.check_units(at)?;
        }
        // If the field has a unit, each cell is checked against that unit instead.
        if column.has_numbers() && column.unit().is_none() {
            self.check_currencies(at)?;
        }
        if column.unit().is_some() {
            self.doubt_formats(at);
        }
        Ok(column)
    }

    /// Refuses debits and credits that would get the same sign.
    fn check_sides(&self, at: usize) -> Result<(), RecordError> {
        let conflict = self.evidence[at].sides.conflict(&self.names[at], currency::LOST_SIDE);
        conflict.map_or(Ok(()), |(line, what)| Err(self.at_line(line, what)))
    }

    /// Refuses numbers whose formats show different words, whatever these mean.
    fn check_units(&self, at: usize) -> Result<(), RecordError> {
        let conflict = self.evidence[at].units.conflict(&self.names[at], currency::LOST_UNIT);
        conflict.map_or(Ok(()), |(line, what)| Err(self.at_line(line, what)))
    }

    /// Refuses amounts in several currencies, unless another column records the currency.
    fn check_currencies(&self, at: usize) -> Result<(), RecordError> {
        let currencies = &self.evidence[at].currencies;
        let Some((line, what)) = currencies.conflict(&self.names[at], currency::LOST_CURRENCY)
        else {
            return Ok(());
        };

        let is_kept = self.matching.targets.iter().zip(&self.evidence).any(|(target, column)| {
            let has_texts = !column.has_only_numbers()
                && !column.has_only_amounts()
                && !column.has_mostly_dates();
            let least = if self.matching.grouping.is_some() && !target.is_line {
                2
            } else {
                self.evidence[at].filled
            };
            currency::is_heading(&target.name()) && has_texts && column.filled >= least
        });
        if is_kept { Ok(()) } else { Err(self.at_line(line, what)) }
    }

    /// The type that the user gives to a column.
    fn said(&self, at: usize) -> Option<&Kind> {
        self.options
            .kinds
            .get(&self.names[at])
            .or_else(|| self.options.kinds.get(&self.matching.targets[at].name()))
    }

    fn has_decimals(&self, at: usize) -> bool {
        let field = self.matching.targets[at].field.as_ref();
        self.said(at).is_none()
            && field.is_some_and(|field| field.shape.is_decimal || field.item.is_decimal)
    }

    /// The type that the user or the schema gives to a column. A skipped column counts as text, so
    /// that it does not affect the decimal sign of the others.
    fn kind(&self, at: usize) -> Option<Kind> {
        let target = &self.matching.targets[at];
        let is_exported = self.matching.mark.is_some();
        match (self.said(at), &target.field) {
            _ if target.path.is_empty() => Some(Kind::Text),
            (Some(said), _) => Some(*said),
            (None, Some(field)) => Kind::of(&field.shape, is_exported),
            (None, None) => is_exported.then_some(Kind::Json),
        }
    }
}
