//! Books, their balances and movements. `/v1/books`.

pub use minidlt_protocol::statement::AccountMovement;
use minidlt_protocol::{
    bookkeeping::{
        BlockedAccounts, Finding, FindingProof, RestatedAccounts, SkippedChecks, SkippedRoots, UncheckedDecision,
        Worksheet,
    },
    books::{Balance, BalanceId},
    decimal::Decimal,
    private::is_false,
    registry::Book,
    types::{Hash, Height, Name},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Endpoint, NamedEntry, ProblemKind, limits::PAGE_BALANCES, registry::collection, tagged};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let of_book =
        |id, path, summary| {
            Endpoint::new(id, &format!("GET /v1/books/{{book}}/{path}"), summary).variable::<Name>("A book.").problems(
                [ProblemKind::Forbidden, ProblemKind::NotFound, ProblemKind::AmbiguousKey, ProblemKind::NotReady],
            )
        };
    let endpoints = [
        of_book("listBalances", "balances", "Balances, as they are or as they were")
            .query::<BalancesQuery>()
            .answers::<Balances>(
                200,
                "By account, then by asset. A page may be short or empty, and still have `next`.",
            ),
        of_book("listMovements", "movements", "The statement of an account, for one asset")
            .query::<MovementsQuery>()
            .answers::<Movements>(200, "The oldest first. Within a transaction, credits come first."),
        of_book("getBookGaps", "gaps", "What this node lacks of a private book")
            .answers::<BookGaps>(200, "For the accounts that the caller's organisation sees."),
        of_book("listFindings", "findings", "The transactions that the keeper of a private book should have refused")
            .answers::<BookFindings>(200, "For the records that the caller's organisation sees."),
        of_book("getFindingProof", "findings/{id}", "The proof of a finding, for a third party")
            .variable::<Hash>("The finding's transaction.")
            .answers::<FindingProof>(200, "It discloses the whole record, and its previous revision."),
        of_book("getWorksheet", "worksheet", "What the keeper still knows of lost extracts, for a restatement")
            .query::<WorksheetQuery>()
            .answers::<Worksheet>(200, "The oldest extracts, as many as one restatement holds."),
    ];
    tagged(
        "books",
        collection::<Books, Book>(["Book", "Books"], "books/{book}", "Its name.").into_iter().chain(endpoints),
    )
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Books {
    pub books: Vec<NamedEntry<Book>>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BalancesQuery {
    /// Only this account. An organisation includes its sub-accounts.
    pub account: Option<String>,
    /// Only this asset.
    pub asset: Option<String>,
    /// As they were at this time: RFC 3339, milliseconds, or a date for the end of that day in UTC.
    pub at: Option<String>,
    /// As they were after this block. Not with `at`.
    pub height: Option<Height>,
    /// List the amount outstanding of each asset. Not with `account`.
    #[serde(default, skip_serializing_if = "is_false")]
    pub outstanding: bool,
    /// Include balances of zero.
    #[serde(default, skip_serializing_if = "is_false")]
    pub zero: bool,
    /// `next` of the previous page.
    pub after: Option<String>,
    /// Most balances of a page.
    #[schemars(range(min = 1, max = PAGE_BALANCES), extend("default" = PAGE_BALANCES))]
    pub limit: Option<usize>,
}

/// A page of balances.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Balances {
    pub height: Height,
    /// Those of the book.
    pub decimals: u32,
    /// In a private book of which this node has only one organisation's accounts: that organisation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accounts_of: Option<Name>,
    pub balances: Vec<AccountBalance>,
    /// Null on the last page.
    pub next: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AccountBalance {
    /// Empty for the amount outstanding.
    pub account: String,
    pub asset: String,
    pub balance: Decimal,
    /// The part of the balance that pending records hold.
    pub reserved: Decimal,
    /// The rest of the balance.
    pub available: Decimal,
}

impl AccountBalance {
    pub fn new(BalanceId { account, asset, .. }: BalanceId, of: Balance) -> Self {
        Self { account, asset, balance: of.balance, reserved: of.reserved, available: of.available() }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MovementsQuery {
    /// Exactly this account. If left out, the amount outstanding.
    pub account: Option<String>,
    /// A text, or a record as `KEY` or `KEY@OWNER`.
    pub asset: String,
    /// From this time on: RFC 3339, milliseconds, or a date in UTC.
    pub since: Option<String>,
    /// Up to and including this time or date.
    pub until: Option<String>,
    /// `next` of the previous page.
    pub after: Option<String>,
    /// Most movements of a page.
    #[schemars(range(min = 1, max = PAGE_BALANCES), extend("default" = PAGE_BALANCES))]
    pub limit: Option<usize>,
}

/// A page of an account's statement. `opening` and `closing` are those of the whole period.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Movements {
    pub height: Height,
    /// Those of the book.
    pub decimals: u32,
    pub opening: Balance,
    pub closing: Balance,
    pub movements: Vec<AccountMovement>,
    /// Null on the last page.
    pub next: Option<String>,
}

/// What a node has found in repeating the holders' checks of a private book.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct BookFindings {
    /// The first 100.
    pub findings: Vec<Finding>,
    pub skipped: Vec<SkippedChecks>,
}

/// What a node lacks of a private book, and what was restated.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct BookGaps {
    pub blocked: Vec<BlockedAccounts>,
    /// The first 100.
    pub unchecked: Vec<UncheckedDecision>,
    /// The last 100, the latest first.
    pub restatements: Vec<RestatedAccounts>,
    pub skipped_roots: Vec<SkippedRoots>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct WorksheetQuery {
    /// Whose accounts are restated.
    pub organisation: Name,
    /// Instead of replacing extracts, release what this purged record reserves: the private id of its last revision.
    pub release: Option<Hash>,
}

impl WorksheetQuery {
    pub fn new(organisation: Name, release: Option<Hash>) -> Self {
        Self { organisation, release }
    }
}
