//! `minidlt record-type template`: an empty table for the records of a type.

use std::{ffi::OsStr, io::Write as _, path::PathBuf};

use minidlt_client::{
    ClientError,
    api::record_types::{existing_type, fields_with_lines},
    block_on, counted,
    export::{Format, TableFile},
};
use minidlt_import::RowWriter;
use minidlt_protocol::{registry::ComputedField, types::Name};

use crate::{failure::Failure, flags::connect::ConnectNode, say};

/// Create an empty spreadsheet with a column for each field of a type
#[derive(Debug, clap::Args)]
pub struct Template {
    #[command(flatten)]
    connect: ConnectNode,
    /// The record type's name
    #[arg(value_name = "NAME")]
    name: Name,
    /// The output file, .xlsx or .csv, which must not exist
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    /// Add columns to enter each item of this list in its own row [default FIELD: the only list of
    /// objects]
    #[arg(long, value_name = "FIELD", num_args = 0..=1, default_missing_value = "")]
    lines: Option<String>,
}

impl Template {
    pub fn run(self) -> Result<(), Failure> {
        let Self { connect, name, out, lines } = self;
        let format =
            match out.extension().and_then(OsStr::to_str).map(str::to_ascii_lowercase).as_deref() {
                Some("xlsx") => Format::Xlsx,
                Some("csv") => Format::Spreadsheet,
                _ => {
                    return Err(ClientError::Usage(
                        "--out: the file name must end in .xlsx or .csv".into(),
                    )
                    .into());
                }
            };
        block_on(async {
            let found = existing_type(&connect.session()?.into_node().await?, &name).await?;
            let fields = fields_with_lines(&found, lines.as_deref())?;
            let mut columns = fields.names();
            columns.retain(|column| {
                ComputedField::all(&found.checks).all(|computed| computed.name != column)
            });
            if columns.is_empty() {
                let what = format!(
                    "the schema of record type {name} names no fields; give it \"properties\""
                );
                return Err(Failure::failed(ClientError::Usage(what)));
            }
            let count = counted(RowWriter::new(&fields, &columns).columns.len(), "column");
            TableFile::begin(&out, format, fields, columns)?.finish()?;
            let out = out.display();
            Ok(writeln!(
                say::out(),
                "{count} in {out}; fill it in, then: minidlt submit {out} --type {name}"
            )?)
        })
    }
}
