//! The questions that the web page asks this WebAssembly module, and their answers.

use std::{io::Cursor, sync::Arc};

use minidlt_client_core::{impact::Impact, type_review::CurrentDefinitions};
use minidlt_core::{
    content::Content,
    limits::{MAX_BULK_TRANSACTION_BYTES, MAX_TRANSACTION_BYTES},
    private::Attachment,
    types::Timestamp,
};
use minidlt_import::{
    Faults, HOLDERS, Kind, OWNER, PartialRecord, Place, REVISION, ReadColumn, RecordError,
    RefusedCell, SiftedRecords, exact, look,
};
use minidlt_rules::{
    advice::Calculator,
    api::rows::Record,
    detail::ErrorDetail,
    governance::Change,
    record_type::{Fit, RecordType, Schema, Unfit},
    registry::{Check, KeyRules},
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{
    options::{ReadOptions, format_of},
    workbook::{WantedColumn, Workbook},
};

const NO_WORKBOOK: &str = "no workbook is being written";

/// What the page can ask.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Question {
    /// Sets the requirements that records must satisfy from now on.
    Want {
        /// The schema of the record type.
        schema: Option<Value>,
        checks: Option<Vec<Check>>,
        keyed: Option<Box<KeyRules>>,
        now: Option<Timestamp>,
        /// The attachments, if the records are private.
        private: Option<Vec<Attachment>>,
    },
    /// What is ambiguous in the checks of the wanted type?
    Ambiguities {},
    /// Surveys the file given to [`Reader::keep`]. Returns its columns, and notes for the user.
    Open {
        name: String,
        reading: Box<ReadOptions>,
    },
    /// Returns the next records of the file, at most `count`.
    Next {
        count: usize,
    },
    /// Checks whether a JSON text is a record that satisfies the requirements.
    Check {
        text: String,
        /// The content that it amends.
        before: Option<Value>,
    },
    /// What should the signers of this change know of each type?
    ReviewTypes {
        current: CurrentDefinitions,
        change: Box<Change>,
    },
    /// Can the change from the first type to the second affect existing records?
    BeginImpact {
        types: Box<[Definition; 2]>,
        #[serde(default)]
        is_new_version: bool,
        now: Timestamp,
    },
    /// Examines a page of existing records. Returns whether the next page is needed, and the impact
    /// so far.
    AddPage {
        records: Vec<Record>,
        has_next: bool,
        lacking: Option<usize>,
        now: Timestamp,
    },
    /// Begins a workbook with records of this schema, in place of any other.
    BeginWorkbook {
        schema: Value,
        columns: Vec<WantedColumn>,
        /// The list that gets a row for each item.
        lines: Option<String>,
    },
    AddRows {
        rows: Vec<Value>,
    },
    /// Returns the file, in base64.
    EndWorkbook {},
}

/// The parts of a record type that decide whether a record fits.
#[derive(Deserialize)]
pub struct Definition {
    schema: Value,
    checks: Option<Vec<Check>>,
    keyed: Option<KeyRules>,
}

impl Definition {
    fn compile(self) -> Result<RecordType, String> {
        let schema = Schema::compile(&Content::from_json(&self.schema))
            .map_err(|error| error.to_string())?;
        let of = RecordType {
            checks: self.checks.unwrap_or_default(),
            keyed: self.keyed,
            ..RecordType::new(schema)
        };
        of.compiled_checks().map_err(|error| error.to_string())?;
        Ok(of)
    }
}

/// Why a question has no answer. For a file, it also lists the refused lines.
#[derive(Debug, Default, Serialize)]
pub struct Refusal {
    reason: String,
    /// The place of each refused line, and the reason.
    faults: Vec<(String, String)>,
    /// The number of further faults, which are not listed.
    more: u64,
}

impl From<String> for Refusal {
    fn from(reason: String) -> Self {
        Self { reason, ..Self::default() }
    }
}

impl From<RecordError> for Refusal {
    fn from(error: RecordError) -> Self {
        let reason = error.to_string();
        let (RecordError::Several { faults, .. } | RecordError::Doubts { faults, .. }) = error
        else {
            return reason.into();
        };
        let Faults { listed, more } = faults;
        Self {
            reason,
            faults: listed.into_iter().map(|(place, what)| (place.to_string(), what)).collect(),
            more,
        }
    }
}

struct Requirements {
    record_type: Option<RecordType>,
    /// Fills in computed fields, but only for a type without a key. With a key, the values depend
    /// on the ledger, and a node computes them.
    calculator: Option<Calculator>,
    now: Timestamp,
    private: Option<Vec<Attachment>>,
}

