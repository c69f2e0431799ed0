//! The transactions that a keeper should have refused, and those that a node could check only in
//! part.

use std::{collections::BTreeSet, fmt};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    gaps::MAX_LISTED_GAPS,
    rows::{NumberSet, Rows, key},
    view::{BookView, Bookkeeping},
};
use crate::{
    state::StateError,
    types::{Hash, Height, Name},
};

/// A transaction that a keeper has accepted without a signature that it needs, or against a rule of
/// its type.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Finding {
    pub transaction: Hash,
    /// The private id of its first record that is at fault.
    pub record: Hash,
    pub height: Height,
    pub holders: Vec<Name>,
    /// `missing-signature`, or the code of the error with which a holder refuses such a record.
    pub code: String,
    /// Names the signature or the rule. It quotes no key or amount, because it outlives a purge.
    pub message: String,
    /// Whether the record and its previous revision show it, so that it has a proof.
    pub provable: bool,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { transaction, record, height, message, .. } = self;
        if record != transaction {
            write!(f, "record {record} of ")?;
        }
        write!(f, "transaction {transaction} in block {height} {message}")
    }
}

/// `references`: the node lacks a referenced record, or cannot tell which revision the keeper read.
/// `joined`: it lacks the revision from before it became a holder. `changed-definitions`: under
/// rules version 4, the transaction is valid only by earlier definitions, under which the keeper
/// may have endorsed it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub enum SkipReason {
    ChangedDefinitions,
    References,
    Joined,
}

impl SkipReason {
    const ALL: [Self; 3] = [Self::ChangedDefinitions, Self::References, Self::Joined];

    fn decisions(self, book: &Name, organisation: Option<&Name>) -> NumberSet {
        NumberSet::skipped(self as u8, book, organisation)
    }
}

impl fmt::Display for SkipReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::ChangedDefinitions => {
                "a record is valid only by an earlier issuer, type or membership, and rules \
                 version 4 does not show when it was endorsed"
            }
            Self::References => "this node cannot read the referenced records as the keeper did",
            Self::Joined => "this node lacks the revision from before it became a holder",
        })
    }
}

/// The decisions in which a node could not repeat all checks of a transaction, for one reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SkippedChecks {
    pub reason: SkipReason,
    pub decisions: u64,
    /// The first 100.
    pub transactions: Vec<Hash>,
}

/// One transaction among [`SkippedChecks`].
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct SkippedTransaction {
    pub transaction: Hash,
    pub reason: SkipReason,
    pub books: BTreeSet<Name>,
    /// The transaction's holders that this node serves.
    pub holders: Vec<Name>,
}

pub(super) fn findings_key(book: &Name) -> Vec<u8> {
    key("findings", book)
}

fn finding_key(book: &Name, transaction: &Hash) -> Vec<u8> {
    key("finding", format_args!("{book}/{transaction}"))
}

fn skipped_key(keeper: &Name, number: u64) -> Vec<u8> {
    key("skipped-checks", format_args!("{keeper}/{number}"))
}

pub(super) fn note_finding(
    rows: &mut Rows<'_>,
    book: &Name,
    finding: &Finding,
) -> Result<(), StateError> {
    // A keeper could fill the list with trifles, so each finding can also be looked up.
    rows.change(finding_key(book, &finding.transaction), |known: &mut Option<Finding>| {
        known.get_or_insert_with(|| finding.clone());
    })?;
    rows.change(findings_key(book), |all: &mut Vec<Finding>| {
        let is_first_for = |holder: &Name| all.iter().all(|known| !known.holders.contains(holder));
        let has_room = all.len() < MAX_LISTED_GAPS || finding.holders.iter().any(is_first_for);
        if has_room && all.iter().all(|known| known.transaction != finding.transaction) {
            all.push(finding.clone());
        }
    })
}

/// Replaces what an earlier visit of this decision has noted.
pub(super) fn note_skipped(
    rows: &mut Rows<'_>,
    keeper: &Name,
    number: u64,
    new: &[SkippedTransaction],
) -> Result<(), StateError> {
    let old =
        rows.change(skipped_key(keeper, number), |known| std::mem::replace(known, new.to_vec()))?;
    for (all, is_listed) in [(old.as_slice(), false), (new, true)] {
        let mut lists = BTreeSet::new();
        for SkippedTransaction { reason, books, holders, .. } in all {
            for viewer in holders.iter().map(Some).chain([None]) {
                lists.extend(books.iter().map(|book| reason.decisions(book, viewer)));
            }
        }
        lists.iter().try_for_each(|list| list.set(rows, number, is_listed))?;
    }
    Ok(())
}

impl BookView {
    fn includes_any(&self, holders: &[Name]) -> bool {
        self.organisation().is_none_or(|own| holders.contains(own))
    }
}

impl Bookkeeping<'_> {
    /// The first ones that this node has made in a book, as far as they concern a view.
    pub fn findings_in(&self, book: &Name, view: &BookView) -> Result<Vec<Finding>, StateError> {
        let mut all: Vec<Finding> = Rows::new(self.books).get(&findings_key(book))?;
        all.retain(|finding| view.includes_any(&finding.holders));
        Ok(all)
    }

    /// That on one transaction, whether it is listed or not.
    pub fn finding_on(
        &self,
        transaction: &Hash,
        book: &Name,
        view: &BookView,
    ) -> Result<Option<Finding>, StateError> {
        let found: Option<Finding> = Rows::new(self.books).get(&finding_key(book, transaction))?;
        Ok(found.filter(|finding| view.includes_any(&finding.holders)))
    }

    pub fn skipped_checks(
        &self,
        book: &Name,
        view: &BookView,
    ) -> Result<Vec<SkippedChecks>, StateError> {
        let rows = Rows::new(self.books);
        let mut all = Vec::new();
        for reason in SkipReason::ALL {
            let numbers = reason.decisions(book, view.organisation());
            let mut transactions = Vec::new();
            let mut last = 0;
            while transactions.len() < MAX_LISTED_GAPS
                && let Some(number) = numbers.after(&rows, last)?
            {
                let mut noted: Vec<SkippedTransaction> =
                    rows.get(&skipped_key(self.keeper_of(book)?, number))?;
                noted.retain(|skipped| {
                    skipped.reason == reason
                        && skipped.books.contains(book)
                        && view.includes_any(&skipped.holders)
                });
                transactions.extend(noted.iter().map(|skipped| skipped.transaction));
                last = number;
            }
            transactions.truncate(MAX_LISTED_GAPS);
            if !transactions.is_empty() {
                all.push(SkippedChecks { reason, decisions: numbers.count(&rows)?, transactions });
            }
        }
        Ok(all)
    }
}
