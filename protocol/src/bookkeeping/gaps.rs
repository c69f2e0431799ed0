//! What a node lacks of a book: the accounts that are blocked, and the decisions that it could not
//! check.

use std::{collections::BTreeSet, fmt};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    rows::{DecisionProgress, ExtractProgress, NumberSet, Rows, Source, Stage, key, set_member},
    view::{BookView, Bookkeeping},
    visit::Erased,
};
use crate::{
    books::{BalanceId, organisation_of},
    private::ContentId,
    restatement::Replacement,
    state::StateError,
    types::{Hash, Height, Name},
};

/// Limit: most unchecked decisions, missing records of each, findings and restatements that a node
/// lists for a private book.
pub const MAX_LISTED_GAPS: usize = 100;

/// An organisation's accounts in a book, which a node knows only up to an extract that it lacks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BlockedAccounts {
    pub organisation: Name,
    /// The private id of the first missing extract.
    pub extract: Hash,
    /// The block of its decision. Earlier balances are known.
    pub height: Height,
}

impl BlockedAccounts {
    /// What to do about it.
    pub fn remedy(&self, book: &Name, keeper: &Name) -> String {
        format!(
            "start a node that has it, or restore it from an archive; if it is lost for good, an \
             admin of {keeper} restates it (minidlt book restate {book} {})",
            self.organisation
        )
    }
}

impl fmt::Display for BlockedAccounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { organisation, extract, height } = self;
        write!(
            f,
            "the accounts of {organisation} are blocked: this node lacks extract {extract} of \
             block {height}"
        )
    }
}

/// A decision that a node could not check in full.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UncheckedDecision {
    pub decision: Hash,
    pub height: Height,
    /// The private ids of the records that it lacks. Empty if it waits only for an extract, or for
    /// its index.
    pub records: Vec<Hash>,
}

impl BookView {
    pub(super) fn organisation(&self) -> Option<&Name> {
        if let Self::Accounts(own) = self { Some(own) } else { None }
    }

    pub fn includes(&self, organisation: &Name) -> bool {
        self.organisation().is_none_or(|own| own == organisation)
    }
}

impl BookView {
    /// Whether it has this balance, and none of these gaps affects that.
    pub fn knows(&self, id: &BalanceId, blocked: &[BlockedAccounts]) -> bool {
        let is_unaffected = |gap: &BlockedAccounts| {
            organisation_of(&id.account).is_some_and(|name| name != gap.organisation)
        };
        self.has(id) && blocked.iter().all(is_unaffected)
    }
}

