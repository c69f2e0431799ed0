//! Balances in the state. Each has an entry in the tree of records, which commits to all its
//! postings.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    day::Day,
    keyed::{EditRefusal, Moment},
    postings::{Balance, Posting, PostingLog, decode},
    registry::{Control, organisation_of},
};
use minidlt_core::{
    decimal::Decimal,
    frontier::Frontier,
    types::{Hash, Height, Name, Timestamp},
};
use minidlt_state::{self as state, RECORDS, REVISIONS, StateError, StateReader};

/// The account that has what was issued of an asset, less what was consumed.
pub const OUTSTANDING: &str = "";
/// No type has a name with `~`.
const BOOKS: &str = "~book/";

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BalanceId {
    pub book: Name,
    /// Empty for the amount outstanding.
    pub account: String,
    pub asset: String,
}

/// What the state has under the key of a [`BalanceId`]. With the peaks here, adding a posting takes
/// one read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BalanceEntry {
    pub last: Posting,
    pub count: u64,
    pub peaks: Vec<Hash>,
}

/// What one revision of a record did to a balance.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Movement {
    #[serde(rename = "type")]
    pub record_type: Name,
    pub key: String,
    /// Left out if the type's keys are common.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<Name>,
    pub revision: u64,
    pub transaction: Hash,
    /// The other account. Left out if the amount was issued or consumed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub counterparty: Option<String>,
    /// The change of the balance.
    pub amount: Decimal,
    /// The change of the reserved amount.
    pub reserved: Decimal,
    /// Its value date. If left out, the day on which it was committed.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "Day")]
    pub date: Option<Day>,
    /// Whether the book's authority signed instead of the payer.
    #[serde(
        default,
        skip_serializing_if = "std::ops::Not::not",
        deserialize_with = "crate::optional::true_if_signed"
    )]
    pub forced: bool,
}

/// What an account has available, and what a row would change of that. If the account needs more
/// than it loses, because it pays itself, two entries follow each other: what it needs, and what
/// comes back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Funds {
    pub book: Name,
    pub account: String,
    pub asset: String,
    pub available: Decimal,
    pub change: Decimal,
    /// The credit limit, which `available` includes.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "Decimal")]
    pub limit: Option<Decimal>,
    /// Whether the change is forced, and so cannot use credit.
    #[serde(
        default,
        skip_serializing_if = "std::ops::Not::not",
        deserialize_with = "crate::optional::true_if_signed"
    )]
    pub forced: bool,
}

impl Funds {
    pub fn id(&self) -> BalanceId {
        BalanceId::new(&self.book, &self.account, &self.asset)
    }
}

impl Movement {
    /// `committed` is the time of its block.
    pub fn value_date(&self, committed: Timestamp) -> Day {
        self.date.unwrap_or_else(|| Day::of(committed))
    }

    pub fn change(&self) -> Balance {
        Balance { balance: self.amount, reserved: self.reserved }
    }
}

impl BalanceEntry {
    pub fn balance(&self) -> Balance {
        self.last.balance.unwrap_or_default()
    }

    /// `None` if its peaks do not fit its count.
    pub fn frontier(&self) -> Option<Frontier> {
        Frontier::default().extended(self.count, &self.peaks)
    }
}

impl BalanceId {
    pub fn new(book: &Name, account: &str, asset: &str) -> Self {
        Self { book: book.clone(), account: account.into(), asset: asset.into() }
    }

    /// What it keeps, if its asset is a memo asset.
    pub fn control(&self) -> Option<Control> {
        Control::of_asset(&self.asset).map(|(control, _)| control)
    }

    /// Whose account it is. The amount outstanding belongs to the book's keeper.
    pub fn organisation(&self, keeper: &Name) -> Name {
        organisation_of(&self.account).unwrap_or_else(|| keeper.clone())
    }

    /// The key of its entry in the state.
    pub fn key(&self) -> Vec<u8> {
        self.under(RECORDS)
    }

    /// An organisation's name ends with a slash, so that its sub-accounts follow it directly.
    fn under(&self, prefix: &str) -> Vec<u8> {
        let end = if is_organisation(&self.account) { "/\0" } else { "\0" };
        [prefix, BOOKS, self.book.as_str(), "/", &self.account, end, &self.asset]
            .concat()
            .into_bytes()
    }

