//! Lists of keyed records: those of a type, and those that links lead to.

use minidlt_protocol::{
    keyed::RecordId,
    types::{Height, Name, Timestamp},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    Endpoint,
    ProblemKind::{AmbiguousKey, Forbidden, NotFound, NotReady, TooManyLinks, WrongOperation},
    Record, WithGaps,
    limits::{CONDITIONS, DEFAULT_PAGE_LINKS, DEFAULT_PAGE_RECORDS, PAGE_LINKS, PAGE_RECORDS},
    records::{NAME, TYPE},
    tagged,
};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let endpoints = [
        Endpoint::new(
            "listRecords",
            "GET /v1/records/{type}",
            "The records of a type, as they are or as they were",
        )
        .details(
            "The fields of the type's key, `references` and `indexes` are found at once. For \
             others, each page reads a limited number of records.",
        )
        .variable::<Name>(TYPE)
        .query::<RecordsQuery>()
        .answers::<WithGaps<RecordPage>>(
            200,
            "Records in the order of their keys. A page may end early.",
        )
        .problems([NotFound, WrongOperation, NotReady, Forbidden]),
        Endpoint::new(
            "getRecordLinks",
            "GET /v1/records/{type}/{name}/links",
            "What a record names, and what names it",
        )
        .details(
            "Each record comes once for a direction, at its least depth. Cancelled ones are \
             included and followed. An answer is never cut short: a walk that is too large is \
             refused, and so is one for which the index is not ready. `depth=1` has no bound.",
        )
        .variable::<Name>(TYPE)
        .variable::<String>(NAME)
        .query::<LinksQuery>()
        .answers::<WithGaps<RecordLinks>>(
            200,
            "Those of `out`, then those of `in`, the nearest first. A page may end early.",
        )
        .problems([
            NotFound,
            AmbiguousKey,
            WrongOperation,
            TooManyLinks,
            NotReady,
            Forbidden,
        ]),
    ];
    tagged("records", endpoints)
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RecordsQuery {
    /// `FIELD:OP:VALUE`, as for `GET /v1/transactions`. A record must meet all. On a reference,
    /// `eq` with `KEY` finds that key of any owner, and with `KEY@OWNER` that record, however it is
    /// written.
    #[serde(rename = "where")]
    #[schemars(length(max = CONDITIONS))]
    pub conditions: Option<Vec<String>>,
    /// Only the records that this organisation created.
    pub owner: Option<Name>,
    /// Also those that are cancelled.
    pub cancelled: Option<bool>,
    /// As they were after this block.
    pub height: Option<Height>,
    /// As they were at this time. Not with `height`.
    pub time: Option<Timestamp>,
    /// Most records of a page.
    #[schemars(range(min = 1, max = PAGE_RECORDS), extend("default" = DEFAULT_PAGE_RECORDS))]
    pub limit: Option<usize>,
    /// The `next` of the page before, with the same query. All pages are of the moment of the
    /// first.
    pub after: Option<String>,
    /// Only private records with these current or first holders, with commas between them. The
    /// caller's organisation may be left out.
    pub holders: Option<String>,
    /// Whether private records count, too. By default, all that the caller may read do.
    pub private: Option<bool>,
}

/// A page of the records of a type.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RecordPage {
    /// No later block counts.
    pub height: Height,
    pub records: Vec<Record>,
    /// The `after` of the next page; null on the last one. An empty page may have one, too.
    pub next: Option<String>,
    /// With `partial=true`: private revisions that this node lacks. The answer may lack their
    /// records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lacking: Option<usize>,
    /// With `private=false`: whether your organisation may have private records of this type.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub private_omitted: Option<bool>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LinksQuery {
    /// A walk keeps its direction: `both` is one of each.
    #[schemars(extend("default" = Directions::default()))]
    pub direction: Option<Directions>,
    /// Most steps. Without it, any number.
    #[schemars(range(min = 1))]
    pub depth: Option<u32>,
    /// As they were after this block.
    pub height: Option<Height>,
    /// As they were at this time. Not with `height`.
    pub time: Option<Timestamp>,
    /// Most links of a page.
    #[schemars(range(min = 1, max = PAGE_LINKS), extend("default" = DEFAULT_PAGE_LINKS))]
    pub limit: Option<usize>,
    /// The `next` of the page before, with the same query. All pages are of the moment of the
    /// first.
    pub after: Option<String>,
    /// Start at the private record with these current or first holders, with commas between them.
    /// The caller's organisation may be left out.
    pub holders: Option<String>,
    /// Whether private records count, too. By default, all that the caller may read do.
    pub private: Option<bool>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum Directions {
    /// What it names.
    Out,
    /// What names it.
    In,
    #[default]
    Both,
}

/// `out`: it is named by `via`. `in`: it names `via`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum Direction {
    Out,
    In,
}

/// A page of the records that the links of one lead to.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RecordLinks {
    /// No later block counts.
    pub height: Height,
    /// The one that was asked about. It is never among `links`.
    pub record: Record,
    pub links: Vec<RecordLink>,
    /// The `after` of the next page; null on the last one. An empty page may have one, too.
    pub next: Option<String>,
    /// With `partial=true`: private revisions that this node lacks. The answer may lack their
    /// records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lacking: Option<usize>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RecordLink {
    pub direction: Direction,
    /// The number of steps to it.
    pub depth: u32,
    /// The record that is one step nearer.
    pub via: RecordId,
    pub record: Record,
}
