//! What a committed [restatement](crate::restatement) means for a node's books.
//!
//! An *extract* holds the movements of one organisation's accounts in one book, for one decision of
//! the keeper. A *restatement* either replaces lost extracts or is a *release*, which frees what a
//! lost record reserves and lifts its *controls* (credit limits and freezes). A *difference* is an
//! error that the node's audit has found in a decision.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    findings::findings_key,
    gaps::MAX_LISTED_GAPS,
    rows::{AccountsRow, Rows, Source, key},
    view::{BookAudit, BookView, Bookkeeping, Difference, audit_key},
    visit::BookUpdate,
    worksheet::{StatedExtract, StatedRecord},
};
use crate::{
    books::{BalanceId, BookTable, Movement, Transfer, latest},
    decimal::Decimal,
    decision::DecisionEntry,
    keyed::Moment,
    private::private_id,
    private_keyed::{Standing, TagEntry, TagTable},
    restatement::{Release, Restatement},
    state::StateError,
    tally::PostingLog,
    types::{Hash, Height, Name},
};

pub(super) const BALANCES_AT_ONCE: usize = 256;

/// A restatement of an organisation's accounts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RestatedAccounts {
    pub organisation: Name,
    pub transaction: Hash,
    pub height: Height,
}

/// The decisions whose roots of an organisation's balances cannot be checked: they depend on an
/// extract that was restated later.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SkippedRoots {
    pub organisation: Name,
    pub decisions: u64,
    /// The block of the first of them.
    pub first: Height,
    /// The block of the last.
    pub last: Height,
}

pub(super) fn note_skipped_root(
    rows: &mut Rows<'_>,
    book: &Name,
    organisation: &Name,
    height: Height,
) -> Result<(), StateError> {
    rows.change(key("skipped", book), |all: &mut BTreeMap<Name, SkippedRoots>| {
        let none = SkippedRoots {
            organisation: organisation.clone(),
            decisions: 0,
            first: height,
            last: height,
        };
        let skipped = all.entry(organisation.clone()).or_insert(none);
        skipped.decisions += 1;
        skipped.last = height;
    })
}

/// The row with a book's first difference, if a restatement has caused it and another restatement
/// can correct it.
pub(super) fn correctable_key(book: &Name) -> Vec<u8> {
    key("correctable", book)
}

/// The row with the [false restatements](Bookkeeping::false_restatements) of a book.
pub(super) fn misstated_key(book: &Name) -> Vec<u8> {
    key("misstated", book)
}

/// The row with the id of the extract that has released a record.
pub(super) fn release_key(book: &Name, organisation: &Name, record: &Hash) -> Vec<u8> {
    key("release", format_args!("{book}/{organisation}/{record}"))
}

/// The row with the number of decisions that the ledger had when the node began to follow a keeper.
pub(super) fn begun_key(keeper: &Name) -> Vec<u8> {
    key("begun", keeper)
}

/// Records a committed restatement, and the record that it releases, if any.
pub(super) fn note_restatement(
    rows: &mut Rows<'_>,
    restatement @ Restatement { book, organisation, .. }: &Restatement<'_>,
    DecisionEntry { transaction, height, .. }: DecisionEntry,
) -> Result<(), StateError> {
    if let Some(record) = restatement.released() {
        rows.put(
            release_key(book, organisation, &record),
            &Some(private_id(&transaction, Some(0))),
        );
    }

    rows.change(AccountsRow::key(book, organisation), |accounts: &mut AccountsRow| {
        accounts.root = Some(transaction)
    })?;
    rows.change(key("restatements", book), |all: &mut Vec<RestatedAccounts>| {
        all.insert(
            0,
            RestatedAccounts { organisation: (*organisation).clone(), transaction, height },
        );
        all.truncate(MAX_LISTED_GAPS);
    })
}

