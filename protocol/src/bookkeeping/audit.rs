//! Audits a committed decision, and posts it to the node's books. A party does so for its own
//! accounts; a reader of all records and the keeper's nodes do so for all. A node calls
//! [`Bookkeeping::inspect`] for each decision of a keeper that it follows:
//!
//! 1. `record_audit` repeats the holders' check of each accepted record.
//! 2. `recomputation` derives the extracts from the records.
//! 3. `extract_audit` compares these and the balances with the keeper's roots, and posts them.
//!
//! This module then stores the progress, and chooses the difference that each book shows.
//!
//! A missing content never stops the audit. The decision stays open, and is visited again when the
//! content arrives.

use std::{collections::BTreeMap, mem};

use super::{
    audited_contents::AuditedContents,
    charges::Authors,
    extract_audit::ExtractAuditor,
    findings::note_skipped,
    gaps::note_progress,
    open_days::OpenDays,
    readership::{hidden_key, note_missed},
    record_audit::{RecordAuditor, RecordReport},
    registries::RegistryHistory,
    restating::{begun_key, correctable_key, misstated_key, note_restatement},
    rows::{DecisionProgress, Evidence, Rows, Stage},
    view::{
        BookAudit, BookView, Bookkeeping, Difference, DifferenceKind, Position, audit_key,
        position_key,
    },
    visit::{AuditStore, BookAudits, BookUpdate, CommittedDecision, Erased, Visit},
};
use crate::{
    decision::{Decision, ExtractRoots, KeeperEntry},
    keyed::Moment,
    private::ContentId,
    private_keyed::{Contents as _, TagTable},
    state::StateError,
    types::Name,
};

impl<'a> Bookkeeping<'a> {
    /// Audits and posts as much as possible of a decision: the next of its keeper, or an
    /// [open](Self::next_open) one. `number` counts that keeper's decisions from 1.
    pub fn inspect(
        &self,
        committed: &CommittedDecision<'a>,
        number: u64,
        store: &dyn AuditStore,
        registries: &mut RegistryHistory,
    ) -> Result<Visit, StateError> {
        let previous_block = committed.entry.height.previous().unwrap_or_default();
        let state_version = store.state_version(previous_block)?;
        let contents = AuditedContents::new(self.contents, store);

        let mut record_report = RecordReport::default();
        if !committed.accepted.is_empty() {
            let registry = registries.at(self.ledger, &store.registry(), state_version)?;
            let auditor = RecordAuditor {
                books: self,
                store,
                contents: &contents,
                registries,
                keeper: &committed.author.organisation,
                height: committed.entry.height,
                has_whole_book: self.book_audits(committed)?.has_whole_book(),
                registry: &registry,
                state_version,
                report: &mut record_report,
            };
            auditor.run(committed, number)?;
            record_report.registry = Some(registry);
        } else if committed.decision.restatement().is_some() {
            let registry = registries.at(self.ledger, &store.registry(), state_version)?;
            record_report.registry = Some(registry);
        }

        // Both steps read through `contents`, so a record that arrives in between is not posted
        // unchecked.
        let books = Bookkeeping { contents: &|id| contents.content(id), ..*self };
        books.audit_extracts(committed, number, &|id| store.is_erased(id), &record_report)
    }

    /// Audits and posts the movements and balances of a decision, without repeating the holders'
    /// check.
    pub fn visit(
        &self,
        committed: &CommittedDecision<'a>,
        number: u64,
        is_erased: Erased<'_>,
    ) -> Result<Visit, StateError> {
        self.audit_extracts(committed, number, is_erased, &RecordReport::default())
    }

    /// [Visits](Self::visit) a keeper's next decision. Returns `None` while a content is missing.
    pub fn follow(
        &self,
        committed: &CommittedDecision<'a>,
    ) -> Result<Option<BookUpdate>, StateError> {
        let number = self.position(&committed.author.organisation)?.decisions + 1;
        let visit = self.visit(committed, number, &|_| Ok(false))?;
        if visit.lacks_contents {
            return Ok(None);
        }
        Ok(Some(visit.update))
    }

    /// Returns whether this node gets an extract of a decision, or keeps or reads one of its books.
    pub fn concerns(&self, decision: &Decision) -> Result<bool, StateError> {
        if self.tenants().contains_any(decision.extracts.iter().flat_map(recipients)) {
            return Ok(true);
        }
        let mut books = decision.extracts.iter().map(|extract| &extract.book);
        Ok(books.any(|book| self.keeps(book) || self.is_reader(self.own, book)))
    }

