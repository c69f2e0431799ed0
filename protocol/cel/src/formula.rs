//! The formula of a computed field: what it reads, and its result as JSON. Only what it reads
//! is a rule of blocks.

use std::collections::BTreeSet;

use minidlt_core::decimal::Decimal;
use serde_json::{Number, Value as Json};
use thiserror::Error;

use crate::{
    evaluator::{self, Input},
    explanation::explain,
    failure::{CompileError, Compiled, Failure, refuse},
    functions::Function::{Compare, Has, Index, Round},
    parser::parse_without_patterns,
    shape::{Field, NUMBER, Place, TIME},
    syntax::{Node, Op},
    time::{self, DAY},
    value::Value,
};

/// Amounts are padded with zeros up to so many decimals.
const MAX_PADDED_PLACES: i128 = 18;

#[derive(Debug, Clone, Default)]
pub struct FormulaInputs {
    /// Top-level fields of `self`, also those that hold its references.
    pub fields: BTreeSet<String>,
    pub refs: BTreeSet<String>,
    /// The members of `fields` and `refs` that the formula tests with `has`.
    pub optional: BTreeSet<String>,
    /// What it reads of the records in `refs`.
    pub target_fields: BTreeSet<TargetField>,
}

/// A top-level field of a referenced record, as in `refs.order.price`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct TargetField {
    pub reference: String,
    /// `None` if the formula takes the record as a whole, and so may read any field.
    pub field: Option<String>,
}

/// It holds content, so it must not be logged.
#[derive(Debug, Error)]
pub enum FormulaError {
    #[error("{0}")]
    Failure(Box<Failure>),
    #[error(
        "{0} has too many digits for a number; use round() in the formula, or make the field \
         decimal text"
    )]
    Digits(Decimal),
    #[error("{0} is not a date; add only whole days, or give the field `format: date-time`")]
    TimeOfDay(String),
    #[error("its formula must give a number, text, a date, a time, or true or false")]
    Type,
}

impl FormulaInputs {
    /// Needs no schema, so it checks neither names nor types.
    pub fn of(formula: &str) -> Result<Self, CompileError> {
        let root = parse_without_patterns(formula)?;
        let mut inputs = Self::default();
        inputs.add(formula, &root, &root)?;
        inputs.add_target_fields(&root);
        Ok(inputs)
    }

    fn add_target_fields(&mut self, node: &Node) {
        if let Some(reference) = reference_in(node) {
            self.target_fields.insert(TargetField { reference: reference.into(), field: None });
            return;
        }
        if let Some(field) = member_name(node)
            && let Some(reference) = reference_in(&node.arguments[0])
        {
            let field = Some(field.into());
            self.target_fields.insert(TargetField { reference: reference.into(), field });
            return;
        }

        for argument in &node.arguments {
            self.add_target_fields(argument);
        }
    }

    fn add(&mut self, source: &str, node: &Node, parent: &Node) -> Compiled<()> {
        let name = parent
            .arguments
            .get(1)
            .and_then(Node::text)
            .filter(|_| matches!(parent.op, Op::Call(Index | Has)));
        let cannot_use =
            |what: &str| refuse(source, node.at, format!("a formula cannot use {what}"));
        match (&node.op, name) {
            (Op::Now, _) => {
                return cannot_use(
                    "now, which is not known when you sign; use a date of the record",
                );
            }
            (Op::OldRecord, _) => {
                return cannot_use("oldSelf, which a new record lacks; write a check instead");
            }
            (Op::Record | Op::Refs, None) => {
                return cannot_use("a whole record; write self.FIELD or refs.FIELD");
            }
            (Op::Record, Some(name)) => self.fields.extend([name.into()]),
            (Op::Refs, Some(name)) => {
                self.refs.insert(name.into());
                self.fields.extend(name.split('.').take(1).chain([name]).map(String::from));
            }
            _ => {
                return node
                    .arguments
                    .iter()
                    .try_for_each(|argument| self.add(source, argument, node));
            }
        }
        self.optional.extend(name.filter(|_| matches!(parent.op, Op::Call(Has))).map(String::from));
        Ok(())
    }
}

/// Returns `b` for `a.b` and `has(a.b)`.
fn member_name(node: &Node) -> Option<&str> {
    if !matches!(node.op, Op::Call(Index | Has)) {
        return None;
    }
    node.arguments.get(1)?.text()
}

/// Returns `order` for `refs.order`.
fn reference_in(node: &Node) -> Option<&str> {
    let name = member_name(node)?;
    matches!(node.arguments[0].op, Op::Refs).then_some(name)
}

pub fn solve(
    source: &str,
    rule: &Node,
    name: &str,
    input: &Input,
    fuel: &mut u64,
) -> Result<Option<Json>, FormulaError> {
    let mut value = |node| {
        evaluator::value(node, input, fuel)
            .map_err(|cause| FormulaError::Failure(explain(source, input, &cause).into()))
    };
    match (&rule.op, &rule.arguments[..]) {
        (Op::Conditional, [condition, equation, _]) => match value(condition)? {
            Value::Bool(true) => solve(source, equation, name, input, fuel),
            _ => Ok(None),
        },
        (Op::Call(Compare(_)), [_, formula]) => {
            let field = Place::root(input.record.shape).member(name).field();
            to_json(&value(formula)?, field.unwrap_or(&Field::default()), formula).map(Some)
        }
        _ => Err(FormulaError::Type),
    }
}

fn to_json(result: &Value, field: &Field, formula: &Node) -> Result<Json, FormulaError> {
    Ok(match *result {
        Value::Null => Json::Null,
        Value::Bool(value) => value.into(),
        Value::Text(ref text) => (**text).into(),
        Value::Number(amount) if field.is_string && field.format & NUMBER != 0 => {
            amount_text(amount, formula).into()
        }
        Value::Number(amount) => exact_number(amount).ok_or(FormulaError::Digits(amount))?.into(),
        Value::Time(time) if field.is_date && time % DAY != 0 => {
            return Err(FormulaError::TimeOfDay(time::format_time(time)));
        }
        Value::Date(time) | Value::Time(time) if field.is_date => time::format_date(time).into(),
        Value::Date(time) | Value::Time(time) if field.format & TIME != 0 => {
            time::format_time(time).into()
        }
        _ => return Err(FormulaError::Type),
    })
}

/// The result of `round(x, 2)` has two decimals, even if they are zeros.
fn amount_text(amount: Decimal, formula: &Node) -> String {
    let places = match (&formula.op, formula.arguments.last().and_then(Node::literal)) {
        (Op::Call(Round(_)), Some(Value::Number(places))) => places.to_units(0).unwrap_or(0),
        _ => 0,
    };
    let places = places.clamp(0, MAX_PADDED_PLACES) as usize;
    let text = amount.to_string();
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    if fraction.len() < places { format!("{whole}.{fraction:0<places$}") } else { text }
}

fn exact_number(amount: Decimal) -> Option<Number> {
    if let Some(whole) = amount.to_units(0) {
        return Number::from_i128(whole);
    }
    let float: f64 = amount.to_string().parse().ok()?;
    Number::from_f64(float).filter(|_| Decimal::try_from(float) == Ok(amount))
}
