//! Decides whether a keeper's peer endorses a restatement: see [`Bookkeeping::review`]. Nodes post
//! even a false restatement, so this is where an honest mistake must be stopped.
//!
//! | a restated extract | must agree with |
//! |---|---|
//! | that releases a purged record | what the books show as reserved |
//! | whose original the node has, or can recompute | the original |
//! | whose original is lost | the remaining records, the open days, and the counterparties' extracts |

use std::collections::BTreeMap;

use thiserror::Error;

use super::{
    extract::{Extract, ExtractLine},
    open_days::OpenDays,
    recomputation::{ExpectedExtract, TrialBalance, have_same_effect},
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
    restatement::{Release, Restatement},
    state::{RecordReader, ReplacedDecision, StateError},
    transaction::{Transaction, open},
    types::{Hash, Name},
};

/// Why a keeper's peer does not endorse a restatement. It quotes no content.
#[derive(Debug, Error)]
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

/// What the node knows of one organisation's extract in the decision that is restated.
#[derive(Default)]
struct Side {
    original: Option<Extract>,
    /// The extract as an earlier restatement has it.
    replacement: Option<Extract>,
}

/// The sides of one book in a decision, by organisation.
type Sides<'a> = BTreeMap<&'a Name, Side>;

impl Bookkeeping<'_> {
    /// Checks a restatement, with the contents of its extracts, against all that this node of its
    /// keeper has.
    pub fn review(
        &self,
        restatement: &Restatement<'_>,
        contents: &[PrivateContent],
        ledger: &dyn RecordReader,
    ) -> Result<(), RestatementError> {
        let position = self.position(self.own)?;
        if position.decisions != KeeperEntry::read(self.ledger, self.own)?.decisions {
            return Err(RestatementError::Behind);
        }

        let mut changes = ReservationChanges::default();
        for (roots, content) in restatement.decision.extracts.iter().zip(contents) {
            let Some(stated) = Extract::of(content) else {
                return Err(RestatementError::Invalid("a content is not an extract"));
            };
            // A release has only this one extract.
            if let Some(record) = restatement.released() {
                return self.check_release(roots, &stated, &record, ledger);
            }

            let Some(replaced) = ReplacedDecision::find(ledger, roots)? else {
                return Err(RestatementError::Invalid(ReplacedDecision::UNKNOWN));
            };
            let released_record =
                replaced.decision.restatement().and_then(|release| release.released());
            let posted_extract = match released_record {
                Some(record) => self.due_release(roots, &record, ledger)?,
                None => self.check_restated_extract(roots, &stated, &replaced, ledger)?,
            };
            if let Some(posted_extract) = posted_extract {
                changes.add_replacement(posted_extract, stated)?;
            }
        }

        self.check_earlier_releases(restatement, changes, ledger)
    }

    /// Checks that a release frees exactly what its record reserves.
    fn check_release(
        &self,
        roots: &ExtractRoots,
        stated: &Extract,
        record: &Hash,
        ledger: &dyn RecordReader,
    ) -> Result<(), RestatementError> {
        let due = self.due_release(roots, record, ledger)?.ok_or(RestatementError::Behind)?;
        if !have_same_effect(&due, stated) {
            return Err(RestatementError::Invalid(
                "the record reserves other amounts; prepare the release again",
            ));
        }
        Ok(())
    }

    /// Returns the extract that releases a record, or `None` while the accounts are blocked.
    fn due_release(
        &self,
        roots: &ExtractRoots,
        record: &Hash,
        ledger: &dyn RecordReader,
    ) -> Result<Option<Extract>, RestatementError> {
        let Some((private, _)) = ledger.private_record(record)? else {
            return Err(RestatementError::Invalid(Release::NOT_PURGED));
        };
        let table = TagTable::at(self.ledger, Moment::LATEST);
        let Some(release) = Release::of(record, &private, &table)? else {
            return Err(RestatementError::Invalid(Release::NOT_PURGED));
        };

        let ExtractRoots { book, organisation, .. } = roots;
        if self.blocked_organisations(book)?.contains(organisation) {
            return Ok(None);
        }
        let due = self.release(book, organisation, &release)?;
        Ok(Some(due.extract(book, organisation, self.own)))
    }

    /// Checks the replacement for an extract of an ordinary decision. Returns the extract that the
    /// books have in its place so far.
    fn check_restated_extract(
        &self,
        roots: &ExtractRoots,
        stated: &Extract,
        replaced: &ReplacedDecision,
        ledger: &dyn RecordReader,
    ) -> Result<Option<Extract>, RestatementError> {
        let block = Moment { created: replaced.created, height: replaced.height };
        let mut days = OpenDays::new(self, block);
        let mut sides = self.check_against_records(roots, stated, replaced, &mut days, ledger)?;
        let restated_side = sides.remove(&roots.organisation).unwrap_or_default();

        if let Some(original) = restated_side.original {
            if !have_same_effect(&original, stated) {
                return Err(RestatementError::Movements(replaced_id(roots)));
            }
            return Ok(Some(restated_side.replacement.unwrap_or(original)));
        }

        if !days.admit(&roots.book, stated)? {
            return Err(RestatementError::Invalid(
                "a move has a date that was closed or in the future at its commit; a step took the \
                 first open day",
            ));
        }
        self.check_against_counterparties(roots, stated, &restated_side, &sides)?;
        Ok(restated_side.replacement)
    }

    /// Checks a replacement against the records that remain. Returns what the node knows of each
    /// extract that the replaced decision has in the same book.
    fn check_against_records<'r>(
        &self,
        stated_roots: &ExtractRoots,
        stated: &Extract,
        replaced: &'r ReplacedDecision,
        days: &mut OpenDays<'_>,
        ledger: &dyn RecordReader,
    ) -> Result<Sides<'r>, RestatementError> {
        let accepted = accepted_transactions(replaced, ledger)?;
        let accepted: Vec<_> = accepted.iter().collect();
        // Only effects are compared, and those are the same under any rules.
        let mut recomputation =
            self.recompute(&accepted, self.own, self.registry.rules, days, |_| true)?;

        let mut sides = Sides::new();
        let ids = replaced.decision.records(replaced.id, self.own).map(|(id, _)| id);
        for (roots, id) in replaced.decision.extracts.iter().zip(ids) {
            let ExtractRoots { book, organisation, .. } = roots;
            if *book != stated_roots.book {
                continue;
            }

            let draft = recomputation.take_draft(book, organisation);
            let expected = ExpectedExtract {
                book,
                organisation,
                keeper: self.own,
                recomputed: &draft.extract,
                absent: recomputation.absent_ids(book, organisation),
            };
            if *organisation == stated_roots.organisation && !expected.admits_replacement(stated) {
                return Err(RestatementError::Movements(replaced_id(stated_roots)));
            }
            sides.insert(organisation, self.read_side(roots, id, &expected)?);
        }
        Ok(sides)
    }

    fn read_side(
        &self,
        roots: &ExtractRoots,
        id: Hash,
        expected: &ExpectedExtract<'_>,
    ) -> Result<Side, StateError> {
        let source: Source = Rows::new(self.books).get(&Source::key(&id))?;
        let original = if source == Source::Mark || expected.absent.is_empty() {
            Some(expected.recomputed.clone())
        } else {
            let extract = self.stored_extract(&ContentId { record: id, root: roots.root })?;
            extract.filter(|extract| expected.admits_original(extract))
        };

        Ok(Side { original, replacement: self.stored_replacement(roots, &id)? })
    }

    /// Checks that each restated move has its opposite in the extract of its counterparty, as far
    /// as the node knows that.
    fn check_against_counterparties(
        &self,
        roots: &ExtractRoots,
        stated: &Extract,
        restated_side: &Side,
        other_sides: &Sides<'_>,
    ) -> Result<(), RestatementError> {
        // A move without another side must stay within the organisation's accounts.
        let internal_lines =
            stated.lines.iter().filter(|line| !other_sides.contains_key(&self.counterparty(line)));
        if !TrialBalance::of(internal_lines).is_balanced() {
            return Err(RestatementError::Invalid(
                "a move names an organisation that does not hold its record",
            ));
        }

        for (&other, side) in other_sides {
            let Some(other_extract) = side.original.as_ref().or(side.replacement.as_ref()) else {
                continue;
            };
            let stated_lines = stated.lines.iter().filter(|line| self.counterparty(line) == *other);
            let opposite_lines = other_extract
                .lines
                .iter()
                .filter(|line| self.counterparty(line) == roots.organisation);
            let trial_balance = TrialBalance::of(stated_lines.chain(opposite_lines));

            // A mistake on both sides is corrected one side at a time. In between, nobody may have
            // too much.
            let is_first_correction = restated_side.replacement.is_some()
                && side.original.is_none()
                && trial_balance.creates_nothing();
            if !trial_balance.is_balanced() && !is_first_correction {
                return Err(RestatementError::Sums {
                    extract: replaced_id(roots),
                    other: other.clone(),
                });
            }
        }
        Ok(())
    }

    /// Returns the organisation whose extract has the other side of a line. The amounts outstanding
    /// are in the keeper's.
    fn counterparty(&self, line: &ExtractLine) -> Name {
        let account = line.movement.counterparty.as_deref();
        account.and_then(organisation_of).unwrap_or_else(|| self.own.clone())
    }

    /// Checks that a released record and its release change by opposite amounts.
    fn check_earlier_releases(
        &self,
        restatement: &Restatement<'_>,
        by_revision: ReservationChanges,
        ledger: &dyn RecordReader,
    ) -> Result<(), RestatementError> {
        let mut by_release = ReservationChanges::default();
        for (reservation, amount) in by_revision.0 {
            if amount == Decimal::ZERO {
                continue;
            }
            if let Some(release) = self.find_release(restatement, &reservation.id, ledger)? {
                by_release.add(Reservation { id: release, ..reservation }, amount)?;
            }
        }

        for (reservation, amount) in by_release.0 {
            if amount != Decimal::ZERO {
                return Err(RestatementError::Released(reservation.id));
            }
        }
        Ok(())
    }

    /// Returns the id of the extract that has released a revision's record in the restated
    /// accounts, if there is one.
    fn find_release(
        &self,
        restatement: &Restatement<'_>,
        revision: &Hash,
        ledger: &dyn RecordReader,
    ) -> Result<Option<Hash>, StateError> {
        let Some((private, _)) = ledger.private_record(revision)? else { return Ok(None) };
        let Some(scope) = Scope::of(&private) else { return Ok(None) };
        let Some(edit) = private.keyed else { return Ok(None) };

        // A release names the revision before the purge.
        let table = TagTable::at(self.ledger, Moment::LATEST);
        let Some(purge) = table.last(&scope, edit.tag())? else { return Ok(None) };
        if purge.revision <= 1 {
            return Ok(None);
        }
        let Some(last_revision) = table.get(&scope, edit.tag(), purge.revision - 1)? else {
            return Ok(None);
        };

        let record = last_revision.content().record;
        Rows::new(self.books).get(&release_key(restatement.book, restatement.organisation, &record))
    }
}

