//! Credit limits and freezes. Like a balance, each is a sum over the current revisions of records.
//! So a book keeps them as balances of *memo assets*, and they have the same history, extracts and
//! proofs.
//!
//! The name of a memo asset begins with a space. No record can name such an asset, and it sorts
//! before all others.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const LIMIT: &str = " limit ";
const FREEZE: &str = " freeze";

/// What a book's authority can put on an account.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum Control {
    Limit,
    Freeze,
}

impl Control {
    /// A freeze has the same for all assets.
    pub fn memo_asset(self, asset: &str) -> String {
        match self {
            Self::Limit => [LIMIT, asset].concat(),
            Self::Freeze => FREEZE.into(),
        }
    }

    /// What a memo asset stands for, with the asset of a limit. `None` for any other asset.
    pub fn of_asset(memo: &str) -> Option<(Self, Option<&str>)> {
        match memo.strip_prefix(LIMIT) {
            Some(asset) => Some((Self::Limit, Some(asset))),
            None => (memo == FREEZE).then_some((Self::Freeze, None)),
        }
    }
}
