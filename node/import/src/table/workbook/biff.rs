//! What the records of an `.xls` file say about a sheet, and calamine does not tell: hidden rows and
//! columns, and number formats. The numbers and layouts of records are those of [MS-XLS], 2.4.

use std::{
    collections::{BTreeMap, HashMap},
    io::{Cursor, Read as _},
    iter,
};

use cfb::CompoundFile;

use super::{Position, Refusal, markup::Markup};

const BOF: u16 = 0x0809;
const EOF: u16 = 0x000a;
const BOUND_SHEET: u16 = 0x0085;
const FORMAT: u16 = 0x041e;
const XF: u16 = 0x00e0;
const ROW: u16 = 0x0208;
const COL_INFO: u16 = 0x007d;
const FORMULA: u16 = 0x0006;
const NUMBER: u16 = 0x0203;
const RK: u16 = 0x027e;
const MUL_RK: u16 = 0x00bd;

/// The version in the first record of Excel 97 and later.
const BIFF_8: u16 = 0x0600;
const HIDDEN_ROW: u16 = 0x20;
const HIDDEN_COLUMN: u16 = 0x01;

#[derive(Default)]
pub struct Biff {
    pub markup: Markup,
    /// The codes of the formats that the file defines, by their ids.
    pub codes: BTreeMap<u16, String>,
    /// The id of the format of each style.
    pub styles: Vec<u16>,
    /// The style of each number.
    pub cells: HashMap<Position, u16>,
}

impl Biff {
    /// `sheet` is its position among all sheets.
    pub fn read(bytes: &[u8], sheet: usize) -> Result<Self, Refusal> {
        let mut file = CompoundFile::open(Cursor::new(bytes))?;
        let name = if file.is_stream("Workbook") { "Workbook" } else { "Book" };
        let mut stream = Vec::new();
        file.open_stream(name)?.read_to_end(&mut stream)?;

        let mut biff = Self::default();
        let mut is_unicode = true;
        let mut starts = Vec::new();
        for (kind, data) in records(&stream) {
            match kind {
                BOF => is_unicode = word(data, 0) == BIFF_8,
                BOUND_SHEET => {
                    starts.push(usize::from(word(data, 0)) | (usize::from(word(data, 2)) << 16))
                }
                FORMAT => drop(biff.codes.insert(word(data, 0), format_code(data, is_unicode))),
                XF => biff.styles.push(word(data, 2)),
                _ => {}
            }
        }

        let sheet = starts.get(sheet).and_then(|start| stream.get(*start..));
        let sheet = sheet.ok_or_else(|| Refusal::Unreadable("it lacks a sheet".into()))?;
        records(sheet).for_each(|(kind, data)| biff.add(kind, data));
        Ok(biff)
    }

    fn add(&mut self, kind: u16, data: &[u8]) {
        let [first, second] = [0, 2].map(|at| u32::from(word(data, at)));
        match kind {
            ROW if word(data, 12) & HIDDEN_ROW != 0 => {
                self.markup.hidden_rows.push(first..first + 1)
            }
            COL_INFO if word(data, 8) & HIDDEN_COLUMN != 0 || word(data, 4) == 0 => {
                self.markup.hidden_columns.push(first..second + 1);
            }
            FORMULA | NUMBER | RK => {
                self.cells.insert((first, second), word(data, 4));
            }
            MUL_RK => {
                let (numbers, _) = data.get(4..).unwrap_or_default().as_chunks::<6>();
                for (column, number) in (second..).zip(numbers) {
                    self.cells.insert((first, column), word(number, 0));
                }
            }
            _ => {}
        }
    }
}

/// The kind and the data of each record of the workbook or the sheet that begins here. A chart
/// within a sheet has an end of its own, but comes after its cells.
fn records(mut stream: &[u8]) -> impl Iterator<Item = (u16, &[u8])> {
    iter::from_fn(move || {
        let kind = word(stream, 0);
        let (data, rest) = stream.get(4..)?.split_at_checked(word(stream, 2).into())?;
        stream = rest;
        (kind != EOF).then_some((kind, data))
    })
}

/// Returns 0 beyond the end.
fn word(data: &[u8], at: usize) -> u16 {
    data.get(at..).and_then(<[u8]>::first_chunk).map_or(0, |bytes| u16::from_le_bytes(*bytes))
}

fn format_code(data: &[u8], is_unicode: bool) -> String {
    let text = data.get(if is_unicode { 5 } else { 3 }..).unwrap_or_default();
    let is_wide = is_unicode && word(data, 3) & 0x100 != 0;
    if is_wide {
        return encoding_rs::UTF_16LE.decode_without_bom_handling(text).0.into_owned();
    }
    // Only ASCII is the same in all code pages of the earlier versions.
    text.iter().filter(|byte| is_unicode || byte.is_ascii()).map(|byte| char::from(*byte)).collect()
}
