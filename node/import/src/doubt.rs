//! Doubts about what a file would commit. Each refuses the file until its user settles it.

use std::{fmt, str::FromStr};

use crate::{Faults, Place, RecordError, names::typed};

/// Opening and saving is not enough: LibreOffice keeps the results that it finds.
pub const RECALCULATE: &str = "open the file in a spreadsheet program, have it recalculate all \
                               (Excel: Ctrl+Alt+F9, LibreOffice: Ctrl+Shift+F9), and save it";

/// What the user wants loaded although it is in doubt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Accept {
    /// Rows that look like totals or notes are records.
    Totals,
    /// Hidden rows and columns are read.
    Hidden,
    /// The stored results of formulas are current.
    Formulas,
    /// The days and months of a workbook's dates are not swapped.
    Dates,
    /// Numbers count as they are stored, whatever their formats show.
    Formats,
    /// In a field with a unit, a cell that shows 19% is 19.
    Percent,
    /// Bank statements need not add up. The mappings judge that.
    Statements,
}

impl FromStr for Accept {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "totals" => Ok(Self::Totals),
            "hidden" => Ok(Self::Hidden),
            "formulas" => Ok(Self::Formulas),
            "dates" => Ok(Self::Dates),
            "formats" => Ok(Self::Formats),
            "percent" => Ok(Self::Percent),
            "statements" => Ok(Self::Statements),
            other => Err(format!(
                "{other:?} cannot be accepted; use totals, hidden, formulas, dates, formats, \
                 percent or statements"
            )),
        }
    }
}

/// What the user wants left out of a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Skip {
    Line(u64),
    /// The hidden rows and columns of a sheet.
    Hidden,
}

impl FromStr for Skip {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match (text, text.parse()) {
            ("hidden", _) => Ok(Self::Hidden),
            (_, Ok(line @ 1..)) => Ok(Self::Line(line)),
            _ => Err(format!("{text:?} cannot be skipped; use the number of a line, or hidden")),
        }
    }
}

/// A doubt, and the first line that raises it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Doubt {
    pub line: u64,
    pub about: Subject,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Subject {
    /// The text is not UTF-8. `sample` is a part of the line, as the detector's guess reads it.
    Encoding {
        guess: &'static str,
        sample: String,
    },
    /// A row above the heading is filled like a record.
    Title {
        cell: String,
        heading: u64,
    },
    /// The heading has a value of a column as its name.
    Heading {
        cell: String,
    },
    /// The first record of a table whose columns the user named may be a heading.
    FirstRecord,
    /// The rows at these lines may be no records. `cell` begins the first.
    Totals {
        cell: String,
        lines: Vec<u64>,
    },
    /// What could be a whole number would be a fraction, because of a cell in another column.
    Fraction {
        column: String,
        cell: String,
        decider: String,
    },
    /// The type has no fields for these columns.
    Unknown {
        columns: Vec<String>,
    },
    /// Only the lines of a record have a field for the column, but no key repeats.
    PossibleLines {
        column: String,
        field: String,
    },
    HiddenRows {
        more: usize,
    },
    HiddenColumns {
        columns: Vec<String>,
    },
    /// The results of formulas may not be those that a spreadsheet program would compute.
    Formula {
        column: String,
    },
    /// A spreadsheet program has taken only some cells of a column for dates.
    SwappedDate {
        column: String,
        cell: String,
    },
    /// A field with a unit would get the fraction that a workbook stores for a percentage.
    Percentage {
        column: String,
        stored: String,
        shown: String,
    },
    /// A number format shows a word that the unit of the field does not confirm.
    FormatWord {
        column: String,
        word: String,
    },
}

impl Doubt {
    /// Turns the doubt about an unknown column into `lines`, if that names a field for it.
    pub fn suggest(&mut self, lines: &Subject) {
        if let (Subject::Unknown { columns }, Subject::PossibleLines { column, .. }) =
            (&self.about, lines)
            && columns.contains(column)
        {
            self.about = lines.clone();
        }
    }

    /// The doubts that have no such answer end when the user says how the table is read.
    fn is_settled_by(&self, accepted: Accept) -> bool {
        use Subject::{
            FormatWord, Formula, HiddenColumns, HiddenRows, Percentage, SwappedDate, Totals,
        };
        matches!(
            (&self.about, accepted),
            (Totals { .. }, Accept::Totals)
                | (HiddenRows { .. } | HiddenColumns { .. }, Accept::Hidden)
                | (Formula { .. }, Accept::Formulas)
                | (SwappedDate { .. }, Accept::Dates)
                | (Percentage { .. } | FormatWord { .. }, Accept::Formats)
                | (Percentage { .. }, Accept::Percent)
        )
    }
}

