//! Applies the [inventory](minidlt_rules::inventory) to transactions as the API shows them.
//!
//! Only the members that decide who gets a content are read, so that the transactions of later
//! releases count, too.

use minidlt_core::types::{Hash, Name};
use minidlt_rules::{
    inventory::{ContentKind, InventoryChange},
    private::{CustodyChange, PrivateEdit, PrivateRecord, Share},
};
use serde::{Deserialize as _, Serialize};
use serde_json::Value;

use crate::proposals::items;

/// The records that one transaction gives to an organisation. Secrets do not count, because nobody
/// is shown them.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub struct Entitlement {
    /// Whether it gets one of the transaction's own records.
    pub receives: bool,
    /// The private id of an earlier record that it gets.
    pub shared: Option<String>,
}

/// `transaction` has an `operation`, and a `result` if that is known.
pub fn entitlement(transaction: &Value, organisation: &Name) -> Entitlement {
    let operation = &transaction["operation"];
    let is_ok = transaction["result"]["status"] != "failed";
    let gives = |changes: Vec<InventoryChange<'_>>| {
        changes
            .iter()
            .filter_map(|change| change.gives_to(organisation))
            .any(|held| held.kind == ContentKind::Record)
    };
    let records: Vec<_> =
        items(&operation["batch"]["private"]).chain(operation.get("private")).map(record).collect();
    let receives = gives(InventoryChange::of_records(
        records.iter().map(|record| (Hash::ZERO, record)),
        is_ok,
    ));
    let share = &operation["custody"]["share"];
    let is_shared = Name::deserialize(&share["with"]).is_ok_and(|with| {
        let change = CustodyChange::Share(Share { record: Hash::ZERO, root: Hash::ZERO, with });
        gives(InventoryChange::of_custody(&change, is_ok))
    });
    Entitlement { receives, shared: share["record"].as_str().filter(|_| is_shared).map(Into::into) }
}

fn record(shown: &Value) -> PrivateRecord {
    let names =
        |list: &str| items(&shown[list]).filter_map(|name| Name::deserialize(name).ok()).collect();
    let keyed = PrivateEdit::deserialize(&shown["keyed"]).ok();
    PrivateRecord {
        readers: names("readers"),
        keyed,
        ..PrivateRecord::new(Hash::ZERO, names("holders"))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn entitlement_follows_the_inventory() {
        let of = |operation: &Value, status: &str| {
            entitlement(
                &json!({"operation": operation, "result": {"status": status}}),
                &"B".parse().unwrap(),
            )
        };
        let revision = json!({
            "holders": ["A"],
            "readers": ["B"],
            "keyed": {"create": {"tag": Hash::ZERO}},
            "new": 1,
        });
        let batch = json!({"batch": {"private": [revision]}});
        assert!(of(&batch, "ok").receives && !of(&batch, "failed").receives);
        assert!(!of(&json!({"private": {"holders": ["A"]}}), "ok").receives);
        assert!(!of(&json!({"private": {"holders": ["B"], "keyed": "secret"}}), "ok").receives);
        let share = json!({"custody": {"share": {"record": "ab", "with": "B"}}});
        assert_eq!(
            [of(&share, "ok").shared, of(&share, "failed").shared],
            [Some("ab".into()), None]
        );
    }
}
