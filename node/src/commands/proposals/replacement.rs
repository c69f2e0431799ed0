//! What differs between a proposal and the one that it replaces, by the signed bytes of both.

use minidlt_client::{
    changes::Summary,
    keyed::{Keys, differences},
    proposals::files,
    time::rfc3339,
};
use minidlt_protocol::{
    draft::Draft,
    keyed::{self, Edit, is_same},
    private::Attachment,
    transaction::Operation,
    types::Name,
};
use serde_json::{Value, json};

/// Among how many records without a key the one is looked for that a changed one comes from.
const CANDIDATES: usize = 32;

/// A record, a file or a change, with what people call it.
type Part = (String, Value);

/// A line for each record and each file that is new, gone or different.
pub fn changes(before: &Draft, after: &Draft, keys: &Keys) -> Vec<String> {
    let lines = compare(parts(before, keys), parts(after, keys));
    if lines.is_empty() { vec!["nothing differs but the time".into()] } else { lines }
}

fn parts(draft: &Draft, keys: &Keys) -> Vec<Part> {
    let (operation, author) = (&draft.body.operation, &draft.body.author.organisation);
    let kind = |name: &Option<Name>| name.as_ref().map_or("record".into(), Name::to_string);
    let of_edit = |edit: &Edit| match &edit.content {
        Some(content) => (keys.name(edit, author), json!(content)),
        None => (format!("the cancellation of {}", keys.name(edit, author)), json!({})),
    };
    let mut parts = match (operation, &draft.content) {
        (Operation::Record { record_type, contents, .. }, _) => {
            contents.iter().map(|content| (kind(record_type), json!(content))).collect()
        }
        (Operation::Revise(edits), _) => edits.iter().map(of_edit).collect(),
        (Operation::Private(private), Some(content)) => {
            let to_be = Summary::from(operation).what;
            let terms = json!({ "holders": private.holders, "until": private.until.map(rfc3339), "to be": to_be });
            vec![(kind(&private.record_type), json!(content.record)), ("the private record".into(), terms)]
        }
        _ => vec![(Summary::from(operation).to_string(), innermost(draft.operation()))],
    };
    let of_file =
        |Attachment { name, bytes, sha256 }| (format!("file {name}"), json!({ "bytes": bytes, "sha256": sha256 }));
    parts.extend(files(operation, draft.content.as_ref()).into_iter().map(of_file));
    parts
}

/// The fields of a change, without the names of its kinds around them.
fn innermost(value: Value) -> Value {
    match value.as_object().filter(|members| members.len() == 1).and_then(|members| members.values().next()) {
        Some(inner @ Value::Object(_)) => innermost(inner.clone()),
        _ => value,
    }
}

/// Equal parts are paired first, so a row that is taken out does not shift the others.
fn compare(mut before: Vec<Part>, mut after: Vec<Part>) -> Vec<String> {
    after.retain(|(name, value)| {
        let same = before.iter().position(|(old_name, old)| old_name == name && is_same(old, value));
        same.map(|at| before.remove(at)).is_none()
    });
    let mut lines = Vec::new();
    for (name, value) in after {
        let likeness = |old: &Value| keyed::changes(old, &value).len();
        let alike = before.iter().enumerate().filter(|(_, (old_name, _))| *old_name == name).take(CANDIDATES);
        let nearest = alike.min_by_key(|(_, (_, old))| likeness(old)).map(|(at, _)| at);
        lines.push(match nearest.map(|at| before.remove(at).1) {
            Some(old) if old.is_object() && value.is_object() => {
                format!("{name}: {}", differences(&keyed::changes(&old, &value)))
            }
            Some(old) => format!("{name}: {old} → {value}"),
            None => format!("adds {name}: {value}"),
        });
    }
    lines.extend(before.iter().map(|(name, value)| format!("drops {name}: {value}")));
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replacement_names_the_rows_that_differ_and_no_others() {
        let row = |number: u8, kg: u8| ("lot".to_owned(), json!({"number": number, "kg": kg}));
        let file = ("file a.pdf".to_owned(), json!({"bytes": 1}));
        let lines = compare(
            vec![row(1, 10), row(2, 20), row(3, 30), row(4, 40)],
            vec![row(2, 20), row(3, 31), row(4, 40), file],
        );
        assert_eq!(lines, ["lot: kg 30 → 31", "adds file a.pdf: {\"bytes\":1}", "drops lot: {\"kg\":10,\"number\":1}"]);
    }
}
