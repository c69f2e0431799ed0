//! Reads the rows of a file, and has a node compare them with the ledger.

use std::{collections::BTreeMap, iter};

use minidlt_import::{Layout, OWNER, Place, REVISION, Record, RecordError};
use minidlt_protocol::{
    keyed::{Edit, FieldChange, MAX_KEYED_RECORD_BYTES},
    record_type::Fit,
    transaction::Content,
    types::Name,
};
use minidlt_wire::{ComparedRow, NeededSigner, PrivateFields, RowStatus, Rows, SheetRow, limits::COMPARED_ROWS};
use serde_json::{Map, Value};

use super::{holders::Holders, request::replacement};
use crate::{
    api::attachments::AttachmentFile, error::ClientError, submission::input::InputFile, transport::node::NodeClient,
};

/// Limit: the JSON of the rows that are compared at once, in bytes. One more row may pass it.
const PAGE_BYTES: usize = 1 << 20;
/// Limit: the JSON of the rows that are in memory to be reordered, in bytes. A longer file is read several times.
const REORDERED_BYTES: usize = 16 << 20;

/// A file with records of a type that has a key.
pub struct Sheet<'a> {
    pub node: &'a NodeClient,
    pub file: &'a InputFile,
    pub layout: &'a Layout,
    pub record_type: &'a Name,
    /// Whether a row may amend its record.
    pub amend: bool,
    /// Whether a row may bring an earlier revision back, have a suspicious key, or publish a private record.
    pub insist: bool,
    /// Whether a row may have a suspicious key, even without `insist`.
    pub accept_keys: bool,
    /// `None` if its records are public.
    pub holders: Option<&'a Holders<'a>>,
    /// The files that belong to its only record, if that is public.
    pub documents: &'a [AttachmentFile],
}

#[derive(Debug, Clone)]
pub(super) struct Row {
    /// Counted from 0.
    pub number: usize,
    pub place: Place,
    /// The revision of its record when the sheet was surveyed; 0 if there was none.
    pub surveyed: u64,
    pub value: Value,
    revision: Option<u64>,
    owner: Option<Name>,
    pub bytes: usize,
    /// Whether it must share a transaction with the next row.
    is_tied: bool,
}

/// What a row does to the ledger.
#[derive(Debug, Clone)]
pub struct RowEdit {
    pub place: Place,
    pub edit: Edit,
    /// The signatures that it needs besides the author's.
    pub needs: Vec<NeededSigner>,
    /// The people among these, in words. Empty if it needs nobody.
    pub waits_for: String,
    /// What a private record must have besides.
    pub private: PrivateFields,
}

/// A row in the order of loading.
#[derive(Debug, Clone, Copy)]
pub(super) struct Slot {
    pub number: usize,
    pub bytes: usize,
    pub is_tied: bool,
}

impl Sheet<'_> {
    /// These rows, in this order.
    pub(super) fn reordered(&self, order: Vec<Slot>) -> impl Iterator<Item = Result<Row, RecordError>> {
        let mut order = order.into_iter();
        let parts = iter::from_fn(move || {
            let (mut part, mut bytes) = (Vec::new(), 0);
            while bytes < REORDERED_BYTES
                && let Some(slot) = order.next()
            {
                bytes += slot.bytes;
                part.push(slot);
            }
            (!part.is_empty()).then_some(part)
        });
        parts.flat_map(|part| match self.pick(&part) {
            Ok(rows) => rows.into_iter().map(Ok).collect(),
            Err(error) => vec![Err(error)],
        })
    }

    fn pick(&self, slots: &[Slot]) -> Result<Vec<Row>, RecordError> {
        let mut rows: BTreeMap<_, _> = slots.iter().map(|slot| (slot.number, None)).collect();
        for row in self.rows()? {
            let row = row?;
            rows.entry(row.number).and_modify(|wanted| *wanted = Some(row));
        }
        Ok(slots.iter().filter_map(|slot| Some(Row { is_tied: slot.is_tied, ..rows.remove(&slot.number)?? })).collect())
    }

    /// All rows, from the first.
    pub(super) fn rows(&self) -> Result<impl Iterator<Item = Result<Row, RecordError>>, RecordError> {
        let records = self.file.records(self.layout)?.enumerate();
        Ok(records.map(|(number, record)| {
            let Record { place, value } = record?;
            Row::of(number, place, value).map_err(|what| self.invalid(place, what))
        }))
    }

    pub(super) fn invalid(&self, place: Place, what: String) -> RecordError {
        RecordError::Invalid { file: self.file.name().into(), place, what }
    }

    /// The verdict on each row. Rows may be completed by what their records have.
    pub(super) async fn compare(&self, rows: &mut [Row]) -> Result<Vec<ComparedRow>, ClientError> {
        let mut verdicts = self.ask(&rows.iter().collect::<Vec<_>>()).await?;
        let mut completed = Vec::new();
        for (at, (row, verdict)) in rows.iter_mut().zip(&verdicts).enumerate() {
            if let Some(value) = complete(self.layout, &row.value, &verdict.changes) {
                row.value = value;
                completed.push(at);
            }
        }
        let again = self.ask(&completed.iter().map(|at| &rows[*at]).collect::<Vec<_>>()).await?;
        completed.into_iter().zip(again).for_each(|(at, verdict)| verdicts[at] = verdict);
        Ok(verdicts)
    }

    async fn ask(&self, rows: &[&Row]) -> Result<Vec<ComparedRow>, ClientError> {
        let rows = rows.iter().map(|row| row.to_compare()).collect();
        let holders = self.holders.map(|holders| holders.names.clone()).unwrap_or_default();
        let asked = Rows {
            rows,
            fields: self.layout.fields(),
            insist: self.insist,
            accept_keys: self.accept_keys,
            cancel: false,
            holders,
        };
        self.node.compare_all(self.record_type, asked).await
    }

    /// The edit of a row that is new or changed. All that it changes comes from the row, and nothing from the node.
    pub(super) fn edit(&self, row: &Row, verdict: &ComparedRow) -> Result<RowEdit, ClientError> {
        let edit = match (verdict.status, &verdict.current) {
            (RowStatus::New, _) => Edit::create(self.record_type.clone(), Content::from_json(&row.value)),
            (_, Some(current)) if current.record_type == *self.record_type => {
                let before = current.content.to_json().map_err(|error| self.node.unexpected(&error.to_string()))?;
                let mut content = self.layout.merge(&before, row.value.clone());
                for field in &verdict.kept {
                    if let Some((new, old)) = content.get_mut(field).zip(before.get(field)) {
                        new.clone_from(old);
                    }
                }
                replacement(current, Some(&content))
            }
            _ => return Err(self.node.unexpected("a changed row without its record")),
        };
        Ok(RowEdit {
            place: row.place,
            edit: Edit { documents: AttachmentFile::named(self.documents), ..edit },
            needs: verdict.needs.clone(),
            waits_for: verdict.waits_for.clone(),
            private: verdict.private.clone().unwrap_or_default(),
        })
    }
}