impl Bookkeeping<'_> {
    /// Returns the recent restatements of a book that the view includes, the latest first.
    pub fn restatements(
        &self,
        book: &Name,
        view: &BookView,
    ) -> Result<Vec<RestatedAccounts>, StateError> {
        let all: Vec<RestatedAccounts> = Rows::new(self.books).get(&key("restatements", book))?;
        Ok(all.into_iter().filter(|restated| view.includes(&restated.organisation)).collect())
    }

    pub fn skipped_roots(
        &self,
        book: &Name,
        view: &BookView,
    ) -> Result<Vec<SkippedRoots>, StateError> {
        let all: BTreeMap<Name, SkippedRoots> = Rows::new(self.books).get(&key("skipped", book))?;
        Ok(all.into_values().filter(|skipped| view.includes(&skipped.organisation)).collect())
    }

    /// Whether the keeper has committed no root for these accounts since they were restated.
    pub fn awaits_root(&self, book: &Name, organisation: &Name) -> Result<bool, StateError> {
        let AccountsRow { root, .. } =
            Rows::new(self.books).get(&AccountsRow::key(book, organisation))?;
        Ok(self
            .restatements(book, &BookView::Whole)?
            .iter()
            .any(|restated| Some(restated.transaction) == root))
    }

    /// Whether the restatement with this number replaces an extract that this node has posted, or
    /// may correct a difference that the node has found. The node must then reset that keeper's
    /// books before it continues.
    pub fn is_superseded(
        &self,
        restatement: &Restatement<'_>,
        number: u64,
    ) -> Result<bool, StateError> {
        let Restatement { book, organisation, .. } = *restatement;
        let rows = Rows::new(self.books);
        if restatement.released().is_some()
            || number <= rows.get::<u64>(&begun_key(self.keeper_of(book)?))?.max(1)
        {
            return Ok(false);
        }

        let is_correctable = rows.get::<Option<Difference>>(&correctable_key(book))?.is_some();
        if is_correctable || self.false_restatements(book)?.contains_key(organisation) {
            return Ok(true);
        }
        if !self.tenants().contains(organisation) && self.audit(book)?.is_partial {
            return Ok(false);
        }

        for lost in restatement.replaced() {
            match rows.get(&Source::key(&lost))? {
                Source::Nothing | Source::Mark => {}
                Source::Replacement(posted) if posted >= number => {}
                Source::Original | Source::Replacement(_) => return Ok(true),
            }
        }
        Ok(false)
    }

    /// Returns, by organisation, a restatement that this node knows to be false. The organisation's
    /// balances are wrong until the restatement is corrected.
    pub fn false_restatements(
        &self,
        book: &Name,
    ) -> Result<BTreeMap<Name, Difference>, StateError> {
        Rows::new(self.books).get(&misstated_key(book))
    }

    /// Returns the rows that rebuilt books begin with. They preserve the differences that were
    /// found, because the evidence may be gone. Differences caused by restatements are left out, so
    /// that a later restatement can correct them.
    pub fn findings(&self) -> Result<BookUpdate, StateError> {
        let mut rows = Rows::new(self.books);
        for book in self.registry.books.keys() {
            let Some(difference) = self.audit(book)?.difference else { continue };
            if rows.get::<Option<Difference>>(&correctable_key(book))?.as_ref() != Some(&difference)
            {
                rows.put(
                    audit_key(book),
                    &BookAudit { difference: Some(difference), ..BookAudit::default() },
                );
                rows.put(findings_key(book), &self.findings_in(book, &BookView::Whole)?);
            }
        }
        Ok(BookUpdate { writes: rows.writes, ..BookUpdate::default() })
    }

    /// Computes the extract that a committed release must contain.
    pub(super) fn released_by(
        &self,
        restatement: &Restatement<'_>,
    ) -> Result<StatedExtract, StateError> {
        let Restatement { book, organisation, .. } = *restatement;
        let key = Release::key(book, organisation, &restatement.released().unwrap_or(Hash::ZERO));
        let release = latest(self.ledger, &key)?
            .ok_or_else(|| StateError("a release has no entry".into()))?;
        self.release(book, organisation, &release)
    }

    /// Builds the extract that releases what a record reserves in an organisation's accounts, and
    /// lifts the record's controls. The amounts come from the accounts' postings.
    pub(super) fn release(
        &self,
        book: &Name,
        organisation: &Name,
        release: &Release,
    ) -> Result<StatedExtract, StateError> {
        let scope = release.scope();
        let tags = TagTable::at(self.ledger, Moment::LATEST);
        let mut revisions = Vec::new();
        while let Some(entry) = tags.get(&scope, Some(&release.tag), revisions.len() as u64 + 1)?
            && entry.standing != Standing::Purged
        {
            revisions.push(entry);
        }

        let table = BookTable::at(self.books, Moment::LATEST);
        let mut moves = Vec::new();
        let mut after = None;
        loop {
            let page =
                table.list(book, Some(organisation.as_str()), after.as_ref(), BALANCES_AT_ONCE)?;
            let Some((last, _)) = page.last() else { break };
            after = Some(last.clone());
            for (id, entry) in page {
                moves.extend(self.releasing_moves(
                    &id,
                    entry.map_or(0, |entry| entry.count),
                    &revisions,
                )?);
            }
        }

        let record = revisions.last().map(|last| StatedRecord {
            id: last.content().record,
            record_type: scope.record_type,
            revision: last.revision,
            transaction: last.transaction,
            lost: false,
            asset: None,
            moves,
        });
        Ok(StatedExtract { replaces: None, readers: vec![], records: record.into_iter().collect() })
    }

    /// Returns the moves that undo the reservations or the control that these revisions put on one
    /// balance. `count` is the number of the balance's postings.
    fn releasing_moves(
        &self,
        id: &BalanceId,
        count: u64,
        revisions: &[TagEntry],
    ) -> Result<Vec<Transfer>, StateError> {
        let is_control = id.control().is_some();
        let mut sums = BTreeMap::new();
        for revision in revisions {
            let record = revision.content().record.to_string();
            let first =
                id.count_while(self.books, count, |posting| posting.height < revision.height)?;
            for number in first
                ..id.count_while(self.books, count, |posting| posting.height <= revision.height)?
            {
                let (_, movements) = id.movements(self.books, number)?;
                for Movement { counterparty, amount, reserved, .. } in
                    movements.into_iter().filter(|movement| movement.key == record)
                {
                    let sum = sums.entry(counterparty).or_insert(Decimal::ZERO);
                    *sum =
                        sum.checked_sub(if is_control { amount } else { reserved }).unwrap_or(*sum);
                }
            }
        }
        sums.retain(|_, sum| *sum != Decimal::ZERO);

        let transfer = |(to, change)| {
            let BalanceId { book, account, asset } = id.clone();
            if is_control {
                return Transfer { to: Some(account), ..Transfer::new(book, asset, change) };
            }
            Transfer {
                from: Some(account),
                to,
                reserved: change,
                ..Transfer::new(book, asset, Decimal::ZERO)
            }
        };
        Ok(sums.into_iter().map(transfer).collect())
    }
}
