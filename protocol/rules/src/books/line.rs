//! Reads one move from a record, or from an item of one of its lists.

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

/// Room for a key with its owner.
const VALUE_BYTES: usize = 2 * MAX_RECORD_KEY_BYTES;

/// What the pointers of a move lead to.
#[derive(Clone, Copy)]
pub(super) struct Line<'a> {
    stated: &'a Move,
    /// The record, or the item.
    subject: Json<'a>,
    asset: Option<Json<'a>>,
    from: Option<Json<'a>>,
    to: Option<Json<'a>>,
    amount: Option<Json<'a>>,
    date: Option<Json<'a>>,
}

impl<'a> Line<'a> {
    pub fn new(stated: &'a Move, subject: Json<'a>) -> Self {
        let [asset, from, to, amount] = stated.values().map(|value| find(subject, value?));
        let date = stated.date().and_then(|date| find(subject, date));
        Self { stated, subject, asset, from, to, amount, date }
    }

    /// That of an item of this record. What the item lacks comes from the record.
    pub fn of_item(&self, item: Json<'a>) -> Self {
        let own = Self::new(self.stated, item);
        Self {
            asset: own.asset.or(self.asset),
            from: own.from.or(self.from),
            to: own.to.or(self.to),
            amount: own.amount.or(self.amount),
            date: own.date.or(self.date),
            ..own
        }
    }

    /// It has no date yet. `None` if the move's condition is false.
    pub fn transfer(&self, id: &RecordId) -> Result<Option<Transfer>, EditRefusal> {
        let stated = self.stated;
        if !applies(stated, self.subject)? {
            return Ok(None);
        }
        let is_allowed = |amount: &Decimal| stated.is_signed() || *amount >= Decimal::ZERO;
        let number = |value: Value| Decimal::try_from(&value).ok().filter(is_allowed);
        let amount = read(&stated.amount, self.amount, number, EditRefusal::Amount)?;
        let asset = self.asset(id)?;
        let mut transfer = Transfer {
            from: account(stated.from.as_deref(), self.from)?,
            to: account(stated.to.as_deref(), self.to)?,
            #[cfg(feature = "unstable-types")]
            forced: stated.forced,
            ..Transfer::new(stated.book.clone(), asset, amount.abs())
        };
        if amount < Decimal::ZERO {
            mem::swap(&mut transfer.from, &mut transfer.to);
        }
        Ok(Some(transfer))
    }

    pub fn date(&self) -> Result<Option<Day>, EditRefusal> {
        let day = |value: Value| value.as_str()?.parse().ok();
        let invalid = |pointer| BookRefusal::Date(pointer).into();
        self.stated.date().map(|written| read(written, self.date, day, invalid)).transpose()
    }

    fn asset(&self, id: &RecordId) -> Result<String, EditRefusal> {
        let name = |value: Value| {
            text(value).filter(|name| name.rsplitn(2, '@').all(|part| check_key(part).is_ok()))
        };
        let asset = match &self.stated.asset {
            Some(written) => read(written, self.asset, name, EditRefusal::Asset)?,
            None => id.name(),
        };
        Ok(self.stated.control().map(|control| control.memo_asset(&asset)).unwrap_or(asset))
    }
}

impl Move {
    /// Whether a record, or with `each` an item, meets its condition.
    pub fn applies_to(&self, subject: &Content) -> Result<bool, EditRefusal> {
        applies(self, in_place(subject)?)
    }
}

/// Whether a record, or one of its items, meets a move's condition.
pub(super) fn applies(stated: &Move, subject: Json<'_>) -> Result<bool, EditRefusal> {
    let Some(when) = stated.when() else { return Ok(true) };
    let undecided = |cause: String| BookRefusal::Condition { when: when.as_str().into(), cause };
    let Err(failure) = when.evaluate(subject).ok_or_else(|| undecided("it is not valid".into()))?
    else {
        return Ok(true);
    };
    match (failure.kind, &failure.literal_path) {
        (FailureKind::Failed, _) => Ok(false),
        (FailureKind::MissingValue, Some(pointer)) => Err(EditRefusal::MoveField(pointer.clone())),
        _ => Err(undecided(failure.to_string()).into()),
    }
}

pub(super) fn find<'a>(within: Json<'a>, pointer: &str) -> Option<Json<'a>> {
    pointer_steps(pointer).try_fold(within, |value, step| value.member(&step))
}

pub(super) fn items<'a>(record: Json<'a>, each: &str) -> Result<Vec<Json<'a>>, EditRefusal> {
    let list = find(record, each).filter(|list| list.scalar() != Some(Value::Null));
    let items = list.map(Json::flattened).unwrap_or_default();
    if items.iter().any(|item| item.scalar().is_some()) {
        Err(EditRefusal::MoveList(each.into()))
    } else {
        Ok(items)
    }
}

fn account(written: Option<&str>, found: Option<Json<'_>>) -> Result<Option<String>, EditRefusal> {
    let parse = |value: Value| {
        text(value).filter(|name| check_key(name).is_ok() && organisation_of(name).is_some())
    };
    written.map(|written| read(written, found, parse, EditRefusal::Account)).transpose()
}

/// Reads a constant, or what a pointer has found.
fn read<T>(
    written: &str,
    found: Option<Json<'_>>,
    parse: impl Fn(Value) -> Option<T>,
    invalid: fn(String) -> EditRefusal,
) -> Result<T, EditRefusal> {
    let value = match found {
        _ if !written.starts_with('/') => Some(Value::from(written)),
        Some(found) if found.as_bytes().len() > VALUE_BYTES => None,
        found => found.map_or(Some(Value::Null), Json::scalar),
    };
    if value.as_ref().is_some_and(|value| value.is_null() || value == "") {
        return Err(EditRefusal::MoveField(written.into()));
    }
    value.and_then(parse).ok_or_else(|| invalid(written.into()))
}

/// As in keys, the number 42 and the text `"42"` are the same.
fn text(value: Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text),
        other => other.as_number().filter(|number| !number.is_f64()).map(ToString::to_string),
    }
}
