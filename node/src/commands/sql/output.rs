//! The answer to a query: on a terminal, in a pipe, or as a file.

use std::{io::Write as _, path::Path};

use minidlt_client::{
    counted,
    export::{Format, Grid},
};
use minidlt_mirror::Answer;
use minidlt_networks::interrupt::Interrupts;

use crate::{
    aligned_table,
    failure::{Failure, Interruption},
    say,
};

pub async fn print_table(answer: &mut Answer) -> Result<(), Failure> {
    let headings = answer.columns.iter().map(|name| (name.clone(), false)).collect();
    aligned_table::print(headings, async || Ok(answer.next().await?)).await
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
