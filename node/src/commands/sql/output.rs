//! The answer to a query: on a terminal, in a pipe, or as a file.

use std::{io::Write as _, path::Path};

use minidlt_client::{
    counted,
    export::{Format, Grid, text_of},
};
use minidlt_mirror::Answer;
use minidlt_networks::interrupt::Interrupts;
use serde_json::Value;

use crate::{
    failure::{Failure, Interruption},
    say,
};

/// Limit: the columns of a table are as wide as so many first rows need, up to so many characters.
const MEASURED_ROWS: usize = 200;
const WIDEST: usize = 80;

pub async fn print_table(answer: &mut Answer) -> Result<(), Failure> {
    let mut rows: Vec<Vec<Value>> = vec![answer.columns.iter().map(|name| name.as_str().into()).collect()];
    while rows.len() <= MEASURED_ROWS
        && let Some(row) = answer.next().await?
    {
        rows.push(row);
    }
    let shown = |cell: &Value| say::one_line(&text_of(cell.clone()));
    let column = |at: usize| {
        let width = rows.iter().map(|row| shown(&row[at]).chars().count()).max().unwrap_or_default();
        (width.min(WIDEST), rows.iter().any(|row| row[at].is_number()))
    };
    let columns: Vec<(usize, bool)> = (0..answer.columns.len()).map(column).collect();
    let print = |row: &Vec<Value>| {
        let cells = row.iter().map(shown).zip(&columns).map(|(cell, &(width, has_numbers))| match has_numbers {
            true => format!("{cell:>width$}"),
            false => format!("{cell:width$}"),
        });
        writeln!(say::out(), "{}", cells.collect::<Vec<_>>().join("  ").trim_end())
    };
    rows.iter().try_for_each(print)?;
    while let Some(row) = answer.next().await? {
        print(&row)?;
    }
    Ok(())
}

pub async fn print(answer: &mut Answer, format: Format) -> Result<(), Failure> {
    let grid = Grid::new(format, &answer.columns);
    say::document(&grid.heading()?)?;
    while let Some(row) = answer.next().await? {
        say::document(&grid.line(row)?)?;
    }
    Ok(())
}

/// If it may have private records, only its owner can read the file.
pub async fn write(answer: &mut Answer, format: Format, out: &Path, is_private: bool) -> Result<(), Failure> {
    format.misfit(out).iter().for_each(say::warn);
    let write = async {
        let grid = Grid::new(format, &answer.columns);
        let mut file = grid.begin_file(out)?;
        if is_private {
            file.only_for_owner();
        }
        while let Some(row) = answer.next().await? {
            grid.add(&mut file, row)?;
        }
        Ok::<_, Failure>(file.finish()?)
    };
    // A file that is not complete is removed when the work is dropped.
    let written = Interrupts::listen()?.unless_told(write).await;
    let count = written.unwrap_or_else(|signal| Err(Failure::interrupted(signal, Interruption(signal))))?;
    Ok(writeln!(say::out(), "{} in {}", counted(count, "row"), out.display())?)
}
