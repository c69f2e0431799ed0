//! Reads one transfer from a record, or from an item of one of its lists, for `Moves::of`.
//!
//! A move's definition gives a *source* for each value: a constant, or a JSON pointer. Values are
//! read in the order amount, asset, payer, receiver, date, and the first fault is the refusal.

use std::mem;

use minidlt_cel::FailureKind;
use serde_json::Value;

use super::transfer::Transfer;
use crate::{
    day::Day,
    keyed::{BookRefusal, EditRefusal, MAX_RECORD_KEY_BYTES, RecordId, check_key, in_place},
    registry::{Move, organisation_of, pointer_steps},
};
use minidlt_core::{codec::Json, content::Content, decimal::Decimal};

/// The largest encoded value that a move reads. It has room for a key with its owner.
const MAX_VALUE_BYTES: usize = 2 * MAX_RECORD_KEY_BYTES;

/// The fields that the pointers of a move find in a record or an item. Where the move has a
/// constant instead, the field is ignored.
#[derive(Clone, Copy)]
pub(super) struct Line<'a> {
    definition: &'a Move,
    /// The record or the item on which the move's condition is evaluated.
    subject: Json<'a>,
    asset: Option<Json<'a>>,
    from: Option<Json<'a>>,
    to: Option<Json<'a>>,
    amount: Option<Json<'a>>,
    date: Option<Json<'a>>,
}

impl<'a> Line<'a> {
    pub fn new(definition: &'a Move, subject: Json<'a>) -> Self {
        let [asset, from, to, amount] = definition.values().map(|source| find(subject, source?));
        let date = definition.date.as_deref().and_then(|source| find(subject, source));
        Self { definition, subject, asset, from, to, amount, date }
    }

    /// Returns the line for an item of this record. What the item lacks comes from the record.
    pub fn for_item(&self, item: Json<'a>) -> Self {
        let line = Self::new(self.definition, item);
        Self {
            asset: line.asset.or(self.asset),
            from: line.from.or(self.from),
            to: line.to.or(self.to),
            amount: line.amount.or(self.amount),
            date: line.date.or(self.date),
            ..line
        }
    }

    /// Reads the transfer without its date. Returns `None` if the move's condition is false.
    pub fn transfer(&self, id: &RecordId) -> Result<Option<Transfer>, EditRefusal> {
        let definition = self.definition;
        if !meets_condition(definition, self.subject)? {
            return Ok(None);
        }

        let amount = self.amount()?;
        let asset = self.asset(id)?;
        let mut from = read_account(definition.from.as_deref(), self.from)?;
        let mut to = read_account(definition.to.as_deref(), self.to)?;
        if amount < Decimal::ZERO {
            mem::swap(&mut from, &mut to);
        }

        Ok(Some(Transfer {
            from,
            to,
            forced: definition.forced,
            ..Transfer::new(definition.book.clone(), asset, amount.abs())
        }))
    }

    /// Reads the value date. Returns `None` if the move defines none.
    pub fn date(&self) -> Result<Option<Day>, EditRefusal> {
        let Some(source) = self.definition.date.as_deref() else { return Ok(None) };

        match read_scalar(source, self.date)?.and_then(parse_day) {
            Some(day) => Ok(Some(day)),
            None => Err(BookRefusal::Date(source.into()).into()),
        }
    }

    fn amount(&self) -> Result<Decimal, EditRefusal> {
        let source = &self.definition.amount;

        match read_scalar(source, self.amount)?.and_then(parse_decimal) {
            Some(amount) if self.definition.signed || amount >= Decimal::ZERO => Ok(amount),
            _ => Err(EditRefusal::Amount(source.clone())),
        }
    }

    /// Reads the asset. If the move names none, the record `id` itself is the asset.
    fn asset(&self, id: &RecordId) -> Result<String, EditRefusal> {
        let asset = match &self.definition.asset {
            Some(source) => read_asset(source, self.asset)?,
            None => id.name(),
        };

        match self.definition.control {
            Some(control) => Ok(control.memo_asset(&asset)),
            None => Ok(asset),
        }
    }
}

impl Move {
    /// Returns whether a record, or with `each` an item, meets the move's condition.
    pub fn applies_to(&self, subject: &Content) -> Result<bool, EditRefusal> {
        meets_condition(self, in_place(subject)?)
    }
}