    /// Lists the contents of the decision's records that this node posts, in their order.
    pub fn needed_contents(
        &self,
        committed: &CommittedDecision<'a>,
    ) -> Result<Vec<ContentId>, StateError> {
        let audits = self.book_audits(committed)?;

        // A record that is only on its way must not make a reader's book partial.
        let is_posted = |book: &Name| audits.is_whole(book) || audits.missed.contains_key(book);

        let mut contents = Vec::new();
        for transaction in &committed.accepted {
            let is_holder = self.tenants().contains_any(transaction.holders().unwrap_or_default());
            for (record, private) in transaction.private_ids() {
                if is_holder || self.books_of(private).iter().any(|book| is_posted(book)) {
                    contents.push(ContentId { record, root: private.root });
                }
            }
        }
        Ok(contents)
    }

    /// Reads the state of the audit in each book of a decision. A book becomes partial with the
    /// first extract that this organisation neither gets nor can derive as a reader.
    fn book_audits(&self, committed: &CommittedDecision<'a>) -> Result<BookAudits<'a>, StateError> {
        let mut audits = BookAudits::default();
        let all = &committed.decision.extracts;
        for extracts in all.chunk_by(|extract, next| extract.book == next.book) {
            let book = &extracts[0].book;
            let gets_all_extracts = self.keeps(book)
                || extracts.iter().all(|extract| recipients(extract).any(|name| name == self.own));

            let mut audit = self.audit(book)?;
            if !gets_all_extracts && self.is_reader(self.own, book) {
                let missed = self.missed_in(committed, book)?;
                audit.is_partial |= !missed.is_empty();
                audits.missed.insert(book, missed);
            } else {
                audit.is_partial |= !gets_all_extracts;
            }
            audits.books.insert(book, audit);
        }
        Ok(audits)
    }

    /// Audits and posts the extracts of a decision, and returns all that the visit writes.
    fn audit_extracts(
        &self,
        committed: &CommittedDecision<'a>,
        number: u64,
        is_erased: Erased<'_>,
        record_report: &RecordReport,
    ) -> Result<Visit, StateError> {
        let keeper = &committed.author.organisation;
        let audits = self.book_audits(committed)?;
        let mut rows = Rows::new(self.books);
        let mut update = BookUpdate::default();

        let is_first_visit = number > self.position(keeper)?.decisions;
        let before = if is_first_visit {
            self.advance_position(committed, number, &mut rows)?;
            self.check_restatement_readers(committed, &audits, record_report, &mut update)?;
            DecisionProgress::default()
        } else {
            rows.get(&DecisionProgress::key(keeper, number))?
        };

        // A replacement is posted with the decision whose extract it replaces.
        let mut after = DecisionProgress::default();
        if !replaces_extracts(committed.decision) {
            let block = committed.entry.moment();
            let table = TagTable::at(self.ledger, Moment::LATEST);
            let auditor = ExtractAuditor {
                books: self,
                committed,
                number,
                rules: table.rules_of_books(block, self.registry)?,
                days: OpenDays::new(self, block),
                authors: Authors::of(committed, self.registry),
                is_erased,
                audits: &audits,
                record_report,
                before: &before,
                after: &mut after,
                rows: &mut rows,
                update: &mut update,
            };
            auditor.run()?;
            note_progress(&mut rows, keeper, number, &before, &after)?;
            note_skipped(&mut rows, keeper, number, &record_report.skipped)?;
        }

        // Of all differences, the update keeps only those that the books show from now on.
        let differences = mem::take(&mut update.differences);
        for (book, missed) in audits.missed {
            note_missed(&mut rows, book, missed)?;
        }
        for (book, mut audit) in audits.books {
            if let Some(evidence) = before.counted.get(book) {
                *audit.counter(*evidence) -= 1;
            }
            if let Some(evidence) = after.counted.get(book) {
                *audit.counter(*evidence) += 1;
            }

            let in_book = differences
                .iter()
                .filter(|(name, _)| name == book)
                .map(|(_, difference)| difference);
            note_false_restatements(&mut rows, book, committed, in_book.clone())?;
            if let Some(cause) = choose_difference(&mut rows, book, &audit, committed, in_book)? {
                audit.difference = Some(cause.clone());
                update.differences.push((book.clone(), cause.clone()));
            }
            rows.put(audit_key(book), &audit);
        }

        update.writes = rows.writes;
        Ok(Visit { update, lacks_contents: lacks_contents(&after) })
    }

    /// Notes that the node has reached a new decision of its keeper.
    fn advance_position(
        &self,
        committed: &CommittedDecision<'_>,
        number: u64,
        rows: &mut Rows<'_>,
    ) -> Result<(), StateError> {
        let keeper = &committed.author.organisation;
        let arrivals = self.tenants().arrivals();
        let position = Position { decisions: number, last: Some(committed.entry), arrivals };
        rows.put(position_key(keeper), &position);

        if number == 1 {
            rows.put(begun_key(keeper), &KeeperEntry::read(self.ledger, keeper)?.decisions);
        }
        if let Some(restatement) = committed.decision.restatement() {
            note_restatement(rows, &restatement, committed.entry)?;
        }
        Ok(())
    }

    /// Reports a restatement that is hidden from this organisation, which has read the whole book
    /// so far.
    fn check_restatement_readers(
        &self,
        committed: &CommittedDecision<'_>,
        audits: &BookAudits<'_>,
        record_report: &RecordReport,
        update: &mut BookUpdate,
    ) -> Result<(), StateError> {
        let Some(restatement) = committed.decision.restatement() else { return Ok(()) };

        // The restatement was not owed to an organisation that became a reader later.
        let registry = record_report.registry.as_deref().unwrap_or(self.registry);
        let view_before = Bookkeeping { registry, ..*self }.view(restatement.book)?;

        // Nor was it owed to one that has the whole book only by the records of others.
        let had_all_extracts = !Rows::new(self.books).get::<bool>(&hidden_key(restatement.book))?;

        if view_before == BookView::Whole && had_all_extracts && audits.has_partial_book() {
            let difference =
                Difference::new(committed.entry, restatement.organisation, DifferenceKind::Rules);
            update.differences.push((restatement.book.clone(), difference));
        }
        Ok(())
    }
}

/// Lists the organisations to which the keeper gives an extract.
fn recipients(extract: &ExtractRoots) -> impl Iterator<Item = &Name> {
    extract.readers.iter().chain([&extract.organisation])
}

fn replaces_extracts(decision: &Decision) -> bool {
    decision.restatement().is_some_and(|restatement| restatement.released().is_none())
}

fn lacks_contents(progress: &DecisionProgress) -> bool {
    let mut extracts = progress.extracts.values();
    progress.is_postponed
        || extracts.any(|extract| extract.stage == Stage::Missing || !extract.missing.is_empty())
}

/// Returns whether a difference in the visited decision is the fault of a restatement, so that
/// another restatement can correct it.
fn is_correctable(difference: &Difference, visited: &CommittedDecision<'_>) -> bool {
    difference.decision != visited.entry.transaction || visited.decision.restatement().is_some()
}

/// Stores the first replacement with false movements for each organisation's accounts. A false
/// release leaves the balances right, because each node posts what its own books reserve.
fn note_false_restatements<'d>(
    rows: &mut Rows<'_>,
    book: &Name,
    committed: &CommittedDecision<'_>,
    differences: impl Iterator<Item = &'d Difference>,
) -> Result<(), StateError> {
    for difference in differences {
        let is_of_replacement = difference.decision != committed.entry.transaction;
        if is_of_replacement && difference.kind == DifferenceKind::Movements {
            rows.change(misstated_key(book), |row: &mut BTreeMap<Name, Difference>| {
                row.entry(difference.organisation.clone()).or_insert_with(|| difference.clone());
            })?;
        }
    }
    Ok(())
}