    /// The inverse of [`Self::key`].
    pub fn of_key(key: &[u8]) -> Option<Self> {
        let (book, rest) = std::str::from_utf8(key)
            .ok()?
            .strip_prefix(RECORDS)?
            .strip_prefix(BOOKS)?
            .split_once('/')?;
        let (account, asset) = rest.split_once('\0')?;
        Some(Self::new(
            &book.parse().ok()?,
            account.strip_suffix('/').filter(|it| is_organisation(it)).unwrap_or(account),
            asset,
        ))
    }

    /// One of its postings, counted from 0.
    pub fn movements(
        &self,
        reader: &(impl StateReader + ?Sized),
        number: u64,
    ) -> Result<(Posting, Vec<Movement>), StateError> {
        self.details(reader, number)
    }

    /// The tree of its postings after a block.
    pub fn frontier(
        &self,
        reader: &(impl StateReader + ?Sized),
        height: Height,
    ) -> Result<Frontier, StateError> {
        let latest = BookTable::at(reader, Moment::LATEST).entry(self)?;
        self.frontier_at(reader, latest.map_or(0, |entry| entry.count), height)
    }

    pub fn shortfall(&self, available: Decimal, needed: Decimal) -> EditRefusal {
        let [available, needed] =
            [available, needed].map(|amount| amount.to_string().into_boxed_str());
        let account = self.account.as_str().into();
        let asset = self.asset.as_str().into();
        EditRefusal::Shortfall { book: self.book.clone(), account, asset, available, needed }
    }
}

fn is_organisation(account: &str) -> bool {
    account != OUTSTANDING && !account.contains('/')
}

impl PostingLog for BalanceId {
    fn row_key(&self, number: u64) -> Vec<u8> {
        [self.under(REVISIONS), format!("\0{number}").into_bytes()].concat()
    }
}

impl fmt::Display for BalanceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let whose = if self.account == OUTSTANDING { "outstanding" } else { "of " };
        write!(f, "{} {whose}{} in book '{}'", self.asset, self.account, self.book)
    }
}

/// The balances at one moment.
pub struct BookTable<'a, R: ?Sized> {
    reader: &'a R,
    moment: Moment,
}

impl<'a, R: StateReader + ?Sized> BookTable<'a, R> {
    pub fn at(reader: &'a R, moment: Moment) -> Self {
        Self { reader, moment }
    }

    pub fn balance(&self, id: &BalanceId) -> Result<Balance, StateError> {
        Ok(self.entry(id)?.map(|entry| entry.balance()).unwrap_or_default())
    }

    /// `None` if it had no movement yet.
    pub fn entry(&self, id: &BalanceId) -> Result<Option<BalanceEntry>, StateError> {
        self.back_from(id, state::value(self.reader, u64::MAX, &id.key())?)
    }

    fn back_from(
        &self,
        id: &BalanceId,
        latest: Option<Vec<u8>>,
    ) -> Result<Option<BalanceEntry>, StateError> {
        let is_early = |posting: &Posting| {
            Moment { created: posting.created, height: posting.height } <= self.moment
        };
        let count = match latest.as_deref().map(decode::<BalanceEntry>).transpose()? {
            Some(latest) if !is_early(&latest.last) => {
                id.count_while(self.reader, latest.count, is_early)?
            }
            unchanged => return Ok(unchanged),
        };
        let Some(last) = count.checked_sub(1) else { return Ok(None) };
        Ok(Some(BalanceEntry {
            last: id.posting(self.reader, last)?,
            count,
            peaks: id.roots(self.reader, 0, count)?,
        }))
    }

    /// At most `limit` balances by account and asset, with `None` for those that were opened later.
    /// An organisation includes its sub-accounts. [`OUTSTANDING`] is listed only if it is named.
    pub fn list(
        &self,
        book: &Name,
        account: Option<&str>,
        after: Option<&BalanceId>,
        limit: usize,
    ) -> Result<Vec<(BalanceId, Option<BalanceEntry>)>, StateError> {
        let mut prefix = BalanceId::new(book, account.unwrap_or_default(), "").key();
        if account.is_none_or(is_organisation) {
            prefix.pop();
        }
        let [first, end] = [u8::from(account.is_none()), u8::MAX]
            .map(|byte| [prefix.as_slice(), &[byte]].concat());
        let from = after
            .map(|id| [id.key(), vec![0]].concat())
            .unwrap_or_default()
            .clamp(first, end.clone());
        let row = |(key, value): state::StateRow| {
            let id = BalanceId::of_key(&key)
                .ok_or_else(|| StateError("a balance has no proper key".into()))?;
            self.back_from(&id, value).map(|entry| (id, entry))
        };
        state::range(self.reader, u64::MAX, &from, &end, limit)?.into_iter().map(row).collect()
    }
}