/// Refuses a file unless all its doubts are settled. The error lists them, so that one more run
/// suffices.
pub fn settle(mut doubts: Vec<Doubt>, accepted: &[Accept], file: &str) -> Result<(), RecordError> {
    doubts.retain(|doubt| !accepted.iter().any(|accepted| doubt.is_settled_by(*accepted)));
    doubts.sort_by_key(|doubt| doubt.line);

    let mut faults = Faults::default();
    for doubt in doubts {
        faults.add(Place::Line(doubt.line), doubt.to_string());
    }
    faults.into_result(file).map_err(|error| match error {
        RecordError::Several { file, faults } => RecordError::Doubts { file, faults },
        single => single,
    })
}

impl fmt::Display for Doubt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const HIDDEN: &str =
            "use --skip hidden to leave out what is hidden, or --accept hidden to load it";

        let line = self.line;
        match &self.about {
            Subject::Encoding { guess, sample } => write!(
                f,
                "it is not UTF-8 text, and as {guess} it reads {sample:?}; use --encoding {guess} \
                 if that is right for the whole file; otherwise name another encoding, or correct \
                 the line and save the file as UTF-8"
            ),
            Subject::Title { cell, heading } => write!(
                f,
                "{cell:?} is above the heading in line {heading}, but may be a record; move it \
                 below, or use --rows {heading}- without it"
            ),
            Subject::Heading { cell } => write!(
                f,
                "{cell:?} may be a value, and no column name; if the heading is missing, use \
                 --names NAME,…; if this is the heading, use --rows {line}-"
            ),
            Subject::FirstRecord => write!(
                f,
                "this may be a heading; use --rows {}- without it, or --rows {line}- with it",
                line + 1
            ),
            Subject::Totals { cell, lines } => {
                let lines: Vec<_> = lines.iter().map(u64::to_string).collect();
                let (others, them) = match lines.len() {
                    ..=1 => (String::new(), "it"),
                    count => (format!(", like {} more below", count - 1), "them"),
                };
                write!(
                    f,
                    "{cell:?} looks like a total or a note{others}; use --skip {} to leave {them} \
                     out, or --accept totals to load {them}",
                    lines.join(",")
                )
            }
            Subject::Fraction { column, cell, decider } => write!(
                f,
                "{cell:?} in column {column:?} can be read in two ways, though another column has \
                 {decider:?}; use --decimal point or --decimal comma"
            ),
            Subject::Unknown { columns } => {
                let first = columns.first().map_or("", String::as_str);
                write!(
                    f,
                    "the type has no field for column {}; choose one with --map {}, skip it with \
                     --map {}, or add it to the records with --map {}",
                    quoted(columns),
                    typed(&[format!("{first}=FIELD")]),
                    typed(&[format!("{first}=")]),
                    typed(&[format!("{first}={first}")])
                )
            }
            Subject::PossibleLines { column, field } => write!(
                f,
                "only the type's lines have a field for column {column:?}, but no key repeats; \
                 read each row as a line with --map {}, or skip the column with --map {}",
                typed(&[format!("{column}={field}")]),
                typed(&[format!("{column}=")])
            ),
            Subject::HiddenRows { more: 0 } => write!(f, "this row is hidden; {HIDDEN}"),
            Subject::HiddenRows { more } => {
                write!(f, "this row and {more} more are hidden; {HIDDEN}")
            }
            Subject::HiddenColumns { columns } => {
                write!(f, "column {} is hidden; {HIDDEN}", quoted(columns))
            }
            Subject::Formula { column } => write!(
                f,
                "the formula in column {column:?} may not have been computed; {RECALCULATE}, or \
                 use --accept formulas to load the stored results"
            ),
            Subject::SwappedDate { column, cell } => write!(
                f,
                "column {column:?} has both dates and texts, so day and month may be swapped in \
                 {cell:?} and its other dates; correct them, or use --accept dates if they are right"
            ),
            Subject::Percentage { column, stored, shown } => write!(
                f,
                "column {column:?} shows {shown}%, but stores {stored}; use --accept percent to \
                 load {shown}, or --accept formats to load {stored}"
            ),
            Subject::FormatWord { column, word } => write!(
                f,
                "column {column:?} shows {word:?}, which is not the unit of its field; convert the \
                 numbers, or use --accept formats to load them as they are"
            ),
        }
    }
}

fn quoted(names: &[String]) -> String {
    names.iter().map(|name| format!("{name:?}")).collect::<Vec<_>>().join(", ")
}
