//! Follows a committed decision: recomputes its extracts from the records, and compares them and the balances with the
//! keeper's roots. A party does so for its own accounts, a reader of all records and the keeper's nodes for all.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    entry::{Obstacle, PurgedRecords},
    extract::{Drafts, Extract, ExtractLine},
    view::{BookAudit, Bookkeeping, Difference, DifferenceKind, Position, audit_key, position_key},
};
use crate::{
    books::{BalanceId, OUTSTANDING},
    codec,
    decimal::Decimal,
    decision::{Decision, DecisionEntry, ExtractRoots},
    private::{ContentId, PrivateContent},
    state::{StateError, Writes},
    transaction::{ExtractReaders, Transaction},
    types::{Identity, Name},
};

pub struct CommittedDecision<'a> {
    pub entry: DecisionEntry,
    pub author: &'a Identity,
    pub decision: &'a Decision,
    /// Its transactions that took effect, in order. Needed only if it [concerns](Bookkeeping::concerns) the node.
    pub accepted: Vec<&'a Transaction>,
}

/// What a decision changes in a node's copy.
#[derive(Default)]
pub struct BookUpdate {
    pub writes: Writes,
    /// The balances that it opens.
    pub opened: Vec<BalanceId>,
    /// The extracts that were recomputed, and are those on the ledger.
    pub extracts: Vec<(ContentId, PrivateContent)>,
    /// Each with its book.
    pub differences: Vec<(Name, Difference)>,
}

type Audits<'a> = BTreeMap<&'a Name, BookAudit>;

impl<'a> Bookkeeping<'a> {
    /// Whether it has one of this organisation's extracts, or one of a book that this has whole.
    pub fn concerns(&self, decision: &Decision) -> Result<bool, StateError> {
        let is_own = decision.extracts.iter().any(|extract| self.tenants().contains(&extract.organisation));
        Ok(is_own || self.audits(decision)?.values().any(|audit| !audit.is_partial))
    }

    /// Those of the decision's books. A book is partial from the first extract on that this organisation does not get.
    fn audits<'d>(&self, decision: &'d Decision) -> Result<Audits<'d>, StateError> {
        let books = decision.extracts.chunk_by(|one, next| one.book == next.book).map(|extracts| {
            let (book, gets) =
                (&extracts[0].book, |it: &ExtractRoots| it.organisation == *self.own || it.readers.contains(self.own));
            let audit = self.audit(book)?;
            let is_partial = audit.is_partial || !(self.keeps(book) || extracts.iter().all(gets));
            Ok((book, BookAudit { is_partial, ..audit }))
        });
        books.collect()
    }

    /// Follows the next decision of its keeper. `None` while a content is still to come.
    pub fn follow(&self, committed: &CommittedDecision<'a>) -> Result<Option<BookUpdate>, StateError> {
        let CommittedDecision { entry, author, decision, .. } = committed;
        let (keeper, mut audits) = (&author.organisation, self.audits(decision)?);
        let Some(Recount { mut drafts, purged, invalid }) = self.recount(committed, &audits)? else { return Ok(None) };
        let number = self.position(keeper)?.decisions + 1;
        let (mut update, mut followed, mut sums) = (BookUpdate::default(), BTreeSet::new(), Sums::default());
        let mut faults = Vec::new();
        for (roots, (record, _)) in decision.extracts.iter().zip(decision.records(entry.transaction, keeper)) {
            let ExtractRoots { book, organisation, root, balances, .. } = roots;
            let is_whole = audits.get(book).is_some_and(|audit| !audit.is_partial);
            if !is_whole && !self.tenants().contains(organisation) {
                continue;
            }
            let (id, key) = (ContentId { record, root: *root }, (book, organisation));
            let draft = drafts.0.remove(&(book.clone(), organisation.clone())).unwrap_or_default();
            let (extract, secret, is_same) = if purged.is_empty() {
                let content = draft.content(author, key);
                let (secret, is_same) = (content.secret(), content.root().is_ok_and(|own| own == *root));
                update.extracts.extend(is_same.then_some((id, content)));
                (draft.extract, secret, is_same)
            } else {
                let Some(content) = (self.contents)(&id)? else { return Ok(None) };
                match Extract::of(&content).filter(|stored| completes(stored, &draft.extract, &purged, (key, keeper))) {
                    Some(stored) => (stored, content.secret(), true),
                    None => (draft.extract, content.secret(), false),
                }
            };
            if is_whole && !purged.is_empty() {
                sums.add(book, &extract);
            }
            let outcome = self.post(key, (extract, secret), (number, entry.moment()), &mut update.writes)?;
            let found = [
                (outcome.breaks_rules || invalid.contains_key(&key), DifferenceKind::Rules),
                (!is_same, DifferenceKind::Movements),
                (outcome.root != *balances, DifferenceKind::Balances),
            ];
            faults.extend(found.into_iter().find_map(|(is_found, kind)| is_found.then_some((key, kind))));
            update.opened.extend(outcome.opened);
            followed.insert(book);
        }
        faults.extend(sums.unbalanced().map(|book| ((book, keeper), DifferenceKind::Rules)));
        for (book, audit) in &mut audits {
            let count = if purged.is_empty() { &mut audit.checked } else { &mut audit.from_extracts };
            *count += u64::from(followed.contains(book));
            let first = faults.iter().find(|((of, _), _)| of == book).filter(|_| audit.difference.is_none());
            if let Some(&((_, organisation), kind)) = first {
                let (decision, height, organisation) = (entry.transaction, entry.height, organisation.clone());
                let difference = audit.difference.insert(Difference { decision, height, organisation, kind });
                update.differences.push(((*book).clone(), difference.clone()));
            }
            update.writes.insert(audit_key(book), Some(codec::encode(audit)));
        }
        let position = Position { decisions: number, last: Some(*entry), arrivals: self.tenants().arrivals() };
        update.writes.insert(position_key(keeper), Some(codec::encode(&position)));
        Ok(Some(update))
    }

    /// `None` while a content is still to come.
    fn recount(
        &self,
        committed: &CommittedDecision<'a>,
        audits: &Audits<'_>,
    ) -> Result<Option<Recount<'a>>, StateError> {
        let (mut recount, is_whole) =
            (Recount::default(), |book: &Name| audits.get(book).is_some_and(|it| !it.is_partial));
        for transaction in &committed.accepted {
            match self.entries(transaction, is_whole, &mut recount.purged) {
                Ok(entries) => self.add(&mut recount.drafts, (transaction.id, &committed.author.organisation), entries),
                Err(Obstacle::State(error)) => return Err(error),
                Err(Obstacle::Lacking | Obstacle::Purged) => return Ok(None),
                Err(Obstacle::Invalid) => transaction.add_extracts(&mut recount.invalid, self.registry),
            }
        }
        Ok(Some(recount))
    }
}

