//! Opens workbooks (.xlsx, .ods), and chooses the sheet.
//!
//! calamine gives the cells. What a number stands for is decided here, by its format: the library
//! takes the `E` of `EUR` for a year, and moves a date that it cannot express to the nearest one
//! that it can.

mod archive;
mod cell_text;
mod format;
mod markup;
mod sheet;
mod time;

use std::{
    error::Error,
    io::{Cursor, Read},
};

use calamine::{Data, Ods, Range, Reader, SheetVisible, Xlsx};

use self::{archive::Archive, format::Formats, markup::Markup, time::Epoch};
pub use self::{format::FLOAT_FORMAT, sheet::Sheet};
use crate::RecordError;

/// Largest workbook. It is held in memory, so larger ones should be saved as CSV.
const MAX_BOOK_BYTES: u64 = 64 << 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Book {
    Xlsx,
    Ods,
}

/// Why a workbook is refused as a whole.
enum Refusal {
    /// What a library says about it.
    Unreadable(String),
    Unclear(String),
}

impl<E: Error> From<E> for Refusal {
    fn from(error: E) -> Self {
        Self::Unreadable(error.to_string())
    }
}

/// Opens the sheet with this name. Without a name, opens the only visible sheet that has cells.
pub fn open(
    source: impl Read,
    book: Book,
    named: Option<&str>,
    file: &str,
) -> Result<Sheet, RecordError> {
    let mut bytes = Vec::new();
    source
        .take(MAX_BOOK_BYTES + 1)
        .read_to_end(&mut bytes)
        .map_err(|reason| RecordError::io(file, reason))?;
    let sheet = if bytes.len() as u64 > MAX_BOOK_BYTES {
        Err(Refusal::Unclear(format!(
            "a workbook is limited to {} MiB; save the sheet as CSV",
            MAX_BOOK_BYTES >> 20
        )))
    } else {
        archive::checked(bytes).and_then(|bytes| match book {
            Book::Xlsx => xlsx(&bytes, named, file),
            Book::Ods => ods(&cell_text::as_shown(bytes)?, named, file),
        })
    };
    sheet.map_err(|refusal| {
        let what = match refusal {
            Refusal::Unclear(what) => what,
            Refusal::Unreadable(why) => format!(
                "it cannot be read as a workbook ({why}); open it in a spreadsheet program, and \
                 save it as .xlsx, .ods or CSV"
            ),
        };
        RecordError::Unclear { file: file.into(), what }
    })
}

fn xlsx(bytes: &[u8], named: Option<&str>, file: &str) -> Result<Sheet, Refusal> {
    let mut book = Xlsx::new(Cursor::new(bytes))?;
    let Some((name, cells)) = choose(&mut book, named)? else { return Ok(Sheet::default()) };
    let markup = Markup::of_xlsx(&mut Archive::new(bytes)?, &name)?;
    let epoch = match (book.has_1904_epoch(), markup.is_by_libreoffice) {
        (true, _) => Epoch::Of1904,
        (false, true) => Epoch::LibreOffice,
        (false, false) => Epoch::Of1900,
    };
    let styles = book.worksheet_style(&name)?;
    let formats = Formats::new(styles, book.worksheet_cells_reader(&name)?.styles(), epoch);
    // A formula that the library cannot expand has its result all the same.
    let formulas = places(&book.worksheet_formula(&name).unwrap_or_default()).collect();
    Ok(Sheet::new(file, cells, formulas, formats, markup))
}

fn ods(bytes: &[u8], named: Option<&str>, file: &str) -> Result<Sheet, Refusal> {
    let mut book = Ods::new(Cursor::new(bytes))?;
    let Some((name, cells)) = choose(&mut book, named)? else { return Ok(Sheet::default()) };
    let markup = Markup::of_ods(&mut Archive::new(bytes)?, &name)?;
    // LibreOffice writes no result where a formula gives the empty text.
    let application = book.workbook_properties().ok().and_then(|properties| properties.application);
    let is_computed = application.is_some_and(|name| name.contains("LibreOffice"));
    let counts = |at: &Position| {
        !is_computed || cells.get_value(*at).is_some_and(|data| *data != Data::Empty)
    };
    let formulas = places(&book.worksheet_formula(&name)?).filter(counts).collect();
    Ok(Sheet::new(file, cells, formulas, Formats::default(), markup))
}

/// The row and the column of a cell, from 0.
type Position = (u32, u32);

/// Where the cells are that are not empty.
fn places<T: calamine::CellType>(cells: &Range<T>) -> impl Iterator<Item = Position> {
    let (top, left) = cells.start().unwrap_or_default();
    cells.rows().zip(top..).flat_map(move |(cells, row)| {
        cells
            .iter()
            .zip(left..)
            .filter(|(cell, _)| **cell != T::default())
            .map(move |(_, column)| (row, column))
    })
}

/// The name and the cells of the sheet to read. `None` if it has no cells.
fn choose<'a, B>(
    book: &mut B,
    named: Option<&str>,
) -> Result<Option<(String, Range<Data>)>, Refusal>
where
    B: Reader<Cursor<&'a [u8]>, Error: Error>,
{
    let sheets = book.sheets_metadata().to_vec();
    let is_visible = |sheet: &calamine::Sheet| sheet.visible == SheetVisible::Visible;
    let unclear = |why: &str| {
        let names = sheets
            .iter()
            .map(|sheet| sheet.name.clone() + if is_visible(sheet) { "" } else { " (hidden)" });
        Err(Refusal::Unclear(format!(
            "{why}use --sheet NAME, of: {}",
            names.collect::<Vec<_>>().join(", ")
        )))
    };
    let is_wanted =
        |sheet: &&calamine::Sheet| named.map_or(is_visible(sheet), |named| named == sheet.name);
    if sheets.is_empty() {
        return Err(Refusal::Unreadable("it has no sheet".into()));
    }
    if !sheets.iter().any(|sheet| is_wanted(&sheet)) {
        return unclear("");
    }
    let mut chosen = None;
    for sheet in sheets.iter().filter(is_wanted) {
        let cells = book.worksheet_range(&sheet.name)?;
        if !cells.is_empty() && chosen.replace((sheet.name.clone(), cells)).is_some() {
            return unclear("");
        }
    }
    if chosen.is_none() && named.is_none() && !sheets.iter().all(is_visible) {
        return unclear("no visible sheet has cells; to submit a hidden one, ");
    }
    Ok(chosen)
}

#[cfg(test)]
mod tests;