/// What is kept between the questions.
pub struct Reader {
    file: Option<Arc<[u8]>>,
    records: Option<SiftedRecords>,
    /// Whether the open file is a table with a type, whose rows may tell their revision and owner.
    is_typed: bool,
    wanted: Requirements,
    workbook: Option<Workbook>,
    impact: Option<Impact>,
}

impl Reader {
    #[expect(clippy::new_without_default, reason = "a static needs a constant function")]
    pub const fn new() -> Self {
        let wanted = Requirements {
            record_type: None,
            calculator: None,
            now: Timestamp::from_millis(0),
            private: None,
        };
        Self { file: None, records: None, is_typed: false, wanted, workbook: None, impact: None }
    }

    pub fn keep(&mut self, file: Vec<u8>) {
        self.file = Some(file.into());
        self.records = None;
    }

    pub fn answer(&mut self, question: Question) -> Result<Value, Refusal> {
        match question {
            Question::Want { schema, checks, keyed, now, private } => {
                let compile = |schema| {
                    Definition { schema, checks, keyed: keyed.map(|rules| *rules) }.compile()
                };
                let record_type = schema.map(compile).transpose()?;
                let calculator =
                    record_type.as_ref().filter(|of| of.keyed.is_none()).and_then(Calculator::new);
                self.wanted = Requirements {
                    record_type,
                    calculator,
                    now: now.unwrap_or(self.wanted.now),
                    private,
                };
                Ok(Value::Null)
            }
            Question::Ambiguities {} => {
                let found = self.wanted.record_type.iter().flat_map(RecordType::ambiguous_checks);
                Ok(found.map(|error| error.to_string()).collect())
            }
            Question::BeginWorkbook { schema, columns, lines } => {
                self.workbook = Some(Workbook::new(&schema, &columns, lines.as_deref())?);
                Ok(Value::Null)
            }
            Question::AddRows { rows } => {
                let workbook = self.workbook.as_mut().ok_or(NO_WORKBOOK.to_owned())?;
                Ok(rows.iter().try_for_each(|row| workbook.add(row))?.into())
            }
            Question::EndWorkbook {} => {
                Ok(self.workbook.take().ok_or(NO_WORKBOOK.to_owned())?.finish()?.into())
            }
            Question::Open { name, reading } => self.open(&name, *reading),
            Question::Next { count } => self.next(count),
            Question::Check { text, before } => {
                let value = exact::parse(text.as_bytes()).map_err(|error| error.to_string())?;
                Ok(self.wanted.checked(value, before.as_ref(), Vec::new()))
            }
            Question::ReviewTypes { current, change } => Ok(json!(current.review(&change))),
            Question::BeginImpact { types, is_new_version, now } => {
                let [before, after] = *types;
                self.impact =
                    Impact::of_change(&before.compile()?, &after.compile()?, is_new_version, now)?;
                Ok(self.impact.is_some().into())
            }
            Question::AddPage { records, has_next, lacking, now } => {
                let impact =
                    self.impact.as_mut().ok_or("no change is being assessed".to_owned())?;
                let has_more = impact.add(&records, has_next, lacking, now);
                Ok(json!([has_more, impact.report()]))
            }
        }
    }

    fn open(&mut self, name: &str, reading: ReadOptions) -> Result<Value, Refusal> {
        let file = self.file.clone().ok_or_else(|| "there is no file".to_owned())?;
        let schema = self.wanted.record_type.as_ref().map(|of| &of.schema);
        let options = reading.options(schema, self.wanted.private.is_some())?;

        let (looked, notes) =
            look(&mut Cursor::new(file.clone()), name, format_of(name)?, &options)?;
        self.is_typed = options.schema.is_some() && looked.fields().is_some();
        self.records = Some(looked.sifted(Cursor::new(file)));

        let columns = looked.columns().into_iter().map(
            |ReadColumn { heading, path, kind, has_empty_nulls, is_line }| {
                json!({
                    "name": path.join("."), "path": path, "heading": heading, "kind": named(kind),
                    "hasEmptyNulls": has_empty_nulls, "isLine": is_line,
                })
            },
        );
        let codes: Vec<_> = notes.iter().map(|note| json!(note)["code"].take()).collect();
        let notes = notes.iter().map(ToString::to_string);
        Ok(json!({
            "columns": columns.collect::<Vec<_>>(),
            "notes": notes.collect::<Vec<_>>(),
            "noteCodes": codes,
        }))
    }