/// Returns the id of the extract that a restated one replaces. A restatement has it in place of a
/// root of balances.
fn replaced_id(roots: &ExtractRoots) -> Hash {
    roots.balances
}

/// Reads the transactions of a decision that took effect.
fn accepted_transactions(
    replaced: &ReplacedDecision,
    ledger: &dyn RecordReader,
) -> Result<Vec<Transaction>, StateError> {
    let mut accepted = Vec::new();
    for id in &replaced.decision.transactions {
        let Some(committed) = ledger.committed(id)? else { continue };
        if !committed.is_ok {
            continue;
        }

        let transaction = open(committed.transaction.as_slice())
            .and_then(|(_, body)| Transaction::parse(committed.transaction, &body.network))
            .map_err(|error| StateError(format!("transaction {id}: {error}")))?;
        accepted.push(transaction);
    }
    Ok(accepted)
}

/// Names a reserved amount or a control.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Reservation {
    /// The private id of the revision, or of the release, under which it is added up.
    id: Hash,
    account: String,
    asset: String,
}

impl Reservation {
    fn of(line: ExtractLine) -> Self {
        let id = line.movement.key.parse().unwrap_or(Hash::ZERO);
        Self { id, account: line.account, asset: line.asset }
    }
}

/// The amounts by which a restatement changes reservations and controls.
#[derive(Default)]
struct ReservationChanges(BTreeMap<Reservation, Decimal>);

impl ReservationChanges {
    fn add(&mut self, reservation: Reservation, amount: Decimal) -> Result<(), RestatementError> {
        let sum = self.0.entry(reservation).or_insert(Decimal::ZERO);
        *sum = sum
            .checked_add(amount)
            .map_err(|_| RestatementError::Invalid("a reserved amount is too large"))?;
        Ok(())
    }

    fn add_replacement(&mut self, old: Extract, new: Extract) -> Result<(), RestatementError> {
        for line in new.lines {
            let amount = line.releasable();
            self.add(Reservation::of(line), amount)?;
        }

        for line in old.lines {
            let amount = line.releasable();
            self.add(Reservation::of(line), -amount)?;
        }
        Ok(())
    }
}
