//! Step 1 of the audit: finds the records that the keeper should have refused. It repeats the
//! holders' check of each accepted transaction, by the registry before the decision's block.
//!
//! | a transaction | is |
//! |---|---|
//! | that this node has checked under the same registry, and whose checks read no other record | not checked again |
//! | that passes as a whole, with the right `needs` | accepted |
//! | any other | checked record by record, without references: that names the signature, and can be proven |
//!
//! So a missing or purged content hides only what depends on it.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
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
    private::{ContentId, PrivateRecord},
    private_keyed::{Contents as _, HoldingsError},
    registry::{PolicyContext, Registry},
    state::StateError,
    transaction::Transaction,
    types::{Height, Name},
};

/// A check that lacks a referenced record is repeated when one of so many missing revisions of its
/// type arrives.
const AWAITED_TARGETS: usize = 16;

/// The result of auditing the records of one decision.
#[derive(Default)]
pub(super) struct RecordReport {
    pub findings: Vec<FindingInBooks>,
    /// The transactions that could be checked only in part.
    pub skipped: Vec<SkippedTransaction>,
    /// The missing contents with which more could be checked.
    pub awaited: BTreeSet<ContentId>,
    /// Whether the node's index was not ready, so that the audit must be repeated.
    pub is_postponed: bool,
    /// The registry before the decision's block, or `None` if signatures are not checked.
    pub registry: Option<Arc<Registry>>,
}

/// A finding, with the books that its transaction moves.
pub(super) struct FindingInBooks {
    pub finding: Finding,
    pub books: BTreeSet<Name>,
}

impl RecordReport {
    /// Returns whether the book's authority has signed for each control and forced move in an
    /// extract. This needs the content of no record.
    pub fn is_authorised(&self, book: &Name, extract: &Extract, accepted: &[&Transaction]) -> bool {
        let Some(registry) = &self.registry else { return true };
        let mut acts =
            extract.lines.iter().filter(|line| line.is_control() || line.movement.forced);
        let with_acts: BTreeSet<_> = acts.clone().map(|line| line.movement.transaction).collect();
        let Some(authority) = registry.books.get(book).and_then(|book| book.authority.as_ref())
        else {
            return with_acts.is_empty();
        };

        let mut signed_records = BTreeSet::new();
        for transaction in accepted {
            if !with_acts.contains(&transaction.id) {
                continue;
            }
            let signers = transaction.signers(registry);
            if authority.is_met(&PolicyContext::without_content(&signers, registry)) {
                signed_records.extend(transaction.private_ids().map(|(id, _)| id.to_string()));
            }
        }

        acts.all(|line| signed_records.contains(&line.movement.key))
    }
}

/// Audits the records of one decision, and fills in `report`.
pub(super) struct RecordAuditor<'v, 'a> {
    pub books: &'v Bookkeeping<'a>,
    pub store: &'v dyn AuditStore,
    pub contents: &'v AuditedContents<'a>,
    pub registries: &'v mut RegistryHistory,
    pub keeper: &'a Name,
    /// The height of the decision's block.
    pub height: Height,
    /// Whether the node audits all accounts of one of the decision's books.
    pub has_whole_book: bool,
    /// The registry before the decision's block.
    pub registry: &'v Arc<Registry>,
    /// The version of the state before the decision's block.
    pub state_version: u64,
    pub report: &'v mut RecordReport,
}

/// Where the checks of a transaction look for the records that it references.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct TargetSearch<'a> {
    viewers: Vec<&'a Name>,
    target_types: BTreeSet<&'a Name>,
}

