//! Finds the differences between a proposal and the one that it replaces, from the signed bytes of
//! both.
//!
//! *Terms* here means everything besides record contents and files, such as the holders.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use minidlt_core::{
    private::{Attachment, PrivateContent},
    sha256::sha256,
};
use minidlt_rules::{
    api::draft::Draft,
    keyed::{FieldChange, changes, whole},
    transaction::Operation,
};
use serde_json::{Map, Value, json};

/// Limit: about how many pairs of rows are tried to find the row that each changed one comes from.
const COMPARED_PAIRS: usize = 50_000;

/// The fields of the key, by record type.
pub type KeyFields = BTreeMap<String, Vec<String>>;

pub struct Differences {
    /// Changed and added records, then removed ones.
    pub records: Vec<RecordDifference>,
    /// Files by name, each with `bytes` and `sha256`.
    pub files: Vec<FieldChange>,
    /// All other changes, named by paths such as `private.holders`.
    pub terms: Vec<FieldChange>,
}

pub struct RecordDifference {
    /// Its position in the later proposal, or in the earlier one if it is removed.
    pub row: usize,
    /// The edit as JSON. A record without a key has only `content`.
    pub before: Option<Value>,
    pub after: Option<Value>,
    /// A content that has no fields counts as one field with an empty name.
    pub fields: Vec<FieldChange>,
    /// The rest of the edit, such as `replaces`.
    pub terms: Vec<FieldChange>,
}

impl Differences {
    /// Compares two proposals. Rows of a type in `keys` are paired by key. Any other row is paired
    /// with the most similar one.
    pub fn of(before: &Draft, after: &Draft, keys: &KeyFields) -> Self {
        let by_row =
            [before, after].iter().any(|draft| matches!(draft.body.operation, Operation::Batch(_)));
        let (old, old_files, old_rest) = parts(before, by_row);
        let (new, files, rest) = parts(after, by_row);

        let record = |(from, to): (Option<usize>, Option<usize>)| {
            let before = from.map(|at| old[at].clone());
            let after = to.map(|at| new[at].clone());
            let [mut one, mut other] =
                [&before, &after].map(|edit| edit.clone().unwrap_or_else(|| json!({})));
            let [was, is] = [&mut one, &mut other].map(|edit| match remove(edit, "content") {
                Some(content) if content.as_object().is_none_or(Map::is_empty) => {
                    json!({ "": content })
                }
                content => content.unwrap_or_default(),
            });

            let fields = changes(&was, &is);
            let terms = nested_changes("", &one, &other);
            RecordDifference { row: to.or(from).unwrap_or(0), before, after, fields, terms }
        };

        let records = pairs(&old, &new, keys).into_iter().map(record).collect();
        Self {
            records,
            files: changes(&old_files, &files),
            terms: nested_changes("", &old_rest, &rest),
        }
    }

    /// Returns all differences as one list, in the form that the client libraries return.
    pub fn to_json(&self) -> Value {
        let rows = self
            .records
            .iter()
            .map(|one| (Some(one.row), [("record", &one.fields), ("operation", &one.terms)]));

        let mut all = Vec::new();
        for (row, parts) in
            rows.chain([(None, [("attachment", &self.files), ("operation", &self.terms)])])
        {
            for (part, change) in
                parts.iter().flat_map(|(part, changes)| changes.iter().map(move |one| (part, one)))
            {
                let mut change = json!(change);
                change["part"] = json!(part);
                row.into_iter().for_each(|row| change["row"] = row.into());
                all.push(change);
            }
        }
        all.into()
    }
}

/// The files that belong to an operation: the attachments of its private record, or its documents.
pub fn files<'a>(
    operation: &Operation,
    contents: impl IntoIterator<Item = &'a PrivateContent>,
) -> Vec<Attachment> {
    contents
        .into_iter()
        .flat_map(|content| content.attachments.clone())
        .chain(operation.documents())
        .collect()
}

