//! A row as both databases take it: each cell is text, or null.

use std::fmt::Display;

use minidlt_client_base::time::rfc3339;
use minidlt_protocol::types::{Height, Timestamp};
use serde::Serialize;

pub type SqlRow = Vec<Option<String>>;

/// The end of the year 9999. A term may be later, and no database shows such a time alike.
const LAST_TIME: Timestamp = Timestamp::from_millis(253_402_300_799_999);
const STAND_IN: &str = "\u{fffd}";

/// Makes a row, cell by cell.
#[derive(Clone, Default)]
pub struct Cells {
    row: SqlRow,
    /// Members of a JSON object: the columns that had a NUL.
    originals: Vec<String>,
}

impl Cells {
    /// A number, a hash or a name: what cannot have a NUL.
    pub fn plain(self, value: impl Display) -> Self {
        self.optional(Some(value))
    }

    pub fn optional(mut self, value: Option<impl Display>) -> Self {
        self.row.push(value.map(|value| value.to_string()));
        self
    }

    pub fn flag(self, value: bool) -> Self {
        self.plain(u8::from(value))
    }

    pub fn time(self, time: Option<Timestamp>) -> Self {
        self.optional(time.map(time_text))
    }

    pub fn text(mut self, column: &str, text: Option<&str>) -> Self {
        if let Some(text) = text.filter(|text| text.contains('\0')) {
            self.originals.push(format!("\"{column}\":{}", serde_json::Value::from(text)));
        }
        self.optional(text.map(|text| text.replace('\0', STAND_IN)))
    }

    pub fn json(mut self, column: &str, value: Option<&impl Serialize>) -> Self {
        // Validators accept no content that is not JSON.
        let json =
            value.map(|value| serde_json::to_string(value).unwrap_or_else(|_| "null".into()));
        let stored = json.map(|json| match without_nul(&json) {
            Some(stored) => {
                self.originals.push(format!("\"{column}\":{json}"));
                stored
            }
            None => json,
        });
        self.row.push(stored);
        self
    }

    /// Ends with the column `original`.
    pub fn with_original(mut self) -> SqlRow {
        self.row.push(
            (!self.originals.is_empty()).then(|| format!("{{{}}}", self.originals.join(","))),
        );
        self.row
    }

    pub fn row(self) -> SqlRow {
        self.row
    }
}

/// In UTC, as SQLite writes times: it compares them as text, also with `current_timestamp`.
pub fn time_text(time: Timestamp) -> String {
    rfc3339(time.min(LAST_TIME)).replace('T', " ").replace('Z', "")
}

/// `None` if this JSON has no NUL.
fn without_nul(json: &str) -> Option<String> {
    const NUL: &str = r"\u0000";
    const BACKSLASH: &str = r"\\";
    let parts = json
        .contains(NUL)
        .then(|| json.split(BACKSLASH).map(|part| part.replace(NUL, STAND_IN)))?;
    Some(parts.collect::<Vec<_>>().join(BACKSLASH)).filter(|stored| stored != json)
}

/// What a row takes of memory, roughly.
pub fn bytes_of(row: &SqlRow) -> usize {
    row.iter().map(|cell| 2 * size_of_val(cell) + cell.as_ref().map_or(0, String::len)).sum()
}

/// Where a transaction is: its block, and its position there.
pub type Place = (Height, usize);

pub fn cells_at((height, position): Place) -> Cells {
    Cells::default().plain(height).plain(position)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn nul_is_replaced_and_the_original_is_kept() {
        let row = |value: &Value| Cells::default().json("content", Some(value)).with_original();
        let read = |cell: &Option<String>| {
            cell.as_ref().map(|text| serde_json::from_str::<Value>(text).unwrap())
        };
        let odd = json!({"a\0": ["\\\0", r"\u0000"]});
        let harmless = json!([r"\u0000", r"\\u0000"]);
        assert_eq!(read(&row(&odd)[0]), Some(json!({"a\u{fffd}": ["\\\u{fffd}", r"\u0000"]})));
        assert_eq!(read(&row(&odd)[1]), Some(json!({ "content": odd })));
        assert_eq!(row(&harmless), [Some(harmless.to_string()), None]);
        let row = Cells::default().text("data", Some("a\0")).with_original();
        assert_eq!(
            (row[0].as_deref(), read(&row[1])),
            (Some("a\u{fffd}"), Some(json!({"data": "a\0"})))
        );
    }
}
