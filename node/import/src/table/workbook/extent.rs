//! Measures OpenDocument before calamine reads it. The library repeats cells as often as the file
//! says, and holds each sheet as a rectangle.

use quick_xml::events::Event;

use super::{
    Position, Refusal,
    archive::{Archive, Element},
};
use crate::limits::{MAX_CELLS, MAX_UNPACKED_BYTES};

/// A cell with one of these is not empty.
const CONTENTS: [&str; 7] =
    ["value-type", "formula", "value", "string-value", "date-value", "time-value", "boolean-value"];

#[derive(Default)]
struct Extent {
    /// The cells of the earlier sheets.
    earlier: u64,
    /// The rows and columns of this sheet, up to its last cell that is not empty.
    size: Position,
    /// The row and the column after the current cell.
    end: Position,
    row_repeats: u32,
    /// How many cells the current one stands for, or 0 if it is empty.
    copies: u64,
    text_bytes: u64,
}

pub fn check(archive: &mut Archive<'_>) -> Result<(), Refusal> {
    let mut extent = Extent::default();
    archive.read("content.xml", |event| {
        match event {
            Event::Start(tag) | Event::Empty(tag) => extent.enter(&Element::of(tag))?,
            Event::End(_) => return Ok(()),
            _ => {}
        }
        extent.add_text(event)
    })
}

impl Extent {
    fn enter(&mut self, element: &Element<'_>) -> Result<(), Refusal> {
        if element.is("table") {
            let earlier = self.cells();
            *self = Self { earlier, text_bytes: self.text_bytes, ..Self::default() };
        } else if element.is("table-row") {
            self.row_repeats = element.number("number-rows-repeated").unwrap_or(1);
            self.end = (self.end.0.saturating_add(self.row_repeats), 0);
            self.copies = 0;
        } else if element.is("table-cell") || element.is("covered-table-cell") {
            return self.enter_cell(element);
        } else if element.is("s") {
            self.charge(element.number("c").unwrap_or(1));
        }
        Ok(())
    }

    fn enter_cell(&mut self, cell: &Element<'_>) -> Result<(), Refusal> {
        let repeats: u32 = cell.number("number-columns-repeated").unwrap_or(1);
        self.end.1 = self.end.1.saturating_add(repeats);
        if CONTENTS.iter().all(|attribute| cell.text(attribute).is_none()) {
            self.copies = 0;
            return Ok(());
        }

        self.copies = u64::from(repeats) * u64::from(self.row_repeats);
        self.size = (self.end.0, self.size.1.max(self.end.1));
        if self.cells() > MAX_CELLS as u64 {
            return Err(Refusal::cells((
                self.end.0.saturating_sub(1),
                self.end.1.saturating_sub(1),
            )));
        }
        Ok(())
    }

    fn cells(&self) -> u64 {
        self.earlier.saturating_add(u64::from(self.size.0) * u64::from(self.size.1))
    }

    /// Counts a part of a cell's XML as often as the cell is repeated.
    fn add_text(&mut self, event: &Event<'_>) -> Result<(), Refusal> {
        self.charge(event.len() as u64);
        if self.text_bytes > MAX_UNPACKED_BYTES { Err(Refusal::unpacked_bytes()) } else { Ok(()) }
    }

    fn charge(&mut self, bytes: u64) {
        self.text_bytes = self.text_bytes.saturating_add(bytes.saturating_mul(self.copies));
    }
}
