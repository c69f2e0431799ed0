//! An export marks each private row with its holders. Such a row reaches nobody else when it is
//! loaded again, unless a private type chooses its holders, or its user insists on publishing it.

use minidlt_core::types::Name;
use minidlt_rules::api::rows::{HELD_PRIVATELY, Objection};
use serde_json::Value;

/// The column or member of an exported row that lists its holders. It is empty in a public row.
pub const HOLDERS: &str = "_holders";

/// Returns the holders with which a row is marked, or `None` if it has no mark.
pub fn marked_holders(row: &Value) -> Option<Vec<&str>> {
    let mark = &row[HOLDERS];
    if mark.is_null() || mark == "" { None } else { Some(names_in(mark)) }
}

/// Returns the names in a list, or in a cell that has one as an export, JSON or SQL writes it.
pub fn names_in(list: &Value) -> Vec<&str> {
    match list {
        Value::Array(names) => names.iter().filter_map(Value::as_str).collect(),
        Value::String(cell) => {
            let names = cell.split(['[', ']', '{', '}', '"', '\'', ',', ';', ' ']);
            names.filter(|name| !name.is_empty()).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns the refusal of a marked row that would be public. It lacks advice.
pub fn objection_to_publishing() -> Objection {
    let detail = "it is an export of a private record, and would become permanently visible to all \
                  members";
    Objection { kind: HELD_PRIVATELY.into(), detail: detail.into(), errors: Vec::new() }
}

/// Returns the refusal of a marked row that would reach an organisation which its mark lacks.
pub(crate) fn objection_to_holder(name: &Name) -> Objection {
    let detail = format!(
        "it is an export of a private record that {name} does not hold; load it separately, for its \
         own holders"
    );
    Objection { kind: "bad-request".into(), detail, errors: Vec::new() }
}
