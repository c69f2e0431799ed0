//! Books, their balances and movements. `/v1/books`.

pub use minidlt_protocol::statement::AccountMovement;
use minidlt_protocol::{
    bookkeeping::{
        BlockedAccounts, Difference, Finding, FindingProof, RestatedAccounts, SkippedChecks,
        SkippedRoots, UncheckedDecision, Worksheet,
    },
    books::{Balance, BalanceId, Controls},
    day::Day,
    decimal::Decimal,
    private::is_false,
    registry::Book,
    types::{Hash, Height, Name},
    value_dates::DayEnd,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    Endpoint, NamedEntry, ProblemKind, limits::PAGE_BALANCES, registry::collection, tagged,
};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let of_book = |id, path, summary| {
        Endpoint::new(id, &format!("GET /v1/books/{{book}}/{path}"), summary)
            .variable::<Name>("A book.")
            .problems([
                ProblemKind::Forbidden,
                ProblemKind::NotFound,
                ProblemKind::AmbiguousKey,
                ProblemKind::NotReady,
            ])
    };
    let endpoints = [
        of_book("listBalances", "balances", "Balances, as they are or as they were")
            .query::<BalancesQuery>()
            .answers::<Balances>(
                200,
                "By account, then by asset; those with only a credit limit come first. A page may \
                 be short or empty, and still have `next`.",
            ),
        of_book("listMovements", "movements", "The statement of an account, for one asset")
            .query::<MovementsQuery>()
            .answers::<Movements>(
                200,
                "In the order of commits. Within a transaction, credits come first. By value date, \
                 a page may be short or empty, and still have `next`.",
            ),
        of_book("getBookGaps", "gaps", "What this node lacks of a private book")
            .answers::<BookGaps>(200, "For the accounts that the caller's organisation sees."),
        of_book(
            "listFindings",
            "findings",
            "The transactions that the keeper of a private book should have refused",
        )
        .answers::<BookFindings>(200, "For the records that the caller's organisation sees."),
        of_book("getFindingProof", "findings/{id}", "The proof of a finding, for a third party")
            .variable::<Hash>("The finding's transaction.")
            .answers::<FindingProof>(
                200,
                "It discloses the whole record, and its previous revision.",
            ),
        of_book(
            "getWorksheet",
            "worksheet",
            "What the keeper still knows of lost extracts, for a restatement",
        )
        .query::<WorksheetQuery>()
        .answers::<Worksheet>(200, "The oldest extracts, as many as one restatement holds."),
    ];
    tagged(
        "books",
        collection::<Books, Book>(["Book", "Books"], "books/{book}", "Its name.")
            .into_iter()
            .chain(endpoints),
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
    /// In a dated book: count only movements with a value date up to this day, and no reservations,
    /// limits or freezes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_date: Option<Day>,
    /// List the amount outstanding of each asset. Not with `account`.
    #[serde(default, skip_serializing_if = "is_false")]
    pub outstanding: bool,
    /// Include balances of zero. Those with a reservation, a credit limit or a freeze are always
    /// included.
    #[serde(default, skip_serializing_if = "is_false")]
    pub zero: bool,
    /// `next` of the previous page.
    pub after: Option<String>,
    /// Most balances of a page.
    #[schemars(range(min = 1, max = PAGE_BALANCES), extend("default" = PAGE_BALANCES))]
    pub limit: Option<usize>,
}

/// What a page of a dated book says about its days.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PageDates {
    /// The last day that the book's authority has closed by now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub closed_through: Option<Day>,
    /// That of the query.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_date: Option<Day>,
    /// With `value_date`: whether that day was closed as of this page, so that its figures never
    /// change.
    #[serde(default, rename = "final", skip_serializing_if = "Option::is_none")]
    pub is_final: Option<bool>,
}

impl PageDates {
    pub fn new(book: &Book, end: Option<DayEnd>) -> Self {
        let closing = end.and_then(|end| end.closing);
        Self {
            // The book may have been read a moment before the closing.
            closed_through: book.closed_through.max(closing.map(|closing| closing.through)),
            value_date: end.map(|end| end.day),
            is_final: end.map(|_| closing.is_some()),
        }
    }
}

