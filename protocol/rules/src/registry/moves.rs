//! What a record type says about the amounts that its records move.

use std::{borrow::Cow, iter};

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de::Error as _};
use serde_json::Value;

use super::{Condition, Control};
use minidlt_core::{decimal::Decimal, types::Name};

/// Limit: most `moves` of a record type.
pub const MAX_TYPE_MOVES: usize = 16;
/// Limit: most moves of one record, counting each item of a list.
pub const MAX_RECORD_MOVES: usize = 1_000;

/// An amount that each record moves. A value is a constant, or a JSON pointer such as `/quantity`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Move {
    pub book: Name,
    /// If left out, the record itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub asset: Option<String>,
    /// The account that pays: `ORGANISATION` or `ORGANISATION/NAME`. If left out, the amount is
    /// issued.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    pub from: Option<String>,
    /// The account that receives. If left out, the amount is consumed.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    pub to: Option<String>,
    #[serde(deserialize_with = "text_or_number")]
    pub amount: String,
    /// A pointer to a list. Each item makes a move, whose pointers are looked up in the item, then
    /// in the record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub each: Option<String>,
    /// A condition in the language of checks, where `self` is the record, or with `each` the item.
    /// This and the following need version 5 of the rules.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "String")]
    pub when: Option<Condition>,
    /// Whether the amount may be negative, which swaps the payer and the receiver.
    #[serde(
        default,
        skip_serializing_if = "std::ops::Not::not",
        deserialize_with = "crate::optional::true_if_signed"
    )]
    pub signed: bool,
    /// Its value date in a dated book. If left out, the day on which it is committed.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "String")]
    pub date: Option<String>,
    /// Whether the book's authority signs instead of the payer.
    #[serde(
        default,
        skip_serializing_if = "std::ops::Not::not",
        deserialize_with = "crate::optional::true_if_signed"
    )]
    pub forced: bool,
    /// Instead of paying the account `to`, it gives that a credit limit, or freezes it. A freeze
    /// has no asset, and the amount 1.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "Control")]
    pub control: Option<Control>,
}

/// What moves do in a state: nothing, reserve the payer's amount, or count.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "MovePhase")]
pub enum Phase {
    #[default]
    Idle,
    Pending,
    Posted,
}

impl Move {
    /// A move that has no accounts yet.
    pub fn new(book: Name, amount: String) -> Self {
        Self {
            book,
            asset: None,
            from: None,
            to: None,
            amount,
            each: None,
            when: None,
            signed: false,
            date: None,
            forced: false,
            control: None,
        }
    }

    pub fn needs_authority(&self) -> bool {
        self.forced || self.control.is_some()
    }

    pub fn needs_fifth_rules(&self) -> bool {
        self.when.is_some() || self.signed || self.date.is_some() || self.needs_authority()
    }

    /// Its asset, payer, receiver and amount.
    pub fn values(&self) -> [Option<&str>; 4] {
        [
            self.asset.as_deref(),
            self.from.as_deref(),
            self.to.as_deref(),
            Some(self.amount.as_str()),
        ]
    }

    /// Whether it may read this top-level field.
    pub fn reads(&self, field: &str) -> bool {
        self.read_fields().any(|read| read == field)
    }

    pub(crate) fn read_fields(&self) -> impl Iterator<Item = Cow<'_, str>> {
        // Parties consent to these fields, so a step must not change them. A new option that reads
        // the record belongs here.
        let values = self
            .values()
            .into_iter()
            .flatten()
            .chain(self.each.as_deref())
            .chain(self.date.as_deref());
        let of_condition = self
            .when
            .as_ref()
            .filter(|_| self.each.is_none())
            .into_iter()
            .flat_map(Condition::fields);
        values.filter_map(|value| pointer_steps(value).next()).chain(of_condition.map(Cow::from))
    }

    /// The fields that one of its values may be read from, as `lot` and `lines.lot`. Empty for a
    /// constant.
    pub fn fields(&self, value: &str) -> Vec<String> {
        let starts =
            [""].into_iter().chain(self.each.as_deref()).filter(|_| value.starts_with('/'));
        starts
            .map(|start| {
                pointer_steps(start).chain(pointer_steps(value)).collect::<Vec<_>>().join(".")
            })
            .collect()
    }
}

/// The names in a JSON pointer. None in a constant.
pub fn pointer_steps(value: &str) -> impl Iterator<Item = Cow<'_, str>> {
    let mut rest = value;
    iter::from_fn(move || {
        let steps = rest.strip_prefix('/')?;
        let step;
        (step, rest) = steps.split_at(steps.bytes().take_while(|byte| *byte != b'/').count());
        let is_escaped = step.bytes().any(|byte| byte == b'~');
        Some(if is_escaped {
            step.replace("~1", "/").replace("~0", "~").into()
        } else {
            step.into()
        })
    })
}

pub(crate) fn points_into(value: &str, field: &str) -> bool {
    pointer_steps(value).next().is_some_and(|first| first == field)
}

/// The organisation of `ORGANISATION` or `ORGANISATION/NAME`. `None` if the text is neither.
pub fn organisation_of(account: &str) -> Option<Name> {
    match account.split_once('/') {
        Some((_, name)) if name.is_empty() || name.starts_with(' ') => None,
        parts => parts.map_or(account, |(organisation, _)| organisation).parse().ok(),
    }
}

/// People write `amount: 1`.
pub fn text_or_number<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    if !deserializer.is_human_readable() {
        return String::deserialize(deserializer);
    }
    match Value::deserialize(deserializer)? {
        Value::String(text) => Ok(text),
        other => {
            Decimal::try_from(&other).map(|amount| amount.to_string()).map_err(D::Error::custom)
        }
    }
}
