//! Opens workbooks (.xlsx, .xls, .ods), and chooses the sheet.
//!
//! calamine gives the cells. What a number stands for is decided here, by its format: the library
//! takes the `E` of `EUR` for a year, and moves a date that it cannot express to the nearest one
//! that it can.

mod archive;
mod biff;
mod cell_text;
mod cells;
mod extent;
mod format;
mod markup;
mod sheet;
mod time;

use std::{
    error::Error,
    io::{Cursor, Read},
};

use calamine::{
    Data, Ods, Range, Reader, SheetVisible, Xls, XlsError, XlsOptions, Xlsx, XlsxError,
};

use self::{
    archive::Archive, biff::Biff, cells::Cells, format::Formats, markup::Markup, time::Epoch,
};
pub use self::{format::FLOAT_FORMAT, sheet::Sheet};
use super::Options;
use crate::{
    RecordError,
    limits::{MAX_BOOK_BYTES, MAX_CELLS, MAX_COLUMNS, MAX_UNPACKED_BYTES},
    note::shortened,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Book {
    Xlsx,
    Xls,
    Ods,
}

/// Why a workbook is refused as a whole.
enum Refusal {
    /// What a library says about it.
    Unreadable(String),
    Unclear(String),
}

impl Refusal {
    fn unpacked_bytes() -> Self {
        Self::Unclear(format!(
            "a workbook is limited to {} MiB when unpacked; save the sheet as CSV",
            MAX_UNPACKED_BYTES >> 20
        ))
    }

    /// `at` is the cell that takes the sheet beyond the limits.
    fn cells((row, column): Position) -> Self {
        Self::Unclear(format!(
            "with the cell in row {} and column {}, it has more than {MAX_CELLS} cells or \
             {MAX_COLUMNS} columns; delete stray cells, or save the sheet as CSV",
            u64::from(row) + 1,
            u64::from(column) + 1
        ))
    }
}

/// The sheet that is read, as its file has it.
#[derive(Default)]
struct Contents {
    cells: Cells,
    formats: Formats,
    markup: Markup,
}

impl<E: Error> From<E> for Refusal {
    fn from(error: E) -> Self {
        Self::Unreadable(error.to_string())
    }
}

/// Opens the sheet that the options name, or else the only visible sheet that has cells.
pub fn open(
    source: impl Read,
    book: Book,
    file: &str,
    options: &Options,
) -> Result<Sheet, RecordError> {
    let mut bytes = Vec::new();
    source
        .take(MAX_BOOK_BYTES + 1)
        .read_to_end(&mut bytes)
        .map_err(|reason| RecordError::io(file, reason))?;

    let contents = read(bytes, book, options.sheet.as_deref());
    let sheet = contents.and_then(|contents| Sheet::new(file, contents, &options.skipped));
    sheet.map_err(|refusal| {
        let what = match refusal {
            Refusal::Unclear(what) => what,
            Refusal::Unreadable(why) => format!(
                "it cannot be read as a workbook ({why}); open it in a spreadsheet program, and \
                 save it as .xlsx, .ods or CSV"
            ),
        };
        RecordError::Unclear { file: file.into(), what: shortened(what) }
    })
}

fn read(bytes: Vec<u8>, book: Book, named: Option<&str>) -> Result<Contents, Refusal> {
    if bytes.len() as u64 > MAX_BOOK_BYTES {
        return Err(Refusal::Unclear(format!(
            "a workbook is limited to {} MiB; save the sheet as CSV",
            MAX_BOOK_BYTES >> 20
        )));
    }
    match book {
        Book::Xlsx => xlsx(&archive::checked(bytes)?, named),
        Book::Xls => xls(&bytes, named),
        Book::Ods => ods(&cell_text::as_shown(archive::checked(bytes)?)?, named),
    }
}

fn xlsx(bytes: &[u8], named: Option<&str>) -> Result<Contents, Refusal> {
    let mut book = Xlsx::new(Cursor::new(bytes))?;
    let sheets = book.sheets_metadata().to_vec();
    let Some((name, cells)) = choose(&sheets, named, |name| xlsx_cells(&mut book, name))? else {
        return Ok(Contents::default());
    };

    let markup = Markup::of_xlsx(&mut Archive::new(bytes)?, &name)?;
    let epoch = match (book.has_1904_epoch(), markup.is_by_libreoffice) {
        (true, _) => Epoch::Of1904,
        (false, true) => Epoch::LibreOffice,
        (false, false) => Epoch::Of1900,
    };

    let reader = book.worksheet_cells_reader(&name)?;
    let formats = reader.styles().iter().map(|style| {
        let format = style.number_format.as_ref();
        let id = format.and_then(|format| format.format_id).unwrap_or_default();
        let code = format.map(|format| format.format_code.as_str());
        // calamine fills in a code of the United States where the file has none.
        (id, code.filter(|_| !format::is_local(id) || markup.defined_formats.contains(&id)))
    });
    let formats = Formats::new(formats, epoch);
    Ok(Contents { cells, formats, markup })
}

/// Reads a sheet as a stream, because the rectangle around its cells may be vast.
fn xlsx_cells(book: &mut Xlsx<Cursor<&[u8]>>, name: &str) -> Result<Cells, Refusal> {
    let mut cells = Cells::default();
    match book.worksheet_cells_reader(name) {
        // It is a chart.
        Err(XlsxError::NotAWorksheet(_)) => return Ok(cells),
        reader => {
            let mut reader = reader?;
            while let Some((cell, style)) = reader.next_cell_with_style_id()? {
                cells.add_value(cell.get_position(), cell.get_value().clone().into(), style)?;
            }
        }
    }

    // A formula that the library cannot expand has its result all the same.
    let mut reader = book.worksheet_cells_reader(name)?;
    while let Ok(Some(formula)) = reader.next_formula() {
        if !formula.get_value().is_empty() {
            cells.add_formula(formula.get_position())?;
        }
    }
    Ok(cells)
}

fn xls(bytes: &[u8], named: Option<&str>) -> Result<Contents, Refusal> {
    let mut options = XlsOptions::default();
    options.max_cells = MAX_CELLS;
    let mut book = match Xls::new_with_options(Cursor::new(bytes), options) {
        Err(XlsError::CellLimitExceeded { .. }) => {
            return Err(Refusal::Unclear(format!(
                "it has more than {MAX_CELLS} cells; delete stray cells, or save the sheet as CSV"
            )));
        }
        book => book?,
    };

    let sheets = book.sheets_metadata().to_vec();
    let read = |name: &str| {
        Cells::of_ranges(book.worksheet_range(name)?, places(&book.worksheet_formula(name)?))
    };
    let Some((name, mut cells)) = choose(&sheets, named, read)? else {
        return Ok(Contents::default());
    };

    let position = sheets.iter().position(|sheet| sheet.name == name).unwrap_or_default();
    let biff = Biff::read(bytes, position)?;
    cells.set_styles(|at| biff.cells.get(&at).map_or(0, |style| usize::from(*style)));

    let epoch = if book.has_1904_epoch() { Epoch::Of1904 } else { Epoch::Of1900 };
    let formats =
        biff.styles.iter().map(|id| (u32::from(*id), biff.codes.get(id).map(String::as_str)));
    let formats = Formats::new(formats, epoch);
    Ok(Contents { cells, formats, markup: biff.markup })
}

fn ods(bytes: &[u8], named: Option<&str>) -> Result<Contents, Refusal> {
    match extent::check(&mut Archive::new(bytes)?) {
        // calamine tells better why a file cannot be read, such as for its password.
        Ok(()) | Err(Refusal::Unreadable(_)) => {}
        Err(refusal) => return Err(refusal),
    }
    let mut book = Ods::new(Cursor::new(bytes))?;

    // LibreOffice writes no result where a formula gives the empty text.
    let application = book.workbook_properties().ok().and_then(|properties| properties.application);
    let is_computed = application.is_some_and(|name| name.contains("LibreOffice"));

    let sheets = book.sheets_metadata().to_vec();
    let read = |name: &str| {
        let values = book.worksheet_range(name)?;
        let has_result =
            |at: &Position| values.get_value(*at).is_some_and(|data| *data != Data::Empty);
        let formulas: Vec<_> = places(&book.worksheet_formula(name)?)
            .filter(|at| !is_computed || has_result(at))
            .collect();
        Cells::of_ranges(values, formulas.into_iter())
    };
    let Some((name, cells)) = choose(&sheets, named, read)? else { return Ok(Contents::default()) };

    let markup = Markup::of_ods(&mut Archive::new(bytes)?, &name)?;
    Ok(Contents { cells, formats: Formats::default(), markup })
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
fn choose(
    sheets: &[calamine::Sheet],
    named: Option<&str>,
    mut read: impl FnMut(&str) -> Result<Cells, Refusal>,
) -> Result<Option<(String, Cells)>, Refusal> {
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
        let cells = read(&sheet.name)?;
        if cells.has_values() && chosen.replace((sheet.name.clone(), cells)).is_some() {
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
