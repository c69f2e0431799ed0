//! Follows a committed decision: repeats the holders' checks of its records, recomputes its
//! extracts from them, and compares these and the balances with the keeper's roots. A party does so
//! for its own accounts, a reader of all records and the keeper's nodes for all.
//!
//! A missing content never stops this. The decision stays open, and is visited again when the
//! content arrives.

use std::collections::BTreeMap;

use super::{
    audited_contents::AuditedContents,
    extract_audit::Pass,
    findings::note_skipped,
    gaps::note_progress,
    open_days::OpenDays,
    record_audit::{Inspection, Inspector},
    registries::RegistryHistory,
    restating::{begun_key, correctable_key, misstated_key, note_restatement},
    rows::{DecisionProgress, Evidence, Rows, Stage},
    view::{
        BookAudit, BookView, Bookkeeping, Difference, DifferenceKind, Position, audit_key,
        position_key,
    },
    visit::{AuditStore, Audits, BookUpdate, CommittedDecision, Erased, Visit},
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
    /// Whether it has an extract that this node gets, or one of a book that this has whole.
    pub fn concerns(&self, decision: &Decision) -> Result<bool, StateError> {
        let is_own = self.tenants().contains_any(
            decision
                .extracts
                .iter()
                .flat_map(|extract| extract.readers.iter().chain([&extract.organisation])),
        );
        Ok(is_own || self.audits(decision)?.values().any(|audit| !audit.is_partial))
    }

    /// Those of the decision's books. A book is partial from the first extract on that this
    /// organisation does not get.
    fn audits<'d>(&self, decision: &'d Decision) -> Result<Audits<'d>, StateError> {
        let books = decision.extracts.chunk_by(|one, next| one.book == next.book).map(|extracts| {
            let book = &extracts[0].book;
            let gets =
                |it: &ExtractRoots| it.organisation == *self.own || it.readers.contains(self.own);
            let audit = self.audit(book)?;
            let is_partial = audit.is_partial || !(self.keeps(book) || extracts.iter().all(gets));
            Ok((book, BookAudit { is_partial, ..audit }))
        });
        books.collect()
    }

    /// The contents of the decision's records that this node posts, in their order.
    #[doc(hidden)]
    pub fn needed_contents(
        &self,
        committed: &CommittedDecision<'a>,
    ) -> Result<Vec<ContentId>, StateError> {
        let audits = self.audits(committed.decision)?;
        let is_whole = |book: &Name| audits.get(book).is_some_and(|audit| !audit.is_partial);
        let mut needed = Vec::new();
        for transaction in &committed.accepted {
            let is_held = self.tenants().contains_any(transaction.holders().unwrap_or_default());
            for (record, private) in transaction.private_ids() {
                if is_held || self.books_of(private).into_iter().any(is_whole) {
                    needed.push(ContentId { record, root: private.root });
                }
            }
        }
        Ok(needed)
    }

    /// [Visits](Self::visit) the next decision of its keeper. `None` while a content is missing.
    pub fn follow(
        &self,
        committed: &CommittedDecision<'a>,
    ) -> Result<Option<BookUpdate>, StateError> {
        let number = self.position(&committed.author.organisation)?.decisions + 1;
        let Visit { update, lacks_contents } = self.visit(committed, number, &|_| Ok(false))?;
        Ok((!lacks_contents).then_some(update))
    }

    /// Posts and checks as much as possible of a decision: the next of its keeper, or an
    /// [open](Self::next_open) one.
    #[doc(hidden)]
    pub fn inspect(
        &self,
        committed: &CommittedDecision<'a>,
        number: u64,
        store: &dyn AuditStore,
        registries: &mut RegistryHistory,
    ) -> Result<Visit, StateError> {
        let height = committed.entry.height;
        let version = store.state_version(height.previous().unwrap_or_default())?;
        let contents = AuditedContents::new(self.contents, store);
        let mut inspection = Inspection::default();
        if !committed.accepted.is_empty() {
            let registry = &registries.at(self.ledger, &store.registry(), version)?;
            let keeper = &committed.author.organisation;
            let inspector = Inspector {
                books: self,
                store,
                contents: &contents,
                registries,
                keeper,
                height,
                has_whole_book: self
                    .audits(committed.decision)?
                    .values()
                    .any(|audit| !audit.is_partial),
                registry,
                version,
                found: Inspection { registry: Some(registry.clone()), ..inspection },
            };
            inspection = inspector.run(committed, number)?;
        } else if committed.decision.restatement().is_some() {
            inspection.registry = Some(registries.at(self.ledger, &store.registry(), version)?);
        }
        let books = Bookkeeping { contents: &|id| contents.content(id), ..*self };
        books.post_inspected(committed, number, &|id| store.is_erased(id), &inspection)
    }

    /// The same for its movements and balances alone, without the holders' checks.
    pub fn visit(
        &self,
        committed: &CommittedDecision<'a>,
        number: u64,
        is_erased: Erased<'_>,
    ) -> Result<Visit, StateError> {
        self.post_inspected(committed, number, is_erased, &Inspection::default())
    }

    fn post_inspected(
        &self,
        committed: &CommittedDecision<'a>,
        number: u64,
        is_erased: Erased<'_>,
        inspection: &Inspection,
    ) -> Result<Visit, StateError> {
        let keeper = &committed.author.organisation;
        let audits = self.audits(committed.decision)?;
        let mut rows = Rows::new(self.books);
        let mut update = BookUpdate::default();
        let mut before = DecisionProgress::default();
        if number > self.position(keeper)?.decisions {
            update
                .differences
                .extend(self.advance(committed, number, &audits, inspection, &mut rows)?);
        } else {
            before = rows.get(&DecisionProgress::key(keeper, number))?;
        }
        let mut after = DecisionProgress::default();
        // A replacement is posted with the decision whose extract it replaces.
        if committed
            .decision
            .restatement()
            .is_none_or(|restatement| restatement.released().is_some())
        {
            let block = committed.entry.moment();
            let pass = Pass {
                books: self,
                committed,
                number,
                rules: TagTable::at(self.ledger, Moment::LATEST)
                    .rules_of_books(block, self.registry)?,
                days: OpenDays::new(self, block),
                is_erased,
                audits: &audits,
                inspection,
                before: &before,
                after,
                rows: &mut rows,
                update: &mut update,
            };
            after = pass.run()?;
            note_progress(&mut rows, keeper, number, &before, &after)?;
            note_skipped(&mut rows, keeper, number, &inspection.skipped)?;
        }
        let found = std::mem::take(&mut update.differences);
        for (book, mut audit) in audits {
            if let Some(evidence) = before.counted.get(book) {
                *audit.count(*evidence) -= 1;
            }
            if let Some(evidence) = after.counted.get(book) {
                *audit.count(*evidence) += 1;
            }
            let found = found.iter().filter(|(of, _)| of == book).map(|(_, difference)| difference);
            if let Some(difference) = note_difference(&mut rows, book, &audit, committed, found)? {
                audit.difference = Some(difference.clone());
                update.differences.push((book.clone(), difference));
            }
            rows.put(audit_key(book), &audit);
        }
        let lacks_contents = after.is_postponed
            || after
                .extracts
                .values()
                .any(|extract| extract.stage == Stage::Missing || !extract.missing.is_empty());
        Ok(Visit { update: BookUpdate { writes: rows.writes, ..update }, lacks_contents })
    }

    /// Moves the position to a new decision. Returns a difference if that is a restatement hidden
    /// from this reader.
    fn advance(
        &self,
        &CommittedDecision { entry, author, decision, .. }: &CommittedDecision<'_>,
        number: u64,
        audits: &Audits<'_>,
        inspection: &Inspection,
        rows: &mut Rows<'_>,
    ) -> Result<Option<(Name, Difference)>, StateError> {
        let keeper = &author.organisation;
        let position =
            Position { decisions: number, last: Some(entry), arrivals: self.tenants().arrivals() };
        rows.put(position_key(keeper), &position);
        if number == 1 {
            rows.put(begun_key(keeper), &KeeperEntry::read(self.ledger, keeper)?.decisions);
        }
        let Some(restatement) = decision.restatement() else { return Ok(None) };
        note_restatement(rows, &restatement, entry)?;
        // It was not owed to an organisation that became a reader later.
        let registry = inspection.registry.as_deref().unwrap_or(self.registry);
        let view = Bookkeeping { registry, ..*self }.view(restatement.book)?;
        let is_hidden = view == BookView::Whole && audits.values().any(|audit| audit.is_partial);
        let difference = Difference::new(entry, restatement.organisation, DifferenceKind::Rules);
        Ok(is_hidden.then(|| (restatement.book.clone(), difference)))
    }
}

