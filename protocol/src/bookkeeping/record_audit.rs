//! Repeats the keeper's check of each transaction in a decision, by the registry before its block.
//!
//! | a transaction | is |
//! |---|---|
//! | that this node has checked under the same registry, and whose checks read no other record | not checked again |
//! | that passes as a whole, with the right `needs` | accepted |
//! | any other | checked record by record, without references: that names the signature, and can be proven |
//!
//! So a missing or purged content hides only what depends on it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use super::{
    audited_contents::AuditedContents,
    breach::Breach,
    definitions::{definition_keys, has_references, versions_for},
    extract::Extract,
    findings::{Finding, SkipReason, SkippedTransaction},
    holders_check::{CheckOutcome, Recheck},
    registries::RegistryHistory,
    view::Bookkeeping,
    visit::{AuditStore, CommittedDecision},
};
use crate::{
    decision::Basis,
    private::ContentId,
    private_keyed::{Contents as _, HoldingsError},
    registry::{PolicyContext, Registry},
    state::StateError,
    transaction::Transaction,
    types::{Height, Name},
};

/// A check that lacks a referenced record is repeated when one of so many missing revisions of its
/// type arrives.
const AWAITED_TARGETS: usize = 16;

/// What the checks of a decision's transactions have found.
#[derive(Default)]
pub(super) struct Inspection {
    /// Each with the books of its transaction.
    pub findings: Vec<(BTreeSet<Name>, Finding)>,
    pub skipped: Vec<SkippedTransaction>,
    /// With these, more could be checked.
    pub awaited: BTreeSet<ContentId>,
    /// Whether the node's index was not ready, so that all must be repeated.
    pub is_postponed: bool,
    /// That before the decision's block. `None` if signatures are not checked.
    pub registry: Option<Arc<Registry>>,
}

impl Inspection {
    /// Whether the book's authority has signed for each control and forced move in an extract. This
    /// needs no record.
    pub fn is_authorised(&self, book: &Name, extract: &Extract, accepted: &[&Transaction]) -> bool {
        let Some(registry) = &self.registry else { return true };
        let authority = registry.books.get(book).and_then(|book| book.authority());
        let mut acts =
            extract.lines.iter().filter(|line| line.is_control() || line.movement.is_forced());
        let named: BTreeSet<_> = acts.clone().map(|line| line.movement.transaction).collect();
        let mut signed = BTreeSet::new();
        for transaction in accepted.iter().filter(|transaction| named.contains(&transaction.id)) {
            let signers = transaction.signers(registry);
            if authority.is_some_and(|authority| {
                authority.is_met(&PolicyContext::without_content(&signers, registry))
            }) {
                signed.extend(transaction.private_ids().map(|(record, _)| record.to_string()));
            }
        }
        acts.all(|line| signed.contains(&line.movement.key))
    }
}

pub(super) struct Inspector<'i, 'a> {
    pub books: &'i Bookkeeping<'a>,
    pub store: &'i dyn AuditStore,
    pub contents: &'i AuditedContents<'a>,
    pub registries: &'i mut RegistryHistory,
    pub keeper: &'a Name,
    pub height: Height,
    /// Whether the node has all of one of the decision's books.
    pub has_whole_book: bool,
    /// That before the decision's block, and the version of its state.
    pub registry: &'i Arc<Registry>,
    pub version: u64,
    pub found: Inspection,
}

impl<'i, 'a> Inspector<'i, 'a> {
    pub fn run(
        mut self,
        committed: &CommittedDecision<'a>,
        number: u64,
    ) -> Result<Inspection, StateError> {
        if self.keeper_rechecks()
            && self.store.has_passed(&committed.entry.transaction, self.registry)
        {
            return Ok(self.found);
        }
        let mut recheck = Recheck::of_decision(
            self.books.ledger,
            self.registry,
            self.contents,
            self.keeper,
            committed,
            number,
        )?;
        let mut shown = 0;
        let mut late_targets = BTreeMap::new();
        for (position, &transaction) in committed.accepted.iter().enumerate() {
            let read_types = self.read_types(transaction);
            if read_types.is_empty()
                && self.store.has_passed(&transaction.id, self.registry)
                && !self.joins(transaction)
            {
                continue;
            }
            let viewers = self.viewers(transaction);
            if viewers.is_empty() {
                continue;
            }
            if has_references(transaction, self.registry) {
                committed.accepted[shown..position]
                    .iter()
                    .try_for_each(|earlier| recheck.accept(earlier))?;
                shown = position;
            }
            self.contents.set_viewers(viewers.clone());
            // Listed first, because one may arrive during the check.
            let search = (viewers, read_types);
            if !late_targets.contains_key(&search) {
                late_targets.insert(search.clone(), self.late_revisions(&search.1)?);
            }
            let whole = recheck.check(transaction)?;
            let is_partial = match &whole {
                CheckOutcome::Passed(report) => report.is_partial,
                CheckOutcome::Missing | CheckOutcome::Purged => !search.1.is_empty(),
                CheckOutcome::Refused(_) => false,
            };
            if is_partial {
                self.skip(transaction, SkipReason::References);
                self.found.awaited.extend(&late_targets[&search]);
            }
            self.found.is_postponed |= self.contents.lacks_index.get();
            self.judge(transaction, whole)?;
        }
        Ok(self.found)
    }

    /// Up to rules 4, a keeper checks a transaction only when it endorses it.
    fn keeper_rechecks(&self) -> bool {
        self.registry.rules >= Basis::SINCE
    }