impl Bookkeeping<'_> {
    pub(super) fn blocked_organisations(&self, book: &Name) -> Result<BTreeSet<Name>, StateError> {
        Rows::new(self.books).get(&key("blocked", book))
    }

    pub(super) fn progress(
        &self,
        book: &Name,
        number: u64,
    ) -> Result<DecisionProgress, StateError> {
        Rows::new(self.books).get(&DecisionProgress::key(self.keeper_of(book)?, number))
    }

    /// The accounts in a view whose balances this node does not know. The books must not change
    /// meanwhile.
    pub fn blocked(
        &self,
        book: &Name,
        view: &BookView,
    ) -> Result<Vec<BlockedAccounts>, StateError> {
        let describe = |organisation: Name| {
            let first = NumberSet::unposted(book, &organisation).first(&Rows::new(self.books))?;
            let DecisionProgress { entry, extracts, .. } =
                self.progress(book, first.unwrap_or_default())?;
            let found = extracts
                .iter()
                .find(|(_, extract)| extract.book == *book && extract.organisation == organisation);
            let ((id, extract), entry) =
                found.zip(entry).ok_or_else(|| StateError("a gap has no extract".into()))?;
            let extract =
                extract.replacement.map_or(*id, |replacement| replacement.content().record);
            Ok(BlockedAccounts { organisation, extract, height: entry.height })
        };
        self.blocked_organisations(book)?
            .into_iter()
            .filter(|name| view.includes(name))
            .map(describe)
            .collect()
    }

    /// How many of the decisions up to its position this node has not checked in full.
    pub fn count_unchecked(&self, book: &Name, view: &BookView) -> Result<u64, StateError> {
        NumberSet::unchecked(book, view.organisation()).count(&Rows::new(self.books))
    }

    /// The first of them.
    pub fn unchecked(
        &self,
        book: &Name,
        view: &BookView,
    ) -> Result<Vec<UncheckedDecision>, StateError> {
        let numbers = NumberSet::unchecked(book, view.organisation());
        let mut unchecked = Vec::new();
        let mut last = 0;
        while unchecked.len() < MAX_LISTED_GAPS
            && let Some(number) = numbers.after(&Rows::new(self.books), last)?
        {
            let DecisionProgress { entry, extracts, .. } = self.progress(book, number)?;
            let seen = extracts
                .into_values()
                .filter(|extract| extract.book == *book && view.includes(&extract.organisation));
            let records: BTreeSet<_> = seen.flat_map(|extract| extract.missing).collect();
            let records = records.into_iter().take(MAX_LISTED_GAPS).collect();
            unchecked.extend(entry.map(|entry| UncheckedDecision {
                decision: entry.transaction,
                height: entry.height,
                records,
            }));
            last = number;
        }
        Ok(unchecked)
    }

    /// The number of the next decision to which this node must come back.
    pub fn next_open(&self, keeper: &Name, after: u64) -> Result<Option<u64>, StateError> {
        NumberSet::open(keeper).after(&Rows::new(self.books), after)
    }

    /// Whether another [visit](Self::visit) of an open decision would come further.
    pub fn is_due(
        &self,
        keeper: &Name,
        number: u64,
        is_erased: Erased<'_>,
    ) -> Result<bool, StateError> {
        let rows = Rows::new(self.books);
        let DecisionProgress { extracts, awaited, is_postponed, .. } =
            rows.get(&DecisionProgress::key(keeper, number))?;
        for (id, extract) in extracts.iter().filter(|(_, extract)| extract.is_unposted()) {
            let ExtractProgress { book, organisation, stage, replacement, .. } = extract;
            let is_next = *stage == Stage::Queued
                && NumberSet::unposted(book, organisation).first(&rows)? == Some(number);
            if is_next || Replacement::read(self.ledger, book, organisation, id)? != *replacement {
                return Ok(true);
            }
        }
        for (record, root) in awaited {
            if is_erased(&record)? || (self.contents)(&ContentId { record, root })?.is_some() {
                return Ok(true);
            }
        }
        Ok(is_postponed)
    }
}

/// Writes down what a visit to a decision has left open.
pub(super) fn note_progress(
    rows: &mut Rows<'_>,
    keeper: &Name,
    number: u64,
    before: &DecisionProgress,
    after: &DecisionProgress,
) -> Result<(), StateError> {
    list(rows, number, before, false)?;
    list(rows, number, after, true)?;
    for (id, extract) in &after.extracts {
        let earlier = before.extracts.get(id);
        let source = match extract.replacement {
            _ if extract.is_unposted() => Source::Nothing,
            _ if extract.stage == Stage::Marked => Source::Mark,
            _ if earlier.is_some_and(|earlier| !earlier.is_unposted()) => continue,
            Some(replacement) => Source::Replacement(replacement.number),
            None if earlier.is_some() => Source::Original,
            None => continue,
        };
        rows.change(Source::key(id), |known| *known = source)?;
    }
    let is_open = after.is_postponed
        || !after.awaited.is_empty()
        || after.extracts.values().any(ExtractProgress::is_unposted);
    if is_open || before.entry.is_some() {
        NumberSet::open(keeper).set(rows, number, is_open)?;
        let row = if is_open { after.clone() } else { DecisionProgress::default() };
        rows.change(DecisionProgress::key(keeper, number), |known| *known = row)?;
    }
    Ok(())
}

/// Adds a decision to the lists of its unchecked extracts, or removes it from them.
fn list(
    rows: &mut Rows<'_>,
    number: u64,
    progress: &DecisionProgress,
    is_listed: bool,
) -> Result<(), StateError> {
    for extract in
        progress.extracts.values().filter(|extract| progress.is_postponed || extract.is_unchecked())
    {
        let ExtractProgress { book, organisation, .. } = extract;
        NumberSet::unchecked(book, None).set(rows, number, is_listed)?;
        NumberSet::unchecked(book, Some(organisation)).set(rows, number, is_listed)?;
        if extract.is_unposted() {
            let unposted = NumberSet::unposted(book, organisation);
            unposted.set(rows, number, is_listed)?;
            let is_blocked = unposted.count(rows)? > 0;
            rows.change(key("blocked", book), |blocked| {
                set_member(blocked, organisation.clone(), is_blocked)
            })?;
        }
    }
    Ok(())
}
