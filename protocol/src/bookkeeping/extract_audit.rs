//! Step 3 of the audit: compares the keeper's extracts with the records, and chooses what to post.
//! `audit` runs it on each visit to a decision. It notes the contents that it must come back for.
//!
//! | the node has, for one extract | it posts | it checks |
//! |---|---|---|
//! | all its records | what they say | the keeper's two roots |
//! | the extract, and some records | the extract | those records, the root of the balances, the sums, the dates, and the authority's signature |
//! | neither | nothing, and nothing later of these accounts | nothing yet |
//! | the keeper's mark | nothing | that nothing moves |
//! | a restatement | the replacement | the records, the original extract, and the sums |
//!
//! The checks that need the balances, such as cover, are in `posting`.

mod posting;

use std::collections::{BTreeMap, BTreeSet};

use super::{
    charges::Authors,
    extract::{Draft, Extract},
    findings::note_finding,
    open_days::OpenDays,
    recomputation::{ExpectedExtract, Recomputation, TrialBalance, have_same_effect},
    record_audit::{FindingInBooks, RecordReport},
    rows::{DecisionProgress, Evidence, ExtractProgress, Rows, Stage},
    view::{Bookkeeping, Difference, DifferenceKind},
    visit::{BookAudits, BookUpdate, CommittedDecision, Erased},
};
use crate::{
    decision::{DecisionEntry, ExtractRoots},
    private::{ContentId, PrivateContent},
    restatement::Replacement,
    state::StateError,
    types::{Hash, Name, RulesVersion},
};

/// Audits and posts the extracts of one decision, and fills in `after`, `rows` and `update`.
pub(super) struct ExtractAuditor<'v, 'a> {
    pub books: &'v Bookkeeping<'a>,
    pub committed: &'v CommittedDecision<'a>,
    /// The number of the decision among those of its keeper.
    pub number: u64,
    /// The rules of the decision's block.
    pub rules: RulesVersion,
    pub days: OpenDays<'a>,
    pub authors: Authors<'a>,
    pub is_erased: Erased<'v>,
    pub audits: &'v BookAudits<'a>,
    pub record_report: &'v RecordReport,
    /// How far the previous visit came.
    pub before: &'v DecisionProgress,
    /// How far this visit comes.
    pub after: &'v mut DecisionProgress,
    pub rows: &'v mut Rows<'a>,
    /// Collects all differences, but no writes: those are in `rows`.
    pub update: &'v mut BookUpdate,
}

/// An extract with the secret of its content, which salts the tree of balances.
struct PostableExtract {
    extract: Extract,
    secret: Hash,
}

/// What a visit has seen of the extracts of one book.
#[derive(Default)]
struct BookSummary {
    trial_balance: TrialBalance,
    lacks_records: bool,
    lacks_extracts: bool,
    is_unchecked: bool,
    replacements: Vec<Replacement>,
}