/// Splits a proposal into its records (each as an edit), its files, and the rest. With `by_row`,
/// the terms of each private record go into its row instead of the rest.
fn parts(draft: &Draft, by_row: bool) -> (Vec<Value>, Value, Value) {
    let mut rest = draft.operation();
    let mut take = |kind: &str, name| remove(rest.get_mut(kind)?, name);
    // The root is left out: roots always differ, because their seeds do.
    let [contents, ..] =
        [take("record", "contents"), take("record", "documents"), take("private", "root")];

    let items = |list| if let Some(Value::Array(items)) = list { items } else { Vec::new() };
    let records = items(contents).into_iter().map(|content| json!({ "content": content }));
    let edits =
        remove(&mut rest, "revise").or_else(|| remove(&mut remove(&mut rest, "batch")?, "edits"));
    let private = draft.body.operation.private_records().iter().zip(draft.contents()).map(
        |(record, content)| {
            let mut row = if by_row { json!(record) } else { json!({}) };
            remove(&mut row, "root");
            row["content"] = content.record.to_json().unwrap_or_default();
            row
        },
    );
    let rows = records.chain(items(edits)).chain(private).collect();
    if by_row {
        remove(&mut rest, "private");
    }

    let file =
        |Attachment { name, bytes, sha256 }| (name, json!({ "bytes": bytes, "sha256": sha256 }));
    (rows, files(&draft.body.operation, draft.contents()).into_iter().map(file).collect(), rest)
}

fn remove(object: &mut Value, name: &str) -> Option<Value> {
    object.as_object_mut()?.remove(name)
}

fn nested_changes(path: &str, before: &Value, after: &Value) -> Vec<FieldChange> {
    let within = |FieldChange { field, from, to }| {
        let field = format!("{path}{field}");
        let are_objects = from.iter().chain(&to).all(Value::is_object);
        let [one, other] =
            [&from, &to].map(|side| side.as_ref().filter(|_| are_objects).unwrap_or(&Value::Null));
        let inner = nested_changes(&format!("{field}."), one, other);
        if inner.is_empty() { vec![FieldChange { field, from, to }] } else { inner }
    };
    changes(before, after).into_iter().flat_map(within).collect()
}

/// The old and new position of each row that differs. Equal rows are paired first, and then the
/// most similar ones, so an added or removed row does not shift the others.
fn pairs(old: &[Value], new: &[Value], keys: &KeyFields) -> Vec<(Option<usize>, Option<usize>)> {
    let mut unpaired = BTreeMap::<_, VecDeque<usize>>::new();
    (0..old.len()).for_each(|at| unpaired.entry(fingerprint(&old[at])).or_default().push_back(at));
    let is_new = |at: &usize| {
        unpaired.get_mut(&fingerprint(&new[*at])).and_then(VecDeque::pop_front).is_none()
    };
    let added: Vec<usize> = (0..new.len()).filter(is_new).collect();
    let mut removed: BTreeSet<usize> = unpaired.into_values().flatten().collect();

    let identity = |edit: &Value| {
        let fields = edit["type"].as_str().and_then(|name| keys.get(name)).into_iter().flatten();
        let key: Vec<_> =
            fields.map(|field| &edit.get("before").unwrap_or(&edit["content"])[field]).collect();
        fingerprint(&json!([edit["type"], edit["owner"], edit.get("content").is_some(), key]))
    };
    let mut candidates = BTreeMap::<_, Vec<usize>>::new();
    let mut ranked = BTreeSet::new();
    removed.iter().for_each(|at| candidates.entry(identity(&old[*at])).or_default().push(*at));

    for &to in &added {
        let alike = candidates.entry(identity(&new[to])).or_default();
        let most = COMPARED_PAIRS / added.len();
        let nearby = alike
            .iter()
            .skip(alike.partition_point(|from| *from < to).saturating_sub(most / 2))
            .take(most);
        ranked.extend(nearby.filter_map(|&from| Some((distance(&old[from], &new[to])?, to, from))));
    }

    let mut origins = vec![None; new.len()];
    for (_, to, from) in ranked {
        origins[to] = origins[to].or_else(|| removed.take(&from));
    }

    added
        .iter()
        .map(|to| (origins[*to], Some(*to)))
        .chain(removed.iter().map(|from| (Some(*from), None)))
        .collect()
}

/// Counts the fields in which two edits differ. Returns `None` if they replace different contents
/// under the same revision number, and so cannot belong to one record.
fn distance(one: &Value, other: &Value) -> Option<usize> {
    let count = |part: &str| changes(&one[part], &other[part]).len();
    let before = count("before");
    (before == 0 || one["replaces"] != other["replaces"]).then(|| before + count("content"))
}

/// Returns a hash that is the same for equal values, whichever client encoded them: 5 equals 5.0.
pub(crate) fn fingerprint(value: &Value) -> [u8; 32] {
    fn normal(value: &Value) -> Value {
        match value {
            Value::Array(items) => items.iter().map(normal).collect(),
            Value::Object(members) => {
                members.iter().map(|(name, value)| (name, normal(value))).collect()
            }
            Value::Number(number) => whole(number)
                .and_then(serde_json::Number::from_i128)
                .unwrap_or(number.clone())
                .into(),
            value => value.clone(),
        }
    }

    *sha256(&[normal(value).to_string().as_bytes()]).as_bytes()
}