impl<'v, 'a> RecordAuditor<'v, 'a> {
    pub fn run(mut self, committed: &CommittedDecision<'a>, number: u64) -> Result<(), StateError> {
        // If this node made the decision, it has checked all records then.
        if self.keeper_rechecks()
            && self.store.has_passed(&committed.entry.transaction, self.registry)
        {
            return Ok(());
        }

        let mut recheck = Recheck::of_decision(
            self.books.ledger,
            self.registry,
            self.contents,
            self.keeper,
            committed,
            number,
        )?;
        let mut replayed_until = 0;
        let mut late_by_search = BTreeMap::new();
        for (position, &transaction) in committed.accepted.iter().enumerate() {
            let target_types = self.target_types(transaction);
            let reads_targets = !target_types.is_empty();
            if !reads_targets && self.has_checked_in_full(transaction) {
                continue;
            }
            let viewers = self.viewers(transaction);
            if viewers.is_empty() {
                continue;
            }

            // Earlier transactions of the decision are replayed only once a reference may name one.
            if has_references(transaction, self.registry) {
                for earlier in &committed.accepted[replayed_until..position] {
                    recheck.accept(earlier)?;
                }
                replayed_until = position;
            }

            // Late targets are listed before the check, because one may arrive during it.
            self.contents.set_viewers(viewers.clone());
            let late_targets = match late_by_search.entry(TargetSearch { viewers, target_types }) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => {
                    let revisions = self.late_revisions(&entry.key().target_types)?;
                    entry.insert(revisions)
                }
            };

            let outcome = recheck.check(transaction)?;
            let is_partial = match &outcome {
                CheckOutcome::Passed(report) => report.is_partial,
                CheckOutcome::Missing | CheckOutcome::Purged => reads_targets,
                CheckOutcome::Refused(_) => false,
            };
            if is_partial {
                self.add_skipped(transaction, SkipReason::References);
                self.report.awaited.extend(late_targets.iter());
            }
            self.report.is_postponed |= self.contents.lacks_index.get();

            self.find_breach(transaction, outcome)?;
        }
        Ok(())
    }

    /// Reports the first breach in a transaction. `joint_outcome` is the result of checking all its
    /// records together.
    fn find_breach(
        &mut self,
        transaction: &Transaction,
        joint_outcome: CheckOutcome,
    ) -> Result<(), StateError> {
        if matches!(&joint_outcome, CheckOutcome::Passed(report) if !report.has_other_needs) {
            return Ok(());
        }

        for (position, private) in transaction.private_records().iter().enumerate() {
            if let Some(finding) = self.audit_record(transaction, position, private)? {
                self.add_finding(transaction, finding);
                return Ok(());
            }
        }

        // No record fails by itself, so this finding has no proof.
        if let CheckOutcome::Refused(refusal) = joint_outcome
            && self.keeper_rechecks()
        {
            let position = refusal.details().remove(0).index.unwrap_or_default();
            let finding = self.finding(transaction, position, &Breach::Rule(refusal));
            self.add_finding(transaction, finding);
        }
        Ok(())
    }

    /// Checks one record by itself, and returns a finding if the keeper should have refused it.
    fn audit_record(
        &mut self,
        transaction: &Transaction,
        position: usize,
        private: &PrivateRecord,
    ) -> Result<Option<Finding>, StateError> {
        let mut holder = self.keeper;
        let mut outcome = self.check_isolated(transaction, position, holder, self.registry)?;

        // A joining holder lacks the replaced revision, so it can repeat only its own check.
        if matches!(outcome, CheckOutcome::Missing)
            && let Some(tenant) = self.joining_tenant(private)
        {
            self.add_skipped(transaction, SkipReason::Joined);
            holder = tenant;
            outcome = self.check_isolated(transaction, position, holder, self.registry)?;
        }

        let Some(breach) = Breach::of(transaction, private, &outcome, self.registry) else {
            return Ok(None);
        };
        if !self.keeper_rechecks() && self.was_valid_earlier(transaction, position, holder)? {
            self.add_skipped(transaction, SkipReason::ChangedDefinitions);
            return Ok(None);
        }

        let provable = holder == self.keeper && breach.is_provable();
        Ok(Some(Finding { provable, ..self.finding(transaction, position, &breach) }))
    }

    /// Returns whether a record passes by any earlier registry in which its type version was
    /// current. None is too old: a transaction can wait for months, and the keeper's node may have
    /// been behind.
    fn was_valid_earlier(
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

        let mut state_version = self.state_version;
        while let Some(earlier_version) = self.registries.before_last_change(&keys, state_version) {
            state_version = earlier_version;
            let earlier_registry =
                self.registries.at(self.books.ledger, &self.store.registry(), state_version)?;
            if !has_current_type_version(private, &earlier_registry) {
                break;
            }

            let outcome = self.check_isolated(transaction, position, holder, &earlier_registry)?;
            if Breach::of(transaction, private, &outcome, self.registry).is_none() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn check_isolated(
        &self,
        transaction: &Transaction,
        position: usize,
        holder: &Name,
        registry: &Registry,
    ) -> Result<CheckOutcome, StateError> {
        let ledger = self.books.ledger;
        Recheck::check_isolated(transaction, position, holder, ledger, registry, self.contents)
    }

    /// Returns whether the keeper had to repeat the holders' check when it decided. Up to rules 4,
    /// it checks a transaction only when it endorses it.
    fn keeper_rechecks(&self) -> bool {
        self.registry.rules.keeper_rechecks()
    }

    /// Returns whether this node has made the whole holders' check under the same registry. A
    /// joining holder makes only a part of it.
    fn has_checked_in_full(&self, transaction: &Transaction) -> bool {
        let records = transaction.private_records();
        self.store.has_passed(&transaction.id, self.registry)
            && !records.iter().any(|private| self.books.tenants().contains_any(&private.joining))
    }

    /// Returns an organisation at this node that becomes a holder with this revision.
    fn joining_tenant<'r>(&self, private: &'r PrivateRecord) -> Option<&'r Name> {
        private.joining.iter().find(|name| self.books.tenants().contains(name))
    }

    /// Lists the organisations at this node that hold a transaction's records, or read them as part
    /// of a whole book.
    fn viewers(&self, transaction: &'a Transaction) -> Vec<&'a Name> {
        let mut recipients: BTreeSet<_> =
            transaction.holders().unwrap_or_default().iter().collect();
        if self.has_whole_book {
            for private in transaction.private_records() {
                recipients.extend(&private.readers);
            }
        }

        recipients.into_iter().filter(|name| self.books.tenants().contains(name)).collect()
    }

    /// Lists the types of the records that the checks of a transaction may read.
    fn target_types(&self, transaction: &Transaction) -> BTreeSet<&'v Name> {
        versions_for(transaction, self.registry)
            .into_iter()
            .flat_map(|definition| definition.pinned_references(self.registry.rules))
            .map(|(_, target_type)| target_type)
            .collect()
    }

    /// Lists revisions of these types whose contents have not reached the current viewers yet.
    fn late_revisions(&self, types: &BTreeSet<&Name>) -> Result<Vec<ContentId>, StateError> {
        // Up to rules 4, references are not audited.
        if !self.keeper_rechecks() {
            return Ok(Vec::new());
        }

        let mut revisions = Vec::new();
        for record_type in types {
            match self.contents.late_revisions(record_type, AWAITED_TARGETS) {
                Ok(of_type) => revisions.extend(of_type),
                Err(HoldingsError::State(error)) => return Err(error),
                // The contents have noted that the index is not ready.
                Err(HoldingsError::Refused(_)) => {}
            }
        }
        Ok(revisions)
    }

    /// Describes a breach by the record at this position, as a finding without a proof.
    fn finding(&self, transaction: &Transaction, position: usize, breach: &Breach) -> Finding {
        Finding {
            transaction: transaction.id,
            record: transaction.private_ids().nth(position).map_or(transaction.id, |(id, _)| id),
            height: self.height,
            holders: transaction.holders().unwrap_or_default().to_vec(),
            code: breach.code(),
            message: breach.redacted(),
            provable: false,
        }
    }

    fn add_finding(&mut self, transaction: &Transaction, finding: Finding) {
        let books = self.books_of(transaction);
        self.report.findings.push(FindingInBooks { finding, books });
    }

    /// Lists a transaction as not fully checked, once for each reason.
    fn add_skipped(&mut self, transaction: &Transaction, reason: SkipReason) {
        let latest_first = self.report.skipped.iter().rev();
        let is_listed = latest_first
            .take_while(|entry| entry.transaction == transaction.id)
            .any(|entry| entry.reason == reason);
        if is_listed {
            return;
        }

        let mut holders = transaction.holders().unwrap_or_default().to_vec();
        holders.retain(|holder| self.books.tenants().contains(holder));
        let books = self.books_of(transaction);
        let entry = SkippedTransaction { transaction: transaction.id, reason, books, holders };
        self.report.skipped.push(entry);
    }

    fn books_of(&self, transaction: &Transaction) -> BTreeSet<Name> {
        let records = transaction.private_records();
        records.iter().flat_map(|private| self.books.books_of(private)).cloned().collect()
    }
}

/// Returns whether a record's type has moves in this registry, and the version that the record
/// names.
fn has_current_type_version(private: &PrivateRecord, registry: &Registry) -> bool {
    let Some(name) = &private.record_type else { return false };
    let Some(definition) = registry.record_types.get(name) else { return false };
    !definition.moves().is_empty() && definition.terms == private.terms()
}
