//! Warns of keyed rows that already wait, with other values, in one of the user's proposals.

use std::collections::BTreeMap;

use minidlt_client::NodeClient;
use minidlt_client_core::{
    proposals::{edits, private_rows, whole},
    sheet::Change,
};
use minidlt_import::Place;
use minidlt_protocol::{record_type::RecordType, transaction::Content, types::Name};
use minidlt_wire::Folder;
use serde_json::{Value, json};

use crate::say;

/// Warns once for each such proposal. This is only advice, so proposals that cannot be read are
/// skipped.
pub async fn warn_of_duplicates(
    node: &NodeClient,
    name: &Name,
    definition: &RecordType,
    rows: &[Change],
    places: &[Place],
) {
    let Some(keyed) = &definition.keyed else { return };
    let Ok(own) = node.proposals_in(Some(Folder::Yours), None).await else { return };
    let key_of = |record: &Value| {
        Value::from_iter(keyed.key.iter().map(|field| record[field.as_str()].clone())).to_string()
    };
    let with_key = |row: &Change| Some(key_of(&row.edit.content.as_ref()?.to_json().ok()?));
    let by_key: BTreeMap<String, &Change> =
        rows.iter().filter_map(|row| Some((with_key(row)?, row))).collect();
    for proposal in own.proposals {
        let id = proposal.id;
        let Ok(proposal) = whole(node, &json!(proposal)).await else { continue };
        let private =
            private_rows(&proposal).map(|(record, content)| (&record["type"], &content["record"]));
        let records = edits(&proposal).map(|edit| (&edit["type"], &edit["content"])).chain(private);
        let changed = records.filter(|(record_type, _)| **record_type == json!(name)).find_map(
            |(_, record)| {
                by_key
                    .get(&key_of(record))
                    .filter(|row| row.edit.content != Some(Content::from_json(record)))
            },
        );
        if let Some(row) = changed {
            say::warn(format_args!(
                "{}: this record also waits with other values in proposal {id}, which can still be \
                 signed; withdraw that, and next time correct a proposal with --replaces",
                places[row.row]
            ));
        }
    }
}
