//! Follows a committed decision: recomputes its extracts from the records, and compares them and the balances with the
//! keeper's roots. A party does so for its own accounts, a reader of all records and the keeper's nodes for all.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    entry::Obstacle,
    extract::{Draft, Drafts, Extract},
    view::{BookAudit, Bookkeeping, Difference, DifferenceKind, Position, audit_key, position_key},
};
use crate::{
    books::BalanceId,
    codec,
    decision::{Decision, DecisionEntry, ExtractRoots},
    private::{ContentId, PrivateContent, PrivateRecord},
    state::{StateError, Writes},
    transaction::Transaction,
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
    /// Whether it has one of this organisation's extracts, or one of a book of which that has missed nothing.
    pub fn concerns(&self, decision: &Decision) -> Result<bool, StateError> {
        let is_own = decision.extracts.iter().any(|extract| extract.organisation == *self.own);
        Ok(is_own || self.audits(decision)?.values().any(|audit| !audit.is_partial))
    }

    fn audits<'d>(&self, decision: &'d Decision) -> Result<Audits<'d>, StateError> {
        let books = BTreeSet::from_iter(decision.extracts.iter().map(|extract| &extract.book));
        books.into_iter().map(|book| Ok((book, self.audit(book)?))).collect()
    }

    /// Follows the next decision of its keeper. `None` while a content is still to come.
    pub fn follow(&self, committed: &CommittedDecision<'a>) -> Result<Option<BookUpdate>, StateError> {
        let CommittedDecision { entry, author, decision, accepted } = committed;
        let (keeper, mut audits) = (&author.organisation, self.audits(decision)?);
        for private in accepted.iter().flat_map(|one| one.private_records()) {
            if keeper != self.own && !private.readers.contains(self.own) {
                for book in self.books_of(private) {
                    audits.entry(book).and_modify(|audit| audit.is_partial = true);
                }
            }
        }
        let Some((mut drafts, invalid)) = self.recompute(committed, &audits)? else { return Ok(None) };
        let number = self.position(keeper)?.decisions + 1;
        let (mut update, mut followed) = (BookUpdate::default(), BTreeSet::new());
        if drafts.is_none() {
            // Without the records, only those have the whole book to whom the keeper has given all extracts.
            for extract in decision.extracts.iter().filter(|it| keeper != self.own && !it.readers.contains(self.own)) {
                audits.entry(&extract.book).and_modify(|audit| audit.is_partial = true);
            }
        }
        for (roots, (record, _)) in decision.extracts.iter().zip(decision.records(entry.transaction, keeper)) {
            let ExtractRoots { book, organisation, root, balances, .. } = roots;
            let Some(audit) = audits.get_mut(book).filter(|it| !it.is_partial || organisation == self.own) else {
                continue;
            };
            let (id, key) = (ContentId { record, root: *root }, (book, organisation));
            let (extract, content) = match &mut drafts {
                Some(Drafts(drafts)) => {
                    let draft = drafts.remove(&(book.clone(), organisation.clone())).unwrap_or(Draft::new(vec![]));
                    let content = draft.content(author, key);
                    (Some(draft.extract), content)
                }
                None => {
                    let Some(content) = (self.contents)(&id)? else { return Ok(None) };
                    (Extract::of(&content).filter(|it| is_of(it, key, keeper)), content)
                }
            };
            let is_same = extract.is_some() && content.root().is_ok_and(|own| own == *root);
            let extract = (extract.unwrap_or_default(), content.secret());
            let outcome = self.post(key, extract, (number, entry.moment()), &mut update.writes)?;
            let faults = [
                (outcome.breaks_rules || invalid.contains(&key), DifferenceKind::Rules),
                (!is_same, DifferenceKind::Movements),
                (outcome.root != *balances, DifferenceKind::Balances),
            ];
            let kind = faults.into_iter().find_map(|(is_found, kind)| is_found.then_some(kind));
            if let Some(kind) = kind.filter(|_| audit.difference.is_none()) {
                let (decision, height, organisation) = (entry.transaction, entry.height, organisation.clone());
                let difference = audit.difference.insert(Difference { decision, height, organisation, kind });
                update.differences.push((book.clone(), difference.clone()));
            }
            if followed.insert(book) {
                *(if drafts.is_some() { &mut audit.checked } else { &mut audit.from_extracts }) += 1;
            }
            update.opened.extend(outcome.opened);
            update.extracts.extend((is_same && drafts.is_some()).then_some((id, content)));
        }
        update.writes.extend(audits.iter().map(|(book, audit)| (audit_key(book), Some(codec::encode(audit)))));
        let position = Position { decisions: number, last: Some(*entry) };
        update.writes.insert(position_key(keeper), Some(codec::encode(&position)));
        Ok(Some(update))
    }

    /// The extracts by the records, or `None` if one of those was purged; and the extracts of invalid transactions.
    fn recompute(
        &self,
        committed: &CommittedDecision<'a>,
        audits: &Audits<'_>,
    ) -> Result<Option<Recount<'a>>, StateError> {
        let is_whole = |book: &&Name| audits.get(*book).is_some_and(|audit| !audit.is_partial);
        let is_wanted = |it: &PrivateRecord| it.holders.contains(self.own) || self.books_of(it).iter().any(is_whole);
        let (mut drafts, mut invalid, mut is_lacking) = (Drafts::default(), BTreeSet::new(), false);
        for transaction in &committed.accepted {
            match self.entries(transaction, is_wanted) {
                Ok(entries) => self.add(&mut drafts, (transaction.id, &committed.author.organisation), entries),
                Err(Obstacle::State(error)) => return Err(error),
                Err(Obstacle::Purged) => return Ok(Some((None, BTreeSet::new()))),
                Err(Obstacle::Lacking) => is_lacking = true,
                Err(Obstacle::Invalid) => invalid.extend(transaction.extracts(self.registry)),
            }
        }
        Ok((!is_lacking).then_some((Some(drafts), invalid)))
    }
}

type Recount<'a> = (Option<Drafts>, BTreeSet<(&'a Name, &'a Name)>);

/// A dishonest keeper could put other accounts into an extract.
fn is_of(extract: &Extract, (book, organisation): (&Name, &Name), keeper: &Name) -> bool {
    let ids = extract.lines.iter().map(|line| BalanceId::new(book, &line.account, &line.asset));
    ids.into_iter()
        .all(|id| id.organisation(keeper) == *organisation && BalanceId::of_key(&id.key()).as_ref() == Some(&id))
}
