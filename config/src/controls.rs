//! The `limits` and `freezes` of a type file. The ledger has them among the type's moves.

use minidlt_protocol::{
    registry::{Condition, Control, Move, text_or_number},
    types::Name,
};
use schemars::JsonSchema;
use serde::Deserialize;

/// Lets an account pay this much more than it has. A value is a constant, or a field such as
/// `/limit`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Limit {
    book: Name,
    account: String,
    asset: String,
    #[serde(deserialize_with = "text_or_number")]
    amount: String,
    /// As in a move.
    each: Option<String>,
    /// As in a move.
    when: Option<String>,
}

/// Stops all payments of an account, or of an organisation with its sub-accounts.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Freeze {
    book: Name,
    account: String,
    /// As in a move.
    each: Option<String>,
    /// As in a move.
    when: Option<String>,
}

impl From<Limit> for Move {
    fn from(Limit { book, account, asset, amount, each, when }: Limit) -> Self {
        Self {
            control: Some(Control::Limit),
            to: Some(account),
            asset: Some(asset),
            each,
            when: when.map(Condition::new),
            ..Self::new(book, amount)
        }
    }
}

impl From<Freeze> for Move {
    fn from(Freeze { book, account, each, when }: Freeze) -> Self {
        Self {
            control: Some(Control::Freeze),
            to: Some(account),
            each,
            when: when.map(Condition::new),
            ..Self::new(book, "1".into())
        }
    }
}
