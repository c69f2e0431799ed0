//! What a keeper's peer checks before it endorses a restatement. Nodes post even a false one, so
//! this is where an honest mistake must be stopped.

use std::collections::BTreeMap;

use thiserror::Error;

use super::{
    extract::{Extract, ExtractLine},
    open_days::OpenDays,
    recomputation::{Expectation, Recount, Sums, have_same_effect},
    restating::release_key,
    rows::{Rows, Source},
    view::Bookkeeping,
};
use crate::{
    books::organisation_of,
    decimal::Decimal,
    decision::{ExtractRoots, KeeperEntry},
    keyed::Moment,
    private::{ContentId, PrivateContent},
    private_keyed::{Scope, TagTable},
    restatement::{Release, Replacement, Restatement},
    state::{RecordReader, ReplacedDecision, StateError},
    transaction::{Transaction, open},
    types::{Hash, Name},
};

/// Why a keeper's peer does not endorse a restatement. It quotes no content.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum RestatementError {
    #[error(transparent)]
    State(#[from] StateError),
    #[error(
        "the keeper's node is not up to date with these accounts; try again, and see minidlt \
         status there"
    )]
    Behind,
    #[error("{0}")]
    Invalid(&'static str),
    #[error(
        "its moves for extract {0} differ from the original or from the remaining records; correct \
         the worksheet"
    )]
    Movements(Hash),
    #[error(
        "its moves for extract {extract} do not match those of {other}; correct the worksheet, or \
         first the side that got too much"
    )]
    Sums { extract: Hash, other: Name },
    #[error(
        "a release would no longer free what its record reserves; correct extract {0} in the same \
         worksheet"
    )]
    Released(Hash),
}

/// What the node knows of one organisation's extract in a decision.
#[derive(Default)]
struct Side {
    original: Option<Extract>,
    replacement: Option<Extract>,
}

/// Changes of reserved amounts and of controls, by private id, account and asset.
#[derive(Default)]
struct Reservations(BTreeMap<(Hash, String, String), Decimal>);

impl Reservations {
    fn add(
        &mut self,
        key: (Hash, String, String),
        amount: Decimal,
    ) -> Result<(), RestatementError> {
        let sum = self.0.entry(key).or_insert(Decimal::ZERO);
        *sum = sum
            .checked_add(amount)
            .map_err(|_| RestatementError::Invalid("a reserved amount is too large"))?;
        Ok(())
    }

    fn replace(&mut self, old: Extract, new: Extract) -> Result<(), RestatementError> {
        let old = old.lines.into_iter().map(|line| (-line.releasable(), line));
        for (amount, line) in new.lines.into_iter().map(|line| (line.releasable(), line)).chain(old)
        {
            self.add(
                (line.movement.key.parse().unwrap_or(Hash::ZERO), line.account, line.asset),
                amount,
            )?;
        }
        Ok(())
    }

    fn changes(self) -> impl Iterator<Item = ((Hash, String, String), Decimal)> {
        self.0.into_iter().filter(|(_, amount)| *amount != Decimal::ZERO)
    }
}

