//! What the sound proof of a balance, a credit limit or a freeze says.

use serde::Serialize;

use super::{
    BalanceSpan,
    words::{counted, legible, start},
};
use crate::value_dates::DayEnd;
use minidlt_core::{
    calendar::rfc3339,
    decimal::Decimal,
    types::{Height, Name, Timestamp},
};
use minidlt_rules::{
    books::{Balance, BalanceEntry, Closing, Control, OUTSTANDING},
    day::Day,
    registry::Book,
};

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct BalanceSummary {
    #[serde(flatten)]
    pub span: BalanceSpan,
    /// The book's number of decimal places.
    pub decimals: u32,
    /// Of a private book.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keeper: Option<Name>,
    /// Equals `closing` if the span has no `since`.
    pub opening: Balance,
    pub closing: Balance,
    pub movements: u64,
    /// Whether the account ever had a movement of the asset, as of the statement.
    pub used: bool,
    /// Only in a proof by value date.
    #[serde(flatten)]
    pub dated: Option<DatedSummary>,
    /// If given, the figures are the credit limit, or the number of freezes. A freeze has an empty
    /// asset.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub control: Option<Control>,
    #[serde(skip)]
    pub presentation: Presentation,
}

/// What a proof also shows, and a reader needs to understand its figures.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Presentation {
    pub has_value_dates: bool,
    /// That of the book.
    pub unit: Option<String>,
    /// What is reserved as of the statement's block, whatever its period.
    pub reserved_now: Decimal,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct DatedSummary {
    pub value_date: Day,
    #[serde(rename = "final")]
    pub is_final: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub closed_by: Option<Closing>,
}

impl From<DayEnd> for DatedSummary {
    fn from(DayEnd { day, closing }: DayEnd) -> Self {
        Self { value_date: day, is_final: closing.is_some(), closed_by: closing }
    }
}

impl BalanceSummary {
    /// Before the first movement. `span` may have a memo asset.
    pub(super) fn new(
        span: BalanceSpan,
        book: Book,
        end: Option<DayEnd>,
        opening: Balance,
        entry: Option<&BalanceEntry>,
    ) -> Self {
        let presentation = Presentation {
            has_value_dates: book.dated,
            unit: book.unit.as_deref().map(String::from),
            reserved_now: entry.map(|entry| entry.balance().reserved).unwrap_or_default(),
        };
        let control = span.id().control();
        let asset = Control::of_asset(&span.asset)
            .map_or(span.asset.as_str(), |(_, asset)| asset.unwrap_or_default());
        Self {
            span: BalanceSpan { asset: asset.into(), ..span },
            decimals: book.decimals,
            keeper: book.keeper,
            opening,
            closing: opening,
            movements: 0,
            used: entry.is_some(),
            dated: end.map(DatedSummary::from),
            control,
            presentation,
        }
    }

    pub fn presentation(&self) -> Presentation {
        self.presentation.clone()
    }

    /// Whether it counts the balance by the time of booking, although the book has value dates.
    /// The amounts of a period may then be missing, if they were booked after it.
    pub fn ignores_value_dates(&self) -> bool {
        self.presentation().has_value_dates && self.dated.is_none() && self.control.is_none()
    }

    /// Whether no block after this one can matter.
    pub(super) fn ends_before(&self, height: Height, created: Timestamp) -> bool {
        let closing = self.dated.and_then(|dated| dated.closed_by);
        self.span.is_late(created) || closing.is_some_and(|closing| closing.height <= height)
    }