impl Row {
    fn of(number: usize, place: Place, mut value: Value) -> Result<Self, String> {
        let members = value.as_object_mut().ok_or("a record with a key is a JSON object")?;
        let mut take = |name| members.remove(name).filter(|value| !value.is_null());
        let revision = take(REVISION).map(|given| given.as_u64().ok_or(format!("{REVISION} {given} is no revision")));
        let owner = take(OWNER).map(|given| {
            given.as_str().and_then(|name| name.parse().ok()).ok_or(format!("{OWNER} {given} is no organisation"))
        });
        // The node checks the schema, because a row may be only a part of its record.
        let fit = Fit { schema: None, bytes: MAX_KEYED_RECORD_BYTES, private: None };
        fit.check(Content::from_json(&value)).map_err(|unfit| unfit.to_string())?;
        let bytes = value.to_string().len();
        Ok(Self {
            surveyed: 0,
            is_tied: false,
            number,
            place,
            value,
            revision: revision.transpose()?,
            owner: owner.transpose()?,
            bytes,
        })
    }

    fn to_compare(&self) -> SheetRow {
        SheetRow { content: Content::from_json(&self.value), revision: self.revision, owner: self.owner.clone() }
    }
}

/// A row of a table, without the differences that only tables cause: an empty cell where the record has no field, and
/// the members of an object that have no column. `None` if it has none of these.
fn complete(layout: &Layout, row: &Value, changes: &[FieldChange]) -> Option<Value> {
    if changes.is_empty() || layout.fields().is_none() {
        return None;
    }
    let before = changes.iter().filter_map(|change| Some((change.field.clone(), change.from.clone()?)));
    let mut whole = layout.merge(&before.collect::<Map<_, _>>().into(), row.clone());
    let is_empty_cell = |change: &&FieldChange| change.from.is_none() && row[&change.field] == "";
    for change in changes.iter().filter(is_empty_cell) {
        whole.as_object_mut()?.remove(&change.field);
    }
    (whole != *row).then_some(whole)
}

/// Rows in pages of at most `most`, each of which a node compares at once. A page is longer rather than split a cycle.
pub(super) fn pages<E>(
    mut rows: impl Iterator<Item = Result<Row, E>>,
    most: usize,
) -> impl Iterator<Item = Result<Vec<Row>, E>> {
    iter::from_fn(move || {
        let (mut page, mut bytes) = (Vec::new(), 0);
        while (page.len() < most.min(COMPARED_ROWS) && bytes < PAGE_BYTES)
            || page.last().is_some_and(|row: &Row| row.is_tied)
        {
            match rows.next() {
                Some(Ok(row)) => {
                    bytes += row.bytes;
                    page.push(row);
                }
                Some(Err(error)) => return Some(Err(error)),
                None => break,
            }
        }
        (!page.is_empty()).then_some(Ok(page))
    })
}
