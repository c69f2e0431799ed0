//! The limits of tables and workbooks. A file beyond one is refused as soon as that is known.

/// Most columns of a table or a sheet.
pub const MAX_COLUMNS: usize = 2_000;
/// Most rows above a table's heading, without empty ones.
pub const MAX_TITLES: usize = 64;
/// Largest workbook. A larger sheet can be saved as CSV, which is not held in memory.
pub const MAX_BOOK_BYTES: u64 = 64 << 20;
/// Most bytes of a workbook's parts when they are unpacked, and of the texts of its cells.
pub const MAX_UNPACKED_BYTES: u64 = 256 << 20;
/// Most cells of a sheet: its rows that are not empty, times its width. In `.ods` and `.xls`, empty
/// rows and the other sheets count, too.
pub const MAX_CELLS: usize = 5_000_000;
/// Longest text of one record or one cell. An encoded record is much smaller, but escapes can make
/// its text long.
pub const MAX_VALUE_BYTES: usize = 1 << 20;
