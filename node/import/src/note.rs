//! Tells people how a file is read, where that is beyond doubt.

use std::fmt;

use crate::names::typed;

/// Most characters at each end of a message that is shortened.
const KEPT_CHARS: usize = 600;

/// A decision about a file that people should know.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
#[serde(tag = "code", rename_all = "kebab-case")]
pub enum Note {
    Title {
        line: u64,
        cell: String,
    },
    /// A column is text although some cells are numbers.
    Text {
        column: String,
        line: u64,
        cell: String,
        why: &'static str,
    },
    /// Headings that are not the names of their fields, and these.
    Matched {
        columns: Vec<(String, String)>,
    },
    /// Each row is an item of this list.
    Lines {
        list: String,
    },
    /// The table is an export of the chain.
    Export,
    /// The JSON is an export of records.
    Envelope,
    /// The file is an export from which the records cannot be taken.
    WholeExport,
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Self::Title { line, cell } => format!("line {line} is skipped as a title: {cell:?}"),
            Self::Text { column, line, cell, why } => format!(
                "column {column:?} is text, as line {line} has {cell:?}{why}; use --number {} to \
                 override this",
                typed(&[column])
            ),
            Self::Matched { columns } => {
                let matched =
                    columns.iter().map(|(heading, field)| format!("{heading:?} is {field:?}"));
                format!(
                    "column {}; use --map HEADING=FIELD to override this",
                    matched.collect::<Vec<_>>().join(", ")
                )
            }
            Self::Lines { list } => {
                format!("rows with the same key are one record, with a line of {list:?} in each")
            }
            Self::Export => {
                "it is an export, so the columns from height to content are left out".into()
            }
            Self::Envelope => "it is an export, so the records are taken from \"content\"".into(),
            Self::WholeExport => "it is an export, but each row is read whole, with its place on \
                                  the ledger; to load the records themselves, use a file from: \
                                  minidlt export records --format jsonl"
                .into(),
        };
        f.write_str(&shortened(text))
    }
}

/// Leaves out the middle of a long message. That is a cell: the place comes before it, and the
/// advice after it.
pub fn shortened(mut message: String) -> String {
    let start = message.char_indices().nth(KEPT_CHARS);
    let end = message.char_indices().nth_back(KEPT_CHARS);
    if let (Some((start, _)), Some((end, _))) = (start, end)
        && start < end
    {
        message.replace_range(start..end, "…");
        message.shrink_to_fit();
    }
    message
}
