//! A public ledger cannot have two records with one name, so the twin renames the later ones.

use serde_json::Value;

use crate::{
    history::{Request, Row, RowChange, Transaction},
    model::{Fields, Model, Org, Record, RecordName, Revision},
};

/// Who wrote a link, and in which commit.
#[derive(Clone, Copy)]
struct Writer {
    organisation: Org,
    sequence: usize,
}

/// Returns the name of a record in the twin.
pub(super) fn twin_name(record: &Record, model: &Model) -> RecordName {
    let mut name = record.name.clone();
    let position = model.namesakes(&name).position(|namesake| namesake.tag == record.tag);
    // The length stays, because a record may be padded to its limit.
    if let Some(number @ 1..) = position {
        let initial = ('A'..='Z').nth_back(number - 1).unwrap_or('_');
        name.key.replace_range(..1, &initial.to_string());
    }
    name
}

/// Returns the content of a revision in the twin.
pub(super) fn twin_content(record: &Record, revision: &Revision, model: &Model) -> Fields {
    let mut content = revision.content.clone();
    if content.text("/id") == Some(&record.name.key) {
        content = content.with("id", twin_name(record, model).key);
    }

    // A link means the record that its writer had.
    let link = content.0.get("link");
    let earlier = record.revisions.iter().take(revision.replaces).rev();
    let written = earlier.take_while(|earlier| earlier.content.0.get("link") == link).last();
    let origin = &written.map_or(revision, |written| written).origin;
    let writer = Writer { organisation: origin.signers[0].organisation, sequence: origin.sequence };
    let target_type = record.type_of(revision).keyed.references.get("link");
    with_twin_link(content, target_type, writer, model)
}

/// Returns a transaction in which the rows name the records of the twin.
pub(super) fn twin_transaction(transaction: &Transaction, model: &Model) -> Transaction {
    let mut translated = transaction.clone();
    if let Request::Edit { rows, .. } | Request::Upgrade(rows) = &mut translated.request {
        for row in rows {
            translate_row(row, transaction.author.organisation, model);
        }
    }
    translated
}

fn translate_row(row: &mut Row, author: Org, model: &Model) {
    if let Some(record) = model.record_for(&row.record, author) {
        row.record = twin_name(record, model);
    }

    let record_type = &model.definitions.types[&row.record.record_type];
    if let RowChange::Create(fields) | RowChange::Set(fields) = &mut row.change {
        let target_type = record_type.keyed.references.get("link");
        let writer = Writer { organisation: author, sequence: usize::MAX };
        *fields = with_twin_link(fields.clone(), target_type, writer, model);
    }
}

fn with_twin_link(
    content: Fields,
    target_type: Option<&String>,
    writer: Writer,
    model: &Model,
) -> Fields {
    let link = content.0.get("link").and_then(Value::as_str);
    let known = model.records.iter().filter(|record| {
        Some(&record.name.record_type) == target_type
            && Some(record.name.reference().as_str()) == link
            && record.revisions.iter().any(|revision| revision.is_open_to(writer.organisation))
    });
    let was_there = |record: &&Record| {
        record.revisions[0].origin.sequence <= writer.sequence
            && record.purged_by.is_none_or(|purge| purge > writer.sequence)
    };
    let target = known.clone().find(was_there).or(known.clone().next());
    let Some(target) = target else { return content };

    content.with("link", twin_name(target, model).reference())
}
