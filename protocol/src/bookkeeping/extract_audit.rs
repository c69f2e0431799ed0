//! One pass over a committed decision. It posts and checks what it can, and notes what it must come
//! back for.
//!
//! | the node has, for one extract | it posts | it checks |
//! |---|---|---|
//! | all its records | what they say | the keeper's two roots |
//! | the extract, and some records | the extract | those records, the root of the balances, the sums, the dates, and the authority's signature |
//! | neither | nothing, and nothing later of these accounts | nothing yet |
//! | the keeper's mark | nothing | that nothing moves |
//! | a restatement | that | the records, the original extract, and the sums |

use std::collections::{BTreeMap, BTreeSet};

use super::{
    charges::Authors,
    extract::Extract,
    findings::note_finding,
    open_days::OpenDays,
    recomputation::{Expectation, Recount, Sums, have_same_effect},
    record_audit::Inspection,
    restating::note_skipped_root,
    rows::{AccountsRow, DecisionProgress, Evidence, ExtractProgress, NumberSet, Rows, Stage},
    view::{Bookkeeping, Difference, DifferenceKind},
    visit::{Audits, BookUpdate, CommittedDecision, Erased},
};
use crate::{
    books::BalanceTree,
    decision::{DecisionEntry, ExtractRoots},
    private::{ContentId, PrivateContent},
    restatement::{Replacement, Restatement},
    state::StateError,
    types::{Hash, Name, RulesVersion},
};

pub(super) struct Pass<'p, 'a> {
    pub books: &'p Bookkeeping<'a>,
    pub committed: &'p CommittedDecision<'a>,
    pub number: u64,
    /// Those of its block.
    pub rules: RulesVersion,
    pub days: OpenDays<'a>,
    pub is_erased: Erased<'p>,
    pub audits: &'p Audits<'a>,
    pub inspection: &'p Inspection,
    /// From the last pass.
    pub before: &'p DecisionProgress,
    pub after: DecisionProgress,
    pub rows: &'p mut Rows<'a>,
    /// It gets all differences. Its writes are in `rows`.
    pub update: &'p mut BookUpdate,
}

/// An extract that can be posted.
struct Found {
    extract: Extract,
    secret: Hash,
}

/// What a pass has seen of the extracts of one book.
#[derive(Default)]
struct BookSummary {
    sums: Sums,
    lacks_records: bool,
    lacks_extracts: bool,
    is_unchecked: bool,
    replacements: Vec<Replacement>,
}

fn is_whole(audits: &Audits<'_>, book: &Name) -> bool {
    audits.get(book).is_some_and(|audit| !audit.is_partial)
}