impl Bookkeeping<'_> {
    /// Checks a restatement, with the contents of its extracts, against all that this node of its
    /// keeper has.
    pub fn review(
        &self,
        restatement: &Restatement<'_>,
        contents: &[PrivateContent],
        ledger: &dyn RecordReader,
    ) -> Result<(), RestatementError> {
        if self.position(self.own)?.decisions != KeeperEntry::read(self.ledger, self.own)?.decisions
        {
            return Err(RestatementError::Behind);
        }
        let mut reservations = Reservations::default();
        for (roots, content) in restatement.decision.extracts.iter().zip(contents) {
            let stated = Extract::of(content)
                .ok_or(RestatementError::Invalid("a content is not an extract"))?;
            if let Some(record) = restatement.released() {
                let due =
                    self.due_release(roots, &record, ledger)?.ok_or(RestatementError::Behind)?;
                let outdated = RestatementError::Invalid(
                    "the record reserves other amounts; prepare the release again",
                );
                return have_same_effect(&due, &stated).then_some(()).ok_or(outdated);
            }
            let replaced = ReplacedDecision::find(ledger, roots)?
                .ok_or(RestatementError::Invalid(ReplacedDecision::UNKNOWN))?;
            let posted =
                match replaced.decision.restatement().and_then(|release| release.released()) {
                    Some(record) => self.due_release(roots, &record, ledger)?,
                    None => self.review_extract(roots, &stated, &replaced, ledger)?,
                };
            if let Some(posted) = posted {
                reservations.replace(posted, stated)?;
            }
        }
        self.review_reservations(restatement, reservations, ledger)
    }

    /// The extract that releases a record. `None` while the accounts are blocked.
    fn due_release(
        &self,
        ExtractRoots { book, organisation, .. }: &ExtractRoots,
        record: &Hash,
        ledger: &dyn RecordReader,
    ) -> Result<Option<Extract>, RestatementError> {
        let table = TagTable::at(self.ledger, Moment::LATEST);
        let release = ledger
            .private_record(record)?
            .map(|(private, _)| Release::of(record, &private, &table));
        let release =
            release.transpose()?.flatten().ok_or(RestatementError::Invalid(Release::NOT_PURGED))?;
        if self.blocked_organisations(book)?.contains(organisation) {
            return Ok(None);
        }
        Ok(Some(self.release(book, organisation, &release)?.extract(book, organisation, self.own)))
    }

    /// Returns what the books have in its place so far.
    fn review_extract(
        &self,
        ExtractRoots { book, organisation, balances: lost, .. }: &ExtractRoots,
        stated: &Extract,
        replaced: &ReplacedDecision,
        ledger: &dyn RecordReader,
    ) -> Result<Option<Extract>, RestatementError> {
        let accepted = accepted_by(replaced, ledger)?;
        let mut days =
            OpenDays::new(self, Moment { created: replaced.created, height: replaced.height });
        // Only effects are compared, and those are the same under any rules.
        let Recount { mut drafts, absent, .. } = self.recount(
            &accepted.iter().collect::<Vec<_>>(),
            self.own,
            self.registry.rules,
            &mut days,
            |_| true,
        )?;
        let mut sides = BTreeMap::new();
        let extracts =
            replaced.decision.extracts.iter().zip(replaced.decision.records(replaced.id, self.own));
        for (roots, (record, _)) in extracts.filter(|(roots, _)| roots.book == *book) {
            let owner = &roots.organisation;
            let recomputed =
                &drafts.0.remove(&(book.clone(), owner.clone())).unwrap_or_default().extract;
            let absent = absent.iter().filter(|record| record.concerns(book, owner));
            let absent = absent.map(|record| record.id.to_string()).collect();
            let expected =
                Expectation { book, organisation: owner, keeper: self.own, recomputed, absent };
            if owner == organisation && !expected.admits_restated(stated) {
                return Err(RestatementError::Movements(*lost));
            }
            sides.insert(owner, self.side(roots, record, &expected)?);
        }
        let own = sides.remove(organisation).unwrap_or_default();
        if let Some(original) = &own.original {
            have_same_effect(original, stated)
                .then_some(())
                .ok_or(RestatementError::Movements(*lost))?;
            return Ok(own.replacement.or(own.original));
        }
        if !days.admit(book, stated)? {
            return Err(RestatementError::Invalid(
                "a move has a date that was closed or in the future at its commit; a step took the \
                 first open day",
            ));
        }
        let counterparty = |line: &ExtractLine| {
            line.movement
                .counterparty
                .as_deref()
                .and_then(organisation_of)
                .unwrap_or_else(|| self.own.clone())
        };
        if !Sums::of(stated.lines.iter().filter(|line| !sides.contains_key(&counterparty(line))))
            .is_balanced()
        {
            return Err(RestatementError::Invalid(
                "a move names an organisation that does not hold its record",
            ));
        }
        for (other, side) in sides {
            let Some(known) = side.original.as_ref().or(side.replacement.as_ref()) else {
                continue;
            };
            let theirs = known.lines.iter().filter(|line| counterparty(line) == *organisation);
            let sums = Sums::of(
                stated.lines.iter().filter(|line| counterparty(line) == *other).chain(theirs),
            );
            // A mistake on both sides is corrected one side at a time. In between, nobody may have
            // too much.
            let is_first_correction =
                own.replacement.is_some() && side.original.is_none() && sums.creates_nothing();
            if !sums.is_balanced() && !is_first_correction {
                return Err(RestatementError::Sums { extract: *lost, other: other.clone() });
            }
        }
        Ok(own.replacement)
    }

    fn side(
        &self,
        roots: &ExtractRoots,
        record: Hash,
        expected: &Expectation<'_>,
    ) -> Result<Side, StateError> {
        let is_marked = Rows::new(self.books).get::<Source>(&Source::key(&record))? == Source::Mark;
        let original = if is_marked || expected.absent.is_empty() {
            Some(expected.recomputed.clone())
        } else {
            self.stored_extract(&ContentId { record, root: roots.root })?
                .filter(|stored| expected.admits(stored))
        };
        Ok(Side { original, replacement: self.replacement(roots, &record)? })
    }

    pub(super) fn stored_extract(&self, id: &ContentId) -> Result<Option<Extract>, StateError> {
        Ok((self.contents)(id)?.as_ref().and_then(Extract::of))
    }

    /// The latest restatement of the extract with this id, if the node has it.
    pub(super) fn replacement(
        &self,
        roots: &ExtractRoots,
        id: &Hash,
    ) -> Result<Option<Extract>, StateError> {
        let replacement = Replacement::read(self.ledger, &roots.book, &roots.organisation, id)?;
        replacement.map_or(Ok(None), |replacement| self.stored_extract(&replacement.content()))
    }

    /// A released record and its release must change by opposite amounts.
    fn review_reservations(
        &self,
        Restatement { book, organisation, .. }: &Restatement<'_>,
        by_revision: Reservations,
        ledger: &dyn RecordReader,
    ) -> Result<(), RestatementError> {
        let table = TagTable::at(self.ledger, Moment::LATEST);
        let mut by_release = Reservations::default();
        for ((revision, account, asset), amount) in by_revision.changes() {
            let Some((private, _)) = ledger.private_record(&revision)? else { continue };
            let Some((scope, keyed)) = Scope::of(&private).zip(private.keyed) else { continue };
            // A release names the revision before the purge.
            let Some(purge) = table.last(&scope, keyed.tag())?.filter(|last| last.revision > 1)
            else {
                continue;
            };
            let Some(last) = table.get(&scope, keyed.tag(), purge.revision - 1)? else { continue };
            let key = release_key(book, organisation, &last.content().record);
            if let Some(release) = Rows::new(self.books).get::<Option<Hash>>(&key)? {
                by_release.add((release, account, asset), amount)?;
            }
        }
        by_release
            .changes()
            .next()
            .map_or(Ok(()), |((release, ..), _)| Err(RestatementError::Released(release)))
    }
}

fn accepted_by(
    replaced: &ReplacedDecision,
    ledger: &dyn RecordReader,
) -> Result<Vec<Transaction>, StateError> {
    let mut accepted = Vec::new();
    for id in &replaced.decision.transactions {
        let Some(found) = ledger.committed(id)?.filter(|found| found.is_ok) else { continue };
        let parsed = open(found.transaction.as_slice())
            .and_then(|(_, body)| Transaction::parse(found.transaction, &body.network));
        accepted.push(parsed.map_err(|error| StateError(format!("transaction {id}: {error}")))?);
    }
    Ok(accepted)
}
