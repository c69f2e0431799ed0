//! Finds the fields of a record that its moves read, so that errors can name the line at fault.

use minidlt_core::{content::Content, decimal::Decimal};
use minidlt_rules::{
    api::rows::Objection,
    books::Moves,
    day::Day,
    detail::ErrorDetail,
    keyed::{EditRefusal, RecordId},
    registry::{KeyRules, Move},
};
use serde_json::{Value, json};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Part {
    Asset,
    Account,
    Amount,
    Date,
}

/// A value that a move reads from a record.
pub(crate) struct MoveField<'a> {
    pub of: &'a Move,
    pub part: Part,
    /// As the move has it, such as `/quantity`.
    pub source: &'a str,
    /// From the root of the record, such as `/lines/5/quantity`.
    pub pointer: String,
    /// `Null` if it is missing.
    pub value: &'a Value,
}

/// In the order of the moves and their lines. Constants are left out, and so are lines that fail
/// the condition.
pub(crate) fn move_fields<'a>(rules: &'a KeyRules, record: &'a Value) -> Vec<MoveField<'a>> {
    let mut fields = Vec::new();
    for of in &rules.moves {
        for line in
            lines(of, record).into_iter().filter(|line| applies(of, record, line) == Ok(true))
        {
            let values = [Part::Asset, Part::Account, Part::Account, Part::Amount]
                .into_iter()
                .zip(of.values());
            for (part, source) in values.chain([(Part::Date, of.date.as_deref())]) {
                let Some(source) = source.filter(|source| source.starts_with('/')) else {
                    continue;
                };
                let in_line = [&line, source].concat();
                let (pointer, value) = match find(record, &in_line) {
                    Some(value) => (in_line, value),
                    None => find(record, source)
                        .map_or((in_line, &Value::Null), |shared| (source.into(), shared)),
                };
                fields.push(MoveField { of, part, source, pointer, value });
            }
        }
    }
    fields
}

fn applies(of: &Move, record: &Value, line: &str) -> Result<bool, EditRefusal> {
    let subject = of.when.as_ref().and_then(|_| record.pointer(line));
    subject.map_or(Ok(true), |subject| of.applies_to(&Content::from_json(subject)))
}

/// [`Value::pointer`] copies each step twice, and most pointers are just a name.
fn find<'a>(record: &'a Value, pointer: &str) -> Option<&'a Value> {
    match pointer.strip_prefix('/') {
        Some(name) if !name.contains(['/', '~']) => record.get(name),
        _ => record.pointer(pointer),
    }
}

/// The pointers to the objects that make a move each.
fn lines(of: &Move, record: &Value) -> Vec<String> {
    fn flattened(pointer: String, value: &Value) -> Vec<String> {
        let Value::Array(items) = value else { return vec![pointer] };
        items
            .iter()
            .enumerate()
            .flat_map(|(at, item)| flattened(format!("{pointer}/{at}"), item))
            .collect()
    }
    let each = of.each.as_deref().unwrap_or_default();
    record
        .pointer(each)
        .filter(|list| !list.is_null())
        .map(|list| flattened(each.into(), list))
        .unwrap_or_default()
}

/// Points the refusal of a move to its line. The rules name only the move's own pointer, or a
/// value.
pub fn locate(rules: &KeyRules, content: &Content, refusal: &mut Objection) {
    let [error] = refusal.errors.as_mut_slice() else { return };
    let record = content.to_json().unwrap_or_default();
    let cause = move_fields(rules, &record).into_iter().find(|field| field.causes(error));
    let pointer = match cause {
        // The refusal of a closed or future date names no field at all.
        Some(field) => {
            (field.pointer != field.source || field.part == Part::Date).then_some(field.pointer)
        }
        None => rules.moves.iter().find_map(|of| undecided_at(of, &record, error)),
    };
    let Some(pointer) = pointer else { return };
    refusal.detail = match error.values.get("pointer") {
        Some(named) => refusal.detail.replacen(named, &pointer, 1),
        None => format!("at {pointer}: {}", refusal.detail),
    };
    error.field = Some(pointer);
}

/// Where the condition of a move fails with this error: the field if that is known, or else the
/// line.
fn undecided_at(of: &Move, record: &Value, error: &ErrorDetail) -> Option<String> {
    let read: Vec<_> = of.when.as_ref()?.fields().collect();
    let is_same = |own: &ErrorDetail| own.code == error.code && own.values == error.values;
    let fails = |line: &String| {
        applies(of, record, line).is_err_and(|own| own.details().iter().any(is_same))
    };
    let line = lines(of, record).into_iter().find(fails)?;
    match (error.values.get("pointer"), &read[..]) {
        (Some(missing), _) => Some(format!("{line}{missing}")),
        (None, [only]) => Some(format!("{line}/{}", only.replace('~', "~0").replace('/', "~1"))),
        (None, _) => Some(line).filter(|line| !line.is_empty()),
    }
}

impl MoveField<'_> {
    /// As in keys, the number 42 and the text `"42"` are the same.
    pub fn text(&self) -> Option<String> {
        let text = self
            .value
            .as_str()
            .map(String::from)
            .or_else(|| self.value.as_number().map(ToString::to_string));
        text.filter(|text| !text.is_empty())
    }

    fn is_empty(&self) -> bool {
        self.value.is_null() || self.value == ""
    }

    fn causes(&self, error: &ErrorDetail) -> bool {
        let names =
            |name: &str, value: &str| error.values.get(name).is_some_and(|named| named == value);
        match (error.code.as_str(), self.part) {
            ("too-many-decimals", Part::Amount) => {
                names("book", self.of.book.as_str())
                    && Decimal::try_from(self.value)
                        .is_ok_and(|amount| names("amount", &amount.abs().to_string()))
            }
            ("account-not-member" | "account-not-holder", Part::Account) => {
                self.text().is_some_and(|text| names("account", &text))
            }
            ("unclear-asset" | "circular-asset", Part::Asset) => {
                self.text().is_some_and(|text| names("asset", &text))
            }
            ("date-closed" | "date-in-future", Part::Date) => {
                self.text().is_some_and(|text| names("date", &text))
            }
            ("move-field-missing", Part::Date) => names("pointer", self.source) && self.is_empty(),
            ("bad-value-date", Part::Date) => {
                let is_date = self.value.as_str().is_some_and(|text| text.parse::<Day>().is_ok());
                names("pointer", self.source) && !self.is_empty() && !is_date
            }
            (_, Part::Amount) if self.of.signed && Decimal::try_from(self.value).is_ok() => false,
            (code, _) => {
                names("pointer", self.source)
                    && self.own_error().is_some_and(|own| own.code == code)
            }
        }
    }

    /// What the rules say of a move that reads only this value.
    fn own_error(&self) -> Option<ErrorDetail> {
        let read = |part| (self.part == part).then(|| "/value".to_owned());
        let book = self.of.book.clone();
        let id = RecordId { record_type: book.clone(), key: String::new(), owner: None };
        let amount = read(Part::Amount).unwrap_or_else(|| "0".into());
        let probe =
            Move { asset: read(Part::Asset), to: read(Part::Account), ..Move::new(book, amount) };
        let rules = KeyRules { moves: vec![probe], ..KeyRules::default() };
        Some(
            Moves::of(&rules, &id, &Content::from_json(&json!({ "value": self.value })))
                .err()?
                .detail(),
        )
    }
}
