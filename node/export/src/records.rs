//! The records of a transaction, as rows. Only the records themselves become a `Value`: to make one
//! of each transaction and each row would take most of the time.

use std::collections::BTreeMap;

use minidlt_import::CANCELLED;
use minidlt_protocol::types::{Hash, Height, Identity, Name, Timestamp};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Value, json};

/// What an export must know of a transaction.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Transaction {
    pub id: String,
    author: Option<Identity>,
    operation: Operation,
    /// Of a private record that the user may see. Null if it must be asked for by itself.
    #[serde(deserialize_with = "present")]
    pub content: Option<Value>,
    pub attachments: Option<Value>,
    pub key: Option<Value>,
    pub owner: Option<Value>,
    /// The private records of a batch, each with `private_id`, and with `content` as above.
    pub private: Vec<Value>,
    pub result: Value,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Operation {
    record: Contents,
    revise: Vec<Edit>,
    private: Value,
    batch: Batch,
    custody: Value,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Batch {
    edits: Vec<Edit>,
    private: Vec<Value>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Contents {
    r#type: Value,
    contents: Vec<Value>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Edit {
    r#type: Value,
    before: Value,
    #[serde(deserialize_with = "present")]
    content: Option<Value>,
}

/// Tells a null from a member that is left out.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}

/// Where a transaction is in the chain.
#[derive(Clone, Copy)]
pub struct Place {
    pub height: Height,
    pub position: usize,
    pub created: Timestamp,
}

/// A row. Its members are in the order of the alphabet, as in all other lines of JSON.
#[derive(Serialize)]
pub struct Record<'a> {
    author: &'a Option<Identity>,
    /// Whether it cancels the record that has this content.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    cancelled: bool,
    pub content: &'a Value,
    created: Timestamp,
    height: Height,
    /// Of a private record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub holders: Option<&'a Vec<Value>>,
    id: &'a str,
    pub index: usize,
    position: usize,
    /// Of a private record in a batch.
    #[serde(skip_serializing_if = "Option::is_none")]
    private_id: Option<&'a Value>,
    result: &'a Value,
    pub r#type: &'a Value,
}

/// What one part of an operation does to a record.
struct Revision<'a> {
    r#type: &'a Value,
    /// `None` if the node does not show it.
    content: Option<&'a Value>,
    cancelled: bool,
    holders: Option<&'a Vec<Value>>,
    private_id: Option<&'a Value>,
}

impl<'a> Revision<'a> {
    fn public(r#type: &'a Value, content: &'a Value) -> Self {
        Self { r#type, content: Some(content), cancelled: false, holders: None, private_id: None }
    }

    fn of_edit(Edit { r#type, before, content }: &'a Edit) -> Self {
        let revision = Self::public(r#type, content.as_ref().unwrap_or(before));
        Self { cancelled: content.is_none(), ..revision }
    }

    fn private(terms: &'a Value, content: &'a Value, private_id: Option<&'a Value>) -> Self {
        Self {
            r#type: &terms["type"],
            content: if content.is_null() { None } else { Some(content) },
            cancelled: terms["keyed"]["cancel"].is_object(),
            holders: terms["holders"].as_array(),
            private_id,
        }
    }
}

impl Record<'_> {
    /// Its cells in the columns [`minidlt_import::PLACE`].
    pub fn place(&self) -> [Value; 8] {
        [
            self.height.get().into(),
            self.position.into(),
            self.index.into(),
            json!(self.created),
            self.id.into(),
            self.author.as_ref().map(Identity::to_string).into(),
            self.r#type.clone(),
            if self.cancelled { CANCELLED.into() } else { self.result["status"].clone() },
        ]
    }
}

impl Transaction {
    /// A private record is there if the node shows it to this user. Of records with a key, each
    /// revision is one, also a cancellation. Edits that failed have left none.
    pub fn records(
        &self,
        Place { height, position, created }: Place,
    ) -> impl Iterator<Item = Record<'_>> {
        self.revisions().into_iter().enumerate().filter_map(move |(index, revision)| {
            let Revision { r#type, content, cancelled, holders, private_id } = revision;
            Some(Record {
                author: &self.author,
                cancelled,
                content: content?,
                created,
                height,
                holders,
                id: &self.id,
                index,
                position,
                private_id,
                result: &self.result,
                r#type,
            })
        })
    }

    fn revisions(&self) -> Vec<Revision<'_>> {
        let Operation { record, revise, private, batch, .. } = &self.operation;

        let plain = record.contents.iter().map(|content| Revision::public(&record.r#type, content));
        let mut revisions: Vec<_> = plain.collect();
        revisions.extend(self.content.iter().map(|shown| Revision::private(private, shown, None)));
        if self.result["status"] == "failed" {
            return revisions;
        }

        revisions.extend(revise.iter().chain(&batch.edits).map(Revision::of_edit));
        for (terms, row) in batch.private.iter().zip(&self.private) {
            revisions.push(Revision::private(terms, &row["content"], row.get("private_id")));
        }
        revisions
    }

    /// Removes all that only the holders of its private records see.
    pub fn hide_private(&mut self) {
        self.content = None;
        self.attachments = None;
        self.key = None;
        self.owner = None;
        for row in &mut self.private {
            *row = json!({ "private_id": row["private_id"] });
        }
    }

    /// Removes the private records that give no row to an export of records, of one type or of all.
    pub fn hide_unlisted(&mut self, record_type: Option<&Name>) {
        let is_wanted =
            |terms: &Value| record_type.is_none_or(|name| terms["type"] == name.as_str());
        if !is_wanted(&self.operation.private) {
            self.content = None;
        }

        let has_failed = self.result["status"] == "failed";
        for (row, terms) in self.private.iter_mut().zip(&self.operation.batch.private) {
            if has_failed || !is_wanted(terms) {
                *row = json!({ "private_id": row["private_id"] });
            }
        }
    }

    /// Whether the node left out a private record that the user may read.
    pub fn lacks_private(&self) -> bool {
        self.content == Some(Value::Null) || !self.omitted().is_empty()
    }

    /// Whether a private record names this organisation as a reader. `at` is its position, if the
    /// transaction is a batch.
    pub fn is_read_by(&self, own: &Name, at: Option<usize>) -> bool {
        let terms = at.map_or(&self.operation.private, |at| &self.operation.batch.private[at]);
        let mut readers = terms["readers"].as_array().into_iter().flatten();
        readers.any(|reader| *reader == own.as_str())
    }

    pub fn shows_private(&self) -> bool {
        self.content
            .iter()
            .chain(self.private.iter().map(|row| &row["content"]))
            .any(Value::is_object)
    }

    /// The records of a batch whose contents the node left out: the position and the root for each
    /// private id.
    pub fn omitted(&self) -> BTreeMap<Hash, (usize, Hash)> {
        let hash = |value: &Value| value.as_str()?.parse::<Hash>().ok();
        let rows = self.private.iter().zip(&self.operation.batch.private).enumerate();
        let rows = rows.filter(|(_, (row, _))| row.get("content") == Some(&Value::Null));
        rows.filter_map(|(at, (row, private))| {
            Some((hash(&row["private_id"])?, (at, hash(&private["root"])?)))
        })
        .collect()
    }

    /// Whether it has a private record that this organisation holds, or gives it an earlier one.
    pub fn is_held_by(&self, own: &Name) -> bool {
        let Operation { private, batch, custody, .. } = &self.operation;
        let lists = batch
            .private
            .iter()
            .chain([private])
            .flat_map(|one| [&one["holders"], &one["readers"]]);
        let mut holders =
            lists.filter_map(Value::as_array).flatten().chain([&custody["share"]["with"]]);
        holders.any(|holder| *holder == own.as_str())
    }

    /// Gives the whole transaction the private record that this one has, or none.
    pub fn put_private(self, whole: &mut Value) {
        let Some(members) = whole.as_object_mut() else { return };
        let Self { content, attachments, key, owner, .. } = self;
        let rows = Some(self.private).filter(|rows| !rows.is_empty()).map(Value::from);
        for (name, value) in [
            ("private", rows),
            ("content", content),
            ("attachments", attachments),
            ("key", key),
            ("owner", owner),
        ] {
            match value {
                Some(value) => members.insert(name.into(), value),
                None => members.remove(name),
            };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        rows::{Format, What},
        table::{Table, put_rows},
    };

    /// The records of a transaction with this operation, and with these members besides.
    fn written(format: Format, fields: &[&str], operation: Value, more: Value) -> String {
        let author = json!({"name": "x", "organisation": "O"});
        let mut told = json!({
            "id": "aa",
            "author": author,
            "operation": operation,
            "result": {"status": "ok"},
        });
        told.as_object_mut().unwrap().extend(more.as_object().cloned().unwrap());
        let transaction: Transaction = serde_json::from_value(told).unwrap();
        let place =
            Place { height: Height::new(7), position: 3, created: Timestamp::from_millis(5) };
        let table = Table::new(
            What::Records,
            format,
            fields.iter().map(|field| (*field).into()).collect(),
            None,
        );
        let mut text = Vec::new();
        put_rows(&mut text, &table, &transaction.records(place).collect::<Vec<_>>()).unwrap();
        String::from_utf8(text).unwrap()
    }

    #[test]
    fn exported_records_have_the_requested_fields() {
        let contents = json!([
            {"ISIN": "A,1", "price": 1.5, "by": {"name": "n"}},
            {"ISIN": null, "price": [1]},
        ]);
        let csv = |fields| {
            written(
                Format::Csv,
                fields,
                json!({"record": {"type": "trade", "contents": contents}}),
                json!({}),
            )
        };
        let rows = "7,3,0,5,aa,x@O,trade,ok,\"A,1\",1.5,n\n7,3,1,5,aa,x@O,trade,ok,,[1],\n";
        assert_eq!(csv(&["ISIN", "price", "by.name"]), rows);
        assert!(
            csv(&[]).ends_with("ok,\"{\"\"ISIN\"\":null,\"\"price\"\":[1]}\"\n"),
            "{}",
            csv(&[])
        );
        assert_eq!(
            written(Format::Csv, &[], json!({"change": {}}), json!({})),
            "",
            "a change is no record"
        );
    }

    #[test]
    fn exported_private_record_is_there_if_the_node_shows_it() {
        let line = |more| {
            written(
                Format::Jsonl,
                &[],
                json!({"private": {"type": "secret", "holders": ["O"]}}),
                more,
            )
        };
        let expected = json!({
            "height": 7, "position": 3, "index": 0, "created": 5, "id": "aa", "author": {
                "name": "x",
                "organisation": "O",
            },
            "type": "secret",
            "holders": ["O"],
            "result": {"status": "ok"},
            "content": {"ISIN": "B"},
        });
        assert_eq!(line(json!({"content": {"ISIN": "B"}})), format!("{expected}\n"));
        assert_eq!([line(json!({})), line(json!({"content": null}))], ["", ""]);
    }

    #[test]
    fn exported_rows_of_a_batch_keep_their_numbers() {
        let private = json!({"type": "deal", "holders": ["O"]});
        let batch = json!({
            "batch": {
                "edits": [{"type": "lot", "content": {"kg": 1}}],
                "private": [private, private],
            },
        });
        let csv =
            written(Format::Csv, &["kg"], batch, json!({"private": [{}, {"content": {"kg": 3}}]}));
        assert_eq!(csv, "7,3,0,5,aa,x@O,lot,ok,1\n7,3,2,5,aa,x@O,deal,ok,3\n");
    }

    #[test]
    fn exported_records_with_a_key_are_the_new_contents_and_the_cancellations() {
        let edits = json!([
            {"type": "lot", "before": {"kg": 1}},
            {"type": "box", "before": {}, "content": {"kg": 2}},
        ]);
        let csv = |status| {
            written(
                Format::Csv,
                &["kg"],
                json!({"revise": edits}),
                json!({"result": {"status": status}}),
            )
        };
        let rows = "7,3,0,5,aa,x@O,lot,cancelled,1\n7,3,1,5,aa,x@O,box,ok,2\n";
        assert_eq!([csv("ok"), csv("failed")], [rows, ""]);
    }
}