    /// The organisations at this node that hold its records, or read them as part of a whole book.
    fn viewers(&self, transaction: &'a Transaction) -> Vec<&'a Name> {
        let readers = transaction.private_records().iter().flat_map(|private| &private.readers);
        let mut recipients: BTreeSet<_> =
            transaction.holders().unwrap_or_default().iter().collect();
        recipients.extend(readers.filter(|_| self.has_whole_book));
        recipients.into_iter().filter(|name| self.books.tenants().contains(name)).collect()
    }

    fn joins(&self, transaction: &Transaction) -> bool {
        transaction
            .private_records()
            .iter()
            .any(|private| self.books.tenants().contains_any(&private.joining))
    }

    /// The types that the checks of its records may read.
    fn read_types(&self, transaction: &Transaction) -> BTreeSet<&'i Name> {
        let definitions = versions_for(transaction, self.registry).into_iter();
        definitions
            .flat_map(|definition| definition.checked_references())
            .map(|(_, target)| target)
            .collect()
    }

    fn late_revisions(&self, types: &BTreeSet<&Name>) -> Result<Vec<ContentId>, StateError> {
        let mut late = Vec::new();
        for record_type in types.iter().filter(|_| self.keeper_rechecks()) {
            match self.contents.late_revisions(record_type, AWAITED_TARGETS) {
                Ok(awaited) => late.extend(awaited),
                Err(HoldingsError::State(error)) => return Err(error),
                // The contents have noted that the index is not ready.
                Err(HoldingsError::Refused(_)) => {}
            }
        }
        Ok(late)
    }

    /// Notes the first breach in a transaction. `whole` is the result of checking all its records
    /// together.
    fn judge(&mut self, transaction: &Transaction, whole: CheckOutcome) -> Result<(), StateError> {
        if matches!(&whole, CheckOutcome::Passed(report) if !report.has_other_needs) {
            return Ok(());
        }
        for (position, private) in transaction.private_records().iter().enumerate() {
            let mut holder = self.keeper;
            let mut checked = self.check_alone(transaction, position, holder, self.registry)?;
            let joined = private.joining.iter().find(|name| self.books.tenants().contains(name));
            if let (CheckOutcome::Missing, Some(joined)) = (&checked, joined) {
                self.skip(transaction, SkipReason::Joined);
                holder = joined;
                checked = self.check_alone(transaction, position, holder, self.registry)?;
            }
            let Some(breach) = Breach::of(transaction, private, &checked, self.registry) else {
                continue;
            };
            if !self.keeper_rechecks() && self.was_valid(transaction, position, holder)? {
                self.skip(transaction, SkipReason::ChangedDefinitions);
                continue;
            }
            self.report(
                transaction,
                position,
                &breach,
                holder == self.keeper && breach.is_provable(),
            );
            return Ok(());
        }
        if let CheckOutcome::Refused(refusal) = whole
            && self.keeper_rechecks()
        {
            let position = refusal.details().remove(0).index.unwrap_or_default();
            self.report(transaction, position, &Breach::Rule(refusal), false);
        }
        Ok(())
    }

    fn check_alone(
        &self,
        transaction: &Transaction,
        position: usize,
        holder: &Name,
        registry: &Registry,
    ) -> Result<CheckOutcome, StateError> {
        Recheck::check_isolated(
            transaction,
            position,
            holder,
            self.books.ledger,
            registry,
            self.contents,
        )
    }

    /// Whether a record passes by any earlier definitions with its `terms`. No time rules one out:
    /// a transaction can wait for months, and the keeper's node may have been behind.
    fn was_valid(
        &mut self,
        transaction: &Transaction,
        position: usize,
        holder: &Name,
    ) -> Result<bool, StateError> {
        let Some((record, private)) = transaction.private_ids().nth(position) else {
            return Ok(false);
        };
        let content = self.contents.content(&ContentId { record, root: private.root })?;
        let keys = definition_keys(private, content.as_slice(), self.registry);
        let mut version = self.version;
        while let Some(before) = self.registries.before_last_change(&keys, version) {
            let earlier = self.registries.at(self.books.ledger, &self.store.registry(), before)?;
            let definition =
                private.record_type.as_ref().and_then(|name| earlier.record_types.get(name));
            if definition
                .is_none_or(|found| found.moves().is_empty() || found.terms != private.terms())
            {
                break;
            }
            let checked = self.check_alone(transaction, position, holder, &earlier)?;
            if Breach::of(transaction, private, &checked, self.registry).is_none() {
                return Ok(true);
            }
            version = before;
        }
        Ok(false)
    }

    fn books_of(&self, transaction: &Transaction) -> BTreeSet<Name> {
        transaction
            .private_records()
            .iter()
            .flat_map(|private| self.books.books_of(private))
            .cloned()
            .collect()
    }

    fn skip(&mut self, transaction: &Transaction, reason: SkipReason) {
        let mut noted = self
            .found
            .skipped
            .iter()
            .rev()
            .take_while(|skipped| skipped.transaction == transaction.id);
        if noted.any(|skipped| skipped.reason == reason) {
            return;
        }
        let mut holders = transaction.holders().unwrap_or_default().to_vec();
        holders.retain(|holder| self.books.tenants().contains(holder));
        let books = self.books_of(transaction);
        self.found.skipped.push(SkippedTransaction {
            transaction: transaction.id,
            reason,
            books,
            holders,
        });
    }

    fn report(
        &mut self,
        transaction: &Transaction,
        position: usize,
        breach: &Breach,
        provable: bool,
    ) {
        let finding = Finding {
            transaction: transaction.id,
            record: transaction.private_ids().nth(position).map_or(transaction.id, |(id, _)| id),
            height: self.height,
            holders: transaction.holders().unwrap_or_default().to_vec(),
            code: breach.code(),
            message: breach.redacted(),
            provable,
        };
        self.found.findings.push((self.books_of(transaction), finding));
    }
}