    /// Reads and checks the next `count` records. Returns fewer only at the end of the file.
    fn next(&mut self, count: usize) -> Result<Value, Refusal> {
        let records = self.records.as_mut().ok_or_else(|| "no file is open".to_owned())?;

        let mut answer = Vec::new();
        for sifted in records.take(count) {
            answer.push(match sifted {
                Ok(PartialRecord { mut record, refused, item_lines }) => {
                    // What an export has added is not content, so it is moved beside the record.
                    let mark = record.value.as_object_mut().and_then(|row| row.remove(HOLDERS));
                    let is_exported = self.wanted.record_type.is_some()
                        && record.value[REVISION].is_u64()
                        && record.value[OWNER].is_string();
                    let mut members =
                        record.value.as_object_mut().filter(|_| self.is_typed || is_exported);
                    let own =
                        [REVISION, OWNER].map(|name| Some((name, members.as_mut()?.remove(name)?)));

                    let mut checked = self.wanted.checked(record.value, None, refused);
                    own.into_iter().flatten().for_each(|(name, value)| checked[name] = value);
                    if let Some(holders) = mark {
                        checked[HOLDERS] = holders;
                    }
                    checked["place"] = record.place.to_string().into();
                    if !item_lines.is_empty() {
                        checked["lines"] = item_lines.into();
                    }
                    checked
                }
                Err(RecordError::Invalid { place, what, .. }) => unreadable(place, &what),
                Err(error) => return Err(error.into()),
            });
        }
        Ok(answer.into())
    }
}

fn unreadable(place: Place, what: &str) -> Value {
    json!({
        "place": place.to_string(),
        "value": null,
        "fault": what,
        "errors": [ErrorDetail::new("unreadable-row", &what)],
    })
}

fn named(kind: Kind) -> &'static str {
    match kind {
        Kind::Text => "text",
        Kind::Number => "number",
        Kind::Boolean => "boolean",
        Kind::Json => "json",
    }
}

impl Requirements {
    fn check(&self, value: &Value, before: Option<&Value>) -> Result<(), Unfit> {
        let content = Content::from_json(value);
        let before = before.map(Content::from_json);
        let bytes =
            if self.private.is_none() { MAX_TRANSACTION_BYTES } else { MAX_BULK_TRANSACTION_BYTES };
        Fit { schema: None, bytes, private: self.private.as_deref() }.check(content.clone())?;
        Ok(self
            .record_type
            .iter()
            .try_for_each(|of| of.check_content(before.as_ref(), &content, self.now).map(drop))?)
    }

    /// Returns the record as it would be signed, with its fault if it has one.
    fn checked(
        &self,
        mut value: Value,
        before: Option<&Value>,
        refused: Vec<RefusedCell>,
    ) -> Value {
        as_in_pages(&mut value);
        let computed =
            self.calculator.as_ref().map(|calculator| calculator.fill(&mut value)).transpose();

        let bad_cell = |RefusedCell { column, text, line, is_conflict, reason }: &RefusedCell| {
            let code = if *is_conflict { "conflicting-cell" } else { "bad-cell" };
            ErrorDetail::new(code, reason)
                .with("column", column)
                .with("text", text)
                .with("line", line)
        };
        let found = match refused.first() {
            Some(cell) => Some((cell.reason.clone(), refused.iter().map(bad_cell).collect())),
            None if value.get("minidlt_transaction").is_some() => {
                let message =
                    "a transaction that minidlt wrote, not a record; submit it with: minidlt send";
                Some((message.into(), vec![ErrorDetail::new("unfit-record", &message)]))
            }
            None => match &computed {
                Ok(_) => self
                    .check(&value, before)
                    .err()
                    .map(|unfit| (unfit.to_string(), unfit.details())),
                Err(misfit) => Some((misfit.to_string(), misfit.details())),
            },
        };

        let (fault, errors) =
            found.map_or((None, Vec::new()), |(fault, errors)| (Some(fault), errors));
        let cells: Vec<_> = refused.into_iter().map(|cell| (cell.column, cell.text)).collect();
        let mut answer =
            json!({ "value": value, "cells": cells, "fault": fault, "errors": errors });
        if let Some(values) = computed.transpose() {
            answer["computed"] = values.into_iter().flatten().map(|value| value.field).collect();
        }
        answer
    }
}

/// Turns `27.0` into `27`. JavaScript has one kind of numbers, so this is what the page signs, and
/// what must be checked.
fn as_in_pages(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(as_in_pages),
        Value::Object(members) => members.values_mut().for_each(as_in_pages),
        Value::Number(number) if number.is_f64() => {
            if let Some(whole) = number.as_f64().and_then(exact::whole) {
                *number = whole;
            }
        }
        _ => {}
    }
}