impl<'a> Pass<'_, 'a> {
    pub fn run(mut self) -> Result<DecisionProgress, StateError> {
        let CommittedDecision { entry, decision, .. } = *self.committed;
        let is_whole = |book: &Name| is_whole(self.audits, book);
        let mut recount = self.books.recount(
            &self.committed.accepted,
            self.keeper(),
            self.rules,
            &mut self.days,
            is_whole,
        )?;
        let authors = Authors::of(self.committed, self.books.registry);
        let mut summaries = BTreeMap::<&Name, BookSummary>::new();
        self.after.entry = Some(entry);
        self.after.is_postponed = self.inspection.is_postponed;
        self.await_records(self.inspection.awaited.iter().copied())?;
        self.after.charged.clone_from(&self.before.charged);
        for (roots, (record, private)) in
            decision.extracts.iter().zip(decision.records(entry.transaction, self.keeper()))
        {
            let id = ContentId { record, root: roots.root };
            if self.is_whole(&roots.book) || self.books.tenants().contains(&roots.organisation) {
                self.follow(
                    roots,
                    id,
                    &mut recount,
                    &authors,
                    summaries.entry(&roots.book).or_default(),
                )?;
            } else if self.books.tenants().contains_any(private.recipients()) {
                self.stored(roots, id, &authors)?;
            }
        }
        for (book, summary) in summaries {
            if self.is_whole(book) && !summary.lacks_extracts && !summary.sums.is_balanced() {
                let latest =
                    summary.replacements.iter().max_by_key(|replacement| replacement.number);
                self.report(
                    latest.map_or(entry, |latest| latest.entry),
                    book,
                    self.keeper(),
                    DifferenceKind::Rules,
                );
            }
            if !summary.is_unchecked && !self.after.is_postponed {
                let evidence =
                    if summary.lacks_records { Evidence::Extracts } else { Evidence::Records };
                let earlier = self.before.counted.get(book).copied().unwrap_or(evidence);
                self.after.counted.insert(book.clone(), evidence.min(earlier));
            }
        }
        Ok(self.after)
    }

    fn keeper(&self) -> &'a Name {
        &self.committed.author.organisation
    }

    fn is_whole(&self, book: &Name) -> bool {
        is_whole(self.audits, book)
    }

    fn report(
        &mut self,
        entry: DecisionEntry,
        book: &Name,
        organisation: &Name,
        kind: DifferenceKind,
    ) {
        self.update.differences.push((book.clone(), Difference::new(entry, organisation, kind)));
    }

    fn report_findings(&mut self, book: &Name, organisation: &Name) -> Result<(), StateError> {
        for (books, finding) in &self.inspection.findings {
            if books.contains(book) && finding.holders.contains(organisation) {
                note_finding(self.rows, book, finding)?;
                self.report(self.committed.entry, book, organisation, DifferenceKind::Rules);
            }
        }
        Ok(())
    }

    /// Reads a content, or notes that it is awaited.
    fn content(&mut self, id: ContentId) -> Result<Option<PrivateContent>, StateError> {
        let content = (self.books.contents)(&id)?;
        if content.is_none() && !(self.is_erased)(&id.record)? {
            self.after.awaited.insert(id.record, id.root);
        }
        Ok(content)
    }

    /// Reads the keeper's extract, and charges its authors for it.
    fn stored(
        &mut self,
        roots: &ExtractRoots,
        id: ContentId,
        authors: &Authors<'_>,
    ) -> Result<Option<PrivateContent>, StateError> {
        let Some(content) = self.content(id)? else { return Ok(None) };
        if self.after.charged.insert(id.record) {
            authors.charge(
                self.rows,
                roots,
                &content,
                &Extract::of(&content).unwrap_or_default(),
            )?;
        }
        Ok(Some(content))
    }

    fn follow(
        &mut self,
        roots: &'a ExtractRoots,
        id: ContentId,
        recount: &mut Recount<'a>,
        authors: &Authors<'_>,
        summary: &mut BookSummary,
    ) -> Result<(), StateError> {
        let ExtractRoots { book, organisation, .. } = roots;
        let draft =
            recount.drafts.0.remove(&(book.clone(), organisation.clone())).unwrap_or_default();
        let absent: Vec<_> =
            recount.absent.iter().filter(|record| record.concerns(book, organisation)).collect();
        let missing = self.await_records(absent.iter().filter_map(|record| record.awaited))?;
        let absent: BTreeSet<_> = absent.iter().map(|record| record.id.to_string()).collect();
        let expected = Expectation {
            book,
            organisation,
            keeper: self.keeper(),
            recomputed: &draft.extract,
            absent,
        };
        if recount.invalid.contains_key(&(book, organisation)) {
            self.report(self.committed.entry, book, organisation, DifferenceKind::Rules);
        }
        self.report_findings(book, organisation)?;
        let mut found = if expected.absent.is_empty() && !self.is_release() {
            let content = draft.content(self.committed.author, (book, organisation));
            Some(self.recomputed(roots, id, content, &draft.extract, authors)?)
        } else {
            let content = self.stored(roots, id, authors)?;
            let original = content.and_then(|content| self.original(&content, &expected));
            self.check_lines(self.committed.entry, roots, original.as_ref())?;
            original
        };
        let moves =
            *found.as_ref().map_or(&draft.extract, |found| &found.extract) != Extract::default();
        let repeats_root = self.repeats_root(roots, &id.record)?;
        if repeats_root && moves {
            self.report(self.committed.entry, book, organisation, DifferenceKind::Balances);
        }
        let mut stage = self.stage(&id.record, repeats_root && !moves);
        let mut replacement = None;
        if stage != Stage::Marked {
            replacement = Replacement::read(self.books.ledger, book, organisation, &id.record)?;
            if let Some(replacement) = replacement {
                let lacks_original = found.is_none();
                found = self.restated(replacement, found, &expected)?;
                self.check_lines(
                    replacement.entry,
                    roots,
                    found.as_ref().filter(|_| lacks_original),
                )?;
            }
            summary.lacks_extracts |= found.is_none();
        }
        // A release has one extract, so a control that it lifts has no other side.
        let lines = found.iter().flat_map(|found| &found.extract.lines);
        summary.sums.add(lines.filter(|line| !(self.is_release() && line.is_control())));
        if matches!(stage, Stage::Missing | Stage::Queued) {
            stage =
                found.map_or(Ok(Stage::Missing), |found| self.post(roots, found, replacement))?;
        }
        let progress = ExtractProgress {
            book: book.clone(),
            organisation: organisation.clone(),
            stage,
            repeats_root,
            replacement,
            missing,
        };
        summary.lacks_records |= !expected.absent.is_empty();
        summary.is_unchecked |= progress.is_unchecked() || stage == Stage::RootSkipped;
        summary.replacements.extend(replacement);
        self.after.extracts.insert(id.record, progress);
        Ok(())
    }

    /// The part of the holders' check that an extract allows without its records. `source` has
    /// stated it.
    fn check_lines(
        &mut self,
        source: DecisionEntry,
        ExtractRoots { book, organisation, .. }: &ExtractRoots,
        found: Option<&Found>,
    ) -> Result<(), StateError> {
        let Some(Found { extract, .. }) = found.filter(|_| !self.is_release()) else {
            return Ok(());
        };
        if !self.days.admit(book, extract)?
            || !self.inspection.is_authorised(book, extract, &self.committed.accepted)
        {
            self.report(source, book, organisation, DifferenceKind::Rules);
        }
        Ok(())
    }

    /// Returns the ids of those that can still come.
    fn await_records(
        &mut self,
        contents: impl Iterator<Item = ContentId>,
    ) -> Result<BTreeSet<Hash>, StateError> {
        let mut missing = BTreeSet::new();
        for ContentId { record, root } in contents {
            if !(self.is_erased)(&record)? {
                self.after.awaited.insert(record, root);
                missing.insert(record);
            }
        }
        Ok(missing)
    }

    /// A restatement that replaces extracts gets no pass of its own.
    fn is_release(&self) -> bool {
        self.committed.decision.restatement().is_some()
    }

    fn recomputed(
        &mut self,
        roots: &ExtractRoots,
        id: ContentId,
        content: PrivateContent,
        extract: &Extract,
        authors: &Authors<'_>,
    ) -> Result<Found, StateError> {
        let secret = content.secret();
        if content.root().is_ok_and(|root| root == id.root) {
            if self.after.charged.insert(id.record) {
                authors.charge(self.rows, roots, &content, extract)?;
            }
            self.update.extracts.push((id, content));
        } else {
            self.report(
                self.committed.entry,
                &roots.book,
                &roots.organisation,
                DifferenceKind::Movements,
            );
        }
        Ok(Found { extract: extract.clone(), secret })
    }

    /// `None` if the keeper's extract is false. The true one is unknown then.
    fn original(&mut self, content: &PrivateContent, expected: &Expectation<'_>) -> Option<Found> {
        let extract =
            Extract::of(content).filter(|extract| self.is_release() || expected.admits(extract));
        if extract.is_none() {
            self.report(
                self.committed.entry,
                expected.book,
                expected.organisation,
                DifferenceKind::Movements,
            );
        }
        Some(Found { extract: extract?, secret: content.secret() })
    }

    /// A false restatement is reported, and posted all the same: its signers have agreed on it, and
    /// nodes that lack the original must come to the same balances. But it never reaches the
    /// accounts of others.
    fn restated(
        &mut self,
        replacement: Replacement,
        original: Option<Found>,
        expected: &Expectation<'_>,
    ) -> Result<Option<Found>, StateError> {
        let Some(content) = self.content(replacement.content())? else { return Ok(None) };
        let extract = Extract::of(&content).filter(|extract| {
            extract.lines.iter().all(|line| expected.is_own(line))
                && (extract.assets.is_empty() || expected.organisation == expected.keeper)
        });
        let is_right = extract.as_ref().is_some_and(|extract| match &original {
            _ if self.is_release() => true,
            Some(original) => have_same_effect(&original.extract, extract),
            None => expected.admits_restated(extract),
        });
        if !is_right {
            self.report(
                replacement.entry,
                expected.book,
                expected.organisation,
                DifferenceKind::Movements,
            );
        }
        Ok(extract.map(|extract| Found { extract, secret: content.secret() }))
    }

    /// Whether the keeper has repeated the last root of these accounts. Only the first pass can see
    /// that root.
    fn repeats_root(&mut self, roots: &ExtractRoots, id: &Hash) -> Result<bool, StateError> {
        let ExtractRoots { book, organisation, balances, .. } = roots;
        if let Some(progress) = self.before.extracts.get(id) {
            return Ok(progress.repeats_root);
        }
        if self.is_release() {
            return Ok(false);
        }
        let replace = |accounts: &mut AccountsRow| accounts.root.replace(*balances);
        let last = match self.rows.change(AccountsRow::key(book, organisation), replace)? {
            None => BalanceTree { reader: self.books.books, book, organisation }.root()?,
            known => known,
        };
        Ok(last == Some(*balances))
    }

    /// The stage of an extract before this pass.
    fn stage(&self, id: &Hash, looks_like_mark: bool) -> Stage {
        match self.before.extracts.get(id) {
            Some(progress) => progress.stage,
            None if looks_like_mark && self.books.registry.rules >= Restatement::SINCE => {
                Stage::Marked
            }
            None => Stage::Queued,
        }
    }

    /// Posts an extract, unless an earlier one of its accounts is not posted yet.
    fn post(
        &mut self,
        ExtractRoots { book, organisation, balances, .. }: &ExtractRoots,
        Found { mut extract, secret }: Found,
        replacement: Option<Replacement>,
    ) -> Result<Stage, StateError> {
        if NumberSet::unposted(book, organisation)
            .first(self.rows)?
            .is_some_and(|first| first < self.number)
        {
            return Ok(Stage::Queued);
        }
        let latest = self.rows.change(
            AccountsRow::key(book, organisation),
            |accounts: &mut AccountsRow| {
                accounts.replacement =
                    accounts.replacement.into_iter().chain(replacement).max_by_key(|by| by.number);
                accounts.replacement
            },
        )?;
        // The keeper made this decision with other books, so only the restatement can be at fault.
        let restated = latest.filter(|replacement| replacement.number > self.number);
        let entry = self.committed.entry;
        let culprit = restated.map_or(entry, |replacement| replacement.entry);
        if let Some(restatement) = self.committed.decision.restatement() {
            let released =
                self.books.released_by(&restatement)?.extract(book, organisation, self.keeper());
            if !have_same_effect(&released, &extract) {
                self.report(culprit, book, organisation, DifferenceKind::Movements);
            }
            extract = released;
        }
        let when = (self.number, entry.moment());
        let outcome = self.books.post_under(
            self.rules,
            (book, organisation),
            (extract, secret),
            when,
            &mut self.rows.writes,
        )?;
        let has_other_root = outcome.root != *balances && !self.is_release();
        if outcome.breaks_rules {
            self.report(culprit, book, organisation, DifferenceKind::Rules);
        } else if has_other_root && restated.is_none() {
            self.report(entry, book, organisation, DifferenceKind::Balances);
        }
        self.update.opened.extend(outcome.opened);
        if has_other_root && restated.is_some() {
            note_skipped_root(self.rows, book, organisation, entry.height)?;
            return Ok(Stage::RootSkipped);
        }
        Ok(Stage::Posted)
    }
}
