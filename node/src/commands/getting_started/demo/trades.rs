//! The sample data. It is part of the program, so it is there wherever the program is installed.

use std::io::Cursor;

use minidlt_import::{Format, Options, RecordError, Records, look};

/// 560 trades. The README beside the file says where they are from.
const TRADES: &str = include_str!("../../../../samples/trades.csv");

/// Their name in errors.
pub const NAME: &str = "the sample trades";

pub fn open() -> Result<Records, RecordError> {
    let (looked, _) = look(&mut Cursor::new(TRADES), NAME, Format::Table, &Options::default())?;
    Ok(looked.records(TRADES.as_bytes()))
}
