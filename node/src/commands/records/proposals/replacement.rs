//! Words for what differs between a proposal and the one that it replaces.

use minidlt_client::{
    changes::Summary,
    keyed::{Keys, differences},
    time::rfc3339,
};
use minidlt_client_core::differences::{Differences, RecordDifference};
use minidlt_protocol::{
    draft::Draft,
    keyed::{self, FieldChange},
    transaction::Operation,
    types::{Name, Timestamp},
};
use serde_json::{Value, json};

/// A line for each record and each file that is new, gone or different, and one for the rest.
pub fn changes(old: &Draft, new: &Draft, keys: &Keys) -> Vec<String> {
    let Differences { records, files, mut terms } = Differences::of(old, new, &keys.fields());
    let of_record = |RecordDifference { row, before, after, fields, terms }| {
        let name = name(if after.is_some() { new } else { old }, row, keys);
        let sides = [before, after]
            .map(|edit| edit.map(|edit| edit.get("content").cloned().unwrap_or(json!({}))));
        line(&name, sides, &[fields, terms].concat())
    };
    let of_file = |FieldChange { field, from, to }| {
        let changes = keyed::changes(&json!(from), &json!(to));
        line(&format!("file {field}"), [from, to], &changes)
    };
    let mut lines: Vec<_> =
        records.into_iter().map(of_record).chain(files.into_iter().map(of_file)).collect();
    for FieldChange { from, to, .. } in
        terms.iter_mut().filter(|change| change.field == "private.until")
    {
        for time in from.iter_mut().chain(to) {
            *time = rfc3339(Timestamp::from_millis(time.as_u64().unwrap_or_default())).into();
        }
    }
    lines.extend((!terms.is_empty()).then(|| differences(&terms)));
    if lines.is_empty() { vec!["nothing differs but the time".into()] } else { lines }
}

fn name(draft: &Draft, row: usize, keys: &Keys) -> String {
    let kind = |name: &Option<Name>| name.as_ref().map_or("record".into(), Name::to_string);
    let operation = &draft.body.operation;
    let edits = draft.body.operation.edits();
    match operation {
        Operation::Record { record_type, .. } => kind(record_type),
        Operation::Private(private) => kind(&private.record_type),
        Operation::Batch(batch) if row >= edits.len() => {
            format!("{} (record {row})", kind(&batch.private[row - edits.len()].record_type))
        }
        Operation::Revise(_) | Operation::Batch(_) => {
            let what = if edits[row].content.is_none() { "the cancellation of " } else { "" };
            format!("{what}{}", keys.name(&edits[row], &draft.body.author.organisation))
        }
        other => Summary::from(other).to_string(),
    }
}

fn line(name: &str, sides: [Option<Value>; 2], changes: &[FieldChange]) -> String {
    match sides {
        [Some(_), Some(_)] => format!("{name}: {}", differences(changes).trim_start()),
        [Some(old), None] => format!("drops {name}: {old}"),
        [None, new] => format!("adds {name}: {}", new.unwrap_or_default()),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use minidlt_client::signer::UNSIGNED;
    use minidlt_protocol::{registry::KeyRules, transaction::SignedTransaction, types::Hash};

    use super::*;

    #[test]
    fn replacement_is_described_as_the_vectors_say() {
        let vectors: Value =
            serde_json::from_str(include_str!("../../../../clients/core/vectors.json")).unwrap();
        let rules = KeyRules { key: vec!["id".into()], ..KeyRules::default() };
        let keys = Keys::from(BTreeMap::from([("lot".parse().unwrap(), rules)]));
        for case in vectors["changes"].as_array().unwrap() {
            let [before, after] = ["before", "after"].map(|side| {
                let body = json!({
                    "network": Hash::ZERO, "author": {
                        "name": "a",
                        "organisation": "Farm",
                    }, "created": 0, "expires": 1,
                    "nonce": 0, "operation": case[side],
                });
                let signed = SignedTransaction::new(vec![], UNSIGNED);
                let body = serde_json::from_value(body).unwrap();
                Draft { signed, body, id: Hash::ZERO, content: None, batch: vec![] }
            });
            assert_eq!(json!(changes(&before, &after, &keys)), case["lines"], "{}", case["name"]);
        }
    }
}