/// A page of balances.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Balances {
    pub height: Height,
    /// Those of the book.
    pub decimals: u32,
    /// In a private book of which this node has only one organisation's accounts: that
    /// organisation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accounts_of: Option<Name>,
    #[serde(flatten)]
    pub dates: PageDates,
    pub balances: Vec<AccountBalance>,
    /// Null on the last page.
    pub next: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AccountBalance {
    /// Empty for the amount outstanding.
    pub account: String,
    /// Empty for a frozen account that has no asset.
    pub asset: String,
    pub balance: Decimal,
    /// The part of the balance that pending records hold.
    pub reserved: Decimal,
    /// The rest of the balance, plus the credit limit. Negative beyond that limit.
    pub available: Decimal,
    /// The credit limit, unless it is zero.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<Decimal>,
    /// Whether the account or its organisation is frozen. It then cannot pay what is available.
    #[serde(default, skip_serializing_if = "is_false")]
    pub frozen: bool,
}

impl AccountBalance {
    pub fn new(id: BalanceId, of: Balance) -> Self {
        Self::with_controls(id, of, Controls::default())
    }

    pub fn with_controls(
        BalanceId { account, asset, .. }: BalanceId,
        of: Balance,
        controls: Controls,
    ) -> Self {
        Self {
            account,
            asset,
            balance: of.balance,
            reserved: of.reserved,
            available: controls.available(of),
            limit: Some(controls.limit).filter(|limit| *limit != Decimal::ZERO),
            frozen: controls.is_frozen,
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MovementsQuery {
    /// Exactly this account. If left out, the amount outstanding.
    pub account: Option<String>,
    /// A text, or a record as `KEY` or `KEY@OWNER`. Required, except with `control=freeze`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub asset: String,
    /// From this time on: RFC 3339, milliseconds, or a date in UTC.
    pub since: Option<String>,
    /// Up to and including this time or date.
    pub until: Option<String>,
    /// In a dated book: only movements with a value date up to this day, and no reservations.
    /// `since` is then a value date, too, and all balances are by value date.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_date: Option<Day>,
    /// Instead of the balance: the account's credit limit, or the number of its freezes. Not with
    /// `value_date`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub control: Option<minidlt_protocol::books::Control>,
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
    #[serde(flatten)]
    pub dates: PageDates,
    /// Only by value date, for a very busy account: `opening` and `closing` are not known yet, and
    /// given as zero. Skip this page, which has no movements.
    #[serde(default, skip_serializing_if = "is_false")]
    pub summing: bool,
    pub opening: Balance,
    pub closing: Balance,
    pub movements: Vec<AccountMovement>,
    /// Null on the last page.
    pub next: Option<String>,
}

/// What a node has found in repeating the holders' checks of a private book.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BookFindings {
    /// The first 100.
    pub findings: Vec<Finding>,
    pub skipped: Vec<SkippedChecks>,
}

/// What a node lacks of a private book, and what was restated.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BookGaps {
    pub blocked: Vec<BlockedAccounts>,
    /// The first 100.
    pub unchecked: Vec<UncheckedDecision>,
    /// The last 100, the latest first.
    pub restatements: Vec<RestatedAccounts>,
    pub skipped_roots: Vec<SkippedRoots>,
    /// The restatements that contradict this node's records. It shows no balance of their accounts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub refuted: Vec<Difference>,
    /// The organisation is a reader of the book, but checks only its own accounts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub partial: bool,
    /// Up to 1,000 records that it then lacks to check all of it, by their private ids. Empty if
    /// no share can bring the book back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missed: Vec<Hash>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WorksheetQuery {
    /// Whose accounts are restated.
    pub organisation: Name,
    /// Instead of replacing extracts, release what this purged record reserves: the private id of
    /// its last revision.
    pub release: Option<Hash>,
}

impl WorksheetQuery {
    pub fn new(organisation: Name, release: Option<Hash>) -> Self {
        Self { organisation, release }
    }
}