/// Returns the difference that a book shows from now on, if that changes, and notes whether it is
/// correctable.
fn choose_difference<'d>(
    rows: &mut Rows<'_>,
    book: &Name,
    audit: &BookAudit,
    committed: &CommittedDecision<'_>,
    differences: impl Iterator<Item = &'d Difference>,
) -> Result<Option<&'d Difference>, StateError> {
    // The kinds are ordered from cause to consequence.
    let cause = differences
        .min_by_key(|difference| (is_correctable(difference, committed), difference.kind as u8));
    let Some(cause) = cause else { return Ok(None) };

    if audit.difference.is_none() {
        if is_correctable(cause, committed) {
            rows.put(correctable_key(book), &Some(cause));
        }
        return Ok(Some(cause));
    }

    // The difference of a decision stays for ever, so it displaces that of a restatement.
    if is_correctable(cause, committed) {
        return Ok(None);
    }
    let correctable: Option<Difference> = rows.get(&correctable_key(book))?;
    if audit.difference != correctable {
        return Ok(None);
    }
    Ok(Some(cause))
}

impl BookAudit {
    /// Returns the counter of the decisions that were checked against this kind of evidence.
    fn counter(&mut self, evidence: Evidence) -> &mut u64 {
        match evidence {
            Evidence::Records => &mut self.checked,
            Evidence::Extracts => &mut self.from_extracts,
        }
    }
}
