//! The search for transactions: `GET /v1/transactions`.

use minidlt_protocol::{
    state::ExecutionResult,
    types::{Hash, Height, Name, Timestamp},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    CommittedTag, Endpoint, ProblemKind, RevisionStatus, Transaction, WithGaps,
    limits::{CONDITIONS, DEFAULT_PAGE_TRANSACTIONS, PAGE_TRANSACTIONS, VALUE_BYTES},
    tagged,
};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let summary = "Find transactions by what they hold, who made them, and when";
    let search = Endpoint::new("findTransactions", "GET /v1/transactions", summary)
        .details(
            "All that is asked for must hold. Fields with an index (`indexes` in `/v1/status`) are \
             found at once; with `type`, so are its key, `references` and `indexes`. For others, a \
             limited number of transactions is read: those of the blocks, author, organisation, \
             operation, type or contract asked for. What a node has called committed, it finds; \
             but `where` and `type` find no transaction that failed.",
        )
        .query::<TransactionsQuery>()
        .answers::<WithGaps<FoundTransactions>>(
            200,
            "Transactions in the order of the chain. A page may end early.",
        )
        .problems([
            ProblemKind::BadRequest,
            ProblemKind::NotIndexed,
            ProblemKind::NotReady,
            ProblemKind::Forbidden,
        ]);
    tagged("transactions", [search])
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TransactionsQuery {
    /// `FIELD:OP:VALUE`, such as `quantity:ge:100`. If there are several, one record must meet all.
    /// FIELD is a name at the top level, or else a path of names with dots; it ends before the
    /// first operator between colons. OP is `eq`, `ge`, `gt`, `le` or `lt`. A VALUE in quotation
    /// marks is a JSON string, and matches only text. Otherwise, with `eq`, a number, `true`,
    /// `false` or `null` matches both the equal value and the same text. With the other operators,
    /// a number is compared with numbers and decimal text, and anything else with text, by code
    /// points; a bound such as `5,000` or `31.03.2026` needs quotation marks. Times with an offset
    /// are compared in UTC. With a type, a field that is a number, a decimal, a boolean, a date or a
    /// time takes only such a VALUE; `ge` and `lt` also take the day or month that begins then.
    /// Decimals are compared by value. In a list, any item may match; the bounds on one field must
    /// hold for one item.
    #[serde(rename = "where")]
    #[schemars(length(max = CONDITIONS))]
    pub conditions: Option<Vec<String>>,
    /// With `value`: the same as `where=FIELD:eq:VALUE`.
    pub field: Option<String>,
    /// With `field`.
    #[schemars(length(max = VALUE_BYTES))]
    pub value: Option<String>,
    /// `NAME@ORGANISATION` of who made it.
    pub author: Option<String>,
    /// That of its author.
    pub organisation: Option<Name>,
    /// `record`, `revise`, `private`, `batch`, `custody`, `evidence`, `change`, `contract`,
    /// `invoke` or `withdraw`; or one kind of change, such as `enrol_user` or `contract.deploy`.
    /// `revise` and `private` also find batches with such parts.
    pub operation: Option<String>,
    /// The type of its records.
    #[serde(rename = "type")]
    pub record_type: Option<Name>,
    /// The contract that it calls or changes.
    pub contract: Option<Name>,
    /// The first height.
    pub from: Option<Height>,
    /// The last height.
    pub to: Option<Height>,
    /// The earliest time of its block.
    pub since: Option<Timestamp>,
    /// The latest time of its block.
    pub until: Option<Timestamp>,
    #[schemars(extend("default" = Order::default()))]
    pub order: Option<Order>,
    /// Most transactions of a page.
    #[schemars(
        range(min = 1, max = PAGE_TRANSACTIONS),
        extend("default" = DEFAULT_PAGE_TRANSACTIONS)
    )]
    pub limit: Option<usize>,
    /// The `next` of the page before, with the same query. It stays good while blocks come.
    pub after: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum Order {
    /// The oldest first.
    #[default]
    Asc,
    /// The newest first.
    Desc,
}

/// A page of a search.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "FoundTransactions")]
pub struct FoundTransactions<F = FoundTransaction> {
    pub transactions: Vec<F>,
    /// The `after` of the next page; null on the last one. An empty page may have one, too.
    pub next: Option<String>,
    /// The first of the blocks that earlier pages have not covered.
    pub from: Height,
    /// The last one.
    pub to: Height,
    /// With `partial=true`: whether later blocks were asked about, which this node does not have or
    /// has not indexed yet.
    pub partial: bool,
    /// Transactions that were read for this page.
    pub looked_at: usize,
    /// With `partial=true`: private records that this node lacks, so that it cannot tell whether
    /// they match.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lacking: Option<usize>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "FoundTransaction")]
pub struct FoundTransaction<T = Transaction> {
    pub id: Hash,
    pub status: CommittedTag,
    pub height: Height,
    pub position: u32,
    pub result: ExecutionResult,
    /// The time of its block.
    pub created: Timestamp,
    /// The places of the records that meet the conditions, from 0. Empty without conditions. For
    /// `revise`, those of its edits, by their `content`, or a cancellation's `before`. For `batch`,
    /// its rows: edits, then private records.
    pub matches: Vec<usize>,
    /// For `revise`: the revision that each of `matches` made, and whether it is still current.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub revisions: Vec<RevisionStatus>,
    pub transaction: T,
}