/// Returns whether a record, or one of its items, meets a move's condition.
pub(super) fn meets_condition(definition: &Move, subject: Json<'_>) -> Result<bool, EditRefusal> {
    let Some(when) = definition.when.as_ref() else { return Ok(true) };
    let Some(result) = when.evaluate(subject) else {
        return Err(condition_error(when.as_str(), "it is not valid".into()));
    };
    let Err(failure) = result else { return Ok(true) };

    match (failure.kind, &failure.literal_path) {
        (FailureKind::Failed, _) => Ok(false),
        (FailureKind::MissingValue, Some(pointer)) => Err(EditRefusal::MoveField(pointer.clone())),
        _ => Err(condition_error(when.as_str(), failure.to_string())),
    }
}

fn condition_error(when: &str, cause: String) -> EditRefusal {
    BookRefusal::Condition { when: when.into(), cause }.into()
}

/// Follows a JSON pointer through objects. A constant has no steps, and so finds `root` itself.
pub(super) fn find<'a>(root: Json<'a>, pointer: &str) -> Option<Json<'a>> {
    pointer_steps(pointer).try_fold(root, |value, step| value.member(&step))
}

/// Returns the objects in the list at the pointer `each`. A missing or null list has none.
pub(super) fn list_items<'a>(record: Json<'a>, each: &str) -> Result<Vec<Json<'a>>, EditRefusal> {
    let Some(list) = find(record, each) else { return Ok(Vec::new()) };
    if list.scalar() == Some(Value::Null) {
        return Ok(Vec::new());
    }

    let items = list.flattened();
    if items.iter().any(|item| item.scalar().is_some()) {
        return Err(EditRefusal::MoveList(each.into()));
    }
    Ok(items)
}

/// Reads the name of an asset: a key, which `@` and an owner may follow.
fn read_asset(source: &str, field: Option<Json<'_>>) -> Result<String, EditRefusal> {
    match read_scalar(source, field)?.and_then(parse_name) {
        Some(name) if name.rsplitn(2, '@').all(|part| check_key(part).is_ok()) => Ok(name),
        _ => Err(EditRefusal::Asset(source.into())),
    }
}

/// Reads a payer or a receiver. Returns `None` if the move has none, because it issues or consumes.
fn read_account(
    source: Option<&str>,
    field: Option<Json<'_>>,
) -> Result<Option<String>, EditRefusal> {
    let Some(source) = source else { return Ok(None) };

    match read_scalar(source, field)?.and_then(parse_name) {
        Some(name) if check_key(&name).is_ok() && organisation_of(&name).is_some() => {
            Ok(Some(name))
        }
        _ => Err(EditRefusal::Account(source.into())),
    }
}

/// Returns the constant `source`, or the `field` that it points to. Refuses a missing or empty
/// value. Returns `None` for a list, an object or an oversized value, which the caller refuses.
fn read_scalar(source: &str, field: Option<Json<'_>>) -> Result<Option<Value>, EditRefusal> {
    let value = if source.starts_with('/') {
        match field {
            Some(field) if field.as_bytes().len() > MAX_VALUE_BYTES => None,
            Some(field) => field.scalar(),
            None => Some(Value::Null),
        }
    } else {
        Some(Value::from(source))
    };

    if value.as_ref().is_some_and(|value| value.is_null() || value == "") {
        return Err(EditRefusal::MoveField(source.into()));
    }
    Ok(value)
}

/// Returns the account or the asset that a field names. `None` if it is empty, or no name.
pub(super) fn read_name(field: Json<'_>) -> Option<String> {
    if field.as_bytes().len() > MAX_VALUE_BYTES {
        return None;
    }
    parse_name(field.scalar()?).filter(|name| !name.is_empty())
}

/// Accepts text or an integer. As in keys, the number 42 and the text `"42"` are the same.
fn parse_name(value: Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text),
        Value::Number(number) if !number.is_f64() => Some(number.to_string()),
        _ => None,
    }
}

fn parse_decimal(value: Value) -> Option<Decimal> {
    Decimal::try_from(&value).ok()
}

fn parse_day(value: Value) -> Option<Day> {
    value.as_str()?.parse().ok()
}