/// The difference that a book shows from now on, if that changes. One of a decision stays for ever,
/// so it displaces one of a restatement.
fn note_difference<'d>(
    rows: &mut Rows<'_>,
    book: &Name,
    audit: &BookAudit,
    committed: &CommittedDecision<'_>,
    found: impl Iterator<Item = &'d Difference> + Clone,
) -> Result<Option<Difference>, StateError> {
    let is_correctable = |difference: &Difference| {
        difference.decision != committed.entry.transaction
            || committed.decision.restatement().is_some()
    };
    for misstated in found
        .clone()
        .filter(|found| is_correctable(found) && found.kind == DifferenceKind::Movements)
    {
        rows.change(misstated_key(book), |all: &mut BTreeMap<Name, Difference>| {
            all.entry(misstated.organisation.clone()).or_insert_with(|| misstated.clone());
        })?;
    }
    // The kinds are ordered from cause to consequence.
    let Some(cause) =
        found.min_by_key(|difference| (is_correctable(difference), difference.kind as u8))
    else {
        return Ok(None);
    };
    let is_shown = match &audit.difference {
        None => true,
        shown => {
            !is_correctable(cause)
                && *shown == rows.get::<Option<Difference>>(&correctable_key(book))?
        }
    };
    if is_shown && is_correctable(cause) {
        rows.put(correctable_key(book), &Some(cause));
    }
    Ok(is_shown.then(|| cause.clone()))
}

impl BookAudit {
    fn count(&mut self, evidence: Evidence) -> &mut u64 {
        match evidence {
            Evidence::Records => &mut self.checked,
            Evidence::Extracts => &mut self.from_extracts,
        }
    }
}
