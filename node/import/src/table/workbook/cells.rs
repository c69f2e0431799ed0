//! The cells that a sheet has. Empty ones take no memory.

use std::ops::Range;

use calamine::Data;

use super::{Position, Refusal};
use crate::limits::{MAX_CELLS, MAX_COLUMNS, MAX_UNPACKED_BYTES};

pub struct StoredCell {
    pub at: Position,
    pub data: Data,
    /// The position of its format among those of the workbook.
    pub style: usize,
    pub is_formula: bool,
}

/// Collects cells in any order, within the limits.
#[derive(Default)]
pub struct Cells {
    cells: Vec<StoredCell>,
    /// How many of the first cells have values.
    values: usize,
    text_bytes: u64,
}

impl Cells {
    /// The cells of a format that calamine reads only as rectangles.
    pub fn of_ranges(
        values: calamine::Range<Data>,
        formulas: impl Iterator<Item = Position>,
    ) -> Result<Self, Refusal> {
        let mut cells = Self::default();
        let (top, left) = values.start().unwrap_or_default();
        for (row, values) in (top..).zip(values.into_rows()) {
            for (column, data) in (left..).zip(values) {
                cells.add_value((row, column), data, 0)?;
            }
        }
        for at in formulas {
            cells.add_formula(at)?;
        }
        Ok(cells)
    }

    pub fn add_value(&mut self, at: Position, data: Data, style: usize) -> Result<(), Refusal> {
        match &data {
            Data::Empty => return Ok(()),
            Data::String(text) => self.text_bytes += text.len() as u64,
            _ => {}
        }
        if self.text_bytes > MAX_UNPACKED_BYTES {
            return Err(Refusal::unpacked_bytes());
        }
        self.push(StoredCell { at, data, style, is_formula: false })
    }

    /// Marks a cell as a formula, after all values were added. It may have no value.
    pub fn add_formula(&mut self, at: Position) -> Result<(), Refusal> {
        // Files list their cells in order, so this finds nearly all. `into_sorted` joins the others.
        if let Ok(found) = self.cells[..self.values].binary_search_by_key(&at, |cell| cell.at) {
            self.cells[found].is_formula = true;
            return Ok(());
        }
        self.push(StoredCell { at, data: Data::Empty, style: 0, is_formula: true })
    }

    fn push(&mut self, cell: StoredCell) -> Result<(), Refusal> {
        if self.cells.len() >= MAX_CELLS {
            return Err(Refusal::cells(cell.at));
        }
        self.values += usize::from(!cell.is_formula);
        self.cells.push(cell);
        Ok(())
    }

    pub fn has_values(&self) -> bool {
        self.values > 0
    }

    pub fn set_styles(&mut self, style: impl Fn(Position) -> usize) {
        self.cells.iter_mut().for_each(|cell| cell.style = style(cell.at));
    }

    /// Returns the cells in the order of rows and columns, and the columns from the first to the
    /// last that has one. Of two values for one cell, the later counts.
    pub fn into_sorted(self) -> Result<(Vec<StoredCell>, Range<u32>), Refusal> {
        let mut cells = self.cells;
        cells.sort_by_key(|cell| cell.at);
        cells.dedup_by(|later, kept| {
            let is_same = later.at == kept.at;
            if is_same && later.is_formula {
                kept.is_formula = true;
            } else if is_same {
                std::mem::swap(later, kept);
            }
            is_same
        });

        let left = cells.iter().map(|cell| cell.at.1).min().unwrap_or_default();
        let Some(right) = cells.iter().map(|cell| cell.at).max_by_key(|(_, column)| *column) else {
            return Ok((cells, 0..0));
        };
        let columns = left..right.1.saturating_add(1);
        let rows = cells.chunk_by(|one, next| one.at.0 == next.at.0).count();
        if columns.len() > MAX_COLUMNS || columns.len().saturating_mul(rows) > MAX_CELLS {
            return Err(Refusal::cells(right));
        }
        Ok((cells, columns))
    }
}