impl<'a> ExtractAuditor<'_, 'a> {
    pub fn run(mut self) -> Result<(), StateError> {
        let CommittedDecision { entry, decision, accepted, .. } = self.committed;
        let keeper = self.keeper();
        let mut recomputation =
            self.books.recompute(accepted, keeper, self.rules, &mut self.days, |book| {
                self.audits.is_whole(book)
            })?;

        self.after.entry = Some(*entry);
        self.after.is_postponed = self.record_report.is_postponed;
        self.after.charged.clone_from(&self.before.charged);
        self.await_records(self.record_report.awaited.iter().copied())?;

        let tenants = self.books.tenants();
        let mut summaries = BTreeMap::<&Name, BookSummary>::new();
        let extracts = decision.extracts.iter().zip(decision.records(entry.transaction, keeper));
        for (roots, (record, private)) in extracts {
            let id = ContentId { record, root: roots.root };
            if self.audits.is_whole(&roots.book) || tenants.contains(&roots.organisation) {
                let summary = summaries.entry(&roots.book).or_default();
                self.audit_extract(roots, id, &mut recomputation, summary)?;
            } else if tenants.contains_any(private.recipients()) {
                // The node stores this extract as a reader, but does not post it.
                self.read_and_charge(roots, id)?;
            }
        }

        for (book, summary) in summaries {
            self.check_sums(book, &summary);
            self.count_if_checked(book, &summary);
        }
        Ok(())
    }

    /// Audits the extract of one organisation's accounts, and posts it if it can.
    fn audit_extract(
        &mut self,
        roots: &ExtractRoots,
        id: ContentId,
        recomputation: &mut Recomputation<'a>,
        summary: &mut BookSummary,
    ) -> Result<(), StateError> {
        let ExtractRoots { book, organisation, .. } = roots;
        let absent_records = recomputation.absent_records(book, organisation);
        let missing = self.await_records(absent_records.filter_map(|record| record.awaited))?;
        self.report_invalid_records(roots, recomputation)?;

        // The records count if the node has them all. Otherwise it needs the keeper's extract.
        let draft = recomputation.take_draft(book, organisation);
        let expected = ExpectedExtract {
            book,
            organisation,
            keeper: self.keeper(),
            recomputed: &draft.extract,
            absent: recomputation.absent_ids(book, organisation),
        };
        let mut postable = if expected.absent.is_empty() && !self.is_release() {
            Some(self.check_extract_root(roots, id, &draft)?)
        } else {
            self.check_keepers_extract(roots, id, &expected)?
        };

        // A repeated root of balances is the keeper's mark, which says that nothing moves.
        let known_part = postable.as_ref().map_or(&draft.extract, |postable| &postable.extract);
        let is_empty = *known_part == Extract::default();
        let repeats_root = self.track_repeated_root(roots, &id.record)?;
        if repeats_root && !is_empty {
            self.report(self.committed.entry, roots, DifferenceKind::Balances);
        }
        let mut stage = match self.before.extracts.get(&id.record) {
            Some(progress) => progress.stage,
            None if repeats_root && is_empty && self.allows_marks() => Stage::Marked,
            None => Stage::Queued,
        };

        // A restatement takes the place of an extract, but never of a mark.
        let mut replacement = None;
        if stage != Stage::Marked {
            replacement = Replacement::read(self.books.ledger, book, organisation, &id.record)?;
            if let Some(replacement) = replacement {
                postable = self.check_replacement(roots, replacement, postable, &expected)?;
            }
            summary.lacks_extracts |= postable.is_none();
        }

        if let Some(postable) = &postable {
            self.add_to_trial_balance(&postable.extract, &mut summary.trial_balance);
        }
        if matches!(stage, Stage::Missing | Stage::Queued) {
            stage = match postable {
                Some(postable) => self.post(roots, postable, replacement)?,
                None => Stage::Missing,
            };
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

    /// Reports what the first two steps of the audit have found in the records of an extract.
    fn report_invalid_records(
        &mut self,
        roots: &ExtractRoots,
        recomputation: &Recomputation<'_>,
    ) -> Result<(), StateError> {
        if recomputation.has_invalid_transaction(&roots.book, &roots.organisation) {
            self.report(self.committed.entry, roots, DifferenceKind::Rules);
        }

        for FindingInBooks { finding, books } in &self.record_report.findings {
            if books.contains(&roots.book) && finding.holders.contains(&roots.organisation) {
                note_finding(self.rows, &roots.book, finding)?;
                self.report(self.committed.entry, roots, DifferenceKind::Rules);
            }
        }
        Ok(())
    }

    /// Compares the root of a fully recomputed extract with the keeper's. Returns the recomputed
    /// extract even if they differ.
    fn check_extract_root(
        &mut self,
        roots: &ExtractRoots,
        id: ContentId,
        draft: &Draft,
    ) -> Result<PostableExtract, StateError> {
        let content = draft.content(self.committed.author, &roots.book, &roots.organisation);
        let secret = content.secret();

        if content.root().is_ok_and(|root| root == id.root) {
            if self.after.charged.insert(id.record) {
                self.authors.charge(self.rows, roots, &content, &draft.extract)?;
            }
            self.update.extracts.push((id, content));
        } else {
            self.report(self.committed.entry, roots, DifferenceKind::Movements);
        }

        Ok(PostableExtract { extract: draft.extract.clone(), secret })
    }

    /// Compares the keeper's extract with the records that the node has. Returns `None` if it is
    /// missing or contradicts them, because the true extract is unknown then.
    fn check_keepers_extract(
        &mut self,
        roots: &ExtractRoots,
        id: ContentId,
        expected: &ExpectedExtract<'_>,
    ) -> Result<Option<PostableExtract>, StateError> {
        let Some(content) = self.read_and_charge(roots, id)? else { return Ok(None) };
        let Some(extract) = Extract::of(&content) else {
            self.report(self.committed.entry, roots, DifferenceKind::Movements);
            return Ok(None);
        };

        // A release has no records. It is checked against the books when it is posted.
        if !self.is_release() {
            if !expected.admits_original(&extract) {
                self.report(self.committed.entry, roots, DifferenceKind::Movements);
                return Ok(None);
            }
            self.check_dates_and_authority(self.committed.entry, roots, &extract)?;
        }

        Ok(Some(PostableExtract { extract, secret: content.secret() }))
    }

    /// Compares a restated extract with the original, or else with the remaining records.
    ///
    /// A false one is reported, and still returned for posting: its signers have agreed on it, and
    /// nodes that lack the original must come to the same balances. But it never reaches the
    /// accounts of others.
    fn check_replacement(
        &mut self,
        roots: &ExtractRoots,
        replacement: Replacement,
        original: Option<PostableExtract>,
        expected: &ExpectedExtract<'_>,
    ) -> Result<Option<PostableExtract>, StateError> {
        let Some(content) = self.read_or_await(replacement.content())? else { return Ok(None) };
        let extract = match Extract::of(&content) {
            Some(extract) if expected.stays_within_accounts(&extract) => extract,
            _ => {
                self.report(replacement.entry, roots, DifferenceKind::Movements);
                return Ok(None);
            }
        };

        if !self.is_release() {
            let is_correct = match &original {
                Some(original) => have_same_effect(&original.extract, &extract),
                None => expected.admits_replacement(&extract),
            };
            if !is_correct {
                self.report(replacement.entry, roots, DifferenceKind::Movements);
            }
            if original.is_none() {
                self.check_dates_and_authority(replacement.entry, roots, &extract)?;
            }
        }

        Ok(Some(PostableExtract { extract, secret: content.secret() }))
    }

    /// Makes the part of the holders' check that an extract allows without its records. `source` is
    /// the decision or restatement that has stated the extract.
    fn check_dates_and_authority(
        &mut self,
        source: DecisionEntry,
        roots: &ExtractRoots,
        extract: &Extract,
    ) -> Result<(), StateError> {
        let is_valid = self.days.admit(&roots.book, extract)?
            && self.record_report.is_authorised(&roots.book, extract, &self.committed.accepted);
        if !is_valid {
            self.report(source, roots, DifferenceKind::Rules);
        }
        Ok(())
    }

    fn add_to_trial_balance(&self, extract: &Extract, trial_balance: &mut TrialBalance) {
        for line in &extract.lines {
            // A release has one extract, so a control that it lifts has no other side.
            if self.is_release() && line.is_control() {
                continue;
            }
            trial_balance.add(line);
        }
    }

    /// Reports a decision whose credits and debits differ, if the node has all its extracts in a
    /// book. If some were restated, the latest restatement is at fault.
    fn check_sums(&mut self, book: &Name, summary: &BookSummary) {
        let has_all_extracts = self.audits.is_whole(book) && !summary.lacks_extracts;
        if !has_all_extracts || summary.trial_balance.is_balanced() {
            return;
        }

        let latest = summary.replacements.iter().max_by_key(|replacement| replacement.number);
        let source = latest.map_or(self.committed.entry, |replacement| replacement.entry);
        let difference = Difference::new(source, self.keeper(), DifferenceKind::Rules);
        self.update.differences.push((book.clone(), difference));
    }

    /// Counts the decision as checked in a book, with the strongest evidence of any visit.
    fn count_if_checked(&mut self, book: &Name, summary: &BookSummary) {
        if summary.is_unchecked || self.after.is_postponed {
            return;
        }

        let evidence = if summary.lacks_records { Evidence::Extracts } else { Evidence::Records };
        let earlier_evidence = self.before.counted.get(book).copied().unwrap_or(evidence);
        self.after.counted.insert(book.clone(), evidence.min(earlier_evidence));
    }

    /// Reads the keeper's extract, and charges its authors for it once.
    fn read_and_charge(
        &mut self,
        roots: &ExtractRoots,
        id: ContentId,
    ) -> Result<Option<PrivateContent>, StateError> {
        let Some(content) = self.read_or_await(id)? else { return Ok(None) };

        if self.after.charged.insert(id.record) {
            let extract = Extract::of(&content).unwrap_or_default();
            self.authors.charge(self.rows, roots, &content, &extract)?;
        }
        Ok(Some(content))
    }

    /// Reads a content, or notes that the decision waits for it.
    fn read_or_await(&mut self, id: ContentId) -> Result<Option<PrivateContent>, StateError> {
        let content = (self.books.contents)(&id)?;
        if content.is_none() && !(self.is_erased)(&id.record)? {
            self.after.awaited.insert(id.record, id.root);
        }
        Ok(content)
    }

    /// Notes that the decision waits for these records, unless they are erased. Returns the ids of
    /// those that can still arrive.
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

    /// Reports a difference in the accounts of an extract. `source` is the decision or restatement
    /// at fault.
    fn report(&mut self, source: DecisionEntry, roots: &ExtractRoots, kind: DifferenceKind) {
        let difference = Difference::new(source, &roots.organisation, kind);
        self.update.differences.push((roots.book.clone(), difference));
    }

    fn keeper(&self) -> &'a Name {
        &self.committed.author.organisation
    }

    /// Returns whether the decision releases what a purged record reserves. No other restatement
    /// gets here, because a replacement is audited with the decision that it corrects.
    fn is_release(&self) -> bool {
        self.committed.decision.restatement().is_some()
    }
}
