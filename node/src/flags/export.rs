//! The flags of commands that export to a file.

use std::path::Path;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use minidlt_client::{
    ClientError,
    export::{Format, What},
};
use serde::de::DeserializeOwned;
use serde_json::Value;

pub fn what() -> impl TypedValueParser<Value = What> {
    one_of(["blocks", "transactions", "records"].map(PossibleValue::new))
}

pub fn format() -> impl TypedValueParser<Value = Format> {
    let formats = [
        ("jsonl", "One JSON object per line"),
        ("csv", "CSV, with an apostrophe before text that a spreadsheet would run as a formula"),
        ("spreadsheet", "The same with a byte order mark, which Excel needs"),
        ("xlsx", "An Excel workbook, with typed text, number and date cells"),
    ];
    one_of(formats.map(|(name, help)| {
        PossibleValue::new(name).help(help).aliases((name == "jsonl").then_some("json"))
    }))
}

/// Returns the format of a table that goes to a file or to standard output. `None` is for a table
/// that people read there.
pub fn chosen(out: Option<&Path>, given: Option<Format>) -> Result<Option<Format>, ClientError> {
    let Some(out) = out else { return Ok(given) };
    Format::of_file(out, given).map(Some)
}

/// Parses the name that a variant of `T` has in JSON.
fn one_of<T, const N: usize>(names: [PossibleValue; N]) -> impl TypedValueParser<Value = T>
where
    T: DeserializeOwned + Clone + Send + Sync + 'static,
{
    PossibleValuesParser::new(names).try_map(|name| serde_json::from_value(Value::String(name)))
}