    /// `latest` says which state the proof is of.
    pub(super) fn claim(&self, latest: &str) -> String {
        let BalanceSpan { book, account, asset, at, .. } = &self.span;
        let who =
            if account == OUTSTANDING { "all accounts together".into() } else { legible(account) };
        let amount = format!("{} of {}", self.closing.balance.grouped(), legible(asset));
        let what = match self.control {
            None => format!("had {amount}"),
            Some(Control::Limit) => format!("had a credit limit of {amount}"),
            Some(_) if self.closing.balance > Decimal::ZERO => "was frozen".into(),
            Some(_) if account.contains('/') => "had no freeze of its own".into(),
            Some(_) => "was not frozen".into(),
        };
        let when = match self.dated {
            Some(DatedSummary {
                value_date,
                closed_by: Some(Closing { through, height, .. }),
                ..
            }) => {
                format!(
                    "by value date {value_date} (final: closed through {through} in block {height})"
                )
            }
            Some(DatedSummary { value_date, .. }) => {
                format!("by value date {value_date} (not final) {latest}")
            }
            None => at.map_or(latest.into(), |at| format!("at {}", rfc3339(at))),
        };
        let claim = format!("{who} {what} in book {book} {when}");
        let reserved = self.closing.reserved;
        if reserved == Decimal::ZERO {
            claim
        } else if reserved <= self.closing.balance {
            format!("{claim}, of which {} reserved", reserved.grouped())
        } else {
            format!("{claim}, with {} reserved", reserved.grouped())
        }
    }

    /// `None` for a figure alone.
    pub(super) fn history(&self) -> Option<String> {
        let since = start(self.span.since?);
        let (figure, line) = match self.control {
            None => ("balance", "movement"),
            Some(Control::Limit) => ("limit", "change"),
            Some(_) => ("number of freezes", "change"),
        };
        let opening = self.opening.balance.grouped();
        Some(format!(
            "opening {figure} {opening} at {since}, then {}",
            counted((self.movements, line))
        ))
    }

    pub(super) fn caveats(&self) -> Vec<String> {
        // Escaped, because a name that only looks like the real one always has a balance of zero.
        let [account, asset] =
            [&self.span.account, &self.span.asset].map(|name| name.escape_default());
        let mut caveats = Vec::new();
        if !self.used {
            caveats.push(match self.control {
                None => format!(
                    "\"{account}\" never had a movement of \"{asset}\": check the spelling of both."
                ),
                Some(Control::Limit) => {
                    format!(
                        "\"{account}\" never had a limit for \"{asset}\": check the spelling of \
                         both."
                    )
                }
                Some(_) => format!("No freeze ever named \"{account}\": check the spelling."),
            });
        }
        if let Some(keeper) = &self.keeper {
            caveats.push(format!(
                "The book is private: its keeper {keeper} vouches for this balance. Movements name \
                 their records by private ids."
            ));
            if self.dated.is_some_and(|dated| dated.is_final) {
                caveats.push(
                    "If its keeper has restated lost movements, this file cannot show that their \
                     sum is the same."
                        .into(),
                );
            }
        }
        if self.control == Some(Control::Freeze) {
            caveats.push(
                "Only freezes that name this account are counted. An organisation's also stops its \
                 sub-accounts."
                    .into(),
            );
        } else if self.span.account != OUTSTANDING {
            caveats.push(
                "Sub-accounts and other accounts of the same organisation are not included.".into(),
            );
        }
        if self.ignores_value_dates() {
            caveats.push(
                "It counts by time of booking, although the book has value dates. For what is owed \
                 for a period, ask for a statement by value date."
                    .into(),
            );
        }
        match self.dated {
            Some(dated) => caveats.extend(dated.caveats()),
            None => caveats.push(
                "Times are those of blocks, in UTC. Later movements and corrections are not \
                 included."
                    .into(),
            ),
        }
        caveats
    }
}

impl DatedSummary {
    fn caveats(&self) -> [String; 2] {
        let status = match self.closed_by {
            Some(Closing { transaction, created, .. }) => format!(
                "The book's authority closed the day at {}, in transaction {transaction}. \
                 Corrections have later dates.",
                rfc3339(created)
            ),
            None => format!(
                "{} was still open: a later transaction can change this balance.",
                self.value_date
            ),
        };
        let scope = "Days are in UTC, and reservations are not counted. To show that none is \
                     missing, the file can also contain the account's movements of other days.";
        [status, scope.into()]
    }
}
