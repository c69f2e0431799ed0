//! Prints rows in aligned columns.

use std::io::Write as _;

use minidlt_client::export::text_of;
use serde_json::Value;

use crate::{failure::Failure, say};

/// Limit: the columns of a table are as wide as so many first rows need, up to so many characters.
const MEASURED_ROWS: usize = 200;
const WIDEST: usize = 80;

/// Columns with numbers are right-aligned, and so are those whose heading comes with `true`.
pub async fn print(
    headings: Vec<(String, bool)>,
    mut next: impl AsyncFnMut() -> Result<Option<Vec<Value>>, Failure>,
) -> Result<(), Failure> {
    let mut rows: Vec<Vec<Value>> =
        vec![headings.iter().map(|(name, _)| name.as_str().into()).collect()];
    while rows.len() <= MEASURED_ROWS
        && let Some(row) = next().await?
    {
        rows.push(row);
    }
    let shown = |cell: &Value| say::one_line(&text_of(cell.clone()));
    let column = |at: usize| {
        let width =
            rows.iter().map(|row| shown(&row[at]).chars().count()).max().unwrap_or_default();
        (width.min(WIDEST), headings[at].1 || rows.iter().any(|row| row[at].is_number()))
    };
    let columns: Vec<(usize, bool)> = (0..headings.len()).map(column).collect();
    let print = |row: &Vec<Value>| {
        let cells = row.iter().map(shown).zip(&columns).map(|(cell, &(width, has_numbers))| {
            if has_numbers { format!("{cell:>width$}") } else { format!("{cell:width$}") }
        });
        writeln!(say::out(), "{}", cells.collect::<Vec<_>>().join("  ").trim_end())
    };
    rows.iter().try_for_each(print)?;
    while let Some(row) = next().await? {
        print(&row)?;
    }
    Ok(())
}