/// What the records of a decision say.
#[derive(Default)]
struct Recount<'a> {
    drafts: Drafts,
    purged: PurgedRecords<'a>,
    /// The extracts of the transactions that no keeper may accept.
    invalid: ExtractReaders<'a>,
}

/// Whether a stored extract is the recomputed one, plus lines that purged records of its organisation can have made.
/// Otherwise one purge would hide a whole decision.
fn completes(
    stored: &Extract,
    recomputed: &Extract,
    purged: &PurgedRecords<'_>,
    ((book, organisation), keeper): ((&Name, &Name), &Name),
) -> bool {
    let is_purged = |line: &&ExtractLine| {
        let id = BalanceId::new(book, &line.account, &line.asset);
        purged.get(&line.movement.key).is_some_and(|private| private.holders.contains(organisation))
            && id.organisation(keeper) == *organisation
            && BalanceId::of_key(&id.key()) == Some(id)
    };
    let assets = BTreeSet::from_iter(&stored.assets);
    stored.lines.iter().filter(|line| !is_purged(line)).eq(&recomputed.lines)
        && recomputed.assets.iter().all(|asset| assets.contains(asset))
}

/// For each book and asset, what the accounts gain less what is issued. `None` after an overflow.
#[derive(Default)]
struct Sums<'a>(BTreeMap<(&'a Name, String), Option<Decimal>>);

impl<'a> Sums<'a> {
    fn add(&mut self, book: &'a Name, extract: &Extract) {
        for ExtractLine { account, asset, movement } in &extract.lines {
            let amount = if account == OUTSTANDING { -movement.amount } else { movement.amount };
            let sum = self.0.entry((book, asset.clone())).or_insert(Some(Decimal::ZERO));
            *sum = sum.and_then(|sum| sum.checked_add(amount).ok());
        }
    }

    fn unbalanced(&self) -> impl Iterator<Item = &'a Name> {
        self.0.iter().filter(|(_, sum)| **sum != Some(Decimal::ZERO)).map(|((book, _), _)| *book)
    }
}
