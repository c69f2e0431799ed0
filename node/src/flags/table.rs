//! Where a table goes: to a terminal, a pipe, or a file.

use std::{io::Write as _, path::PathBuf};

use minidlt_client::{
    counted,
    export::{Format, Grid},
};
use minidlt_networks::interrupt::Interrupts;
use serde_json::Value;

use super::export;
use crate::{
    aligned_table,
    failure::{Failure, Interruption},
    say,
};

#[derive(Debug, clap::Args)]
pub struct TableFlags {
    /// Output format [default: a text table, or from the extension of --out]
    #[arg(long, value_parser = export::format(), requires_if("xlsx", "out"))]
    format: Option<Format>,
    /// Write the result to this file, which must not exist
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

impl TableFlags {
    /// `None` also if the flags contradict each other, which [`Self::write`] refuses.
    pub fn format(&self) -> Option<Format> {
        export::chosen(self.out.as_deref(), self.format).ok().flatten()
    }

    /// `headings` are as for [`aligned_table::print`].
    pub async fn write(
        &self,
        headings: Vec<(String, bool)>,
        mut next: impl AsyncFnMut() -> Result<Option<Vec<Value>>, Failure>,
    ) -> Result<(), Failure> {
        let Some(format) = export::chosen(self.out.as_deref(), self.format)? else {
            return aligned_table::print(headings, next).await;
        };
        let grid =
            Grid::new(format, &headings.into_iter().map(|(name, _)| name).collect::<Vec<_>>());
        let Some(out) = &self.out else {
            say::document(&grid.heading()?)?;
            while let Some(row) = next().await? {
                say::document(&grid.line(row)?)?;
            }
            return Ok(());
        };
        let write = async {
            let mut file = grid.begin_file(out)?;
            while let Some(row) = next().await? {
                grid.add(&mut file, row)?;
            }
            Ok::<_, Failure>(file.finish()?)
        };
        // A file that is not complete is removed when the work is dropped.
        let written = Interrupts::listen()?.until_interrupted(write).await;
        let count = written
            .unwrap_or_else(|signal| Err(Failure::interrupted(signal, Interruption(signal))))?;
        Ok(writeln!(say::out(), "{} in {}", counted(count, "row"), out.display())?)
    }
}
