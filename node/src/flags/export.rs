//! The flags of commands that export to a file.

use std::path::Path;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use minidlt_client::export::{Format, What};
use serde::de::DeserializeOwned;
use serde_json::Value;

pub fn what() -> impl TypedValueParser<Value = What> {
    one_of(["blocks", "transactions", "records"].map(PossibleValue::new))
}

pub fn format() -> impl TypedValueParser<Value = Format> {
    let formats = [
        ("jsonl", "One JSON object per line"),
        ("csv", "CSV for programs, with text unchanged"),
        (
            "spreadsheet",
            "CSV for spreadsheets, with an apostrophe before text that would be run as a formula",
        ),
        ("xlsx", "An Excel workbook, with typed text, number and date cells"),
    ];
    one_of(formats.map(|(name, help)| {
        PossibleValue::new(name).help(help).aliases((name == "jsonl").then_some("json"))
    }))
}

/// The format that a file's ending asks for.
pub fn format_of(out: &Path) -> Format {
    match out.extension().map(|ending| ending.to_ascii_lowercase()) {
        Some(ending) if ending == "xlsx" => Format::Xlsx,
        Some(ending) if ending == "csv" => Format::Spreadsheet,
        _ => Format::Jsonl,
    }
}

/// Parses the name that a variant of `T` has in JSON.
fn one_of<T, const N: usize>(names: [PossibleValue; N]) -> impl TypedValueParser<Value = T>
where
    T: DeserializeOwned + Clone + Send + Sync + 'static,
{
    PossibleValuesParser::new(names).try_map(|name| serde_json::from_value(Value::String(name)))
}
